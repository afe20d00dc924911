"""Warnings of `aulario status` about faults between machines: unreachable ports, and differing settings or keys."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from nodes.config.cluster import ClusterConfig
from nodes.config.digests import server_digests, web_digests
from nodes.keys.allow_list import AllowList
from ops.cluster.status_polling import Plain, connected_processes, process_entries, process_label, should_be_running
from ops.config.machines import Machine, list_machines


def settings_mismatch_warnings(
    config: ClusterConfig, cluster_status: Mapping[str, Any], cluster_option: str
) -> Iterator[str]:
    """Yield a warning and the remedy for the processes whose settings or allowed keys differ from the others'."""
    processes = process_entries(cluster_status)
    local_settings = server_digests(config) | web_digests(config)
    settings_by_place = _find_mismatched_digests(config, processes, "configuration_digests", local_settings)
    for place, settings in settings_by_place.items():
        yield f"the configuration differs on {place}: {', '.join(settings)}"
    if settings_by_place:
        yield "  make these settings equal in every aulario.toml, then restart the processes with old values"

    kinds_by_place = _find_mismatched_digests(config, processes, "key_digests", AllowList(config.keys).digests)
    for place, kinds in kinds_by_place.items():
        yield f"the allowed keys differ on {place}: {', '.join(kinds)}"
    if kinds_by_place:
        yield f"  allow or revoke keys until every machine shows the same: aulario keys list {cluster_option}"
        yield f"  if a machine was replaced, run on each other one: aulario accept-machine NAME.keys {cluster_option}"


def _find_mismatched_digests(
    config: ClusterConfig, processes: Sequence[Plain], field: str, local_digests: Mapping[str, str]
) -> dict[str, list[str]]:
    """Return the names of the digests in `field` that differ from the majority's, by the place that reports them.

    Each machine has one vote, however many processes it runs. This machine's files break a tie.
    """
    machine_of = _machines_by_process(config)
    reporters: dict[str, dict[str, list[str]]] = {}
    for process in processes:
        for name, digest in (process[field] or {}).items():  # earlier releases report none
            reporters.setdefault(name, {}).setdefault(digest, []).append(process_label(process))

    outliers: dict[str, list[str]] = {}
    for name, labels_by_digest in reporters.items():
        votes = {}
        for digest, labels in labels_by_digest.items():
            machines = {machine_of[process].name for process in labels}
            votes[digest] = len(machines), digest == local_digests.get(name, "")
        majority = max(votes, key=votes.__getitem__)
        for digest, labels in labels_by_digest.items():
            if digest != majority:
                outliers.setdefault(_describe_machines(labels, machine_of), []).append(name)
    return outliers


def connection_warnings(config: ClusterConfig, cluster_status: Mapping[str, Any], cluster_option: str) -> Iterator[str]:
    """Yield a warning and the remedy for each port that a server or this machine cannot reach."""
    processes = process_entries(cluster_status)
    running = {process_label(process) for process in processes if process["alive"]}
    is_blocked = False
    for server in cluster_status["servers"]:
        for peer, endpoints in (server["unreachable"] or {}).items():
            if peer in running:
                is_blocked = True
                yield f"{process_label(server)} cannot connect to {peer} at {', '.join(endpoints)}"
    if is_blocked:
        yield "  open these ports in the firewall, and check that both machines allow each other's keys"

    machines = list_machines(config)
    if len(machines) == 1:
        for interface in cluster_status["web_interfaces"]:
            if interface["expected"] and not interface["alive"]:
                yield (
                    f"{process_label(interface)} is down, so pages and the API are unavailable: "
                    f"aulario web {cluster_option}"
                )
        return  # the table shows which other processes are down
    machine_of = _machines_by_process(config)
    connected = connected_processes(cluster_status)
    missing: dict[str, list[Plain]] = {}
    for process in processes:
        if not process["alive"] and should_be_running(process) and process["foreign"] is None:
            missing.setdefault(machine_of[process_label(process)].name, []).append(process)
    stopped_machines = []
    for machine in machines:
        if machine.name not in missing:
            continue
        labels = [process_label(process) for process in missing[machine.name]]
        urls = [process["http"] for process in missing[machine.name]]
        yield f"no answer from {_describe_machines(labels, machine_of)} at {abbreviate_list(urls)}"
        if connected.intersection(labels):
            yield "  a server is connected to it, so open its HTTP ports to this machine, or resume it if it is paused"
            continue
        if any(machine_of[name] == machine for name in running):
            yield f"  on {machine.host}, restart the services or `aulario up`, and check the firewall"
            continue
        yield f"  on {machine.host}, start the services or `aulario up`, and check the firewall"
        stopped_machines.append(machine)
    if any(process.get("epoch") for process in processes):  # otherwise they have not joined yet
        yield from _replacement_advice(stopped_machines, cluster_status, cluster_option)


def _replacement_advice(
    machines: Sequence[Machine], cluster_status: Mapping[str, Any], cluster_option: str
) -> Iterator[str]:
    """Yield the commands to run if these machines are permanently lost."""
    if _needs_restore(machines, cluster_status):
        names = " and ".join(machine.name for machine in machines)
        subject = f"machines {names} are" if len(machines) > 1 else f"machine {names} is"
        yield f"if {subject} lost, the cluster must be restored from a backup with `aulario restore`"
        if any(server["alive"] for server in cluster_status["servers"]):
            yield f"  first, on a surviving server: aulario backup --final TARGET {cluster_option}"
        return
    for machine in machines:
        if machine.has_witness:
            remedy = f"stop all servers and run: aulario replace-witness new {cluster_option}"
        else:
            remedy = f"run on a surviving server: aulario replace-machine {machine.name} {cluster_option}"
        yield f"if machine {machine.name} is lost, {remedy}"


def _needs_restore(lost_machines: Sequence[Machine], cluster_status: Mapping[str, Any]) -> bool:
    """Return whether the loss includes every in-sync server, or the witness and a server that its rebuild needs."""
    if "witness" not in cluster_status:
        return False  # NATS has the log
    newest = max(*cluster_status["servers"], cluster_status["witness"], key=lambda process: process["epoch"] or 0)
    in_sync = set(newest["in_sync"] or ())
    lost_servers = {server.name for machine in lost_machines for server in machine.servers}
    for machine in lost_machines:
        if machine.has_witness:
            return bool(machine.servers or in_sync & lost_servers)
    return bool(in_sync) and in_sync <= lost_servers


def _machines_by_process(config: ClusterConfig) -> dict[str, Machine]:
    machines = list_machines(config)
    machine_of = {part.name: machines[0] for part in config.parts}
    for machine in machines:
        web_names = [f"web-{server.name}" for server in machine.servers]
        machine_of |= dict.fromkeys(machine.process_names + web_names, machine)
    return machine_of


def _describe_machines(labels: Sequence[str], machine_of: Mapping[str, Machine]) -> str:
    """Return a text such as `machine b (server-b, web-b)`, or only the processes if the cluster has one machine."""
    if len({machine.name for machine in machine_of.values()}) == 1:
        return abbreviate_list(labels)
    names = dict.fromkeys(machine_of[process].name for process in labels)
    return f"machine {' and '.join(names)} ({abbreviate_list(labels)})"


def abbreviate_list(items: Sequence[str]) -> str:
    return ", ".join(items) if len(items) <= 3 else f"{', '.join(items[:2])} and {len(items) - 2} more"
