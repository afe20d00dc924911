"""Following a log yields every batch once and in order, even if the log is replaced."""

import os
import shutil
from collections.abc import Iterator, Sequence
from concurrent.futures import Executor, ProcessPoolExecutor
from contextlib import closing
from dataclasses import replace
from multiprocessing import get_context
from pathlib import Path

import pytest

from es.codec import Batch
from es.errors import LogMissing, WrongCluster
from es.log.base import LogWrite, NodeIdentity
from es.log.chain_rules import head_of
from es.log.lmdb_log import LmdbLog
from nodes.process.parent_death import die_with_parent
from ops.errors import INTEGRITY, OperationError
from ops.log.commit_points import CommittedEvent
from ops.log.follow import GONE_MAX_S, LogTailer
from tests.contract.chains import IDENTITY, chain

BATCHES = chain(6)
WIPED = replace(IDENTITY, incarnation="9b01")


def make(directory: Path, batches: Sequence[Batch], identity: NodeIdentity = IDENTITY) -> None:
    LmdbLog.create(directory, identity).close()
    add(directory, batches)


def add(directory: Path, batches: Sequence[Batch], commit_seq: int | None = None) -> None:
    with closing(LmdbLog.open(directory)) as log:
        log.write(LogWrite(batches, commit_seq=batches[-1].last_seq if commit_seq is None and batches else commit_seq))


@pytest.fixture(scope="module")
def servers() -> Iterator[Executor]:
    """Start a separate process that writes logs, because a process can open an LMDB path only once."""
    spawn = get_context("spawn")
    with ProcessPoolExecutor(1, spawn, initializer=die_with_parent, initargs=(os.getpid(),)) as process:
        yield process


class Follower:
    """Follows a log whose first three batches it has already read."""

    def __init__(self, directory: Path, servers: Executor) -> None:
        self._servers = servers
        self.directory = directory
        self.make(BATCHES[:3], IDENTITY)
        self.notices: list[str] = []
        self.now_s = 0.0
        self.log = LogTailer(directory, self.notices.append, lambda: self.now_s)
        assert self.news() == BATCHES[:3]

    def make(self, batches: Sequence[Batch], identity: NodeIdentity = WIPED) -> None:
        self._servers.submit(make, self.directory, batches, identity).result()

    def add(self, batches: Sequence[Batch], commit_seq: int | None = None) -> None:
        self._servers.submit(add, self.directory, batches, commit_seq).result()

    def news(self) -> list[Batch]:
        return list(self.log.read_new_batches())

    def poll_twice(self) -> list[Batch]:
        """Poll twice: the first poll detects a replaced log, and the second reads it."""
        return self.news() + self.news()

    def replace(self, batches: list[Batch], identity: NodeIdentity = WIPED) -> None:
        """Replace the log, as when an operator moves a server's directory away and rebuilds it."""
        self.move_away()
        self.make(batches, identity)

    def move_away(self) -> None:
        self.directory.rename(self.directory.with_name(f"old-{len(list(self.directory.parent.iterdir()))}"))


@pytest.fixture
def follower(tmp_path: Path, servers: Executor) -> Iterator[Follower]:
    follower = Follower(tmp_path / "server-b", servers)
    with closing(follower.log):
        yield follower


def test_newly_committed_batches_are_returned_once(follower: Follower) -> None:
    follower.add(BATCHES[3:5], commit_seq=BATCHES[3].last_seq)
    assert (follower.news(), follower.news()) == (BATCHES[3:4], [])
    follower.add(BATCHES[5:])
    assert (follower.news(), follower.notices) == (BATCHES[4:], [])


def test_an_uncommitted_event_is_reported_only_while_it_is_new(follower: Follower) -> None:
    assert follower.log.recent_uncommitted_seq(1) == 0
    follower.add(BATCHES[3:], commit_seq=BATCHES[2].last_seq)
    assert (follower.news(), follower.log.recent_uncommitted_seq(1)) == ([], BATCHES[-1].last_seq)
    follower.now_s += 2
    assert follower.log.recent_uncommitted_seq(1) == 0


def test_a_known_committed_event_is_read_before_its_commit_point_is_stored(follower: Follower) -> None:
    follower.add(BATCHES[3:], commit_seq=BATCHES[2].last_seq)
    assert follower.news() == []
    follower.log.known_committed = CommittedEvent(BATCHES[4].first_seq, BATCHES[4].hash.hex())
    assert (follower.news(), follower.log.commit_seq()) == (BATCHES[3:5], BATCHES[4].last_seq)
    follower.add([], commit_seq=BATCHES[5].last_seq)
    assert follower.news() == BATCHES[5:]


@pytest.mark.parametrize("seq", [BATCHES[3].last_seq, BATCHES[4].last_seq], ids=["another hash", "past the end"])
def test_a_committed_event_that_the_log_lacks_does_not_commit_its_batches(follower: Follower, seq: int) -> None:
    follower.add(BATCHES[3:4], commit_seq=BATCHES[2].last_seq)
    follower.log.known_committed = CommittedEvent(seq, BATCHES[4].hash.hex())
    assert (follower.news(), follower.log.commit_seq()) == ([], BATCHES[2].last_seq)


def test_a_poll_during_a_commit_does_not_hide_that_commit(follower: Follower) -> None:
    """LMDB writes a commit to the data file first, and then makes it visible to readers through the lock file."""
    with (follower.directory / "lock.mdb").open("r+b", buffering=0) as lock_file:
        before_commit = lock_file.read()
        follower.add(BATCHES[3:4])
        after_commit = os.pread(lock_file.fileno(), len(before_commit), 0)

        os.pwrite(lock_file.fileno(), before_commit, 0)
        assert follower.news() == []
        os.pwrite(lock_file.fileno(), after_commit, 0)
        assert follower.news() == BATCHES[3:4]


def test_polling_an_unchanged_log_reads_no_batches(follower: Follower, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delattr(LmdbLog, "_decode")
    assert follower.news() == []


def test_rebuilt_log_is_followed_from_the_previous_position(follower: Follower) -> None:
    follower.replace([])
    assert follower.poll_twice() == []
    for batch in BATCHES[:3]:
        follower.add([batch])
        assert follower.news() == []
    follower.add(BATCHES[3:])
    assert (follower.news(), follower.news()) == (BATCHES[3:], [])
    [notice] = follower.notices
    assert notice == (
        f"the log in {follower.directory} was replaced: continuing in the new one after seq 9 once it has caught "
        "up (now at seq 0)"
    )


def test_longer_replacement_log_is_followed_immediately(follower: Follower) -> None:
    follower.replace(BATCHES)
    assert follower.poll_twice() == BATCHES[3:]
    assert follower.notices == [f"the log in {follower.directory} was replaced: continuing in the new one after seq 9"]


def test_a_data_file_that_is_exchanged_within_its_directory_is_noticed(follower: Follower) -> None:
    other = follower.directory.with_name("other")
    make(other, BATCHES, WIPED)
    (other / "data.mdb").rename(follower.directory / "data.mdb")
    shutil.copy(other / "last_write", follower.directory / "last_write")
    assert follower.poll_twice() == BATCHES[3:]


def test_unread_batches_of_a_replaced_log_are_still_returned(follower: Follower) -> None:
    follower.add(BATCHES[3:4])
    follower.replace([])
    assert follower.news() == BATCHES[3:4]
    follower.add(BATCHES)
    assert follower.poll_twice() == BATCHES[4:]


def test_log_can_be_replaced_repeatedly(follower: Follower) -> None:
    for length in (0, 2, 4, 3):
        follower.replace(BATCHES[:length])
        assert follower.poll_twice() == (BATCHES[3:4] if length == 4 else [])
    follower.add(BATCHES[3:])
    assert (follower.news(), len(follower.notices)) == (BATCHES[4:], 4)


@pytest.mark.parametrize(
    "other", [replace(WIPED, cluster_id="another"), replace(WIPED, node="b")], ids=["cluster", "server"]
)
def test_replacement_from_another_cluster_or_server_is_refused(follower: Follower, other: NodeIdentity) -> None:
    follower.replace(BATCHES, other)
    with pytest.raises(WrongCluster, match=f"was replaced by that of server '{other.node}' of cluster"):
        follower.poll_twice()


@pytest.mark.parametrize("first_difference", [0, 2])
def test_replacement_with_a_different_history_is_refused(follower: Follower, first_difference: int) -> None:
    common_batches = BATCHES[:first_difference]
    diverging_batches = chain(4, head_of(common_batches[-1]), epoch=2) if common_batches else chain(4, epoch=2)
    follower.replace([*common_batches, *diverging_batches])
    with pytest.raises(OperationError, match="has a different history than the one followed up to seq 9") as raised:
        follower.poll_twice()
    assert raised.value.kind == INTEGRITY


def test_data_file_overwritten_with_a_different_history_is_refused(follower: Follower) -> None:
    other = follower.directory.with_name("other")
    make(other, chain(6, epoch=2), IDENTITY)
    with (follower.directory / "data.mdb").open("r+b") as data:
        data.write((other / "data.mdb").read_bytes())
    with pytest.raises(OperationError, match="different history"):
        follower.news()


def test_missing_log_may_reappear_within_the_timeout(follower: Follower) -> None:
    follower.move_away()
    follower.news()
    follower.now_s = GONE_MAX_S - 1
    assert follower.news() == []
    follower.make(BATCHES[:4])
    assert follower.poll_twice() == BATCHES[3:4]
    follower.move_away()
    follower.now_s = 2 * GONE_MAX_S
    assert follower.news() == []
    gone, replaced, gone_again = follower.notices
    assert (
        gone == gone_again == (f"the log in {follower.directory} is gone: waiting {GONE_MAX_S:g} s for a replacement")
    )
    assert "was replaced" in replaced


def test_following_resumes_after_the_log_directory_is_moved_away_and_back(follower: Follower) -> None:
    away = follower.directory.with_name("away")
    for began_s in (0.0, GONE_MAX_S):
        follower.now_s = began_s
        follower.directory.rename(away)
        assert follower.news() == []
        away.rename(follower.directory)
        assert follower.news() == []
    follower.add(BATCHES[3:])
    assert follower.news() == BATCHES[3:]


def test_log_missing_beyond_the_timeout_raises_log_missing(follower: Follower) -> None:
    shutil.rmtree(follower.directory)
    assert follower.poll_twice() == []
    follower.now_s = GONE_MAX_S
    with pytest.raises(LogMissing, match=f"is gone, and was not replaced within {GONE_MAX_S:g} s"):
        follower.news()
