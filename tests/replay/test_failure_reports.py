"""A failing replay test says briefly what differs, after which operations, and how to repeat it."""

import re
import shlex
import shutil
import subprocess
import sys

import pytest

from es.log.snapshot import encode_state
from es.machine import Refused
from projections.rooms.commands import OpenTerm
from projections.rooms.directory.state import Directory
from projections.rooms.domain.requirements import Requirements
from tests.property.bookings.campus import CATALOG, OPERATOR
from tests.replay.bulk_history import BulkHistory
from tests.replay.copies import Copy, assert_agree
from tests.replay.differences import assert_equal
from tests.replay.snapshot_fields import HISTORY, assert_same_snapshots
from tests.unit.ops.command import REPOSITORY
from tests.waiting import WITHIN_S

FAILING_TESTS = """
import os, pytest
from tests.replay.copies import Copy, assert_agree
from tests.replay.expected_records import ExpectedRecords
from tests.replay.generated_history import GeneratedHistory

def test_copies():
    assert "PYTHONHASHSEED" not in os.environ
    operations = GeneratedHistory(7)
    with operations.reporting_failures():
        for _ in range(30):
            operations.step()
        operations.log.append("the final operation")
        replay = Copy(operations.campus.replay.state, operations.campus.history)
        damaged = replay.restored()
        damaged.machine.inventory.faculties[1] = "Other"
        assert_agree({"a replay": replay, "a snapshot": damaged}, [])

def test_helper():
    campus = GeneratedHistory(7).campus
    campus.history.dismissed[3] = 4
    ExpectedRecords().assert_matches(Copy(campus.replay.state, campus.history), campus.batches_after(0))

@pytest.mark.seeds(1)
def test_seeded(seed):
    assert seed != 6

def test_huge(depth=50):
    text = ("x" * 1000 + "\\n") * 100
    if depth:
        test_huge(depth - 1)
    print(text)
    error = ValueError(text)
    error.add_note(text)
    raise error
"""


@pytest.mark.parametrize(
    ("left", "right", "lines"),
    [
        ({"a": [Requirements(10)]}, {"a": [Requirements(11)]}, ["['a'][0].seats", "10", "11"]),
        (Refused((1, 2)), Refused((1, 2, 3)), [".answer[2]", "(missing)", "3"]),
        ([{1, 2}], [{2, 3}], ["[0] (without common members)", "[1]", "[3]"]),
        ((1,), [1], ["the whole value", "(1,)", "[1]"]),
    ],
)
def test_difference_is_narrowed_to_its_first_field(left, right, lines):
    with pytest.raises(AssertionError, match="one and three differ in the state") as raised:
        assert_equal("the state", {"one": left, "two": left, "three": right})
    assert [line.partition(": ")[2] for line in str(raised.value).splitlines()[1:]] == lines


@pytest.fixture(scope="module")
def replay():
    history = BulkHistory()
    list(history.steps())
    history.campus.send(OpenTerm("next", "next", CATALOG.rooms, OPERATOR))
    return Copy(history.campus.replay.state, history.campus.history)


def test_copies_that_differ_only_in_their_snapshots_are_reported_by_field(replay):
    damaged = replay.restored()
    damaged.machine.inventory.terms["next"].is_listed = 1  # equal to True, but stored differently
    position = len(damaged.machine.inventory.terms) - 1
    with pytest.raises(AssertionError, match=re.escape(f"first difference: ['terms'][{position}]['is_listed']")):
        assert_agree({"a replay": replay, "a snapshot": damaged}, [])


@pytest.mark.parametrize("field", ["revoked_keys", "earlier_time_zones"])
def test_field_that_a_restore_loses_is_reported_by_name(replay, monkeypatch, field):
    from_plain = Directory.from_plain

    def without_field(plain):
        directory = from_plain(plain)
        getattr(directory, field).clear()
        return directory

    monkeypatch.setattr(Directory, "from_plain", without_field)
    with pytest.raises(AssertionError, match=re.escape(f"first difference: ['directory']['{field}'][0]")):
        replay.restored()


@pytest.mark.parametrize(("group", "field"), [("later_fields", "dismissed"), ("tables", "programs")])
def test_read_models_snapshots_are_reported_by_field(replay, group, field):
    damaged = replay.restored().history
    getattr(damaged, field).popitem()
    with pytest.raises(AssertionError, match=re.escape(f"first difference: ['{group}']['{field}']")):
        assert_same_snapshots(HISTORY, {"one": encode_state(replay.history), "two": encode_state(damaged)})


@pytest.mark.slow
def test_reports_are_short_and_their_command_repeats_the_failure(tmp_path):
    (tmp_path / "tests/replay").mkdir(parents=True)
    (tmp_path / "tests/replay/test_failing.py").write_text(FAILING_TESTS)
    (tmp_path / "pytest.ini").write_text("[pytest]\naddopts = --tb=short -rN\n")
    shutil.copy(REPOSITORY / "tests/conftest.py", tmp_path / "tests")

    def run(command):
        output = subprocess.run(
            command, shell=True, cwd=tmp_path, capture_output=True, text=True, timeout=WITHIN_S, check=False
        ).stdout
        return dict(re.findall(r"^_+ (\S+) _+\n(.*?)\n(?=___|===)", output, re.MULTILINE | re.DOTALL))

    reports = run(f"PYTHONHASHSEED=5 {shlex.quote(sys.executable)} -m pytest")
    assert len(reports["test_huge"].splitlines()) < 60
    assert len(reports["test_huge"]) < 15_000
    assert "assert {3: 4} == {}" in reports["test_helper"]
    report = reports["test_copies"]
    assert "a replay and a snapshot differ in the state's faculties\n  first difference: [1]" in report
    for text in ("a snapshot: 'Other'", "seed 7", "the final operation", "PYTHONHASHSEED=5"):
        assert text in report
    assert run(report.splitlines()[-1]) == {"test_copies": report}

    reports = run(f"{shlex.quote(sys.executable)} -m pytest --seeds 5-7")
    assert list(reports) == ["test_seeded[6]"]
    assert run(reports["test_seeded[6]"].splitlines()[-1]) == reports
