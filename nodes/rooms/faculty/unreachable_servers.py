"""Detect servers that do not respond at their configured addresses, because they are down or the address is wrong."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Final

from nodes.config.cluster import ServerConfig
from nodes.process.logs import logger

LOOK_US: Final = 1_000_000
SILENT_US: Final = 2_000_000
"""An address counts as unreachable after this time, which is enough to restart a server."""


class UnreachableServers:
    """Track unresponsive addresses in `unreached`, by server name, and log every change."""

    def __init__(self, servers: Sequence[ServerConfig]) -> None:
        self._servers = servers
        self._silent_since_us: dict[str, int] = {}
        self._next_us = 0
        self.unreached: Mapping[str, Sequence[str]] = {}

    def look(self, takes: Callable[[str], bool], is_heard: Callable[[str], bool], now_us: int) -> None:
        """Check, at most every LOOK_US, whether each server accepts requests and sends heartbeats."""
        if now_us < self._next_us:
            return
        self._next_us = now_us + LOOK_US
        unreached = {}
        for server in self._servers:
            answers = {server.requests: takes(server.name), server.heartbeats: is_heard(server.name)}
            silent = [endpoint for endpoint, does in answers.items() if self._is_silent(endpoint, does, now_us)]
            if silent:
                unreached[server.name] = silent
            if silent != self.unreached.get(server.name, []):
                self._log_change(server.name, silent)
        self.unreached = unreached

    def _is_silent(self, endpoint: str, does_answer: bool, now_us: int) -> bool:
        if does_answer:
            self._silent_since_us.pop(endpoint, None)
            return False
        return now_us - self._silent_since_us.setdefault(endpoint, now_us) >= SILENT_US

    def _log_change(self, server: str, silent: Sequence[str]) -> None:
        if silent:
            logger().warning("a server does not answer", server=server, endpoints=silent)
        else:
            logger().info("a server answers again", server=server)
