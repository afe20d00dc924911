"""Cut each set of links permanently, and check that the cluster serves if a core remains connected (R21).

A core is the witness and `min_copies` servers, one of them in sync, with all links between them. The cases are all cuts
of two servers, in either or both directions, and the cuts of three servers that are symmetric or spare a core of two.
"""

import random
import time
from collections import Counter
from dataclasses import replace
from itertools import combinations, permutations, product
from typing import NamedTuple

from es.replication.effects import WITNESS
from es.replication.timing import Timing
from es.testing.checker import InvariantViolation
from es.testing.core_progress import await_core_progress
from es.testing.example_ledger import Ledger
from es.testing.fault_injector import FOREVER_US
from es.testing.fault_profile import CALM
from es.testing.ledger_workload import LedgerLoad
from es.testing.random_schedule import FINISHING_US
from es.testing.witness_replacement import ReplaceableWitnessCluster
from ops.lab.check_results import CheckFailure, RunSeriesSummary
from tests.prove.command import command, replay, start

NAME = "simulation.lasting_cuts"
SECOND_US = 1_000_000
WATCH_US = 20 * SECOND_US
"""Long enough for two turns of R21, and for a third if the wait failed to double."""


class Case(NamedTuple):
    """Server a is the primary. If `is_last_behind`, the last server is out of sync when the links are cut."""

    servers: str
    min_copies: int
    is_last_behind: bool
    cuts: frozenset[tuple[str, str]]

    def __str__(self):
        links = " ".join(f"{sender}>{receiver}" for sender, receiver in sorted(self.cuts)).replace(WITNESS, "w")
        return f"{self.servers}, min_copies {self.min_copies}{', last behind' * self.is_last_behind}: {links}"

    def connected_groups(self, size):
        """Return each group of `size` servers that has all its links, including those with the witness."""
        groups = combinations(self.servers, size)
        return [group for group in groups if self.cuts.isdisjoint(permutations((*group, WITNESS), 2))]

    def cores(self):
        out_of_sync = {self.servers[-1]} if self.is_last_behind else set()
        return [group for group in self.connected_groups(self.min_copies) if set(group) - out_of_sync]

    @property
    def is_symmetric(self):
        return all((receiver, sender) in self.cuts for sender, receiver in self.cuts)


def generate_cases():
    for servers, min_copies, is_last_behind in product(("ab", "abc"), (1, 2), (False, True)):
        if is_last_behind and min_copies == len(servers):
            continue
        links = list(permutations((*servers, WITNESS), 2))
        for size in range(1, len(links) + 1):
            for cuts in combinations(links, size):
                case = Case(servers, min_copies, is_last_behind, frozenset(cuts))
                if len(servers) == 2 or case.is_symmetric or case.connected_groups(2):
                    yield case


def run_case(case, seed=0):
    """Return the outcome of a case. Raise InvariantViolation if the cluster fails to serve, flaps or loses a write."""
    load = LedgerLoad(seed)
    del load.clients[1:]
    profile = replace(CALM, min_copies=case.min_copies)
    cluster = ReplaceableWitnessCluster(seed, lambda: [Ledger()], load, Timing(), profile, case.servers)
    cluster.run_for(SECOND_US // 2)
    if case.is_last_behind:
        cluster.crash(case.servers[-1])
        cluster.run_for(SECOND_US)
    assert cluster.serving_primaries() == ["a"]
    cluster.cut(sorted(case.cuts), FOREVER_US)
    cluster.restart(case.servers[-1])

    if cores := case.cores():
        cluster.run_for(SECOND_US)
        # The primary may have removed the servers of one core, but kept those of another.
        in_sync = {member.node for member in cluster.register.in_sync}
        outcome = await_core_progress(cluster, max(cores, key=lambda core: len(in_sync.intersection(core))))
    else:
        outcome = "no core"
        _check_takeovers_are_rare(cluster)

    cluster.heal()
    load.stop()
    cluster.run_until(lambda: load.idle() and cluster.is_settled(), FINISHING_US, "equal logs after healing")
    cluster.checker.on_end(cluster.logs(), {name: node.replica for name, node in cluster.nodes.items()})
    load.check(cluster)
    return outcome


def _check_takeovers_are_rare(cluster):
    cluster.run_for(2 * SECOND_US)  # ordinary failovers and changes of the in-sync set come first
    takeovers_before = cluster.counts["claiming -> opening"]
    cluster.run_for(WATCH_US)
    takeovers = cluster.counts["claiming -> opening"] - takeovers_before
    if takeovers > (2 if len(cluster.nodes) > 2 else 1):
        raise InvariantViolation("liveness", f"the primary changed {takeovers} times")


def run_cases(count, seed):
    """Run `count` cases, or all if there are fewer. The seed determines their order and the message delays."""
    began_s = time.monotonic()
    cases = list(generate_cases())
    random.Random(seed).shuffle(cases)
    outcomes, failures = Counter(), []
    for case in cases[:count]:
        try:
            outcomes[run_case(case, seed)] += 1
        except Exception as error:  # noqa: BLE001 - any exception is a finding
            failures.append(CheckFailure(f"{case}: {error!r}", replay(NAME, count, seed)))
    seconds = round(time.monotonic() - began_s, 1)
    return RunSeriesSummary("lasting_cuts", len(cases[:count]), tuple(failures), seconds, {"seed": seed, **outcomes})


if __name__ == "__main__":
    start(command(NAME, run_cases, count=2_000, what=__doc__.partition("\n")[0]))
