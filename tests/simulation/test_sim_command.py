"""The output and exit status of `aulario sim`."""

import json
import re
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest

from ops.lab.sim import code_version, mutant_search
from ops.lab.sim.mutants import MUTANTS
from ops.lab.sim.suite import LOADS, SEEDS_PER_TASK, SeededSchedule
from tests.simulation.known_schedules import FOUND_AT
from tests.simulation.sim_command import outcome, sim

pytestmark = pytest.mark.slow

REPOSITORY = Path(__file__).parents[2]


def test_passing_run_reports_its_commands_faults_and_coverage() -> None:
    result = sim("--seeds", "3", "-o", "json")
    report = outcome(result)
    details = report["details"]
    assert result.exit_code == 0
    assert (report["name"], report["runs"], report["failures"]) == ("sim", 3 * len(LOADS), [])
    assert details["jobs"] == 1
    assert details["commit"]
    assert details["commands"] >= 600
    assert details["faults"] == sum(details["counts"]["faults"].values())
    assert details["counts"]["transitions"]["claiming -> opening: elected primary"] > 0
    assert details["counts"]["pairs"]


def test_replay_command_of_a_failure_keeps_the_one_round_trip_option() -> None:
    result = sim("--one-round-trip", "--seed", "0", "--mutant", "no duplicate table", "-o", "json")
    (failure,) = outcome(result)["failures"]
    assert failure["replay"].startswith("aulario sim --load rooms --seed 0 --one-round-trip ")
    assert sim("--one-round-trip", "--load", "ledger").exit_code == 2


def test_coverage_is_printed_only_on_request() -> None:
    result = sim("--seed", "1", "--load", "rooms")
    assert result.exit_code == 0
    assert re.fullmatch(r"1 schedules in .*\n\d+ commands before healing, \d+ faults\nno violation\n", result.stdout)


def test_coverage_is_refused_where_it_is_not_collected() -> None:
    result = sim("--seed", "1", "--trace", "--coverage")
    assert result.exit_code == 2
    assert "--coverage cannot be combined" in result.stderr


def test_text_output_lists_uncovered_pairs_and_ends_with_no_violation() -> None:
    result = sim("--seeds", "2", "--coverage")
    assert result.exit_code == 0
    assert result.stdout.startswith(f"{2 * len(LOADS)} schedules in ")
    assert "\ntransitions " in result.stdout
    assert "pairs never covered:\n" in result.stdout
    assert result.stdout.endswith("\nno violation\n")
    assert result.stderr == ""


def test_failing_directed_schedule_is_printed_with_its_script() -> None:
    result = sim("--seeds", "0", "--mutant", "late promise")
    assert result.exit_code == 1
    assert "VIOLATION directed schedule 'late promise': R5: " in result.stdout
    assert "> release Registered\n" in result.stdout
    assert 'replay: aulario sim --seeds 0 --mutant "late promise"' in result.stdout


def test_mutants_are_listed_with_the_schedules_that_detect_them() -> None:
    schedule = FOUND_AT["resumed epoch"]
    assert isinstance(schedule, SeededSchedule)
    seeds = ("--first", str(schedule.seed), "--seeds", "1")
    report = outcome(sim("--mutants", "--mutant", "resumed epoch", *seeds, "-o", "json"))
    (row,) = report["details"]["mutants"]
    assert (report["name"], report["runs"], report["failures"]) == ("mutants", 1, [])
    assert (row["mutant"], row["rule"], row["load"]) == ("resumed epoch", "R6", schedule.load)
    assert "no epoch fence" in row["directed"]


def test_sim_exits_with_1_if_a_mutant_is_not_detected() -> None:
    arguments = ("--mutants", "--mutant", "mobile lab counted twice", "--seeds", "0")
    result = sim(*arguments)
    assert result.exit_code == 1
    assert "SURVIVES mobile lab counted twice" in result.stdout
    (failure,) = outcome(sim(*arguments, "-o", "json"))["failures"]
    assert failure["replay"] == 'aulario sim --mutants --mutant "mobile lab counted twice" --seeds 0'


def test_all_mutants_are_searched_unless_one_is_named(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(mutant_search, "run_directed_schedules", lambda name: [])
    report = outcome(sim("--mutants", "--seeds", "0", "-o", "json"))
    assert [row["mutant"] for row in report["details"]["mutants"]] == list(MUTANTS)


def test_a_trace_in_json_goes_to_stderr() -> None:
    result = sim("--load", "rooms", "--seed", "1", "--trace", "-o", "json")
    assert outcome(result)["failures"] == []
    assert "following -> claiming" in result.stderr


@pytest.mark.parametrize("option", [("--without", "1"), ("--calm", "loss"), ("--draw", "2")])
def test_options_that_alter_a_schedule_require_load_and_seed(option: tuple[str, str]) -> None:
    result = sim(*option)
    assert result.exit_code == 2
    assert "specify --load and --seed" in result.stderr


@pytest.mark.parametrize("option", [("--seeds", "5"), ("--first", "3")])
def test_seed_cannot_be_combined_with_a_seed_range(option: tuple[str, str]) -> None:
    result = sim("--seed", "3", *option)
    assert result.exit_code == 2
    assert "cannot be combined with --seeds or --first" in result.stderr


def test_running_the_module_equals_running_the_command() -> None:
    arguments = ("--load", "ledger", "--seed", "3", "--jobs", "1", "--trace")
    process = subprocess.run(
        [sys.executable, "-m", "ops.lab.sim", *arguments], cwd=REPOSITORY, capture_output=True, text=True, check=True
    )
    assert process.stdout == sim(*arguments).stdout


MULTI_TASK_OPTIONS = ("--load", "ledger", "--seeds", str(SEEDS_PER_TASK + 5), "-o", "json")


@pytest.fixture(scope="module")
def single_process_report() -> dict[str, Any]:
    return outcome(sim(*MULTI_TASK_OPTIONS))


@pytest.mark.prove
@pytest.mark.parametrize("method", ["fork", "forkserver", "spawn"])
def test_parallel_results_match_with_every_multiprocessing_start_method(
    method: str, single_process_report: dict[str, Any]
) -> None:
    script = f"import multiprocessing; multiprocessing.set_start_method({method!r}); from ops.cli import cli; cli()"
    process = subprocess.run(
        [sys.executable, "-c", script, "sim", "--jobs", "2", *MULTI_TASK_OPTIONS],
        cwd=REPOSITORY,
        capture_output=True,
        text=True,
        check=False,
    )
    assert (process.returncode, process.stderr) == (0, "")
    parallel_report = json.loads(process.stdout)
    assert (parallel_report["runs"], parallel_report["failures"]) == (SEEDS_PER_TASK + 5, [])
    assert parallel_report["details"]["counts"] == single_process_report["details"]["counts"]


def test_revision_is_the_git_commit_or_the_package_version(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def git(*arguments: str) -> None:
        subprocess.run(["git", "-c", "user.name=n", "-c", "user.email=e", *arguments], cwd=tmp_path, check=True)

    monkeypatch.setattr(code_version, "CHECKOUT", tmp_path)
    monkeypatch.setattr(code_version, "version", lambda name: f"{name} 9.9")
    assert code_version.code_revision() == "aulario 9.9"
    git("init", "-q")
    git("commit", "-q", "--allow-empty", "-m", "first")
    clean_revision = code_version.code_revision()
    assert len(clean_revision) == 12 and int(clean_revision, 16) >= 0
    (tmp_path / "new").write_text("text")
    assert code_version.code_revision() == f"{clean_revision}+changes"
