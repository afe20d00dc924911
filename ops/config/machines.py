"""The machines of a cluster. A machine is one host of the ZeroMQ endpoints in the configuration."""

from collections.abc import Mapping
from dataclasses import replace
from ipaddress import ip_address
from pathlib import Path
from typing import Final, NamedTuple
from urllib.parse import urlsplit
lazy import socket

from nodes.config.cluster import (
    SERVERS_MIN,
    ClusterConfig,
    ConfigError,
    FacultyConfig,
    ServerConfig,
    default_min_copies,
    default_server,
    http_address,
)
from nodes.config.web_interfaces import web_interface

WITNESS: Final = "witness"
RESERVE: Final = "reserve"
"""The name of the server that is added beside the witness. Its machine keeps the name WITNESS."""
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
    def has_web_interface(self) -> bool:
        return any(server.has_web_interface for server in self.servers)

    @property
    def regular_servers(self) -> tuple[ServerConfig, ...]:
        """Its servers other than the reserve."""
        return tuple(server for server in self.servers if not server.reserve)

    @property
    def process_names(self) -> list[str]:
        names = [f"server-{server.name}" for server in self.servers]
        if self.has_witness:
            names.append(WITNESS)
        return names + [f"faculty-{faculty.id}" for faculty in self.faculties]

    @property
    def description(self) -> str:
        """Its processes in words, such as "the witness and the faculties"."""
        parts = ["the reserve" if server.reserve else f"server {server.name}" for server in self.servers]
        if self.has_witness:
            parts.append("the witness")
        if self.faculties:
            parts.append("the faculties")
        return " and ".join(filter(None, [", ".join(parts[:-1]), *parts[-1:]]))


def list_machines(config: ClusterConfig) -> list[ClusterMachine]:
    """Return a cluster's machines, those with servers first."""
    witness_host = _endpoint_host(config.witness.endpoint) if config.engine is None else None
    names_by_host: dict[str, str] = {}
    for server in config.servers:
        host = _endpoint_host(server.requests)
        names_by_host.setdefault(host, WITNESS if (server.name, host) == (RESERVE, witness_host) else server.name)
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


def config_with_hosts(config: ClusterConfig, hosts: Mapping[str, str], *, adds_reserve: bool = True) -> ClusterConfig:
    """Return the configuration with its processes moved to `hosts`, which are keyed by server name or WITNESS.

    The faculties run beside the witness. Without a host for the witness, both run beside the last server, because the
    first one starts as primary. A server beside the witness is the reserve if two others run elsewhere. A pair whose
    witness has its own machine gains a reserve there, with its data beside the witness's.

    Raise ConfigError if the hosts do not match the servers.
    """
    server_hosts = [host for name, host in hosts.items() if name != WITNESS]
    placed_servers = [server for server in config.servers if server.name in hosts or not server.reserve]
    server_names = [server.name for server in placed_servers]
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
    allows_reserve = config.engine is None and len(placed_servers) > SERVERS_MIN
    servers = []
    for server in placed_servers:
        host = hosts[server.name]
        servers.append(_server_on_host(config, server, host, is_reserve=allows_reserve and host == witness_host))
    if adds_reserve and len(servers) == SERVERS_MIN and witness_host not in server_hosts:
        servers.append(new_reserve(config, witness.data.parent, witness_host))

    regular_names = [server.name for server in servers if not server.reserve]
    keeps_roles = [server.reserve for server in servers] == [server.reserve for server in config.servers]
    return replace(
        config,
        servers=tuple(servers),
        witness=witness,
        faculties=faculties,
        preferred=config.preferred if config.preferred in regular_names else regular_names[0],
        min_copies=config.min_copies if keeps_roles else default_min_copies(len(servers)),
    )


def new_reserve(config: ClusterConfig, directory: Path, host: str) -> ServerConfig:
    """Return the reserve of a pair, with the default ports of a third server."""
    server = default_server(SERVERS_MIN, RESERVE, directory, config.base_port)
    return _server_on_host(config, server, host, is_reserve=True)


def _is_loopback(host: str) -> bool:
    try:
        return ip_address(host).is_loopback
    except ValueError:
        return "localhost" in host.split(".")  # `aulario join` checks what other names resolve to


def _server_on_host(config: ClusterConfig, server: ServerConfig, host: str, *, is_reserve: bool) -> ServerConfig:
    return replace(
        server,
        requests=_endpoint_with_host(server.requests, host),
        heartbeats=_endpoint_with_host(server.heartbeats, host),
        batches=_endpoint_with_host(server.batches, host),
        beacons=_endpoint_with_host(server.beacons, host),
        repair=_endpoint_with_host(server.repair, host),
        http=_endpoint_with_host(server.http, host),
        web_http=None if is_reserve else _endpoint_with_host(web_interface(config, server).http, host),
        reserve=is_reserve,
    )


def _endpoint_with_host(endpoint: str, host: str) -> str:
    parts = urlsplit(endpoint)
    return f"{parts.scheme}://{host}:{parts.port}"


def _endpoint_host(endpoint: str) -> str:
    return http_address(endpoint)[0]
