"""Imports with dates, and imports into a running term. The term runs from August 31, with exams from December 14."""

from datetime import date
from uuid import uuid4

import pytest

from ops.lists.list_options import ListOptions, TermDetails
from ops.lists.requests import read_list
from projections.rooms.commands import Amendment, CorrectPlacements, OpenTerm, SetTermDates, TermChangeResult
from projections.rooms.domain.meeting_times import parse_meeting_times, parse_week_ranges, weeks_in
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requirements import WHOLE_TERM, Requirements
from projections.rooms.domain.term_calendar import TermCalendar, requested_times
from tests.unit.rooms.planning.campus import ROOMS, TERM
from tests.unit.rooms.planning.registrar import FACULTIES, OPERATOR, Registrar

DATED = "Course,Section,Students,Hours,Start date,End date\n"
TODAY = "2026-10-21"  # a Wednesday


@pytest.fixture
def registrar():
    return Registrar(has_dates=True)


def meetings(registrar, program):
    """Return the date and room of each meeting of a course."""
    return sorted(
        (f"{meeting.day:%m-%d}", room)
        for section in registrar.sections()
        if section.program == program
        for room, when in section.placements
        for meeting in when.occurrences()
    )


def days(registrar, program):
    return [day for day, _ in meetings(registrar, program)]


def test_courses_that_end_and_begin_in_the_same_week_share_a_room(registrar):
    registrar.send("Art,A,60,Mo We 8-10,2026-09-02,2026-09-14\nMath,A,60,Mo We 8-10,2026-09-16,2026-09-21", DATED)
    assert days(registrar, "Art") == ["09-02", "09-07", "09-09", "09-14"]
    assert days(registrar, "Math") == ["09-16", "09-21"]


def test_part_term_course_skips_a_break_but_an_exam_does_not(registrar):
    registrar.send("Art,A,60,Mo 8-10,2026-11-30,2027-01-08\nExam,A,60,Mo 8-10,2026-12-14,2026-12-14", DATED)
    assert (days(registrar, "Art"), days(registrar, "Exam")) == (["11-30", "12-07"], ["12-14"])


def test_rows_of_one_section_keep_their_different_end_dates(registrar):
    rows = "Art,A,60,Mo 8-10,2026-09-07,2026-09-28\nArt,A,60,We 8-10,2026-09-07,2026-09-23"
    registrar.send(rows, DATED)
    assert days(registrar, "Art") == ["09-07", "09-09", "09-14", "09-16", "09-21", "09-23", "09-28"]
    assert not registrar.preview(rows, DATED, since="2026-09-15").changed_rows


def test_transaction_ids_are_those_of_earlier_releases():
    rows = "Art,A,60,Mo We 8-10,2026-09-02,2026-09-14\nMath,A,60,Mo We 8-10,2026-09-02,2026-12-18"
    details = TermDetails(TermCalendar(date(2026, 8, 31), date(2026, 12, 18)))
    requests = read_list((DATED + rows).encode(), ListOptions(TERM, FACULTIES, faculty_id=1, details=details)).requests
    assert [request.fit.first for request in requests] == ["2026-09-02"] * 2
    released_ids = ["fff1d6dd-b1b1-5eef-ab31-0b2153b67ca7", "8bc03af6-da7b-51df-901c-3e90dd92b17d"]
    assert [request.transaction_id for request in requests] == released_ids


def test_import_records_the_assumed_start_date_of_a_term_without_dates():
    imported = Registrar().read("Course,Date,Start,End\nExam,2026-10-14,9:00,11:00", first_day=date(2026, 8, 31))
    assert imported.requests[0].fit.term_start == "2026-08-31"


@pytest.mark.parametrize("options", [{"replaces": None}, {"replaces": False}, {"by_faculty": True}])
def test_reimporting_a_list_once_rounded_to_whole_weeks_adds_a_note_and_no_events(registrar, options):
    rows = "Art,A,60,Mo We 8-10,2026-12-02,2026-12-18"
    registrar.send_as_released(rows, DATED)
    events = registrar.driver.batches[-1].last_seq
    preview = registrar.send(rows, DATED, **options)
    assert (preview.changed_rows, registrar.driver.batches[-1].last_seq) == ([], events)
    assert registrar.report.rows[0].notes[0].startswith("booked by whole weeks")


def test_replace_option_gives_exact_dates_to_a_course_rounded_to_whole_weeks(registrar):
    rows = "Art,A,60,Mo We 8-10,2026-12-02,2026-12-18"
    registrar.send_as_released(rows, DATED)
    assert days(registrar, "Art") == ["11-30", "12-02", "12-07", "12-09", "12-14", "12-16"]
    registrar.send(rows, DATED)
    assert (days(registrar, "Art"), registrar.count("Reserved")) == (["12-02", "12-07", "12-09"], 1)
    assert not registrar.preview(rows, DATED).changed_rows


def test_end_date_change_within_the_same_week_amends_the_request(registrar):
    registrar.send("Art,A,60,Mo We 8-10,2026-09-07,2026-09-16", DATED)
    assert registrar.preview("Art,A,60,Mo We 8-10,2026-09-07,2026-09-14", DATED, replaces=None).changed_rows
    registrar.send("Art,A,60,Mo We 8-10,2026-09-07,2026-09-14", DATED)
    assert days(registrar, "Art") == ["09-07", "09-09", "09-14"]


@pytest.mark.parametrize(("since", "first_day"), [(TODAY, "10-21"), (WHOLE_TERM, "08-31"), ("2026-08-01", "08-31")])
def test_new_row_is_booked_from_today_only_if_the_term_has_started(registrar, since, first_day):
    registrar.send("Art,A,60,Mo We 8-10,2026-08-31,2026-12-18", DATED, since=since)
    assert days(registrar, "Art")[0] == first_day


def test_planner_uses_a_room_that_was_booked_only_in_the_past(registrar):
    registrar.send("Talk,A,60,Mo 8-10,2026-09-07,2026-09-07", DATED)
    assert registrar.send("Art,A,60,Mo 8-10,", since=TODAY).planned_rooms.popitem()[1] == "large"


def test_changed_row_leaves_past_meetings_alone(registrar):
    registrar.send("Art,A,30,Mo 8-10,")
    before = meetings(registrar, "Art")
    registrar.send("Art,A,60,Tu 8-10,", since=TODAY)
    assert meetings(registrar, "Art")[:9] == [*before[:8], ("10-27", "large")]
    assert not registrar.preview("Art,A,60,Tu 8-10,", since="2026-11-04").changed_rows


def test_replacement_of_a_part_term_course_does_not_rebook_past_meetings(registrar):
    header = "Course,Section,Students,Hours,Weeks,Classrooms\n"
    registrar.send("Art,A,35,Mo 8-10,7-10,1", header)
    preview = registrar.send("Art,A,30,Mo 8-10,7-10,2", header, since=TODAY, releases=False)
    assert preview.rows[0].result.fit.first == TODAY
    assert [day for day, room in meetings(registrar, "Art") if room == "computers"] == ["10-26", "11-02"]


@pytest.mark.parametrize("row", ["Art,A,30,Mo 8-10,,", "Art,A,30,Mo 8-10,2026-09-07,2026-11-30"])
@pytest.mark.parametrize("change", [{"cancels": True}, {"dates": (("2026-11-03", 600, 720),)}])
def test_meeting_that_was_changed_by_hand_does_not_make_its_row_a_changed_row(registrar, row, change):
    amendment = Amendment(1, registrar.send(row, DATED, since=TODAY).rows[0].wish.transaction_id, **change)
    correction = CorrectPlacements("fix", TERM, OPERATOR, "why", amendments=(amendment,))
    answer = registrar.driver.do(correction._replace(first="2026-11-02", last="2026-11-02"))
    assert isinstance(answer, TermChangeResult)
    [preview_row] = registrar.preview(row, DATED, since="2026-10-28").rows
    assert preview_row.is_known and not preview_row.former and not preview_row.changes


def test_successive_imports_move_a_section_only_from_each_imports_date(registrar):
    registrar.send("Art,A,30,Mo 8-10,")
    registrar.send("Code,A,30,Mo 8-10,pc", since=TODAY, move=True)
    registrar.send("Big,A,60,Mo 10-12,\nTalk,A,35,Mo 9-11,", since="2026-11-04", move=True)
    assert {room for day, room in meetings(registrar, "Art") if day < "10-21"} == {"computers"}
    assert meetings(registrar, "Code")[0] == ("10-26", "computers")
    assert meetings(registrar, "Art")[8:11] == [("10-26", "plain"), ("11-02", "plain"), ("11-09", "large")]


def test_planner_does_not_move_past_meetings_to_fit_a_row_with_explicit_weeks(registrar):
    registrar.send("Art,A,30,Mo 8-10,")
    header = "Course,Section,Students,Hours,Weeks,Needs\n"
    preview = registrar.send("Code,A,30,Mo 8-10,1-10,pc", header, since=TODAY, move=True)
    assert (preview.assigned_count, preview.moves) == (0, [])


def test_plan_avoids_the_rooms_of_an_overlapping_term(registrar):
    registrar.driver.do(OpenTerm(str(uuid4()), "short", ROOMS, OPERATOR))
    registrar.driver.do(SetTermDates(str(uuid4()), "short", OPERATOR, "2026-11-01", "2027-01-29"))
    requirements = Requirements(35, hours=parse_meeting_times(["MO 08:00-10:00"]))
    registrar.driver.reserve("other", 1, 0, term="short", fit=requirements, program="Other", program_id=99)
    registrar.driver.accept("other")
    preview = registrar.send("Art,A,35,Mo 8-10,,\nMath,A,35,Mo 8-10,2026-09-07,2026-10-26", DATED)
    assert [row.planned for row in preview.rows] == ["large", "plain"]


def test_conflict_report_and_suggested_times_use_the_rows_exact_dates(registrar):
    rows = "Art,A,60,Mo We 8-10,2026-09-02,2026-09-16\nMath,A,60,Mo We 8-10,2026-09-16,2026-09-28"
    preview = registrar.preview(rows, DATED)
    [slot] = preview.plan.full_slots
    assert (slot.hours[:2], weeks_in(slot.hours)) == (parse_meeting_times(["WE 08:00-10:00"]), parse_week_ranges(["3"]))
    suggestions = preview.unassigned_reasons[1].other_times
    assert suggestions
    for times, _ in suggestions:
        assert not requested_times(preview.calendar, times) - preview.calendar.days(
            date(2026, 9, 16), date(2026, 9, 28)
        )
        assert not Times.of(times).overlaps(Times.of(preview.rows[0].wish.fit.times))


def test_room_of_past_meetings_is_not_reported_as_too_small(registrar):
    registrar.send("Art,A,35,Mo 8-10,")
    (moved,) = registrar.send("Art,A,60,Mo 8-10,", since=TODAY).rows
    assert {room for _, room in meetings(registrar, "Art")} == {"plain", "large"}
    assert list(moved.too_small) == []
    (crowded,) = registrar.preview("Art,A,95,Mo 8-10,", since=TODAY).rows
    assert list(crowded.too_small) == ["large"]
