"""Corrections of room assignments in an open term."""

import pytest

from projections.rooms.audit.checker import check_rooms
from projections.rooms.commands import Change, CloseTerm, Correct, Release, Result, TermChangeResult
from projections.rooms.domain.catalog import Catalog, Room, default_catalog
from projections.rooms.domain.requirements import Requirements
from projections.rooms.machine import RoomsMachine
from tests.unit.rooms.driver import Driver
from tests.unit.rooms.histories import LABELLED

TERM = "2025-2"
ANA = "operator:ana"


@pytest.fixture
def driver() -> Driver:
    """Return a driver in which transaction t1 has rooms A1 and A2, t2 has B1 and the lab, and A3 is free."""
    driver = Driver(RoomsMachine(LABELLED))
    driver.begin_epoch()
    driver.allocate("t1", 2, 0, program="Medicina")
    driver.allocate("t2", 1, 1, faculty_id=2, program="Física")
    return driver


def correct(*changes: tuple[str, str, str | None], **fields: tuple[str, ...]) -> Correct:
    faculties = {"t1": 1, "t2": 2}
    room_changes = tuple(Change(faculties[transaction], transaction, *rooms) for transaction, *rooms in changes)
    return Correct("c1", TERM, ANA, "flood", changes=room_changes, **fields)


def rooms(driver: Driver, transaction_id: str) -> tuple[str, ...] | None:
    """Return a transaction's current rooms."""
    faculty_id = 1 if transaction_id == "t1" else 2
    return driver.accept(transaction_id, faculty_id).now


def refusal_of(driver: Driver, command: Correct) -> tuple[str | None, str | None]:
    batch_count = len(driver.batches)
    result = driver.do(command)
    assert isinstance(result, Result)
    assert (result.status, len(driver.batches)) == ("INVALID", batch_count)
    return result.code, result.reason


def test_move_changes_the_current_rooms_but_not_the_original_result(driver: Driver) -> None:
    original_result = driver.accept("t1")
    result = driver.do(correct(("t1", "A1", "A3")))
    assert result == TermChangeResult("c1", TERM, (Change(1, "t1", "A1", "A3"),))
    assert driver.accept("t1") == original_result._replace(now=("A2", "A3"))
    assert driver.do(correct(("t1", "A2", "A1"))) == result, "a reused id returns the first result"
    driver.do(Release("t1", 1, ANA, "roof"))
    assert driver.reserve("t3", 3, 0).classrooms == ("A1", "A2", "A3")
    assert check_rooms(driver.batches) == []


def test_two_opposite_moves_swap_the_rooms(driver: Driver) -> None:
    driver.do(correct(("t1", "A1", "B1"), ("t2", "B1", "A1")))
    assert (rooms(driver, "t1"), rooms(driver, "t2")) == (("A2", "B1"), ("A1", "B2"))
    assert check_rooms(driver.batches) == []


def test_faculty_releases_one_room_and_keeps_the_rest(driver: Driver) -> None:
    faculty_release = correct(("t1", "A1", ""))._replace(actor="faculty:1", reason="")
    assert driver.do(faculty_release) == TermChangeResult("c1", TERM, (Change(1, "t1", "A1", ""),))
    assert rooms(driver, "t1") == ("A2",)
    assert driver.reserve("t3", 1, 0).classrooms == ("A1",)


def test_server_picks_a_replacement_by_capacity_or_by_requirements(driver: Driver) -> None:
    assert driver.do(correct(("t1", "A1", None))).changes[0].to == "A3"
    driver.allocate("t3", 1, 0, fit=Requirements(0, ("accesible",)))
    driver.do(correct(("t1", "A3", ""))._replace(transaction_id="c2"))
    change = Change(1, "t3", "A1", None)
    assert driver.do(correct()._replace(transaction_id="c3", changes=(change,))).changes[0].to == "A3"


def test_a_lab_may_move_to_a_classroom_and_back(driver: Driver) -> None:
    driver.do(correct(("t2", "B2", "A3")))
    term = driver.machine.inventory.terms[TERM]
    assert (term.mobile, term.confirmed_labs) == (1, 0)
    driver.do(correct(("t2", "A3", "B2"))._replace(transaction_id="c2"))
    assert (term.mobile, term.confirmed_labs) == (0, 1)
    assert check_rooms(driver.batches) == []


def test_no_request_gets_a_closed_room_until_it_is_reopened(driver: Driver) -> None:
    driver.do(correct(closes=("A3",)))
    assert driver.reserve("t3", 1, 0).status == "DENIED"
    assert refusal_of(driver, correct(("t1", "A1", "A3"))._replace(transaction_id="c2"))[0] == "NOT_FREE"
    assert driver.do(correct(closes=("A3",))._replace(transaction_id="c2")) == TermChangeResult("c2", TERM), (
        "it is closed already"
    )
    driver.do(correct(reopens=("A3",))._replace(transaction_id="c3"))
    assert driver.reserve("t4", 1, 0).classrooms == ("A3",)
    assert check_rooms(driver.batches) == []


@pytest.mark.parametrize(
    ("command", "code", "reason"),
    [
        (correct(("t1", "A1", "B1")), "NOT_FREE", "room B1 is not free: it belongs to Física"),
        (correct(closes=("A1",)), "NOT_FREE", "room A1 is not free: it belongs to Medicina"),
        (
            correct(("t1", "A1", "A3"), ("t1", "A2", "A3")),
            "NOT_FREE",
            "room A3 is not free: it is closed, or assigned twice",
        ),
        (correct(("t1", "B1", "A3")), "OVERTAKEN", "transaction t1 of faculty 1 has no room B1 now"),
        (correct(("t1", "A1", "B2")), "BAD_FIELD", "cannot replace classroom A1 with B2, which is a lab"),
        (correct(("t1", "A1", "Z9")), "NO_SUCH_ROOM", "the term has no room Z9"),
        (
            correct(("t1", "A1", ""), ("t1", "A1", "A3")),
            "BAD_FIELD",
            "two changes (cambios) name the same room of one transaction",
        ),
        (
            correct(("t1", "A1", None), closes=("A3", "A1")),
            "NOT_FREE",
            "no other room with 40 seats is free for Medicina instead of A1",
        ),
        (correct()._replace(reason=""), "BAD_FIELD", None),
        (correct()._replace(term="2099-1"), "UNKNOWN_TERM", "the term (semester) 2099-1 is not open"),
    ],
    ids=lambda value: value if isinstance(value, str) and value.isupper() else "",
)
def test_invalid_correction_is_refused_and_writes_nothing(
    driver: Driver, command: Correct, code: str, reason: str | None
) -> None:
    refusal = refusal_of(driver, command)
    assert refusal[0] == code
    assert reason in (None, refusal[1])


def flooded(dry_count: int) -> tuple[Driver, Correct]:
    """Return a driver with twelve allocated rooms and `dry_count` free ones, and the correction that vacates them."""
    flooded_rooms = [Room(f"F{number:02}", "classroom", "F", 20 + 5 * number) for number in range(12)]
    dry_rooms = [Room(f"D{number:02}", "classroom", "D", 22 + 5 * number) for number in range(dry_count)]
    driver = Driver(RoomsMachine(Catalog.of([*flooded_rooms, *dry_rooms])))
    for number, room in enumerate(flooded_rooms):
        driver.allocate(
            f"t{number}", 1, 0, program_id=number, program=f"P{number}", fit=Requirements(room.seats, (), ("F",))
        )
    changes = tuple(Change(1, f"t{number}", room.id, None) for number, room in enumerate(flooded_rooms))
    return driver, Correct("c1", TERM, ANA, "flood", tuple(room.id for room in flooded_rooms), (), changes)


def test_one_event_moves_all_requests_out_of_twelve_flooded_rooms() -> None:
    driver, move = flooded(dry_count=12)
    batch_count = len(driver.events())
    assert [change.to for change in driver.do(move).changes] == [f"D{number:02}" for number in range(12)]
    assert len(driver.events()) == batch_count + 1
    assert check_rooms(driver.batches) == []


def test_move_is_refused_and_names_the_program_that_would_have_no_room() -> None:
    driver, move = flooded(dry_count=11)
    assert refusal_of(driver, move) == ("NOT_FREE", "no other room with 75 seats is free for P11 instead of F11")


def test_refusal_names_the_term_that_the_transaction_belongs_to(driver: Driver) -> None:
    driver.allocate("t3", 1, 0, term="2026-1")
    code, reason = refusal_of(driver, correct()._replace(changes=(Change(1, "t3", "A1", ""),)))
    assert code == "UNKNOWN_TRANSACTION" and reason is not None
    assert reason.endswith("is known in this term; it belongs to term 2026-1")


def test_correction_in_a_closed_term_is_refused(driver: Driver) -> None:
    driver.do(CloseTerm(TERM, ANA, drops_meetings=True))
    assert refusal_of(driver, correct(("t1", "A1", "B1")))[0] == "TERM_CLOSED"


def test_more_changes_than_one_event_can_hold_are_refused() -> None:
    driver = Driver(RoomsMachine(default_catalog()))
    names = [f"{number:03d}{'中' * 190}" for number in range(120)]
    changes = [Change(1, name, driver.allocate(name, 1, 0).classrooms[0], "") for name in names]
    code, reason = refusal_of(driver, Correct("c1", TERM, ANA, "flood", changes=tuple(changes)))
    assert (code, reason) == ("BAD_FIELD", "too many changes (cambios) for one event; send them in several messages")
    assert isinstance(driver.do(Correct("c1", TERM, ANA, "flood", changes=tuple(changes[:100]))), TermChangeResult)
