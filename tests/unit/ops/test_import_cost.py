"""Short commands must avoid unnecessary imports, because importing takes most of their running time."""

from __future__ import annotations

import subprocess
import sys

import pytest

from tests.unit.ops.command import REPOSITORY
from tests.waiting import WITHIN_S

OPTIONAL_PACKAGES = {
    "asyncio", "babel", "chardet", "cryptography", "icalendar", "jinja2", "multiprocessing", "prometheus_client",
    "python_calamine", "rich", "starlette", "structlog", "uvicorn", "xlsxwriter",
}  # fmt: skip
NEVER_NEEDED = {*OPTIONAL_PACKAGES, "ops.compat.moved_modules", "projections.rooms.planning"}
SHORT_COMMAND = {*NEVER_NEEDED, "http.client", "nodes.imports", "ops.cluster.launcher"}
LOG_READER = {*SHORT_COMMAND, "msgspec", "projections.rooms.state", "zmq"}
NOT_NEEDED = {
    "allocations": {*LOG_READER, "projections.rooms.commands"},
    "request": {*SHORT_COMMAND, "es.replication.messages", "lmdb", "projections.rooms.state"},
    "room list": LOG_READER,
    "status": {*SHORT_COMMAND, "zmq"},
    "today": {*LOG_READER, "projections.rooms.commands"},
    "up": NEVER_NEEDED,  # it loads the modules of its processes while they start
}

PRINT_MODULES = """
import sys
from ops.cli import cli
cli.main([*sys.argv[1:], "--help"], standalone_mode=False)
print(*sys.modules, file=sys.stderr)
"""


@pytest.mark.parametrize("command", NOT_NEEDED)
def test_common_command_does_not_import_heavy_modules(command: str) -> None:
    arguments = [sys.executable, "-c", PRINT_MODULES, *command.split()]
    process = subprocess.run(arguments, cwd=REPOSITORY, capture_output=True, text=True, timeout=WITHIN_S, check=True)
    modules = set(process.stderr.split())
    assert "click" in modules
    assert not NOT_NEEDED[command] & modules
