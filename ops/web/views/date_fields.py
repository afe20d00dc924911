"""Parse the date and time pickers of a form."""

import re
from collections.abc import Iterable
from datetime import date
from typing import Final

from ops.text.dates import date_in_words, with_dates_in_words
from ops.text.translations import Translations
from projections.rooms.domain.meeting_times import SLOT_MINUTES
from projections.rooms.domain.term_calendar import InvalidDates, Occurrence, TermCalendar, parse_date

DAY_MINUTES: Final = 24 * 60
_TIME: Final = re.compile(r"([01]?\d|2[0-4]):([0-5]\d)(?::00)?", re.ASCII)


class InvalidField(Exception):
    """Raised for an invalid form field, with its name and a translated message."""

    def __init__(self, name: str, message: str) -> None:
        super().__init__(name, message)
        self.name = name
        self.message = message


def parse_date_or_none(text: str) -> date | None:
    try:
        return parse_date(text)
    except InvalidDates:
        return None


def parse_minutes_or_none(text: str) -> int | None:
    """Parse a time such as `14:30` to minutes since midnight."""
    match = _TIME.fullmatch(text)
    if match is None:
        return None
    minutes = int(match[1]) * 60 + int(match[2])
    return minutes if minutes <= DAY_MINUTES else None


def parse_date_in_term(name: str, text: str, calendar: TermCalendar, translate: Translations) -> date:
    """Parse the date in the field `name`. Raises InvalidField."""
    day = parse_date_or_none(text)
    if day is None:
        raise InvalidField(name, translate("book.wrong.date"))
    if day not in calendar:
        raise InvalidField(name, describe_day_outside(day, calendar, translate))
    return day


def describe_day_outside(day: date, calendar: TermCalendar, translate: Translations) -> str:
    values = with_dates_in_words({"day": day, "first": calendar.first, "last": calendar.last}, translate)
    return translate("single_date.outside", **values)


def parse_time_range(start_text: str, end_text: str, translate: Translations) -> tuple[int, int]:
    """Parse the fields `desde` and `hasta` to minutes since midnight. Raises InvalidField."""
    start = parse_minutes_or_none(start_text)
    end = parse_minutes_or_none(end_text)
    if start is None or start % SLOT_MINUTES:
        raise InvalidField("desde", translate("book.wrong.time"))
    if end is None or end % SLOT_MINUTES:
        raise InvalidField("hasta", translate("book.wrong.time"))
    end = end or DAY_MINUTES  # a time picker has no 24:00
    if end <= start:
        raise InvalidField("hasta", translate("book.wrong.reversed"))
    return start, end


def describe_breaks(
    meetings: Iterable[Occurrence], calendar: TermCalendar | None, translate: Translations
) -> list[str]:
    """Return a sentence for each break that has one of the meetings."""
    sentences = {}
    for meeting in meetings:
        if calendar and (term_break := calendar.break_on(meeting.day)) and term_break not in sentences:
            day = date_in_words(meeting.day, translate)
            sentences[term_break] = translate("book.in_break", day=day, name=term_break.name)
    return list(sentences.values())
