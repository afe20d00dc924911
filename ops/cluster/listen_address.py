"""Let an HTTP server listen on an address that the operator chose, in addition to 127.0.0.1."""

import os
import socket
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from ipaddress import IPv4Address, IPv6Address, ip_address
from typing import Final

from nodes.config.cluster import HOST
from ops.errors import UNREACHABLE, OperationError

IpAddress = IPv4Address | IPv6Address
LOOPBACK: Final = ip_address(HOST)


def is_exposed(address: IpAddress | None) -> bool:
    """Return whether other machines may be able to connect to `address`."""
    return address is not None and not address.is_loopback


def format_host_and_port(address: IpAddress | None, port: int) -> str:
    """Format an address and port as in a URL."""
    return f"[{address}]:{port}" if isinstance(address, IPv6Address) else f"{address or HOST}:{port}"


@contextmanager
def open_listeners(server: str, address: IpAddress | None, port: int) -> Iterator[list[socket.socket]]:
    """Yield sockets that listen on `address` and on 127.0.0.1, where `aulario up` and sign-in links connect.

    Raise OperationError, naming the `server`, if one cannot be bound.
    """
    address = address or LOOPBACK
    addresses = [address] if address == LOOPBACK or address.is_unspecified else [LOOPBACK, address]
    with ExitStack() as stack:
        yield [stack.enter_context(open_listener(server, ip, port)) for ip in addresses]


def open_listener(server: str, address: IpAddress, port: int, *, listen_later: bool = False) -> socket.socket:
    """Return a listening socket. With `listen_later`, it refuses connections until the caller calls `listen`."""
    is_ipv6 = isinstance(address, IPv6Address)
    try:
        with ExitStack() as on_error:
            listener = on_error.enter_context(socket.socket(socket.AF_INET6 if is_ipv6 else socket.AF_INET))
            listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            if is_ipv6:
                listener.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, not address.is_unspecified)
            listener.bind((str(address), port))
            if not listen_later:
                listener.listen()
            on_error.pop_all()
    except OSError as error:
        reason = os.strerror(error.errno or 0)
        if isinstance(error, PermissionError):
            reason += "; for a port below 1024, run `aulario init --systemd` and install the new units"
        raise OperationError(
            f"{server} cannot listen on {format_host_and_port(address, port)}: {reason}", UNREACHABLE
        ) from None
    # Connections inherit this. Without it, a response's body waits 40 ms for the acknowledgement of its headers.
    listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return listener
