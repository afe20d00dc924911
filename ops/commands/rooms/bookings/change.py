"""`aulario change`: amend the enrollment, meetings, features, name or details of a confirmed request."""

from typing import Any

import click

from ops.commands.rooms.options.booking_fields import change_field_options
from ops.commands.rooms.options.read_position import read_position_option
from ops.commands.terminal.options import DATE, NAME, cluster_options
from ops.commands.terminal.output import output_option
from ops.config.cluster_options import ClusterOptions
from ops.text.output_formats import JSON, TABLE
lazy from ops.commands.rooms.bookings.amend_request import amend_request


@click.command()
@click.argument("change_id", metavar="ID", type=NAME)
@cluster_options
@change_field_options
@click.option("--from", "first", type=DATE, metavar="DATE", help="The first day of the change (default: today).")
@click.option("--until", "last", type=DATE, metavar="DATE", help="The last day of the change (default: the term's).")
@click.option("--on", type=DATE, metavar="DATE", help="Change only this date.")
@click.option("--during", metavar="HOURS", help="With --on or --account: only the meetings at these hours.")
@click.option("--instead-of", default="", metavar="ACCOUNT", help="With --account: replace only this instructor.")
@click.option("--restore", "restores", is_flag=True, help="With --on: restore a cancelled meeting.")
@click.option("--whole-term", is_flag=True, help="In a running term, include the days that are over.")
@click.option("--reason", type=NAME, help="The reason, which is recorded in the log.")
@click.option("--dry-run", "is_dry_run", is_flag=True, help="Show the result without changing anything.")
@click.option("--faculty", "faculty_id", type=int, metavar="ID", help="The request's faculty, if its id is ambiguous.")
@click.option("--term", type=NAME, help="The request's term, if its id is ambiguous.")
@click.option("--transaction-id", type=NAME, metavar="TX", help="Retry an earlier change, given its complete id.")
@read_position_option
@click.option("--as", "principal", metavar="PRINCIPAL", help="Authenticate as operator:NAME or faculty:ID.")
@output_option(TABLE, JSON)
def change(change_id: str, cluster: ClusterOptions, output: str, **options: Any) -> None:
    """Change the seats, times, labels, name, details or instructors of the booking with the transaction id ID.

    The booking keeps its room if that is still suitable, and otherwise gets another. If no larger room is free, it
    stays over capacity. If no room is free at the new hours, nothing changes.

    Without another change, --from and --until give a series a new first and last day. `aulario allocations` lists the
    ids, which may be abbreviated.

    Exit status 0 if the booking is changed and 1 if not; 3 if the outcome is unknown; 130 after Ctrl-C.

    \b
    Examples:
      aulario change 7f3b9c04 --seats 62
      aulario change 7f3b9c04 --on 2037-10-14 --when "Oct 16 10-12"
      aulario change 7f3b9c04 --on 2037-10-21 --restore
      aulario change 7f3b9c04 --on 2037-10-28 --account eva@example.edu
    """
    amend_request(change, change_id, options, cluster, output)
