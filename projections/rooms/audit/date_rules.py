"""The audit's rules for the dates and details of one booking.

Each function returns a problem, worded to follow the name of the transaction, or None.
"""

from datetime import date
from functools import lru_cache
from itertools import chain
from typing import Any, Final

from projections.rooms.audit.checked_booking import CheckedBooking
from projections.rooms.audit.checked_calendar import ALL_WEEKS, DAY, SLOT_MINUTES, WEEK, CheckedCalendar, times_of
from projections.rooms.domain.requirements import Requirements

_TEXT_LIMITS: Final = {"details": (8, 1_024), "origin": (32, 4_096)}
"""The maximum number of named texts in each field, and their total size in bytes."""

_DATE_FIELDS: Final = slice(Requirements._fields.index("skips_breaks"), Requirements._fields.index("term_start") + 1)
"""The fields of a request that say when it meets, besides `hours` and `weeks`."""


def find_oversized_field(request: Requirements) -> str | None:
    for name, (count_max, bytes_max) in _TEXT_LIMITS.items():
        pairs = getattr(request, name)
        if len(pairs) > count_max or len("".join(chain.from_iterable(pairs)).encode()) > bytes_max:
            return f"has more than {count_max} texts or {bytes_max} bytes in its {name}"
    return None


def find_date_problem(request: Requirements, term_calendar: CheckedCalendar | None, cancelled: int = 0) -> str | None:
    """Check a new request with `find_malformed_dates` and `find_misstated_days`."""
    return _find_pattern_problem(request.hours, request.weeks, request[_DATE_FIELDS], term_calendar, cancelled)


@lru_cache(maxsize=1_024)  # the sections of a term share few meeting patterns
def _find_pattern_problem(
    hours: tuple[int, ...],
    weeks: int,
    date_values: tuple[Any, ...],
    term_calendar: CheckedCalendar | None,
    cancelled: int,
) -> str | None:
    date_fields = dict(zip(Requirements._fields[_DATE_FIELDS], date_values, strict=True))
    request = Requirements(hours=hours, weeks=weeks, **date_fields)
    if problem := find_malformed_dates(request):
        return problem
    return find_misstated_days(CheckedBooking(hours, weeks, 0, {}, set(), request), term_calendar, cancelled)


def find_malformed_dates(request: Requirements) -> str | None:
    """Check that a request's dates and meetings are well-formed, which the other rules assume."""
    named_days = filter(None, (request.since, request.first, request.last, request.term_start))
    for text in (*named_days, *(day for day, _, _ in request.dates)):
        try:
            date.fromisoformat(text)
        except ValueError:
            return f"has the invalid date {text[:20]!r}"
    if not all(0 <= start < end <= DAY * SLOT_MINUTES for _, start, end in request.dates):
        return "lists a date with invalid times"
    # A booking whose meetings were all cancelled is a series with a single meeting in no week.
    least_weeks = 0 if len(request.schedule) == 1 and request.skips_breaks else 1
    if not all(
        0 <= start < end <= WEEK and least_weeks <= weeks <= ALL_WEEKS for start, end, weeks in request.schedule
    ):
        return "has an invalid meeting in its schedule"
    return None


def find_misstated_days(booking: CheckedBooking, term_calendar: CheckedCalendar | None, cancelled: int) -> str | None:
    """Check that a new booking meets exactly on the days that its request states.

    It may lack the meetings that overlap the times `cancelled`, which a denial that it replaces had cancelled.
    """
    request = booking.request
    calendar = term_calendar or _senders_calendar(request)
    stated_first = request.first or request.since
    first = date.fromisoformat(stated_first) if stated_first else None
    last = date.fromisoformat(request.last) if request.last else None
    listed_dates = [(date.fromisoformat(day), start, end) for day, start, end in request.dates]
    expected_times = times_of(request.hours, request.weeks)
    stated_days = [day for day in (first, last) if day is not None]
    stated_days += [day for day, _, _ in listed_dates]
    if calendar is not None and calendar.exchanges:
        on_own_weekdays = calendar.in_real_weeks(request.hours, request.weeks, own_weekdays=True)
        if not booking.skips_breaks and on_own_weekdays & calendar.slot_mask_for_days(first, last):
            expected_times = on_own_weekdays
        else:
            expected_times = calendar.in_real_weeks(request.hours, request.weeks, own_weekdays=False)
    if stated_days:
        if calendar is None or not all(day in calendar for day in stated_days):
            return "states a day that is not within its term"
        if listed_dates and booking.skips_breaks:
            return "lists its dates, but skips breaks"
        expected_times = 0 if listed_dates else expected_times & calendar.slot_mask_for_days(first, last)
        for meeting in listed_dates:
            expected_times |= calendar.meeting(*meeting)
    if cancelled:
        weekly = CheckedBooking(request.hours, request.weeks, 0, {}, set())
        expected_times &= booking.times | ~weekly.meetings_overlapping(cancelled)
    return None if booking.times == expected_times else "has a schedule that differs from the days that it states"


def find_changed_past(old: CheckedBooking, new: CheckedBooking, scope: int, calendar: CheckedCalendar) -> str | None:
    """Check that an amendment limited to `scope` leaves the times, rooms and enrollment of earlier meetings alone.

    It may add an earlier meeting only by stating its date, its week or a first day. Bookings that have no meeting
    times, or have not met yet, are amended as a whole.
    """
    first_day = next(calendar.dates(scope), None)
    if first_day is None or not old.hours:
        return None
    earlier_days = ~calendar.slot_mask_for_days(first_day)
    old_days = _days_in_effect(old, calendar) & earlier_days
    new_days = _days_in_effect(new, calendar) & earlier_days
    old_past_times, new_past = old.times & old_days, new.times & new_days
    if not old_past_times:
        return None
    changed_times = old_past_times & ~new_past
    if (old.weeks, old.request.first, old.request.dates) == (new.weeks, new.request.first, new.request.dates):
        changed_times |= new_past & ~old_past_times
    for room in old.rooms.keys() | new.rooms.keys():
        changed_times |= (old.rooms.get(room, 0) ^ new.rooms.get(room, 0)) & old_past_times
    for day in calendar.dates(old_past_times | changed_times):
        if calendar.slots_on_day(changed_times, day) or old.seats_on(day) != new.seats_on(day):
            return f"is amended from {first_day} on, but its meeting on {day} changes"
    return None


def find_lost_dates(booking: CheckedBooking, term_calendar: CheckedCalendar | None, new: CheckedCalendar) -> str | None:
    """Check that new term dates neither shift nor drop a booking for specific dates.

    A series follows the term's first and last day, unless it has its own.
    """
    request = booking.request
    old = term_calendar or _senders_calendar(request)
    if old is None or not (booking.weeks or request.schedule):
        return None
    if old.week_one != new.week_one:
        return "is shifted to other dates by the term's new dates" if booking.times & old.term_days else None
    lost_times = booking.times & _days_in_effect(booking, old) & ~new.term_days
    if booking.skips_breaks or not booking.hours:
        lost_times &= new.slot_mask_for_days(
            None if request.first else new.first, None if request.last or booking.weeks else new.last
        )
    listed_days = (date.fromisoformat(day) for day, _, _ in request.dates)
    day = min((*old.dates(lost_times), *(day for day in listed_days if day not in new)), default=None)
    return None if day is None else f"loses its meeting on {day} to the term's new dates"


def _senders_calendar(request: Requirements) -> CheckedCalendar | None:
    """Return the calendar by which the sender counted weeks in a term without dates."""
    return CheckedCalendar(date.fromisoformat(request.term_start)) if request.term_start else None


def _days_in_effect(booking: CheckedBooking, calendar: CheckedCalendar) -> int:
    return calendar.class_days if booking.skips_breaks else calendar.term_days
