"""Run a few fault scenarios on a real cluster. `python -m tests.links.links` runs all of them repeatedly."""

import tempfile
from dataclasses import replace

import pytest

from ops.lab.drills.fault_trial import ExpectedBehavior
from ops.lab.drills.faults import CutLinks, FaultTarget
from tests.links.series import run_series
from tests.links.topologies import TOPOLOGIES

SEED = 20_251


@pytest.fixture(autouse=True)
def _use_pytest_temp_directory(monkeypatch: pytest.MonkeyPatch, tmp_path_factory: pytest.TempPathFactory) -> None:
    """Let pytest remove the cluster directories that failed trials keep."""
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path_factory.mktemp("l")))


@pytest.mark.prove
@pytest.mark.parametrize("name", ["primary-with-clients", "backup-to-primary", "loss-duplicates-jitter"])
def test_client_results_stay_valid_under_link_faults(name: str) -> None:
    series = run_series(TOPOLOGIES[name], 1, "slow", SEED, loopback=False)
    if series.skipped:
        pytest.skip(series.skipped)
    assert series.failures == []
    (trial,) = series.trials
    assert trial.verdict.result_count > 0


@pytest.mark.prove
def test_trial_fails_if_the_cluster_does_not_behave_as_expected() -> None:
    """Control: cutting off the primary causes a failover, so expecting no disturbance must fail."""
    mislabeled_topology = replace(TOPOLOGIES["primary-cut-off"], expected=ExpectedBehavior.UNDISTURBED)
    series = run_series(mislabeled_topology, 1, "slow", SEED, loopback=True)
    assert any("epochs began" in failure.what for failure in series.failures)


def test_fault_topologies_together_cut_every_link_in_both_directions() -> None:
    cut_links = {
        (str(source), str(target))
        for topology in TOPOLOGIES.values()
        for fault in topology.faults
        if isinstance(fault, CutLinks)
        for source, target in fault.links
    }
    roles = (FaultTarget.PRIMARY, FaultTarget.BACKUP, FaultTarget.WITNESS)
    assert {(str(source), str(target)) for source in roles for target in roles if source != target} <= cut_links
