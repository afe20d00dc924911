"""The bookings that a term's rules allow a user, so that pages offer only those. The primary enforces the rules."""

from collections.abc import Sequence
from datetime import date, datetime, time, timedelta
from typing import Final, NamedTuple

from projections.rooms.domain.catalog import Room
from projections.rooms.domain.meeting_times import SLOT_MINUTES, SLOTS_A_DAY, meetings
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.real_week import real_weekday
from projections.rooms.domain.requested_dates import resolve_dates
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import Break, TermCalendar
from projections.rooms.domain.term_rules import (
    OPERATOR_ROLE,
    REQUESTER_ROLE,
    RuleViolation,
    TermRules,
    find_break,
    find_rule_violation,
)
from projections.rooms.domain.years import Gap
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.timetable import DAY_MINUTES
from projections.rooms.queries.years import gaps_between_terms, is_year

_START_STEP_MINUTES: Final = 30


class BookingLimits(NamedTuple):
    """A term's rules, if it has any, as they apply to a role at local time `now`. Times are minutes since midnight."""

    rules: TermRules | None
    role: str
    now: datetime
    gaps: Sequence[Gap] | None = None
    """In a year, the only dates that the role can book. None for a term, and for operators."""
    calendar: TermCalendar | None = None

    @classmethod
    def of(cls, history: RequestHistory, term: str, role: str, now: datetime) -> BookingLimits:
        is_limited_to_gaps = role != OPERATOR_ROLE and is_year(history, term)
        gaps = gaps_between_terms(history, now.date()) if is_limited_to_gaps else None
        calendar = history.terms[term].calendar_at(history.seq) if term in history.terms else None
        return cls(history.rules(term), role, now, gaps, calendar)

    @property
    def is_for_requester(self) -> bool:
        return self.role == REQUESTER_ROLE

    @property
    def is_term_open(self) -> bool:
        return not self.is_for_requester if self.rules is None else self.rules.is_open_to(self.role)

    def is_open_on(self, day: date) -> bool:
        return self.is_term_open and (self.gaps is None or any(first <= day <= last for first, last in self.gaps))

    def find_violation(
        self, requirements: Requirements, calendar: TermCalendar, room: Room | None = None
    ) -> RuleViolation | None:
        moment = Moment.of(self.now)
        return find_rule_violation(self.rules, self.role, requirements, calendar, moment, room)

    def find_break(self, requirements: Requirements, calendar: TermCalendar) -> Break | None:
        """Return the break because of which a new request needs approval, or None. Raises InvalidDates."""
        if not self.is_for_requester:
            return None
        return find_break(resolve_dates(requirements, calendar), calendar)

    def needs_approval(self, room: Room, meeting_count: int, is_in_break: bool = False) -> bool:
        if not self.is_for_requester or self.rules is None:
            return False
        return self.rules.needs_approval(room, meeting_count, is_in_break)

    def allowed_rooms(self, rooms: Sequence[Room], requirements: Requirements, calendar: TermCalendar) -> list[Room]:
        """Return the rooms that the rules allow for a new booking."""
        # The rules treat all rooms of a category alike, and one check expands every meeting.
        samples = {self._category(room): room for room in rooms}
        allowed = {key for key, room in samples.items() if not self.find_violation(requirements, calendar, room)}
        return [room for room in rooms if self._category(room) in allowed]

    def _category(self, room: Room) -> tuple[bool, bool]:
        return self._may_request(room), self.needs_approval(room, 1)

    def _may_request(self, room: Room) -> bool:
        return not self.is_for_requester or (self.rules is not None and self.rules.may_request(room))

    def opening_times_on(self, day: date) -> list[tuple[int, int]]:
        """Return a date's opening hours. An exchanged day has those of the weekday whose classes meet on it."""
        return self.opening_times(self.calendar.stored_weekday(day) if self.calendar else real_weekday(day))

    def opening_times(self, weekday: int) -> list[tuple[int, int]]:
        if self.rules is None or not self.rules.hours:
            return [(0, DAY_MINUTES)]
        midnight, times = weekday * SLOTS_A_DAY, []
        for start_slot, end_slot in meetings(self.rules.hours):
            start = max(start_slot - midnight, 0)
            end = min(end_slot - midnight, SLOTS_A_DAY)
            if start < end:
                times.append((start * SLOT_MINUTES, end * SLOT_MINUTES))
        return times

    def unbookable_times(self, room: Room, day: date) -> list[tuple[int, int]]:
        """Return the times that a schedule does not offer. They may overlap.

        Operators may book outside the opening hours, but only by typing the times.
        """
        days_ahead = self.rules.days_ahead if self.rules and self.is_for_requester else 0
        if not self._may_request(room) or 0 < days_ahead < (day - self.now.date()).days:
            return [(0, DAY_MINUTES)]
        times, closed_since = [], 0
        for start, end in [*self.opening_times_on(day), (DAY_MINUTES, DAY_MINUTES)]:
            times.append((closed_since, start))
            closed_since = end
        if self.is_for_requester:
            earliest = self.earliest_start(with_notice=self.needs_approval(room, 1))
            minutes = (earliest.date() - day).days * DAY_MINUTES + 60 * earliest.hour + earliest.minute
            times.append((0, min(minutes, DAY_MINUTES)))
        return [(start, end) for start, end in times if start < end]

    def earliest_start(self, *, with_notice: bool = True) -> datetime:
        """Return the first half hour that a requester can ask for, leaving them a moment to fill in the form."""
        start = self.now + timedelta(hours=self.rules.notice_hours if self.rules and with_notice else 0)
        return start + timedelta(minutes=_START_STEP_MINUTES - start.minute % _START_STEP_MINUTES)

    def first_bookable_hour(self, first_day: date = date.min) -> datetime:
        """Return the first full hour from `earliest_start` on that lies within the opening hours, if there is one."""
        earliest = self.earliest_start() if self.is_for_requester else self.now
        first = earliest.replace(minute=0) + timedelta(hours=1)
        if first.date() < first_day:
            first = datetime.combine(first_day, time(), first.tzinfo)
        for hours in range(7 * 24):
            start = first + timedelta(hours=hours)
            minute = 60 * start.hour
            if any(opens <= minute <= closes - 60 for opens, closes in self._usual_times(start.date())):
                return start
        return first

    def _usual_times(self, day: date) -> list[tuple[int, int]]:
        return self.opening_times_on(day) if self.rules and self.rules.hours else [(8 * 60, 21 * 60)]


def terms_being_prepared(history: RequestHistory) -> set[str]:
    """Return the terms that visitors and requesters do not see."""
    return {term for term in history.terms if not history.is_published(term)}
