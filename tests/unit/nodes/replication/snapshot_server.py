"""A ledger's log, and the parts of a server that write its snapshots."""

from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

from es.codec import LogEntry, encode_batch
from es.log.base import EMPTY, LogWrite, NodeIdentity
from es.log.chain_rules import head_of
from es.log.lmdb_log import LmdbLog
from es.log.snapshot import catch_up, encode_state
from es.replication.fold import Fold
from es.testing.example_ledger import Ledger
from nodes.config.cluster import single_host_config
from nodes.keys.signing_keys import SigningKeys
from nodes.replication.application import Application
from nodes.replication.snapshots.files import SnapshotFiles
from nodes.replication.snapshots.manager import SnapshotManager
from tests.process.ledger_server import ROLES, LedgerFront
from tests.process.running_cluster import wait_for
from tests.unit.nodes.signers import create_keys

CREDITS = 30
COMMITTED = CREDITS - 1
APPLICATION = Application(Ledger(), LedgerFront, ROLES)


def write_log(path: Path, amount: int = 1) -> None:
    """Write a log with one credit per batch. The last batch is not committed."""
    with closing(LmdbLog.create(path, NodeIdentity("campus", "a", "1"))) as log:
        head, batches = EMPTY, []
        for number in range(CREDITS):
            entry = LogEntry(0, Ledger.name, "Credited", 1, "client", f"credit {number}", (amount,))
            batches.append(encode_batch(1, head.seq + 1, head.hash, number, [entry]))
            head = head_of(batches[-1])
        log.write(LogWrite(batches, commit_seq=CREDITS - 1))


class ForgetfulLedger(Ledger):
    """An application whose `restore` omits the request ids."""

    def fresh(self) -> ForgetfulLedger:
        return ForgetfulLedger()

    def restore(self, plain: Any) -> None:
        self.total = plain[0]


class Timestamps:
    """A read model that lists the time of each batch."""

    name = "timestamps"
    layout = "1"

    def __init__(self):
        self.seq, self.times = 0, []

    def apply(self, batch):
        self.seq = batch.last_seq
        self.times.append(batch.ts_us)

    def to_plain(self):
        return self.times

    def restore(self, plain):
        self.times = list(plain)


class Server:
    """A snapshot manager beside a log of CREDITS batches."""

    def __init__(self, config, log):
        self.config, self.log, self.batches = config, log, list(log.batches())
        self.keys = SigningKeys(config.keys, "a")
        self.files = SnapshotFiles(config.server("a").data, self.keys.public_keys_of("a"))
        self.snapshots = self.new_manager()

    def new_manager(self):
        application = APPLICATION._replace(read_models=[Timestamps()])
        return SnapshotManager(self.config, self.config.server("a"), application, self.keys)

    def fork_at(self, seq):
        state = Fold([Ledger()])
        catch_up(state, self.log, seq)
        # The last three batches are still in the chain's memory, and two of them have not been passed on.
        return self.snapshots.fork_digest_process(state, self.batches[seq - 1].hash, self.batches[seq - 3 : seq])

    def finish(self, fork, commit_seq):
        wait_for(lambda: fork.exit_status() is not None, "the fork has exited")
        self.snapshots.on_turn(commit_seq)
        self.snapshots.on_turn(commit_seq)

    def assert_snapshots_equal_a_replay_to(self, seq):
        for projection in Fold([Ledger()]), Timestamps():
            snapshot = self.files.read(projection)
            catch_up(projection, self.log, seq)
            assert (snapshot.seq, snapshot.body) == (seq, encode_state(projection))
            assert snapshot.belongs_to(self.log)

    def assert_written_from_the_log(self):
        assert self.snapshots._writer_process.wait() == 0
        self.assert_snapshots_equal_a_replay_to(COMMITTED)


@contextmanager
def open_server(directory):
    config = single_host_config(directory, cluster_id="campus", faculties=0)
    create_keys(config.keys, "a", "b")
    write_log(config.server("a").data)
    with closing(LmdbLog.open(config.server("a").data, readonly=True)) as log:
        server = Server(config, log)
        with closing(server.snapshots):
            yield server
