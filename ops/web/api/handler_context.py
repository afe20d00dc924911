"""A handler's arguments: the request, its token, and the objects that all handlers share."""

import time
from collections.abc import Callable
from pathlib import Path
from typing import Any, Final, NamedTuple

from starlette.requests import Request

from nodes.config.cluster import ClusterConfig
from nodes.config.web_interfaces import spans_machines
from nodes.keys.principals import Principal
from nodes.rooms.principals import VISITOR
from ops.cluster.grants.model import AccessGrant
from ops.config.catalog_file import configured_catalog
from ops.web.actions.commands import CommandSender
from ops.web.api.problems import forbidden_error, not_found_error, unauthorized_error, unavailable_error
from ops.web.authentication import SignedInUser, UserSessions
from ops.web.forked_workers import ForkedWorkerPool
from ops.web.live.grant_log import FollowedGrantLog
from ops.web.live.log_follower import LogFollower
from ops.web.views.room_map import RoomMapBuilder
from projections.rooms.directory.grants import TOKEN

STALE_S: Final = 30
"""Refuse calls if no log could be read for this long. Unlike a page, a response cannot show that it is outdated."""

WRITE_WAIT_S: Final = 15.0
"""How long a write waits for the cluster before the caller gets a 503."""


class ApiContext:
    """The state of one web process that handlers share."""

    def __init__(self, config: ClusterConfig, directory: Path, follower: LogFollower) -> None:
        self.config = config
        self.directory = directory
        self.follower = follower
        self.history = follower.history
        self.room_maps = RoomMapBuilder(follower, config)
        self.configured_rooms = configured_catalog(config).current_rooms
        self.commands = CommandSender(config, follower, WRITE_WAIT_S)
        self.sessions = UserSessions(config, directory, FollowedGrantLog(config, follower))
        self.workers = ForkedWorkerPool()
        self.is_stopping: Callable[[], bool] = lambda: False
        self._services: dict[object, Any] = {}

    def get_service[Service](self, create: Callable[[ApiContext], Service]) -> Service:
        """Return the one instance of a class that keeps state between calls, creating it on first use."""
        if create not in self._services:
            self._services[create] = create(self)
        service: Service = self._services[create]
        return service

    def require_current_data(self) -> None:
        """Raise a 503 if the read model may lack events. Just after startup, every room would appear free."""
        read_us = self.follower.freshness().last_live_us
        if read_us is None or not self.follower.has_caught_up():
            raise unavailable_error("the web server is still reading the log")
        if time.time() - read_us / 1_000_000 > STALE_S:
            raise unavailable_error("the web server cannot read the log")

    def require_recent_confirmation(self) -> None:
        """Raise a 503 on a machine that is cut off, so that a call that stays open moves to another one."""
        positions = self.follower.positions
        if positions.failure and spans_machines(self.config) and (reason := positions.why_not_recent()):
            raise unavailable_error(reason)

    def term(self, term_name: str | None) -> str:
        """Return an opened or configured term, by default the current one. Raises a 404."""
        if term_name is None:
            return self.room_maps.default_term
        if not self.room_maps.has_term(term_name):
            raise not_found_error("term", term_name)
        return term_name


class Call(NamedTuple):
    """One authenticated request. `token` has only the principals whose keys are still valid."""

    api: ApiContext
    request: Request
    token: AccessGrant

    @property
    def person(self) -> SignedInUser:
        """The token as a user, for the permission checks and actions that pages also use."""
        return SignedInUser(None, "", self.token.principals, f"token:{self.token.name}", grant=self.token)

    @property
    def is_visitor(self) -> bool:
        return VISITOR in self.token.keys

    def require_visible_term(self, term: str, as_of: int | None = None) -> None:
        """Raise a 404 if the caller may not see a term because it is not published."""
        if not self.person.reader.may_read_term(self.api.history, term, as_of):
            raise not_found_error("term", f"{term} in the published timetable")

    def without_revoked_principals(self) -> Call:
        """Return the call without the principals that were revoked while it waited. Raises a 401 if none is left."""
        token = self.api.sessions.grants.find(TOKEN, self.token.hash)
        if token is None:
            raise unauthorized_error()
        return self._replace(token=token)

    def require_principal(self, principal: Principal) -> None:
        """Raise a 403 unless the token acts for this principal."""
        if not self.person.may_act_as(principal):
            raise forbidden_error(f"the token {self.token.name} does not act for {principal}")

    def record_in_audit_trail(self, act: str, **details: Any) -> None:
        """Append a write to the audit trail, with the token's name. Call this before sending it. Raises OSError."""
        self.api.sessions.record_in_audit_trail(self.person, act, **details)
