"""The witness as a pure state machine: it stores the membership record (register) and arbitrates failover.

The register holds the epoch, the primary and the in-sync members. The witness stores no events.

    witness = Witness(stored_register, timing, now_us, names)
    for effect in witness.step(message, now_us): ...

The shell must make a `SaveRegister` durable before it carries out later effects, and then call `on_saved`. If the write
fails, it must discard those effects and call `on_save_failed`, or end the process. It must end the process on `Halt`.
"""

from collections import Counter
from collections.abc import Collection
from dataclasses import dataclass
from typing import Final, Literal, TypeAlias, get_args

from es.replication.bootstrap import Bootstrap
from es.replication.clock_reading import LONG_AGO_US
from es.replication.effects import Halt
from es.replication.messages import (
    CompareAndSwap,
    Granted,
    Heartbeat,
    Leaving,
    Member,
    Message,
    Prevote,
    RebuildAnswer,
    Register,
    Registered,
    Unregistered,
)
from es.replication.rebuild import (
    Rebuild,
)
from es.replication.stuck_primary import StuckPrimaryDetector
from es.replication.timing import Timing

WitnessWhy: TypeAlias = Literal[
    "another cluster",
    "empty witness",
    "not for a witness",
    "prevote for another epoch",
    "prevote of a node not in sync",
    "prevote of the primary",
    "prevote while the primary lives",
    "swap of another epoch",
    "swap of a node not in sync",
    "swap for another primary",
    "swap without its primary in sync",
    "swap that counts in a stranger",
    "swap while the primary lives",
    "swap that waited",
    "answer to another challenge",
]
WITNESS_WHYS: tuple[WitnessWhy, ...] = get_args(WitnessWhy)
"""All reasons for which the witness rejects or ignores a message. They are used as metric labels."""

RECENT_SAVE_US: Final = 5_000
"""How long a write counts as evidence of a working disk, so that the pre-votes that queued behind it need no other."""


@dataclass(slots=True, frozen=True)
class SaveRegister:
    """Effect: store the witness's membership record (`Register`) durably, replacing the old one."""

    register: Register


@dataclass(slots=True, frozen=True)
class SendReply:
    """Send `message` to the requesting node. With `needs_clock`, send a `WitnessClock` just before it (R13)."""

    node: str
    message: Message
    needs_clock: bool = False


WitnessEffect: TypeAlias = SaveRegister | SendReply | Halt


class Witness:
    """Arbitrate failover: answer the heartbeats, takeover requests and membership changes of the servers in `names`.

    `register` is the stored membership record. If it is None, the witness grants nothing (R10) until `bootstrap`, if
    given, has created the cluster's first record (R18), or `rebuild` has recovered it from the running servers (R19).
    """

    def __init__(
        self,
        register: Register | None,
        timing: Timing,
        now_us: int,
        names: Collection[str],
        bootstrap: Bootstrap | None = None,
        rebuild: Rebuild | None = None,
    ) -> None:
        self.register = register
        self.bootstrap = bootstrap
        self.rebuild = rebuild
        self.names = frozenset(names)
        self.timing = timing
        self.started_us = now_us
        self.heard_us: dict[Member, int] = {}
        self._disconnected_nodes: set[str] = set()
        self.stuck_primary = StuckPrimaryDetector(timing, names)
        self.ignored: Counter[str] = Counter()
        self.changes = 0
        self._saved_us = LONG_AGO_US
        self._state_before_step = register, self.changes

    def step(self, message: Message, now_us: int) -> list[WitnessEffect]:
        """Handle a server's message and return the effects. Replies include the current membership record."""
        register = self.register
        self._state_before_step = register, self.changes
        if register is None and self.rebuild is not None:
            return self._step_while_rebuilding(self.rebuild, message, now_us)
        if register is None:
            return self._step_without_register(message, now_us)
        if not isinstance(message, Heartbeat | Prevote | CompareAndSwap | Leaving):
            return self._ignore("not for a witness")
        if message.cluster_id != register.cluster_id:
            return self._ignore("another cluster")
        if message.epoch > register.epoch:
            return [_halt_for_rollback(register, message)]
        self._record_contact(message.member, now_us)
        self.stuck_primary.on_message(message, register, now_us)
        effects: list[WitnessEffect] = []
        if isinstance(message, Prevote):
            effects += self._on_prevote(message, register, now_us)
        elif isinstance(message, CompareAndSwap):
            effects += self._compare_and_swap(message, register, now_us)
        elif isinstance(message, Leaving) and message.epoch == register.epoch and message.member in self.heard_us:
            self.heard_us[message.member] = now_us - self.timing.grace_us  # silent until its next message (R11)
            effects += self._test_disk(register, now_us)  # the primary steps down when it receives the reply
        assert self.register is not None
        # Only a server that is about to start its own epoch may need the witness's clock (R13).
        starts_epoch = message.member == self.register.primary and message.epoch < self.register.epoch
        return [*effects, SendReply(message.member.node, Registered(self.register, now_us), needs_clock=starts_epoch)]

    def on_saved(self, now_us: int) -> None:
        """Record that the last step's `SaveRegister` has become durable."""
        self._saved_us = now_us

    def on_save_failed(self) -> None:
        """Undo the last step's change of the register. No server has learned of it, as if its request had been lost."""
        self.register, self.changes = self._state_before_step

    def on_connection_closed(self, node: str) -> None:
        """Treat server `node` as silent until its next message, because it closed its connection (R5).

        Call this after `step` has handled all messages that arrived on that connection.
        """
        if node in self.names:
            self._disconnected_nodes.add(node)

    def _step_without_register(self, message: Message, now_us: int) -> list[WitnessEffect]:
        """Challenge the servers, and create the first register once all have answered (R18)."""
        bootstrap = self.bootstrap
        if bootstrap is None or not isinstance(message, Heartbeat | Unregistered):
            return self._ignore("empty witness")
        node = message.member.node
        if message.cluster_id != bootstrap.challenge.cluster_id or node not in self.names:
            return self._ignore("another cluster")
        if isinstance(message, Heartbeat):
            if message.epoch == 0:
                return [SendReply(node, bootstrap.challenge)]
            # The cluster has a history, so the register was lost and must be rebuilt instead (R10).
            bootstrap.registered |= {node}
            return self._ignore("empty witness")
        if not bootstrap.matches_challenge(message):
            return self._ignore("answer to another challenge")
        bootstrap.answers[node] = message
        return self._start_with_register(bootstrap.first_register(), node, now_us)

    def _step_while_rebuilding(self, rebuild: Rebuild, message: Message, now_us: int) -> list[WitnessEffect]:
        """Challenge the servers, and rebuild the register from their answers (R19)."""
        if not isinstance(message, Heartbeat | RebuildAnswer):
            return self._ignore("empty witness")
        node = message.member.node
        if message.cluster_id != rebuild.challenge.cluster_id or node not in self.names:
            return self._ignore("another cluster")
        if isinstance(message, Heartbeat):
            return [SendReply(node, rebuild.challenge)]
        if not rebuild.matches_challenge(message):
            return self._ignore("answer to another challenge")
        rebuild.answers[node] = message
        try:
            register = rebuild.rebuilt_register()
        except ValueError as error:
            return [Halt("REGISTERS_DIFFER", f"{error}: keep every data directory as it is, and compare the logs")]
        return self._start_with_register(register, node, now_us)

    def _start_with_register(self, register: Register | None, node: str, now_us: int) -> list[WitnessEffect]:
        if register is None:
            return []
        self.register = register
        self.started_us = now_us  # its primary gets a full failover timeout to claim its role
        return [SaveRegister(register), SendReply(node, Registered(register, now_us))]

    def _record_contact(self, member: Member, now_us: int) -> None:
        """Record when `member` was last seen. Only current cluster members are tracked, which bounds the table."""
        assert self.register is not None
        self._disconnected_nodes.discard(member.node)
        current_members = {self.register.primary, *self.register.in_sync}
        self.heard_us = {peer: at_us for peer, at_us in self.heard_us.items() if peer in current_members}
        if member in current_members:
            self.heard_us[member] = now_us

    def _on_prevote(self, prevote: Prevote, register: Register, now_us: int) -> list[WitnessEffect]:
        """Permit a takeover if the sender is an in-sync backup and the primary is silent, gone or stuck (R5, R21)."""
        if prevote.epoch != register.epoch:
            return self._ignore("prevote for another epoch")
        if prevote.member not in register.in_sync:
            return self._ignore("prevote of a node not in sync")
        if prevote.member == register.primary:
            return self._ignore("prevote of the primary")
        if self._is_alive(register.primary, now_us) and not self.stuck_primary.permits_takeover(prevote.member):
            return self._ignore("prevote while the primary lives")
        grant = Granted(register.cluster_id, register.epoch, prevote.member)
        return [*self._test_disk(register, now_us), SendReply(prevote.member.node, grant)]

    def _test_disk(self, register: Register, now_us: int) -> list[WitnessEffect]:
        """Return the write that must succeed before a reply invites a takeover (R5, R11).

        A takeover cannot be withdrawn, so one that the witness cannot record would stop two healthy servers.
        """
        return [] if now_us - self._saved_us < RECENT_SAVE_US else [SaveRegister(register)]

    def _is_alive(self, primary: Member, now_us: int) -> bool:
        """Return whether the primary is connected, and has been heard from within the failover timeout.

        A witness that has just started has not heard from anyone, so it measures the timeout from its own start.
        """
        if primary.node in self._disconnected_nodes and now_us - self.started_us >= self.timing.grace_us:
            return False
        heard_us = max(self.started_us, self.heard_us.get(primary, self.started_us))
        return now_us - heard_us < self.timing.grace_us

    def _compare_and_swap(self, swap: CompareAndSwap, register: Register, now_us: int) -> list[WitnessEffect]:
        """Replace the membership record (`Register`) and increment its epoch, if the request is valid.

        The sender must be in sync and must name itself as primary. A backup may take over only if the primary is
        silent, disconnected (R5) or stuck (R21). A request older than the failover timeout is rejected, because its
        sender may have lost its disk in the meantime (R16).
        """
        if swap.epoch != register.epoch:
            return self._ignore("swap of another epoch")
        if swap.member not in register.in_sync:
            return self._ignore("swap of a node not in sync")
        if swap.primary != swap.member:
            return self._ignore("swap for another primary")
        if swap.primary not in swap.in_sync:
            return self._ignore("swap without its primary in sync")
        # A claim may keep a server that was deleted from the configuration. The new primary then removes it (R3).
        added_members = set(swap.in_sync) - set(register.in_sync)
        if any(member.node not in self.names for member in (swap.primary, *added_members)):
            return self._ignore("swap that counts in a stranger")
        if not 0 <= now_us - swap.said_us < self.timing.grace_us:
            if swap.member == register.primary:
                self.stuck_primary.on_missed_reply(now_us)
            return self._ignore("swap that waited")
        if swap.member != register.primary and self._is_alive(register.primary, now_us):
            if not self.stuck_primary.permits_takeover(swap.member):
                return self._ignore("swap while the primary lives")
            self.stuck_primary.on_takeover()
        self.register = Register(
            register.cluster_id,
            register.epoch + 1,
            swap.primary,
            swap.in_sync,
            register.witness_generation,
            swap.author,
        )
        self.changes += 1
        return [SaveRegister(self.register)]

    def _ignore(self, reason: WitnessWhy) -> list[WitnessEffect]:
        self.ignored[reason] += 1
        return []


def _halt_for_rollback(register: Register, message: Heartbeat | Prevote | CompareAndSwap | Leaving) -> Halt:
    """Return the effect that halts a witness whose stored epoch is older than one that a server knows (R17).

    The witness stores each epoch before any node can learn of it, so its storage must have been rolled back. Continuing
    could grant the same epoch twice.
    """
    return Halt(
        "ROLLED_BACK",
        f"server {message.member.node} knows epoch {message.epoch}, but the stored register is of epoch "
        f"{register.epoch}: the witness was restored from an older copy, or its disk lost a write",
    )
