"""Sets of times within a term, and the periods in which messages and events express them.

A time is a five-minute slot of a numbered week, so these sets do not depend on the term's calendar. "Every week" is
weeks 1 to WEEKS_MAX. "Every week except 7 and 8" is therefore an ordinary set that still applies if the term is
extended. `term_calendar.times_within_term` reduces a set to the days on which it takes effect.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import lru_cache, reduce
from itertools import batched, pairwise
from operator import and_, or_
from typing import Any, Final, NamedTuple

from projections.rooms.domain.limits import MEETINGS_MAX, WEEK_TEXTS_MAX
from projections.rooms.domain.meeting_times import (
    ALL_WEEKS,
    SLOTS_A_DAY,
    SLOTS_A_WEEK,
    Hours,
    Span,
    Weeks,
    are_valid_hours,
    are_valid_weeks,
    has_weeks_per_meeting,
    hour_texts,
    restrict_to_weeks,
    sorted_hours,
    spans_of,
    week_ranges,
    week_texts,
)

PERIODS_MAX: Final = 64
"""Maximum number of periods that limit a correction."""

WHOLE_DAYS: Final[Hours] = sorted_hours((start, start + SLOTS_A_DAY) for start in range(0, SLOTS_A_WEEK, SLOTS_A_DAY))


class Period(NamedTuple):
    """Weekly hours, weeks of the term, or both. The part that is left out is not restricted.

    A period without either is invalid. The whole term is expressed as None, never as an empty value.
    """

    hours: Hours = ()
    weeks: Weeks = 0

    @property
    def is_valid(self) -> bool:
        return bool(self.hours or self.weeks) and are_valid_hours(self.hours) and are_valid_weeks(self.weeks)

    @property
    def times(self) -> Hours:
        """The period in the format of `Requirements.times`."""
        return restrict_to_weeks(self.hours or WHOLE_DAYS, self.weeks)

    def texts(self) -> dict[str, list[str]]:
        """Return `hours` and `weeks` as formatted in exports, omitting the one that is not restricted."""
        texts = {"hours": hour_texts(self.hours), "weeks": week_texts(self.weeks)}
        return {name: value for name, value in texts.items() if value}


@dataclass(slots=True, frozen=True)
class Times:
    """An immutable set of times that supports `&`, `|` and `-`. The empty set is false and means never.

    `spans` is sorted, disjoint and merged, so equal sets compare equal.
    """

    spans: tuple[Span, ...] = ()

    @staticmethod
    @lru_cache(maxsize=4_096)
    def of(hours: Hours) -> Times:
        """Return the times of a request (`Requirements.times`). A request without hours has all times."""
        if has_weeks_per_meeting(hours):
            return Times.of_spans(spans_of(hours))
        return Times(_merge_spans(spans_of(hours or WHOLE_DAYS)))

    @staticmethod
    def of_spans(spans: Iterable[Span]) -> Times:
        """Return the union of spans, which may overlap and be in any order."""
        sorted_spans = sorted(spans)
        if all(earlier[1] <= later[0] for earlier, later in pairwise(sorted_spans)):
            return Times(_merge_spans(sorted_spans))
        return union(Times(_merge_spans([span])) for span in sorted_spans)

    @staticmethod
    def during(periods: Iterable[Sequence[Any]] | None) -> Times:
        """Return the union of (hours, weeks) periods, or all times for None."""
        if periods is None:
            return ALWAYS
        return union(Times.of(Period(*period).times) for period in periods)

    def __bool__(self) -> bool:
        return bool(self.spans)

    def __and__(self, other: Times) -> Times:
        return _apply_set_operation(self.spans, other.spans, and_)

    def __or__(self, other: Times) -> Times:
        return _apply_set_operation(self.spans, other.spans, or_)

    def __sub__(self, other: Times) -> Times:
        return _apply_set_operation(self.spans, other.spans, _subtract_weeks)

    def overlaps(self, other: Times) -> bool:
        return any(other.weeks_during(start, end) & weeks for start, end, weeks in self.spans)

    def weeks_during(self, start: int, end: int) -> Weeks:
        """Return the weeks in which the set contains any slot from `start` to just before `end`."""
        matching_weeks = 0
        for first, last, weeks in self.spans:
            if first < end and start < last:
                matching_weeks |= weeks
        return matching_weeks

    def on_days(self, weeks_by_day: Sequence[Weeks]) -> Times:
        """Keep only the given weeks of each weekday, Monday first."""
        return Times(
            _merge_spans((start, end, weeks & weeks_by_day[start // SLOTS_A_DAY]) for start, end, weeks in self.spans)
        )

    @property
    def slot_count(self) -> int:
        return sum((end - start) * weeks.bit_count() for start, end, weeks in self.spans)

    def periods(self) -> tuple[Period, ...]:
        """Express the set as valid, disjoint periods."""
        return _periods_of(self.spans)


@lru_cache(maxsize=1_024)  # the bookings of one import have few distinct times
def _periods_of(all_spans: tuple[Span, ...]) -> tuple[Period, ...]:
    by_weeks: dict[Weeks, list[tuple[int, int]]] = {}
    for start, end, weeks in all_spans:
        for part in _split_weeks(weeks):
            by_weeks.setdefault(part, []).append((start, end))
    periods = []
    for weeks, spans in by_weeks.items():
        for chunk in batched(spans, MEETINGS_MAX):
            hours = sorted_hours(chunk)
            if hours == WHOLE_DAYS:
                periods.append(Period((), weeks))
            else:
                periods.append(Period(hours, 0 if weeks == ALL_WEEKS else weeks))
    return tuple(periods)


@lru_cache(maxsize=4_096)  # the sections that one correction moves have few distinct times
def _apply_set_operation(
    left: tuple[Span, ...], right: tuple[Span, ...], operation: Callable[[Weeks, Weeks], Weeks]
) -> Times:
    left_changes = _weeks_by_boundary(left)
    right_changes = _weeks_by_boundary(right)
    spans, left_weeks, right_weeks = [], 0, 0
    for start, end in pairwise(sorted(left_changes.keys() | right_changes.keys())):
        left_weeks = left_changes.get(start, left_weeks)
        right_weeks = right_changes.get(start, right_weeks)
        spans.append((start, end, operation(left_weeks, right_weeks)))
    return Times(_merge_spans(spans))


def _weeks_by_boundary(spans: tuple[Span, ...]) -> dict[int, Weeks]:
    """Map each slot at which a span starts or ends to the weeks that apply from then on."""
    return {end: 0 for _, end, _ in spans} | {start: weeks for start, _, weeks in spans}


def _subtract_weeks(weeks: Weeks, excluded_weeks: Weeks) -> Weeks:
    return weeks & ~excluded_weeks


def union(sets: Iterable[Times]) -> Times:
    return reduce(or_, sets, NEVER)


def _merge_spans(spans: Iterable[Span]) -> tuple[Span, ...]:
    """Drop the empty spans of a sorted sequence, and join those that continue each other within a day."""
    merged_spans: list[Span] = []
    for start, end, weeks in spans:
        if merged_spans and merged_spans[-1][1:] == (start, weeks) and start % SLOTS_A_DAY:
            merged_spans[-1] = merged_spans[-1][0], end, weeks
        elif weeks:
            merged_spans.append((start, end, weeks))
    return tuple(merged_spans)


def _split_weeks(weeks: Weeks) -> Iterator[Weeks]:
    """Split weeks into sets of at most WEEK_TEXTS_MAX ranges."""
    ranges = [(1 << last) - (1 << first - 1) for first, last in week_ranges(weeks)]
    for chunk in batched(ranges, WEEK_TEXTS_MAX):
        yield sum(chunk)


NEVER: Final = Times()
ALWAYS: Final = Times.of(())


def named_weeks(weeks: Weeks) -> Weeks:
    """Return the weeks that a set names. One that reaches the last possible week names its exceptions."""
    return weeks if weeks <= ALL_WEEKS >> 1 else ALL_WEEKS ^ weeks
