"""A disk that lost its last write is detected by the last-write marker file or by the primary (rule R2)."""

from contextlib import closing
from pathlib import Path

import pytest

from es.errors import LogDamaged
from es.log.base import LogWrite, NodeIdentity
from es.log.chain_rules import head_of
from es.log.last_write_marker import LAST_WRITE_FILE
from es.log.lmdb_log import DATA_FILE, LmdbLog
from es.log.verify import verify_in_child
from es.replication.effects import Halt, SendMessage
from es.replication.messages import Fetch, Register, RolledBack
from es.replication.replica import Replica
from es.replication.timing import Timing
from es.testing.example_ledger import Credit, Ledger
from tests.crash.damage import META_PAGES, PAGE_BYTES
from tests.unit.es.replication.driver import CLUSTER, A, B, Driver


@pytest.fixture
def primary() -> Driver:
    """Return primary `a` after it has replicated two further batches to its in-sync backup `b`."""
    driver = Driver()
    driver.become_primary()
    driver.join()
    for waiter in ("first", "second"):
        driver.submit(waiter, Credit(waiter, 5))
        driver.fsync()
    return driver


@pytest.fixture
def path(primary: Driver, tmp_path: Path) -> Path:
    """Return the path of backup `b`'s log, rolled back by restoring old LMDB meta pages after it stored all batches."""
    path = tmp_path / "b"
    *earlier_batches, last_batch = primary.log.batches()
    with closing(LmdbLog.create(path, NodeIdentity(CLUSTER, B.node, B.incarnation))) as log:
        log.write(LogWrite(earlier_batches, records=[("register", _register(primary).pack())]))
        old_meta_pages = (path / DATA_FILE).read_bytes()[: META_PAGES * PAGE_BYTES]
        log.write(LogWrite([last_batch]))
    with (path / DATA_FILE).open("r+b") as file:
        file.write(old_meta_pages)
    return path


def _register(primary: Driver) -> Register:
    register = primary.replica.node.register
    assert register is not None
    return register


def test_last_write_marker_reveals_a_rollback_at_startup(path: Path) -> None:
    with pytest.raises(LogDamaged, match="it contains only 1 of 2 durable writes"):
        verify_in_child(path)


def test_primary_halts_a_rolled_back_backup_that_has_no_marker(primary: Driver, path: Path) -> None:
    batches = list(primary.log.batches())
    primary.ack(seq=batches[-1].last_seq)
    (path / LAST_WRITE_FILE).unlink()
    assert verify_in_child(path).head == head_of(batches[-2]), "the file alone must look valid"
    with closing(LmdbLog.open(path)) as log:
        backup = Replica(log, [Ledger()], Timing(), primary.now)
        [fetch] = [
            effect.message
            for effect in backup.tick(primary.now)
            if isinstance(effect, SendMessage) and effect.node == "a"
        ]
        assert isinstance(fetch, Fetch) and fetch.after_seq == batches[-2].last_seq
        primary.deliver(fetch)
        [rolled_back] = primary.sent(RolledBack, B.node)
        halts = [effect for effect in backup.step(rolled_back, A.node, primary.now) if isinstance(effect, Halt)]
        assert [halt.code for halt in halts] == ["ROLLED_BACK"]
