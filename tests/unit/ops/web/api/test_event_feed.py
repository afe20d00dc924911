"""The event feed reads from any position, and the API refuses calls until the log is read."""

import asyncio
import json

import pytest

from nodes.config.cluster import single_host_config
from ops.web.api import handler_context
from ops.web.api.problems import ApiError
from ops.web.api.reading import event_feed
from ops.web.live.log_follower import LogFollower
from projections.rooms.history.export import EventExporter
from tests.unit.ops.web.server_logs import a_history, store, until


@pytest.fixture
def config(tmp_path):
    return single_host_config(tmp_path, cluster_id="campus", faculties=1)


@pytest.mark.slow
def test_event_feed_reads_old_events_from_disk_and_recent_ones_from_memory(config, monkeypatch):
    for name, value in {"RECENT_EVENTS": 6, "LOAD_EVENTS": 20, "WINDOW_EVENTS": 30}.items():
        monkeypatch.setattr(event_feed, name, value)
    driver = a_history(*(f"tx{number}" for number in range(25)))
    store(config, "a", driver.batches[:3])
    store(config, "b", driver.batches)

    async def read():
        follower = LogFollower(config)
        feed = event_feed.EventFeed(follower, [server.data for server in config.servers])
        await follower.start(lambda _: None)
        try:
            await until(follower.has_caught_up)
            last, stored_count = follower.history.seq, len(driver.batches)
            assert last == driver.batches[-1].last_seq
            tail, all_events = await asyncio.gather(feed.read(last - 3, 10), feed.read(0, 1_000))
            driver.allocate("new", 1, 0)
            store(config, "b", driver.batches[stored_count:])
            await until(lambda: follower.history.seq == driver.batches[-1].last_seq)
            monkeypatch.setattr(feed, "_data_dirs", [])
            return last, tail, all_events + await feed.read(last, 1_000)
        finally:
            await follower.stop()

    last, tail, all_events = asyncio.run(read())
    exporter = EventExporter()
    exported = json.loads(json.dumps([event for batch in driver.batches for event in exporter.export_batch(batch)]))
    assert list(map(json.loads, all_events)) == exported
    assert list(map(json.loads, tail)) == exported[last - 3 : last]


def test_api_returns_503_until_all_logs_are_read_and_when_its_data_is_stale(config, tmp_path, monkeypatch):
    driver = a_history("first", "second")
    store(config, "a", driver.batches[:3])
    store(config, "b", driver.batches)
    follower = LogFollower(config)
    api = handler_context.ApiContext(config, tmp_path, follower)

    def status():
        try:
            api.require_current_data()
        except ApiError as error:
            return error.problem.status
        return 200

    async def start():
        update, slow_log = follower._on_update, asyncio.Event()

        async def delayed(name, news):
            if name == "b":
                await slow_log.wait()
            await update(name, news)

        monkeypatch.setattr(follower, "_on_update", delayed)
        await follower.start(lambda _: None)
        try:
            assert status() == 503
            await until(lambda: follower.freshness().is_live)
            assert status() == 503
        finally:
            slow_log.set()
            await until(lambda: status() == 200)
            await follower.stop()

    asyncio.run(start())
    assert follower.history.seq == driver.batches[-1].last_seq
    monkeypatch.setattr(handler_context, "STALE_S", 0)
    assert status() == 503
