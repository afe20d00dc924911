"""Assemble the routes, navigation and background tasks of the rooms pages."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

from nodes.config.cluster import ClusterConfig
from ops.cluster.grants.model import FEED_PATH
from ops.web import live_updates
from ops.web.rooms.actions.commands import CommandSender
from ops.web.rooms.actions.import_archive import FileStore
from ops.web.rooms.actions.imports import ImportJob
from ops.web.rooms.actions.permissions import may_request, oversees_all
from ops.web.rooms.actions.unconfirmed_corrections import CorrectionPreviews
from ops.web.rooms.actions.uploads import Uploads
from ops.web.rooms.live.cluster_status import ClusterStatusCache
from ops.web.rooms.live.log_follower import LogFollower
from ops.web.rooms.live.log_verification import LogVerifier
from ops.web.rooms.live.overviews import announce_hours
from ops.web.rooms.pages import (
    access,
    booking,
    calendars,
    correction_preview,
    corrections,
    dismissal,
    edit_booking,
    example_files,
    file_downloads,
    import_undo,
    imports,
    log,
    meeting_changes,
    new_request,
    offers,
    public_timetable,
    request_actions,
    request_page,
    requests,
    rooms,
    system_status,
    term_dates,
    terms,
    today,
    utilization,
    week,
)
from ops.web.rooms.views.links import BOOKING_PATH
from ops.web.rooms.views.room_map import RoomMapBuilder, publish
from ops.web.server import NavigationEntry, WebApp


def part(config: ClusterConfig, directory: Path, follower: LogFollower) -> WebApp:
    """Build the rooms pages for the cluster in `directory`. They follow its logs for as long as they are served."""
    map_builder, verifier, commands = (
        RoomMapBuilder(follower, config),
        LogVerifier(config),
        CommandSender(config, follower),
    )
    uploads: Uploads[ImportJob] = Uploads()
    previews = CorrectionPreviews(config, follower)

    @asynccontextmanager
    async def running(pages: live_updates.LiveUpdateHub) -> AsyncIterator[None]:
        await follower.start(lambda change: publish(pages, map_builder, change))
        verifier.start(lambda: pages.publish({"about": "proof/"}))
        hours = asyncio.create_task(announce_hours(pages))
        yield
        hours.cancel()
        await verifier.stop()
        await follower.stop()

    return WebApp(
        name="rooms",
        folder=Path(__file__).parent,
        routes=[
            *today.routes(config, follower, map_builder),
            *rooms.routes(config, follower, map_builder),
            *week.routes(config, follower, map_builder),
            *calendars.routes(follower, map_builder),
            *utilization.routes(follower, map_builder),
            *requests.routes(follower, map_builder),
            *new_request.routes(config, follower, map_builder, commands),
            *booking.routes(config, follower, map_builder, commands),
            *request_page.routes(follower),
            *offers.routes(follower, commands),
            *meeting_changes.routes(follower, map_builder, previews),
            *imports.routes(config, directory, follower, map_builder, uploads),
            *edit_booking.routes(follower, previews),
            *corrections.routes(follower, map_builder, commands, previews),
            *correction_preview.routes(follower, previews, commands),
            *request_actions.routes(follower, commands),
            *dismissal.routes(follower, commands),
            *import_undo.routes(config, follower, commands),
            *term_dates.routes(follower, map_builder, commands),
            *terms.routes(follower, map_builder, commands, config.faculty_names, FileStore(directory)),
            *file_downloads.routes(config, follower, FileStore(directory)),
            *example_files.routes(config),
            *log.routes(follower, map_builder, verifier),
            *access.routes(config, follower.history),
            *(public_timetable.routes(follower, map_builder) if config.web.public_timetable else ()),
            *system_status.routes(follower, ClusterStatusCache(config)),
        ],
        navigation=[
            NavigationEntry(today.PATH, "today.title"),
            NavigationEntry("/aulas", "rooms.title"),
            NavigationEntry("/solicitudes", "request.title"),
            NavigationEntry("/pedir", "layout.book", link=BOOKING_PATH, is_for=may_request),
            NavigationEntry(imports.PATH, "layout.import", is_for=may_request),
            NavigationEntry("/periodos", "terms.title", is_for=oversees_all),
            NavigationEntry("/registro", "log.title"),
            NavigationEntry("/sistema", "system.title", is_for=oversees_all),
        ],
        running=running,
        freshness=lambda: _freshness(follower),
        read_seq=lambda: follower.history.seq,
        search="/aulas",
        own_people=FEED_PATH,
        public=public_timetable.PATH if config.web.public_timetable else None,
    )


def _freshness(follower: LogFollower) -> live_updates.Freshness:
    """Convert the log follower's status to the staleness indicator that all pages show."""
    status = follower.freshness()
    warnings = () if status.differ_at_seq is None else ("follower.differ",)
    if status.is_live:
        return live_updates.Freshness("live", warnings=warnings)
    if status.since_us is None:
        return live_updates.Freshness("reading", read=status.seq / max(status.end_seq, 1), warnings=warnings)
    return live_updates.Freshness("silent", status.since_us, warnings=warnings)
