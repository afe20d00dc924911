"""Servers whose log a simulated engine holds, under faults. The servers are the product's. The engine is a list that
takes a batch only after the one that it follows.

Questions and answers are lost, late and doubled, and repeated until one is answered. Servers crash, freeze, lose their
disks or hear only readers; the engine stands still, its replicas lag."""

from __future__ import annotations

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
from es.testing.cluster import SimulatedNode
from es.testing.example_ledger import Ledger
from es.testing.fault_profile import FaultProfile
from es.testing.faulty_cluster import READER, FaultyCluster
from es.testing.ledger_workload import LedgerLoad

NAMES = ("a", "b", "c")
START_US = 1_700_000_000_000_000
WITHIN_US = 10_000_000
AGAIN_US = 50_000, 400_000
READ_BATCHES_MAX = 5


def first_batch() -> Batch:
    """What a new log begins with (ops.cluster.jetstream_setup)."""
    batch = BatchBuilder(1, 1, GENESIS_HASH, START_US)
    batch.add(events.APPLICATION, events.record(events.EpochStarted("a", ("a", ENGINE.node), "start", 0, 0)))
    return batch.seal()


class SimulatedEngine:
    """What all servers reach. See es.external_log.replica for what it is asked."""

    def __init__(self) -> None:
        self.log: list[Batch] = []

    def ask(self, message: Frame | Fetch, lag: int = 0) -> Message:
        """The answer. A replica that reads may lack the newest `lag` batches."""
        if isinstance(message, Frame):
            return self._append(message)
        known = [batch for batch in self.log if batch.last_seq <= message.after_seq]
        at_seq, at_hash = (known[-1].last_seq, known[-1].hash) if known else (0, GENESIS_HASH)
        rest = self.log[len(known) : max(len(known), len(self.log) - lag)]
        found = rest[:READ_BATCHES_MAX]
        last_seq = found[-1].last_seq if found else at_seq
        head_seq = last_seq + len(rest) - len(found)
        data = tuple(batch.data for batch in found)
        return Batches(message.cluster_id, message.epoch, last_seq, at_seq, at_hash, head_seq, data)

    def _append(self, frame: Frame) -> Message:
        batch = decode_batch(frame.batch)
        if batch.prev_hash == (self.log[-1].hash if self.log else GENESIS_HASH):
            self.log.append(batch)
        if any(one.hash == batch.hash for one in self.log):
            return Ack(frame.cluster_id, frame.sender_epoch, ENGINE, batch.last_seq, batch.hash)
        return Outdated(frame.cluster_id, frame.sender_epoch)


class Connection:
    """What one life of a server has asked and not heard of yet, in order."""

    def __init__(self) -> None:
        self.asked: deque[Frame | Fetch] = deque()

    def on_answer(self, answer: Message) -> None:
        """The oldest one is answered. What builds on a refused batch is dropped."""
        self.asked.popleft()
        while isinstance(answer, Outdated) and self.asked and isinstance(self.asked[0], Frame):
            self.asked.popleft()


class Load(LedgerLoad):
    """Its clients try one server after the other."""

    def _repeat(self, client: Any, number: int, attempt: int) -> None:
        if (client.number, client.attempt) == (number, attempt) and client.command is not None:
            client.target = NAMES[(NAMES.index(client.target) + 1) % len(NAMES)]
            self._send(client)


class EngineCluster(FaultyCluster):
    """Three servers and an engine."""

    def __init__(self, seed: int, load: Load, faults: FaultProfile) -> None:
        self.engine = SimulatedEngine()
        self.connections = {name: Connection() for name in NAMES}
        self.engine_back_us = 0
        super().__init__(seed, lambda: [Ledger()], load, Timing(), faults, NAMES)
        self._duties[SendAnswers] = self._answer
        self.engine.log.append(first_batch())
        self.checker.on_batch(self.engine.log[0], 0)
        self.checker.on_read = lambda node, commit_seq: None  # `_answer` compares each question's own moment

    def _boot(self, node: SimulatedNode) -> None:
        assert not node.disk.refusal()
        node.lives += 1
        node.flush_planned, node.promised = False, -1
        node.disk.free_us = self.now_us
        self.connections[node.name] = Connection()
        rank = NAMES.index(node.name)
        node.replica = ExternalLogReplica(
            node.log, self.machines(), self.timing, self.clock(node.name), rank=rank, copies=2
        )
        self._wake(node, node.lives)

    def _carry_out(self, node: SimulatedNode, effects: Any) -> None:
        for effect in effects:
            self._duties[type(effect)](node, effect)

    # -- the engine

    def _publish(self, node: SimulatedNode, publish: PublishFrame) -> None:
        self.checker.born_us.setdefault(decode_batch(publish.frame.batch).hash, self.read_us(node.name))
        self._ask(node, publish.frame)

    def _tell(self, node: SimulatedNode, tell: SendMessage) -> None:
        if isinstance(tell.message, Fetch):
            self._ask(node, tell.message)
        elif tell.node == ENGINE.node:
            self._send_to_servers(node, tell.message)
        elif tell.node != WITNESS:
            super()._tell(node, tell)

    def _ask(self, node: SimulatedNode, message: Frame | Fetch) -> None:
        asked = self.connections[node.name].asked
        asked.append(message)
        if len(asked) == 1:
            self._ask_again(node, node.lives, message)

    def _ask_again(self, node: SimulatedNode, life: int, message: Frame | Fetch) -> None:
        asked = self.connections[node.name].asked
        if node.lives != life or not asked or asked[0] is not message:
            return
        if node.paused_until_us > self.now_us:
            self._postpone(node, self._ask_again, node, life, message)
            return
        self.send(node.name, ENGINE.node, self._arrive, node, life, message)
        self.after(self.between(*AGAIN_US), self._ask_again, node, life, message)

    def _arrive(self, _: str, node: SimulatedNode, life: int, message: Frame | Fetch) -> None:
        if self.now_us < self.engine_back_us:
            return
        length = len(self.engine.log)
        answer = self.engine.ask(message, self.between(0, 4) if self.random.random() < 0.3 else 0)
        if len(self.engine.log) > length:
            self.checker.on_batch(self.engine.log[-1], 0)
        self.send(ENGINE.node, node.name, self._answered, node, life, message, answer)

    def _answered(self, _: str, node: SimulatedNode, life: int, message: Frame | Fetch, answer: Message) -> None:
        connection = self.connections[node.name]
        if node.lives != life or not connection.asked or connection.asked[0] is not message:
            return
        if node.paused_until_us > self.now_us:
            self._postpone(node, self._answered, _, node, life, message, answer)
            return
        connection.on_answer(answer)
        if connection.asked:
            self._ask_again(node, life, connection.asked[0])
        self._deliver(node.name, answer, ENGINE.node)

    # -- the other duties

    def _role_changed(self, node: SimulatedNode, change: RoleChanged) -> None:
        self.note(f"{node.name} {change.before.value} -> {change.after.value} in epoch {change.epoch}: {change.reason}")
        self.counts[change.reason] += 1
        assert node.replica is not None
        if change.after is Role.LEADING and self.engine.log[-1].epoch == change.epoch:
            self.checker.on_primary(node.name, change.epoch, node.replica)

    def _halted(self, node: SimulatedNode, halt: Halt) -> None:
        raise InvariantViolation("halt", f"{node.name}: {halt.code}: {halt.sentence}")

    def _submit(self, node: SimulatedNode, waiter: Any, application: str, command: Any) -> None:
        """A reader's question bears what was acknowledged to anybody by then, and where the server's state stands."""
        if waiter != READER:
            super()._submit(node, waiter, application, command)
            return
        assert node.replica is not None
        waiter = READER, self.checker.acknowledged_seq, node.replica.node.fold.seq
        node.replica.submit(waiter, application, command, self.clock(node.name))

    def _answer(self, node: SimulatedNode, effect: SendAnswers) -> None:
        assert node.replica is not None
        reads = [one.waiter for one in effect.answers if one.waiter[0] == READER]
        for _, acknowledged_seq, read_seq in reads:
            self.counts["reads"] += 1
            if read_seq < acknowledged_seq:
                raise InvariantViolation(
                    "I6", f"{node.name} read at {read_seq} after {acknowledged_seq} was acknowledged"
                )
        others = [one for one in effect.answers if one.waiter[0] != READER]
        for _, _, seq in others:
            batch = effect.batch or (None if seq is None else node.replica.node.chain.batch_at(seq))
            self.checker.on_answer(seq, None if batch is None else batch.hash)
        self.on_answers(node, SendAnswers(effect.batch, effect.copies, others, effect.sealed_us))

    def _end(self, node: SimulatedNode, kept: int) -> None:
        node.disk.lose_power(kept)
        self._clock_of(node.name).reboot(self.now_us)
        node.lives += 1
        node.replica, node.paused_until_us = None, 0

    def in_sync(self) -> bool:
        return len(self.active()) == 1 and all(node.replica is not None for node in self.nodes.values())

    def settled(self) -> bool:
        end_seq = self.engine.log[-1].last_seq
        return self.in_sync() and all(
            not one.writing and one.chain.head.seq == one.commit_seq == one.fold.seq == end_seq
            for one in (node.replica.node for node in self.nodes.values() if node.replica is not None)
        )

    def is_level(self) -> bool:
        """Whether one server leads, which has committed all that the engine has, and no other one asks anything."""
        replicas = [node.replica for node in self.nodes.values() if node.replica is not None]
        led = [one.node.commit_seq for one in replicas if one.leading is not None]
        is_asked = any(self.connections[name].asked for name in NAMES if name not in self.active())
        return self.in_sync() and not is_asked and led == [self.engine.log[-1].last_seq]

    # -- faults

    def strike(self, draw: random.Random) -> str:
        """One fault. Gives its kind."""
        name = draw.choice((*NAMES, *self.active()))
        strikes = {
            "crash": self._crash_for_a_while, "wipe": self._wipe, "pause": self._pause, "cut": self._cut,
            "isolate": self._isolate, "readers": self._isolate_with_readers, "engine stands": self._hold_engine,
            "stall": self._stall, "clock": self._jump,
        }  # fmt: skip
        kind = draw.choice(list(strikes))
        strikes[kind](name, draw)
        return kind

    def _crash_for_a_while(self, name: str, draw: random.Random) -> None:
        if self.nodes[name].replica is not None:
            self.crash(name)
            self.after(draw.randint(10_000, 1_500_000), self.restart, name)

    def _wipe(self, name: str, draw: random.Random) -> None:
        if self.nodes[name].replica is not None:
            self._crash_for_a_while(name, draw)
            self.wipe(name)

    def _pause(self, name: str, draw: random.Random) -> None:
        if self.nodes[name].replica is not None:
            self.pause(name, draw.randint(50_000, 2_000_000))

    def _cut(self, name: str, draw: random.Random) -> None:
        ways = [(name, ENGINE.node), (ENGINE.node, name)]
        self.cut(draw.sample(ways, draw.randint(1, 2)), draw.randint(50_000, 1_500_000))

    def _isolate(self, name: str, draw: random.Random, lasts_us: int = 0) -> None:
        others = [other for other in (*NAMES, ENGINE.node) if other != name]
        ways = [way for other in others for way in ((name, other), (other, name))]
        self.cut(ways, lasts_us or draw.randint(50_000, 1_500_000))

    def _isolate_with_readers(self, name: str, draw: random.Random) -> None:
        for leader in self.active():
            self.leave_readers(leader, 1_500_000)
            self._isolate(leader, draw, 1_500_000)

    def _hold_engine(self, name: str, draw: random.Random) -> None:
        self.engine_back_us = self.now_us + draw.randint(50_000, 3_000_000)

    def _stall(self, name: str, draw: random.Random) -> None:
        if self.nodes[name].replica is not None:
            self.stall(name, draw.randint(50_000, 1_500_000))

    def _jump(self, name: str, draw: random.Random) -> None:
        self.jump_clock(draw.randint(-3_000_000, 3_000_000), name)

    def forget(self, batches: int) -> None:
        """The engine comes back from an older copy."""
        del self.engine.log[max(1, len(self.engine.log) - batches) :]


def begun(seed: int) -> EngineCluster:
    """A cluster with faults of its links and disks that are drawn from the seed."""
    return EngineCluster(seed, Load(seed), FaultProfile.drawn(seed))


def end(cluster: EngineCluster) -> None:
    """Heal, and check everything. Raises InvariantViolation."""
    cluster.engine_back_us = 0
    cluster.heal()
    cluster.run_until(cluster.in_sync, cluster.hung_us + WITHIN_US, "one server leads")
    cluster.load.stop()
    cluster.run_until(lambda: cluster.load.idle() and cluster.settled(), WITHIN_US, "all ends, equal logs")
    cluster.checker.on_end(cluster.logs(), {name: node.replica for name, node in cluster.nodes.items() if node.replica})
    cluster.load.check(cluster)


def run(seed: int) -> EngineCluster:
    """One schedule of faults. Raises InvariantViolation."""
    draw, cluster = random.Random(f"faults {seed}"), begun(seed)
    while cluster.now_us < 12_000_000:
        cluster.run_for(draw.randint(50_000, 900_000))
        cluster.counts[cluster.strike(draw)] += 1
    end(cluster)
    return cluster


def run_forgetful(seed: int) -> EngineCluster:
    """The engine is put back to older states, while a server is replaced that knows no more than another. Raises
    InvariantViolation."""
    draw, cluster = random.Random(f"states {seed}"), begun(seed)
    for _ in range(4):
        cluster.run_until(cluster.is_level, WITHIN_US, "the engine has everything, one server leads")
        cluster.forget(draw.choice((1, 3, 20, 100)))
        cluster.engine_back_us = cluster.now_us + draw.randint(0, 1_500_000)
        replaced = draw.choice([name for name in NAMES if name not in cluster.active()])
        cluster.crash(replaced)
        cluster.wipe(replaced)
        cluster.after(draw.randint(0, 2_000_000), cluster.restart, replaced)
        cluster.run_for(draw.randint(2_000_000, 4_000_000))
    end(cluster)
    return cluster
