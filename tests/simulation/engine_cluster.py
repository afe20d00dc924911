"""Simulate faults for real server code whose log is in an external store (the "engine").

The simulated engine is a list that accepts only the next batch. Requests and replies are lost, delayed and duplicated,
and requests are retried until answered. Servers crash, freeze, lose their disks or are reachable only by readers. The
engine stalls, and its replicas lag.
"""

import random
from collections import deque
from typing import Any

from es.codec import GENESIS_HASH, Batch, BatchBuilder, decode_batch
from es.external_log.replica import ExternalLogReplica
from es.replication import events
from es.replication.effects import WITNESS, Halt, PublishFrame, RoleChanged, SendAnswers, SendMessage
from es.replication.messages import ENGINE, Ack, Batches, Fetch, Frame, Message, Outdated
from es.replication.role_transitions import Role
from es.replication.timing import Timing
from es.testing.checker import InvariantViolation
from es.testing.cluster import READER, SimulatedNode
from es.testing.example_ledger import Ledger
from es.testing.fault_profile import FaultProfile
from es.testing.faulty_cluster import FaultyCluster, ReadProbeMachine
from es.testing.ledger_workload import LedgerLoad

NAMES = ("a", "b", "c")
START_US = 1_700_000_000_000_000
WITHIN_US = 10_000_000
RETRY_US = 50_000, 400_000
READ_BATCHES_MAX = 5


def first_batch() -> Batch:
    """Return the first batch of a new log, as ops.cluster.jetstream_setup writes it."""
    batch = BatchBuilder(1, 1, GENESIS_HASH, START_US)
    batch.add(events.APPLICATION, events.encode_event(events.EpochStarted("a", ("a", ENGINE.node), "start", 0, 0)))
    return batch.seal()


class SimulatedEngine:
    """The external log that all servers share. See es.external_log.replica for its protocol."""

    def __init__(self) -> None:
        self.log: list[Batch] = []

    def ask(self, message: Frame | Fetch, lag: int = 0) -> Message:
        """Answer an append or a fetch. A fetch may miss the newest `lag` batches."""
        if isinstance(message, Frame):
            return self._append(message)
        earlier_batches = [batch for batch in self.log if batch.last_seq <= message.after_seq]
        at_seq, at_hash = (
            (earlier_batches[-1].last_seq, earlier_batches[-1].hash) if earlier_batches else (0, GENESIS_HASH)
        )
        later_batches = self.log[len(earlier_batches) : max(len(earlier_batches), len(self.log) - lag)]
        fetched_batches = later_batches[:READ_BATCHES_MAX]
        last_seq = fetched_batches[-1].last_seq if fetched_batches else at_seq
        head_seq = last_seq + len(later_batches) - len(fetched_batches)
        data = tuple(batch.data for batch in fetched_batches)
        return Batches(message.cluster_id, message.epoch, last_seq, at_seq, at_hash, head_seq, data)

    def _append(self, frame: Frame) -> Message:
        batch = decode_batch(frame.batch)
        if batch.prev_hash == (self.log[-1].hash if self.log else GENESIS_HASH):
            self.log.append(batch)
        if any(stored_batch.hash == batch.hash for stored_batch in self.log):
            return Ack(frame.cluster_id, frame.sender_epoch, ENGINE, batch.last_seq, batch.hash)
        return Outdated(frame.cluster_id, frame.sender_epoch)


class Connection:
    """A server's unanswered requests to the external log since it last started, in order."""

    def __init__(self) -> None:
        self.pending: deque[Frame | Fetch] = deque()

    def on_answer(self, answer: Message) -> None:
        """Remove the oldest request. If it was a refused batch, drop the batches that follow it too."""
        self.pending.popleft()
        while isinstance(answer, Outdated) and self.pending and isinstance(self.pending[0], Frame):
            self.pending.popleft()


class Load(LedgerLoad):
    """A workload whose clients try the servers in turn."""

    def _retry_if_unanswered(self, client: Any, number: int, attempt: int) -> None:
        if (client.number, client.attempt) == (number, attempt) and client.command is not None:
            client.target = NAMES[(NAMES.index(client.target) + 1) % len(NAMES)]
            self._send(client)


class EngineCluster(FaultyCluster):
    """Three simulated servers that share a simulated external log."""

    def __init__(self, seed: int, load: Load, faults: FaultProfile) -> None:
        self.engine = SimulatedEngine()
        self.connections = {name: Connection() for name in NAMES}
        self.engine_back_us = 0
        # A read of the position appends a batch. Later reads of the state wait for it, which would hide a stale one.
        self._reads_positions = seed % 2 == 1
        super().__init__(seed, lambda: [Ledger()], load, Timing(), faults, NAMES)
        self._effect_handlers[SendAnswers] = self._check_and_send_answers
        self.engine.log.append(first_batch())
        self.checker.on_batch(self.engine.log[0], 0)
        self.checker.on_read = lambda *_: None  # `_check_and_send_answers` checks each read instead

    def _boot(self, node: SimulatedNode) -> None:
        assert not node.disk.startup_error()
        node.lives += 1
        node.flush_planned, node.promised = False, -1
        node.disk.free_us = self.now_us
        self.connections[node.name] = Connection()
        rank = NAMES.index(node.name)
        node.replica = ExternalLogReplica(
            node.log, self.machines(), self.timing, self.clock(node.name), rank=rank, copies=2
        )
        self._tick_and_reschedule(node, node.lives)

    def _run_effects(self, node: SimulatedNode, effects: Any) -> None:
        for effect in effects:
            self._effect_handlers[type(effect)](node, effect)

    # -- the engine

    def _publish_frame(self, node: SimulatedNode, publish: PublishFrame) -> None:
        self.checker.born_us.setdefault(decode_batch(publish.frame.batch).hash, self.clock_read_at_us(node.name))
        self._ask(node, publish.frame)

    def _send_message(self, node: SimulatedNode, tell: SendMessage) -> None:
        if isinstance(tell.message, Fetch):
            self._ask(node, tell.message)
        elif tell.node == ENGINE.node:
            self._send_to_servers(node, tell.message)
        elif tell.node != WITNESS:
            super()._send_message(node, tell)

    def _ask(self, node: SimulatedNode, message: Frame | Fetch) -> None:
        pending = self.connections[node.name].pending
        pending.append(message)
        if len(pending) == 1:
            self._retry(node, node.lives, message)

    def _retry(self, node: SimulatedNode, life: int, message: Frame | Fetch) -> None:
        pending = self.connections[node.name].pending
        if node.lives != life or not pending or pending[0] is not message:
            return
        if node.paused_until_us > self.now_us:
            self._postpone_until_resumed(node, self._retry, node, life, message)
            return
        self.send(node.name, ENGINE.node, self._arrive, node, life, message)
        self.call_later(self.random_between(*RETRY_US), self._retry, node, life, message)

    def _arrive(self, _: str, node: SimulatedNode, life: int, message: Frame | Fetch) -> None:
        if self.now_us < self.engine_back_us:
            return
        length = len(self.engine.log)
        answer = self.engine.ask(message, self.random_between(0, 4) if self.random.random() < 0.3 else 0)
        if len(self.engine.log) > length:
            self.checker.on_batch(self.engine.log[-1], 0)
        self.send(ENGINE.node, node.name, self._answered, node, life, message, answer)

    def _answered(self, _: str, node: SimulatedNode, life: int, message: Frame | Fetch, answer: Message) -> None:
        connection = self.connections[node.name]
        if node.lives != life or not connection.pending or connection.pending[0] is not message:
            return
        if node.paused_until_us > self.now_us:
            self._postpone_until_resumed(node, self._answered, _, node, life, message, answer)
            return
        connection.on_answer(answer)
        if connection.pending:
            self._retry(node, life, connection.pending[0])
        self._deliver(node.name, answer, ENGINE.node)

    # -- other effects

    def _handle_role_change(self, node: SimulatedNode, change: RoleChanged) -> None:
        self.add_trace_line(
            f"{node.name} {change.before.value} -> {change.after.value} in epoch {change.epoch}: {change.reason}"
        )
        self.counts[change.reason] += 1
        assert node.replica is not None
        if change.after is Role.LEADING and self.engine.log[-1].epoch == change.epoch:
            self.checker.on_primary(node.name, change.epoch, node.replica)

    def _handle_halt(self, node: SimulatedNode, halt: Halt) -> None:
        raise InvariantViolation("halt", f"{node.name}: {halt.code}: {halt.sentence}")

    def _send_probe_reads(self, node: SimulatedNode, waiter: Any) -> None:
        """Read the state or the position, tagged with the highest acknowledged seq and the server's applied seq."""
        assert node.replica is not None
        waiter = READER, self.checker.acknowledged_seq, node.replica.node.fold.seq
        if self._reads_positions:
            node.replica.read_position(waiter, self.clock(node.name))
        else:
            node.replica.submit(waiter, ReadProbeMachine.name, None, self.clock(node.name))

    def _check_and_send_answers(self, node: SimulatedNode, effect: SendAnswers) -> None:
        assert node.replica is not None
        reads = [answer for answer in effect.answers if answer.waiter[0] == READER]
        for (_, acknowledged_seq, applied_seq), _, position in reads:
            self.counts["reads"] += 1
            read_seq = position if self._reads_positions else applied_seq
            if read_seq < acknowledged_seq:
                raise InvariantViolation(
                    "I6", f"{node.name} read at {read_seq} after {acknowledged_seq} was acknowledged"
                )
        client_answers = [answer for answer in effect.answers if answer.waiter[0] != READER]
        for _, _, seq in client_answers:
            batch = effect.batch or (None if seq is None else node.replica.node.chain.batch_at(seq))
            self.checker.on_answer(seq, None if batch is None else batch.hash)
        self.on_answers(node, SendAnswers(effect.batch, effect.copies, client_answers, effect.sealed_us))

    def _end_process(self, node: SimulatedNode, kept: int) -> None:
        node.disk.lose_power(kept)
        self._clock_of(node.name).reboot(self.now_us)
        node.lives += 1
        node.replica, node.paused_until_us = None, 0

    def is_in_sync(self) -> bool:
        return len(self.serving_primaries()) == 1 and all(node.replica is not None for node in self.nodes.values())

    def is_settled(self) -> bool:
        end_seq = self.engine.log[-1].last_seq
        return self.is_in_sync() and all(
            not data_node.is_writing
            and data_node.chain.head.seq == data_node.commit_seq == data_node.fold.seq == end_seq
            for data_node in (node.replica.node for node in self.nodes.values() if node.replica is not None)
        )

    def is_caught_up(self) -> bool:
        """Return whether the only primary has committed the engine's whole log, and no backup has a pending request."""
        replicas = [node.replica for node in self.nodes.values() if node.replica is not None]
        primary_commit_seqs = [replica.node.commit_seq for replica in replicas if replica.leading is not None]
        has_pending = any(self.connections[name].pending for name in NAMES if name not in self.serving_primaries())
        return self.is_in_sync() and not has_pending and primary_commit_seqs == [self.engine.log[-1].last_seq]

    # -- faults

    def inject_fault(self, rng: random.Random) -> str:
        """Inject one random fault and return its kind."""
        name = rng.choice((*NAMES, *self.serving_primaries()))
        injectors = {
            "crash": self._crash_for_a_while,
            "wipe": self._wipe,
            "pause": self._pause,
            "cut": self._cut,
            "isolate": self._isolate,
            "readers": self._isolate_with_readers,
            "engine stands": self._hold_engine,
            "stall": self._stall,
            "clock": self._jump,
        }
        kind = rng.choice(list(injectors))
        injectors[kind](name, rng)
        return kind

    def _crash_for_a_while(self, name: str, rng: random.Random) -> None:
        if self.nodes[name].replica is not None:
            self.crash(name)
            self.call_later(rng.randint(10_000, 1_500_000), self.restart, name)

    def _wipe(self, name: str, rng: random.Random) -> None:
        if self.nodes[name].replica is not None:
            self._crash_for_a_while(name, rng)
            self.wipe(name)

    def _pause(self, name: str, rng: random.Random) -> None:
        if self.nodes[name].replica is not None:
            self.pause(name, rng.randint(50_000, 2_000_000))

    def _cut(self, name: str, rng: random.Random) -> None:
        links = [(name, ENGINE.node), (ENGINE.node, name)]
        self.cut(rng.sample(links, rng.randint(1, 2)), rng.randint(50_000, 1_500_000))

    def _isolate(self, name: str, rng: random.Random, duration_us: int = 0) -> None:
        peers = [other for other in (*NAMES, ENGINE.node) if other != name]
        links = [link for other in peers for link in ((name, other), (other, name))]
        self.cut(links, duration_us or rng.randint(50_000, 1_500_000))

    def _isolate_with_readers(self, name: str, rng: random.Random) -> None:
        for leader in self.serving_primaries():
            self.allow_only_readers(leader, 1_500_000)
            self._isolate(leader, rng, 1_500_000)

    def _hold_engine(self, name: str, rng: random.Random) -> None:
        self.engine_back_us = self.now_us + rng.randint(50_000, 3_000_000)

    def _stall(self, name: str, rng: random.Random) -> None:
        if self.nodes[name].replica is not None:
            self.stall_disk(name, rng.randint(50_000, 1_500_000))

    def _jump(self, name: str, rng: random.Random) -> None:
        self.jump_clock(rng.randint(-3_000_000, 3_000_000), name)

    def forget(self, batches: int) -> None:
        """Restore the external log from an older copy."""
        del self.engine.log[max(1, len(self.engine.log) - batches) :]


def new_cluster(seed: int) -> EngineCluster:
    """Return a cluster whose network and disk faults are drawn from the seed."""
    return EngineCluster(seed, Load(seed), FaultProfile.randomized(seed))


def end(cluster: EngineCluster) -> None:
    """Undo all faults and check every invariant. Raises InvariantViolation."""
    cluster.engine_back_us = 0
    cluster.heal()
    cluster.run_until(cluster.is_in_sync, cluster.remaining_hang_us + WITHIN_US, "one server leads")
    cluster.load.stop()
    cluster.run_until(lambda: cluster.load.idle() and cluster.is_settled(), WITHIN_US, "all ends, equal logs")
    cluster.checker.on_end(cluster.logs(), {name: node.replica for name, node in cluster.nodes.items() if node.replica})
    cluster.load.check(cluster)


def run(seed: int) -> EngineCluster:
    """Run one random schedule of faults. Raises InvariantViolation."""
    rng, cluster = random.Random(f"faults {seed}"), new_cluster(seed)
    while cluster.now_us < 12_000_000:
        cluster.run_for(rng.randint(50_000, 900_000))
        cluster.counts[cluster.inject_fault(rng)] += 1
    end(cluster)
    return cluster


def run_forgetful(seed: int) -> EngineCluster:
    """Restore the external log from old copies while a backup's disk is replaced. Raises InvariantViolation."""
    rng, cluster = random.Random(f"states {seed}"), new_cluster(seed)
    for _ in range(4):
        cluster.run_until(cluster.is_caught_up, WITHIN_US, "the engine has everything, one server leads")
        cluster.forget(rng.choice((1, 3, 20, 100)))
        cluster.engine_back_us = cluster.now_us + rng.randint(0, 1_500_000)
        replaced_name = rng.choice([name for name in NAMES if name not in cluster.serving_primaries()])
        cluster.crash(replaced_name)
        cluster.wipe(replaced_name)
        cluster.call_later(rng.randint(0, 2_000_000), cluster.restart, replaced_name)
        cluster.run_for(rng.randint(2_000_000, 4_000_000))
    end(cluster)
    return cluster
