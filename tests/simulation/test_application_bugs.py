"""The simulator reports application bugs that a real server would survive silently or reveal only after a restart."""

import pytest

from es.replication.effects import ApplicationFailed, Refusal
from es.testing.checker import InvariantViolation
from es.testing.example_ledger import Credit, Ledger
from es.testing.fault_profile import CALM
from es.testing.ledger_workload import LedgerLoad
from es.testing.random_schedule import run
from tests.simulation.engine_cluster import EngineCluster, Load


class BuggyLedger(Ledger):
    def fresh(self):
        return type(self)()


class DecideRaises(BuggyLedger):
    def decide(self, command, now_us):
        return super().decide(command, now_us) if self.total < 50 else {}[3]


class EvolveRaises(BuggyLedger):
    def evolve(self, event, seq, ts_us):
        super().evolve(event, seq, ts_us)
        assert self.total < 50


class DueRaises(BuggyLedger):
    def due(self, now_us, events_max):
        return () if self.total < 50 else [None]


class RestoreOmits(BuggyLedger):
    def restore(self, plain):
        self.total = plain[0]


class RestoreRaises(BuggyLedger):
    def restore(self, plain):
        self.total, self.credited, _ = plain


class ToPlainOmits(BuggyLedger):
    def to_plain(self):
        return 0, super().to_plain()[1]


@pytest.mark.parametrize(
    ("machine", "message"),
    [
        (DecideRaises, r"application: decide of ledger failed on .: KeyError: 3 \(test_application_bugs.py:\d+\)"),
        (EvolveRaises, "application: evolve of ledger failed on .: Credited version 1: AssertionError"),
        (DueRaises, "application: due of ledger failed"),
        (RestoreOmits, "snapshot: .* gives a different state"),
        (RestoreRaises, "snapshot: .* could not restore the state at event .*: ValueError"),
    ],
)
def test_simulator_reports_each_kind_of_application_bug(machine, message):
    with pytest.raises(InvariantViolation, match=message):
        run(1, lambda: [machine()], LedgerLoad(1))


def test_simulator_reports_a_snapshot_that_omits_state():
    # With most seeds, a wrong read exposes the restored state before the final comparison does.
    with pytest.raises(InvariantViolation, match=r"I8: the state of . differs from a replay"):
        run(10, lambda: [ToPlainOmits()], LedgerLoad(1))


@pytest.mark.parametrize("amount", [None, 1.5], ids=["decide raises", "float"])
def test_application_failure_does_not_stop_a_primary_with_an_external_log(amount):
    load, failures = Load(1), []
    cluster = EngineCluster(1, load, CALM)
    cluster._effect_handlers[ApplicationFailed] = lambda _node, failure: failures.append(failure.step)
    cluster.run_until(lambda: bool(cluster.serving_primaries()), 5_000_000, "a primary")
    [name] = cluster.serving_primaries()
    replica = cluster.nodes[name].replica
    assert replica.submit("waiter", "ledger", Credit("bad", amount), cluster.clock(name)) == Refusal("FAILED")
    seq = cluster.checker.committed_seq
    cluster.run_until(lambda: cluster.checker.committed_seq > seq + 10, 5_000_000, "more commits")
    assert failures == ["decide"] and cluster.serving_primaries() == [name]
