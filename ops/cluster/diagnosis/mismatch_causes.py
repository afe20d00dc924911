"""Causes that are differences between machines: revoked or unknown keys, settings, and an unfinished upgrade."""

from collections.abc import Collection, Iterator
from typing import Final

from nodes.keys.allow_list import PROCESS_KINDS
from ops.cluster.diagnosis.cause import ALLOW_LISTS, DetectedCause, Text, abbreviate_list
from ops.cluster.diagnosis.observations import Observations
from ops.cluster.diagnosis.reserve_causes import settings_in_transition
from ops.cluster.session_key import SESSION_KEY_FILE
from projections.rooms.directory.format_levels import NEWEST_LEVEL

_CONNECTION_SETTINGS: Final = ("security", "servers", "witness")


def find_rejected_keys(cluster: Observations) -> Iterator[DetectedCause]:
    """Yield a cause for each machine that uses a revoked key, ignores key files, or has not allowed a new key."""
    # Stopped processes report no keys, so the observer's key files are used for its machine.
    reports = [(cluster.observer["machine"], cluster.observer)]
    reports += [(cluster.machine_of[label], process) for label, process in cluster.processes.items()]
    reports = [(machine, report) for machine, report in reports if report.get("allowed_keys")]
    creation_times: dict[str, str] = {}
    for _, report in reports:
        for keys in report["allowed_keys"].values():
            creation_times |= keys

    primary = cluster.servers.get(cluster.primary or "", {})
    refused_keys = primary.get("revoked_allowed_keys") or {}

    replaced = set()
    revoked = {label for label, process in cluster.processes.items() if process["key"] in refused_keys}
    unknown_by_machine: dict[str | None, dict[str, str]] = {}
    for label, process in cluster.processes.items():
        key = process["key"]
        kind = label.partition("-")[0]
        for machine, report in reports:
            # The witness accepts no faculty or web interface, so its machine need not allow their keys.
            is_needed = kind in (("server", "witness") if report is cluster.observer else report["key_digests"])
            allowed = report["allowed_keys"].get(label)
            if key is None or kind not in PROCESS_KINDS or not is_needed or key in (allowed or ()):
                continue
            if allowed == {}:
                revoked.add(label)
            elif allowed is None or creation_times.get(key, "") > max(allowed.values()):
                unknown_by_machine.setdefault(machine, {})[label] = key
            elif key in creation_times:
                replaced.add(label)

    option = cluster.observer["cluster_option"]
    for machine, labels in cluster.group_by_machine(replaced | revoked).items():
        if cluster.observer["joined"] and replaced.intersection(labels) and not cluster.must_keep_running(labels):
            problem = Text("replaced_machine", machine=machine)
            step = Text("switch_off", machine=machine)
        else:
            problem = Text("revoked_key", process=labels[0])
            step = Text("rotate_key", principal=labels[0].replace("-", ":", 1), option=option)
        yield DetectedCause(problem, machine, [step], explained_processes=[ALLOW_LISTS, *cluster.processes_on(machine)])

    for machine, reason in _key_problems_by_machine(cluster).items():
        # Those keys are probably among the ignored ones, so allowing them again would not help.
        labels = list(unknown_by_machine.pop(machine, ()))
        problem = Text("keys_ignored", machine=machine)
        step = Text("repair_keys", reason=reason)
        yield DetectedCause(problem, machine, [step], [ALLOW_LISTS, *labels], is_warning=not labels)

    for rejecting_machine, keys in unknown_by_machine.items():
        # A key that any machine has revoked must not be allowed on another.
        for machine, labels in cluster.group_by_machine(keys.keys() - replaced - revoked).items():
            problem = Text("unknown_key", process=labels[0])
            step = Text("allow_key", machine=machine, file=f"{labels[0]}.{keys[labels[0]]}.toml", option=option)
            is_warning = rejecting_machine is None  # the observer is no machine of the cluster
            explains = [] if is_warning else [ALLOW_LISTS, *labels]
            yield DetectedCause(problem, rejecting_machine, [step], explains, symptom_of=labels, is_warning=is_warning)


def _key_problems_by_machine(cluster: Observations) -> dict[str, str]:
    """Return each machine's first problem. Only processes count, because another user may distrust their keys."""
    problems: dict[str, str] = {}
    for label, process in cluster.processes.items():
        if process.get("key_problems"):
            problems.setdefault(cluster.machine_of[label], process["key_problems"][0])
    return problems


def find_edited_settings(cluster: Observations) -> Iterator[DetectedCause]:
    """Yield a cause for each machine whose settings file is invalid, or has edits that need a restart."""
    option = cluster.observer["cluster_option"]
    reports = {label: process["settings"] for label, process in cluster.processes.items() if process.get("settings")}
    for machine, labels in cluster.group_by_machine(reports).items():
        if errors := [reports[label]["error"] for label in labels if reports[label]["error"]]:
            problem = Text("settings_invalid", reason=errors[0])
            yield DetectedCause(problem, machine, [Text("repair_settings")], is_warning=True)
        elif outdated := [label for label in labels if reports[label]["pending_restart"]]:
            names = sorted({name for label in outdated for name in reports[label]["pending_restart"]})
            processes = _name_processes(outdated)
            is_under_up = reports[outdated[0]]["under_up"]
            blocks = _has_blocked_link(cluster, outdated) and any(name in _CONNECTION_SETTINGS for name in names)
            # While an old address blocks a link, waiting for another server to take over would never end.
            if not blocks and cluster.must_keep_running(labels if is_under_up else outdated):
                step = Text("restart_later", processes=processes)
            else:
                step = Text("apply_with_up" if is_under_up else "apply_in_turn", processes=processes, option=option)
            problem = Text("restart_pending", processes=processes, names=", ".join(names))
            yield DetectedCause(problem, machine, [step], outdated if blocks else (), is_warning=not blocks)


def _name_processes(labels: Collection[str]) -> str:
    faculties = [label for label in labels if label.startswith("faculty-")]
    others = [label for label in labels if label not in faculties]
    return ", ".join(filter(None, [*others, abbreviate_list(faculties)]))


def find_missing_time_zone(cluster: Observations) -> Iterator[DetectedCause]:
    for label, server in cluster.servers.items():
        if server.get("lacks_time_zone") and "time_zone" not in cluster.pending_settings(label):
            step = Text("set_time_zone", option=cluster.observer["cluster_option"])
            yield DetectedCause(Text("no_time_zone"), None, [step], is_warning=True)
            return


def _logged_settings(cluster: Observations) -> set[str]:
    """Return the keys of `aulario.toml` that no longer have an effect, because the log has their values."""
    names: set[str] = set()
    for server in cluster.servers.values():
        names.update(name for name, key in (("term", "current_term"), ("time_zone", "time_zone")) if server.get(key))
    return names


def find_different_settings(cluster: Observations) -> Iterator[DetectedCause]:
    ignored_settings = _logged_settings(cluster) | settings_in_transition(cluster)
    for machine, (labels, settings) in _find_outliers(cluster, "configuration_digests").items():
        if SESSION_KEY_FILE in settings:
            settings.remove(SESSION_KEY_FILE)
            copy_key = Text("copy_session_key", file=SESSION_KEY_FILE)
            yield DetectedCause(Text("session_key_differs", machine=machine), machine, [copy_key], is_warning=True)
        settings = [name for name in settings if name not in ignored_settings]
        if not settings:
            continue
        problem = Text("settings_differ", machine=machine, processes=abbreviate_list(labels), names=", ".join(settings))
        restart = "restart_later" if cluster.must_keep_running(labels) else "restart"
        step = [Text("correct_settings")]
        # A web interface applies `[web.people]`, `[web.oidc]` and `[mail]` itself, and reports other edits of `[web]`.
        is_reloadable = set(settings) <= {"web", "web.oidc", "mail"}
        reloads = is_reloadable and all(cluster.processes[label].get("settings") for label in labels)
        if not reloads:
            step.append(Text(restart, processes=abbreviate_list(labels)))
        blocks = _has_blocked_link(cluster, labels) and any(name in _CONNECTION_SETTINGS for name in settings)
        yield DetectedCause(problem, machine, step, labels if blocks else (), symptom_of=labels, is_warning=not blocks)


def find_different_room_lists(cluster: Observations) -> Iterator[DetectedCause]:
    """Warn if the servers have loaded different `catalog` files. Only the operator knows which one is right."""
    lists = {label: server["room_list"] for label, server in cluster.servers.items() if server.get("room_list")}
    if len({room_list["id"] for room_list in lists.values()}) > 1:
        counts = ", ".join(f"{label}: {room_list['rooms']}" for label, room_list in lists.items())
        restart = "restart_later" if cluster.must_keep_running(lists) else "apply_in_turn"
        step = Text(restart, processes=", ".join(lists), option=cluster.observer["cluster_option"])
        yield DetectedCause(Text("room_lists_differ", counts=counts), None, [Text("copy_rooms"), step], is_warning=True)


def find_different_allow_lists(cluster: Observations) -> Iterator[DetectedCause]:
    for machine, (labels, kinds) in _find_outliers(cluster, "key_digests").items():
        problem = Text("keys_differ", machine=machine, processes=abbreviate_list(labels), names=", ".join(kinds))
        step = [Text("compare_keys", option=cluster.observer["cluster_option"])]
        blocks = _has_blocked_link(cluster, labels) and any(kind in PROCESS_KINDS for kind in kinds)
        yield DetectedCause(
            problem, None, step, labels if blocks else (), symptom_of=[ALLOW_LISTS], is_warning=not blocks
        )


def find_unfinished_upgrade(cluster: Observations) -> Iterator[DetectedCause]:
    if cluster.primary is None:
        return
    level = cluster.servers[cluster.primary].get("format_level")  # a chat reports none
    if level is not None and level < NEWEST_LEVEL:
        step = Text("finish_upgrade", option=cluster.observer["cluster_option"])
        problem = Text("upgrade_unfinished", level=level, newest=NEWEST_LEVEL)
        yield DetectedCause(problem, cluster.machine_of[cluster.primary], [step], is_warning=True)


def _has_blocked_link(cluster: Observations, labels: Collection[str]) -> bool:
    return any(link.source in labels or link.target in labels for link in cluster.blocked_links)


def _find_outliers(cluster: Observations, field: str) -> dict[str, tuple[list[str], list[str]]]:
    """Return, by machine, the processes whose digests in `field` differ from the majority's, and the digests' names.

    Each machine has one vote, however many processes it runs. The primary breaks a tie, or else the first process, so
    that the advice is the same on every machine.
    """
    reporters: dict[str, dict[str, list[str]]] = {}
    for label, process in cluster.processes.items():
        for name, digest in (process[field] or {}).items():
            if field == "configuration_digests" and name in cluster.pending_settings(label):
                continue  # otherwise the outdated processes would outvote those that have restarted
            reporters.setdefault(name, {}).setdefault(digest, []).append(label)

    outliers: dict[str, tuple[list[str], list[str]]] = {}
    for name, labels_by_digest in reporters.items():
        votes = {}
        for digest, labels in labels_by_digest.items():
            votes[digest] = len(cluster.group_by_machine(labels)), cluster.primary in labels
        del labels_by_digest[max(votes, key=votes.__getitem__)]
        minority = [label for labels in labels_by_digest.values() for label in labels]
        for machine, labels in cluster.group_by_machine(minority).items():
            machine_labels, names = outliers.setdefault(machine, ([], []))
            machine_labels += labels
            names.append(name)
    return outliers
