"""Send a request directly to the servers: release rooms, administer a term, or change the directory."""

from __future__ import annotations

import time
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import ExitStack
from typing import Final, NamedTuple, TypeAlias, overload

import zmq

from nodes.keys import principals
from nodes.process.loop import read_clock
from nodes.rooms import wire
from nodes.rooms.clients.auth_monitor import NOT_REACHED as NOT_REACHED
from nodes.rooms.clients.auth_monitor import REFUSED_US, AuthMonitor, not_reached_result
from nodes.rooms.clients.interrupts import interruptible
from nodes.rooms.clients.program_client import NOT_LET_IN, THERE_WITHIN_US
from nodes.rooms.wire.messages import NOT_ACTIVE, NOT_RETRIED
from nodes.rooms.wire.messages import RegistrarRequest as RegistrarRequest
from nodes.rooms.wire.older_releases import too_old_refusal
from nodes.rooms.wire.schema import (
    CorrectRequest,
    DroppedMessage,
    InvalidMessage,
    PlacementsRequest,
    RegistrarAnswer,
    Res,
)
from nodes.transport import sockets
from nodes.transport.encoding import SINGLE_NODES_MAX, Encoding, pack_single_payload
from nodes.transport.sockets import Context, Socket, SocketSecurity
from projections.rooms.commands import UNAVAILABLE, Answer, Change, CorrectPlacements, Proposal, Reserve
from projections.rooms.domain.limits import CHANGES_MAX
from projections.rooms.events import is_operator

ROUND_US: Final = 1_000_000
"""Length of one round of attempts. After it, reachable servers are asked again.

A handshake and a commit take a few milliseconds, and a failover up to half a second. Only the first round may be
shorter, because a request without enough time for a reply leaves the outcome unknown.
"""

FIRST_RETRY_US: Final = 20_000
PAUSE_S: Final = 0.1
"""The first and the longest pause before a server that refused the request is asked again."""

Request: TypeAlias = RegistrarRequest | Reserve | Answer
"""Any request to a server. A client with a faculty's key may also reserve rooms and answer proposals."""

ServerAnswer: TypeAlias = RegistrarAnswer | Proposal


class ServerReply(NamedTuple):
    """A server's final answer to a request, obtained `elapsed_us` after the first attempt.

    UNAVAILABLE means that nothing was changed: no reachable server is the primary, the key was rejected (code
    NOT_LET_IN), or no server could be reached (code NOT_REACHED).
    """

    answer: RegistrarAnswer
    elapsed_us: int


class ProposalReply(NamedTuple):
    """The rooms that a server proposes and holds for a request, received `elapsed_us` after the first attempt."""

    proposal: Proposal
    elapsed_us: int


class NoReply(NamedTuple):
    """No definite answer arrived. The request may have been executed, but a retry will not execute it twice."""

    elapsed_us: int


@overload
def ask_servers(
    servers: Mapping[str, str], request: RegistrarRequest, within_us: int, *, context: Context, security: SocketSecurity
) -> ServerReply | NoReply: ...


@overload
def ask_servers(
    servers: Mapping[str, str], request: Request, within_us: int, *, context: Context, security: SocketSecurity
) -> ServerReply | ProposalReply | NoReply: ...


def ask_servers(
    servers: Mapping[str, str], request: Request, within_us: int, *, context: Context, security: SocketSecurity
) -> ServerReply | ProposalReply | NoReply:
    """Send a request to all `servers` in parallel, retrying until the primary replies or `within_us` expires.

    `servers` maps names to endpoints. The request is executed at most once, however often and wherever it is sent.
    Return early if no server is listening or all of them reject the key of `security`.
    """
    with ExitStack() as stack:
        connections = [
            _ServerConnection(name, endpoint, request, context, security) for name, endpoint in servers.items()
        ]
        for server in connections:
            stack.callback(server.disconnect)
        return _send_with_retries(connections, request, within_us)


def correction_request(command: CorrectPlacements) -> CorrectRequest | PlacementsRequest:
    """Return the message for a correction: CAM if that can express it, so that older servers accept it, else COR.

    The command's actor is not sent. It matters because a faculty can only release rooms with CAM.
    """
    request = PlacementsRequest(**{name: getattr(command, name) for name in PlacementsRequest._fields})
    changes = tuple(Change(*change[:4]) for change in command.changes)
    is_allowed = is_operator(command.actor) or all(change.to == "" for change in changes)
    if command.is_simple_correction and is_allowed and len(changes) <= CHANGES_MAX:
        return CorrectRequest(*request[:5], changes, command.attribution, command.read_seq)
    return request


def payload_of(request: Request) -> bytes:
    """Encode a request for sending."""
    encoded_bytes = wire.encode(request, Encoding.MSGPACK)
    # Only an array may have more values than that, and each value takes at least one byte.
    is_large = isinstance(request, PlacementsRequest) and len(encoded_bytes) > SINGLE_NODES_MAX
    return pack_single_payload([encoded_bytes], Encoding.MSGPACK, lone_as_array=is_large)


def _send_with_retries(
    servers: Sequence[_ServerConnection], request: Request, within_us: int
) -> ServerReply | ProposalReply | NoReply:
    started_us = read_clock().boot_us
    pauses_us = _retry_delays_us()
    while True:
        answer = _send_to_all_servers(servers, started_us + within_us)
        elapsed_us = read_clock().boot_us - started_us
        if answer is not None:
            return (
                ProposalReply(answer, elapsed_us) if isinstance(answer, Proposal) else ServerReply(answer, elapsed_us)
            )
        is_final_round = elapsed_us + int(PAUSE_S * 1_000_000) + ROUND_US > within_us
        is_final_round |= _find_permanent_refusal(servers) is not None
        if _find_old_server_refusal(servers) is not None:
            is_final_round |= not any(server.may_have_executed for server in servers)
        if is_final_round or all(server.should_give_up(elapsed_us) for server in servers):
            return _failure_reply(servers, request, elapsed_us)
        with interruptible():
            time.sleep(next(pauses_us) / 1_000_000)


def _send_to_all_servers(servers: Sequence[_ServerConnection], deadline_us: int) -> ServerAnswer | None:
    """Run one round, and return the first answer other than UNAVAILABLE, or None.

    `deadline_us` is the end of the last round, in µs since boot. Servers that reply UNAVAILABLE or reject the key are
    not waited for. A server that is too old for the request refuses it even as a backup, so its answer says nothing
    about the primary's.
    """
    round_end_us = min(read_clock().boot_us + ROUND_US, deadline_us)
    last_retry_us = min(round_end_us, deadline_us - ROUND_US)
    reply_deadlines = dict.fromkeys(servers, round_end_us)
    retry_times: dict[_ServerConnection, int] = {}
    for server in servers:
        server.send_request()
    while True:
        now_us = read_clock().boot_us
        until_us = max((due_us for server, due_us in reply_deadlines.items() if not server.is_refused), default=0)
        if now_us >= until_us:
            return None
        for server, retry_us in list(retry_times.items()):
            if now_us >= retry_us:
                del retry_times[server]
                server.send_request()
                reply_deadlines[server] = now_us + ROUND_US
        for server in _wait_for_replies(reply_deadlines, min([until_us, *retry_times.values()]) - now_us):
            del reply_deadlines[server]
            answer = server.receive_answer()
            if answer is None or server.is_too_old:
                continue
            if not isinstance(answer, Res) or answer.status != UNAVAILABLE:
                return answer
            # The server that has not replied may be dead, and this backup about to take over.
            if answer.code == NOT_ACTIVE:
                retry_us = read_clock().boot_us + next(server.retry_delays_us)
                if retry_us < last_retry_us:
                    retry_times[server] = retry_us


def _wait_for_replies(servers: Collection[_ServerConnection], timeout_us: int) -> list[_ServerConnection]:
    """Wait for a reply or a connection event, and return the servers that have replied."""
    poller = zmq.Poller()
    for server in servers:
        poller.register(server.socket, zmq.POLLIN)
        poller.register(server.events, zmq.POLLIN)
    with interruptible():
        ready_sockets = dict(poller.poll(-(-timeout_us // 1_000)))
    for server in servers:
        server.monitor.read_connection_events()
    return [server for server in servers if server.socket in ready_sockets]


def _retry_delays_us() -> Iterator[int]:
    """Yield delays that grow from FIRST_RETRY_US to PAUSE_S."""
    delay_us = FIRST_RETRY_US
    while True:
        yield delay_us
        delay_us = min(delay_us * 3 // 2, int(PAUSE_S * 1_000_000))


def _find_permanent_refusal(servers: Sequence[_ServerConnection]) -> Res | None:
    """Return a server's refusal that retrying would not change, if there is one."""
    answers = (server.answer for server in servers if isinstance(server.answer, Res))
    return next((answer for answer in answers if answer.code in NOT_RETRIED), None)


def _find_old_server_refusal(servers: Sequence[_ServerConnection]) -> Res | None:
    """Return the refusal of a server that is too old for the request, if there is one."""
    return next((server.answer for server in servers if server.is_too_old and isinstance(server.answer, Res)), None)


def _failure_reply(servers: Sequence[_ServerConnection], request: Request, elapsed_us: int) -> ServerReply | NoReply:
    """Return UNAVAILABLE with a reason if the request was certainly not executed, otherwise NoReply."""
    for server in servers:
        server.disconnect()  # closing reveals whether the request may have been delivered
    if any(server.is_in_doubt for server in servers):
        return NoReply(elapsed_us)
    if (refusal := _find_permanent_refusal(servers) or _find_old_server_refusal(servers)) is not None:
        return ServerReply(refusal, elapsed_us)
    answers = [server.answer for server in servers if isinstance(server.answer, Res)]
    if rejecting_servers := [server.label for server in servers if server.is_refused]:
        outcome = "nothing was changed" if answers else "the request was not sent"
        reason = f"{' and '.join(rejecting_servers)} rejected this client's key; {outcome}"
        return ServerReply(Res(request.transaction_id, UNAVAILABLE, NOT_LET_IN, reason), elapsed_us)
    if answers:
        return ServerReply(answers[-1], elapsed_us)
    return ServerReply(not_reached_result(request.transaction_id, [server.label for server in servers]), elapsed_us)


class _ServerConnection:
    """The connection to one server, which is reopened if it is lost or the server does not reply.

    Until a connection is established, libzmq keeps retrying, which reveals whether the key is rejected. `answer` is the
    server's latest answer; all earlier ones were refusals.
    """

    def __init__(self, name: str, endpoint: str, request: Request, context: Context, security: SocketSecurity) -> None:
        self._principal, self._endpoint = principals.server(name), endpoint
        self._request, self._context, self._security = request, context, security
        self._payload = payload_of(request)
        self._is_open = self._was_listening = self._was_authenticated = self._is_answered = False
        self._rounds_waited, self._rounds_per_attempt = 0, 1
        self.retry_delays_us = _retry_delays_us()
        self.socket: Socket
        self.events: Socket
        self.monitor: AuthMonitor
        self.answer: ServerAnswer | None = None
        self.is_in_doubt = self.is_too_old = False

    @property
    def label(self) -> str:
        """The server's name and address, for error messages."""
        return f"{self._principal} at {self._endpoint}"

    @property
    def is_refused(self) -> bool:
        """Whether the server has rejected the key and never accepted it."""
        return self.monitor.is_refused and not self._was_authenticated

    @property
    def may_have_executed(self) -> bool:
        """Whether this or an earlier attempt may have reached the server and got no reply."""
        return self.is_in_doubt or (self.monitor.was_let_in and not self._is_answered)

    def should_give_up(self, elapsed_us: int) -> bool:
        """Return whether to give up on this server, because it keeps rejecting the key or is not listening."""
        if not (self._was_listening or self.monitor.was_there):
            return elapsed_us >= THERE_WITHIN_US
        return self.is_refused and elapsed_us >= REFUSED_US

    def send_request(self) -> None:
        """Send the request, unless it is still queued or its reply may only be late."""
        if self._is_open and self._is_answered:
            self.monitor.read_connection_events()
            # While the primary is slow, a handshake for each retry of each client would overload the backup.
            if not self.monitor.was_cut_off:
                self._is_answered, self._rounds_waited = False, 0
                self.socket.send(self._payload, zmq.NOBLOCK)
                return
        if self._is_open and not self._is_answered:
            if not self.monitor.was_let_in:
                return
            self._rounds_waited += 1
            if self._rounds_waited < self._rounds_per_attempt and not self.monitor.was_cut_off:
                return
            self._rounds_per_attempt *= 4  # closing the connection discards the reply of a server that is only slow
        self._rounds_waited = 0
        self.disconnect()
        self.socket, self.events = sockets.connect_monitored_req(
            self._context, self._endpoint, self._principal, self._security
        )
        self.monitor, self._is_open, self._is_answered = AuthMonitor(self.events), True, False
        self.socket.send(self._payload, zmq.NOBLOCK)

    def receive_answer(self) -> ServerAnswer | None:
        """Receive a reply and return it, or None if it does not answer this request."""
        for message in wire.decode_any_reply(self.socket.recv(zmq.NOBLOCK)).messages:
            if (
                not isinstance(message, InvalidMessage | DroppedMessage)
                and message.transaction_id == self._request.transaction_id
            ):
                refusal = too_old_refusal(self._request, message)
                self.answer, self._is_answered, self.is_too_old = refusal or message, True, refusal is not None
                return self.answer
        return None

    def disconnect(self) -> None:
        """Close the current connection. Set `is_in_doubt` if the request may have arrived but got no reply."""
        if not self._is_open:
            return
        self._is_open = False
        self.socket.close()
        self.monitor.close()
        self._was_listening |= self.monitor.was_there
        self._was_authenticated |= self.monitor.was_let_in
        self.is_in_doubt = self.may_have_executed
