"""Determine which of a cluster's servers are on this machine."""

from contextlib import suppress
from urllib.parse import urlsplit
lazy import socket

from es.log.lmdb_log import LmdbLog
from es.replication.metadata_keys import REGISTER
from nodes.config.cluster import ServerConfig


def belongs_on_this_machine(server: ServerConfig) -> bool:
    """Return whether a server belongs on this machine: its data directory exists here, or its address is local."""
    return server.data.exists() or has_local_address(server)


def has_local_address(server: ServerConfig) -> bool:
    """Return whether a server's address belongs to this machine."""
    return is_local_host(_server_host(server))


def remote_host_of_unused_copy(server: ServerConfig) -> str | None:
    """Return the host on which a server really runs if its data directory here is an unused copy, otherwise None.

    The directory is such a copy if the server has never run in it and the server's address belongs to another machine.
    May raise `LogError` or `PermissionError`.
    """
    log = LmdbLog.open(server.data, readonly=True)
    try:
        never_ran = log.head().seq == 0 and log.record(REGISTER) is None
    finally:
        log.close()
    host = _server_host(server)
    return host if never_ran and not is_local_host(host) else None


def _server_host(server: ServerConfig) -> str:
    return urlsplit(server.requests).hostname or ""


def is_local_host(host: str) -> bool:
    """Return whether a process on this machine can listen on this address or host name."""
    try:
        addresses = socket.getaddrinfo(host, 0, type=socket.SOCK_STREAM)
    except OSError:
        return False
    for family, _, _, _, address in addresses:
        with suppress(OSError), socket.socket(family) as probe:
            probe.bind(address)
            return True
    return False
