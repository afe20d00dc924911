"""Warnings about background jobs that fail or are overdue."""

from collections.abc import Iterator
from typing import Final

from ops.cluster.diagnosis.cause import DetectedCause, Text
from ops.cluster.diagnosis.observations import Observations

DAY_S: Final = 24 * 3600
BACKUP_AGE_MAX_S: Final = 2 * DAY_S
"""The alert BackupOutdated uses the same value."""

# The certificate has more specific warnings; see `find_certificate_problems`.
_TEXTS_BY_JOB: Final = {
    "backup": ("backup_failed", "repeat_backup"),
    "import": ("import_failed", "check_import"),
    "mail": ("mail_failed", "test_mail"),
    "oidc": ("oidc_failed", "check_oidc"),
    "snapshot": ("snapshot_failed", "check_snapshots"),
}


def find_failing_jobs(cluster: Observations) -> Iterator[DetectedCause]:
    option = cluster.observer["cluster_option"]
    for label, name, job in cluster.jobs():
        if job["failing"] and name in _TEXTS_BY_JOB:
            code, step = _TEXTS_BY_JOB[name]
            problem = Text(code, process=label, reason=job["last_error"])
            yield DetectedCause(problem, cluster.machine_of[label], [Text(step, option=option)], is_warning=True)


def find_outdated_backup(cluster: Observations) -> Iterator[DetectedCause]:
    """Warn if no machine has made a backup recently. A cluster on one machine may be a trial, and need none."""
    step = Text("schedule_backup", option=cluster.observer["cluster_option"])
    ages = []
    for label, name, job in cluster.jobs():
        if name == "backup" and job["last_success_age_s"] is not None:
            ages.append((job["last_success_age_s"], cluster.machine_of[label]))
    if ages:
        age_s, machine = min(ages)
        if age_s > BACKUP_AGE_MAX_S:
            yield DetectedCause(Text("backup_outdated", days=age_s // DAY_S), machine, [step], is_warning=True)
    # A server that does not answer may be the one with the backups.
    elif len(cluster.hosts) > 1 and cluster.servers.keys() <= cluster.answering_processes:
        age_s = cluster.observer.get("restore_age_s")  # a restored log is older than its cluster
        if age_s is None:
            age_s = max(server.get("log_age_s") or 0 for server in cluster.servers.values())
        if age_s > BACKUP_AGE_MAX_S:
            machine = cluster.machine_of[next(iter(cluster.servers))]
            yield DetectedCause(Text("backup_missing"), machine, [step], is_warning=True)


def find_pending_erasures(cluster: Observations) -> Iterator[DetectedCause]:
    orders = {order for server in cluster.servers.values() for order in server.get("pending_erasures") or ()}
    if orders:
        order = str(max(orders))  # an int would get a thousands separator, which the command refuses
        step = Text("erase", order=order, option=cluster.observer["cluster_option"])
        yield DetectedCause(Text("erasure_pending", order=order), None, [step], is_warning=True)
