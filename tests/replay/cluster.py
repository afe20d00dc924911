"""Two real replicas with LMDB logs and a real witness, on a simulated clock and a network that loses messages."""

from functools import partial
from itertools import count

from es.log import snapshot
from es.log.base import NodeIdentity
from es.log.lmdb_log import LmdbLog
from es.replication.effects import WITNESS, Refusal
from es.replication.fold import Fold
from es.replication.replica import Replica
from es.replication.timing import Timing
from es.testing.cluster import CLUSTER_ID, PEER
from es.testing.disk import CorruptibleLog, SimulatedDisk
from es.testing.fault_profile import FaultProfile
from es.testing.faulty_cluster import FaultyCluster
from nodes.replication.snapshots.files import SnapshotFiles
from projections.rooms.commands import Reserve
from projections.rooms.events import NAME
from projections.rooms.history.store import RequestHistory
from tests.property.bookings.campus import Campus
from tests.replay.copies import Copy

LOSSY_NETWORK = FaultProfile(loss=0.08, duplication=0.05, slow=0.1, slow_ms_max=120, fsync_stall=0)
OUTAGE_US = 1_200_000
"""Longer than the failover timeout."""
RETRY_US = 100_000
WITHIN_US = 30_000_000


class LmdbDisk(SimulatedDisk):
    """A data directory with a real log and snapshots. The simulator decides when each write completes."""

    class Log(LmdbLog):
        holds = CorruptibleLog.holds

    def __init__(self, root, node):
        self._root = root
        super().__init__(CLUSTER_ID, node)

    def _empty_log(self):
        self.incarnations += 1
        incarnation = f"{self.node}{self.incarnations}"
        self.path = self._root / incarnation
        return self.Log.create(self.path, NodeIdentity(CLUSTER_ID, self.node, incarnation))

    def save_snapshot(self, projection):
        path = SnapshotFiles(self.path, ()).path(projection)
        path.parent.mkdir(exist_ok=True)
        path.write_bytes(snapshot.encode(projection, self.log, seed=None))

    def load_snapshot(self, projection):
        """Restore an empty projection from its snapshot, if there is one, and return it."""
        files = SnapshotFiles(self.path, ())
        if files.path(projection).exists():
            files.restore(projection, self.log)
        return projection

    def close(self):
        for log in (*self.replaced, self.log):
            log.close()


class Client:
    """Collects the answers to requests (an `es.testing.cluster.Workload`)."""

    def __init__(self):
        self.answers = {}

    def start(self, cluster):
        """Do nothing: the test sends the requests."""

    def receive(self, waiter, answer, node, seq):
        if not isinstance(answer, Refusal):
            self.answers.setdefault(waiter, (answer, seq))


class Cluster(FaultyCluster):
    """Servers start from their snapshots, and feed each committed batch to a read model in `histories`."""

    def __init__(self, directory, seed, machine):
        self._directory, self._machine, self._waiters, self._outage_ends_us = directory, machine, count(), 0
        self.histories = {}
        self.lost_messages = ()
        """The types of messages that never reach a server."""
        super().__init__(seed, lambda: [machine], Client(), Timing(), LOSSY_NETWORK)
        self.on_committed = self._feed_read_model
        self.settle()

    @property
    def primary(self):
        [name] = self.serving_primaries()
        return self.nodes[name]

    @property
    def backup(self):
        return self.nodes[PEER[self.primary.name]]

    def execute(self, commands):
        """Send commands together, retry until each is answered, and return each answer with its event's number."""
        requests = {next(self._waiters): command for command in commands}
        answers, deadline_us = self.load.answers, self.now_us + WITHIN_US
        while unanswered := [waiter for waiter in requests if waiter not in answers]:
            assert self.now_us < deadline_us, "the cluster does not answer"
            for name in self.serving_primaries():
                for waiter in unanswered:
                    # Not over the network: a delayed copy of a refused command could succeed during a later operation.
                    self.run_on_node(name, self._submit, waiter, NAME, requests[waiter])
            retry_us = self.now_us + RETRY_US
            while self.now_us < retry_us and not answers.keys() >= requests.keys():
                self.run_for(5_000)
        return [answers[waiter] for waiter in requests]

    def submit(self, name, command):
        """Send a command to one server, and ignore its answer."""
        self.run_on_node(name, self._submit, None, NAME, command)

    def settle(self):
        """Wait until any outage is over, and both servers have applied every event."""
        self.run_for(max(0, self._outage_ends_us - self.now_us))
        self.run_until(self.is_settled, WITHIN_US, "the backup's catch-up")

    def close(self):
        for node in self.nodes.values():
            node.disk.close()

    # -- copies of the state

    def copy_in(self, node):
        """Return the state and the read model in a server's memory."""
        return Copy(node.replica.node.fold, self.histories[node.name])

    def copy_on_disk(self, node):
        """Load a server's snapshots, and apply the events after them."""
        copy = Copy(node.disk.load_snapshot(Fold([self._machine])), node.disk.load_snapshot(RequestHistory()))
        return copy.caught_up(node.log, node.log.head().seq)

    def save_snapshots(self, node):
        for projection in self.copy_in(node):
            node.disk.save_snapshot(projection)

    # -- faults

    def inject_fault(self):
        """Schedule a random fault for the next milliseconds, so that it interrupts the next command."""
        primary, backup = self.primary.name, self.backup.name
        faults = [
            partial(self._crash_and_restart, primary),
            partial(self._crash_and_restart, backup),
            partial(self._crash_and_restart, primary, backup),
            partial(self._replace_disk, backup),
            partial(self._isolate_while_writing, primary),
            partial(self._isolate_while_writing, primary),
            partial(self.cut, [(primary, backup)], OUTAGE_US),
            partial(self.start_switchover, primary),
        ]
        self.call_later(self.random_between(0, 5_000), self.random.choice(faults))
        self._outage_ends_us = self.now_us + OUTAGE_US + 10_000

    def _crash_and_restart(self, *names):
        for name in names:
            self.crash(name)
            self.call_later(OUTAGE_US, self.restart, name)

    def _replace_disk(self, name):
        self._crash_and_restart(name)
        self.wipe(name)

    def isolate(self, name):
        others = PEER[name], WITNESS
        self.cut([link for other in others for link in ((name, other), (other, name))], OUTAGE_US)

    def _isolate_while_writing(self, name):
        """Cut off the primary while it writes events, which it must discard once its successor has taken over."""
        self.isolate(name)
        for _ in range(self.random_between(1, 3)):
            request = Reserve(f"lost {next(self._waiters)}", 9, "F9", 1, "P1", "never committed", 1, 0, accept=True)
            self.call_later(self.random_between(0, 20_000), self.submit, name, request)

    # -- differences from the simulator's servers

    def _boot(self, node):
        if not isinstance(node.disk, LmdbDisk):
            node.disk = LmdbDisk(self._directory, node.name)
        self.histories[node.name] = history = node.disk.load_snapshot(RequestHistory())
        snapshot.catch_up(history, node.log, node.log.commit_seq())
        node.lives += 1
        node.flush_planned, node.heard = False, set()
        node.replica = Replica(
            node.log,
            [self._machine],
            self.timing,
            self.clock(node.name),
            begin=lambda: node.disk.load_snapshot(Fold([self._machine])),
        )
        self._tick_and_reschedule(node, node.lives)

    def _deliver(self, name, message, sender):
        if not isinstance(message, self.lost_messages):
            super()._deliver(name, message, sender)

    def _persist(self, node, effect):
        self.counts["discarded events"] += effect.write.truncate_after is not None
        super()._persist(node, effect)

    def probe_reads(self, name):
        """Do nothing: these servers lack the simulator's application for reads, as real servers do."""

    def _restore_if_due(self, node):
        """Keep a running server's state, as a real server does."""

    def _feed_read_model(self, node, committed):
        history = self.histories[node.name]
        for batch in committed.batches:
            if batch.last_seq > history.seq:  # a snapshot may be ahead of the commit point on disk
                history.apply(batch)

    def _run_effects(self, node, effects):
        super()._run_effects(node, effects)
        if node.replica is not None and node.replica.following is not None:
            state = node.replica.node
            assert state.fold.seq <= max(state.commit_seq, self.checker.committed_seq), "a backup applied too much"
            durable = state.chain.durable
            assert state.chain.hash_at(durable.seq) == durable.hash, "a backup counts discarded events as durable"


class ReplicatedCampus(Campus):
    """A `Campus` whose commands are decided by a `Cluster`."""

    def __init__(self, directory, seed, today):
        self._new_cluster = partial(Cluster, directory, seed)
        super().__init__(today)

    def _start(self, machine):
        self.cluster = self._new_cluster(machine)

    def _execute(self, commands):
        answers = self.cluster.execute(commands)
        self.cluster.settle()
        return answers

    @property
    def machine(self):
        return self.cluster.primary.replica.node.fold.machines[NAME]

    def batches_after(self, seq):
        return list(self.cluster.backup.log.batches(seq + 1))

    def wait(self, duration_ms):
        self.cluster.settle()  # an outage does not count toward deadlines
        self.cluster.run_for(duration_ms * 1_000)
        self.cluster.settle()
        self.read_log()
