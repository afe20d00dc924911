"""A single-host test environment that routes the connections between nodes through TCP relays."""

from collections.abc import Callable, Collection, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any, Final, TypeAlias

from nodes.config.cluster import ClusterConfig
from nodes.config.file import render_toml
from ops.cluster.supervisor import PLAIN, LaunchOptions
from ops.lab.drills.environments import (
    ENDPOINTS,
    DirectLinkEnvironment,
    DrillEnvironment,
    Link,
    configure_local_cluster,
    host_of_process,
)
from ops.lab.drills.tcp_relay import Direction, TcpRelay

LinkTap: TypeAlias = Callable[[Link, Direction, bytes], bytes]
"""Rewrites the bytes sent on a (client, server) link; see `ops.lab.drills.tcp_relay.Tap`."""

_CLIENT_ENDPOINTS: Final = ("requests", "heartbeats")


def _pass_through(_link: Link, _direction: Direction, data: bytes) -> bytes:
    return data


class TcpRelayEnvironment(DirectLinkEnvironment):
    """A test environment with a relay on each link of this host. `tap` may modify the relayed bytes."""

    def __init__(self, directory: Path, config: ClusterConfig, stack: ExitStack, tap: LinkTap = _pass_through) -> None:
        self._config_without_relays = config
        self._transform_chunk = tap
        self._relays: dict[Link, list[TcpRelay]] = {}
        self._exit_stack = stack
        self._host_configs: Mapping[str, ClusterConfig] = {
            **{server.name: self._config_for_server(server.name) for server in config.servers},
            "c": self._config_with_relays("c", {server.name: _CLIENT_ENDPOINTS for server in config.servers}),
        }
        super().__init__(self._host_configs["c"])
        self._config_paths = {}
        for host, host_config in self._host_configs.items():
            self._config_paths[host] = directory / f"seen-from-{host}.toml"
            self._config_paths[host].write_text(render_toml(host_config, directory), encoding="utf-8")

    def _config_for_server(self, name: str) -> ClusterConfig:
        peer_endpoints = {
            server.name: ENDPOINTS for server in self._config_without_relays.servers if server.name != name
        }
        config = self._config_with_relays(name, peer_endpoints)
        endpoint = self._start_relay((name, "w"), config.witness.endpoint)
        return replace(config, witness=replace(config.witness, endpoint=endpoint))

    def _config_with_relays(self, host: str, targets: Mapping[str, Collection[str]]) -> ClusterConfig:
        """Return the configuration for `host`, with relays in front of `targets` (endpoint keys by server name)."""
        servers = []
        for server in self._config_without_relays.servers:
            relayed: dict[str, Any] = {
                key: self._start_relay((host, server.name), getattr(server, key))
                for key in targets.get(server.name, ())
            }
            servers.append(replace(server, **relayed))
        return replace(self._config_without_relays, servers=tuple(servers))

    def _start_relay(self, link: Link, endpoint: str) -> str:
        relay = TcpRelay(int(endpoint.rpartition(":")[2]), partial(self._transform_chunk, link))
        self._exit_stack.callback(relay.close)
        self._relays.setdefault(link, []).append(relay)
        return f"tcp://127.0.0.1:{relay.port}"

    def launch_options(self, process: str) -> LaunchOptions:
        if process == "witness":
            return PLAIN
        return LaunchOptions(config_file=self._config_paths[host_of_process(process)])

    def config_for_host(self, host: str) -> ClusterConfig:
        return self._host_configs[host]

    def block_links(self, links: Collection[Link]) -> None:
        for (client, server), relays in self._relays.items():
            directions = [Direction.UP] * ((client, server) in links) + [Direction.DOWN] * ((server, client) in links)
            for relay in relays:
                relay.stall_traffic(*directions)


@contextmanager
def tcp_relay_environment(
    directory: Path, profile: str, faculties: int, *, one_round_trip: bool = False
) -> Iterator[DrillEnvironment]:
    """Set up a cluster with relays on this host, and close the relays on exit."""
    with (
        configure_local_cluster(directory, profile, faculties, one_round_trip=one_round_trip) as config,
        ExitStack() as stack,
    ):
        yield TcpRelayEnvironment(directory, config, stack)
