"""The real replicas take only steps that the model allows, and mutants of the modelled rules do not."""

import re
import subprocess
import sys

import pytest

from es.testing import random_schedule, scripted_scenario
from es.testing.directed_schedules import DIRECTED
from es.testing.mutants import apply_mutant
from ops.lab.sim.mutants import MUTANTS
from ops.lab.sim.suite import LEDGER, SeededSchedule, run_schedule
from tests.model.protocol import Protocol
from tests.model.trace_validation import TraceRejected, TraceValidator
from tests.scenarios.scripts import SCRIPTS, VOCABULARIES
from tests.simulation.known_schedules import FOUND_AT, run_seed_or_script

UNMODELLED_FAULT = re.compile(r"^> (lie|restore|replace|wipe w)\b", re.MULTILINE)
ALL_SCRIPTS = {path.stem: path.read_text(encoding="utf-8") for path in SCRIPTS} | DIRECTED

UNMODELLED_MUTANTS = {
    # They change only when a takeover starts, which the model leaves open.
    "clock read once a turn",
    "gone despite a beacon",
    "gone despite a handshake",
    "gone despite a heartbeat",
    "grant after the primary spoke",
    "no grace after the own start",
    "no start barrier of the witness",
    "silence by the primary's clock",
    "takeover invited without a write",
    "witness grants without silence",
    # They need a disk that fakes its flushes.
    "early takeover without a beacon",
    "early takeover without the commits",
    "forgetful disk mended",
    # They change the number of copies in a receipt.
    "copies assumed",
    "late acknowledgement of a replaced disk",
    "replaced disk counted",
    # They stop a server needlessly while it searches for the last common batch.
    "cut batch read from the log",
    "late repair answer",
    # It changes the application's state, but not the log.
    "partial batch applied",
}
MODELLED_RULE_MUTANTS = {name for name, mutant in MUTANTS.items() if re.fullmatch("R[1-8]b?|R20", mutant.rule)}


@pytest.fixture(autouse=True)
def clusters(monkeypatch):
    """Validate every simulated cluster that the test creates, and return the list of them."""
    created = []
    for module, name in ((random_schedule, "CoverageCluster"), (scripted_scenario, "ScriptedCluster")):

        class ValidatedCluster(TraceValidator, getattr(module, name)):
            def __init__(self, *arguments):
                created.append(self)
                super().__init__(*arguments)

        monkeypatch.setattr(module, name, ValidatedCluster)
    return created


@pytest.mark.parametrize("name", [name for name, script in ALL_SCRIPTS.items() if not UNMODELLED_FAULT.search(script)])
def test_the_model_allows_the_scenario(name, clusters):
    scripted_scenario.play(ALL_SCRIPTS[name], VOCABULARIES)
    assert clusters[0].actions["commit"]


@pytest.mark.slow
@pytest.mark.parametrize("first_seed", [0, *(pytest.param(n, marks=pytest.mark.prove) for n in range(25, 200, 25))])
def test_the_model_allows_random_schedules_which_use_every_action(first_seed, clusters):
    for seed in range(first_seed, first_seed + 25):
        run_schedule(SeededSchedule(LEDGER, seed))
    actions = {name for name in vars(Protocol) if not name.startswith("_")}
    assert {action for cluster in clusters for action in cluster.actions} == actions


@pytest.mark.slow
def test_the_long_simulation_validates_traces_in_its_worker_processes():
    options = ["--load", LEDGER, "--seed", "0", "--jobs", "2", "--mutant", "reply before replication"]
    command = [sys.executable, "-m", "tests.model.validated_sim", *options]
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    assert result.returncode == 1
    assert "TraceRejected" in result.stdout


@pytest.mark.slow
@pytest.mark.parametrize("name", sorted(MODELLED_RULE_MUTANTS - UNMODELLED_MUTANTS))
def test_the_model_rejects_the_mutant(name):
    with apply_mutant(MUTANTS[name]), pytest.raises(TraceRejected):
        run_seed_or_script(name if name in DIRECTED else FOUND_AT[name])
