"""`aulario chat trace`: print the stored messages of one group or of all groups."""

from collections.abc import Sequence
from datetime import UTC, datetime
from pathlib import Path

import click

from nodes.chat.message_database import MessageRecord
from nodes.chat.quorum_client import QuorumClient
from nodes.chat.rpc_client import open_rpc_client
from ops.chat.bootstrap import OPERATOR, locate_chat
from ops.commands.chat.administration import fetch_group_names, resolve_group_name
from ops.commands.chat.command_helpers import run_chat_coroutine
from ops.commands.chat.terminal_clients import format_message_number
from ops.commands.terminal.options import directory_option
from ops.commands.terminal.output import output_option, print_rows
from ops.config.cluster_options import ClusterOptions
from ops.config.time_zone import zone_name
from ops.log.logged_zone import use_logged_zone
from ops.text.formatting import format_timestamp, printable_text
from ops.text.output_formats import CSV, JSON, TABLE

COLUMNS = ("number", "time", "author", "kind", "text")


@click.command()
@click.argument("group", required=False)
@click.option("--author", help="Show only this person's messages.")
@directory_option
@output_option(TABLE, JSON, CSV)
def trace(group: str | None, author: str | None, directory: Path, output: str) -> None:
    """Show all messages and adverts ever sent to GROUP, read from two of the chat's five message stores.

    Without GROUP, show those of every group. Announcements of rooms and terms have the author aulario.

    \b
    Examples:
      aulario chat trace Biología --dir campus
      aulario chat trace --author libreria -o csv --dir campus
    """
    location = locate_chat(directory)
    use_logged_zone(ClusterOptions(location.rooms_directory))
    names = fetch_group_names(location) if group is None else [resolve_group_name(location, group)]

    async def read_stored_messages() -> Sequence[tuple[str, MessageRecord]]:
        messages: list[tuple[str, MessageRecord]] = []
        async with open_rpc_client(location.config, OPERATOR) as caller:
            storage = QuorumClient(caller)
            for name in names:
                after_number: int | None = 0
                while after_number is not None:
                    records, after_number = await storage.read(name, after_number)
                    messages += ((name, record) for record in records)
            await storage.close()
        return messages

    rows = [
        {
            **({"group": name} if group is None else {}),
            "number": format_message_number(record.number) if output == TABLE else record.number,
            "time": format_timestamp(record.sent_us) if output == TABLE else _format_utc(record.sent_us),
            "author": record.author.partition(":")[2],
            "kind": "advert" if record.author.startswith("advertiser:") else "message",
            "text": record.text if output == JSON else " ".join(record.text.split()),
        }
        for name, record in run_chat_coroutine(read_stored_messages())
        if author in (None, record.author.partition(":")[2])
    ]
    if not rows and output == TABLE:
        sender = "nobody has" if author is None else f"{author} has not"
        click.echo(printable_text(f"{sender} written to {'any group' if group is None else names[0]}"), err=True)
        return
    columns = ("group", *COLUMNS) if group is None else COLUMNS
    print_rows(rows, columns, output, headings={"time": f"time ({zone_name()})"})


def _format_utc(ts_us: int) -> str:
    """Format a timestamp in UTC, for machine-readable output."""
    return datetime.fromtimestamp(ts_us / 1_000_000, UTC).strftime("%Y-%m-%d %H:%M:%S")
