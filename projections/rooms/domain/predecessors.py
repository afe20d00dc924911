"""Which old meeting each meeting continues when a booking's times change.

Instructors, enrollments and rooms all follow this one pairing.
"""

from collections.abc import Mapping
from functools import lru_cache
from typing import Any, Final, TypeAlias

from projections.rooms.domain.meeting_times import Span
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requested_dates import merged_spans, span_on_date, week_numbering_calendar
from projections.rooms.domain.requirements import ANY, Requirements
from projections.rooms.domain.series import Series
from projections.rooms.domain.term_calendar import Occurrence, TermCalendar

Predecessors: TypeAlias = Mapping[Span, Span]
"""The old meeting for each new one. Each span has a single week."""

UNTIMED_FIELDS: Final = (
    "seats", "earlier_seats", "needs", "wishes", "group", "also", "details", "origin", "name", "accounts",
    "assignments",
)  # fmt: skip
"""The fields of `Requirements` that do not affect a change of meetings."""
_UNTIMED_DEFAULTS: Final[dict[str, Any]] = {name: getattr(ANY, name) for name in UNTIMED_FIELDS}


def begins_in(meeting: Span, times: Times) -> bool:
    start, _, week = meeting
    return bool(times.weeks_during(start, start + 1) & week)


def successors_of(predecessors: Predecessors, old_times: Times) -> Times:
    """Return the meetings that continue those at `old_times`."""
    spans = (new for new, old in predecessors.items() if begins_in(old, old_times))
    return Times.of_spans(merged_spans(spans))


def only_times(requirements: Requirements) -> Requirements:
    return requirements._replace(**_UNTIMED_DEFAULTS)


def find_predecessors(
    old: Requirements, new: Requirements, calendar: TermCalendar | None
) -> tuple[Predecessors, Predecessors]:
    """Pair the meetings of the weekly pattern, in every week, and then those that take place, which take precedence."""
    if not (old.hours and new.hours):
        return {}, {}
    return _find_predecessors(only_times(old), only_times(new), calendar)


@lru_cache(maxsize=256)  # an import amends thousands of bookings, which have few distinct times
def _find_predecessors(
    old: Requirements, new: Requirements, calendar: TermCalendar | None
) -> tuple[Predecessors, Predecessors]:
    calendar = week_numbering_calendar(old, calendar)
    if calendar is None:  # only the weekdays matter, so any Monday will do
        calendar = week_numbering_calendar(Requirements(term_start="2001-01-01"), None)
    assert calendar is not None
    regular, actual = Series.of(new, calendar).predecessors_in(Series.of(old, calendar))
    return _as_spans(regular, calendar), _as_spans(actual, calendar)


def _as_spans(sources: Mapping[Occurrence, Occurrence], calendar: TermCalendar) -> Predecessors:
    return {span_on_date(*meeting, calendar): span_on_date(*source, calendar) for meeting, source in sources.items()}
