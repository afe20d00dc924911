"""An exception in a front end fails only one message, unless the server itself has failed."""

import errno
from contextlib import suppress

import pytest
import zmq
from structlog.testing import capture_logs

from es.errors import LogDamaged
from es.replication.clock_reading import ClockReading
from es.replication.effects import ClientAnswer, SendAnswers
from es.replication.primary import PrimaryRole
from nodes.process.loop import Loop
from nodes.replication.application import ApplicationFrontend
from nodes.replication.application_failures import FailureReporter
from nodes.replication.frontend_guard import STUCK_US, FrontendGuard
from nodes.rooms.permissions import ROLES
from nodes.transport import sockets
from nodes.transport.authenticator import Authenticator
from nodes.transport.curve import NoSecurity
from nodes.transport.listener import Listener
from nodes.transport.listener_names import REQUESTS
from tests.unit.nodes.simulated_server import SimulatedServers
from tests.waiting import WITHIN_S

NOW = ClockReading(0, 0)


class BuggyFrontend(ApplicationFrontend):
    """Raises for every item that is `b"bad"`, and records the others."""

    def __init__(self):
        self.handled = []

    def handle(self, item):
        if item == b"bad":
            raise KeyError("bug")
        self.handled.append(item)

    def on_ready(self, now):
        for received in self.door.messages():
            self.handle(received.frames[-1])

    def on_answers(self, effect, now):
        for _, answer, _ in effect.answers:
            self.handle(answer)

    def on_committed(self, batches):
        for batch in batches:
            self.handle(batch)


@pytest.fixture
def replica():
    return SimulatedServers().replica("a")


@pytest.fixture
def front():
    return BuggyFrontend()


@pytest.fixture
def guard(front, replica):
    return FrontendGuard(front, replica, FailureReporter())


@pytest.fixture
def receive(front, guard):
    """Return a function that sends one message to the front end's socket and lets the guard handle it."""
    context, loop = sockets.context(), Loop()
    authenticator = Authenticator(NoSecurity(), loop, context, ROLES)
    router = sockets.bind_request_router(context, "tcp://127.0.0.1:*", NoSecurity())
    front.door = Listener(REQUESTS, router, authenticator, loop, context, guard.on_ready)
    client = context.socket(zmq.DEALER)
    client.connect(sockets.bound_endpoint(router))

    def send_and_handle(payload):
        client.send_multipart((b"", payload))
        assert router.poll(WITHIN_S * 1_000)
        guard.on_ready(NOW)

    yield send_and_handle
    client.close(0)
    for resource in (front.door, authenticator, loop):
        resource.close()
    context.term()


def answers(*values):
    return SendAnswers(None, 2, [ClientAnswer(None, value, None) for value in values])


def test_frontend_exception_is_logged_with_the_line_of_application_code(front, receive):
    with capture_logs() as lines:
        receive(b"bad")
        receive(b"good")
    [line] = lines
    raise_line = BuggyFrontend.handle.__code__.co_firstlineno + 2
    assert (line["step"], line["error"]) == ("frontend", f"KeyError: 'bug' (test_frontend_guard.py:{raise_line})")
    assert front.handled == [b"good"]


def test_a_message_is_dropped_if_the_front_end_fails_before_reading_it(front, receive):
    front.on_ready = lambda now: front.handle(b"bad")
    receive(b"unread")
    assert not front.door.socket.poll(0)


@pytest.mark.parametrize("items", [(b"bad", 1, 2), (1, b"bad", 2), (1, 2, b"bad"), (b"bad", 1, b"bad", b"bad", 2)])
def test_frontend_exception_on_one_item_still_delivers_the_other_items_once(front, guard, items):
    guard.on_answers(answers(*items), NOW)
    guard.on_committed(items, NOW)
    assert front.handled == [1, 2, 1, 2]


def test_answers_read_by_index_are_not_redelivered_after_a_frontend_exception(front, guard):
    front.on_answers = lambda effect, now: [front.handle(effect.answers[index].answer) for index in range(3)]
    guard.on_answers(answers(1, b"bad", 2), NOW)
    assert front.handled == [1]


@pytest.mark.parametrize("error", [LogDamaged("bad hash"), OSError(errno.EIO, "Input/output error")], ids=repr)
def test_a_failure_of_the_log_or_the_disk_stops_the_server(front, guard, error):
    def fail(item):
        raise error

    front.handle = fail
    with pytest.raises(type(error)):
        guard.on_answers(answers(1), NOW)


@pytest.mark.parametrize("swallowed", [(), (AssertionError,)], ids=("raised", "caught by the front end"))
def test_a_failure_of_the_replica_stops_the_server(monkeypatch, front, guard, replica, swallowed):
    def broken_invariant(*arguments):
        raise AssertionError("broken invariant")

    def admit(now):
        with suppress(*swallowed):
            replica.submit(None, "rooms", None, now)

    monkeypatch.setattr(PrimaryRole, "submit", broken_invariant)
    front.admit = admit
    with pytest.raises(AssertionError, match="broken invariant"):
        guard.admit(NOW)


@pytest.mark.parametrize("method", ["admit", "on_turn"])
def test_periodic_callback_stops_the_server_after_failing_for_ten_seconds(front, guard, method):
    def call(item, now_us):
        setattr(front, method, lambda now: front.handle(item))
        getattr(guard, method)(ClockReading(now_us, 0))

    call(b"bad", 0)
    call(b"good", 1)
    call(b"bad", STUCK_US)
    call(b"bad", 2 * STUCK_US - 1)
    with pytest.raises(KeyError, match="has failed in every call for 10 seconds"):
        call(b"bad", 2 * STUCK_US)


def test_guard_returns_no_deadline_if_the_frontend_deadline_method_raises(front, guard):
    front.deadline = lambda: front.handle(b"bad")
    assert guard.deadline() is None
