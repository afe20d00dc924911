"""When snapshots are written, and that only an intact, signed snapshot of the same log is used."""

import os
import pickle
import random
import subprocess
import sys
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from es.log.lmdb_log import LmdbLog
from es.log.snapshot import SnapshotUnusable, catch_up
from es.replication.digests import SNAPSHOT_EVENTS
from es.replication.fold import Fold
from es.testing.example_ledger import Ledger
from nodes.config.cluster import ClusterConfig, single_host_config
from nodes.keys import principals
from nodes.keys.key_management import rotate_keys
from nodes.keys.signing_keys import SigningKeys
from nodes.replication.application import Application
from nodes.replication.snapshots.files import SnapshotFiles
from nodes.replication.snapshots.manager import SnapshotManager
from nodes.replication.snapshots.writer_process import SnapshotJob
from tests.process.ledger_server import ROLES, LedgerFront
from tests.unit.nodes.replication.snapshot_server import APPLICATION, CREDITS, ForgetfulLedger, write_log
from tests.unit.nodes.signers import create_keys
from tests.unit.ops.command import REPOSITORY


class OtherLedger(Ledger):
    layout = Ledger.layout + 1

    def fresh(self) -> OtherLedger:
        return OtherLedger()


@pytest.fixture
def config(tmp_path: Path) -> ClusterConfig:
    config = single_host_config(tmp_path, cluster_id="campus", faculties=0)
    create_keys(config.keys, "a", "b")
    write_log(config.server("a").data)
    return config


def snapshots_of(config: ClusterConfig) -> SnapshotManager:
    return SnapshotManager(config, config.server("a"), APPLICATION, SigningKeys(config.keys, "a"))


@pytest.fixture
def log(config: ClusterConfig) -> Iterator[LmdbLog]:
    with closing(LmdbLog.open(config.server("a").data, readonly=True)) as log:
        yield log


@pytest.fixture
def files(config: ClusterConfig, log: LmdbLog) -> SnapshotFiles:
    """The snapshot files of server a, with a snapshot after 20 events."""
    keys = SigningKeys(config.keys, "a")
    files, state = SnapshotFiles(config.server("a").data, keys.public_keys_of("a")), Fold([Ledger()])
    catch_up(state, log, 20)
    files.write(state, log, keys.seed)
    return files


@pytest.mark.slow
def test_snapshot_is_written_by_a_subprocess_after_enough_new_events(config: ClusterConfig, log: LmdbLog) -> None:
    snapshots = snapshots_of(config)
    snapshots.on_turn(SNAPSHOT_EVENTS - 1)
    assert snapshots._writer_process is None
    snapshots.on_turn(SNAPSHOT_EVENTS)
    assert snapshots._writer_process is not None
    assert snapshots._writer_process.wait() == 0
    state = snapshots.state(log)
    assert (state.seq, state.machines["ledger"].to_plain()[0]) == (CREDITS - 1, CREDITS - 1)
    snapshots.on_turn(2 * SNAPSHOT_EVENTS - 1)
    snapshots.on_turn(2 * SNAPSHOT_EVENTS - 1)
    assert snapshots._writer_process is None
    snapshots.on_turn(2 * SNAPSHOT_EVENTS)
    process = snapshots._writer_process
    assert process is not None
    snapshots.close()
    assert process.returncode is not None


@pytest.mark.slow
def test_snapshot_is_written_at_once_after_a_key_rotation(config: ClusterConfig, log: LmdbLog) -> None:
    keys = SigningKeys(config.keys, "a")
    snapshots = SnapshotManager(config, config.server("a"), APPLICATION, keys)
    rotate_keys(config.keys, principals.server("a"), keep_old=False)
    assert keys.refresh()
    snapshots.on_turn(CREDITS)
    assert snapshots._writer_process is not None
    assert snapshots._writer_process.wait() == 0
    assert snapshots.state(log).seq == CREDITS - 1
    snapshots.close()


def test_damaged_snapshot_is_rejected_or_restores_the_same_state(log: LmdbLog, files: SnapshotFiles) -> None:
    path = files.path(Fold([Ledger()]))
    intact, rng = path.read_bytes(), random.Random(1)
    expected = Fold([Ledger()])
    files.restore(expected, log)
    for public_keys in (files.public_keys, ()):
        rejected_count = 0
        for _ in range(500):
            damaged = bytearray(intact)
            if rng.random() < 0.2:
                del damaged[rng.randrange(len(intact)) :]
            else:
                damaged[rng.randrange(len(intact))] ^= 1 << rng.randrange(8)
            path.write_bytes(damaged)
            state = Fold([Ledger()])
            try:
                files._replace(public_keys=public_keys).restore(state, log)
            except SnapshotUnusable:
                rejected_count += 1
            else:
                assert (state.seq, state.to_plain()) == (expected.seq, expected.to_plain())
        assert rejected_count > 300


@pytest.mark.slow
@pytest.mark.parametrize(
    ("change", "why"),
    [
        ("missing", "there is no snapshot"),
        ("unsigned", "is not signed by"),
        ("signed by b", "is not signed by"),
        ("other layout", "the snapshot has format"),
        ("other log", "belongs to another log"),
    ],
)
def test_only_a_snapshot_of_this_log_and_server_is_used(
    config: ClusterConfig, log: LmdbLog, files: SnapshotFiles, change: str, why: str, tmp_path: Path
) -> None:
    state, seed = Fold([Ledger()]), SigningKeys(config.keys, "a").seed
    if change == "missing":
        files.path(state).unlink()
    elif change == "other log":
        write_log(tmp_path / "other", amount=2)
        with closing(LmdbLog.open(tmp_path / "other", readonly=True)) as other_log:
            catch_up(state, other_log, 20)
            files.write(state, other_log, seed)
    else:
        written_state = Fold([OtherLedger() if change == "other layout" else Ledger()])
        catch_up(written_state, log, 20)
        seeds = {"unsigned": None, "signed by b": SigningKeys(config.keys, "b").seed}
        files.write(written_state, log, seeds.get(change, seed))
    with pytest.raises(SnapshotUnusable, match=why):
        files.restore(Fold([Ledger()]), log)
    assert snapshots_of(config).state(log).seq == 0
    log.close()
    snapshots_of(config).open_log().close()


@pytest.mark.slow
def test_a_snapshot_that_does_not_restore_the_state_is_not_written(config: ClusterConfig) -> None:
    files, state = SnapshotFiles(config.server("a").data, ()), Fold([ForgetfulLedger()])
    job = pickle.dumps(SnapshotJob(files, [state], None, os.getpid()))
    command = sys.executable, "-m", "nodes.replication.snapshots.writer_process"
    process = subprocess.run(command, input=job, capture_output=True, cwd=REPOSITORY, check=False)
    assert process.returncode == 1
    assert f"at event {CREDITS - 1} (ledger 1) gives a different state" in process.stdout.decode()
    assert not files.path(state).exists()


class ChangedLedger(Ledger):
    """A ledger whose snapshot format has gained a field without a change to its `layout` version."""

    def fresh(self) -> ChangedLedger:
        return ChangedLedger()

    def to_plain(self) -> Any:
        return self.total, tuple(sorted(self.credited.items())), "new"

    def restore(self, plain: Any) -> None:
        super().restore(plain[:2])
        assert plain[2] == "new"


@pytest.mark.slow
def test_a_snapshot_that_restore_rejects_is_ignored_and_replaced(
    config: ClusterConfig, log: LmdbLog, files: SnapshotFiles
) -> None:
    keys = SigningKeys(config.keys, "a")
    snapshots = SnapshotManager(config, config.server("a"), APPLICATION._replace(machine=ChangedLedger()), keys)
    assert snapshots.state(log).to_plain() == ((0, (), "new"),)
    job = SnapshotJob(files, [Fold([ChangedLedger()])], keys.seed, os.getpid())
    command = [sys.executable, "-m", "nodes.replication.snapshots.writer_process"]
    subprocess.run(command, input=pickle.dumps(job), cwd=REPOSITORY, check=True)
    assert snapshots.state(log).machines[Ledger.name].total == CREDITS - 1


class EarlierLedger(Ledger):
    """An application that was written before there were snapshots."""

    layout = property()

    def fresh(self) -> EarlierLedger:
        return EarlierLedger()


def test_an_application_that_cannot_be_restored_starts_from_its_log(config: ClusterConfig) -> None:
    application = Application(EarlierLedger(), LedgerFront, ROLES)
    snapshots = SnapshotManager(config, config.server("a"), application, SigningKeys(config.keys, "a"))
    with closing(snapshots.open_log()) as log:
        assert snapshots.state(log).seq == 0
