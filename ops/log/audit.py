"""Check the logs for allocation and replication errors, independently of the code that wrote them."""

from bisect import bisect_left
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import chain
from pathlib import Path
from typing import Any, NamedTuple

from es.codec import Batch
from es.log.lmdb_log import LmdbLog
from es.replication.log_invariants import BrokenRule, LogInvariantChecker
from ops.log.backup_directory import check_backup_is_complete
from ops.log.commit_points import CommittedEvent
from ops.log.reader import (
    committed_batches,
    open_log_readonly,
    read_commit_points,
)
from ops.log.saved_results import RECEIPT, LoggedOutcomes, SavedResults, find_receipts_beyond_log
from projections.chat.checker import MembershipChecker
from projections.rooms.audit.checker import ERASURE_HINT, audit_rooms
from projections.rooms.audit.client_observations import Seen


def find_rule_violations(
    log: LmdbLog, client_results: Iterable[Seen] = (), commit_seq: int | None = None
) -> list[BrokenRule]:
    """Return a log's violations of the replication, room and chat rules, and conflicts with the results clients saw.

    Events are checked up to `commit_seq`, by default the log's own commit point.
    """
    return _audit_log(log, client_results, commit_seq).violations


class _LogAudit(NamedTuple):
    violations: list[BrokenRule]
    collisions: Callable[[], list[str]]


def _audit_log(log: LmdbLog, client_results: Iterable[Seen], commit_seq: int | None) -> _LogAudit:
    checkers = LogInvariantChecker(), MembershipChecker()
    violations: list[BrokenRule] = []

    def checked_batches() -> Iterator[Batch]:
        for batch in committed_batches(log, commit_seq=commit_seq):
            for checker in checkers:
                violations.extend(checker.check_batch(batch))
            yield batch

    rooms = audit_rooms(checked_batches(), client_results)
    return _LogAudit([*rooms.violations, *violations], rooms.collisions)


def check_logs(
    data_dirs: tuple[Path, ...],
    results: SavedResults | None = None,
    not_here: Sequence[str] = (),
    position: CommittedEvent | None = None,
    *,
    has_every_log: bool = False,
) -> dict[str, Any]:
    """Check the logs for rule violations, and compare them with each other and with clients' `results`. Return a dict:

    ok                True if there are no violations
    logs              each log's number of committed events and its violations
    logs_equal        whether all logs are equal up to `compared_to_seq`, the lowest commit point; None for one log
    differ_at_seq     the first event at which the logs differ; absent if they are equal
    not_here          the servers with logs on other machines
    receipts          counts and violations of `results`; absent without them
    warnings          the rooms that two open terms use at the same time; absent if there are none

    A receipt beyond the end of every log is a violation, unless a log is on another machine. The receipts and the
    primary's `position` extend the logs' commit points (see `commit_points`). Raise LogError or PermissionError.
    """
    saved_results = results or SavedResults()
    outcomes = LoggedOutcomes()
    for path in data_dirs:
        with open_log_readonly(path) as log:
            check_backup_is_complete(path, log)
    proofs = [CommittedEvent(result.seq, result.hash) for result in saved_results.observations]
    if position is not None:
        proofs.append(position)
    commit_seqs = read_commit_points(data_dirs, proofs, has_every_log=has_every_log)
    longest = max(data_dirs, key=commit_seqs.__getitem__)
    differ_at = first_differing_seq(data_dirs)
    violations: dict[Path, list[BrokenRule]] = {}
    warnings: list[str] = []
    for path in (longest,) if differ_at is None else data_dirs:  # equal logs break the same rules
        with open_log_readonly(path) as log:
            end = commit_seqs[path]
            violations[path], collisions = _audit_log(
                log, [result for result in saved_results.observations if result.seq <= end], end
            )
            if path == longest:
                warnings = collisions()
            if saved_results.refusals:
                outcomes.record_batches(committed_batches(log, commit_seq=end))
    logs = [_log_findings(path, end, violations.get(path, violations[longest])) for path, end in commit_seqs.items()]
    receipts = _receipt_findings(
        saved_results, chain(*violations.values()), outcomes, commit_seqs[longest], has_all_logs=not not_here
    )
    return {
        "ok": differ_at is None and not any(findings["violations"] for findings in (*logs, receipts)),
        "logs_equal": None if len(data_dirs) == 1 else differ_at is None,
        "compared_to_seq": min(commit_seqs.values()),
        "logs": logs,
        "not_here": list(not_here),
        **({} if differ_at is None else {"differ_at_seq": differ_at}),
        **({"warnings": warnings} if warnings else {}),
        **({} if results is None else {"receipts": receipts}),
    }


def erasure_may_explain(findings: dict[str, Any]) -> bool:
    """Return whether an audit failed only because of receipt hashes that a logged erasure may have changed."""
    if "differ_at_seq" in findings or any(log["violations"] for log in findings["logs"]):
        return False
    if any(comparison["contradiction"] for comparison in findings.get("checkpoints", ())):
        return False
    violations = findings["receipts"]["violations"] if "receipts" in findings else []
    return bool(violations) and all(violation.endswith(ERASURE_HINT) for violation in violations)


def _log_findings(path: Path, end: int, violations: Iterable[BrokenRule]) -> dict[str, Any]:
    messages = _format_violations(
        violation for violation in violations if violation.rule != RECEIPT and violation.seq <= end
    )
    return {"data": str(path), "events": end, "violations": messages}


def _receipt_findings(
    saved_results: SavedResults,
    violations: Iterable[BrokenRule],
    outcomes: LoggedOutcomes,
    end: int,
    *,
    has_all_logs: bool,
) -> dict[str, Any]:
    """Return the counts of saved results, and the ones that the logs contradict. `end` is the longest log's end."""
    contradictions = dict.fromkeys(violation for violation in violations if violation.rule == RECEIPT)
    beyond_end = find_receipts_beyond_log(end, saved_results.observations)
    refusals = outcomes.find_contradicted_refusals(saved_results.refusals, are_all=has_all_logs)
    messages = _format_violations(
        [*saved_results.violations, *contradictions, *(beyond_end if has_all_logs else []), *refusals]
    )
    return saved_results.count_by_category() | {"beyond": len(beyond_end), "violations": messages}


def _format_violations(violations: Iterable[BrokenRule]) -> list[str]:
    return [f"seq {seq}: {rule}: {message}" for seq, rule, message in violations]


def first_differing_seq(data_dirs: Sequence[Path]) -> int | None:
    """Return the sequence number of the first event, committed in all logs, at which they differ, or None."""
    differences = [_bisect_first_difference(data_dirs[0], other_dir) for other_dir in data_dirs[1:]]
    return min((seq for seq in differences if seq is not None), default=None)


def _bisect_first_difference(path: Path, other_path: Path) -> int | None:
    """Find the first differing event by bisection. Hashes are chained, so all hashes after it differ too."""
    with open_log_readonly(path) as log, open_log_readonly(other_path) as other_log:

        def logs_differ_at(seq: int) -> bool:
            return log.stamp_at(seq) != other_log.stamp_at(seq)

        end = min(log.commit_seq(), other_log.commit_seq())
        if end == 0 or not logs_differ_at(end):
            return None
        return 1 + bisect_left(range(1, end + 1), True, key=logs_differ_at)
