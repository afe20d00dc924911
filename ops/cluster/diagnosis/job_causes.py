"""Internal: warnings about background jobs that fail or are overdue."""

from __future__ import annotations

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
    """Warn if a cluster was backed up before, but not recently on any machine."""
    ages = []
    for label, name, job in cluster.jobs():
        if name == "backup" and job["last_success_age_s"] is not None:
            ages.append((job["last_success_age_s"], cluster.machine_of[label]))
    age_s, machine = min(ages, default=(0, None))
    if age_s > BACKUP_AGE_MAX_S:
        step = Text("schedule_backup", option=cluster.observer["cluster_option"])
        yield DetectedCause(Text("backup_outdated", days=age_s // DAY_S), machine, [step], is_warning=True)
