"""Checks at the end of a test: the servers' logs are intact, identical, valid and match the clients' results."""

import json
from pathlib import Path
from typing import Any

from ops.log.audit import find_rule_violations
from ops.log.reader import committed_batches, open_log_readonly
from projections.rooms.audit.client_observations import ObservedAllocation
from projections.rooms.domain.transaction_ids import transaction_id_of
from projections.rooms.history.export import EventExporter
from tests.process.running_cluster import RunningCluster, aulario, wait_for
from tests.process.wire_client import Message

LATER_STATUSES = ("UNAVAILABLE", "UNKNOWN", "INVALID")


class Journal:
    """Records every final result that clients received. A transaction id must always get the same result (A10)."""

    def __init__(self) -> None:
        self._first: dict[tuple[int, str], Message] = {}

    def saw(self, faculty_id: int, result: Message) -> Message:
        """Record a result message and return it."""
        if result["status"] not in LATER_STATUSES:
            first = self._first.setdefault((faculty_id, result["transaction_id"]), result)
            assert _without_copies(first) == _without_copies(result), "one transaction, two results"
        return result

    def accepted(self) -> list[ObservedAllocation]:
        """Return the results with status ACCEPTED, for the log checker."""
        return [
            ObservedAllocation(
                transaction_id,
                faculty_id,
                res["recibo"]["seq"],
                res["recibo"]["hash"],
                res["aulas"],
                res["laboratorios"],
                res["moviles"],
                res["recibo"]["epoch"],
            )
            for (faculty_id, transaction_id), res in self._first.items()
            if res["status"] == "ACCEPTED"
        ]


def _without_copies(result: Message) -> Message:
    """Return a result without its replica count, which may differ between retries."""
    receipt = {key: value for key, value in result.get("recibo", {}).items() if key != "copias"}
    return {**result, "recibo": receipt}


def data_dirs(cluster: RunningCluster) -> list[Path]:
    """The servers' data directories."""
    return [Path(server["data"]) for server in cluster.ready["servers"]]


def wait_at_rest(cluster: RunningCluster) -> int:
    """Wait until all servers have the same, fully committed log, and return its seq. Holds may still expire later."""

    def at_rest() -> int | None:
        ends = set()
        for data in data_dirs(cluster):
            with open_log_readonly(data) as log:
                ends.add((log.head(), log.commit_seq()))
        is_settled = len(ends) == 1 and all(head.seq == commit_seq for head, commit_seq in ends)
        return ends.pop()[1] if is_settled else None

    return wait_for(at_rest, "equal logs at rest")


def export(data: Path) -> list[dict[str, Any]]:
    """Return every committed event, as `aulario log export` prints it."""
    process = aulario("log", "export", data, "-o", "json")
    assert process.returncode == 0, process.stderr
    return [json.loads(line) for line in process.stdout.splitlines()]


def events_of(data: Path, transaction_id: str) -> list[dict[str, Any]]:
    """Wait until a server has committed its whole log, and return a transaction's events in order."""

    def settled() -> bool:
        with open_log_readonly(data) as log:
            return log.head().seq == log.commit_seq()

    wait_for(settled, f"a commit point at the head of {data}")
    exporter = EventExporter()
    events = [event for batch in _batches(data) for event in exporter.export_batch(batch)]
    return [event for event in events if event["body"].get("transaction_id") == transaction_id]


def is_written(data: Path, transaction_id: str, after_seq: int) -> bool:
    """Return whether a server's log has an event of this transaction, committed or not."""
    with open_log_readonly(data) as log:
        entries = [entry for batch in log.batches(after_seq + 1) for entry in batch.entries]
    return any(transaction_id_of(entry.request_id) == transaction_id for entry in entries)


def askers_after(cluster: RunningCluster, seq: int) -> list[str]:
    """Return the actors of the events after `seq`.

    The cluster's own events are left out, because on a busy machine it may record a lagging backup at any time.
    """
    active = cluster.active()
    data = Path(active["data"])

    def holds_all() -> bool:
        with open_log_readonly(data) as log:
            return log.head().seq >= active["seq"]

    wait_for(holds_all, "what is decided in the log")
    with open_log_readonly(data) as log:
        entries = [entry for batch in log.batches(seq + 1) for entry in batch.entries]
    return [entry.actor for entry in entries if entry.actor != "es"]


def check(cluster: RunningCluster, journal: Journal) -> None:
    """Check that both logs are intact, identical and valid, and contain each accepted result at its seq and hash."""
    cluster.wait_in_sync()
    end = wait_at_rest(cluster)
    for data in data_dirs(cluster):
        verified = aulario("log", "verify", data)
        assert verified.returncode == 0, verified.stderr
    first, *other_logs = [
        [batch.data for batch in _batches(data) if batch.last_seq <= end] for data in data_dirs(cluster)
    ]
    assert all(other == first for other in other_logs), "the servers' logs differ"
    with open_log_readonly(data_dirs(cluster)[0]) as log:
        assert find_rule_violations(log, journal.accepted()) == []


def _batches(data: Path) -> list[Any]:
    with open_log_readonly(data) as log:
        return list(committed_batches(log))
