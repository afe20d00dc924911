"""Aggregating request latencies by load, program and processing stage."""

from pathlib import Path

from ops.lab.report.aggregation import build_report_data
from ops.lab.report.statistics import nearest_rank_percentile
from ops.lab.report.tables import OUTCOMES
from projections.rooms.history.latency import LatencyReadModel, LatencySample, LatencySource
from tests.unit.ops.lab.report.sample_run import ASYNC, ROUNDS, a_report, all_replies, config, final_reply


def test_each_load_is_aggregated_only_from_its_own_rounds(tmp_path: Path) -> None:
    first, second = a_report(tmp_path)["loads"]
    assert (first["pattern"], first["classrooms"], first["labs"]) == ("async", 7, 2)
    assert (second["pattern"], second["classrooms"], second["labs"]) == ("lbb", 10, 4)
    for load in (first, second):
        assert (load["rounds"], load["requests"], load["satisfied"], load["unsatisfied"]) == (2, 20, 18, 2)
        assert (load["denied"], load["canceled"], load["refused"], load["unanswered"]) == (2, 0, 0, 0)
        assert load["per_second"] == 20.0


def test_each_status_is_counted_under_its_outcome(tmp_path: Path) -> None:
    latencies = LatencyReadModel()
    statuses = ("ACCEPTED", "DENIED", "CANCELED", "UNAVAILABLE", "UNAVAILABLE", "INVALID", "UNKNOWN")
    for number, status in enumerate(statuses):
        latencies.add_final_reply(final_reply(number, "stress-0", ASYNC, status))
    latencies.add_sample(
        LatencySource("server", "a", 1), LatencySample(1, "sol_res", "async", "", 1, 0, "nobody knows more", 9, 9)
    )
    [load] = build_report_data(config(tmp_path), latencies, None, [])["loads"]
    assert [load[outcome] for outcome in OUTCOMES] == [1, 1, 1, 3, 2]
    assert (load["satisfied"], load["unsatisfied"], load["requests"]) == (1, 7, 8)


def test_percentiles_use_only_the_loads_requests(tmp_path: Path) -> None:
    load = a_report(tmp_path)["loads"][0]
    terms = {load_round.term for load_round in ROUNDS if load_round.load.pattern == "async"}
    durations_us = sorted(reply.us for reply in all_replies() if reply.term in terms)
    assert load["program"]["p95_ms"] == nearest_rank_percentile(durations_us, 95) / 1_000
    assert load["server"]["max_ms"] == max(durations_us) / 2_000
    assert load["distribution"]["program"][94] == load["program"]["p95_ms"]
    assert len(load["distribution"]["program"]) == 100


def test_each_program_has_satisfied_and_unsatisfied_counts(tmp_path: Path) -> None:
    programs = a_report(tmp_path)["programs"]
    counts = {
        (program["faculty"], program["program"]): [
            (load["satisfied"], load["unsatisfied"]) for load in program["loads"]
        ]
        for program in programs
    }
    assert counts == {
        ("Facultad 1", "Álgebra"): [(10, 0)],
        ("Facultad 1", "Física"): [(8, 2)],
        ("Facultad 2", "Álgebra"): [(10, 0)],
        ("Facultad 2", "Física"): [(8, 2)],
    }


def test_only_measured_request_phases_are_reported(tmp_path: Path) -> None:
    legs = [(leg["pattern"], leg["measured_by"], leg["leg"], leg["measured"]) for leg in a_report(tmp_path)["legs"]]
    assert legs == [
        ("async", "server", "sol_res", 20),
        ("async", "program", "program", 20),
        ("lbb", "server", "sol_res", 20),
        ("lbb", "program", "program", 20),
    ]


def test_failover_and_stress_steps_count_their_own_requests(tmp_path: Path) -> None:
    report = a_report(tmp_path)
    assert (report["strike"]["first_reply_ms"], report["strike"]["requests"], report["strike"]["satisfied"]) == (
        450,
        4,
        4,
    )
    assert report["strike"]["timeline"][0] == (-9.9, 100.0, "async")
    first, second = report["steps"]
    assert (first["requests"], first["answered"], first["refused"], first["per_second"]) == (2, 1, 1, 4.0)
    assert (second["requests"], second["program"]) == (0, None)


def test_without_a_run_requests_are_grouped_by_pattern(tmp_path: Path) -> None:
    report = a_report(tmp_path, run=None)
    assert [(load["pattern"], load["classrooms"]) for load in report["loads"]] == [("async", None), ("lbb", None)]
    assert sum(load["requests"] for load in report["loads"]) == len(all_replies())
    assert (report["strike"], report["steps"], report["cases"]) == (None, [], [])
