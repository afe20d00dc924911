"""Default ports and directories of a cluster that runs on one host."""

from collections.abc import Mapping
from pathlib import Path
from string import ascii_lowercase
from typing import NamedTuple

from nodes.config.cluster.model import (
    ASYNC,
    BOTH,
    DEFAULT_SECURITY,
    FACULTIES_MAX,
    PATTERNS,
    PROFILES,
    SERVERS_MIN,
    ClusterConfig,
    ConfigError,
    FacultyConfig,
    Programs,
    ServerConfig,
    TimingConfig,
    WitnessConfig,
)

HOST = "127.0.0.1"
PORT_MAX = 65_535
BASE_PORTS = 200
"""A cluster with a base port uses only ports from base to base + 199."""

_FACULTY_HTTP_OFFSETS = (*range(30, 100), *range(2, 10), *range(12, 20), 100)
"""Offsets of the faculties' HTTP ports from the base port.

They avoid the ports of the servers and the witness, and the faculties' own endpoints at base + 100 + id.
"""

FACULTIES_WITH_BASE_MAX = len(_FACULTY_HTTP_OFFSETS)


class FacultyName(NamedTuple):
    """A faculty's name, and its program names by id or code."""

    name: str
    programs: Programs


def _tcp_endpoint(port: int) -> str:
    return f"tcp://{HOST}:{port}"


def _http_endpoint(port: int) -> str:
    return f"http://{HOST}:{port}"


def default_server(index: int, name: str, directory: Path, base_port: int | None) -> ServerConfig:
    """Return the default configuration of the server at `index` (from 0) on this host.

    Its ports are the standard ones plus 10 per index, or are derived from `base_port`.
    """
    if base_port is None:
        requests, heartbeats, batches, beacons, repair, http_port = (
            port + 10 * index for port in (5555, 7000, 5556, 5557, 5558, 9600)
        )
    elif index < SERVERS_MIN:
        requests, heartbeats, batches, beacons, repair, http_port = (
            base_port + offset + index for offset in (0, 10, 20, 22, 24, 27)
        )
    else:  # six consecutive ports, counting down from the web port; they overlap those of the highest faculty ids
        first = base_port + BASE_PORTS - 2 - 6 * (index - 1)
        requests, heartbeats, batches, beacons, repair, http_port = range(first, first + 6)
    return ServerConfig(
        name=name,
        requests=_tcp_endpoint(requests),
        heartbeats=_tcp_endpoint(heartbeats),
        batches=_tcp_endpoint(batches),
        beacons=_tcp_endpoint(beacons),
        repair=_tcp_endpoint(repair),
        http=_http_endpoint(http_port),
        data=directory / f"server-{name}",
    )


def default_witness(directory: Path, base_port: int | None) -> WitnessConfig:
    """Return the default configuration of the witness on this host."""
    port, http_port = (5560, 9601) if base_port is None else (base_port + 26, base_port + 29)
    return WitnessConfig(_tcp_endpoint(port), _http_endpoint(http_port), directory / "witness")


def default_faculty(
    faculty_id: int,
    directory: Path,
    base_port: int | None = None,
    pattern: str | None = None,
    faculty_name: FacultyName | None = None,
    endpoints: tuple[str, str] | None = None,
    *,
    one_round_trip: bool = False,
) -> FacultyConfig:
    """Return the default configuration of a faculty on this host.

    `endpoints` overrides its (endpoint, HTTP endpoint). `one_round_trip` is set only if its pattern is `async`. Raises
    ConfigError if `endpoints` is omitted and the id has no default ports.
    """
    faculty_name = faculty_name or FacultyName(f"Facultad {faculty_id}", {})
    endpoint, http_address = endpoints or _default_endpoints(faculty_id, base_port)
    pattern = connection_pattern_of(faculty_id, pattern or BOTH)
    return FacultyConfig(
        id=faculty_id,
        name=faculty_name.name,
        pattern=pattern,
        endpoint=endpoint,
        http=http_address,
        data=directory / f"faculty-{faculty_id}",
        programs=faculty_name.programs,
        one_round_trip=one_round_trip and pattern == ASYNC,
    )


def connection_pattern_of(faculty_id: int, requested_pattern: str) -> str:
    """Return a faculty's connection pattern: `async`, or `lbb` (request-reply through a load-balancing broker).

    `requested_pattern` is the choice for the whole cluster. With BOTH, odd faculty ids get `async` and even ones `lbb`.
    """
    return PATTERNS[(faculty_id - 1) % 2] if requested_pattern == BOTH else requested_pattern


def _default_endpoints(faculty_id: int, base_port: int | None) -> tuple[str, str]:
    if base_port is None:
        if faculty_id > FACULTIES_MAX:
            raise ConfigError("faculties", f"ids over {FACULTIES_MAX} have no default ports")
        return _tcp_endpoint(6000 + faculty_id - 1), _http_endpoint(9700 + faculty_id - 1)
    if faculty_id > FACULTIES_WITH_BASE_MAX:
        raise ConfigError(
            "faculties",
            f"faculty {faculty_id} does not fit the {BASE_PORTS} ports from {base_port}: ids go up to "
            f"{FACULTIES_WITH_BASE_MAX}, because each faculty needs one port for its programs and one for HTTP",
        )
    return _tcp_endpoint(base_port + 100 + faculty_id), _http_endpoint(
        base_port + _FACULTY_HTTP_OFFSETS[faculty_id - 1]
    )


def single_host_config(
    directory: Path,
    *,
    cluster_id: str,
    faculties: int = 10,
    base_port: int | None = None,
    pattern: str | None = None,
    timing: TimingConfig | None = None,
    names: Mapping[int, FacultyName] | None = None,
    servers: int = SERVERS_MIN,
    one_round_trip: bool = False,
) -> ClusterConfig:
    """Return a configuration for a cluster on this machine: servers `a`, `b` …, the witness and faculties 1 … n.

    All data directories are under `directory`. Raises ConfigError if the ports do not fit.
    """
    if not 0 <= faculties <= FACULTIES_MAX:
        raise ConfigError("faculties", f"must be between 0 and {FACULTIES_MAX}, not {faculties}")
    if base_port is not None:
        check_base_port(base_port)
    names = names or {}
    return ClusterConfig(
        cluster_id=cluster_id,
        term="2025-2",
        security=DEFAULT_SECURITY,
        keys=directory / "keys",
        preferred="a",
        timing=timing or PROFILES["default"],
        servers=tuple(
            default_server(i, name, directory, base_port) for i, name in enumerate(ascii_lowercase[:servers])
        ),
        witness=default_witness(directory, base_port),
        faculties=tuple(
            default_faculty(i, directory, base_port, pattern, names.get(i), one_round_trip=one_round_trip)
            for i in range(1, faculties + 1)
        ),
        base_port=base_port,
    )


def check_base_port(base_port: int) -> None:
    """Raise ConfigError unless all ports from `base_port` to `base_port` + 199 are valid."""
    if not 1 <= base_port <= PORT_MAX + 1 - BASE_PORTS:
        raise ConfigError("base_port", f"must be between 1 and {PORT_MAX + 1 - BASE_PORTS}, not {base_port}")
