"""A simulated cluster of data nodes, a witness and clients.

The replicas and the witness are the production cores. Only their environment is simulated, including disks that lose
unflushed writes in a crash.
"""

import random
from collections.abc import Callable, Sequence
from typing import Any, Final, NamedTuple, Protocol

from es.codec import Batch
from es.log.base import EventLog
from es.log.snapshot import SnapshotUnusable, restore_copy
from es.machine import Machine
from es.replication.effects import (
    WITNESS,
    ApplicationFailed,
    ClientAnswer,
    Committed,
    Effect,
    EmitBeacon,
    Halt,
    PersistWrite,
    PublishFrame,
    RoleChanged,
    SendAnswers,
    SendMessage,
)
from es.replication.messages import (
    Ack,
    Batches,
    Beacon,
    BeaconAck,
    CompareAndSwap,
    Fetch,
    Member,
    Message,
    Register,
    WallClock,
    WitnessClock,
    pack,
    sorted_members,
    unpack,
)
from es.replication.metadata_keys import PROMISED
from es.replication.replica import Replica
from es.replication.role_transitions import Role
from es.replication.timing import Timing
from es.replication.witness import SaveRegister, Witness, WitnessEffect
from es.testing.checker import InvariantChecker, InvariantViolation, RegisterRebuildChecker
from es.testing.disk import CorruptibleLog, SimulatedDisk
from es.testing.fault_profile import FaultProfile
from es.testing.takeover_time import TakeoverTimeCheck
from es.testing.world import SimulatedWorld, random_between

CLUSTER_ID = "simulated"
DISK_US = (200, 4_000)
PACKED_EVERY = 8
RESTORE_EVENTS = 24
"""Each node restores a snapshot of its state after this many events, or after an eighth of a longer log."""

PEER = {"a": "b", "b": "a"}

READER: Final = "reader"
"""The waiter id of reads issued by the simulator itself."""


class Workload(Protocol):
    """A workload of simulated clients.

    The cluster calls `start` once and `receive` for every reply. The workload sends commands with `cluster.request` and
    sets timers with `cluster.call_later`. `commands` counts distinct commands, excluding retries.
    """

    commands: int

    def start(self, cluster: SimulatedCluster) -> None: ...

    def stop(self) -> None:
        """Stop issuing new commands, but finish those in progress."""
        ...

    def idle(self) -> bool:
        """Return whether all issued commands have finished."""
        ...

    def receive(self, waiter: Any, answer: Any, node: str, seq: int | None) -> None:
        """Handle a reply or a node's refusal (`es.replication.effects.Refusal`)."""
        ...

    def check(self, cluster: SimulatedCluster) -> None:
        """Check the application's own invariants (I9) at the end of a run, once the cluster has healed."""
        ...


class PendingRegisterWrite(NamedTuple):
    """A membership record that the witness is writing to disk, and the time at which the write completes."""

    register: Register
    until_us: int


class SimulatedNode:
    """A simulated data node: a process that runs a replica, and a disk that survives restarts."""

    __slots__ = (
        "disk",
        "flush_planned",
        "heard",
        "lives",
        "log_times",
        "name",
        "paused_until_us",
        "promised",
        "replica",
    )

    def __init__(self, name: str) -> None:
        self.name = name
        self.disk = SimulatedDisk(CLUSTER_ID, name)
        self.replica: Replica | None = None
        self.lives = 0
        """Increases at every start and stop, so that a callback can tell that its process has ended."""
        self.paused_until_us = 0
        self.flush_planned = False
        self.promised = -1
        """The replica's promised epoch, as last reported to the checker."""
        self.heard: set[Member] = set()
        """Followers from which this node has received a current-epoch message since it last started."""
        self.log_times = TakeoverTimeCheck()

    @property
    def log(self) -> CorruptibleLog:
        """The log on the node's disk."""
        return self.disk.log

    @property
    def durable_promise(self) -> int:
        """The lowest epoch that the node may follow, as stored on its disk."""
        return int.from_bytes(self.disk.log.record(PROMISED) or b"", "big")

    @property
    def member(self) -> Member:
        """The node's name and disk id (incarnation), which identify it as a cluster member."""
        return Member(self.name, self.disk.log.identity.incarnation)


class SimulatedCluster(SimulatedWorld):
    """Run the servers and a witness on the virtual clock and network of a `SimulatedWorld`.

    A workload that simulates the servers' frontends replaces `on_answers` and `on_committed` when it starts.
    """

    def __init__(
        self,
        seed: int,
        machines: Callable[[], Sequence[Machine]],
        load: Workload,
        timing: Timing,
        faults: FaultProfile,
        servers: Sequence[str] = tuple(PEER),
    ) -> None:
        super().__init__(seed, faults)
        self.timing = timing
        self.machines = machines
        self.load = load
        self.checker = InvariantChecker()
        self.min_copies = faults.min_copies
        self.reserve = faults.reserve
        self.configured_reserves = dict.fromkeys(servers, faults.reserve)
        """The reserve in each server's configuration, which the server reads when it starts."""
        self._read_arrivals: dict[int, tuple[ClientAnswer, int]] = {}
        """Each waiting read and the last acknowledged event on its arrival, by the id of its answer."""
        self.rebuilding = RegisterRebuildChecker()
        self.on_answers: Callable[[SimulatedNode, SendAnswers], None] = self._send_answers
        self.on_committed: Callable[[SimulatedNode, Committed], None] = lambda _node, _committed: None
        self.nodes = {name: SimulatedNode(name) for name in servers}
        self._effect_handlers: dict[type[Effect], Callable[[SimulatedNode, Any], None]] = {
            PersistWrite: self._persist,
            PublishFrame: self._publish_frame,
            EmitBeacon: self._emit_beacon,
            SendMessage: self._send_message,
            SendAnswers: self._check_and_send_answers,
            Committed: self._handle_commit,
            RoleChanged: self._handle_role_change,
            Halt: self._handle_halt,
            ApplicationFailed: self._handle_application_failure,
        }
        self._restore_at_seq = {name: RESTORE_EVENTS // (rank + 1) for rank, name in enumerate(servers)}
        in_sync = sorted_members(*(node.member for node in self.nodes.values()))
        self.register = Register(CLUSTER_ID, 1, self.nodes[servers[0]].member, in_sync, 1)
        self._pending_register_write: PendingRegisterWrite | None = None
        self._witness_disk_free_us = 0
        self._witness_random = random.Random(f"witness {seed}")
        self.witness: Witness | None = Witness(self.register, timing, self.clock(WITNESS).boot_us, self.nodes)
        for node in self.nodes.values():
            self._boot(node)
        load.start(self)

    # -- messages

    def request(self, node: str, waiter: Any, application: str, command: Any) -> None:
        """Send a client command to a node over the simulated network."""
        self.send("client", node, self.run_on_node, self._submit, waiter, application, command)

    def _submit(self, node: SimulatedNode, waiter: Any, application: str, command: Any) -> None:
        assert node.replica is not None
        refusal = node.replica.submit(waiter, application, command, self.clock(node.name))
        if refusal is not None:
            self.send(node.name, "client", self._deliver_answer, waiter, refusal, node.name, None)

    def run_on_node(self, name: str, call: Callable[..., None], *arguments: Any) -> None:
        """Run `call(node, *arguments)` in a node's process, then schedule a flush of the commands it submitted.

        The call is delayed if the process is paused and dropped if it is down.
        """
        node = self.nodes[name]
        if node.replica is None or node.paused_until_us > self.now_us:
            self._postpone_until_resumed(node, self.run_on_node, name, call, *arguments)
            return
        call(node, *arguments)
        if not node.flush_planned:
            node.flush_planned = True
            self.call_later(self.random_between(0, 1_000), self._flush, node, node.lives)

    def _flush(self, node: SimulatedNode, run_number: int) -> None:
        if node.lives != run_number:
            return
        if node.replica is None or node.paused_until_us > self.now_us:
            self._postpone_until_resumed(node, self._flush, node, run_number)
            return
        node.flush_planned = False
        self._run_effects(node, node.replica.flush(self.clock(node.name)))

    def _deliver_answer(self, _: str, waiter: Any, answer: Any, node: str, seq: int | None) -> None:
        self.load.receive(waiter, answer, node, seq)

    def _deliver(self, name: str, message: Message, sender: str) -> None:
        node = self.nodes[name]
        if node.replica is None or node.paused_until_us > self.now_us:
            self._postpone_until_resumed(node, self._deliver, name, message, sender)
            return
        if isinstance(message, Ack | BeaconAck | Fetch) and message.epoch == node.replica.node.epoch:
            node.heard.add(message.member)
        if isinstance(message, Beacon):
            node.log_times.record(message.ts_us, self.clock_read_at_us(name))
        elif isinstance(message, WallClock):
            node.log_times.record(min(message.wall_us, self.clock(name).wall_us), self.clock_read_at_us(name))
        effects = node.replica.step(self._encode_and_decode(message), sender, self.clock(name))
        if node.replica.node.beacon_ts_us:
            node.log_times.has_known_primary = True
        self._run_effects(node, effects)

    def _encode_and_decode(self, message: Message) -> Message:
        """Return a message as its receiver gets it.

        For one seed in `PACKED_EVERY`, every message is encoded and decoded, to test the codec. Other simulations skip
        that step for speed.
        """
        if self.seed % PACKED_EVERY:
            return message
        decoded_message = unpack(pack(message))
        if decoded_message != message:
            raise InvariantViolation("wire", f"{message} was decoded as {decoded_message}")
        return decoded_message

    def _postpone_until_resumed(self, node: SimulatedNode, call: Callable[..., None], *arguments: Any) -> None:
        """Schedule `call` for when a paused process resumes. Drop it if the process is down."""
        if node.replica is not None:
            self.call_later(node.paused_until_us - self.now_us + self.random_between(0, 200), call, *arguments)

    def _deliver_to_witness(self, _: str, message: Message) -> None:
        """Deliver a message to the witness, delaying it while the witness is writing to its disk."""
        if self.witness is None:
            return
        if self._pending_register_write is not None:
            self.call_later(self._pending_register_write.until_us - self.now_us, self._deliver_to_witness, _, message)
        else:
            self._apply_witness_effects(
                self.witness.step(self._encode_and_decode(message), self.clock(WITNESS).boot_us)
            )

    def _apply_witness_effects(self, effects: Sequence[WitnessEffect]) -> None:
        for next_index, effect in enumerate(effects, start=1):
            if isinstance(effect, SaveRegister):
                self._start_register_write(effect.register, effects[next_index:])
                return
            if isinstance(effect, Halt):
                raise InvariantViolation("halt", f"the witness halted: {effect.code}: {effect.sentence}")
            if effect.needs_clock:
                self._deliver_witness_clock(self.nodes[effect.node])
            self.send(WITNESS, effect.node, self._deliver, effect.message, WITNESS)

    def _deliver_witness_clock(self, node: SimulatedNode) -> None:
        """Deliver the clock without the network: it shares the reply's connection, so it never arrives after it."""
        if node.replica is not None:
            message = self._encode_and_decode(WitnessClock(CLUSTER_ID, self.clock(WITNESS).wall_us))
            self._run_effects(node, node.replica.step(message, WITNESS, self.clock(node.name)))

    def _start_register_write(
        self, register: Register, remaining_effects: Sequence[WitnessEffect]
    ) -> PendingRegisterWrite:
        delay_us = max(0, self._witness_disk_free_us - self.now_us) + self._random_write_us(self._witness_random)
        self._pending_register_write = pending_write = PendingRegisterWrite(register, self.now_us + delay_us)
        self.call_later(delay_us, self._on_register_saved, pending_write, remaining_effects)
        return pending_write

    def _on_register_saved(self, pending_write: PendingRegisterWrite, effects: Sequence[WitnessEffect]) -> None:
        """Complete the witness's write and carry out the effects that were waiting for it."""
        if self._pending_register_write is pending_write:
            self._pending_register_write = None
            assert self.witness is not None
            self.witness.on_saved(self.clock(WITNESS).boot_us)
            self._finish_register_write(pending_write.register)
            self._apply_witness_effects(effects)

    def _finish_register_write(self, register: Register) -> None:
        if register is not self.register:  # otherwise the witness has only tested its disk (R5)
            self._store_register(register)

    def _store_register(self, register: Register) -> None:
        self.register = register
        self.counts["register changes"] += 1
        names = ", ".join(member.node for member in register.in_sync)
        self.add_trace_line(f"w register {register.epoch}: primary {register.primary.node}, in sync {names}")

    # -- processes and disks

    def _boot(self, node: SimulatedNode) -> None:
        """Start a node's process, unless its disk fails the startup check."""
        if refusal := node.disk.startup_error():
            self.add_trace_line(f"{node.name} refuses its disk: {refusal}")
            return
        node.lives += 1
        node.flush_planned = False
        node.promised = -1
        node.disk.free_us = self.now_us
        now = self.clock(node.name)
        reserve = self.configured_reserves[node.name]
        node.replica = Replica(node.log, self.machines(), self.timing, now, None, self.min_copies, reserve)
        node.heard = set()
        self._tick_and_reschedule(node, node.lives)

    def _tick_and_reschedule(self, node: SimulatedNode, run_number: int) -> None:
        if node.lives != run_number:
            return
        if node.replica is None or node.paused_until_us > self.now_us:
            self._postpone_until_resumed(node, self._tick_and_reschedule, node, run_number)
            return
        now = self.clock(node.name)
        if now.boot_us >= node.replica.deadline(now):
            self._run_effects(node, node.replica.tick(now))
        replica = node.replica
        if replica is not None:
            now = self.clock(node.name)
            self.call_later(max(replica.deadline(now) - now.boot_us, 100), self._tick_and_reschedule, node, run_number)

    def _run_effects(self, node: SimulatedNode, effects: Sequence[Effect]) -> None:
        """Execute a replica's effects (`es.replication.effects`) on the simulated hardware."""
        replica = node.replica
        assert replica is not None
        if replica.node.promised != node.promised:
            node.promised = replica.node.promised
            self.checker.on_promise(node.name, node.promised)
        for effect in effects:
            self._effect_handlers[type(effect)](node, effect)

    def _persist(self, node: SimulatedNode, effect: PersistWrite) -> None:
        disk = node.disk
        disk.under_way.append((effect.serial, effect.write))
        disk.free_us = max(disk.free_us, self.now_us) + self._random_write_us(self.random)
        self.call_later(disk.free_us - self.now_us, self._on_write_done, node, node.lives)

    def _random_write_us(self, rng: random.Random) -> int:
        """Return a random duration for one disk write, including an occasional stall."""
        delay_us = random_between(rng, *DISK_US)
        if rng.random() < self.faults.fsync_stall:
            self.counts["fsync stall"] += 1
            delay_us += random_between(rng, 1, self.faults.fsync_stall_ms_max) * 1000
        return delay_us

    def _on_write_done(self, node: SimulatedNode, run_number: int) -> None:
        """Complete the oldest pending write and notify the process as soon as it runs."""
        disk = node.disk
        if node.lives != run_number or not disk.under_way:
            return
        if disk.should_fail_write(self.now_us):
            self._fail_write(node)
            return
        serial, write = disk.under_way.popleft()
        disk.write(write, self.now_us)
        if write.records:
            self.checker.on_durable_promise(node.name, node.durable_promise)
        self._notify_persisted(node, run_number, serial)

    def _fail_write(self, node: SimulatedNode) -> None:
        """End the process after a failed write, which may or may not have reached the disk."""
        surviving_writes = 0 if self.now_us < node.disk.failing_until_us else self.random_between(0, 1)
        self._end_process(node, node.disk.count_surviving_writes(surviving_writes))
        self.add_trace_line(f"{node.name}'s disk fails a write: its process ends")

    def _notify_persisted(self, node: SimulatedNode, run_number: int, serial: int) -> None:
        if node.lives != run_number:
            return
        if node.replica is None or node.paused_until_us > self.now_us:
            self._postpone_until_resumed(node, self._notify_persisted, node, run_number, serial)
            return
        self._run_effects(node, node.replica.on_persisted(serial, self.clock(node.name)))

    # -- other effects

    def _publish_frame(self, node: SimulatedNode, effect: PublishFrame) -> None:
        assert node.replica is not None
        frame = effect.frame
        batch = next(
            recent_batch
            for recent_batch in reversed(node.replica.node.chain.recent)
            if recent_batch.data is frame.batch
        )
        self.checker.on_batch(batch, self.clock_read_at_us(node.name))
        self._check_log_time(node, batch)
        self._send_to_servers(node, frame)

    def _check_log_time(self, node: SimulatedNode, batch: Batch) -> None:
        assert node.replica is not None
        primary_role = node.replica.leading
        read_us = self.clock_read_at_us(node.name)
        if primary_role is not None and primary_role.first_epoch == batch.epoch and batch.first_seq > 1:
            previous_batch = node.replica.node.chain.batch_at(batch.first_seq - 1)
            if previous_batch is not None and previous_batch.epoch < batch.epoch:
                node.log_times.check(node.name, batch, previous_batch.ts_us, read_us)
        node.log_times.record(batch.ts_us, read_us)
        node.log_times.own_epoch = batch.epoch

    def _emit_beacon(self, node: SimulatedNode, effect: EmitBeacon) -> None:
        # A new primary's first beacon precedes the batch that is checked, so it must not widen the permitted range.
        if effect.beacon.register.epoch == node.log_times.own_epoch:
            node.log_times.record(effect.beacon.ts_us, self.clock_read_at_us(node.name))
            node.log_times.has_known_primary = True
        self._send_to_servers(node, effect.beacon)

    def _send_to_servers(self, node: SimulatedNode, message: Message) -> None:
        for name in self.nodes:
            if name != node.name:
                self.send(node.name, name, self._deliver, message, node.name)

    def _send_message(self, node: SimulatedNode, effect: SendMessage) -> None:
        match effect.message:
            case Batches(after_seq=after_seq):
                self.checker.on_repair(effect.node, after_seq)
            case CompareAndSwap(epoch=epoch):
                self.checker.on_swap_request(node.name, epoch)
            case Ack(epoch=epoch) | BeaconAck(epoch=epoch):
                self.checker.on_acknowledgement(node.name, epoch)
        if effect.node == WITNESS:
            self.send(node.name, WITNESS, self._deliver_to_witness, effect.message)
        else:
            self.send(node.name, effect.node, self._deliver, effect.message, node.name)

    def _handle_commit(self, node: SimulatedNode, committed: Committed) -> None:
        assert node.replica is not None
        self.checker.on_committed(node.name, node.replica.node.epoch, committed.batches)
        self.on_committed(node, committed)
        self._restore_if_due(node)

    def _restore_if_due(self, node: SimulatedNode) -> None:
        """Continue with a state restored from a snapshot, so that an incomplete `to_plain` or `restore` has effects.

        The first node only checks the restored state, because a restore can also repair the damage of a bug. This takes
        no simulated time and draws no random numbers.
        """
        assert node.replica is not None
        fold = node.replica.node.fold
        if fold.seq < self._restore_at_seq[node.name]:
            return
        self._restore_at_seq[node.name] = fold.seq + max(RESTORE_EVENTS, fold.seq // 8)
        restored_state = fold.fresh()
        try:
            restore_copy(fold, restored_state)
        except SnapshotUnusable as error:
            raise InvariantViolation("snapshot", f"{node.name}: {error}") from None
        if node.name != next(iter(self.nodes)):
            node.replica.node.fold = restored_state

    def _handle_application_failure(self, node: SimulatedNode, failure: ApplicationFailed) -> None:
        """Fail the run. A real server would refuse the request and continue, which would hide the bug from tests."""
        raise InvariantViolation(
            "application", f"{failure.step} of {failure.application} failed on {node.name}: {failure.message}"
        )

    def _handle_role_change(self, node: SimulatedNode, change: RoleChanged) -> None:
        old_role, new_role, epoch = change.before, change.after, change.epoch
        self.add_trace_line(f"{node.name} {old_role.value} -> {new_role.value} in epoch {epoch}: {change.reason}")
        self.counts[f"{old_role.value} -> {new_role.value}"] += 1
        if new_role is Role.OPENING:
            assert node.replica is not None
            self.checker.on_primary(node.name, epoch, node.replica)

    def _handle_halt(self, node: SimulatedNode, halt: Halt) -> None:
        """Handle a node that stopped itself with a fatal error.

        This is expected if its disk lost durable writes and must be rebuilt. Any other halt is an invariant violation.
        """
        if halt.code != "ROLLED_BACK" or not node.disk.has_lost_writes:
            raise InvariantViolation("halt", f"{node.name} halted: {halt.code}: {halt.sentence}")
        node.disk.refused = halt.sentence
        self.counts["rolled back disk found"] += 1
        self._end_process(node, 0)
        self.add_trace_line(f"{node.name} halted: {halt.sentence}")

    def _check_and_send_answers(self, node: SimulatedNode, effect: SendAnswers) -> None:
        replica = node.replica
        assert replica is not None
        register = replica.node.register
        assert register is not None
        self._record_read_arrivals()
        if effect.batch is None:
            self._check_reads(node.name, replica.node.commit_seq, effect.answers)
        else:
            self.rebuilding.on_commit([other.disk for other in self.nodes.values()], effect.batch)
        reported_batch = effect.batch or replica.node.chain.batch_at(replica.node.commit_seq)
        if reported_batch is not None:
            stored = sum(server.disk.has_reported_durable(reported_batch, True) for server in self.nodes.values())
            if stored < replica.node.min_copies:
                raise InvariantViolation("I10", f"{node.name} confirmed a result that only {stored} disks had stored")
            copies_required = len(register.in_sync) if effect.batch is not None else 1
            holders = sum(
                server.disk.has_reported_durable(reported_batch, server.member not in node.heard)
                for server in self.nodes.values()
            )
            self.checker.on_copies(node.name, effect.copies, copies_required, holders)
        for _, _, seq in effect.answers:
            hash_: bytes | None = None
            if effect.batch is not None:
                hash_ = effect.batch.hash
            elif seq is not None:
                batch = replica.node.chain.batch_at(seq)
                hash_ = batch.hash if batch is not None else None
            self.checker.on_answer(seq, hash_)
            self.counts["answers"] += 1
        self.on_answers(node, effect)

    def _record_read_arrivals(self) -> None:
        """Record what the waiting reads must include. Call this before the last acknowledged event changes."""
        for node in self.nodes.values():
            if node.replica is not None and node.replica.leading is not None:
                for read in (*node.replica.leading.reads, *node.replica.leading.position_reads):
                    self._read_arrivals.setdefault(id(read.answer), (read.answer, self.checker.acknowledged_seq))

    def _check_reads(self, name: str, commit_seq: int, answers: Sequence[ClientAnswer]) -> None:
        for answer in answers:
            _, acknowledged_seq = self._read_arrivals.pop(id(answer), (answer, self.checker.acknowledged_seq))
            position = answer.seq if answer.waiter == READER else None
            self.checker.on_read(name, commit_seq if position is None else position, acknowledged_seq)

    def _send_answers(self, node: SimulatedNode, effect: SendAnswers) -> None:
        for waiter, answer, seq in effect.answers:
            self.send(node.name, "client", self._deliver_answer, waiter, answer, node.name, seq)

    def _end_process(self, node: SimulatedNode, surviving_writes: int) -> None:
        if node.replica is not None:
            self.checker.on_process_end(node.name, node.replica)
        node.disk.lose_power(surviving_writes)
        self._clock_of(node.name).reboot(self.now_us)
        if node.disk.has_lost_writes:
            self.checker.forget_promise(node.name)
        self.checker.on_durable_promise(node.name, node.durable_promise)
        node.lives += 1
        node.replica = None
        node.log_times = TakeoverTimeCheck()
        node.paused_until_us = 0

    # -- cluster state

    def serving_primaries(self) -> list[str]:
        """Return the names of the nodes that consider themselves the serving primary."""
        return [name for name, node in self.nodes.items() if node.replica is not None and node.replica.active]

    def is_in_sync(self) -> bool:
        """Return whether exactly one node serves, and every node but the reserve is in sync with its current disk."""
        expected_members = {node.member for name, node in self.nodes.items() if name != self.reserve}
        return set(self.register.in_sync) == expected_members and len(self.serving_primaries()) == 1

    def is_settled(self) -> bool:
        """Return whether the cluster is in sync and idle, with equal logs that are fully committed and applied."""
        replicas = [node.replica for node in self.nodes.values()]
        data_nodes = [replica.node for replica in replicas if replica is not None]
        positions = {(node.chain.head, node.commit_seq, node.fold.seq) for node in data_nodes}
        is_busy = any(replica is None or replica.node.is_writing for replica in replicas)
        return (
            self.is_in_sync()
            and not is_busy
            and len(positions) == 1
            and all(head.seq == commit_seq == applied_seq for head, commit_seq, applied_seq in positions)
        )

    def logs(self) -> dict[str, EventLog]:
        """Return every node's log, by node name."""
        return {name: node.log for name, node in self.nodes.items()}
