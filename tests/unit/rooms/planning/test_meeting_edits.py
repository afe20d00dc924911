"""Cancelled and moved meetings merge with a list in the same way, however its rows spell their dates."""

from itertools import product

import pytest

from projections.rooms.domain.series import Series
from tests.laws.campus import TERM
from tests.unit.rooms.planning.office import WEEKS, dated, day, ranged

COMPLETE = "--release-missing"
WITHOUT_WEEK_6 = [week for week in WEEKS if week != 6]
MOVED = dated("Art", "Mo 14-16", [6])


def book_and_edit(office, spell):
    """Cancel the meeting of week 4, and move that of week 6 to the afternoon."""
    office.send(spell("Art", "Mo 8-10"))
    office.cancel("Art", day(4))
    office.reschedule("Art", day(6), f"{day(6)} 14-16")


@pytest.mark.parametrize(("first", "second", "week"), list(product((ranged, dated), (ranged, dated), (1, 3))))
def test_edits_follow_a_class_to_new_hours(office, first, second, week):
    book_and_edit(office, first)
    office.advance(week)
    assert office.send(second("Art", "We 10-12")) == ["changed"]
    assert [office.times("Art", each) for each in (4, 5, 6)] == [[], ["We 10"], ["Mo 14"]]
    booking = office.booking("Art", day(6))
    cancelled = Series.of(booking.requirements, booking.calendar).cancelled_meetings
    assert [meeting.day for meeting in cancelled] == [day(4, "We")]


@pytest.mark.parametrize("weeks", [(2, 4, 5, 6, 8, 10), (2, 5, 6, 8, 10)])
def test_cancellation_stops_no_new_date(office, weeks):
    office.send(dated("Art", "Mo 8-10", (2, 4, 6, 8, 10)))
    office.cancel("Art", day(4))
    assert office.send(dated("Art", "Mo 8-10", weeks)) == ["changed"]
    assert [week for week in WEEKS if office.times("Art", week)] == [2, 5, 6, 8, 10]


def test_series_keeps_its_edits_when_it_becomes_dates_and_is_released_later(office):
    office.send(ranged("Art", "Mo We 8-10"))
    office.cancel("Art", day(4))
    office.advance(3)
    office.send(dated("Art", "Mo 8-10") + dated("Art", "We 8-10", WITHOUT_WEEK_6))
    assert [office.times("Art", week) for week in (4, 6)] == [["We 8"], ["Mo 8"]]
    assert office.send(ranged("Art", "Mo We 10-12")) == ["changed"]
    assert [office.times("Art", week) for week in (4, 6)] == [["We 10"], ["Mo 10", "We 10"]]
    office.send(ranged("Law", "Fr 8-10"), COMPLETE)
    assert office.times("Art", 6) == []


@pytest.mark.parametrize("spell", [ranged, dated])
def test_new_hours_by_hand_conflict_with_new_hours_in_the_list(office, spell):
    office.send(spell("Art", "Mo 8-10"))
    office.cancel("Art", day(4))
    office.run("change", office.booking("Art", day(1)).transaction_id, "--when", "Mo 12-14")
    assert office.send(spell("Art", "Mo 10-12")) == ["conflicting"]


@pytest.mark.parametrize("spell", [ranged, dated])
def test_replacement_keeps_the_edits(office, spell):
    book_and_edit(office, spell)
    rows = spell("Art", "Mo 8-10", room="Large") + spell("Law", "Mo 8-10", room="Large")
    assert office.send(rows, "--cross-listed") == ["changed"]
    assert [office.times("Law", week) for week in (4, 5, 6)] == [[], ["Mo 8"], ["Mo 14"]]


@pytest.mark.parametrize("spell", [ranged, dated])
def test_row_matches_a_moved_meeting_even_after_it_is_over(office, spell):
    book_and_edit(office, spell)
    for week in (3, 7):
        office.advance(week)
        assert office.send(spell("Art", "Mo 8-10") + MOVED, COMPLETE) == ["unchanged", "unchanged"]
        assert office.times("Art", 6) == ["Mo 14"]


@pytest.mark.parametrize("spell", [ranged, dated])
def test_moved_meeting_keeps_its_room_if_its_class_drops_that_week(office, spell):
    book_and_edit(office, spell)
    office.run("room", "move", "Small", "Large", "--on", day(6), "--reason", "guest")
    assert "conflicting" not in office.send(dated("Art", "Mo 8-10", WITHOUT_WEEK_6) + MOVED, COMPLETE)
    assert (office.times("Art", 6), office.rooms("Art", day(6))) == (["Mo 14"], ["Large"])


def test_row_books_only_the_dates_that_no_moved_meeting_has(office):
    book_and_edit(office, ranged)
    for weeks in (WEEKS, (1, 5)):
        office.send(ranged("Art", "Mo 8-10", weeks) + dated("Art", "Mo 14-16", (6, 8)))
        assert [office.times("Art", week).count("Mo 14") for week in (6, 8)] == [1, 1]


def test_moved_meeting_is_booked_if_the_rest_of_its_class_is_released(office):
    book_and_edit(office, ranged)
    office.send(ranged("Law", "Fr 8-10") + MOVED, COMPLETE)
    assert [office.times("Art", week) for week in (5, 6)] == [[], ["Mo 14"]]


def test_moved_meeting_is_not_booked_again_if_its_class_cannot_change(office):
    book_and_edit(office, ranged)
    office.run("request", "Fair", 3, 0, "--faculty", 1, "--when", "Tu 8-10")
    assert office.send(ranged("Art", "Tu 8-10", (1, 5)) + MOVED) == ["unplaced", "unplaced"]
    assert office.times("Art", 6) == ["Mo 14"]


def test_dates_change_twice_after_a_cancellation_is_over(office):
    book_and_edit(office, dated)
    for week, hours in ((7, "Tu 10-12"), (8, "We 12-14")):
        office.advance(week)
        assert office.send(dated("Art", hours)) == ["changed"]
    assert [office.times("Art", week) for week in (4, 6, 7, 8)] == [[], ["Mo 14"], ["Tu 10"], ["We 12"]]


def test_running_series_gets_a_date_in_a_break(office):
    office.run("term", "dates", TERM, "--pause", f"{day(8)}..{day(8, 'Fr')} Recess")
    book_and_edit(office, ranged)
    office.advance(3)
    assert office.send(ranged("Art", "Mo 8-10", (1, 9)) + dated("Art", "Mo 8-10", [8])) == ["changed"]
    assert [office.times("Art", week) for week in (2, 4, 6, 8)] == [["Mo 8"], [], ["Mo 14"], ["Mo 8"]]


@pytest.mark.parametrize("is_cancelled", [False, True])
def test_row_adds_a_date_to_its_only_meeting_which_was_edited(office, is_cancelled):
    office.send(dated("Art", "Mo 8-10", [4]))
    if is_cancelled:
        office.cancel("Art", day(4))
    else:
        office.reschedule("Art", day(4), f"{day(4)} 14-16")
    assert office.send(dated("Art", "Mo 8-10", [6])) == ["conflicting"]
    assert office.send(dated("Art", "Mo 8-10", [4, 6])) == ["changed"]
    assert [office.times("Art", week) for week in (4, 6)] == [[] if is_cancelled else ["Mo 14"], ["Mo 8"]]


def test_enrollment_of_one_meeting_conflicts_until_it_is_over(office):
    office.send(ranged("Art", "Mo 8-10"))
    office.run("change", office.booking("Art", day(4)).transaction_id, "--seats", 15, "--on", day(4))
    assert office.send(ranged("Art", "Mo 8-10", students=21)) == ["conflicting"]
    office.advance(5)
    assert office.send(ranged("Art", "Mo 8-10", students=21)) == ["changed"]


def test_cancellation_follows_to_a_weekday_that_only_the_new_range_includes(office):
    office.send(f"Art,1,20,Mo 8-10,{day(1)},{day(5)},")
    office.cancel("Art", day(5))
    office.send(ranged("Art", "We 8-10", (1, 7)))
    assert [office.times("Art", week) for week in (4, 5, 6)] == [["We 8"], [], ["We 8"]]


def test_weekly_row_that_includes_a_moved_meeting_begins_today(office):
    book_and_edit(office, ranged)
    office.advance(3)
    office.send(ranged("Art", "Mo 8-10") + ranged("Art", "Mo 14-16"), "--apart")
    assert [office.times("Art", week) for week in (2, 5, 6)] == [["Mo 8"], ["Mo 8", "Mo 14"], ["Mo 14"]]


@pytest.mark.parametrize("spell", [ranged, dated])
def test_row_does_not_book_a_moved_meeting_again_after_its_cancellation(office, spell):
    office.send(spell("Art", "Mo 8-10"))
    office.reschedule("Art", day(4), f"{day(4, 'We')} 14-16")
    rows = spell("Art", "Mo 8-10") + dated("Art", "We 14-16", [4])
    office.send(rows)
    office.cancel("Art", day(4, "We"))
    assert set(office.send(rows)) == {"unchanged"}
    assert office.times("Art", 4) == []


def test_row_books_the_time_of_a_move_that_was_undone(office):
    office.send(ranged("Art", "Mo 8-10"))
    office.reschedule("Art", day(4), f"{day(4, 'We')} 14-16")
    office.run("room", "undo", "--reason", "mistake")
    office.send(ranged("Art", "Mo 8-10") + dated("Art", "We 14-16", [4]))
    assert sorted(office.times("Art", 4)) == ["Mo 8", "We 14"]
