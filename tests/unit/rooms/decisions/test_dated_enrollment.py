"""An enrollment for all meetings of a booking for single dates belongs to the booking, and moves with it."""

from datetime import date

import pytest

from projections.rooms.commands import Amendment
from projections.rooms.decisions.amendments import apply_amendment
from projections.rooms.domain.date_scope import date_scope
from projections.rooms.domain.requested_dates import resolve_dates
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import TermCalendar

CALENDAR = TermCalendar(date(2035, 9, 3), date(2035, 12, 14))
EARLIER, EXAM, RESIT, LATER = "2035-09-20", "2035-10-01", "2035-10-08", "2035-10-25"


def mornings(*days):
    return tuple((day, 480, 600) for day in days)


def booked_on(*days):
    return resolve_dates(Requirements(seats=25, dates=mornings(*days)), CALENDAR)


def amend(requirements, first="", last="", since="", **values):
    return apply_amendment(
        requirements, Amendment(1, "id", **values), date_scope(CALENDAR, since, first, last), CALENDAR
    )


def enrollments(requirements):
    return [requirements.seats_on(date.fromisoformat(day)) for day, _, _ in requirements.dates]


@pytest.mark.parametrize(("first", "last"), [(EXAM, EXAM), (EXAM, ""), ("", EXAM)])
def test_enrollment_of_the_only_date_is_the_bookings(first, last):
    assert amend(booked_on(EXAM), first, last, seats=80) == booked_on(EXAM)._replace(seats=80)


def test_exam_is_moved_and_resized_in_one_change():
    assert enrollments(amend(booked_on(EXAM), EXAM, EXAM, seats=80, dates=mornings(LATER))) == [80]


def test_enrollment_of_one_of_two_dates_stays_with_that_date():
    resized = amend(booked_on(EXAM, RESIT), EXAM, EXAM, seats=80)
    assert enrollments(resized) == [80, 25]
    assert enrollments(amend(resized, RESIT, RESIT, dates=mornings(LATER))) == [80, 25]


@pytest.mark.parametrize("new_day", [EARLIER, LATER])
def test_enrollment_that_was_stored_for_the_only_date_moves_with_the_exam(new_day):
    stored = booked_on(EXAM)._replace(earlier_seats=((EXAM, 25), ("2035-10-02", 80)))
    assert amend(stored, dates=mornings(new_day)) == booked_on(new_day)._replace(seats=80)


def test_date_that_is_added_after_the_last_meeting_has_the_current_enrollment():
    resized = amend(booked_on(EXAM), since=RESIT, seats=80)
    assert enrollments(amend(resized, since=RESIT, dates=mornings(LATER))) == [25, 80]
