"""Assemble the routes, navigation and background tasks of the rooms pages."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from functools import partial
from pathlib import Path

from nodes.config.cluster import ClusterConfig
from ops.cluster.grants.model import FEED_PATH
from ops.web import live_updates
from ops.web.actions.commands import CommandSender
from ops.web.actions.import_archive import FileStore
from ops.web.actions.imports import ImportJob
from ops.web.actions.permissions import is_operator_or_auditor, may_request_rooms
from ops.web.actions.unconfirmed_corrections import CorrectionPreviews
from ops.web.actions.uploads import Uploads
from ops.web.live.cluster_status import ClusterStatusCache
from ops.web.live.log_follower import LogFollower
from ops.web.live.log_verification import LogVerifier
from ops.web.live.overviews import publish_hourly_ticks
from ops.web.navigation import NavigationEntry
from ops.web.rooms.pages import manual, today, tour
from ops.web.rooms.pages.administration import (
    access,
    between_terms,
    log,
    new_term,
    removed_rooms,
    room_edit,
    room_list,
    system_status,
    term_dates,
    term_rules,
    terms,
)
from ops.web.rooms.pages.administration.pending_lists import PendingLists
from ops.web.rooms.pages.approvals import answers, requester_schedule
from ops.web.rooms.pages.bookings import (
    booking,
    dismissal,
    edit_booking,
    instructors,
    meeting_changes,
    new_request,
    offers,
    questions,
    release_undo,
    request_actions,
    request_page,
    requests,
    room_batch,
)
from ops.web.rooms.pages.lecturers import my_week, own_booking
from ops.web.rooms.pages.room_changes import correction_preview, corrections
from ops.web.rooms.pages.room_changes.closure_steps import ClosureStepPages
from ops.web.rooms.pages.schedules import calendars, public_timetable, rooms, utilization, week
from ops.web.rooms.pages.uploads import example_files, file_downloads, grid_upload, import_undo, imports
from ops.web.routes import Access
from ops.web.server import WebApp
from ops.web.views.day_filter import NOW
from ops.web.views.links import BOOKING_PATH, MEETING_PATH, SEARCH_PATH
from ops.web.views.room_map import RoomMapBuilder, publish_history_update


def build_app(config: ClusterConfig, directory: Path, follower: LogFollower) -> WebApp:
    """Build the rooms pages for the cluster in `directory`. They follow its logs for as long as they are served."""
    map_builder = RoomMapBuilder(follower, config)
    verifier = LogVerifier(config)
    commands = CommandSender(config, follower)
    uploads: Uploads[ImportJob] = Uploads()
    room_lists: PendingLists = Uploads()
    previews = CorrectionPreviews(config, follower)
    step_pages = ClosureStepPages(config, follower, previews, commands)
    answer_results: answers.ResultStore = Uploads(answers.RESULTS_KEPT)
    batches = room_batch.RoomBatches(follower.history)

    @asynccontextmanager
    async def lifespan(pages: live_updates.LiveUpdateHub) -> AsyncIterator[None]:
        await follower.start(lambda change: publish_history_update(pages, map_builder, change))
        verifier.start(lambda: pages.publish({"about": "proof/"}))
        hours = asyncio.create_task(publish_hourly_ticks(pages))
        yield
        hours.cancel()
        await verifier.stop()
        await follower.stop()

    return WebApp(
        name="rooms",
        folder=Path(__file__).parent,
        routes=[
            # Routes are tried in order, and visitors send most requests.
            *(public_timetable.build_routes(follower, map_builder) if config.web.public_timetable else ()),
            *today.build_routes(config, directory, follower, map_builder, answer_results, batches),
            *answers.build_routes(config, follower, answer_results),
            *tour.build_routes(directory),
            *rooms.build_routes(config, follower, map_builder),
            *week.build_routes(config, follower, map_builder),
            *calendars.build_routes(follower, map_builder, config.web.university),
            *utilization.build_routes(follower, map_builder),
            *requests.build_routes(follower, map_builder),
            *new_request.build_routes(config, follower, map_builder, commands),
            *booking.build_routes(config, follower, map_builder, commands),
            *requester_schedule.build_routes(config, follower.history, map_builder),
            *my_week.build_routes(follower.history),
            *own_booking.build_routes(follower, commands),
            *request_page.build_routes(follower, map_builder),
            *room_batch.build_routes(config, follower, batches),
            *offers.build_routes(follower, commands),
            *meeting_changes.build_routes(follower, map_builder, previews),
            *imports.build_routes(config, directory, follower, map_builder, uploads),
            *edit_booking.build_routes(follower, previews),
            *instructors.build_routes(follower, previews),
            *corrections.build_routes(config, follower, map_builder, commands, previews, step_pages),
            *correction_preview.build_routes(follower, previews, step_pages, commands),
            *release_undo.build_routes(config, follower, commands),
            *request_actions.build_routes(follower, commands),
            *questions.build_routes(follower, commands),
            *dismissal.build_routes(follower, commands),
            *import_undo.build_routes(config, follower),
            *term_dates.build_routes(config, follower, map_builder, commands),
            *between_terms.build_routes(config, follower.history, commands),
            *term_rules.build_routes(config, follower, map_builder, commands),
            *terms.build_routes(follower, map_builder, commands, config, FileStore(directory), room_lists),
            *room_list.build_routes(follower, commands, config, room_lists),
            *room_edit.build_routes(config, follower, room_lists),
            *removed_rooms.build_routes(config, follower.history),
            *new_term.build_routes(config, follower.history, commands),
            *file_downloads.build_routes(config, follower, FileStore(directory), uploads),
            *example_files.build_routes(config),
            *log.build_routes(follower, map_builder, verifier),
            *access.build_routes(config, follower.history),
            *system_status.build_routes(follower, ClusterStatusCache(config, directory)),
            *manual.build_routes(),
        ],
        navigation=[
            NavigationEntry(today.PATH, "today.title"),
            NavigationEntry(
                my_week.PATH, "my_week.title", is_visible_to=partial(my_week.has_bookings, follower.history)
            ),
            NavigationEntry("/aulas", "layout.calendar"),
            NavigationEntry("/solicitudes", "request.title", other_paths=(MEETING_PATH,)),
            NavigationEntry(terms.PATH, "terms.title", other_paths=(imports.PATH, grid_upload.PATH, "/importaciones")),
            NavigationEntry(access.PATH, "access.title", is_visible_to=Access.OPERATORS.allows),
            NavigationEntry("/registro", "log.title"),
            NavigationEntry(system_status.PATH, "system.title", is_visible_to=is_operator_or_auditor),
            NavigationEntry(
                "/pedir", "layout.book", link=BOOKING_PATH, is_visible_to=may_request_rooms, is_button=True
            ),
        ],
        requester_navigation=[
            NavigationEntry(my_week.PATH, "my_week.title", other_paths=("/solicitudes", MEETING_PATH)),
            NavigationEntry("/aulas", "public.title"),
            NavigationEntry("/aulas", "schedule.free_now", query=(("desde", NOW),)),
            NavigationEntry(BOOKING_PATH, "my_requests.ask"),
        ],
        lifespan=lifespan,
        freshness=lambda: _follower_freshness(follower),
        read_seq=lambda: follower.history.seq,
        search_path=SEARCH_PATH,
        help_path=manual.PATH,
        own_authentication_path=FEED_PATH,
        public_path=public_timetable.PATH if config.web.public_timetable else None,
        render_public_error=public_timetable.render_error if config.web.public_timetable else None,
        university=config.web.university,
    )


def _follower_freshness(follower: LogFollower) -> live_updates.Freshness:
    """Convert the log follower's status to the staleness indicator that all pages show."""
    status = follower.freshness()
    warnings: tuple[str, ...] = () if status.divergence_seq is None else ("follower.differ",)
    if follower.primary.copy_shortage:
        warnings = (*warnings, "follower.too_few_copies")
    if follower.is_unconfirmed():
        return live_updates.Freshness(
            "silent", follower.current_until_us(), warnings=(*warnings, "follower.unconfirmed")
        )
    if follower.is_starting() or (follower.positions.is_started and follower.positions.confirmed_at is None):
        warnings = (*warnings, "follower.starting")
    if status.is_live:
        return live_updates.Freshness("live", warnings=warnings)
    if status.last_live_us is None:
        return live_updates.Freshness("reading", read_progress=status.seq / max(status.end_seq, 1), warnings=warnings)
    return live_updates.Freshness("silent", status.last_live_us, warnings=warnings)
