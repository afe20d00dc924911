"""Cache the status of the cluster's processes for the system page."""

import asyncio
import time
from collections import Counter
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any, Final, NamedTuple

from nodes.config.cluster import ClusterConfig
from ops.cluster.diagnosis.observations import observe_locally
from ops.cluster.status_polling import build_cluster_status, fetch_statuses, process_entries, process_label
from ops.cluster.status_web import fetch_web_statuses
from ops.config.command_lines import format_cluster_flag

EVERY_S: Final = 1.0
_LATENCIES: Final = "recent_latencies_us"


class ClusterStatusCache:
    """Poll all processes on demand, at most once per second. Use it only from the event loop's thread."""

    def __init__(self, config: ClusterConfig, directory: Path) -> None:
        self._config = config
        self._directory = directory
        self._lock = asyncio.Lock()
        self._last_poll_s = float("-inf")
        self._status_by_process: Mapping[str, Any] = {}
        self._last_seen_us_by_process: dict[str, int] = {}
        self._request_counts_by_latency_us: Counter[int] = Counter()

    async def get_status(self) -> ClusterStatus:
        """Return the status of all processes, refreshing it if it is more than a second old."""
        async with self._lock:
            if time.monotonic() - self._last_poll_s >= EVERY_S:
                cluster_option = format_cluster_flag(self._directory, None)
                responses, interfaces, local_facts = await asyncio.gather(
                    asyncio.to_thread(fetch_statuses, self._config),
                    asyncio.to_thread(fetch_web_statuses, self._config, was_started=False, extra_fields=[_LATENCIES]),
                    asyncio.to_thread(observe_locally, self._config, self._directory, cluster_option),
                )
                cluster_status = build_cluster_status(self._config, responses)
                self._status_by_process = cluster_status | {"web_interfaces": interfaces} | local_facts
                faculties = [
                    responses[process_label(faculty)]
                    for faculty in self._status_by_process["faculties"]
                    if faculty["alive"]
                ]
                self._request_counts_by_latency_us = _combine_latencies([*faculties, *interfaces])
                self._last_poll_s = time.monotonic()
                now_us = time.time_ns() // 1_000
                self._last_seen_us_by_process |= {
                    process_label(process): now_us
                    for process in process_entries(self._status_by_process)
                    if process["alive"]
                }
        return ClusterStatus(
            self._status_by_process, dict(self._last_seen_us_by_process), self._request_counts_by_latency_us
        )


def _combine_latencies(statuses: Iterable[Mapping[str, Any] | None]) -> Counter[int]:
    total: Counter[int] = Counter()
    for status in filter(None, statuses):
        total.update(dict(status.get(_LATENCIES) or ()))
    return total


class ClusterStatus(NamedTuple):
    """The status of the cluster's processes.

    `responses` holds their responses (see `ops.cluster.status_polling`). `last_response_us` maps each process label to
    the time of its last response. `latencies_us` counts the recent requests of faculties and web interfaces by latency.
    """

    responses: Mapping[str, Any]
    last_response_us: Mapping[str, int]
    latencies_us: Mapping[int, int]
