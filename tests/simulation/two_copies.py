"""Run the schedules of `aulario sim` on a pair with `min_copies = 2`, and check every invariant and the model."""

import time
from dataclasses import replace
from unittest.mock import patch

from es.testing import random_schedule
from es.testing.fault_profile import FaultProfile
from ops.lab.check_results import CheckFailure, RunSeriesSummary
from ops.lab.sim.suite import CHAT, FACULTIES, LEDGER, LOADS, ROOMS
from tests.model.validated_sim import ValidatedCluster
from tests.prove.command import command, replay, start


def run_schedule(seed, trace=None):
    machines, load = LOADS[(LEDGER, ROOMS, LEDGER, FACULTIES, CHAT)[seed % 5]]
    profile = replace(FaultProfile.randomized(seed), min_copies=2)
    # Each planned stop or isolation stops this pair, so at the usual rates the clients could not finish in time.
    profile = replace(profile, leave_every_ms=4 * profile.leave_every_ms, gone_every_ms=4 * profile.gone_every_ms)
    with patch.object(random_schedule, "CoverageCluster", ValidatedCluster):
        return random_schedule.run(seed, machines, load(seed), profile=profile, trace=trace)


def schedules(count, seed):
    began_s = time.monotonic()
    failures = []
    for schedule_seed in range(seed, seed + count):
        try:
            run_schedule(schedule_seed)
        except Exception as error:  # noqa: BLE001 - any exception is a finding
            repeat_command = replay("simulation.two_copies", 1, schedule_seed)
            failures.append(CheckFailure(f"{type(error).__name__}: {error}", repeat_command))
    return RunSeriesSummary("two_copies", count, tuple(failures), round(time.monotonic() - began_s, 1), {"seed": seed})


two_copies = command("simulation.two_copies", schedules, count=100, what=__doc__)

if __name__ == "__main__":
    start(two_copies)
