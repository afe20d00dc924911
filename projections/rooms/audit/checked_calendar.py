"""The checker's own arithmetic of times and dates. It shares no code with the decisions.

A set of times is one integer with a bit for every five-minute slot of every week, and dates are counted day by day.
Within a week, Monday comes first even if the term's weeks begin on Sunday.
"""

from collections.abc import Iterable, Iterator, Sequence
from datetime import date, timedelta
from functools import lru_cache
from typing import Final

SLOT_MINUTES: Final = 5
DAY: Final = 288
WEEK: Final = 7 * DAY
WEEKS: Final = 53
ALL_WEEKS: Final = (1 << WEEKS) - 1
EVERYTHING: Final = (1 << WEEKS * WEEK) - 1
_WHOLE_DAY: Final = (1 << DAY) - 1


@lru_cache(maxsize=1_024)
def times_of(hours: tuple[int, ...], weeks: int) -> int:
    """Return the bits of weekly hours in a bit set of weeks. No hours means all hours, and no weeks all weeks."""
    edges = hours or (0, WEEK)
    week = sum((1 << end) - (1 << start) for start, end in zip(edges[::2], edges[1::2], strict=True))
    return sum(week << number * WEEK for number in range(WEEKS) if not weeks or weeks >> number & 1)


def times_of_periods(periods: Iterable[tuple[tuple[int, ...], int]]) -> int:
    times = 0
    for hours, weeks in periods:
        times |= times_of(hours, weeks)
    return times


@lru_cache(maxsize=1_024)
def times_of_schedule(schedule: tuple[tuple[int, int, int], ...]) -> int:
    return times_of_periods(((start, end), weeks) for start, end, weeks in schedule if weeks)


class CheckedCalendar:
    """The dates of a term. Without a last day, the term is as long as a term can be."""

    def __init__(
        self,
        first: date,
        last: date | None = None,
        breaks: Sequence[tuple[date, date]] = (),
        exchanges: Sequence[tuple[date, date]] = (),
    ) -> None:
        self.exchanges = tuple(exchanges)
        self.partners = dict(exchanges) | {target: holiday for holiday, target in exchanges}
        """For each exchanged date, the date whose bits it uses."""
        self.week_one = first
        while self.week_one.isoweekday() != (7 if first.isoweekday() == 7 else 1):
            self.week_one -= timedelta(1)
        self.end = self.week_one + timedelta(weeks=WEEKS)
        """The day after the last week that a set of times can hold."""
        self.first = first
        self.last = last or self.end - timedelta(1)
        self.term_days = self.class_days = self.slot_mask_for_days(first, last)
        for start, end in breaks:
            self.class_days &= ~self.slot_mask_for_days(start, end)

    def __contains__(self, day: date) -> bool:
        return self.first <= day <= self.last

    def slot_mask_for_days(self, first: date | None = None, last: date | None = None) -> int:
        """Return the whole days from `first` to `last`. An end that is None is open, also beyond the term."""
        start = 0 if first is None else (first - self.week_one).days
        end = 7 * WEEKS if last is None else (last - self.week_one).days + 1
        times = _times_of_day_range(self.week_one.weekday(), max(start, 0), min(end, 7 * WEEKS))
        for day in self.partners:
            day_times = _WHOLE_DAY << self._first_slot_of(day)
            times = times | day_times if start <= (day - self.week_one).days < end else times & ~day_times
        return times

    def in_real_weeks(self, hours: tuple[int, ...], weeks: int, *, own_weekdays: bool) -> int:
        """Return weekly hours on the dates of some weeks, by each date's own weekday or by that of its classes."""
        times = times_of(hours, weeks)
        for day, partner in self.partners.items():
            times &= ~(_WHOLE_DAY << self._first_slot_of(day))
            if not weeks or weeks >> (day - self.week_one).days // 7 & 1:
                weekday = (day if own_weekdays else partner).weekday()
                times |= (times_of(hours, 1) >> weekday * DAY & _WHOLE_DAY) << self._first_slot_of(day)
        return times

    def meeting(self, day: date, start: int, end: int) -> int:
        """Return the times of a meeting on a day of the term, given in minutes since midnight."""
        return (1 << end // SLOT_MINUTES) - (1 << start // SLOT_MINUTES) << self._first_slot_of(day)

    def slots_on_day(self, times: int, day: date) -> int:
        """Return the slots that `times` has on a day of the term, counted from midnight."""
        return times >> self._first_slot_of(day) & _WHOLE_DAY

    def begins_on(self, times: int, day: date) -> bool:
        """Return whether `times` is everything from some time of this day on."""
        slots = self.slots_on_day(times, day)
        earlier_slots = (slots & -slots) - 1
        return bool(slots) and times == self.slot_mask_for_days(day) & ~(earlier_slots << self._first_slot_of(day))

    def dates(self, times: int = EVERYTHING) -> Iterator[date]:
        """Yield the days of the term on which `times` has a slot."""
        days = map(date.fromordinal, range(self.first.toordinal(), self.last.toordinal() + 1))
        return (day for day in days if self.slots_on_day(times, day))

    def _first_slot_of(self, day: date) -> int:
        day = self.partners.get(day, day)
        return (day - self.week_one).days // 7 * WEEK + day.weekday() * DAY


@lru_cache(maxsize=1_024)
def _times_of_day_range(first_weekday: int, start: int, end: int) -> int:
    """Return the days from `start` to before `end`, counted from the beginning of week 1."""
    return sum(_WHOLE_DAY << day // 7 * WEEK + (first_weekday + day) % 7 * DAY for day in range(start, end))
