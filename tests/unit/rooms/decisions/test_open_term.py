"""Opening a term with a room list, and replacing the list later."""

from collections.abc import Sequence
from uuid import UUID

import pytest

from es.limits import DECISION_EVENTS_MAX
from es.machine import Accepted, ReadResult
from es.replication.log_invariants import BrokenRule
from projections.rooms.audit.checker import check_rooms
from projections.rooms.audit.client_observations import ObservedAllocation
from projections.rooms.commands import Change, CloseTerm, Correct, OpenTerm, Proposal, Release, Result, TermChangeResult
from projections.rooms.domain.catalog import Catalog, OwningFaculty, Room, default_catalog
from projections.rooms.domain.limits import Quotas
from projections.rooms.domain.name_matching import guess_renamed_rooms
from projections.rooms.domain.requirements import Requirements
from projections.rooms.event_encoding import fields_version
from projections.rooms.events import Released
from projections.rooms.history.store import RequestHistory
from projections.rooms.machine import RoomsMachine
from projections.rooms.queries.allocations import AllocationHistory
from projections.rooms.queries.requests import RequestQuery
from projections.rooms.queries.room_status import RoomAssignment, RoomStatusQuery
from projections.rooms.upcast import record_of
from tests.unit.rooms.driver import Driver, request
from tests.unit.rooms.histories import LABELLED

TERM = "2025-2"
ANA = "operator:ana"
OPEN = OpenTerm("o1", TERM, LABELLED.rooms, ANA)


@pytest.fixture
def driver() -> Driver:
    return Driver(RoomsMachine(default_catalog(), terms=frozenset({"2026-1"})))


def without(*rooms: str) -> tuple[Room, ...]:
    return tuple(room for room in LABELLED.rooms if room.id not in rooms)


def test_term_opens_with_its_list_even_if_it_is_not_configured(driver: Driver) -> None:
    assert driver.do(OPEN) == TermChangeResult("o1", TERM)
    assert driver.machine.inventory.terms[TERM].catalog.rooms == LABELLED.rooms
    proposal = driver.reserve("t1", 4, 1)
    assert isinstance(proposal, Proposal)
    assert (proposal.classrooms, proposal.labs) == (("A1", "A2", "A3", "B1"), ("B2",)), "and no joined room"


def test_retry_is_idempotent_and_another_list_under_the_same_id_conflicts(driver: Driver) -> None:
    driver.do(OPEN)
    batch_count = len(driver.batches)
    assert driver.decide(OPEN).seq == driver.batches[-1].last_seq  # type: ignore[union-attr]
    assert driver.do(OPEN._replace(transaction_id="o2")) == TermChangeResult("o2", TERM), "nothing had to change"
    assert driver.do(OPEN._replace(rooms=without("B1"))).code == "CONFLICT"
    assert len(driver.batches) == batch_count


def test_new_list_cannot_remove_an_allocated_room(driver: Driver) -> None:
    driver.do(OPEN)
    driver.allocate("t1", 1, 0, program="Medicina")
    refusal = driver.do(OpenTerm("o2", TERM, without("A1", "A1+A2"), ANA))
    assert isinstance(refusal, Result)
    assert (refusal.status, refusal.code) == ("INVALID", "NOT_FREE")
    assert refusal.reason == "room A1 must stay as it is in the list: it belongs to Medicina"
    driver.do(Release("t1", 1, ANA, "roof"))
    assert driver.do(OpenTerm("o2", TERM, without("A1", "A1+A2"), ANA)) == TermChangeResult("o2", TERM)
    assert driver.reserve("t2", 1, 0).classrooms == ("A2",)
    assert driver.do(OpenTerm("o3", TERM, LABELLED.rooms, ANA)) == TermChangeResult("o3", TERM), "and back again"


def classrooms(*rooms: str) -> tuple[Room, ...]:
    """Return classrooms from `BUILDING/ROOM` strings."""
    return tuple(Room(room.partition("/")[2], "classroom", room.partition("/")[0], 40) for room in rooms)


NORTH = classrooms("North/101", "North/102")


def current_rooms(driver: Driver, transaction_id: str) -> Sequence[str]:
    """Return a transaction's current rooms, after checking that all read models agree."""
    history = RequestHistory.of(driver.batches)
    assert check_rooms(driver.batches) == []
    [lifecycle] = RequestQuery(history).find_by_id(transaction_id)
    for room in lifecycle.rooms:
        assert RoomAssignment(TERM, lifecycle.number, mobile=False) in RoomStatusQuery(history).history(room)
    [allocation] = [record for record in AllocationHistory(history).all() if record.transaction_id == transaction_id]
    assert allocation.classrooms == list(lifecycle.rooms)
    return lifecycle.rooms


def test_allocation_survives_adding_or_removing_a_rooms_building_prefix(driver: Driver) -> None:
    """Room names get the prefix while two buildings have a room with the same number."""
    driver.do(OpenTerm("o1", TERM, NORTH, ANA))
    driver.allocate("t1", 1, 0)
    driver.reserve("t2", 1, 0)
    two_buildings = classrooms("North/North 101", "North/North 102", "South/South 101")
    assert driver.do(OpenTerm("o2", TERM, two_buildings, ANA)) == TermChangeResult("o2", TERM)
    driver.accept("t2")
    assert (current_rooms(driver, "t1"), current_rooms(driver, "t2")) == (("North 101",), ("North 102",))
    assert driver.allocate("t3", 1, 0).classrooms == ("South 101",)
    driver.do(Release("t3", 1, ANA, "moved"))
    assert driver.do(OpenTerm("o3", TERM, NORTH, ANA)) == TermChangeResult("o3", TERM)
    assert current_rooms(driver, "t1") == ("101",)


def test_allocated_room_is_renamed_only_with_an_explicit_rename(driver: Driver) -> None:
    driver.do(OpenTerm("o1", TERM, NORTH, ANA))
    driver.allocate("t1", 1, 0, program="Medicina")
    rename_command = OpenTerm("o2", TERM, classrooms("North/102", "North/101 Turing"), ANA)
    refusal = driver.do(rename_command)
    assert (refusal.code, refusal.reason) == (
        "NOT_FREE",
        "room 101 must stay as it is in the list: it belongs to Medicina. Is 101 Turing the room 101?",
    )
    assert driver.do(rename_command._replace(renamed=(("101", "101 Turing"),))) == TermChangeResult("o2", TERM)
    assert current_rooms(driver, "t1") == ("101 Turing",)
    retry = driver.decide(request("t1", 1, 0, program="Medicina"))
    assert isinstance(retry, ReadResult) and (retry.answer.classrooms, retry.answer.now) == (("101",), ("101 Turing",))
    assert [fields_version(entry.version) for entry in driver.events("TermRelisted")] == [2]


def test_receipt_is_valid_with_a_rooms_old_or_new_name(driver: Driver) -> None:
    driver.do(OpenTerm("o1", TERM, NORTH, ANA))
    driver.allocate("t1", 1, 0)
    confirmation = driver.batches[-1]
    driver.do(OpenTerm("o2", TERM, classrooms("North/102", "North/Turing"), ANA, (("101", "Turing"),)))

    def violations_for(room: str) -> list[BrokenRule]:
        receipt = ObservedAllocation("t1", 1, confirmation.last_seq, confirmation.hash.hex(), (room,), (), ())
        return check_rooms(driver.batches, [receipt])

    assert violations_for("101") == violations_for("Turing") == []
    assert [violation.rule for violation in violations_for("102")] == ["receipt"]


def test_room_can_be_renamed_to_a_name_from_an_earlier_list(driver: Driver) -> None:
    """The first list change was not a rename: the free room "101" was removed and the room "Turing" was added."""
    driver.do(OpenTerm("o1", TERM, NORTH, ANA))
    driver.allocate("t1", 2, 0)
    driver.do(Release("t1", 1, ANA, "canceled"))
    driver.do(OpenTerm("o2", TERM, classrooms("North/Turing", "North/102"), ANA))
    driver.allocate("t2", 2, 0)
    rename_back = OpenTerm("o3", TERM, NORTH, ANA, (("Turing", "101"),))
    assert driver.do(rename_back) == TermChangeResult("o3", TERM)
    assert sorted(current_rooms(driver, "t2")) == ["101", "102"]


@pytest.mark.parametrize(
    ("rooms", "new_name"),
    [
        (("North/Aula 101", "North/102"), "Aula 101"),
        (("North/Turing", "North/102"), "Turing"),
        (("Norte/101-A", "Norte/102"), "101-A"),
        (("North/201", "North/202", "North/102"), None),
        (("North/102", "South/Turing"), None),
    ],
)
def test_likely_rename_is_detected_only_if_it_is_unambiguous(rooms: tuple[str, ...], new_name: str | None) -> None:
    old_catalog, new_catalog = Catalog.in_given_order(NORTH), Catalog.in_given_order(classrooms(*rooms))
    assert guess_renamed_rooms(old_catalog, new_catalog, {}, ["101"]) == ({} if new_name is None else {"101": new_name})


def test_room_list_replaces_sample_rooms_and_releases_their_allocations(driver: Driver) -> None:
    """Allocations of sample rooms that are also in the list stay."""
    term = "2026-1"
    driver.allocate("t1", 7, 2, term=term)
    driver.allocate("t2", 1, 0, term=term)
    driver.reserve("t3", 1, 0, term=term)
    [allocated_room] = driver.accept("t2").classrooms
    rooms = (*NORTH, Room(allocated_room, "classroom", "B01", 40))
    busy_result = driver.do(OpenTerm("o1", term, rooms, ANA))
    assert (busy_result.code, busy_result.reason) == (
        "BUSY",
        "sample room B01-C09 is held for Sistemas; try again when that proposal has ended",
    )
    driver.reject("t3")
    assert driver.do(OpenTerm("o1", term, rooms, ANA)) == TermChangeResult("o1", term)
    [released] = driver.events("Released")
    assert (released.actor, released.request_id) == (ANA, "t1")
    assert record_of(released) == Released(1, "the sample rooms were replaced", is_reversible=True)
    assert driver.allocate("t4", 2, 0, term=term).classrooms == ("101", "102")
    assert driver.reserve("t5", 1, 0, term=term).code == "NOT_ENOUGH_ROOMS"
    assert check_rooms(driver.batches) == []
    refusal = driver.do(OpenTerm("o2", term, rooms[1:], ANA))
    assert refusal.code == "NOT_FREE", "only sample rooms are released"


def test_all_sample_rooms_can_be_released_at_once(driver: Driver) -> None:
    for number in range(440):
        driver.allocate(str(UUID(int=number)), number < 380, number >= 380, term="2026-1")
    decision = driver.decide(OpenTerm("o1", "2026-1", NORTH, ANA))
    assert isinstance(decision, Accepted)
    assert len(driver.events("Released")) == 440 <= len(decision.events) <= DECISION_EVENTS_MAX
    assert driver.batches[-1].last_seq == driver.machine.inventory.find_admin_outcome(ANA, "o1").seq  # type: ignore[union-attr]


def test_replacing_sample_rooms_is_refused_if_the_releases_exceed_one_batch(driver: Driver) -> None:
    for number in range(100):
        driver.allocate(f"{number:0200}".replace("0", "\U0001d7d8"), 1, 0, term="2026-1")
    assert driver.do(OpenTerm("o1", "2026-1", NORTH, ANA)).code == "LIMIT_REACHED"


def test_room_list_without_allocations_is_replaced_completely(driver: Driver) -> None:
    driver.do(OPEN)
    rooms = (Room("Z1", "classroom", "Z", 1),)
    driver.do(OpenTerm("o2", TERM, rooms, ANA))
    assert driver.machine.inventory.terms[TERM].catalog.catalog_id == Catalog.of(rooms).catalog_id


def test_rooms_are_allocated_in_list_order(driver: Driver) -> None:
    """Room 10 does not come before Room 2, and rooms that a later list adds come last."""
    rooms = tuple(Room(f"Room {number}", "classroom", "Main", 40) for number in range(1, 12))
    driver.do(OpenTerm("o1", TERM, rooms, ANA))
    assert driver.allocate("t1", 3, 0).classrooms == ("Room 1", "Room 2", "Room 3")
    assert driver.allocate("t2", 2, 0, fit=Requirements(30)).classrooms == ("Room 4", "Room 5")
    driver.do(OpenTerm("o2", TERM, (Room("Room 0", "classroom", "Main", 40), *rooms), ANA))
    assert driver.allocate("t3", 7, 0).classrooms == (*(f"Room {number}" for number in range(6, 12)), "Room 0")


def test_only_an_unsorted_list_needs_catalog_event_version_2(driver: Driver) -> None:
    """Readers of version 1 sort a catalog's rooms."""
    rooms = tuple(Room(f"Room {number}", "classroom", "Main", 40) for number in (1, 10, 2))
    driver.do(OpenTerm("o1", TERM, rooms, ANA))
    driver.do(OpenTerm("o2", "2026-2", (rooms[0], rooms[2], rooms[1]), ANA))
    assert [adopted.version for adopted in driver.events("CatalogAdopted")] == [1, 2]


def test_retry_matches_a_list_that_an_older_version_stored_sorted(driver: Driver) -> None:
    rooms = tuple(Room(name, "classroom", "Main", 40) for name in ("B", "A"))
    driver.do(OpenTerm("o1", TERM, Catalog.of(rooms).rooms, ANA))
    assert driver.do(OpenTerm("o1", TERM, rooms, ANA)) == TermChangeResult("o1", TERM)


@pytest.mark.parametrize(
    ("command", "code"),
    [
        (OPEN._replace(rooms=()), "BAD_FIELD"),
        (OPEN._replace(rooms=without("A1")), "BAD_FIELD"),
        (OPEN._replace(term=" "), "BAD_FIELD"),
        (OPEN._replace(term="2020-1"), "TERM_CLOSED"),
    ],
    ids=["no rooms", "a part is missing", "no name", "closed"],
)
def test_invalid_open_term_command_is_refused_and_writes_nothing(driver: Driver, command: OpenTerm, code: str) -> None:
    driver.do(OpenTerm("o0", "2020-1", LABELLED.rooms, ANA))
    driver.do(CloseTerm("2020-1", ANA, drops_meetings=True))
    batch_count = len(driver.batches)
    assert driver.do(command).code == code
    assert len(driver.batches) == batch_count


def test_open_terms_quota_applies_to_operators() -> None:
    driver = Driver(RoomsMachine(default_catalog(), bounds=Quotas(open_terms_max=1)))
    driver.do(OPEN)
    assert driver.do(OPEN._replace(transaction_id="o2", term="2026-1")).code == "LIMIT_REACHED"


def test_retry_returns_the_original_room_names_after_rooms_are_renamed(driver: Driver) -> None:
    def relist(number: int, names: str, *renamed: tuple[str, str], owner: str = "Artes") -> None:
        rooms = [Room(name, "classroom", "B", 40) for name in names]
        rooms.append(Room("R", "classroom", "B", 40, kept_for=(OwningFaculty(9, owner),)))
        assert isinstance(driver.do(OpenTerm(f"o{number}", TERM, tuple(rooms), ANA, renamed)), TermChangeResult)

    relist(1, "ABCD")
    renamed, moved, unchanged = (driver.allocate(name, 1, 0) for name in ("t1", "t2", "t3"))
    denied = driver.reserve("t4", 2, 0)
    move = Correct("c1", TERM, ANA, "noise", changes=(Change(1, "t2", "B", "D"),))
    correction, proposal = driver.do(move), driver.reserve("t5", 1, 0)
    relist(2, "EFCG", ("A", "E"), ("B", "F"), ("D", "G"), owner="Derecho")
    accepted_between_renames = driver.accept("t5")
    relist(3, "HICG", ("E", "H"), ("F", "I"))
    relist(4, "HICG", owner="Ciencias")
    assert (proposal.classrooms, accepted_between_renames.classrooms) == (("B",), ("F",))
    for _ in ("live", "restored from a snapshot"):
        assert driver.reserve("t1", 1, 0) == renamed._replace(now=("H",))
        assert driver.reserve("t2", 1, 0) == moved._replace(now=("G",))
        assert driver.reserve("t3", 1, 0) == unchanged
        assert driver.reserve("t4", 2, 0) == denied
        assert driver.accept("t5") == accepted_between_renames._replace(now=("I",))
        assert driver.do(move) == correction
        driver.machine.restore(driver.machine.to_plain())
    driver.do(CloseTerm(TERM, ANA, drops_meetings=True))
    assert driver.machine.inventory.replaced_catalogs == {}


def test_keep_allocations_option_refuses_to_replace_allocated_sample_rooms() -> None:
    driver = Driver(RoomsMachine(default_catalog()))
    driver.allocate("t1", 1, 0)
    state_before = driver.machine.to_plain()
    assert driver.do(OPEN._replace(keeps_allocations=True)).code == "NOT_FREE"
    assert driver.machine.to_plain() == state_before
    driver.do(Release("t1", 1, ANA, "canceled"))
    assert driver.do(OPEN._replace(keeps_allocations=True)) == TermChangeResult("o1", TERM)
