"""A raw ZMTP 3.0 peer (RFC 23, NULL mechanism) that can send what libzmq never would."""

import socket as tcp
import struct

from tests.waiting import WITHIN_S

MORE, LONG, COMMAND = 1, 2, 4
GREETING_BYTES = 64


def greeting(mechanism: bytes) -> bytes:
    """Return the 64-byte greeting."""
    return b"\xff" + bytes(8) + b"\x7f\x03\x00" + mechanism.ljust(20, b"\0") + bytes(32)


def frame(body: bytes, flags: int = 0) -> bytes:
    """Encode one frame. Pass MORE if another frame of the same message follows."""
    if len(body) < 256:
        return bytes((flags, len(body))) + body
    return bytes((flags | LONG,)) + struct.pack(">Q", len(body)) + body


def ping(ttl_tenths_s: int) -> bytes:
    """Encode a heartbeat with a time to live, after which a silent peer counts as dead."""
    return frame(b"\x04PING" + struct.pack(">H", ttl_tenths_s), COMMAND)


def connect(endpoint: str, socket_type: bytes = b"DEALER", route: bytes = b"") -> tcp.socket:
    """Connect and complete the handshake, requesting `route` as the routing id. Raises OSError."""
    host, port = endpoint.removeprefix("tcp://").split(":")
    peer = tcp.create_connection((host, int(port)), timeout=WITHIN_S)
    metadata = b"".join(
        bytes((len(name),)) + name + struct.pack(">I", len(value)) + value
        for name, value in ((b"Socket-Type", socket_type), (b"Identity", route))
    )
    peer.sendall(greeting(b"NULL") + frame(b"\x05READY" + metadata, COMMAND))
    response = b""
    while len(response) < GREETING_BYTES + 2 or len(response) < GREETING_BYTES + 2 + response[GREETING_BYTES + 1]:
        chunk = peer.recv(4_096)
        if not chunk:
            peer.close()
            raise ConnectionResetError("the peer closed the connection")
        response += chunk
    return peer


def reset(peer: tcp.socket) -> None:
    """Close the connection with a TCP RST."""
    peer.setsockopt(tcp.SOL_SOCKET, tcp.SO_LINGER, struct.pack("ii", 1, 0))
    peer.close()
