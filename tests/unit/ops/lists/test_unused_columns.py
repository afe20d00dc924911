"""An import accounts for the columns and sheets that it leaves out, and its advice never makes a result worse."""

import pytest

from ops.commands.rooms.options.import_files import print_file_warnings, read_import_file
from ops.lists.answers.meanings import Answers
from ops.lists.files.diagnostics import WARNINGS, InvalidImportFile
from ops.lists.list_options import ListOptions
from ops.lists.requests import read_list
from ops.times.calendar_names import load_all_languages
from projections.rooms.domain.meeting_times import format_hours_compactly
from tests.unit.ops.lists.files import workbook
from tests.unit.rooms.planning.campus import TERM
from tests.unit.rooms.planning.registrar import Registrar


def read(data, answers=None, **options):
    data = data.encode() if isinstance(data, str) else data
    return read_list(data, ListOptions(TERM, {1: "Science", 2: "Arts"}, **{"faculty_id": 1} | options), answers)


def hours(imported):
    return [format_hours_compactly(request.fit.hours) for request in imported.requests]


def warnings(imported):
    return [(note.code, *note.values, *note.lines) for note in imported.notes if note.code in WARNINGS]


def refusal(text, **options):
    with pytest.raises(InvalidImportFile) as raised:
        read(text, **options)
    return raised.value


@pytest.mark.parametrize(
    ("titles", "marks"),
    [
        ("M,T,W,TH,F,S,SU", ",T,,TH,,,"),
        ("M,Tu,W,Th", ",x,,x"),
        ("U,M,T,W,R,F,S", "N,N,Y,N,Y,N,N"),
        ("Sun,Mon,Tues,Weds,Thurs,Fri", "0,0,1,0,1,0"),
        ("L,M,MI,J,V,S", ",X,,X,,"),
        ("MON_IND,TUE_IND,WED_IND,THU_IND,FRI_IND", ",Y,,Y,"),
        ("Days,M,T,W,TH,F", "TR,,T,,TH,"),
        ("Mon,Tue,Wed,Thu,Fri,Fee", ",Y,,Y,,Y"),
    ],
)
def test_row_of_weekday_columns_is_read_whole(titles, marks):
    imported = read(f"Course,{titles},Time\nArt,{marks},9-10\n")
    assert (hours(imported), warnings(imported)) == (["TU TH 09:00-10:00"], [])


@pytest.mark.parametrize(
    ("titles", "marks", "roles", "days"),
    [
        ("Mon,Tsd,Wed", "x,x,", {"Tsd": "tuesday"}, "MO TU"),
        ("M,W,TH", "x,x,x", {"M": "monday", "W": "wednesday"}, "MO WE TH"),
        ("M,Seats,TH", "x,9,x", {"M": "-"}, "TH"),
    ],
)
def test_row_of_weekday_columns_that_is_partly_known_is_refused_until_the_others_are_chosen(titles, marks, roles, days):
    text = f"Course,{titles},Time\nArt,{marks},9-10\n"
    error = refusal(text)
    assert [column.name for column in error.table.columns if column.needs_choice] == list(roles)
    assert hours(read(text, answers=Answers(roles=list(roles.items())))) == [f"{days} 09:00-10:00"]


def test_section_that_lost_a_day_in_earlier_releases_keeps_its_id_and_is_a_change():
    header, row = "Course,Section,M,T,W,TH,F,Time\n", "Art,A,,{},,TH,,9-10\n"
    [released], [request] = (
        read("Course,Section,Hours\nArt,A,Th 9-10\n").requests,
        read(header + row.format("T")).requests,
    )
    assert request.transaction_id == released.transaction_id
    registrar = Registrar()
    registrar.send("Art,A,Th 9-10\n", "Course,Section,Hours\n")
    registrar.send(row.format("T"), header)
    assert (registrar.kinds(), len(registrar.sections())) == (["changed"], 1)


@pytest.mark.parametrize("cell", ["Online", "Online Discussion", "Lab - Online"])
def test_section_whose_type_is_online_is_skipped(cell):
    imported = read(
        f"Course,Hours,Schedule Type,Room\nArt,Mo 8-9,Lecture,\nLaw,Tu 8-9,{cell},\nZoo,We 8-9,{cell},A-1\n"
    )
    assert [request.program for request in imported.requests] == ["Art", "Zoo"]
    assert [(note.code, note.lines) for note in imported.notes] == [("online", (3,))]


def test_times_among_other_text_get_a_warning_before_rooms_are_booked_for_the_whole_week():
    imported = read("Course,Cap,Slots\nArt,20,[]\nLaw,20,[MW 0900am-1030am Hall]\n")
    cell = "[MW 0900am-1030am Hall]"
    assert warnings(imported) == [("unread_days", "Slots", cell), ("unused_times", "Slots", cell, 3)]


def test_times_without_a_course_get_a_warning():
    assert warnings(read("Course,Hours\nArt,Mo 8-9\n,Fr 8-9\n")) == [("nameless_meeting", 3)]


def test_unused_days_get_a_warning_with_the_rows_that_lack_them():
    imported = read("Course,Days,Time,Other days\nArt,MW,8-9,F\nLaw,TR,8-9,R\nZoo,F,8-9,\n")
    assert warnings(imported) == [("unused_days", "Other days", "F", 2)]


@pytest.mark.parametrize("days", [("Mon", "Tue", "Wedn", "Fri"), ("poniedziałek", "wtorek", "środa", "piątek")])
def test_unused_days_under_an_unknown_title_are_read_in_the_language_of_the_file(days):
    monday, tuesday, wednesday, friday = days
    imported = read(
        f"Course,Days,Time,Extra\nArt,{monday},8-9,{wednesday}\nLaw,{tuesday},8-9,{tuesday}\nZoo,{friday},8-9,{friday}\n"
    )
    assert warnings(imported) == [("unused_days", "Extra", wednesday, 2)]


def test_unused_codes_in_an_english_file_do_not_load_all_languages():
    before = load_all_languages.cache_info()
    imported = read("Course,Days,Time,Extra\nArt,MW,8-9,LEC\nLaw,TR,8-9,SEM\nZoo,F,8-9,DIS\n")
    assert (len(imported.requests), warnings(imported)) == (3, [])
    assert load_all_languages.cache_info() == before


HEADER = ["No.", "Course", "Hours"]
ROWS = [["Art", "Mo 8-9"], ["Art", "Mo 8-9"], ["Law", "Tu 8-9"]]


def sheets(*lists, names=""):
    numbered = [[HEADER, *([str(number), *row] for number, row in enumerate(rows, 1))] for rows in lists]
    return workbook(*numbered, names=names)


def test_sheet_that_only_repeats_the_list_is_not_advised_and_counts_once():
    data = sheets(ROWS, ROWS[::-1])
    imported = read(data)
    assert (imported.similar_sheets, warnings(imported)) == ((), [])
    assert read(data, sheets=["*"]).requests == imported.requests


def test_sheet_with_further_rows_is_advised_and_adds_only_those():
    data = sheets(ROWS, [ROWS[2], ROWS[0], ["Zoo", "We 8-9"]])
    imported = read(data)
    assert imported.similar_sheets == ["Hoja2"]
    assert hours(read(data, sheets=["*"])) == [*hours(imported), "WE 08:00-09:00"]


def test_equal_sheets_of_different_faculties_are_both_read():
    imported = read(sheets(ROWS[2:], ROWS[2:], names="Science,Arts"), faculty_id=None, sheets=["*"])
    assert [request.faculty_id for request in imported.requests] == [1, 2]


def test_every_section_that_leaves_its_named_room_is_listed():
    registrar = Registrar()
    rows = "Art,A,10,Mo 8-10,plain,K\nLaw,A,10,Mo 8-10,large,K\nZoo,A,10,Tu 8-10,Attic 3,\nBio,A,10,We 8-10,plain,\n"
    registrar.preview(rows, "Course,Section,Seats,Hours,Room,XListings\n", cross_listed=True, keeps_rooms=True)
    combined, unknown = registrar.report.rows_losing_named_rooms
    assert combined.room_problem == {"plain": "Law A leaves large", "large": "Art A leaves plain"}[combined.rooms[0]]
    assert unknown.room_problem == "Attic 3 is not a room of this term"


def test_marks_that_add_to_a_column_of_days_get_a_warning():
    imported = read("Course,Days,M,T,W,TH,F,Time\nArt,M,x,,x,,,9-10\nLaw,TR,,x,,x,,9-10\n")
    assert warnings(imported) == [("unused_days", "W", "x", 2)]


@pytest.mark.parametrize(("titles", "cells"), [("Von,Schluss", "900,1000"), ("Hours", "3"), ("Start,End", ",")])
def test_days_beside_unreadable_times_get_a_warning_before_rooms_are_booked_for_the_whole_week(titles, cells):
    expected = [("unread_days", "Days", "MWF")]
    if titles.startswith("Von"):  # a known title for starts
        expected.insert(0, ("compact_start", "Von", "900"))
    assert warnings(read(f"Course,Seats,Days,{titles}\nArt,20,MWF,{cells}\n")) == expected


def test_sheet_that_would_stop_the_import_is_named_but_not_advised(capsys, tmp_path):
    path = tmp_path / "list.xlsx"
    path.write_bytes(
        workbook([["Course", "Seats"], ["Art", "10"], ["Law", "20"]], [["Course", "Seats"], ["Zoo", "many"]])
    )
    parsed_file = read_import_file(path, read, ())
    assert parsed_file.similar_sheets == ()
    print_file_warnings(parsed_file)
    warning = capsys.readouterr().err
    assert "Hoja2" in warning and "--all-sheets" not in warning


@pytest.mark.parametrize(
    ("titles", "cells"),
    [
        ("Day1,Day2,Time1,Time2", "Mon,Wed,08:30:AM - 09:50:AM,01:30:PM - 02:50:PM"),
        ("Day1,Start1,End1,Day2,Start2,End2", "Mon,08:30:AM,09:50:AM,Wed,1:30: pm,2:50: pm"),
        ("Day1,Day2,Day3,Time1,Time2,Time3", "Mon,Wed,,08:30:AM - 09:50:AM,13:30-14:50,12:00:AM - 12:00:AM"),
    ],
)
def test_numbered_columns_and_a_colon_before_am_are_read(titles, cells):
    imported = read(f"Course,Section,Lab2,Group2,{titles}\nArt,A,1,B,{cells}")
    assert hours(imported) == ["MO 08:30-09:50, WE 13:30-14:50"]
    assert [column.field for column in imported.columns[2:4]] == ["-", "-"]
