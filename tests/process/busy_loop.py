"""A `subscriber` or `router` process whose loop blocks repeatedly while its peers keep sending.

It prints the number of rounds that it completed.
"""

import contextlib
import socket
import struct
import sys
import time
from threading import Event, Thread

import zmq

from nodes.keys import principals
from nodes.transport import sockets
from nodes.transport.curve import OPEN

BUSY_S = 0.9
ROUNDS = 3
FLOOD = 2 * sockets.MESSAGES_MAX
"""Messages of one client, more than a queue holds."""

GREETING = b"\xff" + bytes(8) + b"\x7f\x03\x00" + b"NULL".ljust(20, b"\0") + bytes(32)
READY = b"\x05READY\x0bSocket-Type" + struct.pack(">I", 6) + b"DEALER"
MESSAGE = b"\x01\x00\x00\x64" + bytes(100)
"""ZMTP 3.0 (RFC 23): a delimiter and a hundred bytes."""


def subscriber() -> int:
    """Run a subscriber whose queue a publisher fills repeatedly."""
    publishing, subscribing = sockets.context(), sockets.context()
    pub = sockets.bind_batch_publisher(publishing, "tcp://127.0.0.1:*", OPEN)
    sub = sockets.subscribe_to_batches(subscribing, sockets.bound_endpoint(pub), principals.server("a"), OPEN)
    is_over = Event()

    def flood() -> None:
        while not is_over.wait(0.0005):
            pub.send(bytes(2_000), zmq.NOBLOCK)

    publisher = Thread(target=flood)
    publisher.start()
    for _ in range(ROUNDS):
        time.sleep(BUSY_S)  # a busy loop does not read its sockets
        for _ in range(sockets.BATCH_FRAMES_MAX + 1):
            assert sub.poll(5_000)
            sub.recv()
    is_over.set()
    publisher.join()
    sub.close()
    pub.close()
    publishing.term()
    subscribing.term()
    return ROUNDS


def router() -> int:
    """Run a ROUTER socket whose client repeatedly fills its queue and resets the connection."""
    context = sockets.context()
    router_socket = sockets.bind_request_router(context, "tcp://127.0.0.1:*", OPEN)
    port = int(sockets.bound_endpoint(router_socket).rpartition(":")[2])
    for _ in range(ROUNDS):
        client = Thread(target=_flood_and_reset, args=(port,))
        client.start()
        time.sleep(BUSY_S)
        assert len(router_socket.recv_multipart()) == 3
        while router_socket.poll(200):
            router_socket.recv_multipart()
        client.join()
    router_socket.close()
    context.term()
    return ROUNDS


def _flood_and_reset(port: int) -> None:
    with socket.create_connection(("127.0.0.1", port)) as client:
        client.sendall(GREETING)
        client.sendall(bytes([4, len(READY)]) + READY)
        time.sleep(0.05)  # libzmq treats a client that sends everything at once as an older protocol
        client.settimeout(BUSY_S / 2)
        with contextlib.suppress(TimeoutError):  # the router's queue is full
            client.sendall(MESSAGE * FLOOD)
        time.sleep(BUSY_S / 4)  # let the queue fill, so that the reset arrives on its own
        client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))


if __name__ == "__main__":
    print({"subscriber": subscriber, "router": router}[sys.argv[1]]())  # noqa: T201 - its result
