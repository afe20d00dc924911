"""Generate continuous load from programs, which go through faculties, and from direct clients of the servers.

Each client starts its next transaction when one finishes. Without a definite result, it retries on the active server
with the same transaction id. A refusal that retrying cannot change stops the whole load (`LoadRefused`).

The load runs in its own thread, and its results can be read at any time.
"""

import contextlib
import random
from dataclasses import dataclass
from functools import partial
from threading import Thread
from typing import Final, NamedTuple, Protocol
from uuid import uuid4

import zmq

from es.errors import EsError
from es.replication.clock_reading import ClockReading
from nodes.config.cluster import ClusterConfig, FacultyConfig
from nodes.process.host_names import wait_for_addresses
from nodes.process.loop import Loop, Socket, drain, read_clock
from nodes.replication.heartbeat_format import NODE_TOPIC, decode_node_heartbeat
from nodes.rooms import principals, wire
from nodes.rooms.key_provisioning import ensure_keys
from nodes.rooms.load.result_journal import ResultJournal
from nodes.rooms.wire.messages import NOT_RETRIED, UNKNOWN, ProgramRequest, Res
from nodes.transport import sockets
from nodes.transport.curve import security_of
from nodes.transport.encoding import Encoding, pack_payloads
from nodes.transport.sockets import Context
from projections.rooms.commands import UNAVAILABLE, Answer, Proposal, Reserve

TERM_TRANSACTIONS: Final = 250
"""Number of transactions started in one term before the next term is opened."""

TERMS_MAX: Final = 1_000
"""Number of terms after which the first is reused, however full it is. This limits the number of open terms."""

WINDOW: Final = 8
"""Default number of transactions that a direct client keeps in flight."""

FIRST_CLIENT_ID: Final = 10_001
"""The first faculty id for direct clients, each of which acts as a separate faculty."""

ACCEPT_SHARE: Final = 0.25
"""Fraction of proposals that a direct client accepts. It rejects the rest, so that terms fill up slowly.

If the cluster's faculties use one round trip, it accepts the same fraction in advance instead.
"""

CLASSROOMS, LABS = 7, 2
"""The rooms that a direct client requests. Programs request one classroom."""

REPEAT_SHARE: Final = 0.02
"""Fraction of finished requests that are repeated, to check that they return the same result."""

PATIENCE_US: Final = 500_000
"""How long a direct client waits for a reply before retrying."""

PROGRAM_PATIENCE_US: Final = 2_000_000
"""How long a program waits for a reply before retrying on a new connection, in case the old one was lost."""

PAUSE_US: Final = 50_000
"""How long a program waits before retrying after UNAVAILABLE or UNKNOWN."""

LOOK_US: Final = 50_000
"""Interval between checks for timeouts."""


class LoadRefused(EsError):
    """The cluster refused a request of the load because of an internal error or a quota."""

    code = "LOAD_REFUSED"

    def __init__(self, res: Res) -> None:
        super().__init__(f"the cluster refused request {res.transaction_id} with {res.code}: {res.reason}")


class _TermNames:
    """Generate academic term names for the load, starting a new term every TERM_TRANSACTIONS transactions."""

    def __init__(self, prefix: str) -> None:
        self._prefix = prefix
        self._started_count = 0

    def next_name(self) -> str:
        self._started_count += 1
        return f"{self._prefix}-{self._started_count // TERM_TRANSACTIONS % TERMS_MAX}"


class RequestPacer:
    """Decide when clients may start their next transactions.

    `skip_pauses` and `next_start_us` run in different threads. No lock is needed, because each field has a single
    writer.
    """

    def __init__(self, journal: ResultJournal, rest_us: int) -> None:
        self._journal = journal
        self._pause_us = rest_us
        self._unpaced_until_count = 0

    def skip_pauses(self, count: int) -> None:
        """Skip all pauses until `count` more transactions have started."""
        self._unpaced_until_count = self._journal.begun + count

    def next_start_us(self, now: ClockReading) -> int:
        """Return when a client that starts a transaction now may start its next one, in µs since boot."""
        should_pause = self._journal.begun >= self._unpaced_until_count
        return now.boot_us + (self._pause_us if should_pause else 0)


class _LoadClient(Protocol):
    is_generating: bool

    @property
    def in_flight(self) -> int: ...
    def on_turn(self, now: ClockReading) -> None: ...
    def close(self) -> None: ...


class _LoadContext(NamedTuple):
    """State shared by all clients of one load generator."""

    loop: Loop
    context: Context
    config: ClusterConfig
    terms: _TermNames
    journal: ResultJournal
    pacer: RequestPacer
    rng: random.Random


class SustainedLoad:
    """A load generator with its own event loop and thread. Call `start`, then `drain`, then `close`.

    programs   the number of programs per faculty, each with one transaction in flight
    clients    the number of direct clients, each with `window` transactions in flight; they find the primary from its
               heartbeats
    rest_ms    the minimum interval between a client's refills of its in-flight transactions; `skip_pauses` suspends it
    """

    def __init__(
        self, config: ClusterConfig, *, programs: int, clients: int, seed: int, window: int = WINDOW, rest_ms: int = 0
    ) -> None:
        ensure_keys(config, (principals.faculty(FIRST_CLIENT_ID + number) for number in range(clients)))
        wait_for_addresses([*(each.requests for each in config.servers), *(each.endpoint for each in config.faculties)])
        self._loop = Loop()
        self._context = sockets.context()
        self.journal = ResultJournal()
        self._pacer = RequestPacer(self.journal, rest_ms * 1_000)
        load = _LoadContext(
            self._loop,
            self._context,
            config,
            _TermNames(f"load-{seed}"),
            self.journal,
            self._pacer,
            random.Random(seed),
        )
        self._clients: list[_LoadClient] = [
            _LoadProgram(load, faculty, f"{faculty.name} {number}", list(Encoding)[number % 2])
            for faculty in config.faculties
            for number in range(programs)
        ]
        self._clients += [
            _DirectLoadClient(load, config, FIRST_CLIENT_ID + number, list(Encoding)[number % 2], window)
            for number in range(clients)
        ]
        self._failure: Exception | None = None
        self._thread = Thread(target=self._run, name="load", daemon=True)

    @property
    def in_flight(self) -> int:
        """The number of transactions that have no result yet."""
        return sum(client.in_flight for client in self._clients)

    @property
    def failure(self) -> Exception | None:
        """The exception that stopped the load thread, if any."""
        return self._failure

    def start(self) -> None:
        """Start the load thread."""
        self._thread.start()

    def skip_pauses(self, count: int) -> None:
        """Skip all pauses until `count` more transactions have started. A count of 0 restores the pauses."""
        self._pacer.skip_pauses(count)

    def drain(self) -> None:
        """Stop starting transactions. Those in flight continue until they have results."""
        for client in self._clients:
            client.is_generating = False

    def close(self) -> None:
        """Stop the thread and close all sockets."""
        self._loop.stop()
        self._thread.join()
        for client in self._clients:
            client.close()
        self._loop.close()
        self._context.term()

    def deadline(self) -> int | None:
        return read_clock().boot_us + LOOK_US

    def on_turn(self, now: ClockReading) -> None:
        for client in self._clients:
            client.on_turn(now)

    def _run(self) -> None:
        try:
            self._loop.run(self)
        except Exception as error:  # noqa: BLE001 - re-raised by the code that waits for the load
            self._failure = error


class _LoadProgram:
    """A simulated academic program that sends transactions to its faculty one at a time, over a REQ socket."""

    def __init__(self, load: _LoadContext, faculty: FacultyConfig, name: str, encoding: Encoding) -> None:
        self._load = load
        self._faculty = faculty
        self._name = name
        self._encoding = encoding
        self._request: ProgramRequest | None = None
        self._started_us = 0
        self._first_result: Res | None = None
        self._security = security_of(load.config, principals.program(faculty.id))
        self._socket: Socket | None = None
        self._next_retry_us = self._next_start_us = 0
        self.is_generating = True

    @property
    def in_flight(self) -> int:
        return int(self._request is not None)

    def on_turn(self, now: ClockReading) -> None:
        if self._request is None and self.is_generating and now.boot_us >= self._next_start_us:
            self._request = ProgramRequest(self._name, 1, 0, self._load.terms.next_name(), str(uuid4()))
            self._started_us, self._next_retry_us = now.boot_us, 0
            self._load.journal.begun += 1
            self._next_start_us = self._load.pacer.next_start_us(now)
        if self._request is not None and now.boot_us >= self._next_retry_us:
            self._send(self._request, now)

    def close(self) -> None:
        if self._socket is not None:
            self._load.loop.unregister(self._socket)
            self._socket.close()
            self._socket = None

    def _send(self, request: ProgramRequest, now: ClockReading) -> None:
        """Send the request, on a new socket if the previous one is still waiting for a reply."""
        self._next_retry_us = now.boot_us + PROGRAM_PATIENCE_US
        if self._socket is None or not self._socket.poll(0, zmq.POLLOUT):
            self.close()
            faculty = principals.faculty(self._faculty.id)
            self._socket = sockets.request_req(self._load.context, self._faculty.endpoint, faculty, self._security)
            self._load.loop.register(self._socket, self._on_ready)
        self._socket.send(wire.encode(request, self._encoding), zmq.NOBLOCK)

    def _on_ready(self, now: ClockReading) -> None:
        assert self._socket is not None
        try:
            payload = self._socket.recv(zmq.NOBLOCK)
        except zmq.Again:
            return
        for message in wire.decode_answers(payload).messages:
            request = self._request
            if request is not None and isinstance(message, Res) and message.transaction_id == request.transaction_id:
                self._handle_reply(message, now)

    def _handle_reply(self, response: Res, now: ClockReading) -> None:
        if response.code in NOT_RETRIED:
            raise LoadRefused(response)
        if response.status in (UNAVAILABLE, UNKNOWN):
            self._next_retry_us = now.boot_us + PAUSE_US
        elif self._first_result is None:
            self._load.journal.record_result(self._faculty.id, response, self._started_us)
            self._first_result, self._next_retry_us = response, now.boot_us
            if self._load.rng.random() >= REPEAT_SHARE:
                self._request = self._first_result = None
        else:
            self._load.journal.record_repeated_result(self._faculty.id, self._first_result, response)
            self._request = self._first_result = None


@dataclass(slots=True)
class _LoadTransaction:
    reserve: Reserve
    began_us: int
    answer: Answer | None = None
    first_result: Res | None = None
    sent_us: int = 0


class _DirectLoadClient:
    """A load client that bypasses the faculties, sending batched requests to the active server over a DEALER socket."""

    def __init__(
        self, load: _LoadContext, config: ClusterConfig, faculty_id: int, encoding: Encoding, window: int
    ) -> None:
        self._load = load
        self._in_flight_max = window
        self._one_round_trip = config.uses_one_round_trip
        self._faculty_id = faculty_id
        self._encoding = encoding
        self._transactions: dict[str, _LoadTransaction] = {}
        self._dealers: dict[str, Socket] = {}
        self._heartbeat_sockets: list[Socket] = []
        self._active_server = config.preferred
        self._epoch = 0
        security = security_of(config, principals.faculty(faculty_id))
        for server in config.servers:
            peer = principals.server(server.name)
            dealer = sockets.connect_request_dealer(load.context, server.requests, peer, security)
            heartbeat_socket = sockets.subscribe_to_heartbeats(
                load.context, server.heartbeats, NODE_TOPIC, peer, security
            )
            load.loop.register(dealer, partial(self._on_ready, dealer))
            load.loop.register(heartbeat_socket, partial(self._on_heartbeats, heartbeat_socket))
            self._dealers[server.name] = dealer
            self._heartbeat_sockets.append(heartbeat_socket)
        self._next_start_us = 0
        self.is_generating = True

    @property
    def in_flight(self) -> int:
        return len(self._transactions)

    def on_turn(self, now: ClockReading) -> None:
        if self.is_generating and now.boot_us >= self._next_start_us:
            self._start_transactions(now)
        due_transactions = [
            transaction
            for transaction in self._transactions.values()
            if now.boot_us - transaction.sent_us >= PATIENCE_US
        ]
        if not due_transactions:
            return
        messages = [
            wire.encode(transaction.answer or transaction.reserve, self._encoding) for transaction in due_transactions
        ]
        with contextlib.suppress(zmq.Again):  # not connected; retry in the next iteration
            for payload in pack_payloads(messages, self._encoding):
                self._dealers[self._active_server].send_multipart((b"", payload), zmq.NOBLOCK)
            for transaction in due_transactions:
                transaction.sent_us = now.boot_us

    def _start_transactions(self, now: ClockReading) -> None:
        while len(self._transactions) < self._in_flight_max:
            reserve = Reserve(
                transaction_id=str(uuid4()),
                faculty_id=self._faculty_id,
                faculty="Load",
                program_id=1,
                program="Load",
                term=self._load.terms.next_name(),
                classrooms=CLASSROOMS,
                labs=LABS,
                accept=self._one_round_trip and self._load.rng.random() < ACCEPT_SHARE,
            )
            self._transactions[reserve.transaction_id] = _LoadTransaction(reserve, now.boot_us)
            self._load.journal.begun += 1
        self._next_start_us = self._load.pacer.next_start_us(now)

    def close(self) -> None:
        for socket in (*self._dealers.values(), *self._heartbeat_sockets):
            self._load.loop.unregister(socket)
            socket.close()

    def _on_heartbeats(self, heartbeat_socket: Socket, now: ClockReading) -> None:
        for frames in drain(heartbeat_socket):
            heartbeat = decode_node_heartbeat(frames[0])
            if heartbeat is None or not heartbeat.active or heartbeat.epoch <= self._epoch:
                continue
            self._epoch = heartbeat.epoch
            if heartbeat.node != self._active_server:
                self._active_server = heartbeat.node
                for transaction in self._transactions.values():
                    transaction.sent_us = 0

    def _on_ready(self, dealer: Socket, now: ClockReading) -> None:
        for frames in drain(dealer):
            for message in wire.decode_answers(frames[-1]).messages:
                if isinstance(message, Proposal | Res) and message.transaction_id in self._transactions:
                    self._handle_reply(self._transactions[message.transaction_id], message, now)

    def _handle_reply(self, transaction: _LoadTransaction, message: Proposal | Res, now: ClockReading) -> None:
        if isinstance(message, Proposal):
            if transaction.answer is None:
                accept = transaction.reserve.accept if self._one_round_trip else self._load.rng.random() < ACCEPT_SHARE
                transaction.answer = Answer(message.transaction_id, self._faculty_id, accept)
                transaction.sent_us = 0
        elif message.code in NOT_RETRIED:
            raise LoadRefused(message)
        elif message.status == UNAVAILABLE:
            return  # retried after PATIENCE_US, or as soon as another server becomes active
        elif transaction.first_result is None:
            self._load.journal.record_result(self._faculty_id, message, transaction.began_us)
            transaction.first_result, transaction.sent_us = message, 0
            if self._load.rng.random() >= REPEAT_SHARE:
                del self._transactions[message.transaction_id]
        else:
            self._load.journal.record_repeated_result(self._faculty_id, transaction.first_result, message)
            del self._transactions[message.transaction_id]
