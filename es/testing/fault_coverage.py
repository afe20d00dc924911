"""Coverage of a simulation run: role transitions, fault kinds and ordered pairs of faults."""

from collections import Counter
from itertools import product
from typing import Any, NamedTuple

from es.replication.effects import Halt, RoleChanged
from es.replication.role_transitions import TRANSITIONS, Role
from es.testing.cluster import SimulatedNode
from es.testing.fault_profile import DEFAULT
from es.testing.witness_replacement import ReplaceableWitnessCluster

Transition = tuple[Role, str]
"""A role transition, identified by the previous role and the reason."""

FOLLOWING = Role.FOLLOWING
IMPOSSIBLE: frozenset[Transition] = frozenset(
    {
        # A node claims an epoch with only itself in sync and adds no other node before it leads, so no other node can
        # be promoted while it opens the epoch. Only an operator replacing the register can interrupt that.
        (Role.OPENING, "another epoch began"),
        # This simulation does not use an external log engine.
        (FOLLOWING, "the engine's log has no primary"),
        # A node halts when its log or its peer contradicts its state. The checker allows that only after a disk lost
        # durable writes, and disks lose them only while the primary is reachable, so the halting node is a follower.
        *(key for key, role in TRANSITIONS.items() if role is Role.HALTED and key[0] is not FOLLOWING),
    }
)
"""Transitions that cannot occur in a simulation of the correct protocol."""

POSSIBLE: tuple[Transition, ...] = tuple(transition for transition in TRANSITIONS if transition not in IMPOSSIBLE)
KINDS = DEFAULT.kinds
NEED_BOTH = ("wipe", "damage", "lying disk", "isolate with readers", "one stays down")
"""Fault kinds that require both nodes to be running or in sync."""

PAIRS = tuple(
    (first, second)
    for first, second in product(KINDS, repeat=2)
    # After a lying disk, no fault is injected until it must have been detected, which is too late to form a pair.
    if first != "lying disk" and not (first == "one stays down" and second in NEED_BOTH)
)
"""Possible pairs (first, second), where the second fault starts during or shortly after the first."""


class CoverageCluster(ReplaceableWitnessCluster):
    """A simulated cluster that counts its nodes' role transitions."""

    def __init__(self, *arguments: Any) -> None:
        self.transitions: Counter[Transition] = Counter()
        self._roles: dict[tuple[str, int], Role] = {}
        super().__init__(*arguments)

    def _handle_role_change(self, node: SimulatedNode, change: RoleChanged) -> None:
        self.transitions[change.before, change.reason] += 1
        self._roles[node.name, node.lives] = change.after
        super()._handle_role_change(node, change)

    def _handle_halt(self, node: SimulatedNode, halt: Halt) -> None:
        """Count a node's transition to the halted role.

        It must be counted here because, unlike other transitions, it emits no `RoleChanged` effect.
        """
        self.transitions[self._roles.get((node.name, node.lives), FOLLOWING), "fatal error"] += 1
        super()._handle_halt(node, halt)


class FaultCoverage(NamedTuple):
    """How often each role transition, fault kind and pair of faults occurred."""

    transitions: Counter[Transition]
    faults: Counter[str]
    pairs: Counter[tuple[str, str]]

    def __add__(self, other: FaultCoverage) -> FaultCoverage:  # type: ignore[override]
        return FaultCoverage(self.transitions + other.transitions, self.faults + other.faults, self.pairs + other.pairs)

    def counts(self) -> dict[str, dict[str, int]]:
        """Return the count of every possible item by name, grouped under `transitions`, `faults` and `pairs`."""
        return {
            "transitions": {
                _transition_name(old_role, reason): self.transitions[old_role, reason] for old_role, reason in POSSIBLE
            },
            "faults": {kind: self.faults[kind] for kind in KINDS},
            "pairs": {f"{first}, then {second}": self.pairs[first, second] for first, second in PAIRS},
        }

    def uncovered_items(self) -> dict[str, list[str]]:
        """Return the names of the items that never occurred, grouped as in `counts`."""
        uncovered = {}
        for group, counts in self.counts().items():
            uncovered[group] = [name for name, times in counts.items() if not times]
        return uncovered

    def format_summary(self) -> str:
        """Return a summary such as `transitions 9 of 9, faults 9 of 9, pairs 80 of 81`."""
        counts = self.counts().items()
        return ", ".join(f"{group} {sum(map(bool, items.values()))} of {len(items)}" for group, items in counts)


NOT_COVERED = FaultCoverage(Counter(), Counter(), Counter())


def _transition_name(old_role: Role, reason: str) -> str:
    return f"{old_role.value} -> {TRANSITIONS[old_role, reason].value}: {reason}"
