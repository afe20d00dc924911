"""Cache the status of the cluster's processes for the system page."""

from __future__ import annotations

import asyncio
import time
from collections import Counter
from collections.abc import Iterable, Mapping
from typing import Any, Final, NamedTuple

from nodes.config.cluster import ClusterConfig
from ops.cluster.status_polling import assemble, fetch_statuses, label, processes_in
from ops.cluster.status_web import observe_web

EVERY_S: Final = 1.0
_LATENCIES: Final = "recent_latencies_us"


class ClusterStatusCache:
    """Poll all processes on demand, at most once per second. Use it only from the event loop's thread."""

    def __init__(self, config: ClusterConfig) -> None:
        self._config = config
        self._lock = asyncio.Lock()
        self._polled_s = float("-inf")
        self._answers: Mapping[str, Any] = {}
        self._seen_us: dict[str, int] = {}
        self._latencies_us: Counter[int] = Counter()

    async def observed(self) -> ClusterStatus:
        """Return the status of all processes, refreshing it if it is more than a second old."""
        async with self._lock:
            if time.monotonic() - self._polled_s >= EVERY_S:
                responses, interfaces = await asyncio.gather(
                    asyncio.to_thread(fetch_statuses, self._config),
                    asyncio.to_thread(observe_web, self._config, was_started=False, extra_fields=[_LATENCIES]),
                )
                self._answers = assemble(self._config, responses) | {"web_interfaces": interfaces}
                faculties = [responses[label(faculty)] for faculty in self._answers["faculties"] if faculty["alive"]]
                self._latencies_us = _combine_latencies([*faculties, *interfaces])
                self._polled_s, now_us = time.monotonic(), time.time_ns() // 1_000
                self._seen_us |= {label(process): now_us for process in processes_in(self._answers) if process["alive"]}
        return ClusterStatus(self._answers, dict(self._seen_us), self._latencies_us)


def _combine_latencies(statuses: Iterable[Mapping[str, Any] | None]) -> Counter[int]:
    total: Counter[int] = Counter()
    for status in filter(None, statuses):
        # During an upgrade, a process of an older version reports no latencies.
        total.update(dict(status.get(_LATENCIES) or ()))
    return total


class ClusterStatus(NamedTuple):
    """The status of the cluster's processes.

    `answers` holds their responses (see `ops.cluster.status_polling`). `seen_us` maps each process label to the time of
    its last response. `latencies_us` counts the recent requests of faculties and web interfaces by latency.
    """

    answers: Mapping[str, Any]
    seen_us: Mapping[str, int]
    latencies_us: Mapping[int, int]
