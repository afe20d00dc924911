"""The day from which commands that read a log describe a running term."""

from __future__ import annotations

from datetime import date

import click

from ops.log.log_point import LogPoint, TimePoint
from ops.terminal.time_zone import assume_display_zone, local_datetime, today
from projections.rooms.history.store import RequestHistory

whole_term_option = click.option(
    "--whole-term", is_flag=True, help="In a running term, also show the rooms and times of past meetings."
)


def viewed_day(history: RequestHistory, log_point: LogPoint | None = None) -> date:
    """Return today or, for a log that was read up to an earlier point, the date of that point."""
    if log_point is None or not history.seq:
        return today()
    ts_us = (
        int(assume_display_zone(log_point.time).timestamp()) * 1_000_000
        if isinstance(log_point, TimePoint)
        else history.ts_us(history.seq)
    )
    return min(local_datetime(ts_us).date(), today())
