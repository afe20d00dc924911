"""`aulario term zone`: show or choose the time zone."""

import click

from nodes.rooms.principals import Principal
from ops.commands.rooms.operator_requests import as_option
from ops.commands.terminal.options import cluster_options
from ops.config.cluster_options import ClusterOptions
from ops.config.time_zone import configured_zone, zone_name
from ops.services.logged_settings import current_configuration
from ops.services.plans import Actor
from ops.services.server_requests import send_directory_change
from ops.services.terms.time_zone import plan_time_zone


@click.command("zone")
@click.argument("zone", required=False)
@as_option
@cluster_options
def term_zone(zone: str | None, principal: Principal, cluster: ClusterOptions) -> None:
    """Show the time zone of all terms, or choose ZONE on every machine. Choosing requires an operator's key.

    ZONE is an IANA name. Meetings keep their local hours. From then on, `time_zone` in aulario.toml is ignored. Nothing
    needs a restart.

    Exit status 0 if ZONE is the time zone, 1 if that is refused, 3 if no primary was reached or the outcome is unknown.
    It is safe to repeat.

    \b
    Examples:
      aulario term zone America/Bogota --dir cluster
      aulario term zone
    """
    config = current_configuration(cluster)
    if zone is None:
        click.echo(configured_zone() or f"{zone_name()} (this machine's; no zone is set)")
        return
    plan = plan_time_zone(Actor.with_key(principal), zone)
    send_directory_change(config, plan.command, plan.role, "choose the time zone")
    click.echo(f"The time zone is {plan.command.zone}.")
