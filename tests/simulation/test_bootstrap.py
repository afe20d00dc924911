"""Machines that join, crash and join again in random order never give two primaries or lose an event (R18)."""

import random
from collections import Counter

import pytest

from es.replication.messages import Unregistered
from es.replication.metadata_keys import REGISTER
from es.replication.timing import Timing
from es.testing.checker import InvariantViolation
from es.testing.directed_schedules import DIRECTED
from es.testing.example_ledger import Ledger
from es.testing.fault_profile import FaultProfile
from es.testing.faulty_cluster import FaultyCluster
from es.testing.ledger_workload import LedgerLoad
from es.testing.mutants import apply_mutant
from es.testing.mutants.bootstrap import BOOTSTRAP_MUTANTS
from es.testing.scripted_scenario import FOREVER_US, play

NETWORK = FaultProfile(loss=0.1, duplication=0.1, slow=0.15)
SEEDS = range(24)


class ReplayingCluster(FaultyCluster):
    """A new cluster whose network repeats every earlier answer to each new run of the witness."""

    def __init__(self, seed):
        self.answers = []
        load = LedgerLoad(seed)
        del load.clients[1:]
        super().__init__(seed, lambda: [Ledger()], load, Timing(), NETWORK, "abc"[: 2 + seed % 2])
        self.join_witness()

    def _deliver_to_witness(self, _, message):
        if isinstance(message, Unregistered) and message not in self.answers:
            self.answers.append(message)
        super()._deliver_to_witness(_, message)

    def join_witness(self):
        self.crash_witness(FOREVER_US)
        self.wipe_witness()
        self.restart_witness()
        for answer in self.answers:
            self.call_later(self.random_between(0, 200_000), self._deliver_to_witness, "", answer)

    def join_server(self, name):
        self.crash(name)
        self.wipe(name)
        self.restart(name)

    def restart_at_random(self, rng):
        name = rng.choice([*self.nodes, "witness"])
        if name == "witness":
            self.crash_witness(rng.randint(0, 300_000))
        else:
            self.crash(name)
            self.call_later(rng.randint(0, 300_000), self.restart, name)


def start_under_faults(seed):
    cluster, rng = ReplayingCluster(seed), random.Random(seed)
    if seed % 3 == 0:
        cluster.crash_witness_during_save(100_000)
    for _ in range(4):
        cluster.restart_at_random(rng)
        cluster.run_for(rng.choice((1_000, 20_000, 200_000)))
    cluster.run_until(
        lambda: cluster.is_in_sync() and cluster.checker.acknowledged_seq > 0, 20_000_000, "a first commit"
    )
    return cluster, rng


def join_again(seed):
    """Join a random set of machines again, and return the names of those that kept their disks."""
    cluster, rng = start_under_faults(seed)
    cluster.run_until(lambda: all(node.log.record(REGISTER) for node in cluster.nodes.values()), 5_000_000, "storing")
    machines = [*cluster.nodes, "witness"]
    rng.shuffle(machines)
    kept = machines[: rng.randint(1, 2)]
    for name in kept:
        if name != "witness" and rng.random() < 0.7:
            cluster.crash_and_keep_down(name)  # a server that is down cannot contradict anyone
    last_batch = cluster.checker.committed[cluster.checker.committed_seq]
    for name in machines[len(kept) :]:
        if name == "witness":
            cluster.join_witness()
        else:
            cluster.join_server(name)
        # One server can copy the log before the last original disk is wiped.
        is_log_lost = not any(node.log.holds(last_batch) for node in cluster.nodes.values())
        cluster.run_for(rng.choice((0, 20_000, 500_000)))
    cluster.run_for(1_500_000)
    assert cluster.is_witness_empty == ("witness" not in kept)
    if is_log_lost:
        assert cluster.serving_primaries() == []
    return kept


@pytest.mark.slow
def test_joining_again_never_starts_a_second_history():
    outcomes = Counter()
    for seed in SEEDS:
        kept = join_again(seed)
        outcomes["witness" in kept, len(kept)] += 1
    assert len(outcomes) == 4


@pytest.mark.parametrize("name", ["bootstrap without every server", "answer to an earlier challenge"])
def test_random_schedules_detect_the_mutant(name):
    with apply_mutant(BOOTSTRAP_MUTANTS[name]), pytest.raises(InvariantViolation, match=r"^I[14]|ROLLED_BACK"):
        # With seed 12, an assertion of `join_again` finds the first mutant before the simulator does.
        list(map(join_again, reversed(SEEDS)))


@pytest.mark.parametrize("name", BOOTSTRAP_MUTANTS)
def test_mutant_lets_an_empty_server_lead(name):
    with apply_mutant(BOOTSTRAP_MUTANTS[name]), pytest.raises(InvariantViolation, match=r"^I[14]: .*\bb\b"):
        play(DIRECTED[name])


def test_delayed_register_of_the_previous_witness_makes_no_primary():
    script = """
> crash w
> wipe w
> restart w
> hold Registered w -> a
> hold Registered w -> b
> run 300
> crash w
> wipe w
> restart w
> hold Unregistered b -> w
> run 300
> release Registered
> run 300
> release Unregistered
> run 1000
> why a
"""
    trace = play(script)
    assert trace.count("w register") == 1
    assert "-> opening" not in trace
    assert "a waits: the witness is unreachable" in trace
