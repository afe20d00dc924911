"""A single-host test environment that routes the connections between nodes through TCP relays."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any, Final, TypeAlias

from nodes.config.cluster import ClusterConfig
from nodes.config.file import render
from ops.cluster.supervisor import PLAIN, LaunchOptions
from ops.lab.drills.environments import ENDPOINTS, DirectLinkEnvironment, DrillEnvironment, Link, host_of, on_this_host
from ops.lab.drills.tcp_relay import Direction, TcpRelay

LinkTap: TypeAlias = Callable[[Link, Direction, bytes], bytes]
"""Rewrites the bytes sent on a (client, server) link; see `ops.lab.drills.tcp_relay.Tap`."""

_CLIENT_ENDPOINTS: Final = ("requests", "heartbeats")


def _pass_through(_link: Link, _direction: Direction, data: bytes) -> bytes:
    return data


class TcpRelayEnvironment(DirectLinkEnvironment):
    """A test environment with a relay on each link of this host. `tap` may modify the relayed bytes."""

    def __init__(self, directory: Path, config: ClusterConfig, stack: ExitStack, tap: LinkTap = _pass_through) -> None:
        self._direct_config = config
        self._tap = tap
        self._relays: dict[Link, list[TcpRelay]] = {}
        self._stack = stack
        self._host_configs: Mapping[str, ClusterConfig] = {
            **{server.name: self._for_server(server.name) for server in config.servers},
            "c": self._relayed("c", {server.name: _CLIENT_ENDPOINTS for server in config.servers}),
        }
        super().__init__(self._host_configs["c"])
        self._paths = {}
        for host, host_config in self._host_configs.items():
            self._paths[host] = directory / f"seen-from-{host}.toml"
            self._paths[host].write_text(render(host_config, directory), encoding="utf-8")

    def _for_server(self, name: str) -> ClusterConfig:
        peer_endpoints = {server.name: ENDPOINTS for server in self._direct_config.servers if server.name != name}
        config = self._relayed(name, peer_endpoints)
        endpoint = self._relay((name, "w"), config.witness.endpoint)
        return replace(config, witness=replace(config.witness, endpoint=endpoint))

    def _relayed(self, host: str, targets: Mapping[str, Collection[str]]) -> ClusterConfig:
        """Return the configuration for `host`, with relays in front of `targets` (endpoint keys by server name)."""
        servers = []
        for server in self._direct_config.servers:
            relayed: dict[str, Any] = {
                key: self._relay((host, server.name), getattr(server, key)) for key in targets.get(server.name, ())
            }
            servers.append(replace(server, **relayed))
        return replace(self._direct_config, servers=tuple(servers))

    def _relay(self, link: Link, endpoint: str) -> str:
        relay = TcpRelay(int(endpoint.rpartition(":")[2]), partial(self._tap, link))
        self._stack.callback(relay.close)
        self._relays.setdefault(link, []).append(relay)
        return f"tcp://127.0.0.1:{relay.port}"

    def surroundings(self, process: str) -> LaunchOptions:
        if process == "witness":
            return PLAIN
        return LaunchOptions(config_file=self._paths[host_of(process)])

    def seen_from(self, host: str) -> ClusterConfig:
        return self._host_configs[host]

    def cut(self, links: Collection[Link]) -> None:
        for (client, server), relays in self._relays.items():
            directions = [Direction.UP] * ((client, server) in links) + [Direction.DOWN] * ((server, client) in links)
            for relay in relays:
                relay.hold(*directions)


@contextmanager
def loopback_lab(
    directory: Path, profile: str, faculties: int, *, one_round_trip: bool = False
) -> Iterator[DrillEnvironment]:
    """Set up a cluster with relays on this host, and close the relays on exit."""
    with on_this_host(directory, profile, faculties, one_round_trip=one_round_trip) as config, ExitStack() as stack:
        yield TcpRelayEnvironment(directory, config, stack)
