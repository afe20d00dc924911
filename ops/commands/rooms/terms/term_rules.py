"""`aulario term rules`: show or set the rules of a term."""

from __future__ import annotations

from collections.abc import Callable, Iterator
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
from ops.commands.rooms.terms.side_effects import with_side_effects
from ops.commands.terminal.options import NAME, cluster_options
from ops.commands.terminal.output import output_option, print_json
from ops.commands.web.command import warn_if_zone_is_unknown
from ops.config.cluster_options import ClusterOptions
from ops.config.command_lines import pasteable_command, pasteable_option
from ops.services.listings import require_term
from ops.services.logged_settings import current_configuration
from ops.services.plans import Actor
from ops.services.terms.term_rules import format_opening_hours, parse_opening_hours, plan_rules
from ops.text.formatting import printable_text
from ops.text.output_formats import JSON, TABLE
from projections.rooms.domain.term_rules import (
    ANSWER_DAYS,
    DAYS_AHEAD,
    LONGEST_HOURS,
    NOTICE_HOURS,
    OPEN_TO,
    PENDING_MAX,
    TermRules,
)

_EMPTY_VALUES = {"hours": "any", "request_rooms": "all", "without_approval": "none"}
_FLAGS = {"lock_past": "lock-past", "published": "publish"}
_LIMITS = ("longest_hours", "days_ahead")


def _names_option(name: str, help_text: str) -> Callable[[Any], Any]:
    def split_names(_context: click.Context, option: click.Parameter, texts: tuple[str, ...]) -> tuple[str, ...] | None:
        if texts == (_EMPTY_VALUES[str(option.name)],):
            return ()
        return tuple(filter(None, (name.strip() for text in texts for name in text.split(",")))) if texts else None

    return click.option(name, multiple=True, type=NAME, metavar="NAMES", callback=split_names, help=help_text)


def _number_option(name: str, allowed: range, help_text: str) -> Callable[[Any], Any]:
    return click.option(name, type=click.IntRange(allowed[0], allowed[-1]), metavar="N", help=help_text)


def _limit_option(name: str, allowed: range, help_text: str) -> Callable[[Any], Any]:
    def parse_limit(text: str) -> int:
        if text.lower() == "none":
            return 0
        if not text.isdecimal() or int(text) not in allowed:
            raise ValueError(f"must be a whole number from {allowed[0]} to {allowed[-1]}, or none")
        return int(text)

    return click.option(name, type=parse_limit, metavar="N", help=help_text)


@click.command("rules")
@click.argument("name", metavar="TERM", type=NAME)
@click.option("--open-to", type=click.Choice(OPEN_TO), help="Who may book. Initially faculties.")
@click.option("--hours", type=parse_opening_hours, metavar="HOURS", help='Opening hours such as "Mo-Fr 7-21", or any.')
@click.option("--lock-past/--no-lock-past", default=None, help="Protect earlier days and meetings that have begun.")
@_names_option("--request-rooms", "The rooms, buildings or labels that requesters may ask for, or all.")
@_names_option("--without-approval", "Those that are granted at once for a single meeting, or none.")
@_number_option("--notice-hours", NOTICE_HOURS, "The notice for a request that needs approval. Initially 24.")
@_number_option("--answer-days", ANSWER_DAYS, "The days after which a pending request expires. Initially 7.")
@_number_option("--pending-max", PENDING_MAX, "Each person's requests pending or granted at once. Initially 5.")
@click.option("--publish/--no-publish", "published", default=None, help="Show it to lecturers, visitors and feeds.")
@_limit_option("--longest-hours", LONGEST_HOURS, "The longest meeting of a request, or none. Initially none.")
@_limit_option("--days-ahead", DAYS_AHEAD, "How far ahead its last meeting may be, or none. Initially none.")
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
    retry_command = pasteable_command("term rules", [name], *_retry_options(changes), *sender_options)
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
        click.echo("\n".join((f"{'term':<17} {printable_text(name)}", *_rule_lines(rules))))


def _read_new_rules(name: str, cluster: ClusterOptions, receipt: Receipt | None) -> ReplyDetails:
    """Describe all rules after a change. The reply has none, so this needs a local log."""
    history = local_log(cluster).after(receipt)
    if history is None or (rules := history.rules(name)) is None:
        return ReplyDetails({}, ())
    details = ReplyDetails({"rules": rules.to_json_fields()}, _rule_lines(rules))
    return with_side_effects(details, history, name, receipt)


def _format_value(rule: str, value: Any) -> str:
    if rule in _FLAGS:
        return "yes" if value else "no"
    if rule in _LIMITS:
        return str(value or "none")
    if rule not in _EMPTY_VALUES:
        return str(value)
    return (format_opening_hours(value) if rule == "hours" else ", ".join(value)) or _EMPTY_VALUES[rule]


def _rule_lines(rules: TermRules) -> list[str]:
    values = rules._replace(published=rules.is_published)._asdict().items()
    return [printable_text(f"{rule.replace('_', '-'):<17} {_format_value(rule, value)}") for rule, value in values]


def _retry_options(changes: dict[str, Any]) -> Iterator[str]:
    for rule, value in changes.items():
        if rule in _FLAGS:
            yield f"--{_FLAGS[rule]}" if value else f"--no-{_FLAGS[rule]}"
        else:
            yield pasteable_option(f"--{rule.replace('_', '-')}", _format_value(rule, value))
