"""Run a benchmark against this source tree and another one, such as an earlier release, in alternating rounds."""

import os
import platform
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final, NamedTuple

import click

from ops.lab.scratch_directory import find_free_base_port

FACULTIES: Final = 10
RUN_WITHIN_S: Final = 900

against_option: Final = click.option(
    "--against",
    type=click.Path(exists=True, file_okay=False, resolve_path=True, path_type=Path),
    help="Another checkout to measure in alternating rounds.",
)


class Checkout(NamedTuple):
    """A source tree, run with the current interpreter and its packages."""

    name: str
    root: Path

    @property
    def _environment(self) -> dict[str, str]:
        # An installation has compiled modules, so a run must not spend its time compiling them.
        return {**os.environ, "PYTHONPATH": str(self.root), "PYTHONDONTWRITEBYTECODE": ""}

    def python(self, *arguments: str | Path) -> str:
        """Run Python in this tree and return its output.

        Exit status 1 with output means that a request was refused, and is not treated as a failure.
        """
        process = subprocess.run(
            [sys.executable, *arguments],
            cwd=self.root,
            env=self._environment,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=RUN_WITHIN_S,
            check=False,
        )
        if process.returncode not in (0, 1) or not process.stdout:
            raise click.ClickException(
                f"{self.name} exited with status {process.returncode}: {process.stderr[-1_000:]}"
            )
        return process.stdout

    def aulario(self, *arguments: str | Path) -> str:
        return self.python("-m", "ops.cli", *arguments)

    def start(self, *arguments: str | Path, **streams: Any) -> subprocess.Popen[bytes]:
        """Start `aulario` through the entry point of the installed command."""
        return self.start_python("-m", "aulario", *arguments, stdin=subprocess.DEVNULL, **streams)

    def start_python(self, *arguments: str | Path, **streams: Any) -> subprocess.Popen[bytes]:
        return subprocess.Popen([sys.executable, *arguments], cwd=self.root, env=self._environment, **streams)

    @contextmanager
    def cluster(self, pattern: str, *options: str) -> Iterator[Path]:
        """Run `aulario up` in a new directory, and yield the directory once the cluster is ready."""
        with TemporaryDirectory(prefix="aulario-bench-") as root:
            command = [
                sys.executable,
                "-m",
                "ops.cli",
                "up",
                "--dir",
                f"{root}/cluster",
                "--base-port",
                str(find_free_base_port()),
                "--faculties",
                str(FACULTIES),
                "--pattern",
                pattern,
                "--profile",
                "slow",
                "--no-web",
                "-o",
                "json",
                *options,
            ]
            errors = Path(root, "stderr")
            with (
                errors.open("wb") as stderr,
                subprocess.Popen(
                    command, cwd=self.root, env=self._environment, stdout=subprocess.PIPE, stderr=stderr
                ) as process,
            ):
                assert process.stdout is not None
                try:
                    if not process.stdout.readline():
                        raise click.ClickException(f"the cluster of {self.name} did not start: {errors.read_text()}")
                    yield Path(root, "cluster")
                finally:
                    process.terminate()


THIS: Final = Checkout("this checkout", Path(__file__).resolve().parents[2])


def python_build() -> str:
    """Name the interpreter. Its path tells builds apart; Debian's does not record that it was built with PGO."""
    return f"Python {platform.python_version()} ({Path(sys.executable).resolve()})"


def alternating(against: Path | None, rounds: int) -> Iterator[Checkout]:
    """Yield each checkout once per round, and swap their order between rounds."""
    checkouts = [THIS] if against is None else [Checkout(str(against), against), THIS]
    for _ in range(rounds):
        yield from checkouts
        checkouts.reverse()


@contextmanager
def busy_processes(count: int) -> Iterator[None]:
    """Run processes that compete for the processor. They also exit if this process is killed."""
    spin = f"import os\nwhile os.getppid() == {os.getpid()}: sum(range(100_000))"
    with ExitStack() as stack:
        for _ in range(count):
            stack.callback(stack.enter_context(subprocess.Popen([sys.executable, "-c", spin])).kill)
        yield
