"""`aulario term close`: close a term permanently."""

import sys

import click

from es.errors import LogError
from nodes.rooms.principals import Principal
from nodes.rooms.wire.messages import CloseRequest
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
from ops.config.time_zone import today
from ops.errors import OperationError
from ops.services.logged_settings import current_configuration
from ops.services.plans import Actor
from ops.services.terms.lifecycle import describe_year_losses, plan_closing, preview_closing
from ops.text.formatting import format_count, printable_text
from ops.text.output_formats import JSON, TABLE
from ops.text.translations import get_translations
from projections.rooms.domain.years import first_day_in_name


@click.command()
@click.argument("name", metavar="TERM", type=NAME)
@yes_option
@as_option
@cluster_options
@output_option(TABLE, JSON)
def close(name: str, yes: bool, principal: Principal, cluster: ClusterOptions, output: str) -> None:
    """Close TERM permanently. Requires an operator's key.

    The term's allocations end, its pending proposals are canceled, the servers forget its transactions, and its name
    can never be reused. The log keeps the full history.

    In a terminal, the command shows what would end and asks for confirmation; without one it does not ask. It prints
    what ended, and prints the same if it is repeated. For a year, it first lists the closures and bookings that are
    not over; if there are any, it needs confirmation or --yes.

    Exit status 0 if the term is closed, 1 if that is refused, 3 if no primary was reached or the outcome is unknown,
    130 after Ctrl-C. If the outcome is unknown, the command to retry is printed.

    \b
    Examples:
      aulario term close 2037-2 --dir cluster
      aulario term close 2037-2 --as operator:ana --yes -o json
    """
    request = plan_closing(Actor.with_key(principal), name).command
    cluster_flags = cluster.cluster_flag
    validate_request(request, principal)
    options = ReplyOptions(_retry_command(request, cluster_flags, principal), cluster, output)
    config = current_configuration(cluster, local_log(cluster))
    question = f"Close term {printable_text(name)} permanently? It cannot be reopened."
    can_ask = not yes and sys.stdin is not None and sys.stdin.isatty()
    if lines := _describe_year_losses(name, cluster):
        echo("\n".join(map(printable_text, lines)), err=True)
        ask_confirmation(question, yes)
    elif can_ask and (effect := _describe_closing_effect(name, cluster)):
        echo(effect, err=True)
        ask_confirmation(question, yes=False)
    send_and_print_reply(config, request, principal, options)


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


def _describe_closing_effect(name: str, cluster: ClusterOptions) -> str | None:
    """Describe what closing a term would end, according to the log on this machine. Return None if it is closed."""
    try:
        history = local_log(cluster).current()
    except OperationError, LogError, PermissionError:
        return (
            f"Closing term {printable_text(name)} ends all of its allocations; this machine has no log to count them."
        )
    term = history.terms.get(name)
    if term is None:
        return f"The log on this machine has no term {printable_text(name)}."
    if term.closed_seq is not None:
        return None
    effects = preview_closing(history, name)
    allocations = format_count(effects.allocations, "allocation")
    rooms = format_count(effects.rooms, "room")
    proposals = format_count(effects.proposals, "pending proposal")
    return f"Closing term {printable_text(name)} ends {allocations} in {rooms}, and {proposals}."


def _retry_command(request: CloseRequest, cluster_flags: str, principal: Principal) -> str:
    return pasteable_command("term close", [request.term], cluster_flags, principal_retry_option(principal))
