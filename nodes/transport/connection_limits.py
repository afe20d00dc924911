"""Limit the number of connections per listener, and choose which ones to close when it is exceeded.

A connection is new until it sends a message or its handshake time has expired. New connections have a separate limit,
so they never displace an established peer; the oldest is closed when that limit is exceeded.

Every other connection has an owner: its key, or its host if security is disabled. Connections that never send a message
share one extra owner. When there are too many connections, the owner with the most loses its newest. A key that opens
thousands of connections therefore loses only its own.
"""

from collections import OrderedDict
from collections.abc import Collection, Mapping
from typing import Final, NamedTuple

from es.errors import EsError
from es.file_descriptors import RESERVED, reserve_descriptors
from nodes.process.logs import logger
from nodes.transport.listener_names import BATCHES, BEACONS, HEARTBEATS, REPAIR, WITNESS
from nodes.transport.sockets import HANDSHAKE_IVL_MS

SILENT: Final = ""
"""The shared owner of connections that have never sent a message."""

NEW_US: Final = 2 * HANDSHAKE_IVL_MS * 1_000
"""How long a connection counts as new: twice libzmq's handshake timeout, so any older one is established."""


class ConnectionLimits(NamedTuple):
    """Maximum concurrent connections of a listener, counted separately for established and new ones."""

    peers: int
    new: int


_FOR_CLIENTS: Final = ConnectionLimits(8_192, 2_048)
_FOR_SUBSCRIBERS: Final = ConnectionLimits(1_024, 512)
_FOR_NODES: Final = ConnectionLimits(64, 128)
"""Listeners between nodes need few connections, because a cluster has at most MEMBERS_MAX servers."""

_DEFAULT_LIMITS: Final[Mapping[str, ConnectionLimits]] = {
    HEARTBEATS: _FOR_SUBSCRIBERS,
    BATCHES: _FOR_NODES,
    BEACONS: _FOR_NODES,
    REPAIR: _FOR_NODES,
    WITNESS: _FOR_NODES,
}
"""Default limits by listener name (nodes.transport.authorization). All other listeners serve clients."""

OWN_DESCRIPTORS: Final = 512
"""File descriptors set aside for the log, sockets, workers, HTTP and outgoing connections of a process."""

LEAST_PART: Final = 1 / 32
"""Minimum fraction of the default limits that client listeners must get for the process to start."""


class TooFewDescriptors(EsError):
    """The open file limit is too low for this process to start."""

    code = "TOO_FEW_DESCRIPTORS"


def default_limits(listener_name: str) -> ConnectionLimits:
    """Return a listener's default limits, which apply if the open file limit is high enough."""
    return _DEFAULT_LIMITS.get(listener_name, _FOR_CLIENTS)


def connection_limits(*listener_names: str, principals: int = 1) -> Mapping[str, ConnectionLimits]:
    """Raise this process's soft open file limit and return the connection limits of each listener.

    Raises TooFewDescriptors.
    """
    return limits_for_descriptor_count(reserve_descriptors(), listener_names, principals)


def limits_for_descriptor_count(
    descriptors: int, listener_names: Collection[str], principals: int = 1
) -> Mapping[str, ConnectionLimits]:
    """Return the connection limits of each listener for a process that may use `descriptors` in total.

    If descriptors are scarce, the limits of client listeners are scaled down; listeners between nodes keep theirs. A
    process that hosts several `principals` has one set of listeners for each. Raises TooFewDescriptors.
    """
    for_nodes = {name: default_limits(name) for name in listener_names if default_limits(name) == _FOR_NODES}
    for_clients = {name: default_limits(name) for name in listener_names if name not in for_nodes}
    available_count = descriptors - (OWN_DESCRIPTORS + sum(map(sum, for_nodes.values()))) * principals
    wanted_descriptors = sum(map(sum, for_clients.values())) * principals
    fraction = min(available_count / wanted_descriptors, 1.0) if for_clients else 1.0
    if fraction < LEAST_PART or available_count < 0:
        min_limit = descriptors - available_count + int(wanted_descriptors * LEAST_PART) + RESERVED + 1
        raise TooFewDescriptors(
            f"the open file limit is {descriptors + RESERVED}, but this process needs {min_limit}; "
            "raise the hard limit (`ulimit -Hn`, or LimitNOFILE in systemd)"
        )
    if fraction < 1.0:
        logger().warning("connection limits reduced because the open file limit is low", part=round(fraction, 3))
    return for_nodes | {
        name: ConnectionLimits(int(limits.peers * fraction), int(limits.new * fraction))
        for name, limits in for_clients.items()
    }


class ExcessConnection(NamedTuple):
    """A connection that must be closed, and its owner if known."""

    fd: int
    owner: str | None


class ConnectionLimiter:
    """Count the connections of one listener by file descriptor and enforce its limits.

    `on_accepted` and `record_owner` return the connections that the caller must close. Those are no longer counted.
    """

    def __init__(self, limits: ConnectionLimits) -> None:
        self._limits = limits
        self._unidentified_since_us: OrderedDict[int, int] = OrderedDict()
        self._owner_by_fd: dict[int, str] = {}
        self._fds_by_owner: dict[str, dict[int, None]] = {}

    def on_accepted(self, fd: int, now_us: int) -> list[ExcessConnection]:
        """Record an accepted connection and return the connections that must be closed to stay within the limits."""
        if fd in self._owner_by_fd:
            return []  # its first message was read before the monitor's event
        self._unidentified_since_us[fd] = now_us
        excess: list[ExcessConnection] = []
        while self._unidentified_since_us:
            oldest, since_us = next(iter(self._unidentified_since_us.items()))
            if now_us - since_us >= NEW_US:
                excess += self.record_owner(oldest, SILENT)
            elif len(self._unidentified_since_us) > self._limits.new:
                del self._unidentified_since_us[oldest]
                excess.append(ExcessConnection(oldest, None))
            else:
                break
        return excess

    def record_owner(self, fd: int, owner: str) -> list[ExcessConnection]:
        """Record the owner (key or host) of a connection that sent a message. Return those now over the limit."""
        if self._owner_by_fd.get(fd) == owner:
            return []
        self.on_closed(fd)
        self._owner_by_fd[fd] = owner
        self._fds_by_owner.setdefault(owner, {})[fd] = None
        if len(self._owner_by_fd) <= self._limits.peers:
            return []
        top_owner = max(self._fds_by_owner, key=lambda other: len(self._fds_by_owner[other]))
        newest = next(reversed(self._fds_by_owner[top_owner]))
        self.on_closed(newest)
        return [ExcessConnection(newest, top_owner or None)]

    def on_closed(self, fd: int) -> None:
        """Forget a connection that has closed."""
        self._unidentified_since_us.pop(fd, None)
        owner = self._owner_by_fd.pop(fd, None)
        if owner is not None:
            del self._fds_by_owner[owner][fd]
            if not self._fds_by_owner[owner]:
                del self._fds_by_owner[owner]

    def owner_of(self, fd: int) -> str | None:
        """Return the owner (key or host) of a connection, or None if unknown. Safe to call from any thread."""
        return self._owner_by_fd.get(fd) or None
