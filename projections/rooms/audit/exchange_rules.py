"""The audit's rules for adding, changing or removing an exchange of days.

Each function returns a problem or None. They check what the stored times alone prove, and share no code with the
decisions.
"""

from datetime import date, timedelta
from functools import reduce
from operator import or_

from projections.rooms.audit.checked_booking import CheckedBooking
from projections.rooms.audit.checked_calendar import CheckedCalendar, times_of


def new_dates(old: CheckedCalendar, new: CheckedCalendar) -> dict[date, date]:
    """Return the new date of each day whose stored times get another one."""
    dates = {}
    for day in sorted(old.partners | new.partners):
        stored_day = old.partners.get(day, day)
        if (new_day := new.partners.get(stored_day, stored_day)) != day:
            dates[day] = new_day
    return dates


def find_moved_booking(booking: CheckedBooking, old: CheckedCalendar, new: CheckedCalendar) -> str | None:
    """Check that an exchange moves only regular meetings of a series, and only within its range."""
    times = reduce(or_, booking.rooms.values(), 0) if booking.is_released else booking.times
    for day, new_day in new_dates(old, new).items():
        slots = _slots_on(times, old, day)
        if not booking.hours:
            is_wrong = any(
                _slots_on(each, old, day) != _slots_on(each, old, new_day) for each in booking.rooms.values()
            )
        elif not booking.skips_breaks:
            is_wrong = bool(slots)
        else:
            is_in_force = bool(times) and not booking.is_released
            is_wrong = is_in_force and (
                _breaks_series(booking, old, day, new_day) or _has_other_rooms(booking, old, day, new_day)
            )
        if is_wrong:
            return f"is wrong on {day} or {new_day} after an exchange of days"
    return None


def _breaks_series(booking: CheckedBooking, calendar: CheckedCalendar, day: date, new_day: date) -> bool:
    request = booking.request
    if any(listed == str(day) for listed, _, _ in request.dates):
        return True
    if not _slots_on(times_of(booking.hours, 0), calendar, day):
        return False

    def is_in_range(one_day: date) -> bool:
        is_in_weeks = bool(_slots_on(calendar.in_real_weeks((), booking.weeks, own_weekdays=True), calendar, one_day))
        is_in_dates = (request.first or request.since) <= str(one_day) <= (request.last or str(one_day))
        return (is_in_weeks and is_in_dates) or bool(_slots_on(booking.times, calendar, one_day))

    has_meeting = bool(_slots_on(booking.times, calendar, day))
    if str(day) in request.cancelled and is_in_range(day) and not has_meeting:
        return True
    if request.series:  # an edited series may have another range than it states
        return False
    return not is_in_range(new_day) if has_meeting else is_in_range(new_day) and not is_in_range(day)


def _has_other_rooms(booking: CheckedBooking, calendar: CheckedCalendar, day: date, new_day: date) -> bool:
    """Return whether a meeting's rooms are those of neither meeting of its weekday around its new date."""

    def rooms_on(one_day: date) -> set[object]:
        times = booking.times & (calendar.class_days if one_day != day else -1)
        return {room for room, room_times in booking.rooms.items() if _slots_on(room_times & times, calendar, one_day)}

    nearby_days = [other for other in _nearby_days(calendar, day, new_day) if other not in calendar.partners]
    nearby_rooms = [rooms for rooms in map(rooms_on, nearby_days) if rooms]
    return len(nearby_rooms) > 1 and bool(rooms_on(day)) and rooms_on(day) not in nearby_rooms


def find_moved_closure(times: int, old: CheckedCalendar, new: CheckedCalendar) -> str | None:
    """Check that a closure keeps its dates, unless it recurs every week."""
    for day, new_day in new_dates(old, new).items():
        slots = _slots_on(times, old, day)
        if slots == _slots_on(times, old, new_day):
            continue
        nearby_slots = [_slots_on(times, old, other) for other in _nearby_days(old, day, new_day)]
        if nearby_slots and slots not in nearby_slots:
            return f"is closed on another date than before, {day} or {new_day}, after an exchange of days"
    return None


def _nearby_days(calendar: CheckedCalendar, day: date, new_day: date) -> list[date]:
    """Return the other dates within a week of `new_day` that have the classes of the same weekday as `day`."""
    weekday = calendar.partners.get(day, day).weekday()
    days = (new_day + timedelta(offset) for offset in range(-7, 8))
    other_days = [other for other in days if other in calendar and other not in (day, new_day)]
    return [other for other in other_days if calendar.partners.get(other, other).weekday() == weekday]


def _slots_on(times: int, calendar: CheckedCalendar, day: date) -> int:
    """Like `slots_on_day`, but also for a day before week 1."""
    return calendar.slots_on_day(times, day) if day >= calendar.week_one else 0
