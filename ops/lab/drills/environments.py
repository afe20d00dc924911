"""Test environments (labs) that host a cluster and may be able to block its network links.

    host a   server a          host b   server b          host c   witness, faculties, clients

Links connect four network nodes (points): the hosts `a`, `b` and `c`, and the witness `w`, which has its own address
on host c. A link is a directed (source, target) pair.
"""

import contextlib
import socket
from collections.abc import Callable, Collection, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from pathlib import Path
from typing import Final, Protocol, TypeAlias

from nodes.config.cluster import BASE_PORTS, BOTH, HOST, ClusterConfig
from ops.cluster.supervisor import PLAIN, LaunchOptions
from ops.config.directory import prepare_cluster
from ops.lab.check_results import UnsupportedHost
from ops.lab.scratch_directory import find_free_base_port

Link: TypeAlias = tuple[str, str]

POINTS: Final = ("a", "b", "w", "c")
ENDPOINTS: Final = ("requests", "heartbeats", "batches", "beacons", "repair")
"""The configuration keys of a server's endpoints."""


class DrillEnvironment(Protocol):
    """A test environment for one cluster.

    `config` is the configuration as seen from host c. HTTP endpoints stay reachable whichever links are blocked.
    """

    config: ClusterConfig

    def launch_options(self, process: str) -> LaunchOptions:
        """Return the launch options for the named process."""
        ...

    def enter_host(self, host: str) -> AbstractContextManager[None]:
        """Return a context manager inside which new sockets and threads belong to the given simulated host."""
        ...

    def config_for_host(self, host: str) -> ClusterConfig:
        """Return the cluster's configuration with the endpoints that the given simulated host must connect to."""
        ...

    def block_links(self, links: Collection[Link]) -> None:
        """Block exactly these (source, target) network links and unblock all others."""
        ...


OpenLab: TypeAlias = Callable[[Path, str, int], AbstractContextManager[DrillEnvironment]]
"""Opens a test environment, given a directory, a timing profile and the number of faculties."""


def host_of_process(process: str) -> str:
    """Return the host on which the named process runs."""
    return process.removeprefix("server-") if process.startswith("server-") else "c"


class DirectLinkEnvironment:
    """A test environment whose processes connect directly on this host, so links cannot be blocked."""

    def __init__(self, config: ClusterConfig) -> None:
        self.config = config

    def launch_options(self, process: str) -> LaunchOptions:
        return PLAIN

    def enter_host(self, host: str) -> AbstractContextManager[None]:
        return nullcontext()

    def config_for_host(self, host: str) -> ClusterConfig:
        return self.config

    def block_links(self, links: Collection[Link]) -> None:
        raise UnsupportedHost("cannot block links: the processes are connected directly, without relays")


@contextmanager
def direct_link_environment(
    directory: Path, profile: str, faculties: int, *, engine: bool = False, one_round_trip: bool = False
) -> Iterator[DrillEnvironment]:
    """Set up a cluster whose processes connect directly on this host."""
    with configure_local_cluster(directory, profile, faculties, engine=engine, one_round_trip=one_round_trip) as config:
        yield DirectLinkEnvironment(config)


@contextmanager
def configure_local_cluster(
    directory: Path, profile: str, faculties: int, *, engine: bool = False, one_round_trip: bool = False
) -> Iterator[ClusterConfig]:
    """Configure a new cluster on free ports of this host. Concurrent callers get different ports."""
    with _reserve_base_port() as base_port:
        yield prepare_cluster(
            directory,
            base_port=base_port,
            faculties=faculties,
            pattern=BOTH,
            engine=engine,
            one_round_trip=one_round_trip,
            overrides={"timing.profile": profile},
        )


@contextmanager
def _reserve_base_port() -> Iterator[int]:
    """Reserve a free port range by listening on its last port, which no cluster uses.

    This makes the range appear taken immediately to other processes that are searching for one.
    """
    listener = None
    while listener is None:
        base_port = find_free_base_port()
        with contextlib.suppress(OSError):  # another process took the range first
            listener = socket.create_server((HOST, base_port + BASE_PORTS - 1))
    with listener:
        yield base_port
