"""Detect servers that do not respond at their configured addresses, because they are down or the address is wrong."""

from collections.abc import Callable, Mapping, Sequence
from typing import Final

from nodes.config.cluster import ServerConfig
from nodes.process.logs import logger

LOOK_US: Final = 1_000_000
SILENT_US: Final = 2_000_000
"""An address counts as unreachable after this time, which is enough to restart a server."""


class UnreachableServers:
    """Track the unresponsive `addresses` by server name, and log every change."""

    def __init__(self, servers: Sequence[ServerConfig]) -> None:
        self._servers = servers
        self._silent_since_us: dict[str, int] = {}
        self._next_check_us = 0
        self.addresses: Mapping[str, Sequence[str]] = {}

    def check(
        self, accepts_requests: Callable[[str], bool], sends_heartbeats: Callable[[str], bool], now_us: int
    ) -> None:
        """Check, at most every LOOK_US, whether each server accepts requests and sends heartbeats."""
        if now_us < self._next_check_us:
            return
        self._next_check_us = now_us + LOOK_US
        unreached = {}
        for server in self._servers:
            endpoint_states = {
                server.requests: accepts_requests(server.name),
                server.heartbeats: sends_heartbeats(server.name),
            }
            silent_endpoints = [
                endpoint
                for endpoint, responds in endpoint_states.items()
                if self._is_silent(endpoint, responds, now_us)
            ]
            if silent_endpoints:
                unreached[server.name] = silent_endpoints
            if silent_endpoints != self.addresses.get(server.name, []):
                self._log_change(server.name, silent_endpoints)
        self.addresses = unreached

    def _is_silent(self, endpoint: str, responds: bool, now_us: int) -> bool:
        if responds:
            self._silent_since_us.pop(endpoint, None)
            return False
        return now_us - self._silent_since_us.setdefault(endpoint, now_us) >= SILENT_US

    def _log_change(self, server: str, silent_endpoints: Sequence[str]) -> None:
        if silent_endpoints:
            logger().warning("a server does not answer", server=server, endpoints=silent_endpoints)
        else:
            logger().info("a server answers again", server=server)
