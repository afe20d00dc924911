"""`aulario metrics`: run the metrics gateway."""

from pathlib import Path

import click

from nodes.config.cluster import ClusterConfig
from nodes.process.parent_death import die_with_parent
from ops.cluster.listen_address import IpAddress, format_host_and_port, is_exposed, open_listeners
from ops.commands.cluster.listen_option import listen_option
from ops.commands.cluster.prometheus import prometheus_port, prometheus_url
from ops.commands.terminal.options import directory_option, parent_option
from ops.config.directory import config_in_force
lazy from ops.web.metrics_gateway import MetricsGateway, serve


def exposed_metrics_warning(config: ClusterConfig, address: IpAddress | None) -> str:
    """Return the warning for a gateway that other machines may reach."""
    return (
        f"warning: metrics are served on {format_host_and_port(address, prometheus_port(config))} without "
        "encryption or "
        "a password; keep that port on a private network"
    )


@click.command()
@directory_option
@listen_option("--listen", "Also listen on this IP address; 0.0.0.0 means all (default: only 127.0.0.1).")
@click.option("--chat", is_flag=True, help="Also serve the metrics of the cluster's messenger.")
@parent_option
def metrics(directory: Path, listen: IpAddress | None, chat: bool, parent: int | None) -> None:
    """Serve the metrics of all of a cluster's processes on one port, for a Prometheus that runs elsewhere.

    Point Prometheus's HTTP service discovery at /targets. The port is the one that `aulario prometheus` would use:
    9690, or the last port of the range if the cluster has a base port.

    \b
    Example:
      aulario metrics --dir cluster --listen 10.0.0.11
    """
    directory = directory.absolute()
    if parent is not None:
        die_with_parent(parent)
    config = config_in_force(directory)
    gateway = MetricsGateway(directory, chat=chat)
    with open_listeners("the metrics gateway", listen, prometheus_port(config)) as listeners:
        if is_exposed(listen):
            click.echo(exposed_metrics_warning(config, listen), err=True)
        click.echo(f"targets: {prometheus_url(config)}/targets")
        serve(gateway, listeners)
