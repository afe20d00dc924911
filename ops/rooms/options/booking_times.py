"""Parse a `--when` option that takes weekly meeting times or dates."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from datetime import date
from functools import partial

import click

from ops.rooms.options.meeting_times import parse_hours_option
from ops.terminal.exit_codes import CommandExit
from ops.terminal.options import ClusterOptions
from ops.terminal.wrapping import echo
from projections.rooms.domain.meeting_times import DAYS, Hours, Weeks, format_time_of_day, restrict_to_weeks
from projections.rooms.domain.requested_dates import resolve_dates
from projections.rooms.domain.requirements import DatedSpan, Requirements, dated_span_text
from projections.rooms.domain.term_calendar import TermCalendar


def parse_times_option(times_text: str | None, weeks: Weeks, cluster: ClusterOptions, term: str | None) -> Hours:
    """Parse `--when` into the format of `Requirements.times`, and print its interpretation to stderr.

    Dates are looked up in the term's calendar, which needs a log on this machine. Raise UsageError or CommandExit.
    """
    if times_text is None:
        return ()
    if not _contains_dates(times_text, weeks):
        return restrict_to_weeks(parse_hours_option(times_text, weeks), weeks)
    from ops.log.most_recent_log import query_longest_log
    from ops.rooms.options.term_dates import read_calendar

    calendar = read_calendar(cluster, term, partial(query_longest_log, quiet=True))  # the listing itself warns
    return resolve_dates(Requirements(dates=_parse_dates(times_text, calendar, needs_calendar=True)), calendar).times


def parse_dates_option(
    times_text: str, weeks: Weeks, calendar: Callable[[], TermCalendar | None]
) -> tuple[tuple[DatedSpan, ...], TermCalendar | None]:
    """Parse the dates in `--when`, and return them with the term's calendar. Return no dates for weekly times.

    If `calendar` raises CommandExit, because this machine has no log, the dates must include their years.
    """
    if not _contains_dates(times_text, weeks):
        return (), None
    try:
        term_calendar = calendar()
    except CommandExit as error:
        if not re.search(r"\d{4}", times_text):
            raise CommandExit(f"{error}; or give each date with its year, as in 2026-10-14", error.exit_code) from None
        return _parse_dates(times_text, None, needs_calendar=False), None
    return _parse_dates(times_text, term_calendar, needs_calendar=True), term_calendar


def _contains_dates(times_text: str, weeks: Weeks) -> bool:
    from nodes.imports.times.time_parser import MeetingTimeParser, TimeParseError

    with suppress(TimeParseError):
        if MeetingTimeParser([times_text]).read(times_text):
            return False  # the common case does not need the date parser, which is slow to import
    from nodes.imports.times.single_date import has_dated_meetings

    has_dates = has_dated_meetings(times_text)
    if has_dates and weeks:
        raise click.UsageError("--weeks cannot be combined with a date in --when")
    return has_dates


def _parse_dates(times_text: str, calendar: TermCalendar | None, *, needs_calendar: bool) -> tuple[DatedSpan, ...]:
    from nodes.imports.times.single_date import UnbookableDate, parse_dates

    with _convert_to_usage_errors(times_text):
        if calendar is None and needs_calendar:
            raise UnbookableDate("undated_term")
        dates = parse_dates(times_text, calendar)
    day = date.fromisoformat(dates[0][0])
    if str(day) == dates[-1][0]:
        times = ", ".join(
            f"{DAYS[day.weekday()]} {format_time_of_day(start)}-{format_time_of_day(end)}" for _, start, end in dates
        )
        click.echo(f"one date     {day}, {times}", err=True)
    else:
        echo(f"{len(dates)} meetings: {', '.join(map(dated_span_text, dates))}", err=True)
    return dates


@contextmanager
def _convert_to_usage_errors(times_text: str) -> Iterator[None]:
    from nodes.imports.times.single_date import UnbookableDate
    from nodes.imports.times.time_parser import TimeParseError
    from ops.text.translations import get_translations

    try:
        yield
    except TimeParseError as error:
        raise click.UsageError(f"--when {times_text}: {error}") from None
    except UnbookableDate as error:
        problem = get_translations("en")(f"single_date.{error.code}", **error.values)
        raise click.UsageError(f"--when {times_text}: {problem}") from None
