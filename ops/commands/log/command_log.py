"""Internal: share one `LocalLog` among the steps of a command, so that it replays the log only once."""

from typing import TYPE_CHECKING

import click

from ops.config.cluster_options import ClusterOptions

if TYPE_CHECKING:
    from ops.log.local_log import LocalLog


def local_log(cluster: ClusterOptions) -> LocalLog:
    from ops.log.local_log import LocalLog  # slow to import, and most requests read no log

    logs: dict[ClusterOptions, LocalLog] = click.get_current_context().meta.setdefault(__name__, {})
    return logs.setdefault(cluster, LocalLog(cluster.load_configuration, cluster.data_dir))
