"""Turn observations into one verdict and the independent causes, each with its next step."""

import tomllib
from collections.abc import Container, Mapping
from functools import cache
from pathlib import Path
from typing import Any, Final, NamedTuple

from ops.cluster.diagnosis import job_causes, mismatch_causes, process_causes, replication_causes, reserve_causes
from ops.cluster.diagnosis.cause import DetectedCause, Text, abbreviate_list
from ops.cluster.diagnosis.observations import Observations
from ops.cluster.status_polling import Plain, process_label, why_cluster_not_ready
from ops.text.translations import Translations

HEALTHY, AT_RISK, DOWN = "healthy", "at risk", "down"

CAUSE_FINDERS: Final = (
    process_causes.find_used_ports,
    reserve_causes.find_unknown_reserve,
    mismatch_causes.find_rejected_keys,
    process_causes.find_full_disks,
    mismatch_causes.find_edited_settings,
    mismatch_causes.find_different_settings,
    mismatch_causes.find_different_room_lists,
    mismatch_causes.find_different_allow_lists,
    process_causes.find_unresolved_names,
    process_causes.find_lost_address,
    process_causes.find_missing_processes,
    process_causes.find_blocked_links,
    replication_causes.find_failing_witness_disk,
    replication_causes.find_empty_witness,
    replication_causes.find_lost_log,
    replication_causes.find_stuck_primary,
    replication_causes.find_too_few_copies,
    replication_causes.find_different_states,
    replication_causes.find_waiting_servers,
    reserve_causes.find_lagging_reserve,
    replication_causes.find_waiting_interfaces,
    replication_causes.find_clock_skew,
    process_causes.find_certificate_problems,
    job_causes.find_failing_jobs,
    job_causes.find_outdated_backup,
    job_causes.find_pending_erasures,
    mismatch_causes.find_missing_time_zone,
    mismatch_causes.find_unfinished_upgrade,
    reserve_causes.find_missing_reserve,
)
"""Each comes before those that find its symptoms."""

NOTES: Final = ("never_started",)
"""The warnings that need no action in most clusters."""


class ReportedCause(NamedTuple):
    """A cause in the reader's language. `next_step` begins with its machine if the cluster has several."""

    code: str
    message: str
    machine: str | None
    next_step: str
    warning: bool


class Diagnosis(NamedTuple):
    """The verdict, its explanation, the causes with the warnings last, and the symptoms that they hide."""

    verdict: str
    summary: str
    causes: list[ReportedCause]
    symptoms: list[str]


def diagnose(status: Mapping[str, Any], language: str = "en", *, with_notes: bool = False) -> Diagnosis:
    """Return the diagnosis of a cluster status (see `Observations`), such as the output of `status -o json`.

    With `with_notes`, the texts call the causes in NOTES notes instead of warnings.
    """
    status, unused_faculties = _without_unused_faculties(status)
    cluster = Observations(status)
    translate = _load_texts(language)
    causes, symptoms = _separate_causes_from_symptoms(cluster)
    has_fault = any(not cause.is_warning for cause in causes)
    if not has_fault and (reason := why_not_ready(status, ignores_lag=True)):
        # The cluster is between two states, for example in a failover.
        causes.append(DetectedCause(Text("not_ready", reason=reason), None, [Text("repeat_status")]))
        has_fault = True
    if unused_faculties and cluster.can_commit:
        problem = Text("never_started", processes=abbreviate_list(map(process_label, unused_faculties)))
        ids = " ".join(str(faculty["id"]) for faculty in unused_faculties)
        step = Text("start_if_needed", ids=ids, option=cluster.observer["cluster_option"])
        causes.append(DetectedCause(problem, None, [step], is_warning=True))
    causes.sort(key=lambda cause: cause.is_warning)

    verdict, summary = _find_verdict(cluster, has_fault=has_fault)
    notes = NOTES if with_notes else ()
    if verdict == HEALTHY and (warnings := [cause for cause in causes if cause.problem.key not in notes]):
        summary = Text("healthy_with_warnings", count=len(warnings))
    return Diagnosis(
        verdict,
        translate(f"verdicts.{summary.key}", **summary.fields),
        [_report(cluster, cause, translate, notes) for cause in causes],
        [_report(cluster, symptom, translate, notes).message for symptom in symptoms],
    )


def why_not_ready(status: Mapping[str, Any], *, ignores_lag: bool = False) -> str | None:
    """Return why `status --wait` must keep waiting, or None once the cluster would survive the loss of a machine.

    With `ignores_lag`, the reserve may lag, which is only a warning.
    """
    if reason := why_cluster_not_ready(dict(status), ignores_lag=ignores_lag):
        return reason
    cluster = Observations(status)
    if cluster.witness_write_error is not None:
        return "the witness cannot write to its disk"
    if cluster.is_witness_empty:
        return "the witness has no register"
    if cluster.blocking_backups:
        return f"{cluster.primary} cannot commit"
    for label, process in cluster.processes.items():
        if label in cluster.servers and not cluster.reaches_witness(label):
            return f"{label} cannot connect to the witness"
        if process["disk"] and (process["disk"]["full"] or process["disk"]["read_only"]):
            return f"{label} cannot write to its disk"
        if process.get("expected") and process["waits_for"]:
            return f"{label}: {process['waits_for']}"
    # After a failover, the cluster needs the connections to the backup too.
    for link in cluster.blocked_links:
        if cluster.processes[link.source].get("expected", True):
            return f"{link.source} cannot connect to {link.target}"
    return None


def awaited_unused_faculties(status: Mapping[str, Any]) -> list[int]:
    """Return the ids of the faculties that were never started, if `status --wait` waits for nothing else."""
    status, unused_faculties = _without_unused_faculties(status)
    return [] if why_not_ready(status) else [faculty["id"] for faculty in unused_faculties]


def _without_unused_faculties(status: Mapping[str, Any]) -> tuple[Plain, list[Plain]]:
    """Set apart the faculties that were never started. The verdict ignores them, but `--wait` waits for them."""
    used, unused = [], []
    for faculty in status["faculties"]:
        is_port_unused = not faculty["alive"] and not faculty["foreign"]
        if is_port_unused and process_label(faculty) in status["observer"].get("never_started", ()):
            unused.append(faculty)
        else:
            used.append(faculty)
    return {**status, "faculties": used}, unused


def _separate_causes_from_symptoms(cluster: Observations) -> tuple[list[DetectedCause], list[DetectedCause]]:
    causes: list[DetectedCause] = []
    symptoms: list[DetectedCause] = []
    explained: set[str] = set()
    for find_causes in CAUSE_FINDERS:
        found = list(find_causes(cluster))
        for cause in found:
            (causes if explained.isdisjoint(cause.symptom_of) else symptoms).append(cause)
        # Only now, because causes of one kind are independent of each other.
        for cause in found:
            explained.update(cause.explained_processes)
    return causes, symptoms


def _find_verdict(cluster: Observations, *, has_fault: bool) -> tuple[str, Text]:
    if cluster.primary_lacking_copies:
        return DOWN, Text("cannot_commit", primary=cluster.primary_lacking_copies)
    if cluster.primary is None:
        return DOWN, Text("no_primary")
    if cluster.blocking_backups:
        return DOWN, Text("no_backup_or_witness", primary=cluster.primary, backups=", ".join(cluster.blocking_backups))
    if not cluster.can_commit:
        return DOWN, Text("cannot_commit", primary=cluster.primary)
    if not has_fault:
        return HEALTHY, Text("healthy")
    if cluster.witness is not None and cluster.in_sync == {cluster.primary}:
        return AT_RISK, Text("one_copy", primary=cluster.primary)
    if cluster.needs_every_copy:
        return AT_RISK, Text("no_spare_copy", servers=", ".join(sorted(cluster.in_sync)))
    # The connections of a backup that does not answer the observer are unknown.
    if not cluster.can_fail_over and cluster.in_sync - {cluster.primary} <= cluster.answering_processes:
        return AT_RISK, Text("no_failover", primary=cluster.primary)
    return AT_RISK, Text("degraded")


def _report(
    cluster: Observations, cause: DetectedCause, translate: Translations, notes: Container[str]
) -> ReportedCause:
    next_step = "; ".join(translate(f"steps.{clause.key}", **clause.fields) for clause in cause.next_step)
    if cause.machine is not None and len(cluster.hosts) > 1:
        next_step = translate("on_machine", machine=cause.machine, host=cluster.hosts[cause.machine], step=next_step)
    message = translate(f"causes.{cause.problem.key}", **cause.problem.fields)
    if cause.is_warning:
        message = translate("note" if cause.problem.key in notes else "warning", message=message)
    return ReportedCause(cause.problem.key, message, cause.machine, next_step, cause.is_warning)


@cache
def _load_texts(language: str) -> Translations:
    path = Path(__file__).parents[2] / f"data/diagnosis.{language}.toml"
    return Translations(language, tomllib.loads(path.read_text(encoding="utf-8")))
