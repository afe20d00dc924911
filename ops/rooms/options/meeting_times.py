"""Parse the `--when` and `--weeks` options."""

from __future__ import annotations

import click

from projections.rooms.domain.meeting_times import Hours, Weeks, format_hours_compactly, parse_week_ranges, week_texts


def parse_hours_option(
    times_text: str | None, weeks: Weeks = 0, *, option: str = "--when", is_quiet: bool = False
) -> Hours:
    """Parse `--when` and print its interpretation to stderr. Return () if it is absent; raise UsageError if invalid."""
    if times_text is None:
        return ()
    from nodes.imports.times.time_parser import MeetingTimeParser, TimeParseError

    try:
        hours = MeetingTimeParser([times_text]).read(times_text)
    except TimeParseError as error:
        raise click.UsageError(f"{option} {times_text}: {error}") from None
    label = f"weeks {', '.join(week_texts(weeks))}" if weeks else "every week"
    if not is_quiet:
        click.echo(f"{label}   {format_hours_compactly(hours)}", err=True)
    return hours


def parse_weeks_option(weeks: str | None) -> Weeks:
    """Parse `--weeks` into a bit mask of term weeks. Return 0 if it is absent; raise UsageError if it is invalid."""
    if weeks is None:
        return 0
    try:
        return parse_week_ranges(weeks.replace(" ", "").split(","))
    except ValueError as error:
        raise click.UsageError(f"--weeks {weeks}: {error}") from None
