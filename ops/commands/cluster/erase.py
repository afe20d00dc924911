"""`aulario erase`, which carries out erasure orders on one machine."""

from collections.abc import Sequence
from pathlib import Path

import click

from ops.commands.terminal.confirmation import ask_confirmation, yes_option
from ops.commands.terminal.options import directory_option
from ops.commands.terminal.progress import progress_reporter
from ops.commands.terminal.wrapping import echo
from ops.config.directory import config_in_force
from ops.services.erasure.files import list_set_aside_logs
from ops.services.erasure.machine import erase_on_machine
from ops.text.formatting import format_count


@click.command()
@click.argument("order", type=click.IntRange(min=1))
@directory_option
@yes_option
def erase(order: int, directory: Path, yes: bool) -> None:
    """Rewrite this machine's log and files without the people whose erasure was ordered.

    ORDER is the number that aulario people erase printed. All pending orders up to it are carried out together. Stop
    the whole cluster, run this on each server's machine and then on the witness's, which may have the reserve's log,
    and start the cluster. It needs room for a copy of the log. If it is interrupted, repeat it.

    It also deletes this machine's process logs, uploaded lists, snapshots and checkpoints.

    Exit status 1 if the cluster is running or the log lacks the order, 3 if the disk is too full, and 4 if the log is
    damaged or is not what was signed. Nothing is changed in these cases.

    \b
    Example:
      aulario erase 1234 --dir cluster
    """

    def confirm_deletion(reason: str, paths: Sequence[Path]) -> None:
        echo(f"{reason}:", err=True)
        for path in paths:
            click.echo(f"  {path}", err=True)
        ask_confirmation("Delete them?", yes)

    directory = directory.absolute()
    config = config_in_force(directory)
    result = erase_on_machine(config, directory, order, confirm_deletion, progress_reporter)
    for data, orders in result.rewritten.items():
        click.echo(f"{data}: erased {format_count(len(orders), 'account')}")
    for data in result.already_erased:
        click.echo(f"{data}: already erased")
    echo(f"Order {order} is done on this machine. Start the cluster once it is done on every machine.")
    click.echo("These may still hold the erased data, and you must delete them yourself:")
    for path in list_set_aside_logs(config, directory):
        click.echo(f"  {path}")
    click.echo("  the system journal's entries for Aulario")
    click.echo("  old backups, once you have made a new one in an empty directory")
