"""Create, connect, enter and remove network namespaces that act as hosts.

Each host has two interfaces: `data`, where faults are injected, and `control`, for monitoring. Namespace names contain
their creator's pid, so that the next run can remove those of a killed process.
"""

import ctypes
import os
import shutil
import subprocess
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Final

from nodes.process.interrupts import ignore_interrupts
from ops.lab.check_results import UnsupportedHost
from tests.links.orphans import is_gone

HOSTS: Final = ("a", "b", "c")
SWITCH: Final = "switch"
PREFIX: Final = "aulario"
NETNS_DIRECTORY: Final = Path("/run/netns")
COMMAND_WITHIN_S: Final = 20.0

_CLONE_NEWNET: Final = 0x4000_0000
_OWN_NAMESPACE: Final = "/proc/thread-self/ns/net"


def namespace(host: str) -> str:
    """Return the namespace name of one of this process's hosts or of its switch."""
    return f"{PREFIX}-{os.getpid()}-{host}"


def run(command: Sequence[str], text: str = "") -> str:
    """Run a command with `text` as input and return its output. Raises UnsupportedHost if it fails."""
    if shutil.which(command[0]) is None:
        raise UnsupportedHost(f"{command[0]} is not installed: apt-get install iproute2 nftables")
    process = subprocess.run(command, input=text, capture_output=True, text=True, timeout=COMMAND_WITHIN_S, check=False)
    if process.returncode != 0:
        error_line = (process.stderr.strip() or f"exit code {process.returncode}").splitlines()[0]
        raise UnsupportedHost(f"`{' '.join(command)}` is refused here: {error_line}")
    return process.stdout


def ip(*lines: str, host: str = "") -> None:
    """Run a batch of `ip` commands on `host`, or in the current namespace. Raises UnsupportedHost."""
    namespace_options = ["-n", namespace(host)] if host else []
    run(["ip", *namespace_options, "-batch", "-"], "".join(f"{line}\n" for line in lines))


@contextmanager
def inside(host: str) -> Iterator[None]:
    """Move this thread, and the threads and processes that it starts, to `host` for the duration of the block.

    A socket stays in the namespace where it was created. ZeroMQ creates its sockets in I/O threads, which start with a
    context's first socket.
    """
    original_namespace = os.open(_OWN_NAMESPACE, os.O_RDONLY | os.O_CLOEXEC)
    try:
        enter(NETNS_DIRECTORY / namespace(host))
        try:
            yield
        finally:
            _setns(original_namespace)
    finally:
        os.close(original_namespace)


def enter(path: Path) -> None:
    """Move this thread into the namespace at `path`. Raises OSError."""
    descriptor = os.open(path, os.O_RDONLY | os.O_CLOEXEC)
    try:
        _setns(descriptor)
    finally:
        os.close(descriptor)


def _setns(descriptor: int) -> None:
    libc = ctypes.CDLL(None, use_errno=True)
    if libc.setns(descriptor, _CLONE_NEWNET) != 0:
        error_number = ctypes.get_errno()
        raise OSError(error_number, os.strerror(error_number))


@contextmanager
def hosts(wire: Callable[[], None]) -> Iterator[None]:
    """Create three temporary hosts and a switch; `wire` connects their data interfaces.

    During the block this thread is on the switch, where `control_address` reaches every host. Raises UnsupportedHost.
    """
    if os.geteuid() != 0:
        raise UnsupportedHost("network namespaces need root")
    _remove_orphans()
    names = [SWITCH, *HOSTS]
    try:
        ip(*(f"netns add {namespace(name)}" for name in names))
        _wire_control()
        wire()
        with inside(SWITCH):
            yield
    finally:
        with ignore_interrupts():
            for name in names:
                _remove(namespace(name))


def data_address(host: str) -> str:
    return f"10.77.0.{HOSTS.index(host) + 1}"


def control_address(host: str) -> str:
    """Return the host's monitoring address, which faults do not affect."""
    return f"10.78.0.{HOSTS.index(host) + 1}"


def _wire_control() -> None:
    ip("link add control type bridge", "link set control up", "addr add 10.78.0.254/24 dev control", host=SWITCH)
    for host in HOSTS:
        join_bridge(host, "control")
        ip("link set lo up", f"addr add {control_address(host)}/24 dev control", host=host)


def join_bridge(host: str, bridge: str) -> None:
    """Connect a host to a bridge on the switch with a veth pair. The host's interface is named after the bridge."""
    port = f"{bridge}-{host}"
    ip(f"link add {port} type veth peer name {bridge} netns {namespace(host)}", host=SWITCH)
    ip(f"link set {port} master {bridge} up", host=SWITCH)
    ip(f"link set {bridge} up", host=host)


def _remove_orphans() -> None:
    """Remove the namespaces of processes that no longer run."""
    for path in NETNS_DIRECTORY.glob(f"{PREFIX}-*-*"):
        pid = path.name.split("-")[1]
        if pid.isdigit() and is_gone(pid):
            _remove(path.name)


def _remove(name: str) -> None:
    if (NETNS_DIRECTORY / name).exists():
        with suppress(UnsupportedHost):
            run(["ip", "netns", "del", name])
