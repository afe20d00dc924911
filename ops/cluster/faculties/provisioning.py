"""Create the configuration, keys and processes of new faculties. This runs inside `aulario up`."""

from __future__ import annotations

import os
import shutil
import signal
import time
from collections.abc import Mapping, Sequence
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Final

from es.durable_files import flush_directory, naming
from nodes.config.add_faculties import with_faculties
from nodes.config.cluster import CHAT, CURVE, ClusterConfig, FacultyConfig
from nodes.keys.key_management import make_missing, not_let_in
from nodes.rooms import principals
from nodes.rooms.faculty import program_registry
from nodes.rooms.key_provisioning import delete_keys, key_files
from ops.cluster.faculties.planning import FacultiesNotAdded, FacultyPlan, check_host, plan_faculties
from ops.cluster.launcher import faculty_processes, undisturbed
from ops.cluster.prometheus.command import INTERVAL_S, PROGRAM, write_configuration
from ops.cluster.status_polling import fetch_status
from ops.cluster.supervisor import READY_POLL_S, Supervisor
from ops.config.directory import config_in_force, config_path, next_config, write_running_config

START_TIMEOUT_S: Final = 30.0


class FacultyProvisioner:
    """Add faculties to the cluster that a supervisor runs. No existing process is restarted.

    shared: Run several faculties in each process.
    chat: Whether the cluster's chat is running, and therefore monitored by its Prometheus.
    """

    def __init__(
        self, directory: Path, config: ClusterConfig, supervisor: Supervisor, *, shared: bool, chat: bool
    ) -> None:
        self._directory = directory.absolute()
        self._config = config
        self._supervisor = supervisor
        self._shared = shared
        self._chat = chat

    def add(self, names: Mapping[int, str]) -> Sequence[FacultyConfig]:
        """Add the faculties with these ids and names, and return those that are new once they are ready.

        Raise EsError or OSError after undoing every step.
        """
        stored_config = next_config(self._directory)
        plan = plan_faculties(list(names.values()), self._config, stored_config, self._directory)
        if not names.items() <= plan.running.faculty_names().items():
            raise FacultiesNotAdded("the cluster's faculties have changed since the preview; try again")
        if not plan.added:
            return ()
        check_host(plan.added)
        undo = ExitStack()
        try:
            self._extend_config_file(stored_config, plan.stored.faculties[len(stored_config.faculties) :], undo)
            self._create_data_and_keys(plan, undo)
            undo.callback(write_running_config, self._directory, self._config)
            write_running_config(self._directory, plan.running)
            self._start(plan, undo)
        except BaseException:
            with undisturbed():
                undo.close()
            raise
        self._config = plan.running
        return plan.added

    def reload_prometheus(self) -> None:
        """Make the Prometheus of `aulario up --observe` scrape the current processes. Raise ConfigError or OSError."""
        if PROGRAM in self._supervisor.pids() and self._supervisor.runs(PROGRAM):
            chat = [config_in_force(self._directory / CHAT)] if self._chat else []
            write_configuration(self._directory, [self._config, *chat], INTERVAL_S)
            os.kill(self._supervisor.pids()[PROGRAM], signal.SIGHUP)

    def _extend_config_file(
        self, stored_config: ClusterConfig, added_faculties: Sequence[FacultyConfig], undo: ExitStack
    ) -> None:
        if not added_faculties:
            return
        path = config_path(self._directory).resolve()  # a symbolic link must stay one
        old_content = path.read_bytes()
        if not os.access(path, os.W_OK):
            raise FacultiesNotAdded(f"{path} is read-only")
        _replace_content(path, with_faculties(old_content, stored_config.faculties, added_faculties, self._directory))
        undo.callback(_replace_content, path, old_content)
        next_config(self._directory)  # the next start must be able to load the file

    def _create_data_and_keys(self, plan: FacultyPlan, undo: ExitStack) -> None:
        config = plan.running
        for faculty in plan.added:
            has_keys = bool(key_files(config, faculty.id))
            if not has_keys:
                undo.callback(delete_keys, config, faculty.id)
            if not faculty.data.exists():
                undo.callback(shutil.rmtree, faculty.data, ignore_errors=True)
                if not has_keys:  # a faculty that has run before may already have assigned program ids
                    program_registry.create(faculty.data)
        faculties = [principals.faculty(faculty.id) for faculty in plan.added]
        make_missing(config.keys, [*faculties, *(principals.program(faculty.id) for faculty in plan.added)])
        if config.security == CURVE and (revoked_principals := not_let_in(config.keys, faculties)):
            raise FacultiesNotAdded(
                f"the key of {revoked_principals[0]} was revoked; create one with `aulario keys rotate`"
            )

    def _start(self, plan: FacultyPlan, undo: ExitStack) -> None:
        """Start the new faculties and wait until each has found the primary."""
        supervisor = self._supervisor
        separate = {
            f"faculty-{faculty.id}": ["faculty", str(faculty.id), "--dir", str(self._directory)]
            for faculty in plan.added
        }
        commands, members = faculty_processes(separate, shared=self._shared, is_first=False)
        undo.callback(supervisor.discard, list(commands))
        supervisor.start(commands, members)
        deadline_s = time.monotonic() + START_TIMEOUT_S
        for faculty in plan.added:
            while not self._is_ready(faculty):
                for name in commands:
                    if not supervisor.runs(name):
                        raise FacultiesNotAdded(str(supervisor.failure(name)))
                if time.monotonic() > deadline_s:
                    raise FacultiesNotAdded(
                        f"faculty {faculty.name} did not reach a primary server within {START_TIMEOUT_S:g} s; "
                        "check the cluster with `aulario status`"
                    )
                time.sleep(READY_POLL_S)

    def _is_ready(self, faculty: FacultyConfig) -> bool:
        status = fetch_status(faculty.http) or {}
        return status.get("pid") == self._supervisor.pids()[f"faculty-{faculty.id}"] and bool(status.get("follows"))


def _replace_content(path: Path, data: bytes) -> None:
    """Replace a file atomically and durably, keeping its permissions and, if possible, its owner."""
    status, partial = path.stat(), path.with_name(f"{path.name}.{os.getpid()}.part")
    try:
        with naming(path), open(partial, "wb", opener=lambda name, flags: os.open(name, flags, 0o600)) as file:
            with suppress(PermissionError):
                os.fchown(file.fileno(), status.st_uid, status.st_gid)
            os.fchmod(file.fileno(), status.st_mode & 0o777)
            file.write(data)
            file.flush()
            os.fsync(file.fileno())
        partial.replace(path)
    finally:
        partial.unlink(missing_ok=True)
    flush_directory(path.parent)
