"""Explain a request that was sent but not answered."""

from ops.cluster.outage_advice import describe_outage
from ops.commands.terminal.wrapping import echo
from ops.config.cluster_options import ClusterOptions


def print_outage(cluster: ClusterOptions) -> None:
    """Print why the cluster is down, if it is. Use stderr, so that stdout still ends with the command to retry."""
    for cause in describe_outage(cluster):
        echo(cause, err=True)
