"""Send users' commands to the cluster, and check their permissions."""

import asyncio
import threading
from collections.abc import Callable, Hashable, Iterable, Sequence
from concurrent.futures import Future
from functools import partial
from typing import Any, Final

from starlette.datastructures import FormData
from starlette.exceptions import HTTPException

from nodes.config.cluster import ClusterConfig
from nodes.rooms import principals
from nodes.rooms.clients.call import ServerAnswer
from nodes.rooms.clients.operator_client import Request
from nodes.rooms.clients.routing import SenderIdentity
from nodes.rooms.clients.sender import Sender
from nodes.rooms.principals import Principal
from nodes.rooms.wire.messages import (
    PlacementsRequest,
    ProgramRequest,
    RegistrarAnswer,
    RegistrarRequest,
    ReleaseRequest,
    Res,
)
from ops.cluster.grants.model import GrantRefused
from ops.services.server_requests import is_unanswered
from ops.services.terms.list_commands import is_stale_list
from ops.web.authentication import SignedInUser
from ops.web.live.log_follower import LocalServerStopped, LogFollower
from ops.web.views.room_map import RoomCell
from projections.rooms.commands import INVALID, Answer, CorrectPlacements, Proposal, Reserve
from projections.rooms.decisions.read_position import overtaking_seq
from projections.rooms.directory.commands import INVALID_GRANT
from projections.rooms.domain.limits import PLACEMENT_CHANGES_MAX
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CONFIRMED, HELD
from projections.rooms.queries.placements import RoomClosure
from projections.rooms.queries.room_status import CLOSED, FREE, SHARED, TAKEN

AT_ONCE: Final = 256
"""How many commands may await their replies. A further one is not sent, and its caller must repeat it."""
PATIENCE_S: Final = 1.0
"""How long a page waits for the cluster's reply before it reports the result as pending and retries."""
SETTLE_PATIENCE_S: Final = 5.0
"""The same for administrative commands. Their pages do not retry by themselves, so they wait out a failover."""

MOVE, SWAP, CLOSE, REOPEN = "mover", "cambiar", "cerrar", "reabrir"
"""The kinds of correction, as they appear in URLs."""

TOO_MANY: Final = "TOO_MANY"
"""A code used only by the pages, for a correction with more changes than one message can hold."""

CHANGED: Final = "CHANGED"
"""A code used only by the pages, for a form that displayed allocations that have changed since."""


def operator_principal(person: SignedInUser | None) -> Principal | None:
    """Return the operator principal that the user may act as, or None."""
    return None if person is None else person.operator


def allowed_corrections(
    person: SignedInUser | None, cell: RoomCell, closures: Iterable[RoomClosure] = ()
) -> Sequence[str]:
    """Return the corrections that the user may apply to a room, which may be closed for part of the term."""
    actions_by_state = {TAKEN: (MOVE, SWAP, CLOSE), SHARED: (MOVE, SWAP, CLOSE), FREE: (CLOSE,), CLOSED: (REOPEN,)}
    reopening = (REOPEN,) if cell.state != CLOSED and any(closure.room == cell.room.id for closure in closures) else ()
    return () if operator_principal(person) is None else (*actions_by_state.get(cell.state, ()), *reopening)


def principal_for_release(person: SignedInUser | None, booking: Booking) -> Principal | None:
    """Return the identity with which the user may release a request's rooms: an operator, its faculty, or None."""
    if booking.reported_state != CONFIRMED or person is None:
        return None
    return person.actor_for_faculty(booking.faculty_id)


def may_amend_request(person: SignedInUser | None, booking: Booking) -> bool:
    """Return whether the user may amend the enrollment or meeting times of a request."""
    return principal_for_release(person, booking) is not None


def refusal_if_too_large(correction: CorrectPlacements | PlacementsRequest) -> Res | None:
    """Return the refusal of a correction that has more changes than one message can hold, or None."""
    is_too_large = len(correction.changes) > PLACEMENT_CHANGES_MAX
    return Res(correction.transaction_id, INVALID, TOO_MANY) if is_too_large else None


def parse_displayed_seq(form: FormData, follower: LogFollower) -> int:
    """Return the event whose state a form displayed (its field `visto`), or the newest if the form names none.

    Raises HTTPException if the read model does not have that event.
    """
    posted_seq = str(form.get("visto", ""))
    newest = follower.history.seq
    if not posted_seq:
        return newest
    if not (posted_seq.isdecimal() and len(posted_seq) <= len(str(newest)) and int(posted_seq) <= newest):
        raise HTTPException(400)
    return int(posted_seq)


async def wait_for_request_number(
    follower: LogFollower, faculty_id: int, transaction_id: str, *, held: bool = False
) -> int | None:
    """Wait for a request's result to appear in the local log, and return the request number, or None on timeout.

    With `held`, a pending proposal is sufficient. Raises LocalServerStopped.
    """

    def find_request_number() -> int | None:
        for booking in follower.history.bookings_with_id(transaction_id, faculty_id):
            if held or booking.state != HELD:
                return booking.number
        return None

    if held:  # a proposal has no receipt, so only the primary's position shows at once that it is committed
        await follower.positions.confirm()
    await follower.wait_until(lambda: find_request_number() is not None)
    number = find_request_number()
    if number is None and follower.should_fail_over():
        raise LocalServerStopped
    return number


def sender_for_user(config: ClusterConfig, follower: LogFollower, person: SignedInUser | None) -> Sender:
    """Return how to send for a user: under the web key, in that user's name. Raises KeysError."""
    assert person is not None, "only a signed-in person can send a command"
    caller = SenderIdentity(follower.primary.principal, person.attribution, person.operator)
    return Sender(config, caller, follower.primary.connect())


class CommandSender:
    """Send commands to the cluster without blocking the event loop.

    `wait_s` is how long to wait for a reply, if that should be longer than a page waits.
    """

    def __init__(self, config: ClusterConfig, follower: LogFollower, wait_s: float = 0.0) -> None:
        self._config = config
        self._reply_timeout_s = wait_s
        self._follower = follower
        self._in_flight_commands: dict[Hashable, asyncio.Future[Any]] = {}

    async def send_room_request(
        self, faculty_id: int, request: ProgramRequest, on_start: Callable[[], None], person: SignedInUser | None
    ) -> Res | None:
        """Send a request for rooms and return the result.

        None means that the result is not known yet; retry with the same transaction id. `on_start` is called before the
        request is sent. Raises KeysError, GrantRefused, or any exception from `on_start`.
        """
        sender = sender_for_user(self._config, self._follower, person)

        def start_request() -> asyncio.Future[Res]:
            if sender.direct is None:
                return start_thread(partial(sender.request_rooms, faculty_id, request))
            return asyncio.wrap_future(sender.submit(faculty_id, request))

        return await self._send_unless_in_flight((sender.caller, faculty_id, request), start_request, on_start)

    async def send_admin_command(
        self, principal: Principal, request: RegistrarRequest, on_start: Callable[[], None], person: SignedInUser | None
    ) -> RegistrarAnswer | None:
        """Send an administrative command to the servers as `principal`, and return the reply or None, like
        `send_room_request`.
        """
        if isinstance(request, PlacementsRequest) and (refusal := refusal_if_too_large(request)):
            return refusal
        answer = await self._ask_primary(principal, request, on_start, person, SETTLE_PATIENCE_S)
        assert not isinstance(answer, Proposal), "only a request for rooms gets a proposal"
        return answer

    async def decide(
        self, faculty_id: int, request: Reserve | Answer, on_start: Callable[[], None], person: SignedInUser | None
    ) -> Proposal | Res | None:
        """Ask the servers for a room proposal, or accept or reject one, on behalf of a faculty or requester.

        Return the reply, or None if it is not known yet.
        """
        role = principals.REQUESTER if person and person.is_requester else principals.faculty(faculty_id)
        reply = await self._ask_primary(role, request, on_start, person, PATIENCE_S)
        assert reply is None or isinstance(reply, Proposal | Res)
        return reply

    async def _ask_primary(
        self,
        role: Principal,
        request: Request,
        on_start: Callable[[], None],
        person: SignedInUser | None,
        wait_s: float,
    ) -> ServerAnswer | None:
        sender = sender_for_user(self._config, self._follower, person)
        start = partial(start_thread, lambda: sender.send(request, role))
        key = sender.caller, role, _without_position(request)
        answer = await self._send_unless_in_flight(key, start, on_start, wait_s)
        if isinstance(answer, RegistrarAnswer) and answer.receipt is not None:
            await self._follower.wait_for_seq(answer.receipt.seq)  # so that the next page shows the change
        if isinstance(answer, Res) and (overtaking_seq(answer.reason) or is_stale_list(answer)):
            await self._follower.positions.confirm()  # so that the caller can show what has changed
        return None if answer is None or is_unanswered(answer) else answer

    async def _send_unless_in_flight[Result: RegistrarAnswer | Proposal | None](
        self,
        key: Hashable,
        start: Callable[[], asyncio.Future[Result]],
        on_start: Callable[[], None],
        wait_s: float = PATIENCE_S,
    ) -> Result | None:
        """Start a command unless an identical one is in flight, and wait up to `wait_s` for its reply."""
        if key not in self._in_flight_commands:
            if len(self._in_flight_commands) >= AT_ONCE:
                return None
            on_start()
            stop_timing = self._follower.primary.start_timing()
            self._in_flight_commands[key] = start()
            self._in_flight_commands[key].add_done_callback(lambda _: stop_timing())
            self._in_flight_commands[key].add_done_callback(lambda _: self._in_flight_commands.pop(key))
        answer: asyncio.Future[Result] = self._in_flight_commands[key]
        await asyncio.wait([answer], timeout=max(wait_s, self._reply_timeout_s))
        reply = answer.result() if answer.done() else None
        if isinstance(reply, Res) and reply.code == INVALID_GRANT:
            raise GrantRefused
        if isinstance(reply, RegistrarAnswer):
            self._follower.record_receipt(reply.receipt)
        return reply


def start_thread[T](send: Callable[[], T]) -> asyncio.Future[T]:
    answer: Future[T] = Future()

    def send_and_set_result() -> None:
        try:
            answer.set_result(send())
        except Exception as error:  # noqa: BLE001 - an unresolved future would occupy its slot forever
            answer.set_exception(error)

    threading.Thread(target=send_and_set_result, daemon=True).start()  # a pending reply must not delay shutdown
    return asyncio.wrap_future(answer)


def _without_position(request: Request) -> Request:
    """Return what identifies a request. A repeated call reads a later position, but is the same request."""
    if isinstance(request, ReleaseRequest | PlacementsRequest):
        return request._replace(read_seq=0)
    return request
