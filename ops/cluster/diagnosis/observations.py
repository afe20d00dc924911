"""Collect the facts for a diagnosis, and derive the state of replication from them."""

import os
import time
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple

from es.log.directory_lock import LOCK_FILE
from es.replication.reserve import ReserveState
from nodes.config.cluster import ClusterConfig
from nodes.config.digests import server_digests, web_digests
from nodes.keys.allow_list import AllowList
from nodes.process.disk_space import disk_status
from nodes.process.host_names import address_of, unresolved_names
from nodes.process.own_address import lacks_address
from nodes.rooms.outage_reasons import NO_PRIMARY, is_copy_shortage
from ops.cluster.status_polling import (
    Plain,
    connected_processes,
    find_primary_lacking_copies,
    find_spare_reserve,
    process_entries,
    process_label,
    should_be_running,
)
from ops.cluster.status_web import WEB_STARTING
from ops.config.directory import RESTORED_FROM_FILE
from ops.config.machines import MACHINE_FILE, WITNESS, list_machines


def observe_locally(config: ClusterConfig, directory: Path | None, cluster_option: str) -> Plain:
    """Return the facts that complete a cluster status: its `machines`, and the files of the `observer`.

    `cluster_option` selects this cluster in suggested commands. `directory` is None if that option is `--config`.
    """
    machines: list[Plain] = []
    own_machine, own_disk, own_address = None, None, None
    for machine in list_machines(config):
        processes = machine.process_names + [f"web-{server.name}" for server in machine.servers]
        machines.append({"name": machine.name, "host": machine.host, "processes": processes})
        data_directories = [server.data for server in machine.servers]
        if machine.has_witness:
            data_directories.append(config.witness.data)
        data_directories += [faculty.data for faculty in machine.faculties]
        for data in data_directories:
            if own_machine is None and data.exists():
                own_machine = machine.name
                own_disk = disk_status(data)
                own_address = address_of(machine.host)
    machines[0]["processes"] += [part.name for part in config.parts]

    allow_list = AllowList(config.keys)
    observer = {
        "machine": own_machine,
        "joined": directory is not None and (directory / MACHINE_FILE).exists(),
        "cluster_option": cluster_option,
        "disk": own_disk,
        "never_started": _find_unused_faculties(config) if len(machines) == 1 else [],
        "configuration_digests": server_digests(config) | web_digests(config),
        "key_digests": dict(allow_list.digests),
        "allowed_keys": allow_list.process_keys(),
        "unresolved_names": unresolved_names(),
        "lost_address": own_address if own_address is not None and lacks_address(own_address) else None,
        "restore_age_s": _seconds_since_restore(directory),
    }
    return {"machines": machines, "observer": observer}


def _seconds_since_restore(directory: Path | None) -> int | None:
    if directory is None or not (marker := directory / RESTORED_FROM_FILE).exists():
        return None
    return round(time.time() - marker.stat().st_mtime)


def _find_unused_faculties(config: ClusterConfig) -> list[str]:
    """Return the local faculties that have never run. A faculty's first start leaves its lock file behind."""
    labels = []
    for faculty in config.faculties:
        with suppress(OSError):
            if LOCK_FILE not in os.listdir(faculty.data):
                labels.append(f"faculty-{faculty.id}")
    return labels


class BlockedLink(NamedTuple):
    """Endpoints of the running process `target` to which the process `source` cannot connect."""

    source: str
    target: str
    endpoints: list[str]


class Observations:
    """A cluster status with its `web_interfaces` and the result of `observe_locally`.

    Processes are identified by their labels, such as `server-a`, and machines by their names.
    """

    def __init__(self, status: Mapping[str, Any]) -> None:
        self.status = status
        self.observer: Plain = status["observer"]
        self.processes = {process_label(process): process for process in process_entries(status)}
        self.servers = {process_label(server): server for server in status["servers"]}
        self.witness: Plain | None = status.get("witness")
        self.hosts: dict[str, str] = {machine["name"]: machine["host"] for machine in status["machines"]}
        self.machine_of: dict[str, str] = {}
        for machine in status["machines"]:
            self.machine_of |= dict.fromkeys(machine["processes"], machine["name"])

        self.answering_processes = {label for label, process in self.processes.items() if process["alive"]}
        self.missing_processes = {label for label, process in self.processes.items() if should_be_running(process)}
        self.missing_processes -= self.answering_processes
        self.connected_processes = connected_processes(status)
        self.is_witness_empty = self.witness is not None and bool(self.witness["bootstrap"])
        self.witness_write_error = self._find_witness_write_error()
        self.is_witness_blocked = self.is_witness_empty or self.witness_write_error is not None
        self.primary = self._find_primary()
        lacking_copies = find_primary_lacking_copies(status["servers"])
        self.primary_lacking_copies = None if lacking_copies is None else process_label(lacking_copies)
        self.in_sync = self._find_in_sync_servers()
        reserve = find_spare_reserve(status["servers"])
        self.reserve = None if reserve is None else process_label(reserve)
        self.is_reserve_resting = reserve is not None and reserve["reserve_state"] == ReserveState.RESTING
        self.blocking_backups = self._find_backups_blocking_commit()
        self.blocked_links = list(self._find_blocked_links())

    def processes_on(self, machine: str) -> list[str]:
        return [label for label in self.processes if self.machine_of[label] == machine]

    def pending_settings(self, label: str) -> set[str]:
        """Return the top-level keys and tables whose edits a process has not applied yet."""
        settings = self.processes[label].get("settings") or {}
        return {name.partition(".")[0] for name in settings.get("pending_restart", ())}

    def jobs(self) -> Iterator[tuple[str, str, Plain]]:
        """Yield the process, name and status of each background job."""
        machines_with_backup = set()
        import_errors = set()
        for label, process in self.processes.items():
            for name, job in (process.get("jobs") or {}).items():
                if name == "backup":  # all servers of a machine report the same one
                    if self.machine_of[label] in machines_with_backup:
                        continue
                    machines_with_backup.add(self.machine_of[label])
                elif name == "import":  # the servers copy each other's statuses
                    if job["last_error"] in import_errors:
                        continue
                    import_errors.add(job["last_error"])
                yield label, name, job

    def group_by_machine(self, labels: Iterable[str]) -> dict[str, list[str]]:
        """Return processes by machine, both in the order of the configuration."""
        wanted = set(labels)
        groups: dict[str, list[str]] = {}
        for label in self.processes:
            if label in wanted:
                groups.setdefault(self.machine_of[label], []).append(label)
        return groups

    @property
    def can_commit(self) -> bool:
        if self.primary is None or self.blocking_backups:
            return False
        if self.servers[self.primary]["alive"]:
            return not self.servers[self.primary]["waits_for"]
        # The primary does not answer the observer, so only its clients and backups can show that it does not serve.
        replaced_machines = {self.machine_of[label] for label, server in self.servers.items() if server["active"]}
        for interface in self.status["web_interfaces"]:
            if self.machine_of[process_label(interface)] in replaced_machines:  # it may reach only the old primary
                continue
            is_refused = interface["follows"] and interface["waits_for"] == NO_PRIMARY
            if is_refused or is_copy_shortage(interface["waits_for"]):
                return False
        # A primary that works removes a backup that it has lost, and the backup learns that from the witness.
        return not any(self.is_cut(label, self.primary) and self.reaches_witness(label) for label in self.in_sync)

    @property
    def can_fail_over(self) -> bool:
        """Whether a backup could take over from the primary."""
        backups = (self.in_sync & self.answering_processes) - {self.primary}
        return not self.is_witness_blocked and any(self.reaches_witness(backup) for backup in backups)

    @property
    def needs_every_copy(self) -> bool:
        """Whether the loss of an in-sync server would leave too few for `min_copies`."""
        if self.primary is None or (self.is_reserve_resting and self.reserve not in self.in_sync):
            return False
        return bool(1 < len(self.in_sync) == self.servers[self.primary].get("min_copies"))

    def must_keep_running(self, labels: Iterable[str]) -> bool:
        """Return whether stopping these processes would stop a cluster that still commits."""
        # If `min_copies` needs all configured servers, there is no better time to wait for.
        is_short_of_copies = self.needs_every_copy and len(self.in_sync) < len(self.servers)
        is_fragile = is_short_of_copies or not self.can_fail_over
        return self.can_commit and is_fragile and not self.in_sync.isdisjoint(labels)

    def is_cut(self, first: str, second: str) -> bool:
        """Return whether either of two servers reports that it cannot connect to the other."""
        unreachable = {label: self.servers[label]["unreachable"] or {} for label in (first, second)}
        return first in unreachable[second] or second in unreachable[first]

    def reaches_witness(self, server: str) -> bool:
        if self.witness is None:
            return True  # NATS has the log
        if self.servers[server]["awaited_witness"]:
            return False  # it ignores every witness until the new one has a register
        return WITNESS in (self.servers[server]["connected"] or ())

    def is_replicating(self, label: str) -> bool:
        """Return whether other processes show that a server works, whether or not it answers the observer."""
        if label == self.primary:
            return True
        # A primary that reaches the witness removes a failed backup within seconds.
        return self.can_commit and label in self.in_sync and self.reaches_witness(str(self.primary))

    def _find_witness_write_error(self) -> str | None:
        for _label, name, job in self.jobs():
            if name == "register" and job["failing"]:
                return str(job["last_error"])
        return None

    def _find_primary(self) -> str | None:
        active = [label for label, server in self.servers.items() if server["active"]]
        if active:
            newest = max(active, key=lambda label: self.servers[label]["epoch"])
            return self._find_hidden_successor(newest) or newest
        # The primary's HTTP port may be closed to the observer, while its clients receive its heartbeats.
        followed = {f"server-{process['follows']}" for process in self.processes.values() if process.get("follows")}
        return min((followed & self.servers.keys()) - self.answering_processes, default=None)

    def _find_hidden_successor(self, primary: str) -> str | None:
        """Return the server that has replaced a cut-off primary, if it runs but does not answer the observer."""
        if self.witness is None or (self.witness["epoch"] or 0) <= self.servers[primary]["epoch"]:
            return None
        successor = f"server-{self.witness['primary']}"
        return successor if successor in self.connected_processes - self.answering_processes else None

    def _find_in_sync_servers(self) -> set[str]:
        if self.witness is None:
            return {label for label, server in self.servers.items() if server["ready"]}
        newest = max(*self.servers.values(), self.witness, key=lambda process: process["epoch"] or 0)
        return {f"server-{name}" for name in newest["in_sync"] or ()} & self.servers.keys()

    def _find_backups_blocking_commit(self) -> list[str]:
        """Return the in-sync backups that cannot acknowledge, if the primary has no witness to remove them (R3).

        An idle primary does not notice this state, so it is derived from the primary's connections.
        """
        if self.primary is None or self.witness is None:
            return []
        unreachable = self.servers[self.primary]["unreachable"] or {}
        if WITNESS not in unreachable and not self.is_witness_blocked:
            return []
        backups = []
        for label in sorted(self.in_sync - {self.primary}):
            backup = self.servers[label]
            # A backup fetches and acknowledges over its own connections to the primary.
            is_cut_off = self.primary in (backup["unreachable"] or {})
            is_down = label in unreachable and not backup["alive"]
            has_new_disk = backup["ready"] is False
            has_promised = backup["state"] in ("promising", "claiming")
            if is_cut_off or is_down or has_new_disk or has_promised:
                backups.append(label)
        return backups

    def _find_blocked_links(self) -> Iterator[BlockedLink]:
        for source, process in self.processes.items():
            unreachable = dict(process.get("unreachable") or {})
            for name, endpoints in (process.get("unreached") or {}).items():
                unreachable[f"server-{name}"] = endpoints
            # A web interface with a key follows a primary as soon as it receives a heartbeat, unless it is refused.
            is_started_web = process.get("kind") == "web" and process["waits_for"] != WEB_STARTING
            is_unconnected_web = is_started_web and process["key"] and not process["follows"]
            if is_unconnected_web and self.primary and self.can_commit:
                unreachable[self.primary] = [self.servers[self.primary][port] for port in ("requests", "heartbeats")]
            for target, endpoints in unreachable.items():
                if target in self.answering_processes:
                    yield BlockedLink(source, target, endpoints)
