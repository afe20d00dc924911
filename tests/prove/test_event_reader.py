"""Readers of /api/events miss and repeat nothing while the primary and the web process are killed."""

import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from http.client import HTTPException
from itertools import count
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner

from nodes.replication.status_client import fetch_status
from tests.api.client import Api, event_stream, exported_events, running_api, streamed_events
from tests.bench.fill import fill
from tests.process.running_cluster import aulario, wait_for

TRANSACTIONS = 22_000
"""Enough that old events are no longer in the web process's memory."""


def poll(api: Api, events: list[Any]) -> None:
    position = f"after={events[-1]['seq']}&hash={events[-1]['hash']}" if events else "after=0"
    reply = api.send("GET", f"/api/events?{position}&wait=1", token=api.reader)
    assert reply.status in (200, 503), reply.content
    if reply.status == 200:
        events += reply.json["events"]


def stream(api: Api, events: list[Any]) -> None:
    with event_stream(api, headers={"Last-Event-ID": str(events[-1]["seq"] if events else 0)}) as response:
        assert response.status == 200, response.read()
        for _, event in streamed_events(response):
            events.append(event)


def repeat(step: Callable[[], None], stop: threading.Event) -> None:
    while not stop.is_set():
        with suppress(OSError, HTTPException):
            step()
        time.sleep(0.02)


@pytest.mark.prove
def test_readers_get_exactly_the_exported_events_across_a_failover_and_restarts(tmp_path: Path) -> None:
    directory, polled, streamed, numbers = tmp_path / "c", list[Any](), list[Any](), count()
    assert aulario("init", "--dir", directory, "--faculties", 2).returncode == 0
    assert CliRunner().invoke(fill, [str(directory), "--transactions", str(TRANSACTIONS)]).exit_code == 0
    stop_writing, stop_reading = threading.Event(), threading.Event()

    def write() -> None:
        aulario("request", "--dir", directory, "--faculty", 1, "--term", f"t{next(numbers)}", "--new", "Logic", 1, 0)

    def wait_for_progress() -> None:
        assert [worker.exception() for worker in workers if worker.done()] == []
        goal = api.cluster.active()["commit"] + 4
        wait_for(lambda: min(len(polled), len(streamed)) >= goal, "new events at both readers", 180)

    with ThreadPoolExecutor() as pool, running_api(directory, "--profile", "slow") as api:
        workers = [
            pool.submit(repeat, write, stop_writing),
            pool.submit(repeat, lambda: poll(api, polled), stop_reading),
            pool.submit(repeat, lambda: stream(api, streamed), stop_reading),
        ]
        try:
            wait_for_progress()
            epoch = api.cluster.active()["epoch"]
            api.cluster.kill(api.cluster.active()["pid"])
            wait_for_progress()
            api.cluster.kill(api.cluster.wait_alive(api.url)["pid"])
            api.cluster.start_process("web")
            wait_for_progress()
            assert api.cluster.stop_process() == 0
            assert fetch_status(api.url) is None
            api.cluster.start_process("web")
            wait_for_progress()
            stop_writing.set()
            workers[0].result()
            exported = exported_events(api)
            wait_for(lambda: min(len(polled), len(streamed)) >= len(exported), "the last event at both readers")
        finally:
            stop_writing.set()
            stop_reading.set()
    for worker in workers:
        worker.result()
    assert exported[-1]["epoch"] > epoch
    assert polled[: len(exported)] == exported
    assert streamed[: len(exported)] == exported
    assert "Traceback" not in directory.with_suffix(".web.stderr").read_text()
