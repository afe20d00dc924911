"""Assemble the routes, navigation and background tasks of the rooms pages."""

from __future__ import annotations

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

from nodes.config.cluster import ClusterConfig
from ops.web import hub
from ops.web.rooms import (
    ask_pages,
    campus_pages,
    correction_pages,
    hours_pages,
    log_pages,
    release_pages,
    request_pages,
    share_pages,
    system_pages,
    term_pages,
    week_files,
    week_pages,
    wish_pages,
)
from ops.web.rooms.acts import CommandSender
from ops.web.rooms.follower import LogFollower
from ops.web.rooms.listed import ImportJob
from ops.web.rooms.news import publish
from ops.web.rooms.plan import RoomMaps
from ops.web.rooms.proofs import LogVerifier
from ops.web.rooms.pulse import ClusterStatusCache
from ops.web.rooms.uploads import Uploads
from ops.web.server import NavigationEntry, WebApp


def part(config: ClusterConfig, directory: Path, follower: LogFollower) -> WebApp:
    """Build the rooms pages for the cluster in `directory`. The follower runs for as long as they are served."""
    plans, proofs, acts = RoomMaps(follower, config), LogVerifier(config), CommandSender(config, follower)
    uploads: Uploads[ImportJob] = Uploads()

    @asynccontextmanager
    async def running(pages: hub.LiveUpdateHub) -> AsyncIterator[None]:
        await follower.start(lambda change: publish(pages, plans, change))
        proofs.start(lambda: pages.publish({"about": "proof/"}))
        yield
        await proofs.stop()
        await follower.stop()

    return WebApp(
        name="rooms",
        folder=Path(__file__).parent,
        routes=[
            *campus_pages.routes(follower, plans),
            *week_pages.routes(follower, plans),
            *week_files.routes(follower, plans),
            *share_pages.routes(follower, plans),
            *request_pages.routes(follower, plans),
            *ask_pages.routes(config, follower, plans, acts),
            *wish_pages.routes(config, directory, follower, plans, uploads),
            *hours_pages.routes(config, follower, uploads),
            *correction_pages.routes(follower, plans, acts),
            *release_pages.routes(follower, acts),
            *term_pages.routes(follower, plans, acts, {faculty.id: faculty.name for faculty in config.faculties}),
            *log_pages.routes(follower, plans, proofs),
            *system_pages.routes(follower, ClusterStatusCache(config)),
        ],
        navigation=[
            NavigationEntry("/aulas", "rooms.title"),
            NavigationEntry("/solicitudes", "request.title"),
            NavigationEntry("/pedir", "ask.send"),
            NavigationEntry("/periodos", "terms.title"),
            NavigationEntry("/registro", "log.title"),
            NavigationEntry("/sistema", "system.title"),
        ],
        running=running,
        freshness=lambda: _freshness(follower),
        read_seq=lambda: follower.chronicle.seq,
        search="/aulas",
    )


def _freshness(follower: LogFollower) -> hub.Freshness:
    """Convert the follower's status to the staleness indicator that all pages show."""
    known = follower.freshness()
    warnings = () if known.differ_at_seq is None else ("follower.differ",)
    if known.is_live:
        return hub.Freshness("live", warnings=warnings)
    if known.since_us is None:
        return hub.Freshness("reading", read=known.seq / max(known.end_seq, 1), warnings=warnings)
    return hub.Freshness("silent", known.since_us, warnings=warnings)
