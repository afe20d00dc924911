"""Start a cluster on this host: create its directories, start its processes, and wait until they are ready.

`aulario up` keeps the cluster in the foreground, and `aulario demo` runs a load on it.
"""

import subprocess
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence, Set
from contextlib import contextmanager, suppress
from itertools import batched
from pathlib import Path
from typing import Any, NamedTuple

from es.errors import EsError, LogInUse
from es.file_descriptors import available_descriptors
from es.log.directory_lock import DirectoryLock
from es.replication.messages import unpack_register
from nodes.config.cluster import CURVE, ClusterConfig
from nodes.process.interrupts import ignore_interrupts
from nodes.process.memory_file import memory_file
from nodes.process.preloading import import_and_freeze
from nodes.replication import witness_state_file
from nodes.replication.datadir import register_path
from nodes.replication.status_client import fetch_status
from nodes.rooms.permissions import PROGRAMS
from nodes.transport.connection_limits import LEAST_PART, OWN_DESCRIPTORS, default_limits
from ops.cluster.status_polling import (
    describe_pid_mismatches,
    fetch_cluster_status,
    process_label,
    urls_by_process_name,
    why_cluster_not_ready,
)
from ops.cluster.supervisor import (
    ERROR_PREFIX,
    SENTENCE_BYTES_MAX,
    LaunchOptions,
    Supervisor,
    Surround,
    default_launch_options,
    spawn_aulario,
)
from ops.config.application_lookup import preload_process_modules, process_principals
from ops.config.command_lines import pasteable_command, pasteable_option
from ops.config.directory import (
    log_directory,
    run_directory,
    running_config_path,
    uses_local_nats_engine,
    write_process_ids,
    write_running_config,
)
from ops.config.machines import ClusterMachine, machine_of_directory
from ops.config.settings_watcher import record_baseline
from ops.errors import INTEGRITY, REFUSED, UNREACHABLE, USAGE, ErrorKind, OperationError
lazy from nodes.keys.allow_list import AllowList
lazy from ops.cluster.jetstream_setup import SERVE, copy_log_to_stream, why_nats_unreachable

FACULTIES = "faculties"
"""The name of the first process that serves several faculties. Further ones add their first id: `faculties-11`."""

READY_WITHIN_S = 60.0
INITIALISED_WITHIN_S = 30.0


class RunningCluster(NamedTuple):
    """A started cluster. `ready` is its status when it became ready; `failed_processes` did not start.

    `machine` is set if only the processes of one joined machine were started. The cluster may then not be ready yet.
    """

    config: ClusterConfig
    supervisor: Supervisor
    ready: dict[str, Any]
    failed_processes: Sequence[str] = ()
    machine: ClusterMachine | None = None


@contextmanager
def running_cluster(
    directory: Path,
    config: ClusterConfig,
    surroundings: Surround = default_launch_options,
    *,
    whole: bool = True,
    shared: bool = False,
    preload: Sequence[str] = (),
    on_slow_start: Callable[[str], None] | None = None,
) -> Iterator[RunningCluster]:
    """Start a cluster and yield it once it is ready. Stop all of its processes on exit.

    On a joined machine, start only its processes, and yield once they respond: the other machines may start later.

    surroundings: Returns the launch options for a process name.
    whole: If False, start without servers and faculties whose data is damaged, as long as the others can serve.
    shared: Run the faculties in as few processes as the open file limit allows.
    preload: Modules to import while the processes start, for a process that the caller will start next.
    on_slow_start: If given, a slow start does not fail, and this function receives a warning every minute.

    Raise `OperationError` with the error message and exit status of any process that fails to start.
    """
    directory = directory.absolute()
    run = run_directory(directory)
    run.mkdir(parents=True, exist_ok=True)
    try:
        lock = DirectoryLock(run)
    except LogInUse:
        raise OperationError(f"a cluster is already running in {directory}", REFUSED) from None
    supervisor = Supervisor(
        log_directory(directory), lambda pids: write_process_ids(directory, pids), surroundings, on_slow_start
    )
    try:
        record_baseline(directory)
        write_running_config(directory, config)
        with _initialize_data_in_background(directory, None if on_slow_start else INITIALISED_WITHIN_S):
            preload_process_modules(config)
        machine = machine_of_directory(directory, config)
        if machine is None:  # a joined machine must be able to start while another machine's keys are revoked
            _check_keys(config, directory)
        names = urls_by_process_name(config) if machine is None else machine.process_names
        commands = {name: _launch_arguments(config, name, directory, surroundings(name)) for name in names}
        failed_processes = _FailedProcesses(supervisor, config, commands, whole=whole)
        if machine is not None:
            _start_machine(supervisor, config, commands, failed_processes, shared=shared)
            yield RunningCluster(config, supervisor, fetch_cluster_status(config), failed_processes.names, machine)
            return
        if config.engine is not None and uses_local_nats_engine(config):
            supervisor.start_auxiliary(SERVE, _launch_arguments(config, SERVE, directory, surroundings(SERVE)))
            supervisor.await_ready(lambda: why_nats_unreachable(config), READY_WITHIN_S)
            copy_log_to_stream(config, config.engine)
        ready_status = _start_cluster(supervisor, config, commands, failed_processes, shared=shared, preload=preload)
        yield RunningCluster(config, supervisor, ready_status, failed_processes.names)
    finally:
        with ignore_interrupts():
            supervisor.stop()
            running_config_path(directory).unlink(missing_ok=True)
            lock.release()


class _FailedProcesses:
    """Track the servers and faculties that cannot start because of their own data, so that the others can start."""

    def __init__(
        self,
        supervisor: Supervisor,
        config: ClusterConfig,
        commands: Mapping[str, list[str]],
        *,
        whole: bool,
    ) -> None:
        self.names: list[str] = []
        self._commands = dict(commands)
        self._supervisor = supervisor
        self._server_processes = {f"server-{server.name}" for server in config.servers}
        data = {f"server-{server.name}": server.data for server in config.servers}
        data |= {f"faculty-{faculty.id}": faculty.data for faculty in config.faculties}
        self._data_directories = {} if whole else data

    def tolerate_exit(self, name: str) -> bool:
        """Handle a process exit and return whether startup can continue. Raise OperationError if no server is left."""
        if name.startswith(FACULTIES):
            # One faculty failed: start each in its own process, so that the others can run.
            members = self._supervisor.hosted_process_names(name)
            self._supervisor.stop_tracking(name)
            self._supervisor.start({member: self._commands[member] for member in members})
            return True
        if name not in self._data_directories:
            return False
        failure = self._supervisor.exit_error(name)
        is_disk_error = failure.kind in (USAGE, UNREACHABLE) and str(self._data_directories[name]) in str(failure)
        if failure.kind != INTEGRITY and not is_disk_error:
            return False
        self.names.append(name)
        if self._server_processes <= set(self.names):
            raise self._startup_error(self._server_processes)
        return True

    def require_in_sync_server(self, in_sync: Iterable[str]) -> None:
        """Raise `OperationError` if every up-to-date server failed to start, since no other may become primary."""
        required_processes = {f"server-{name}" for name in in_sync}
        if required_processes and required_processes <= set(self.names):
            raise self._startup_error(
                required_processes, "; the other servers may lack committed events, so none can become primary"
            )

    def require_min_copies(self, servers: Iterable[Mapping[str, Any]]) -> None:
        """Raise `OperationError` if the primary waits for more copies than the servers that started can provide."""
        started_count = len(self._server_processes.difference(self.names))
        for server in servers:
            if server["lacks_copies"] and started_count < server["min_copies"]:
                raise self._startup_error(
                    self._server_processes,
                    f"; too few servers remain for min_copies, but server {server['name']} is in sync: "
                    "repair or rebuild each failed server, stop it, and run `aulario up` again",
                )

    def _startup_error(self, servers: Set[str], consequence: str = "") -> OperationError:
        failures = [self._supervisor.exit_error(name) for name in self.names if name in servers]
        return OperationError(f"{'; '.join(map(str, failures))}{consequence}", failures[0].kind)

    def append_errors_to_reason(self, reason: str | None) -> str | None:
        """Append the errors of the failed processes to `reason`, the reason that the cluster is not ready."""
        return reason and "; ".join([reason, *(str(self._supervisor.exit_error(name)) for name in self.names)])

    def status_without_failed(self, cluster_status: dict[str, Any]) -> dict[str, Any]:
        """Return the cluster status without the processes that failed to start."""
        kinds = ("servers", "faculties")
        status = dict(cluster_status)
        for kind in kinds:
            status[kind] = [item for item in cluster_status[kind] if process_label(item) not in self.names]
        return status


def _start_cluster(
    supervisor: Supervisor,
    config: ClusterConfig,
    commands: dict[str, list[str]],
    failed_processes: _FailedProcesses,
    *,
    shared: bool,
    preload: Sequence[str],
) -> dict[str, Any]:
    """Start all processes and return the cluster's status once it is ready.

    The last primary starts first. Otherwise, on a busy machine, another server could take over before it responds.
    """
    first = tuple(name for name in ("witness", f"server-{_last_primary(config)}") if name in commands)
    supervisor.start({name: commands.pop(name) for name in first})

    def why_first_processes_not_ready() -> str | None:
        return _why_unresponsive(supervisor, config, [name for name in first if name not in failed_processes.names])

    supervisor.await_ready(why_first_processes_not_ready, READY_WITHIN_S, failed_processes.tolerate_exit)
    faculty_labels = [f"faculty-{faculty.id}" for faculty in config.faculties]
    separate = {label: commands.pop(label) for label in faculty_labels}
    faculties, members = group_faculties_into_processes(separate, shared=shared)
    supervisor.start(commands | faculties, members)
    for module in preload:  # only now, so that the cluster's processes do not inherit the modules
        with suppress(ImportError):  # the process that needs the module reports this, and the cluster keeps running
            import_and_freeze(module)
    ready_status: dict[str, Any] = {}

    def why_not_ready() -> str | None:
        ready_status.update(fetch_cluster_status(config))
        failed_processes.require_in_sync_server(ready_status.get("witness", {}).get("in_sync") or ())
        failed_processes.require_min_copies(ready_status["servers"])
        other_processes = failed_processes.status_without_failed(ready_status)
        return failed_processes.append_errors_to_reason(
            describe_pid_mismatches(other_processes, supervisor.pids()) or why_cluster_not_ready(other_processes)
        )

    supervisor.await_ready(why_not_ready, READY_WITHIN_S, failed_processes.tolerate_exit)
    return ready_status


def _last_primary(config: ClusterConfig) -> str:
    """Return the primary in the witness's register, or the preferred server if there is no register."""
    with suppress(EsError, OSError):  # the witness reports a damaged file itself
        if config.engine is None and (stored := witness_state_file.load(register_path(config.witness.data))):
            return unpack_register(stored).primary.node
    return config.preferred


def _start_machine(
    supervisor: Supervisor,
    config: ClusterConfig,
    commands: dict[str, list[str]],
    failed_processes: _FailedProcesses,
    *,
    shared: bool,
) -> None:
    """Start the processes of one machine, and wait until each responds."""
    separate = {name: command for name, command in commands.items() if name.startswith("faculty-")}
    other_commands = {name: command for name, command in commands.items() if name not in separate}
    faculties, members = group_faculties_into_processes(separate, shared=shared)
    supervisor.start(other_commands | faculties, members)

    def tolerate_exit(name: str) -> bool:
        # No failover works without the witness, so the reserve's damaged log must not keep it down.
        is_reserve_beside_witness = name == f"server-{config.reserve_name}" and "witness" in commands
        return is_reserve_beside_witness and failed_processes.tolerate_exit(name)

    def why_not_ready() -> str | None:
        return _why_unresponsive(supervisor, config, [name for name in commands if name not in failed_processes.names])

    supervisor.await_ready(why_not_ready, READY_WITHIN_S, tolerate_exit)


def _why_unresponsive(supervisor: Supervisor, config: ClusterConfig, names: Iterable[str]) -> str | None:
    """Return a message that lists the named processes that do not respond yet, or None if all do."""
    http = urls_by_process_name(config)
    pids = supervisor.pids()
    unresponsive = [name for name in names if (fetch_status(http[name]) or {}).get("pid") != pids[name]]
    return f"no answer from {' and '.join(unresponsive)}" if unresponsive else None


def max_faculties_per_process() -> int:
    """Return how many faculties fit the open file limit of one process."""
    return available_descriptors() // (OWN_DESCRIPTORS + int(sum(default_limits(PROGRAMS)) * LEAST_PART))


def group_faculties_into_processes(
    separate: Mapping[str, list[str]], *, shared: bool, is_first: bool = True
) -> tuple[dict[str, list[str]], dict[str, list[str]]]:
    """Group faculties into processes. Return the arguments of each process, and the members of the shared ones.

    `separate` has the arguments that run each faculty alone. `is_first` is False if other faculties already run.
    """
    size = max(max_faculties_per_process(), 1) if shared else 1
    commands, members = {}, {}
    for number, group in enumerate(batched(separate, size)):
        kind, first_id, *cluster_option = separate[group[0]]
        process = group[0]
        if len(group) > 1:
            process = FACULTIES if is_first and number == 0 else f"{FACULTIES}-{first_id}"
            members[process] = list(group)
        commands[process] = [kind, *(separate[name][1] for name in group), *cluster_option]
    return commands, members


def _check_keys(config: ClusterConfig, directory: Path) -> None:
    """Raise `OperationError` if a process has no allowed key, since the cluster would never become ready."""
    if config.security != CURVE:
        return
    allow_list = AllowList(config.keys)
    if missing := allow_list.find_missing(process_principals(config)):
        rotate = pasteable_command("keys rotate", [missing[0]], pasteable_option("--dir", directory))
        remedy = f"create one with `{rotate}`, or remove the process from aulario.toml"
        names = ", ".join(map(str, missing))
        raise OperationError(f"no allowed key for {names}: {allow_list.explain_missing(missing, remedy)}", REFUSED)


def process_cli_arguments(config: ClusterConfig, name: str) -> list[str]:
    """Return the `aulario` arguments that run the named process."""
    if name in {part.name for part in config.parts}:
        return [config.application, "part", name]
    kind, _, argument = name.partition("-")
    return [kind, *([argument] if argument else [])]


def _launch_arguments(config: ClusterConfig, name: str, directory: Path, surroundings: LaunchOptions) -> list[str]:
    config_file = surroundings.config_file
    cluster_option = ["--dir", str(directory)] if config_file is None else ["--config", str(config_file)]
    return [*process_cli_arguments(config, name), *cluster_option]


@contextmanager
def _initialize_data_in_background(directory: Path, time_limit_s: float | None) -> Iterator[None]:
    """Create the data directories in a child process while the block runs.

    Reading a damaged log can crash the child. That is ignored here, since the server reports the damage itself.
    """
    with memory_file() as output:
        child = spawn_aulario(["init", "--dir", str(directory), "--data-only"], output)
        try:
            yield
        finally:
            try:
                code = child.wait(time_limit_s)
            except subprocess.TimeoutExpired:
                child.kill()
                child.wait()
                raise OperationError(f"timed out creating the data directories in {directory}", REFUSED) from None
        output.seek(0)
        lines = output.read(SENTENCE_BYTES_MAX).decode(errors="replace").splitlines()
    if code > 0:
        raise OperationError(
            lines[-1].removeprefix(ERROR_PREFIX) if lines else f"init exited with status {code}",
            ErrorKind.of_exit_status(code),
        )
