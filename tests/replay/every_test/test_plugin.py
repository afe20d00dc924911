"""`--replay-checks` fails tests whose own assertions do not notice a fault."""

import re
import subprocess
import sys

import pytest

from tests.waiting import WITHIN_S

pytestmark = pytest.mark.slow

# Each fault affects only one term, so that all tests can share a process.
TESTS = """
from contextlib import suppress

from projections.rooms.decisions import reserve
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.machine import RoomsMachine
from projections.rooms.policies import planned
from projections.rooms.state import snapshot
from tests.unit.rooms.driver import Driver

decide_reserve, load = reserve.decide_reserve, snapshot.load

def decide_and_change(state, settings, command, now_us):
    if "changed" in state.terms:
        state.terms["changed"].index.all_week.clear()
        raise ValueError
    return decide_reserve(state, settings, command, now_us)

def load_without_index(saved):
    state = load(saved)
    if "forgotten" in state.terms:
        state.terms["forgotten"].index.all_week.clear()
    return state

reserve.decide_reserve, snapshot.load = decide_and_change, load_without_index

def book(term):
    driver = Driver(RoomsMachine(default_catalog()))
    driver.allocate("first", 1, 0, term=term)
    driver.allocate("second", 1, 0, term=term)

def test_decision():
    with suppress(Exception):
        book("changed")

def test_cache():
    planned._positions_by_id(default_catalog())["Attic"] = 0
    planned._positions_by_id(default_catalog()).pop("Attic")

def test_snapshot():
    book("forgotten")

def test_correct():
    book("correct")
"""


def test_each_kind_of_fault_fails_its_own_test_and_names_the_field(tmp_path):
    (tmp_path / "test_faults.py").write_text(TESTS)
    plugins = "-p", "tests.replay.every_test.plugin", "-p", "no:randomly"
    command = [sys.executable, "-m", "pytest", *plugins, "--replay-checks", "--tb=short"]
    process = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=WITHIN_S, check=False)

    assert "4 passed, 3 errors" in process.stdout
    assert dict(re.findall(r"teardown of (\w+).*?E +first difference: (\S+)", process.stdout, re.DOTALL)) == {
        "test_decision": "['terms']['changed']['index']['all_week'][0]",
        "test_cache": "['Attic']",
        "test_snapshot": "['all_week'][0]",
    }
