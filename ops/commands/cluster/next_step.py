"""Name the next command for someone who starts a cluster's processes by hand."""

from nodes.config.cluster import ROOMS, ClusterConfig
from nodes.replication.status_client import fetch_status
from ops.config.command_lines import pasteable_command


def describe_next_step(config: ClusterConfig, cluster_flag: str, starting: str | None = None) -> str:
    """Return advice to start the first process that is not running or, if all are, to use the cluster.

    `starting` is the command of the caller's own process, such as `server a`, which does not respond yet.
    """
    urls = {"witness": config.witness.http} if config.engine is None else {}
    urls |= {f"server {server.name}": server.http for server in config.servers}
    prefix = "next" if starting is None else "next, in another terminal"
    for command, url in urls.items():
        if command != starting and (fetch_status(url) or {}).get("cluster_id") != config.cluster_id:
            return f"{prefix}: {pasteable_command(command, [], cluster_flag)}"
    if config.application == ROOMS and config.faculties:
        faculty_flag = f"--faculty {config.faculties[0].id}"
        return f"{prefix}: {pasteable_command('request', ['Algebra', 1, 0], faculty_flag, cluster_flag)}"
    return f"{prefix}: {pasteable_command('status', [], cluster_flag)}"
