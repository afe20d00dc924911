"""The next steps after a command could not reach the primary or a faculty."""

from ops.config.cluster_options import ClusterOptions
lazy from ops.cluster.diagnosis.live_status import observe_cluster
lazy from ops.cluster.diagnosis.verdict import DOWN, diagnose


def describe_outage(cluster: ClusterOptions) -> list[str]:
    """Return why the cluster cannot commit, as `aulario status` would, or nothing if it is not known to be down."""
    status = observe_cluster(cluster)
    diagnosis = diagnose(status)
    # A client's machine may have no access to the status ports of a healthy cluster.
    is_observable = status["observer"]["machine"] or any(server["alive"] for server in status["servers"])
    if diagnosis.verdict != DOWN or not is_observable:
        return []
    return [f"{cause.message}\n  {cause.next_step}" for cause in diagnosis.causes if not cause.warning]


def unreachable_cluster_advice(cluster: ClusterOptions, faculty_id: int | None = None) -> list[str]:
    """Return the lines of advice. An unreachable faculty is named only if starting it could help."""
    lines = describe_outage(cluster)
    flag = cluster.cluster_flag
    if not lines and faculty_id is not None:
        lines.append(f"To start this faculty, run on its machine:\n  aulario faculty {faculty_id} {flag}")
    return [
        *lines,
        "To see all processes and allowed keys, run:",
        f"  aulario status {flag}",
        f"  aulario keys list {flag}",
    ]
