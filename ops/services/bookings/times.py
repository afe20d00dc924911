"""Parse weeks, weekly meeting times and dates from free text. The parsers are slow to import, and rarely needed."""

import re
from collections.abc import Callable, Iterable
from contextlib import suppress
from datetime import date

from ops.errors import OperationError
from ops.services.errors import InvalidInput
from ops.services.plans import Note
from ops.text.translations import get_translations
from projections.rooms.domain.meeting_times import (
    Hours,
    Weeks,
    format_hours_compactly,
    format_time_of_day,
    parse_week_ranges,
    week_texts,
)
from projections.rooms.domain.real_week import weekday_code
from projections.rooms.domain.requirements import DatedSpan, dated_span_text, parse_dated_span
from projections.rooms.domain.term_calendar import InvalidDates, TermCalendar
lazy from ops.times import single_date
lazy from ops.times.single_date import has_dated_meetings
lazy from ops.times.time_parser import MeetingTimeParser
lazy from ops.times.weekdays import TimeParseError


def parse_weeks(text: str | None) -> Weeks | None:
    """Parse term weeks, such as `1-7, 9`. Raises InvalidInput."""
    try:
        return None if text is None else parse_week_ranges(text.replace(" ", "").split(","))
    except ValueError as error:
        raise _unreadable("weeks", text, error) from None


def parse_hours(field: str, text: str | None) -> Hours:
    """Parse weekly meeting times, such as `Mo We 8-10`. Raises InvalidInput."""
    if text is None:
        return ()
    try:
        return MeetingTimeParser([text]).read(text)
    except TimeParseError as error:
        raise _unreadable(field, text, error) from None


def parse_dated_spans(texts: Iterable[str]) -> tuple[DatedSpan, ...]:
    """Parse meetings such as `2026-10-16 10:00-12:00`, and sort them. Raises InvalidDates."""
    dates = set()
    for text in texts:
        try:
            dates.add(parse_dated_span(text))
        except InvalidDates:
            raise
        except ValueError:
            raise InvalidDates(f"{text} must end after it starts, and by 24:00") from None
    return tuple(sorted(dates))


def has_dates(text: str) -> bool:
    """Return whether `when` has dates rather than weekly times."""
    with suppress(InvalidInput):
        if not text or parse_hours("when", text):
            return False
    return has_dated_meetings(text)


def parse_dates(text: str, weeks: Weeks, read_calendar: Callable[[], TermCalendar | None]) -> tuple[DatedSpan, ...]:
    """Parse the dates in `when`, such as `Oct 14 10-12`. Return none for weekly times. Raises InvalidInput.

    If `read_calendar` raises OperationError, because this machine has no log, the dates must include their years.
    """
    if not has_dates(text):
        return ()
    if weeks:
        raise InvalidInput("weeks", "invalid_input.weeks_with_dates")
    try:
        calendar = read_calendar()
    except OperationError as error:
        if not re.search(r"\d{4}", text):
            raise OperationError(f"{error}; or give each date with its year, as in 2026-10-14", error.kind) from None
        calendar = None
    else:
        if calendar is None:
            raise _unreadable("when", text, get_translations("en")("single_date.undated_term"))
    try:
        return single_date.parse_dates(text, calendar)
    except TimeParseError as error:
        raise _unreadable("when", text, error) from None
    except single_date.UnbookableDate as error:
        raise _unreadable("when", text, get_translations("en")(f"single_date.{error.code}", **error.values)) from None


def describe_hours(hours: Hours, weeks: Weeks = 0) -> Note:
    """Return the note that shows how weekly times were understood."""
    values = {"hours": format_hours_compactly(hours), "weeks": ", ".join(week_texts(weeks))}
    return Note("understood_times.some_weeks" if weeks else "understood_times.every_week", values)


def describe_dates(dates: tuple[DatedSpan, ...]) -> Note:
    """Return the note that shows how dates were understood."""
    day = dates[0][0]
    if day != dates[-1][0]:
        return Note("understood_times.dates", {"count": len(dates), "dates": ", ".join(map(dated_span_text, dates))})
    weekday = weekday_code(date.fromisoformat(day))
    times = (f"{weekday} {format_time_of_day(start)}-{format_time_of_day(end)}" for _, start, end in dates)
    return Note("understood_times.one_date", {"day": day, "times": ", ".join(times)})


def _unreadable(field: str, text: str | None, problem: object) -> InvalidInput:
    return InvalidInput(field, "invalid_input.text", {"text": text, "problem": str(problem)})
