"""State digests computed in real child processes: publication, failures, and what the child inherits."""

import errno
import os
import signal
import socket
from collections.abc import Callable, Iterator
from contextlib import closing
from hashlib import sha256
from pathlib import Path
from typing import Any

import msgpack
import pytest
from structlog.testing import capture_logs

from es.codec import LogEntry, encode_batch
from es.replication.digests import SMALL_LOG_INTERVAL_US
from es.replication.messages import Batches, Registered, StateDigest
from es.testing.example_ledger import Credit, Ledger
from nodes.replication.digests import hashing_process
from nodes.replication.digests.manager import NO_DIGEST, RESEND_US, RESTART_US, DigestManager
from tests.process.running_cluster import wait_for
from tests.unit.es.replication.driver import CLUSTER, B, Driver, register
from tests.waiting import WITHIN_S


class FaultyLedger(Ledger):
    """A ledger whose `to_plain` first calls `fault`."""

    fault: Any = None

    def fresh(self) -> Ledger:
        return type(self)()

    def to_plain(self) -> Any:
        if self.fault is not None:
            self.fault()
        return super().to_plain()


class Primary:
    """The primary `a` of a two-server cluster, with one committed ledger credit."""

    def __init__(self, machine: Ledger) -> None:
        self.driver = Driver(machines=[machine])
        self.digests = DigestManager(self.driver.replica.node, ["a", "b"])
        self.driver.become_primary()
        self.driver.submit("ana", Credit("r1", 5))
        self.driver.fsync()

    def reach_point(self, after_us: int = SMALL_LOG_INTERVAL_US, fault: Callable[[], object] | None = None) -> None:
        ledger: Any = self.driver.replica.node.fold.machines[Ledger.name]
        ledger.fault = fault
        self.driver.tick(after_us / 1_000)
        self.driver.fsync()

    def turn(self) -> list[Any]:
        return [effect.message for effect in self.digests.on_turn(self.driver.now)]

    def child(self) -> int:
        assert self.digests._job is not None
        return self.digests._job.process.pid

    def await_child(self) -> list[Any]:
        """Wait until the child process has exited, and return the messages sent in the next loop iteration."""
        os.waitid(os.P_PID, self.child(), os.WEXITED | os.WNOWAIT)
        return self.turn()


@pytest.fixture
def primary() -> Iterator[Primary]:
    primary = Primary(FaultyLedger())
    with closing(primary.digests):
        yield primary


@pytest.mark.slow
def test_digest_covers_the_state_at_the_digest_point_and_is_resent(primary: Primary) -> None:
    head = primary.driver.replica.node.chain.head
    primary.reach_point()
    primary.driver.submit("ana", Credit("r2", 7))
    body = msgpack.packb([[5, [["r1", [head.seq, 5]]]]])
    expected = StateDigest(CLUSTER, "a", head.seq, head.hash, "ledger 1", sha256(body).digest())
    assert primary.await_child() == [expected]
    assert primary.turn() == []
    primary.driver.now_us += RESEND_US
    assert primary.turn() == [expected]


@pytest.mark.slow
@pytest.mark.parametrize("is_equal", [True, False])
def test_the_fork_is_confirmed_only_by_an_equal_digest(primary: Primary, is_equal: bool) -> None:
    primary.reach_point()
    process, confirmations = primary.digests._job.process, []
    process.mark_digest_confirmed = lambda: confirmations.append(process.seq)
    [own] = primary.await_child()
    primary.digests.on_message(own._replace(node="b", seq=own.seq - 1))
    assert confirmations == []
    primary.digests.on_message(own._replace(node="b", digest=own.digest if is_equal else bytes(32)))
    assert confirmations == ([own.seq] if is_equal else [])


@pytest.mark.slow
def test_an_unchanged_state_is_not_hashed_again(primary: Primary) -> None:
    primary.driver.run_for(SMALL_LOG_INTERVAL_US / 1_000)
    primary.await_child()
    primary.driver.run_for(SMALL_LOG_INTERVAL_US / 1_000)
    assert primary.digests._job is None


@pytest.mark.parametrize("commits", [True, False])
def test_a_digest_is_published_only_if_its_batch_commits(primary: Primary, commits: bool) -> None:
    driver, node = primary.driver, primary.driver.replica.node
    driver.join()
    committed_head = node.chain.head
    driver.submit("ana", Credit("r2", 7))
    driver.fsync()
    speculative_head = node.chain.head
    driver.now_us += SMALL_LOG_INTERVAL_US
    driver.submit("ana", Credit("r3", 1))
    driver.fsync()
    assert primary.await_child() == []
    if commits:
        driver.ack()
    else:
        epoch = driver.epoch + 1
        entry = LogEntry(0, Ledger.name, "Credited", 1, "client", "other", (1,))
        other_batch = encode_batch(epoch, speculative_head.seq, committed_head.hash, committed_head.ts_us + 1, [entry])
        driver.deliver(Registered(register(epoch, B, B), 0))
        seq = other_batch.last_seq
        driver.deliver(Batches(CLUSTER, epoch, seq, committed_head.seq, committed_head.hash, seq, (other_batch.data,)))
    assert node.commit_seq >= speculative_head.seq
    assert [digest.hash for digest in primary.turn()] == ([speculative_head.hash] if commits else [])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("fault", "why"),
    [
        (lambda: {}["waiting"], "KeyError: 'waiting'"),  # type: ignore[index]
        (lambda: os.kill(os.getpid(), signal.SIGKILL), "the hashing process was killed by signal 9"),
    ],
)
def test_failed_digest_subprocess_is_logged_once_and_retried(primary: Primary, fault: Any, why: str) -> None:
    with capture_logs() as lines:
        for _ in range(2):
            primary.reach_point(fault=fault)
            assert primary.await_child() == []
    [line] = lines
    assert line["event"] == NO_DIGEST
    assert why in line["why"]
    with capture_logs() as lines:
        primary.reach_point()
        assert len(primary.await_child()) == 1
    assert [line["event"] for line in lines] == ["the state can be hashed again"]


def test_a_failed_fork_does_not_stop_the_server(primary: Primary, monkeypatch: pytest.MonkeyPatch) -> None:
    def fork() -> int:
        raise OSError(errno.ENOMEM, "Cannot allocate memory")

    monkeypatch.setattr(os, "fork", fork)
    with capture_logs() as lines:
        primary.reach_point()
    assert "Cannot allocate memory" in lines[0]["why"]
    assert primary.driver.replica.active


def test_hanging_digest_subprocess_holds_no_port_and_is_replaced(primary: Primary) -> None:
    with socket.create_server(("127.0.0.1", 0)):
        primary.reach_point(fault=signal.pause)
    hanging_pid = primary.child()
    wait_for(lambda: os.sched_getscheduler(hanging_pid) == os.SCHED_IDLE, "the child has the lowest priority")
    assert sorted(os.listdir(f"/proc/{hanging_pid}/fd")) == ["1", "2"]
    primary.reach_point()
    assert primary.child() == hanging_pid, "a point is skipped while a child is running"
    with capture_logs() as lines:
        primary.reach_point(RESTART_US)
    assert [line["why"] for line in lines] == ["the process did not finish in time"]
    assert len(primary.await_child()) == 1
    wait_for(lambda: primary.turn() == [] and not Path(f"/proc/{hanging_pid}").exists(), "the killed child is reaped")


def test_closing_leaves_no_digest_subprocess_running(primary: Primary, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(hashing_process, "EXIT_WITHIN_S", WITHIN_S)
    primary.reach_point(fault=signal.pause)
    child = primary.child()
    primary.digests.close()
    assert not Path(f"/proc/{child}").exists()


@pytest.mark.slow
@pytest.mark.parametrize("change", [{"cluster_id": "other"}, {"node": "a"}, {"node": "z"}])
def test_digests_from_unconfigured_peers_are_ignored(primary: Primary, change: dict[str, str]) -> None:
    primary.reach_point()
    [own_digest] = primary.await_child()
    primary.digests.on_message(own_digest._replace(**{"node": "b", "digest": bytes(32), **change}))
    assert (primary.digests.comparer.comparisons, primary.digests.ignored.total()) == (0, 1)
