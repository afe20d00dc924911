"""Rows of one section at the same time are parallel classes if both their rooms and their instructors differ."""

from datetime import date

import msgspec
import pytest

from ops.lists.list_options import ListOptions, TermDetails
from ops.lists.requests import read_list
from ops.services.imports.list_reader import ReadOptions
from ops.services.imports.row_matching import TermRequests
from ops.services.imports.section_list_parser import SectionList, parse_section_list
from ops.services.imports.write_back import copy_file_with_rooms
from projections.rooms.domain.meeting_times import hour_texts, week_texts
from projections.rooms.domain.term_calendar import TermCalendar
from tests.unit.rooms.planning.campus import TERM
from tests.unit.rooms.planning.registrar import FACULTIES, TEXTS, Registrar

HEADER = "Course,Section,Hours,Room,Instructor"
ADA, BEN = "Mo 8-10,plain,Ada Brook", "Mo 8-10,large,Ben Stone"
DETAILS = TermDetails(TermCalendar(date(2030, 9, 2), date(2030, 12, 20)), Registrar().history.terms[TERM].catalog)


def text_of(rows, header=HEADER):
    return header + "\n" + "".join(f"Art,T,{row}\n" for row in rows.split("|"))


def read(text, **options):
    return read_list(text.encode(), ListOptions(TERM, FACULTIES, faculty_id=1, details=DETAILS, **options))


def lines(imported):
    return [[row.line for row in imported.source_rows[request.transaction_id]] for request in imported.requests]


def noted_lines(imported, code):
    return [line for note in imported.notes if note.code == code for line in note.lines]


@pytest.mark.parametrize("by_room", [False, True])
@pytest.mark.parametrize(
    ("rows", "expected", "duplicates", "warned"),
    [
        (f"{ADA}|{BEN}", [[2], [3]], [], []),
        (f"{ADA}|Mo 8-10,Annex 7,Ben", [[2], [3]], [], []),
        (f"{ADA}|{BEN}|Mo 8-10,large,Eli|Mo 8-10,plain,Dan", [[2, 5], [3, 4]], [4, 5], []),
        (f"Mo 8-10,TBA,TBA|{ADA}|{BEN}", [[2, 3], [4]], [3], []),
        (f"{ADA}|{BEN}|We 8-10,plain,Ada Brook|We 8-10,large,Ben Stone", [[2, 4], [3, 5]], [], []),
        (f"Mo We 8-10,plain,Ada|{BEN}", [[2], [3]], [], []),
        (f"{ADA}|Mo 8-10,Annex 7,Ada Brook", [[2, 3]], [], [3]),
        *((f"{ADA}|Mo 8-10,{room},Ben", [[2, 3]], [3], []) for room in ("PLAIN", "", "TBA", "To be announced")),
    ],
)
def test_rows_are_parallel_only_if_rooms_and_instructors_differ(rows, expected, duplicates, warned, by_room):
    imported = read(text_of(rows), by_room=by_room)
    assert lines(imported) == expected
    assert (noted_lines(imported, "equal"), noted_lines(imported, "room_differs")) == (duplicates, warned)


@pytest.mark.parametrize(
    ("rows", "by_room", "duplicates"),
    [
        (f"{ADA}|{BEN}|Mo 8-10,plain,Ben Stone|Mo 8-10,large,Ada Brook", [[2, 4], [3, 5]], [4]),
        *((f"{ADA}|Mo 8-10,large,{name}", [[2], [3]], []) for name in ('"BROOK, Ada"', "", "T.B.A.", "Staff")),
    ],
)
def test_rows_that_differ_only_in_rooms_count_once_unless_rooms_are_kept(rows, by_room, duplicates):
    imported = read(text_of(rows))
    assert lines(imported) == [sorted(by_room[0] + by_room[1])]
    assert (noted_lines(imported, "equal"), noted_lines(imported, "room_differs")) == (duplicates, by_room[1])
    kept = imported.with_named_rooms()
    assert (lines(kept), noted_lines(kept, "room_differs")) == (by_room, [])


@pytest.mark.parametrize(("roles", "count"), [("room,accounts", 2), ("room,-", 1), ("-,accounts", 1)])
def test_only_used_columns_differ(roles, count):
    text = text_of("Mo 8-10,plain,ada@example.edu|Mo 8-10,large,ada.b@example.edu")
    assert len(read(text, columns=f"program,group,hours,{roles}").requests) == count


def test_classes_that_swap_rooms_are_divided_only_to_keep_them():
    text = text_of(f"{ADA}|{BEN}|We 8-10,plain,Ben Stone|We 8-10,large,Ada Brook")
    assert lines(read(text)) == [[2, 5], [3, 4]]
    assert lines(read(text, by_room=True)) == [[2, 4], [3, 5]]


def test_each_class_has_its_own_hours_and_weeks():
    text = text_of(f"{ADA},1-4|{BEN},3-6|{ADA},7-8|We 8-10,plain,Ada Brook,1-8", HEADER + ",Weeks")
    times = [(*hour_texts(each.fit.hours), *week_texts(each.fit.weeks)) for each in read(text).requests]
    assert times == [("MO 08:00-10:00", "WE 08:00-10:00", "1-8"), ("MO 08:00-10:00", "3-6")]


def test_successor_in_the_same_week_is_not_parallel():
    rows = "Mo We 8-10,plain,Ada,2030-09-02,2030-10-15|Mo We 8-10,large,Ben,2030-10-16,2030-12-20"
    assert lines(read(text_of(rows, HEADER + ",Start date,End date"))) == [[2, 3]]


def test_further_class_takes_no_existing_id():
    before = read(text_of(f"{ADA},1|Mo 8-10,computers,Eli,2", HEADER + ",CRN")).requests
    first, _, last = read(text_of(f"{ADA},1|{BEN},1|Mo 8-10,computers,Eli,2", HEADER + ",CRN")).requests
    assert [first.transaction_id, last.transaction_id] == [request.transaction_id for request in before]


def test_cross_listing_code_does_not_join_parallel_classes():
    imported = read(text_of(f"{ADA},X1|{BEN},X1", HEADER + ",XListings") + f"Law,T,{BEN},X1\nLaw,T,{ADA},X1\n")
    assert lines(imported.with_combined_sections(imported.combinable_listings)) == [[2, 5], [3, 4]]


@pytest.mark.parametrize("group", ["T", None])
@pytest.mark.parametrize(
    ("first", "second", "rooms"),
    [
        ({"details": {"instructor": "Ada"}}, {"details": {"instructor": "Ben"}}, ["plain", "large"]),
        ({"accounts": ["ada@example.edu"]}, {"accounts": ["ben@example.edu"]}, ["plain", "large"]),
        ({"details": {"instructor": "Ada"}}, {}, ["plain", "large"]),
    ],
)
def test_json_rows(group, first, second, rooms):
    row = {"faculty": 1, "program": "Art", "group": group, "hours": "Mo 8-10"}
    body = {"sections": [row | first | {"room": "plain"}, row | second | {"room": "large"}]}
    parsed = parse_section_list(msgspec.convert(body, SectionList).sections, TERM, FACULTIES, DETAILS)
    assert [request.room for request in parsed.parsed_file.requests] == rooms
    assert not parsed.notes


def downloaded_rooms(registrar, rows):
    requests = TermRequests(registrar.history, TERM)
    copy = copy_file_with_rooms(text_of(rows).encode(), requests, FACULTIES, ReadOptions(), TEXTS).copy
    return [line.split(",")[5] for line in copy.data.decode().splitlines()[1:]]


@pytest.mark.parametrize("keeps_rooms", [False, True])
def test_booking_stays_with_its_row_and_the_download_shows_it(keeps_rooms):
    registrar = Registrar()
    registrar.send("", text_of(ADA), keeps_rooms=keeps_rooms)
    [first_room] = downloaded_rooms(registrar, ADA)
    registrar.send("", text_of(f"{ADA}|{BEN}"), keeps_rooms=keeps_rooms)
    bens_room, adas_room = downloaded_rooms(registrar, f"{BEN}|{ADA}")
    assert adas_room == first_room
    assert bens_room not in ("", adas_room)
    assert not registrar.preview("", text_of(f"{ADA}|{BEN}"), keeps_rooms=keeps_rooms).rows_to_send
