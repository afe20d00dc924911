"""A cluster whose links all pass through a relay that records traffic and can tamper with it."""

import threading
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any, Final, NamedTuple, TypeAlias

from nodes.config.cluster import BOTH, ClusterConfig
from nodes.rooms import principals
from nodes.rooms.key_provisioning import ensure_keys
from nodes.rooms.principals import Principal
from nodes.rooms.wire.messages import ProgramRequest, Res
from nodes.transport import sockets
from ops.cluster.launcher import running_cluster
from ops.cluster.status_polling import fetch_cluster_status
from ops.config.directory import prepare_cluster
from ops.lab.drills.environments import Link
from ops.lab.drills.tcp_relay import Direction, TcpRelay
from ops.lab.drills.tcp_relay_environment import TcpRelayEnvironment
from ops.lab.scratch_directory import find_free_base_port
from tests.process.running_cluster import wait_for
from tests.security.steady_load import final_result

RECORDED_BYTES_MAX: Final = 64 << 20
FACULTY: Final = principals.faculty(501)
"""A principal that gets keys in addition to the cluster's default ones."""

Change: TypeAlias = Callable[[bytes], bytes]


class Tampering(NamedTuple):
    """A one-time change to the next chunk of at least `bytes_min` bytes on a link, in one direction."""

    link: Link
    direction: Direction
    bytes_min: int
    change: Change


class Wiretap:
    """Records all traffic, and applies a requested tampering once."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._traffic: dict[tuple[Link, Direction], bytearray] = defaultdict(bytearray)
        self._bytes_left = RECORDED_BYTES_MAX
        self._tampering: Tampering | None = None
        self.changed = threading.Event()

    def __call__(self, link: Link, direction: Direction, data: bytes) -> bytes:
        """Record a chunk of traffic and apply any pending tampering. Implements the relay's `LinkTap` interface."""
        with self._lock:
            self._traffic[link, direction] += data[: self._bytes_left]
            self._bytes_left -= min(len(data), self._bytes_left)
            tampering = self._tampering
            if (
                tampering is None
                or (tampering.link, tampering.direction) != (link, direction)
                or len(data) < tampering.bytes_min
            ):
                return data
            self._tampering = None
        self.changed.set()
        return tampering.change(data)

    def change_next(self, tampering: Tampering) -> None:
        """Schedule a tampering. The `changed` event is set when it has been applied."""
        self.changed.clear()
        with self._lock:
            self._tampering = tampering

    def traffic(self) -> Mapping[tuple[Link, Direction], bytes]:
        """Return the traffic so far, by link and direction."""
        with self._lock:
            return {key: bytes(data) for key, data in self._traffic.items()}


def flip_bit(data: bytes) -> bytes:
    """Flip one bit in the middle of the data."""
    tampered = bytearray(data)
    tampered[len(data) // 2] ^= 0x10
    return bytes(tampered)


def duplicate(data: bytes) -> bytes:
    return data * 2


class TappedCluster(NamedTuple):
    """A cluster with a wiretap. `config` has the real endpoints, and `relayed_config` has those of the relays."""

    tap: Wiretap
    config: ClusterConfig
    relayed_config: ClusterConfig
    ready: dict[str, Any]

    def active(self) -> str:
        """Wait until exactly one server is active, and return its name."""
        return wait_for(self._active, "one active server")

    def _active(self) -> str | None:
        active = [server["name"] for server in fetch_cluster_status(self.config)["servers"] if server["active"]]
        return active[0] if len(active) == 1 else None

    def passive(self) -> str:
        """Return the name of the passive server."""
        return next(server.name for server in self.config.servers if server.name != self.active())

    def head(self) -> int:
        """Return the last seq in the active server's log."""
        active = self.active()
        seq: int = next(
            server["seq"] for server in fetch_cluster_status(self.config)["servers"] if server["name"] == active
        )
        return seq

    def ask(self, faculty_id: int, request: ProgramRequest) -> Res:
        """Send a program's request to its faculty through the wiretap, and return the final result."""
        faculty = self.config.faculty(faculty_id)
        with ExitStack() as stack:
            relay = TcpRelay(
                _port(faculty.endpoint), lambda direction, data: self.tap(("program", "faculty"), direction, data)
            )
            stack.callback(relay.close)
            context = stack.enter_context(sockets.context())
            return final_result(self.config, faculty_id, request, f"tcp://127.0.0.1:{relay.port}", context)


def _port(endpoint: str) -> int:
    return int(endpoint.rpartition(":")[2])


@contextmanager
def tapped_cluster(directory: Path, security: str, extra_principal: Principal = FACULTY) -> Iterator[TappedCluster]:
    """Start a wiretapped cluster with one faculty per messaging pattern, and wait until it is in sync."""
    overrides = {"timing.profile": "slow", "security": security}
    config = prepare_cluster(directory, base_port=find_free_base_port(), faculties=2, pattern=BOTH, overrides=overrides)
    ensure_keys(config, [extra_principal])
    tap = Wiretap()
    with ExitStack() as stack:
        lab = TcpRelayEnvironment(directory, config, stack, tap)
        cluster = stack.enter_context(running_cluster(directory, lab.config, lab.launch_options))
        yield TappedCluster(tap, config, lab.config, cluster.ready)
