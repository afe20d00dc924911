"""List the principals of a room allocation cluster and create their keys."""

from collections.abc import Iterable

from nodes.config.cluster import ClusterConfig
from nodes.keys.key_management import LOCAL, create_missing_keys, node_principals
from nodes.rooms.principals import Principal, faculty, program, web


def cluster_principals(config: ClusterConfig) -> tuple[Principal, ...]:
    """Return all principals of a cluster: its processes, each faculty's programs, and the local CLI users."""
    programs = (program(entry.id) for entry in config.faculties)
    return (*process_principals(config), *web_principals(config), *programs, *LOCAL)


def web_principals(config: ClusterConfig) -> tuple[Principal, ...]:
    """Return the principals of the web interfaces, one for each server's machine."""
    return tuple(web(server.name) for server in config.servers)


def ensure_keys(config: ClusterConfig, extra: Iterable[Principal] = ()) -> None:
    """Create and allow any missing keys of the cluster's principals and of `extra`.

    Raises KeysError or OSError.
    """
    create_missing_keys(config.keys, (*cluster_principals(config), *extra))


def process_principals(config: ClusterConfig) -> tuple[Principal, ...]:
    """Return the principals of the cluster's servers, witness and faculties."""
    return (*node_principals(config), *(faculty(entry.id) for entry in config.faculties))
