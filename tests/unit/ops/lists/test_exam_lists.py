"""Exam lists: dates are never dropped, and a start may come with a duration."""

import pytest

from ops.lists.files.diagnostics import InvalidImportFile
from projections.rooms.domain.meeting_times import meetings
from tests.unit.ops.lists.exam_rows import read, results, warnings

EXAM_FORMS = [
    ("Date;Start;End", "2030-12-16;9:00;11:00"),
    ("Date;Time;End", "2030-12-16;9:00;11:00"),
    ("Date;Start;Duration", "2030-12-16;09:00;120"),
    ("Exam Date;Exam Time;Exam Length", "16 Dec 2030;9 am;2 hours"),
    ("Day;Date;Start;End", "Mon;2030-12-16;9:00;11:00"),
    ("Day;Time", "Mon;2030-12-16 9:00-11:00"),
    ("Day;Start;End", "Mon;2030-12-16 09:00;2030-12-16 11:00"),
    ("Día;Hora", "16/12/2030;9:00-11:00"),
    ("When;Students", "Monday, December 16, 2030 9am-11am;30"),
    ("Date;Students", "2030-12-16 09:00-11:00;30"),
    ("Date and Time;Minutes;Students", "2030-12-16 09:00;120;30"),
    ("Start Date;End Date", "12/16/2030 9:00 AM;12/16/2030 11:00 AM"),
    ("Date;Start;End", "2030-12-16T00:00:00Z;9:00;11:00"),
    ("Start;End", "2030-12-16T09:00:00-05:00;2030-12-16T11:00-05:00"),
    ("Start;Duration", "2030-12-16T14:00:00.000Z;2:00"),
    ("Start;End", "2030-12-17 00:00:00+10;2030-12-17 02:00:00+10"),
]


@pytest.mark.parametrize(("titles", "row"), EXAM_FORMS)
def test_exam_is_booked_on_its_date(titles, row):
    imported = read(titles, row, time_zone="America/Bogota")
    assert (results(imported), warnings(imported)) == (["12-16 09:00-11:00"], [])
    assert "dates" in imported.requests[0].stated


@pytest.mark.parametrize(("titles", "row"), EXAM_FORMS)
def test_exam_is_left_out_in_a_term_without_dates(titles, row):
    assert results(read(titles, row, calendar=None)) == ["needs_first_day"]


def test_offset_is_reported_if_it_changes_a_time_or_cannot_be_applied():
    row = "2030-12-16T09:00+01:00;2030-12-16T11:00+01:00"
    assert [note.code for note in read("Start;End", row, time_zone="Europe/Madrid").notes] == []
    assert [note.code for note in read("Start;End", row, time_zone="Europe/London").notes] == ["offset_converted"]
    without_zone = read("Start;End", row)
    assert (results(without_zone), warnings(without_zone)) == (["12-16 09:00-11:00"], [("offset_ignored",)])


@pytest.mark.parametrize(
    ("title", "cell", "result"),
    [
        ("Duration", "90", "15:30"), ("Duration", "1h 45m", "15:45"), ("Length", "1.5 Hours", "15:30"),
        ("Dauer", "01:30:00", "15:30"), ("Duration (hours)", "2,5", "16:30"), ("duration_minutes", "10", "14:10"),
        ("Duration", "3", "17:00"), ("Duration", "12", "bad_duration"), ("Duration", "1.30", "bad_duration"),
        ("Duration", "0", "bad_duration"), ("Duration", "all day", "bad_duration"), ("Duration", "11 h", "ends_first"),
    ],
)  # fmt: skip
def test_duration_gives_the_end(title, cell, result):
    imported = read(f"Date;Start;{title}", f"2030-12-16;2:00 PM;{cell}")
    assert results(imported)[0].removeprefix("12-16 14:00-") == result
    assert [note.code for note in imported.notes] == ["duration_in_hours"] * (cell == "3")


def test_start_alone_needs_the_duration_option():
    with pytest.raises(InvalidImportFile, match="the end time is missing"):
        read("Date;Time", "2030-12-16;9:00")
    titles, rows = "Date;Start;End;Duration", ("2030-12-16;9:00;10:00;", "2030-12-16;9:00;;30", "2030-12-16;9:00;;")
    assert results(read(titles, *rows)) == ["12-16 09:00-10:00", "12-16 09:00-09:30", "no_end"]
    assert results(read(titles, *rows, duration=45)) == ["12-16 09:00-10:00", "12-16 09:00-09:30", "12-16 09:00-09:45"]


def test_duration_option_does_not_hide_an_end_under_an_unknown_title():
    assert warnings(read("Day;Start;Finish", "Mo;9:00;11:00", duration=60)) == [("unused_times", "Finish", "11:00", 2)]


def test_end_alone_is_not_taken_for_a_start():
    imported = read("Day;Start;End", "Mo;;11:00", "Mo;9:00;11:00", duration=60)
    assert results(imported) == ["no_hours_there", "weekly"]


def test_one_wrong_weekday_does_not_make_all_exams_weekly():
    imported = read("Day;Exam Date;Time", "Mon;2030-12-16;9-11", "Tue;2030-12-17;9-11", "Thu;2030-12-18;9-11")
    assert results(imported)[:2] == ["12-16 09:00-11:00", "12-17 09:00-11:00"]
    assert warnings(imported) == [("other_weekday", 4)]


@pytest.mark.parametrize(("titles", "day"), [("Date;Day;Time", "Mon;"), ("Date;Time", "")])
def test_date_that_is_written_only_once_leaves_the_next_rows_out(titles, day):
    assert results(read(titles, f"2030-12-16;{day}9-11", f";{day}12-14")) == ["12-16 09:00-11:00", "missing_date"]


def test_weekly_classes_may_share_a_list_with_single_meetings():
    rows = "2030-12-16;Mon;9-11", ";Tue;9-11", ";MW;12-14", ";Mon;15-16"
    assert (results(read("Date;Day;Time", *rows))[1:], warnings(read("Date;Day;Time", *rows))) == (["weekly"] * 3, [])
    assert warnings(read("Date;Day;Time", *rows[:2])) == [("weekly_row", 3)]


@pytest.mark.parametrize(
    ("titles", "row", "options", "warning"),
    [
        ("Hours;Exam Date", "MW 9-10;2030-12-16", {}, ("unused_dates", "Exam Date", 2)),
        ("Hours;Termin", "Mo 9-10;16.12.2030", {}, ("unused_dates", "Termin", 2)),
        ("Hours;Held on", "Mo 9-10;Monday, Dec 16", {}, ("unused_dates", "Held on", 2)),
        ("Hours;Notes", "Mo 9-10;only on 16 December 2030", {}, ("unused_dates", "Notes", 2)),
        ("Hours;Date", "Mo 9-10;16/12", {"columns": "program,hours,-"}, ("unused_dates", "Date", 2)),
        ("Students;Date", "30;2030-12-16", {}, ("unread_dates", "Date", "2030-12-16")),
        ("Students;Date", "30;2030-12-16", {"columns": "program,seats,dates"}, ("unread_dates", "Date", "2030-12-16")),
        ("Hours;Start Date;End Date", "Mo 9-10;2030-09-02;2030-10-14", {"calendar": None}, ("dates", "Start Date")),
        ("Hours;Date 1;Date 2;Date 3", "Mo 9-10;2030-09-02;2030-09-16;2030-10-14", {}, ("many_dates", 2)),
    ],
)
def test_date_that_is_not_used_gets_a_warning(titles, row, options, warning):
    imported = read(titles, row, **options)
    assert (len(imported.requests), warnings(imported)[0]) == (1, warning)


@pytest.mark.parametrize(
    "cell", ["2030-08-01 14:22:10", "1.2.10", "Room 12 2030", "MATH 10-2030", "Fall 2030", "Procesos de costos 2"]
)
def test_timestamps_and_codes_are_not_reported_as_dates(cell):
    assert warnings(read("Hours;Other", f"Mo 9-10;{cell}")) == []


@pytest.mark.parametrize(
    ("titles", "row", "code"),
    [
        ("Day;Exam Date;Time", "Mon;09/12/2030;9-11", "unclear_date"),
        ("Date;Time", "47833;9-11", "serial"),
        ("Start;End", "47833.375;47833.4583", "serial"),
    ],
)
def test_exam_with_an_unreadable_date_is_left_out(titles, row, code):
    assert results(read(titles, row)) == [code]


def test_military_times_before_a_second_meeting_are_not_taken_for_a_date():
    [request] = read("Hours", "MW 1000-1150 F 9:00-10:00").requests
    assert len(list(meetings(request.fit.hours))) == 3
