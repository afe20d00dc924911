"""Parse meeting times entered in a form field."""

from typing import NamedTuple

from ops.text.dates import with_dates_in_words
from ops.text.diagnostics import diagnostics_in_words
from ops.text.translations import Translations
from ops.times.single_date import UnbookableDate, has_dated_meetings, parse_dates
from ops.times.time_parser import MeetingTimeParser
from ops.times.weekdays import TimeParseError
from projections.rooms.domain.meeting_times import Hours, Span, Weeks
from projections.rooms.domain.requested_dates import resolve_dates
from projections.rooms.domain.requirements import DatedSpan, Requirements
from projections.rooms.domain.term_calendar import TermCalendar


class TimeInput(NamedTuple):
    """The parsed content of a time field.

    `hours` is empty for empty or invalid input; `problem` describes the latter. `dates` lists the meetings
    that were given by date. `hours` and `weeks` then only summarize them, and `schedule` has their exact weeks.
    """

    text: str
    hours: Hours = ()
    problem: str | None = None
    weeks: Weeks = 0
    dates: tuple[DatedSpan, ...] = ()
    schedule: tuple[Span, ...] = ()

    @property
    def times(self) -> Hours:
        """The input in the format of `Requirements.times`."""
        return Requirements(hours=self.hours, weeks=self.weeks, schedule=self.schedule).times


def parse_hours_input(text: str, translate: Translations) -> TimeInput:
    """Parse free-text meeting times, returning a translated error in `problem` if they are invalid."""
    text = text.strip()
    if not text:
        return TimeInput("")
    try:
        return TimeInput(text, MeetingTimeParser([text]).read(text))
    except TimeParseError as error:
        return _invalid_time_input(text, error, translate)


def parse_times_input(text: str, calendar: TermCalendar | None, translate: Translations) -> TimeInput:
    """Like `parse_hours_input`, but also accept dates of the term, such as `Oct 14 10-12` or `Jan 12-14 9-17`."""
    text = text.strip()
    if not has_dated_meetings(text):
        return parse_hours_input(text, translate)
    if calendar is None:
        return TimeInput(text, problem=translate("single_date.undated_term"))
    try:
        dates = parse_dates(text, calendar)
    except TimeParseError as error:
        return _invalid_time_input(text, error, translate)
    except UnbookableDate as error:
        values = with_dates_in_words(error.values, translate)
        return TimeInput(text, problem=translate(f"single_date.{error.code}", **values))
    resolved = resolve_dates(Requirements(dates=dates), calendar)
    return TimeInput(text, resolved.hours, weeks=resolved.weeks, dates=dates, schedule=resolved.schedule)


def _invalid_time_input(text: str, error: TimeParseError, translate: Translations) -> TimeInput:
    [sentence] = diagnostics_in_words([error.diagnostic], translate)
    return TimeInput(text, problem=f"{sentence[:1].upper()}{sentence[1:]}.")
