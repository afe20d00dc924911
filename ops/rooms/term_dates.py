"""`aulario term dates`: show or set the first day, last day and breaks of a term."""

from __future__ import annotations

import uuid
from collections.abc import Sequence
from datetime import date
from functools import partial
from typing import Final, NoReturn

import click

from nodes.rooms.catalog_file import configured_calendars
from nodes.rooms.principals import Principal
from nodes.rooms.wire.schema import DatesRequest, Receipt
from ops.log.committed_history import read_after
from ops.log.most_recent_log import from_longest_log
from ops.rooms.correction_submission import dry_run_option, effect_details, print_dry_run, try_command
from ops.rooms.operator_requests import ReplyDetails, ReplyOptions, as_option, ask, check, keys_again
from ops.rooms.options.term_dates import break_typed, date_typed, read_calendar
from ops.rooms.services.correction_effects import applied_effects
from ops.rooms.services.term_dates import break_text, calendar_fields, calendar_of
from ops.terminal.exit_codes import REFUSED, CommandExit
from ops.terminal.options import NAME, ClusterOptions, cluster_options, pasteable_command, pasteable_option
from ops.terminal.output import JSON, TABLE, count, output_option, print_json, printable
from ops.terminal.time_zone import today
from ops.terminal.wrapping import terminal_width
from projections.rooms.commands import SetTermDates
from projections.rooms.decisions.term_dates import changed_calendar
from projections.rooms.domain.effects import BookingEffect
from projections.rooms.domain.term_calendar import Break, TermCalendar
from projections.rooms.history.store import RequestHistory

SHOWN_MAX: Final = 20


@click.command("dates")
@click.argument("name", metavar="TERM", type=NAME)
@click.argument("first", type=date_typed, required=False)
@click.argument("last", type=date_typed, required=False)
@click.option("--pause", "breaks", type=break_typed, multiple=True, metavar='"DATE[..DATE] NAME"',
              help="Add a break, such as a holiday or an exam week. May be repeated.")  # fmt: skip
@click.option("--drop-pause", "drops", type=date_typed, multiple=True, metavar="DATE",
              help="Remove the break that begins on this day. May be repeated.")  # fmt: skip
@dry_run_option
@as_option
@cluster_options
@output_option(TABLE, JSON)
def term_dates(
    name: str, first: date | None, last: date | None, breaks: tuple[Break, ...], drops: tuple[date, ...],
    is_dry_run: bool, principal: Principal, cluster: ClusterOptions, output: str,
) -> None:  # fmt: skip
    """Show or set the first day, last day and breaks of TERM.

    Dates are written YYYY-MM-DD, and ranges include both ends. Weekly meetings do not take place during a break, so
    their rooms are free; a booking for a date in a break does take place. Existing breaks are kept unless you drop
    them.

    With only TERM, the dates are read from the log on this machine. Changing them requires an operator's key, and opens
    the term if necessary. A change is refused if a room would be booked twice or used while closed, or if it would
    shift or drop bookings for specific dates. The command lists the meetings that sections gain and lose.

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
    command = SetTermDates(request.transaction_id, name, str(principal), start, end, pauses, request.drops)
    if is_dry_run:
        _preview(command, cluster, output)
    retry_command = pasteable_command(
        "term dates", [name, *filter(None, (start, end))],
        *(pasteable_option("--pause", break_text(term_break)) for term_break in breaks),
        *(pasteable_option("--drop-pause", day) for day in drops), cluster.where, keys_again(principal),
    )  # fmt: skip
    options = ReplyOptions(retry_command, cluster.where, output)
    ask(cluster.configuration(), request, principal, options, partial(_result, command, cluster, output))


def _show(term_name: str, calendar: TermCalendar | None, cluster: ClusterOptions, output: str) -> None:
    if output == JSON:
        print_json({"term": term_name, **calendar_fields(calendar)})
    elif calendar is None:
        command = pasteable_command("term dates", [term_name, "FIRST", "LAST"], cluster.where)
        click.echo(f"Term {printable(term_name)} has no dates. To set them, run:\n  {command}")
    else:
        click.echo("\n".join((f"term         {printable(term_name)}", *_lines(calendar))))


def _preview(command: SetTermDates, cluster: ClusterOptions, output: str) -> NoReturn:
    result = try_command(cluster, command)
    if (refusal := result.refusal) is not None:
        raise CommandExit(printable(f"this would be refused ({refusal.code}): {refusal.reason}"), REFUSED)

    def read(history: RequestHistory) -> TermCalendar:
        return changed_calendar(calendar_of(history, command.term, term_calendars), command)

    term_calendars = configured_calendars(cluster.configuration())
    calendar = from_longest_log(cluster, RequestHistory(), read, quiet=True)
    print_dry_run({"semester": command.term}, _details(calendar, result.effects, output), output)


def _result(command: SetTermDates, cluster: ClusterOptions, output: str, receipt: Receipt | None) -> ReplyDetails:
    """Describe the term's dates after a change, and its effects. The reply has neither, so this needs a local log."""
    seq, day = 0 if receipt is None else receipt.seq, today()

    def read(history: RequestHistory) -> tuple[TermCalendar | None, Sequence[BookingEffect]]:
        return calendar_of(history, command.term, {}), applied_effects(history, command, seq, day)

    calendar, effects = read_after(cluster, seq, read) or (None, None)
    return effect_details(None, output) if calendar is None else _details(calendar, effects, output)


def _details(calendar: TermCalendar, effects: Sequence[BookingEffect] | None, output: str) -> ReplyDetails:
    # A new holiday may affect every section of the term, which would push the result off the screen.
    visible_effects = effects[:SHOWN_MAX] if effects and output != JSON and terminal_width() is not None else effects
    fields, lines = effect_details(visible_effects, output)
    if omitted_count := len(effects or ()) - len(visible_effects or ()):
        lines = [*lines, f"and {count(omitted_count, 'more section')}; -o json or a pipe lists them all"]
    return ReplyDetails({**calendar_fields(calendar), **fields}, [*_lines(calendar), *lines])


def _lines(calendar: TermCalendar) -> list[str]:
    dates = f"dates        {calendar.first} to {calendar.last} ({count(calendar.week_count, 'week')})"
    return [dates, *(f"break        {printable(break_text(term_break))}" for term_break in calendar.breaks)]
