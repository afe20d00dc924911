"""`python -m tests.prove.single_writes`: check that a confirmed request appears in the API even if no write follows."""

import random
import statistics
import time
from typing import Final

from nodes.config.cluster import ClusterConfig
from nodes.rooms.clients.sender import Sender
from nodes.rooms.wire.messages import ProgramRequest
from ops.lab.check_results import CheckFailure, RunSeriesSummary
from ops.lab.scratch_directory import scratch_directory
from ops.log.update_stream import POLL_S
from projections.rooms.commands import ACCEPTED
from tests.api.client import Api, running_api
from tests.process.running_cluster import wait_for
from tests.prove.command import command, replay, start

VISIBLE_WITHIN_S: Final = 60.0
"""Long enough that a busy machine is not mistaken for a missed event."""

REQUESTS_PER_TERM: Final = 200
"""Fewer than the sample classrooms, so that no request is denied."""


def prove(count: int, seed: int) -> RunSeriesSummary:
    pauses, began_s = random.Random(seed), time.monotonic()
    delays_s, failures = [], []
    with (
        scratch_directory("writes") as scratch,
        running_api(scratch.path / "c", "--faculties", 1, "--profile", "slow") as api,
    ):
        config = api.cluster.config
        for number in range(count):
            time.sleep(pauses.uniform(0, POLL_S))  # so that writes meet every phase of the followers' polling
            transaction_id, term = f"write-{number}", f"term-{number // REQUESTS_PER_TERM}"
            _confirm(config, ProgramRequest("Algebra", 1, 0, term, transaction_id))
            delay_s = _time_until_visible(api, transaction_id)
            if delay_s is None:
                message = f"the API did not show {transaction_id} within {VISIBLE_WITHIN_S:g} s of its confirmation"
                failures.append(CheckFailure(message, replay("prove.single_writes", count, seed)))
            else:
                delays_s.append(delay_s)
    details = {"seed": seed, "visible": len(delays_s)}
    if delays_s:
        details["median delay (ms)"] = round(1_000 * statistics.median(delays_s))
        details["longest delay (ms)"] = round(1_000 * max(delays_s))
    return RunSeriesSummary("single_writes", count, tuple(failures), time.monotonic() - began_s, details)


def _confirm(config: ClusterConfig, request: ProgramRequest) -> None:
    """Send a request to the faculty directly, so that the web process learns of it only from the logs."""

    def is_accepted() -> bool:
        result = Sender(config).request_rooms(1, request)
        return result.status == ACCEPTED

    wait_for(is_accepted, f"the confirmation of {request.transaction_id}")


def _time_until_visible(api: Api, transaction_id: str) -> float | None:
    """Return the seconds until the API lists this request as the newest confirmed one, or None on timeout."""
    began_s = time.monotonic()
    while time.monotonic() - began_s < VISIBLE_WITHIN_S:
        newest = api.get("/requests", result="confirmed", limit=1)["requests"]
        if newest and newest[0]["id"] == transaction_id:
            return time.monotonic() - began_s
        time.sleep(0.02)
    return None


if __name__ == "__main__":
    what = "Confirm COUNT requests with pauses between them, and wait for each to appear in the API."
    start(command("prove.single_writes", prove, count=2_000, what=what))
