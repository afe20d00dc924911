"""Compute the report's statistics as JSON-compatible data, from the request timings and the run's record."""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import asdict, replace
from typing import Any, Final, NamedTuple

from nodes.config.cluster import ClusterConfig
from ops.lab.report.run_record import AcceptanceResult, LoadSpec, RunRecord
from ops.lab.report.statistics import nearest_rank_percentile, summarize_durations
from ops.text.formatting import natural_sort_key
from projections.rooms.commands import ACCEPTED, CANCELED, DENIED, INVALID, UNAVAILABLE
from projections.rooms.history.latency import LatencyReadModel, RequestLatency

Plain = dict[str, Any]

LEGS: Final[Mapping[str, tuple[str, str]]] = {
    "server_sol_prop_us": ("server", "sol_prop"),
    "server_ack_res_us": ("server", "ack_res"),
    "server_sol_res_us": ("server", "sol_res"),
    "faculty_sol_prop_us": ("faculty", "sol_prop"),
    "faculty_ack_res_us": ("faculty", "ack_res"),
    "faculty_sol_res_us": ("faculty", "sol_res"),
    "faculty_us": ("faculty", "program"),
    "program_us": ("program", "program"),
}
"""Maps each timing column of a request to the kind of process that measured it and the protocol leg it covers."""

FORMAT: Final = 1


class RequestGroup(NamedTuple):
    """The requests summarized in one column of the latency table. `seconds` is the total duration of all its rounds."""

    load: LoadSpec | None
    pattern: str
    rounds: int
    seconds: float | None
    requests: Sequence[RequestLatency]


def build_report_data(
    config: ClusterConfig, model: LatencyReadModel, run: RunRecord | None, rooms: Sequence[Plain]
) -> Plain:
    """Return all data of a report.

    Durations are in milliseconds, and timeline positions are relative to when the primary was killed.
    """
    requests = list(model.requests.values())
    cells = _group_requests_by_workload(run, requests) if run is not None else _group_requests_by_pattern(requests)
    names = {faculty.id: faculty.name for faculty in config.faculties}
    return {
        "format": FORMAT,
        "cluster_id": config.cluster_id,
        "run": None
        if run is None
        else {
            "began": run.began,
            "seconds": run.seconds,
            "repeat": run.repeat,
            "host": dict(run.host),
            "settings": dict(run.settings),
        },
        "loads": [_workload_statistics(cell) for cell in cells],
        "legs": [leg for cell in cells for leg in _protocol_step_statistics(cell)],
        "programs": _outcomes_by_program(cells, names),
        "recoveries": [recovery._asdict() for recovery in model.recoveries],
        "strike": None if run is None else _primary_kill_data(run, requests),
        "steps": [] if run is None else list(_stress_step_data(run, requests)),
        "cases": [] if run is None else [_acceptance_case_data(case, run) for case in run.cases],
        "usage": []
        if run is None
        else [
            _resource_usage_data(item.process, asdict(item))
            for item in sorted(run.usage, key=lambda item: natural_sort_key(item.process))
        ],
        "rooms": list(rooms),
        "requests": {"kept": len(requests), "forgotten": model.forgotten},
    }


def _group_requests_by_workload(run: RunRecord, requests: Iterable[RequestLatency]) -> list[RequestGroup]:
    by_term: dict[str, list[RequestLatency]] = {}
    for request in requests:
        by_term.setdefault(request.term or "", []).append(request)
    loads = list(dict.fromkeys(item.load for item in run.rounds))
    cells = []
    for load in loads:
        matching_rounds = [item for item in run.rounds if item.load == load]
        seconds = sum(item.ended_us - item.began_us for item in matching_rounds) / 1e6
        load_requests = [request for item in matching_rounds for request in by_term.get(item.term, ())]
        cells.append(RequestGroup(load, load.pattern, len(matching_rounds), seconds, load_requests))
    return cells


def _group_requests_by_pattern(requests: Iterable[RequestLatency]) -> list[RequestGroup]:
    """Group requests by messaging pattern, for a cluster whose load did not come from `aulario report --run`."""
    by_pattern: dict[str, list[RequestLatency]] = {}
    for request in requests:
        if request.pattern is not None:
            by_pattern.setdefault(request.pattern, []).append(request)
    return [
        RequestGroup(None, pattern, 1, None, matching_requests)
        for pattern, matching_requests in sorted(by_pattern.items())
    ]


def _workload_fields(cell: RequestGroup) -> Plain:
    return {
        "pattern": cell.pattern,
        "classrooms": cell.load.classrooms if cell.load else None,
        "labs": cell.load.labs if cell.load else None,
    }


def _workload_statistics(cell: RequestGroup) -> Plain:
    requests = cell.requests
    statuses = Counter(request.status for request in requests)
    satisfied = statuses[ACCEPTED]
    refused_count = statuses[UNAVAILABLE] + statuses[INVALID]
    waits_us = [request.program_us if request.program_us is not None else request.faculty_us for request in requests]
    return {
        **_workload_fields(cell),
        "rounds": cell.rounds,
        "requests": len(requests),
        "satisfied": satisfied,
        "unsatisfied": len(requests) - satisfied,
        "denied": statuses[DENIED],
        "canceled": statuses[CANCELED],
        "refused": refused_count,
        "unanswered": len(requests) - satisfied - statuses[DENIED] - statuses[CANCELED] - refused_count,
        "per_second": round(len(requests) / cell.seconds, 1) if cell.seconds else None,
        "server": _duration_summary(request.server_sol_res_us for request in requests),
        "faculty": _duration_summary(request.faculty_sol_res_us for request in requests),
        "program": _duration_summary(waits_us),
        "seen_by": "program" if any(request.program_us is not None for request in requests) else "faculty",
        "distribution": {
            "server": _percentiles_ms(request.server_sol_res_us for request in requests),
            "program": _percentiles_ms(waits_us),
        },
    }


def _duration_summary(durations_us: Iterable[int | None]) -> Plain | None:
    summary = summarize_durations(durations_us)
    return None if summary is None else summary._asdict()


def _percentiles_ms(durations_us: Iterable[int | None]) -> list[float]:
    """Return the 1st to 100th percentiles of the durations, in milliseconds."""
    sorted_durations = sorted(duration_us for duration_us in durations_us if duration_us is not None)
    return (
        [nearest_rank_percentile(sorted_durations, percent) / 1_000 for percent in range(1, 101)]
        if sorted_durations
        else []
    )


def _protocol_step_statistics(cell: RequestGroup) -> Iterator[Plain]:
    for column, (measured_by, leg) in LEGS.items():
        summary = _duration_summary(getattr(request, column) for request in cell.requests)
        if summary is not None:
            yield {**_workload_fields(cell), "measured_by": measured_by, "leg": leg, **summary}


def _outcomes_by_program(cells: Sequence[RequestGroup], names: Mapping[int, str]) -> list[Plain]:
    """Count each program's satisfied and unsatisfied requests, separately for each workload of the report."""
    programs: dict[tuple[int, str], list[Plain]] = {}
    for cell in cells:
        counts: dict[tuple[int, str], Counter[bool]] = {}
        for request in cell.requests:
            program = request.program or "?"
            counts.setdefault((request.faculty_id, program), Counter())[request.is_satisfied] += 1
        for key, counted in counts.items():
            row = {**_workload_fields(cell), "satisfied": counted[True], "unsatisfied": counted[False]}
            programs.setdefault(key, []).append(row)
    return [
        {"faculty_id": faculty_id, "faculty": names.get(faculty_id, str(faculty_id)), "program": program, "loads": rows}
        for (faculty_id, program), rows in sorted(programs.items())
    ]


def _primary_kill_data(run: RunRecord, requests: Iterable[RequestLatency]) -> Plain | None:
    primary_kill = run.strike
    if primary_kill is None:
        return None
    terms = set(primary_kill.terms)
    affected = [request for request in requests if request.term in terms and request.began_us is not None]
    return {
        "server": primary_kill.server,
        "epoch": primary_kill.epoch,
        "first_reply_ms": primary_kill.first_reply_ms,
        "requests": len(affected),
        "satisfied": sum(request.is_satisfied for request in affected),
        "timeline": sorted(
            (
                round((request.began_us - primary_kill.killed_us) / 1_000, 2),
                round(request.program_us / 1_000, 2),
                request.pattern,
            )
            for request in affected
            if request.began_us is not None and request.program_us is not None
        ),
    }


def _acceptance_case_data(case: AcceptanceResult, run: RunRecord) -> Plain:
    """Return a case's result. CP8 counts as not measured if it was stored as met with an impossible recovery time."""
    if case.name == "CP8" and case.is_met and run.strike is not None and run.strike.first_reply_ms is None:
        case = replace(case, is_met=None, told={**case.told, "ms": None})
    return asdict(case)


def _stress_step_data(run: RunRecord, requests: Sequence[RequestLatency]) -> Iterator[Plain]:
    for step in run.steps:
        matching_requests = [
            request for request in requests if (request.term or "").rpartition("-")[0] == step.term_prefix
        ]
        statuses = Counter(request.status for request in matching_requests)
        answered = statuses[ACCEPTED] + statuses[DENIED] + statuses[CANCELED]
        seconds = (step.ended_us - step.began_us) / 1e6
        yield {
            "in_flight": step.in_flight,
            "requests": len(matching_requests),
            "answered": answered,
            "refused": len(matching_requests) - answered,
            "per_second": round(len(matching_requests) / seconds, 1),
            "program": _duration_summary(request.program_us for request in matching_requests),
        }


def _resource_usage_data(process: str, samples: Mapping[str, Any]) -> Plain:
    cpu, resident = samples["cpu_percent"], samples["resident_bytes"]
    first_us = samples["at_us"][0] if samples["at_us"] else 0
    return {
        "process": process,
        "samples": len(cpu),
        "cpu_mean_percent": round(sum(cpu) / len(cpu), 1) if cpu else None,
        "cpu_max_percent": max(cpu, default=None),
        "resident_max_mb": round(max(resident) / 1e6, 1) if resident else None,
        "began_us": first_us,
        "at_ms": [round((at_us - first_us) / 1_000) for at_us in samples["at_us"]],
        "cpu_percent": list(cpu),
        "resident_mb": [round(item / 1e6, 1) for item in resident],
    }
