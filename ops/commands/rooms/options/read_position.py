"""The option with which a retry keeps the position at which its first attempt was planned."""

import click

read_position_option = click.option(
    "--if-unchanged-since",
    "read_seq",
    type=click.IntRange(1),
    metavar="SEQ",
    help="Refuse if a booking has changed after this event.",
)


def read_position_retry_option(read_seq: int) -> str:
    return f"--if-unchanged-since {read_seq}" if read_seq else ""
