"""The user's choice of what the plain numbers in a column of weeks count."""

from collections.abc import Mapping
from datetime import date
from typing import Final, Literal, TypeAlias

TERM_WEEKS: Final = "term"
TEACHING_WEEKS: Final = "teaching"
CALENDAR_WEEKS: Final = "calendar"

WeekNumbering: TypeAlias = Literal["term", "teaching", "calendar"] | date
"""Weeks of the term, its teaching weeks, ISO calendar weeks, or weeks that are counted from the one with this date."""

NUMBERINGS_BY_NAME: Final[Mapping[str, WeekNumbering]] = {
    TERM_WEEKS: TERM_WEEKS,
    TEACHING_WEEKS: TEACHING_WEEKS,
    CALENDAR_WEEKS: CALENDAR_WEEKS,
}


def parse_week_numbering(text: str) -> WeekNumbering:
    """Parse `term`, `teaching`, `calendar` or a date as YYYY-MM-DD. Raises ValueError."""
    word = text.strip().lower()
    if word in NUMBERINGS_BY_NAME:
        return NUMBERINGS_BY_NAME[word]
    try:
        return date.fromisoformat(word)
    except ValueError:
        raise ValueError("must be term, teaching, calendar, or a date in week 1, such as 2026-08-03") from None
