"""A later change keeps a series' exceptions, and its answer says what became of them."""

from datetime import date

import pytest

from ops.services.bookings.booking_editor import BookingEditor
from ops.services.bookings.correction_scope import CorrectionScope, InvalidCorrection
from ops.text.amendments import describe_times_by_pattern
from projections.rooms.commands import NOT_FREE, Amendment, TermChangeResult
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.term_calendar import Occurrence
from tests.unit.ops.commands.rooms.fall_changes import (
    ALGEBRA,
    EN,
    FROM_TODAY,
    TODAY,
    amend,
    apply,
    booking,
    on,
    release,
    tried,
)
from tests.unit.rooms.fall_campus import FALL, MO_WE, FallCampus, october

TU_TH = parse_meeting_times(["TU 08:00-10:00", "TH 08:00-10:00"])
FRIDAY = Occurrence(october(30), 600, 720)


@pytest.fixture
def campus():
    campus = FallCampus(40, 70)
    campus.book("Algebra", *MO_WE)
    return campus


def editor(campus):
    return BookingEditor(booking(campus), campus.command())


def late_october(campus):
    return [meeting.day.day for meeting in editor(campus).meetings if october(19) <= meeting.day <= october(31)]


@pytest.fixture
def with_exceptions(campus):
    """Cancel Wednesday, October 21, and move Wednesday, October 28 to Friday."""
    apply(campus, editor(campus).select_meeting(october(21)).cancel())
    apply(campus, editor(campus).select_meeting(october(28)).reschedule(FRIDAY))
    return campus


def test_exceptions_follow_their_meetings_to_new_weekdays(with_exceptions):
    campus = with_exceptions
    cancelled, moved = apply(campus, amend(campus, hours=TU_TH))[-2:]
    assert "October 22" in cancelled and "stays cancelled" in cancelled
    assert "October 30" in moved and "in place of Thursday, October 29" in moved
    assert late_october(campus) == [20, 27, 30]
    apply(campus, editor(campus).restore_meeting(october(29)))
    assert late_october(campus) == [20, 27, 29]


def test_exceptions_without_a_partner_are_named(with_exceptions):
    campus = with_exceptions
    cancelled, moved = apply(campus, amend(campus, hours=parse_meeting_times(MO_WE[:1])))[-2:]
    assert "cancellation of Wednesday, October 21" in cancelled and "applies again if" in cancelled
    assert "October 30" in moved and "in addition" in moved
    assert late_october(campus) == [19, 26, 30]
    apply(campus, amend(campus, hours=parse_meeting_times(MO_WE)))
    assert late_october(campus) == [19, 26, 30]
    assert editor(campus).cancelled_meetings[0].day == october(21)


def test_moved_meeting_that_new_hours_overlap_is_named_as_dropped(with_exceptions):
    campus = with_exceptions
    dropped = apply(campus, amend(campus, hours=parse_meeting_times([*MO_WE, "FR 11:00-13:00"])))[-1]
    assert "October 30, 10:00" in dropped and "is dropped" in dropped


def test_room_move_follows_its_meeting_to_a_new_weekday(campus):
    apply(campus, editor(campus).select_meeting(october(21), room="A-1").move("A-2"))
    assert apply(campus, amend(campus, hours=TU_TH))[-1] == "now meets October 22, 8:00\N{EN DASH}10:00, in A-2"


def test_fewer_weekdays_name_the_room_move_that_they_drop(campus):
    apply(campus, editor(campus).select_meeting(october(21), room="A-1").move("A-2"))
    tuesdays = parse_meeting_times(["TU 08:00-10:00"])
    assert apply(campus, amend(campus, hours=tuesdays))[-1] == "the move to A-2 no longer applies: October 21"


def test_cancelled_range_holds_on_new_weekdays(campus):
    apply(campus, release(campus, CorrectionScope(october(19), october(23), today=TODAY)))
    apply(campus, amend(campus, hours=TU_TH))
    assert late_october(campus) == [27, 29]


def test_restoring_is_refused_outside_the_range_in_a_break_and_without_a_room(with_exceptions):
    campus = with_exceptions
    campus.book("Physics", "WE 08:00-10:00", seats=70)
    campus.do(campus.command(closes=("A-1",), first="2026-10-21", last="2026-10-21"))
    assert tried(campus, editor(campus).restore_meeting(october(21)), TODAY).refusal.code == NOT_FREE
    with pytest.raises(InvalidCorrection, check=lambda error: error.code == "in_break"):
        editor(campus).restore_meeting(FALL.breaks[0].first)
    apply(campus, editor(campus).change_date_range(FROM_TODAY._replace(last=october(20))))
    with pytest.raises(InvalidCorrection, check=lambda error: error.code == "not_cancelled"):
        editor(campus).restore_meeting(october(21))


def test_exact_change_of_times_discards_the_series(with_exceptions):
    campus = with_exceptions
    assert booking(campus).requirements.series
    amendment = Amendment(*ALGEBRA, hours=TU_TH, schedule=(), dates=(), cancelled=())
    campus.do(campus.command(amendments=(amendment,), exact=True))
    assert booking(campus).requirements.series == ()


@pytest.mark.parametrize("day", [FALL.first, october(19)])
@pytest.mark.parametrize(("hour", "expected_start"), [(9, 17 * 60), (10, 8 * 60)])
def test_new_hours_leave_a_meeting_that_has_ended_today(campus, day, hour, expected_start):
    scope = CorrectionScope(today=day, minute=hour * 60)
    campus.do(amend(campus, scope, hours=parse_meeting_times(["MO 17:00-19:00", "WE 17:00-19:00"])))
    meetings = [meeting for meeting in editor(campus).meetings if meeting.day >= day]
    assert [(meeting.day == day, meeting.start) for meeting in meetings[:2]] == [(True, expected_start), (False, 1020)]


def test_a_change_of_weekday_is_not_described_as_two_meetings_a_week(campus):
    apply(campus, amend(campus, hours=TU_TH))
    before, after = describe_times_by_pattern(booking(campus).dated_times(booking(campus).meetings), EN)
    assert (before[:7], after[:7]) == ("Mon Wed", "Tue Thu")


@pytest.mark.parametrize("values", [{"name": "Exam"}, {"needs": ("pc",)}, {"details": (("title", "Exam"),)}])
def test_name_features_and_details_cannot_be_limited_to_a_date(campus, values):
    with pytest.raises(InvalidCorrection, check=lambda error: error.code == "dated_details"):
        amend(campus, on(october(21)), seats=35, **values)


def test_restored_meeting_follows_the_series_to_new_weekdays(campus):
    apply(campus, release(campus, CorrectionScope(october(19), october(30), today=TODAY)))
    apply(campus, editor(campus).restore_meeting(october(28)))
    assert "restored meeting stays, now on Thursday, October 29" in apply(campus, amend(campus, hours=TU_TH))[-1]
    assert late_october(campus) == [29]
    apply(campus, amend(campus, hours=parse_meeting_times([*MO_WE, "TH 08:00-10:00"])))
    assert late_october(campus) == [29], "the Wednesday is cancelled again"


def test_meeting_that_a_new_weekday_puts_in_a_cancelled_range_is_named(campus):
    apply(campus, release(campus, CorrectionScope(october(22), october(30), today=TODAY)))
    dropped = apply(campus, amend(campus, hours=TU_TH))[-1]
    assert "Wednesday, October 21" in dropped and "Thursday, October 22" in dropped and "dropped" in dropped


ONE_DATE = {"weeks": ["8"]}
LISTED_DATE = {"dates": (("2026-10-20", 600, 720),)}
TUESDAY = parse_meeting_times(["TU 10:00-12:00"])


@pytest.mark.parametrize(
    ("times", "scope", "values", "code"),
    [
        (ONE_DATE, FROM_TODAY._replace(last=date(2026, 11, 20)), {"hours": TUESDAY}, "single_date"),
        (ONE_DATE, FROM_TODAY, {"hours": TU_TH, "last": "2026-11-20"}, "single_date"),
        (ONE_DATE, FROM_TODAY, {"last": "2026-11-20"}, "single_date"),
        (LISTED_DATE, FROM_TODAY, {"last": "2026-11-20"}, "single_date"),
        ({"weeks": ["6-9"]}, FROM_TODAY, {"last": "2026-11-20"}, "fixed_dates"),
        ({"weeks": ["11-12"]}, FROM_TODAY, {"first": "2026-10-19"}, "fixed_dates"),
        ({"last": "2026-10-09"}, FROM_TODAY, {"hours": TU_TH}, "no_meeting"),
    ],
)
def test_times_that_the_booking_cannot_follow_are_refused(campus, times, scope, values, code):
    campus.book("Seminar", "TU 10:00-12:00", **times)
    with pytest.raises(InvalidCorrection, check=lambda error: error.code == code):
        BookingEditor(booking(campus, "Seminar"), campus.command()).build_amendment(scope, **values)


@pytest.mark.parametrize(
    ("times", "values"),
    [
        (ONE_DATE, {"hours": parse_meeting_times(["WE 10:00-12:00"])}),
        ({"weeks": ["8", "12"]}, {"last": "2026-11-06"}),
        ({"last": "2026-10-23"}, {"last": "2026-11-20"}),
        ({"last": "2026-10-13"}, {"hours": parse_meeting_times(["MO 10:00-12:00"])}),
    ],
)
def test_change_that_is_already_in_effect_is_accepted(campus, times, values):
    campus.book("Seminar", "TU 10:00-12:00", **times)
    states = [booking(campus, "Seminar").meetings]
    for _ in range(2):
        command = BookingEditor(booking(campus, "Seminar"), campus.command()).build_amendment(FROM_TODAY, **values)
        assert isinstance(campus.do(command), TermChangeResult)
        states.append(booking(campus, "Seminar").meetings)
    assert states[0] != states[1] == states[2]
