"""Inspect and shut down libzmq's TCP connections by file descriptor.

libzmq opens and closes connections in its own thread, so a descriptor may have been reused by the time these functions
run. Inspecting the wrong connection is harmless, and `shut_down_connection` verifies the peer's address first.
"""

import os
import socket as tcp
import struct
from typing import Final

from es.file_descriptors import call_with_spare_descriptors

UNKNOWN_ADDRESS: Final = "?"
"""Placeholder address for a peer that disconnected before its address was looked up."""

_RECEIVED: Final = struct.Struct("=8x96x24xQ")
"""Offset of tcpi_bytes_received in struct tcp_info (linux/tcp.h): after 8 u8, 24 u32 and 3 u64 fields."""


def address_of(fd: int) -> str:
    """Return the peer's address as `host:port`, or UNKNOWN_ADDRESS."""
    try:
        peer = _wrap_descriptor(fd)
    except OSError:
        return UNKNOWN_ADDRESS
    try:
        return _peer_address(peer)
    except OSError, ValueError:
        return UNKNOWN_ADDRESS
    finally:
        peer.detach()


def local_port(fd: int) -> int | None:
    """Return the connection's local port, or None if the descriptor is not a connection."""
    try:
        peer = _wrap_descriptor(fd)
    except OSError:
        return None
    try:
        return int(peer.getsockname()[1])
    except OSError, ValueError, IndexError, TypeError:
        return None
    finally:
        peer.detach()


def received_bytes(fd: int) -> int | None:
    """Return the total bytes received on a TCP connection, read or not, or None if there is no connection."""
    try:
        peer = _wrap_descriptor(fd)
    except OSError:
        return None
    try:
        info = peer.getsockopt(tcp.IPPROTO_TCP, tcp.TCP_INFO, _RECEIVED.size)
    except OSError:
        return None
    finally:
        peer.detach()
    return int(_RECEIVED.unpack(info)[0]) if len(info) == _RECEIVED.size else None


def shut_down_connection(fd: int, address: str) -> bool:
    """Shut down the connection if its peer is `address`, and return whether it did. libzmq closes the descriptor."""
    try:
        with tcp.socket(tcp.AF_INET, tcp.SOCK_STREAM, 0, call_with_spare_descriptors(lambda: os.dup(fd))) as peer:
            if _peer_address(peer) != address:
                return False
            peer.shutdown(tcp.SHUT_RDWR)
            return True
    except OSError, ValueError:
        return False


def _wrap_descriptor(fd: int) -> tcp.socket:
    """Wrap a descriptor in a socket object, which the caller must detach. Raises OSError for a non-socket.

    The address family does not matter; passing one saves Python from looking it up.
    """
    return tcp.socket(tcp.AF_INET, tcp.SOCK_STREAM, 0, fd)


def _peer_address(peer: tcp.socket) -> str:
    host, port, *_ = peer.getpeername()
    return f"{host}:{port}"
