"""A section whose rows name several rooms at the same time gets them all if rooms are kept."""

from pathlib import Path

import pytest

from tests.laws.campus import TERM, run_command
from tests.unit.rooms.planning.office import HEADER, KEEP, dated, day, opened_office, ranged, rooms_written_back

pytestmark = pytest.mark.slow

SMALL, MEDIUM, LARGE = (ranged("Art", "Mo 8-10", room=room) for room in ("Small", "Medium", "Large"))
BOTH = ["Medium", "Small"]


@pytest.fixture
def office():
    with opened_office() as opened:
        yield opened


def rooms(office, course="Art", weekday="Mo"):
    return sorted(office.rooms(course, day(2, weekday)))


def warnings(rows, *options):
    Path("list.csv").write_text(HEADER + rows)
    outcome = run_command("import", "list.csv", "--faculty", 1, "--dry-run", *options)
    return " ".join(f"{outcome.stderr} {outcome.stdout}".split())


def book_as_older_release(office):
    """Those releases made the same request of two rows as of one row that names both rooms."""
    office.send(ranged("Art", "Mo 8-10", room='"Small, Medium"'), *KEEP)


@pytest.mark.parametrize("spell", [ranged, dated])
def test_each_room_is_booked_for_its_rows_enrollment(office, spell):
    rows = "".join(spell("Art", "Mo 8-10", room=room, students=25) for room in ("Small", "Medium", "Small"))
    assert office.send(rows + spell("Law", "Mo 8-10"), *KEEP) == ["new"] * 3
    assert (rooms(office), rooms(office, "Law")) == (BOTH, ["Large"])
    assert [booking.requirements.seats for booking in office.campus.history.bookings(TERM)] == [25, 25, 20]
    assert set(rooms_written_back()) == {"Small", "Medium", "Large"}


def test_only_a_repeated_room_is_reported_as_a_duplicate(office):
    output = warnings(SMALL + MEDIUM + SMALL, *KEEP)
    assert "line 4: duplicate" in output and "line 3:" not in output and "same request" not in output


@pytest.mark.parametrize("rows", [SMALL + MEDIUM, MEDIUM + SMALL])
@pytest.mark.parametrize("first", [SMALL, MEDIUM])
def test_section_gains_a_room_and_loses_it_again(office, first, rows):
    office.send(first, *KEEP)
    before = office.meetings("Art")
    assert sorted(office.send(rows, *KEEP)) == ["new", "unchanged"]
    assert rooms(office) == BOTH
    assert office.send(MEDIUM + SMALL, *KEEP) == ["unchanged"] * 2
    assert office.send(first, *KEEP) == ["unchanged"]
    assert office.meetings("Art") == before
    office.send(rows, *KEEP)
    assert rooms(office) == BOTH


def test_second_room_on_one_weekday_leaves_the_class_alone(office):
    weekly = SMALL + ranged("Art", "We 8-10", room="Small")
    office.send(weekly, *KEEP)
    assert office.send(weekly + MEDIUM, *KEEP) == ["unchanged", "new"]
    assert (rooms(office), rooms(office, weekday="We")) == (BOTH, ["Small"])


def test_both_rooms_follow_new_hours(office):
    office.send(SMALL + MEDIUM, *KEEP)
    assert office.send((MEDIUM + SMALL).replace("Mo 8", "Tu 8"), *KEEP) == ["changed"] * 2
    assert (rooms(office), rooms(office, weekday="Tu")) == ([], BOTH)


def test_earlier_row_gets_a_contested_room(office):
    office.send(SMALL + ranged("Law", "Mo 8-10", room="Medium") + MEDIUM, *KEEP)
    assert (rooms(office), rooms(office, "Law")) == (["Large", "Small"], ["Medium"])


def test_list_that_ignores_its_rooms_books_one_with_one_warning(office):
    output = warnings(SMALL + MEDIUM, "--no-keep-rooms")
    assert output.count("line 3:") == 1 and "and pass --keep-rooms" in output
    assert office.send(SMALL + MEDIUM, "--no-keep-rooms") == ["new"]
    office.send(SMALL + MEDIUM, *KEEP)
    assert rooms(office) == BOTH


def test_both_rooms_stay_in_an_import_without_the_option(office):
    office.send(SMALL + MEDIUM, *KEEP)
    assert office.send(SMALL + MEDIUM, "--release-missing") == ["unchanged"] * 2


def test_rows_that_request_two_rooms_get_no_more(office):
    header = "Course,Section,Classrooms,Hours,Room\n"
    office.send("Art,1,2,Mo 8-10,Small\nArt,1,2,Mo 8-10,Medium\n", *KEEP, header=header)
    assert rooms(office) == BOTH


@pytest.mark.parametrize("code", ["", "X1"])
def test_cross_listed_sections_share_each_room(office, code):
    names = ("Art", "Small"), ("Art", "Medium"), ("Law", "Medium"), ("Law", "Small")
    rows = "".join(f"{course},1,10,Mo 8-10,{room},{code}\n" for course, room in names)
    office.send(rows, *KEEP, "--cross-listed", header="Course,Section,Students,Hours,Room,XListings\n")
    assert [result["rooms"] for result in office.results] == [["Small"], ["Medium"]]
    assert [booking.requirements.also for booking in office.campus.history.bookings(TERM)] == [("Law 1",)] * 2


@pytest.mark.parametrize("options", [(), ("--replace",)])
def test_unchanged_rows_keep_the_booking_of_an_older_release(office, options):
    book_as_older_release(office)
    seq = office.campus.history.seq
    assert office.send(MEDIUM + SMALL, *KEEP, *options) == ["unchanged"]
    assert office.campus.history.seq == seq
    assert "once with --again" in warnings(SMALL + MEDIUM, *KEEP)


@pytest.mark.parametrize("rows", [SMALL + MEDIUM, MEDIUM + SMALL])
def test_again_books_the_other_room_for_good(office, rows):
    book_as_older_release(office)
    office.cancel("Art", day(4))
    assert "only one room" not in warnings(rows, *KEEP, "--again")
    office.send(rows, *KEEP, "--again")
    assert (rooms(office), len(office.rooms("Art", day(4)))) == (BOTH, 1)
    assert office.send(rows, *KEEP) == ["unchanged"] * 2


def test_omitting_the_row_once_books_the_other_room(office):
    book_as_older_release(office)
    office.send(SMALL, *KEEP)
    office.send(SMALL + MEDIUM, *KEEP)
    assert rooms(office) == BOTH


def test_older_booking_gets_all_rooms_once_a_row_is_added(office):
    book_as_older_release(office)
    office.send(SMALL + MEDIUM + LARGE, *KEEP)
    assert rooms(office) == ["Large", "Medium", "Small"]


def test_other_room_stays_while_the_older_booking_cannot_follow_its_row(office):
    book_as_older_release(office)
    office.run("room", "move", "Small", "Large", "--reason", "noise")
    office.send(SMALL + MEDIUM, *KEEP, "--again")
    booked_rooms = rooms(office)
    assert len(booked_rooms) == 2 and "Large" in booked_rooms
    office.send(SMALL + MEDIUM, *KEEP)
    assert rooms(office) == booked_rooms
