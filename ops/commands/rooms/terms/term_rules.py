"""`aulario term rules`: show or set the rules of a term."""

from functools import partial
from typing import Any

import click

from nodes.rooms.principals import Principal
from nodes.rooms.wire.messages import Receipt
from ops.commands.log.command_log import local_log
from ops.commands.log.queries import listed_history
from ops.commands.rooms.operator_requests import (
    ReplyDetails,
    ReplyOptions,
    as_option,
    principal_retry_option,
    send_and_print_reply,
    validate_request,
)
from ops.commands.rooms.terms.overlapping_terms import check_room_names
from ops.commands.rooms.terms.rule_options import retry_options, rule_lines, rule_options
from ops.commands.rooms.terms.side_effects import with_side_effects
from ops.commands.terminal.options import NAME, cluster_options
from ops.commands.terminal.output import output_option, print_json
from ops.commands.web.command import warn_if_zone_is_unknown
from ops.config.cluster_options import ClusterOptions
from ops.config.command_lines import pasteable_command
from ops.services.listings import require_term
from ops.services.logged_settings import current_configuration
from ops.services.plans import Actor
from ops.services.terms.term_rules import plan_rules
from ops.text.formatting import printable_text
from ops.text.output_formats import JSON, TABLE


@click.command("rules")
@click.argument("name", metavar="TERM", type=NAME)
@rule_options(initially_open_to="faculties")
@click.option("--publish/--no-publish", "published", default=None, help="Show it to lecturers, visitors and feeds.")
@as_option
@cluster_options
@output_option(TABLE, JSON)
def term_rules(name: str, principal: Principal, cluster: ClusterOptions, output: str, **values: Any) -> None:
    """Show or set the rules of TERM: who may book, when, and which rooms lecturers may ask for.

    With only TERM, the rules are read from the log on this machine. Changing them requires an operator's key, and opens
    the term if necessary. Rules that you leave out keep their values, and existing bookings stay as they are. Separate
    NAMES with commas.

    Operators are exempt. Faculties and their programs obey --open-to, --hours and --lock-past. Requesters obey all
    rules, and can never change the past. In a term without rules, faculties may book anything and requesters nothing.
    In a year, they can book only between two terms; `aulario term between` sets the rules of all years.

    Without --publish or --no-publish, changing --open-to to operators hides a term that has not begun or has no
    bookings, and changing it to another value publishes the term.

    Exit status 0 if the term has these rules, 1 if the servers refuse, 3 if no primary was reached or the outcome is
    unknown, 130 after Ctrl-C.

    \b
    Examples:
      aulario term rules 2037-2 --open-to operators --dir cluster
      aulario term rules 2037-2 --open-to everyone --hours "Mo-Fr 7-21, Sa 8-13" --lock-past
      aulario term rules 2037-2 --request-rooms "Library, Main" --without-approval Library
      aulario term rules 2037-2
    """
    changes = {rule: value for rule, value in values.items() if value is not None}
    if not changes:
        _print_rules(name, cluster, output)
        return
    request = plan_rules(Actor.with_key(principal), name, changes).command
    validate_request(request, principal)
    if name in cluster.load_configuration().dates:  # the command may open the term, with those dates
        check_room_names(cluster, name)
    sender_options = cluster.cluster_flag, principal_retry_option(principal)
    retry_command = pasteable_command("term rules", [name], *retry_options(changes), *sender_options)
    options = ReplyOptions(retry_command, cluster, output)
    details = partial(_read_new_rules, name, cluster)
    config = current_configuration(cluster)
    warn_if_zone_is_unknown()
    send_and_print_reply(config, request, principal, options, details)


def _print_rules(name: str, cluster: ClusterOptions, output: str) -> None:
    config = cluster.load_configuration()
    history = listed_history(cluster)
    if name not in (history.directory.current_term, *config.configured_terms):
        require_term(name, history.terms)
    rules = history.rules(name)
    if output == JSON:
        print_json({"term": name, "rules": rules and rules.to_json_fields()})
    elif rules is None:
        command = pasteable_command("term rules", [name], "--lock-past", cluster.cluster_flag)
        click.echo(f"Term {printable_text(name)} has no rules. To set some, run for example:\n  {command}")
    else:
        click.echo("\n".join((f"{'term':<17} {printable_text(name)}", *rule_lines(rules))))


def _read_new_rules(name: str, cluster: ClusterOptions, receipt: Receipt | None) -> ReplyDetails:
    """Describe all rules after a change. The reply has none, so this needs a local log."""
    history = local_log(cluster).after(receipt)
    if history is None or (rules := history.rules(name)) is None:
        return ReplyDetails({}, ())
    details = ReplyDetails({"rules": rules.to_json_fields()}, rule_lines(rules))
    return with_side_effects(details, history, name, receipt)
