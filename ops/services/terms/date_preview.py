"""Find the meetings and classes that a term would lose and gain with new dates."""

from collections import Counter
from collections.abc import Hashable, Iterable, Sequence
from dataclasses import dataclass, field
from datetime import date
from typing import NamedTuple

from projections.rooms.domain.effects import BookingEffect, BookingState, effect_between, sort_effects
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.term_calendar import Occurrence, TermCalendar
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CONFIRMED
from projections.rooms.history.store import RequestHistory


@dataclass
class MeetingCount:
    """Some meetings, how many of them are over, and their classes. A meeting in several rooms counts once."""

    meetings: int = 0
    ended: int = 0
    classes: set[Hashable] = field(default_factory=set)
    by_day: Counter[date] = field(default_factory=Counter)

    def add(self, booking: Booking, meetings: set[Occurrence], now: Moment) -> None:
        if meetings:
            self.meetings += len(meetings)
            self.ended += sum(Moment(meeting.day, meeting.end) <= now for meeting in meetings)
            self.classes.add(_class_of(booking))
            self.by_day.update(meeting.day for meeting in meetings)


class DatePreview(NamedTuple):
    """`has_accounts` is true if any class that loses or gains a meeting names someone to notify."""

    lost: MeetingCount
    gained: MeetingCount
    has_accounts: bool
    effects: Sequence[BookingEffect]

    @property
    def changes_coming_meetings(self) -> bool:
        return self.lost.meetings > self.lost.ended or self.gained.meetings > self.gained.ended


def has_bookings(history: RequestHistory, term: str) -> bool:
    """Return whether new dates could change a meeting of an open term, even a past one."""
    if term not in history.terms or history.terms[term].closed_seq is not None:
        return False
    return next(history.bookings(term, [CONFIRMED]), None) is not None or bool(history.past_bookings(term))


def preview_dates(history: RequestHistory, term: str, calendar: TermCalendar, now: Moment) -> DatePreview:
    """Compare a term's booked meetings with those under `calendar`. A term without dates has no meetings to lose."""
    lost = MeetingCount()
    gained = MeetingCount()
    has_accounts = False
    effects = []
    for booking in (*history.bookings(term, [CONFIRMED]), *history.past_bookings(term)):
        state = booking.to_state()
        old_meetings = _meetings_of(state)
        new_state = state._replace(calendar=calendar)
        new_meetings = _meetings_of(new_state)
        lost.add(booking, old_meetings - new_meetings, now)
        gained.add(booking, new_meetings - old_meetings, now)
        if old_meetings != new_meetings:
            has_accounts |= bool(booking.owner or booking.requirements.instructors)
        # An exchange can leave a class its hours, but in the room of another weekday.
        may_change = old_meetings != new_meetings or (state.calendar and state.calendar.exchanges != calendar.exchanges)
        if may_change and not (effect := effect_between(state, new_state)).is_empty:
            effects.append(effect)
    return DatePreview(lost, gained, has_accounts, sort_effects(effects))


def count_classes(effects: Iterable[BookingEffect]) -> int:
    return len(set(map(_class_of, effects)))


def _class_of(booking: Booking | BookingEffect) -> Hashable:
    """Count a section with several bookings once. Without a section, bookings of one name may be different classes."""
    return (booking.faculty_id, booking.names) if booking.requirements.group else booking.key


def _meetings_of(state: BookingState) -> set[Occurrence]:
    return set() if state.calendar is None else set(state.calendar.occurrences(state.meetings))
