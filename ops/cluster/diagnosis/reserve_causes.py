"""Warnings that the reserve could not replace a failed server at once, or that the cluster has none."""

from collections.abc import Iterator

from ops.cluster.diagnosis.cause import DetectedCause, Text
from ops.cluster.diagnosis.observations import Observations
from ops.config.machines import WITNESS


def find_lagging_reserve(cluster: Observations) -> Iterator[DetectedCause]:
    label = cluster.reserve
    if label is None or label in cluster.in_sync or cluster.is_reserve_resting:
        return
    if label in cluster.answering_processes and cluster.can_commit:
        yield DetectedCause(
            Text("reserve_lagging", process=label),
            cluster.machine_of[label],
            [Text("wait", process=label)],
            symptom_of=[label, str(cluster.primary)],
            is_warning=True,
        )


def find_missing_reserve(cluster: Observations) -> Iterator[DetectedCause]:
    """Yield a warning if the witness's machine could protect the cluster better than it does."""
    if cluster.witness is None or cluster.primary is None:
        return
    beside_witness = cluster.servers.keys() & cluster.processes_on(cluster.machine_of[WITNESS])
    if len(cluster.servers) - len(beside_witness) != 2:
        return  # too few machines for a reserve, or enough servers without one
    allows_one_copy = cluster.servers[cluster.primary].get("min_copies") == 1
    if beside_witness and cluster.reserve is None:
        label = min(beside_witness)
        if not cluster.servers[label].get("is_reserve"):
            step = Text("mark_reserve", name=cluster.servers[label]["name"])
            yield DetectedCause(Text("reserve_unmarked", process=label), None, [step], is_warning=True)
    elif allows_one_copy and beside_witness:
        step = Text("raise_min_copies", option=cluster.observer["cluster_option"])
        yield DetectedCause(Text("reserve_unused"), None, [step], is_warning=True)
    elif allows_one_copy:
        step = Text("add_reserve", option=cluster.observer["cluster_option"])
        yield DetectedCause(Text("no_reserve"), cluster.machine_of[WITNESS], [step], is_warning=True)
