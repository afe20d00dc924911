"""Sets of term weeks, numbered from 1: representation, parsing and formatting."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from typing import Final, TypeAlias

from projections.rooms.domain.limits import WEEK_TEXTS_MAX, WEEKS_MAX

Weeks: TypeAlias = int
"""A bitmask of weeks: week 1 is 1, week 2 is 2, week 3 is 4. The value 0 means every week."""

WEEKS_RULE: Final = (
    f"must be at most {WEEK_TEXTS_MAX} non-overlapping ranges such as 1-7 or 9, within weeks 1 to {WEEKS_MAX}"
)
_RUN: Final = re.compile(r"([1-9]\d?)(?:-([1-9]\d?))?", re.ASCII)


def week_set(numbers: Iterable[int]) -> Weeks:
    """Return the bitmask of the given week numbers."""
    weeks = 0
    for number in numbers:
        weeks |= 1 << number - 1
    return weeks


def each_week(weeks: Weeks) -> Sequence[Weeks]:
    """Split a bitmask into single-week bitmasks, in ascending order."""
    found = []
    while weeks:
        found.append(weeks & -weeks)
        weeks &= weeks - 1
    return found


def runs(weeks: Weeks) -> Sequence[tuple[int, int]]:
    """Return the first and last week number of each range of consecutive weeks."""
    found: list[tuple[int, int]] = []
    for number in (week.bit_length() for week in each_week(weeks)):
        first, _ = found.pop() if found and found[-1][1] == number - 1 else (number, number)
        found.append((first, number))
    return found


def week_texts(weeks: Weeks) -> list[str]:
    """Format weeks as ranges for messages and exports: `1-7`, `9`."""
    return [str(first) if first == last else f"{first}-{last}" for first, last in runs(weeks)]


def weeks_of(texts: Iterable[str]) -> Weeks:
    """Parse week ranges such as `1-7` or `9`, in any order. Raises ValueError with WEEKS_RULE."""
    weeks = 0
    for text in texts:
        run = _RUN.fullmatch(text)
        found = week_set(range(int(run[1]), int(run[2] or run[1]) + 1)) if run else 0
        if not found or found & weeks:
            raise ValueError(WEEKS_RULE)
        weeks |= found
    if not are_weeks(weeks):
        raise ValueError(WEEKS_RULE)
    return weeks


def are_weeks(weeks: Weeks) -> bool:
    """Return whether the weeks are within WEEKS_MAX and form at most WEEK_TEXTS_MAX ranges."""
    return 0 <= weeks < 1 << WEEKS_MAX and len(runs(weeks)) <= WEEK_TEXTS_MAX
