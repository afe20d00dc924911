"""A faculty's core without I/O, whose clock and servers the test controls."""

from collections.abc import Callable, Iterator

from es.replication.clock_reading import ClockReading
from nodes.replication.heartbeat_format import ServerHeartbeat
from nodes.rooms.faculty.core import FacultyCore, FacultySettings, accept_if_covered
from nodes.rooms.faculty.effects import Effect
from nodes.rooms.faculty.program_registry import ProgramRegistry
from nodes.rooms.wire.messages import ProgramRequest, Res
from projections.rooms.commands import Proposal

MS = 1_000
RETRY_MS, ANSWER_MS, SILENCE_MS = 1_000, 10_000, 400
ENDPOINTS = {"a": "tcp://127.0.0.1:5555", "b": "tcp://127.0.0.1:5565"}
REQUEST = ProgramRequest("Sistemas", 7, 2, None, "t1")


class Faculty:
    """A FacultyCore with a clock in ms, and shortcuts that deliver messages to it."""

    def __init__(
        self,
        in_flight_max: int = 100,
        programs: ProgramRegistry | None = None,
        answer_ms: int = ANSWER_MS,
        one_round_trip: bool = False,
        accepts=accept_if_covered,
    ) -> None:
        settings = FacultySettings(
            3,
            "Ingeniería",
            "2025-2",
            ENDPOINTS,
            RETRY_MS * MS,
            answer_ms * MS,
            SILENCE_MS * MS,
            in_flight_max,
            one_round_trip,
        )
        id_counter: Iterator[int] = iter(range(10**6))
        draw_id: Callable[[], str] = lambda: f"drawn-{next(id_counter)}"  # noqa: E731 - shorter than a function
        self.core = FacultyCore(settings, programs or ProgramRegistry({"Sistemas": 1}), draw_id, accepts)
        self.ms = 0

    @property
    def now(self) -> ClockReading:
        return ClockReading(self.ms * MS, 0)

    def follows(self) -> str | None:
        return self.core.active_server

    def heartbeat(
        self, node: str = "a", epoch: int = 1, active: bool = True, waits_for: str | None = None
    ) -> list[Effect]:
        role = "primary" if active else "backup"
        heartbeat = ServerHeartbeat(node, role, epoch, 0, active, ENDPOINTS.get(node, ""), ("a", "b"), waits_for)
        return self.core.on_heartbeat(heartbeat, self.now)

    def ask(self, request: ProgramRequest = REQUEST, route: object = "r1") -> list[Effect]:
        return self.core.on_request(route, request, self.now)

    def receive(self, message: Proposal | Res, server: str = "a") -> list[Effect]:
        return self.core.on_server_message(server, message, self.now)

    def advance(self, ms: int, heartbeats_from: str | None = "a", epoch: int = 1) -> list[Effect]:
        """Advance the clock in 50 ms steps, with a heartbeat at each step."""
        effects: list[Effect] = []
        for _ in range(ms // 50):
            self.ms += 50
            if heartbeats_from:
                effects += self.heartbeat(heartbeats_from, epoch)
            effects += self.core.tick(self.now)
        return effects


def only[E](effects: list[Effect], kind: type[E]) -> list[E]:
    return [effect for effect in effects if isinstance(effect, kind)]
