"""Cold standby for the lock service: the second instance starts only after the first has failed.

The standby uses no resources until then, but no messages can be sent for a few seconds during the failover.
"""

import time
from collections.abc import Sequence
from pathlib import Path
from typing import Any, Final

from nodes.chat.principals import LOCK
from nodes.config.cluster import ClusterConfig
from nodes.replication.status_client import fetch_status
from ops.cluster.launcher import RunningCluster, process_cli_arguments

LOOK_S: Final = 0.5
STARTED_WITHIN_S: Final = 10.0
"""Time allowed for a new lock service to register."""

SEEN_AGAIN_S: Final = 1.5
"""How long a previously registered lock service may be missing before it is considered failed."""


class LockServiceMonitor:
    """Poll the chat's service registry (binder) to detect that no lock service is registered.

    After a lock service or the binder starts, the lock service has STARTED_WITHIN_S to register.
    """

    def __init__(self, config: ClusterConfig) -> None:
        self._binder_url = config.service_config("binder").http
        self._binder_pid: Any = None
        self._next_poll_s = 0.0
        self.restart_grace_period()

    def restart_grace_period(self) -> None:
        """Restart the grace period, because a lock service has just been started."""
        self._registration_deadline_s = time.monotonic() + STARTED_WITHIN_S

    def is_registration_overdue(self) -> bool:
        """Return whether no lock service has been registered for longer than the grace period."""
        now_s = time.monotonic()
        if now_s < self._next_poll_s:
            return False
        self._next_poll_s = now_s + LOOK_S
        status = fetch_status(self._binder_url)
        if status is not None and status["pid"] != self._binder_pid:
            self._binder_pid = status["pid"]
            self.restart_grace_period()
        if status is not None and status.get("lock_services"):
            self._registration_deadline_s = now_s + SEEN_AGAIN_S
        return status is not None and now_s > self._registration_deadline_s


class LockServiceStandby:
    """Fail over between the lock services of a cluster run by `aulario up`. Call `fail_over_if_needed` periodically."""

    def __init__(self, cluster: RunningCluster, directory: Path) -> None:
        self._cluster = cluster
        self._directory = directory.absolute()
        self._lock_service_names = [part.name for part in cluster.config.parts if part.name.startswith(f"{LOCK}-")]
        self.active = self._lock_service_names[0]
        self._monitor = LockServiceMonitor(cluster.config)

    def fail_over_if_needed(self, exited: Sequence[str]) -> str | None:
        """Start the other lock service if the active one has exited (is in `exited`) or is no longer registered.

        Return a message describing the failover, or None if there was none.
        """
        supervisor = self._cluster.supervisor
        if self.active in exited:
            reason = str(supervisor.exit_error(self.active))
        elif self._monitor.is_registration_overdue():
            reason = f"{self.active} is not responding"
        else:
            return None
        previous = self.active
        self.active = next(name for name in self._lock_service_names if name != self.active)
        supervisor.kill(previous)
        command = process_cli_arguments(self._cluster.config, self.active)
        supervisor.start({self.active: [*command, "--dir", str(self._directory)]})
        self._monitor.restart_grace_period()
        return f"{reason}; {self.active} takes its place"
