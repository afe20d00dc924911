"""Run the real command in its own process."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from collections.abc import Mapping, Sequence
from multiprocessing import get_context
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from ops.cli import VERBS, main
from tests.pseudo_terminal import pseudo_terminal
from tests.waiting import WITHIN_S

REPOSITORY = Path(__file__).parents[3]
WITHOUT_ROOT_FILE_ACCESS = ("setpriv", "--bounding-set", "-dac_override,-dac_read_search") if os.geteuid() == 0 else ()
"""A command prefix that makes file permissions apply even to root."""

STARTUP_VARIABLES = ("PYTHON", "LANG", "LC_")
"""Prefixes of the variables that Python reads only at startup."""

_forks = get_context("forkserver")
_modules = [verb.place.partition(":")[0] for verb in VERBS.values() if ".lab." not in verb.place]
_lazy_modules = (
    "nodes.rooms.server.process",
    "ops.rooms.corrections",
    "ops.rooms.room_file_check",
    "ops.rooms.room_list",
    "ops.rooms.room_use",
    "ops.rooms.room_week",
    "rich.cells",
)
_forks.set_forkserver_preload([__name__, *_modules, *_lazy_modules])
"""Startup and imports dominate a short command's run time, so the fork server does them once."""


def aulario(
    *arguments: object,
    environ: Mapping[str, str] | None = None,
    cwd: Path = REPOSITORY,
    started_with: Sequence[str] = (),
    within_s: float = WITHIN_S,
) -> subprocess.CompletedProcess[str]:
    """Run a command from this checkout, without inherited `AULARIO_*` variables other than the date."""
    words = [*map(str, arguments)]
    clean = {
        name: value for name, value in os.environ.items() if name == "AULARIO_NOW" or not name.startswith("AULARIO_")
    }
    variables = {**clean, "NO_COLOR": "1", "PYTHONPATH": str(REPOSITORY), **(environ or {})}
    if not started_with and not any(name.startswith(STARTUP_VARIABLES) for name in environ or {}):
        return _forked(words, variables, cwd, within_s)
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
        variables = {
            name: value
            for name, value in os.environ.items()
            if name == "AULARIO_NOW" or not name.startswith("AULARIO_")
        }
        streams = [Path(os.ttyname(descriptor))] * 2
        process = _forks.Process(target=_run, args=([*map(str, arguments)], variables, cwd, streams))
        process.start()
        process.join(WITHIN_S)
        process.kill()
        process.join()
    assert process.exitcode == exit_status, lines
    return lines


def _forked(words: list[str], environ: dict[str, str], cwd: Path, within_s: float) -> subprocess.CompletedProcess[str]:
    with TemporaryDirectory() as directory:
        output_files = [Path(directory) / name for name in ("stdout", "stderr")]
        process = _forks.Process(target=_run, args=(words, environ, cwd, output_files))
        process.start()
        process.join(within_s)
        if process.exitcode is None:
            process.kill()
            process.join()
            raise subprocess.TimeoutExpired(words, within_s)
        return subprocess.CompletedProcess(words, process.exitcode, *(path.read_text() for path in output_files))


def _run(words: list[str], environ: dict[str, str], cwd: Path, output_files: list[Path]) -> None:
    for number, path in enumerate(output_files, 1):
        file = os.open(path, os.O_WRONLY | os.O_CREAT)
        os.dup2(file, number)
        os.close(file)
    os.environ.clear()
    os.environ.update(environ)
    os.chdir(cwd)
    main(words)


def json_lines(text: str) -> list[Any]:
    """Parse one JSON value per line."""
    return [json.loads(line) for line in text.splitlines()]
