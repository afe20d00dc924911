"""Test networks ("labs") of three hosts, each of which is a network namespace that uses the default ports.

- bridge: a Linux bridge connects the hosts, and nftables rules cut links.
- packets: a user-space switch connects the hosts, and can drop, delay and duplicate packets.
"""

import json
import os
import subprocess
import sys
from collections.abc import Collection, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager
from dataclasses import asdict, replace
from pathlib import Path
from typing import Any, Final

from nodes.config.cluster import BOTH, NONE, NONE_EXPOSED, ClusterConfig
from ops.cluster.supervisor import LaunchOptions
from ops.config.directory import prepare_cluster
from ops.lab.check_results import UnsupportedHost
from ops.lab.drills.environments import ENDPOINTS, DrillEnvironment, Link, host_of_process
from tests.links import network
from tests.links.network import HOSTS, SWITCH, control_address, data_address, inside, namespace
from tests.links.packets import Impairment

WITNESS_ADDRESS: Final = "10.77.0.4"


class _Namespaces:
    """Base class of the labs in which each host is a network namespace and uses the default ports."""

    def __init__(self, directory: Path, profile: str, faculties: int) -> None:
        config = prepare_cluster(directory, faculties=faculties, pattern=BOTH, overrides={"timing.profile": profile})
        servers = []
        for server in config.servers:
            data: dict[str, Any] = {
                key: _with_address(getattr(server, key), data_address(server.name)) for key in ENDPOINTS
            }
            servers.append(replace(server, **data, http=_with_address(server.http, control_address(server.name))))
        witness, control = config.witness, control_address("c")
        self.config = replace(
            config,
            security=NONE_EXPOSED if config.security == NONE else config.security,
            servers=tuple(servers),
            witness=replace(
                witness,
                endpoint=_with_address(witness.endpoint, WITNESS_ADDRESS),
                http=_with_address(witness.http, control),
            ),
            faculties=tuple(
                replace(
                    faculty,
                    endpoint=_with_address(faculty.endpoint, data_address("c")),
                    http=_with_address(faculty.http, control),
                )
                for faculty in config.faculties
            ),
        )

    def launch_options(self, process: str) -> LaunchOptions:
        """Return launch options that run the process in its host's namespace."""
        return LaunchOptions(prefix=("ip", "netns", "exec", namespace(host_of_process(process))))

    def enter_host(self, host: str) -> AbstractContextManager[None]:
        """Return a context manager that enters the host's namespace."""
        return inside(host)

    def config_for_host(self, host: str) -> ClusterConfig:
        """Return the cluster's configuration, whose addresses are the same on every host."""
        return self.config


class BridgeLab(_Namespaces):
    """Three network namespaces connected by a Linux bridge."""

    def block_links(self, links: Collection[Link]) -> None:
        """Block exactly these links, atomically in one nftables transaction."""
        rules = [f"ip saddr {_address(source)} ip daddr {_address(target)} drop" for source, target in links]
        lines = ["table bridge faults", "delete table bridge faults"]
        if rules:
            chain = ["type filter hook forward priority 0", *rules]
            lines.append("table bridge faults {\nchain links {\n" + "\n".join(chain) + "\n}\n}")
        _nft("-f", "-", script="\n".join(lines) + "\n")


class PacketLab(_Namespaces):
    """Three network namespaces connected by a user-space switch."""

    def __init__(self, directory: Path, profile: str, faculties: int, switch: subprocess.Popen[str]) -> None:
        super().__init__(directory, profile, faculties)
        self._switch = switch

    def block_links(self, links: Collection[Link]) -> None:
        """Block exactly these links."""
        raise UnsupportedHost("links are cut on a bridge")

    def impair(self, impairment: Impairment) -> None:
        """Apply the impairment to all later packets on every link."""
        assert self._switch.stdin is not None
        self._switch.stdin.write(json.dumps(asdict(impairment)) + "\n")
        self._switch.stdin.flush()
        _wait_for_reply(self._switch)


@contextmanager
def bridge_lab(directory: Path, profile: str, faculties: int) -> Iterator[DrillEnvironment]:
    """Create temporary hosts on a bridge. Raises UnsupportedHost."""
    _nft("list", "ruleset")
    with network.hosts(_wire_bridge):
        yield BridgeLab(directory, profile, faculties)


@contextmanager
def packet_lab(directory: Path, profile: str, faculties: int) -> Iterator[DrillEnvironment]:
    """Create temporary hosts on a user-space switch. Raises UnsupportedHost."""
    if not os.access("/dev/net/tun", os.R_OK | os.W_OK):
        raise UnsupportedHost("/dev/net/tun is missing or not accessible")
    with ExitStack() as stack:
        switches: list[subprocess.Popen[str]] = []

        def wire() -> None:
            switch = subprocess.Popen(
                [
                    sys.executable,
                    "-m",
                    "tests.links.packets",
                    *(f"{namespace(h)}={','.join(_data_addresses(h))}" for h in HOSTS),
                ],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                text=True,
            )
            switches.append(stack.enter_context(switch))
            _wait_for_reply(switch)
            for host in HOSTS:
                _assign_data_addresses(host)

        with network.hosts(wire):
            yield PacketLab(directory, profile, faculties, switches[0])


def _wire_bridge() -> None:
    network.ip("link add data type bridge", "link set data up", host=SWITCH)
    for host in HOSTS:
        network.join_bridge(host, "data")
        _assign_data_addresses(host)


def _data_addresses(host: str) -> list[str]:
    return [data_address(host), *([WITNESS_ADDRESS] if host == "c" else [])]


def _assign_data_addresses(host: str) -> None:
    network.ip(*(f"addr add {address}/24 dev data" for address in _data_addresses(host)), "link set data up", host=host)


def _wait_for_reply(switch: subprocess.Popen[str]) -> None:
    assert switch.stdout is not None
    if not switch.stdout.readline():
        raise UnsupportedHost(f"the switch in user space ended with exit code {switch.wait()}")


def _address(host: str) -> str:
    return WITNESS_ADDRESS if host == "w" else data_address(host)


def _with_address(endpoint: str, address: str) -> str:
    return endpoint.replace("127.0.0.1", address)


def _nft(*arguments: str, script: str = "") -> str:
    return network.run(["nft", *arguments], script)
