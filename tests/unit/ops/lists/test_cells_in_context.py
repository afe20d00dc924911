"""A cell is read with the help of its row, its column and the term. Text that cannot be read makes its row unclear."""

from datetime import date

import pytest

from ops.lists.files.diagnostics import InvalidImportFile
from ops.lists.list_options import ListOptions
from ops.lists.requests import read_list
from projections.rooms.domain.meeting_times import format_hours_compactly
from projections.rooms.domain.term_calendar import TermCalendar
from tests.unit.ops.lists.exam_rows import read, results, warnings

FOUR_TUESDAYS = "10-15 18:00-20:00, 10-22 18:00-20:00, 10-29 18:00-20:00, 11-05 18:00-20:00"


def hours_or_errors(imported):
    rows = [(request.line, format_hours_compactly(request.fit.hours)) for request in imported.requests]
    return [
        result for _, result in sorted(rows + [(row.row.line, row.reasons[0].code) for row in imported.skipped_rows])
    ]


@pytest.mark.parametrize(
    "cell",
    [
        "15/10/2030 - 07/11/2030",
        "15/10/2030-07/11/2030",
        "10/15/30 \N{EN DASH} 11/7/30",
        "2030-10-15..2030-11-07",
        "2030-10-15 to 2030-11-07",
        "2030-10-15-2030-11-07",
        "15.10.2030 bis 07.11.2030",
        "15-Oct-2030 - 7-Nov-2030",
        "del 15 de octubre al 7 de noviembre de 2030",
        "Oct 15 - Nov 7",
        "from Oct 15 until Nov 7",
        "Tue, Oct 15 - Thu, Nov 7, 2030",
        "15.10.-07.11.",
    ],
)
def test_range_in_one_cell_equals_two_date_columns(cell):
    imported = read("Day;Time;Dates", f"Tue;18-20;{cell}")
    two_columns = read("Day;Time;Start Date;End Date", "Tue;18-20;2030-10-15;2030-11-07")
    assert (results(imported), warnings(imported)) == ([FOUR_TUESDAYS], [])
    assert imported.requests == two_columns.requests


@pytest.mark.parametrize(
    ("cell", "code"),
    [
        ("2030-11-07 to 2030-10-15", "reversed_dates"),
        ("until Oct 15", "open_range"),
        ("from 2030-10-15", "open_range"),
        ("desde el 15/10", "open_range"),
        ("except Oct 15", "open_range"),
        ("Oct 15 -", "open_range"),
        ("03/10/2030 - 07/11/2030", "unclear_date"),
        ("2030-10-15 to the end", "no_date"),
        ("Oct 15-30", "no_date"),
        ("Nov-30", "no_date"),
        ("Friday, Nov. 05", "other_year"),
        ("5/11", "unclear_date"),
        ("Feb 29", "no_date"),
        ("Jun 4", "not_in_term"),
    ],
)
def test_doubtful_dates_make_their_row_unclear(cell, code):
    assert results(read("Day;Time;Dates", f"Tue;18-20;{cell}")) == [code]


@pytest.mark.parametrize(
    ("titles", "row"),
    [
        *(
            ("Date;Time", f"{cell};9-11")
            for cell in ("Monday, Dec. 16", "16-Dec", "16 de diciembre", "16/12", "Dec 16th")
        ),
        ("Day;Time", "Mon 16 Dec;9-11"),
        ("When;Students", "Monday, December 16 9am-11am;30"),
    ],
)
def test_date_without_a_year_lies_in_the_term(titles, row):
    assert results(read(titles, row)) == ["12-16 09:00-11:00"]
    assert results(read(titles, row, calendar=None, first_day=date(2030, 9, 2))) == ["12-16 09:00-11:00"]
    assert results(read(titles, row, calendar=None)) == ["needs_first_day"]


def test_dates_without_a_year_cross_the_new_year():
    winter = TermCalendar(date(2030, 9, 2), date(2031, 2, 14))
    [request] = read("Day;Time;Dates", "Tue;18-20;Dec 17 - Jan 14", calendar=winter).requests
    assert (request.fit.first, request.fit.last) == ("2030-12-17", "2031-01-14")


@pytest.mark.parametrize(
    ("titles", "row", "result"),
    [
        ("Horario;Día", "Ma 19:00 - 20:20;Martes", "TU 19:00-20:20"),
        ("Days;Time", "MW;Mon 8-9, Wed 10-11", "MO 08:00-09:00, WE 10:00-11:00"),
        ("Monday;Tuesday", ";Tue 8-10", "TU 08:00-10:00"),
        ("Days;Time", "Mon;from 8-10", "MO 08:00-10:00"),
        ("Horario;Día", "Ma 19:00 - 20:20;Jueves", "other_days"),
        ("Days;Time", "MW;Mon 8-9", "other_days"),
        ("Days;Time", "TT;8-9", "day_twice"),
        ("Lunes;Martes;Miércoles", ";10-12 L;13-15", "after_time"),
        ("Lunes;Martes;Miércoles", "8-9;10-12 (L);13-15", "after_time"),
        ("Lunes;Martes;Miércoles", ";;13-15 L", "after_time"),
        ("Lunes;Martes;Miércoles", "8-9;L 10-12;13-15", "other_days"),
        ("Lunes;Martes;Miércoles", ";10-12 L, 13-15;", "other_days"),
        ("Día 1;Hora 1;Día 2;Hora 2", "Martes;10-12 L;Jueves;13-15", "after_time"),
        ("Lunes;Martes;Miércoles", ";10-12 hrs.;1-3 p.m.", "TU 10:00-12:00, WE 13:00-15:00"),
    ],
)
def test_weekday_may_be_repeated_but_not_contradicted(titles, row, result):
    assert hours_or_errors(read(titles, row)) == [result]


@pytest.mark.parametrize(
    ("titles", "row"),
    [('"Meeting Days\n(MTWRFSU)";Start;End', "MW;9:00;11:00"), ("Day;Start (24h);End [24h]", "MW;9:00;11:00")],
)
def test_title_may_have_a_legend(titles, row):
    assert hours_or_errors(read(titles, row)) == ["MO WE 09:00-11:00"]


def test_title_with_a_legend_is_not_used_if_the_days_are_known():
    assert results(read("Hours;Day (exam);Date (exam)", "Mo 9-11;Tue;2030-12-17")) == ["weekly"]


@pytest.mark.parametrize(
    ("titles", "row", "times"),
    [
        ("Time", "Noon", "12:00-14:00"),
        ("Start", "12 noon", "12:00-14:00"),
        ("Time", "noon-1:30 pm", "12:00-13:30"),
        ("Start;End", "10 am;Noon", "10:00-12:00"),
        ("Time", "9-NOON", "09:00-12:00"),
    ],
)
def test_noon_is_twelve(titles, row, times):
    assert results(read(f"Date;{titles}", f"2030-12-16;{row}", duration=120)) == [f"12-16 {times}"]


@pytest.mark.parametrize(
    ("titles", "rows"),
    [
        ("Day;Time", ("Mo;8-10", "Mo;afternoon")),
        ("Day;Start;End", ("Mo;8:00;10:00", "Mo;ten;eleven")),
        ("Monday;Tuesday", ("8-10;", ";evening")),
        ("Monday;Tuesday", ("8-10;", "8-10;evening")),
    ],
)
def test_text_that_is_no_time_makes_its_row_unclear(titles, rows):
    assert hours_or_errors(read(titles, *rows)) == ["MO 08:00-10:00", "unreadable_time"]


@pytest.mark.parametrize(
    "cell", ["", "-", "TBA", "T.B.D.", "F TBA", "By arrangement", "Por definir", "Online", "No final exam", "Hours"]
)
def test_row_that_says_it_has_no_time_is_skipped(cell):
    imported = read("Hours", "Mo 8-10", cell)
    assert (imported.skipped_rows, [note.code for note in imported.notes]) == ([], ["no_hours"])


def test_unreadable_time_does_not_hide_a_missing_column():
    with pytest.raises(InvalidImportFile, match="no column for days"):
        read("Time", "8:00-10:00", "evening")


@pytest.mark.parametrize(
    ("title", "whole_term", "part"),
    [
        ("Session", "FULL", "FIRST-HALF"),
        ("Notes", "", "2nd 8 weeks only"),
        ("Ptrm", "1", "A"),
        ("SemesterLength", "Full", "First"),
        ("Periodo", "", "Segunda mitad"),
    ],
)
def test_part_of_the_term_is_shown_among_the_values(title, whole_term, part):
    column = read(f"Hours;{title}", f"Mo 8-10;{whole_term}", f"Mo 8-10;{part}").column_table.by_priority[0].values
    assert [value.text for value in column.values] == [whole_term, part]


@pytest.mark.parametrize("cells", ["〃;〃;〃", "'';Lab;02", "EE;Circuits;”", '"""";"""";01'])
def test_ditto_mark_makes_its_row_unclear(cells):
    text = f"Subject;Course;Section;Hours\nEE;Fields;01;Tu 10-12\n{cells};Th 10-12\n"
    imported = read_list(text.encode(), ListOptions("2030-2", {1: "Engineering"}, faculty_id=1))
    assert hours_or_errors(imported) == ["TU 10:00-12:00", "ditto"]


def read_csv_list(text):
    return read_list(text.encode(), ListOptions("2030-2", {1: "Science"}, faculty_id=1))


def test_row_with_an_unquoted_separator_gets_a_warning():
    imported = read_csv_list("Hours,Course,Section\nMo 8-10,Art, Law and Society,01\nTu 8-10,Art,01,\n")
    assert [(note.code, note.lines) for note in imported.notes] == [("extra_cells", (2,))]


@pytest.mark.parametrize(
    ("title", "cells", "expected"),
    [
        ("Hours north campus", ("", "Tu 14-16", ""), [("unused_times", "Hours north campus", "Tu 14-16", 3)]),
        ("Recitation", ("", "Tu 14-16", "We 9-10"), [("unused_times", "Recitation", "Tu 14-16", 3, 4)]),
        ("Credit hours", ("3", "1-3", "4"), []),
        ("Exam time", ("9:00-11:00",) * 3, []),
    ],
)
def test_ignored_column_of_further_meetings_gets_a_warning(title, cells, expected):
    rows = "".join(f"Art,{section},Mo 8-10,{cell}\n" for section, cell in zip("ABC", cells, strict=True))
    assert warnings(read_csv_list(f"Course,Section,Hours,{title}\n{rows}")) == expected
