"""Compare the results that clients received with the servers' logs, once the cluster is quiescent."""

import time
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from itertools import chain

from es.replication import events as kernel
from es.testing.checker import find_stale_requests
from nodes.config.cluster import ClusterConfig
from nodes.rooms.load.sustained_load import SustainedLoad
from ops.cluster.status_polling import fetch_cluster_status
from ops.log.audit import find_rule_violations, first_differing_seq
from ops.log.reader import committed_batches, open_log_readonly

POLL_S = 0.005
DRAINED_WITHIN_S = 40.0
AT_REST_WITHIN_S = 30.0
SHOWN_MAX = 5


@dataclass(slots=True, frozen=True)
class ConsistencyReport:
    """The findings of the log check, and statistics for the period under load.

    requests: Transactions that clients started.
    statuses: Completed transactions by status.
    lost: ACCEPTED results that are missing from the log or are recorded differently.
    duplicates: Rooms granted twice, and transactions decided twice.
    unknown: Transactions that never got a reply.
    stale_results: Results ordered in the log before a transaction that had completed when they were requested.
    contradictions: Results that changed when repeated, and requests rejected as invalid.
    violations: A message for each invariant violation.
    epochs: Epochs started since the load began.
    expired: Holds that expired since the load began.
    clock_anomalies: Wall-clock jumps that the primary logged since the load began.
    """

    requests: int
    statuses: Mapping[str, int]
    lost: int
    duplicates: int
    unknown: int
    stale_results: int
    contradictions: Sequence[str]
    violations: Sequence[str]
    logs_equal: bool
    epochs: Sequence[kernel.EpochStarted]
    expired: int
    clock_anomalies: int
    events: int

    @property
    def result_count(self) -> int:
        """The number of transactions that got a final result."""
        return sum(self.statuses.values())

    def violation_messages(self) -> list[str]:
        """Return a message for each violated guarantee."""
        counts = {
            "lost": self.lost,
            "granted or decided twice": self.duplicates,
            "never answered": self.unknown,
            "stale": self.stale_results,
        }
        messages = [f"{count} {label}" for label, count in counts.items() if count]
        if not self.logs_equal:
            messages.append("the logs differ")
        return messages + list(self.contradictions[:SHOWN_MAX]) + list(self.violations[:SHOWN_MAX])


def check_consistency(config: ClusterConfig, loads: Sequence[SustainedLoad], began_seq: int) -> ConsistencyReport:
    """Check the results that the load generators recorded against the cluster's logs, once the load has ended.

    A cluster that looks recovered may still be changing its in-sync set (the witness may receive a removal late), so
    the logs get up to `AT_REST_WITHIN_S` to become equal.
    """
    data_dirs = tuple(server.data for server in config.servers)
    logs_equal = poll_until(
        lambda: are_servers_converged(config) and first_differing_seq(data_dirs) is None, AT_REST_WITHIN_S, loads
    )
    journals = [load.journal for load in loads]
    epochs: list[kernel.EpochStarted] = []
    event_counts: Counter[str] = Counter()
    with open_log_readonly(config.servers[0].data) as log:
        for batch in committed_batches(log, began_seq + 1):
            for entry in batch.entries:
                event_counts[entry.type] += 1
                if entry.application == kernel.APPLICATION:
                    event = kernel.decode_event(entry)
                    if isinstance(event, kernel.EpochStarted):
                        epochs.append(event)
        violations = find_rule_violations(log, chain.from_iterable(journal.accepted for journal in journals))
        events = log.commit_seq()
    violation_counts = Counter(violation.rule for violation in violations)
    return ConsistencyReport(
        requests=sum(journal.begun for journal in journals),
        statuses=sum((journal.statuses for journal in journals), Counter()),
        lost=violation_counts["receipt"],
        duplicates=violation_counts["double-grant"] + violation_counts["one-outcome"],
        unknown=sum(load.in_flight for load in loads),
        stale_results=len(find_stale_requests(chain.from_iterable(journal.spans for journal in journals))),
        contradictions=[message for journal in journals for message in journal.contradictions],
        violations=[f"seq {seq}: {rule}: {message}" for seq, rule, message in violations],
        logs_equal=logs_equal,
        epochs=epochs,
        expired=event_counts["Expired"],
        clock_anomalies=event_counts["ClockAnomaly"],
        events=events,
    )


def drain_load(config: ClusterConfig, loads: Sequence[SustainedLoad]) -> None:
    """Stop the load generators, then wait for their pending transactions and for the servers' logs to be equal.

    Both waits have a timeout, after which the function returns normally.
    """
    for load in loads:
        load.drain()
    poll_until(lambda: all(load.in_flight == 0 for load in loads), DRAINED_WITHIN_S, loads)
    epoch = highest_epoch(config)
    poll_until(lambda: are_servers_converged(config, epoch), AT_REST_WITHIN_S, loads)


def poll_until(fact: Callable[[], bool], within_s: float, loads: Sequence[SustainedLoad] = ()) -> bool:
    """Poll the condition `fact` and return whether it became true within `within_s` seconds.

    If one of the load generators fails meanwhile, its exception is re-raised.
    """
    deadline_s = time.monotonic() + within_s
    while not fact():
        for load in loads:
            if load.failure is not None:
                raise load.failure
        if time.monotonic() > deadline_s:
            return False
        time.sleep(POLL_S)
    return True


def head_seq(config: ClusterConfig) -> int:
    """Return the sequence number of the last event in the first server's log."""
    with open_log_readonly(config.servers[0].data) as log:
        return log.head().seq


def highest_epoch(config: ClusterConfig) -> int:
    """Return the highest epoch that any server reports."""
    return max(server["epoch"] or 0 for server in fetch_cluster_status(config)["servers"])


def are_servers_converged(config: ClusterConfig, epoch: int = 0) -> bool:
    """Return whether all servers have the same log, fully committed and in `epoch` or later.

    The epoch is checked because servers report a new epoch before it appears in the log.
    """
    log_ends = set()
    for server in config.servers:
        with open_log_readonly(server.data) as log:
            log_ends.add((log.head(), log.commit_seq()))
    return len(log_ends) == 1 and all(head.seq == commit_seq and head.epoch >= epoch for head, commit_seq in log_ends)
