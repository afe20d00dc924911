"""A hung test fails and leaves no process behind."""

import subprocess
import sys

import pytest

from tests.process.running_cluster import environ, wait_for_exit
from tests.waiting import WITHIN_S

HUNG_TEST = """
import subprocess, time
import pytest

@pytest.fixture(scope="module")
def server():
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as process:
        time.sleep(0.02)  # start times have a resolution of 10 ms
        yield process

def test_before(server):
    pass

@pytest.mark.timeout(2)
def test_hung():
    with subprocess.Popen(["sh", "-c", "setsid sleep 100 & echo $$ $! > pids; wait"]):
        time.sleep(100)

def test_after(server):
    assert server.poll() is None
"""


@pytest.mark.slow
def test_hung_test_fails_and_only_its_own_processes_are_killed(tmp_path):
    (tmp_path / "test_hung.py").write_text(HUNG_TEST)
    command = [sys.executable, "-m", "pytest", "-q", "-p", "pytest_timeout", "-p", "tests.timeouts"]
    variables = environ({"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTEST_ADDOPTS": ""})
    process = subprocess.run(command, cwd=tmp_path, env=variables, capture_output=True, text=True, timeout=WITHIN_S)

    assert "FAILED test_hung.py::test_hung - Failed: Timeout" in process.stdout
    assert "1 failed, 2 passed" in process.stdout
    child, grandchild = map(int, (tmp_path / "pids").read_text().split())
    wait_for_exit(child, grandchild)
