"""Narrate a scenario by merging the demo's own actions with the event log and the processes' log files."""

import json
import time
import tomllib
from collections.abc import Callable, Iterator, Mapping
from datetime import datetime
from functools import cache
from importlib import resources
from pathlib import Path
from typing import Any, Final, NamedTuple

from nodes.process.loop import read_clock
from nodes.transport.rejection_log import UNKNOWN_KEY
from ops.config.directory import log_directory
from ops.lab.consistency_check import are_servers_converged, poll_until
from ops.lab.report.load_driver import LoadDriver
from ops.log.reader import committed_batches, open_log_readonly
from projections.rooms.history.export import EventExporter

SETTLED_WITHIN_S: Final = 10.0


@cache
def load_demo_translations(language: str) -> Mapping[str, Any]:
    """Return the message catalog `data/demo.LANGUAGE.toml`."""
    return tomllib.loads(resources.files("ops").joinpath(f"data/demo.{language}.toml").read_text(encoding="utf-8"))


class ScenarioStep(NamedTuple):
    """One thing that happened. `actor` is a kind and an optional id (`server-a`); `name` is a key of the catalog."""

    wall_us: int
    actor: str
    name: str
    values: Mapping[str, Any]


class Timeline:
    """Collect the steps of a scenario, from the moment that it is created. `show` receives each step once."""

    def __init__(self, driver: LoadDriver, directory: Path, show: Callable[[ScenarioStep], None]) -> None:
        self.steps: list[ScenarioStep] = []
        self._load_driver = driver
        self._directory = directory
        self._show_step = show
        self._began_us = read_clock().wall_us
        self._unshown_action_steps: list[ScenarioStep] = []
        self._recorded_steps: set[tuple[str, str, str]] = set()
        self._seen_result_count = 0

    def record_action(self, name: str, **values: Any) -> None:
        """Record an action of the demo. This does no I/O, so it does not disturb the timing of a scenario."""
        self._unshown_action_steps.append(ScenarioStep(time.time_ns() // 1_000, "demo", name, values))

    def flush(self) -> None:
        """Wait until the servers have committed the same log, then show all new steps in order of time."""
        poll_until(lambda: are_servers_converged(self._load_driver.config), SETTLED_WITHIN_S)
        new_steps = [*self._unshown_action_steps, *self._steps_from_replies()]
        self._unshown_action_steps = []
        for step in (*self._steps_from_events(), *self._steps_from_process_logs()):
            # Both sources are read from the start each time, and a refused client reconnects many times.
            identity = step.actor, step.name, repr(step.values)
            if step.wall_us >= self._began_us and identity not in self._recorded_steps:
                self._recorded_steps.add(identity)
                new_steps.append(step)
        for step in sorted(new_steps, key=lambda step: step.wall_us):
            self.steps.append(step)
            self._show_step(step)

    def count(self, name: str) -> int:
        """Return how many steps with this name have been shown."""
        return sum(step.name == name for step in self.steps)

    def _steps_from_replies(self) -> Iterator[ScenarioStep]:
        now = read_clock()
        for reply in self._load_driver.final_replies[self._seen_result_count :]:
            self._seen_result_count += 1
            sent_us = now.wall_us - (now.boot_us - reply.began_us)
            request = {"faculty": reply.faculty_id, "classrooms": reply.classrooms, "labs": reply.labs}
            yield ScenarioStep(sent_us, "program", "request", request)
            yield ScenarioStep(
                sent_us + reply.us, "program", "result", {"status": reply.status, "ms": round(reply.us / 1_000)}
            )

    def _steps_from_events(self) -> Iterator[ScenarioStep]:
        exporter = EventExporter()
        with open_log_readonly(self._load_driver.config.servers[0].data) as log:
            events = [event for batch in committed_batches(log) for event in exporter.export_batch(batch)]
        for event in events:
            if description := _describe_event(event):
                yield ScenarioStep(event["ts"], f"log-{event['seq']}", *description)

    def _steps_from_process_logs(self) -> Iterator[ScenarioStep]:
        for path in sorted(log_directory(self._directory).glob("*.log")):
            for line in path.read_text(encoding="utf-8", errors="replace").splitlines():
                try:
                    record = json.loads(line)
                except ValueError:
                    continue  # a traceback, or a line that is still being written
                wall_us = round(datetime.fromisoformat(record["ts"]).timestamp() * 1e6)
                if wall_us >= self._began_us and (description := _describe_log_record(record)):
                    yield ScenarioStep(wall_us, path.stem, *description)


def _describe_event(event: Mapping[str, Any]) -> tuple[str, dict[str, Any]] | None:
    """Return the step name and values for an exported event, or None if it is not worth narrating."""
    kind, body = event["type"], event["body"]
    if kind == "EpochStarted" and body["cause"] == "failover":
        return "failover", {"primary": body["primary"], "seconds": (body["silence_ms"] + body["promote_ms"]) / 1_000}
    if kind == "InSyncChanged":
        return kind, {"servers": ", ".join(body["in_sync"])}
    if kind == "Reserved":
        hold_s = (body["deadline"] - event["ts"]) / 1e6
        return kind, {"classrooms": len(body["classrooms"]), "labs": len(body["labs"]), "seconds": hold_s}
    if kind in ("Denied", "AlertRaised"):
        return kind, {"code": body["code"]}
    if kind in ("Confirmed", "Expired"):
        return kind, {}
    return None


def _describe_log_record(record: Mapping[str, Any]) -> tuple[str, dict[str, Any]] | None:
    """Return the step name and values for a line of a process's log, or None if it is not worth narrating."""
    if record["event"] == "peer refused" and record["reason"] == UNKNOWN_KEY:
        return "refused", {"socket": record["socket"]}
    if record["event"] == "server changed":
        return "server_changed", {"server": record["current"], "epoch": record["epoch"]}
    return None
