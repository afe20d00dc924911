"""Warnings of `aulario status` about faults between machines: unreachable ports, and differing settings or keys."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from nodes.config.cluster import ClusterConfig
from nodes.config.digests import server_digests, web_digests
from nodes.keys.allow_list import AllowList
from ops.cluster.status_polling import Plain, is_expected, label, processes_in
from ops.config.machines import Machine, machines_of


def difference_warnings(config: ClusterConfig, cluster_status: Mapping[str, Any], cluster_option: str) -> Iterator[str]:
    """Yield a warning and the remedy for the processes whose settings or allowed keys differ from the others'."""
    processes = processes_in(cluster_status)
    local_settings = server_digests(config) | web_digests(config)
    settings_by_place = _find_outliers(config, processes, "configuration_digests", local_settings)
    for place, settings in settings_by_place.items():
        yield f"the configuration differs on {place}: {', '.join(settings)}"
    if settings_by_place:
        yield "  make these settings equal in every aulario.toml, then restart the processes that use the old values"

    kinds_by_place = _find_outliers(config, processes, "key_digests", AllowList(config.keys).digests)
    for place, kinds in kinds_by_place.items():
        yield f"the allowed keys differ on {place}: {', '.join(kinds)}"
    if kinds_by_place:
        yield f"  allow or revoke keys until every machine shows the same: aulario keys list {cluster_option}"
        yield f"  if a machine was replaced, run on each other one: aulario accept-machine NAME.keys {cluster_option}"


def _find_outliers(
    config: ClusterConfig, processes: Sequence[Plain], field: str, local_digests: Mapping[str, str]
) -> dict[str, list[str]]:
    """Return the names of the digests in `field` that differ from the majority's, by the place that reports them.

    Each machine has one vote, however many processes it runs. This machine's files break a tie.
    """
    machine_of = _machines_by_process(config)
    reporters: dict[str, dict[str, list[str]]] = {}
    for process in processes:
        for name, digest in (process[field] or {}).items():  # earlier releases report none
            reporters.setdefault(name, {}).setdefault(digest, []).append(label(process))

    outliers: dict[str, list[str]] = {}
    for name, labels_by_digest in reporters.items():
        votes = {}
        for digest, labels in labels_by_digest.items():
            machines = {machine_of[process].name for process in labels}
            votes[digest] = len(machines), digest == local_digests.get(name, "")
        majority = max(votes, key=votes.__getitem__)
        for digest, labels in labels_by_digest.items():
            if digest != majority:
                outliers.setdefault(_describe_place(labels, machine_of), []).append(name)
    return outliers


def connection_warnings(config: ClusterConfig, cluster_status: Mapping[str, Any], cluster_option: str) -> Iterator[str]:
    """Yield a warning and the remedy for each port that a server or this machine cannot reach."""
    processes = processes_in(cluster_status)
    running = {label(process) for process in processes if process["alive"]}
    is_blocked = False
    for server in cluster_status["servers"]:
        for peer, endpoints in (server["unreachable"] or {}).items():
            if peer in running:
                is_blocked = True
                yield f"{label(server)} cannot connect to {peer} at {', '.join(endpoints)}"
    if is_blocked:
        yield "  open these ports in the firewall, and check that both machines allow each other's keys"

    machines = machines_of(config)
    if len(machines) == 1:
        for interface in cluster_status["web_interfaces"]:
            if interface["expected"] and not interface["alive"]:
                yield f"{label(interface)} is down, so pages and the API are unavailable: aulario web {cluster_option}"
        return  # the table shows which other processes are down
    machine_of = _machines_by_process(config)
    connected = connected_processes(cluster_status)
    has_run = any(process.get("epoch") for process in processes)
    missing: dict[str, list[Plain]] = {}
    for process in processes:
        if not process["alive"] and is_expected(process) and process["foreign"] is None:
            missing.setdefault(machine_of[label(process)].name, []).append(process)
    for machine in machines:
        if machine.name not in missing:
            continue
        labels = [label(process) for process in missing[machine.name]]
        urls = [process["http"] for process in missing[machine.name]]
        yield f"no answer from {_describe_place(labels, machine_of)} at {_shorten(urls)}"
        if connected.intersection(labels):
            yield "  a server is connected to it, so open its HTTP ports to this machine, or resume it if it is paused"
            continue
        if any(machine_of[name] == machine for name in running):
            yield f"  on {machine.host}, restart the services or `aulario up`, and check the firewall"
            continue
        yield f"  on {machine.host}, start the services or `aulario up`, and check the firewall"
        if has_run:
            yield f"  if the machine is lost, {_replacement_advice(machine, cluster_option)}"


def connected_processes(cluster_status: Mapping[str, Any]) -> set[str]:
    """Return the names of the processes to which a server has a working connection."""
    return {name for server in cluster_status["servers"] for name in server["connected"] or ()}


def _replacement_advice(machine: Machine, cluster_option: str) -> str:
    if machine.has_witness and machine.servers:
        return f"run `aulario backup TARGET {cluster_option}` on a surviving server, then `aulario restore`"
    if machine.has_witness:
        return f"stop all servers and run: aulario replace-witness new {cluster_option}"
    return f"run on a surviving server: aulario replace-machine {machine.name} {cluster_option}"


def _machines_by_process(config: ClusterConfig) -> dict[str, Machine]:
    machines = machines_of(config)
    machine_of = {part.name: machines[0] for part in config.parts}
    for machine in machines:
        web_names = [f"web-{server.name}" for server in machine.servers]
        machine_of |= dict.fromkeys(machine.process_names + web_names, machine)
    return machine_of


def _describe_place(labels: Sequence[str], machine_of: Mapping[str, Machine]) -> str:
    """Return a text such as `machine b (server-b, web-b)`, or only the processes if the cluster has one machine."""
    if len({machine.name for machine in machine_of.values()}) == 1:
        return _shorten(labels)
    names = dict.fromkeys(machine_of[process].name for process in labels)
    return f"machine {' and '.join(names)} ({_shorten(labels)})"


def _shorten(items: Sequence[str]) -> str:
    return ", ".join(items) if len(items) <= 3 else f"{', '.join(items[:2])} and {len(items) - 2} more"
