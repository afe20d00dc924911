"""Parse the date and times of a single booking, such as `Oct 14 10-12` or `2026-10-14 10:00-12:00`."""

from __future__ import annotations

import re
from contextlib import suppress
from datetime import date
from typing import Final, NamedTuple

from nodes.imports.calendar_names import all_languages, fold
from nodes.imports.date_parser import DateParser
from nodes.imports.time_parser import MeetingTimeParser, TimeParseError
from projections.rooms.domain.meeting_times import DAYS, SLOTS_A_DAY, Hours, Weeks, meetings, week_set
from projections.rooms.domain.term_calendar import TermCalendar

_WORD: Final = r"[^\W\d_]+\.?"
_DAY: Final = r"\d\d?(?:st|nd|rd|th|\.)?"
_BOOKING: Final = re.compile(
    rf"(?:(?P<weekday>{_WORD}),? )??"
    r"(?P<date>\d{4}-\d\d?-\d\d?|(?P<numeric>\d\d?[/.]\d\d?)(?:[/.]\d{4}|\.)?"
    rf"|(?:{_WORD} {_DAY}|{_DAY} (?:de |of )?{_WORD})(?:,? (?:de )?\d{{4}})?)"
    r",? (?:at |from |de )?(?P<times>\d.*\D\d.*)"
)


class UnbookableDate(ValueError):
    """Raised for a date that cannot be booked. `code` and `values` select and fill a message."""

    def __init__(self, code: str, **values: object) -> None:
        super().__init__(code)
        self.code, self.values = code, values


class SingleDate(NamedTuple):
    """A date, and the weekly hours and the one week of the term that express it in a request."""

    day: date
    hours: Hours
    weeks: Weeks


def names_date(text: str) -> bool:
    """Return whether typed text is a date with times, rather than weekly meeting times."""
    if _BOOKING.fullmatch(fold(text)) is None:
        return False
    with suppress(TimeParseError):
        return not MeetingTimeParser([text]).read(text)
    return True


def parse_single_date(text: str, calendar: TermCalendar | None) -> SingleDate:
    """Parse text for which `names_date` is true. The year defaults to the term's.

    Raises UnbookableDate, or TimeParseError for invalid times.
    """
    match = _BOOKING.fullmatch(fold(text))
    assert match is not None, "the caller checked names_date"
    if calendar is None:
        raise UnbookableDate("undated_term")
    day = _date_in(match, calendar)
    if name := (match["weekday"] or "").rstrip("."):
        weekdays = {number for language in all_languages() for number in language.days.find(name)}
        if day.weekday() not in weekdays:
            raise UnbookableDate("other_weekday" if weekdays else "not_one_date", day=day, text=name)
    weekly = f"{DAYS[day.weekday()]} {match['times']}"
    hours = MeetingTimeParser([weekly]).read(weekly)
    if any(start // SLOTS_A_DAY != day.weekday() for start, _ in meetings(hours)):
        raise UnbookableDate("not_one_date")
    return SingleDate(day, hours, week_set([calendar.week_of(day)]))


def _date_in(match: re.Match[str], calendar: TermCalendar) -> date:
    date_text = match["date"]
    texts = [date_text]
    if not re.search(r"\d{4}", date_text):
        prefix = f"{match['numeric']}/" if match["numeric"] else f"{date_text} "
        texts = [f"{prefix}{year}" for year in range(calendar.first.year, calendar.last.year + 1)]
    days = []
    for text in texts:
        try:
            days.append(DateParser([text]).read(text))
        except TimeParseError as error:
            if error.diagnostic.code == "unclear_date":
                raise UnbookableDate("ambiguous", text=date_text) from None
    if not days:
        raise UnbookableDate("no_date", text=date_text)
    match [day for day in days if day in calendar]:
        case [day]:
            return day
        case []:
            nearest = min(days, key=lambda day: max(calendar.first - day, day - calendar.last))
            raise UnbookableDate("outside", day=nearest, first=calendar.first, last=calendar.last)
    raise UnbookableDate("ambiguous", text=date_text)
