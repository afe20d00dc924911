"""Meeting times of a request: weekly time slots, the weeks of the term in which they apply, and overlap tests.

Weeks are counted from the first week of the term. Only this module and the checker depend on the layout of `Hours`;
other modules treat it as opaque.
"""

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import lru_cache
from itertools import chain, product, starmap
from typing import Final, TypeAlias

from projections.rooms.domain.limits import MEETINGS_MAX, WEEK_TEXTS_MAX, WEEKS_MAX

Weeks: TypeAlias = int
"""A bitmask of weeks: week 1 is 1, week 2 is 2, week 3 is 4. The value 0 means every week."""

WEEKS_RULE: Final = (
    f"must be at most {WEEK_TEXTS_MAX} non-overlapping ranges such as 1-7 or 9, within weeks 1 to {WEEKS_MAX}"
)
_RUN: Final = re.compile(r"([1-9]\d?)(?:-([1-9]\d?))?", re.ASCII)

Hours: TypeAlias = tuple[int, ...]
"""Meeting times as a flat, sorted tuple: the start slot and the exclusive end slot of each meeting.

If the meetings apply only in some weeks, one more number is appended: the `Weeks` bitmask that all of them share
(`restrict_to_weeks`), or the weeks of each meeting (`hours_from_spans`). An empty tuple means all week, every week.
"""

Span: TypeAlias = tuple[int, int, Weeks]
"""A start slot and an exclusive end slot within one day, and the weeks in which they apply."""

ALL_WEEKS: Final[Weeks] = (1 << WEEKS_MAX) - 1

# The last number of `hours_from_spans` times holds, from the lowest bit: the union of all weeks, whether the meetings
# skip breaks, and the weeks of each meeting.
_SKIPS_BREAKS: Final = 1 << WEEKS_MAX
_FIRST_MEETING_BIT: Final = WEEKS_MAX + 1

DAYS: Final = ("MO", "TU", "WE", "TH", "FR", "SA", "SU")
SLOT_MINUTES: Final = 5
"""The length of a time slot. Slots are numbered from Monday 00:00."""

SLOTS_A_DAY: Final = 24 * 60 // SLOT_MINUTES
SLOTS_A_WEEK: Final = len(DAYS) * SLOTS_A_DAY

HOURS_RULE: Final = (
    f"must be at most {MEETINGS_MAX} non-overlapping meetings such as MO 08:00-09:50, in five-minute steps"
)
_MEETING: Final = re.compile(rf"({'|'.join(DAYS)}) (\d\d):([0-5][05])-(\d\d):([0-5][05])", re.ASCII)


def week_mask(numbers: Iterable[int]) -> Weeks:
    """Return a bitmask with one bit for each of the given week numbers."""
    weeks = 0
    for number in numbers:
        weeks |= 1 << number - 1
    return weeks


def each_week(weeks: Weeks) -> Sequence[Weeks]:
    """Split a bitmask of weeks into single-week bitmasks, in ascending order."""
    single_weeks = []
    while weeks:
        single_weeks.append(weeks & -weeks)
        weeks &= weeks - 1
    return single_weeks


def week_ranges(weeks: Weeks) -> Sequence[tuple[int, int]]:
    """Return the first and last week number of each range of consecutive weeks."""
    first_weeks, last_weeks = weeks & ~(weeks << 1), weeks & ~(weeks >> 1)
    ends = zip(each_week(first_weeks), each_week(last_weeks), strict=True)
    return [(first.bit_length(), last.bit_length()) for first, last in ends]


def week_texts(weeks: Weeks) -> list[str]:
    """Format weeks as ranges for messages and exports: `1-7`, `9`."""
    return [str(first) if first == last else f"{first}-{last}" for first, last in week_ranges(weeks)]


def parse_week_ranges(texts: Iterable[str]) -> Weeks:
    """Parse week ranges such as `1-7` or `9`, in any order. Raises ValueError with WEEKS_RULE."""
    weeks = 0
    for text in texts:
        run = _RUN.fullmatch(text)
        range_weeks = week_mask(range(int(run[1]), int(run[2] or run[1]) + 1)) if run else 0
        if not range_weeks or range_weeks & weeks:
            raise ValueError(WEEKS_RULE)
        weeks |= range_weeks
    if not are_valid_weeks(weeks):
        raise ValueError(WEEKS_RULE)
    return weeks


def are_valid_weeks(weeks: Weeks) -> bool:
    """Return whether the weeks are within WEEKS_MAX and form at most WEEK_TEXTS_MAX ranges."""
    first_weeks_of_ranges = weeks & ~(weeks << 1)
    return 0 <= weeks < 1 << WEEKS_MAX and first_weeks_of_ranges.bit_count() <= WEEK_TEXTS_MAX


def meetings(hours: Hours) -> Iterator[tuple[int, int]]:
    """Yield each meeting's start and exclusive end, counted in five-minute slots from Monday 00:00."""
    return zip(hours[::2], hours[1::2], strict=False)


def restrict_to_weeks(hours: Hours, weeks: Weeks) -> Hours:
    """Restrict meeting times to a bitmask of term weeks; 0 leaves them unrestricted."""
    return (*hours, weeks) if weeks else hours


@lru_cache(maxsize=8_192)
def hours_from_spans(spans: tuple[Span, ...], skips_breaks: bool) -> Hours:
    """Return the times of meetings that each have their own weeks. Meetings in different weeks may overlap."""
    packed_weeks = _SKIPS_BREAKS if skips_breaks else 0
    for index, (_, _, weeks) in enumerate(spans):
        packed_weeks |= weeks | weeks << _FIRST_MEETING_BIT + index * WEEKS_MAX
    return (*(slot for start, end, _ in spans for slot in (start, end)), packed_weeks)


def has_weeks_per_meeting(hours: Hours) -> bool:
    """Return whether times come from `hours_from_spans`, so that `meetings` and `weeks_in` only approximate them."""
    return len(hours) % 2 == 1 and hours[-1] > ALL_WEEKS


def is_weekly(hours: Hours) -> bool:
    """Return whether a request with these times skips breaks: it is a series, not a booking for specific dates."""
    return bool(hours[-1] & _SKIPS_BREAKS) if len(hours) % 2 else bool(hours)


def spans_of(hours: Hours) -> tuple[Span, ...]:
    """Return each meeting with the weeks in which it takes place."""
    if not has_weeks_per_meeting(hours):
        weeks = weeks_in(hours) or ALL_WEEKS
        return tuple((start, end, weeks) for start, end in meetings(hours))
    return tuple(
        (start, end, hours[-1] >> _FIRST_MEETING_BIT + index * WEEKS_MAX & ALL_WEEKS)
        for index, (start, end) in enumerate(meetings(hours))
    )


def without_weeks(hours: Hours) -> Hours:
    """Return the same meeting times in every week."""
    return hours[:-1] if weeks_in(hours) else hours


def weeks_in(hours: Hours) -> Weeks:
    """Return the bitmask of the term weeks in which any of the meetings takes place; 0 means every week."""
    return hours[-1] & ALL_WEEKS if len(hours) % 2 else 0


def slots(hours: Hours) -> Iterator[int]:
    """Yield the number of every five-minute slot of the week that the meetings cover."""
    return chain.from_iterable(starmap(range, meetings(hours)))


def are_valid_hours(hours: Hours) -> bool:
    """Return whether the meetings are valid: sorted, not overlapping, each within one day, at most MEETINGS_MAX."""
    # The length is checked first, so that the cache holds no long values.
    return len(hours) % 2 == 0 and len(hours) <= 2 * MEETINGS_MAX and _are_valid_meetings(tuple(hours))


@lru_cache(maxsize=4_096)
def _are_valid_meetings(hours: Hours) -> bool:
    free_from = 0
    for start, end in meetings(hours):
        if not free_from <= start < end or start // SLOTS_A_DAY != (end - 1) // SLOTS_A_DAY:
            return False
        free_from = end
    return free_from <= SLOTS_A_WEEK


def hours_overlap(one: Hours, other: Hours) -> bool:
    """Return whether two sets of meeting times overlap. Empty times mean all week and overlap everything."""
    if not one or not other:
        return True
    if has_weeks_per_meeting(one) or has_weeks_per_meeting(other):
        pairs = product(spans_of(one), spans_of(other))
        return any(left[2] & right[2] and left[0] < right[1] and right[0] < left[1] for left, right in pairs)
    weeks = weeks_in(one), weeks_in(other)
    return bool((not all(weeks) or weeks[0] & weeks[1]) and _slot_mask(one) & _slot_mask(other))


def slots_in_common(one: Hours, other: Hours) -> int:
    """Count the five-minute slots that two sets of meeting times share, ignoring their term weeks."""
    return (_slot_mask(one) & _slot_mask(other)).bit_count()


def _slot_mask(hours: Hours) -> int:
    """Return a bitmask with one bit for each five-minute slot of the week that the meetings cover."""
    slot_mask = 0
    for start, end in meetings(hours or (0, SLOTS_A_WEEK)):
        slot_mask |= (1 << end) - (1 << start)
    return slot_mask


def sorted_hours(found: Iterable[tuple[int, int]]) -> Hours:
    """Sort meetings into `Hours` and remove duplicates. Overlaps are not checked; use `are_valid_hours` for that."""
    return tuple(chain.from_iterable(sorted(set(found))))


def hour_texts(hours: Hours) -> list[str]:
    """Format each meeting for messages and exports: `MO 08:00-09:50`."""
    return list(_format_meetings(tuple(hours)))


@lru_cache(maxsize=4_096)  # a term has few distinct times, and every message about a request repeats its own
def _format_meetings(hours: Hours) -> tuple[str, ...]:
    return tuple(_format_meeting(*divmod(start, SLOTS_A_DAY), end) for start, end in meetings(hours))


def _format_meeting(day: int, start: int, end: int) -> str:
    return f"{DAYS[day]} {_format_time_range(start, end - day * SLOTS_A_DAY)}"


def _format_time_range(start: int, end: int) -> str:
    return f"{format_time_of_day(start * SLOT_MINUTES)}-{format_time_of_day(end * SLOT_MINUTES)}"


def weekdays_by_time(hours: Hours) -> Mapping[tuple[int, int], Sequence[int]]:
    """Group meetings by time of day: map (start, end), in five-minute slots from midnight, to their weekdays."""
    days = defaultdict[tuple[int, int], list[int]](list)
    for start, end in meetings(hours):
        day, start_slot = divmod(start, SLOTS_A_DAY)
        days[start_slot, end - day * SLOTS_A_DAY].append(day)
    return days


def format_hours_compactly(hours: Hours) -> str:
    """Format meeting times compactly for tables: `MO WE 08:00-09:50, FR 10:00-12:00`."""
    weeks = f" in weeks {', '.join(week_texts(weeks_in(hours)))}" if weeks_in(hours) else ""
    patterns = []
    for times, days in weekdays_by_time(hours).items():
        day_names = " ".join(DAYS[day] for day in days)
        patterns.append(f"{day_names} {_format_time_range(*times)}")
    return ", ".join(patterns) + weeks


def format_time_of_day(minutes: int) -> str:
    """Format minutes after midnight as a time from `00:00` to `24:00`."""
    hour, minute = divmod(minutes, 60)
    return f"{hour:02d}:{minute:02d}"


def parse_meeting_times(texts: Iterable[str]) -> Hours:
    """Parse meetings such as `MO 08:00-09:50`, in any order. Raises ValueError with HOURS_RULE."""
    spans: list[tuple[int, int]] = []
    for text in texts:
        meeting = _MEETING.fullmatch(text)
        if meeting is None:
            raise ValueError(HOURS_RULE)
        midnight = DAYS.index(meeting[1]) * SLOTS_A_DAY
        start = _slot_number(meeting[2], meeting[3])
        end = _slot_number(meeting[4], meeting[5])
        if end > SLOTS_A_DAY:
            raise ValueError(HOURS_RULE)
        spans.append((midnight + start, midnight + end))
    hours = sorted_hours(spans)
    if len(hours) < 2 * len(spans) or not are_valid_hours(hours):
        raise ValueError(HOURS_RULE)
    return hours


def _slot_number(hour: str, minute: str) -> int:
    return (int(hour) * 60 + int(minute)) // SLOT_MINUTES


WORKING_HOURS: Final = parse_meeting_times(f"{day} 08:00-20:00" for day in DAYS[:5])
