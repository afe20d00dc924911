"""Poll a cluster's servers and print its events on the console of `aulario up`."""

import time
from collections.abc import Mapping
from typing import Any, Final

from ops.launch.console import print_event
from ops.launch.event_lines import EventReporter
from ops.launch.status_subscription import POLL_INTERVAL_S, StatusSubscription

TURN_MAX_S: Final = 1.0

PRIMARY_OVERDUE_S: Final = 0.8
BACKUP_INTERVAL_S: Final = 3.0
"""A serving primary reports every event, so its backups are polled this rarely until its status is overdue."""


class EventMonitor:
    """Print the events that follow the cluster status `initial`. Call `poll_and_print` several times a second."""

    def __init__(self, initial: Mapping[str, Any], prefix: str = "") -> None:
        self._cluster_id = initial["cluster_id"]
        self._line_prefix = prefix
        self._reporter = EventReporter(initial)
        self._subscriptions = {server["name"]: StatusSubscription(server["http"]) for server in initial["servers"]}
        self._last_poll_s = time.monotonic()
        self._monitored_duration_s = 0.0
        self._has_engine = "engine" in initial  # its primary does not know which servers stand by
        self._serving_until_s: dict[str, float] = {}

    def poll_and_print(self) -> None:
        now_s = time.monotonic()
        # Time during which `up` was busy or suspended with Ctrl-Z must not count as an outage.
        self._monitored_duration_s += min(now_s - self._last_poll_s, TURN_MAX_S)
        self._last_poll_s = now_s
        statuses = []
        for name, subscription in self._subscriptions.items():
            status = subscription.poll(now_s, self._poll_interval_s(name, now_s))
            # Another process may have taken the port of a dead server.
            if status is not None and (status.get("cluster_id"), status.get("name")) == (self._cluster_id, name):
                statuses.append(status)
                is_serving = status["active"] and not status["waits_for"]
                self._serving_until_s[name] = now_s + PRIMARY_OVERDUE_S if is_serving else 0
        for line in self._reporter.update(statuses, self._monitored_duration_s):
            print_event(self._line_prefix + line.text, line.ts_us)

    def _poll_interval_s(self, name: str, now_s: float) -> float:
        serving = [server for server, until_s in self._serving_until_s.items() if now_s < until_s]
        is_backup = bool(serving) and name not in serving
        return BACKUP_INTERVAL_S if is_backup and not self._has_engine else POLL_INTERVAL_S
