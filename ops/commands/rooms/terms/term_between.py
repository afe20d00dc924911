"""`aulario term between`: show or set who may book between terms, and under which rules."""

from typing import Any

import click

from nodes.rooms.principals import Principal
from ops.commands.log.command_log import local_log
from ops.commands.log.queries import listed_history
from ops.commands.rooms.operator_requests import as_option
from ops.commands.rooms.terms.rule_options import rule_lines, rule_options
from ops.commands.rooms.terms.year_steps import send_year_steps
from ops.commands.terminal.options import cluster_options
from ops.commands.terminal.output import output_option, print_json
from ops.config.cluster_options import ClusterOptions
from ops.config.time_zone import today
from ops.services.logged_settings import current_configuration
from ops.services.plans import Actor
from ops.services.terms.between_terms import (
    between_terms_rules,
    find_unknown_names,
    list_gaps,
    plan_between_terms_rules,
)
from ops.text.output_formats import JSON, TABLE
from projections.rooms.history.store import RequestHistory


@click.command("between")
@rule_options(initially_open_to="operators")
@as_option
@cluster_options
@output_option(TABLE, JSON)
def term_between(principal: Principal, cluster: ClusterOptions, output: str, **values: Any) -> None:
    """Show or set who may book between terms, and list the gaps between them.

    The options are those of `aulario term rules`. They are saved to every year that has not ended, and the years that
    the gaps need are opened. Faculties and lecturers can book only within a gap, which must end before a term with
    dates and last at most 26 weeks. This needs a server's log on this machine, and a change needs an operator's key.

    Exit status 0 if every year has these rules, 1 if they are refused, 3 if no primary was reached or the outcome is
    unknown. If a step fails, repeat the command to finish.

    \b
    Examples:
      aulario term between --open-to everyone --dir cluster
      aulario term between
    """
    changes = {rule: value for rule, value in values.items() if value is not None}
    history = _save_rules(cluster, principal, changes) if changes else listed_history(cluster)
    rules = between_terms_rules(history)
    gaps = list_gaps(history, today())
    if output == JSON:
        gap_fields = [{"first": str(gap.first), "last": str(gap.last), "open": is_open} for gap, is_open in gaps]
        print_json({"rules": rules.to_json_fields(), "gaps": gap_fields})
        return
    lines = rule_lines(rules)
    for gap, is_open in gaps:
        lines.append(f"{'gap':<17} {gap.first} to {gap.last}{'' if is_open else ', only for operators'}")
    click.echo("\n".join(lines))


def _save_rules(cluster: ClusterOptions, principal: Principal, changes: dict[str, Any]) -> RequestHistory:
    """Return the history after the change. Raises OperationError."""
    config = current_configuration(cluster)
    history = local_log(cluster).current()
    rules = between_terms_rules(history)._replace(**changes)
    for error in find_unknown_names(history, rules, today()):
        raise error
    steps = plan_between_terms_rules(history, config, Actor.with_key(principal), changes, today())
    receipt = send_year_steps(config, steps)
    return local_log(cluster).after(receipt) or history
