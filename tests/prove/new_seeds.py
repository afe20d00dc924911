"""Run the tests marked `seeds` with new seeds, as one of the reliability checks of `make prove`."""

import re
from collections.abc import Sequence
from dataclasses import replace
from functools import partial

import click

from ops.lab.check_results import RunSeriesSummary
from tests.prove.command import command
from tests.prove.pytest_proof import run_pytest

HASH_SEEDS = 1 << 32
"""The number of values that PYTHONHASHSEED accepts."""


def seeds_command(name: str, path: str, *, count: int, what: str) -> click.Command:
    """Return the command of the module `tests.NAME`. It runs the tests in `path` with consecutive seeds."""
    return command(name, partial(run_seeds, name, path), count=count, what=what)


def run_seeds(name: str, path: str, count: int, seed: int, options: Sequence[str] = ()) -> RunSeriesSummary:
    seeds = f"{seed}-{seed + count - 1}"
    variables = {"PYTHONHASHSEED": str(seed % HASH_SEEDS)}
    summary = run_pytest(name, (path, f"--seeds={seeds}", *options), variables, 1, _seed_option)
    return replace(summary, details={"seed": seed, "seeds": seeds})


def _seed_option(test: str) -> list[str]:
    """Return the option that selects a failed test's seed, with which its parameters begin."""
    match = re.search(r"\[(\d+)", test)
    return [f"--seeds={match[1]}"] if match else []  # an error in collecting a file has no seed
