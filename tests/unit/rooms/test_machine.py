"""Tests of the allocation requirements in tests/requirements.md. Each name starts with the requirement's number."""

import uuid

import pytest

from es.codec import LogEntry
from es.machine import Accepted, Event, ReadResult, Refused
from projections.rooms import commands
from projections.rooms.audit.checker import check_rooms
from projections.rooms.commands import CloseTerm, Proposal, RaiseAlert, Release, Result, TermResult
from projections.rooms.domain.catalog import Catalog, Room, default_catalog
from projections.rooms.domain.limits import Quotas
from projections.rooms.domain.requirements import Requirements
from projections.rooms.events import Released
from projections.rooms.machine import RoomsMachine
from projections.rooms.state.term import OccupancyCounts, RoomSet
from projections.rooms.upcast import record_of
from tests.unit.rooms.driver import Driver, request
from tests.unit.rooms.histories import LABELLED

SECOND_US = 1_000_000


@pytest.fixture
def driver() -> Driver:
    return Driver(RoomsMachine(default_catalog()))


def small_driver(classrooms: int, labs: int, **limits: int) -> Driver:
    rooms = [Room(f"C{n}", "classroom", "B1", 30) for n in range(classrooms)]
    rooms += [Room(f"L{n}", "lab", "B1", 20) for n in range(labs)]
    return Driver(RoomsMachine(Catalog.of(rooms), bounds=Quotas(**limits)))


def free_counts(driver: Driver, term: str = "2025-2") -> tuple[int, int]:
    rooms = driver.machine.inventory.terms[term]
    return rooms.classrooms().free, rooms.labs().free


def test_a01_a_fresh_term_holds_380_classrooms_and_60_labs(driver: Driver) -> None:
    driver.reserve("t1", 1, 0)
    driver.reject("t1")
    assert free_counts(driver) == (380, 60)


def test_a01_terms_are_independent(driver: Driver) -> None:
    first = driver.allocate("t1", 7, 2)
    second = driver.allocate("t2", 7, 2, term="2026-1")
    assert first.classrooms == second.classrooms
    assert free_counts(driver, "2025-2") == free_counts(driver, "2026-1") == (373, 58)


def test_a01_a_term_keeps_the_catalog_it_opened_with() -> None:
    driver = small_driver(5, 1)
    driver.reserve("t1", 1, 0)
    driver.machine.settings = small_driver(380, 60).machine.settings
    driver.reserve("t2", 1, 0)
    driver.reserve("t3", 1, 0, term="2026-1")
    assert free_counts(driver) == (3, 1)
    assert free_counts(driver, "2026-1") == (379, 60)
    assert len(driver.events("CatalogAdopted")) == 2


def test_a01_a_catalog_is_written_once_however_many_terms_use_it(driver: Driver) -> None:
    for number in range(5):
        driver.reserve(f"t{number}", 1, 0, term=f"term {number}")
    assert len(driver.events("CatalogAdopted")) == 1
    assert len(driver.events("TermOpened")) == 5


def test_a07_a_proposal_names_the_rooms_it_holds(driver: Driver) -> None:
    proposal = driver.reserve("t1", 7, 2)
    assert isinstance(proposal, Proposal)
    assert len(set(proposal.classrooms)) == 7
    assert len(set(proposal.labs)) == 2
    assert proposal.mobile == ()
    assert proposal.deadline_us == driver.now_us + 5 * SECOND_US
    assert free_counts(driver) == (373, 58)


def test_a07_missing_labs_become_mobile_labs(driver: Driver) -> None:
    driver.allocate("t1", 0, 59)
    proposal = driver.reserve("t2", 2, 3)
    assert (len(proposal.classrooms), len(proposal.labs), len(proposal.mobile)) == (2, 1, 2)
    assert free_counts(driver) == (376, 0)
    assert driver.machine.inventory.terms["2025-2"].classrooms() == OccupancyCounts(376, 4, 0, 2)


def test_a07_rejected_mobile_lab_is_a_free_classroom_again(driver: Driver) -> None:
    driver.reserve("t1", 0, 61)
    driver.reject("t1")
    term = driver.machine.inventory.terms["2025-2"]
    assert (term.classrooms(), term.labs()) == (OccupancyCounts(380, 0, 0, 0), OccupancyCounts(60, 0, 0, 0))


def test_a07_request_for_exactly_all_labs_needs_no_mobile_lab(driver: Driver) -> None:
    result = driver.allocate("t1", 0, 60)
    assert (result.status, len(result.labs), result.mobile) == ("ACCEPTED", 60, ())


def test_a07_request_that_cannot_be_met_in_full_is_denied_and_holds_nothing() -> None:
    driver = small_driver(3, 1)
    result = driver.reserve("t1", 3, 2)
    assert (result.status, result.code) == ("DENIED", "NOT_ENOUGH_ROOMS")
    assert free_counts(driver) == (3, 1)


def test_a07_partial_proposal_offers_the_available_rooms() -> None:
    driver = small_driver(3, 1)
    proposal = driver.reserve("t1", 3, 4, partial=True)
    assert (len(proposal.classrooms), len(proposal.labs), len(proposal.mobile)) == (3, 1, 0)
    assert driver.accept("t1").status == "ACCEPTED"


def test_a07_partial_request_is_denied_if_no_room_is_free() -> None:
    driver = small_driver(1, 0)
    driver.allocate("t1", 1, 0)
    assert driver.reserve("t2", 1, 1, partial=True).status == "DENIED"


def test_a08_accepting_a_proposal_confirms_its_rooms_and_rejecting_it_frees_them(driver: Driver) -> None:
    proposal = driver.reserve("t1", 7, 2)
    result = driver.accept("t1")
    assert (result.status, result.classrooms, result.labs) == ("ACCEPTED", proposal.classrooms, proposal.labs)
    driver.reserve("t2", 7, 2)
    result = driver.reject("t2")
    assert (result.status, result.code, result.classrooms) == ("CANCELED", "REJECTED", ())
    assert free_counts(driver) == (373, 58)


def test_a09_a_hold_expires_at_its_deadline_as_an_event(driver: Driver) -> None:
    driver.reserve("t1", 7, 2)
    deadline_us = driver.machine.next_deadline()
    assert deadline_us == driver.now_us + 5 * SECOND_US
    assert driver.machine.due(deadline_us - 1, 10) == []
    driver.now_us = deadline_us
    driver.expire()
    [expired] = driver.events("Expired")
    assert (expired.actor, expired.request_id) == ("es", "t1")
    assert free_counts(driver) == (380, 60)
    assert driver.machine.next_deadline() is None
    assert (driver.accept("t1").status, driver.accept("t1").code) == ("CANCELED", "ACK_TIMEOUT")


def test_a09_due_returns_a_limited_number_of_expiries_without_side_effects(driver: Driver) -> None:
    for number in range(5):
        driver.reserve(f"t{number}", 1, 0)
        driver.now_us += 1
    driver.now_us += 10 * SECOND_US
    assert [event.request_id for event in driver.machine.due(driver.now_us, 3)] == ["t0", "t1", "t2"]
    assert [event.request_id for event in driver.machine.due(driver.now_us, 3)] == ["t0", "t1", "t2"]
    driver.expire()
    assert [entry.request_id for entry in driver.events("Expired")] == [f"t{number}" for number in range(5)]


@pytest.mark.parametrize("faculty_id", [1, None])
@pytest.mark.parametrize("accept", [True, False])
def test_a09_an_answer_at_the_deadline_is_too_late_before_the_expiry_is_processed(
    driver: Driver, faculty_id: int | None, accept: bool
) -> None:
    driver.reserve("t1", 7, 2)
    driver.now_us += 5 * SECOND_US
    decision = driver.decide(commands.Answer("t1", faculty_id, accept), expire_first=False)
    assert isinstance(decision, Accepted)
    assert (decision.answer.status, decision.answer.code) == ("CANCELED", "ACK_TIMEOUT")
    assert [entry.type for entry in driver.events("Expired", "Confirmed", "Rejected")] == ["Expired"]
    assert free_counts(driver) == (380, 60)


def test_a09_answer_one_microsecond_before_the_deadline_is_accepted(driver: Driver) -> None:
    driver.reserve("t1", 7, 2)
    driver.now_us += 5 * SECOND_US - 1
    assert driver.accept("t1").status == "ACCEPTED"


def test_a09_a_repeated_request_at_the_deadline_finds_the_hold_expired(driver: Driver) -> None:
    driver.reserve("t1", 7, 2)
    driver.now_us += 5 * SECOND_US
    decision = driver.decide(request("t1", 7, 2), expire_first=False)
    assert decision.answer.code == "ACK_TIMEOUT"
    assert free_counts(driver) == (380, 60)


def test_a09_outage_extends_every_hold_deadline(driver: Driver) -> None:
    first = driver.reserve("t1", 7, 2)
    driver.extend(60 * SECOND_US)
    driver.now_us += 30 * SECOND_US
    retry = driver.reserve("t1", 7, 2)
    assert retry.deadline_us == first.deadline_us + 60 * SECOND_US
    later = driver.reserve("t2", 7, 2)
    assert later.deadline_us == driver.now_us + 5 * SECOND_US
    assert driver.machine.next_deadline() == later.deadline_us
    assert driver.accept("t1").status == "ACCEPTED"
    assert check_rooms(driver.batches) == []


@pytest.mark.parametrize(("classrooms", "labs", "partial"), [(5, 0, False), (5, 0, True), (1, 1, False)])
def test_a09_request_blocked_by_overdue_holds_is_busy_not_denied(classrooms: int, labs: int, partial: bool) -> None:
    """Holds expire in batches, so overdue holds may still occupy rooms."""
    driver = small_driver(7, 1)
    for number in range(3):
        driver.reserve(f"t{number}", 2, number // 2)
    driver.now_us += 60_000_000
    command = request("late", classrooms, labs)._replace(partial=partial)
    decision = driver.decide(command, expire_first=False)
    assert isinstance(decision, Refused)
    assert (decision.answer.status, decision.answer.code) == ("UNAVAILABLE", "BUSY")
    assert isinstance(driver.decide(request("fits", 1, 0), expire_first=False), Accepted)
    proposal = driver.do(command)
    assert (len(proposal.classrooms), len(proposal.labs), proposal.mobile) == (classrooms, labs, ())


def test_a10_retry_returns_the_proposal_while_held_and_the_result_afterwards(driver: Driver) -> None:
    proposal = driver.reserve("t1", 7, 2)
    retry = driver.decide(request("t1", 7, 2))
    assert retry == ReadResult(proposal, seq=driver.batches[-1].last_seq)
    result = driver.accept("t1")
    confirmed_seq = driver.batches[-1].last_seq
    assert driver.decide(request("t1", 7, 2)) == ReadResult(result, seq=confirmed_seq)
    assert driver.decide(commands.Answer("t1", 1, accept=True)) == ReadResult(result, seq=confirmed_seq)
    assert free_counts(driver) == (373, 58)


def test_a10_retry_uses_the_catalog_of_its_own_term() -> None:
    driver = small_driver(9, 2)
    driver.allocate("t1", 1, 0)
    driver.machine.settings = RoomsMachine(Catalog.of([Room("B01-C01", "classroom", "B01", 30)])).settings
    result = driver.allocate("t2", 1, 0, term="2026-1")
    assert result.classrooms == ("B01-C01",)
    assert driver.reserve("t2", 1, 0, term="2026-1") == result == driver.accept("t2")


def test_a10_second_contradictory_answer_to_a_proposal_gets_the_original_result(driver: Driver) -> None:
    driver.reserve("t1", 7, 2)
    driver.accept("t1")
    assert driver.reject("t1").status == "ACCEPTED"
    driver.reserve("t2", 7, 2)
    driver.reject("t2")
    assert driver.accept("t2").code == "REJECTED"


def test_a10_retry_of_a_denied_request_stays_denied_after_rooms_become_free() -> None:
    driver = small_driver(1, 0)
    driver.reserve("t1", 1, 0)
    denied = driver.reserve("t2", 1, 0)
    driver.reject("t1")
    assert driver.reserve("t2", 1, 0) == denied
    assert len(driver.events("Denied")) == 1


@pytest.mark.parametrize(
    "fields",
    [{"program_id": 2, "program": "Civil"}, {"term": "2026-1"}, {"classrooms": 6}, {"labs": 3}, {"partial": True}],
    ids=lambda other: next(iter(other)),
)
@pytest.mark.parametrize("state", ["held", "confirmed", "denied"])
def test_a10_same_id_with_different_fields_is_a_conflict(driver: Driver, fields: dict[str, object], state: str) -> None:
    first = request("t1", 999, 2) if state == "denied" else request("t1", 7, 2)
    driver.do(first)
    if state == "confirmed":
        driver.accept("t1")
    batch_count = len(driver.batches)
    result = driver.do(first._replace(**fields))  # type: ignore[arg-type]
    assert (result.status, result.code) == ("INVALID", "CONFLICT")
    assert len(driver.batches) == batch_count


def test_a10_retry_may_use_different_program_and_faculty_names(driver: Driver) -> None:
    proposal = driver.reserve("t1", 7, 2)
    assert driver.reserve("t1", 7, 2, program="Systems", faculty="Engineering") == proposal


def test_a10_transaction_ids_are_scoped_by_faculty(driver: Driver) -> None:
    first = driver.reserve("t1", 7, 2, faculty_id=1)
    second = driver.reserve("t1", 7, 2, faculty_id=2)
    assert set(first.classrooms).isdisjoint(second.classrooms)
    assert driver.accept("t1", 2).classrooms == second.classrooms
    assert driver.reject("t1", 1).code == "REJECTED"


def test_a10_answer_without_a_faculty_matches_only_an_unambiguous_id(driver: Driver) -> None:
    proposal = driver.reserve("t1", 7, 2, faculty_id=3)
    assert driver.accept("t1", None).classrooms == proposal.classrooms
    assert driver.accept("t1", None).classrooms == proposal.classrooms, "a repetition gets the first result"
    driver.reserve("t2", 1, 0, faculty_id=3)
    driver.reserve("t2", 1, 0, faculty_id=4)
    result = driver.accept("t2", None)
    assert (result.status, result.code) == ("INVALID", "AMBIGUOUS")
    driver.accept("t2", 3)
    driver.accept("t2", 4)
    assert driver.accept("t2", None).code == "AMBIGUOUS", "several faculties used the id"


def test_a10_empty_term_name_is_rejected(driver: Driver) -> None:
    assert driver.reserve("t1", 1, 0, term="").code == "BAD_FIELD"
    assert not driver.events("TermOpened")


def test_a10_answer_to_an_unknown_transaction_is_refused(driver: Driver) -> None:
    assert driver.accept("never seen").code == "UNKNOWN_TRANSACTION"
    assert driver.accept("never seen", -1).code == "UNKNOWN_TRANSACTION"


def test_a10_closed_term_drops_its_transactions_and_refuses_new_ones(driver: Driver) -> None:
    driver.allocate("t1", 7, 2)
    driver.reserve("t2", 7, 2)
    driver.reserve("other", 7, 2, term="2026-1")
    assert driver.do(CloseTerm("2025-2", "operator:registrar", drops_meetings=True)).status == "ACCEPTED"
    assert driver.do(CloseTerm("2025-2", "operator:registrar", drops_meetings=True)).status == "ACCEPTED"
    assert len(driver.events("TermClosed")) == 1
    assert driver.accept("t1").code == "UNKNOWN_TRANSACTION"
    assert driver.accept("t2").code == "UNKNOWN_TRANSACTION"
    assert driver.reserve("t3", 1, 0).code == "TERM_CLOSED"
    assert driver.accept("other").status == "ACCEPTED"
    assert driver.machine.next_deadline() is None
    assert len(driver.machine.inventory.sessions) == 1


def test_a10_term_close_reports_what_it_ended_and_is_idempotent(driver: Driver) -> None:
    driver.allocate("t1", 7, 2)
    driver.allocate("t2", 1, 60)  # two labs too many: classrooms lent as labs
    driver.allocate("released", 5, 0)
    driver.do(Release("released", 1, "faculty:1", ""))
    driver.reserve("held", 3, 0)
    closed = driver.decide(CloseTerm("2025-2", "operator:ana", drops_meetings=True))
    assert isinstance(closed, Accepted)
    assert closed.answer == TermResult("2025-2", "ACCEPTED", None, None, 7 + 1 + 2, 60, 1)
    seq = driver.batches[-1].last_seq
    driver.reserve("other", 1, 0, term="2026-1")
    assert driver.decide(CloseTerm("2025-2", "operator:eva", drops_meetings=True)) == ReadResult(closed.answer, seq)


def test_a10_closing_an_unknown_term_is_refused(driver: Driver) -> None:
    assert driver.do(CloseTerm("2025-2", "operator:registrar", drops_meetings=True)).code == "UNKNOWN_TERM"


@pytest.mark.parametrize(
    ("limits", "second_fields", "code"),
    [
        ({"open_terms_max": 1}, {"term": "2026-1"}, "LIMIT_REACHED"),
        ({"terms_ever_max": 1}, {"term": "2026-1"}, "LIMIT_REACHED"),
        ({"transactions_per_term_max": 1}, {}, "LIMIT_REACHED"),
        ({"transactions_max": 1}, {"term": "2026-1"}, "LIMIT_REACHED"),
        ({"holds_max": 1}, {}, "BUSY"),
        ({"faculties_max": 1}, {"faculty_id": 2}, "LIMIT_REACHED"),
        ({"programs_max": 1}, {"program_id": 2, "program": "Civil"}, "LIMIT_REACHED"),
    ],
    ids=lambda value: value if isinstance(value, str) else next(iter(value), "again"),
)
def test_a10_request_over_a_quota_is_refused_and_writes_nothing(
    limits: dict[str, int], second_fields: dict[str, object], code: str
) -> None:
    driver = small_driver(9, 9, **limits)
    proposal = driver.reserve("t1", 1, 1)
    batch_count = len(driver.batches)
    decision = driver.decide(request("t2", 1, 1, **second_fields))
    assert isinstance(decision, Refused)
    assert (decision.answer.status, decision.answer.code) == ("UNAVAILABLE", code)
    assert len(driver.batches) == batch_count
    assert driver.reserve("t1", 1, 1) == proposal
    assert driver.accept("t1").status == "ACCEPTED"


def test_a10_a_transaction_counts_once_whether_held_or_finished() -> None:
    driver = small_driver(9, 9, transactions_per_term_max=7)
    driver.allocate("t1", 1, 0)
    driver.reserve("t2", 1, 0)
    driver.reject("t2")
    assert isinstance(driver.reserve("t3", 1, 0), Proposal)
    assert driver.reserve("t4", 1, 0).code == "LIMIT_REACHED", "one program gets a third of the quota"


def test_a10_ended_holds_are_removed_from_the_deadline_heap(driver: Driver) -> None:
    driver.reserve("a hold that stays", 1, 0)
    for number in range(1_000):
        driver.reserve(f"t{number}", 1, 0)
        driver.reject(f"t{number}")
    assert len(driver.machine.inventory.holds._deadline_heap) < 100


def test_a11_every_event_records_the_actor_and_request_id(driver: Driver) -> None:
    transaction_id = str(uuid.UUID(int=77))
    driver.allocate(transaction_id, 7, 2, faculty_id=9)
    _level_raised, *entries = driver.events()
    assert [entry.type for entry in entries] == [
        "FacultyRegistered",
        "ProgramRegistered",
        "CatalogAdopted",
        "TermOpened",
        "Reserved",
        "Confirmed",
    ]
    assert {entry.actor for entry in entries} == {"faculty:9"}
    assert {entry.request_id for entry in entries} == {uuid.UUID(int=77).bytes}


def test_a11_events_average_at_most_80_bytes(driver: Driver) -> None:
    driver.allocate("warm-up", 1, 0)
    batch_count = len(driver.batches)
    for number in range(30):
        driver.allocate(str(uuid.UUID(int=number)), 7, 2)
    size = sum(len(batch.data) for batch in driver.batches[batch_count:])
    header = len(driver.batches[-1].data) - len(driver.batches[-1].data.split(b"rooms", 1)[1])
    assert (size - 60 * header) / 60 <= 80


def test_a12_a_confirmed_allocation_can_be_released(driver: Driver) -> None:
    result = driver.allocate("t1", 7, 2)
    released = driver.decide(Release("t1", 1, "faculty:1", ""))
    assert isinstance(released, Accepted)
    assert (released.answer.status, released.answer.code) == ("CANCELED", "RELEASED")
    assert free_counts(driver) == (380, 60)
    assert driver.decide(Release("t1", 1, "faculty:1", "")) == ReadResult(released.answer, driver.batches[-1].last_seq)
    assert driver.reserve("t1", 7, 2) == result
    assert len(driver.events("Released")) == 1


def test_a12_release_by_the_registrar_requires_a_reason(driver: Driver) -> None:
    driver.allocate("t1", 7, 2)
    for reason in ("", " ", " padded", "two\nlines", "\x1b[31mred", "\u202eturned round", "x" * 201):
        refusal = driver.do(Release("t1", 1, "operator:registrar", reason))
        assert refusal.code == "BAD_FIELD" and "reason" in refusal.reason
    assert driver.do(Release("t1", 1, "operator:registrar", "water damage")).code == "RELEASED"
    [released] = driver.events("Released")
    assert released.actor == "operator:registrar"
    assert record_of(released) == Released(1, "water damage", is_reversible=True)
    assert driver.do(Release("t1", 1, "operator:registrar", " ")).code == "RELEASED", "a retry ignores the reason"


def test_a12_only_a_confirmed_allocation_of_that_faculty_can_be_released(driver: Driver) -> None:
    driver.reserve("held", 1, 0)
    driver.allocate("other", 1, 0, faculty_id=2)
    for transaction_id in ("held", "other", "never seen"):
        assert driver.do(Release(transaction_id, 1, "faculty:1", "")).code == "UNKNOWN_TRANSACTION"
    assert free_counts(driver) == (378, 60)


def test_a13_shortage_raises_one_alert_until_rooms_become_free() -> None:
    driver = small_driver(3, 1)
    driver.allocate("t1", 1, 1)
    driver.reserve("t2", 0, 1)
    driver.accept("t2")
    for number in range(3):
        driver.reserve(f"denied {number}", 9, 0)
    codes = [entry.body for entry in driver.events("AlertRaised")]
    assert codes == [("LABS_EXHAUSTED", "2025-2"), ("NOT_ENOUGH_ROOMS", "2025-2")]
    driver.do(Release("t1", 1, "faculty:1", ""))
    driver.reserve("denied again", 9, 0)
    assert [entry.body[0] for entry in driver.events("AlertRaised")][2:] == ["NOT_ENOUGH_ROOMS"]


def test_a13_partial_proposal_raises_a_shortage_alert() -> None:
    driver = small_driver(2, 5)
    driver.reserve("t1", 3, 1, partial=True)
    assert [entry.body[0] for entry in driver.events("AlertRaised")] == ["NOT_ENOUGH_ROOMS"]


def test_a13_server_raises_an_overload_alert_once(driver: Driver) -> None:
    driver.reserve("t1", 1, 0)
    assert isinstance(driver.decide(RaiseAlert("OVERLOAD", "2025-2")), Accepted)
    assert isinstance(driver.decide(RaiseAlert("OVERLOAD", "2025-2")), ReadResult)
    assert isinstance(driver.decide(RaiseAlert("OVERLOAD", None)), Accepted)
    assert [entry.actor for entry in driver.events("AlertRaised")] == ["es", "es"]


def test_a14_state_machine_raises_if_a_room_is_granted_twice(driver: Driver) -> None:
    driver.reserve("t1", 7, 2)
    [reserved] = driver.events("Reserved")
    with pytest.raises(AssertionError, match="not conserved"):
        driver.machine.evolve(_event(reserved._replace(request_id="t2")), 99, 0)


def test_a14_state_machine_raises_if_a_lab_is_granted_as_a_classroom(driver: Driver) -> None:
    driver.reserve("t1", 7, 2)
    [reserved] = driver.events("Reserved")
    invalid_body = (*reserved.body[:8], (50, 82), (), ())
    assert driver.machine.settings.catalog.rooms[82].kind == "lab"
    with pytest.raises(AssertionError, match="not conserved"):
        driver.machine.evolve(_event(reserved._replace(request_id="t2", body=invalid_body)), 99, 0)


def test_a14_state_machine_raises_if_an_event_lists_a_room_twice(driver: Driver) -> None:
    driver.reserve("t1", 7, 2)
    [reserved] = driver.events("Reserved")
    invalid_body = (*reserved.body[:8], (100, 100), (), ())
    with pytest.raises(AssertionError, match="not conserved"):
        driver.machine.evolve(_event(reserved._replace(request_id="t2", body=invalid_body)), 99, 0)


def test_a14_rooms_that_are_held_cannot_be_released(driver: Driver) -> None:
    driver.reserve("t1", 1, 0)
    term = driver.machine.inventory.terms["2025-2"]
    with pytest.raises(AssertionError, match="not conserved"):
        term.release(RoomSet(1, 1, 0, 0))


def test_a14_state_machine_raises_if_a_room_is_in_two_states_despite_matching_counts(driver: Driver) -> None:
    driver.reserve("t1", 1, 0)
    term = driver.machine.inventory.terms["2025-2"]
    term.free ^= 0b100001
    with pytest.raises(AssertionError, match="not conserved"):
        driver.reserve("t2", 0, 1)


def test_a14_rooms_that_are_confirmed_cannot_be_held(driver: Driver) -> None:
    driver.allocate("t1", 1, 0)
    term = driver.machine.inventory.terms["2025-2"]
    with pytest.raises(AssertionError, match="not conserved"):
        term.hold(RoomSet(1, 1, 0, 0))


def test_a16_state_machine_raises_on_a_second_confirmation_of_a_transaction(driver: Driver) -> None:
    driver.allocate("t1", 7, 2)
    [confirmed] = driver.events("Confirmed")
    with pytest.raises((AssertionError, KeyError)):
        driver.machine.evolve(_event(confirmed), 99, 0)


@pytest.mark.parametrize(
    ("fields", "field"),
    [
        ({"classrooms": -1}, "salones"),
        ({"classrooms": 1001}, "salones"),
        ({"classrooms": 0, "labs": 0}, "salones"),
        ({"labs": -1}, "laboratorios"),
        ({"labs": 1001}, "laboratorios"),
        ({"faculty_id": -1}, "faculty_id"),
        ({"program_id": 1 << 31}, "program_id"),
        ({"transaction_id": ""}, "transaction_id"),
        ({"transaction_id": "x" * 201}, "transaction_id"),
        ({"transaction_id": "\ud800"}, "transaction_id"),
        ({"term": "\udfff"}, "semester"),
        ({"faculty": "x" * 201}, "facultad"),
        ({"program": "\ud912"}, "programa"),
    ],
)
def test_a20_out_of_range_field_is_rejected_by_name_without_an_event(
    driver: Driver, fields: dict[str, object], field: str
) -> None:
    result = driver.do(request("t1", 7, 2)._replace(**fields))  # type: ignore[arg-type]
    assert isinstance(result, Result)
    assert (result.status, result.code) == ("INVALID", "BAD_FIELD")
    assert result.reason is not None
    assert field in result.reason
    assert [entry.type for entry in driver.events()] == ["FormatLevelRaised"]


def test_a21_faculties_and_programs_are_registered_once(driver: Driver) -> None:
    driver.reserve("t1", 1, 0, faculty_id=1, program_id=1, program="Sistemas")
    driver.reserve("t2", 1, 0, faculty_id=1, program_id=1, program="Sistemas")
    driver.reserve("t3", 1, 0, faculty_id=1, program_id=2, program="Civil")
    driver.reserve("t4", 1, 0, faculty_id=2, faculty="Ciencias", program_id=1, program="Física")
    assert [entry.body for entry in driver.events("FacultyRegistered")] == [(1, "Ingeniería"), (2, "Ciencias")]
    assert [entry.body for entry in driver.events("ProgramRegistered")] == [
        (1, 1, "Sistemas"),
        (1, 2, "Civil"),
        (2, 1, "Física"),
    ]


def test_a21_changed_program_name_is_logged_before_the_decision() -> None:
    driver = Driver(RoomsMachine(default_catalog(), bounds=Quotas(programs_max=3)))
    names = ["Sistemas", "Física", "Física", "Química", "Sistemas", "Sistemas", "Física", "Sistemas "]
    for number, name in enumerate(names):
        driver.reserve(f"t{number}", 900 if name == "Química" else 1, 0, program=name)
    driver.reserve("t1", 1, 0, program="repeated")
    logged_names = [
        entry.body[2] if entry.type == "ProgramRegistered" else entry.type
        for entry in driver.events("ProgramRegistered", "Reserved", "Denied")
    ]
    assert logged_names == [
        "Sistemas",
        "Reserved",
        "Física",
        "Reserved",
        "Reserved",
        "Química",
        "Denied",
        "Sistemas",
        "Reserved",
        "Reserved",
        "Física",
        "Reserved",
        "Sistemas",
        "Reserved",
    ], "an invalid name is not logged, and the registered name is used"
    assert driver.machine.inventory.programs == {(1, 1): "Sistemas"}
    assert isinstance(driver.reserve("next", 1, 0, program_id=2, program="Civil"), Proposal), "renames use no quota"
    assert check_rooms(driver.batches) == []


def test_a_thousand_terms_may_be_open_at_once(driver: Driver) -> None:
    for number in range(1_000):
        assert isinstance(driver.reserve(f"t{number}", 1, 0, term=f"term {number}"), Proposal)


def test_a16_state_machine_raises_on_a_second_hold_for_a_transaction(driver: Driver) -> None:
    driver.reserve("t1", 1, 0)
    [reserved] = driver.events("Reserved")
    with pytest.raises(AssertionError, match="already has a hold"):
        driver.machine.evolve(_event(reserved._replace(body=(*reserved.body[:8], (9,), (), ()))), 99, 0)


def _event(entry: LogEntry) -> Event:
    return Event(*entry[2:])


REQUIREMENTS = Requirements(40, ("accesible",), ("B",))


def labeled_driver() -> Driver:
    return Driver(RoomsMachine(LABELLED))


def test_a07_allocated_rooms_meet_the_requirements() -> None:
    driver = labeled_driver()
    result = driver.allocate("t1", 1, 0, fit=REQUIREMENTS)
    assert (result.classrooms, result.fit) == (("A1",), REQUIREMENTS), "the smallest one with 40 seats and that label"
    assert driver.reserve("t1", 1, 0, fit=REQUIREMENTS) == result
    assert driver.reserve("t1", 1, 0).reason == (
        "this id was already used with different values for seats (puestos), needs (requiere), wishes (prefiere)"
    )
    denied = driver.reserve("t2", 2, 0, fit=REQUIREMENTS)
    assert (denied.status, denied.reason) == ("DENIED", "not enough rooms with 40 seats and accesible are free")
    assert driver.reserve("t2", 2, 0, fit=REQUIREMENTS) == denied
    assert driver.machine.inventory.terms["2025-2"].alerts == {"NOT_ENOUGH_ROOMS"}


def test_a07_requirements_that_no_room_meets_are_rejected_without_an_event() -> None:
    driver = labeled_driver()
    refusal = driver.reserve("t1", 1, 0, fit=Requirements(300))
    assert (refusal.status, refusal.code) == ("INVALID", "NO_SUCH_ROOM")
    assert [entry.type for entry in driver.events()] == ["FormatLevelRaised"]


def test_a07_allocating_a_joined_room_occupies_its_parts() -> None:
    driver = labeled_driver()
    assert driver.allocate("t1", 1, 0, fit=Requirements(70)).classrooms == ("A1+A2",)
    assert driver.machine.inventory.terms["2025-2"].classrooms() == OccupancyCounts(2, 0, 2, 0)
    assert driver.reserve("t2", 3, 0).status == "DENIED"
    driver.do(Release("t1", 1, "operator:ana", "roof"))
    assert driver.machine.inventory.terms["2025-2"].classrooms() == OccupancyCounts(4, 0, 0, 0)
