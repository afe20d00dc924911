"""List the principals of a room allocation cluster and create their keys."""

from __future__ import annotations

from collections.abc import Iterable

from nodes.config.cluster import ClusterConfig
from nodes.keys.key_management import LOCAL, make_missing, nodes_of, not_let_in
from nodes.rooms.principals import Principal, faculty, program, web


def principals_of(config: ClusterConfig) -> tuple[Principal, ...]:
    """Return all principals of a cluster: its processes, each faculty's programs, and the local CLI users."""
    programs = (program(entry.id) for entry in config.faculties)
    return (*processes_of(config), *web_principals(config), *programs, *LOCAL)


def web_principals(config: ClusterConfig) -> tuple[Principal, ...]:
    """Return the principals of the web interfaces, one for each server's machine."""
    return tuple(web(server.name) for server in config.servers)


def ensure_keys(config: ClusterConfig, extra: Iterable[Principal] = ()) -> None:
    """Create and allow any missing keys of the cluster's principals and of `extra`.

    Raises KeysError or OSError.
    """
    make_missing(config.keys, (*principals_of(config), *extra))


def shut_out(config: ClusterConfig) -> tuple[Principal, ...]:
    """Return the cluster's processes that have no allowed key on this host."""
    return not_let_in(config.keys, processes_of(config))


def processes_of(config: ClusterConfig) -> tuple[Principal, ...]:
    """Return the principals of the cluster's servers, witness and faculties."""
    return (*nodes_of(config), *(faculty(entry.id) for entry in config.faculties))
