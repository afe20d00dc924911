"""A changed row without meeting times replaces its program's booking that no row matches."""

import pytest

from projections.rooms.history.columns import CONFIRMED
from tests.laws.campus import TERM, run_command
from tests.unit.rooms.planning import campus
from tests.unit.rooms.planning.registrar import Registrar

HEADER = "Program,Classrooms,Labs,Students\n"
HISTORY = "History,1,0,80\n"


def send(office, rows, *options):
    return office.send(rows, *options, header=HEADER)


def rooms(program="Physics"):
    allocations = [each for each in run_command("allocations", "-o", "json").rows if each["program"] == program]
    return sorted(room for each in allocations for room in (*each["classrooms"], *each["labs"]))


@pytest.mark.parametrize("options", [(), ("--list", "requests"), ("--release-missing",), ("--again",)])
@pytest.mark.parametrize("is_running", [False, True])
def test_changed_row_replaces_its_booking(office, options, is_running):
    send(office, "Physics,1,0,25\n" + HISTORY, *options)
    if is_running:
        office.advance(3, "We")
    for students, room in ((28, "Small"), (45, "Medium"), (25, "Medium")):
        assert send(office, f"Physics,1,0,{students}\n" + HISTORY, *options) == ["changed", "unchanged"]
        assert (rooms(), office.status) == ([room], 0)


def test_changed_row_needs_no_second_room(office):
    send(office, HISTORY)
    assert send(office, "History,1,0,85\n") == ["changed"]
    assert (rooms("History"), office.status) == (["Large"], 0)


def test_change_that_finds_no_room_keeps_the_booking(office):
    send(office, "Physics,1,0,25\n" + HISTORY)
    send(office, "Physics,2,0,45\n" + HISTORY)
    assert (rooms(), office.status) == (["Small"], 1)


def test_further_row_is_a_further_request(office):
    send(office, "Physics,1,0,25\n")
    assert send(office, "Physics,1,0,45\nPhysics,1,0,25\n") == ["new", "unchanged"]
    assert send(office, "Physics,1,0,46\nPhysics,1,0,25\n") == ["changed", "unchanged"]
    assert rooms() == ["Medium", "Small"]


def test_classrooms_and_labs_change_separately(office):
    send(office, "Physics,1,0,25\nPhysics,0,1,10\n")
    assert send(office, "Physics,0,1,12\nPhysics,1,0,45\n") == ["changed", "changed"]
    assert rooms() == ["Lab", "Medium"]


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        ("Physics,1,0,25\nPhysics,1,0,45\n", "Physics,1,0,80\n", ["Large"]),
        ("Physics,1,0,25\n", "Physics,1,0,45\nPhysics,1,0,80\n", ["Large", "Medium"]),
        ("Physics,1,0,25\n", "Physics,0,1,10\n", ["Lab"]),
    ],
)
def test_row_with_two_readings_changes_nothing_unless_the_list_is_complete(office, old, new, expected):
    send(office, old)
    seq = office.campus.history.seq
    assert set(send(office, new)) == {"conflicting"}
    assert (office.campus.history.seq, office.status) == (seq, 1)
    assert "unclear which booking" in str(office.results[0])
    send(office, new, "--release-missing")
    assert (rooms(), office.status) == (expected, 0)


def test_enrollment_that_was_set_by_hand_is_kept_or_conflicts(office):
    send(office, "Physics,1,0,25\n")
    office.run("change", office.results[0]["transaction_id"], "--seats", 26)
    assert send(office, "Physics,1,0,60\n") == ["conflicting"]
    assert send(office, "Physics,2,0,25\n") == ["changed"]
    assert [each.requirements.seats for each in office.campus.history.bookings(TERM, [CONFIRMED])] == [26]


def test_first_values_of_a_changed_row_can_return_as_a_further_row(office):
    send(office, "Physics,1,0,25\n")
    send(office, "Physics,1,0,45\n")
    assert send(office, "Physics,1,0,25\nPhysics,1,0,45\n") == ["new", "unchanged"]
    assert rooms() == ["Medium", "Small"]
    send(office, "Physics,1,0,25\n", "--release-missing")
    assert rooms() == ["Small"]


def test_changed_row_that_was_released_by_hand_stays_released(office):
    send(office, "Physics,1,0,25\n")
    send(office, "Physics,1,0,45\n")
    office.run("release", office.results[0]["transaction_id"], "--faculty", 1, "--reason", "cancelled")
    send(office, "Physics,1,0,45\n")
    assert rooms() == []


def test_changed_row_is_a_further_request_only_on_request():
    registrar = Registrar()
    for students in (25, 28):
        registrar.send(f"Physics,1,0,{students}", HEADER)
    registrar.send("Physics,1,0,28", HEADER, replaces=False)
    assert registrar.count("Reserved") == 1
    registrar.send("Physics,1,0,35", HEADER, replaces=False)
    assert registrar.count("Reserved") == 2


def test_other_number_of_rooms_replaces_the_booking(office):
    send(office, "Physics,1,0,25\n")
    assert send(office, "Physics,2,0,25\n") == ["changed"]
    assert len(rooms()) == 2
    assert send(office, "Physics,1,0,25\n") == ["changed"]
    assert len(rooms()) == 1


def test_undo_restores_the_former_booking(office):
    send(office, "Physics,1,0,25\n")
    send(office, "Physics,1,0,45\n")
    office.run("undo-import", "--yes")
    assert rooms() == ["Small"]


def test_interrupted_replacement_is_finished():
    registrar = Registrar()
    registrar.send("Physics,1,0,25", HEADER)
    registrar.send("Physics,2,0,25", HEADER, releases=False)
    registrar.send("Physics,2,0,25", HEADER)
    assert [each.room_count for each in registrar.history.bookings(campus.TERM, [CONFIRMED])] == [2]
