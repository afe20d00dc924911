"""`aulario term dates`: show or set the first day, last day and breaks of a term."""

from collections.abc import Mapping, Sequence
from datetime import date
from typing import Final, NoReturn

import click

from nodes.rooms.configured_machine import configured_calendars
from nodes.rooms.principals import Principal
from nodes.rooms.wire.messages import Receipt
from ops.commands.log.command_log import local_log
from ops.commands.log.queries import listed_history
from ops.commands.rooms.correction_submission import (
    build_effect_details,
    dry_run_on_local_log,
    dry_run_option,
    print_dry_run,
)
from ops.commands.rooms.operator_requests import (
    ReplyDetails,
    ReplyOptions,
    as_option,
    principal_retry_option,
    send_and_print_reply,
    validate_request,
)
from ops.commands.rooms.options.term_dates import parse_break_option, parse_date_option, read_calendar
from ops.commands.rooms.terms.overlapping_terms import add_rooms_to_years, check_room_names
from ops.commands.rooms.terms.side_effects import with_side_effects
from ops.commands.rooms.terms.year_steps import open_years_for_gaps
from ops.commands.terminal.options import NAME, cluster_options
from ops.commands.terminal.output import output_option, print_json
from ops.commands.terminal.wrapping import terminal_width
from ops.config.cluster_options import ClusterOptions
from ops.config.command_lines import pasteable_command, pasteable_option
from ops.config.time_zone import today
from ops.errors import REFUSED, USAGE, OperationError
from ops.services.bookings.correction_effects import applied_effects
from ops.services.logged_settings import current_configuration
from ops.services.plans import Actor
from ops.services.terms.date_changes import DateChange, dates_command, plan_dates, with_exchange
from ops.services.terms.term_dates import (
    calendar_json_fields,
    describe_term_break,
    find_term_calendar,
    format_term_break,
)
from ops.text.formatting import format_count, printable_text
from ops.text.output_formats import JSON, TABLE
from projections.rooms.commands import SetTermDates
from projections.rooms.decisions.term_dates import changed_calendar
from projections.rooms.domain.effects import BookingEffect
from projections.rooms.domain.term_calendar import Break, InvalidDates, TermCalendar
from projections.rooms.history.store import RequestHistory

SHOWN_MAX: Final = 20


@click.command("dates")
@click.argument("name", metavar="TERM", type=NAME)
@click.argument("first", type=parse_date_option, required=False)
@click.argument("last", type=parse_date_option, required=False)
@click.option(
    "--pause",
    "breaks",
    type=parse_break_option,
    multiple=True,
    metavar='"DATE[..DATE] NAME"',
    help="Add a break, such as a holiday or an exam week. May be repeated.",
)
@click.option(
    "--drop-pause",
    "drops",
    type=parse_date_option,
    multiple=True,
    metavar="DATE",
    help="Remove the break that begins on this day. May be repeated.",
)
@click.option(
    "--exchange",
    "exchanges",
    type=(parse_date_option, parse_date_option),
    multiple=True,
    metavar="HOLIDAY DATE",
    help="Let the classes of the one-day break on HOLIDAY meet on DATE, instead of that date's own. May be repeated.",
)
@click.option(
    "--drop-exchange",
    "dropped_exchanges",
    type=parse_date_option,
    multiple=True,
    metavar="HOLIDAY",
    help="Undo an exchange, and keep the break. May be repeated.",
)
@click.option("--zone", metavar="ZONE", help="Also choose the time zone of all terms, such as America/Bogota.")
@dry_run_option
@as_option
@cluster_options
@output_option(TABLE, JSON)
def term_dates(
    name: str,
    first: date | None,
    last: date | None,
    breaks: tuple[Break, ...],
    drops: tuple[date, ...],
    exchanges: tuple[tuple[date, date], ...],
    dropped_exchanges: tuple[date, ...],
    zone: str | None,
    is_dry_run: bool,
    principal: Principal,
    cluster: ClusterOptions,
    output: str,
) -> None:
    """Show or set the first day, last day and breaks of TERM.

    Dates are written YYYY-MM-DD, and ranges include both ends. Weekly meetings do not take place during a break, so
    their rooms are free; a booking for a date in a break does take place. Existing breaks and exchanges are kept
    unless you drop them. If a Tuesday follows the schedule of a Monday holiday, use --exchange.

    Dates need a time zone. If the cluster has none, give --zone. The dates and the zone change together, or not at all.

    With only TERM, the dates are read from the log on this machine. Changing them requires an operator's key, and opens
    the term if necessary. A change is refused if a room would be booked twice or used while closed, or if it would
    shift or drop bookings for specific dates. The command lists the meetings that sections gain and lose.

    FIRST and LAST need an up-to-date log on this machine. They are refused if the term would overlap one that names a
    room differently. The term's rooms are added to the years that it overlaps. If `aulario term between` has opened the
    gaps between terms, the years that they now need are opened.

    Exit status 0 if the term has these dates, 1 if the servers refuse, 3 if no primary was reached or the outcome is
    unknown, 130 after Ctrl-C. If the outcome is unknown, the command to retry is printed.

    \b
    Examples:
      aulario term dates 2037-2 2037-08-31 2037-12-18 --zone America/Bogota --pause "2037-09-07 Labor Day"
      aulario term dates 2037-2 --pause "2037-11-23..2037-11-27 Thanksgiving recess"
      aulario term dates 2037-2 --pause "2037-10-12 Fall holiday" --exchange 2037-10-12 2037-10-13
      aulario term dates 2037-2 --drop-pause 2037-09-07 --dir cluster
      aulario term dates 2037-2
    """
    if first is not None and last is None:
        raise click.UsageError("give both FIRST and LAST, or neither")
    class_days: dict[date, date | None] = {**dict(exchanges), **dict.fromkeys(dropped_exchanges)}
    if len(class_days) < len(exchanges) + len(dropped_exchanges):
        raise click.UsageError("give each HOLIDAY only once in --exchange and --drop-exchange")
    if first is None and not (breaks or drops or class_days) and zone is None:
        _print_term_dates(name, read_calendar(cluster, listed_history(cluster), name), cluster, output)
        return
    start, end = (None, None) if first is None else (str(first), str(last))
    change = DateChange(start, end, tuple(map(Break.to_plain, breaks)), tuple(map(str, drops)), zone)
    change = _add_exchanges(change, class_days, name, cluster)
    request = plan_dates(Actor.with_key(principal), name, change).command
    validate_request(request, principal)
    command = dates_command(request, str(principal))
    check_room_names(cluster, name, command)
    if is_dry_run:
        _preview_and_exit(command, cluster, output)
    retry_command = pasteable_command(
        "term dates",
        [name, *filter(None, (start, end))],
        *(pasteable_option("--pause", format_term_break(term_break)) for term_break in breaks),
        *(pasteable_option("--drop-pause", day) for day in drops),
        *(f"--exchange {holiday} {class_day}" for holiday, class_day in exchanges),
        *(pasteable_option("--drop-exchange", holiday) for holiday in dropped_exchanges),
        pasteable_option("--zone", request.zone) if request.zone else "",
        cluster.cluster_flag,
        principal_retry_option(principal),
    )
    options = ReplyOptions(retry_command, cluster, output)
    config = current_configuration(cluster)

    def finish(receipt: Receipt | None) -> ReplyDetails:
        history = local_log(cluster).after(receipt)
        add_rooms_to_years(cluster, config, history, principal, name)
        open_years_for_gaps(config, history, principal)
        return _describe_change(command, history, output, receipt)

    send_and_print_reply(config, request, principal, options, finish)


def _add_exchanges(
    change: DateChange, class_days: Mapping[date, date | None], term: str, cluster: ClusterOptions
) -> DateChange:
    """Add the date of each holiday's classes to a change. This needs a local log, unless the change adds the breaks."""
    calendar = None
    if not set(map(str, class_days)) <= {first for first, *_ in change.pauses}:
        calendar = read_calendar(cluster, local_log(cluster).current(), term)
    try:
        for holiday, class_day in class_days.items():
            change = with_exchange(change, calendar, holiday, class_day)
    except InvalidDates as error:
        raise OperationError(f"{error}; give the holiday's date first, and add a new one with --pause", USAGE) from None
    return change


def _print_term_dates(term_name: str, calendar: TermCalendar | None, cluster: ClusterOptions, output: str) -> None:
    if output == JSON:
        print_json({"term": term_name, **calendar_json_fields(calendar)})
    elif calendar is None:
        command = pasteable_command("term dates", [term_name, "FIRST", "LAST"], cluster.cluster_flag)
        click.echo(f"Term {printable_text(term_name)} has no dates. To set them, run:\n  {command}")
    else:
        click.echo("\n".join((f"term         {printable_text(term_name)}", *_calendar_lines(calendar))))


def _preview_and_exit(command: SetTermDates, cluster: ClusterOptions, output: str) -> NoReturn:
    result = dry_run_on_local_log(cluster, command)
    if (refusal := result.refusal) is not None:
        raise OperationError(printable_text(f"this would be refused ({refusal.code}): {refusal.reason}"), REFUSED)
    term_calendars = configured_calendars(cluster.load_configuration())
    calendar = changed_calendar(find_term_calendar(local_log(cluster).current(), command.term, term_calendars), command)
    print_dry_run(
        {"semester": command.term}, _build_reply_details(calendar, command.zone, result.effects, output), output
    )


def _describe_change(
    command: SetTermDates, history: RequestHistory | None, output: str, receipt: Receipt | None
) -> ReplyDetails:
    """Describe the term's dates after a change, and its effects. The reply has neither, so this needs a local log."""
    seq = 0 if receipt is None else receipt.seq
    if history is None or (calendar := find_term_calendar(history, command.term, {})) is None:
        return build_effect_details(None, output)
    details = _build_reply_details(calendar, command.zone, applied_effects(history, command, seq, today()), output)
    return with_side_effects(details, history, command.term, receipt)


def _build_reply_details(
    calendar: TermCalendar, zone: str | None, effects: Sequence[BookingEffect] | None, output: str
) -> ReplyDetails:
    # A new holiday may affect every section of the term, which would push the result off the screen.
    visible_effects = effects[:SHOWN_MAX] if effects and output != JSON and terminal_width() is not None else effects
    fields, lines = build_effect_details(visible_effects, output)
    if omitted_count := len(effects or ()) - len(visible_effects or ()):
        lines = [*lines, f"and {format_count(omitted_count, 'more section')}; -o json or a pipe lists them all"]
    if zone is not None:
        fields = {"time_zone": zone, **fields}
        lines = [f"time zone    {zone}", *lines]
    return ReplyDetails({**calendar_json_fields(calendar), **fields}, [*_calendar_lines(calendar), *lines])


def _calendar_lines(calendar: TermCalendar) -> list[str]:
    dates = f"dates        {calendar.first} to {calendar.last} ({format_count(calendar.week_count, 'week')})"
    return [dates, *(f"break        {printable_text(describe_term_break(each))}" for each in calendar.breaks)]
