"""Divide the term into slots, such that two sections conflict exactly when they share a slot."""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from projections.rooms.domain.meeting_times import SLOTS_A_DAY, Hours, Weeks, each_week
from projections.rooms.domain.term_calendar import TermCalendar, requested_times


class TimeSlots(NamedTuple):
    """The slots that each set of meeting times covers, and each slot's time in five-minute steps from Monday 00:00."""

    covered: Mapping[Hours, Sequence[int]]
    times: Sequence[int]


def time_slots(all_times: Collection[Hours], calendar: TermCalendar | None = None) -> TimeSlots:
    """Return a slot for each moment at which a largest set of meetings overlaps.

    These are the starts of meetings that are followed by an end before the next start. Other moments add no conflict.
    Each weekday is divided separately, because breaks and the ends of the term remove different weeks from each.
    """
    slots_by_hours: dict[Hours, list[int]] = {hours: [] for hours in all_times}
    by_day = defaultdict[int, list[tuple[Hours, int, int, Weeks]]](list)
    for hours in slots_by_hours:
        for start, end, weeks in requested_times(calendar, hours).spans:
            by_day[start // SLOTS_A_DAY].append((hours, start, end, weeks))
    times: list[int] = []
    for _, spans in sorted(by_day.items()):
        for week_class in _overlapping_week_groups({weeks for *_, weeks in spans}):
            class_spans = [(hours, start, end) for hours, start, end, weeks in spans if weeks in week_class]
            starts = sorted({start for _, start, _ in class_spans})
            peaks = sorted({starts[bisect_left(starts, end) - 1] for _, _, end in class_spans})
            for hours, start, end in class_spans:
                slots_by_hours[hours] += range(
                    len(times) + bisect_left(peaks, start), len(times) + bisect_left(peaks, end)
                )
            times += peaks
    return TimeSlots(slots_by_hours, times)


def _overlapping_week_groups(week_sets: Collection[Weeks]) -> Sequence[frozenset[Weeks]]:
    """Return the largest combinations of `week_sets` that have a week in common."""
    single_weeks = sorted({week for weeks in week_sets for week in each_week(weeks)})
    groups: list[frozenset[Weeks]] = []
    for week in single_weeks:
        group = frozenset(weeks for weeks in week_sets if weeks & week)
        if not any(group <= other for other in groups):
            groups = [other for other in groups if not other < group]
            groups.append(group)
    return groups
