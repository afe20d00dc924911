"""`aulario change`: amend the enrollment, meetings, features, name or details of a confirmed request."""

from __future__ import annotations

from typing import Any

import click

from es.name_validation import normalize_nfc
from ops.rooms.options.read_position import read_position_option
from ops.rooms.options.request_options import DayOptions, parse_account_options, parse_detail_options
from ops.terminal.options import DATE, NAME, ClusterOptions, cluster_options
from ops.terminal.output import JSON, TABLE, output_option
from projections.rooms.domain.catalog import SEATS_MAX


@click.command()
@click.argument("change_id", metavar="ID", type=NAME)
@cluster_options
@click.option("--seats", type=click.IntRange(1, SEATS_MAX), metavar="N", help="The new enrollment.")
@click.option("--when", metavar="HOURS", help="The new times: 'Mo We 8:00-9:50' or 'Oct 14 10-12'.")
@click.option("--weeks", metavar="WEEKS", help="The new weeks of the term, such as 1-7,9.")
@click.option("--need", "needs", type=NAME, multiple=True, metavar="LABEL", help="The new labels. May be repeated.")
@click.option("--no-needs", "drops_needs", is_flag=True, help="Require no labels any more.")
@click.option("--name", metavar="NAME", help="The name to display; '' shows the program again.")
@click.option(
    "--detail",
    "details",
    multiple=True,
    metavar="NAME=TEXT",
    help="Store a text such as instructor=Ruiz; an empty TEXT removes it. May be repeated.",
)
@click.option(
    "--account",
    "accounts",
    multiple=True,
    metavar="EMAIL",
    help="The instructors' new accounts; '' removes all. May be repeated.",
)
@click.option("--from", "first", type=DATE, metavar="DATE", help="The first day of the change (default: today).")
@click.option("--until", "last", type=DATE, metavar="DATE", help="The last day of the change (default: the term's).")
@click.option("--on", type=DATE, metavar="DATE", help="Change only this date.")
@click.option("--during", metavar="HOURS", help="With --on: choose one of the day's meetings.")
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
def change(change_id: str, cluster: ClusterOptions, principal: str | None, output: str, **options: Any) -> None:
    """Change the seats, times, labels, name or details of the booking with the transaction id ID.

    The booking keeps its room if that is still suitable, and otherwise gets another. If no larger room is free, it
    stays over capacity. If no room is free at the new hours, nothing changes.

    Without another change, --from and --until give a series a new first and last day. `aulario allocations` lists the
    ids, which may be abbreviated.

    Exit status 0 if the booking is changed and 1 if not; 3 if the outcome is unknown; 130 after Ctrl-C.

    \b
    Examples:
      aulario change 7f3b9c04 --seats 62
      aulario change 7f3b9c04 --on 2026-10-14 --when "Oct 16 10-12"
      aulario change 7f3b9c04 --on 2026-10-21 --restore
    """
    # These are slow to import, and `aulario request` loads this module.
    from ops.rooms.bookings.amend_request import NewValues, amend_request
    from ops.rooms.options.correction_scope import ScopeOptions

    days = DayOptions.from_options(options["first"], options["last"], options["on"], whole_term=options["whole_term"])
    values = NewValues(
        seats=options["seats"],
        when=options["when"],
        weeks=options["weeks"],
        details=parse_detail_options(options["details"]),
        needs=options["needs"] if options["needs"] or options["drops_needs"] else None,
        name=options["name"] and normalize_nfc(options["name"]),
        restores=options["restores"],
        accounts=parse_account_options(options["accounts"]) if options["accounts"] else None,
    )
    amend_request(
        change_id,
        cluster,
        principal,
        output,
        faculty_id=options["faculty_id"],
        term=options["term"],
        values=values,
        limits=ScopeOptions(days.first, days.last, is_whole_term=days.whole_term, during=options["during"]),
        transaction_id=options["transaction_id"],
        read_seq=options["read_seq"],
        reason=options["reason"],
        is_dry_run=options["is_dry_run"],
    )
