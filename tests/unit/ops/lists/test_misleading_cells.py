"""Cells that look like a date or a time, but are not the meeting's."""

from datetime import date

import pytest

from ops.lists.answers.meanings import Answers
from ops.lists.files.diagnostics import InvalidImportFile
from projections.rooms.domain.term_calendar import TermCalendar
from tests.unit.ops.lists.files import workbook
from tests.unit.ops.lists.reading import days, errors, in_weeks, read

FALL_2026 = TermCalendar(date(2026, 9, 7), date(2026, 12, 18))


def exams(*cells):
    return "Course;Hours;Date\n" + "".join(f'Exam {number};8-10;"{cell}"\n' for number, cell in enumerate(cells))


@pytest.mark.parametrize(
    "cell",
    ["Oct 12, 26", "October 12 & 26", "Oct 12, Oct 26", "Oct 12 and Nov 26", "12 Oct, 26 Oct", "12 Oct; 26 Nov",
     "October 12 to 26", "October 12 and 26", "12 y 26 de octubre", "12 de octubre, 26 de octubre"],
)  # fmt: skip
def test_day_in_a_cell_with_several_dates_is_not_a_year(cell):
    parsed_file = read(exams(cell), FALL_2026)
    assert (parsed_file.requests, len(parsed_file.skipped_rows)) == ([], 1)


@pytest.mark.parametrize(
    "cells",
    [["12 Oct 26"], ["Mon, 12 Oct, 26"], ["Oct 12, 26", "Nov 30, 26"], ["Oct 12, 26", "Oct 13, 26", "Oct 14, 26"]],
)
def test_year_with_two_digits_is_read(cells):
    assert days(read(exams(*cells), FALL_2026), FALL_2026)["Exam 0"] == [date(2026, 10, 12)]


def exam_workbook(*cells):
    def write_dates(book, sheet):
        for row, cell in enumerate(cells, 1):
            if isinstance(cell, date):
                sheet.write_datetime(row, 2, cell, book.add_format({"num_format": 14}))

    rows = [[f"Exam {number}", "8-10", str(cell)] for number, cell in enumerate(cells)]
    return workbook([["Course", "Hours", "Date"], *rows], change=write_dates)


@pytest.mark.parametrize("text", ["15/11/2035", "11/15/2035", "15.11.35"])
def test_dates_that_a_spreadsheet_swapped_are_unclear(text):
    parsed_file = read(exam_workbook(date(2035, 10, 11), date(2035, 3, 12), date(2035, 11, 11), text))
    assert days(parsed_file) == {"Exam 2": [date(2035, 11, 11)], "Exam 3": [date(2035, 11, 15)]}
    assert errors(parsed_file) == ["swapped_date"] * 2
    assert "2035-10-11 may mean 2035-11-10" in str(parsed_file.row_errors[0])


@pytest.mark.parametrize(
    "others",
    [[], [date(2035, 10, 23), "15/11/2035"], ["15/11/2035", "05/11/2035"], [date(2035, 10, 3), "15/11/2035"]],
)
def test_date_cells_are_trusted_unless_the_column_shows_a_swap(others):
    assert days(read(exam_workbook(date(2035, 10, 11), *others)))["Exam 0"] == [date(2035, 10, 11)]


@pytest.mark.parametrize("no_days", ["", "TBA", "ARR"])
@pytest.mark.parametrize("zero", ["00:00", "0:00", "0000", "0", "12:00 AM", "00:00:00"])
def test_row_with_zero_times_and_no_days_has_no_meeting(no_days, zero):
    rows = f"Art;1;MW;07:00;08:00\nArt;1;{no_days};{zero};{zero}\nThesis;1;{no_days};{zero};{zero}\n"
    parsed_file = read("Course;Section;Days;Start;End\n" + rows)
    assert (len(days(parsed_file)["Art"]), errors(parsed_file)) == (30, [])
    assert [(note.code, note.lines) for note in parsed_file.notes] == [("no_hours", (3, 4))]


@pytest.mark.parametrize(
    "text",
    [
        "Course;Hours\nArt;Mo 8-10\nThesis;TBA 00:00-00:00\n",
        "Course;Monday;Tuesday;Wednesday\nArt;8-10;0:00-0:00;\nThesis;0:00-0:00;0:00-0:00;0:00-0:00\n",
        "Course;Days 1;Start 1;End 1;Days 2;Start 2;End 2\nArt;Mo;8:00;10:00;TBA;0:00;0:00\n",
        "Course;Days;Start;Duration\nArt;Mo;8:00;120\nThesis;;00:00;0\n",
        "Course;Days;Start;End;Dates\nArt;Mo;8:00;10:00;\nThesis;;0:00;0:00;2035-09-03 - 2035-12-14\n",
    ],
)
def test_zero_times_are_placeholders_in_every_layout(text):
    parsed_file = read(text)
    assert (days(parsed_file), errors(parsed_file)) == ({"Art": in_weeks(range(1, 16))}, [])


@pytest.mark.parametrize("cells", ["Mo;00:00;00:00;", ";00:00;00:00;2035-10-01"])
def test_zero_times_on_a_day_are_unclear(cells):
    parsed_file = read(f"Course;Days;Start;End;Date\nArt;Tu;7:00;8:00;2035-10-02\nLaw;{cells}\n")
    assert (list(days(parsed_file)), errors(parsed_file)) == (["Art"], ["midnight_range"])


def test_list_with_only_zero_times_does_not_take_the_whole_week():
    with pytest.raises(InvalidImportFile):
        read("Course;Days;Start;End\nThesis;;00:00;00:00\n")


def unread(title, *cells, **options):
    rows = "".join(f"Course {number};20;{cell}\n" for number, cell in enumerate(cells))
    return [note.code for note in read(f"Course;Students;{title}\n{rows}", **options).unread_times]


@pytest.mark.parametrize(
    ("title", "cells"),
    [
        ("Mtg Days", ["M"]),
        ("Info", ["MWF", "TR", "TBA"]),
        ("Info", ["MW"]),
        ("Period", ["Mon P1", "Tue P3"]),
        ("Belegung", ["Mo 1. DS", "Di 2. DS"]),
        ("Turno", ["Lunes mañana"]),
        ("Info", ["2M12", "35T34"]),
        ("Info", ["Tu 3"]),
        ("Info", ["M W F 9", "T R 3"]),
        ("Info", ["MWF 0900 0950", "TR 1000 1120"]),
        ("Info", ["M1", "T2", "W1"]),
        ("Slot", ["M1", "M2"]),
        ("Info", ["lunes 1-2", "martes 3-4"]),
        ("Monday;Tuesday;Wednesday", ["X;;", ";;"]),
    ],
)
def test_unused_weekdays_are_a_sign_of_unread_times(title, cells):
    assert unread(title, *cells) == ["unread_days"]


@pytest.mark.parametrize(
    ("title", "cell"),
    [
        ("Termin", "15.10.2035"),
        ("Held on", "Oct 15"),
        ("Requested date", "03/12/2035"),
        ("Period", "2035-09-03 - 2035-10-19"),
    ],
)
def test_unused_dates_in_the_term_are_a_sign_of_unread_times(title, cell):
    assert unread(title, cell) == ["unread_dates"]


@pytest.mark.parametrize(
    ("title", "cells"),
    [
        ("Shift", ["M", "T"]),
        ("Requested by", ["Domingo"]),
        ("Info", ["2M" + "222222M" * 25 + "x"]),
        ("Degree", ["MA", "MS"]),
        ("Size", ["S", "M", "L"]),
        ("Level", ["L1", "L2", "M1"]),
        ("Wing", ["M101", "T204", "W310"]),
        ("Remark", ["first year", "Monday is best", "none"]),
        ("Days", ["3", "2"]),
        ("Submitted on", ["2035-10-15"]),
        ("Fecha de solicitud", ["15/10/2035"]),
        ("Stamp", ["2035-10-15 14:22:10"]),
        ("Date", ["2035-06-15"]),
        ("Version", ["3.10", "10.10"]),
        ("Start Date;End Date", ["2035-09-04;2035-12-07"]),
    ],
)
def test_other_columns_leave_a_list_of_requests_alone(title, cells):
    assert unread(title, *cells) == []


def test_only_marking_a_column_as_unused_dismisses_it():
    assert unread("Info", "MWF", answers=Answers(roles=[("Info", "-")])) == []
    assert unread("Info", "MWF", columns="program,seats,-") == []
    assert unread("Info", "MWF", answers=Answers(roles=[("Info", "days")])) == ["unread_days"]
    assert unread("Info", "MWF", roles={"info": "~-"}) == ["unread_days"]


@pytest.mark.parametrize(
    ("text", "code"),
    [
        ("M;MTH101;L17;1000;1100\nTh;PHY103;L7;1200;1300\nW;BIO2;L5;1400;1500\n", "no_header"),
        (";MTH101;R100;1000;1100\nTh;MTH101;R200;1200;1300\n", "no_header"),
        ("Monday;R101;R102;R103\n8-10;MTH101;PHY103;BIO200\n10-12;ART100;LAW100;ZOO100\n", "grid"),
        ("Tag;R101;R102;R103\nMo;MTH101;PHY103;BIO200\nDi;ART100;LAW100;ZOO100\n", "grid"),
    ],
)
def test_list_without_a_header_is_told_from_a_grid(text, code):
    with pytest.raises(InvalidImportFile) as raised:
        read(text)
    assert raised.value.diagnostic.code == code
