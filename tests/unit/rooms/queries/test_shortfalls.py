"""The explanation of a denied request: the table of unavailable rooms and the suggested remedies."""

import pytest

from projections.rooms.commands import Change, CloseTerm, Correct, Release, TermChangeResult
from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.machine import RoomsMachine
from projections.rooms.queries.explanations import build_explanation
from projections.rooms.queries.shortfalls import Remedy, RemedyKind, shortfall_of
from tests.unit.rooms.driver import Driver
from tests.unit.rooms.read_models import history_of

TERM, ANA = "2025-2", "operator:ana"
ROOMS = [("A1", 40, ("pc",)), ("A2", 50, ("pc",)), ("A3", 60, ()), ("A4", 30, ("pc",))]
REQUIREMENTS = Requirements(40, ("pc",), hours=parse_meeting_times(["MO 09:00-11:00"]), group="07")
DENIED = 4


def denied_section():
    driver = Driver(RoomsMachine(Catalog.in_given_order(Room(name, "classroom", "A", *rest) for name, *rest in ROOMS)))
    driver.begin_epoch()
    for number, (name, seats, when) in enumerate(
        (
            ("Art", 40, "MO 08:00-10:00"),
            ("Law", 40, "MO 10:00-12:00"),
            ("Math", 50, "MO 09:00-11:00"),
            ("Music", 40, "FR 09:00-11:00"),
        ),
        1,
    ):
        driver.allocate(
            name, 1, 0, program_id=number, program=name, fit=Requirements(seats, hours=parse_meeting_times([when]))
        )
    assert ask(driver, "denied", REQUIREMENTS).status == "DENIED"
    return driver


def ask(driver, transaction_id, requirements):
    return driver.reserve(transaction_id, 1, 0, program_id=9, program="Biology", fit=requirements)


def shortfall(driver):
    history = history_of(driver)
    number = history.decided[DENIED]
    return shortfall_of(history, number, build_explanation(history, number))


def test_blocked_rooms_are_sorted_by_conflicts_and_omit_unrelated_requests():
    result = shortfall(denied_section())
    assert [
        (blocked_room.rooms, blocked_room.seats, [by.program for by in blocked_room.by])
        for blocked_room in result.blocked
    ] == [
        (["A2"], [50], ["Math"]),
        (["A1"], [40], ["Art", "Law"]),
    ]
    assert not result.competitors


def test_applying_a_suggested_remedy_gets_the_suggested_room():
    remedies = shortfall(denied_section()).remedies
    assert [remedy.kind for remedy in remedies] == ["move_other", *["other_time"] * 3, "without_feature"]
    for remedy in remedies:
        driver = denied_section()
        if remedy.other:
            change = Change(1, remedy.other, remedy.rooms[0], remedy.to)
            assert isinstance(driver.do(Correct("move", TERM, ANA, "why", changes=(change,))), TermChangeResult)
        needs = tuple(need for need in REQUIREMENTS.needs if need != remedy.feature)
        requirements = REQUIREMENTS._replace(hours=remedy.hours or REQUIREMENTS.hours, needs=needs)
        assert list(ask(driver, "again", requirements).classrooms) == remedy.rooms


@pytest.mark.parametrize("is_closed", [False, True])
def test_remedies_reflect_the_current_state(is_closed):
    driver = denied_section()
    driver.do(Release("Math", 1, ANA, "canceled"))
    assert shortfall(driver).remedies == [Remedy(RemedyKind.ASK_AGAIN, ["A2"])]
    if is_closed:
        driver.do(CloseTerm(TERM, ANA, drops_meetings=True))
    else:
        ask(driver, "again", REQUIREMENTS)
    assert not shortfall(driver).remedies
    assert len(shortfall(driver).blocked) == 2
