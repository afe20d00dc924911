"""Internal: the option with which a retry keeps the position at which its first attempt was planned."""

from __future__ import annotations

import click

read_position_option = click.option(
    "--if-unchanged-since",
    "read_seq",
    type=click.IntRange(1),
    metavar="SEQ",
    help="Refuse if a booking has changed after this event.",
)


def choose_read_seq(given_seq: int | None, log_seq: int) -> int:
    """Return the position that a change states. `log_seq` is the last event that was read, or 0 without a log."""
    return min(filter(None, (given_seq, log_seq)), default=0)


def read_position_retry_option(read_seq: int) -> str:
    return f"--if-unchanged-since {read_seq}" if read_seq else ""
