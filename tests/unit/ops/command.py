"""Run the real command in another process."""

import json
import os
import subprocess
import sys
from collections.abc import Mapping, Sequence
from contextlib import closing
from pathlib import Path
from tempfile import NamedTemporaryFile
from typing import Any

from tests.command_loop import choose_server
from tests.fork_client import ForkedCommand
from tests.pseudo_terminal import pseudo_terminal
from tests.waiting import WITHIN_S

REPOSITORY = Path(__file__).parents[3]
WITHOUT_ROOT_FILE_ACCESS = ("setpriv", "--bounding-set", "-dac_override,-dac_read_search") if os.geteuid() == 0 else ()
"""A command prefix that makes file permissions apply even to root."""

STARTUP_VARIABLES = ("PYTHON", "LANG", "LC_")
"""Prefixes of the variables that Python reads only at startup."""


def aulario(
    *arguments: object,
    environ: Mapping[str, str] | None = None,
    cwd: Path = REPOSITORY,
    started_with: Sequence[str] = (),
    within_s: float = WITHIN_S,
) -> subprocess.CompletedProcess[str]:
    """Run a command from this checkout, without inherited `AULARIO_*` variables other than the date."""
    words = [*map(str, arguments)]
    variables = {**_inherited_variables(), "NO_COLOR": "1", "PYTHONPATH": str(REPOSITORY), **(environ or {})}
    if not started_with and not any(name.startswith(STARTUP_VARIABLES) for name in environ or {}):
        with NamedTemporaryFile() as stdout, NamedTemporaryFile() as stderr:
            status = _run_in_server(words, variables, cwd, stdout.fileno(), stderr.fileno(), within_s)
            output = [Path(file.name).read_text() for file in (stdout, stderr)]
        return subprocess.CompletedProcess(words, status, *output)
    return subprocess.run(
        [*started_with, sys.executable, "-m", "ops.cli", *words],
        cwd=cwd,
        env=variables,
        capture_output=True,
        text=True,
        timeout=within_s,
        check=False,
    )


def aulario_in_terminal(*arguments: object, cwd: Path = REPOSITORY, exit_status: int = 0) -> list[str]:
    """Run the command in a terminal of 100 columns, and return the lines of its stdout and stderr."""
    with pseudo_terminal(100) as (descriptor, lines):
        status = _run_in_server([*map(str, arguments)], _inherited_variables(), cwd, descriptor, descriptor, WITHIN_S)
    assert status == exit_status, lines
    return lines


def _inherited_variables() -> dict[str, str]:
    return {
        name: value for name, value in os.environ.items() if name == "AULARIO_NOW" or not name.startswith("AULARIO_")
    }


def _run_in_server(
    words: list[str], environ: dict[str, str], cwd: Path, stdout: int, stderr: int, within_s: float
) -> int:
    with choose_server(words) as address, open(os.devnull, "rb") as stdin:
        streams = stdin.fileno(), stdout, stderr
        with closing(ForkedCommand(address, words, environ, os.path.abspath(cwd), streams)) as command:
            try:
                status: int = command.wait(within_s)
            except TimeoutError:
                raise subprocess.TimeoutExpired(words, within_s) from None
    return status


def json_lines(text: str) -> list[Any]:
    """Parse one JSON value per line."""
    return [json.loads(line) for line in text.splitlines()]
