"""A faculty's logic without I/O: which server it follows, how it retries, and how it answers programs."""

import json
from dataclasses import replace

import pytest

from es.replication.replica import TOO_FEW_COPIES
from nodes.rooms import wire
from nodes.rooms.faculty import finished_transactions
from nodes.rooms.faculty.core import BACKOFF_MAX, BURST_IN_FLIGHT, WAITERS_MAX, accept_if_covered
from nodes.rooms.faculty.effects import (
    AbandonTransaction,
    AnswerProgram,
    DiscardUnsent,
    Effect,
    RecordLatency,
    RecordOutage,
    SavePrograms,
    ServerChanged,
    SubmitToServer,
)
from nodes.rooms.faculty.program_registry import ProgramRegistry
from nodes.rooms.wire.messages import DroppedMessage, InvalidMessage, ProgramRequest, Receipt, Res
from nodes.transport.encoding import Encoding
from projections.rooms.commands import Answer, Days, Proposal, Reserve
from projections.rooms.domain.requirements import Requirements
from tests.unit.nodes.rooms.faculty.simulated_faculty import (
    ANSWER_MS,
    ENDPOINTS,
    MS,
    REQUEST,
    RETRY_MS,
    SILENCE_MS,
    Faculty,
    only,
)

RESERVE = Reserve("t1", 3, "Ingeniería", 1, "Sistemas", "2025-2", 7, 2, default_term=True, local_id=True)
FULL_PROPOSAL = Proposal("t1", tuple(f"C{n}" for n in range(7)), ("L1", "L2"), (), 99)
PARTIAL_PROPOSAL = FULL_PROPOSAL._replace(labs=("L1",))
ACCEPTED = Res("t1", "ACCEPTED", None, None, FULL_PROPOSAL.classrooms, FULL_PROPOSAL.labs, (), Receipt(1, 5, "ab", 2))


def latency(leg: str, ms: int, ended_ms: int, status: str = "", code: str = "") -> RecordLatency:
    return RecordLatency(leg, ms * MS, "t1", 1, ended_ms * MS, status, code)


def answers(effects: list[Effect]) -> list[tuple[object, str, str | None]]:
    return [(answer.route, answer.res.status, answer.res.code) for answer in only(effects, AnswerProgram)]


@pytest.fixture
def faculty() -> Faculty:
    new_faculty = Faculty()
    new_faculty.heartbeat()
    return new_faculty


def test_faculty_submits_a_request_acknowledges_the_proposal_and_returns_the_result(faculty: Faculty) -> None:
    assert faculty.ask() == [SubmitToServer("t1", "a", RESERVE)]
    faculty.ms = 10
    assert faculty.receive(FULL_PROPOSAL) == [
        latency("sol_prop", 10, 10),
        SubmitToServer("t1", "a", Answer("t1", 3, True)),
    ]
    faculty.ms = 25
    assert faculty.receive(ACCEPTED) == [
        latency("ack_res", 15, 25),
        latency("sol_res", 25, 25),
        latency("program", 25, 25, "ACCEPTED"),
        AnswerProgram("r1", ACCEPTED),
    ]
    assert faculty.core.in_flight == 0
    assert faculty.core.results["ACCEPTED"] == 1
    assert not faculty.core.is_in_flight("t1")


def test_one_round_trip_request_gets_its_result_even_after_a_failover() -> None:
    faculty, accepting_reserve = Faculty(one_round_trip=True), RESERVE._replace(accept=True)
    faculty.heartbeat()
    assert faculty.ask() == [SubmitToServer("t1", "a", accepting_reserve)]
    assert only(faculty.heartbeat("b", epoch=2), SubmitToServer) == [SubmitToServer("t1", "b", accepting_reserve)]
    faculty.ms = 25
    effects = faculty.receive(ACCEPTED, "b")
    assert only(effects, RecordLatency) == [latency("sol_res", 25, 25), latency("program", 25, 25, "ACCEPTED")]
    assert answers(effects) == [("r1", "ACCEPTED", None)]


def test_one_round_trip_faculty_still_acknowledges_a_proposal() -> None:
    faculty = Faculty(one_round_trip=True)
    faculty.heartbeat()
    faculty.ask()
    assert faculty.receive(FULL_PROPOSAL) == [
        latency("sol_prop", 0, 0),
        SubmitToServer("t1", "a", Answer("t1", 3, True)),
    ]
    assert answers(faculty.receive(ACCEPTED)) == [("r1", "ACCEPTED", None)]


def test_custom_acceptance_policy_disables_one_round_trip_requests() -> None:
    faculty = Faculty(one_round_trip=True, accepts=lambda _reserve, _proposal: False)
    faculty.heartbeat()
    assert faculty.ask() == [SubmitToServer("t1", "a", RESERVE)]


def test_term_in_the_request_overrides_the_facultys_default_term(faculty: Faculty) -> None:
    [submit] = only(faculty.ask(REQUEST._replace(term="2026-1", partial=True)), SubmitToServer)
    assert submit.message == RESERVE._replace(default_term=False, term="2026-1", partial=True)


def test_request_without_a_transaction_id_is_assigned_one(faculty: Faculty) -> None:
    submits = only(faculty.ask(REQUEST._replace(transaction_id=None)), SubmitToServer)
    submits += only(faculty.ask(REQUEST._replace(transaction_id=None)), SubmitToServer)
    assert [submit.transaction_id for submit in submits] == ["drawn-0", "drawn-1"]


# --- A8


@pytest.mark.parametrize(
    ("partial", "proposal", "accepts"),
    [
        (False, FULL_PROPOSAL, True),
        (False, PARTIAL_PROPOSAL, False),
        (True, PARTIAL_PROPOSAL, True),
        (False, PARTIAL_PROPOSAL._replace(mobile=("C8",)), True),
        (False, FULL_PROPOSAL._replace(classrooms=FULL_PROPOSAL.classrooms[1:]), False),
    ],
)
def test_a08_default_policy_accepts_only_complete_or_allowed_partial_proposals(
    partial: bool, proposal: Proposal, accepts: bool
) -> None:
    assert accept_if_covered(RESERVE._replace(partial=partial), proposal) is accepts


def test_a08_partial_proposal_is_rejected_unless_the_request_allows_it(faculty: Faculty) -> None:
    faculty.ask()
    [submit] = only(faculty.receive(PARTIAL_PROPOSAL), SubmitToServer)
    assert submit.message == Answer("t1", 3, False)


# --- A6: which server


def test_a06_faculty_follows_the_active_server_with_the_highest_epoch() -> None:
    faculty = Faculty()
    assert faculty.follows() is None
    assert faculty.heartbeat("b", active=False) == []
    assert faculty.heartbeat("a", epoch=1) == [ServerChanged(None, "a", 1)]
    assert only(faculty.heartbeat("b", epoch=2), ServerChanged) == [ServerChanged("a", "b", 2)]
    assert faculty.heartbeat("a", epoch=1) == []
    assert (faculty.follows(), faculty.core.epoch, faculty.core.server_changes) == ("b", 2, 1)


def test_a06_faculty_stops_following_a_server_that_becomes_passive() -> None:
    faculty = Faculty()
    faculty.heartbeat("a")
    faculty.heartbeat("a", epoch=2, active=False)
    assert faculty.follows() is None


def test_a06_server_is_considered_lost_exactly_at_the_silence_timeout(faculty: Faculty) -> None:
    assert faculty.core.deadline() == SILENCE_MS * MS
    faculty.ms = SILENCE_MS - 1
    faculty.core.tick(faculty.now)
    assert faculty.follows() == "a"
    faculty.ms = SILENCE_MS
    faculty.core.tick(faculty.now)
    assert faculty.follows() is None
    assert faculty.core.deadline() is None


def test_a06_in_flight_transactions_move_to_the_new_server_at_once(faculty: Faculty) -> None:
    faculty.ask()
    faculty.ask(REQUEST._replace(transaction_id="t2"))
    faculty.receive(FULL_PROPOSAL)
    assert faculty.heartbeat("b", epoch=2) == [
        DiscardUnsent(),
        RecordOutage("without_server", 0),
        ServerChanged("a", "b", 2),
        SubmitToServer("t1", "b", Answer("t1", 3, True)),
        SubmitToServer("t2", "b", RESERVE._replace(transaction_id="t2")),
    ]


def test_a06_requests_are_resent_to_a_recovered_server_without_counting_a_failover(faculty: Faculty) -> None:
    faculty.ask()
    assert only(faculty.advance(600, heartbeats_from=None), SubmitToServer) == []
    assert faculty.follows() is None
    assert faculty.heartbeat("a") == [RecordOutage("without_server", 600 * MS), SubmitToServer("t1", "a", RESERVE)]
    assert faculty.core.server_changes == 0


def test_a19_outage_is_measured_until_the_next_server_and_the_first_final_result(
    faculty: Faculty,
) -> None:
    faculty.ask()
    faculty.advance(700, heartbeats_from=None)
    assert RecordOutage("without_server", 700 * MS) in faculty.heartbeat("b", epoch=2)
    faculty.advance(50, heartbeats_from="b", epoch=2)
    assert only(faculty.receive(Res("t1", "UNAVAILABLE", "NOT_ACTIVE"), server="b"), RecordOutage) == []
    faculty.advance(50, heartbeats_from="b", epoch=2)
    assert only(faculty.receive(Res("t1", "DENIED"), server="b"), RecordOutage) == [
        RecordOutage("first_result", 100 * MS)
    ]
    faculty.ask(REQUEST._replace(transaction_id="t2"))
    assert only(faculty.receive(Res("t2", "DENIED"), server="b"), RecordOutage) == [], "once per outage"


def test_a19_time_without_requests_is_not_part_of_an_outage(faculty: Faculty) -> None:
    faculty.advance(700, heartbeats_from=None)
    faculty.heartbeat("b", epoch=2)
    faculty.advance(45_000, heartbeats_from="b", epoch=2)
    faculty.ask()
    faculty.advance(50, heartbeats_from="b", epoch=2)
    assert only(faculty.receive(Res("t1", "DENIED"), server="b"), RecordOutage) == [
        RecordOutage("first_result", 50 * MS)
    ]


def test_a06_a_request_without_active_server_waits_for_one() -> None:
    faculty = Faculty()
    assert faculty.ask() == []
    assert faculty.heartbeat("b", epoch=7) == [ServerChanged(None, "b", 7), SubmitToServer("t1", "b", RESERVE)]


def test_heartbeat_of_an_unknown_server_is_ignored_and_counted(faculty: Faculty) -> None:
    assert faculty.heartbeat("z", epoch=99) == []
    assert faculty.follows() == "a"
    assert faculty.core.ignored["unknown_server"] == 1


# --- retries


def test_a_silent_server_is_asked_again_with_bounded_backoff() -> None:
    faculty = Faculty(answer_ms=16_000)
    faculty.heartbeat()
    faculty.ask()
    times = []
    while faculty.ms < 16_000 - 50:
        if only(faculty.advance(50), SubmitToServer):
            times.append(faculty.ms)
    assert times == [1_000, 3_000, 7_000, 11_000, 15_000]
    assert times[-1] - times[-2] == BACKOFF_MAX * RETRY_MS


def test_longer_retry_timeout_applies_only_to_requests_beyond_the_burst_threshold(faculty: Faculty) -> None:
    faculty.core._settings = replace(faculty.core._settings, burst_retry_us=4 * RETRY_MS * MS)
    ids = [f"t{number}" for number in range(BURST_IN_FLIGHT + 1)]
    for transaction_id in ids:
        faculty.ask(REQUEST._replace(transaction_id=transaction_id))

    def submitted(effects: list[Effect]) -> list[str]:
        return [effect.transaction_id for effect in only(effects, SubmitToServer)]

    assert submitted(faculty.advance(RETRY_MS)) == ids[:-1]
    assert submitted(faculty.advance(3 * RETRY_MS - 50)) == []
    assert submitted(faculty.advance(50)) == ids[-1:]
    assert submitted(faculty.heartbeat("b", epoch=2)) == ids, "a new primary gets everything at once"


def test_retry_after_a_proposal_resends_the_ack(faculty: Faculty) -> None:
    faculty.ask()
    faculty.receive(FULL_PROPOSAL)
    assert faculty.advance(RETRY_MS) == [SubmitToServer("t1", "a", Answer("t1", 3, True))]


def test_second_proposal_for_the_same_request_is_ignored(faculty: Faculty) -> None:
    faculty.ask()
    faculty.receive(FULL_PROPOSAL)
    assert faculty.receive(PARTIAL_PROPOSAL) == []
    assert faculty.core.ignored["repeated_proposal"] == 1


def test_proposal_is_acknowledged_to_its_sender_even_without_heartbeats(faculty: Faculty) -> None:
    faculty.ask()
    faculty.advance(600, heartbeats_from=None)
    assert only(faculty.receive(FULL_PROPOSAL), SubmitToServer) == [SubmitToServer("t1", "a", Answer("t1", 3, True))]


def test_result_for_an_unknown_transaction_is_ignored_and_counted(faculty: Faculty) -> None:
    assert faculty.receive(ACCEPTED) == []
    assert faculty.core.ignored["unknown_transaction"] == 1


# --- UNAVAILABLE and UNKNOWN

BUSY = Res("t1", "UNAVAILABLE", "BUSY", "full")
NOT_ACTIVE = Res("t1", "UNAVAILABLE", "NOT_ACTIVE", "not me")


def test_busy_reply_is_forwarded_to_the_program_if_every_attempt_was_busy(faculty: Faculty) -> None:
    faculty.ask()
    effects = faculty.receive(BUSY)
    assert answers(effects) == [("r1", "UNAVAILABLE", "BUSY")]
    assert faculty.core.refusals["BUSY"] == 0, "the server has counted it"
    assert only(effects, RecordLatency)[-1] == latency("program", 0, 0, "UNAVAILABLE", "BUSY")


def test_request_with_a_revoked_key_is_retried_until_the_deadline(faculty: Faculty) -> None:
    faculty.ask()
    effects = [SubmitToServer("t1", "a", RESERVE)]
    while not answers(effects):
        if only(effects, SubmitToServer):
            assert faculty.receive(Res("t1", "UNAVAILABLE", "KEY_REVOKED")) == []
        effects = faculty.advance(50)
    assert answers(effects) == [("r1", "UNAVAILABLE", "KEY_REVOKED")]


def test_busy_reply_after_an_unanswered_attempt_is_not_forwarded_to_the_program(faculty: Faculty) -> None:
    faculty.ask()
    faculty.advance(RETRY_MS)
    assert answers(faculty.receive(BUSY)) == []
    effects = faculty.advance(ANSWER_MS)
    assert answers(effects) == [("r1", "UNKNOWN", None)]


def test_busy_reply_after_a_proposal_is_not_forwarded_to_the_program(faculty: Faculty) -> None:
    faculty.ask()
    faculty.receive(FULL_PROPOSAL)
    assert faculty.receive(BUSY) == []
    assert only(faculty.advance(RETRY_MS), SubmitToServer) == [SubmitToServer("t1", "a", Answer("t1", 3, True))]


def test_not_active_reply_redirects_to_the_named_server_once_per_retry(faculty: Faculty) -> None:
    faculty.ask()
    assert faculty.receive(NOT_ACTIVE._replace(active=ENDPOINTS["b"])) == [SubmitToServer("t1", "b", RESERVE)]
    assert faculty.receive(NOT_ACTIVE._replace(active=ENDPOINTS["a"]), "b") == []
    assert only(faculty.advance(RETRY_MS), SubmitToServer) == [SubmitToServer("t1", "a", RESERVE)]
    assert faculty.receive(NOT_ACTIVE._replace(active=ENDPOINTS["b"])) == [SubmitToServer("t1", "b", RESERVE)]


def test_not_active_reply_from_a_previous_server_is_ignored(faculty: Faculty) -> None:
    faculty.ask()
    faculty.heartbeat("b", epoch=2)
    assert faculty.receive(NOT_ACTIVE._replace(active=ENDPOINTS["b"]), "a") == []


@pytest.mark.parametrize("active", [None, ENDPOINTS["a"], "tcp://elsewhere:1"])
def test_not_active_reply_without_a_usable_address_waits_for_the_retry(faculty: Faculty, active: str | None) -> None:
    faculty.ask()
    assert faculty.receive(NOT_ACTIVE._replace(active=active)) == []
    assert only(faculty.advance(RETRY_MS), SubmitToServer) == [SubmitToServer("t1", "a", RESERVE)]


def test_result_is_unavailable_if_every_attempt_gets_a_not_active_reply(faculty: Faculty) -> None:
    faculty.ask()
    faculty.receive(NOT_ACTIVE)
    for _ in range(ANSWER_MS // 50):
        effects = faculty.advance(50)
        for _ in only(effects, SubmitToServer):
            faculty.receive(NOT_ACTIVE)
        if only(effects, AnswerProgram):
            break
    assert answers(effects) == [("r1", "UNAVAILABLE", "NOT_ACTIVE")]


def test_program_gets_unknown_at_the_answer_deadline(faculty: Faculty) -> None:
    faculty.ask()
    faculty.advance(ANSWER_MS - 50)
    assert faculty.core.in_flight == 1
    effects = faculty.advance(50)
    assert only(effects, AbandonTransaction) == [AbandonTransaction("t1")]
    assert answers(effects) == [("r1", "UNKNOWN", None)]
    assert only(effects, RecordLatency) == [latency("program", ANSWER_MS, ANSWER_MS, "UNKNOWN")]
    assert faculty.core.in_flight == 0


def test_request_is_unavailable_if_no_server_was_ever_active() -> None:
    faculty = Faculty()
    faculty.ask()
    assert answers(faculty.advance(ANSWER_MS, heartbeats_from=None)) == [("r1", "UNAVAILABLE", "NOT_ACTIVE")]


def test_retry_of_an_unknown_transaction_is_not_reported_as_unavailable(faculty: Faculty) -> None:
    faculty.ask()
    faculty.advance(ANSWER_MS)
    faculty.ask()
    assert answers(faculty.receive(BUSY)) == []
    assert answers(faculty.advance(ANSWER_MS, heartbeats_from=None)) == [("r1", "UNKNOWN", None)]
    faculty.heartbeat()
    faculty.ask()
    assert answers(faculty.receive(ACCEPTED)) == [("r1", "ACCEPTED", None)]
    faculty.ask()
    assert answers(faculty.receive(BUSY)) == [("r1", "UNAVAILABLE", "BUSY")]


def test_unknown_result_from_the_server_is_retried(faculty: Faculty) -> None:
    faculty.ask()
    assert faculty.receive(Res("t1", "UNKNOWN")) == []
    assert only(faculty.advance(RETRY_MS), SubmitToServer) == [SubmitToServer("t1", "a", RESERVE)]


@pytest.mark.parametrize(
    "late_message", [FULL_PROPOSAL, ACCEPTED, BUSY], ids=lambda late_message: type(late_message).__name__
)
def test_server_message_for_a_request_not_yet_submitted_is_ignored(late_message: Proposal | Res) -> None:
    faculty = Faculty()
    faculty.ask()
    assert faculty.receive(late_message) == []
    assert faculty.core.ignored["not_submitted"] == 1
    assert only(faculty.heartbeat(), SubmitToServer) == [SubmitToServer("t1", "a", RESERVE)]


# --- joining, conflicts, bounds


def test_duplicate_of_an_in_flight_request_shares_its_result(faculty: Faculty) -> None:
    faculty.ask()
    assert faculty.ask(route="r2") == []
    faculty.receive(FULL_PROPOSAL)
    assert answers(faculty.receive(ACCEPTED)) == [("r1", "ACCEPTED", None), ("r2", "ACCEPTED", None)]


OTHER_REQUEST = REQUEST._replace(classrooms=8)
CONFLICT = Res("t1", "INVALID", "CONFLICT", "this id was already used for a different request")


@pytest.mark.parametrize(
    "other_request",
    [
        OTHER_REQUEST,
        REQUEST._replace(labs=3),
        REQUEST._replace(term="2026-1"),
        REQUEST._replace(partial=True),
        REQUEST._replace(program="Civil"),
    ],
)
def test_a10_the_same_id_with_another_body_is_a_conflict(faculty: Faculty, other_request: ProgramRequest) -> None:
    faculty.ask()
    assert faculty.ask(other_request, "r2") == [], "it is not yet known which request is valid"
    assert answers(faculty.receive(ACCEPTED)) == [("r1", "ACCEPTED", None), ("r2", "INVALID", "CONFLICT")]
    [submit] = only(faculty.ask(other_request, "r3"), SubmitToServer)
    assert submit.message != RESERVE, "the server decides about finished transactions"
    server_conflict = CONFLICT._replace(reason="this id came before with another something")
    assert only(faculty.receive(server_conflict), AnswerProgram) == [AnswerProgram("r3", server_conflict)]
    assert +faculty.core.results == {"ACCEPTED": 1, "INVALID": 2}
    assert only(faculty.ask(), SubmitToServer) == [SubmitToServer("t1", "a", RESERVE)], (
        "an identical retry is not a conflict"
    )


CLOSED = Res("t1", "INVALID", "TERM_CLOSED", "the term is closed")


@pytest.mark.parametrize("other_request", [OTHER_REQUEST, REQUEST._replace(term="2026-1")])
def test_a10_id_from_a_closed_term_can_be_reused_by_another_request(
    faculty: Faculty, other_request: ProgramRequest
) -> None:
    faculty.ask()
    faculty.receive(FULL_PROPOSAL)
    faculty.receive(ACCEPTED)
    faculty.ask(other_request, "r2")
    assert answers(faculty.receive(CLOSED)) == [("r2", "INVALID", "TERM_CLOSED")]
    faculty.ask(REQUEST._replace(term="2026-2"), "r3")
    faculty.receive(FULL_PROPOSAL)
    new_result = ACCEPTED._replace(receipt=Receipt(1, 9, "cd", 2))
    assert answers(faculty.receive(new_result)) == [("r3", "ACCEPTED", None)]
    faculty.ask(route="r1")
    assert answers(faculty.receive(CONFLICT)) == [("r1", "INVALID", "CONFLICT")], (
        "the id now belongs to another request"
    )


def test_a10_late_result_is_not_returned_to_a_different_request_with_the_same_id(faculty: Faculty) -> None:
    faculty.ask()
    faculty.advance(RETRY_MS)
    faculty.receive(ACCEPTED)
    assert faculty.ask(OTHER_REQUEST, "r2") == [SubmitToServer("t1", "a", RESERVE)], (
        "the first request's result may still arrive"
    )
    assert answers(faculty.receive(ACCEPTED)) == [("r2", "INVALID", "CONFLICT")]
    assert faculty.receive(ACCEPTED) == []
    assert faculty.core.ignored["unknown_transaction"] == 1


def test_a10_reused_id_gets_unknown_once_if_a_term_closed_reply_may_be_stale(faculty: Faculty) -> None:
    faculty.ask()
    faculty.advance(RETRY_MS)
    faculty.receive(ACCEPTED)
    faculty.ask(OTHER_REQUEST, "r2")
    assert answers(faculty.receive(CLOSED)) == [("r2", "UNKNOWN", None)]
    [submit] = only(faculty.ask(OTHER_REQUEST, "r2"), SubmitToServer)
    assert submit.message == RESERVE._replace(classrooms=8)
    faculty.receive(FULL_PROPOSAL)
    new_result = ACCEPTED._replace(receipt=Receipt(1, 9, "cd", 2))
    assert answers(faculty.receive(new_result)) == [("r2", "ACCEPTED", None)]


def test_a10_late_result_from_before_the_term_closed_is_ignored(faculty: Faculty) -> None:
    faculty.ask()
    faculty.advance(RETRY_MS)
    faculty.receive(ACCEPTED)
    faculty.ask(OTHER_REQUEST, "r2")
    faculty.receive(CLOSED)
    faculty.ask(OTHER_REQUEST, "r2")
    assert answers(faculty.receive(ACCEPTED._replace(receipt=ACCEPTED.receipt._replace(copies=1)))) == []  # type: ignore[union-attr]
    assert faculty.core.ignored["late_result"] == 1
    assert answers(faculty.advance(ANSWER_MS)) == [("r2", "UNKNOWN", None)]
    faculty.ask(OTHER_REQUEST, "r2")
    assert answers(faculty.receive(ACCEPTED)) == [], "also on later retries"
    new_result = ACCEPTED._replace(receipt=Receipt(1, 9, "cd", 2))
    assert answers(faculty.receive(new_result)) == [("r2", "ACCEPTED", None)]


def test_a10_result_from_a_server_not_used_for_this_attempt_is_ignored(faculty: Faculty) -> None:
    """Server a froze before sending its result for the first request, and that request's term has since been closed."""
    faculty.ask()
    assert answers(faculty.advance(ANSWER_MS)) == [("r1", "UNKNOWN", None)]
    faculty.heartbeat("a", active=False)
    faculty.heartbeat("b", epoch=2)
    assert only(faculty.ask(OTHER_REQUEST, "r2"), SubmitToServer) == [SubmitToServer("t1", "b", RESERVE)]
    assert answers(faculty.receive(CLOSED, "b")) == [("r2", "UNKNOWN", None)]
    assert only(faculty.ask(OTHER_REQUEST, "r2"), SubmitToServer) == [
        SubmitToServer("t1", "b", RESERVE._replace(classrooms=8))
    ]
    assert faculty.receive(ACCEPTED) == []
    assert faculty.core.ignored["not_submitted"] == 1
    new_result = ACCEPTED._replace(receipt=Receipt(2, 9, "cd", 2))
    assert answers(faculty.receive(new_result, "b")) == [("r2", "ACCEPTED", None)]


def test_a10_repeated_expiry_is_not_returned_to_a_different_request(faculty: Faculty) -> None:
    expired = Res("t1", "CANCELED", "ACK_TIMEOUT", "no answer came before the deadline")
    faculty.ask()
    faculty.receive(FULL_PROPOSAL)
    assert answers(faculty.receive(expired)) == [("r1", "CANCELED", "ACK_TIMEOUT")]
    assert faculty.ask(OTHER_REQUEST, "r2") == [SubmitToServer("t1", "a", RESERVE)]
    assert answers(faculty.receive(expired)) == [("r2", "INVALID", "CONFLICT")], (
        "the first request's result must not be returned"
    )


def test_a10_different_request_waits_for_the_result_of_an_unknown_one(faculty: Faculty) -> None:
    faculty.ask()
    assert answers(faculty.advance(ANSWER_MS)) == [("r1", "UNKNOWN", None)]
    assert faculty.ask(OTHER_REQUEST, "r2") == [SubmitToServer("t1", "a", RESERVE)]
    assert answers(faculty.receive(ACCEPTED)) == [("r2", "INVALID", "CONFLICT")]
    assert faculty.core.results["ACCEPTED"] == 0, "no program asked for that"


def test_a10_both_conflicting_requests_get_status_unknown_if_the_first_times_out(faculty: Faculty) -> None:
    faculty.ask()
    faculty.ask(OTHER_REQUEST, "r2")
    assert answers(faculty.advance(ANSWER_MS)) == [("r1", "UNKNOWN", None), ("r2", "UNKNOWN", None)]


def test_a10_request_that_no_server_accepted_causes_no_conflict(faculty: Faculty) -> None:
    faculty.ask()
    faculty.ask(OTHER_REQUEST, "r2")
    assert answers(faculty.receive(BUSY)) == [("r1", "UNAVAILABLE", "BUSY"), ("r2", "UNAVAILABLE", "BUSY")]
    assert only(faculty.ask(OTHER_REQUEST), SubmitToServer) == [
        SubmitToServer("t1", "a", RESERVE._replace(classrooms=8))
    ]


def test_a10_original_request_can_be_retried_after_a_conflicting_one_is_refused(faculty: Faculty) -> None:
    faculty.ask(OTHER_REQUEST, "r2")
    faculty.ask(REQUEST, "r1")
    assert answers(faculty.receive(CONFLICT)) == [("r2", "INVALID", "CONFLICT"), ("r1", "UNKNOWN", None)]
    assert only(faculty.ask(), SubmitToServer) == [SubmitToServer("t1", "a", RESERVE)]
    assert answers(faculty.receive(ACCEPTED)) == [("r1", "ACCEPTED", None)]


def test_a10_timeout_after_a_conflict_on_the_same_id_gives_status_unknown(faculty: Faculty) -> None:
    faculty.ask(OTHER_REQUEST, "r2")
    faculty.receive(CONFLICT)
    faculty.ask()
    assert faculty.receive(NOT_ACTIVE) == []
    assert answers(faculty.advance(ANSWER_MS)) == [("r1", "UNKNOWN", None)]


def test_a10_late_refusal_of_another_request_is_ignored(faculty: Faculty) -> None:
    faculty.ask(OTHER_REQUEST, "r2")
    faculty.advance(RETRY_MS)
    faculty.receive(CONFLICT)
    faculty.ask()
    assert faculty.receive(CONFLICT) == [], "this answers the other request's second attempt"
    assert faculty.core.ignored["late_refusal"] == 1
    assert answers(faculty.receive(CONFLICT)) == [("r1", "INVALID", "CONFLICT")], (
        "the other request had no third attempt"
    )


def test_a10_late_refusal_is_still_recognized_after_an_unknown_result(faculty: Faculty) -> None:
    faculty.ask(OTHER_REQUEST, "r2")
    faculty.advance(RETRY_MS)
    faculty.receive(CONFLICT)
    faculty.ask()
    faculty.advance(ANSWER_MS)
    faculty.ask()
    assert faculty.receive(NOT_ACTIVE) == []
    assert faculty.core.ignored["late_refusal"] == 1
    assert answers(faculty.receive(CONFLICT)) == [("r1", "INVALID", "CONFLICT")]


def test_cache_of_finished_requests_evicts_the_oldest_at_its_limit(
    faculty: Faculty, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(finished_transactions, "ENDED_MAX", 2)
    for number in (1, 2, 1, 3):
        faculty.ask(REQUEST._replace(transaction_id=f"t{number}"))
        faculty.advance(RETRY_MS)
        faculty.receive(ACCEPTED._replace(transaction_id=f"t{number}"))
    submitted_classrooms = [
        submit.message.classrooms
        for number in (1, 2, 3)
        for submit in only(faculty.ask(OTHER_REQUEST._replace(transaction_id=f"t{number}")), SubmitToServer)
        if isinstance(submit.message, Reserve)
    ]
    assert submitted_classrooms == [7, 8, 7], "remembered requests are resubmitted first"


def test_waiter_limit_also_applies_to_conflicting_requests(faculty: Faculty) -> None:
    faculty.ask()
    for route in range(WAITERS_MAX):
        assert faculty.ask(OTHER_REQUEST, route) == []
    assert answers(faculty.ask(OTHER_REQUEST, WAITERS_MAX)) == [(0, "UNKNOWN", None)]


def test_oldest_waiter_gets_unknown_when_the_waiter_limit_is_exceeded(faculty: Faculty) -> None:
    faculty.ask(route=0)
    for route in range(1, WAITERS_MAX):
        assert faculty.ask(route=route) == []
    assert answers(faculty.ask(route=WAITERS_MAX)) == [(0, "UNKNOWN", None)]
    assert [route for route, _, _ in answers(faculty.receive(ACCEPTED))] == list(range(1, WAITERS_MAX + 1))


def test_request_beyond_the_in_flight_limit_is_refused_as_busy() -> None:
    faculty = Faculty(in_flight_max=2)
    faculty.heartbeat()
    faculty.ask()
    faculty.ask(REQUEST._replace(transaction_id="t2"))
    assert answers(faculty.ask(REQUEST._replace(transaction_id="t3"), "r3")) == [("r3", "UNAVAILABLE", "BUSY")]
    assert faculty.core.in_flight == 2
    assert faculty.ask(route="r4") == []
    assert answers(faculty.core.refuse_excess_request("r5", REQUEST, faculty.now)) == [("r5", "UNAVAILABLE", "BUSY")]
    assert faculty.core.refusals == {"BUSY": 2, "LIMIT_REACHED": 0}


def test_a_malformed_request_is_answered(faculty: Faculty) -> None:
    invalid = InvalidMessage("t1", "salones", "is missing")
    assert faculty.core.on_request("r1", invalid, faculty.now) == [AnswerProgram("r1", invalid.as_res())]
    assert answers(faculty.core.on_request("r1", DroppedMessage("not_encoded"), faculty.now)) == [
        ("r1", "INVALID", "BAD_FIELD")
    ]


# --- A21


def test_a21_new_program_is_saved_before_its_request_is_submitted(faculty: Faculty) -> None:
    save, submit = faculty.ask(REQUEST._replace(program="Civil"))
    assert isinstance(save, SavePrograms)
    assert json.loads(save.programs.take_unsaved_text() or "") == {
        "next_id": 3,
        "programs": {"Sistemas": 1, "Civil": 2},
    }
    assert submit == SubmitToServer("t1", "a", RESERVE._replace(program="Civil", program_id=2))
    assert only(faculty.ask(REQUEST._replace(program="Civil", transaction_id="t2")), SavePrograms) == []


def test_a21_new_program_is_refused_when_the_program_limit_is_reached(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("nodes.rooms.faculty.core.PROGRAMS_MAX", 20)
    faculty = Faculty(programs=ProgramRegistry({f"p{n}": n for n in range(20)}))
    faculty.heartbeat()
    assert answers(faculty.ask()) == [("r1", "UNAVAILABLE", "LIMIT_REACHED")]
    assert only(faculty.ask(REQUEST._replace(program="p7")), SubmitToServer) != []
    assert faculty.core.refusals == {"BUSY": 0, "LIMIT_REACHED": 1}
    assert faculty.core.quota_usage() == {"programs": 1.0, "in_flight": 0.01}


def test_next_deadline_is_the_earliest_of_the_retry_heartbeat_and_answer_timeouts(faculty: Faculty) -> None:
    faculty.ask()
    assert faculty.core.deadline() == SILENCE_MS * MS
    faculty.advance(SILENCE_MS, heartbeats_from=None)
    assert faculty.core.deadline() == RETRY_MS * MS
    faculty.advance(9_000, heartbeats_from=None)
    assert faculty.core.deadline() == ANSWER_MS * MS


@pytest.mark.parametrize("name", ["Biología", "\n" * 200])
def test_forbidden_reply_for_another_programs_name_can_be_decoded(name: str) -> None:
    """The reason quotes the name, and escaping can make it longer than the limit for text."""
    faculty = Faculty()
    effects = faculty.core.on_request("r1", REQUEST._replace(program=name), faculty.now, authorized_program_id=17)
    [res] = [effect.res for effect in effects if isinstance(effect, AnswerProgram)]
    assert res.code == "FORBIDDEN"
    [decoded] = wire.decode_answers(wire.encode(res, Encoding.JSON)).messages
    assert decoded == res


# --- reasons for unanswered requests


def reasons(effects: list[Effect]) -> list[str | None]:
    return [answer.res.reason for answer in only(effects, AnswerProgram)]


def test_timeout_message_reports_what_a_passive_server_is_waiting_for() -> None:
    """The server's own explanation takes precedence over the other server being unreachable."""
    faculty = Faculty()
    faculty.core.unreachable_addresses = {"a": [ENDPOINTS["a"]]}
    faculty.ask()
    faculty.ms = ANSWER_MS
    faculty.heartbeat("b", active=False, waits_for="the witness does not answer")
    [reason] = reasons(faculty.core.tick(faculty.now))
    assert reason == "no active server is known; the witness does not answer"


def test_timeout_message_does_not_call_a_primary_that_lacks_copies_unknown() -> None:
    faculty, shortage = Faculty(), TOO_FEW_COPIES.format(min_copies=2)
    faculty.ask()
    faculty.ms = ANSWER_MS
    faculty.heartbeat("b", active=False, waits_for=shortage)
    assert reasons(faculty.core.tick(faculty.now)) == [shortage]


def test_timeout_message_ignores_the_last_status_of_a_silent_server() -> None:
    faculty = Faculty()
    faculty.heartbeat("b", active=False, waits_for="the witness does not answer")
    faculty.ask()
    faculty.ms = ANSWER_MS
    faculty.core.unreachable_addresses = {"b": [ENDPOINTS["b"], "tcp://127.0.0.1:7010"]}
    [reason] = reasons(faculty.core.tick(faculty.now))
    unreachable_text = "server b does not answer at tcp://127.0.0.1:5565 or tcp://127.0.0.1:7010"
    assert reason == f"no active server is known; {unreachable_text}"


def test_timeout_message_omits_an_unreachable_server_that_the_faculty_is_not_using(faculty: Faculty) -> None:
    faculty.core.unreachable_addresses = {"b": [ENDPOINTS["b"]]}
    faculty.ask()
    [reason] = reasons(faculty.advance(ANSWER_MS))
    assert reason == f"no definite result within {ANSWER_MS} ms; retry with the same transaction id"


def test_name_like_a_configured_one_is_refused_only_if_checks_are_requested() -> None:
    faculty = Faculty()
    faculty.core.programs.add_configured({1: "Sistemas"})
    faculty.heartbeat()
    [answer] = faculty.ask(REQUEST._replace(program="SISTEMAS ", checks=True))
    assert isinstance(answer, AnswerProgram)
    assert (answer.res.status, answer.res.code, answer.res.known) == ("INVALID", "SIMILAR_NAME", "Sistemas")
    assert any(isinstance(effect, SubmitToServer) for effect in faculty.ask(REQUEST._replace(program="SISTEMAS ")))


def test_retry_without_prechecks_shares_the_result_of_the_request_with_prechecks() -> None:
    faculty = Faculty()
    faculty.heartbeat()
    faculty.ask(REQUEST._replace(checks=True))
    assert faculty.ask(REQUEST, "r2") == [], "it joins the first"
    faculty.receive(FULL_PROPOSAL)
    answered_routes = [effect.route for effect in faculty.receive(ACCEPTED) if isinstance(effect, AnswerProgram)]
    assert answered_routes == ["r1", "r2"]
    assert any(isinstance(effect, SubmitToServer) for effect in faculty.ask(REQUEST, "r3"))


def test_result_includes_the_effective_dates_from_the_proposal(faculty: Faculty) -> None:
    faculty.ask(REQUEST._replace(fit=Requirements(since="2027-03-10")))
    faculty.receive(FULL_PROPOSAL._replace(days=Days("2027-03-10")))
    [answer] = only(faculty.receive(ACCEPTED), AnswerProgram)
    assert answer.res == ACCEPTED._replace(days=Days("2027-03-10"))


def test_a10_retry_that_adds_derived_hours_and_weeks_to_its_dates_is_not_a_conflict(faculty: Faculty) -> None:
    requirements = Requirements(dates=(("2027-03-15", 480, 600),))
    faculty.ask(REQUEST._replace(fit=requirements))
    faculty.ask(REQUEST._replace(fit=requirements._replace(hours=(96, 120), weeks=8, since="2027-03-11")), "r2")
    faculty.ask(REQUEST._replace(fit=Requirements(hours=(96, 120), weeks=8)), "r3")
    assert answers(faculty.receive(ACCEPTED)) == [
        ("r1", "ACCEPTED", None),
        ("r2", "ACCEPTED", None),
        ("r3", "INVALID", "CONFLICT"),
    ]


def test_a10_faculty_defers_to_the_server_on_a_retry_with_different_requirements(faculty: Faculty) -> None:
    """An import row is sent with week numbers, and then resent with dates added."""
    requirements = Requirements(hours=(96, 120), weeks=0b1100)
    faculty.ask(REQUEST._replace(fit=requirements))
    faculty.receive(ACCEPTED)
    faculty.ask(REQUEST._replace(fit=requirements._replace(first="2027-03-08")), "r2")
    assert answers(faculty.receive(ACCEPTED)) == [("r2", "ACCEPTED", None)]
