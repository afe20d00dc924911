"""Resolve host names in background threads, and remember their last known addresses.

libzmq resolves a name at every attempt to connect, in the thread that carries all other connections. A slow name server
would thus stop a process from reaching its live peers for as long as one peer is down. So libzmq gets only addresses.
"""

import os
import signal
import time
from collections.abc import Iterable
from threading import Event, Lock, Thread
from typing import Final
lazy import socket

REFRESH_S: Final = 2.0
"""A name is looked up again when it is needed and its last look-up ended longer ago than this."""

FIRST_LOOKUP_S: Final = 15.0
"""How long a caller without an event loop waits for a name's first look-up. It covers two silent name servers."""


class _HostName:
    """A name, with at most one look-up in progress."""

    def __init__(self, name: str) -> None:
        self._name = name
        self.address: str | None = None
        self.has_failed = False
        self.created_s = time.monotonic()
        self.was_looked_up = Event()
        self._refresh_due_s = 0.0
        self._lookup_lock = Lock()

    def refresh(self) -> None:
        """Start a look-up if one is due."""
        if time.monotonic() < self._refresh_due_s or not self._lookup_lock.acquire(blocking=False):
            return
        # The thread inherits this mask. Clients rely on receiving all signals in their own thread.
        previous_mask = signal.pthread_sigmask(signal.SIG_BLOCK, signal.valid_signals())
        try:
            Thread(target=self._look_up, name=f"look up {self._name}", daemon=True).start()
        except RuntimeError:  # out of threads; the next use tries again
            self._lookup_lock.release()
        finally:
            signal.pthread_sigmask(signal.SIG_SETMASK, previous_mask)

    def _look_up(self) -> None:
        try:
            # The sockets use only IPv4.
            self.address = str(socket.getaddrinfo(self._name.encode(), 0, socket.AF_INET, socket.SOCK_STREAM)[0][4][0])
            self.has_failed = False
        except OSError:
            self.has_failed = True
        self._refresh_due_s = time.monotonic() + REFRESH_S
        self._lookup_lock.release()
        self.was_looked_up.set()


_names: Final[dict[str, _HostName]] = {}
os.register_at_fork(after_in_child=_names.clear)  # a child lacks the threads of look-ups in progress


def address_of(host: str, wait_s: float = 0) -> str | None:
    """Return the last known address of a host, or None. Wait only until its first look-up is `wait_s` old."""
    if not host.strip("0123456789.*") or ":" in host:  # an address or a wildcard
        return host
    name = _names.get(host) or _names.setdefault(host, _HostName(host))
    name.refresh()
    name.was_looked_up.wait(name.created_s + wait_s - time.monotonic())
    return name.address


def resolve_endpoint(endpoint: str, wait_s: float = 0) -> str | None:
    """Return a ZeroMQ endpoint with the address of its host, or None, like `address_of`."""
    if not endpoint.startswith("tcp://"):
        return endpoint
    host, _, port = endpoint.removeprefix("tcp://").rpartition(":")
    address = address_of(host, wait_s)
    return None if address is None else f"tcp://{address}:{port}"


def is_lookup_pending(host: str, wait_s: float = 0) -> bool:
    """Return whether a host's first look-up is still worth waiting for, after waiting at most `wait_s` for it."""
    if address_of(host) is not None:
        return False
    name = _names[host]
    return time.monotonic() < name.created_s + FIRST_LOOKUP_S and not name.was_looked_up.wait(wait_s)


def wait_for_addresses(endpoints: Iterable[str]) -> None:
    """Wait for the first look-ups of endpoints, in parallel. A client calls this before its timeouts start."""
    for endpoint in [endpoint for endpoint in endpoints if resolve_endpoint(endpoint) is None]:
        resolve_endpoint(endpoint, FIRST_LOOKUP_S)


def unresolved_names() -> dict[str, str | None]:
    """Return the names whose latest look-up failed, each with its last known address or None."""
    names = _names.copy()
    for name in names.values():
        name.refresh()  # a name with a working connection is not looked up otherwise
    return {host: name.address for host, name in names.items() if name.has_failed}
