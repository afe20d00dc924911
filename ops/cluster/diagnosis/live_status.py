"""Fetch the status that a command needs for a diagnosis."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path

from es.log.directory_lock import lock_holder_pid
from nodes.config.cluster import ClusterConfig
from ops.cluster.diagnosis.observations import observe_locally
from ops.cluster.status_polling import Plain, fetch_cluster_status, process_entries, process_label
from ops.cluster.status_web import fetch_web_statuses
from ops.config.cluster_options import ClusterOptions
from ops.config.directory import load_running_config, read_process_ids


def observe_cluster(cluster: ClusterOptions) -> Plain:
    """Return the status of every process, with this machine's own observations."""
    config = cluster.load_configuration()
    directory = cluster.directory.absolute() if cluster.config_file is None else None
    status = _fetch_status_with_web(config, directory)
    for process in process_entries(status):
        if not process["alive"] and "data" in process:
            # Other commands take the lock too, such as log verification.
            process["pid"] = _pid_if_running(lock_holder_pid(Path(process["data"])), process_label(process))
    return status | observe_locally(config, directory, cluster.cluster_flag)


def _fetch_status_with_web(config: ClusterConfig, directory: Path | None) -> Plain:
    web_pid = None
    if directory is not None and load_running_config(directory) is not None:
        web_pid = read_process_ids(directory).get("web")
    with ThreadPoolExecutor(1) as pool:  # so that a lost machine costs only one timeout
        web_interfaces = pool.submit(fetch_web_statuses, config, was_started=web_pid is not None)
        cluster_status = {**fetch_cluster_status(config), "web_interfaces": web_interfaces.result()}
    for interface in cluster_status["web_interfaces"]:
        if not interface["alive"] and config.server(interface["name"]).data.exists():
            interface["pid"] = _pid_if_running(web_pid, "web")  # it holds no lock that would identify it
    return cluster_status


def _pid_if_running(pid: int | None, name: str) -> int | None:
    """Return `pid` if its command line shows the process `name`, such as `server-a`, and this user can see it."""
    with suppress(OSError):
        arguments = Path(f"/proc/{pid}/cmdline").read_text(errors="replace").replace("\0", " ").split()
        return pid if name in arguments or {*name.split("-", 1)} <= {*arguments} else None
    return None
