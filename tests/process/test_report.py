"""`aulario report` on a real cluster, checked against an independent calculation from the raw timings."""

import csv
import json
from collections import Counter
from decimal import Decimal
from pathlib import Path
from typing import Any

import pytest

from ops.lab.report.workloads import stress_step_request_count
from tests.process.running_cluster import aulario

Rows = list[dict[str, str]]
PERCENTS = (50, 95, 99)
PROGRAMS = 25
LOADS = (("async", 7, 2), ("async", 10, 4), ("lbb", 7, 2), ("lbb", 10, 4))


@pytest.fixture(scope="module")
def run(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Run `aulario report --run --all` with each load once, and return its output directory."""
    directory = tmp_path_factory.mktemp("r") / "run"
    process = aulario("report", directory, "--run", "--all", "--repeat", 1, within_s=600)
    assert process.returncode == 0, process.stdout + process.stderr
    assert "Table 3" in process.stdout
    return directory


def rows(path: Path) -> Rows:
    with path.open(encoding="utf-8", newline="") as file:
        return list(csv.DictReader(file))


def read_figures(directory: Path) -> dict[str, Any]:
    figures: dict[str, Any] = json.loads((directory / "report.json").read_text())
    return figures


def of_table3(directory: Path) -> Rows:
    """Return the rows of requests.csv that belong to the loads in the report's Table 3."""
    terms = {f"{pattern}-{classrooms}-{labs}-1" for pattern, classrooms, labs in LOADS}
    return [row for row in rows(directory / "requests.csv") if row["term"] in terms]


def percentile_ms(durations_us: list[int], percent: int) -> Decimal:
    """Return the nearest-rank percentile: the smallest value that at least `percent` of the values do not exceed."""
    for us in sorted(durations_us):
        if sum(other <= us for other in durations_us) * 100 >= percent * len(durations_us):
            return Decimal(us) / 1_000
    raise AssertionError("nothing was measured")


@pytest.mark.prove
def test_latency_summary_of_every_request_phase_matches_the_raw_timings(run: Path) -> None:
    requests = rows(run / "requests.csv")
    legs = {
        (leg["pattern"], leg["classrooms"], leg["labs"], leg["measured_by"], leg["leg"]): leg
        for leg in rows(run / "legs.csv")
    }
    columns = {
        ("server", "sol_prop"): "server_sol_prop_us",
        ("server", "ack_res"): "server_ack_res_us",
        ("server", "sol_res"): "server_sol_res_us",
        ("faculty", "sol_prop"): "faculty_sol_prop_us",
        ("faculty", "ack_res"): "faculty_ack_res_us",
        ("faculty", "sol_res"): "faculty_sol_res_us",
        ("faculty", "program"): "faculty_us",
        ("program", "program"): "program_us",
    }
    assert len(legs) == len(LOADS) * len(columns)
    for pattern, classrooms, labs in LOADS:
        load_rows = [row for row in requests if row["term"] == f"{pattern}-{classrooms}-{labs}-1"]
        assert len(load_rows) == PROGRAMS
        for (measured_by, leg), column in columns.items():
            durations = [int(row[column]) for row in load_rows]
            summary = legs[pattern, str(classrooms), str(labs), measured_by, leg]
            assert int(summary["measured"]) == len(durations)
            assert Decimal(summary["min_ms"]) == Decimal(min(durations)) / 1_000
            assert Decimal(summary["max_ms"]) == Decimal(max(durations)) / 1_000
            for percent in PERCENTS:
                assert Decimal(summary[f"p{percent}_ms"]) == percentile_ms(durations, percent)


@pytest.mark.prove
def test_partial_request_latencies_do_not_exceed_the_enclosing_latencies(run: Path) -> None:
    for row in of_table3(run):
        durations_us = {name: int(value) for name, value in row.items() if name.endswith("_us") and value}
        assert (
            durations_us["server_sol_prop_us"] + durations_us["server_ack_res_us"] <= durations_us["server_sol_res_us"]
        )
        assert (
            durations_us["faculty_sol_prop_us"] + durations_us["faculty_ack_res_us"]
            <= durations_us["faculty_sol_res_us"]
        )
        assert durations_us["faculty_sol_res_us"] <= durations_us["faculty_us"] <= durations_us["program_us"]


@pytest.mark.prove
def test_summary_table_counts_each_programs_results(run: Path) -> None:
    figures = read_figures(run)
    statuses = Counter(row["term"] for row in of_table3(run) if row["told"] == "ACCEPTED")
    for load, (pattern, classrooms, labs) in zip(figures["loads"], LOADS, strict=True):
        assert (load["pattern"], load["classrooms"], load["labs"]) == (pattern, classrooms, labs)
        assert load["satisfied"] == statuses[f"{pattern}-{classrooms}-{labs}-1"] == PROGRAMS
        assert (load["unsatisfied"], load["requests"], load["seen_by"]) == (0, PROGRAMS, "program")
    program_loads = [load for program in figures["programs"] for load in program["loads"]]
    assert Counter((load["satisfied"], load["unsatisfied"]) for load in program_loads) == {(1, 0): 4 * PROGRAMS}
    assert {"server-a", "server-b", "witness", "faculty-1"} <= {usage["process"] for usage in figures["usage"]}


@pytest.mark.prove
def test_report_includes_failover_stress_steps_and_every_case(run: Path) -> None:
    figures = read_figures(run)
    assert [case["name"] for case in figures["cases"]] == [f"CP{number}" for number in range(1, 12)]
    assert all(case["is_met"] for case in figures["cases"]), figures["cases"]
    strike, first = figures["strike"], figures["recoveries"][0]
    assert strike["satisfied"] == strike["requests"] == len(strike["timeline"]) == 600
    assert first["primary"] != strike["server"]
    assert 0 < first["promote_ms"] < strike["first_reply_ms"]
    assert [step["in_flight"] for step in figures["steps"]] == [10, 50, 200, 500]
    for step in figures["steps"]:  # CP9 accepts losses, provided that the report accounts for every request sent
        assert step["answered"] > 0
        assert step["answered"] + step["refused"] == stress_step_request_count(step["in_flight"])


@pytest.mark.prove
def test_reporting_a_finished_run_again_gives_the_same_figures(run: Path) -> None:
    before, timings = read_figures(run), (run / "timings.json").read_text()
    process = aulario("report", run, "--language", "es", "-o", "json")
    assert process.returncode == 0, process.stderr
    assert json.loads(process.stdout) == before == read_figures(run)
    assert (run / "timings.json").read_text() == timings
    assert "Tabla 3" in (run / "report.html").read_text(encoding="utf-8")
    assert aulario("report", run, "--run").returncode == 1, "a run is never overwritten"


@pytest.mark.prove
def test_report_works_on_any_cluster_directory(run: Path) -> None:
    process = aulario("report", run / "cluster", "-o", "csv")
    assert process.returncode == 0, process.stderr
    assert process.stdout.splitlines()[0] == "Measure,async,lbb"
    figures = read_figures(run / "cluster" / "report")
    assert [(load["pattern"], load["seen_by"]) for load in figures["loads"]] == [
        ("async", "faculty"),
        ("lbb", "faculty"),
    ]
    assert Counter(row["status"] for row in of_table3(run / "cluster" / "report")) == {"ACCEPTED": 4 * PROGRAMS}


def test_missing_directory_and_options_without_run_are_usage_errors(tmp_path: Path) -> None:
    process = aulario("report", tmp_path / "nothing")
    assert process.returncode == 2
    assert process.stderr.count("\n") == 1
    for options in (("--all",), ("--mirrored",), ("--repeat", 3)):
        assert "requires --run" in aulario("report", tmp_path, *options).stderr
