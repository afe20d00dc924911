"""Mutants of the replication protocol, each with one rule broken, for testing the simulator.

The schedules that the correct protocol passes must detect every mutant. Production code has no test switches; a mutant
patches methods while it is applied:

    with apply_mutant(MUTANTS["unconfirmed read"]):
        schedule.run(…)
"""

from collections.abc import Collection, Iterator, Mapping
from contextlib import contextmanager
from typing import Any, NamedTuple

from es.replication import in_sync_set, primary, progress
from es.replication.clock_reading import ClockReading
from es.replication.data_node import DataNode
from es.replication.effects import Halt, RoleChanged, SendAnswers
from es.replication.in_sync_set import InSyncChanges
from es.replication.messages import (
    NUMBER_END,
    CompareAndSwap,
    Granted,
    Member,
    Message,
    Prevote,
    Register,
    sorted_members,
)
from es.replication.primary import PrimaryRole
from es.replication.progress import PeerProgress, ProgressTracker
from es.replication.read_queue import PendingRead
from es.replication.replica import Replica
from es.replication.role_transitions import Role
from es.replication.witness import Witness, WitnessEffect


class Mutant(NamedTuple):
    """A deliberate bug: the `rule` it breaks, a description, and `changes` as (owner, attribute, replacement)."""

    rule: str
    sentence: str
    changes: tuple[tuple[Any, str, Any], ...]


@contextmanager
def apply_mutant(mutant: Mutant | None) -> Iterator[None]:
    """Apply a mutant for the duration of the block; None applies nothing. Use only one at a time per process."""
    # The replica's own assertions would stop some mutants before the simulator could show the harm that they do.
    no_assertions = (Replica, "_assert_invariants", lambda _self: None)
    changes = []
    for owner, name, replacement in (*mutant.changes, no_assertions) if mutant is not None else ():
        changes.append((owner, name, vars(owner)[name], replacement))
    try:
        for owner, name, _, replacement in changes:
            setattr(owner, name, replacement)
        yield
    finally:
        for owner, name, original, _ in changes:
            setattr(owner, name, original)


# -- leader election

_on_register = Replica._on_register
_try_promotion = Replica._try_promotion
_node_init = DataNode.__init__


def _self_granted_register(node: DataNode, in_sync: Collection[Member]) -> Register:
    """Return the membership record (`Register`) that the witness would have granted, for mutants that bypass it."""
    assert node.register is not None
    return node.register._replace(
        epoch=node.epoch + 1, primary=node.me, in_sync=sorted_members(*in_sync), author=node.life
    )


def _promote_without_witness(self: Replica, now: ClockReading) -> None:
    node, backup_role = self.node, self.following
    if (
        backup_role is None
        or backup_role.primary is None
        or backup_role.primary_silence_us(now.boot_us) < node.timing.grace_us
    ):
        _try_promotion(self, now)
        return
    self.role = Role.CLAIMING
    self._on_register(_self_granted_register(node, [node.me]), now)


def _resume_old_epoch(self: Replica, now: ClockReading) -> None:
    node = self.node
    if node.register is None or node.register.primary != node.me or self.following is None:
        _try_promotion(self, now)
    elif node.apply_up_to(node.chain.head.seq):
        self.role, self.following = Role.OPENING, None
        node.out.append(RoleChanged(Role.FOLLOWING, Role.OPENING, node.epoch, "it led before"))
        self.leading = PrimaryRole(node, now, "start", 0, now.boot_us)


def _promote_while_out_of_sync(self: Replica, now: ClockReading) -> None:
    node, backup_role = self.node, self.following
    is_out_of_sync = node.register is not None and node.me not in node.register.in_sync
    if not is_out_of_sync or backup_role is None or self.role is not Role.FOLLOWING:
        _try_promotion(self, now)
    elif backup_role.primary_silence_us(now.boot_us) >= node.timing.grace_us:
        node.send_to_witness(Prevote(node.cluster_id, node.epoch, node.me))


_on_prevote = Witness._on_prevote
_compare_and_swap = Witness._compare_and_swap
_witness_step = Witness.step


def _prevote_for_anyone(self: Witness, prevote: Prevote, register: Register, now_us: int) -> list[WitnessEffect]:
    return _on_prevote(self, prevote, register._replace(in_sync=(*register.in_sync, prevote.member)), now_us)


def _swap_for_anyone(self: Witness, swap: CompareAndSwap, register: Register, now_us: int) -> list[WitnessEffect]:
    return _compare_and_swap(self, swap, register._replace(in_sync=(*register.in_sync, swap.member)), now_us)


def _swap_without_compare(self: Witness, swap: CompareAndSwap, register: Register, now_us: int) -> list[WitnessEffect]:
    any_epoch = swap._replace(epoch=register.epoch, said_us=now_us)
    return _compare_and_swap(self, any_epoch, register._replace(primary=swap.member, in_sync=swap.in_sync), now_us)


def _swap_at_any_age(self: Witness, swap: CompareAndSwap, register: Register, now_us: int) -> list[WitnessEffect]:
    return _compare_and_swap(self, swap._replace(said_us=now_us), register, now_us)


def _step_without_halting(self: Witness, message: Message, now_us: int) -> list[WitnessEffect]:
    return [effect for effect in _witness_step(self, message, now_us) if not isinstance(effect, Halt)]


def _trust_epoch_hint(self: Replica, epoch: int, now: ClockReading) -> None:
    if self.node.register is not None:
        self._on_register(self.node.register._replace(epoch=epoch), now)


def _trust_any_sender(self: Replica, sender: str, now: ClockReading) -> bool:  # noqa: ARG001 - patched signature
    return True


def _claim_before_promise(self: Replica, grant: Granted, now: ClockReading) -> None:
    backup_role = self.following
    is_for_this_claim = grant.member == self.node.me and grant.epoch == self.node.epoch and self.role is Role.FOLLOWING
    if (
        backup_role is not None
        and is_for_this_claim
        and backup_role.primary_silence_us(now.boot_us) >= self.node.timing.grace_us
    ):
        self._promotion_cause, self._promotion_started_us = "failover", now.boot_us
        self._primary_silence_us = backup_role.primary_silence_us(now.boot_us)
        self._start_primary_claim("prevote granted for an epoch already promised", now)


def _init_without_run_id(self: DataNode, *arguments: Any) -> None:
    _node_init(self, *arguments)
    self.life = self.me.node


def _promise_in_memory(self: DataNode, epoch: int, now_us: int) -> int:
    self.promised = max(self.promised, epoch)
    return self.persist(now_us)


# -- commits, replies and membership

_advance_commit_point = PrimaryRole._advance_commit_point
_submit = PrimaryRole.submit
_primary_init = PrimaryRole.__init__
_request_in_sync_change = PrimaryRole._request_in_sync_change
_commit_to = DataNode.commit_to


def _answer_when_durable(self: PrimaryRole, now: ClockReading) -> None:
    for in_flight in self.flights:
        if in_flight.batch.last_seq <= self.node.chain.durable.seq and in_flight.answers:
            self.node.out.append(SendAnswers(in_flight.batch, 1, in_flight.answers))
            self._unanswered_count -= len(in_flight.answers)
            in_flight.answers = []
    _advance_commit_point(self, now)


def _commit_point_of_peers(
    me: Member, durable_seq: int, required_members: Collection[Member], acked: Mapping[Member, int]
) -> int:
    return min((acked.get(member, 0) for member in required_members if member != me), default=durable_seq)


def _always_report_two_copies(*arguments: Any) -> int:  # noqa: ARG001 - patched signature
    return 2


def _answer_reads_at_once(self: PrimaryRole, waiter: Any, application: str, command: Any, now: ClockReading) -> Any:
    refusal = _submit(self, waiter, application, command, now)
    if self.reads and self.reads[-1].answer.waiter is waiter:
        self._unanswered_count -= 1
        self.node.out.append(SendAnswers(None, 1, [self.reads.pop().answer]))
    return refusal


def _confirm_every_read(_self: PrimaryRole) -> int:
    return NUMBER_END


def _serve_before_first_commit(self: PrimaryRole, *arguments: Any) -> None:
    _primary_init(self, *arguments)
    self.opened = True


def _read_before_opening(self: PrimaryRole, waiter: Any, application: str, command: Any, now: ClockReading) -> Any:
    refusal = _submit(self, waiter, application, command, now)
    if self.node.commit_seq < self._first_batch_end_seq:
        for read in self.reads:
            read.needs_seq = min(read.needs_seq, self.node.commit_seq)
    return refusal


def _drop_backup_without_witness(self: PrimaryRole, now_us: int) -> None:
    if not any(self.tracker.is_ack_overdue(member, now_us) for member in self.required_members - {self.node.me}):
        _request_in_sync_change(self, now_us)
        return
    self.on_register(
        _self_granted_register(self.node, [self.node.me]), ClockReading(now_us, now_us + self.clock.wall_offset_us)
    )


def _keep_replaced_peer(self: ProgressTracker, member: Member, _required: set[Member]) -> PeerProgress:
    return self.peers.setdefault(member, PeerProgress())


def _start_join_at_once(self: InSyncChanges, member: Member, has_opened: bool, _now_us: int) -> None:
    assert self._node.register is not None
    if self.pending is None and has_opened and member not in self._node.register.in_sync:
        self.pending = member


def _required_without_pending(self: PrimaryRole) -> set[Member]:
    assert self.node.register is not None
    joining_members = {self.pending} if self.__dict__.get("growing") and self.pending is not None else set()
    return {*self.node.register.in_sync, *joining_members}


def _request_change_with_pending(self: PrimaryRole, now_us: int) -> None:
    self.__dict__["growing"] = True
    _request_in_sync_change(self, now_us)
    self.__dict__["growing"] = False


def _drop_late_pending(self: PrimaryRole, now_us: int) -> None:
    if self.pending is not None and self.tracker.is_ack_overdue(self.pending, now_us):
        self.in_sync_changes.pending = None
    _request_in_sync_change(self, now_us)


def _keep_answers_when_deposed(self: Replica, register: Register, now: ClockReading) -> None:
    old_primary = self.leading
    _on_register(self, register, now)
    if old_primary is not None and self.leading is None:
        answers = [answer for in_flight in old_primary.flights for answer in in_flight.answers]
        self.node.__dict__["stale_reads"] = [PendingRead(answer.seq or 0, answer) for answer in answers]


def _commit_and_answer_stale(self: DataNode, seq: int) -> None:
    _commit_to(self, seq)
    stale_reads: list[PendingRead] = self.__dict__.get("stale_reads", [])
    ready_answers = [read.answer for read in stale_reads if read.needs_seq <= seq]
    self.__dict__["stale_reads"] = [read for read in stale_reads if read.needs_seq > seq]
    if ready_answers:
        self.out.append(SendAnswers(None, 1, ready_answers))


MUTANTS: dict[str, Mutant] = {
    "self-promotion": Mutant(
        "R5",
        "a backup promotes itself without asking the witness",
        ((Replica, "_try_promotion", _promote_without_witness),),
    ),
    "going alone without the witness": Mutant(
        "R3",
        "a primary drops a backup without asking the witness",
        ((PrimaryRole, "_request_in_sync_change", _drop_backup_without_witness),),
    ),
    "reply before replication": Mutant(
        "R1",
        "replies are sent once only the primary has flushed",
        ((PrimaryRole, "_advance_commit_point", _answer_when_durable),),
    ),
    "commit before the own fsync": Mutant(
        "R1", "the backup's acknowledgement alone commits", ((primary, "commit_point", _commit_point_of_peers),)
    ),
    "joining early": Mutant(
        "R4",
        "a backup joins the in-sync set before it has caught up",
        (
            (InSyncChanges, "start_join_if_ready", _start_join_at_once),
            (InSyncChanges, "_is_caught_up", lambda *_: True),
        ),
    ),
    "pending not required": Mutant(
        "R4",
        "commits do not wait for a pending backup",
        (
            (PrimaryRole, "required_members", property(_required_without_pending)),
            (PrimaryRole, "_request_in_sync_change", _request_change_with_pending),
        ),
    ),
    "pending given up without asking": Mutant(
        "R4",
        "a primary stops waiting for a pending backup that may already be in sync",
        ((PrimaryRole, "_request_in_sync_change", _drop_late_pending),),
    ),
    "compare-and-swap without compare": Mutant(
        "R5", "the witness accepts every swap", ((Witness, "_compare_and_swap", _swap_without_compare),)
    ),
    "promotion from outside in_sync": Mutant(
        "R5",
        "a backup that is not in sync may take over",
        (
            (Replica, "_try_promotion", _promote_while_out_of_sync),
            (Witness, "_on_prevote", _prevote_for_anyone),
            (Witness, "_compare_and_swap", _swap_for_anyone),
        ),
    ),
    "late promise": Mutant(
        "R5",
        "a backup claims the next epoch while it still acknowledges this one",
        ((Replica, "_on_prevote_granted", _claim_before_promise),),
    ),
    "promise not stored": Mutant(
        "R5", "a backup forgets its promised epoch when it restarts", ((DataNode, "promise_epoch", _promise_in_memory),)
    ),
    "resumed epoch": Mutant(
        "R6", "a restarted primary continues its old epoch", ((Replica, "_try_promotion", _resume_old_epoch),)
    ),
    "swap of an earlier life": Mutant(
        "R6",
        "a restarted node mistakes a swap from its previous run for its own",
        ((DataNode, "__init__", _init_without_run_id),),
    ),
    "stale pending reply": Mutant(
        "R6b",
        "requests waiting at a primary are answered after another node has led",
        ((Replica, "_on_register", _keep_answers_when_deposed), (DataNode, "commit_to", _commit_and_answer_stale)),
    ),
    "copies assumed": Mutant(
        "R1",
        "a reply reports a copy that was never acknowledged",
        ((progress, "count_copies", _always_report_two_copies),),
    ),
    "early duplicate answer": Mutant(
        "R1",
        "a retry is answered before the original request has committed",
        ((PrimaryRole, "submit", _answer_reads_at_once),),
    ),
    "unconfirmed read": Mutant(
        "R7", "an isolated primary still serves reads", ((PrimaryRole, "_confirmed_stamp", _confirm_every_read),)
    ),
    "late acknowledgement of a replaced disk": Mutant(
        "R1",
        "an acknowledgement from a replaced disk counts as a copy",
        (
            (ProgressTracker, "progress_of", _keep_replaced_peer),
            (ProgressTracker, "_with_all_disks", lambda _self, required: required),
        ),
    ),
    "hint believed": Mutant(
        "R15",
        "a node adopts a newer epoch announced by a peer without asking the witness",
        ((Replica, "_on_epoch_hint", _trust_epoch_hint),),
    ),
    "unconfirmed beacon believed": Mutant(
        "R15",
        "a node follows any peer that claims a newer epoch, even if the witness disagrees",
        ((Replica, "_trusts_unconfirmed_epoch", _trust_any_sender),),
    ),
    "swap that waited": Mutant(
        "R16",
        "the witness accepts an old swap from a node that may no longer exist",
        ((Witness, "_compare_and_swap", _swap_at_any_age),),
    ),
    "witness ignores its rollback": Mutant(
        "R17",
        "the witness continues although a server knows a later epoch",
        ((Witness, "step", _step_without_halting),),
    ),
    "counted in without a note": Mutant(
        "R10",
        "a primary asks the witness to add a member before the proposal is durable",
        ((DataNode, "persist_proposal", lambda _node, _in_sync, _now_us: 0),),
    ),
    "register not stored": Mutant(
        "R10",
        "a primary commits before the register that allows it is on its own disk",
        ((DataNode, "register_is_durable", True),),
    ),
    "shrink below min_copies": Mutant(
        "R20",
        "a primary removes a backup although too few would remain",
        ((in_sync_set, "remove_members", lambda in_sync, removed, _min_copies: set(in_sync) - removed),),
    ),
    "no start barrier": Mutant(
        "R5",
        "reads are answered before the epoch's first batch has committed",
        ((PrimaryRole, "__init__", _serve_before_first_commit), (PrimaryRole, "submit", _read_before_opening)),
    ),
}
"""The core protocol mutants, by name."""
