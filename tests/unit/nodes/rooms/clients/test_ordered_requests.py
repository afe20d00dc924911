"""Requests are sent in order on one connection, within a concurrency limit, and retries precede new requests."""

from collections import Counter
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from threading import Thread

import pytest
import zmq

from nodes.config.cluster import single_host_config
from nodes.rooms import wire
from nodes.rooms.clients import ordered_requests
from nodes.rooms.clients.ordered_requests import ask_in_order
from nodes.rooms.clients.request_to_send import ASKS_MAX, RequestToSend
from nodes.rooms.wire.messages import ProgramRequest, Res
from nodes.transport import sockets
from nodes.transport.curve import OPEN
from nodes.transport.encoding import Encoding
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements

pytestmark = pytest.mark.slow

Answer = Callable[[str, int], Res | None]
"""Returns the faculty's reply to a transaction's n-th request, or None for no reply."""


class Faculty:
    """Collects requests until none arrives for 50 ms, then answers them in reverse order."""

    def __init__(self, answer: Answer) -> None:
        self.context = sockets.context()
        self._router = sockets.bind_request_router(self.context, "tcp://127.0.0.1:*", OPEN)
        self.endpoint = sockets.bound_endpoint(self._router)
        self._answer = answer
        self._is_stopped = False
        self.received_ids: list[str] = []
        self.batch_sizes: list[int] = []
        self._thread = Thread(target=self._run)
        self._thread.start()

    def _run(self) -> None:
        counts: Counter[str] = Counter()
        waiting: list[tuple[bytes, Res | None]] = []
        while not self._is_stopped:
            if self._router.poll(50):
                route, _, payload = self._router.recv_multipart(zmq.NOBLOCK)
                for request in wire.decode_program_array(payload).messages:
                    assert isinstance(request, ProgramRequest) and request.transaction_id is not None
                    counts[request.transaction_id] += 1
                    self.received_ids.append(request.transaction_id)
                    waiting.append((route, self._answer(request.transaction_id, counts[request.transaction_id])))
            elif waiting:
                self.batch_sizes.append(len(waiting))
                for route, res in reversed(waiting):
                    if res is not None:
                        self._router.send_multipart((route, b"", wire.encode(res, Encoding.MSGPACK)))
                waiting.clear()

    def close(self) -> None:
        self._is_stopped = True
        self._thread.join()
        self._router.close()
        self.context.term()


def send_requests(
    directory: Path, answer: Answer, requests: int, in_flight_max: int, last: str = "", answer_ms: int = 10_000
) -> tuple[Faculty, dict[str, str]]:
    """Send requests, stopping after the result of `last`. Returns the faculty and the status of each result."""
    faculty = Faculty(answer)
    faculty_config = replace(
        single_host_config(directory, cluster_id="c", faculties=1).faculties[0], endpoint=faculty.endpoint
    )
    to_send = [
        RequestToSend(faculty_config, ProgramRequest("Física", 1, 0, "t", f"{number}")) for number in range(requests)
    ]
    results: dict[str, str] = {}

    def on_result(faculty_id: int, res: Res) -> bool:
        assert (faculty_id, res.transaction_id in results) == (faculty_config.id, False)
        results[res.transaction_id] = res.status
        return last not in results

    try:
        ask_in_order(to_send, answer_ms, faculty.context, lambda _: OPEN, in_flight_max, on_result)
    finally:
        faculty.close()
    return faculty, results


def denied(transaction_id: str, _: int) -> Res:
    return Res(transaction_id, "DENIED")


def test_requests_are_sent_in_order_within_the_concurrency_limit(tmp_path: Path) -> None:
    faculty, results = send_requests(tmp_path, denied, 10, 4)
    assert faculty.received_ids == [f"{number}" for number in range(10)]
    assert max(faculty.batch_sizes) == 4
    assert results == dict.fromkeys(faculty.received_ids, "DENIED")


def test_indefinite_results_are_retried_before_new_requests(tmp_path: Path) -> None:
    def refuse_at_first(transaction_id: str, count: int) -> Res:
        return Res(transaction_id, "UNAVAILABLE" if transaction_id in "0123" and count == 1 else "DENIED")

    faculty, results = send_requests(tmp_path, refuse_at_first, 6, 4)
    assert faculty.received_ids == ["0", "1", "2", "3"] * 2 + ["4", "5"]
    assert set(results.values()) == {"DENIED"}
    faculty, results = send_requests(tmp_path, lambda transaction_id, _: Res(transaction_id, "UNKNOWN"), 1, 4)
    assert (faculty.received_ids, results) == (["0"] * ASKS_MAX, {"0": "UNKNOWN"})


def test_no_new_request_is_sent_after_the_callback_returns_false(tmp_path: Path) -> None:
    faculty, results = send_requests(tmp_path, denied, 10, 4, last="3")
    assert faculty.received_ids == ["0", "1", "2", "3"]
    assert sorted(results) == faculty.received_ids, "requests in flight must finish"


def test_lost_requests_are_sent_again_in_their_order(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(ordered_requests, "SILENT_US", 200_000)

    def lose_the_first(transaction_id: str, count: int) -> Res | None:
        return Res(transaction_id, "UNAVAILABLE" if transaction_id == "2" else "DENIED") if count > 1 else None

    faculty, results = send_requests(tmp_path, lose_the_first, 3, 3)
    assert faculty.received_ids[:6] == ["0", "1", "2"] * 2
    assert results == {"0": "DENIED", "1": "DENIED", "2": "UNKNOWN"}, "the first attempt may have been executed"


@pytest.mark.parametrize("second_id", [1, 2])
def test_requests_with_the_same_transaction_id_each_get_a_result(tmp_path: Path, second_id: int) -> None:
    faculty = Faculty(denied)
    config = single_host_config(tmp_path, cluster_id="c", faculties=3)
    rows = [(1, "same", "MO 08:00-10:00"), (second_id, "same", "TU 08:00-10:00"), (3, "last", "MO 08:00-10:00")]
    requests = [
        RequestToSend(
            replace(config.faculty(faculty_id), endpoint=faculty.endpoint),
            ProgramRequest("Física", 1, 0, "t", transaction_id, fit=Requirements(hours=parse_meeting_times([hours]))),
        )
        for faculty_id, transaction_id, hours in rows
    ]
    results = []

    def on_result(faculty_id: int, res: Res) -> bool:
        results.append((faculty_id, res.transaction_id))
        return True

    try:
        ask_in_order(requests, 10_000, faculty.context, lambda _: OPEN, 50, on_result)
    finally:
        faculty.close()
    assert sorted(results) == [row[:2] for row in rows]
