"""Short, fixed-seed runs of the crash checks in `make prove`, including their controls with weakened logs."""

from collections import Counter
from collections.abc import Callable
from functools import partial

import pytest

from ops.lab.check_results import RunSeriesSummary
from tests.crash.crash_states import crash_states
from tests.crash.damage import CORRUPTIONS
from tests.crash.damaged_files import damaged_files
from tests.crash.failing_calls import failing_calls
from tests.crash.failing_disks import failing_disks
from tests.crash.power_cuts import CONTROLS, power_cuts
from tests.links.failing_servers import failing_servers

RunProof = Callable[[Callable[[int, int], RunSeriesSummary], int], RunSeriesSummary]


@pytest.mark.prove
def test_power_cuts_lose_no_acknowledged_write(run_proof: RunProof) -> None:
    """Use only the control with all flushes disabled.

    The control that only skips the flush of LMDB's meta page can need 150 power cuts to lose data, so
    `test_no_crash_state_loses_or_alters_data` covers that one.
    """
    control = "no-sync"
    outcome = run_proof(partial(power_cuts, controls={control: CONTROLS[control]}), 8)
    assert outcome.details[f"control: {control}"].startswith("lost at cut")
    assert outcome.details["while writing"] >= 1


def test_no_crash_state_loses_or_alters_data(run_proof: RunProof) -> None:
    outcome = run_proof(crash_states, 1_500)
    assert outcome.details["control: metasync off"]["lost"] > 0
    assert sum(outcome.details["control: lying flush"].values()) > 0
    assert outcome.details["crash points"] >= 60


def test_corrupted_log_file_never_returns_corrupted_data(run_proof: RunProof) -> None:
    outcome = run_proof(damaged_files, 3 * len(CORRUPTIONS))
    outcome_counts = sum((Counter(outcome.details[corruption]) for corruption in CORRUPTIONS), Counter[str]())
    assert outcome_counts["detected"] >= len(CORRUPTIONS)


def test_failing_system_call_stops_the_writer_without_data_loss(run_proof: RunProof) -> None:
    outcome = run_proof(failing_calls, 10)
    assert any("LOG_WRITE_FAILED" in key for key in outcome.details)
    assert outcome.details["control: deaf"].startswith("convicted: ")


def test_a_full_or_read_only_disk_stops_the_writer_and_loses_nothing(run_proof: RunProof) -> None:
    outcome = run_proof(failing_disks, 4)
    assert (outcome.details["full"], outcome.details["read only"]) == (2, 2)


@pytest.mark.prove
def test_server_with_a_failing_disk_reports_it_and_the_other_server_continues(run_proof: RunProof) -> None:
    outcome = run_proof(failing_servers, 2)
    assert outcome.details["accepted"] > 0
