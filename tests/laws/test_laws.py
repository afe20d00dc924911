"""Saved and random histories obey the laws. `tests/README.md` says how to read and save a failure."""

import json
import os
import subprocess
import sys
from collections import Counter
from functools import cache
from pathlib import Path

import pytest

from ops.lab.scratch_directory import find_free_base_port
from tests.laws.campus import opened_campus, run_command
from tests.laws.exam_generator import WEIGHTS, ExamGenerator
from tests.laws.exchange_generator import ExchangeGenerator
from tests.laws.generator import FIXED_SEEDS, KINDS, Generator
from tests.laws.histories import ON_EXCHANGED_DAY, History
from tests.laws.saved_histories import SAVED, replay_saved
from tests.laws.spellings import SpellingGenerator, SpellingHistory
from tests.laws.taken_date_generator import TakenDateGenerator
from tests.unit.ops.command import json_lines

UNFIXED = sorted(SAVED.glob("unfixed/*.jsonl"))
EXAM_SEEDS = (*range(20), 21)
SPELLING_SEEDS = range(15)
TAKEN_DATE_SEEDS = range(10, 30)
EXCHANGE_SEEDS = range(10)


def describe_failure(history):
    steps = "\n".join(map(json.dumps, history.steps))
    return (
        f"{history.failure}\n\n"
        f"To repeat it on a real cluster, run this script in an empty directory:\n\n{history.script}\n\n"
        f"To keep it as a test, save these lines in {SAVED}:\n\n{steps}"
    )


@cache
def play(seed, generator_class=Generator, history_class=History):
    """Return the counts of a random history, and the description of its failure if it has one."""
    with opened_campus() as campus:
        history = history_class(campus).play_random(seed, generator_class)
        # Shrinking can drift to another fault, so the report has the original too.
        problem = history.failure and f"{history.failure}\n\nAfter shrinking, {describe_failure(history.shrink())}"
        return history.tried, history.accepted, history.exceptions, problem


@pytest.mark.parametrize("path", sorted(SAVED.glob("*.jsonl")), ids=lambda path: path.stem)
def test_saved_history(path):
    history = replay_saved(path)
    assert not history.failure, describe_failure(history)
    steps = json_lines(path.read_text())
    assert history.steps == steps, "a step names a meeting that does not exist, or an exception has ended the history"


@pytest.mark.slow
@pytest.mark.parametrize("path", UNFIXED, ids=lambda path: path.stem)
def test_unfixed_history_fails_at_its_last_step(path):
    history = replay_saved(path)
    assert history.failure, f"the fault is fixed; move its history to {SAVED}"
    assert not history.failure.is_crash, history.failure
    assert history.steps == json_lines(path.read_text()), describe_failure(history)
    pytest.xfail(str(history.failure))


@pytest.mark.slow
@pytest.mark.seeds(*FIXED_SEEDS)
def test_random_history(seed):
    if problem := play(seed)[-1]:
        pytest.fail(problem, pytrace=False)


@pytest.mark.slow
@pytest.mark.seeds(*EXAM_SEEDS)
def test_random_history_of_exams(seed):
    if problem := play(seed, ExamGenerator)[-1]:
        pytest.fail(problem, pytrace=False)


@pytest.mark.slow
@pytest.mark.seeds(*TAKEN_DATE_SEEDS)
def test_random_history_after_talks(seed):
    if problem := play(seed, TakenDateGenerator)[-1]:
        pytest.fail(problem, pytrace=False)


@pytest.mark.slow
@pytest.mark.seeds(*EXCHANGE_SEEDS)
def test_random_history_with_exchanged_days(seed):
    if problem := play(seed, ExchangeGenerator)[-1]:
        pytest.fail(problem, pytrace=False)


@pytest.mark.slow
@pytest.mark.summary
def test_exchanges_are_often_accepted_and_met_by_later_steps():
    accepted = sum((play(seed, ExchangeGenerator)[1] for seed in EXCHANGE_SEEDS), Counter())
    assert accepted["exchange_days"] >= len(EXCHANGE_SEEDS)
    assert accepted[ON_EXCHANGED_DAY] >= 2 * len(EXCHANGE_SEEDS)


@pytest.mark.slow
@pytest.mark.seeds(*SPELLING_SEEDS)
def test_random_history_in_each_spelling(seed):
    if problem := play(seed, SpellingGenerator, SpellingHistory)[-1]:
        pytest.fail(problem, pytrace=False)


@pytest.mark.slow
@pytest.mark.summary
def test_every_kind_of_step_for_exams_succeeds():
    accepted = sum((play(seed, ExamGenerator)[1] for seed in EXAM_SEEDS), Counter())
    assert [kind for kind in WEIGHTS if accepted[kind] < 2] == []


@pytest.mark.slow
@pytest.mark.summary
@pytest.mark.timeout(600)
def test_every_kind_of_step_often_succeeds():
    """With `-s`, this also prints how often each exception was needed."""
    tried, accepted, exceptions = (sum((play(seed)[index] for seed in FIXED_SEEDS), Counter()) for index in range(3))
    sys.stdout.writelines(f"\n{count:6}  {reason}" for reason, count in exceptions.most_common())
    assert [kind for kind in KINDS if accepted[kind] < max(2, tried[kind] / 5)] == []


@pytest.mark.slow
def test_script_of_a_history_gives_the_same_timetable_on_a_real_cluster(tmp_path):
    listing = "room", "week", "--whole-term", "-o", "json"
    with opened_campus() as campus:
        history = History(campus).replay(json_lines((SAVED / "restored-meeting-keeps-its-room.jsonl").read_text()), ())
        expected = run_command(*listing).rows
    assert len({row["room"] for row in expected}) == 2
    (tmp_path / "repeat.sh").write_text(f"{history.script}\naulario {' '.join(listing)} > week.json\n")
    environ = {name: value for name, value in os.environ.items() if not name.startswith("AULARIO_")}
    environ |= {"PATH": f"{Path(sys.executable).parent}:{environ['PATH']}", "AULARIO_TIMING_PROFILE": "slow"}
    command = "sh", "repeat.sh", "--base-port", str(find_free_base_port())
    process = subprocess.run(command, cwd=tmp_path, env=environ, capture_output=True, text=True, check=False)

    def without_faculty_names(rows):
        return [row | {"faculty": ""} for row in rows]

    found = json_lines((tmp_path / "week.json").read_text())
    assert without_faculty_names(found) == without_faculty_names(expected), process.stderr
