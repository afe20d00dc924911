"""`aulario chat trace`: print a group's stored messages."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import UTC, datetime
from pathlib import Path

import click

from nodes.chat.message_database import MessageRecord
from nodes.chat.quorum_client import QuorumClient
from nodes.chat.rpc_client import calling
from ops.chat.administration import group_named
from ops.chat.bootstrap import OPERATOR, place_of
from ops.chat.command_helpers import run
from ops.chat.terminal_clients import short_number
from ops.terminal.options import directory_option
from ops.terminal.output import CSV, JSON, TABLE, output_option, print_rows, time_text
from ops.terminal.time_zone import zone_name

COLUMNS = ("number", "time", "author", "kind", "text")


@click.command()
@click.argument("group")
@click.option("--author", help="Show only this person's messages.")
@directory_option
@output_option(TABLE, JSON, CSV)
def trace(group: str, author: str | None, directory: Path, output: str) -> None:
    """Show all messages and adverts ever sent to GROUP, read from two of the chat's five message stores.

    \b
    Examples:
      aulario chat trace Biología --dir campus
      aulario chat trace Biología --author libreria -o csv --dir campus
    """
    location = place_of(directory)
    name = group_named(location, group)

    async def read() -> Sequence[MessageRecord]:
        messages: list[MessageRecord] = []
        after_number: int | None = 0
        async with calling(location.config, OPERATOR) as caller:
            storage = QuorumClient(caller)
            while after_number is not None:
                records, after_number = await storage.read(name, after_number)
                messages += records
            await storage.close()
        return messages

    rows = (
        {
            "number": short_number(record.number) if output == TABLE else record.number,
            "time": time_text(record.sent_us) if output == TABLE else _utc(record.sent_us),
            "author": record.author.partition(":")[2],
            "kind": "advert" if record.author.startswith("advertiser:") else "message",
            "text": record.text if output == JSON else " ".join(record.text.split()),
        }
        for record in run(read())
        if author in (None, record.author.partition(":")[2])
    )
    print_rows(rows, COLUMNS, output, headings={"time": f"time ({zone_name()})"})


def _utc(ts_us: int) -> str:
    """Format a timestamp in UTC, for machine-readable output."""
    return datetime.fromtimestamp(ts_us / 1_000_000, UTC).strftime("%Y-%m-%d %H:%M:%S")
