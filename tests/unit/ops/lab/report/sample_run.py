"""A synthetic benchmark run with simple durations: two loads of two rounds, a failover and some acceptance cases."""

from pathlib import Path
from typing import Any
from uuid import UUID

from nodes.config.cluster import ClusterConfig, FacultyName, single_host_config
from ops.lab.report.aggregation import build_report_data
from ops.lab.report.run_record import (
    AcceptanceResult,
    ConcurrencyStep,
    LoadRound,
    LoadSpec,
    PrimaryKill,
    ResourceUsage,
    RunRecord,
)
from projections.rooms.history.latency import FailoverTiming, FinalReply, LatencyReadModel

PROGRAMS = ("Álgebra", "Física")
ASYNC, LBB = LoadSpec("async", 7, 2), LoadSpec("lbb", 10, 4)
LOADS = (ASYNC, LBB)
ROUNDS = tuple(
    LoadRound(load, f"{load.pattern}-{number}", 1_000_000 * number, 1_000_000 * number + 500_000)
    for number in (1, 2)
    for load in LOADS
)
STRIKE = PrimaryKill("a", 1, 5_000_000, 5_450_000, ["struck-0"])
STEPS = (ConcurrencyStep(10, "stress-10", 6_000_000, 6_500_000), ConcurrencyStep(50, "stress-50", 7_000_000, 7_500_000))
CASES = (
    AcceptanceResult("CP3", True, "observed_CP3", {"labs": 60, "mobile": 0}),
    AcceptanceResult("CP6", False, "observed_CP6", {"found": 1, "results": 2, "violations": 0, "equal": False}),
    AcceptanceResult("CP11", None, "unencrypted"),
)
USAGE = (
    ResourceUsage("server-a", [100, 200_100], [50.0, 70.0], [40_000_000, 41_000_000]),
    ResourceUsage("server-a workers", [100, 200_100], [10.0, 30.0], [20_000_000, 20_000_000]),
    ResourceUsage("faculty-1", [100, 200_100], [5.0, 5.0], [30_000_000, 30_000_000]),
    ResourceUsage("faculty-2", [], [], []),
)
HOST = {"cores": 2, "machine": "x86_64", "kernel": "6.1", "python": "3.11"}
RUN = RunRecord("2026-01-02T03:04:05+00:00", 12.5, 2, HOST, {"security": "none"}, ROUNDS, STRIKE, STEPS, CASES, USAGE)
RECOVERY = FailoverTiming(2, "b", 40, 1, 410, 25, 3.5)
ROOMS = [
    {
        "term": "async-2",
        "name": "async 7+2",
        "classrooms": {"free": 340, "held": 7, "confirmed": 33, "mobile": 4},
        "labs": {"free": 50, "held": 2, "confirmed": 8, "mobile": 0},
    },
]


def config(directory: Path) -> ClusterConfig:
    names = {number: FacultyName(f"Facultad {number}", dict(enumerate(PROGRAMS, 1))) for number in (1, 2)}
    return single_host_config(directory, cluster_id="c", faculties=2, names=names)


def final_reply(number: int, term: str, load: LoadSpec, status: str = "ACCEPTED") -> FinalReply:
    """Return the reply to request `number`, which took `number` ms at its program."""
    return FinalReply(
        1 if load is ASYNC else 2,
        PROGRAMS[number % 2],
        str(UUID(int=number)),
        term,
        load.classrooms,
        load.labs,
        load.pattern,
        status,
        None,
        2,
        1,
        4_990_000 + number,
        1_000 * number,
    )


def all_replies() -> list[FinalReply]:
    """Return the replies to ten requests per round. The last request of every round is denied."""
    requests = [
        final_reply(10 * index + number, load_round.term, load_round.load, "DENIED" if number == 9 else "ACCEPTED")
        for index, load_round in enumerate(ROUNDS)
        for number in range(10)
    ]
    requests += [final_reply(100 + number, "struck-0", LOADS[number % 2]) for number in range(4)]
    requests.append(final_reply(200, "stress-10-0", ASYNC))
    requests.append(final_reply(201, "stress-10-0", ASYNC, "UNKNOWN"))
    return requests


def model() -> LatencyReadModel:
    """Return a latency model in which half of each request's time was spent at the server."""
    latencies = LatencyReadModel()
    for reply in all_replies():
        latencies.add_final_reply(reply)
    for request in latencies.requests.values():
        if request.status != "UNKNOWN":
            request.server_sol_res_us = (request.program_us or 0) // 2
    latencies.recoveries.append(RECOVERY)
    return latencies


def a_report(directory: Path, run: RunRecord | None = RUN) -> dict[str, Any]:
    """Return the report's figures for a run, or for the same requests without a run."""
    return build_report_data(config(directory), model(), run, ROOMS)
