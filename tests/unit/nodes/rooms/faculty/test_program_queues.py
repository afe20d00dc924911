"""How a faculty queues the requests of a flooding program, without sockets."""

from collections import Counter
from collections.abc import Hashable
from itertools import count

import pytest

from es.replication.clock_reading import ClockReading
from nodes.config.cluster import RateLimits
from nodes.replication.heartbeat_format import ServerHeartbeat
from nodes.rooms import wire
from nodes.rooms.faculty.core import IN_FLIGHT_MAX, FacultyCore, FacultySettings
from nodes.rooms.faculty.effects import AnswerProgram, Effect, SubmitToServer
from nodes.rooms.faculty.program_queues import (
    BACKLOG_FULL,
    TURN_REQUESTS_MAX,
    UNDER_WAY_MAX,
    WAIT_US_MAX,
    ProgramQueues,
    ReplyRoute,
)
from nodes.rooms.faculty.program_registry import ProgramRegistry
from nodes.rooms.wire.messages import ProgramRequest, Res
from nodes.transport.encoding import Encoding, pack_single_payload
from nodes.transport.fair_queue import QUEUE_MESSAGES_MAX, REFUSALS_MAX

ENDPOINTS = {"a": "tcp://127.0.0.1:5555"}
NOW = ClockReading(0, 0)
GENEROUS = RateLimits(in_flight_max=IN_FLIGHT_MAX)


class Programs:
    """The program queues of a faculty whose server has not answered yet."""

    def __init__(self, limits: RateLimits = GENEROUS, pattern: str = "async") -> None:
        id_counter = count()
        settings = FacultySettings(3, "Ingeniería", "2026-1", ENDPOINTS, 10**6, 10**7, 10**6)
        self.core = FacultyCore(settings, ProgramRegistry({"Sistemas": 1}), lambda: f"drawn-{next(id_counter)}")
        self.core.on_heartbeat(ServerHeartbeat("a", "primary", 1, 0, True, ENDPOINTS["a"], ("a",)), NOW)
        self.ignored = Counter({BACKLOG_FULL: 0, "not_encoded": 0})
        self.revoked: set[bytes] = set()
        self.backlogs: ProgramQueues[bytes] = ProgramQueues(
            self.core, limits, self.ignored, lambda session: session in self.revoked, pattern
        )
        self.now = NOW
        self.submitted: list[str] = []
        self.answers: list[tuple[Hashable, Res]] = []

    def ask(self, sender: str, *transaction_ids: str) -> None:
        for transaction_id in transaction_ids:
            request = ProgramRequest("Sistemas", 1, 0, None, transaction_id)
            self.enqueue(sender, wire.encode(request, Encoding.MSGPACK))

    def enqueue(self, sender: str, payload: bytes) -> None:
        self.apply_effects(self.backlogs.on_payload(sender.encode(), sender, None, payload, self.now))

    def turn(self) -> None:
        self.apply_effects(self.backlogs.forward_queued(self.now))

    def run_turns(self) -> None:
        """Run loop iterations until no more work is due."""
        self.turn()
        while self.backlogs.queues.next_turn_us == self.now.boot_us:
            self.turn()

    def wait_past_timeout(self) -> None:
        """Advance past the maximum queueing time."""
        self.now = ClockReading(self.now.boot_us + WAIT_US_MAX + 1, 0)
        self.run_turns()

    def apply_effects(self, effects: list[Effect]) -> None:
        for effect in effects:
            match effect:
                case SubmitToServer(transaction_id):
                    self.submitted.append(transaction_id)
                case AnswerProgram(ReplyRoute() as route, res):
                    self.answers.append((route.identity, res))
                    self.backlogs.on_answered(route)


@pytest.fixture
def programs() -> Programs:
    return Programs()


def test_flooding_program_does_not_delay_another_program(programs: Programs) -> None:
    programs.ask("flooder", *(f"f{number}" for number in range(1_000)))
    programs.turn()
    assert len(programs.submitted) == TURN_REQUESTS_MAX
    programs.ask("polite", "p")
    programs.turn()
    assert "p" in programs.submitted


@pytest.mark.parametrize("pattern", UNDER_WAY_MAX)
def test_requests_beyond_the_in_flight_limit_time_out_as_busy(pattern: str) -> None:
    programs = Programs(pattern=pattern)
    for sender in range(4):
        programs.ask(f"flooder {sender}", *(f"{sender}/{number}" for number in range(QUEUE_MESSAGES_MAX)))
    programs.run_turns()
    assert programs.core.in_flight == UNDER_WAY_MAX[pattern]
    assert not programs.answers
    programs.wait_past_timeout()
    result_counts = Counter((res.status, res.code) for _, res in programs.answers)
    assert result_counts == {("UNAVAILABLE", "BUSY"): 4 * QUEUE_MESSAGES_MAX - programs.core.in_flight}


def test_answered_request_frees_an_in_flight_slot() -> None:
    programs = Programs(RateLimits(in_flight_max=2))
    programs.ask("a", "t1", "t2", "t3")
    programs.run_turns()
    assert programs.backlogs.queues.next_turn_us is not None, "one request is still queued"
    programs.wait_past_timeout()
    assert [(res.transaction_id, res.status) for _, res in programs.answers] == [("t3", "UNAVAILABLE")]
    denied = Res("t1", "DENIED", "NOT_ENOUGH_ROOMS")
    programs.apply_effects(programs.core.on_server_message("a", denied, NOW))
    programs.ask("a", "t4", "t5")
    programs.run_turns()
    assert programs.submitted == ["t1", "t2", "t4"]
    programs.apply_effects(programs.core.on_server_message("a", denied._replace(transaction_id="t2"), programs.now))
    programs.run_turns()
    assert programs.submitted == ["t1", "t2", "t4", "t5"]


def test_queued_requests_are_admitted_while_no_server_is_followed(programs: Programs) -> None:
    programs.now = ClockReading(10**6 - 1, 0)
    for number in range(UNDER_WAY_MAX["async"] * 2):
        programs.ask("a", f"t{number}")
    programs.run_turns()
    assert programs.core.in_flight == UNDER_WAY_MAX["async"]
    programs.now = ClockReading(10**6 + 1, 0)
    programs.apply_effects(programs.core.tick(programs.now))
    assert programs.core.active_server is None
    programs.run_turns()
    assert programs.core.in_flight == UNDER_WAY_MAX["async"] * 2


def test_queued_requests_of_a_revoked_key_are_dropped(programs: Programs) -> None:
    programs.ask("revoked", "t1", "t2")
    programs.ask("other", "t3")
    programs.revoked.add(b"revoked")
    programs.run_turns()
    assert programs.submitted == ["t3"]
    assert not programs.answers


def test_malformed_request_is_answered_even_beyond_the_in_flight_limit() -> None:
    programs = Programs(RateLimits(in_flight_max=1))
    programs.ask("a", "t1")
    programs.enqueue("a", b"{}")
    programs.enqueue("a", b"\xc1")
    programs.run_turns()
    programs.wait_past_timeout()
    assert [res.status for _, res in programs.answers] == ["INVALID", "INVALID"]
    assert programs.ignored["not_encoded"] == 1


def test_queue_overflow_gets_a_few_busy_replies_and_the_rest_is_counted(programs: Programs) -> None:
    payload = wire.encode(ProgramRequest("Sistemas", 1, 0, None, "t"), Encoding.MSGPACK)
    for _ in range(QUEUE_MESSAGES_MAX + REFUSALS_MAX + 3):
        programs.enqueue("flooder", payload)
    assert (len(programs.answers), programs.ignored[BACKLOG_FULL]) == (REFUSALS_MAX, 3)
    assert {(sender, res.code) for sender, res in programs.answers} == {("flooder", "BUSY")}
    assert programs.backlogs.refused_count == REFUSALS_MAX + 3


def test_unexpected_exception_drops_one_request_and_frees_its_in_flight_slot(monkeypatch) -> None:
    programs, errors = Programs(), []
    programs.backlogs = ProgramQueues(
        programs.core,
        RateLimits(in_flight_max=1),
        programs.ignored,
        lambda _session: False,
        "async",
        lambda error, _now: errors.append(type(error)),
    )
    decode = wire.decode_program_request
    monkeypatch.setattr(wire, "decode_program_request", lambda data: 1 / 0 if data == b"bad" else decode(data))
    programs.enqueue("ana", b"bad")
    programs.ask("ana", "good")
    programs.run_turns()
    assert (programs.submitted, errors) == (["good"], [ZeroDivisionError])


def array_of(*transaction_ids: str, encoding: Encoding = Encoding.MSGPACK) -> bytes:
    requests = [ProgramRequest("Sistemas", 1, 0, None, transaction_id) for transaction_id in transaction_ids]
    return pack_single_payload([wire.encode(request, encoding) for request in requests], encoding, lone_as_array=True)


@pytest.mark.parametrize("encoding", Encoding)
def test_arrays_and_single_requests_are_admitted_in_order(programs: Programs, encoding: Encoding) -> None:
    transaction_ids = [f"t{number}" for number in range(30)]
    programs.enqueue("ana", array_of(*transaction_ids[:19], encoding=encoding))
    programs.ask("ana", transaction_ids[19])
    programs.enqueue("ana", array_of(*transaction_ids[20:], encoding=encoding))
    programs.run_turns()
    assert programs.submitted == transaction_ids
    assert programs.backlogs.queues.bytes == 0


def test_array_does_not_delay_another_program(programs: Programs) -> None:
    programs.enqueue("flooder", array_of(*map(str, range(100))))
    programs.turn()
    assert len(programs.submitted) == TURN_REQUESTS_MAX
    programs.ask("polite", "p")
    programs.turn()
    assert "p" in programs.submitted


def test_rest_of_a_late_array_is_refused_a_few_requests_at_a_time() -> None:
    programs = Programs(RateLimits(in_flight_max=2))
    programs.enqueue("ana", array_of(*map(str, range(100))))
    programs.run_turns()
    assert (programs.submitted, programs.answers) == (["0", "1"], [])
    programs.now = ClockReading(WAIT_US_MAX + 1, 0)
    programs.turn()
    assert 0 < len(programs.answers) <= TURN_REQUESTS_MAX
    programs.run_turns()
    assert [(res.transaction_id, res.code) for _, res in programs.answers] == [(f"{n}", "BUSY") for n in range(2, 100)]


def test_rest_of_an_array_is_dropped_when_its_key_is_revoked(programs: Programs) -> None:
    programs.enqueue("ana", array_of(*map(str, range(100))))
    programs.turn()
    programs.revoked.add(b"ana")
    programs.run_turns()
    assert (len(programs.submitted), programs.answers, programs.backlogs.queues.bytes) == (TURN_REQUESTS_MAX, [], 0)


def test_invalid_request_in_an_array_does_not_affect_the_others(programs: Programs) -> None:
    programs.enqueue("ana", array_of("t1", " padded", "t3"))
    programs.run_turns()
    assert programs.submitted == ["t1", "t3"]
    assert [res.code for _, res in programs.answers] == ["BAD_FIELD"]


def test_array_of_too_many_requests_is_refused_as_a_whole(programs: Programs) -> None:
    programs.enqueue("ana", array_of(*map(str, range(101))))
    programs.run_turns()
    assert not programs.submitted
    assert [res.reason for _, res in programs.answers] == ["message: too many messages"]


def test_array_beyond_a_full_queue_is_dropped(programs: Programs) -> None:
    for _ in range(QUEUE_MESSAGES_MAX + 1):
        programs.enqueue("flooder", array_of("t1", "t2"))
    assert (programs.answers, programs.ignored[BACKLOG_FULL], programs.backlogs.refused_count) == ([], 1, 1)
