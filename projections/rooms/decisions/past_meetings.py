"""Check that an amendment for some dates leaves the meetings before those dates as they are.

An exact amendment states its result, which may have been computed before another change of the same request.
"""

from datetime import date

from projections.rooms.correction_results import CorrectedAllocation
from projections.rooms.decisions.requested_changes import AffectedAllocation
from projections.rooms.domain.periods import NEVER, Times, union
from projections.rooms.domain.term_calendar import TermCalendar, requested_times


def changed_past_day(
    section: AffectedAllocation, result: CorrectedAllocation, scope: Times, calendar: TermCalendar
) -> date | None:
    """Return the first day before `scope` on which a meeting's time, rooms or enrollment would change, or None.

    A new first day, new weeks or new dates may add earlier meetings.
    """
    old = section.stored.fit
    new = result.fit
    occurrences = calendar.occurrences(scope)
    if not old.hours or not occurrences:
        return None
    later_days = calendar.days(occurrences[0].day)
    old_past_times = requested_times(calendar, old.times) - later_days
    new_past = requested_times(calendar, new.times) - later_days
    if not old_past_times:
        return None
    changed_times = [old_past_times - new_past]
    if (old.weeks, old.first, old.dates) == (new.weeks, new.first, new.dates):
        changed_times.append(new_past - old_past_times)
    old_rooms = {room: times & old_past_times for room, times, _ in section.original}
    new_rooms = {room: times & old_past_times for room, times, _ in result.placements}
    for room in old_rooms | new_rooms:
        old_times = old_rooms.get(room, NEVER)
        new_times = new_rooms.get(room, NEVER)
        changed_times += (old_times - new_times, new_times - old_times)
    days = [day for day, _, _ in calendar.occurrences(union(changed_times))]
    if (old.seats, old.earlier_seats) != (new.seats, new.earlier_seats):
        days += [day for day, _, _ in calendar.occurrences(old_past_times) if old.seats_on(day) != new.seats_on(day)]
    return min(days, default=None)
