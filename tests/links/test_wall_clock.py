"""A process's wall clock can be shifted without affecting its boot clock."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from ops.cluster.supervisor import default_launch_options
from ops.lab.check_results import UnsupportedHost
from tests.links.wall_clock import set_clock, with_wall_clocks

HOUR_S = 3_600
PROGRAM = """
import time
for _ in range(2):
    print(time.time(), time.clock_gettime(time.CLOCK_BOOTTIME), flush=True)
    input()
"""


@pytest.mark.parametrize("ahead_s", [HOUR_S, -HOUR_S])
def test_injected_clock_jump_affects_only_the_wall_clock(tmp_path: Path, ahead_s: int) -> None:
    try:
        surroundings = with_wall_clocks(tmp_path, default_launch_options)
    except UnsupportedHost as error:
        pytest.skip(str(error))
    environ = {**os.environ, **surroundings("one").environ}
    with subprocess.Popen(
        [sys.executable, "-c", PROGRAM], env=environ, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True
    ) as process:
        assert process.stdin is not None and process.stdout is not None
        before_s, before_boot_s = map(float, process.stdout.readline().split())
        set_clock(tmp_path, "one", ahead_s)
        process.stdin.write("\n")
        process.stdin.flush()
        after_s, after_boot_s = map(float, process.stdout.readline().split())
        process.stdin.write("\n")
    jumped_s = (after_s - before_s) - (after_boot_s - before_boot_s)
    assert jumped_s == pytest.approx(ahead_s, abs=1.0)
