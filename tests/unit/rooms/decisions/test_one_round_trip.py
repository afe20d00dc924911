"""Requests that accept their proposal in advance are reserved and confirmed in one decision."""

import random

import pytest

from es.machine import ReadResult
from projections.rooms.audit.checker import check_rooms
from projections.rooms.audit.client_observations import ObservedAllocation
from projections.rooms.commands import Answer, Proposal, Release
from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.machine import RoomsMachine
from tests.unit.rooms.driver import Driver, request

REQUIREMENTS = (
    None,
    None,
    Requirements(),
    Requirements(25),
    Requirements(hours=parse_meeting_times(["MO 08:00-09:50"]), group="02"),
)


def new_driver() -> Driver:
    rooms = [Room(f"C{n}", "classroom", "B1", 20 + n) for n in range(12)]
    return Driver(RoomsMachine(Catalog.of([*rooms, Room("L1", "lab", "B1", 30), Room("L2", "lab", "B1", 20)])))


@pytest.mark.parametrize("seed", range(5))
def test_one_round_trip_gives_the_same_results_and_events_as_the_full_exchange(seed):
    rng, one_trip_driver, two_trip_driver = random.Random(seed), new_driver(), new_driver()
    statuses = set()
    for number in range(60):
        reserve = request(
            f"t{number}", rng.randint(1, 4), rng.randint(0, 2), partial=rng.random() < 0.4, fit=rng.choice(REQUIREMENTS)
        )
        expected = two_trip_driver.do(reserve)
        if isinstance(expected, Proposal):
            expected = two_trip_driver.accept(reserve.transaction_id)
        assert one_trip_driver.do(reserve._replace(accept=True)) == expected
        statuses.add(expected.status)
        if expected.status == "ACCEPTED" and rng.random() < 0.6:
            for driver in (one_trip_driver, two_trip_driver):
                driver.do(Release(reserve.transaction_id, 1, "faculty:1", ""))
    assert {"ACCEPTED", "DENIED"} <= statuses and one_trip_driver.events("AlertRaised")
    assert [entry[1:] for entry in one_trip_driver.events()] == [entry[1:] for entry in two_trip_driver.events()]
    assert one_trip_driver.machine.to_plain() == two_trip_driver.machine.to_plain()
    assert check_rooms(one_trip_driver.batches) == []


def test_the_result_and_every_retry_refer_to_the_confirmed_event():
    driver = new_driver()
    reserve = request("t1", 1, 3, accept=True)
    decision = driver.decide(reserve)
    [_level_raised, batch], result = driver.batches, decision.answer
    assert [entry.type for entry in batch.entries][-3:] == ["Reserved", "AlertRaised", "Confirmed"]
    assert decision.events[decision.reports].type == "Confirmed"
    assert driver.machine.next_deadline() is None
    for retry in (reserve, reserve._replace(accept=False), Answer("t1", 1, accept=False)):
        assert driver.decide(retry) == ReadResult(result, batch.last_seq)
    receipt = ObservedAllocation("t1", 1, batch.last_seq, batch.hash.hex(), *result[4:7])
    assert check_rooms(driver.batches, [receipt]) == []
    assert driver.reserve("t1", 2, 3, accept=True).code == "CONFLICT"


def test_one_round_trip_retry_does_not_confirm_a_pending_proposal():
    driver = new_driver()
    proposal = driver.reserve("t1", 2, 0)
    assert driver.reserve("t1", 2, 0, accept=True) == proposal
    assert not driver.events("Confirmed")
    assert driver.accept("t1").classrooms == proposal.classrooms


def test_retry_with_a_different_accept_flag_is_not_a_conflict():
    reserve = request("t1", 2, 0)
    assert reserve.is_same_request(reserve._replace(accept=True))
