"""`python -m tests.prove.installations`: test the wheel with its oldest dependencies and on the newest Python."""

import os
import re
import subprocess
import sys
import time
import tomllib
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any, Final, NamedTuple

import click

from nodes.process.interrupts import interrupt_on_signals
from ops.commands.terminal.output import output_option
from ops.errors import INTEGRITY
from ops.lab.check_results import CheckFailure, RunSeriesSummary, print_check_outcome
from ops.lab.scratch_directory import scratch_directory
from ops.text.output_formats import JSON, TABLE
from tests.packaging.environments import REPOSITORY, Environment
from tests.prove.command import start
from tests.prove.user_session import UserSession

PROJECT: Final = tomllib.loads((REPOSITORY / "pyproject.toml").read_text(encoding="utf-8"))["project"]
PIP_WITHIN_S: Final = 900

_PRINT_VERSION: Final = "import ensurepip, sys; print(*sys.version_info[:3])"


class Python(NamedTuple):
    version: tuple[int, ...]
    path: Path

    def __str__(self) -> str:
        return f"Python {'.'.join(map(str, self.version))}"


class InstallationFailed(Exception):
    """pip or venv failed. The message is the last line of its output."""


def lowest_requirements() -> list[str]:
    """Pin each dependency, including the `jetstream` extra, to the minimum in pyproject.toml."""
    pins = []
    for requirement in (*PROJECT["dependencies"], *PROJECT["optional-dependencies"]["jetstream"]):
        minimum = re.match(r"([\w-]+)>=([\d.]+)", requirement)
        assert minimum is not None, f"{requirement} has no minimum version"
        pins.append(f"{minimum[1]}=={minimum[2]}")
    return pins


def candidate_paths() -> Iterator[Path]:
    """Yield this interpreter, those on PATH and those that pyenv has installed."""
    yield Path(sys.executable)
    for directory in os.get_exec_path():
        yield from (path for path in Path(directory).glob("python3*") if re.fullmatch(r"python3(\.\d+)?", path.name))
    pyenv = Path(os.environ.get("PYENV_ROOT") or Path.home() / ".pyenv")
    yield from pyenv.glob("versions/*/bin/python3")


def supported_pythons(paths: Iterable[Path]) -> list[Python]:
    """Return the interpreters that the project supports and that can create a virtual environment, oldest first."""
    minimum = tuple(map(int, PROJECT["requires-python"].removeprefix(">=").split(".")))
    pythons = []
    for path in dict.fromkeys(path.resolve() for path in paths):
        try:
            printed = subprocess.check_output([path, "-c", _PRINT_VERSION], stderr=subprocess.DEVNULL, timeout=60)
        except OSError, subprocess.SubprocessError:
            continue  # for example, pyenv's shim for a version that is not selected
        version = tuple(map(int, printed.split()))
        if version >= minimum:
            pythons.append(Python(version, path))
    return sorted(pythons)


def install(python: Python, directory: Path, requirements: Iterable[str]) -> Environment:
    """Create a virtual environment and install the requirements with the user's own pip settings."""
    environment = Environment(directory / "environment", directory / "home")
    environment.home.mkdir(parents=True)
    _run(python.path, "-m", "venv", environment.directory)
    _run(environment.directory / "bin/pip", "install", "--quiet", "--disable-pip-version-check", *requirements)
    return environment


def _run(*command: str | Path) -> None:
    environ = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"}
    process = subprocess.run(command, cwd=REPOSITORY, env=environ, capture_output=True, text=True, timeout=PIP_WITHIN_S)
    if process.returncode:
        raise InstallationFailed((process.stderr or process.stdout).strip().rpartition("\n")[2])


def prove(count: int, oldest: Python, newest: Python) -> RunSeriesSummary:
    """Run `count` user sessions in each installation.

    The oldest dependencies are not tested on the newest Python, because they may have no wheels for it.
    """
    began_s = time.monotonic()
    steps, problems = 0, []
    details: dict[str, Any] = {}
    with scratch_directory("installations") as scratch:
        _run(sys.executable, "-m", "hatchling", "build", "-t", "wheel", "-d", scratch.path)
        [wheel] = scratch.path.glob("*.whl")
        for name, python, pins in (("lowest", oldest, lowest_requirements()), ("newest", newest, [])):
            details[f"{name} dependencies"] = str(python)
            try:
                environment = install(python, scratch.path / name, [f"{wheel}[jetstream]", *pins])
            except InstallationFailed as error:
                problems.append(f"{python}, {name} dependencies: {error}")
                continue
            for number in range(count):
                session = UserSession(environment, environment.home / f"session-{number}")
                session.run()
                steps += session.steps
                problems += [f"{python}, {name} dependencies: {problem}" for problem in session.problems]
        scratch.is_kept = bool(problems)
    repeat_command = (
        f"python -m tests.prove.installations --python {oldest.path} --python {newest.path} (kept: {scratch.path})"
    )
    failures = tuple(CheckFailure(problem, repeat_command) for problem in problems)
    return RunSeriesSummary("installations", steps, failures, time.monotonic() - began_s, details)


@click.command()
@click.option("--count", type=click.IntRange(1), default=1, show_default=True, help="Sessions in each installation.")
@click.option(
    "--python",
    "paths",
    multiple=True,
    type=click.Path(exists=True, dir_okay=False, path_type=Path),
    help="Use this interpreter instead of searching PATH and pyenv. May be repeated.",
)
@output_option(TABLE, JSON)
def installations(count: int, paths: tuple[Path, ...], output: str) -> None:
    """Install the wheel twice, and run the main commands, pages and downloads. Exit code 4 if anything failed.

    The oldest Python gets the lowest allowed dependencies, and the newest Python gets the newest.

    \b
    Example:
      python -m tests.prove.installations --python /usr/bin/python3.15
    """
    for path in paths:
        if not supported_pythons([path]):
            raise click.UsageError(f"{path} is not Python {PROJECT['requires-python']} with the venv module")
    pythons = supported_pythons(paths or candidate_paths())
    interrupt_on_signals()
    summary = prove(count, pythons[0], pythons[-1])
    print_check_outcome(summary, output)
    if summary.failures:
        raise click.exceptions.Exit(INTEGRITY)


if __name__ == "__main__":
    start(installations)
