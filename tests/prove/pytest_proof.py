"""Run a selection of pytest tests as one of the reliability checks of `make prove`."""

import os
import re
import shlex
import subprocess
import sys
import time
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Final

import click

from nodes.process.interrupts import interrupt_on_signals
from ops.errors import INTEGRITY
from ops.lab.check_results import CheckFailure, RunSeriesSummary, print_check_outcome

VERDICT: Final = re.compile(r"^(?:PASSED|FAILED|ERROR) .*(?:\n(?!PASSED |FAILED |ERROR |=|!).*)*", re.MULTILINE)
"""A test's entry in pytest's summary. The reason for a failure may continue on further lines."""


def prove_with_pytest(
    name: str, selection: Sequence[str], variables: Mapping[str, str], count: int, output: str
) -> None:
    """Run the selected tests `count` times and print the outcome. Exit with status 4 if any failed."""
    interrupt_on_signals()
    summary = run_pytest(name, selection, variables, count)
    print_check_outcome(summary, output)
    if summary.failures:
        raise click.exceptions.Exit(INTEGRITY)


def run_pytest(
    name: str,
    selection: Sequence[str],
    variables: Mapping[str, str],
    count: int,
    repeat_options: Callable[[str], Sequence[str]] = lambda _test: (),
) -> RunSeriesSummary:
    """Run the selected tests `count` times. `repeat_options` returns the options that a failed test needs again."""
    began_s = time.monotonic()
    pytest = [*(f"{key}={value}" for key, value in variables.items()), "python", "-m", "pytest"]
    options = "-vv", "--tb=no", "-rpfE"  # without -vv, the summary truncates the reason for a failure
    runs, failures = 0, []
    for _ in range(count):
        process = subprocess.run(
            [sys.executable, "-m", "pytest", *selection, *options],
            env={**os.environ, **variables},
            cwd=Path(__file__).parents[2],
            stdout=subprocess.PIPE,
            text=True,
            check=False,
        )
        verdicts = VERDICT.findall(process.stdout)
        failed = [verdict for verdict in verdicts if not verdict.startswith("PASSED ")]
        runs += len(verdicts)
        for verdict in failed:
            test = verdict.splitlines()[0].partition(" ")[2].partition(" - ")[0]
            failures.append(CheckFailure(verdict, shlex.join([*pytest, "-m", "", *repeat_options(test), test])))
        if process.returncode and not failed:  # it crashed, or found no tests
            failures.append(
                CheckFailure(f"pytest exited with status {process.returncode}", shlex.join([*pytest, *selection]))
            )
    return RunSeriesSummary(name, runs, tuple(failures), round(time.monotonic() - began_s, 1), {})
