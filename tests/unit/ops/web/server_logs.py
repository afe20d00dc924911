"""Write the servers' logs that a web interface follows, and wait for it in an event loop."""

import asyncio
import time
from collections.abc import Callable

from es.codec import Batch
from es.log.base import LogWrite, NodeIdentity
from es.log.lmdb_log import DATA_FILE, LmdbLog
from nodes.config.cluster import ClusterConfig
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.machine import RoomsMachine
from tests.unit.rooms.driver import Driver
from tests.waiting import WITHIN_S


def a_history(*transactions: str) -> Driver:
    driver = Driver(RoomsMachine(default_catalog()))
    driver.begin_epoch()
    for name in transactions:
        driver.allocate(name, 7, 2)
    return driver


def store(config: ClusterConfig, server: str, batches: list[Batch], *, is_committed: bool = True) -> None:
    """Add batches to a server's log."""
    path = next(entry.data for entry in config.servers if entry.name == server)
    is_new = not (path / DATA_FILE).exists()
    log = LmdbLog.create(path, NodeIdentity("campus", server, "7f3e")) if is_new else LmdbLog.open(path)
    log.write(LogWrite(batches, commit_seq=batches[-1].last_seq if is_committed else None))
    log.close()


async def until(condition: Callable[[], object]) -> None:
    deadline_s = time.monotonic() + WITHIN_S
    while not condition():
        assert time.monotonic() < deadline_s
        await asyncio.sleep(0.02)
