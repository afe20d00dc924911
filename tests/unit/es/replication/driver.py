"""Drive one replica manually. The test completes its disk writes and acts as its peer and the witness."""

from collections import deque
from collections.abc import Sequence
from typing import Any

from es.codec import Batch, decode_batch
from es.log.base import NodeIdentity
from es.log.memory import MemoryLog
from es.machine import Machine
from es.replication.clock_reading import ClockReading
from es.replication.effects import (
    WITNESS,
    ClientAnswer,
    Effect,
    EmitBeacon,
    PersistWrite,
    PublishFrame,
    Refusal,
    SendAnswers,
    SendMessage,
)
from es.replication.messages import (
    Ack,
    Beacon,
    BeaconAck,
    CompareAndSwap,
    Granted,
    Member,
    Message,
    Register,
    Registered,
    sender_of,
    sorted_members,
)
from es.replication.replica import Replica
from es.replication.timing import Timing
from es.testing.example_ledger import Credit, Ledger, ReadTotal

CLUSTER = "test"
A, B = Member("a", "a1"), Member("b", "b1")
TIMING = Timing()
BOOT_US = 5_000_000
WALL_US = 1_700_000_000_000_000


def register(epoch: int, primary: Member, *in_sync: Member, author: str = "") -> Register:
    return Register(CLUSTER, epoch, primary, sorted_members(*in_sync), 1, author)


class Driver:
    """A replica under test, node `a` by default. Its effects accumulate in `effects` until `clear`."""

    def __init__(
        self,
        me: Member = A,
        log: MemoryLog | None = None,
        now_us: int = BOOT_US,
        machines: Sequence[Machine] = (),
        min_copies: int = 1,
    ) -> None:
        self.me = me
        self.log = log or MemoryLog(NodeIdentity(CLUSTER, me.node, me.incarnation))
        self.now_us = now_us
        self.wall_jump_us = 0
        self.effects: list[Effect] = []
        self.last_stamp = 0
        self.writes: deque[PersistWrite] = deque()
        self.replica = Replica(self.log, machines or [Ledger()], TIMING, self.now, None, min_copies)

    @property
    def now(self) -> ClockReading:
        return ClockReading(self.now_us, WALL_US + self.now_us + self.wall_jump_us)

    # -- inputs

    def collect(self, effects: Sequence[Effect]) -> None:
        self.effects += effects
        for effect in effects:
            if isinstance(effect, EmitBeacon):
                self.last_stamp = effect.beacon.sent_us
        self.writes += [effect for effect in effects if isinstance(effect, PersistWrite)]

    def deliver(self, message: Message, sender: str | None = None) -> None:
        """Deliver a message. By default the sender is the witness, the node that the message names, or the peer."""
        if sender is None:
            peer = B.node if self.me.node == A.node else A.node
            sender = WITNESS if isinstance(message, Registered | Granted) else sender_of(message) or peer
        self.collect(self.replica.step(message, sender, self.now))

    def tick(self, after_ms: float = 0) -> None:
        """Advance the clock while the process is paused, then tick once."""
        self.now_us += int(after_ms * 1_000)
        self.collect(self.replica.tick(self.now))

    def run_for(self, ms: float) -> None:
        """Advance the clock with regular ticks and completed writes."""
        until_us = self.now_us + int(ms * 1_000)
        while self.now_us < until_us:
            self.tick(min(until_us - self.now_us, TIMING.beacon_us) / 1_000)
            self.fsync()

    def fsync(self, writes_max: int = 1_000) -> None:
        """Complete the pending writes, including any that they trigger."""
        while self.writes and writes_max:
            writes_max -= 1
            persist = self.writes.popleft()
            self.log.write(persist.write)
            self.collect(self.replica.on_persisted(persist.serial, self.now))

    def submit(self, waiter: Any, command: Credit | ReadTotal) -> Any:
        """Submit a command and flush. Return the refusal, if there is one."""
        refusal = self.replica.submit(waiter, Ledger.name, command, self.now)
        self.collect(self.replica.flush(self.now))
        return refusal

    # -- outputs

    def clear(self) -> None:
        self.effects = []

    def sent[Kind](self, kind: type[Kind], node: str | None = None) -> list[Kind]:
        """Return the sent messages of one type, optionally only those to `node`."""
        sends = [effect for effect in self.effects if isinstance(effect, SendMessage)]
        return [send.message for send in sends if isinstance(send.message, kind) and node in (None, send.node)]

    def last_swap(self) -> CompareAndSwap | None:
        swaps = self.sent(CompareAndSwap, WITNESS)
        return swaps[-1] if swaps else None

    def beacons(self) -> list[Beacon]:
        return [effect.beacon for effect in self.effects if isinstance(effect, EmitBeacon)]

    def published(self) -> list[Batch]:
        return [decode_batch(effect.frame.batch) for effect in self.effects if isinstance(effect, PublishFrame)]

    def answers(self) -> list[ClientAnswer]:
        return [answer for effect in self.effects if isinstance(effect, SendAnswers) for answer in effect.answers]

    def copies(self) -> list[int]:
        return [effect.copies for effect in self.effects if isinstance(effect, SendAnswers)]

    @property
    def head_seq(self) -> int:
        return self.replica.node.chain.head.seq

    @property
    def epoch(self) -> int:
        return self.replica.node.epoch

    # -- whole steps of the protocol

    def grant_swap(self) -> None:
        """Deliver the witness's acceptance of the latest compare-and-swap."""
        swap = self.last_swap()
        assert swap is not None, "the node has requested no swap"
        self.deliver(Registered(register(swap.epoch + 1, swap.primary, *swap.in_sync, author=swap.author), 0))

    def repeat_register(self, said_us: int = 0) -> None:
        """Deliver a reply from the witness that repeats the node's current register (its record of in-sync nodes)."""
        current_register = self.replica.node.register
        assert current_register is not None, "the node has no register"
        self.deliver(Registered(current_register, said_us))

    def become_primary(self) -> None:
        """Become the only in-sync node and the primary of epoch 2 (R6)."""
        self.deliver(Registered(register(1, self.me, A, B), 0))
        self.fsync()
        self.tick()
        self.grant_swap()
        self.fsync()
        assert self.replica.active
        self.clear()

    def ack(
        self, member: Member = B, seq: int | None = None, epoch: int | None = None, hash_: bytes | None = None
    ) -> None:
        """Deliver `member`'s acknowledgement that it has fsynced the log up to `seq`."""
        seq = self.head_seq if seq is None else seq
        chain_hash = self.replica.node.chain.hash_at(seq) or bytes(32)
        self.deliver(Ack(CLUSTER, self.epoch if epoch is None else epoch, member, seq, hash_ or chain_hash))

    def ack_beacon(self, member: Member = B, sent_us: int | None = None, seq: int | None = None) -> None:
        """Deliver `member`'s reply to a beacon, by default the last, with its log fsynced and applied up to `seq`."""
        seq = self.head_seq if seq is None else seq
        hash_ = self.replica.node.chain.hash_at(seq) or bytes(32)
        self.deliver(
            BeaconAck(CLUSTER, self.epoch, member, self.last_stamp if sent_us is None else sent_us, seq, hash_, seq)
        )

    def join(self) -> None:
        """Add `b` to the in-sync set, which opens the next epoch."""
        self.ack_beacon()
        self.fsync()
        self.tick(1)
        self.grant_swap()
        self.fsync()
        self.ack()
        self.ack_beacon()
        self.clear()

    def follow(self, epoch: int = 3) -> None:
        """Become an in-sync backup of the other node."""
        peer = B if self.me == A else A
        self.deliver(Registered(register(epoch, peer, A, B), 0))
        self.fsync()
        self.clear()


def answers_by_waiter(driver: Driver) -> dict[Any, Any]:
    return {answer.waiter: answer.answer for answer in driver.answers()}


def refusal_code(answer: Any) -> str:
    assert isinstance(answer, Refusal)
    return answer.code
