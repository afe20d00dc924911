"""Short commands must avoid unnecessary imports, because importing takes most of their running time."""

import subprocess
import sys

import pytest
from rich.cells import cell_len

from ops.commands.terminal import wrapping
from tests.unit.ops.command import REPOSITORY
from tests.waiting import WITHIN_S

pytestmark = pytest.mark.slow

OPTIONAL_PACKAGES = {
    "asyncio", "babel", "cryptography", "icalendar", "jinja2", "markupsafe", "multiprocessing",
    "prometheus_client", "python_calamine", "rich", "starlette", "structlog", "uvicorn", "xlsxwriter",
}  # fmt: skip
NEVER_NEEDED = {*OPTIONAL_PACKAGES, "projections.rooms.planning"}
SHORT_COMMAND = {*NEVER_NEEDED, "http.client", "ops.lists", "ops.cluster.launcher"}
NO_THREAD_POOL = {*SHORT_COMMAND, "concurrent.futures", "logging"}
LOG_READER = {*NO_THREAD_POOL, "msgspec", "projections.rooms.state", "socket", "zmq"}
LISTING = {*LOG_READER, "ops.text.effects", "projections.rooms.commands", "projections.rooms.queries.explanations"}
OPERATOR_PATH = {"nodes.rooms.clients.operator_client", "nodes.rooms.clients.direct", "projections.rooms.events"}
SERVER_SIDE = {"es.replication.messages", "lmdb", "nodes.transport.zap_handler", "projections.rooms.state"}
NOT_NEEDED = {
    "allocations": LISTING,
    "request": {*NO_THREAD_POOL, *OPERATOR_PATH, *SERVER_SIDE},
    "room list": LOG_READER,
    "status": {*SHORT_COMMAND, "zmq"},
    "today": LISTING,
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
    assert NOT_NEEDED[command] & modules == set()


def test_latin_text_is_measured_like_rich_does_without_importing_it(monkeypatch) -> None:
    widths = {character: cell_len(character) for character in wrapping._ONE_COLUMN}
    monkeypatch.setitem(sys.modules, "rich.cells", None)  # importing it now raises an error
    assert {character: wrapping.display_width(character) for character in widths} == widths
    assert wrapping.display_width("Ingeniería 8:00\N{EN DASH}9:50") == 20
