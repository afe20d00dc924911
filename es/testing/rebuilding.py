"""Check that rebuilding a lost register from the servers' disks cannot lose committed events (R10)."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import combinations

from es.codec import Batch
from es.replication.data_node import PROPOSED, REGISTER
from es.replication.messages import Member, Register
from es.replication.witness import KnownRegisters, known_by, may_have_changed, newest_known
from es.testing.checker import InvariantViolation
from es.testing.disk import CorruptibleLog, SimulatedDisk


class RegisterRebuildChecker:
    """Check R10 at every commit. The possible rebuilt registers are cached until a disk's stored records change."""

    def __init__(self) -> None:
        self._stored: list[tuple[str, bytes | None, bytes | None]] = []
        self._leaders: list[tuple[Member, Register]] = []

    def on_commit(self, disks: Sequence[SimulatedDisk], batch: Batch) -> None:
        """Check that every server that could lead under a rebuilt register has the batch that just committed."""
        intact = {_owner(disk.log): disk.log for disk in disks if not disk.forgot}
        stored = [(log.identity.incarnation, log.record(REGISTER), log.record(PROPOSED)) for log in intact.values()]
        if stored != self._stored:
            self._stored, self._leaders = stored, _possible_leaders(dict(map(known_by, intact.values())))
        for member, register in self._leaders:
            if not intact[member].holds(batch):
                after = f"rebuilding the register from epoch {register.epoch}"
                raise InvariantViolation(
                    "R10", f"after {after}, {member.node} may lead without committed seq {batch.last_seq}"
                )


def _possible_leaders(known: dict[Member, KnownRegisters]) -> list[tuple[Member, Register]]:
    """Return (member, source register) for each server that could lead after a rebuild from any subset of disks."""
    leaders: list[tuple[Member, Register]] = []
    for size in range(1, len(known) + 1):
        for subset in combinations(known, size):
            disks = [known[member] for member in subset]
            newest = newest_known(disks)
            if newest is not None and may_have_changed(disks) <= set(subset):
                leaders += ((member, newest) for member in newest.in_sync)
    return leaders


def _owner(log: CorruptibleLog) -> Member:
    return Member(log.identity.node, log.identity.incarnation)
