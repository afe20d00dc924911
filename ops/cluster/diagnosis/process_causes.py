"""Causes on one machine or between two: ports, disks, certificates, names, missing processes and blocked links."""

from collections.abc import Collection, Iterator, Sequence
from typing import Final

from ops.cluster.diagnosis.cause import DetectedCause, Text, abbreviate_list
from ops.cluster.diagnosis.observations import BlockedLink, Observations
from ops.config.machines import WITNESS

FREE_PERCENT_MIN: Final = 5
"""The alert DiskFilling uses the same value."""


def find_used_ports(cluster: Observations) -> Iterator[DetectedCause]:
    for label, process in cluster.processes.items():
        if process["foreign"] is not None:
            problem = Text("port_in_use", process=label, other=process["foreign"], url=process["http"])
            yield DetectedCause(
                problem, cluster.machine_of[label], [Text("free_port", process=label)], explained_processes=[label]
            )


def find_full_disks(cluster: Observations) -> Iterator[DetectedCause]:
    """Yield a cause for each machine that cannot write, or whose disk is nearly full."""
    for machine in cluster.hosts:
        labels = cluster.processes_on(machine)
        reports = [cluster.processes[label] for label in labels]
        if machine == cluster.observer["machine"]:
            reports.append(cluster.observer)  # the full disk may have stopped every process
        disks = [report["disk"] for report in reports if report["disk"]]

        if unwritable := [disk for disk in disks if disk["full"] or disk["read_only"]]:
            path, is_read_only = unwritable[0]["path"], unwritable[0]["read_only"]
            problem = Text("disk_read_only" if is_read_only else "disk_full", machine=machine)
            step = [Text("repair_disk" if is_read_only else "free_space", path=path)]
            if stopped := [
                label for label in labels if label in cluster.missing_processes - cluster.connected_processes
            ]:
                step.append(_step_to_start(cluster, stopped))
            yield DetectedCause(problem, machine, step, explained_processes=stopped)
        elif filling := [disk for disk in disks if disk["free_bytes"] * 100 < disk["bytes"] * FREE_PERCENT_MIN]:
            disk = filling[0]
            problem = Text(
                "disk_filling", machine=machine, free=disk["free_bytes"] // 10**6, size=disk["bytes"] // 10**6
            )
            yield DetectedCause(problem, machine, [Text("free_space", path=disk["path"])], is_warning=True)


def find_certificate_problems(cluster: Observations) -> Iterator[DetectedCause]:
    """Yield a warning for each web interface whose certificate needs renewal, or whose renewed files are unusable."""
    for label, process in cluster.processes.items():
        if not (certificate := process.get("certificate")):
            continue
        machine = cluster.machine_of[label]
        day = certificate["expires"].partition("T")[0]
        step = [Text("replace_certificate", path=certificate["path"], key_path=certificate["key_path"])]
        if certificate["error"]:
            problem = Text("certificate_unusable", process=label, reason=certificate["error"].partition(";")[0])
            yield DetectedCause(problem, machine, step, is_warning=True)
        if certificate.get("needs_renewal"):
            code = "certificate_expired" if certificate["expires_in_s"] < 0 else "certificate_expiring"
            yield DetectedCause(Text(code, process=label, day=day), machine, step, is_warning=True)


def find_unresolved_names(cluster: Observations) -> Iterator[DetectedCause]:
    """Yield a cause for each machine on which a host name does not resolve."""
    own_machine = cluster.observer["machine"]
    for machine in dict.fromkeys([*cluster.hosts, own_machine]):
        labels = cluster.processes_on(machine)
        reports = [cluster.processes[label] for label in labels]
        if machine == own_machine:
            reports.append(cluster.observer)
        names = [item for report in reports for item in (report.get("unresolved_names") or {}).items()]
        if not names:
            continue
        # A name with a last known address does not explain why its host cannot be reached.
        unknown_hosts = {name for name, address in names if address is None}
        targets = {label for label, other in cluster.machine_of.items() if cluster.hosts[other] in unknown_hosts}
        affected = [link.source for link in cluster.blocked_links if link.source in labels and link.target in targets]
        if machine == own_machine:
            affected += targets & cluster.missing_processes
        problem = Text("name_unresolved", names=abbreviate_list(sorted(name for name, _ in names)))
        step = [Text("check_name_servers")]
        yield DetectedCause(problem, machine, step, explained_processes=affected, is_warning=not affected)


def find_lost_address(cluster: Observations) -> Iterator[DetectedCause]:
    """Yield a cause if the observer's machine lacks its configured address. No other machine can know that."""
    address = cluster.observer.get("lost_address")
    if address is None:
        return
    machine = cluster.observer["machine"]
    labels = cluster.processes_on(machine)
    # If a process answers at that address, the observer is another machine with a copy of the directory.
    if cluster.answering_processes.isdisjoint(labels):
        problem = Text("address_lost", machine=machine, address=address)
        yield DetectedCause(problem, machine, [Text("restore_address")], explained_processes=labels)


def find_missing_processes(cluster: Observations) -> Iterator[DetectedCause]:
    """Yield a cause for each machine on which a process does not answer."""
    missing = cluster.group_by_machine(
        label for label in cluster.missing_processes if not cluster.processes[label]["foreign"]
    )
    down_machines = []
    for machine, labels in missing.items():
        processes = abbreviate_list(labels)
        urls = abbreviate_list(cluster.processes[label]["http"] for label in labels)
        hung = [label for label in labels if label in cluster.connected_processes or cluster.processes[label]["pid"]]
        is_local = machine == cluster.observer["machine"] or len(cluster.hosts) == 1
        if not is_local and any(cluster.is_replicating(label) for label in labels):
            problem = Text("status_blocked", machine=machine, urls=urls)
            step = Text("open_all_ports")
        elif hung:
            problem = Text("not_responding", processes=abbreviate_list(hung))
            step = Text("resume") if is_local else Text("open_ports_or_resume", urls=urls)
        elif is_local or (cluster.answering_processes | cluster.connected_processes).intersection(
            cluster.processes_on(machine)
        ):
            problem = Text("process_down", processes=processes)
            step = _step_to_start(cluster, labels)
        else:
            down_machines.append(machine)
            continue
        yield DetectedCause(problem, machine, [step], explained_processes=labels, symptom_of=labels)

    is_alone = cluster.hosts.keys() - set(down_machines) == {cluster.observer["machine"]}
    for machine in down_machines:
        labels = missing[machine]
        problem = Text("machine_down", machine=machine, processes=abbreviate_list(labels))
        if not any(process.get("epoch") for process in cluster.processes.values()):
            steps = [Text("start_machine"), Text("join")]  # the cluster may never have run
        elif is_alone and not cluster.can_commit:
            # The observer may be the one that is cut off, while the other machines serve.
            problem = Text("isolated", machines=", ".join(down_machines))
            all_labels = [label for name in down_machines for label in missing[name]]
            steps = [Text("check_own_network"), Text("if_lost_see_guide")]
            yield DetectedCause(problem, cluster.observer["machine"], steps, explained_processes=all_labels)
            return
        else:
            steps = [Text("start_machine"), _step_if_lost(cluster, machine, down_machines)]
        yield DetectedCause(problem, machine, steps, explained_processes=labels, symptom_of=labels)


def _step_to_start(cluster: Observations, labels: Sequence[str]) -> Text:
    """Return how to start these processes of one machine without stopping a server that runs there."""
    option = cluster.observer["cluster_option"]
    running = cluster.answering_processes.intersection(cluster.processes_on(cluster.machine_of[labels[0]]))
    if cluster.observer["joined"] and running.isdisjoint(cluster.servers):
        return Text("restart_up" if running else "start_up", option=option)
    if not running and len(cluster.hosts) == 1 and option.startswith("--dir"):
        return Text("start_up", option=option)

    commands, faculty_ids = [], []
    for label in labels:
        kind, _, name = label.partition("-")
        if "part" in cluster.processes[label]:
            commands.append(f"chat part {label}")
        elif kind == "faculty":
            faculty_ids.append(name)
        else:
            commands.append(f"server {name}" if kind == "server" else kind)
    if faculty_ids:
        commands.append(f"faculty {' '.join(faculty_ids)}")
    return Text("start_processes", count=len(commands), commands=", ".join(f"`aulario {c} {option}`" for c in commands))


def _step_if_lost(cluster: Observations, machine: str, lost_machines: Collection[str]) -> Text:
    option = cluster.observer["cluster_option"]
    # The reserve's machine lacks the secrets that a bundle needs.
    regular_machines = [
        cluster.machine_of[label] for label, server in cluster.servers.items() if not server.get("is_reserve")
    ]
    survivors = [name for name in regular_machines if name not in lost_machines]
    if survivors and not _needs_restore(cluster, lost_machines):
        return Text("if_lost_replace", machine=machine, survivor=survivors[0], option=option)
    if cluster.can_commit or cluster.witness is None:
        return Text("if_lost_see_guide")
    return Text("if_lost_restore", option=option)


def _needs_restore(cluster: Observations, lost_machines: Collection[str]) -> bool:
    """Return whether the loss includes every in-sync server, or the witness and a server that its rebuild needs."""
    if cluster.witness is None:
        return False  # NATS has the log
    lost_servers = {label for label in cluster.servers if cluster.machine_of[label] in lost_machines}
    if cluster.reserve not in cluster.in_sync:
        lost_servers -= {cluster.reserve}  # the rebuild does not wait for a resting reserve
    witness_machine = cluster.machine_of[WITNESS]
    if witness_machine in lost_machines and lost_servers.intersection(cluster.processes_on(witness_machine)):
        return True
    if witness_machine in lost_machines or cluster.is_witness_empty:
        return bool(cluster.in_sync & lost_servers)
    return bool(cluster.in_sync) and cluster.in_sync <= lost_servers


def find_blocked_links(cluster: Observations) -> Iterator[DetectedCause]:
    """Yield a cause for each pair of machines between whose running processes a connection fails."""
    links_by_pair: dict[frozenset[str], list[BlockedLink]] = {}
    for link in cluster.blocked_links:
        pair = frozenset({cluster.machine_of[link.source], cluster.machine_of[link.target]})
        links_by_pair.setdefault(pair, []).append(link)

    for pair, links in links_by_pair.items():
        sources, targets = [link.source for link in links], [link.target for link in links]
        if len({cluster.machine_of[label] for label in targets}) > 1:
            first, second = sorted(pair)
            problem = Text("partition", first=first, second=second)
            yield DetectedCause(
                problem, None, [Text("open_both_firewalls")], explained_processes=sources, symptom_of=sources
            )
            continue
        endpoints = sorted({endpoint for link in links for endpoint in link.endpoints})
        problem = Text(
            "blocked_link",
            sources=abbreviate_list(sources),
            targets=abbreviate_list(targets),
            endpoints=abbreviate_list(endpoints),
        )
        ports = ", ".join(endpoint.rpartition(":")[2] for endpoint in endpoints)
        step = Text("open_ports", count=len(endpoints), ports=ports, host=cluster.hosts[cluster.machine_of[sources[0]]])
        yield DetectedCause(
            problem, cluster.machine_of[targets[0]], [step], explained_processes=sources, symptom_of=sources + targets
        )
