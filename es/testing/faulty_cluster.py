"""A simulated cluster with operations that inject and heal faults.

Processes, including the witness, can crash or freeze. Disks can fail, hang, lose flushed writes, become corrupt or be
replaced. A server can be made reachable by readers only.
"""

from collections.abc import Callable, Collection, Sequence
from itertools import permutations
from typing import Any, Final, NamedTuple

from es.codec import Plain
from es.log.base import LogWrite
from es.machine import Decision, Event, Machine, ReadResult, UnknownEvent
from es.replication.bootstrap import Bootstrap
from es.replication.clock_reading import ClockReading
from es.replication.effects import WITNESS, ClientAnswer, RoleChanged, SendAnswers
from es.replication.messages import (
    Beacon,
    CompareAndSwap,
    Frame,
    Granted,
    Message,
    RebuildChallenge,
    Register,
    Registered,
)
from es.replication.metadata_keys import REGISTER
from es.replication.role_transitions import Role
from es.replication.timing import Timing
from es.replication.witness import Witness, WitnessEffect
from es.testing.cluster import CLUSTER_ID, PEER, READER, PendingRegisterWrite, SimulatedCluster, SimulatedNode, Workload
from es.testing.fault_profile import CALM, FaultProfile

REQUESTS: Final = "requests"
WRITER: Final = "writer"
BATCHES: Final = "batches"
BEACONS: Final = "beacons"
REPAIR: Final = "repair"
FROM_WITNESS: Final = "witness"
SOURCES: Final = (REQUESTS, WRITER, BATCHES, BEACONS, REPAIR, FROM_WITNESS)
"""The input sources that a server's event loop drains in turn."""

_SOURCE_OF: dict[type[Message], str] = {
    Frame: BATCHES,
    Beacon: BEACONS,
    Registered: FROM_WITNESS,
    RebuildChallenge: FROM_WITNESS,
    Granted: FROM_WITNESS,
}

SLOT_US: Final = 25
TURN_US: Final = SLOT_US * len(SOURCES)
"""Time to drain all sources in one loop iteration."""

WITNESS_TURN_US: Final = 200
LOOK_EVERY_US: Final = 700
"""Interval for polling whether a terminating process has finished its handover."""

READ_EVERY_US: Final = 20_000


class ReadProbeMachine:
    """A stateless `Machine` that treats every command as a read, so that any simulated cluster can serve reads."""

    name = "look"
    layout = 1

    def fresh(self) -> ReadProbeMachine:
        return ReadProbeMachine()

    def decide(self, command: None, now_us: int) -> Decision:
        return ReadResult(None)

    def evolve(self, event: Event, seq: int, ts_us: int) -> None:
        raise UnknownEvent(event.type)

    def next_deadline(self) -> int | None:
        return None

    def due(self, now_us: int, events_max: int) -> Sequence[Event]:
        return ()

    def extend(self, by_us: int) -> None:
        """Do nothing: there are no deadlines."""

    def to_plain(self) -> Plain:
        return None

    def restore(self, plain: None) -> None:
        """Do nothing: there is no state."""


class FrozenLoopIteration(NamedTuple):
    """An event loop iteration during which the process was paused, just after it read the clock.

    `reading` is that clock reading, taken at simulation time `read_us`. The process resumes at `thaws_us` and reads the
    input sources in `ready`, in order. Other sources wait for the next iteration.
    """

    read_us: int
    reading: ClockReading
    thaws_us: int
    ready: Sequence[str]

    def uses_stale_clock(self, source: str, now_us: int) -> bool:
        """Return whether input from `source` at `now_us` is processed with the clock reading from before the freeze.

        A server reads the clock again before each input source, so only the first source after the freeze can see the
        outdated time. The simulation models this only for client requests. Messages from peers are handled with a new
        clock reading, and a completed disk write answers only requests that arrived before its own reading.
        """
        return source == REQUESTS and self.ready[0] == source and now_us < self.thaws_us + SLOT_US


class FaultyCluster(SimulatedCluster):
    """A `SimulatedCluster` with fault injection operations. Each node runs `ReadProbeMachine` in addition to the
    application's machines.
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
        self._frozen_loop_by_node: dict[str, FrozenLoopIteration] = {}
        self._resuming_loop_by_node: dict[str, FrozenLoopIteration] = {}
        self._witness_crash_downtime_us: int | None = None
        self._witness_resumes_us = 0
        self._witness_disk_fails_until_us = 0
        self.is_witness_empty = False
        """Whether the witness's disk has no register. `register` is then the last one on its previous disk."""
        self._nodes_kept_down: set[str] = set()
        self.is_healed = False
        self._read_only_until_us: dict[str, int] = {}
        super().__init__(seed, lambda: (*machines(), ReadProbeMachine()), load, timing, faults, servers)
        self._original_on_answers = self.on_answers
        self.on_answers = self._answer_all_but_readers

    # -- processes and disks

    def crash(self, name: str, keep: Callable[[int], int] | None = None) -> None:
        """Kill a node and cut its power, so that only a prefix of its unflushed writes reaches the disk.

        `keep` maps the number of unflushed writes to the number that survive. By default the number is random.
        """
        node = self.nodes[name]
        unflushed_count = node.disk.unflushed_write_count
        self._end_process(node, keep(unflushed_count) if keep is not None else self.random_between(0, unflushed_count))
        self.add_trace_line(f"{name} crashed")

    def restart(self, name: str) -> None:
        """Restart a node from its disk, if it is down and not being kept down by `crash_and_keep_down`."""
        if self.nodes[name].replica is None and name not in self._nodes_kept_down:
            self._boot(self.nodes[name])
            if self.nodes[name].replica is not None:
                self.add_trace_line(f"{name} restarted")

    def crash_and_keep_down(self, name: str) -> None:
        """Crash a node and keep it down until `bring_back` or `heal` is called."""
        self.crash(name)
        self._nodes_kept_down.add(name)

    @property
    def has_node_kept_down(self) -> bool:
        return bool(self._nodes_kept_down)

    def bring_back(self, name: str) -> None:
        """Restart a node that `crash_and_keep_down` has kept down."""
        if name in self._nodes_kept_down:
            self._nodes_kept_down.remove(name)
            self.restart(name)

    def wipe(self, name: str) -> None:
        """Replace a node's disk with an empty one. The process must be down."""
        assert self.nodes[name].replica is None
        self.nodes[name].disk.replace()
        self.checker.forget_promise(name)
        self.checker.counted_on.pop(name, None)
        self.add_trace_line(f"{name} wiped")

    def restore(self, name: str) -> None:
        """Replace a node's disk with one that holds only its committed batches, as if restored from a backup."""
        log = self.nodes[name].log
        batches = tuple(batch for batch in log.batches() if batch.last_seq <= log.commit_seq())
        self.wipe(name)
        self.nodes[name].log.write(LogWrite(batches, commit_seq=log.commit_seq()))
        self.add_trace_line(f"{name} restored up to seq {log.commit_seq()}")

    def rebuild(self, name: str) -> None:
        """If the node refused to start on its disk, wipe the disk and restart the node to resync from its peer."""
        if self.nodes[name].disk.refused:
            self.wipe(name)
            self.restart(name)

    def fail_fsync(self, name: str, duration_us: int = 0) -> None:
        """Make the next write fail, and all writes for `duration_us`, as on a full or read-only disk."""
        self.nodes[name].disk.fails_next = True
        self.nodes[name].disk.failing_until_us = self.now_us + duration_us
        self.add_trace_line(f"{name}'s disk fails" + (f" for {duration_us // 1000} ms" if duration_us else " once"))

    def mend_disk(self, name: str) -> None:
        """Clear a disk's scheduled failures and flush its cached writes."""
        self.nodes[name].disk.recover()

    def fake_fsync(self, name: str, duration_us: int) -> None:
        """Make a disk report cached writes as durable for `duration_us`. A crash in that time can lose them."""
        self.nodes[name].disk.fake_fsync(self.now_us + duration_us)
        self.add_trace_line(f"{name}'s disk lies for {duration_us // 1000} ms")

    def corrupt_disk(self, name: str) -> bool:
        """Flip a bit on a node's disk, to be detected at the next start. Return False if the log is empty."""
        is_corrupt = self.nodes[name].disk.corrupt_bit(self.random)
        self.add_trace_line(f"{name}'s disk has a flipped bit")
        return is_corrupt

    def pause(self, name: str, duration_us: int) -> None:
        """Pause a node for `duration_us`, as with SIGSTOP and SIGCONT."""
        node = self.nodes[name]
        node.paused_until_us = max(node.paused_until_us, self.now_us + duration_us)
        self.add_trace_line(f"{name} paused for {duration_us // 1000} ms")

    def stall_disk(self, name: str, duration_us: int) -> None:
        """Make a node's disk hang, delaying new writes by `duration_us`."""
        disk = self.nodes[name].disk
        disk.free_us = max(disk.free_us, self.now_us) + duration_us
        self.add_trace_line(f"{name}'s disk hangs for {duration_us // 1000} ms")

    # -- closed connections

    def signal_gone(self, name: str, observer: str) -> None:
        """Make a server or the witness believe that the process of server `name` has ended, whether or not it has."""
        self.add_trace_line(f"{observer} loses its connection to {name}".replace(WITNESS, "w"))
        if observer == WITNESS:
            if self.witness is not None:
                self.witness.on_connection_closed(name)
            return
        node = self.nodes[observer]
        if node.replica is not None and node.paused_until_us <= self.now_us:
            self._refresh_clock(observer)
            self._run_effects(node, node.replica.on_peer_gone(name, self.clock(observer)))
            self._tick_while_primary_is_gone(node)

    def signal_connected(self, name: str, observer: str) -> None:
        """Complete a handshake of server `observer` with server `name`."""
        if (replica := self.nodes[observer].replica) is not None:
            replica.on_peer_connected(name)

    def _tick_while_primary_is_gone(self, node: SimulatedNode) -> None:
        """Run the quick ticks that follow `on_peer_gone`. The regular timer was set before, for a later deadline."""
        replica = node.replica
        now = self.clock(node.name)
        if replica is None or not replica.is_primary_gone or node.paused_until_us > self.now_us:
            return
        if now.boot_us >= replica.deadline(now):
            self._refresh_clock(node.name)
            self._run_effects(node, replica.tick(now))
        self.call_later(max(replica.deadline(now) - now.boot_us, 100), self._tick_while_primary_is_gone, node)

    # -- switchover and graceful shutdown

    def start_switchover(self, name: str) -> None:
        """Start a planned switchover away from the node."""
        self._start_leaving(name, ends=False)

    def shut_down(self, name: str, down_us: int) -> None:
        """Shut a node down gracefully, as with SIGTERM, keeping all its writes. Restart it after `down_us`."""
        if self._start_leaving(name, ends=True):
            self._exit_after_leaving(self.nodes[name], self.nodes[name].lives, down_us)

    def _start_leaving(self, name: str, *, ends: bool) -> bool:
        node = self.nodes[name]
        if node.replica is None or node.paused_until_us > self.now_us:
            return False
        self.add_trace_line(f"{name} {'ends' if ends else 'leaves'} in good order")
        self._run_effects(node, node.replica.leave(self.clock(name), ends=ends))
        return True

    def _exit_after_leaving(self, node: SimulatedNode, run_number: int, down_us: int) -> None:
        if node.replica is None or node.lives != run_number:
            return
        if node.paused_until_us > self.now_us or not node.replica.has_left(self.clock(node.name)):
            self.call_later(LOOK_EVERY_US, self._exit_after_leaving, node, run_number, down_us)
            return
        self._end_process(node, node.disk.unflushed_write_count)
        self.add_trace_line(f"{node.name} ended")
        self.call_later(0 if self.is_healed else down_us, self.restart, node.name)

    # -- freezing within a loop iteration

    def freeze(self, name: str, duration_us: int, ready: Sequence[str]) -> None:
        """Pause a node after its event loop has read the clock but before it has read the input sources in `ready`.

        `ready` is taken from `SOURCES` and must not be empty, because the loop would otherwise still be polling.
        """
        assert ready
        self._frozen_loop_by_node[name] = FrozenLoopIteration(
            self.now_us, self.clock(name), self.now_us + duration_us, ready
        )
        self.pause(name, duration_us)
        self.add_trace_line(f"{name} has yet to drain {', '.join(ready)}")

    def clock(self, process: str) -> ClockReading:
        iteration = self._resuming_loop_by_node.get(process)
        return super().clock(process) if iteration is None else iteration.reading

    def clock_read_at_us(self, process: str) -> int:
        iteration = self._resuming_loop_by_node.get(process)
        return super().clock_read_at_us(process) if iteration is None else iteration.read_us

    def run_on_node(self, name: str, call: Callable[..., None], *arguments: Any) -> None:
        if self.now_us < self._read_only_until_us.get(name, 0) and arguments[:1] != (READER,):
            self.counts["cut off"] += 1
            return
        self._handle_input(REQUESTS, name, super().run_on_node, name, call, *arguments)

    def _deliver(self, name: str, message: Message, sender: str) -> None:
        self._handle_input(_SOURCE_OF.get(type(message), REPAIR), name, super()._deliver, name, message, sender)

    def _notify_persisted(self, node: SimulatedNode, run_number: int, serial: int) -> None:
        self._handle_input(WRITER, node.name, super()._notify_persisted, node, run_number, serial)

    def _handle_input(self, source: str, name: str, call: Callable[..., None], *arguments: Any) -> None:
        """Run `call`, using the clock reading from before a freeze if that still applies to `source`."""
        iteration = self._frozen_loop_by_node.get(name)
        if (
            iteration is not None
            and self._is_resuming(name, iteration)
            and iteration.uses_stale_clock(source, self.now_us)
        ):
            self._resuming_loop_by_node[name] = iteration
            call(*arguments)
            del self._resuming_loop_by_node[name]
        else:
            self._refresh_clock(name)
            call(*arguments)

    def _flush(self, node: SimulatedNode, run_number: int) -> None:
        self._refresh_clock(node.name)
        super()._flush(node, run_number)

    def _tick_and_reschedule(self, node: SimulatedNode, run_number: int) -> None:
        self._refresh_clock(node.name)
        super()._tick_and_reschedule(node, run_number)

    def _refresh_clock(self, name: str) -> None:
        """Discard the clock reading from before a freeze once the process has resumed."""
        iteration = self._frozen_loop_by_node.get(name)
        if iteration is not None and iteration.thaws_us <= self.now_us:
            del self._frozen_loop_by_node[name]

    def _is_resuming(self, name: str, iteration: FrozenLoopIteration) -> bool:
        """Return whether a resumed process is still in the loop iteration in which it was frozen.

        Discard the record of that iteration once it is over.
        """
        if self.now_us >= iteration.thaws_us + TURN_US:
            del self._frozen_loop_by_node[name]
            return False
        return iteration.thaws_us <= self.now_us and self.nodes[name].paused_until_us == iteration.thaws_us

    def _find_frozen_loop(self, name: str) -> FrozenLoopIteration | None:
        """Return the loop iteration in which the process froze, or None if it has since crashed or paused again."""
        iteration = self._frozen_loop_by_node.get(name)
        return iteration if iteration is not None and self.nodes[name].paused_until_us == iteration.thaws_us else None

    def _postpone_until_resumed(self, node: SimulatedNode, call: Callable[..., None], *arguments: Any) -> None:
        iteration = self._find_frozen_loop(node.name)
        if node.replica is None or iteration is None:
            super()._postpone_until_resumed(node, call, *arguments)
        else:
            self.call_later(
                iteration.thaws_us - self.now_us + self._resume_delay_us(iteration, call, arguments), call, *arguments
            )

    def _resume_delay_us(
        self, iteration: FrozenLoopIteration, call: Callable[..., None], arguments: tuple[Any, ...]
    ) -> int:
        """Return how long after a frozen process resumes `call` should run.

        The input sources that were ready run first, in order, then the timers and all other input.
        """
        if call in (self._tick_and_reschedule, self._flush):
            return TURN_US
        if call == self._notify_persisted:
            source = WRITER
        elif call == self.run_on_node:
            source = REQUESTS
        else:
            source = _SOURCE_OF.get(type(arguments[1]), REPAIR)
        slot = iteration.ready.index(source) if source in iteration.ready else len(SOURCES)
        return slot * SLOT_US + self.random_between(1, SLOT_US - 1)

    # -- the witness

    def crash_witness(self, down_us: int) -> None:
        """Crash the witness and restart it after `down_us`. A write in progress may or may not survive."""
        if self._pending_register_write is not None and self._witness_random.randint(0, 1):
            self._finish_register_write(self._pending_register_write.register)
        self.witness, self._pending_register_write = None, None
        self.add_trace_line("w crashed")
        self.call_later(down_us, self.restart_witness)

    def crash_witness_during_save(self, down_us: int) -> None:
        """Crash the witness during its next disk write, before it replies. The write may or may not survive."""
        self._witness_crash_downtime_us = down_us

    def _start_register_write(
        self, register: Register, remaining_effects: Sequence[WitnessEffect]
    ) -> PendingRegisterWrite:
        pending_write = super()._start_register_write(register, remaining_effects)
        if self._witness_crash_downtime_us is not None:
            self.call_later(
                self._witness_random.randint(0, pending_write.until_us - self.now_us),
                self._crash_if_still_saving,
                pending_write,
            )
        return pending_write

    def _crash_if_still_saving(self, pending_write: PendingRegisterWrite) -> None:
        if self._pending_register_write is pending_write and self._witness_crash_downtime_us is not None:
            down_us, self._witness_crash_downtime_us = self._witness_crash_downtime_us, None
            self.crash_witness(down_us)

    def fail_witness_disk(self, duration_us: int) -> None:
        """Make the witness's writes fail for `duration_us`, as on a read-only disk."""
        self._witness_disk_fails_until_us = self.now_us + duration_us
        self.add_trace_line(f"w's disk fails for {duration_us // 1000} ms")

    def stall_witness_disk(self, duration_us: int) -> None:
        """Make the witness's disk hang, so that no new write completes for `duration_us`."""
        self._witness_disk_free_us = self.now_us + duration_us
        self.add_trace_line(f"w's disk hangs for {duration_us // 1000} ms")

    def _on_register_saved(self, pending_write: PendingRegisterWrite, effects: Sequence[WitnessEffect]) -> None:
        if self._pending_register_write is pending_write and self.now_us < self._witness_disk_fails_until_us:
            assert self.witness is not None
            self._pending_register_write = None
            self.witness.on_save_failed()
        else:
            super()._on_register_saved(pending_write, effects)

    def restart_witness(self) -> None:
        """Resume the witness if it is paused, and restart it from its disk if it is down."""
        self._witness_resumes_us = 0
        if self.witness is None:
            self._clock_of(WITNESS).reboot(self.now_us)
            now_us = self.clock(WITNESS).boot_us
            if self.is_witness_empty:
                self.witness = self._create_empty_witness(now_us)
            else:
                self.witness = Witness(self.register, self.timing, now_us, self.nodes)
            self.add_trace_line("w restarted")

    def _create_empty_witness(self, now_us: int) -> Witness:
        nonce = f"{self._witness_random.getrandbits(64):x}"
        bootstrap = Bootstrap(CLUSTER_ID, self.nodes, next(iter(self.nodes)), nonce)
        return Witness(None, self.timing, now_us, self.nodes, bootstrap)

    @property
    def is_replacing_witness(self) -> bool:
        """Whether a replacement witness has yet to rebuild its register (`es.testing.witness_replacement`)."""
        return False

    def wipe_witness(self) -> None:
        """Replace the witness's disk with an empty one, as joining a machine does. The process must be down."""
        assert self.witness is None
        self.is_witness_empty = True
        self.add_trace_line("w wiped")

    def _store_register(self, register: Register) -> None:
        self.is_witness_empty = False
        super()._store_register(register)

    def pause_witness(self, duration_us: int) -> None:
        """Pause the witness for `duration_us`, as with SIGSTOP and SIGCONT. Messages to it are queued."""
        self._witness_resumes_us = self.now_us + duration_us
        self.add_trace_line(f"w paused for {duration_us // 1000} ms")

    def _deliver_to_witness(self, _: str, message: Message) -> None:
        if self.now_us < self._witness_resumes_us:
            self.call_later(
                self._witness_resumes_us - self.now_us + self.random_between(0, WITNESS_TURN_US),
                self._deliver_to_witness,
                _,
                message,
            )
        else:
            super()._deliver_to_witness(_, message)

    def has_swap_in_flight(self, name: str) -> bool:
        """Return whether a node's compare-and-swap is in transit, queued at the witness or being saved."""
        if self.is_saving_swap_of(name):
            return True
        messages = (arguments[1] for _, _, call, arguments in self._scheduled_calls if call == self._deliver_to_witness)
        return any(isinstance(message, CompareAndSwap) and message.member.node == name for message in messages)

    def is_saving_swap_of(self, name: str) -> bool:
        """Return whether the witness has accepted a node's compare-and-swap but not yet made it durable."""
        write = self._pending_register_write
        return write is not None and write.register is not self.register and write.register.primary.node == name

    # -- a server that only readers reach

    def allow_only_readers(self, name: str, duration_us: int) -> None:
        """Block a server's clients for `duration_us`, except for one that reads repeatedly."""
        self._read_only_until_us[name] = self.now_us + duration_us
        self.add_trace_line(f"only readers reach {name} for {duration_us // 1000} ms")
        self._read_repeatedly(name)

    def _read_repeatedly(self, name: str) -> None:
        if self.now_us < self._read_only_until_us.get(name, 0):
            self.call_later(READ_EVERY_US, self._read_repeatedly, name)
            self.probe_reads(name)

    def probe_reads(self, name: str) -> None:
        """Read a server's state and position once. Only the checker sees the answers."""
        self.run_on_node(name, self._send_probe_reads, READER)

    def _handle_role_change(self, node: SimulatedNode, change: RoleChanged) -> None:
        super()._handle_role_change(node, change)
        # Clients seldom find a new primary before its first commit, when its commit point may still be outdated (R7).
        if change.after is Role.OPENING and self.faults != CALM:
            self.call_later(0, self.probe_reads, node.name)

    def _send_probe_reads(self, node: SimulatedNode, waiter: Any) -> None:
        assert node.replica is not None
        self._submit(node, waiter, ReadProbeMachine.name, None)
        node.replica.read_position(waiter, self.clock(node.name))
        self._record_read_arrivals()

    def _deliver_answer(self, _: str, waiter: Any, answer: Any, node: str, seq: int | None) -> None:
        if waiter != READER:
            super()._deliver_answer(_, waiter, answer, node, seq)

    def _answer_all_but_readers(self, node: SimulatedNode, effect: SendAnswers) -> None:
        answers: list[ClientAnswer] = [answer for answer in effect.answers if answer.waiter != READER]
        if answers:
            self._original_on_answers(node, SendAnswers(effect.batch, effect.copies, answers))

    # -- healing

    def heal(self) -> None:
        """Stop injecting faults, restore all links, start all processes and rebuild disks that fail the startup check.

        Paused processes and hanging disks recover when their time is up.
        """
        self.cuts.clear()
        has_history = any(node.log.record(REGISTER) for node in self.nodes.values())
        if self.is_witness_empty and has_history and not self.is_replacing_witness:
            # An empty witness would wait for ever, so it gets its previous disk back.
            self.witness, self._pending_register_write, self.is_witness_empty = None, None, False
        self._heal_processes(self.nodes)
        self.add_trace_line("healed")

    def heal_core(self, servers: Collection[str]) -> None:
        """Like `heal`, but only for the witness, `servers` and their links. Other servers that are down stay down."""
        for link in permutations([*servers, WITNESS], 2):
            del self.cuts[link]
        self._nodes_kept_down.update(name for name, node in self.nodes.items() if node.replica is None)
        self._heal_processes(servers)
        self.add_trace_line(f"healed only w, {', '.join(servers)}")

    def _heal_processes(self, servers: Collection[str]) -> None:
        self.faults, self.is_healed = CALM, True
        self._nodes_kept_down.difference_update(servers)
        self._read_only_until_us.clear()
        self._witness_crash_downtime_us = None
        self._witness_disk_fails_until_us = 0
        self.restart_witness()
        for name in servers:
            self.mend_disk(name)
            self.restart(name)
            self.rebuild(name)

    @property
    def remaining_hang_us(self) -> int:
        """The time until the last disk hang or process pause ends. `heal` does not shorten them."""
        free_us = [max(node.disk.free_us, node.paused_until_us) for node in self.nodes.values()]
        if self._pending_register_write is not None:
            free_us.append(self._pending_register_write.until_us)
        return max(0, max(free_us) - self.now_us)
