"""Format meeting times in the user's language, for web pages and the terminal."""

from collections import defaultdict
from collections.abc import Callable, Sequence
from typing import Final

from ops.text.translations import Translations
from projections.rooms.domain.limits import WEEKS_MAX
from projections.rooms.domain.meeting_times import (
    ALL_WEEKS,
    DAYS,
    SLOT_MINUTES,
    Hours,
    Weeks,
    has_weeks_per_meeting,
    restrict_to_weeks,
    sorted_hours,
    spans_of,
    week_texts,
    weekdays_by_time,
    weeks_in,
)

_TO: Final = "\N{EN DASH}"
_JOINED: Final = f"\N{WORD JOINER}{_TO}\N{WORD JOINER}"


def hours_in_words(hours: Hours, translate: Translations) -> str:
    """Format meeting times in the short form that users can also type: `Lu Mi 8:00–9:50, Vi 10:00–12:00`.

    The weeks are appended unless the meetings take place in every week.
    """
    names = translate.table("short_days")
    return _format_meeting_hours(hours, translate, lambda days: " ".join(names[DAYS[day]] for day in days))


def hours_with_full_day_names(hours: Hours, translate: Translations) -> str:
    """Format meeting times with full day names: `Monday and Wednesday 8:00–9:50, Friday 10:00–12:00`."""
    names = translate.table("days")
    return _format_meeting_hours(
        hours, translate, lambda days: join_with_and([names[DAYS[day]] for day in days], translate)
    )


def hours_as_phrase(hours: Hours, translate: Translations) -> str:
    """Format meeting times as the end of a sentence: `on Monday 8:00–9:50`, or `all week`."""
    return (
        translate("reason.at", hours=hours_with_full_day_names(hours, translate))
        if hours
        else translate("reason.all_week")
    )


def _format_meeting_hours(hours: Hours, translate: Translations, name_days: Callable[[Sequence[int]], str]) -> str:
    if has_weeks_per_meeting(hours):
        return "; ".join(_format_meeting_hours(pattern, translate, name_days) for pattern in _group_by_weeks(hours))
    text = ", ".join(
        f"{name_days(days)} {time_range_in_words(SLOT_MINUTES * start, SLOT_MINUTES * end)}"
        for (start, end), days in weekdays_by_time(hours).items()
    )
    weeks = weeks_in(hours)
    if not weeks:
        return text
    return translate("reason.some_weeks", count=weeks.bit_count(), hours=text, weeks=weeks_in_words(weeks))


def _group_by_weeks(hours: Hours) -> list[Hours]:
    """Group meetings that each have their own weeks by those weeks."""
    meetings_by_weeks = defaultdict[Weeks, list[tuple[int, int]]](list)
    for start, end, weeks in spans_of(hours):
        meetings_by_weeks[0 if weeks == ALL_WEEKS else weeks].append((start, end))
    return [restrict_to_weeks(sorted_hours(meetings), weeks) for weeks, meetings in meetings_by_weeks.items()]


def weeks_in_words(weeks: Weeks) -> str:
    """Format term weeks as ranges: `1–7, 9`. A range without an end of its own is `9+`."""
    return ", ".join(week_texts(weeks)).replace(f"-{WEEKS_MAX}", "+").replace("-", _TO)


def join_with_and(names: Sequence[str], translate: Translations) -> str:
    """Join names with commas, and a translated "and" before the last one."""
    if len(names) < 2:
        return "".join(names)
    return translate("reason.both", some=", ".join(names[:-1]), others=names[-1])


def prevent_line_breaks(text: str) -> str:
    """Prevent line breaks within the time ranges in `text`, for narrow columns."""
    return text.replace(_TO, _JOINED)


def time_range_in_words(start: int, end: int) -> str:
    """Format a range given in minutes since midnight: `8:00–9:50`."""
    return _TO.join(f"{minutes // 60}:{minutes % 60:02d}" for minutes in (start, end))


def duration_in_words(minutes: int) -> str:
    """Format a duration in hours and minutes: `30 h 30`."""
    hours, remainder = divmod(minutes, 60)
    return f"{hours} h {remainder:02d}" if remainder else f"{hours} h"
