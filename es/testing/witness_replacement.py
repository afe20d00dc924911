"""Replace a simulated cluster's witness while its servers run (R19). This module is internal."""

import random
from copy import copy
from typing import Any, NamedTuple

from es.replication.clock_reading import LONG_AGO_US
from es.replication.effects import WITNESS
from es.replication.messages import Message, RebuildChallenge, sender_of
from es.replication.rebuild import Rebuild, members_to_consult, read_known_registers
from es.replication.witness import SendReply, Witness
from es.testing.cluster import CLUSTER_ID, SimulatedCluster
from es.testing.faulty_cluster import FaultyCluster
from es.testing.ledger_workload import LedgerLoad
from es.testing.world import SimulatedClock

REPLACE_EVERY_US = 2_000_000
"""The longest interval between replacements at the start of a run. It grows, so that the clients make progress."""

REROUTING_US = 1_200_000
"""How long after a replacement a server may still reach an earlier witness."""

REUSING_US = 8_000_000
"""Bundles are used twice only until this time, because that prevents failovers until the next replacement."""

AFTER_WIPE_US = 2_500_000
"""How long a wiped disk's acknowledgement may wait at a paused primary, which then proposes that disk (R4)."""


class FormerWitness(NamedTuple):
    """A replaced witness that keeps running."""

    core: Witness
    clock: SimulatedClock


class ReplaceableWitnessCluster(FaultyCluster):
    """A cluster in which several witnesses can run at one address. `witness` is the newest, and no key is revoked.

    Attributes:
        former_witnesses: The replaced witnesses that still run, oldest first.
        routes: For each server that does not reach the newest witness, the former one that it reaches.
    """

    def __init__(self, *arguments: Any) -> None:
        self.former_witnesses: list[FormerWitness] = []
        self.routes: dict[str, FormerWitness] = {}
        self.bundle_generation = 1
        self.last_wipe_us = LONG_AGO_US
        self._challenge: RebuildChallenge | None = None
        self._is_bundle_reused = False
        super().__init__(*arguments)

    def replace_witness(self, *, reuse_bundle: bool = False) -> None:
        """Start an empty witness, with a new generation or that of the last bundle. A running one keeps running."""
        if self.witness is not None:
            self.former_witnesses.append(FormerWitness(self.witness, copy(self._clock_of(WITNESS))))
        if not reuse_bundle:
            self.bundle_generation += 1
        self._is_bundle_reused = reuse_bundle
        self.counts["witness replaced"] += 1
        self._challenge = RebuildChallenge(CLUSTER_ID, self.bundle_generation, str(self.counts["witness replaced"]))
        self.witness, self._pending_register_write, self.is_witness_empty = None, None, True
        self.routes.clear()
        self.add_trace_line(f"w replaced by one of generation {self.bundle_generation}")
        self.restart_witness()

    @property
    def is_replacing_witness(self) -> bool:
        return self._challenge is not None and self.is_witness_empty

    @property
    def lost_servers(self) -> list[str]:
        """The servers whose lost disks keep the newest witness empty."""
        if self.witness is None or self.witness.rebuild is None:
            return []
        return self.witness.rebuild.lost_servers

    def wipe(self, name: str) -> None:
        super().wipe(name)
        self.last_wipe_us = self.now_us

    def _create_empty_witness(self, now_us: int) -> Witness:
        if self._challenge is None:
            return super()._create_empty_witness(now_us)
        return Witness(None, self.timing, now_us, self.nodes, rebuild=Rebuild(self._challenge, self.nodes))

    def _deliver_to_witness(self, _: str, message: Message) -> None:
        former = self.routes.get(sender_of(message) or "") if self.routes else None
        if former is None:
            super()._deliver_to_witness(_, message)
            return
        before = former.core.register
        # Its disk never fails. If it halts because a server knows a later epoch, it is restarted at once.
        for effect in former.core.step(message, former.clock.read(self.now_us).boot_us):
            if isinstance(effect, SendReply):
                self.send(WITNESS, effect.node, self._deliver, effect.message, WITNESS)
        if (register := former.core.register) is not None and register != before:
            self.counts["register changes of a former witness"] += 1
            names = ", ".join(member.node for member in register.in_sync)
            self.add_trace_line(f"former w register {register.epoch}: primary {register.primary.node}, in sync {names}")

    def heal(self) -> None:
        self.routes.clear()
        if self.is_replacing_witness and self._is_bundle_reused:  # a server may have answered the other copy
            self.replace_witness()
        super().heal()


class WitnessReplacementLoad(LedgerLoad):
    """The ledger workload, with an operator who replaces the witness at random moments until the cluster is healed."""

    def __init__(self, seed: int) -> None:
        super().__init__(seed)
        self._operator_random = random.Random(f"operator {seed}")

    def start(self, cluster: SimulatedCluster) -> None:
        assert isinstance(cluster, ReplaceableWitnessCluster)
        super().start(cluster)
        cluster.call_later(self._operator_random.randint(0, REPLACE_EVERY_US), self._replace_witness, cluster)

    def _replace_witness(self, cluster: ReplaceableWitnessCluster) -> None:
        rng = self._operator_random
        if cluster.is_healed:
            return
        cluster.call_later(rng.randint(0, REPLACE_EVERY_US + cluster.now_us // 4), self._replace_witness, cluster)
        if not _can_rebuild(cluster):
            return
        cluster.counts["witness replaced without a primary"] += not cluster.serving_primaries()
        if rng.random() < 0.25:
            cluster.crash_witness(0)
        cluster.replace_witness()
        if rng.random() < 0.25 and cluster.now_us < REUSING_US:
            cluster.replace_witness(reuse_bundle=True)
        for name in cluster.nodes:
            self._reroute(cluster, name, cluster.now_us + rng.randint(0, REROUTING_US))

    def _reroute(self, cluster: ReplaceableWitnessCluster, name: str, until_us: int) -> None:
        """Connect a server to one of the three newest witnesses at random, and after `until_us` to the newest."""
        rng = self._operator_random
        cluster.routes.pop(name, None)
        if cluster.is_healed or cluster.now_us >= until_us:
            return
        if former := rng.choice([None, *cluster.former_witnesses[-2:]]):
            cluster.routes[name] = former
        cluster.call_later(rng.randint(20_000, 700_000), self._reroute, cluster, name, until_us)


def _can_rebuild(cluster: ReplaceableWitnessCluster) -> bool:
    """Return whether every disk that a rebuild may need is intact. Otherwise the cluster would need a restore."""
    if cluster.has_node_kept_down or cluster.now_us < cluster.last_wipe_us + AFTER_WIPE_US:
        return False
    if not all(node.disk.is_intact(cluster.now_us) for node in cluster.nodes.values()):
        return False
    known = dict(read_known_registers(node.log) for node in cluster.nodes.values())
    needed_members = members_to_consult(known.values())
    return bool(needed_members) and needed_members | set(cluster.register.in_sync) <= known.keys()
