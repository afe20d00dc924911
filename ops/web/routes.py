"""Routes that declare who may use them. The site refuses to start with any other kind of route."""

from collections.abc import Callable, Sequence
from enum import Enum, auto
from typing import Any

from starlette.convertors import IntegerConvertor, register_url_convertor
from starlette.exceptions import HTTPException
from starlette.requests import HTTPConnection
from starlette.routing import Route, WebSocketRoute
from starlette.types import Receive, Scope, Send
from starlette.websockets import WebSocketClose

from ops.web.authentication import SignedInUser


class _BoundedIntegerConvertor(IntegerConvertor):
    """A longer number names no booking or event, so it gets a 404. `int` would fail on thousands of digits."""

    regex = "[0-9]{1,15}"


register_url_convertor("int", _BoundedIntegerConvertor())


class Access(Enum):
    """Who may use a route. Whether a user may change a particular booking is checked when the page acts."""

    PUBLIC = auto()
    """Anyone, without a session. Feeds and the chat authenticate their users themselves."""
    SIGNED_IN = auto()
    REQUESTERS = auto()
    STAFF = auto()
    """Readers, coordinators and operators."""
    PROGRAMS = auto()
    """Staff who may book for the programs of some faculty."""
    FACULTIES = auto()
    """Staff who may change the bookings of some faculty."""
    OPERATORS = auto()

    def allows(self, person: SignedInUser | None) -> bool:
        if self is Access.PUBLIC:
            return True
        if person is None:
            return False
        if person.is_requester:
            return self.includes_requesters
        kinds = {identity.kind for identity in person.identities}
        match self:
            case Access.OPERATORS:
                return "operator" in kinds
            case Access.FACULTIES:
                return "operator" in kinds or "faculty" in kinds
            case Access.PROGRAMS:
                return "program" in kinds
        return person.is_staff and self in (Access.STAFF, Access.SIGNED_IN)

    @property
    def includes_requesters(self) -> bool:
        return self in (Access.REQUESTERS, Access.SIGNED_IN)


class PageRoute(Route):
    def __init__(
        self, path: str, endpoint: Callable[..., Any], access: Access, methods: Sequence[str] = ("GET",)
    ) -> None:
        super().__init__(path, endpoint, methods=methods)
        self.access = access

    async def handle(self, scope: Scope, receive: Receive, send: Send) -> None:
        scope["route"] = self  # labels the response time
        is_allowed = self.access.allows(HTTPConnection(scope).state.person)
        # The router also calls this for a wrong method, which gets a 405.
        if not is_allowed and scope["method"] in (self.methods or ()):
            raise HTTPException(403)
        await super().handle(scope, receive, send)


class StreamRoute(WebSocketRoute):
    def __init__(self, path: str, endpoint: Callable[..., Any], access: Access) -> None:
        super().__init__(path, endpoint)
        self.access = access

    async def handle(self, scope: Scope, receive: Receive, send: Send) -> None:
        if self.access.allows(HTTPConnection(scope).state.person):
            await super().handle(scope, receive, send)
        else:
            await WebSocketClose()(scope, receive, send)


def check_access_declared(routes: Sequence[object], needs_session: Callable[[str], bool]) -> None:
    """Raise ValueError unless each route declares its users, and is public exactly if its path needs no session."""
    for route in routes:
        if not isinstance(route, PageRoute | StreamRoute):
            raise ValueError(f"{route!r} does not declare who may use it; make it a PageRoute or a StreamRoute")
        if (route.access is Access.PUBLIC) == needs_session(route.path):
            raise ValueError(f"{route.access} does not fit {route.path}; use PUBLIC exactly for paths without sign-in")
