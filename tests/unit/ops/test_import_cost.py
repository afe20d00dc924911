"""Short commands must avoid unnecessary imports, because importing takes most of their running time."""

from __future__ import annotations

import subprocess
import sys

import pytest

from tests.unit.ops.command import REPOSITORY
from tests.waiting import WITHIN_S

NOT_NEEDED = {
    "ops.cluster.status": {"http.client", "rich", "zmq"},
    "ops.rooms.request": {"cryptography", "http.client", "nodes.imports", "ops.cluster.launcher", "rich"},
    "ops.rooms.room_list": {"cryptography", "nodes.imports", "projections.rooms.machine", "rich", "zmq"},
}


@pytest.mark.parametrize("command", NOT_NEEDED)
def test_short_command_does_not_import_heavy_modules(command: str) -> None:
    code = f"import sys, {command}; print(*sys.modules, sep='\\n')"
    arguments = [sys.executable, "-c", code]
    process = subprocess.run(arguments, cwd=REPOSITORY, capture_output=True, text=True, timeout=WITHIN_S, check=True)
    assert not NOT_NEEDED[command] & {*process.stdout.split()}
