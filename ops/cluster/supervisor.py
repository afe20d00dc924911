"""Start, monitor, restart and stop the processes of a cluster on this host.

Each child has its own process group and exits when its parent dies. The supervisor's owner must call `poll_exited` and
`restart_due_processes` regularly; neither blocks.
"""

import contextlib
import os
import shlex
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import IO, NamedTuple

import ops
from nodes.config.today import NOW_VARIABLE
from nodes.process.logs import READING
from ops.cluster.forked_process import ENTRY_MODULE, is_safe_to_fork, run_cli_in_forked_child
from ops.errors import INTEGRITY, UNREACHABLE, USAGE, ErrorKind, OperationError

RESTART_AFTER_S = 1.0
RESTART_AFTER_MAX_S = 30.0
SETTLED_AFTER_S = 5.0
"""The restart backoff is reset once a process has run longer than this and longer than its last restart delay."""

NOT_RESTARTED = (USAGE, INTEGRITY)
"""The exit statuses that need operator action, because a restart would fail in the same way."""

STOP_WITHIN_S = 10.0
READY_POLL_S = 0.02
EXIT_POLL_S = 0.005
SENTENCE_BYTES_MAX = 65_536
ERROR_PREFIX = "Error: "


class LaunchOptions(NamedTuple):
    """The launch options of a process.

    prefix: A wrapper command that executes the process, such as `ip netns exec NAME`.
    environ: Additional environment variables.
    config_file: A configuration file to use instead of the one in the cluster's directory.
    """

    prefix: Sequence[str] = ()
    environ: Mapping[str, str] = frozendict()
    config_file: Path | None = None


PLAIN = LaunchOptions()
Surround = Callable[[str], LaunchOptions]
"""Returns the launch options for a process name."""


def default_launch_options(_process: str) -> LaunchOptions:
    """Return the default launch options for any process."""
    return PLAIN


def _never_tolerate_exit(_process: str) -> bool:
    return False


@dataclass(slots=True)
class _SupervisedProcess:
    name: str
    arguments: Sequence[str]
    process: subprocess.Popen[bytes]
    log_offset: int
    started_s: float
    pause_s: float = 0.0
    """The delay before this start or, once the process has exited, before the next one."""

    ended_s: float | None = None
    read_offset: int = 0
    """The offset in the process's log file at which `_has_log_read_progressed` resumes reading."""

    @property
    def has_fatal_exit_status(self) -> bool:
        return self.process.returncode in NOT_RESTARTED


class Supervisor:
    """Supervise the processes of one cluster. `on_change` receives all process ids by name after each start.

    If `on_slow_start` is given, it receives a warning when a wait exceeds its time limit, and the wait continues.
    """

    def __init__(
        self,
        log_directory: Path,
        on_change: Callable[[Mapping[str, int]], None],
        surroundings: Surround = default_launch_options,
        on_slow_start: Callable[[str], None] | None = None,
    ) -> None:
        log_directory.mkdir(parents=True, exist_ok=True)
        self._log_directory = log_directory
        self._on_pids_changed = on_change
        self._on_slow_start = on_slow_start
        self._launch_options_for = surroundings
        self._children: dict[str, _SupervisedProcess] = {}
        self._faculties_by_process: dict[str, Sequence[str]] = {}
        self._auxiliary_process_names: set[str] = set()
        self._published_pids: Mapping[str, int] = {}

    def start(self, commands: Mapping[str, Sequence[str]], members: Mapping[str, Sequence[str]] = frozendict()) -> None:
        """Start an `aulario` process for each name, with the given arguments. Raise `OSError` on failure.

        `members` lists the nodes served by each shared process. `pids` has an entry for each of those nodes.
        """
        self._faculties_by_process |= members
        for name, arguments in commands.items():
            self._children[name] = self._spawn(name, arguments)
        self._publish_pids()

    def pids(self) -> dict[str, int]:
        """Return the process ids by name. A process that has exited keeps its last id."""
        return {
            member: child.process.pid
            for name, child in self._children.items()
            for member in self.hosted_process_names(name)
        }

    def hosted_process_names(self, name: str) -> Sequence[str]:
        """Return the names of the faculties that run in the process `name` if it is shared, otherwise just `name`."""
        return self._faculties_by_process.get(name, (name,))

    def command_line(self, name: str) -> str:
        """Return the shell command that starts a process by hand."""
        return shlex.join(["aulario", *self._children[name].arguments])

    def stop_tracking(self, name: str) -> None:
        """Stop tracking a process that has exited."""
        del self._children[name]
        self._faculties_by_process.pop(name, None)

    def start_auxiliary(self, name: str, arguments: Sequence[str]) -> None:
        """Start an auxiliary process, such as the web server, which is ignored when checking if the cluster exited."""
        self._auxiliary_process_names.add(name)
        self.start({name: arguments})

    def is_process_running(self, name: str) -> bool:
        """Return whether a process is running right now, even before `poll_exited` has reported its exit."""
        return self._children[name].process.poll() is None

    def has_unreported_exit(self) -> bool:
        """Return whether `poll_exited` would return a name."""
        return any(child.ended_s is None and child.process.poll() is not None for child in self._children.values())

    def have_all_exited(self, *, restarts: bool) -> bool:
        """Return whether all cluster processes have exited and none will be restarted."""
        cluster = [child for child in self._children.values() if child.name not in self._auxiliary_process_names]
        return all(child.ended_s is not None and (child.has_fatal_exit_status or not restarts) for child in cluster)

    def poll_exited(self) -> list[str]:
        """Return the names of the processes that have exited since the last call."""
        exited = []
        for child in self._children.values():
            if child.ended_s is None and child.process.poll() is not None:
                child.ended_s = time.monotonic()
                child.pause_s = next_restart_delay_s(child.pause_s, child.ended_s - child.started_s)
                exited.append(child.name)
        return exited

    def restart_due_processes(self) -> list[str]:
        """Restart each exited process whose delay has elapsed, unless its exit status is in `NOT_RESTARTED`.

        Return an error message for each attempt that failed, for example because a disk is full. The next call retries
        it.
        """
        now_s = time.monotonic()
        errors = []
        for child in list(self._children.values()):
            if child.ended_s is not None and not child.has_fatal_exit_status and now_s - child.ended_s >= child.pause_s:
                try:
                    self._children[child.name] = self._spawn(child.name, child.arguments, child.pause_s)
                except OSError as error:
                    errors.append(f"could not restart {child.name}: {error}")
        if self._published_pids != self.pids():
            try:
                self._publish_pids()
            except OSError as error:
                errors.append(f"could not write the process list: {error}")
        return errors

    def restart_delay_s(self, name: str) -> float | None:
        """Return the restart delay of an exited process, or None if it will not be restarted."""
        child = self._children[name]
        return None if child.has_fatal_exit_status else child.pause_s

    def restart_killed(self, name: str) -> None:
        """Wait for a killed process to exit, then restart it."""
        child = self._children[name]
        child.process.wait(STOP_WITHIN_S)
        self._children[name] = self._spawn(name, child.arguments)
        self._publish_pids()

    def kill(self, name: str) -> None:
        """Kill a process with SIGKILL and stop tracking it."""
        child = self._children[name]
        _signal_all([child.process], signal.SIGKILL)
        child.process.wait()
        self.stop_tracking(name)

    def restart_gracefully(self, name: str) -> int:
        """Restart a process with SIGTERM and return its exit status. Raise `OperationError` if it does not exit."""
        child = self._children[name]
        child.process.terminate()
        try:
            code = child.process.wait(STOP_WITHIN_S)
        except subprocess.TimeoutExpired:
            raise OperationError(f"{name} did not exit within {STOP_WITHIN_S:g} s of SIGTERM", UNREACHABLE) from None
        self._children[name] = self._spawn(name, child.arguments)
        self._publish_pids()
        return code

    def exit_error(self, name: str) -> OperationError:
        """Return an exception with the error message and exit status of a process that has exited."""
        child = self._children[name]
        code = child.process.returncode
        message = self._last_logged_error(child)
        if code < 0:
            return OperationError(f"{name} was killed by {signal.Signals(-code).name}", UNREACHABLE)
        return OperationError(f"{name}: {message or f'exited with status {code}'}", ErrorKind.of_exit_status(code))

    def await_ready(
        self,
        unreadiness: Callable[[], str | None],
        time_limit_s: float,
        may_end: Callable[[str], bool] = _never_tolerate_exit,
    ) -> None:
        """Wait until the cluster is ready, that is, until the callback `unreadiness` returns no reason to wait.

        Raise OperationError on timeout, or if a process exits and `may_end` returns False for it. The timeout restarts
        whenever a server reports progress in reading its log.
        """
        began_s = time.monotonic()
        deadline_s = began_s + time_limit_s
        while True:
            reason = unreadiness()
            for name in (exited := self.poll_exited()):
                if not may_end(name):
                    raise self.exit_error(name)
            if reason is None and not exited:
                return
            if any(self._has_log_read_progressed(child) for child in self._children.values()):
                deadline_s = time.monotonic() + time_limit_s
            if time.monotonic() > deadline_s:
                if self._on_slow_start is None:
                    raise OperationError(f"the cluster was not ready within {time_limit_s:g} s: {reason}", UNREACHABLE)
                self._on_slow_start(f"still waiting after {time.monotonic() - began_s:.0f} s: {reason}")
                deadline_s = time.monotonic() + time_limit_s
            # On a slow machine, frequent polls would take processor time from the processes that are starting.
            time.sleep(min(max(READY_POLL_S, (time.monotonic() - began_s) / 50), 1.0))

    def stop(self) -> None:
        """Stop all processes with SIGINT, and with SIGKILL after ten seconds. SIGCONT wakes any that are suspended.

        SIGTERM is not used, because it makes the primary hand over to a server that is also shutting down. The
        witness was started first and so is signalled first, which keeps a backup from taking over.
        """
        running_processes = [child.process for child in self._children.values() if child.process.poll() is None]
        for number in (signal.SIGINT, signal.SIGCONT):
            _signal_all(running_processes, number)
        _wait_for_all_to_exit(running_processes)
        _signal_all(running_processes, signal.SIGKILL)
        _wait_for_all_to_exit(running_processes)

    def _log_path(self, name: str) -> Path:
        return self._log_directory / f"{name}.log"

    def _publish_pids(self) -> None:
        pids = self.pids()
        self._on_pids_changed(pids)
        self._published_pids = pids

    def _spawn(self, name: str, arguments: Sequence[str], pause_s: float = 0.0) -> _SupervisedProcess:
        with self._log_path(name).open("ab") as log:
            is_restart = name in self._children  # a new version may have been installed since the first start
            full_arguments = [*arguments, "--parent", str(os.getpid())]
            log_offset = log.tell()  # the child shares this offset, and may advance it at once
            process = spawn_aulario(full_arguments, log, self._launch_options_for(name), afresh=is_restart)
            return _SupervisedProcess(name, arguments, process, log_offset, time.monotonic(), pause_s)

    def _has_log_read_progressed(self, child: _SupervisedProcess) -> bool:
        """Return whether a process has reported progress in reading its log since the last call."""
        try:
            with self._log_path(child.name).open("rb") as log:
                log.seek(max(child.log_offset, child.read_offset))
                output = log.read(SENTENCE_BYTES_MAX)
                child.read_offset = log.tell() - len(output.rpartition(b"\n")[2])  # reread an incomplete line
        except OSError:
            return False  # the log file was removed or is unreadable
        return READING.encode() in output[: output.rfind(b"\n") + 1]

    def _last_logged_error(self, child: _SupervisedProcess) -> str | None:
        path = self._log_path(child.name)
        try:
            with path.open("rb") as log:
                log.seek(max(child.log_offset, path.stat().st_size - SENTENCE_BYTES_MAX))
                lines = log.read(SENTENCE_BYTES_MAX).decode(errors="replace").splitlines()
        except OSError:
            return None  # the log file was removed or is unreadable
        errors = [line.removeprefix(ERROR_PREFIX) for line in lines if line.startswith(ERROR_PREFIX)]
        return errors[-1] if errors else None


def next_restart_delay_s(pause_s: float, lived_s: float) -> float:
    """Return the next restart delay for a process that ran for `lived_s` after a delay of `pause_s`.

    The delay doubles with each restart, up to `RESTART_AFTER_MAX_S`, and is reset after a sufficiently long run.
    """
    if lived_s > max(SETTLED_AFTER_S, pause_s):
        return RESTART_AFTER_S
    return min(max(RESTART_AFTER_S, 2 * pause_s), RESTART_AFTER_MAX_S)


def spawn_aulario(
    arguments: Sequence[str], log: IO[bytes], surroundings: LaunchOptions = PLAIN, *, afresh: bool = False
) -> subprocess.Popen[bytes]:
    """Start `aulario` with `arguments` in a new process group, with its output redirected to `log`.

    The child runs the same installation as this process. `AULARIO_*` settings are removed, because the configuration
    file already includes their values; `AULARIO_NOW` is no setting. The child is forked without exec where possible,
    unless `afresh` is set.
    """
    root = str(Path(ops.__file__).resolve().parents[1])
    environ = {key: value for key, value in os.environ.items() if key == NOW_VARIABLE or not key.startswith("AULARIO_")}
    environ["PYTHONPATH"] = os.pathsep.join([root, *filter(None, [os.environ.get("PYTHONPATH")])])
    environ |= surroundings.environ
    command = [*surroundings.prefix, sys.executable, "-P", "-m", ENTRY_MODULE, *arguments]
    fork_only = not (afresh or surroundings.prefix or surroundings.environ) and is_safe_to_fork()
    return subprocess.Popen(
        command,
        stdin=subprocess.DEVNULL,
        stdout=log,
        stderr=log,
        env=environ,
        process_group=0,
        preexec_fn=partial(run_cli_in_forked_child, command, arguments, environ) if fork_only else None,
        restore_signals=not fork_only,  # Python ignores SIGPIPE, but an executed program may rely on it
    )


def _wait_for_all_to_exit(processes: Sequence[subprocess.Popen[bytes]]) -> None:
    """Wait up to `STOP_WITHIN_S` for the processes to exit.

    `Popen.wait` could block forever here: a KeyboardInterrupt inside `Popen.poll` may leave the lock of both held.
    """
    deadline_s = time.monotonic() + STOP_WITHIN_S
    for process in processes:
        while process.returncode is None:
            try:
                pid, status = os.waitpid(process.pid, os.WNOHANG)
            except ChildProcessError:  # already reaped, for example by an interrupted `poll`
                pid, status = process.pid, 0
            if pid:
                process.returncode = os.waitstatus_to_exitcode(status)
            elif time.monotonic() > deadline_s:
                break
            else:
                time.sleep(EXIT_POLL_S)


def _signal_all(processes: Sequence[subprocess.Popen[bytes]], number: signal.Signals) -> None:
    for process in processes:
        if process.poll() is None:
            with contextlib.suppress(ProcessLookupError):
                process.send_signal(number)
