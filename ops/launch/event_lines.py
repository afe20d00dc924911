"""Describe what happens in a running cluster, one line per event, for the console of `aulario up`.

Changes of primary, changes of the in-sync set and alerts are committed events, which the servers list in `/status`.
Only an outage is inferred from the servers' responses, because nothing can be logged while it lasts.
"""

import math
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, Final, NamedTuple

from ops.cluster.status_polling import Plain
from ops.launch.status_subscription import POLL_INTERVAL_S
from ops.text.formatting import printable_text

OUTAGE_REPORTED_AFTER_S: Final = 5.0
"""Longer than a failover takes with any timing profile."""

REJOIN_WITHIN_S: Final = 3.0
"""A new primary starts alone in the in-sync set. Servers that do not rejoin in this time are reported."""

POLLING_ERROR_S: Final = 1.5
"""How far an outage measured by polling may exceed the logged one before the logged one is taken to be incomplete."""

ALERT_LINES_MAX: Final = 5
ALERT_WINDOW_S: Final = 30.0
ALERT_TEXTS: Final = {
    "NOT_ENOUGH_ROOMS": "not enough rooms for a request in term {term}",
    "LABS_EXHAUSTED": "no labs are left in term {term}",
    "OVERLOAD": "the primary is overloaded and refuses requests",
}


class EventLine(NamedTuple):
    """A line for the console. `ts_us` is the log time of its event, or None if it describes the present."""

    text: str
    ts_us: int | None = None


class EventReporter:
    """Turn the statuses of a cluster's servers into lines. It uses no clock or socket.

    Events up to the cluster status `initial` are not reported. Times are seconds since then.
    """

    def __init__(self, initial: Mapping[str, Any]) -> None:
        servers = initial["servers"]
        names = [server["name"] for server in servers]
        newest = max(servers, key=lambda server: (bool(server["active"]), server["epoch"] or 0))
        self._primary: str = newest["name"]
        self._epoch: int = newest["epoch"] or 0
        self._last_alert_seq: int = max(server["commit"] or 0 for server in servers)
        reserve = {server["name"] for server in servers if server.get("is_reserve")}
        self._in_sync_tracker = None if "engine" in initial else _Copies(names, newest["in_sync"] or (), reserve)
        self._standby_tracker = _Standbys(names) if "engine" in initial else None
        self._outage_tracker = _ReportedOutage()
        self._alert_window_ends_s = 0.0
        self._alerts_in_window = 0

    def update(self, statuses: Sequence[Plain], now_s: float) -> list[EventLine]:
        """Return the lines that are due. `statuses` are the responses that have arrived since the last call."""
        lines: list[EventLine] = []
        for epoch in _new_events(statuses, "recent_epochs", "epoch", after=self._epoch):
            lines += self._on_epoch(epoch, now_s)
        for alert in _new_events(statuses, "recent_alerts", "seq", after=self._last_alert_seq):
            lines += self._on_alert(alert, now_s)
        # A resumed primary briefly claims to serve in its old epoch, and a new one may serve before it lists its epoch.
        current = [status for status in statuses if status["epoch"] == self._epoch or not _is_serving(status)]
        lines += self._outage_tracker.update(current, now_s)
        if self._in_sync_tracker is not None:
            lines += self._in_sync_tracker.in_sync_change_lines(now_s)
        if self._standby_tracker is not None:
            lines += self._standby_tracker.update(current, now_s)
        return lines

    def _on_epoch(self, epoch: Plain, now_s: float) -> Iterator[EventLine]:
        previous_primary = self._primary
        self._primary, self._epoch = epoch["primary"], epoch["epoch"]
        if epoch["cause"] not in ("shrink", "grow"):
            yield EventLine(
                _takeover_text(epoch, previous_primary, self._outage_tracker.record_recovery(now_s)), epoch["ts_us"]
            )
        if self._in_sync_tracker is not None:
            self._in_sync_tracker.on_epoch(epoch, previous_primary, now_s)
            yield from self._in_sync_tracker.in_sync_change_lines(now_s)

    def _on_alert(self, alert: Plain, now_s: float) -> Iterator[EventLine]:
        self._last_alert_seq = alert["seq"]
        if now_s >= self._alert_window_ends_s:
            self._alert_window_ends_s = now_s + ALERT_WINDOW_S
            self._alerts_in_window = 0
        self._alerts_in_window += 1
        if self._alerts_in_window <= ALERT_LINES_MAX:
            template = ALERT_TEXTS.get(alert["code"], "{code}")
            text = template.format(code=alert["code"], term=printable_text(alert["term"] or ""))
            yield EventLine(f"alert: {text} (seq {alert['seq']})", alert["ts_us"])
        elif self._alerts_in_window == ALERT_LINES_MAX + 1:
            pause_s = math.ceil(self._alert_window_ends_s - now_s)
            yield EventLine(f"alert: further alerts are only recorded in the log for the next {pause_s} s")


def _new_events(statuses: Iterable[Plain], list_key: str, position: str, *, after: int) -> list[Plain]:
    """Return the events in any server's `list_key` whose field `position` exceeds `after`, each once and in order."""
    events = {event[position]: event for status in statuses for event in status.get(list_key, ())}
    return [events[number] for number in sorted(events) if number > after]


def _is_primary(status: Plain) -> bool:
    return bool(status["active"] or status.get("lacks_copies"))  # a new primary needs the copies to become active


def _is_serving(status: Plain) -> bool:
    return status["active"] and not status["waits_for"]


def _takeover_text(epoch: Plain, previous_primary: str, polled_outage_s: float) -> str:
    logged_s = (epoch["silence_ms"] + epoch["promote_ms"]) / 1_000
    cause = "restart" if epoch["cause"] == "start" else epoch["cause"]
    # A server logs only the silence since it started, so its figure is too low if it was down itself.
    if cause != "restart" and polled_outage_s <= logged_s + POLLING_ERROR_S:
        duration = f"{logged_s:.2f} s after the last contact with {previous_primary}"
    else:
        duration = f"after about {max(polled_outage_s, 1):.0f} s without a primary"
    return f"{cause}: server {epoch['primary']} is primary, {duration} (epoch {epoch['epoch']})"


def _format_server_names(names: Iterable[str]) -> str:
    *first_names, last = sorted(names)
    return f"servers {', '.join(first_names)} and {last}" if first_names else f"server {last}"


class _ReportedOutage:
    """Track how long no server has been able to answer requests."""

    def __init__(self) -> None:
        self._last_served_s = 0.0
        self._is_reported = False
        self._waiting_status_by_server: dict[str, Plain] = {}

    def record_recovery(self, now_s: float) -> float:
        """Record that a primary serves. Return the length of the outage, accurate to about one polling interval."""
        # On average, polling notices both the start and the end of an outage half an interval off.
        length_s = max(now_s - self._last_served_s - POLL_INTERVAL_S, 0.0)
        self._last_served_s = now_s
        self._is_reported = False
        self._waiting_status_by_server.clear()
        return length_s

    def update(self, statuses: Iterable[Plain], now_s: float) -> Iterator[EventLine]:
        for status in statuses:
            self._waiting_status_by_server.pop(status["name"], None)
            if status["waits_for"]:
                self._waiting_status_by_server[status["name"]] = status
            if _is_serving(status):
                was_reported = self._is_reported
                length_s = self.record_recovery(now_s)
                if was_reported:
                    yield EventLine(f"server {status['name']} answers requests again, after about {length_s:.0f} s")
        if not self._is_reported and now_s - self._last_served_s >= OUTAGE_REPORTED_AFTER_S + POLL_INTERVAL_S:
            self._is_reported = True
            yield EventLine(self._describe_outage())

    def _describe_outage(self) -> str:
        duration = f"for {OUTAGE_REPORTED_AFTER_S:g} s"
        if not self._waiting_status_by_server:
            return f"no primary {duration}; `aulario status` shows which servers are down"
        status = max(self._waiting_status_by_server.values(), key=_is_primary)
        problem = "no commits" if _is_primary(status) else "no primary"
        return f"{problem} {duration}; server {status['name']}: {printable_text(status['waits_for'])}"


class _Copies:
    """Track the in-sync set: the servers that store every new event."""

    def __init__(self, servers: Iterable[str], in_sync: Iterable[str], reserve: set[str]) -> None:
        self._reserve = reserve
        self._last_reported_servers = self._expected_servers = frozenset(servers) - reserve
        self._in_sync = frozenset(in_sync)
        self._rejoin_deadline_s = REJOIN_WITHIN_S
        self._in_sync_changed_us: int | None = None

    def on_epoch(self, epoch: Plain, previous_primary: str, now_s: float) -> None:
        self._in_sync = frozenset(epoch["in_sync"])
        self._in_sync_changed_us = epoch["ts_us"]
        if epoch["cause"] == "shrink":
            self._expected_servers = self._in_sync
        elif epoch["cause"] != "grow":
            failed_servers = {previous_primary} if epoch["cause"] == "failover" else set()
            self._expected_servers = self._last_reported_servers - failed_servers
            self._rejoin_deadline_s = now_s + REJOIN_WITHIN_S

    def in_sync_change_lines(self, now_s: float) -> Iterator[EventLine]:
        if now_s < self._rejoin_deadline_s and not self._expected_servers <= self._in_sync:
            return
        previous_in_sync, current_in_sync = self._last_reported_servers, self._in_sync
        if previous_in_sync == current_in_sync or not current_in_sync:
            return
        self._last_reported_servers = current_in_sync
        if len(current_in_sync) == 1:
            text = f"second copy lost: only {_format_server_names(current_in_sync)} stores new events"
        elif len(previous_in_sync) == 1:
            text = f"second copy is back: {_format_server_names(current_in_sync)} store new events"
        elif self._reserve and previous_in_sync - current_in_sync == self._reserve:
            text = f"the reserve is no longer in sync: {_format_server_names(current_in_sync)} store new events"
        elif self._reserve and current_in_sync - previous_in_sync == self._reserve:
            replaced = previous_in_sync - current_in_sync
            change = f"replaces {_format_server_names(replaced)}" if replaced else "is in sync"
            text = f"the reserve {change}: {_format_server_names(current_in_sync)} store new events"
        elif lost_names := previous_in_sync - current_in_sync:
            text = (
                f"copy on {_format_server_names(lost_names)} lost: "
                f"{_format_server_names(current_in_sync)} store new events"
            )
        else:
            text = (
                f"copy on {_format_server_names(current_in_sync - previous_in_sync)} is back: "
                f"{_format_server_names(current_in_sync)} store new events"
            )
        yield EventLine(text, self._in_sync_changed_us)


class _Standbys:
    """Track which servers could take over if NATS stores the log, in which case there is no in-sync set."""

    def __init__(self, servers: Iterable[str]) -> None:
        self._last_ready_s_by_server = dict.fromkeys(servers, 0.0)
        self._lost_servers: set[str] = set()

    def update(self, statuses: Iterable[Plain], now_s: float) -> Iterator[EventLine]:
        for status in statuses:
            name = status["name"]
            if status["ready"] or status["active"]:  # a primary that cannot reach NATS is reported as an outage
                self._last_ready_s_by_server[name] = now_s
                if name in self._lost_servers:
                    self._lost_servers.remove(name)
                    yield EventLine(f"server {name} is back and in sync with the log in NATS")
        for name, ready_s in self._last_ready_s_by_server.items():
            if name not in self._lost_servers and now_s - ready_s >= REJOIN_WITHIN_S:
                self._lost_servers.add(name)
                yield EventLine(f"server {name} is down or not in sync with the log in NATS, and cannot take over")
