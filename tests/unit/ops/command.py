"""Runs the real command in a process of its own, as a shell would."""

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
BOUND_BY_MODES = ("setpriv", "--bounding-set", "-dac_override,-dac_read_search") if os.geteuid() == 0 else ()
"""How a command is started that modes of files bind, also where root runs it."""

OF_PYTHON = ("PYTHON", "LANG", "LC_")
"""Variables that Python reads only when it starts begin so."""

_forks = get_context("forkserver")
_modules = [verb.place.partition(":")[0] for verb in VERBS.values() if ".lab." not in verb.place]
_of_room = (
    "ops.rooms.corrections",
    "ops.rooms.room_file_check",
    "ops.rooms.room_list",
    "ops.rooms.room_use",
    "ops.rooms.room_week",
)
_forks.set_forkserver_preload(["rich.cells", *_modules, *_of_room])
"""Most of what a short command takes is Python's start and imports: here one process has done that for all."""


def aulario(
    *arguments: object,
    environ: Mapping[str, str] | None = None,
    cwd: Path = REPOSITORY,
    started_with: Sequence[str] = (),
    within_s: float = WITHIN_S,
) -> subprocess.CompletedProcess[str]:
    """The finished command: returncode, stdout, stderr. It knows this checkout and no other configuration."""
    words = [*map(str, arguments)]
    clean = {name: value for name, value in os.environ.items() if not name.startswith("AULARIO_")}
    variables = {**clean, "NO_COLOR": "1", "PYTHONPATH": str(REPOSITORY), **(environ or {})}
    if not started_with and not any(name.startswith(OF_PYTHON) for name in environ or {}):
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
        variables = {name: value for name, value in os.environ.items() if not name.startswith("AULARIO_")}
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
        said = [Path(directory) / name for name in ("stdout", "stderr")]
        process = _forks.Process(target=_run, args=(words, environ, cwd, said))
        process.start()
        process.join(within_s)
        if process.exitcode is None:
            process.kill()
            process.join()
            raise subprocess.TimeoutExpired(words, within_s)
        return subprocess.CompletedProcess(words, process.exitcode, *(path.read_text() for path in said))


def _run(words: list[str], environ: dict[str, str], cwd: Path, said: list[Path]) -> None:
    for number, path in enumerate(said, 1):
        file = os.open(path, os.O_WRONLY | os.O_CREAT)
        os.dup2(file, number)
        os.close(file)
    os.environ.clear()
    os.environ.update(environ)
    os.chdir(cwd)
    main(words)


def json_lines(text: str) -> list[Any]:
    """One value a line."""
    return [json.loads(line) for line in text.splitlines()]
