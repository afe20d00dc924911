"""A course list has the same effect after a room's rename, whether it has the former name or the new one."""

from pathlib import Path

import pytest

from tests.laws.campus import opened_campus, run_command

pytestmark = pytest.mark.slow

ALGEBRA = "Algebra,01,20,Mo 8-10,{room}"
EXAM_IN_TWO_ROOMS = "Exam,01,20,Tu 8-10,{room}", "Exam,01,20,Tu 8-10,Medium"
EITHER_NAME = pytest.mark.parametrize("name", ["Large", "Curie"])


@pytest.fixture
def campus():
    with opened_campus() as campus:
        yield campus


def run(*words, status=0):
    outcome = run_command(*words)
    assert outcome.status == status, outcome
    return outcome


def import_rows(*rows, room="Large", column="Room", status=0):
    Path("courses.csv").write_text("\n".join([f"Course,Section,Students,Hours,{column}", *rows]).format(room=room))
    run("import", "courses.csv", "--faculty", 1, "--release-missing", "--yes", status=status)


def rename():
    run("room", "edit", "Large", "--name", "Curie", "--yes")


def booked_rooms(campus):
    """Return the rooms that the term's bookings have for any meeting."""
    catalog = campus.history.terms["T"].catalog
    return sorted(catalog.ids[each.room] for booking in campus.history.bookings("T") for each in booking.placements)


@EITHER_NAME
@pytest.mark.parametrize("is_moved", [False, True])
def test_unchanged_list_changes_nothing(campus, name, is_moved):
    import_rows(ALGEBRA, *EXAM_IN_TWO_ROOMS)
    if is_moved:
        run("room", "move", "Large", "Small", "--on", "2035-09-10", "--reason", "by hand")
    rename()
    seq = campus.history.seq
    import_rows(ALGEBRA, *EXAM_IN_TWO_ROOMS, room=name)
    assert {"Corrected", "Released", "Confirmed"}.isdisjoint(campus.event_types_after(seq))


@pytest.mark.parametrize("column", ["Room", "Preferences"])
def test_new_row_gets_the_room_by_its_former_name(campus, column):
    rename()
    import_rows(ALGEBRA, column=column)
    assert booked_rooms(campus) == ["Curie"]


def test_former_name_means_the_room_that_has_taken_it(campus):
    rename()
    run("room", "edit", "Medium", "--name", "Large", "--yes")
    import_rows(ALGEBRA)
    assert booked_rooms(campus) == ["Large"]


@EITHER_NAME
def test_displaced_class_waits_for_its_room_and_returns(campus, name):
    import_rows(ALGEBRA)
    run("room", "close", "Large", "--on", "2035-09-10", "--move", "--reason", "painting")
    rename()
    import_rows(ALGEBRA, room=name)
    assert booked_rooms(campus) == ["Curie", "Small"]
    run("room", "reopen", "Curie", "--no-return", "--reason", "dry")
    import_rows(ALGEBRA, room=name)
    assert booked_rooms(campus) == ["Curie"]


@pytest.fixture
def question(campus):
    """The list names Large for a class that was moved by hand to Small."""
    import_rows(ALGEBRA, room="Medium")
    run("room", "move", "Medium", "Small", "--reason", "by hand")
    import_rows(ALGEBRA, status=1)


@EITHER_NAME
def test_answer_outlasts_the_rename(campus, question, name):
    run("settle", "Algebra 01", "--keep-mine")
    rename()
    import_rows(ALGEBRA, room=name)
    assert booked_rooms(campus) == ["Small"]


def test_open_question_can_give_the_class_the_renamed_room(campus, question):
    rename()
    run("settle", "Algebra 01", "--use-list")
    assert booked_rooms(campus) == ["Curie"]
