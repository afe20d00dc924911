"""The operator client returns the primary's answer to a room release or term closing, or reports an unknown outcome."""

import socket as tcp
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any
from unittest.mock import patch

import pytest
import zmq

from nodes.config.cluster import TimingConfig
from nodes.keys.public_keys import add_to_allow_list, new_keys
from nodes.keys.secret_keys import load_secret, save_secret
from nodes.rooms import principals, wire
from nodes.rooms.clients.auth_monitor import NOT_REACHED
from nodes.rooms.clients.call import ROUND_US
from nodes.rooms.clients.operator_client import NoReply, ServerReply, ask_servers
from nodes.rooms.clients.program_client import NOT_LET_IN
from nodes.rooms.wire.messages import CloseRequest, Receipt, ReleaseRequest, Res, TermClosedReply
from nodes.transport import sockets
from nodes.transport.curve import OPEN, CurveSecurity
from nodes.transport.encoding import Encoding
from nodes.transport.listener_names import REQUESTS
from nodes.transport.sockets import Context
from tests.unit.nodes.transport.guarded_listener import GuardedListener

pytestmark = pytest.mark.slow

RELEASE = ReleaseRequest("t1", 3, "gotera")
CLOSE = CloseRequest("q1", "2025-2")
RECEIPT = Receipt(2, 9, "ab" * 32, 2)
RELEASED = Res("t1", "CANCELED", "RELEASED", "the rooms were given back", receipt=RECEIPT)
CLOSED = TermClosedReply("q1", "2025-2", 7, 2, 1, RECEIPT)
BACKUP = Res("t1", "UNAVAILABLE", "NOT_ACTIVE", "not the active one")
BUSY = Res("t1", "UNAVAILABLE", "BUSY", "too many")
EVENTUALLY_RELEASED: list[list[Any]] = [[RELEASED], [BACKUP, RELEASED], [BUSY, b"\xc1", RELEASED], [None, RELEASED]]
LONG_US, SHORT_US = 120_000_000, 1_500_000


@pytest.fixture
def context() -> Iterator[Context]:
    zmq_context = sockets.context()
    yield zmq_context
    zmq_context.term()


@contextmanager
def servers(delay_s: float = 0, **scripts: list[Res | TermClosedReply | bytes | None]) -> Iterator[dict[str, str]]:
    """Run scripted servers and yield their endpoints by name. Each repeats its last reply; None sends no reply."""
    context = sockets.context()
    routers = {name: sockets.bind_request_router(context, "tcp://127.0.0.1:*", OPEN) for name in scripts}
    endpoints = {name: sockets.bound_endpoint(router) for name, router in routers.items()}
    stop_event = threading.Event()

    def serve() -> None:
        poller = zmq.Poller()
        names = {router: name for name, router in routers.items()}
        for router in names:
            poller.register(router, zmq.POLLIN)
        while not stop_event.is_set():
            for router, _ in poller.poll(10):
                route, *_ = router.recv_multipart()
                script = scripts[names[router]]
                answer: Any = script.pop(0) if len(script) > 1 else script[0]
                if answer is not None and not stop_event.wait(delay_s):
                    payload = answer if isinstance(answer, bytes) else wire.encode(answer, Encoding.MSGPACK)
                    with suppress(zmq.ZMQError):  # the client already has an answer and has disconnected
                        router.send_multipart([route, b"", payload])
        for router in names:
            router.close()

    thread = threading.Thread(target=serve)
    thread.start()
    try:
        yield endpoints
    finally:
        stop_event.set()
        thread.join()
        context.term()


def ask(
    context: Context, endpoints: dict[str, str], request: ReleaseRequest | CloseRequest, within_us: int
) -> ServerReply | NoReply:
    return ask_servers(endpoints, request, within_us, context=context, security=OPEN)


@pytest.mark.parametrize("script", EVENTUALLY_RELEASED)
@pytest.mark.parametrize("leader", ["a", "b"])
def test_request_is_retried_until_the_primary_answers(context: Context, leader: str, script: list[Any]) -> None:
    backup = "b" if leader == "a" else "a"
    with servers(**{leader: list(script), backup: [BACKUP]}) as endpoints:
        reply = ask(context, endpoints, RELEASE, LONG_US)
    assert isinstance(reply, ServerReply)
    assert reply.answer == RELEASED


def test_backup_is_asked_again_without_waiting_for_an_unresponsive_server(context, monkeypatch) -> None:
    # The unresponsive server's attempt does not time out.
    patient_timing = TimingConfig(retry_ms=60_000, answer_ms=120_000)
    monkeypatch.setattr("nodes.rooms.clients.operator_client.TimingConfig", lambda: patient_timing)
    not_active = BACKUP._replace(transaction_id="q1")
    with servers(a=[None], b=[not_active, not_active, CLOSED]) as endpoints:
        reply = ask(context, endpoints, CLOSE, 39_000_000)
    assert isinstance(reply, ServerReply)
    assert reply.answer == CLOSED


def test_server_that_always_takes_longer_than_a_round_is_heard(context: Context) -> None:
    with servers(delay_s=1.3 * ROUND_US / 1e6, a=[RELEASED]) as endpoints:
        reply = ask(context, endpoints, RELEASE, 10 * ROUND_US)
    assert isinstance(reply, ServerReply)
    assert reply.answer == RELEASED


def test_reply_with_status_invalid_is_returned_to_the_caller(context: Context) -> None:
    refusal = Res("t1", "INVALID", "UNKNOWN_TRANSACTION", "never heard of")
    with servers(a=[BACKUP], b=[refusal]) as endpoints:
        reply = ask(context, endpoints, RELEASE, LONG_US)
    assert isinstance(reply, ServerReply)
    assert reply.answer == refusal


@pytest.mark.parametrize("code", ["LIMIT_REACHED", "FAILED"])
def test_a_final_refusal_is_returned_and_not_retried(context: Context, code: str) -> None:
    refusal = Res("t1", "UNAVAILABLE", code, "no")
    with servers(a=[refusal, RELEASED], b=[BACKUP]) as endpoints:
        reply = ask(context, endpoints, RELEASE, LONG_US)
    assert isinstance(reply, ServerReply)
    assert reply.answer == refusal


def test_refusal_is_returned_if_every_server_refuses_every_attempt(context: Context) -> None:
    with servers(a=[BACKUP], b=[BUSY]) as endpoints:
        reply = ask(context, endpoints, RELEASE, SHORT_US)
    assert isinstance(reply, ServerReply)
    assert reply.answer in (BACKUP, BUSY)


@pytest.mark.parametrize("non_answer", [None, RELEASED._replace(transaction_id="another's")], ids=str)
def test_outcome_is_unknown_if_one_server_never_answers(context: Context, non_answer: Any) -> None:
    with servers(a=[BACKUP], b=[non_answer]) as endpoints:
        reply = ask(context, endpoints, RELEASE, SHORT_US)
    assert isinstance(reply, NoReply)


def test_no_attempt_is_sent_without_enough_time_for_an_answer(context: Context) -> None:
    """An unanswered last attempt would turn a definite refusal into an unknown outcome."""
    with servers(a=[BACKUP, None]) as endpoints:
        reply = ask(context, endpoints, RELEASE, ROUND_US)
    assert isinstance(reply, ServerReply)
    assert reply.answer == BACKUP


def test_outcome_is_unknown_if_a_single_attempt_went_unanswered(context: Context) -> None:
    """The unanswered attempt may have been executed, whatever later attempts return."""
    with servers(a=[BACKUP], b=[b"", BACKUP]) as endpoints:
        reply = ask(context, endpoints, RELEASE, SHORT_US)
    assert isinstance(reply, NoReply)


def test_server_that_was_never_reached_does_not_make_the_outcome_unknown(context: Context) -> None:
    with servers(a=[BACKUP]) as endpoints, tcp.create_server(("127.0.0.1", 0)) as silent_listener:
        silent_endpoint = f"tcp://127.0.0.1:{silent_listener.getsockname()[1]}"
        reply = ask(context, {**endpoints, "b": silent_endpoint}, RELEASE, SHORT_US)
    assert isinstance(reply, ServerReply)
    assert reply.answer == BACKUP


def test_result_is_not_reached_if_no_server_completes_a_handshake(context: Context) -> None:
    with tcp.create_server(("127.0.0.1", 0)) as silent_listener:
        endpoints = {name: f"tcp://127.0.0.1:{silent_listener.getsockname()[1]}" for name in "ab"}
        reply = ask(context, endpoints, RELEASE, SHORT_US)
    assert isinstance(reply, ServerReply)
    assert isinstance(reply.answer, Res)
    assert (reply.answer.status, reply.answer.code) == ("UNAVAILABLE", NOT_REACHED)
    assert reply.answer.reason is not None
    assert all(endpoint in reply.answer.reason for endpoint in endpoints.values())


def test_closed_ports_are_reported_without_waiting_for_the_timeout(context: Context) -> None:
    with tcp.socket() as closed_port:
        closed_port.bind(("127.0.0.1", 0))
        endpoint = f"tcp://127.0.0.1:{closed_port.getsockname()[1]}"
        reply = ask(context, {"a": endpoint, "b": endpoint}, RELEASE, LONG_US)
    assert isinstance(reply, ServerReply) and isinstance(reply.answer, Res)
    assert reply.answer.code == NOT_REACHED
    assert reply.elapsed_us < LONG_US - 2 * ROUND_US, "the client must not wait for the timeout"


# --- refused keys

OPERATOR = principals.principal("operator:ana")
SERVERS = tuple(map(principals.server, "ab"))


class GuardedServer(GuardedListener):
    """A server's request listener."""

    def __init__(self, keys: Path, name: str, answers: list[Res]) -> None:
        super().__init__(keys, principals.server(name), REQUESTS, answers)


@contextmanager
def guarded_servers(directory: Path, *admitting: str, **answers: list[Res]) -> Iterator[dict[str, GuardedServer]]:
    """Run servers with separate key directories. Only the `admitting` ones allow the operator's key in `directory`."""
    key_pairs = [new_keys(owner, "2026-01-31T12:00:00Z") for owner in (*SERVERS, OPERATOR)]
    for name in ("", *answers):
        for keys in key_pairs:
            save_secret(directory / name, keys)
            if keys.public.principal != OPERATOR:
                add_to_allow_list(directory / name, keys.public)
    for name in admitting:
        allow_operator(directory, name)
    running_servers = {name: GuardedServer(directory / name, name, replies) for name, replies in answers.items()}
    try:
        yield running_servers
    finally:
        for server in running_servers.values():
            server.close()


def allow_operator(directory: Path, server: str) -> None:
    add_to_allow_list(directory / server, load_secret(directory, OPERATOR).public)


def ask_guarded(context: Context, directory: Path, endpoints: dict[str, str], within_us: int) -> ServerReply | NoReply:
    return ask_servers(endpoints, RELEASE, within_us, context=context, security=CurveSecurity(directory, OPERATOR, ()))


@pytest.fixture
def short_refusal_delay(monkeypatch: pytest.MonkeyPatch) -> None:
    """Disconnect refused keys sooner."""
    monkeypatch.setattr("nodes.transport.zap_handler.REFUSAL_DELAY_US", 100_000)


@pytest.mark.usefixtures("short_refusal_delay")
def test_key_refused_by_every_server_is_reported_before_the_timeout(context: Context, tmp_path: Path) -> None:
    with guarded_servers(tmp_path, a=[RELEASED], b=[BACKUP]) as running_servers:
        endpoints = {name: server.endpoint for name, server in running_servers.items()}
        reply = ask_guarded(context, tmp_path, endpoints, LONG_US)
        assert [server.request_count for server in running_servers.values()] == [0, 0]
    assert isinstance(reply, ServerReply) and isinstance(reply.answer, Res)
    assert (reply.answer.status, reply.answer.code) == ("UNAVAILABLE", NOT_LET_IN)
    assert reply.answer.reason == (
        f"server:a at {endpoints['a']} and server:b at {endpoints['b']} rejected this client's key; "
        "the request was not sent"
    )
    assert reply.elapsed_us < LONG_US - 2 * ROUND_US, "the client must not wait for the timeout"


@pytest.mark.usefixtures("short_refusal_delay")
def test_server_that_admits_the_key_is_retried_although_another_refuses_it(context: Context, tmp_path: Path) -> None:
    """Twenty retry rounds take longer than the client needs to detect the other server's refusal."""
    with guarded_servers(tmp_path, "b", a=[RELEASED], b=[*[BACKUP] * 20, RELEASED]) as running_servers:
        reply = ask_guarded(
            context, tmp_path, {name: server.endpoint for name, server in running_servers.items()}, LONG_US
        )
        assert (running_servers["a"].request_count, running_servers["b"].request_count) == (0, 21)
    assert isinstance(reply, ServerReply)
    assert reply.answer == RELEASED


@pytest.mark.usefixtures("short_refusal_delay")
def test_error_names_the_refusing_server_if_the_admitting_one_is_not_primary(context: Context, tmp_path: Path) -> None:
    with guarded_servers(tmp_path, "b", a=[RELEASED], b=[BACKUP]) as running_servers:
        reply = ask_guarded(
            context, tmp_path, {name: server.endpoint for name, server in running_servers.items()}, SHORT_US
        )
        assert running_servers["b"].request_count
    assert isinstance(reply, ServerReply) and isinstance(reply.answer, Res)
    assert (reply.answer.status, reply.answer.code) == ("UNAVAILABLE", NOT_LET_IN)
    assert (
        reply.answer.reason
        == f"server:a at {running_servers['a'].endpoint} rejected this client's key; nothing was changed"
    )


@pytest.mark.usefixtures("short_refusal_delay")
def test_key_refusal_is_reported_if_the_other_server_is_unreachable(context: Context, tmp_path: Path) -> None:
    """The client waits until the timeout, because the other server might come back and admit the key."""
    with (
        guarded_servers(tmp_path, a=[RELEASED]) as running_servers,
        tcp.create_server(("127.0.0.1", 0)) as silent_listener,
    ):
        endpoints = {"a": running_servers["a"].endpoint, "b": f"tcp://127.0.0.1:{silent_listener.getsockname()[1]}"}
        reply = ask_guarded(context, tmp_path, endpoints, SHORT_US)
    assert isinstance(reply, ServerReply) and isinstance(reply.answer, Res)
    assert (reply.answer.code, "server:b" in str(reply.answer.reason)) == (NOT_LET_IN, False)


@pytest.mark.usefixtures("short_refusal_delay")
def test_request_succeeds_if_the_key_is_allowed_while_retrying(
    context: Context, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("nodes.rooms.clients.auth_monitor.REFUSALS", 10_000)
    with guarded_servers(tmp_path, a=[RELEASED]) as running_servers:
        allow_timer = threading.Timer(0.3, allow_operator, (tmp_path, "a"))
        allow_timer.start()
        reply = ask_guarded(context, tmp_path, {"a": running_servers["a"].endpoint}, LONG_US)
        allow_timer.join()
        assert running_servers["a"].request_count == 1
    assert isinstance(reply, ServerReply)
    assert reply.answer == RELEASED


@pytest.mark.usefixtures("short_refusal_delay")
def test_server_with_an_unexpected_key_is_reported_as_not_reached(context: Context, tmp_path: Path) -> None:
    with guarded_servers(tmp_path, "a", a=[RELEASED]) as running_servers:
        add_to_allow_list(tmp_path, new_keys(principals.server("a"), "2026-02-28T12:00:00Z").public)
        reply = ask_guarded(context, tmp_path, {"a": running_servers["a"].endpoint}, SHORT_US)
        assert running_servers["a"].request_count == 0
    assert isinstance(reply, ServerReply) and isinstance(reply.answer, Res)
    assert (reply.answer.status, reply.answer.code) == ("UNAVAILABLE", NOT_REACHED)


def test_refused_request_is_repeated_on_the_same_connection(context) -> None:
    with (
        patch.object(sockets, "connect_monitored_dealer", wraps=sockets.connect_monitored_dealer) as connect,
        servers(a=[BACKUP] * 5 + [RELEASED]) as endpoints,
    ):
        assert ask(context, endpoints, RELEASE, LONG_US).answer == RELEASED
    assert connect.call_count == 1
