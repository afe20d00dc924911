"""Prometheus scrapes a real messenger: every dashboard query has a result, and every metric is documented.

Skipped if `prometheus` is not installed.
"""

import asyncio
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from nodes.chat.quorum_client import COPIES
from ops.config.directory import read_process_ids
from tests.observability.dashboard import RANGES_S, stat
from tests.observability.queries import (
    MESSAGES_BOARD,
    alert_expressions,
    ask,
    documented_metrics,
    empty,
    exposed_metrics,
    numbers,
    panel_expressions,
    the_value,
    unexplained_label_values,
)
from tests.process.running_chat import RunningChat, party, running_chat, until
from tests.process.running_cluster import metrics, wait_for

pytestmark = pytest.mark.skipif(shutil.which("prometheus") is None, reason="not installed: apt-get install prometheus")

IGNORED_ALERTS = ("alert StaleEpochWrites", "alert DiskFilling")
"""The first alert looks for absent series, and the second depends on this host's disk."""

MESSAGES = 20


@pytest.fixture(scope="module")
def chat(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RunningChat]:
    """Start a chat in which Ana has sent messages and Luis has received them."""
    with running_chat(tmp_path_factory.mktemp("chat") / "c", "--observe") as running:
        url = running.ready["prometheus"]["url"]
        wait_for(lambda: numbers(url, "sum(up)") == [3 + 1 + COPIES + 1], "a first scrape of every process")
        asyncio.run(write(running))
        prometheus = read_process_ids(running.directory)["prometheus"]
        yield running
    assert not Path(f"/proc/{prometheus}").exists(), "Prometheus ends with the cluster"


async def write(chat: RunningChat) -> None:
    async with party(chat, {"ana": ["one"], "luis": ["one"]}) as participants:
        for guest in participants.users.values():
            await guest.person.login()
        for number in range(MESSAGES):
            await participants.users["ana"].person.send("one", str(number))
        await until(lambda: len(participants.users["luis"].texts()) == MESSAGES, "Luis has read it")


def test_every_query_of_the_messages_dashboard_returns_data(chat: RunningChat) -> None:
    url = chat.ready["prometheus"]["url"]
    expressions = (*panel_expressions([MESSAGES_BOARD]),)
    assert len(expressions) > 20
    silent = {"messages: annotation Critical alerts"}
    wait_for(lambda: set(empty(url, expressions)) <= silent, f"numbers: {empty(url, expressions)}")


def test_messages_are_counted_by_stores_publisher_and_lock_service(chat: RunningChat) -> None:
    url = chat.ready["prometheus"]["url"]
    wait_for(lambda: numbers(url, "chat_messages") == [MESSAGES] * COPIES, "all of it in every store")
    wait_for(lambda: the_value(url, "sum(chat_publish_seconds_count)") == MESSAGES, "all of it sent to screens")
    wait_for(lambda: the_value(url, 'chat_locks_total{code="OK"}') == MESSAGES, "a lock for each")

    def false_alarms() -> set[tuple[str, str | None]]:
        alerts = ((name, expr) for name, expr in alert_expressions() if name not in IGNORED_ALERTS)
        raised = {(name, labels.get("instance")) for name, expr in alerts for labels, _ in ask(url, expr)}
        return raised - {("alert FsyncSlow", instance) for instance in servers_with_slow_writes(chat)}

    # Without its `for` clause, an alert is true after one late scrape, or if the rules ran before the first scrapes.
    wait_for(lambda: not false_alarms(), f"no false alarm, but found {false_alarms()}")


def servers_with_slow_writes(chat: RunningChat) -> Iterator[str]:
    """Yield the servers whose own histogram has several writes over 100 ms, for which the alert is right."""
    for server in chat.ready["servers"]:
        samples = metrics(server["http"])
        if samples["rsm_fsync_seconds_count"] - samples['rsm_fsync_seconds_bucket{le="0.1"}'] > 1:
            yield f"server-{server['name']}"


def test_dashboards_show_latency_backups_and_message_count_of_a_chat_cluster(chat: RunningChat) -> None:
    url = chat.ready["prometheus"]["url"]
    wait_for(lambda: stat(url, "cluster", "Latency, median", RANGES_S[-1]), "the time to publish")
    wait_for(lambda: stat(url, "cluster", "Up-to-date backups", RANGES_S[-1]) == 1, "its backup")
    wait_for(lambda: stat(url, "messages", "Messages", RANGES_S[-1]) == MESSAGES, "every message")


def test_every_metric_is_documented_and_every_documented_one_exists(chat: RunningChat) -> None:
    parts = [part["http"] for part in chat.status()["parts"] if part["alive"]]
    assert exposed_metrics([chat.active()["http"], *parts], "chat_") == documented_metrics("chat")
    assert unexplained_label_values([chat.active()["http"], *parts]) == set()
