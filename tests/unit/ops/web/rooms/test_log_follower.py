"""The log follower reads committed events from every local log, and survives damaged logs and killed readers."""

import asyncio
import os
import signal
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, closing
from multiprocessing import active_children
from pathlib import Path

import pytest

from es.log.lmdb_log import DATA_FILE, LmdbLog
from nodes.config.cluster import ClusterConfig, single_host_config
from nodes.replication.snapshots.files import SnapshotFiles
from nodes.rooms.wire.messages import Receipt
from ops.log.update_stream import PORTION_BATCHES
from ops.web.live import log_follower as module
from ops.web.live.log_follower import HistoryUpdate, LogFollower
from projections.rooms.commands import CorrectPlacements, SetTermDates
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.requests import search_bookings
from tests.unit.ops.web.server_logs import a_history, store, until
from tests.waiting import WITHIN_S

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def retried_soon(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(module, "RETRY_S", 0.1)


@pytest.fixture
def config(tmp_path: Path) -> ClusterConfig:
    return single_host_config(tmp_path, cluster_id="campus", faculties=1)


@asynccontextmanager
async def following(config: ClusterConfig) -> AsyncIterator[tuple[LogFollower, list[HistoryUpdate]]]:
    changes: list[HistoryUpdate] = []
    follower = LogFollower(config)
    await follower.start(changes.append)
    try:
        yield follower, changes
    finally:
        await follower.stop()
    assert active_children() == []


def test_follower_is_connecting_until_it_finds_that_it_has_no_key(config: ClusterConfig) -> None:
    assert LogFollower(config).is_connecting()

    async def test() -> None:
        async with following(config) as (follower, _changes):
            assert follower.primary.client is None
            assert not follower.is_connecting()

    asyncio.run(test())


def test_event_committed_in_either_log_is_applied_once(config: ClusterConfig) -> None:
    driver = a_history("first")
    store(config, "a", driver.batches)
    store(config, "b", driver.batches[:2])

    async def test() -> None:
        async with following(config) as (follower, changes):
            await until(lambda: follower.freshness().is_live)
            before = len(driver.batches)
            driver.allocate("second", 1, 0)
            store(config, "b", driver.batches[2:])
            await until(lambda: follower.history.bookings_with_id("second"))
            store(config, "a", driver.batches[before:])
            await until(lambda: follower.freshness().seq == driver.batches[-1].last_seq)
            assert [lifecycle.transaction_id for lifecycle in search_bookings(follower.history)] == ["second", "first"]
            assert follower.freshness()[2:] == (driver.batches[-1].last_seq,) * 2 + (None, {})
            assert changes[-1].terms == {"2025-2"}
            assert follower.history.bookings_with_id("second")[0].number in changes[-1].requests
            assert await follower.batch_hash_at(driver.batches[-1].last_seq) == driver.batches[-1].hash.hex()
            assert await follower.batch_hash_at(driver.batches[-1].last_seq + 1) is None

    asyncio.run(test())


def test_a_receipt_makes_its_event_readable_before_the_commit_point_is_stored(config: ClusterConfig) -> None:
    driver = a_history("first")
    store(config, "a", driver.batches)
    stored = len(driver.batches)
    driver.allocate("confirmed", 1, 0)
    confirmed = driver.batches[-1]
    driver.allocate("unconfirmed", 1, 0)
    store(config, "a", driver.batches[stored:], is_committed=False)

    async def test() -> None:
        async with following(config) as (follower, _):
            await until(lambda: follower.freshness().is_live)
            assert not follower.history.bookings_with_id("confirmed")
            follower.record_receipt(Receipt(confirmed.epoch, confirmed.last_seq, confirmed.hash.hex(), copies=2))
            follower.record_receipt(Receipt(confirmed.epoch, 1, driver.batches[0].hash.hex(), copies=2))  # of a retry
            async with asyncio.timeout(WITHIN_S):
                while not follower.history.bookings_with_id("confirmed"):
                    await follower.wait_for_seq(confirmed.last_seq)
            assert follower.history.seq == confirmed.last_seq

    asyncio.run(test())


def test_waiting_is_not_blocked_by_a_log_that_has_no_reader(
    config: ClusterConfig, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(module, "WAKE_INTERVAL_S", 0)
    monkeypatch.setattr(module, "READ_WITHIN_S", WITHIN_S)
    wakeups = iter(range(1_500))  # more than fit in a pipe

    async def test() -> None:
        async with following(config) as (follower, _):
            follower.record_receipt(Receipt(1, 1, "0" * 64, copies=2))
            await follower.wait_until(lambda: next(wakeups, None) is None)

    asyncio.run(test())
    assert list(wakeups) == []


@pytest.mark.parametrize(
    "command",
    [
        CorrectPlacements("closure", "2025-2", "operator:ana", "painting", closes=("B05-C01",)),
        SetTermDates("dates", "2025-2", "operator:ana", "2025-08-04", "2025-11-28"),
    ],
    ids=["room closed", "dates set"],
)
def test_term_level_event_notifies_listeners_of_that_term(
    config: ClusterConfig, command: CorrectPlacements | SetTermDates
) -> None:
    driver = a_history("first")
    store(config, "a", driver.batches)

    async def test() -> None:
        async with following(config) as (follower, changes):
            await until(lambda: follower.freshness().is_live)
            before = len(driver.batches)
            driver.do(command)
            store(config, "a", driver.batches[before:])
            await until(lambda: changes[-1].seq == driver.batches[-1].last_seq)
            assert (changes[-1].terms, changes[-1].has_term_event) == ({"2025-2"}, True)

    asyncio.run(test())


def test_reading_begins_after_the_newest_snapshot(config: ClusterConfig) -> None:
    driver = a_history("first")
    store(config, "a", driver.batches)
    data = config.server("a").data
    with closing(LmdbLog.open(data, readonly=True)) as log:
        SnapshotFiles(data, ()).write(RequestHistory.of(driver.batches), log, None)

    async def test() -> None:
        async with following(config) as (follower, changes):
            assert follower.history.bookings_with_id("first")
            before = len(driver.batches)
            driver.allocate("second", 1, 0)
            store(config, "a", driver.batches[before:])
            await until(lambda: follower.history.bookings_with_id("second"))
            assert changes[0].requests == {follower.history.bookings_with_id("second")[0].number}

    asyncio.run(test())


def test_stopped_reader_is_not_live_and_killed_reader_is_restarted(config: ClusterConfig) -> None:
    driver = a_history("first")
    store(config, "a", driver.batches)

    async def test() -> None:
        async with following(config) as (follower, _):
            await until(lambda: follower.freshness().is_live)
            [child] = active_children()
            assert child.pid is not None
            os.kill(child.pid, signal.SIGSTOP)
            await until(lambda: not follower.freshness().is_live)
            os.kill(child.pid, signal.SIGKILL)
            await until(lambda: "exit status 137" in follower.freshness().errors_by_server.get("a", ""))
            await until(lambda: follower.freshness().is_live)
            assert follower.freshness().errors_by_server == {}
            driver.allocate("second", 1, 0)
            store(config, "a", driver.batches[-2:])
            await until(lambda: follower.history.bookings_with_id("second"))

    asyncio.run(test())


def test_damaged_log_stops_only_its_own_reader(config: ClusterConfig) -> None:
    driver = a_history("first", "second")
    for server in "ab":
        store(config, server, driver.batches)
    with (config.servers[0].data / DATA_FILE).open("r+b") as data:
        data.truncate(3 * 4096)

    async def test() -> None:
        async with following(config) as (follower, _):
            await until(lambda: follower.freshness().is_live and "a" in follower.freshness().errors_by_server)
            assert "damaged" in follower.freshness().errors_by_server["a"]
            assert len(search_bookings(follower.history)) == 2

    asyncio.run(test())


def test_follower_reports_diverged_logs_and_keeps_the_events_of_the_first(config: ClusterConfig) -> None:
    driver, other = a_history("first", "second"), a_history("first", "another", "third")
    store(config, "a", driver.batches)

    async def test() -> None:
        async with following(config) as (follower, _):
            await until(lambda: follower.freshness().is_live)
            store(config, "b", other.batches)
            await until(lambda: follower.freshness().divergence_seq)
            first_difference = [
                batch == other_batch for batch, other_batch in zip(driver.batches, other.batches, strict=False)
            ].index(False)
            assert follower.freshness().divergence_seq == other.batches[first_difference].first_seq
            assert [lifecycle.transaction_id for lifecycle in search_bookings(follower.history)] == ["second", "first"]

    asyncio.run(test())


def test_rendering_pages_does_not_count_as_catch_up_work(
    config: ClusterConfig, monkeypatch: pytest.MonkeyPatch
) -> None:
    driver = a_history()
    while len(driver.batches) < PORTION_BATCHES:
        driver.allocate(f"request {len(driver.batches)}", 1, 0)
    store(config, "a", driver.batches)
    rendering_s, counted_s = 0, []
    for clock in ("process_time", "thread_time"):
        monkeypatch.setattr(time, clock, lambda: rendering_s)
    monkeypatch.setattr(module, "throttle_delay_s", lambda work_s, _: counted_s.append(work_s) or 0)

    async def test() -> None:
        nonlocal rendering_s
        async with following(config), asyncio.timeout(WITHIN_S):
            while not counted_s:
                time.sleep(0.01)  # like a page, this blocks the event loop
                rendering_s += 1
                await asyncio.sleep(0)

    asyncio.run(test())
    assert counted_s == [0]


def test_a_burst_after_the_first_catch_up_is_applied_without_pauses(
    config: ClusterConfig, monkeypatch: pytest.MonkeyPatch
) -> None:
    driver, pauses = a_history("first"), []
    store(config, "a", driver.batches)
    stored = len(driver.batches)
    while len(driver.batches) < stored + PORTION_BATCHES + 1:
        driver.allocate(f"request {len(driver.batches)}", 1, 0)
    monkeypatch.setattr(module, "throttle_delay_s", lambda work_s, _: pauses.append(work_s) or 0)

    async def test() -> None:
        async with following(config) as (follower, _), asyncio.timeout(WITHIN_S):
            while not follower.freshness().is_live:
                await asyncio.sleep(0.01)
            store(config, "a", driver.batches[stored:])
            while follower.history.seq < driver.batches[-1].last_seq:
                await asyncio.sleep(0.01)

    asyncio.run(test())
    assert pauses == []
