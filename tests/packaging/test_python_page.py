"""The manual's Python examples work with an installed wheel, outside the checkout."""

import dataclasses
import re
import subprocess
import sys

import pytest

import aulario
from tests.packaging.environments import REPOSITORY
from tests.process import running_cluster

PAGE = (REPOSITORY / "docs/reference/python.md").read_text()
FIRST, *WRITING, AUDIT = re.findall(r"```python\n(.*?)```", PAGE, re.S)
[README] = re.findall(r"```python\n(.*?)```", (REPOSITORY / "README.md").read_text(), re.S)
SCRIPTS = [REPOSITORY / "docs" / path for path in re.findall(r"\]\(\.\./(examples/\w+\.py)\)", PAGE)]

WATCHED = """
import asyncio, os, signal, sys, time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
import ops

def example():
    exec({example!r}, dict())

async def in_event_loop():
    example()

def state():
    modules = [name for name in sys.modules if name.split(".")[0] in ("es", "nodes", "ops", "projections")]
    return list(map(signal.getsignal, signal.Signals)), dict(os.environ), time.tzname, list(sys.path), modules

os.register_at_fork(before=lambda: print("forked"))
before = state()
{call}
assert state() == before
assert not any(path.read_text() for path in Path("/proc/self/task").glob("*/children")), "a worker is left"
"""
CALLS = {
    "script": "example()",
    "thread": "ThreadPoolExecutor().submit(example).result()",
    "loop": "asyncio.run(in_event_loop())",
}


@pytest.fixture(scope="module")
def directory(tmp_path_factory):
    path = tmp_path_factory.mktemp("python")
    (path / "ops.py").touch()  # the user's own module of that name
    with running_cluster.cluster(path / "cluster", "--faculties", 1, "--profile", "slow"):
        yield path


@pytest.fixture
def run(from_wheel, directory):
    def run_script(code):
        (directory / "script.py").write_text(code)
        command = [from_wheel.directory / "bin/python", "-W", "error", "script.py"]
        process = subprocess.run(command, cwd=directory, env=from_wheel.environ, capture_output=True, text=True)
        assert (process.returncode, process.stderr) == (0, "")
        return process.stdout

    return run_script


@pytest.mark.parametrize("place", CALLS)
def test_first_example_runs_anywhere_and_leaves_its_process_alone(run, place):
    output = run(WATCHED.format(example=FIRST.replace("algebra-1", place), call=CALLS[place]))
    assert re.fullmatch(r"ACCEPTED \('B01-C0\d',\) [1-9]\d*\n", output)


def test_all_examples_run_in_order(run, directory):
    assert run("".join([FIRST, *WRITING, README])).count("B01-C0") == 3
    backup = running_cluster.aulario("backup", directory / "backup", "--dir", directory / "cluster")
    assert backup.returncode == 0, backup.stderr
    assert "operator:local cancelled\nbefore: ['Algebra']" in run("import aulario\n" + AUDIT)


def test_strict_mypy_accepts_the_examples_but_no_wrong_type(from_wheel, tmp_path):
    (tmp_path / "script.py").write_text("".join([FIRST, *WRITING, AUDIT, README, 'client.book("A", faculty="1")']))
    command = [sys.executable, "-m", "mypy", "--strict", "--python-executable", from_wheel.directory / "bin/python"]
    process = subprocess.run(
        [*command, "script.py", *SCRIPTS], cwd=tmp_path, env=from_wheel.environ, capture_output=True, text=True
    )
    assert 'Argument "faculty"' in process.stdout and "Found 1 error" in process.stdout, process.stdout


def test_scripts_are_short():
    assert [len(path.read_text().splitlines()) < 30 for path in SCRIPTS] == [True] * 3


@pytest.mark.parametrize("name", aulario.__all__)
def test_every_name_and_field_is_documented(name):
    assert name in PAGE
    if dataclasses.is_dataclass(value := getattr(aulario, name)):
        [row] = re.findall(rf"^\| `{name}` \|(.*)", PAGE, re.M)
        assert re.findall(r"`(\w+)`", row) == [field.name for field in dataclasses.fields(value)]
