"""The machines of a cluster. A machine is one host of the ZeroMQ endpoints in the configuration."""

from collections.abc import Mapping
from dataclasses import replace
from ipaddress import ip_address
from pathlib import Path
from typing import Final, NamedTuple
from urllib.parse import urlsplit
lazy import socket

from nodes.config.cluster import ClusterConfig, ConfigError, FacultyConfig, ServerConfig, http_address
from nodes.config.web_interfaces import web_interface

WITNESS: Final = "witness"
MACHINE_FILE: Final = "machine"
"""The file in which `aulario join` records which machine a cluster directory belongs to."""


class ClusterMachine(NamedTuple):
    """A host and the processes that run on it. It is named after its first process, such as `a` or `witness`."""

    name: str
    host: str
    servers: tuple[ServerConfig, ...]
    has_witness: bool
    faculties: tuple[FacultyConfig, ...]

    @property
    def process_names(self) -> list[str]:
        names = [f"server-{server.name}" for server in self.servers]
        if self.has_witness:
            names.append(WITNESS)
        return names + [f"faculty-{faculty.id}" for faculty in self.faculties]

    @property
    def description(self) -> str:
        """Its processes in words, such as "the witness and the faculties"."""
        parts = [f"server {server.name}" for server in self.servers]
        if self.has_witness:
            parts.append("the witness")
        if self.faculties:
            parts.append("the faculties")
        return " and ".join(parts)


def list_machines(config: ClusterConfig) -> list[ClusterMachine]:
    """Return a cluster's machines, those with servers first."""
    witness_host = _endpoint_host(config.witness.endpoint) if config.engine is None else None
    names_by_host: dict[str, str] = {}
    for server in config.servers:
        names_by_host.setdefault(_endpoint_host(server.requests), server.name)
    if witness_host is not None:
        names_by_host.setdefault(witness_host, WITNESS)
    for faculty in config.faculties:
        names_by_host.setdefault(_endpoint_host(faculty.endpoint), f"faculty-{faculty.id}")

    machines = []
    for host, name in names_by_host.items():
        servers = tuple(server for server in config.servers if _endpoint_host(server.requests) == host)
        faculties = tuple(faculty for faculty in config.faculties if _endpoint_host(faculty.endpoint) == host)
        machines.append(ClusterMachine(name, host, servers, host == witness_host, faculties))
    return machines


def find_machine(config: ClusterConfig, name: str) -> ClusterMachine:
    """Return the machine with this name. Raise ConfigError if there is none."""
    machines = {machine.name: machine for machine in list_machines(config)}
    if name not in machines:
        raise ConfigError("", f"there is no machine {name!r} in this cluster (known: {', '.join(machines)})")
    return machines[name]


def machine_of_directory(directory: Path, config: ClusterConfig) -> ClusterMachine | None:
    """Return the machine that `directory` belongs to, or None if `aulario join` did not create it."""
    try:
        name = (directory / MACHINE_FILE).read_text(encoding="utf-8").strip()
    except FileNotFoundError:
        return None
    return find_machine(config, name)


def check_reachable_address(machine: ClusterMachine) -> None:
    """Raise ConfigError if this machine's name resolves to loopback, as Debian's installer arranges with 127.0.1.1."""
    try:
        address = socket.gethostbyname(machine.host)
    except OSError:
        return  # listening on the name fails too, and reports why
    if address != machine.host and ip_address(address).is_loopback:
        raise ConfigError(
            "", f"{machine.host} resolves to {address} here, which other machines cannot reach; correct /etc/hosts"
        )


def config_with_hosts(config: ClusterConfig, hosts: Mapping[str, str]) -> ClusterConfig:
    """Return the configuration with its processes moved to `hosts`, which are keyed by server name or WITNESS.

    The faculties run beside the witness. Without a host for the witness, both run beside the last server, because the
    first one starts as primary. Raise ConfigError if the hosts do not match the servers.
    """
    server_hosts = [host for name, host in hosts.items() if name != WITNESS]
    server_names = [server.name for server in config.servers]
    if hosts.keys() - {WITNESS} != set(server_names):
        raise ConfigError("--machine", f"give one address for each of the servers {', '.join(server_names)}")
    if len(set(server_hosts)) < len(server_hosts):
        raise ConfigError("--machine", "two servers have the same address; give each server its own machine")
    if config.engine is not None and WITNESS in hosts:
        raise ConfigError("--machine", "a cluster that keeps its log in NATS has no witness; omit its address")
    loopback_names = [name for name, host in hosts.items() if _is_loopback(host)]
    if 0 < len(loopback_names) < len(hosts):  # a trial on one computer has only loopback addresses
        name = loopback_names[0]
        raise ConfigError(
            "--machine", f"the other machines cannot reach {name} at {hosts[name]}; give its address on the network"
        )

    witness_host = hosts.get(WITNESS, hosts[server_names[-1]])
    witness = replace(
        config.witness,
        endpoint=_endpoint_with_host(config.witness.endpoint, witness_host),
        http=_endpoint_with_host(config.witness.http, witness_host),
    )
    faculties = tuple(
        replace(
            faculty,
            endpoint=_endpoint_with_host(faculty.endpoint, witness_host),
            http=_endpoint_with_host(faculty.http, witness_host),
        )
        for faculty in config.faculties
    )
    servers = tuple(_server_on_host(config, server, hosts[server.name]) for server in config.servers)
    return replace(config, servers=servers, witness=witness, faculties=faculties)


def _is_loopback(host: str) -> bool:
    try:
        return ip_address(host).is_loopback
    except ValueError:
        return "localhost" in host.split(".")  # `aulario join` checks what other names resolve to


def _server_on_host(config: ClusterConfig, server: ServerConfig, host: str) -> ServerConfig:
    return replace(
        server,
        requests=_endpoint_with_host(server.requests, host),
        heartbeats=_endpoint_with_host(server.heartbeats, host),
        batches=_endpoint_with_host(server.batches, host),
        beacons=_endpoint_with_host(server.beacons, host),
        repair=_endpoint_with_host(server.repair, host),
        http=_endpoint_with_host(server.http, host),
        web_http=_endpoint_with_host(web_interface(config, server).http, host),
    )


def _endpoint_with_host(endpoint: str, host: str) -> str:
    parts = urlsplit(endpoint)
    return f"{parts.scheme}://{host}:{parts.port}"


def _endpoint_host(endpoint: str) -> str:
    return http_address(endpoint)[0]
