"""Bookings with real dates: first and last days, changes from today, single meetings, and terms that share rooms."""

from datetime import date

import pytest

from projections.rooms.commands import (
    CloseTerm,
    CorrectPlacements,
    OpenTerm,
    PlacementChange,
    Release,
    TermChangeResult,
)
from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.domain.meeting_times import parse_meeting_times, parse_week_ranges
from projections.rooms.domain.requirements import WHOLE_TERM, Requirements
from projections.rooms.history.store import RequestHistory
from projections.rooms.machine import RoomsMachine
from projections.rooms.queries.explanations import build_explanation
from projections.rooms.queries.placements import PlacementQuery
from projections.rooms.queries.undo import UndoRefused
from tests.unit.rooms.driver import Driver
from tests.unit.rooms.spring_campus import FROM_TODAY, MONDAY, OPERATOR, PAST, ROOMS, TERM, TODAY, SpringCampus, on


@pytest.fixture
def campus():
    return SpringCampus()


@pytest.fixture
def running(campus):
    """Return a campus on which the section `algebra` has had room A1 on Mondays since the term began."""
    campus.book("algebra", seats=15)
    return campus


def test_courses_that_end_and_begin_in_one_week_share_a_room(campus):
    hours = parse_meeting_times(["MO 08:00-10:00", "WE 08:00-10:00"])
    campus.book("early", hours=hours, seats=60, last="2027-03-01")
    campus.book("late", hours=hours, seats=60, first="2027-03-03", last="2027-03-08")
    assert campus.meetings("early") == ["02-22 08:00 A3", "02-24 08:00 A3", "03-01 08:00 A3"]
    assert campus.meetings("late") == ["03-03 08:00 A3", "03-08 08:00 A3"]


@pytest.mark.parametrize(
    ("fields", "days"),
    [
        ({"weeks": parse_week_ranges(["4-6"]), "skips_breaks": True}, ["03-15", "03-29"]),
        ({"weeks": parse_week_ranges(["4-6"])}, ["03-15", "03-22", "03-29"]),
        ({"weeks": parse_week_ranges(["5"]), "skips_breaks": True}, ["03-22"]),
        ({"first": "2027-03-15", "last": "2027-03-30"}, ["03-15", "03-29"]),
        ({"since": TODAY}, ["03-15", "03-29", "04-05"]),
        ({"since": TODAY, "first": "2027-03-08", "last": "2027-03-15"}, ["03-08", "03-15"]),
        ({"dates": (("2027-03-22", 480, 600), ("2027-03-29", 540, 660))}, ["03-22", "03-29"]),
    ],
)
def test_booking_has_meetings_on_exactly_the_requested_dates(campus, fields, days):
    campus.book("course", **fields)
    assert [meeting[:5] for meeting in campus.meetings("course")] == days


@pytest.mark.parametrize(
    ("fields", "reason"),
    [
        ({"first": "2027-05-01"}, "2027-05-01 is not within the term"),
        ({"first": "2027-03-09", "last": "2027-03-02"}, "is before the first day"),
        ({"first": "2027-03-09", "last": "2027-03-12"}, "there is no meeting"),
        ({"last": "March 3"}, "last (hasta) must be a date"),
        ({"dates": (("2027-03-22", 480, 600), ("2027-03-22", 540, 660))}, "overlap"),
        ({"details": (("note", "two\nlines"),)}, "details (detalles)"),
    ],
)
def test_bad_dates_are_refused_without_an_event(campus, fields, reason):
    batches = len(campus.batches)
    result = campus.book("course", **fields)
    assert (result.code, len(campus.batches)) == ("BAD_FIELD", batches) and reason in result.reason


def test_request_made_before_the_term_starts_uses_the_older_event_version(campus):
    campus.book("course", since="2027-01-10", skips_breaks=True)
    assert [entry.version for entry in campus.events("Reserved")] == [3]


def test_retry_on_a_later_day_or_with_other_details_is_the_same_request(campus):
    first = campus.book("course", since=TODAY, details=(("title", "Algebra"),))
    assert campus.book("course", since="2027-03-17") == first
    assert campus.book("course", since=TODAY, first="2027-03-29").code == "CONFLICT"


def test_retry_with_dates_matches_a_request_that_an_older_release_rounded_to_weeks(campus):
    first = campus.book("course", weeks=parse_week_ranges(["2-4"]))
    assert campus.book("course", weeks=parse_week_ranges(["2-4"]), first="2027-03-03", last="2027-03-15") == first


def test_undated_request_that_conflicts_only_with_past_meetings_is_booked_from_today(campus):
    campus.book("exam", seats=60, weeks=parse_week_ranges(["2"]))
    assert campus.book("whole", seats=60, since=WHOLE_TERM).status == "DENIED"
    assert campus.book("stated", seats=60, weeks=parse_week_ranges(["2-4"])).status == "DENIED"
    assert campus.book("seminar", seats=60).fit.since == TODAY
    assert campus.meetings("seminar") == ["03-15 08:00 A3", "03-29 08:00 A3", "04-05 08:00 A3"]


def test_release_from_today_keeps_past_meetings_and_frees_the_room_for_new_bookings(campus):
    campus.book("algebra", seats=60)
    assert campus.do(Release("algebra", 1, OPERATOR, "ended", first="2027-03-29")).code == "BAD_FIELD"
    assert campus.do(Release("algebra", 1, OPERATOR, "ended", since=TODAY)).code == "RELEASED"
    assert campus.meetings("algebra") == [meeting.replace("A1", "A3") for meeting in PAST]
    assert campus.book("exam", seats=60, weeks=parse_week_ranges(["2"])).status == "DENIED"
    assert campus.book("office", hours=(), seats=60).classrooms == ("A3",)


def test_larger_enrollment_moves_only_future_meetings(running):
    running.amend("algebra", FROM_TODAY, seats=35)
    assert running.meetings("algebra") == [*PAST, "03-15 08:00 A2", "03-29 08:00 A2", "04-05 08:00 A2"]
    requirements, _ = running.machine.inventory.placements((1, "algebra"))
    assert [requirements.seats_on(date(2027, 3, day)) for day in (9, 10)] == [15, 35]


def test_changing_hours_keeps_past_meetings_and_single_date_exceptions(running):
    running.move("algebra", "A1", "A3", on("2027-03-29"))
    running.amend("algebra", on("2027-04-05"), dates=(("2027-04-06", 600, 720),))
    running.amend("algebra", FROM_TODAY, hours=parse_meeting_times(["MO 09:00-11:00"]))
    assert running.meetings("algebra") == [*PAST, "03-15 09:00 A1", "03-29 09:00 A3", "04-06 10:00 A1"]


def test_changing_hours_gives_an_unplaced_meeting_the_usual_room(running):
    running.move("algebra", "A1", "", on("2027-03-01"))
    running.amend("algebra", {}, hours=parse_meeting_times(["MO 08:00-09:30"]))
    days = "02-22", "03-01", "03-08", "03-15", "03-29", "04-05"
    assert running.meetings("algebra") == [f"{day} 08:00 A1" for day in days]


def test_cancelling_one_or_all_later_meetings_frees_the_room(running):
    running.amend("algebra", on("2027-03-15"), cancels=True)
    running.amend("algebra", {"first": "2027-04-01"}, cancels=True)
    assert running.meetings("algebra") == [*PAST, "03-29 08:00 A1"]
    assert running.book("talk", dates=(("2027-03-15", 480, 600),)).classrooms == ("A1",)
    assert "no meeting on these dates" in running.amend("algebra", on("2027-03-15"), cancels=True).reason


@pytest.mark.parametrize(
    ("scope", "values"),
    [
        (FROM_TODAY, {"seats": 50}),
        (FROM_TODAY, {"hours": parse_meeting_times(["TU 08:00-10:00"])}),
        (on("2027-03-15"), {"cancels": True}),
        (on("2027-03-15"), {"dates": (("2027-03-16", 480, 600),)}),
        ({}, {"details": (("title", "Algebra"),)}),
    ],
)
def test_undo_restores_an_amended_request(running, scope, values):
    before = running.machine.inventory.placements((1, "algebra"))
    running.amend("algebra", scope, **values)
    assert running.machine.inventory.placements((1, "algebra")) != before
    assert isinstance(running.undo(), TermChangeResult)
    assert running.machine.inventory.placements((1, "algebra")) == before


def test_undo_refuses_a_room_that_the_section_has_outgrown(running):
    running.move("algebra", "A1", "A3", FROM_TODAY)
    move_seq = running.batches[-1].last_seq
    running.amend("algebra", FROM_TODAY, seats=55)
    with pytest.raises(UndoRefused, match=r"raised the enrollment .* to 55; room A1 has 20 seats"):
        running.undo(move_seq)


def test_shortening_a_term_is_refused_for_a_dated_exam_but_not_for_weekly_meetings(running):
    running.book("exam", dates=(("2027-04-08", 480, 600),))
    assert "Sistemas exam on 2027-04-08" in running.set_dates(TERM, None, "2027-04-02").reason
    running.do(Release("exam", 1, OPERATOR, "ended"))
    running.set_dates(TERM, None, "2027-04-02")
    assert running.meetings("algebra")[-1] == "03-29 08:00 A1"


def test_initial_term_dates_must_match_the_start_date_assumed_by_an_import(campus):
    campus.book("exam", term="draft", weeks=parse_week_ranges(["8"]), term_start="2028-02-21")
    assert "exam on 2028-04-10" in campus.set_dates("draft", "2028-02-14", "2028-06-01").reason
    assert isinstance(campus.set_dates("draft", "2028-02-22", "2028-06-01"), TermChangeResult)


def test_overlapping_terms_share_rooms_although_their_weeks_begin_on_other_days(running):
    running.set_dates("short", "2027-04-04", "2027-05-01")
    assert running.book("botany", term="short").classrooms == ("A2",)
    assert running.book("later", term="short", first="2027-04-10").classrooms == ("A1",)
    assert "in term short" in running.move("algebra", "A1", "A2", FROM_TODAY).reason
    assert "in term spring" in running.correct("short", closes=("A1",), **on("2027-04-05")).reason
    assert "(term short)" in running.set_dates(TERM, None, "2027-04-16").reason
    running.do(CloseTerm("short", OPERATOR, drops_meetings=True))
    assert isinstance(running.move("algebra", "A1", "A2", FROM_TODAY), TermChangeResult)


def test_list_row_that_no_room_can_hold_is_recorded_once_and_can_be_dismissed(campus):
    first = campus.book("huge", seats=500, origin=(("list", "main"),))
    assert (first.status, first.code) == ("INVALID", "NO_SUCH_ROOM")
    assert campus.book("huge", seats=500, origin=(("list", "main"),)) == first
    campus.correct(dismisses=((1, "huge"),))
    history = RequestHistory.of(campus.batches)
    assert (history.unsatisfiable, history.dismissed) == ({0}, {0: history.seq})


def test_move_of_meetings_with_overlapping_hours_on_different_dates_can_be_undone():
    campus = SpringCampus()
    campus.book("talks", hours=(), dates=(("2027-03-15", 480, 600), ("2027-03-29", 540, 660), ("2027-04-05", 480, 600)))
    before = campus.meetings("talks")
    campus.move("talks", "A1", "A2", {"first": "2027-03-15", "last": "2027-03-29"})
    assert isinstance(campus.undo(), TermChangeResult)
    assert campus.meetings("talks") == before


def test_exact_amendment_from_today_that_changes_a_past_meeting_is_refused():
    campus = SpringCampus()
    campus.book("lecture")
    reply = campus.amend("lecture", {"since": TODAY, "exact": True}, hours=parse_meeting_times(["MO 10:00-12:00"]))
    assert (reply.code, "on 2027-02-22 would change" in reply.reason) == ("OVERTAKEN", True)


def test_term_end_can_change_after_an_all_week_request_is_booked_from_today():
    campus = SpringCampus()
    campus.reserve("all rooms", 3, 0, term=TERM, fit=Requirements(hours=MONDAY, last="2027-03-01"), accept=True)
    assert campus.reserve("office", 1, 0, term=TERM, accept=True).fit.since == TODAY
    assert isinstance(campus.set_dates(TERM, None, "2027-04-02"), TermChangeResult)


def test_rescheduling_a_past_meeting_keeps_its_original_enrollment(campus):
    campus.book("exam", seats=15, dates=(("2027-03-03", 480, 600),))
    campus.amend("exam", FROM_TODAY, seats=35)
    campus.amend("exam", on("2027-03-03"), dates=(("2027-03-03", 600, 720),))
    requirements, _ = campus.machine.inventory.placements((1, "exam"))
    assert requirements.seats_on(date(2027, 3, 3)) == 15


def test_amending_hours_adds_no_past_meetings_to_a_section_that_has_not_met(campus):
    campus.book("seminar", hours=parse_meeting_times(["TH 08:00-10:00"]), first="2027-03-08", last="2027-03-19")
    campus.amend("seminar", FROM_TODAY, hours=MONDAY)
    assert campus.meetings("seminar") == ["03-15 08:00 A1"]


def test_rescheduling_a_meeting_to_a_time_without_a_free_room_is_refused(running):
    for name in ("first", "second", "third"):
        running.book(name, dates=(("2027-03-16", 600, 720),))
    running.move("algebra", "A1", "A2", FROM_TODAY)
    assert running.amend("algebra", on("2027-03-15"), dates=(("2027-03-16", 600, 720),)).code == "NOT_FREE"


def test_resubmitting_previewed_changes_moves_the_same_meetings(campus):
    campus.book("office", hours=())
    change = PlacementChange(1, "office", "A1", "A2", weeks=parse_week_ranges(["4"]))
    scope = {"since": "2027-03-15", "last": "2027-03-21"}
    command = CorrectPlacements("preview", TERM, OPERATOR, "test", changes=(change,), **scope)
    campus.correct(changes=campus.machine.decide(command, 0).answer.changes, **scope)
    moved_days = [meeting[:5] for meeting in campus.meetings("office") if meeting.endswith("A2")]
    assert moved_days == [f"03-{day}" for day in range(15, 22)]


def test_shorter_term_is_refused_for_an_exam_that_has_lost_its_room(campus):
    campus.book("exam", dates=(("2027-04-08", 480, 600),))
    campus.move("exam", "A1", "", {})
    assert campus.set_dates(TERM, None, "2027-04-02").reason.code == "DATES_DROPPED"


def test_room_closed_in_an_overlapping_term_cannot_be_booked_but_can_be_closed(running):
    running.set_dates("short", "2027-04-04", "2027-05-01")
    running.correct("short", closes=("A2",))
    assert "it is closed in term short" in running.move("algebra", "A1", "A2", FROM_TODAY).reason
    assert isinstance(running.correct(closes=("A2",), **FROM_TODAY), TermChangeResult)


def test_new_hours_for_a_list_of_dates_must_cover_its_weekdays(campus):
    campus.book("talks", dates=(("2027-03-15", 480, 600), ("2027-03-30", 480, 600)))
    assert "other weekdays" in campus.amend("talks", FROM_TODAY, hours=parse_meeting_times(["MO 10:00-12:00"])).reason
    campus.amend("talks", FROM_TODAY, hours=parse_meeting_times(["MO 10:00-12:00", "TU 10:00-12:00"]))
    assert campus.meetings("talks") == ["03-15 10:00 A1", "03-30 10:00 A1"]


def test_amendment_of_an_unknown_transaction_is_refused(campus):
    assert campus.amend("unknown", FROM_TODAY, seats=10).code == "UNKNOWN_TRANSACTION"


def test_move_without_a_free_room_is_refused_even_if_the_dates_include_a_break(campus):
    campus.book("choir", hours=parse_meeting_times(["MO 08:00-10:00", "SA 08:00-10:00"]), seats=50)
    assert campus.move("choir", "A3", None, {"first": "2027-03-22", "last": "2027-03-27"}).code == "NOT_FREE"


def test_amendment_of_weeks_can_skip_term_breaks(running):
    running.amend("algebra", {}, weeks=parse_week_ranges(["4-6"]), skips_breaks=True)
    assert running.meetings("algebra") == ["03-15 08:00 A1", "03-29 08:00 A1"]


@pytest.mark.parametrize(
    ("scope", "week", "expected"),
    [
        (FROM_TODAY, "5", [*PAST[:1], *PAST[2:], "03-22 08:00 A1"]),
        ({"first": "2027-03-15"}, "2", [*PAST[:1], *PAST[2:]]),
        ({}, "5", ["03-22 08:00 A1"]),
        ({}, "2", ["03-02 10:00 A1"]),
    ],
)
def test_moved_meeting_in_a_break_resumes_only_if_its_week_is_booked(running, scope, week, expected):
    running.amend("algebra", on("2027-03-01"), dates=(("2027-03-02", 600, 720),))
    running.set_dates(TERM, None, None, (("2027-03-01", "2027-03-05", "Strike"),))
    result = running.amend("algebra", scope, weeks=parse_week_ranges([week]), skips_breaks=True)
    assert isinstance(result, TermChangeResult)
    assert running.meetings("algebra") == expected


def test_room_cannot_be_renamed_to_one_that_an_overlapping_term_uses_at_the_same_time(running):
    rooms = (Room("B1", "classroom", "A", 20), *ROOMS.rooms[1:])
    running.do(OpenTerm("open", "short", rooms, OPERATOR))
    running.set_dates("short", "2027-04-04", "2027-05-01")
    assert running.book("botany", term="short").classrooms == ("B1",)
    result = running.do(OpenTerm("rename", TERM, rooms, OPERATOR, renamed=(("A1", "B1"),)))
    assert result.reason == "cannot rename room A1 to B1: term short also uses that on 2027-04-05"


def test_previewed_change_that_affects_only_a_term_break_can_be_resubmitted(running):
    change = PlacementChange(1, "algebra", "A1", "A2", weeks=parse_week_ranges(["5"]))
    command = CorrectPlacements("preview", TERM, OPERATOR, "test", changes=(change,), **on("2027-03-22"))
    changes = running.machine.decide(command, 0).answer.changes
    assert isinstance(running.correct(changes=changes, **on("2027-03-22")), TermChangeResult)


def test_section_whose_meetings_all_fall_in_breaks_lacks_no_room(campus):
    def shortages():
        return list(PlacementQuery(RequestHistory.of(campus.batches), TERM).shortages())

    campus.book("seminar", weeks=parse_week_ranges(["5-6"]), skips_breaks=True)
    campus.move("seminar", "A1", "", {})
    assert len(shortages()) == 1
    campus.set_dates(TERM, None, None, (("2027-03-29", "2027-03-29", "Holiday"),))
    assert shortages() == []


def test_retry_after_a_move_from_today_names_only_the_current_room(running):
    running.move("algebra", "A1", "A3", FROM_TODAY)
    assert running.book("algebra", seats=15).now == ("A3",)


@pytest.mark.parametrize("fields", [{"details": (("title", "Algebra"),)}, {"origin": (("row", "7"),)}])
def test_details_and_origin_do_not_affect_allocation(fields):
    rooms = [Room("A1", "classroom", "A", 20), Room("A2", "classroom", "A", 20)]
    catalog = Catalog.in_given_order([*rooms, Room("A1+A2", "classroom", "A", 40, parts=("A1", "A2"))])
    results = []
    for requirements in (None, Requirements(**fields)):
        driver = Driver(RoomsMachine(catalog))
        driver.begin_epoch()
        result = driver.reserve("talk", 1, 0, fit=requirements, accept=True)
        history = RequestHistory.of(driver.batches)
        results.append(
            (result.classrooms, history.parameters_of(0).policy, build_explanation(history, history.decided[0]))
        )
    assert results[0] == results[1]
