"""Each script must reproduce the trace stored in its file.

`pytest tests/scenarios --rewrite` regenerates the traces for review as a diff. PROMISES must hold either way.
"""

import re
from pathlib import Path

import pytest

from es.testing.checker import InvariantChecker, InvariantViolation
from es.testing.scripted_scenario import play
from tests.scenarios.promises import PROMISES
from tests.scenarios.scripts import HERE, SCRIPTS, VOCABULARIES

PAGE = (HERE.parents[1] / "docs/internals/replication.md").read_text(encoding="utf-8")
FAULTS = 24
"""The number of rows in the fault table, so that removing a row cannot silently remove its scenarios."""


def fault_table() -> dict[str, list[str]]:
    """Return each fault's scenarios, as linked in docs/internals/replication.md."""
    table = PAGE.split("| fault | behavior | scenarios |\n|---|---|---|\n")[1].split("\n\n")[0]
    rows = [line.strip("|").split("|") for line in table.splitlines()]
    return {fault.strip(): re.findall(r"/scenarios/(\w+)\.txt\)", scenarios) for fault, _, scenarios in rows}


@pytest.mark.parametrize("path", SCRIPTS, ids=lambda path: path.stem)
def test_script_reproduces_its_stored_trace(path: Path, request: pytest.FixtureRequest) -> None:
    expected = path.read_text(encoding="utf-8")
    trace = play(expected, VOCABULARIES)
    if request.config.getoption("--rewrite"):
        path.write_text(trace, encoding="utf-8")
    else:
        assert trace == expected


@pytest.mark.parametrize("name", PROMISES)
def test_the_trace_shows_the_documented_handling_of_the_fault(name: str) -> None:
    trace = play((HERE / f"{name}.txt").read_text(encoding="utf-8"), VOCABULARIES)
    position = 0
    for promise in PROMISES[name]:
        match = re.compile(promise, re.MULTILINE).search(trace, position)
        assert match is not None, f"{promise!r} is not in what follows:\n{trace[position:]}"
        position = max(match.end() - 1, position)  # the newline before the next promise belongs to both


def test_every_fault_has_a_scenario_and_every_scenario_a_fault() -> None:
    table = fault_table()
    assert len(table) == FAULTS
    assert [fault for fault, scenarios in table.items() if not scenarios] == []
    linked_names = {name for scenarios in table.values() for name in scenarios}
    assert linked_names == {path.stem for path in SCRIPTS} == set(PROMISES)


def test_unknown_command_or_application_is_reported() -> None:
    for line in ("explode a", "freeze a 5 ears", "credit x at a", "run 5\n> application rooms"):
        with pytest.raises(ValueError, match=f"unknown command: '{line.rpartition('> ')[2]}'"):
            play(f"> {line}\n", VOCABULARIES)
    with pytest.raises(ValueError, match="unknown application 'chess'"):
        play("> application chess\n", VOCABULARIES)


def test_cluster_is_healed_and_checked_after_a_script_without_tracing_it(monkeypatch: pytest.MonkeyPatch) -> None:
    checked_nodes: list[set[str]] = []
    monkeypatch.setattr(InvariantChecker, "on_end", lambda _, logs, replicas: checked_nodes.append(set(replicas)))
    trace = play("> run 1000\n> hold Beacon a -> b\n> cut b w\n> crash w\n> crash a\n")
    assert trace.endswith("> crash a\na crashed\n")
    assert checked_nodes == [{"a", "b"}]


def test_await_succeeds_or_raises_a_liveness_violation() -> None:
    assert play("> run 1000\n> crash a\n> await b 1000\n").endswith("the epoch's first batch has committed\n")
    with pytest.raises(InvariantViolation, match="liveness: b serves did not happen within 500 ms"):
        play("> run 1000\n> await b 500\n")
