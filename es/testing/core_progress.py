"""Check that a cluster serves while faults remain, as in the liveness mode of TigerBeetle's simulator.

A *core* is the witness and `min_copies` servers, one of them in sync. Only the core is healed. A cluster that cannot
serve then violates liveness, unless it has met one of the limits that R21 states.
"""

import random
from collections.abc import Collection
from itertools import permutations
from typing import Final

from es.replication.effects import WITNESS
from es.testing.checker import InvariantViolation
from es.testing.fault_injector import FOREVER_US
from es.testing.faulty_cluster import FaultyCluster

OUTCOMES: Final = (
    SERVED := "core served",
    NO_CORE := "core not checked: a disk or the witness needs an operator",
    REMOVED := "core blocked: removed from the in-sync set",
    NO_TAKEOVERS_LEFT := "core blocked: too many takeovers",
    NEVER_ANSWERED := "core blocked: the witness never reached the restarted primary",
)

MARGIN_US: Final = 4_000_000
"""Time allowed beyond the witness's wait, for a suspicion, a takeover, a join and a client's retry."""


def check_core_progress(cluster: FaultyCluster, rng: random.Random) -> None:
    """Heal a random core, make the other faults permanent, cut further links, and count the outcome."""
    in_sync = [name for name, node in cluster.nodes.items() if node.member in cluster.register.in_sync]
    are_disks_intact = all(node.disk.is_intact(cluster.now_us) for node in cluster.nodes.values())
    if cluster.is_witness_empty or not in_sync or not are_disks_intact:
        cluster.counts[NO_CORE] += 1
        return
    first = rng.choice(in_sync)
    core = [first, *rng.sample(sorted(cluster.nodes.keys() - {first}), cluster.min_copies - 1)]
    for link in permutations([*cluster.nodes, WITNESS], 2):
        if not {*link} <= {*core, WITNESS} and (link in cluster.cuts or rng.random() < 0.4):
            cluster.cut([link], FOREVER_US)
    cluster.heal_core(core)
    cluster.counts[await_core_progress(cluster, core)] += 1


def await_core_progress(cluster: FaultyCluster, core: Collection[str]) -> str:
    """Run until a new write is confirmed, and return one of `OUTCOMES`. Raise `InvariantViolation` if none applies."""
    cluster.run_for(cluster.remaining_hang_us + cluster.timing.grace_us)  # earlier messages may still confirm writes
    acknowledged_seq = cluster.checker.acknowledged_seq
    assert cluster.witness is not None
    # A server outside the core may still win an epoch, with a takeover or a late swap, which starts another wait (R21).
    for _ in cluster.nodes:
        register, wait_us = cluster.register, cluster.witness.stuck_primary.wait_us
        deadline_us = cluster.now_us + (wait_us or 0) + MARGIN_US
        while cluster.now_us < deadline_us:
            cluster.run_for(20_000)
            if cluster.checker.acknowledged_seq > acknowledged_seq:
                return SERVED
        has_late_swap = cluster.register.epoch > register.epoch and register.primary.node not in core
        if cluster.register.primary == register.primary and not has_late_swap:
            break
    if limit := NO_TAKEOVERS_LEFT if wait_us is None else _find_limit(cluster, core):
        return limit
    raise InvariantViolation("liveness", f"no write was confirmed, although the witness and {core} are connected")


def _find_limit(cluster: FaultyCluster, core: Collection[str]) -> str | None:
    if not any(cluster.nodes[name].member in cluster.register.in_sync for name in core):
        return REMOVED
    primary = cluster.register.primary.node
    replica = cluster.nodes[primary].replica
    if replica is None or primary in core:
        return None
    if replica.node.witness_said_us is None and len(cluster.nodes) == 2:
        return NEVER_ANSWERED
    return None
