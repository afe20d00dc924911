"""Servers run with different hash seeds, so the order of a set must never reach the log or a snapshot."""

from __future__ import annotations

import os
import subprocess
import sys

from tests.waiting import WITHIN_S

STEPS = 120
PRINT_DIGESTS = f"""
from es.log.snapshot import state_digest
from tests.replay.generated_history import GeneratedHistory
operations = GeneratedHistory(1)
for step in range({STEPS}):
    operations.step()
    replay = operations.campus.replay
    if step % 10 == 9:
        print(replay.history.head.hash.hex(), state_digest(replay.state).hex(), state_digest(replay.history).hex())
"""


def test_log_and_snapshots_do_not_depend_on_the_python_hash_seed():
    first, second = (
        subprocess.check_output(
            [sys.executable, "-c", PRINT_DIGESTS], env=os.environ | {"PYTHONHASHSEED": seed}, timeout=WITHIN_S
        ).splitlines()
        for seed in ("1", "2")
    )
    assert len(first) == STEPS // 10
    assert first == second
