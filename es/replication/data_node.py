"""The role-independent state of a server: its log, application state, membership record and pending effects."""

from collections import Counter, deque
from collections.abc import Callable, Sequence
from functools import partial
from typing import Literal, TypeAlias, get_args

from es.codec import Batch
from es.limits import FED_EVENTS_PER_TURN, REPLAY_EVENTS_PER_TURN
from es.log.base import EventLog, LogHead, LogWrite
from es.machine import Machine
from es.replication.batch_chain import BatchChain
from es.replication.clock_reading import ClockReading
from es.replication.digests import SNAPSHOT_INTERVAL_US, digest_interval_us, is_snapshot_due
from es.replication.effects import WITNESS, Committed, Effect, PersistWrite, SendMessage
from es.replication.fold import Fold
from es.replication.known_log_time import KnownLogTime
from es.replication.messages import (
    NO_LEASE_SUFFIX,
    Beacon,
    CompareAndSwap,
    Heartbeat,
    Member,
    Message,
    Prevote,
    RebuildChallenge,
    Register,
    pack,
    unpack_challenge,
    unpack_register,
)
from es.replication.metadata_keys import CHALLENGE, PROMISED, PROPOSED, REGISTER
from es.replication.reserve import RESERVE_COPIES_MIN
from es.replication.timing import Timing
from es.replication.witness_replies import OutstandingRequests

NodeWhy: TypeAlias = Literal[
    "acknowledged a beacon of the future",
    "acknowledged another chain",
    "another cluster",
    "another register",
    "beacon overtaken",
    "beacon while stalled",
    "disk replaced",
    "epoch not confirmed yet",
    "epoch not known yet",
    "fetched batches do not fit",
    "frame diverges",
    "frame known",
    "grant after the primary spoke",
    "grant not asked for",
    "malformed",
    "mismatch of a chain that is no longer ours",
    "not following",
    "not for a data node",
    "not from the primary",
    "not leading",
    "outdated",
    "replaced witness",
    "rolled back",
    "rolled back no longer",
    "stale epoch",
    "stash full",
    "tail full",
    "too many members",
]
NODE_WHYS: tuple[NodeWhy, ...] = get_args(NodeWhy)
"""All reasons for which a data node ignores a message. They are used as metric labels."""


class DataNode:
    """The state of a server that outlives role changes, shared by `PrimaryRole` and `BackupRole`.

    `begin` returns the state to which the log is applied, such as a snapshot. The default is the empty state.

    Attributes:
        register: The newest cluster configuration (epoch, primary, in-sync members) known to this node.
        promised: The lowest epoch that this node will follow. It is never below the register's epoch.
        proposed: The register with which this node last tried to add a member (R10).
        challenge: The challenge of the last replacement witness that this node agreed to answer (R19).
        commit_seq: The commit point, which never decreases. Events applied beyond it are speculative.
        life: A unique id for this run of the process.
        last_ts_us: The latest known log time, from the last batch or a later beacon of the primary (R13).
        beacon_ts_us: The time in this epoch's last beacon, even if this node lacks the batches before it.
        known_log_time: The log time that this node would continue as primary (R13).
        min_copies: How many servers must store a result before this node, as primary, confirms it (R20).
        reserve: The name of the server that is in sync only while the others are too few, if there is one (R22).
        witness_said_us: The witness's timestamp on the latest reply that this process has received from it.
        has_left: Whether this process is shutting down and has stopped sending to other data nodes (R12).
    """

    def __init__(
        self,
        log: EventLog,
        machines: Sequence[Machine],
        timing: Timing,
        now: ClockReading,
        begin: Callable[[], Fold] | None = None,
        min_copies: int = 1,
        reserve: str | None = None,
    ) -> None:
        identity = log.identity
        self.cluster_id = identity.cluster_id
        self.me = Member(identity.node, identity.incarnation)
        """This node's name and the incarnation of its disk."""
        self.life = f"{self.me.node}.{now.wall_us:x}.{now.boot_us:x}{NO_LEASE_SUFFIX}"
        self.timing = timing
        self.min_copies = min_copies
        self.reserve = reserve
        self.chain = BatchChain(log)
        self.initial_state = begin or partial(Fold, machines)
        self.fold = self.initial_state()
        self.commit_seq = log.commit_seq()
        self.fed_seq = self.commit_seq  # read models are fed only batches that commit after startup
        stored_register = log.record(REGISTER)
        self.register: Register | None = unpack_register(stored_register) if stored_register is not None else None
        stored_proposal = log.record(PROPOSED)
        stored_challenge = log.record(CHALLENGE)
        self.proposed = unpack_register(stored_proposal) if stored_proposal is not None else None
        self.challenge = unpack_challenge(stored_challenge) if stored_challenge is not None else None
        stored_promise = log.record(PROMISED)
        known_epoch = max(self.chain.head.epoch, self.register.epoch if self.register else 0)
        self.promised = max(known_epoch, int.from_bytes(stored_promise, "big") if stored_promise is not None else 0)
        self.last_ts_us = self.chain.head.ts_us
        self.beacon_ts_us = 0
        self.known_log_time = KnownLogTime()
        self.witness_said_us: int | None = None
        self.witness_requests = OutstandingRequests()
        self.out: list[Effect] = []
        """The effects that the caller has yet to receive."""
        self.ignored: Counter[str] = Counter()
        self.has_left = False
        self.on_digest_point: Callable[[bytes, int], None] | None = None
        """Called with the last batch's hash and the log time when `fold` is at a digest point. This is a callback
        rather than an effect because the state changes again before effects are carried out."""
        self._applied_log_time_us = 0
        self._seq_at_snapshot_interval = self.commit_seq
        self._last_write_serial = 0
        self._register_write_serial = 0
        self._challenge_write_serial = 0
        self._pending_writes: deque[tuple[int, int, LogHead]] = deque()
        """For each unfinished write: its serial number, when it was requested, and the log's head after it."""
        self._last_write_us = 0
        self._stored_commit_seq = self.commit_seq

    @property
    def epoch(self) -> int:
        """The epoch of the newest cluster membership record (`Register`) known to this node, or 0 if it has none."""
        return self.register.epoch if self.register is not None else 0

    @property
    def is_reserve(self) -> bool:
        """Whether this node is the cluster's reserve (R22)."""
        return self.me.node == self.reserve

    @property
    def wanted_copies(self) -> int:
        """The number of other members below which the reserve is needed (R22)."""
        return max(self.min_copies, RESERVE_COPIES_MIN)

    @property
    def may_request_swap(self) -> bool:
        """Whether a rebuild of the witness would take a swap from this node into account (R10, R19)."""
        if self.awaited_witness is not None:
            return False
        # Otherwise the witness could get two epochs ahead of every disk, and a rebuilt one would grant an epoch again.
        # No rebuild starts below epoch 1.
        return self.register_is_durable or self.epoch == 1

    def request_register_swap(self, primary: Member, in_sync: tuple[Member, ...]) -> None:
        """Ask the witness to replace its membership record (`Register`), using compare-and-swap."""
        assert self.witness_said_us is not None, "a swap requires an earlier reply from the witness"
        if not self.may_request_swap:
            return
        witness_time_us = self.witness_said_us
        self.send_to_witness(
            CompareAndSwap(
                cluster_id=self.cluster_id,
                epoch=self.epoch,
                member=self.me,
                primary=primary,
                in_sync=in_sync,
                author=self.life,
                said_us=witness_time_us,
            )
        )

    def send_to_peer(self, node: str, message: Message) -> None:
        """Send a message to another server, unless this one has announced its shutdown."""
        if not self.has_left:
            self.out.append(SendMessage(node, message))

    def send_to_witness(self, message: Message) -> None:
        """Send a message to the witness."""
        if isinstance(message, Heartbeat | Prevote | CompareAndSwap):
            self.witness_requests.add()
        self.out.append(SendMessage(WITNESS, message))

    def count_ignored(self, why: NodeWhy) -> None:
        """Count an ignored message under the reason `why`."""
        self.ignored[why] += 1

    # -- durability

    def persist(
        self,
        now_us: int,
        batches: Sequence[Batch] = (),
        truncate_after: int | None = None,
        records: Sequence[tuple[str, bytes]] = (),
    ) -> int:
        """Request a durable write and return its serial number, which is passed to `mark_durable` once it completes."""
        self._last_write_serial += 1
        self._pending_writes.append((self._last_write_serial, now_us, self.chain.head))
        self._last_write_us = now_us
        self._stored_commit_seq = self.commit_seq
        write = LogWrite(tuple(batches), truncate_after, min(self.commit_seq, self.chain.head.seq), tuple(records))
        self.out.append(PersistWrite(self._last_write_serial, write))
        return self._last_write_serial

    def mark_durable(self, serial: int) -> None:
        """Record that all writes up to `serial` are durable."""
        while self._pending_writes and self._pending_writes[0][0] <= serial:
            self.chain.durable = self._pending_writes.popleft()[2]

    def is_durable(self, serial: int) -> bool:
        """Return whether the write with this serial number is durable."""
        return not self._pending_writes or self._pending_writes[0][0] > serial

    def truncate_after(self, seq: int) -> None:
        """Discard the batches after event `seq` (R8).

        Disk writes that are still in progress may contain discarded batches. When they complete, only the events up to
        `seq` are marked as durable.
        """
        self.chain.truncate_after(seq)
        new_head = self.chain.head
        self.last_ts_us = new_head.ts_us
        self._pending_writes = deque(
            (serial, at_us, min(head, new_head)) for serial, at_us, head in self._pending_writes
        )

    @property
    def is_writing(self) -> bool:
        """Whether a write is in progress."""
        return bool(self._pending_writes)

    def is_disk_stalled(self, now_us: int) -> bool:
        """Return whether a disk write has been running for longer than the `stall` timeout.

        A stalled node stops sending heartbeats, so that the cluster continues without it (R9).
        """
        return bool(self._pending_writes) and now_us - self._pending_writes[0][1] > self.timing.stall_us

    def save_commit(self, now_us: int) -> None:
        """Persist the commit point if it has advanced since the last write."""
        if self._stored_commit_seq < self.commit_seq:
            self.persist(now_us)

    def save_commit_if_idle(self, now_us: int) -> None:
        """Persist the commit point if no write was requested for one heartbeat interval (`beacon_us`).

        Every write stores the commit point, so a separate write is needed only when the log is idle.
        """
        if not self._pending_writes and now_us - self._last_write_us >= self.timing.beacon_us:
            self.save_commit(now_us)

    def is_idle_at(self, beacon: Beacon) -> bool:
        """Return whether this node's whole log had committed when `beacon` was sent, and had long been unchanged."""
        head = self.chain.head
        is_committed = beacon.commit_seq == beacon.head_seq == head.seq
        return is_committed and self.timing.is_idle_after(beacon.ts_us - head.ts_us)

    # -- configuration

    def adopt(self, register: Register, now_us: int) -> None:
        """Switch to the newer cluster membership record `register`, and request that it be stored (I3).

        Writes complete in order, so the record reaches the disk before any batch of its epoch.
        """
        assert register.epoch > self.epoch, "a new register must have a higher epoch (I3)"
        # A deposed primary's clock may have been ahead of its successor's, which would shorten the next outage (R13).
        if register.primary != self.me and not self._keeps_same_primary(register):
            self.last_ts_us = self.chain.head.ts_us  # discard the deposed primary's log time, even if it is our own
        if register.primary != self.me:
            self.known_log_time.forget_switchover()
        self.beacon_ts_us = 0
        self.register = register
        self.promised = max(self.promised, register.epoch)
        records = (REGISTER, register.pack()), (PROMISED, self.promised.to_bytes(8, "big"))
        self._register_write_serial = self.persist(now_us, records=records)

    @property
    def register_is_durable(self) -> bool:
        """Whether the current membership record (`Register`) has been fsynced."""
        return self.is_durable(self._register_write_serial)

    def persist_proposal(self, in_sync: tuple[Member, ...], now_us: int) -> int:
        """Store the set of in-sync servers that this primary is about to propose; return the write's serial number.

        Wait for the write before sending the proposal to the witness. If the witness later loses its disk, the stored
        proposal shows which servers it may have accepted as in sync (R10).
        """
        assert self.register is not None
        proposal = self.register._replace(epoch=self.epoch + 1, primary=self.me, in_sync=in_sync, author=self.life)
        self.proposed = proposal
        return self.persist(now_us, records=((PROPOSED, proposal.pack()),))

    def _keeps_same_primary(self, register: Register) -> bool:
        """Return whether the membership record `register` is for the next epoch, with the same primary process."""
        current = self.register
        return current is not None and register.epoch == current.epoch + 1 and register.author == current.author

    def promise_epoch(self, epoch: int, now_us: int) -> int:
        """Persist a promise never to follow an epoch below `epoch`, and return the write's serial number (R5)."""
        self.promised = max(self.promised, epoch)
        return self.persist(now_us, records=((PROMISED, self.promised.to_bytes(8, "big")),))

    # -- replacement of the witness (R19)

    @property
    def witness_generation(self) -> int:
        """The lowest generation of a register that this node will adopt."""
        adopted = self.register.witness_generation if self.register is not None else 0
        return max(adopted, self.challenge.generation if self.challenge is not None else 0)

    @property
    def awaited_witness(self) -> str | None:
        """The id of the replacement witness whose register this node is waiting for, if any."""
        register, challenge = self.register, self.challenge
        if challenge is None or (register is not None and register.witness_generation >= challenge.generation):
            return None
        return challenge.witness_id

    def may_answer(self, challenge: RebuildChallenge) -> bool:
        """Return whether a challenge is from the awaited witness, or of a higher generation than any before."""
        if challenge == self.challenge:
            return self.awaited_witness is not None
        return challenge.generation > self.witness_generation

    def store_challenge(self, challenge: RebuildChallenge, now_us: int) -> None:
        """Give up all earlier witnesses in favor of the sender of `challenge`, and request that this be stored."""
        self.challenge = challenge
        self._challenge_write_serial = self.persist(now_us, records=((CHALLENGE, pack(challenge)),))

    @property
    def challenge_is_durable(self) -> bool:
        """Whether `challenge`, and therefore every register that was adopted before it, has been fsynced."""
        return self.is_durable(self._challenge_write_serial)

    # -- commit point and application state

    def commit_to(self, seq: int) -> None:
        """Advance the commit point to `seq`. It never decreases or passes the end of the chain."""
        assert self.commit_seq <= seq <= self.chain.head.seq, "the commit point must not decrease or pass the head (I4)"
        self.commit_seq = seq

    def feed_read_models(self) -> None:
        """Emit newly committed batches for the read models, in order and once each, up to a limit per call.

        Call this before `BatchChain.evict_committed` evicts the batches from memory.
        """
        if self.fed_seq >= self.commit_seq:
            return
        batches: list[Batch] = []
        events = 0
        for batch in self.chain.batches_after(self.fed_seq):
            if batch.last_seq > self.commit_seq or events >= FED_EVENTS_PER_TURN:
                break
            events += len(batch.entries)
            batches.append(batch)
        if batches:
            self.fed_seq = batches[-1].last_seq
            self.out.append(Committed(batches))

    def apply_up_to(self, seq: int) -> bool:
        """Apply batches up to event `seq`, a limited number per call. Return whether the state has reached `seq`."""
        if self.fold.seq >= seq:
            return True
        events = 0
        for batch in self.chain.batches_after(self.fold.seq):
            if batch.last_seq > seq:
                break
            self.advance_log_time(batch.ts_us)
            self.fold.apply(batch)
            events += len(batch.entries)
            if events >= REPLAY_EVENTS_PER_TURN:
                break
        return self.fold.seq >= seq

    def advance_log_time(self, ts_us: int) -> None:
        """Advance the log's clock to `ts_us`, and trigger a hash of the application state if one is due.

        Servers hash their state at fixed intervals of that clock and compare the results. The caller must have applied
        every batch older than `ts_us`, and no partial batch. A node that is catching up skips intervals that ended long
        ago, because its peers have already discarded their hashes for them.
        """
        before_us, self._applied_log_time_us = self._applied_log_time_us, ts_us
        if self.on_digest_point is None or not before_us or not self.fold.seq:
            return  # digests are off, no earlier time shows that an interval has ended, or there is no batch to name
        interval = digest_interval_us(self.fold.seq)
        if ts_us // SNAPSHOT_INTERVAL_US > before_us // SNAPSHOT_INTERVAL_US:
            # A snapshot is written only from a compared state, so a due snapshot brings the digest forward.
            if is_snapshot_due(self.fold.seq, self._seq_at_snapshot_interval):
                interval = min(interval, SNAPSHOT_INTERVAL_US)
            self._seq_at_snapshot_interval = self.fold.seq
        has_interval_ended = ts_us // interval > before_us // interval
        is_recent = ts_us + interval > max(self.last_ts_us, self.beacon_ts_us)
        if has_interval_ended and is_recent:
            batch_hash = self.chain.hash_at(self.fold.seq)
            assert batch_hash is not None, "the state must be at the end of a batch"
            self.on_digest_point(batch_hash, ts_us)

    @property
    def has_unapplied_commits(self) -> bool:
        """Whether some committed events have not yet been applied to the state or passed to the read models."""
        return self.fold.seq < self.commit_seq or self.fed_seq < self.commit_seq

    def discard_uncommitted_state(self) -> None:
        """Reset the state if it includes uncommitted events, so that it is rebuilt from the log."""
        if self.fold.seq > self.commit_seq:
            self.fold = self.initial_state()
