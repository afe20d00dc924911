"""Warnings that the reserve could not replace a failed server at once, or that it is missing or only partly added."""

from collections.abc import Iterator
from typing import Final

from ops.cluster.diagnosis.cause import ALLOW_LISTS, DetectedCause, Text
from ops.cluster.diagnosis.observations import Observations
from ops.config.machines import RESERVE, WITNESS

_ADDED_RESERVE: Final = f"server-{RESERVE}"


def find_unknown_reserve(cluster: Observations) -> Iterator[DetectedCause]:
    """Yield a cause for each machine on which `aulario add-reserve` has yet to run."""
    step = Text("pass_reserve_keys", option=cluster.observer["cluster_option"])
    # An observer that knows the reserve also sees that these servers refuse its connections, which is a fault.
    refused = {_ADDED_RESERVE} & cluster.answering_processes
    for label in _servers_without_reserve(cluster):
        if "servers" not in cluster.pending_settings(label):
            problem = Text("reserve_unknown", process=label)
            yield DetectedCause(
                problem, cluster.machine_of[label], [step], [ALLOW_LISTS, *refused], is_warning=not refused
            )


def settings_in_transition(cluster: Observations) -> set[str]:
    """Return the settings that differ while a reserve is being added. Following the majority could undo that."""
    names = {"servers", "servers.reserve"} if _servers_without_reserve(cluster) else set()
    if cluster.reserve is not None and _allows_one_copy(cluster):
        names.add("min_copies")
    return names


def _servers_without_reserve(cluster: Observations) -> list[str]:
    """Return the running servers that do not know the reserve which the witness's machine has gained."""
    # The observer's own configuration may lack the reserve, so only the witness's keys show that it exists.
    if cluster.witness is None or not (cluster.witness.get("allowed_keys") or {}).get(_ADDED_RESERVE):
        return []
    digests = {(process["configuration_digests"] or {}).get("servers") for process in cluster.processes.values()}
    if len(digests - {None}) == 1:  # no process has restarted yet, or the key remains from a removed reserve
        return []
    return [label for label, server in cluster.servers.items() if server["alive"] and not server.get("reserve")]


def _allows_one_copy(cluster: Observations) -> bool:
    """Return whether any server would confirm a booking on one disk as primary."""
    return any(server.get("min_copies") == 1 for server in cluster.servers.values())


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
    if cluster.witness is None or cluster.primary is None or _servers_without_reserve(cluster):
        return
    beside_witness = cluster.servers.keys() & cluster.processes_on(cluster.machine_of[WITNESS])
    if len(cluster.servers) - len(beside_witness) != 2:
        return  # too few machines for a reserve, or enough servers without one
    allows_one_copy = _allows_one_copy(cluster)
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
