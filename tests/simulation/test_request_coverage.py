"""The simulated clients send every type of request, and each of them succeeds."""

import pytest

from es.machine import Accepted
from nodes.rooms.wire.messages import PositionRequest
from nodes.rooms.wire.request_types import REQUEST_TYPES
from ops.lab.sim.operator_changes_load import AMENDMENTS
from ops.lab.sim.suite import DIRECTORY, TERMS, SeededSchedule, run_schedule
from projections.rooms.machine import RoomsMachine

SEEDS_MAX = 60


@pytest.mark.slow
def test_every_request_type_and_amendment_succeeds(monkeypatch):
    accepted = []
    decide = RoomsMachine.decide

    def decide_and_record(machine, command, now_us):
        decision = decide(machine, command, now_us)
        if isinstance(decision, Accepted):
            accepted.append(command)
        return decision

    monkeypatch.setattr(RoomsMachine, "decide", decide_and_record)
    for seed in range(SEEDS_MAX):
        for load in (TERMS, DIRECTORY):
            run_schedule(SeededSchedule(load, seed))
        if not find_missing(accepted):
            break
    assert find_missing(accepted) == [], "these never succeed; generate them in a workload of ops/lab/sim"


def find_missing(accepted):
    """Return the table's commands and the workload's amendments that are not among the accepted commands."""
    required = {row.command or request for request, row in REQUEST_TYPES.items()}
    required.remove(PositionRequest)  # the kernel answers it, without a decision
    missing = list(required - set(map(type, accepted)))
    amendments = [amendment for command in accepted for amendment in getattr(command, "amendments", ())]
    for fields in AMENDMENTS:
        if not any(amendment._replace(**fields) == amendment for amendment in amendments):
            missing.append(fields)
    return missing
