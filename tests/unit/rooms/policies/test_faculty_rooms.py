"""Rooms restricted to some faculties. Other faculties get them only through an operator's correction."""

import pytest

from projections.rooms import events
from projections.rooms.audit.checker import check_rooms
from projections.rooms.commands import Change, Correct, OpenTerm, Proposal, Result, TermChangeResult
from projections.rooms.domain.catalog import Catalog, OwningFaculty, Room
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.event_encoding import event_of
from projections.rooms.events import NAME
from projections.rooms.history.store import RequestHistory
from projections.rooms.machine import RoomsMachine
from projections.rooms.queries.explanations import build_explanation
from tests.unit.rooms.driver import Driver, replays
from tests.unit.rooms.histories import LABELLED

TERM = "2025-2"
ANA = "operator:ana"
ARTS, LAW = OwningFaculty(1, "Artes"), OwningFaculty(2, "Derecho")
OWNERS = {"A2": (ARTS,), "B1": (ARTS, LAW), "B2": (ARTS,), "A1+A2": (ARTS,)}
ROOMS = tuple(room._replace(kept_for=OWNERS.get(room.id, ())) for room in LABELLED.rooms)


@pytest.fixture
def driver() -> Driver:
    """Return a driver whose term has restricted rooms.

    A1 and A3 are open to all faculties, A2 and the lab only to Artes, and B1 to Artes and Derecho.
    """
    driver = Driver(RoomsMachine(LABELLED))
    driver.begin_epoch()
    assert driver.do(OpenTerm("o1", TERM, ROOMS, ANA)) == TermChangeResult("o1", TERM)
    return driver


def offered(
    driver: Driver, faculty_id: int, classrooms: int, labs: int, requirements: Requirements | None = None
) -> str:
    """Return the rooms offered to a faculty, or the reason for the denial."""
    transaction_id = f"t{len(driver.batches)}"
    answer = driver.reserve(transaction_id, classrooms, labs, faculty_id=faculty_id, partial=False, fit=requirements)
    if isinstance(answer, Result):
        return str(answer.reason)
    assert isinstance(answer, Proposal)
    driver.reject(transaction_id, faculty_id)
    return " ".join((*answer.classrooms, *answer.labs, *(f"({room})" for room in answer.mobile)))


@pytest.mark.parametrize(
    "requirements", [None, Requirements(group="01"), Requirements(hours=parse_meeting_times(["MO 08:00-09:50"]))]
)
def test_restricted_room_is_offered_only_to_its_faculties(driver: Driver, requirements: Requirements | None) -> None:
    assert offered(driver, 1, 4, 1, requirements) == "A1 A2 A3 B1 B2"
    assert offered(driver, 2, 3, 0, requirements) == "A1 A3 B1"
    assert offered(driver, 3, 1, 1, requirements) == "A1 (A3)", "a classroom serves as a lab"
    assert offered(driver, 2, 4, 0, requirements).startswith("not enough rooms are free")
    assert check_rooms(driver.batches) == []


def test_joined_room_is_restricted_like_its_parts(driver: Driver) -> None:
    assert offered(driver, 1, 1, 0, Requirements(70)) == "A1+A2"
    assert (
        offered(driver, 2, 1, 0, Requirements(70))
        == "not enough rooms with 70 seats are free, besides those kept for Artes"
    )


def test_denial_names_the_owners_of_suitable_restricted_rooms(driver: Driver) -> None:
    assert offered(driver, 3, 3, 0) == "not enough rooms are free, besides those kept for Artes, Derecho"
    assert (
        offered(driver, 3, 2, 0, Requirements(60))
        == "not enough rooms with 60 seats are free, besides those kept for Artes"
    )
    assert offered(driver, 1, 5, 0) == "not enough rooms are free", "the lab is no classroom"
    denied = driver.reserve("again", 3, 0, faculty_id=3)
    assert driver.reserve("again", 3, 0, faculty_id=3) == driver.accept("again", 3) == denied


def test_denial_explanation_counts_restricted_rooms(driver: Driver) -> None:
    offered(driver, 2, 3, 1)
    history = RequestHistory.of(driver.batches)
    reason = build_explanation(history, next(history.decided[row] for row in range(len(history.decided))))
    assert (reason.free_classrooms, reason.free_labs, reason.missing) == (3, 0, 1)
    assert (reason.kept, reason.kept_for) == (2, ("Artes",))


def test_operator_can_assign_a_restricted_room_only_by_naming_it(driver: Driver) -> None:
    driver.allocate("t1", 2, 0, faculty_id=3, program="Medicina")
    close_command = Correct("c1", TERM, ANA, "flood", ("A1",), (), (Change(3, "t1", "A1", None),))
    refusal = driver.do(close_command)
    assert refusal.reason == "no other room with 40 seats is free for Medicina instead of A1"
    driver.do(close_command._replace(changes=(Change(3, "t1", "A1", "B1"),)))
    assert driver.accept("t1", 3).now == ("A3", "B1")
    assert check_rooms(driver.batches) == []


def test_allocation_survives_a_new_list_that_restricts_its_room(driver: Driver) -> None:
    driver.allocate("t1", 2, 0, faculty_id=3)
    restricted_rooms = tuple(room._replace(kept_for=(LAW,)) for room in ROOMS)
    assert driver.do(OpenTerm("o2", TERM, restricted_rooms, ANA)) == TermChangeResult("o2", TERM)
    assert driver.accept("t1", 3).classrooms == ("A1", "A3")
    assert offered(driver, 1, 1, 0) == "not enough rooms are free, besides those kept for Derecho"
    *_, replayed_machine = replays(driver.machine, driver.batches)
    assert replayed_machine.to_plain() == driver.machine.to_plain()


def test_checker_reports_a_restricted_room_given_to_another_faculty(driver: Driver) -> None:
    offered(driver, 3, 1, 0)
    position = ROOMS.index(next(room for room in ROOMS if room.id == "A2"))
    reserved = events.Reserved(3, 1, 1, 1, 0, False, 1, 5_000, (position,), (), ())
    driver.commit(NAME, event_of(reserved, "faculty:3", "wrong"))
    assert [violation.sentence for violation in check_rooms(driver.batches)] == [
        "room A2 of transaction wrong of faculty 3 is kept for other faculties"
    ]


def test_only_a_list_with_restricted_rooms_needs_catalog_event_version_3() -> None:
    restricted_catalog, common_catalog = Catalog.in_given_order(ROOMS), Catalog.in_given_order(LABELLED.rooms)
    adopted = [
        event_of(events.CatalogAdopted(catalog.catalog_id, *catalog.rows), ANA, "o1")
        for catalog in (restricted_catalog, common_catalog)
    ]
    assert [(event.version, len(event.body)) for event in adopted] == [(3, 5), (2, 4)]
    decoded = Catalog.from_rows(restricted_catalog.rows)
    assert (decoded.rooms, decoded.catalog_id, decoded.kept_for) == (
        ROOMS,
        restricted_catalog.catalog_id,
        restricted_catalog.kept_for,
    )
    assert Catalog.in_given_order([Room("A", "lab", "B", 1, kept_for=(LAW,))]).rooms_open_to(1) & 1 == 0
