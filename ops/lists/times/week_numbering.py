"""Internal: the user's choice of what the plain numbers in a column of weeks count."""

from __future__ import annotations

from datetime import date
from typing import Final, Literal, TypeAlias

TERM_WEEKS: Final = "term"
CALENDAR_WEEKS: Final = "calendar"

WeekNumbering: TypeAlias = Literal["term", "calendar"] | date
"""Weeks of the term, ISO calendar weeks, or weeks that are counted from the one with this date."""


def parse_week_numbering(text: str) -> WeekNumbering:
    """Parse `term`, `calendar` or a date as YYYY-MM-DD. Raises ValueError."""
    word = text.strip().lower()
    if word == TERM_WEEKS:
        return TERM_WEEKS
    if word == CALENDAR_WEEKS:
        return CALENDAR_WEEKS
    try:
        return date.fromisoformat(word)
    except ValueError:
        raise ValueError("must be term, calendar, or a date in week 1, such as 2026-08-03") from None
