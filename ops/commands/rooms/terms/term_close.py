"""`aulario term close`: close a term permanently."""

import click

from nodes.rooms.principals import Principal
from nodes.rooms.wire.messages import CloseRequest, Res
from ops.commands.log.command_log import local_log
from ops.commands.rooms.operator_requests import (
    ReplyOptions,
    as_option,
    principal_retry_option,
    send_and_print_reply,
    validate_request,
)
from ops.commands.rooms.terms.overlapping_terms import read_current_history
from ops.commands.terminal.confirmation import ask_confirmation, yes_option
from ops.commands.terminal.options import NAME, cluster_options
from ops.commands.terminal.output import output_option
from ops.commands.terminal.wrapping import echo
from ops.config.cluster_options import ClusterOptions
from ops.config.command_lines import pasteable_command
from ops.config.time_zone import current_moment, today
from ops.errors import REFUSED, OperationError
from ops.services.logged_settings import current_configuration
from ops.services.plans import Actor
from ops.services.server_requests import is_refused_by_earlier_release
from ops.services.terms.lifecycle import (
    describe_year_losses,
    plan_closing,
    preview_closing,
    preview_losses,
)
from ops.text.formatting import format_count, printable_text
from ops.text.output_formats import JSON, TABLE
from ops.text.translations import get_translations
from projections.rooms.decisions.close_term import losses_reason
from projections.rooms.domain.years import first_day_in_name
from projections.rooms.history.store import RequestHistory


@click.command()
@click.argument("name", metavar="TERM", type=NAME)
@click.option("--drop-meetings", is_flag=True, help="Close the term even if meetings or pending requests lie ahead.")
@yes_option
@as_option
@cluster_options
@output_option(TABLE, JSON)
def close(
    name: str, drop_meetings: bool, yes: bool, principal: Principal, cluster: ClusterOptions, output: str
) -> None:
    """Close TERM permanently. Requires an operator's key.

    The term's allocations end, its pending proposals are canceled, the servers forget its transactions, and its name
    can never be reused. The log keeps the full history.

    While a meeting or a pending request lies ahead, the term is closed only with --drop-meetings. A term without dates
    needs that option if it has bookings.

    In a terminal, the command shows what would end and asks for confirmation; without one it needs --yes. It prints
    what ended, and prints the same if it is repeated. For a year, it first lists the closures and bookings that are
    not over.

    Exit status 0 if the term is closed, 1 if that is refused, 3 if no primary was reached or the outcome is unknown,
    130 after Ctrl-C. If the outcome is unknown, the command to retry is printed.

    \b
    Examples:
      aulario term close 2037-2 --dir cluster
      aulario term close 2037-2 --as operator:ana --yes -o json
      aulario term close Draft --drop-meetings
    """
    request = plan_closing(Actor.with_key(principal), name, drops_meetings=drop_meetings).command
    cluster_flags = cluster.cluster_flag
    validate_request(request, principal)
    options = ReplyOptions(_retry_command(request, cluster_flags, principal), cluster, output)
    config = current_configuration(cluster, local_log(cluster))
    if lines := _describe_year_losses(name, cluster):
        echo("\n".join(map(printable_text, lines)), err=True)
    if not yes:
        _confirm_closing(request, cluster)
    send_and_print_reply(config, request, principal, options, explain=_explain_refusal)


def _confirm_closing(request: CloseRequest, cluster: ClusterOptions) -> None:
    """Show what would end, and ask for confirmation. Raises OperationError if the primary would refuse the request."""
    name = printable_text(request.term)
    history = read_current_history(cluster)
    if history is None:
        echo(f"Closing term {name} ends all of its allocations; this machine has no log to count them.", err=True)
    elif request.term not in history.terms:
        echo(f"The log on this machine has no term {name}.", err=True)
    elif history.terms[request.term].closed_seq is not None:
        return  # a repetition changes nothing
    else:
        losses = preview_losses(history, request.term, current_moment())
        if any(losses) and not request.drops_meetings:
            raise OperationError(printable_text(losses_reason(request.term, losses)), REFUSED)
        echo(_describe_closing_effect(history, request.term), err=True)
        if losses.meetings:
            echo(f"It drops {format_count(losses.meetings, 'coming meeting')}.", err=True)
    ask_confirmation(f"Close term {name} permanently? It cannot be reopened.", yes=False)


def _explain_refusal(refusal: Res) -> list[str]:
    return [get_translations("en")("refused.EARLIER_RELEASE")] if is_refused_by_earlier_release(refusal) else []


def _describe_year_losses(name: str, cluster: ClusterOptions) -> list[str]:
    """List the coming closures and bookings of a year. Return nothing for any other term, or without a log."""
    history = read_current_history(cluster) if first_day_in_name(name) else None
    translate = get_translations("en")
    losses = None if history is None else describe_year_losses(history, name, today(), translate)
    if losses is None:
        return []
    lines = []
    for kind, entries in losses._asdict().items():
        if entries:
            lines.append(translate(f"terms.year.drops_{kind}", count=len(entries)))
            lines += [f"  {entry}" for entry in entries]
    return lines


def _describe_closing_effect(history: RequestHistory, name: str) -> str:
    effects = preview_closing(history, name)
    allocations = format_count(effects.allocations, "allocation")
    rooms = format_count(effects.rooms, "room")
    proposals = format_count(effects.proposals, "pending proposal")
    return f"Closing term {printable_text(name)} ends {allocations} in {rooms}, and {proposals}."


def _retry_command(request: CloseRequest, cluster_flags: str, principal: Principal) -> str:
    confirmation = "--drop-meetings --yes" if request.drops_meetings else "--yes"
    return pasteable_command(
        "term close", [request.term], confirmation, cluster_flags, principal_retry_option(principal)
    )
