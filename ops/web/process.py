"""The web server process."""

import asyncio
import gc
import logging
import os
import shlex
import socket
import sys
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from types import FrameType

import uvicorn

from es.durable_files import attach_path_to_errors
from nodes.config.cluster import CHAT, ClusterConfig
from nodes.config.web_interfaces import WebInterfaceConfig, spans_machines
from nodes.process.interrupts import interrupt_on_signals
from nodes.process.service import with_priority
from ops.config.directory import is_cluster_directory, is_run_by_up, write_running_config
from ops.config.settings_watcher import SettingsWatcher
from ops.web.api import app as api
from ops.web.authentication import UserSessions
from ops.web.connections import HEAD_BYTES_MAX, HttpConnectionLimiter, WebSocketConnection
from ops.web.https import HttpsListener
from ops.web.live.grant_log import FollowedGrantLog
from ops.web.live.log_follower import LogFollower
from ops.web.live_updates import LiveUpdateHub
from ops.web.mail.sender import MailSender
from ops.web.monitoring import serve_monitoring_endpoints
from ops.web.readiness import ReadinessMiddleware
from ops.web.render_throttle import RenderThrottle, StaffPriorityMiddleware
from ops.web.response_times import ResponseTimeMiddleware
from ops.web.rooms.app import build_app
from ops.web.rooms.pages.schedules import public_timetable
from ops.web.security_middleware import with_proxy_scheme
from ops.web.server import WebApp, build_asgi_app, compile_templates, use_template_cache
from ops.web.temporary_failures import TemporaryFailureMiddleware
from ops.web.views.room_map import RoomMapBuilder
lazy from ops.chat.bootstrap import locate_chat
lazy from ops.web.chat import app as chat
lazy from ops.web.chat.program_schedule import ProgramScheduleCache
lazy from ops.web.chat.room_announcer import RoomAnnouncer
lazy from ops.web.chat.send_deduplication import SendDeduplicator
lazy from ops.web.chat.websocket_session import SharedChatState

GRACE_S = 3
PING_S, PONG_WITHIN_S = 2.0, 4.0
"""WebSocket ping interval and timeout. An unresponsive browser is disconnected within 6 s."""

KEEP_ALIVE_S = 75
"""Long enough that a door sign keeps its connection between polls. Accepting one costs more than the poll itself."""

YOUNG_OBJECTS_MAX = 20_000
"""The garbage collector's threshold. At its default, a large read model would be rescanned every few pages."""

MESSAGE_BYTES_MAX = 32 << 10
"""Maximum size of a WebSocket message from a page. A chat message has at most 2,000 characters."""


class _WebServer(uvicorn.Server):
    """A uvicorn server that adds HTTPS and the mail, and shuts down promptly even while pages are connected."""

    def __init__(
        self,
        config: uvicorn.Config,
        hub: LiveUpdateHub,
        https: HttpsListener | None,
        mail: MailSender,
        watcher: SettingsWatcher,
        render_throttle: RenderThrottle,
    ) -> None:
        super().__init__(config)
        self._live_update_hub = hub
        self._https = https
        self._mail = mail
        self._settings_watcher = watcher
        self._render_throttle = render_throttle
        self._mail_task: asyncio.Task[None] | None = None
        self._wake_main_loop: Callable[[], object] | None = None

    async def startup(self, sockets: list[socket.socket] | None = None) -> None:
        await super().startup([])
        self._limiter = HttpConnectionLimiter(
            self._render_throttle, config=self.config, server_state=self.server_state, app_state=self.lifespan.state
        )
        if not self.started:
            return
        for listener in sockets or ():
            self._limiter.serve(listener)
        if self._https is not None:
            self._limiter.serve(self._https.socket, self._https.certificate.context)
        self._mail_task = asyncio.create_task(self._mail.run())

    async def main_loop(self) -> None:
        """Wait for the signal to exit. uvicorn's own loop would poll for it ten times a second."""
        loop = asyncio.get_running_loop()
        was_signalled = asyncio.Event()
        self._wake_main_loop = partial(loop.call_soon_threadsafe, was_signalled.set)
        while not await self.on_tick(0):  # this also updates the Date header
            self._limiter.close_overdue()
            self._settings_watcher.check()
            with suppress(TimeoutError):
                async with asyncio.timeout(1):
                    await was_signalled.wait()
        self._wake_main_loop = None

    def handle_exit(self, sig: int, frame: FrameType | None) -> None:
        super().handle_exit(sig, frame)
        if self._wake_main_loop is not None:
            self._wake_main_loop()

    async def shutdown(self, sockets: list[socket.socket] | None = None) -> None:
        self._limiter.close()
        self._live_update_hub.close()
        if self._mail_task is not None:
            self._mail_task.cancel()
        await super().shutdown(sockets)


class _PriorityFormatter(logging.Formatter):
    def format(self, record: logging.LogRecord) -> str:
        return with_priority(record.levelname.lower(), super().format(record))


def _bind_proxy_socket(path: Path) -> socket.socket:
    """Bind the Unix socket for the university's proxy. It refuses connections until it is served.

    Anyone who can connect to it can claim to be any person; access is controlled by the permissions of its directory.
    Raises OSError.
    """
    path.unlink(missing_ok=True)  # it must be stale, because this process holds the TCP port
    listener = socket.socket(socket.AF_UNIX)
    with attach_path_to_errors(path):
        listener.bind(str(path))
    path.chmod(0o660)
    try:
        os.chown(path, -1, path.parent.stat().st_gid)
    except PermissionError:
        reason = f"{path} does not have the group of its directory, so a proxy of that group cannot connect"
        command = shlex.join(["chmod", "g+s", str(path.parent)])
        sys.stderr.write(with_priority("warning", f"{reason}: run `{command}` and restart the web server") + "\n")
    return listener


def _build_apps(directory: Path, config: ClusterConfig, follower: LogFollower) -> Sequence[WebApp]:
    """Return the room pages and the API, and the chat if the cluster has a chat. Raises ConfigError or OSError."""
    rooms = [build_app(config, directory, follower), api.build_app(config, directory, follower)]
    if not is_cluster_directory(directory / CHAT):
        return rooms
    location = locate_chat(directory)
    programs = [name for faculty in config.faculties for name in faculty.programs.values()]
    map_builder = RoomMapBuilder(follower, config)
    announcer = RoomAnnouncer(follower, map_builder, location)
    return [
        *rooms,
        chat.build_app(
            SharedChatState(
                location, ProgramScheduleCache(follower, map_builder, programs), announcer, SendDeduplicator()
            )
        ),
    ]


def _apply_settings(config: ClusterConfig, directory: Path, people: UserSessions, edited: ClusterConfig) -> None:
    if (edited.web.people, edited.web.oidc, edited.mail) == (config.web.people, config.web.oidc, config.mail):
        return
    people.roles.set_configured_people(edited.web.people)
    config.adopt_reloadable_settings(edited)
    if is_run_by_up(directory):
        with suppress(OSError):  # a full disk must not keep a removed person in
            write_running_config(directory, config)  # a backup copies these settings


def serve(
    directory: Path,
    config: ClusterConfig,
    listeners: list[socket.socket],
    interface: WebInterfaceConfig,
    https: HttpsListener | None = None,
) -> None:
    """Serve requests until SIGTERM or Ctrl-C. Raises ConfigError, OSError or KeysError."""
    gc.set_threshold(YOUNG_OBJECTS_MAX)
    log_handler = logging.StreamHandler()
    log_handler.setFormatter(_PriorityFormatter())
    logging.basicConfig(handlers=[log_handler])
    interrupt_on_signals()  # uvicorn re-raises the signal that stopped it
    follower = LogFollower(config, interface.name)
    people = UserSessions(config, directory, FollowedGrantLog(config, follower))
    certificate = https.certificate if https else None
    parts = _build_apps(directory, config, follower)
    render_throttle = RenderThrottle()
    app, hub = build_asgi_app(
        parts, people, config.web.hosts, certificate.names if certificate else list, render_throttle
    )
    use_template_cache(parts, directory)
    has_peers = spans_machines(config)
    if has_peers:  # a standby serves its first page during a failover, and compiling it would block every request
        compile_templates(parts)
    app = ReadinessMiddleware(app, people, follower, config, has_peers)
    app = TemporaryFailureMiddleware(app, is_stopping=lambda: server.should_exit)
    app = StaffPriorityMiddleware(app, render_throttle, public_timetable.PATH)
    app = timed_app = ResponseTimeMiddleware(app)
    if interface.socket is not None:
        app = with_proxy_scheme(app)
        listeners = [*listeners, _bind_proxy_socket(interface.socket)]
    settings = uvicorn.Config(
        app,
        loop="asyncio",
        log_config=None,
        access_log=False,
        server_header=False,
        proxy_headers=False,
        h11_max_incomplete_event_size=HEAD_BYTES_MAX,
        ws=WebSocketConnection,
        ws_per_message_deflate=False,
        ws_max_size=MESSAGE_BYTES_MAX,
        ws_ping_interval=PING_S,
        ws_ping_timeout=PONG_WITHIN_S,
        timeout_graceful_shutdown=GRACE_S,
        timeout_keep_alive=KEEP_ALIVE_S,
    )
    mail = MailSender(config, directory, follower)
    watcher = SettingsWatcher("web", directory, apply=partial(_apply_settings, config, directory, people))
    server = _WebServer(settings, hub, https, mail, watcher, render_throttle)
    monitoring = serve_monitoring_endpoints(
        config, directory, interface, follower, timed_app, certificate, mail, watcher.status, people.oidc
    )
    with monitoring, suppress(KeyboardInterrupt):
        server.run(listeners)
