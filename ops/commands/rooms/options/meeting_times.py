"""Parse the options that take meeting times, and print their interpretation to stderr."""

from collections.abc import Iterable
from functools import cache

from ops.commands.terminal.wrapping import echo
from ops.config.cluster_options import ClusterOptions
from ops.services.bookings.times import describe_dates, describe_hours, parse_dates, parse_hours
from ops.services.plans import Note
from projections.rooms.domain.meeting_times import Hours, Weeks, restrict_to_weeks
from projections.rooms.domain.requested_dates import resolve_dates
from projections.rooms.domain.requirements import Requirements
lazy from ops.commands.log.queries import longest_history
lazy from ops.commands.rooms.options.term_dates import read_calendar


def print_notes(notes: Iterable[Note]) -> None:
    for note in notes:
        echo(note.text(), err=True)


def parse_hours_option(text: str | None, weeks: Weeks = 0, *, field: str = "when", is_quiet: bool = False) -> Hours:
    """Parse weekly times. Return () if the option is absent; raise InvalidInput if it is invalid."""
    hours = parse_hours(field, text)
    if text is not None and not is_quiet:
        print_notes([describe_hours(hours, weeks)])
    return hours


def parse_times_option(text: str | None, weeks: Weeks, cluster: ClusterOptions, term: str | None) -> Hours:
    """Parse `--when` into the format of `Requirements.times`. Dates need a log on this machine."""
    calendar = cache(lambda: read_calendar(cluster, longest_history(cluster), term))
    if dates := parse_dates(text or "", weeks, calendar):
        print_notes([describe_dates(dates)])
        return resolve_dates(Requirements(dates=dates), calendar()).times
    return () if text is None else restrict_to_weeks(parse_hours_option(text, weeks), weeks)
