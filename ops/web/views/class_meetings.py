"""Internal: the meetings of a course, section or instructor across terms, and the date on which its week opens."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from datetime import date, timedelta

from ops.services.calendars.class_bookings import course_booking_numbers, section_booking_numbers
from ops.web.views.links import PROGRAM, SECTION
from ops.web.views.visible_terms import VisibleTerms
from projections.rooms.queries.dated_schedule import DatedSchedule, ScheduledMeeting
from projections.rooms.queries.timetable import instructor_requests


class ClassMeetings:
    """The meetings of the subject `name` in `week` and from this week on. `kind` is its query parameter.

    Other terms are searched only on demand, because their number grows every year.
    """

    def __init__(self, terms: VisibleTerms, kind: str, name: str, week: Sequence[date]) -> None:
        self.name = name
        self._terms = terms
        self._kind = kind
        self._today = terms.now.date()
        self._requests = self._find_requests([term for term in terms.names() if self._is_needed(term, week)])

    def meetings_on(self, schedule: DatedSchedule, day: date) -> list[ScheduledMeeting]:
        return schedule.meetings_of_requests(self._requests, day)

    def default_day(self, this_week: Sequence[date]) -> date:
        """Return today if the subject is under way, or else the date of its next meeting, or else the usual default."""
        schedule = self._terms.builder(self._terms.default_term).schedule
        calendar = schedule.calendar
        if calendar is None:
            if any(self._meets_on(schedule, self._requests, day) for day in this_week):
                return self._today
        elif self._today in calendar:
            # A class keeps to the current week during a break, and after its last meeting of the term.
            days = reversed(_days_between(calendar.first, this_week[-1]))
            if any(self._meets_on(schedule, self._requests, day) for day in days):
                return self._today
        next_day = min(self._first_days(self._requests, self._today, is_forward=True), default=None)
        return next_day or self._terms.default_day

    def nearest_day(self, day: date) -> date | None:
        """Return the date of the next meeting from `day` on, or else of the last one, or None if there is none."""
        next_day = min(self._first_days(self._requests, day, is_forward=True), default=None)
        if next_day is not None and day >= self._today:
            return next_day
        requests = self._find_requests(self._terms.names())
        next_day = min(self._first_days(requests, day, is_forward=True), default=None)
        return next_day or max(self._first_days(requests, day, is_forward=False), default=None)

    def _is_needed(self, term: str, week: Sequence[date]) -> bool:
        history = self._terms.history
        calendar = history.terms[term].calendar_at(history.seq)
        if calendar is None or calendar.last > self._today - timedelta(weeks=1):
            return True
        return calendar.first <= week[-1] and week[0] <= calendar.last

    def _find_requests(self, terms: Collection[str]) -> set[int]:
        history = self._terms.history
        if self._kind == PROGRAM:
            return course_booking_numbers(history, terms, self.name)
        if self._kind == SECTION:
            return section_booking_numbers(history, terms, self.name)
        requests = set[int]()
        for term in terms:
            requests.update(instructor_requests(history, term).get(self.name, ()))
        return requests

    def _first_days(self, requests: Iterable[int], start: date, *, is_forward: bool) -> Iterator[date]:
        """Yield the first date with a meeting in each term, searching forward or backward from `start`."""
        requests_by_term = defaultdict(list)
        for number in requests:
            requests_by_term[self._terms.history.booking_by_number(number).term.name].append(number)
        for term, numbers in requests_by_term.items():
            schedule = self._terms.builder(term).schedule
            if (calendar := schedule.calendar) is None:
                continue
            if is_forward:
                days = _days_between(max(start, calendar.first), calendar.last)
            else:
                days = _days_between(calendar.first, min(start, calendar.last))[::-1]
            for day in days:
                if self._meets_on(schedule, numbers, day):
                    yield day
                    break

    def _meets_on(self, schedule: DatedSchedule, requests: Iterable[int], day: date) -> bool:
        builder = self._terms.builder(schedule.term)
        return bool(builder.visible_meetings(schedule.meetings_of_requests(requests, day)))


def _days_between(first: date, last: date) -> list[date]:
    return [first + timedelta(offset) for offset in range((last - first).days + 1)]
