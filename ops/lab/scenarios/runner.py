"""Run one scenario on a new cluster and print its narration."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

import click

from nodes.config.cluster import BOTH
from ops.cluster.launcher import running_cluster
from ops.commands.terminal.output import print_json
from ops.commands.terminal.wrapping import echo
from ops.config.directory import prepare_cluster
from ops.errors import REFUSED, OperationError
from ops.lab.report.load_driver import open_load_driver
from ops.lab.scenarios.cases import SCENARIOS
from ops.lab.scenarios.timeline import ScenarioStep, Timeline, load_demo_translations
from ops.lab.scratch_directory import find_free_base_port
from ops.text.output_formats import JSON


class _Narrator:
    """Put steps into words, and print them at once if `is_printing`."""

    def __init__(self, texts: Mapping[str, Any], *, is_printing: bool) -> None:
        self.lines: list[dict[str, Any]] = []
        self._translations = texts
        self._is_printing = is_printing
        self._began_us: int | None = None

    def print_line(self, text: str) -> None:
        if self._is_printing:
            echo(text)

    def print_step(self, step: ScenarioStep) -> None:
        if self._began_us is None:
            self._began_us = step.wall_us
        seconds = (step.wall_us - self._began_us) / 1e6
        kind, _, actor_id = step.actor.partition("-")
        actor = self._translations["actor"][kind].format(id=actor_id)
        text = self._translations["step"][step.name].format_map(step.values)
        self.lines.append({"seconds": round(seconds, 3), "actor": step.actor, "step": step.name, "text": text})
        self.print_line(f"{seconds:6.2f} s  {actor:<10}  {text}")


def run_scenario(name: str, directory: Path, language: str, output: str) -> None:
    """Run a scenario in a new cluster directory. Raise `OperationError` if the expected thing did not happen."""
    texts = load_demo_translations(language)
    narrator = _Narrator(texts, is_printing=output != JSON)
    base_port = find_free_base_port()
    config = prepare_cluster(
        directory, base_port=base_port, faculties=2, pattern=BOTH, one_round_trip=False, overrides={}
    )
    narrator.print_line(texts["title"][name])
    narrator.print_line(texts["expected"].format(text=texts["expectation"][name]))
    click.echo(texts["starting"], err=True)
    with running_cluster(directory, config) as cluster, open_load_driver(cluster) as driver:
        primary = driver.primary_status()
        timeline = Timeline(driver, directory, narrator.print_step)
        timeline.record_action("ready", primary=primary["name"], epoch=primary["epoch"])
        narrator.print_line("")
        outcome = SCENARIOS[name](driver, timeline, directory)
    observation = texts["observed"][outcome.summary].format_map(outcome.values)
    narrator.print_line(f"\n{observation}\n{texts['passed' if outcome.passed else 'failed']}")
    if output == JSON:
        print_json({"scenario": name, "passed": outcome.passed, "observed": observation, "steps": narrator.lines})
    if not outcome.passed:
        raise OperationError(f"scenario {name} did not end as expected", REFUSED)
