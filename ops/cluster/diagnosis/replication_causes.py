"""Causes that remain when all processes run and reach each other: lost data, different states, waits and clocks."""

from collections.abc import Iterator, Mapping
from typing import Any, Final

from ops.cluster.diagnosis.cause import DetectedCause, Text, abbreviate_list
from ops.cluster.diagnosis.observations import Observations
from ops.cluster.digest_status import compare_state_digests
from ops.config.machines import WITNESS

SKEW_S_MAX: Final = 5
"""The largest difference between log time and a clock that is not reported. The alert ClockSkew uses the same value."""


def find_failing_witness_disk(cluster: Observations) -> Iterator[DetectedCause]:
    if cluster.witness_write_error is not None:
        problem = Text("witness_cannot_write", reason=cluster.witness_write_error)
        yield DetectedCause(
            problem, cluster.machine_of[WITNESS], [Text("repair_witness_disk")], explained_processes=[WITNESS]
        )


def find_empty_witness(cluster: Observations) -> Iterator[DetectedCause]:
    """Yield why the witness has no register: it waits for servers, or it never will get one."""
    if cluster.witness is None or not cluster.is_witness_empty:
        return
    bootstrap, option = cluster.witness["bootstrap"], cluster.observer["cluster_option"]
    awaited = [f"server-{name}" for name in bootstrap["missing"]]
    # The steps need a server that has the newest events.
    lost = [f"server-{name}" for name in bootstrap.get("lost", ())]
    candidates = (cluster.in_sync & cluster.answering_processes).difference(lost)
    server = cluster.primary or min(candidates, default=None)
    server_machine = None if server is None else cluster.machine_of[server]

    if lost:
        step = Text("if_lost_see_guide") if cluster.can_commit else Text("restore", option=option)
        problem = Text("witness_unrecoverable", processes=abbreviate_list(lost))
        yield DetectedCause(problem, server_machine, [step], explained_processes=[WITNESS])
    elif bootstrap["registered"] or any(_rejects_witness(cluster.servers[label], bootstrap) for label in awaited):
        machine = cluster.machine_of[WITNESS]
        has_server = (cluster.servers.keys() - {cluster.reserve}) & set(cluster.processes_on(machine))
        step = Text("rebuild_witness" if has_server else "replace_witness", machine=machine, option=option)
        yield DetectedCause(Text("witness_bundle_reused"), server_machine, [step], explained_processes=[WITNESS])
    else:
        problem = Text("witness_waiting", processes=abbreviate_list(awaited))
        yield DetectedCause(
            problem, None, [Text("wait_for_servers")], explained_processes=[WITNESS], symptom_of=awaited
        )


def _rejects_witness(server: Mapping[str, Any], bootstrap: Mapping[str, Any]) -> bool:
    """Return whether a server has answered a later replacement of the witness, or another copy of this one."""
    generation = bootstrap.get("generation")
    known_generation = server["witness_generation"]
    if generation is None or known_generation is None:
        return False
    is_other_witness = server["awaited_witness"] != bootstrap["witness_id"]
    return bool(known_generation > generation or (known_generation == generation and is_other_witness))


def find_lost_log(cluster: Observations) -> Iterator[DetectedCause]:
    """Yield a cause if every server that the witness lists as in sync has the same register, yet is not in sync."""
    if cluster.witness is None or cluster.primary is not None or not cluster.in_sync:
        return
    servers = [cluster.servers[label] for label in cluster.in_sync]
    if all(server["ready"] is False and server["epoch"] == cluster.witness["epoch"] for server in servers):
        yield DetectedCause(Text("log_lost"), None, [Text("restore_directory")], explained_processes=cluster.servers)


def find_stuck_primary(cluster: Observations) -> Iterator[DetectedCause]:
    """Yield a cause if a cut keeps the primary from committing, and the other servers could serve without it."""
    primary = cluster.primary_lacking_copies or cluster.primary
    if primary is None or cluster.witness is None or cluster.is_witness_blocked or cluster.can_commit:
        return
    backups = [label for label, server in cluster.servers.items() if server["alive"] and label != primary]
    has_lost_witness = WITNESS in (cluster.servers[primary]["unreachable"] or {})
    for label in backups:
        is_resting = label == cluster.reserve and cluster.is_reserve_resting
        is_eligible = cluster.servers[label]["ready"] and not is_resting and cluster.reaches_witness(label)
        copies = sum(not cluster.is_cut(label, other) for other in backups)  # including its own
        has_enough_copies = copies >= (cluster.servers[label].get("min_copies") or 1)
        if is_eligible and has_enough_copies and (has_lost_witness or cluster.is_cut(label, primary)):
            problem = Text("stuck_primary", process=primary, successor=label)
            step = Text("stop_primary", process=primary)
            yield DetectedCause(problem, cluster.machine_of[primary], [step], explained_processes=[primary])
            return


def find_too_few_copies(cluster: Observations) -> Iterator[DetectedCause]:
    if (primary := cluster.primary_lacking_copies) is not None:
        min_copies = cluster.servers[primary]["min_copies"]
        steps = [Text("restore_copies"), Text("lower_min_copies", process=primary)]
        # On the primary's machine, servers that are cut off look the same as servers that are down.
        if len(cluster.servers) > min_copies:
            steps.insert(1, Text("stop_if_cut_off", process=primary))
        problem = Text("too_few_copies", process=primary, min_copies=min_copies)
        yield DetectedCause(problem, None, steps, explained_processes=[primary])


def find_different_states(cluster: Observations) -> Iterator[DetectedCause]:
    if compare_state_digests(cluster.status["servers"])["agree"] is False:
        yield DetectedCause(Text("states_differ"), None, [Text("fix_application")])


def find_waiting_servers(cluster: Observations) -> Iterator[DetectedCause]:
    for label, server in cluster.servers.items():
        machine = cluster.machine_of[label]
        # A server needs the primary and the witness to get in sync. An election or a commit may need any server.
        needed = [label, WITNESS, str(cluster.primary)] if cluster.can_commit else [WITNESS, *cluster.servers]
        if server["waits_for"]:
            # The remedy after the semicolon is a guess from one server's view, such as to restart a working primary.
            reason = server["waits_for"] if cluster.witness is None else server["waits_for"].partition(";")[0]
            step = Text("check_nats" if cluster.witness is None else "wait", process=label)
            yield DetectedCause(
                Text("waiting", process=label, reason=reason), machine, [step], [label], symptom_of=needed
            )
        elif server["alive"] and cluster.can_commit and label not in cluster.in_sync | {cluster.reserve}:
            step = Text("wait", process=label)
            yield DetectedCause(Text("catching_up", process=label), machine, [step], [label], symptom_of=needed)


def find_waiting_interfaces(cluster: Observations) -> Iterator[DetectedCause]:
    for label, process in cluster.processes.items():
        if process.get("kind") == "web" and process["waits_for"]:
            problem = Text("waiting", process=label, reason=process["waits_for"])
            needed = [f"server-{process['name']}"] if cluster.can_commit else [WITNESS, *cluster.servers]
            yield DetectedCause(
                problem, cluster.machine_of[label], [Text("wait", process=label)], symptom_of=[label, *needed]
            )


def find_clock_skew(cluster: Observations) -> Iterator[DetectedCause]:
    for label, server in cluster.servers.items():
        skew_s = server["clock_skew_s"] or 0
        if abs(skew_s) > SKEW_S_MAX:
            problem = Text("clock_behind" if skew_s > 0 else "clock_ahead", process=label, seconds=round(abs(skew_s)))
            steps = [Text("synchronize_clocks")]
            if skew_s < 0 and label == cluster.primary and cluster.can_fail_over:
                steps.append(Text("switch_over_to_correct", option=cluster.observer["cluster_option"]))
            yield DetectedCause(problem, None, steps, is_warning=True)
