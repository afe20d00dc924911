"""The result of a series of test runs, and its command-line output."""

from collections.abc import Mapping
from dataclasses import asdict, dataclass
from typing import Any

import click

from ops.commands.terminal.output import print_json
from ops.text.output_formats import JSON


@dataclass(slots=True, frozen=True)
class CheckFailure:
    """A run that violated a guarantee: a description (`what`), and the command or file that reproduces it."""

    what: str
    replay: str


@dataclass(slots=True, frozen=True)
class RunSeriesSummary:
    """The result of a series of runs. `failures` is empty if all guarantees held; `details` has further statistics."""

    name: str
    runs: int
    failures: tuple[CheckFailure, ...]
    seconds: float
    details: Mapping[str, Any]


class UnsupportedHost(Exception):
    """This host lacks a capability or permission that the run needs. The message names it."""


def print_check_outcome(outcome: RunSeriesSummary, output: str) -> None:
    """Print the summary of a series of test runs as text or as a single JSON object."""
    if output == JSON:
        print_json(asdict(outcome))
        return
    click.echo(f"{outcome.name}: {outcome.runs} runs, {len(outcome.failures)} failures, {outcome.seconds:.1f} s")
    for key, value in outcome.details.items():
        click.echo(f"  {key:<32} {value}")
    for failure in outcome.failures:
        click.echo(f"FAILURE {failure.what}\n  replay: {failure.replay}")
