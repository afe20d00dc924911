"""Three servers keep the invariants while one, two or all of them fail at a time."""

import pytest

from es.replication.timing import Timing
from es.testing.example_ledger import Ledger
from es.testing.fault_profile import FaultProfile
from es.testing.faulty_cluster import FaultyCluster
from es.testing.ledger_workload import LedgerLoad
from tests.simulation.three_servers import SERVERS, WITHIN_US, Schedule


@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(1, 10))])
@pytest.mark.parametrize("min_copies", [1, 2])
def test_no_request_is_lost_or_duplicated_with_three_servers(seed: int, min_copies: int) -> None:
    schedule = Schedule(seed, min_copies=min_copies)
    schedule.run()
    assert schedule.cluster.actions["commit"]


def test_third_server_keeps_committing_when_two_die_at_once() -> None:
    cluster = FaultyCluster(
        1, lambda: [Ledger()], LedgerLoad(1), Timing(), FaultProfile().without_rates(("loss",)), SERVERS
    )
    cluster.run_until(cluster.is_in_sync, WITHIN_US, "three in sync")
    dead_servers = (
        cluster.serving_primaries()[0],
        next(name for name in SERVERS if name not in cluster.serving_primaries()),
    )
    for name in dead_servers:
        cluster.crash_and_keep_down(name)
    seq_before = cluster.checker.committed_seq
    cluster.run_until(
        lambda: cluster.checker.committed_seq > seq_before, WITHIN_US, "a commit on the third server alone"
    )
    assert not {*cluster.serving_primaries()} & {*dead_servers}
