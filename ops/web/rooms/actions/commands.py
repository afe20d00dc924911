"""Send users' commands to the cluster, as an ordinary client with the user's own key, and check their permissions."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Callable, Hashable, Iterable, Sequence
from typing import Any, Final, TypeVar

from starlette.datastructures import FormData
from starlette.exceptions import HTTPException

from nodes.config.cluster import CURVE, ClusterConfig
from nodes.keys.allow_list_watcher import AllowListWatcher
from nodes.rooms import principals
from nodes.rooms.clients.operator_client import RegistrarRequest
from nodes.rooms.principals import Principal
from nodes.rooms.wire.schema import PlacementsRequest, ProgramRequest, RegistrarAnswer, Res
from nodes.transport.curve import security_of
from nodes.transport.sockets import Context, context
from ops.rooms.services.server_requests import ask_primary, is_unanswered
from ops.rooms.services.submit import ask_faculty
from ops.web.authentication import SignedInUser
from ops.web.rooms.live.log_follower import LogFollower
from ops.web.rooms.views.room_map import RoomCell
from projections.rooms.commands import INVALID, Answer, CorrectPlacements, Proposal, Reserve
from projections.rooms.decisions.requested_changes import PLACEMENT_CHANGES_MAX
from projections.rooms.history.store import CONFIRMED, HELD
from projections.rooms.queries.placements import RoomClosure
from projections.rooms.queries.requests import RequestLifecycle
from projections.rooms.queries.room_status import CLOSED, FREE, SHARED, TAKEN

AT_ONCE: Final = 32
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

Result = TypeVar("Result", bound=RegistrarAnswer | Proposal | None)


def operator_of(person: SignedInUser | None) -> Principal | None:
    """Return the operator principal that the user may act as, or None."""
    return next((principal for principal in (person.speaks_as if person else ()) if principal.kind == "operator"), None)


def corrections_of(person: SignedInUser | None, cell: RoomCell, closures: Iterable[RoomClosure] = ()) -> Sequence[str]:
    """Return the corrections that the user may apply to a room, which may be closed for part of the term."""
    actions_by_state = {TAKEN: (MOVE, SWAP, CLOSE), SHARED: (MOVE, SWAP, CLOSE), FREE: (CLOSE,), CLOSED: (REOPEN,)}
    reopening = (REOPEN,) if cell.state != CLOSED and any(closure.room == cell.room.id for closure in closures) else ()
    return () if operator_of(person) is None else (*actions_by_state.get(cell.state, ()), *reopening)


def speaker_for(person: SignedInUser | None, lifecycle: RequestLifecycle) -> Principal | None:
    """Return the identity with which the user may release a request's rooms: an operator, its faculty, or None."""
    faculty = principals.faculty(lifecycle.faculty_id)
    if lifecycle.result != CONFIRMED or person is None:
        return None
    return operator_of(person) or (faculty if person.may_be(faculty) else None)


def may_change(person: SignedInUser | None, lifecycle: RequestLifecycle) -> bool:
    """Return whether the user may amend the enrollment or meeting times of a request."""
    return speaker_for(person, lifecycle) is not None


def too_large(correction: CorrectPlacements | PlacementsRequest) -> Res | None:
    """Return the refusal of a correction that has more changes than one message can hold, or None."""
    is_too_large = len(correction.changes) > PLACEMENT_CHANGES_MAX
    return Res(correction.transaction_id, INVALID, TOO_MANY) if is_too_large else None


def displayed_seq(form: FormData, follower: LogFollower) -> int:
    """Return the event whose state a form displayed (its field `visto`), or the newest if the form names none.

    Raises HTTPException if the read model does not have that event.
    """
    posted_seq, newest = str(form.get("visto", "")), follower.history.seq
    if not posted_seq:
        return newest
    if not (posted_seq.isdecimal() and len(posted_seq) <= len(str(newest)) and int(posted_seq) <= newest):
        raise HTTPException(400)
    return int(posted_seq)


async def wait_for_number(
    follower: LogFollower, faculty_id: int, transaction_id: str, *, held: bool = False
) -> int | None:
    """Wait for a request's result to appear in the local log, and return the request number, or None on timeout.

    With `held`, a pending proposal is sufficient.
    """

    def find_number() -> int | None:
        for lifecycle in follower.requests.with_id(transaction_id):
            if lifecycle.faculty_id == faculty_id and (held or lifecycle.result != HELD):
                return lifecycle.number
        return None

    await follower.wait_until(lambda: find_number() is not None)
    return find_number()


class CommandSender:
    """Send commands to the cluster without blocking the event loop.

    Each command has its own thread and socket. All share one ZeroMQ context, which is created on first use. `wait_s`
    is how long to wait for a reply, if that should be longer than a page waits.
    """

    def __init__(self, config: ClusterConfig, follower: LogFollower, wait_s: float = 0.0) -> None:
        self._config, self._wait_s = config, wait_s
        self._follower = follower
        self._context: Context | None = None
        self._allow_list: AllowListWatcher | None = None
        self._in_flight: dict[Hashable, asyncio.Future[Any]] = {}

    async def ask(
        self, faculty_id: int, request: ProgramRequest, on_start: Callable[[], None], person: SignedInUser | None
    ) -> Res | None:
        """Send a program's request to its faculty and return the result.

        None means that the result is not known yet; retry with the same transaction id. `on_start` is called before the
        request is sent. Raises KeysError, or any exception from `on_start`.
        """

        def send(sockets: Context) -> Res:
            security = security_of(self._config, principals.program(faculty_id), self._allow_list)
            endpoint, answer_ms = self._config.faculty(faculty_id).endpoint, self._config.timing.answer_ms
            response, _ = ask_faculty(request, faculty_id, endpoint, answer_ms, security, sockets)
            return response

        return await self._send_once((faculty_id, request), send, on_start)

    async def settle(
        self, principal: Principal, request: RegistrarRequest, on_start: Callable[[], None], person: SignedInUser | None
    ) -> RegistrarAnswer | None:
        """Send an administrative command to the servers as `principal`, and return the reply or None, like `ask`.

        After a reply, wait briefly for its event to reach the read model, so that the next page shows the change.
        """
        if isinstance(request, PlacementsRequest) and (refusal := too_large(request)):
            return refusal

        def send(sockets: Context) -> RegistrarAnswer | None:
            answer, _ = ask_primary(self._config, request, principal, sockets, self._allow_list)
            return None if is_unanswered(answer) else answer

        answer = await self._send_once((principal, request), send, on_start, SETTLE_PATIENCE_S)
        if answer is not None and answer.receipt is not None:
            await self._follower.reads(answer.receipt.seq)
        return answer

    async def decide(
        self, faculty_id: int, request: Reserve | Answer, on_start: Callable[[], None], person: SignedInUser | None
    ) -> Proposal | Res | None:
        """Ask the servers for a room proposal, or accept or reject one, on behalf of a faculty.

        Return the reply, or None if it is not known yet.
        """

        def send(sockets: Context) -> Proposal | Res | None:
            answer, _ = ask_primary(self._config, request, principals.faculty(faculty_id), sockets, self._allow_list)
            return None if is_unanswered(answer) else answer

        return await self._send_once((faculty_id, request), send, on_start)

    async def _send_once(
        self, key: Hashable, send: Callable[[Context], Result], on_start: Callable[[], None], wait_s: float = PATIENCE_S
    ) -> Result | None:
        """Start a command unless an identical one is in flight, and wait up to `wait_s` for its reply."""
        if key not in self._in_flight:
            if len(self._in_flight) >= AT_ONCE:
                return None
            on_start()
            self._refresh_allow_list()
            self._in_flight[key] = self._start_thread(send)
            self._in_flight[key].add_done_callback(lambda _: self._in_flight.pop(key))
        answer: asyncio.Future[Result] = self._in_flight[key]
        await asyncio.wait([answer], timeout=max(wait_s, self._wait_s))
        reply = answer.result() if answer.done() else None
        if isinstance(reply, RegistrarAnswer):
            self._follower.note_receipt(reply.receipt)
        return reply

    def _refresh_allow_list(self) -> None:
        """Load or update the public keys. Reading them all for each command would take longer than the command."""
        if self._allow_list is not None:
            self._allow_list.refresh()
        elif self._config.security == CURVE:
            self._allow_list = AllowListWatcher(self._config.keys)

    def _start_thread(self, send: Callable[[Context], Result]) -> asyncio.Future[Result]:
        loop = asyncio.get_running_loop()
        answer: asyncio.Future[Result] = loop.create_future()
        self._context = sockets = self._context or context()

        def run() -> None:
            try:
                result = send(sockets)
            except Exception as error:  # noqa: BLE001 - an unresolved future would occupy its slot forever
                loop.call_soon_threadsafe(answer.set_exception, error)
            else:
                loop.call_soon_threadsafe(answer.set_result, result)

        threading.Thread(target=run, daemon=True).start()  # daemon: a pending reply must not delay shutdown
        return answer
