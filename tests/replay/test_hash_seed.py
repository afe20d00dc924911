"""Servers run with different hash seeds, so the order of a set must never reach the log or a snapshot."""

from __future__ import annotations

import os
import subprocess
import sys

from tests.waiting import WITHIN_S

PRINT_DIGESTS = """
from es.log.snapshot import state_digest
from tests.property.bookings.histories import MixedHistory
operations = MixedHistory(1)
for _ in range(50):
    operations.step()
    replay = operations.campus.replay
    print(replay.history.head.hash.hex(), state_digest(replay.state).hex(), state_digest(replay.history).hex())
"""


def test_log_and_snapshots_do_not_depend_on_the_python_hash_seed():
    first, second = (
        subprocess.check_output(
            [sys.executable, "-c", PRINT_DIGESTS], env=os.environ | {"PYTHONHASHSEED": seed}, timeout=WITHIN_S
        ).splitlines()
        for seed in ("1", "2")
    )
    assert len(first) == 50
    assert first == second
