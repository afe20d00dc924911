"""The example in "How a list becomes bookings" has the results that the page states."""

import re
from datetime import date
from pathlib import Path

import pytest

from tests.laws.campus import TERM, Campus, opened_campus, run_command
from tests.laws.timetable import read_timetable, section_of

PAGE = (Path(__file__).parents[2] / "docs/use/list-model.md").read_text(encoding="utf-8")


def parse_table(text):
    header, _rule, *rows = text.splitlines()
    return [line.strip("| ").split(" | ") for line in (header, *rows)]


LIST_TABLE, MERGE_TABLE = map(parse_table, re.findall(r"(?m)(?:^\|.*\n)+", PAGE))
VERSIONS = {title: tuple(values) for title, *values in zip(*MERGE_TABLE, strict=True)}
FIRST_LIST = "\n".join(map(",".join, LIST_TABLE))
NEXT_LIST = FIRST_LIST.replace("50,Tu 10-12,A-2", "{2},{0},{1}".format(*VERSIONS["new list"]))
DIVIDED_LIST = FIRST_LIST.replace("We 8-10,A-1", "We 8-10,A-2")
CHEMISTRY_LIST = FIRST_LIST.replace("Biology", "Chemistry")


def run(*words, status=0):
    outcome = run_command(*words)
    assert outcome.status == status, outcome
    return outcome


def import_list(text, *options, status=0):
    Path("list.csv").write_text(text)
    return run("import", "list.csv", "--faculty", 1, "--keep-rooms", "--yes", "-o", "json", *options, status=status)


def meetings(course):
    return [each for each in read_timetable(Campus.current.history) if each.section == section_of(f"{course} 01")]


def booked_values(course):
    """Return the hours, rooms and enrollments of a course, as the page writes them."""
    values = set()
    for meeting in meetings(course):
        weekday = meeting.day.strftime("%a")[:2]
        values.add((f"{weekday} {meeting.start // 60}-{meeting.end // 60}", *meeting.rooms, str(meeting.size)))
    return values


@pytest.fixture(autouse=True)
def ids():
    """Import the first list, and yield the transaction id of each course."""
    with opened_campus():
        Path("rooms.csv").write_text("Room,Seats\nA-1,40\nA-2,60\nA-3,80\n")
        run("term", "open", TERM, "--rooms", "rooms.csv", "--not-renamed", "--yes")
        algebra, biology = import_list(FIRST_LIST).rows
        yield {"Algebra": algebra["transaction_id"], "Biology": biology["transaction_id"]}


def test_missing_section_keeps_its_room_until_released():
    import_list(CHEMISTRY_LIST)
    assert booked_values("Biology") == {VERSIONS["last import"]}
    import_list(CHEMISTRY_LIST, "--release-missing")
    assert meetings("Chemistry")
    assert not meetings("Biology")


@pytest.mark.parametrize(("hours", "status"), [("Tu 10-12", 0), ("Tu 11-13", 1)])
def test_section_booked_by_hand_is_not_booked_again(hours, status):
    run("request", "--faculty", 1, "Chemistry 01", 1, 0, "--seats", 50, "--when", hours)
    before = meetings("Chemistry")
    import_list(CHEMISTRY_LIST, status=status)
    assert meetings("Chemistry") == before


def test_three_way_merge(ids):
    run("room", "move", "A-2", "A-3", "--reason", "projector")
    run("change", ids["Biology"], "--seats", 55)
    run("release", ids["Biology"], "--faculty", 1, "--on", "2035-09-11", "--reason", "conference")
    assert booked_values("Biology") == {VERSIONS["booking"]}
    for _ in range(2):
        import_list(NEXT_LIST, status=1)
        assert booked_values("Biology") == {VERSIONS["result"]}
    import_list(NEXT_LIST, "--replace")
    assert booked_values("Biology") == {("Th 10-12", "A-3", "58")}
    assert date(2035, 9, 13) not in [meeting.day for meeting in meetings("Biology")]


@pytest.mark.parametrize(
    ("taken", "seats", "status", "result"),
    [(1, 80, 0, ("Th 10-12", "A-2", "58")), (3, 10, 1, ("Tu 10-12", "A-3", "50"))],
)
def test_new_hours_need_a_free_room(taken, seats, status, result):
    run("room", "move", "A-2", "A-3", "--reason", "projector")
    run("request", "--faculty", 1, "Choir", taken, 0, "--seats", seats, "--when", "Th 10-12")
    import_list(NEXT_LIST, status=status)
    assert booked_values("Biology") == {result}


def test_cancelled_class_is_not_booked_again(ids):
    run("release", ids["Biology"], "--faculty", 1, "--reason", "no instructor")
    import_list(FIRST_LIST)
    import_list(NEXT_LIST, status=1)
    assert not meetings("Biology")


def test_divided_section_keeps_past_and_cancelled_meetings(ids):
    Campus.current.connect("2035-09-07 09:00")
    run("release", ids["Algebra"], "--faculty", 1, "--on", "2035-09-19", "--reason", "conference")
    before = meetings("Algebra")
    import_list(DIVIDED_LIST)
    after = meetings("Algebra")
    assert after[:2] == before[:2]
    assert [meeting.time for meeting in after] == [meeting.time for meeting in before]
    assert [meeting.rooms for meeting in after[2:4]] == [("A-1",), ("A-2",)]
    assert len({meeting.number for meeting in after}) == 3


def test_dividing_a_corrected_booking_is_a_conflict(ids):
    run("change", ids["Algebra"], "--when", "Mo We 12-14")
    before = meetings("Algebra")
    import_list(DIVIDED_LIST, status=1)
    assert meetings("Algebra") == before


def test_raised_enrollment_covers_a_smaller_number(ids):
    run("change", ids["Biology"], "--seats", 55)
    import_list(NEXT_LIST.replace("58", "52"))
    assert {meeting.size for meeting in meetings("Biology")} == {55}
