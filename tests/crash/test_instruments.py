"""A small fixed part of the proofs that `make prove` runs at length; each has convicted its controls."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from functools import partial

import pytest

from ops.lab.check_results import RunSeriesSummary
from tests.crash.crash_states import crash_states
from tests.crash.damage import HARMS
from tests.crash.damaged_files import damaged_files
from tests.crash.failing_calls import failing_calls
from tests.crash.failing_disks import failing_disks
from tests.crash.power_cuts import CONTROLS, power_cuts
from tests.links.failing_servers import failing_servers

Proven = Callable[[Callable[[int, int], RunSeriesSummary], int], RunSeriesSummary]


@pytest.mark.prove
def test_power_cuts_lose_nothing_that_was_acknowledged(proven: Proven) -> None:
    """A log without metasync is convicted below, from its recorded calls: here that takes up to 150 cuts."""
    control = "no-sync"
    outcome = proven(partial(power_cuts, controls={control: CONTROLS[control]}), 8)
    assert outcome.details[f"control: {control}"].startswith("lost at cut")
    assert outcome.details["while writing"] >= 1


def test_no_crash_state_is_lost_or_altered(proven: Proven) -> None:
    outcome = proven(crash_states, 1_500)
    assert outcome.details["control: metasync off"]["lost"] > 0
    assert sum(outcome.details["control: lying flush"].values()) > 0
    assert outcome.details["crash points"] >= 60


def test_a_damaged_file_is_never_served(proven: Proven) -> None:
    outcome = proven(damaged_files, 3 * len(HARMS))
    found = sum((Counter(outcome.details[harm]) for harm in HARMS), Counter[str]())
    assert found["detected"] >= len(HARMS)


def test_a_failing_call_stops_the_writer_and_loses_nothing(proven: Proven) -> None:
    outcome = proven(failing_calls, 10)
    assert any("LOG_WRITE_FAILED" in ending for ending in outcome.details)
    assert outcome.details["control: deaf"].startswith("convicted: ")


def test_a_full_or_read_only_disk_stops_the_writer_and_loses_nothing(proven: Proven) -> None:
    outcome = proven(failing_disks, 4)
    assert (outcome.details["full"], outcome.details["read only"]) == (2, 2)


@pytest.mark.prove
def test_a_server_whose_disk_fails_says_so_and_the_other_goes_on(proven: Proven) -> None:
    outcome = proven(failing_servers, 2)
    assert outcome.details["accepted"] > 0
