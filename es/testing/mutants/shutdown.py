"""Deliberate bugs (mutants) in the shutdown and handover rules.

See `es.testing.mutants` for how mutants are applied.
"""

from es.replication.clock_reading import ClockReading
from es.replication.messages import Leaving, Member, Message
from es.replication.primary import PrimaryRole
from es.replication.replica import Replica
from es.replication.witness import Witness, WitnessEffect
from es.testing.mutants import Mutant

_step = Witness.step
_required_members = vars(PrimaryRole)["required_members"].fget


def _accept_any_leaving(self: Replica, leaving_message: Leaving, sender: str, now: ClockReading) -> None:  # noqa: ARG001 - signature
    if self.following is not None:
        self.following.is_left = True
        self._try_promotion(now)


def _accept_leaving_of_any_epoch(self: Witness, message: Message, now_us: int) -> list[WitnessEffect]:
    if isinstance(message, Leaving) and self.register is not None:
        message = message._replace(epoch=self.register.epoch)
    return _step(self, message, now_us)


def _successor_from_old_acks(self: PrimaryRole, now: ClockReading) -> None:  # noqa: ARG001 - patched signature
    head_seq = self.node.chain.head.seq
    if self.leaves and self._is_drained:
        holders = [member.node for member, seq in self.tracker.highest_acked_seq.items() if seq >= head_seq]
        self.heir = holders[0] if holders else None


def _required_without_departed(self: PrimaryRole) -> set[Member]:
    required_members: set[Member] = _required_members(self)
    return required_members - self.tracker.departed.keys()


LEAVING_MUTANTS: dict[str, Mutant] = {
    "leaving of an older epoch": Mutant(
        "R11",
        "a Leaving message from an earlier epoch is accepted in the current one",
        ((Replica, "_on_leaving", _accept_any_leaving), (Witness, "step", _accept_leaving_of_any_epoch)),
    ),
    "heir not asked again": Mutant(
        "R11",
        "the successor is chosen by acknowledgements of writes that its disk has since lost",
        ((PrimaryRole, "_seek_successor", _successor_from_old_acks),),
    ),
    "stopping backup not required": Mutant(
        "R12",
        "commits stop waiting for a stopping backup before the witness has removed it",
        ((PrimaryRole, "required_members", property(_required_without_departed)),),
    ),
}
"""The shutdown and handover mutants, by name."""
