"""Check a simulated cluster against the replication invariants I1–I8 and rule R13 of docs/internals/replication.md.

Also checks that the log respects real-time order, and that rebuilding the witness's membership record from any set of
disks loses no committed event (R10). I9 is checked by the application.

The checker observes only effects, logs and replies. It raises at the first violation, which keeps the failing schedule
as short as possible.

If one request finished before another began, it must come earlier in the log. A reply from a deposed primary or from
uncommitted state shows up as a sequence number that is too low.
"""

import math
from collections.abc import Iterable, Sequence
from itertools import combinations
from typing import NamedTuple

from es.codec import Batch
from es.log.base import EventLog
from es.replication.events import APPLICATION, OutageExtended, decode_event
from es.replication.fold import Fold
from es.replication.log_invariants import check_history
from es.replication.messages import Member, Register
from es.replication.metadata_keys import PROPOSED, REGISTER
from es.replication.rebuild import KnownRegisters, members_to_consult, newest_known_register, read_known_registers
from es.replication.replica import Replica
from es.testing.disk import CorruptibleLog, SimulatedDisk


class InvariantViolation(AssertionError):
    """An invariant was violated. `name` identifies it: I1 to I10, a rule number or a label such as `liveness`."""

    def __init__(self, name: str, what: str) -> None:
        super().__init__(f"{name}: {what}")
        self.name = name


class InvariantChecker:
    """Observe one simulated cluster and raise `InvariantViolation` when an invariant is broken."""

    def __init__(self) -> None:
        self.primary_of: dict[int, str] = {}
        self.promised_of: dict[str, int] = {}
        self._ended_epoch_of: dict[str, int] = {}
        """The last epoch that each node has asked the witness to end."""
        self.counted_on: dict[str, int] = {}
        """For each node whose disk lost acknowledged writes, the sequence number that the primary knows it had reached.
        """
        self.committed: dict[int, Batch] = {}
        self.committed_seq = 0
        self._committed_seq_by_epoch: dict[int, int] = {}
        """The last event that each epoch committed."""
        self._hash_by_first_seq: dict[int, bytes] = {}
        self.born: dict[tuple[int, int], bytes] = {}
        """The hash of each batch that was created, by epoch and first sequence number."""
        self.born_us: dict[bytes, int] = {}
        """When each batch was created, by hash."""
        self.acknowledged_seq = 0
        self.promises: dict[int, bytes] = {}
        """The batch hashes that were acknowledged to clients, by sequence number."""

    def on_promise(self, node: str, promised: int) -> None:
        """Check that the lowest epoch a node will follow never drops below the value once stored on its disk (I3)."""
        durable_promise = self.promised_of.get(node, 0)
        if promised < durable_promise:
            raise InvariantViolation(
                "I3", f"{node} accepts epoch {promised} despite promising at least epoch {durable_promise}"
            )

    def on_durable_promise(self, node: str, promised: int) -> None:
        """Record that a node has durably promised never to follow an epoch below the given one."""
        self.promised_of[node] = max(promised, self.promised_of.get(node, 0))

    def forget_promise(self, node: str) -> None:
        """Forget the lowest epoch that a node promised to follow, because its disk was replaced or lost writes."""
        self.promised_of.pop(node, None)
        self._ended_epoch_of.pop(node, None)

    def on_swap_request(self, node: str, epoch: int) -> None:
        """Record that a node has asked the witness to end `epoch`."""
        self._ended_epoch_of[node] = epoch

    def on_acknowledgement(self, node: str, epoch: int) -> None:
        """Check that a backup acknowledges nothing in an epoch after it has claimed the next one (R5)."""
        if epoch <= self._ended_epoch_of.get(node, 0):
            raise InvariantViolation("R5", f"{node} acknowledged a message of epoch {epoch} after claiming a later one")

    def on_repair(self, node: str, after_seq: int) -> None:
        """Check that a node that lost acknowledged events is detected instead of silently repaired (R2)."""
        if after_seq < self.counted_on.get(node, 0):
            raise InvariantViolation(
                "R2", f"{node} lost committed events after seq {after_seq} and was silently repaired"
            )

    def on_primary(self, node: str, epoch: int, replica: Replica) -> None:
        """Check that an epoch has only one primary (I1) and that the new primary has all earlier commits (I4)."""
        if self.primary_of.setdefault(epoch, node) != node:
            raise InvariantViolation("I1", f"{self.primary_of[epoch]} and {node} both lead epoch {epoch}")
        # A server that was paused may learn of its epoch after a later one has committed. It cannot commit (R1).
        earlier_seqs = (seq for other, seq in self._committed_seq_by_epoch.items() if other <= epoch)
        seq = max(earlier_seqs, default=0)  # in a hash chain, the last committed batch covers all earlier ones
        if seq and replica.node.chain.hash_at(seq) != self.committed[seq].hash:
            raise InvariantViolation("I4", f"{node} leads epoch {epoch} without committed seq {seq}")

    def on_batch(self, batch: Batch, read_us: int) -> None:
        """Check that (epoch, seq) always identifies the same batch (I2), and record when the batch was created.

        `read_us` is the simulation time at which the primary last read its clock before it closed the batch. It is used
        as the creation time, even if the process was paused between those two steps.
        """
        self.born_us.setdefault(batch.hash, read_us)
        if self.born.setdefault((batch.epoch, batch.first_seq), batch.hash) != batch.hash:
            raise InvariantViolation("I2", f"two different batches have epoch {batch.epoch} and seq {batch.first_seq}")

    def on_committed(self, node: str, epoch: int, batches: Iterable[Batch]) -> None:
        """Check that all servers commit the same history (I2, I4). `epoch` is the node's current one."""
        for batch in batches:
            last_seq = batch.last_seq
            self.committed.setdefault(last_seq, batch)
            if last_seq > self.committed_seq:
                self.committed_seq = last_seq
                self._committed_seq_by_epoch[epoch] = last_seq
            if self._hash_by_first_seq.setdefault(batch.first_seq, batch.hash) != batch.hash:
                raise InvariantViolation("I4", f"{node} committed a different batch at seq {batch.first_seq}")

    def on_answer(self, seq: int | None, hash_: bytes | None) -> None:
        """Check that a reply refers to a batch in the log, and always to the same one (I5)."""
        if seq is None:
            return
        if hash_ is None:
            raise InvariantViolation("I5", f"seq {seq} was acknowledged but is not in the log")
        if self.promises.setdefault(seq, hash_) != hash_:
            raise InvariantViolation("I5", f"seq {seq} was acknowledged with two hashes")
        self.acknowledged_seq = max(self.acknowledged_seq, seq)

    def on_copies(self, node: str, copies: int, needed: int, holders: int) -> None:
        """Check the number of copies reported in a reply (I5).

        It must be at least `needed`, and at most the number of disks that really hold the batch.
        """
        if not needed <= copies <= holders:
            raise InvariantViolation(
                "I5", f"{node} reported {copies} copies; {needed} are required and {holders} exist"
            )

    def on_read(self, node: str, commit_seq: int, acknowledged_seq: int | None = None) -> None:
        """Check that a read includes `acknowledged_seq`, the last write acknowledged before it arrived (I6).

        By default, the read is taken to have arrived now.
        """
        if acknowledged_seq is None:
            acknowledged_seq = self.acknowledged_seq
        if commit_seq < acknowledged_seq:
            raise InvariantViolation(
                "I6", f"{node} served a read at seq {commit_seq} after seq {acknowledged_seq} was acknowledged"
            )

    def on_process_end(self, node: str, replica: Replica) -> None:
        """Check that the node never received a malformed message from a peer."""
        if replica.node.ignored["malformed"]:
            raise InvariantViolation("wire", f"{node} received a malformed message from a peer")

    def on_end(self, logs: dict[str, EventLog], replicas: dict[str, Replica]) -> None:
        """Check the final logs: they are equal and valid, hold all acknowledged events and replay to the live state.

        This covers I4, I5, I7, I8 and R13, and runs once the cluster has healed.
        """
        histories = {name: [batch.data for batch in log.batches()] for name, log in logs.items()}
        first_history, *other_histories = histories.values()
        if any(other != first_history for other in other_histories):
            raise InvariantViolation("I7", "the logs still differ after all injected faults were removed")
        log = next(iter(logs.values()))
        for violation in check_history(log.batches()):
            raise InvariantViolation(
                "I1" if violation.rule == "epoch" else "I2", f"seq {violation.seq}: {violation.sentence}"
            )
        hashes = {seq: batch.hash for batch in log.batches() for seq in (batch.last_seq,)}
        for last_seq, batch in self.committed.items():
            if hashes.get(last_seq) != batch.hash:
                raise InvariantViolation("I4", f"committed seq {last_seq} is not in the log")
        for seq, hash_ in self.promises.items():
            batch_at = log.batch_at(seq)
            if batch_at is None or batch_at.hash != hash_:
                raise InvariantViolation("I5", f"acknowledged seq {seq} is not in the log")
        for name, replica in replicas.items():
            self.on_process_end(name, replica)
        self._check_log_time_rate(log)
        self._check_replayed_state(replicas, log)

    def _check_log_time_rate(self, log: EventLog) -> None:
        """Check that batch timestamps never advance faster than real time between any two batches (R13).

        Two legitimate jumps are subtracted first: logged outages, and the 1 µs by which each timestamp must exceed the
        previous one. The exact moment at which a timestamp was taken is unknown, so the check uses the earliest
        possible one: the creation of the previous batch.
        """
        slowest_us: float = math.inf
        extended_us = before_us = 0
        for number, batch in enumerate(log.batches()):
            read_us = self.born_us[batch.hash]
            events = (decode_event(entry) for entry in batch.entries if entry.application == APPLICATION)
            extended_us += sum(event.by_us for event in events if isinstance(event, OutageExtended))
            passed_us = batch.ts_us - extended_us - number
            if (ahead_us := passed_us - read_us - slowest_us) > 0:
                raise InvariantViolation(
                    "R13", f"at seq {batch.first_seq} log time is {ahead_us / 1_000} ms ahead of real time"
                )
            slowest_us = min(slowest_us, passed_us - before_us)
            before_us = read_us

    def _check_replayed_state(self, replicas: dict[str, Replica], log: EventLog) -> None:
        """Check that each node's state equals a fresh replay of the log up to the same position (I8)."""
        if not replicas:
            return
        fold = next(iter(replicas.values())).node.fold.fresh()
        for name, replica in sorted(replicas.items(), key=lambda item: item[1].node.fold.seq):
            live_state: Fold = replica.node.fold
            for batch in log.batches(fold.seq + 1):
                if batch.last_seq > live_state.seq:
                    break
                fold.apply(batch)
            for machine in live_state.machines:
                if fold.machines[machine].to_plain() != live_state.machines[machine].to_plain():
                    raise InvariantViolation("I8", f"the state of {name} differs from a replay of its log")


class RequestSpan(NamedTuple):
    """A request's first send time and reply time, in µs on one clock, and the sequence number in its reply."""

    began_us: int
    ended_us: int
    seq: int


def find_stale_requests(spans: Iterable[RequestSpan]) -> list[RequestSpan]:
    """Return the requests whose `seq` is not above that of every request that ended before they began (I6).

    The result is sorted by start time.
    """
    by_beginning = sorted(spans)
    by_end = sorted(by_beginning, key=lambda span: span.ended_us)
    highest_seq, ended_count, stale_spans = 0, 0, []
    for span in by_beginning:
        while by_end[ended_count].ended_us < span.began_us:
            highest_seq = max(highest_seq, by_end[ended_count].seq)
            ended_count += 1
        if span.seq <= highest_seq:
            stale_spans.append(span)
    return stale_spans


class RegisterRebuildChecker:
    """Check at every commit that rebuilding a lost witness from the servers' disks would lose no event (R10).

    The possible rebuilt membership records are cached until a disk's stored records change.
    """

    def __init__(self) -> None:
        self._stored_registers: list[tuple[str, bytes | None, bytes | None]] = []
        self._possible_primaries: list[tuple[Member, Register]] = []

    def on_commit(self, disks: Sequence[SimulatedDisk], batch: Batch) -> None:
        """Check that every server that could become primary after a witness rebuild has the batch just committed."""
        intact_logs = {_member_of_log(disk.log): disk.log for disk in disks if not disk.has_lost_writes}
        stored_records = [
            (log.identity.incarnation, log.record(REGISTER), log.record(PROPOSED)) for log in intact_logs.values()
        ]
        if stored_records != self._stored_registers:
            self._stored_registers = stored_records
            self._possible_primaries = _find_possible_primaries(dict(map(read_known_registers, intact_logs.values())))
        for member, register in self._possible_primaries:
            if not intact_logs[member].holds(batch):
                context = f"rebuilding the register from epoch {register.epoch}"
                raise InvariantViolation(
                    "R10", f"after {context}, {member.node} may lead without committed seq {batch.last_seq}"
                )


def _find_possible_primaries(registers_by_member: dict[Member, KnownRegisters]) -> list[tuple[Member, Register]]:
    """Return (member, source record) for each server that could lead after a witness rebuild from any set of disks."""
    leaders: list[tuple[Member, Register]] = []
    for size in range(1, len(registers_by_member) + 1):
        for subset in combinations(registers_by_member, size):
            disks = [registers_by_member[member] for member in subset]
            newest_register = newest_known_register(disks)
            if newest_register is not None and members_to_consult(disks) <= set(subset):
                leaders += ((member, newest_register) for member in newest_register.in_sync)
    return leaders


def _member_of_log(log: CorruptibleLog) -> Member:
    return Member(log.identity.node, log.identity.incarnation)
