"""`aulario term dates`: show or set the first day, last day and breaks of a term."""

from __future__ import annotations

import uuid
from datetime import date
from functools import partial

import click

from nodes.rooms.principals import Principal
from nodes.rooms.wire.schema import DatesRequest, TermChangeReply
from ops.log.committed_history import read_after
from ops.rooms.operator_requests import ReplyDetails, ReplyOptions, as_option, ask, check, keys_again
from ops.rooms.options.term_dates import break_typed, date_typed, read_calendar
from ops.rooms.services.term_dates import break_text, calendar_fields, calendar_of
from ops.terminal.options import NAME, ClusterOptions, cluster_options, pasteable_command, pasteable_option
from ops.terminal.output import JSON, TABLE, count, output_option, print_json, printable
from projections.rooms.domain.term_calendar import Break, TermCalendar


@click.command("dates")
@click.argument("name", metavar="TERM", type=NAME)
@click.argument("first", type=date_typed, required=False)
@click.argument("last", type=date_typed, required=False)
@click.option("--pause", "breaks", type=break_typed, multiple=True, metavar='"DATE[..DATE] NAME"',
              help="Add a break, such as a holiday or an exam week. May be repeated.")  # fmt: skip
@click.option("--drop-pause", "drops", type=date_typed, multiple=True, metavar="DATE",
              help="Remove the break that begins on this day. May be repeated.")  # fmt: skip
@as_option
@cluster_options
@output_option(TABLE, JSON)
def term_dates(
    name: str, first: date | None, last: date | None, breaks: tuple[Break, ...], drops: tuple[date, ...],
    principal: Principal, cluster: ClusterOptions, output: str,
) -> None:  # fmt: skip
    """Show or set the first day, last day and breaks of TERM.

    Dates are written YYYY-MM-DD, and ranges include both ends. Weekly meetings do not take place during a break, so
    their rooms are free; a booking for a date in a break does take place. Existing breaks are kept unless you drop
    them.

    With only TERM, the dates are read from the log on this machine. Changing them requires an operator's key, and opens
    the term if necessary. A change is refused if a room would be booked twice or used while closed, or if it would
    shift bookings or corrections to other dates.

    Exit status 0 if the term has these dates, 1 if the servers refuse, 3 if no primary was reached or the outcome is
    unknown, 130 after Ctrl-C. If the outcome is unknown, the command to retry is printed.

    \b
    Examples:
      aulario term dates 2026-2 2026-08-31 2026-12-18 --pause "2026-09-07 Labor Day"
      aulario term dates 2026-2 --pause "2026-11-23..2026-11-27 Thanksgiving recess"
      aulario term dates 2026-2 --drop-pause 2026-09-07 --dir cluster
      aulario term dates 2026-2
    """
    if first is not None and last is None:
        raise click.UsageError("give both FIRST and LAST, or neither")
    if first is None and not breaks and not drops:
        _show(name, read_calendar(cluster, name, quiet=False), cluster, output)
        return
    start, end = (None, None) if first is None else (str(first), str(last))
    pauses = tuple((str(term_break.first), str(term_break.last), term_break.name) for term_break in breaks)
    request = DatesRequest(str(uuid.uuid4()), name, start, end, pauses, tuple(map(str, drops)))
    check(request, principal)
    retry_command = pasteable_command(
        "term dates", [name, *filter(None, (start, end))],
        *(pasteable_option("--pause", break_text(term_break)) for term_break in breaks),
        *(pasteable_option("--drop-pause", day) for day in drops), cluster.where, keys_again(principal),
    )  # fmt: skip
    options = ReplyOptions(retry_command, cluster.where, output)
    ask(cluster.configuration(), request, principal, options, partial(_resulting_dates, cluster))


def _show(name: str, calendar: TermCalendar | None, cluster: ClusterOptions, output: str) -> None:
    if output == JSON:
        print_json({"term": name, **calendar_fields(calendar)})
    elif calendar is None:
        command = pasteable_command("term dates", [name, "FIRST", "LAST"], cluster.where)
        click.echo(f"Term {printable(name)} has no dates. To set them, run:\n  {command}")
    else:
        click.echo("\n".join((f"term         {printable(name)}", *_lines(calendar))))


def _resulting_dates(cluster: ClusterOptions, reply: TermChangeReply) -> ReplyDetails:
    """Describe the term's dates after a change. The reply does not contain them, so this needs a local log."""
    seq = 0 if reply.receipt is None else reply.receipt.seq
    calendar = read_after(cluster, seq, partial(calendar_of, term=reply.term, configured={}))
    return ReplyDetails({}, ()) if calendar is None else ReplyDetails(calendar_fields(calendar), _lines(calendar))


def _lines(calendar: TermCalendar) -> list[str]:
    dates = f"dates        {calendar.first} to {calendar.last} ({count(calendar.week_count, 'week')})"
    return [dates, *(f"break        {printable(break_text(term_break))}" for term_break in calendar.breaks)]
