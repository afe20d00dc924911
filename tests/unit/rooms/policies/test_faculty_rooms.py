"""Rooms that are kept for a faculty: its programs get them, others do not, unless an operator moves them there."""

from __future__ import annotations

import pytest

from projections.rooms import events
from projections.rooms.audit.checker import check_rooms
from projections.rooms.commands import Change, Correct, OpenTerm, Proposal, Result, TermChangeResult
from projections.rooms.domain.catalog import Catalog, OwningFaculty, Room
from projections.rooms.domain.meeting_times import hours_of
from projections.rooms.domain.requirements import Requirements
from projections.rooms.events import event_of
from projections.rooms.history.store import RequestHistory
from projections.rooms.machine import NAME, RoomsMachine
from projections.rooms.queries.explanations import reason_of
from tests.unit.rooms.driver import Driver, replays
from tests.unit.rooms.histories import LABELLED

TERM = "2025-2"
ANA = "operator:ana"
ARTS, LAW = OwningFaculty(1, "Artes"), OwningFaculty(2, "Derecho")
KEPT = {"A2": (ARTS,), "B1": (ARTS, LAW), "B2": (ARTS,), "A1+A2": (ARTS,)}
ROOMS = tuple(room._replace(kept_for=KEPT.get(room.id, ())) for room in LABELLED.rooms)


@pytest.fixture
def driver() -> Driver:
    """A1 and A3 are for all, A2 and the lab for Artes, B1 for Artes and Derecho."""
    driver = Driver(RoomsMachine(LABELLED))
    driver.begin_epoch()
    assert driver.do(OpenTerm("o1", TERM, ROOMS, ANA)) == TermChangeResult("o1", TERM)
    return driver


def given(driver: Driver, faculty_id: int, classrooms: int, labs: int, fit: Requirements | None = None) -> str:
    """The rooms that a faculty is offered, or why it gets none."""
    number = f"t{len(driver.batches)}"
    answer = driver.reserve(number, classrooms, labs, faculty_id=faculty_id, partial=False, fit=fit)
    if isinstance(answer, Result):
        return str(answer.reason)
    assert isinstance(answer, Proposal)
    driver.reject(number, faculty_id)
    return " ".join((*answer.classrooms, *answer.labs, *(f"({room})" for room in answer.mobile)))


@pytest.mark.parametrize("fit", [None, Requirements(group="01"), Requirements(hours=hours_of(["MO 08:00-09:50"]))])
def test_a_room_is_only_given_to_the_faculties_that_it_is_kept_for(driver: Driver, fit: Requirements | None) -> None:
    assert given(driver, 1, 4, 1, fit) == "A1 A2 A3 B1 B2"
    assert given(driver, 2, 3, 0, fit) == "A1 A3 B1"
    assert given(driver, 3, 1, 1, fit) == "A1 (A3)", "a classroom serves as a lab"
    assert given(driver, 2, 4, 0, fit).startswith("not enough rooms are free")
    assert check_rooms(driver.batches) == []


def test_a_joined_room_is_kept_as_its_parts_are(driver: Driver) -> None:
    assert given(driver, 1, 1, 0, Requirements(70)) == "A1+A2"
    assert (
        given(driver, 2, 1, 0, Requirements(70))
        == "not enough rooms with 70 seats are free, besides those kept for Artes"
    )


def test_a_denial_names_for_whom_rooms_are_kept_that_would_do(driver: Driver) -> None:
    assert given(driver, 3, 3, 0) == "not enough rooms are free, besides those kept for Artes, Derecho"
    assert (
        given(driver, 3, 2, 0, Requirements(60))
        == "not enough rooms with 60 seats are free, besides those kept for Artes"
    )
    assert given(driver, 1, 5, 0) == "not enough rooms are free", "the lab is no classroom"
    denied = driver.reserve("again", 3, 0, faculty_id=3)
    assert driver.reserve("again", 3, 0, faculty_id=3) == driver.accept("again", 3) == denied


def test_why_it_was_denied_counts_the_rooms_that_are_kept(driver: Driver) -> None:
    given(driver, 2, 3, 1)
    past = RequestHistory.of(driver.batches)
    reason = reason_of(past, next(past.decided[row] for row in range(len(past.decided))))
    assert (reason.free_classrooms, reason.free_labs, reason.missing) == (3, 0, 1)
    assert (reason.kept, reason.kept_for) == (2, ("Artes",))


def test_an_operator_may_give_it_to_any_program_but_has_to_name_it(driver: Driver) -> None:
    driver.allocate("t1", 2, 0, faculty_id=3, program="Medicina")
    closing = Correct("c1", TERM, ANA, "flood", ("A1",), (), (Change(3, "t1", "A1", None),))
    refused = driver.do(closing)
    assert refused.reason == "no other room with 40 seats is free for Medicina instead of A1"
    driver.do(closing._replace(changes=(Change(3, "t1", "A1", "B1"),)))
    assert driver.accept("t1", 3).now == ("A3", "B1")
    assert check_rooms(driver.batches) == []


def test_who_has_a_room_keeps_it_when_a_new_list_keeps_it_for_others(driver: Driver) -> None:
    driver.allocate("t1", 2, 0, faculty_id=3)
    kept = tuple(room._replace(kept_for=(LAW,)) for room in ROOMS)
    assert driver.do(OpenTerm("o2", TERM, kept, ANA)) == TermChangeResult("o2", TERM)
    assert driver.accept("t1", 3).classrooms == ("A1", "A3")
    assert given(driver, 1, 1, 0) == "not enough rooms are free, besides those kept for Derecho"
    *_, last = replays(driver.machine, driver.batches)
    assert last.to_plain() == driver.machine.to_plain()


def test_the_checker_finds_a_room_that_others_were_given(driver: Driver) -> None:
    given(driver, 3, 1, 0)
    place = ROOMS.index(next(room for room in ROOMS if room.id == "A2"))
    reserved = events.Reserved(3, 1, 1, 1, 0, False, 1, 5_000, (place,), (), ())
    driver.commit(NAME, event_of(reserved, "faculty:3", "wrong"))
    assert [broken.sentence for broken in check_rooms(driver.batches)] == [
        "room A2 of transaction wrong of faculty 3 is kept for other faculties"
    ]


def test_only_a_list_that_keeps_rooms_needs_the_newest_event() -> None:
    kept, common = Catalog.listed(ROOMS), Catalog.listed(LABELLED.rooms)
    adopted = [event_of(events.CatalogAdopted(one.catalog_id, *one.rows), ANA, "o1") for one in (kept, common)]
    assert [(event.version, len(event.body)) for event in adopted] == [(3, 5), (2, 4)]
    again = Catalog.from_rows(kept.rows)
    assert (again.rooms, again.catalog_id, again.kept_for) == (ROOMS, kept.catalog_id, kept.kept_for)
    assert Catalog.listed([Room("A", "lab", "B", 1, kept_for=(LAW,))]).open_to(1) & 1 == 0
