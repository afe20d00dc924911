"""Many concurrent programs: each gets a result, concurrency is limited, and indefinite results are retried."""

from collections import Counter
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path
from threading import Thread

import pytest
import zmq

from nodes.config.cluster import ClusterConfig, single_host_config
from nodes.process.loop import Socket
from nodes.rooms import wire
from nodes.rooms.clients.request_to_send import ASKS_MAX, RequestToSend
from nodes.rooms.load.concurrent_requests import run_concurrently
from nodes.rooms.wire.messages import ProgramRequest, Res
from nodes.transport import sockets
from nodes.transport.curve import OPEN
from nodes.transport.encoding import Encoding
from nodes.transport.sockets import Context
from projections.rooms.history.latency import FinalReply

pytestmark = pytest.mark.slow

Answer = Callable[[str, int], Res | None]
"""Returns a scripted faculty's reply to a transaction's n-th request, or None for no reply."""


def run_programs(
    directory: Path, answer: Answer, programs: int, in_flight_max: int, answer_ms: int
) -> tuple[list[FinalReply], _ScriptedFaculty]:
    """Return the outcomes of the programs of one scripted faculty, and that faculty."""
    context = sockets.context()
    router = sockets.bind_request_router(context, "tcp://127.0.0.1:*", OPEN)
    config = single_host_config(directory, cluster_id="c", faculties=1)
    timing = replace(config.timing, answer_ms=answer_ms, retry_ms=answer_ms // 2)
    faculty = replace(config.faculties[0], endpoint=sockets.bound_endpoint(router))
    scripted_faculty = _ScriptedFaculty(router, answer)
    thread = Thread(target=scripted_faculty.run)
    thread.start()
    requests = [RequestToSend(faculty, ProgramRequest(f"Programa {n}", 7, 2, "t", f"id-{n}")) for n in range(programs)]
    try:
        replies = _run(replace(config, timing=timing), requests, in_flight_max, context)
    finally:
        scripted_faculty.is_stopped = True
        thread.join()
        router.close()
        context.term()
    return replies, scripted_faculty


def _run(
    config: ClusterConfig, requests: list[RequestToSend], in_flight_max: int, context: Context
) -> list[FinalReply]:
    reported_replies: list[FinalReply] = []
    replies = run_concurrently(config, requests, in_flight_max, context, lambda _: OPEN, reported_replies.append)
    assert reported_replies == replies
    return replies


class _ScriptedFaculty:
    """Collects requests until none arrives for 50 ms, then answers them all."""

    def __init__(self, router: Socket, answer: Answer) -> None:
        self._router = router
        self._answer = answer
        self.at_once_max = 0
        self.connections: set[bytes] = set()
        self.is_stopped = False

    def run(self) -> None:
        attempt_counts: Counter[str] = Counter()
        waiting: list[tuple[bytes, Res]] = []
        while not self.is_stopped:
            if self._router.poll(50):
                route, _, payload = self._router.recv_multipart(zmq.NOBLOCK)
                self.connections.add(route)
                request, _ = wire.decode_program_request(payload)
                assert isinstance(request, ProgramRequest)
                assert request.transaction_id is not None
                attempt_counts[request.transaction_id] += 1
                res = self._answer(request.transaction_id, attempt_counts[request.transaction_id])
                waiting += [(route, res)] if res else []
                self.at_once_max = max(self.at_once_max, len(waiting))
                continue
            for route, res in waiting:
                self._router.send_multipart((route, b"", wire.encode(res, Encoding.MSGPACK)))
            waiting.clear()


def test_every_program_gets_a_result_within_the_concurrency_limit(tmp_path: Path) -> None:
    replies, faculty = run_programs(tmp_path, lambda tx, n: Res(tx, "DENIED", "NOT_ENOUGH_ROOMS"), 10, 4, 1_000)
    assert sorted(reply.program for reply in replies) == [f"Programa {n}" for n in range(10)]
    assert {(reply.status, reply.code, reply.pattern, reply.attempts) for reply in replies} == {
        ("DENIED", "NOT_ENOUGH_ROOMS", "async", 1)
    }
    assert all(reply.us > 0 and reply.transaction_id == f"id-{reply.program.split()[1]}" for reply in replies)
    assert faculty.at_once_max == 4


@pytest.mark.parametrize("status", ["UNAVAILABLE", "UNKNOWN"])
def test_indefinite_result_is_retried_with_the_same_transaction_id(tmp_path: Path, status: str) -> None:
    replies, _ = run_programs(tmp_path, lambda tx, n: Res(tx, status if n == 1 else "CANCELED"), 2, 2, 1_000)
    assert [(reply.status, reply.attempts) for reply in replies] == [("CANCELED", 2)] * 2
    replies, _ = run_programs(tmp_path, lambda tx, n: Res(tx, status), 1, 1, 1_000)
    assert [(reply.status, reply.attempts) for reply in replies] == [(status, ASKS_MAX)]


def test_an_unanswered_request_is_resent_without_a_new_handshake(tmp_path: Path) -> None:
    replies, faculty = run_programs(tmp_path, lambda tx, n: Res(tx, "DENIED") if n > 1 else None, 1, 1, 100)
    assert [(reply.status, reply.attempts > 1) for reply in replies] == [("DENIED", True)]
    assert len(faculty.connections) == 1


def test_a_refusal_after_an_unknown_outcome_is_reported_as_unknown(tmp_path: Path) -> None:
    replies, _ = run_programs(tmp_path, lambda tx, n: Res(tx, "UNKNOWN" if n == 1 else "UNAVAILABLE"), 1, 1, 1_000)
    assert [reply.status for reply in replies] == ["UNKNOWN"]


@pytest.mark.parametrize("code", ["LIMIT_REACHED", "FAILED"])
def test_a_final_refusal_is_not_retried(tmp_path: Path, code: str) -> None:
    replies, _ = run_programs(tmp_path, lambda tx, n: Res(tx, "UNAVAILABLE", code), 1, 1, 1_000)
    assert [(reply.code, reply.attempts) for reply in replies] == [(code, 1)]


def test_a_request_lost_in_a_faculty_restart_is_resent(tmp_path: Path) -> None:
    config = single_host_config(tmp_path, cluster_id="c", faculties=1)
    config = replace(config, timing=replace(config.timing, answer_ms=100, retry_ms=50))
    with sockets.context() as context, ThreadPoolExecutor() as pool:
        with sockets.bind_request_router(context, "tcp://127.0.0.1:*", OPEN) as router:
            faculty = replace(config.faculties[0], endpoint=sockets.bound_endpoint(router))
            future = pool.submit(
                _run, config, [RequestToSend(faculty, ProgramRequest("P", 7, 2, "t", "id"))], 1, context
            )
            assert router.poll(60_000)
        with sockets.bind_request_router(context, faculty.endpoint, OPEN) as router:
            assert router.poll(60_000)
            route, *_ = router.recv_multipart()
            router.send_multipart((route, b"", wire.encode(Res("id", "DENIED"), Encoding.MSGPACK)))
            assert [reply.status for reply in future.result()] == ["DENIED"]
