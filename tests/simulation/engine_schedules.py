"""Many schedules of servers whose log an engine holds: `python -m tests.simulation.engine_schedules --count 2000`. In
every fourth one the engine forgets."""

from __future__ import annotations

import time
from concurrent.futures import ProcessPoolExecutor
from typing import Final

from es.testing.checker import InvariantViolation
from ops.lab.check_results import CheckFailure, RunSeriesSummary
from tests.prove.command import command, replay, start
from tests.simulation.engine_cluster import run, run_forgetful

NAME: Final = "simulation.engine_schedules"


def broken(seed: int) -> str | None:
    """What a schedule breaks."""
    try:
        (run if seed % 4 else run_forgetful)(seed)
    except InvariantViolation as violation:
        return str(violation)
    return None


def engine_schedules(count: int, seed: int) -> RunSeriesSummary:
    """Schedules of `count` seeds from `seed` on."""
    began_s = time.monotonic()
    with ProcessPoolExecutor() as pool:
        found = zip(range(seed, seed + count), pool.map(broken, range(seed, seed + count), chunksize=8), strict=True)
        failures = tuple(CheckFailure(what, replay(NAME, 1, one)) for one, what in found if what is not None)
    return RunSeriesSummary(NAME, count, failures, round(time.monotonic() - began_s, 1), {"seed": seed})


if __name__ == "__main__":
    start(command(NAME, engine_schedules, count=2_000, what="Let an engine hold the log of simulated servers."))
