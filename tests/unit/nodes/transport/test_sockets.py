"""The guarantees that the socket options provide."""

import socket as tcp
import tempfile
from collections.abc import Callable, Iterator
from functools import update_wrapper
from pathlib import Path

import pytest
import zmq

from nodes.keys import principals
from nodes.keys.principals import Principal
from nodes.process.errors import BindFailed
from nodes.process.loop import Socket
from nodes.transport import sockets
from nodes.transport.curve import OPEN
from nodes.transport.sockets import Context, SocketSecurity

ANY_PORT = "tcp://127.0.0.1:*"
Maker = Callable[[Context, str], Socket]


def binder(make: Callable[[Context, str, SocketSecurity], Socket]) -> Maker:
    """Wrap a binding socket factory to use no security."""
    return update_wrapper(lambda context, endpoint: make(context, endpoint, OPEN), make)


def connector(make: Callable[[Context, str, Principal, SocketSecurity], Socket]) -> Maker:
    """Wrap a connecting socket factory to use no security, so that the peer's identity is irrelevant."""
    return update_wrapper(lambda context, endpoint: make(context, endpoint, ANY_SERVER, OPEN), make)


ANY_SERVER = principals.server("a")
REQUEST_ROUTER, REPAIR_ROUTER, HEARTBEAT_PUB = map(
    binder, (sockets.bind_request_router, sockets.bind_repair_router, sockets.bind_heartbeat_publisher)
)
BINDERS = [
    REQUEST_ROUTER,
    HEARTBEAT_PUB,
    REPAIR_ROUTER,
    *map(binder, (sockets.bind_batch_publisher, sockets.bind_beacon_publisher, sockets.bind_witness_router)),
]
REQUEST_DEALER = connector(sockets.connect_request_dealer)
CONNECTORS = [
    REQUEST_DEALER,
    *map(connector, (sockets.request_req, sockets.subscribe_to_batches, sockets.subscribe_to_beacons)),
    connector(sockets.connect_repair_dealer),
    binder(sockets.connect_witness_dealer),
    sockets.connect_worker_dealer,
]


class SocketPool:
    """Creates sockets and closes them all at the end."""

    def __init__(self) -> None:
        self._context = sockets.context()
        self._sockets: list[Socket] = []

    def make(self, maker: Maker, endpoint: str = ANY_PORT) -> Socket:
        self._sockets.append(maker(self._context, endpoint))
        return self._sockets[-1]

    def close(self) -> None:
        for socket in self._sockets:
            socket.close()
        self._context.term()


@pytest.fixture
def pool() -> Iterator[SocketPool]:
    pool = SocketPool()
    yield pool
    pool.close()


@pytest.mark.slow
@pytest.mark.parametrize("bind", BINDERS, ids=lambda bind: str(bind.__name__))
def test_binding_a_port_in_use_raises_an_error_that_names_it(pool: SocketPool, bind: Maker) -> None:
    endpoint = sockets.bound_endpoint(pool.make(bind))
    with pytest.raises(BindFailed, match=f"{endpoint}: Address already in use"):
        pool.make(bind, endpoint)


def test_interrupt_while_waiting_for_a_port_closes_the_socket(pool, monkeypatch):
    def interrupt(_seconds):
        raise KeyboardInterrupt

    endpoint = sockets.bound_endpoint(pool.make(BINDERS[0]))
    socket = pool.make(lambda context, _: context.socket(zmq.ROUTER))
    with monkeypatch.context() as patch:
        patch.setattr(sockets.time, "sleep", interrupt)
        with pytest.raises(KeyboardInterrupt):
            sockets._bind(socket, endpoint)
    assert socket.closed


@pytest.mark.parametrize("maker", [*BINDERS, *CONNECTORS], ids=lambda maker: str(maker.__name__))
def test_every_socket_is_bounded_and_never_blocks(pool: SocketPool, maker: Maker) -> None:
    socket = pool.make(maker, ANY_PORT if maker in BINDERS else "tcp://127.0.0.1:9")
    assert socket.get(zmq.SNDTIMEO) == socket.get(zmq.RCVTIMEO) == 0
    assert 0 <= socket.get(zmq.LINGER) <= sockets.LAST_ANSWERS_MS
    for option in (zmq.SNDHWM, zmq.RCVHWM):
        assert 0 < int(socket.get(option)) <= 10_000
    assert 0 < int(socket.get(zmq.MAXMSGSIZE)) <= 4 << 20
    assert socket.get(zmq.HEARTBEAT_IVL) == 0
    assert 0 < int(socket.get(zmq.TCP_KEEPALIVE)) <= int(socket.get(zmq.TCP_MAXRT))
    if socket.get(zmq.TYPE) != zmq.PUB:
        with pytest.raises(zmq.ZMQError):
            socket.recv()


@pytest.mark.parametrize("bind", [REQUEST_ROUTER, REPAIR_ROUTER])
def test_a_router_refuses_to_send_to_a_peer_it_does_not_know(pool: SocketPool, bind: Maker) -> None:
    router = pool.make(bind)
    with pytest.raises(zmq.ZMQError, match="Host unreachable"):
        router.send_multipart([b"nobody", b"", b"x"])


def test_dealer_queues_nothing_while_its_server_is_down(pool: SocketPool) -> None:
    # A closed ZeroMQ socket may still accept connections for a moment, so use a port on which nothing ever listened.
    with tcp.socket() as unused_port:
        unused_port.bind(("127.0.0.1", 0))
        dealer = pool.make(REQUEST_DEALER, f"tcp://127.0.0.1:{unused_port.getsockname()[1]}")
        with pytest.raises(zmq.Again):
            dealer.send(b"x")


@pytest.mark.slow
@pytest.mark.parametrize("make", CONNECTORS, ids=lambda make: str(make.__name__))
def test_unanswered_connection_attempt_is_retried(make: Maker) -> None:
    """A full accept queue makes the kernel drop connection attempts, as a cut link would."""
    with tcp.create_server(("127.0.0.1", 0), backlog=0) as listener, tcp.create_connection(listener.getsockname()):
        context = sockets.context()
        client = make(context, f"tcp://127.0.0.1:{listener.getsockname()[1]}")
        events = sockets.monitor(context, client, zmq.EVENT_CONNECT_RETRIED)
        was_retried = events.poll(60_000)
        client.disable_monitor()
        for socket in (events, client):
            socket.close()
        context.term()
    assert was_retried


def test_heartbeat_subscriber_receives_only_its_topic(pool: SocketPool) -> None:
    def listen(context: Context, endpoint: str) -> Socket:
        return sockets.subscribe_to_heartbeats(context, endpoint, b"NODE ", ANY_SERVER, OPEN)

    pub = pool.make(HEARTBEAT_PUB)
    sub = pool.make(listen, sockets.bound_endpoint(pub))
    while not sub.poll(10):  # publish until the subscription has taken effect
        pub.send(b"OTHER {}")
        pub.send(b"NODE {}")
    assert sub.recv() == b"NODE {}"


def test_worker_reaches_its_broker_over_ipc(pool: SocketPool) -> None:
    with tempfile.TemporaryDirectory() as directory:  # tmp_path is too long for a Unix socket
        endpoint = f"ipc://{Path(directory) / 'w'}"
        router = pool.make(sockets.bind_worker_router, endpoint)
        worker = pool.make(sockets.connect_worker_dealer, endpoint)
        worker.send_multipart([b"", b"ready"])
        assert router.poll(60_000)
        assert router.recv_multipart()[1:] == [b"", b"ready"]
