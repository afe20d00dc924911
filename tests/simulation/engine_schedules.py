"""Run many schedules with an external log: `python -m tests.simulation.engine_schedules --count 2000`.

In every fourth schedule, the engine is restored from older copies.
"""

import time
from concurrent.futures import ProcessPoolExecutor
from typing import Final

from es.testing.checker import InvariantViolation
from ops.lab.check_results import CheckFailure, RunSeriesSummary
from tests.prove.command import command, replay, start
from tests.simulation.engine_cluster import run, run_forgetful

NAME: Final = "simulation.engine_schedules"


def violation_of(seed: int) -> str | None:
    """Return the invariant violation of a seed's schedule, if any."""
    try:
        (run if seed % 4 else run_forgetful)(seed)
    except InvariantViolation as violation:
        return str(violation)
    return None


def engine_schedules(count: int, seed: int) -> RunSeriesSummary:
    """Run the schedules of `count` seeds, starting at `seed`."""
    began_s = time.monotonic()
    with ProcessPoolExecutor() as pool:
        results = zip(
            range(seed, seed + count), pool.map(violation_of, range(seed, seed + count), chunksize=8), strict=True
        )
        failures = tuple(
            CheckFailure(violation, replay(NAME, 1, failed_seed))
            for failed_seed, violation in results
            if violation is not None
        )
    return RunSeriesSummary(NAME, count, failures, round(time.monotonic() - began_s, 1), {"seed": seed})


if __name__ == "__main__":
    start(command(NAME, engine_schedules, count=2_000, what="Let an engine hold the log of simulated servers."))
