"""Each request's lifecycle and explanation agree with the log and with a replay."""

from random import Random
from typing import Any

import pytest
from hypothesis import given, settings

from projections.rooms.commands import Answer, CloseTerm, Proposal, Release
from projections.rooms.domain.requirements import Requirements
from projections.rooms.history.columns import CLOSED, CONFIRMED, DENIED, EXPIRED, HELD, REJECTED, RELEASED
from projections.rooms.history.store import RequestHistory
from projections.rooms.machine import RoomsMachine
from projections.rooms.queries.allocations import Allocation
from projections.rooms.queries.event_log import EventLogReader
from projections.rooms.queries.explanations import FEWER, MOBILE, NOT_ENOUGH, WHOLE, build_explanation
from projections.rooms.queries.requests import RequestLifecycle, RequestQuery
from tests.unit.rooms.driver import Driver, fold, request
from tests.unit.rooms.histories import CATALOG, HOLD_MS, STEPS, play
from tests.unit.rooms.read_models import allocation_history, history_of

ALL = 10_000


@pytest.mark.slow
@settings(max_examples=100, deadline=None)
@given(STEPS)
def test_request_lifecycles_agree_with_the_log(steps: list[Any]) -> None:
    driver = play(steps)
    requests = RequestQuery(history_of(driver))
    lifecycles = requests.search(limit=ALL)
    assert [lifecycle.number for lifecycle in lifecycles] == [
        batch.first_seq + entry.offset
        for batch in reversed(driver.batches)
        for entry in reversed(batch.entries)
        if entry.type in ("Reserved", "Denied")
    ]
    assert all(
        requests.lifecycle_of(lifecycle.number) == lifecycle
        and lifecycle in requests.find_by_id(lifecycle.transaction_id)
        for lifecycle in lifecycles
    )
    allocated = [
        lifecycle
        for lifecycle in lifecycles
        if lifecycle.result in (CONFIRMED, RELEASED) or (lifecycle.result == CLOSED and lifecycle.answered)
    ]
    assert sorted(map(_lifecycle_fields, allocated)) == sorted(
        map(_allocation_fields, allocation_history(driver).all())
    )
    holds = {hold.seq: hold for hold in driver.machine.inventory.holds.overdue_holds(1 << 60, ALL)}
    assert {lifecycle.number: lifecycle.deadline_us for lifecycle in lifecycles if lifecycle.result == HELD} == {
        seq: driver.machine.inventory.holds.deadline_us(hold) for seq, hold in holds.items()
    }


def _lifecycle_fields(lifecycle: RequestLifecycle) -> tuple[Any, ...]:
    assert lifecycle.answered is not None
    ended = (
        (lifecycle.ended.ts_us, lifecycle.ended.actor, lifecycle.ended.reason or "") if lifecycle.ended else (0, "", "")
    )
    return (
        lifecycle.term,
        lifecycle.faculty_id,
        lifecycle.faculty,
        lifecycle.program_id,
        lifecycle.program,
        lifecycle.asked_as or "",
        lifecycle.transaction_id,
        *map(list, (lifecycle.classrooms, lifecycle.labs, lifecycle.mobile)),
        *lifecycle.answered,
        lifecycle.result,
        *ended,
    )


def _allocation_fields(allocation: Allocation) -> tuple[Any, ...]:
    return (
        allocation.term,
        allocation.faculty_id,
        allocation.faculty,
        allocation.program_id,
        allocation.program,
        allocation.asked_as or "",
        allocation.transaction_id,
        allocation.classrooms,
        allocation.labs,
        allocation.mobile,
        allocation.seq,
        allocation.confirmed,
        allocation.state,
        allocation.ended or 0,
        allocation.ended_by or "",
        allocation.reason or "",
    )


@pytest.fixture
def driver() -> Driver:
    driver = Driver(RoomsMachine(CATALOG, hold_ms=HOLD_MS))
    driver.begin_epoch()
    return driver


def test_lifecycle_records_how_and_when_the_request_ended(driver: Driver) -> None:
    for name in ("yes", "no", "late", "back", "open"):
        driver.reserve(name, 1, 0)
        driver.now_us += 1_000
        if name in ("yes", "back"):
            driver.accept(name)
        elif name == "no":
            driver.reject(name)
    driver.do(Release("back", 1, "operator:ana", "the roof leaks"))
    driver.reserve("none", 100, 0)
    driver.now_us += HOLD_MS * 1_000
    driver.expire()
    driver.reserve("held", 1, 0)
    requests = RequestQuery(history_of(driver))
    by_id = {lifecycle.transaction_id: lifecycle for lifecycle in requests.search()}
    assert {name: lifecycle.result for name, lifecycle in by_id.items()} == {
        "yes": CONFIRMED,
        "no": REJECTED,
        "late": EXPIRED,
        "back": RELEASED,
        "open": EXPIRED,
        "none": DENIED,
        "held": HELD,
    }
    assert by_id["back"].ended is not None and by_id["back"].ended.reason == "the roof leaks"
    assert (by_id["none"].answered, by_id["none"].deadline_us, by_id["none"].classrooms) == (None, None, ())
    assert by_id["late"].answered is not None and by_id["late"].answered.ts_us == driver.now_us
    driver.do(CloseTerm("2025-2", "operator:eva", drops_meetings=True))
    closed = {
        lifecycle.transaction_id: lifecycle for lifecycle in RequestQuery(history_of(driver)).search(results=[CLOSED])
    }
    assert {
        name: (lifecycle.answered is not None, lifecycle.ended and lifecycle.ended.actor)
        for name, lifecycle in closed.items()
    } == {
        "yes": (True, "operator:eva"),
        "held": (False, "operator:eva"),
    }


def test_requests_are_found_by_faculty_program_term_and_result(driver: Driver) -> None:
    driver.allocate("a", 1, 0, program="Ingeniería de Sistemas")
    driver.allocate("b", 1, 0, program="Sistemas y Computación")
    driver.reserve("c", 1, 0, faculty_id=2, faculty="Artes", program="Música", term="2026-1")
    requests = RequestQuery(history_of(driver))

    def matching_ids(**filters: Any) -> str:
        return "".join(lifecycle.transaction_id for lifecycle in requests.search(**filters))

    assert matching_ids() == "cba"
    assert matching_ids(program="INGENIERIA") == "ba"  # the registered name, and the one that it came with
    assert matching_ids(program="computacion") == "b"
    assert matching_ids(faculty_ids=[2]) == matching_ids(term="2026-1") == matching_ids(results=[HELD]) == "c"
    assert (
        matching_ids(faculty_ids=[2], term="2025-2") == matching_ids(faculty_ids=[]) == matching_ids(program="x") == ""
    )
    newest = requests.search(limit=1)[0]
    assert matching_ids(before=newest.number) == "ba"
    assert requests.lifecycle_of(newest.number + 1) is None
    driver.allocate("d", 1, 0, program="ESAC 157", fit=Requirements(group="Tennis A"))
    driver.allocate("e", 1, 0, program="ESAC 157", fit=Requirements(group="Tennis B"))
    requests = RequestQuery(history_of(driver))
    assert matching_ids(program="tennis a") == matching_ids(program="esac 157 tennis A") == "d"
    assert matching_ids(program="esac") == "ed"


@pytest.mark.slow
def test_explanations_of_1000_random_requests_agree_with_a_replay() -> None:
    """Decide each request again on the state just before it, and compare the result with the explanation."""
    driver, random = Driver(RoomsMachine(CATALOG, hold_ms=HOLD_MS)), Random(16)
    driver.begin_epoch()
    for number in range(1_000):
        name = f"t{number}"
        answer = driver.reserve(
            name,
            random.randint(0, 6),
            random.randint(1, 4),
            partial=random.random() < 0.3,
            term=f"term-{number // 10}",
            program_id=random.randint(1, 5),
        )
        if isinstance(answer, Proposal) and random.random() < 0.8:
            driver.do(Answer(name, 1, accept=random.random() < 0.8))
            if random.random() < 0.4:
                driver.do(Release(name, 1, "faculty:1", ""))
        driver.now_us += random.choice([1_000, HOLD_MS * 1_000])
        if number % 10 == 9:
            driver.do(CloseTerm(f"term-{number // 10}", "operator:ana", drops_meetings=True))
    history = history_of(driver)
    requests, codes = RequestQuery(history), set()
    state = driver.machine.fresh()
    for batch in driver.batches:
        for entry in batch.entries:
            if entry.type in ("Reserved", "Denied"):
                lifecycle = requests.lifecycle_of(batch.first_seq + entry.offset)
                assert lifecycle is not None
                codes.add(_check_reason(state, history, lifecycle, batch.ts_us))
            fold(state, batch._replace(first_seq=batch.first_seq + entry.offset, entries=(entry._replace(offset=0),)))
    assert codes == {WHOLE, MOBILE, FEWER, NOT_ENOUGH}
    assert len(requests.search(limit=ALL)) == 1_000


def _check_reason(state: RoomsMachine, history: RequestHistory, lifecycle: RequestLifecycle, now_us: int) -> str:
    """Check a request's explanation against the `state` before its decision, and return the reason code."""
    reason, term = build_explanation(history, lifecycle.number), state.inventory.terms[lifecycle.term]
    command = request(
        lifecycle.transaction_id,
        lifecycle.asked_classrooms,
        lifecycle.asked_labs,
        program_id=lifecycle.program_id,
        term=lifecycle.term,
        partial=lifecycle.partial,
    )
    answer = state.decide(command, now_us).answer
    granted_rooms = answer[1:4] if isinstance(answer, Proposal) else ((), (), ())
    assert (lifecycle.classrooms, lifecycle.labs, lifecycle.mobile) == granted_rooms
    assert (reason.classrooms, reason.labs, reason.mobile) == tuple(map(len, granted_rooms))
    free_classrooms, free_labs = term.classrooms().free, term.labs().free
    assert (reason.free_classrooms, reason.free_labs) == (free_classrooms, free_labs)
    shortfall = lifecycle.asked_classrooms + max(0, lifecycle.asked_labs - free_labs) - free_classrooms
    assert reason.missing == max(0, shortfall)
    buildings = {room.building for room in CATALOG.rooms for rooms in granted_rooms if room.id in rooms}
    assert reason.building == (buildings.pop() if len(buildings) == 1 else None)
    assert (reason.code == NOT_ENOUGH) == (lifecycle.result == DENIED)
    return reason.code


def test_explanation_lists_competing_requests_from_the_previous_minute(driver: Driver) -> None:
    driver.reserve("elsewhere", 1, 0, term="2026-1")
    driver.allocate("long ago", 1, 0)
    driver.now_us += 61_000_000
    driver.allocate("just before", 1, 0)
    driver.reserve("waits", 1, 0)
    driver.reserve("asked", 1, 0)
    driver.reserve("later", 1, 0)
    requests = RequestQuery(history := history_of(driver))
    [subject] = requests.find_by_id("asked")
    competitors = [requests.lifecycle_of(number) for number in build_explanation(history, subject.number).others]
    assert [lifecycle and lifecycle.transaction_id for lifecycle in competitors] == ["waits", "just before"]
    with pytest.raises(KeyError):
        build_explanation(history, 1)


def test_event_log_lists_and_filters_events(driver: Driver) -> None:
    driver.allocate("t1", 1, 0)
    driver.reserve("t2", 1, 0, faculty_id=2, faculty="Artes")
    driver.now_us += HOLD_MS * 1_000
    driver.expire()
    driver.do(Release("t1", 1, "operator:ana", "the roof leaks"))
    history = history_of(driver)
    log = EventLogReader(history)
    entries = [(batch, entry) for batch in driver.batches for entry in batch.entries]
    events = log.events(limit=ALL)
    assert [(event.seq, event.ts_us, event.epoch, event.type, event.actor) for event in reversed(events)] == [
        (seq, batch.ts_us, batch.epoch, entry.type, entry.actor) for seq, (batch, entry) in enumerate(entries, 1)
    ]
    [second] = RequestQuery(history).find_by_id("t2")
    assert {event.request for event in log.events(faculty_ids=[2])} == {second.number}
    assert [event.type for event in log.events(faculty_ids=[2])] == ["Expired", "Reserved"]
    assert [event.body for event in log.events(types=["TermOpened"])] == [{"term": "2025-2"}]
    assert [event.seq for event in log.events(before=3)] == [2, 1]
    assert log.event(0) is log.event(len(entries) + 1) is None
