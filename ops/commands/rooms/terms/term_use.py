"""`aulario term use`: choose the current term."""

import click

from nodes.rooms.principals import Principal
from ops.commands.log.queries import longest_history
from ops.commands.rooms.operator_requests import as_option
from ops.commands.terminal.options import NAME, cluster_options, require_valid_name
from ops.commands.terminal.output import print_notes
from ops.config.cluster_options import ClusterOptions
from ops.services.plans import Actor
from ops.services.server_requests import send_directory_change
from ops.services.terms.lifecycle import plan_current_term
from ops.text.formatting import printable_text


@click.command()
@click.argument("name", metavar="TERM", type=NAME)
@as_option
@cluster_options
def use(name: str, principal: Principal, cluster: ClusterOptions) -> None:
    """Make TERM the current term on every machine. Requires an operator's key.

    Requests that name no term go to it, and pages and commands show it by default. From then on, `term` in aulario.toml
    is ignored. Nothing needs a restart.

    Exit status 0 if TERM is the current term, 1 if that is refused, 3 if no primary was reached or the outcome is
    unknown. It is safe to repeat.

    \b
    Example:
      aulario term use 2037-2 --dir cluster
    """
    require_valid_name("TERM", name)
    config = cluster.load_configuration()
    plan = plan_current_term(lambda: longest_history(cluster), config, Actor.with_key(principal), name)
    send_directory_change(config, plan.command, plan.role, "choose the term")
    click.echo(f"The current term is {printable_text(name)}.")
    print_notes(note.text() for note in plan.notes)
