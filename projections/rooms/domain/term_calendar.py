"""The calendar of a term: its first day, last day and breaks, and conversions between dates and numbered weeks.

Times are stored by week and weekday. A break of one day can name the date on which its classes meet; the two dates
then exchange their places. If the classes of Monday, February 15 meet on Tuesday, February 16, that week's stored
Monday is February 16, and its stored Tuesday is the holiday. Everything weekly follows: classes, closures and opening
hours. Only `TermCalendar` converts, so a date's own `weekday()` must never select stored times:

- from a date: `stored_week`, `stored_weekday`, and `days` or `times` for a range of dates;
- to a date: `date_of` and `occurrences`;
- for display: `week_of`, `week_start`, `break_on` and `break_made_up_on`.

Stored weeks are not in chronological order: a holiday of week 1 can be made up in week 13. The weeks that a request
states are never stored weeks; `requested_dates.resolve_dates` converts them.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from datetime import date, timedelta
from functools import lru_cache
from itertools import pairwise
from typing import Any, Final, NamedTuple

from es.name_validation import find_name_error, is_name
from projections.rooms.domain.limits import WEEKS_MAX
from projections.rooms.domain.meeting_times import (
    DAYS,
    SLOT_MINUTES,
    SLOTS_A_DAY,
    Hours,
    Span,
    Weeks,
    each_week,
    is_weekly,
    meetings,
    sorted_hours,
)
from projections.rooms.domain.periods import ALWAYS, Period, Times

BREAKS_MAX: Final = 40
YEARS: Final = range(1900, 3000)
_SUNDAY: Final = 6
_DAY_NAMES: Final = ("Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday")
_CALENDAR_PROBLEMS: Final = {
    "years": "a term must lie within the years {first} to {last}",
    "reversed": "the last day, {last}, is before the first day, {first}",
    "weeks": "a term can have at most {most} weeks, not {number}",
    "breaks": "a term can have at most {most} breaks, not {number}",
    "break_name": "the name of the break on {day} {fault}",
    "break_hours": "the name of the break on {day} has hours, but a break cancels whole days; close rooms for those "
    "hours with `aulario room close --on DATE --during HOURS`, or remove the hours",
    "break_schedule": "the break on {day} names another day's classes, but would only cancel its own; add the holiday "
    "and run `aulario term dates TERM --exchange HOLIDAY DATE`, or rename the break",
    "break_reversed": "the break {name} ends on {last}, before it begins on {first}",
    "break_outside": "the break {name} ({day}) is not within the term, {first} to {last}",
    "break_twice": "two breaks begin on {day}: {name} and {other}",
    "exchange_days": "the break {name} lasts several days; only a break of one day can move its classes",
    "exchange_outside": "the classes of {name} cannot meet on {day}, which is not within the term, {first} to {last}; "
    "move them to another date first, or extend the term",
    "exchange_same": "the classes of {name} cannot meet on the day of that break, {day}; choose another date",
    "exchange_twice": "the breaks {name} and {other} both use {day} to move their classes; choose another date",
    "exchange_break": "the classes of {name} cannot meet on {day}, in the break {other}; shorten or divide that break",
    "no_break": "no break begins on {day}",
}


class InvalidDates(ValueError):
    """Raised for dates that do not form a calendar, or that select no time of a term.

    `suggestion` is the date that was probably meant, if there is one.
    """

    def __init__(self, message: str, suggestion: date | None = None) -> None:
        super().__init__(message)
        self.suggestion = suggestion


class MeetingsOverlap(InvalidDates):
    """Raised if two meetings of one request would overlap."""


class OtherWeekdays(InvalidDates):
    """Raised if new weekly hours do not fall on the dates that they are meant for."""


class InvalidCalendar(InvalidDates):
    """Raised for dates that do not form a calendar. `code` and `values` let a caller write its own message."""

    def __init__(self, code: str, **values: object) -> None:
        super().__init__(_CALENDAR_PROBLEMS[code].format(**values))
        self.code = code
        self.values = values


class Break(NamedTuple):
    """A holiday or an exam period, including both ends. Weekly meetings do not take place during a break.

    With `classes_meet_on`, the weekly meetings of a one-day break take place on that date, instead of the date's own.
    Another break that covers that date cancels them, like any other meetings.
    """

    first: date
    last: date
    name: str
    classes_meet_on: date | None = None

    def to_plain(self) -> tuple[str, ...]:
        """Return the fields as text, without `classes_meet_on` if it is None."""
        fields = str(self.first), str(self.last), self.name
        return fields if self.classes_meet_on is None else (*fields, str(self.classes_meet_on))


class Occurrence(NamedTuple):
    """A range of time on one date, in minutes since local midnight."""

    day: date
    start: int
    end: int


@dataclass(slots=True, frozen=True)
class TermCalendar:
    """The dates of a term. Raises InvalidDates.

    Week 1 contains the first day. Weeks begin on Monday, or on Sunday if the term does. `term_days` and `class_days`
    hold, for each stored weekday from Monday, the stored weeks in which that day is within the term, and also outside
    all breaks. `exchanges` holds the date of each break that moves its classes, and the date on which they meet.
    """

    first: date
    last: date
    breaks: tuple[Break, ...] = ()
    term_days: tuple[Weeks, ...] = field(init=False, repr=False, compare=False)
    class_days: tuple[Weeks, ...] = field(init=False, repr=False, compare=False)
    exchanges: tuple[tuple[date, date], ...] = field(init=False, repr=False, compare=False)

    def __post_init__(self) -> None:
        object.__setattr__(self, "breaks", tuple(sorted(dict.fromkeys(self.breaks), key=Break.to_plain)))
        self._validate()
        self._validate_exchanges()
        exchanges = tuple((each.first, each.classes_meet_on) for each in self.breaks if each.classes_meet_on)
        object.__setattr__(self, "exchanges", exchanges)
        term_days = self._weeks_by_day(self.first, self.last)
        class_days = term_days
        for term_break in self.breaks:
            days_off = self._weeks_by_day(term_break.first, term_break.last)
            class_days = tuple(weeks & ~off_weeks for weeks, off_weeks in zip(class_days, days_off, strict=True))
        object.__setattr__(self, "term_days", term_days)
        object.__setattr__(self, "class_days", class_days)

    def _validate(self) -> None:
        if self.first.year not in YEARS or self.last.year not in YEARS:
            raise InvalidCalendar("years", first=str(YEARS[0]), last=str(YEARS[-1]))
        if self.last < self.first:
            raise InvalidCalendar("reversed", first=self.first, last=self.last)
        if self.week_count > WEEKS_MAX:
            raise InvalidCalendar("weeks", most=WEEKS_MAX, number=self.week_count)
        if len(self.breaks) > BREAKS_MAX:
            raise InvalidCalendar("breaks", most=BREAKS_MAX, number=len(self.breaks))
        for first, last, name, _ in self.breaks:
            if not is_name(name):
                raise InvalidCalendar("break_name", day=first, fault=find_name_error(name))
            if last < first:
                raise InvalidCalendar("break_reversed", name=name, first=first, last=last)
            if first < self.first or last > self.last:
                raise InvalidCalendar("break_outside", name=name, day=first, first=self.first, last=self.last)
        for earlier, later in pairwise(self.breaks):
            if earlier.first == later.first:  # a break is removed by its first day
                raise InvalidCalendar("break_twice", day=earlier.first, name=earlier.name, other=later.name)

    def _validate_exchanges(self) -> None:
        names_by_day: dict[date, str] = {}
        for first, last, name, target in self.breaks:
            if target is None:
                continue
            if first != last:
                raise InvalidCalendar("exchange_days", name=name)
            if target not in self:
                raise InvalidCalendar("exchange_outside", name=name, day=target, first=self.first, last=self.last)
            if target == first:
                raise InvalidCalendar("exchange_same", name=name, day=target)
            for day in (first, target):
                if day in names_by_day:
                    raise InvalidCalendar("exchange_twice", name=names_by_day[day], other=name, day=day)
                names_by_day[day] = name

    @staticmethod
    def from_plain(first: str, last: str, breaks: Iterable[Sequence[str]] = ()) -> TermCalendar:
        """Build a calendar from YYYY-MM-DD strings, as in `to_plain`. Raises InvalidDates."""
        return TermCalendar(parse_date(first), parse_date(last), tuple(map(parse_break, breaks)))

    def to_plain(self) -> tuple[Any, ...]:
        """Return the first day, the last day and the breaks, with dates as YYYY-MM-DD."""
        return str(self.first), str(self.last), tuple(map(Break.to_plain, self.breaks))

    @property
    def week_one_start(self) -> date:
        """The day on which week 1 begins, which may precede the term."""
        return self.first if self.first.weekday() == _SUNDAY else self.first - timedelta(self.first.weekday())

    @property
    def week_count(self) -> int:
        return self.week_of(self.last)

    @property
    def middle(self) -> date:
        return self.first + (self.last - self.first) / 2

    def __contains__(self, day: date) -> bool:
        return self.first <= day <= self.last

    def week_of(self, day: date) -> int:
        """Return the number of the week that contains a date, as people count it. See also `stored_week`."""
        return (day - self.week_one_start).days // len(DAYS) + 1

    def week_start(self, week: int) -> date:
        """Return the first date of a week, as people count it."""
        return self.week_one_start + timedelta(weeks=week - 1)

    def stored_week(self, day: date) -> int:
        """Return the number of the week under which the times of a date are stored."""
        return self.week_of(self.exchanged_date(day))

    def stored_weekday(self, day: date) -> int:
        """Return the weekday (0 for Monday) under which the times of a date are stored: that of its classes."""
        return self.exchanged_date(day).weekday()

    def date_of(self, week: int, weekday: int) -> date:
        """Return the date on which the times of a stored week and weekday (0 for Monday) take place."""
        return self.exchanged_date(self._usual_date(week, weekday))

    def exchanged_date(self, day: date) -> date:
        """Return the date with which a date has exchanged its place, or else the date itself."""
        for holiday, target in self.exchanges:
            if day == holiday:
                return target
            if day == target:
                return holiday
        return day

    def is_exchanged(self, day: date) -> bool:
        return self.exchanged_date(day) != day

    def exchange_spans(self, spans: Iterable[Span]) -> list[Span]:
        """Convert meetings from their dates' own weeks and weekdays to the stored ones, or back. Order is not kept."""
        spans = list(spans)
        for dates in self.exchanges:
            one, other = map(self._usual_place, dates)
            exchanged = []
            for start, end, weeks in spans:
                for (weekday, week), (new_weekday, new_week) in ((one, other), (other, one)):
                    if start // SLOTS_A_DAY == weekday and weeks & week:
                        offset = (new_weekday - weekday) * SLOTS_A_DAY
                        exchanged.append((start + offset, end + offset, new_week))
                        weeks &= ~week
                if weeks:
                    exchanged.append((start, end, weeks))
            spans = exchanged
        return spans

    def days_in_weeks(self, weeks: Weeks) -> Times:
        """Return the whole days of some weeks, as people count them."""
        return ALWAYS.on_days(self._exchange_days((weeks,) * len(DAYS)))

    def without_breaks(self) -> TermCalendar:
        """Return the calendar without breaks, and therefore without exchanges: stored times may get other dates."""
        return TermCalendar(self.first, self.last) if self.breaks else self

    def break_on(self, day: date) -> Break | None:
        return next((term_break for term_break in self.breaks if term_break.first <= day <= term_break.last), None)

    def break_made_up_on(self, day: date) -> Break | None:
        """Return the break whose classes meet on a date, unless another break has cancelled them."""
        made_up = next((term_break for term_break in self.breaks if term_break.classes_meet_on == day), None)
        return None if made_up is None or self.break_on(day) else made_up

    def break_moved_from(self, day: date) -> Break | None:
        """Return the break on a date if its classes do meet on another date."""
        made_up = self.break_made_up_on(self.exchanged_date(day))
        return made_up if made_up is not None and made_up.first == day else None

    def has_other_weekdays_classes(self, day: date) -> bool:
        return self.break_made_up_on(day) is not None and self.stored_weekday(day) != day.weekday()

    def stored_hours(self, hours: Hours, first: date | None, last: date | None) -> Hours:
        """Return the stored form of weekly hours that a user gave for some dates.

        For a single date, its own weekday means that date, whichever classes meet on it.
        """
        if first is None or first != last:
            return hours
        offset = (self.stored_weekday(first) - first.weekday()) * SLOTS_A_DAY
        own_meetings = [(start, end) for start, end in meetings(hours) if start // SLOTS_A_DAY == first.weekday()]
        if not offset or not own_meetings:
            return hours
        return sorted_hours((start + offset, end + offset) for start, end in own_meetings)

    def days_at(self, first: date | None, last: date | None, hours: Hours) -> Times:
        """Like `days`, but only at the weekly hours that a user gave, if any."""
        return self.days(first, last) & Times.of(self.stored_hours(hours, first, last))

    def times(self, first: date, last: date, hours: Hours = ()) -> Times:
        """Return the times from `first` to `last` inclusive, optionally only at some weekly hours.

        Raises InvalidDates if a date is outside the term or no time is selected.
        """
        if last < first:
            raise InvalidDates(
                f"the end date, {last}, is before the start date, {first}", self._suggest_other_year(last, first)
            )
        for day in (first, last):
            if day not in self:
                nearest = min(max(day, self.first), self.last)
                raise InvalidDates(f"{day} is not within the term, {self.first} to {self.last}", nearest)
        if selected_times := Times.of(hours).on_days(self._weeks_by_day(first, last)):
            return selected_times
        days = [occurrence.day for occurrence in self.occurrences(Times.of(hours))]
        suggestion = min(days, key=lambda day: (day < first, abs(day - first)), default=None)
        weekdays = " or ".join(dict.fromkeys(_DAY_NAMES[start // SLOTS_A_DAY] for start, _ in meetings(hours)))
        problem = f"{first} to {last} has no"
        if first == last:
            verb = "is" if self.exchanged_date(first) == first else "counts as"
            problem = f"{first} {verb} a {_DAY_NAMES[self.stored_weekday(first)]}, not a"
        raise InvalidDates(
            f"{problem} {weekdays}" + (f"; did you mean {suggestion}?" if suggestion else ""), suggestion
        )

    def days(self, first: date | None = None, last: date | None = None) -> Times:
        """Return the whole days from `first` to `last` inclusive.

        An end that is None stays open, so that the set still applies if the term is extended.
        """
        return _whole_days(self, first, last)

    def has_past_days(self, today: date) -> bool:
        """Return whether the term is running and some of its days are over, so that changes apply from `today`."""
        return self.first < today <= self.last

    def overlaps(self, other: TermCalendar) -> bool:
        return self.first <= other.last and other.first <= self.last

    def convert_to_calendar(self, times: Times, target: TermCalendar) -> Times:
        """Return the same dates and hours in the weeks of another term, without those outside either term.

        Each weekday is shifted separately, because one term's weeks may begin on Sunday and the other's on Monday.
        """
        spans = []
        for start, end, weeks in self._exchange_times(times_within_term(self, times)).spans:
            weekday = start // SLOTS_A_DAY
            shift = (self._usual_date(1, weekday) - target._usual_date(1, weekday)).days // len(DAYS)
            spans.append((start, end, weeks << shift if shift >= 0 else weeks >> -shift))
        return target._exchange_times(Times(tuple(spans)).on_days(target.term_days))

    def periods(self, first: date, last: date, hours: Hours = ()) -> tuple[Period, ...]:
        """Return `times` in the format of a correction's `at`. Raises InvalidDates."""
        return self.times(first, last, hours).periods()

    def occurrences(self, times: Times) -> list[Occurrence]:
        """Return the dates and hours of those times that are within the term, in chronological order."""
        return list(occurrences_of(self, times_within_term(self, times).spans))

    def _suggest_other_year(self, day: date, earliest: date) -> date | None:
        """Suggest a fix for a wrong year: the term's latest date with that day and month, if not before `earliest`."""
        days = (
            self.last - timedelta(days_back) for days_back in range((self.last - max(earliest, self.first)).days + 1)
        )
        return next((candidate for candidate in days if (candidate.month, candidate.day) == (day.month, day.day)), None)

    def _usual_date(self, week: int, weekday: int) -> date:
        """Return the date of a weekday in a numbered week, ignoring exchanges."""
        start = self.week_one_start
        return start + timedelta(days=(weekday - start.weekday()) % len(DAYS), weeks=week - 1)

    def _usual_place(self, day: date) -> tuple[int, Weeks]:
        """Return a date's weekday and week, ignoring exchanges."""
        return day.weekday(), 1 << self.week_of(day) - 1

    def _exchange_times(self, times: Times) -> Times:
        return Times.of_spans(self.exchange_spans(times.spans)) if self.exchanges else times

    def _exchange_days(self, weeks_by_day: Sequence[Weeks]) -> tuple[Weeks, ...]:
        """Like `exchange_spans`, for whole days."""
        weeks = list(weeks_by_day)
        for dates in self.exchanges:
            places = [self._usual_place(day) for day in dates]
            if sum(bool(weeks[weekday] & week) for weekday, week in places) == 1:
                for weekday, week in places:
                    weeks[weekday] ^= week
        return tuple(weeks)

    def _weeks_by_day(self, first: date, last: date) -> tuple[Weeks, ...]:
        weeks = [0] * len(DAYS)
        for offset in range(min((last - first).days + 1, len(DAYS))):
            day = first + timedelta(offset)
            week_count = (last - day).days // len(DAYS) + 1
            weeks[day.weekday()] = ((1 << week_count) - 1) << (self.week_of(day) - 1)
        return self._exchange_days(weeks)


@lru_cache(maxsize=256)  # a correction asks again for each of its sections
def _whole_days(calendar: TermCalendar, first: date | None, last: date | None) -> Times:
    weeks_by_day = []
    for weekday in range(len(DAYS)):
        start = calendar._usual_date(1, weekday)
        skipped = 0 if first is None else -((start - first).days // len(DAYS))
        count = WEEKS_MAX if last is None else (last - start).days // len(DAYS) + 1
        weeks_by_day.append((1 << min(max(count, 0), WEEKS_MAX)) - 1 & -1 << max(skipped, 0))
    return ALWAYS.on_days(calendar._exchange_days(weeks_by_day))


@lru_cache(maxsize=512)  # the bookings of one import have few distinct times
def occurrences_of(calendar: TermCalendar, spans: tuple[Span, ...]) -> tuple[Occurrence, ...]:
    """List weekly meetings by date, including those outside the term."""
    occurrences = []
    for start, end, weeks in spans:
        weekday, slot = divmod(start, SLOTS_A_DAY)
        first_day = calendar._usual_date(1, weekday)
        minutes = slot * SLOT_MINUTES, (slot + end - start) * SLOT_MINUTES
        for week in each_week(weeks):
            occurrences.append(Occurrence(first_day + timedelta(weeks=week.bit_length() - 1), *minutes))
    if calendar.exchanges:
        occurrences = [Occurrence(calendar.exchanged_date(day), start, end) for day, start, end in occurrences]
    return tuple(sorted(occurrences))


def parse_date(text: object) -> date:
    """Parse a date written as YYYY-MM-DD. Raises InvalidDates."""
    try:
        if isinstance(text, str) and str(day := date.fromisoformat(text)) == text:
            return day
    except ValueError:
        pass
    raise InvalidDates(f"{str(text)[:20]!r} is not a date such as 2026-08-31")


def parse_break(fields: Sequence[str]) -> Break:
    """Parse the first day, last day and name of a break, and optionally `classes_meet_on`. Raises InvalidDates."""
    first, last, name, *classes_meet_on = fields
    return Break(parse_date(first), parse_date(last), name, *map(parse_date, classes_meet_on))


def exchanges_of(calendar: TermCalendar | None) -> tuple[tuple[date, date], ...]:
    return () if calendar is None else calendar.exchanges


def times_within_term(calendar: TermCalendar | None, times: Times, class_days_only: bool = False) -> Times:
    """Return the part of `times` that takes effect: that within the term and, optionally, outside its breaks."""
    if calendar is None:
        return times
    return _on_days(times.spans, calendar.class_days if class_days_only else calendar.term_days)


@lru_cache(maxsize=8_192)  # plain tuples are much faster to hash than `Times`
def _on_days(spans: tuple[Span, ...], weeks_by_day: tuple[Weeks, ...]) -> Times:
    return Times(spans).on_days(weeks_by_day)


def requested_times(calendar: TermCalendar | None, hours: Hours) -> Times:
    """Return the times at which a request with these hours (`Requirements.times`) needs its rooms."""
    if calendar is None:
        return Times.of(hours)
    return _hours_on_days(hours, calendar.class_days if is_weekly(hours) else calendar.term_days)


@lru_cache(maxsize=8_192)
def _hours_on_days(hours: Hours, weeks_by_day: tuple[Weeks, ...]) -> Times:
    return Times.of(hours).on_days(weeks_by_day)
