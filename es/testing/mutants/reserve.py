"""Deliberate bugs (mutants) in the rules of the reserve (R22)."""

from es.replication.in_sync_set import InSyncChanges
from es.replication.messages import Member
from es.replication.progress import ProgressTracker
from es.replication.replica import Replica
from es.testing.mutants import Mutant


def _count_every_member(self: ProgressTracker) -> set[Member]:
    assert self._node.register is not None
    return set(self._node.register.in_sync)


def _await_reserve_with_any_set(self: InSyncChanges, now_us: int) -> bool:
    since_us = self.shortage_since_us
    return self._node.reserve is not None and since_us is not None and now_us - since_us < self._node.timing.grace_us


RESERVE_MUTANTS: dict[str, Mutant] = {
    "reserve always admitted": Mutant(
        "R22",
        "commits wait for the reserve although the other servers suffice",
        ((InSyncChanges, "_needs_reserve", lambda *_: True),),
    ),
    "reserve never removed": Mutant(
        "R22",
        "the reserve stays in sync although the other servers suffice",
        ((InSyncChanges, "_without_spare_reserve", lambda _self, members, _late_members: members),),
    ),
    "reserve removed for a dead member": Mutant(
        "R22",
        "a member that is not late yet counts as working, and replaces the reserve",
        ((ProgressTracker, "acknowledging_members", _count_every_member),),
    ),
    "reserve stays primary": Mutant(
        "R22",
        "a reserve that has become primary never hands over",
        ((Replica, "_hand_over_if_spare", lambda *_: None),),
    ),
    "lone primary waits for the reserve": Mutant(
        "R22",
        "requests wait for the reserve although they could commit on one disk",
        ((InSyncChanges, "is_awaiting_reserve", _await_reserve_with_any_set),),
    ),
}
