"""A faculty with each messaging pattern, over real sockets, against scripted servers in this process."""

import json
import socket as tcp
from collections import Counter
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import closing
from dataclasses import replace
from pathlib import Path
from threading import Thread

import pytest
import zmq

from es.replication.clock_reading import ClockReading
from nodes.config.cluster import PROFILES, ClusterConfig, single_host_config
from nodes.process.loop import Loop, drain
from nodes.replication.heartbeat_format import ServerHeartbeat, encode_node_heartbeat
from nodes.rooms import principals, wire
from nodes.rooms.clients.program_client import AdaptiveTimeout, NoAnswer, ProgramReply, ask
from nodes.rooms.faculty import async_pattern, broker_pattern, program_registry
from nodes.rooms.faculty.io_shell import FacultyShell, Uplink, build_faculty_settings
from nodes.rooms.permissions import ROLES
from nodes.rooms.wire.messages import ProgramRequest, Receipt, Res
from nodes.transport import sockets
from nodes.transport.authenticator import Authenticator
from nodes.transport.curve import OPEN
from nodes.transport.encoding import Encoding, pack_payloads, parse
from nodes.transport.sockets import Context
from projections.rooms.commands import Answer, Proposal, Reserve

pytestmark = pytest.mark.slow

ANY_PORT = "tcp://127.0.0.1:*"
FACULTY = principals.faculty(1)
TIMING = replace(PROFILES["slow"], retry_ms=300)
Reply = ProgramReply | NoAnswer


class ScriptedServer:
    """A fake server that proposes the requested rooms and confirms every acceptance."""

    def __init__(self, name: str, context: Context) -> None:
        self._name = self.announced_name = name
        self._router = sockets.bind_request_router(context, ANY_PORT, OPEN)
        self._pub = sockets.bind_heartbeat_publisher(context, ANY_PORT, OPEN)
        self.requests = sockets.bound_endpoint(self._router)
        self.heartbeats = sockets.bound_endpoint(self._pub)
        self.epoch = 1
        self.is_active = False
        self.is_mute = False
        self.received: list[Reserve | Answer] = []
        self.payloads = 0
        self.peers: set[bytes] = set()

    def turn(self) -> None:
        """Publish a heartbeat, then answer the pending requests."""
        heartbeat = ServerHeartbeat(
            self.announced_name, "primary", self.epoch, 0, self.is_active, self.requests, ("a", "b")
        )
        self._pub.send(encode_node_heartbeat(heartbeat))
        self._router.poll(10)
        for peer, empty, payload in drain(self._router):
            assert empty == b""
            self.payloads += 1
            self.peers.add(peer)
            decoded = wire.decode_requests(payload)
            answers = [self._answer(message) for message in decoded.messages]
            if not self.is_mute:
                for frame in pack_payloads(answers, decoded.encoding):
                    self._send(peer, frame)

    def _send(self, peer: bytes, frame: bytes) -> None:
        try:
            self._router.send_multipart([peer, b"", frame])
        except zmq.ZMQError as error:  # a retrying REQ peer has closed its old connection
            if error.errno != zmq.EHOSTUNREACH:
                raise

    def _answer(self, message: object) -> bytes:
        assert isinstance(message, Reserve | Answer)
        self.received.append(message)
        if isinstance(message, Reserve):
            classrooms = tuple(f"C{n}" for n in range(message.classrooms))
            labs = tuple(f"L{n}" for n in range(message.labs))
            return wire.encode(Proposal(message.transaction_id, classrooms, labs, (), 1), Encoding.MSGPACK)
        receipt = Receipt(self.epoch, len(self.received), "ab" * 32, 2)
        return wire.encode(
            Res(message.transaction_id, "ACCEPTED", None, self._name, (), (), (), receipt), Encoding.MSGPACK
        )

    def close(self) -> None:
        self._router.close()
        self._pub.close()


class FacultyHarness:
    """Two scripted servers and one faculty whose loop runs in a thread."""

    def __init__(self, pattern: str, directory: Path, **wrong_endpoints: str) -> None:
        """`wrong_endpoints` replace server a's endpoints in the faculty's configuration."""
        self.context = sockets.context()
        self.a, self.b = ScriptedServer("a", self.context), ScriptedServer("b", self.context)
        config = self._config(pattern, directory, wrong_endpoints)
        uplinks: dict[str, Callable[[FacultyShell], Uplink]] = {
            "async": async_pattern.DealerUplink,
            "lbb": broker_pattern.ReqUplink,
        }
        program_registry.create(config.faculty(1).data)
        self._loop = Loop()
        authenticator = Authenticator(OPEN, self._loop, self.context, ROLES)
        self.shell = FacultyShell(
            config, config.faculty(1), pattern, self._loop, self.context, authenticator, uplinks[pattern]
        )
        self._thread = Thread(target=self._loop.run, args=(self.shell,))
        self._thread.start()
        self._programs = ThreadPoolExecutor(8)

    def _config(self, pattern: str, directory: Path, wrong_endpoints: dict[str, str]) -> ClusterConfig:
        config = single_host_config(directory, cluster_id="c", faculties=1, pattern=pattern, timing=TIMING)
        a, b = config.servers
        return replace(
            config,
            servers=(
                replace(a, **({"requests": self.a.requests, "heartbeats": self.a.heartbeats} | wrong_endpoints)),
                replace(b, requests=self.b.requests, heartbeats=self.b.heartbeats),
            ),
            faculties=(replace(config.faculties[0], endpoint=ANY_PORT),),
        )

    def ask(self, transaction_id: str, encoding: Encoding = Encoding.MSGPACK) -> Future[Reply]:
        request = ProgramRequest("Sistemas", 7, 2, None, transaction_id)
        return self._programs.submit(
            ask,
            FACULTY,
            self.shell.endpoint,
            request,
            AdaptiveTimeout(),
            context=self.context,
            security=OPEN,
            encoding=encoding,
        )

    def run_until(self, condition: Callable[[], object]) -> None:
        """Run the servers until the condition holds. pytest's timeout limits the wait."""
        while not condition():
            self.a.turn()
            self.b.turn()

    def close(self) -> None:
        self._loop.stop()
        self._thread.join()
        self._programs.shutdown()
        self.shell.close()
        self._loop.close()
        self.a.close()
        self.b.close()
        self.context.term()


@pytest.fixture(params=["async", "lbb"])
def harness(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[FacultyHarness]:
    new_harness = FacultyHarness(request.param, tmp_path)
    yield new_harness
    new_harness.close()


def result(future: Future[Reply]) -> Res:
    reply = future.result()
    assert isinstance(reply, ProgramReply)
    return reply.res


@pytest.mark.parametrize("encoding", Encoding)
def test_program_gets_its_result_in_either_encoding(harness: FacultyHarness, encoding: Encoding) -> None:
    harness.a.is_active = True
    reply = harness.ask("t1", encoding)
    harness.run_until(reply.done)
    assert result(reply).status == "ACCEPTED"
    assert harness.a.received == [
        Reserve("t1", 1, "Facultad 1", 1, "Sistemas", "2025-2", 7, 2, default_term=True, local_id=True),
        Answer("t1", 1, True),
    ]
    assert harness.shell.status()["follows"] == "a"
    assert len(harness.a.peers) == 1


def test_many_programs_at_once_each_get_their_own_result(harness: FacultyHarness) -> None:
    harness.a.is_active = True
    replies = {f"t{n}": harness.ask(f"t{n}") for n in range(8)}
    harness.run_until(lambda: all(reply.done() for reply in replies.values()))
    assert [result(reply).transaction_id for reply in replies.values()] == list(replies)
    expected_peers = {"async": 1, "lbb": 8}[harness.shell.status()["pattern"]]
    assert len(harness.a.peers) == expected_peers


def test_a06_a_lost_server_is_replaced_in_the_middle_of_a_transaction(harness: FacultyHarness) -> None:
    harness.a.is_active = harness.a.is_mute = True
    reply = harness.ask("t1")
    harness.run_until(lambda: harness.a.received)
    harness.a.is_active, harness.b.is_active, harness.b.epoch = False, True, 2
    harness.run_until(reply.done)
    assert result(reply).reason == "b"
    assert {message.transaction_id for message in harness.b.received} == {"t1"}
    assert harness.shell.core.server_changes == 1


def test_idle_faculty_sleeps_but_sends_its_next_request_to_the_new_primary(
    harness: FacultyHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    turns, real_on_turn = Counter[str](), harness.shell.on_turn

    def on_turn(now: ClockReading) -> None:
        turns["all"] += 1
        real_on_turn(now)

    def is_asleep() -> bool:
        turns_before = turns["all"]
        for _ in range(5):
            harness.a.turn()
        return turns["all"] == turns_before

    monkeypatch.setattr(harness.shell, "on_turn", on_turn)
    harness.a.is_active = True
    harness.run_until(is_asleep)
    harness.a.is_active, harness.b.is_active, harness.b.epoch = False, True, 2
    harness.b.turn()
    reply = harness.ask("t1")
    harness.run_until(reply.done)
    assert result(reply).reason == "b"
    assert harness.a.received == []


def test_idle_faculty_follows_a_new_primary_without_waiting_for_a_long_heartbeat_timeout(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    an_hour = replace(TIMING, hb_interval_ms=100, hb_liveness=36_000, grace_ms=3_600_000)
    monkeypatch.setattr(f"{__name__}.TIMING", an_hour)
    with closing(FacultyHarness("async", tmp_path)) as harness:
        harness.a.is_active = True
        harness.run_until(lambda: harness.shell.status()["follows"] == "a")
        harness.a.is_active, harness.b.is_active, harness.b.epoch = False, True, 2
        harness.run_until(lambda: harness.shell.status()["follows"] == "b")


def test_heartbeat_under_another_servers_name_is_ignored(harness: FacultyHarness) -> None:
    """CP11: a forged heartbeat could direct faculties to a passive server, or away from the primary."""
    harness.a.is_active, harness.a.announced_name = True, "b"
    ignored = harness.shell.metrics.ignored
    harness.run_until(lambda: ignored["not_its_own"])
    assert harness.shell.status()["follows"] is None
    harness.a.announced_name = "a"
    harness.run_until(lambda: harness.shell.status()["follows"] == "a")


def test_a_server_that_does_not_answer_is_asked_again_with_the_same_id(harness: FacultyHarness) -> None:
    harness.a.is_active = harness.a.is_mute = True
    reply = harness.ask("t1")
    harness.run_until(lambda: len(harness.a.received) >= 2)
    harness.a.is_mute = False
    harness.run_until(reply.done)
    assert result(reply).status == "ACCEPTED"
    assert {message.transaction_id for message in harness.a.received} == {"t1"}


def test_a21_program_id_is_saved_before_the_server_receives_it(harness: FacultyHarness, tmp_path: Path) -> None:
    harness.a.is_active = True
    reply = harness.ask("t1")
    harness.run_until(lambda: harness.a.received)
    saved_registry = json.loads((tmp_path / "faculty-1" / "programs.json").read_text())
    assert saved_registry["programs"] == {"Sistemas": 1}
    harness.run_until(reply.done)


@pytest.mark.parametrize("garbage", [b"", b"{", b"\xc1\xc1", b"[1, 2]", b'{"programa": 1}'])
def test_a_malformed_request_is_answered_invalid_and_nothing_stops(harness: FacultyHarness, garbage: bytes) -> None:
    req = sockets.request_req(harness.context, harness.shell.endpoint, FACULTY, OPEN)
    req.send(garbage)
    assert req.poll(60_000), "it is answered without any server"
    answer = parse(req.recv()).items[0]
    assert (answer["status"], answer["code"]) == ("INVALID", "BAD_FIELD")
    req.close()
    harness.a.is_active = True
    reply = harness.ask("t1")
    harness.run_until(reply.done)
    assert result(reply).status == "ACCEPTED"


def test_async_faculty_sends_pending_requests_in_one_payload(tmp_path: Path) -> None:
    harness = FacultyHarness("async", tmp_path)
    try:
        replies = [harness.ask(f"t{n}") for n in range(8)]  # they wait for an active server …
        harness.run_until(lambda: harness.shell.core.in_flight == 8)
        harness.a.is_active = True  # … and its first heartbeat sends them all
        harness.run_until(lambda: harness.a.received)
        assert (len(harness.a.received), harness.a.payloads) == (8, 1)
        harness.run_until(lambda: all(reply.done() for reply in replies))
    finally:
        harness.close()


def test_a_req_faculty_opens_no_more_connections_than_its_bound(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    class TwoConnectionUplink(broker_pattern.ReqUplink):
        def __init__(self, shell: FacultyShell) -> None:
            super().__init__(shell, connections_max=2)

    monkeypatch.setattr(broker_pattern, "ReqUplink", TwoConnectionUplink)
    harness = FacultyHarness("lbb", tmp_path)
    try:
        harness.a.is_active = harness.a.is_mute = True
        replies = [harness.ask(f"t{n}") for n in range(8)]
        harness.run_until(lambda: len(harness.a.received) >= 2)
        assert len(harness.a.peers) == 2
        harness.a.is_mute = False
        harness.run_until(lambda: all(reply.done() for reply in replies))
        assert {result(reply).status for reply in replies} == {"ACCEPTED"}
    finally:
        harness.close()


def test_result_for_a_disconnected_program_is_counted_as_ignored(harness: FacultyHarness) -> None:
    harness.a.is_active = True
    ignored = harness.shell.metrics.ignored
    request_count = 0
    while not ignored["program_gone"]:  # the router may notice a little later than the program leaves
        request_count += 1
        harness.a.is_mute = True
        req = sockets.request_req(harness.context, harness.shell.endpoint, FACULTY, OPEN)
        req.send(wire.encode(ProgramRequest("Sistemas", 7, 2, None, f"t{request_count}"), Encoding.JSON))
        harness.run_until(lambda: harness.shell.core.in_flight)
        req.close()
        harness.a.is_mute = False
        harness.run_until(lambda: not harness.shell.core.in_flight)
    assert harness.shell.core.results["ACCEPTED"] == request_count


@pytest.mark.parametrize("pattern", ["async", "lbb"])
@pytest.mark.parametrize(
    ("address", "status"), [("requests", "UNKNOWN"), ("heartbeats", "UNAVAILABLE")], ids=["requests", "heartbeats"]
)
def test_error_names_the_unreachable_address_of_a_server(
    tmp_path: Path, pattern: str, address: str, status: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("nodes.rooms.faculty.unreachable_servers.SILENT_US", 1_000)
    monkeypatch.setattr(f"{__name__}.TIMING", replace(TIMING, answer_ms=1_000))
    with tcp.socket() as reserved_socket:
        reserved_socket.bind(("127.0.0.1", 0))  # reserve the port without listening
        wrong_endpoint = f"tcp://127.0.0.1:{reserved_socket.getsockname()[1]}"
        harness = FacultyHarness(pattern, tmp_path, **{address: wrong_endpoint})
        try:
            harness.a.is_active = True
            harness.run_until(lambda: harness.shell.status()["unreached"] == {"a": [wrong_endpoint]})
            reply = harness.ask("t1")
            harness.run_until(reply.done)
            assert result(reply).status == status
            assert f"server a does not answer at {wrong_endpoint}" in str(result(reply).reason)
        finally:
            harness.close()


def test_server_is_no_longer_listed_as_unreached_once_it_responds(
    harness: FacultyHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("nodes.rooms.faculty.unreachable_servers.SILENT_US", 1_000)
    unreached = lambda: harness.shell.status()["unreached"]  # noqa: E731 - shorter than a function
    while "a" not in unreached():
        harness.b.turn()
    assert unreached()["a"] == [harness.a.heartbeats]
    harness.run_until(lambda: not unreached())


@pytest.mark.parametrize(
    ("pattern", "retry_ms", "burst_retry_ms"), [("async", 1_000, 0), ("lbb", 1_000, 4_000), ("lbb", 2_000, 3_000)]
)
def test_a_busy_request_reply_faculty_retries_later_but_before_a_proposal_expires(
    tmp_path: Path, pattern: str, retry_ms: int, burst_retry_ms: int
) -> None:
    config = single_host_config(tmp_path, cluster_id="c", faculties=1, pattern=pattern)
    config = replace(config, timing=replace(config.timing, retry_ms=retry_ms, ack_timeout_ms=5_000))
    assert build_faculty_settings(config, config.faculties[0]).burst_retry_us == burst_retry_ms * 1_000
