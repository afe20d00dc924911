"""Share one `LocalLog` among the steps of a command, so that it replays the log only once."""

import click

from ops.config.cluster_options import ClusterOptions
lazy from ops.log.local_log import LocalLog


def local_log(cluster: ClusterOptions) -> LocalLog:
    logs: dict[ClusterOptions, LocalLog] = click.get_current_context().meta.setdefault(__name__, {})
    return logs.setdefault(cluster, LocalLog(cluster.load_configuration, cluster.data_dir))
