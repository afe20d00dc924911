"""End-to-end simulated workload: academic programs, faculty processes and the servers' frontends.

Faculties use both messaging patterns, asynchronous and broker. All processes run their production cores and exchange
real encoded messages.
"""

import random
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any
from uuid import UUID

from es.testing.cluster import SimulatedCluster
from es.testing.fault_profile import CALM
from nodes.rooms import wire
from nodes.rooms.clients.program_client import AdaptiveTimeout, NoAnswer, ProgramReply, RequestRetryState
from nodes.rooms.wire.messages import UNKNOWN, ProgramRequest, Res
from nodes.transport.encoding import Encoding, pack_single_payload
from ops.lab.sim.faculty_journal import FacultyJournal
from ops.lab.sim.small_rooms_config import has_no_held_rooms
from ops.lab.sim.virtual_connections import VirtualConnections
from ops.lab.sim.virtual_faculty import ASYNC, LBB, VirtualFaculty
from ops.lab.sim.virtual_servers import VirtualServers
from projections.rooms.commands import INVALID, UNAVAILABLE, Answer, Proposal, Reserve

PATTERNS = (ASYNC, LBB, ASYNC)
PROGRAMS = 4
OWN_TERM = "term 0"
TERM_TRANSACTIONS = 8
NAME_TRANSACTIONS = 30
LIMIT_US = (300_000, 1_800_000)
THINK_US = (0, 120_000)
RIVAL_US = (0, 150_000)
RIVALS = 0.15
"""Fraction of requests that get a concurrent, conflicting request with the same transaction id."""

PAUSE_US = (50_000, 500_000)
FAULT_US = (100_000, 900_000)
CRASH_WITHIN_US = 50_000
EFFECTS_MAX = 6
DOWN_US = (5_000, 600_000)
FROZEN_US = (50_000, 1_500_000)
CUT_US = (50_000, 1_200_000)


@dataclass(slots=True)
class SimulatedProgram:
    """A simulated academic program that requests rooms from one faculty and occasionally changes its name.

    `retry_state` is the outstanding request and `peer` identifies its connection. `rival` is a second client, used to
    test conflicts: it sends a different request under this program's transaction id.
    """

    name: str
    faculty: VirtualFaculty
    encoding: Encoding
    limit: AdaptiveTimeout
    request: ProgramRequest
    rival: SimulatedProgram | None = None
    retry_state: RequestRetryState | None = None
    peer: bytes = b""
    connections: int = 0
    is_done: bool = True


class EndToEndLoad:
    """A workload of academic programs that request rooms through faculty processes, which suffer random faults.

    There is one faculty per messaging pattern in `PATTERNS`, with `PROGRAMS` programs each. With `one_round_trip`, the
    asynchronous faculties accept proposals in advance, and in half of the runs one server ignores that, as an older
    version does.
    """

    def __init__(self, seed: int, *, one_round_trip: bool = False) -> None:
        self.random = random.Random(f"faculties {seed}")
        self.one_round_trip = one_round_trip
        self.older_server = self.random.choice(("a", "b", None, None)) if one_round_trip else None
        self.journal = FacultyJournal(OWN_TERM)
        self.commands = 0
        self.transactions = 0
        self.stopped = False
        self.programs: list[SimulatedProgram] = []
        self.waiting_programs: dict[bytes, SimulatedProgram] = {}
        self.faculties: dict[str, VirtualFaculty] = {}
        self.cluster: SimulatedCluster
        self.network: VirtualConnections
        self.servers: VirtualServers

    # -- Load interface

    def start(self, cluster: SimulatedCluster) -> None:
        """Start the faculties and frontends, and start each program after a random delay."""
        self.cluster = cluster
        self.journal.checker = cluster.checker
        self.network = VirtualConnections(cluster)
        self.servers = VirtualServers(
            cluster, self._send_to_faculty, self._broadcast_heartbeat, self.journal.check_server_reply
        )
        for faculty_id, pattern in enumerate(PATTERNS, start=1):
            names = [f"program {faculty_id}{letter}" for letter in "abcdefgh"[:PROGRAMS]]
            faculty = VirtualFaculty(
                self,
                faculty_id,
                pattern,
                OWN_TERM,
                {1: f"{names[0]}0"},
                one_round_trip=self.one_round_trip and pattern == ASYNC,
            )
            self.faculties[faculty.name] = faculty
            for name in names:
                encoding = self.random.choice(list(Encoding))
                request = ProgramRequest(name, 1, 0)
                rival = SimulatedProgram(f"{name}, rival", faculty, encoding, AdaptiveTimeout(*LIMIT_US), request)
                program = SimulatedProgram(name, faculty, encoding, AdaptiveTimeout(*LIMIT_US), request, rival)
                self.programs.append(program)
                cluster.call_later(self.random.randint(*THINK_US), self._begin_transaction, program)
        self._schedule_next_fault()

    def stop(self) -> None:
        """Stop issuing new requests. Programs keep retrying until they have their results."""
        self.stopped = True

    def idle(self) -> bool:
        """Return whether every program has its result and no rooms are on hold."""
        rivals = [program.rival for program in self.programs]
        is_done = all(client is None or client.is_done for client in (*self.programs, *rivals))
        return is_done and has_no_held_rooms(self.cluster)

    def receive(self, waiter: Any, answer: Any, node: str, seq: int | None) -> None:
        """Fail if called: in this workload, replies go through the servers' frontends."""
        raise AssertionError(f"{node} replied to {waiter} without going through its frontend")

    def check(self, cluster: SimulatedCluster) -> None:
        """Check the log, and every reply that clients received against it (I5, I9)."""
        self.journal.check_log(cluster.nodes["a"].log)

    # -- programs

    def _begin_transaction(self, program: SimulatedProgram) -> None:
        """Start a new transaction."""
        if self.stopped:
            return
        rng = self.random
        transaction_id = f"{program.name}, {self.transactions}"
        if rng.random() < 0.5:
            transaction_id = str(UUID(int=rng.getrandbits(128)))
        self.transactions += 1
        term = self.transactions // TERM_TRANSACTIONS - (rng.random() < 0.2)
        program.request = ProgramRequest(
            f"{program.name}{self.transactions // NAME_TRANSACTIONS}",
            rng.randint(1, 3),
            rng.randint(0, 2),
            f"term {term}" if term > 0 else None,
            transaction_id,
            rng.random() < 0.3,
        )
        self._send_request(program)
        if rng.random() < RIVALS:
            self.cluster.call_later(
                rng.randint(*RIVAL_US), self._send_conflict_from_other_client, program, program.request
            )

    def _send_request(self, program: SimulatedProgram) -> None:
        program.is_done = False
        request = program.request
        assert request.transaction_id is not None
        self.journal.record_program_request((program.faculty.id, request.transaction_id), request)
        program.retry_state = RequestRetryState(request, program.limit, self.cluster.now_us, program.encoding)
        self._start_attempt(program, program.retry_state)

    def _start_attempt(self, program: SimulatedProgram, retry_state: RequestRetryState) -> None:
        """Close the current connection and retry on a new one, or give up if no attempts remain."""
        if program.retry_state is not retry_state:
            return
        self.waiting_programs.pop(program.peer, None)
        until_us = retry_state.next_attempt()
        now_us = self.cluster.now_us
        if until_us is None:
            self._on_no_answer(program, retry_state.give_up(now_us))
            return
        program.connections += 1
        program.peer = f"{program.name}, connection {program.connections}".encode()
        self.waiting_programs[program.peer] = program
        faculty = program.faculty
        self.network.send(program.name, faculty.name, faculty.on_request, program.peer, retry_state.payload)
        self.cluster.call_later(
            max(until_us - now_us, 0), self._on_attempt_timeout, program, retry_state, program.connections
        )

    def _on_attempt_timeout(self, program: SimulatedProgram, retry_state: RequestRetryState, connection: int) -> None:
        if program.retry_state is retry_state and program.connections == connection:
            self._start_attempt(program, retry_state)

    def _on_answer(self, peer: bytes, payload: bytes) -> None:
        program = self.waiting_programs.pop(peer, None)
        if program is None or program.retry_state is None:
            return
        reply = program.retry_state.on_payload(payload, self.cluster.now_us)
        if reply is None:
            self._start_attempt(program, program.retry_state)
        else:
            self._on_reply(program, reply)

    def _on_no_answer(self, program: SimulatedProgram, no_answer: NoAnswer) -> None:
        program.retry_state = None
        self.cluster.counts["programs without an answer"] += 1
        self.journal.record_unknown_outcome((program.faculty.id, no_answer.transaction_id), program.request)
        if program.rival is None:
            program.is_done = True
        else:
            self.cluster.call_later(self.random.randint(*PAUSE_US), self._send_request, program)

    def _on_reply(self, program: SimulatedProgram, reply: ProgramReply) -> None:
        program.retry_state = None
        response, rng = reply.res, self.random
        self.cluster.counts[f"programs told {response.status}"] += 1
        self.journal.check_program_reply(program.faculty.id, program.request, response)
        if program.rival is None:
            program.is_done = True
            return
        is_in_doubt = ((program.faculty.id, response.transaction_id), program.request) in self.journal.in_doubt
        chance = rng.random()
        if response.status == UNKNOWN or (response.status == UNAVAILABLE and (is_in_doubt or chance < 0.5)):
            self.cluster.call_later(rng.randint(*PAUSE_US), self._send_request, program)
            return
        program.is_done = True
        next_step: Callable[[SimulatedProgram], None] = self._begin_transaction
        if response.status not in (UNAVAILABLE, INVALID) and chance < 0.3:
            next_step = self._send_duplicate if chance < 0.2 else self._send_conflicting_request
        self.cluster.call_later(
            rng.randint(*(PAUSE_US if response.status == UNAVAILABLE else THINK_US)), next_step, program
        )

    def _send_duplicate(self, program: SimulatedProgram) -> None:
        """Send the same request with the same id, which must return the same result."""
        if not self.stopped:
            self.commands += 1
            self._send_request(program)

    def _send_conflicting_request(self, program: SimulatedProgram) -> None:
        """Send a different request with the same id, which must return a conflict."""
        if not self.stopped:
            self.commands += 1
            program.request = program.request._replace(classrooms=program.request.classrooms + 1)
            self._send_request(program)

    def _send_conflict_from_other_client(self, program: SimulatedProgram, request: ProgramRequest) -> None:
        """Have a second client send a different request with the same id, during or shortly after the original."""
        rival = program.rival
        if rival is not None and rival.is_done and not self.stopped:
            self.commands += 1
            rival.request = request._replace(labs=request.labs + 1)
            self._send_request(rival)

    # -- World interface, called by the faculties

    def send_to_server(self, faculty: VirtualFaculty, server: str, route: bytes, payload: bytes) -> None:
        if server == self.older_server and faculty.pattern == ASYNC:
            payload = _strip_accept_field(payload)
        arguments = server, route, faculty.pattern, payload
        self.network.send_in_order(faculty.name, server, route, self.servers.receive, *arguments)

    def send_to_program(self, faculty: VirtualFaculty, peer: bytes, payload: bytes) -> None:
        self.network.send(faculty.name, "programs", self._on_answer, peer, payload)

    def on_message_sent(self, message: Reserve | Answer) -> None:
        self.commands += self.journal.record_faculty_message(message)

    def on_message_received(self, faculty_id: int, message: Proposal | Res) -> None:
        self.journal.check_delivered_message(faculty_id, message)

    def _send_to_faculty(self, server: str, route: bytes, payload: bytes) -> None:
        faculty = self.faculties[route.decode().split(",")[0]]
        self.network.send_in_order(server, faculty.name, route, faculty.on_payload, server, route, payload)

    def _broadcast_heartbeat(self, server: str, frame: bytes) -> None:
        for faculty in self.faculties.values():
            self.network.send_in_order(server, faculty.name, b"beats", faculty.on_heartbeat, frame)

    # -- faculty faults

    def _schedule_next_fault(self) -> None:
        self.cluster.call_later(self.random.randint(*FAULT_US), self._inject_fault)

    def _inject_fault(self) -> None:
        if self.cluster.faults is CALM:
            return
        self._schedule_next_fault()
        rng = self.random
        faculty = rng.choice(list(self.faculties.values()))
        server = rng.choice("ab")
        to_server, to_faculty = (faculty.name, server), (server, faculty.name)
        kind = rng.choice(("crash", "freeze", "cut", "deaf", "mute", "isolated"))
        self.cluster.counts[f"fault: faculty {kind}"] += 1
        match kind:
            case "crash":
                faculty.crash(rng.randint(0, EFFECTS_MAX), CRASH_WITHIN_US)
                self.cluster.call_later(CRASH_WITHIN_US + rng.randint(*DOWN_US), faculty.start)
            case "freeze":
                faculty.freeze(rng.randint(*FROZEN_US))
            case "cut":
                self._block_links(to_server, to_faculty)
            case "deaf":
                self._block_links(to_faculty)
            case "mute":
                self._block_links(to_server)
            case "isolated":
                self._block_links(*((faculty.name, name) for name in "ab"), *((name, faculty.name) for name in "ab"))

    def _block_links(self, *links: tuple[str, str]) -> None:
        self.cluster.cut(links, self.random.randint(*CUT_US))


def _strip_accept_field(payload: bytes) -> bytes:
    """Return a faculty's payload as a server sees it that does not know the field `acepta`."""
    messages, encoding, _ = wire.decode_requests(payload)
    encoded_messages = []
    for message in messages:
        assert isinstance(message, Reserve | Answer)
        plain_message = message._replace(accept=False) if isinstance(message, Reserve) else message
        encoded_messages.append(wire.encode(plain_message, encoding))
    return pack_single_payload(encoded_messages, encoding)
