"""The program client: adaptive timeouts, random requests, and retries when the faculty does not answer (A3)."""

import socket as tcp
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from random import Random
from threading import Timer

import pytest

from nodes.keys.public_keys import add_to_allow_list, new_keys
from nodes.keys.secret_keys import load_secret, save_secret
from nodes.process.loop import read_clock
from nodes.rooms import principals, wire
from nodes.rooms.clients import request_attempt
from nodes.rooms.clients.auth_monitor import NOT_REACHED
from nodes.rooms.clients.program_client import (
    ATTEMPTS_MAX,
    NOT_LET_IN,
    THERE_WITHIN_US,
    AdaptiveTimeout,
    NoAnswer,
    ProgramReply,
    RequestRetryState,
    ask,
    random_request,
)
from nodes.rooms.clients.request_attempt import send_once
from nodes.rooms.permissions import PROGRAMS
from nodes.rooms.principals import Principal
from nodes.rooms.wire.messages import ProgramRequest, Res
from nodes.transport import sockets
from nodes.transport.curve import OPEN, CurveSecurity
from nodes.transport.encoding import Encoding
from nodes.transport.sockets import Context
from tests.unit.nodes.transport.guarded_listener import GuardedListener

pytestmark = pytest.mark.slow

FACULTY = principals.faculty(1)
PROGRAM = principals.program(1)
LONG_US = 120_000_000


@pytest.fixture
def context() -> Iterator[Context]:
    zmq_context = sockets.context()
    yield zmq_context
    zmq_context.term()


def test_timeout_adapts_to_measured_latency_within_its_bounds() -> None:
    timeout = AdaptiveTimeout(min_us=1_000, max_us=100_000)
    assert timeout.us == 100_000
    timeout.observe(10_000)
    assert timeout.us == 10_000 + 4 * 5_000
    for _ in range(100):
        timeout.observe(10_000)
    assert 10_000 <= timeout.us < 10_100
    timeout.observe(20_000)
    assert timeout.us > 15_000
    for _ in range(100):
        timeout.observe(10)
    assert timeout.us == 1_000
    for _ in range(100):
        timeout.observe(10**6)
    assert timeout.us == 100_000
    timeout.observe(10)
    timeout.record_timeout()
    assert timeout.us == 100_000


@pytest.mark.parametrize("bounds", [(0, 1), (2, 1), (-1, 5)])
def test_invalid_timeout_bounds_are_refused(bounds: tuple[int, int]) -> None:
    with pytest.raises(ValueError, match="min_us"):
        AdaptiveTimeout(*bounds)


def test_random_requests_cover_exactly_their_ranges() -> None:
    random = Random(1)
    requests = [random_request(random, "Sistemas", "2025-2") for _ in range(500)]
    assert {request.classrooms for request in requests} == {7, 8, 9, 10}
    assert {request.labs for request in requests} == {2, 3, 4}
    assert random_request(Random(7), "a") == random_request(Random(7), "a")


def test_unanswered_request_ends_after_the_last_attempt(context: Context) -> None:
    silent_router = sockets.bind_request_router(context, "tcp://127.0.0.1:*", OPEN)
    timeout = AdaptiveTimeout(min_us=1, max_us=1_000_000)
    timeout.observe(200_000)
    assert timeout.us < 1_000_000
    reply = ask(
        FACULTY,
        sockets.bound_endpoint(silent_router),
        ProgramRequest("Sistemas", 7, 2),
        timeout,
        context=context,
        security=OPEN,
    )
    assert isinstance(reply, NoAnswer)
    assert reply.attempts == ATTEMPTS_MAX
    assert timeout.us == 1_000_000
    silent_router.close()


def test_request_keeps_its_given_transaction_id(context: Context) -> None:
    silent_router = sockets.bind_request_router(context, "tcp://127.0.0.1:*", OPEN)
    timeout = AdaptiveTimeout(min_us=1, max_us=600_000)
    reply = ask(
        FACULTY,
        sockets.bound_endpoint(silent_router),
        REQUEST,
        timeout,
        context=context,
        security=OPEN,
        encoding=Encoding.JSON,
    )
    silent_router.close()
    assert isinstance(reply, NoAnswer)
    assert reply.transaction_id == "mine"


def test_closed_port_is_reported_without_waiting_for_the_timeout(context: Context) -> None:
    with tcp.socket() as reserved_socket:
        reserved_socket.bind(("127.0.0.1", 0))  # reserve the port without listening
        endpoint = f"tcp://127.0.0.1:{reserved_socket.getsockname()[1]}"
        reply = ask(FACULTY, endpoint, REQUEST, AdaptiveTimeout(1, LONG_US), context=context, security=OPEN)
    assert isinstance(reply, ProgramReply)
    assert (reply.res.transaction_id, reply.res.status, reply.res.code) == ("mine", "UNAVAILABLE", NOT_REACHED)
    assert f"faculty:1 at {endpoint}" in str(reply.res.reason)
    assert reply.elapsed_us < LONG_US / 2, "the client must not wait for the timeout"


def test_request_is_retried_at_once_after_a_disconnection_or_an_unknown_result(context: Context) -> None:
    first_router = sockets.bind_request_router(context, "tcp://127.0.0.1:*", OPEN)
    endpoint = sockets.bound_endpoint(first_router)
    with ThreadPoolExecutor(1) as pool:
        future = pool.submit(
            ask, FACULTY, endpoint, REQUEST, AdaptiveTimeout(1, LONG_US), context=context, security=OPEN
        )
        first_router.poll()
        first_router.close()
        second_router = sockets.bind_request_router(context, endpoint, OPEN)
        for res in (Res("mine", "UNKNOWN"), DENIED):
            second_router.poll()
            route, *_ = second_router.recv_multipart()
            sockets.send_parts(second_router, route, b"", wire.encode(res, Encoding.MSGPACK))
        reply = future.result()
        second_router.close()
    assert isinstance(reply, ProgramReply)
    assert (reply.res, reply.attempts) == (DENIED, 3)
    assert reply.elapsed_us < LONG_US / ATTEMPTS_MAX, "retries must not wait for the timeout"


def test_result_is_not_reached_if_the_handshake_never_completes(context: Context) -> None:
    """The port accepts connections but never responds, so the client waits for the full timeout."""
    with tcp.create_server(("127.0.0.1", 0)) as frozen_listener:
        endpoint = f"tcp://127.0.0.1:{frozen_listener.getsockname()[1]}"
        timeout = AdaptiveTimeout(1, 2 * THERE_WITHIN_US)
        reply = ask(FACULTY, endpoint, REQUEST, timeout, context=context, security=OPEN)
    assert isinstance(reply, ProgramReply)
    assert (reply.res.status, reply.res.code, reply.attempts) == ("UNAVAILABLE", NOT_REACHED, ATTEMPTS_MAX)
    assert reply.elapsed_us >= 2 * THERE_WITHIN_US


def test_client_that_was_paused_past_its_time_to_connect_still_tries(context, monkeypatch):
    monkeypatch.setattr(request_attempt, "_LAST_TRY_US", LONG_US)
    with sockets.bind_request_router(context, "tcp://127.0.0.1:*", OPEN) as router, ThreadPoolExecutor(1) as pool:
        endpoint, now_us = sockets.bound_endpoint(router), read_clock().boot_us
        attempt = pool.submit(send_once, FACULTY, endpoint, b"ping", now_us + LONG_US, context, OPEN, now_us - 1)
        while not attempt.done():
            if router.poll(10):
                sockets.send_parts(router, router.recv_multipart()[0], b"", b"pong")
    assert attempt.result().answer == b"pong"


# --- one request and its attempts

REQUEST = ProgramRequest("Sistemas", 7, 2, transaction_id="mine")
DENIED = Res("mine", "DENIED", "NOT_ENOUGH_ROOMS", "full")
UNAVAILABLE = Res("mine", "UNAVAILABLE", "BUSY", "too many")


def deliver(retry_state: RequestRetryState, res: Res, now_us: int = 0) -> Res | None:
    reply = retry_state.on_payload(wire.encode(res, Encoding.MSGPACK), now_us)
    return None if reply is None else reply.res


def test_attempts_share_one_timeout_and_one_payload() -> None:
    retry_state = RequestRetryState(REQUEST, AdaptiveTimeout(1, 3_000), 100)
    assert [retry_state.next_attempt() for _ in range(ATTEMPTS_MAX + 1)] == [1_600, 2_350, 3_100, None]
    assert wire.decode_program_request(retry_state.payload) == (REQUEST, Encoding.MSGPACK)


def test_a_request_without_an_id_gets_one_for_all_its_attempts() -> None:
    retry_state = RequestRetryState(REQUEST._replace(transaction_id=None), AdaptiveTimeout(), 0)
    request, _ = wire.decode_program_request(retry_state.payload)
    assert isinstance(request, ProgramRequest)
    assert (
        request.transaction_id
        == retry_state.transaction_id
        != RequestRetryState(REQUEST, AdaptiveTimeout(), 0).transaction_id
    )


def test_timeout_is_updated_from_the_reply_latency() -> None:
    timeout = AdaptiveTimeout(min_us=1, max_us=3_000)
    retry_state = RequestRetryState(REQUEST, timeout, 100)
    retry_state.next_attempt()
    reply = retry_state.on_payload(wire.encode(DENIED, Encoding.JSON), 150)
    assert reply is not None
    assert (reply.res, reply.elapsed_us, reply.attempts, timeout.us) == (DENIED, 50, 1, 50 + 4 * 25)


def test_reply_for_another_transaction_is_ignored() -> None:
    retry_state = RequestRetryState(REQUEST, AdaptiveTimeout(), 0)
    retry_state.next_attempt()
    assert deliver(retry_state, DENIED._replace(transaction_id="another")) is None
    assert retry_state.on_payload(b"", 0) is None
    assert deliver(retry_state, DENIED) == DENIED


def test_unavailable_becomes_unknown_if_an_earlier_attempt_went_unanswered() -> None:
    retry_state = RequestRetryState(REQUEST, AdaptiveTimeout(), 0)
    retry_state.next_attempt()
    assert deliver(retry_state, UNAVAILABLE) == UNAVAILABLE
    retry_state.next_attempt()
    unknown_result = deliver(retry_state, UNAVAILABLE)
    assert unknown_result is not None
    assert (unknown_result.transaction_id, unknown_result.status, unknown_result.code) == ("mine", "UNKNOWN", None)
    assert deliver(retry_state, DENIED) == DENIED


# --- refused keys


class Faculty(GuardedListener):
    """A faculty's listener for programs. Only the keys of the `allowed` principals are allowed at the start."""

    def __init__(self, keys: Path, *allowed: Principal) -> None:
        for owner in (FACULTY, PROGRAM):
            key_pair = new_keys(owner, "2026-01-31T12:00:00Z")
            save_secret(keys, key_pair)
            if owner in allowed:
                add_to_allow_list(keys, key_pair.public)
        super().__init__(keys, FACULTY, PROGRAMS, [DENIED])


@pytest.fixture
def short_refusal_delay(monkeypatch: pytest.MonkeyPatch) -> None:
    """Disconnect refused keys sooner."""
    monkeypatch.setattr("nodes.transport.zap_handler.REFUSAL_DELAY_US", 100_000)


def ask_with_keys(endpoint: str, keys: Path, context: Context) -> ProgramReply | NoAnswer:
    security = CurveSecurity(keys, PROGRAM, ())
    return ask(FACULTY, endpoint, REQUEST, AdaptiveTimeout(1, 60_000_000), context=context, security=security)


@pytest.mark.usefixtures("short_refusal_delay")
def test_refused_key_is_reported_after_one_attempt(context: Context, tmp_path: Path) -> None:
    faculty = Faculty(tmp_path, FACULTY)
    reply = ask_with_keys(faculty.endpoint, tmp_path, context)
    faculty.close()
    assert isinstance(reply, ProgramReply)
    assert (reply.res.status, reply.res.code, reply.attempts) == ("UNAVAILABLE", NOT_LET_IN, 1)
    assert "faculty:1" in str(reply.res.reason)


@pytest.mark.usefixtures("short_refusal_delay")
def test_request_succeeds_if_the_key_is_allowed_while_retrying(
    context: Context, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("nodes.rooms.clients.auth_monitor.REFUSALS", 10_000)
    faculty = Faculty(tmp_path, FACULTY)
    allow_timer = Timer(0.3, add_to_allow_list, (tmp_path, load_secret(tmp_path, PROGRAM).public))
    allow_timer.start()
    reply = ask_with_keys(faculty.endpoint, tmp_path, context)
    allow_timer.join()
    faculty.close()
    assert isinstance(reply, ProgramReply)
    assert (reply.res, reply.attempts, faculty.request_count) == (DENIED, 1, 1)


@pytest.mark.usefixtures("short_refusal_delay")
def test_frozen_or_wrong_faculty_is_not_reported_as_refusing_the_key(context: Context, tmp_path: Path) -> None:
    """A peer that has not proved its identity has never seen the client's key."""
    Faculty(tmp_path / "keys", FACULTY).close()
    wrong_faculty = Faculty(tmp_path / "other", FACULTY, PROGRAM)
    with tcp.create_server(("127.0.0.1", 0)) as frozen_listener:
        for endpoint in (f"tcp://127.0.0.1:{frozen_listener.getsockname()[1]}", wrong_faculty.endpoint):
            outcome = send_once(
                FACULTY,
                endpoint,
                b"x",
                read_clock().boot_us + 600_000,
                context,
                CurveSecurity(tmp_path / "keys", PROGRAM, ()),
            )
            assert outcome[0] is None
            assert not outcome.was_let_in and not outcome.is_refused
    wrong_faculty.close()
    assert wrong_faculty.request_count == 0


def test_unanswered_attempt_with_an_admitted_key_is_not_reported_as_refused(context: Context, tmp_path: Path) -> None:
    faculty = Faculty(tmp_path, FACULTY, PROGRAM)
    faculty._listener.send = lambda *frames: None  # type: ignore[method-assign]
    security = CurveSecurity(tmp_path, PROGRAM, ())
    outcome = send_once(FACULTY, faculty.endpoint, b"x", read_clock().boot_us + 300_000, context, security)
    faculty.close()
    assert (outcome.answer, outcome.was_let_in, outcome.is_refused) == (None, True, False)
