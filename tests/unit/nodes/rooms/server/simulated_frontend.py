"""The production frontend core on a simulated server, without sockets."""

from collections.abc import Callable, Hashable, Mapping
from typing import Any

from es.codec import Batch
from nodes.config.cluster import RateLimits
from nodes.replication.application_failures import OnFailure, reraise
from nodes.rooms import principals, wire
from nodes.rooms.principals import Principal, principal
from nodes.rooms.server.frontend_core import CommittedAlert, FrontendCore, ProgramNameMismatch
from nodes.rooms.server.metrics import ServerMetrics
from nodes.rooms.server.worker_protocol import decode_job, encode_job
from nodes.rooms.wire.messages import CloseRequest, CorrectRequest, OpenRequest, ReleaseRequest, ServerRequest
from nodes.transport.encoding import Encoding, pack_single_payload
from projections.rooms.commands import Answer, Reserve
from tests.unit.nodes.simulated_server import SimulatedServers

ENDPOINTS = {"a": "tcp://127.0.0.1:5555", "b": "tcp://127.0.0.1:5565"}
SOL = Reserve("t1", 3, "Ingeniería", 1, "Sistemas", "2026-1", 2, 1)
ACK = Answer("t1", None, True)
LIB = ReleaseRequest("t1", 3, "the roof leaks")
CIE = CloseRequest("q1", "2026-1", drops_meetings=True)


class SimulatedFrontend:
    """The frontend of one simulated server. It also acts as the worker pool, whose jobs wait for `run_workers`."""

    def __init__(
        self,
        name: str = "a",
        workers_for_all: bool = False,
        faculties: Mapping[int, str] | None = None,
        limits: RateLimits | None = None,
        on_failure: OnFailure = reraise,
    ) -> None:
        self.servers = SimulatedServers()
        replica = self.servers.replica(name)
        self.metrics = ServerMetrics(replica, faculties)
        self.revoked: set[bytes] = set()
        self.refused_routes: list[bytes] = []
        self.closed_routes: set[bytes] = set()
        self.core: FrontendCore[bytes] = FrontendCore(
            replica,
            self,
            self.metrics,
            lambda route, reason: self.forbidden.append((route, reason)),
            self._refuse_if_revoked,
            is_over=self.closed_routes.__contains__,
            requests_of=ENDPOINTS.__getitem__,
            workers_for_all=workers_for_all,
            on_other_name=lambda mismatch: self.other_names.append(mismatch),
            on_alert=lambda alert: self.alerts.append(alert),
            limits=limits,
            on_failure=on_failure,
        )
        self.other_names: list[ProgramNameMismatch] = []
        self.alerts: list[CommittedAlert] = []
        self.forbidden: list[tuple[bytes, str]] = []
        self.batches: list[Batch] = []
        self.full = False
        self.has_workers = True
        self.jobs: list[Callable[[], None]] = []

    def _refuse_if_revoked(self, route: bytes) -> bool:
        if route in self.revoked:
            self.refused_routes.append(route)
        return route in self.revoked

    def start(self) -> bool:
        return self.has_workers

    def is_full(self, size_bytes: int) -> bool:
        return self.full

    def decode(self, payload: bytes, on_done: Callable[..., None]) -> None:
        self.jobs.append(lambda: on_done(*decode_job(payload), self.servers.now))

    def encode(self, encoding: str, answers: list[tuple[Any, ...]], on_done: Callable[..., None]) -> None:
        self.jobs.append(lambda: on_done(encode_job(encoding, tuple(answers)), self.servers.now))

    def send(
        self,
        *payloads: bytes,
        route: bytes = b"r",
        pattern: str = "async",
        faculty_id: int | None = None,
        peer: Principal | None = None,
    ) -> None:
        self.servers.run(lambda: self.submit(*payloads, route=route, pattern=pattern, faculty_id=faculty_id, peer=peer))
        self.deliver_effects()

    def submit(
        self,
        *payloads: bytes,
        route: bytes = b"r",
        pattern: str = "async",
        faculty_id: int | None = None,
        peer: Principal | None = None,
    ) -> None:
        """Enqueue and admit payloads without advancing the simulation."""
        for payload in payloads:
            self.enqueue(payload, route=route, pattern=pattern, faculty_id=faculty_id, peer=peer)
        self.admit()

    def enqueue(
        self,
        payload: bytes,
        route: bytes = b"r",
        pattern: str = "async",
        faculty_id: int | None = None,
        identity: Hashable | None = None,
        peer: Principal | None = None,
    ) -> None:
        """Queue a payload. The sender is authenticated as `faculty_id` if given, otherwise as `peer`."""
        peer = peer if faculty_id is None else principals.faculty(faculty_id)
        self.core.on_payload(route, pattern, peer, payload, self.servers.now, identity)

    def run_workers(self) -> None:
        jobs, self.jobs = self.jobs, []
        self.servers.run(lambda: [job() for job in jobs])
        self.servers.run(self.admit)
        self.deliver_effects()

    def admit(self) -> None:
        """Admit requests until the queues are empty or blocked."""
        while self.core.admit(self.servers.now):
            pass

    def deliver_effects(self) -> None:
        """Pass the replica's answers and commits to the core, as the I/O shell does."""
        for answers in self.servers.answers:
            self.core.on_answers(answers, self.servers.now)
        for committed in self.servers.committed:
            self.core.on_committed(committed.batches)
            self.batches += committed.batches
        self.servers.answers.clear()
        self.servers.committed.clear()

    def replies(self) -> list[tuple[bytes, list[Any]]]:
        return [(route, wire.decode_answers(payload).messages) for route, payload in self.core.outbox.flush()]


def msgpack(*messages: ServerRequest) -> bytes:
    return pack_single_payload([wire.encode(message, Encoding.MSGPACK) for message in messages], Encoding.MSGPACK)


def ask(frontend, sender, message, pattern="async"):
    """Send a message with the key of `sender`, or without keys, and return the reply's code or status."""
    frontend.send(msgpack(message), pattern=pattern, peer=sender and principal(sender))
    while frontend.jobs:
        frontend.run_workers()
    [(_, payload)] = frontend.core.outbox.flush()
    [reply] = wire.decode_any_reply(payload).messages
    return getattr(reply, "code", None) or getattr(reply, "status", "ACCEPTED")


def last_seq(frontend):
    return frontend.servers.replica("a").node.fold.seq


def reply_to(
    frontend: SimulatedFrontend, message: ServerRequest, peer: Principal | None, pattern: str = "async"
) -> Any:
    """Send a message and return its only reply. A request from a REQ socket takes two worker jobs."""
    frontend.send(msgpack(message), peer=peer, pattern=pattern)
    for _ in range(2):
        frontend.run_workers()
    [(_, payload)] = frontend.core.outbox.flush()
    term_requests = CloseRequest | OpenRequest | CorrectRequest
    decode = wire.decode_any_reply if isinstance(message, term_requests) else wire.decode_answers
    [answer] = decode(payload).messages
    return answer
