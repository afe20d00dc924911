"""Which meetings have ended, and which of those a change alters. Previews, answers and undo use this.

It needs only two states of a booking and a moment, so a decision can use it as well as a query.
"""

from functools import lru_cache

from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.effects import BookingEffect
from projections.rooms.domain.instructors import reassigned_meetings
from projections.rooms.domain.meeting_times import ALL_WEEKS, SLOT_MINUTES, SLOTS_A_DAY, spans_of
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.periods import NEVER, Times
from projections.rooms.domain.placements import unchanged_meetings
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import Occurrence, TermCalendar


def altered_past_meetings(effect: BookingEffect, now: Moment) -> list[Occurrence]:
    """Return the meetings that have ended by `now`, and that a change adds, removes or gives other rooms or people.

    Names and details do not count, and a booking without meeting times has no meetings.
    """
    if effect.calendar is None:
        return []
    old, new = effect.old_requirements, effect.requirements
    meetings: set[Occurrence] = set()
    for requirements, groups in ((old, effect.removed), (new, effect.added), (new, effect.moved)):
        for group in groups:
            meetings.update(_ended_meetings(group.when, requirements, now))
    if (old.seats, old.earlier_seats) != (new.seats, new.earlier_seats):
        ended = _ended_meetings(DatedTimes(Times.of(new.times), new.times, effect.calendar), new, now)
        meetings.update(meeting for meeting in ended if old.seats_on(meeting.day) != new.seats_on(meeting.day))
    if old.assignments != new.assignments or (new.assignments and old.accounts != new.accounts):
        common_meetings = unchanged_meetings(old.times, new.times)
        reassigned = DatedTimes(reassigned_meetings(old, new) & common_meetings, new.times, effect.calendar)
        meetings.update(_ended_meetings(reassigned, new, now))
    return sorted(meetings)


def can_have_ended_meetings(calendar: TermCalendar | None, now: Moment) -> bool:
    """Return False if a term has no dates or has not begun, so that no change can alter its past."""
    return calendar is not None and calendar.first <= now.day


def with_altered_past(effect: BookingEffect, now: Moment | None) -> BookingEffect:
    """Return an effect with its `past`, if the time of the change is known."""
    return effect if now is None else effect._replace(past=tuple(altered_past_meetings(effect, now)))


def _ended_meetings(when: DatedTimes, requirements: Requirements, now: Moment) -> list[Occurrence]:
    if when.calendar is None:
        return []
    ended = when.stored & meetings_ending_in(requirements, _times_before(now, when.calendar))
    return when._replace(stored=ended).occurrences() if ended else []


def times_between(start: Moment, end: Moment | None, calendar: TermCalendar | None) -> Times:
    """Return the times from one moment to another; none without an end, or in a term without dates."""
    if end is None or calendar is None:
        return NEVER
    return _times_before(end, calendar) - _times_before(start, calendar)


def meetings_ending_in(requirements: Requirements, period: Times) -> Times:
    """Return the whole meetings that end within `period`. A booking for all week has none, even from a given day."""
    spans = spans_of(requirements.times) if requirements.hours else ()
    return Times.of_spans((start, end, weeks & period.weeks_during(end - 1, end)) for start, end, weeks in spans)


@lru_cache(maxsize=256)  # the bookings of one change share their moment
def _times_before(moment: Moment, calendar: TermCalendar) -> Times:
    midnight = calendar.stored_weekday(moment.day) * SLOTS_A_DAY
    slot = midnight + moment.minute // SLOT_MINUTES
    rest_of_day = Times(((slot, midnight + SLOTS_A_DAY, ALL_WEEKS),)) & calendar.days(moment.day, moment.day)
    return calendar.days(None, moment.day) - rest_of_day
