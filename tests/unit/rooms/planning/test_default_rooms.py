"""Without an option, a new list keeps its named rooms, and an existing list does what its bookings record."""

from pathlib import Path

import pytest

from tests.laws.campus import run_command
from tests.unit.rooms.planning.office import HEADER, day, ranged

IGNORE, KEEP = "--no-keep-rooms", "--keep-rooms"
ART = ranged("Art", "Mo 8-10", room="Large") + ranged("Art", "We 8-10", room="Medium")
LAW = ranged("Law", "Tu 8-10", room="Large") + ranged("Law", "Th 8-10", room="Medium")
ZOOLOGY = ranged("Zoology", "Fr 8-10", room="Large")
EXAM_HEADER = "Course,Section,Students,Date,Start,End,Room\n"
EXAM = "".join(f"Art,1,45,{day(10, 'Fr')},14:00,16:00,{room}\n" for room in ("Large", "Medium"))


def rooms(office, course):
    return [room for meeting in office.meetings(course) if meeting.day < day(2) for room in meeting.rooms]


def of_faculty(faculty_id, rows):
    return "".join(f"{faculty_id},{row}\n" for row in rows.splitlines())


def send_unchanged(office, rows, *options, **header):
    seq = office.campus.history.seq
    assert set(office.send(rows, *options, **header)) == {"unchanged"}
    assert office.campus.history.seq == seq


@pytest.mark.parametrize(
    ("options", "art", "zoology"), [((), ["Large", "Medium"], ["Large"]), ((IGNORE,), ["Small", "Small"], ["Small"])]
)
def test_later_imports_follow_the_first(office, options, art, zoology):
    office.send(ART, *options)
    assert rooms(office, "Art") == art
    send_unchanged(office, ART)
    office.send(ART + ZOOLOGY)
    assert (rooms(office, "Art"), rooms(office, "Zoology")) == (art, zoology)


def test_new_list_of_exams_gets_both_halls_although_the_classes_ignore_their_rooms(office):
    office.send(ART, IGNORE)
    office.send(EXAM, "--list", "exams", header=EXAM_HEADER)
    assert sorted(office.rooms("Art", day(10, "Fr"))) == ["Large", "Medium"]
    send_unchanged(office, ART)


def test_each_faculty_of_a_file_follows_its_own_bookings(office):
    header = f"Faculty,{HEADER}"
    office.send(of_faculty(1, ART), IGNORE, header=header)
    office.send(of_faculty(1, ART + ZOOLOGY) + of_faculty(2, LAW), header=header)
    assert [rooms(office, course) for course in ("Art", "Zoology", "Law")] == [
        ["Small", "Small"],
        ["Small"],
        ["Large", "Medium"],
    ]
    send_unchanged(office, of_faculty(1, ART + ZOOLOGY) + of_faculty(2, LAW), header=header)


def test_list_that_was_imported_in_both_ways_stays_as_it_is(office):
    office.send(ART, KEEP)
    office.send(ART + LAW, IGNORE)
    send_unchanged(office, ART + LAW)
    office.send(ART + LAW + ZOOLOGY)
    assert (rooms(office, "Law"), rooms(office, "Zoology")) == (["Small", "Small"], ["Large"])


def test_keeping_rooms_once_is_enough(office):
    office.send(ART, IGNORE)
    office.send(ART, KEEP)
    office.send(ART + ZOOLOGY)
    assert (rooms(office, "Art"), rooms(office, "Zoology")) == (["Large", "Medium"], ["Large"])


def test_list_that_gets_a_name_goes_on_ignoring_its_rooms(office):
    office.send(ART + LAW, IGNORE)
    office.send(ART + LAW + ZOOLOGY, "--list", "classes")
    assert [rooms(office, course) for course in ("Art", "Zoology")] == [["Small", "Small"], ["Small"]]


def test_option_is_suggested_only_for_rooms_that_are_ignored_by_default(office):
    def is_suggested(rows, *options):
        Path("list.csv").write_text(HEADER + rows)
        return KEEP in run_command("import", "list.csv", "--faculty", 1, "--yes", *options).stdout

    assert not is_suggested(ART, "--dry-run")
    assert not is_suggested(ART, IGNORE)
    assert is_suggested(ART + ZOOLOGY)


def test_file_with_its_rooms_written_back_records_a_change_only_with_a_note(office):
    office.send(ZOOLOGY, IGNORE)
    header, row = run_command("allocations", "--into", "list.csv").stdout.splitlines(keepends=True)
    send_unchanged(office, row, header=header)
    assert office.send(row, KEEP, header=header) == ["unchanged"]
    assert "now records that the list keeps its rooms" in " ".join(office.results[0]["notes"])
