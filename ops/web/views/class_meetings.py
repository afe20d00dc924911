"""The meetings of a course, section or instructor across terms, and the date on which its week opens."""

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from datetime import date, timedelta
from typing import NamedTuple

from ops.services.calendars.class_bookings import announced_denials, course_booking_numbers, section_booking_numbers
from ops.web.views.links import PROGRAM, SECTION
from ops.web.views.schedule_blocks import Block, BlockBuilder
from ops.web.views.visible_terms import VisibleTerms
from projections.rooms.domain.periods import Times
from projections.rooms.queries.dated_schedule import DatedSchedule, ScheduledMeeting


class NextMeeting(NamedTuple):
    day: date
    block: Block

    @property
    def start(self) -> tuple[date, int]:
        return self.day, self.block.start


class _ClassRequests(NamedTuple):
    """The numbers of some requests, and the meetings of the denied ones among them that take place without a room."""

    numbers: Collection[int]
    denials: Mapping[int, Times]

    def meetings_on(self, schedule: DatedSchedule, day: date) -> list[ScheduledMeeting]:
        return schedule.meetings_of_requests(self.numbers, day, self.denials)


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

    @property
    def request_numbers(self) -> frozenset[int]:
        return frozenset(self._requests.numbers)

    def meetings_on(self, schedule: DatedSchedule, day: date) -> list[ScheduledMeeting]:
        return self._requests.meetings_on(schedule, day)

    def default_day(self, this_week: Sequence[date]) -> date | None:
        """Return today if the subject is under way, or else the date of its next meeting, if it has one."""
        schedule = self._terms.builder(self._terms.default_term).schedule
        calendar = schedule.calendar
        if calendar is None:
            if any(self._meets_on(schedule, self._requests, day) for day in this_week):
                return self._today
        elif self._today in calendar and self._requests.numbers:
            # A class keeps to the current week during a break, and after its last meeting of the term.
            days = _days_from(this_week[-1], calendar.first, step=-1)
            if any(self._meets_on(schedule, self._requests, day) for day in days):
                return self._today
        return min(self._first_days(self._requests, self._today, is_forward=True), default=None)

    def nearest_day(self, day: date) -> date | None:
        """Return the date of the next meeting from `day` on, or else of the last one, or None if there is none."""
        next_day = min(self._first_days(self._requests, day, is_forward=True), default=None)
        if next_day is not None and day >= self._today:
            return next_day
        requests = self._find_requests(self._terms.names())
        next_day = min(self._first_days(requests, day, is_forward=True), default=None)
        return next_day or max(self._first_days(requests, day, is_forward=False), default=None)

    def next_meeting(self) -> NextMeeting | None:
        """Return the meeting that is under way, or else the next one that takes place, whatever its week."""
        firsts = []
        for builder, requests, days in self._days_by_term(self._requests, self._today, is_forward=True):
            if first := next(self._coming_meetings(builder, requests, days), None):
                firsts.append(first)
        return min(firsts, key=lambda meeting: meeting.start, default=None)

    def _coming_meetings(
        self, builder: BlockBuilder, requests: _ClassRequests, days: Iterator[date]
    ) -> Iterator[NextMeeting]:
        now = self._today, 60 * self._terms.now.hour + self._terms.now.minute
        for day in days:
            for block in builder.build_course_day_blocks(requests.meetings_on(builder.schedule, day)):
                if block.is_class_time and (day, block.end) > now:
                    yield NextMeeting(day, block)

    def _is_needed(self, term: str, week: Sequence[date]) -> bool:
        history = self._terms.history
        calendar = history.terms[term].calendar_at(history.seq)
        if calendar is None or calendar.last > self._today - timedelta(weeks=1):
            return True
        return calendar.first <= week[-1] and week[0] <= calendar.last

    def _find_requests(self, terms: Collection[str]) -> _ClassRequests:
        history = self._terms.history
        if self._kind == PROGRAM:
            numbers = course_booking_numbers(history, terms, self.name)
        elif self._kind == SECTION:
            numbers = section_booking_numbers(history, terms, self.name)
        else:
            numbers = set()
            for term in terms:
                candidates = history.candidates_by_text(term, self.name)
                numbers.update(each.number for each in candidates if self.name in each.requirements.instructor_names)
        return _ClassRequests(numbers, announced_denials(history, map(history.booking_by_number, numbers)))

    def _first_days(self, requests: _ClassRequests, start: date, *, is_forward: bool) -> Iterator[date]:
        """Yield the first date with a meeting in each term, searching forward or backward from `start`."""
        for builder, term_requests, days in self._days_by_term(requests, start, is_forward=is_forward):
            for day in days:
                if self._meets_on(builder.schedule, term_requests, day):
                    yield day
                    break

    def _days_by_term(
        self, requests: _ClassRequests, start: date, *, is_forward: bool
    ) -> Iterator[tuple[BlockBuilder, _ClassRequests, Iterator[date]]]:
        """Yield the builder and the requests of each term that has dates, with its days from `start` on or back."""
        numbers_by_term = defaultdict(list)
        for number in requests.numbers:
            numbers_by_term[self._terms.history.booking_by_number(number).term.name].append(number)
        for term, numbers in numbers_by_term.items():
            builder = self._terms.builder(term)
            if (calendar := builder.schedule.calendar) is None:
                continue
            if is_forward:
                days = _days_from(max(start, calendar.first), calendar.last, step=1)
            else:
                days = _days_from(min(start, calendar.last), calendar.first, step=-1)
            yield builder, requests._replace(numbers=numbers), days

    def _meets_on(self, schedule: DatedSchedule, requests: _ClassRequests, day: date) -> bool:
        builder = self._terms.builder(schedule.term)
        return bool(builder.visible_meetings(requests.meetings_on(schedule, day)))


def _days_from(start: date, last: date, step: int) -> Iterator[date]:
    return map(date.fromordinal, range(start.toordinal(), last.toordinal() + step, step))
