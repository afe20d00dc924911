"""Raw ZeroMQ clients that connect to a listener with any keys or none. They never reconnect."""

from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import partial
from typing import Final, TypeAlias

import zmq

from tests.process.running_cluster import RunningCluster
from tests.process.wire_keys import WireKeys
from tests.security.listeners import GARBAGE, PUBLISHERS, Listener

Socket: TypeAlias = "zmq.Socket[bytes]"
Prepare: TypeAlias = Callable[[Socket, Listener, WireKeys], None]


def _use_null(socket: Socket, listener: Listener, keys: WireKeys) -> None:
    """Keep the default NULL mechanism."""


def _use_plain(socket: Socket, listener: Listener, keys: WireKeys) -> None:
    socket.set(zmq.PLAIN_USERNAME, listener.authorized.encode())
    socket.set(zmq.PLAIN_PASSWORD, b"secret")


def _with_new_keys(socket: Socket, server_key: bytes) -> None:
    public, secret = zmq.curve_keypair()
    socket.set(zmq.CURVE_SERVERKEY, server_key)
    socket.set(zmq.CURVE_PUBLICKEY, public)
    socket.set(zmq.CURVE_SECRETKEY, secret)


def _use_unknown_key(socket: Socket, listener: Listener, keys: WireKeys) -> None:
    _with_new_keys(socket, keys.public(listener.owner).encode())


def _use_wrong_server_key(socket: Socket, listener: Listener, keys: WireKeys) -> None:
    _with_new_keys(socket, zmq.curve_keypair()[0])


def _use_revoked_key(socket: Socket, listener: Listener, keys: WireKeys) -> None:
    kind = listener.authorized.partition(":")[0]
    keys.give(socket, listener.owner, {"program": "program:1/66", "faculty": "faculty:666"}.get(kind, "server:gone"))


def _use_stolen_public_key(socket: Socket, listener: Listener, keys: WireKeys) -> None:
    """Present an authorized principal's public key without its secret key."""
    _with_new_keys(socket, keys.public(listener.owner).encode())
    socket.set(zmq.CURVE_PUBLICKEY, keys.secret(listener.authorized)["curve_public"].encode())


UNAUTHORIZED_CLIENTS: Final[Mapping[str, tuple[Prepare, set[str]]]] = {
    "NULL": (_use_null, {"handshake", "left"}),
    "PLAIN": (_use_plain, {"handshake", "left"}),
    "unknown key": (_use_unknown_key, {"unknown_key"}),
    "revoked key": (_use_revoked_key, {"unknown_key"}),
    "key of another server": (_use_wrong_server_key, {"handshake"}),
    "stolen public key": (_use_stolen_public_key, {"handshake"}),
}
"""Each kind of unauthorized client, with the possible reasons for its refusal. A client without CURVE may notice
the mismatch first and disconnect ("left")."""


class RawClients:
    """Creates raw client sockets and closes them all at the end."""

    def __init__(self, running: RunningCluster) -> None:
        self._keys = WireKeys(running)
        self._context: zmq.Context[Socket] = zmq.Context()
        self._sockets: list[Socket] = []

    def connect_unauthorized(self, kind: str, listener: Listener) -> Socket:
        """Connect as one of UNAUTHORIZED_CLIENTS, and send a valid and a malformed message."""
        return self._connect(listener, UNAUTHORIZED_CLIENTS[kind][0])

    def connect_as(self, principal: str, listener: Listener, *payloads: bytes) -> Socket:
        """Connect with a principal's keys, and send `payloads` or else a valid and a malformed message."""
        return self._connect(listener, partial(_use_keys_of, principal), payloads)

    def close(self) -> None:
        for socket in self._sockets:
            socket.close()
        self._context.term()

    def _connect(self, listener: Listener, prepare: Prepare, payloads: tuple[bytes, ...] = ()) -> Socket:
        socket = self._context.socket(listener.socket_type)
        self._sockets.append(socket)
        socket.set(zmq.LINGER, 0)
        socket.set(zmq.RECONNECT_IVL, -1)
        prepare(socket, listener, self._keys)
        if listener.name in PUBLISHERS:
            socket.set(zmq.SUBSCRIBE, b"")
        socket.connect(listener.endpoint)
        if listener.name not in PUBLISHERS:
            *delimiter, sample_payload = listener.sample_frames
            with suppress(zmq.Again):  # the client was already refused
                for frame in payloads or (sample_payload, GARBAGE):
                    socket.send_multipart([*delimiter, frame], zmq.NOBLOCK)
        return socket


def _use_keys_of(principal: str, socket: Socket, listener: Listener, keys: WireKeys) -> None:
    keys.give(socket, listener.owner, principal)
