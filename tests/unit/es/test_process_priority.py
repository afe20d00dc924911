"""A throttled process pauses only while the log is being written."""

import os
import subprocess
import sys
import time

import pytest

from tests.unit.ops.command import REPOSITORY
from tests.waiting import WITHIN_S

COUNT_PAUSES = """
import resource, sys, time
from pathlib import Path
from es import process_priority

process_priority.ACTIVE_S = 3600
process_priority.throttle_while_written(Path(sys.argv[1]))
before, until_s = resource.getrusage(resource.RUSAGE_SELF).ru_nvcsw, time.process_time() + 0.1
while time.process_time() < until_s:
    sum(range(1000))
print(resource.getrusage(resource.RUSAGE_SELF).ru_nvcsw - before)
"""


def pauses(log_file):
    """Return how often a process gives up the processor voluntarily during 100 ms of work."""
    command = [sys.executable, "-c", COUNT_PAUSES, log_file]
    return int(subprocess.run(command, cwd=REPOSITORY, capture_output=True, timeout=WITHIN_S, check=True).stdout)


@pytest.mark.slow
def test_background_work_pauses_more_often_if_the_log_was_written_recently(tmp_path):
    log_file = tmp_path / "data.mdb"
    log_file.touch()
    assert pauses(log_file) >= 5
    os.utime(log_file, (0, time.time() - 7200))
    assert pauses(log_file) < 5
