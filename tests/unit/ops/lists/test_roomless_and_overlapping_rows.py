"""Cancelled and online rows get no room, and overlapping rows get one, without booking earlier imports again."""

import pytest

from ops.lists.files.diagnostics import InvalidImportFile
from ops.lists.list_options import ListOptions, TermDetails
from ops.lists.requests import read_list
from ops.lists.rooms import read_rooms
from projections.rooms.domain.meeting_times import format_hours_compactly, parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.planning.import_ids import TransactionIds
from tests.unit.rooms.planning.campus import TERM
from tests.unit.rooms.planning.registrar import Registrar

HEADER = "Course,Section,Hours,Room,Status\n"


def read(text, **options):
    return read_list(text.encode(), ListOptions(TERM, {1: "Science"}, faculty_id=1, **options))


def hours(imported):
    return [format_hours_compactly(request.fit.hours) for request in imported.requests]


def notes(imported):
    return [(note.code, *note.lines) for note in imported.notes]


@pytest.mark.parametrize(
    ("titles", "cells", "code"),
    [
        ("Room,Status", "A-2,Cancelled", "cancelled"),
        ("Sala,Estado", "A-2,CANCELADO", "cancelled"),
        ("Room,Notes", "A-2,Class canceled", "cancelled"),
        ("Room,Cancelled?", "A-2,yes", "cancelled"),
        ("Room,Status", "ONLINE,Active", "online"),
        ("Location,Status", "Remote (Zoom),", "online"),
        ("Room,Status", "Remote - open all day,", "online"),
        ("Bldg,Room", "WEB,TBA", "online"),
        ("Location,Status", "ONL ONL,", "online"),
        ("Sala,Modalidad", ",En línea", "online"),
        ("Location,Instruction Mode", "Main Campus,Fully Online", "online"),
        ("Room,Status", "No room needed,", "online"),
        ("Room,Notes", ",No room needed", "online"),
        ("Room,Notes", ",Online via Zoom", "online"),
    ],
)
def test_row_that_needs_no_room_is_skipped_with_a_note(titles, cells, code):
    imported = read(f"Course,Hours,{titles}\nArt,Mo 8-10,,\nLaw,Tu 8-10,{cells}\n")
    assert (hours(imported), notes(imported), imported.skipped_rows) == (["MO 08:00-10:00"], [(code, 3)], [])


@pytest.mark.parametrize(
    ("titles", "cells"),
    [
        ("Room,Status", "TBA,Closed"),
        ("Room,Modality", "A-2,Online"),
        ("Room,Modality", ",Hybrid online"),
        ("Bldg,Room", "WEB,101"),
        ("Room,Title", "Virtual Reality Lab,Online"),
        ("Room,Cancelled", ",no"),
        ("Room,Notes", ",cancelled on Mondays in May"),
        ("Room,Exam Format", ",Online"),
        ("Room,Status", "Aula Virtual,"),
        ("Room,Notes", ",Internet"),
        ("Location,Notes", "Auditorium,Zoom"),
        ("Room,Notes", ",Distance learning room"),
        ("Sala,Observaciones", ",Aula virtual"),
    ],
)
def test_row_that_may_need_a_room_gets_one(titles, cells):
    term = TermDetails(catalog=read_rooms(b"Room,Seats\nAula Virtual,30\n").catalog)
    assert hours(read(f"Course,Hours,{titles}\nLaw,Tu 8-10,{cells}\n", details=term)) == ["TU 08:00-10:00"]


def test_cancelled_request_without_times_is_skipped():
    imported = read("Program,Classrooms,Status\nArt,2,Active\nLaw,2,Cancelled\n")
    assert ([request.program for request in imported.requests], notes(imported)) == (["Art"], [("cancelled", 3)])


def test_list_in_which_no_row_needs_a_room_is_refused_with_that_reason():
    with pytest.raises(InvalidImportFile, match="every row is cancelled or online"):
        read(HEADER + "Art,A,Mo 8-10,Online,\n")


@pytest.mark.parametrize(
    ("rows", "expected", "code"),
    [
        ("Mo 10:00-11:20,A-1,|Mo 10:00-10:40,A-1,", ["MO 10:00-11:20"], "merged_overlap"),
        ("Mo 10-12,,|We 8-9,,|Mo 11-13,,", ["MO 10:00-13:00, WE 08:00-09:00"], "merged_overlap"),
        ("Mo 10-12,A-1,|We 8-9,A-2,|Mo 11-13,A-1,", ["MO 10:00-13:00, WE 08:00-09:00"], "merged_overlap"),
        ("Mo 10-12,A-1,|Mo 11-13,A-2,", ["MO 10:00-12:00", "MO 11:00-13:00"], None),
        ("Mo 10-12,,Lecture|Mo 11-13,,Lab", ["MO 10:00-12:00", "MO 11:00-13:00"], "parallel_rows"),
    ],
)
def test_overlapping_rows_are_one_meeting_unless_they_may_be_parallel(rows, expected, code):
    text = "Course,Section,Hours,Room,Kind\n" + "".join(f"Art,A,{row}\n" for row in rows.split("|"))
    imported = read(text)
    assert (hours(imported), [note.code for note in imported.notes]) == (expected, [code] if code else [])
    assert len(read(text, apart=True).requests) == len(rows.split("|"))


def test_overlapping_rows_in_different_weeks_get_a_warning_only_if_they_meet():
    text = "Course,Section,Hours,Weeks\nArt,A,Mo 10-12,1-7\nArt,A,Mo 11-13,{}\n"
    assert [notes(read(text.format(weeks))) for weeks in ("8-14", "6-14")] == [[], [("parallel_rows", 3)]]


def released_requests(*meetings):
    """Return the ids and requirements of the requests that earlier releases made for the section `Art A`."""
    ids = TransactionIds(TERM)
    all_requirements = [Requirements(hours=parse_meeting_times(texts.split(",")), group="A") for texts in meetings]
    return [(ids.id_of((1, "Art", 1, 0, requirements)), requirements) for requirements in all_requirements]


# Each list, the meetings of its requests in earlier releases, and the results of sending it again.
REREAD_LISTS = [
    ("Mo 8-10,ONLINE,", ["MO 08:00-10:00"], ["unchanged", "Art A"]),
    ("Mo 8-10,,Cancelled", ["MO 08:00-10:00"], ["unchanged", "Art A"]),
    ("Mo 8-10,ONLINE,|We 8-10,plain,", ["MO 08:00-10:00,WE 08:00-10:00"], ["changed", "unchanged"]),
    ("Mo 8-9,plain,|Mo 8-10,plain,", ["MO 08:00-09:00", "MO 08:00-10:00"], ["unchanged", "unchanged", "Art A"]),
    ("Mo 8-10,plain,|Mo 9-11,plain,", ["MO 08:00-10:00", "MO 09:00-11:00"], ["conflicting", "unchanged"]),
]


def rows_of(text):
    return "".join(f"Art,A,{row}\n" for row in text.split("|")) + "Law,A,Fr 8-10,,\n"


@pytest.mark.parametrize(("rows", "meetings", "kinds"), REREAD_LISTS)
def test_list_of_an_earlier_release_books_and_releases_nothing(rows, meetings, kinds):
    registrar = Registrar()
    registrar.send("Law,A,Fr 8-10,,\n", HEADER)
    for transaction_id, requirements in released_requests(*meetings):
        registrar._reserve(transaction_id, (0, "", 1, "Art", 1, 0), requirements)
    bookings_before = [section.request for section in registrar.sections() if section.placements]

    registrar.send(rows_of(rows), HEADER, replaces=None)

    assert registrar.kinds() == kinds
    assert [section.request for section in registrar.sections() if section.placements] == bookings_before


@pytest.mark.parametrize(
    ("rows", "meetings"),
    [*(entry[:2] for entry in REREAD_LISTS[2:]), ("Mo noon,,|We 9:00,,", ["WE 09:00-10:00"])],
)
def test_section_that_is_now_read_differently_keeps_its_id(rows, meetings):
    request, _ = read(HEADER + rows_of(rows), duration=60).requests
    assert request.transaction_id in dict(released_requests(*meetings))


def test_parallel_class_keeps_its_id_if_its_twin_is_skipped():
    text = "Course,Hours,Room\nArt,Mo 8-10,{}\nArt,Mo 8-10,A-1\n"
    assert read(text.format("Online")).requests == read(text.format("A-2")).requests[1:]


@pytest.mark.parametrize(("rows", "meetings"), [entry[:2] for entry in REREAD_LISTS])
def test_list_of_an_earlier_release_gets_no_further_room_if_changed_rows_are_added(rows, meetings):
    registrar = Registrar()
    for transaction_id, requirements in released_requests(*meetings):
        registrar._reserve(transaction_id, (0, "", 1, "Art", 1, 0), requirements)
    registrar.send(rows_of(rows), HEADER, replaces=False)
    assert len(registrar.rooms()) == len(meetings) + 1
