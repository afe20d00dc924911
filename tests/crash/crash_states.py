"""`python -m tests.crash.crash_states`: open the log in the states that a crash during a write can leave.

An episode records the system calls with which a process writes its log. tests.crash.crash_model derives from them the
files that a crash can leave. Each file must open as a valid log that contains every acknowledged write and nothing that
was never written. A child process reads the files, because a damaged file can crash its reader.
"""

import faulthandler
import multiprocessing
import os
import random
import shutil
import signal
import time
from collections import Counter
from collections.abc import Iterator, Sequence
from multiprocessing.connection import Connection
from multiprocessing.sharedctypes import Synchronized
from pathlib import Path
from typing import Any, NamedTuple

from es.errors import LogDamaged
from es.log.last_write_marker import LAST_WRITE_FILE
from es.log.lmdb_log import DATA_FILE
from es.log.verify import verify
from nodes.process.parent_death import die_with_parent
from ops.lab.check_results import CheckFailure, RunSeriesSummary
from tests.crash.crash_model import CrashPoint, crash_points, image
from tests.crash.disks import scratch
from tests.crash.history import History, LogFault, fault_at
from tests.crash.recording import STOP_SIGNALS, compile_recorder, record_calls, stop_signals_deferred
from tests.prove.command import command, replay, start

NAME = "crash.crash_states"
WRITES_PER_EPISODE = 12
STATES_PER_EPISODE = 1_000
VERIFY_EVERY = 16
"""Every state is opened and read in full; every n-th is also checked page by page by es.log.verify."""

MARKER_SURVIVAL_RATE = 0.7
"""How often the latest last-write marker survives the crash, which could make a valid log look rolled back.
Otherwise the marker is empty, and the log must be valid without it."""

CONTROL_STATES = 1_000
"""The proof fails if a control (a deliberately weakened log) shows no fault within this many states."""

_fork = multiprocessing.get_context("fork")


class BrokenState(NamedTuple):
    """A possible file state after a crash in which the log has lost data or is damaged."""

    state: int
    fault: LogFault


def crash_states(count: int, seed: int) -> RunSeriesSummary:
    """Check at least `count` crash states generated from `seed`.

    Two control runs with deliberately weakened logs come first, to show that the check can fail.
    """
    started_s = time.monotonic()
    details: dict[str, Any] = {"seed": seed, "verified page by page": f"1 in {VERIFY_EVERY}"}
    failures: list[CheckFailure] = []
    runs = point_count = call_count = 0
    with scratch() as directory:
        library = compile_recorder(directory)
        for control in ("lying flush", "metasync off"):
            fault_counts = _run_control(control, library, directory, seed)
            details[f"control: {control}"] = dict(fault_counts)
            if not fault_counts or fault_counts["altered"]:
                failures.append(CheckFailure(f"control {control}: unnoticed or served altered", replay(NAME, 1, seed)))
        while runs < count:
            episode = seed + runs // STATES_PER_EPISODE
            calls = record_calls(library, directory / f"{episode}", episode, WRITES_PER_EPISODE)
            points = list(crash_points(calls))
            states = min(STATES_PER_EPISODE, count - runs)
            for broken_state in _broken_states(points, episode, states, directory / "state"):
                state, fault = broken_state
                message = f"state {state} of episode {episode}: {fault.kind}: {fault.what}"
                failures.append(CheckFailure(message, replay(NAME, state + 1, episode)))
            runs, point_count, call_count = runs + states, point_count + len(points), call_count + len(calls)
            shutil.rmtree(directory / f"{episode}")
    details |= {"crash points": point_count, "recorded calls": call_count}
    return RunSeriesSummary(NAME, runs, tuple(failures), round(time.monotonic() - started_s, 1), details)


def _run_control(control: str, library: Path, directory: Path, seed: int) -> Counter[str]:
    """Check a log with deliberately weakened flushes, and count its faults by kind.

    Either its flushes have no effect or it does not flush LMDB's meta page. Such a log must lose data, but must never
    serve altered data.
    """
    ignores_flushes = control == "lying flush"
    control_directory = directory / control.replace(" ", "-")
    calls = record_calls(
        library, control_directory, seed, WRITES_PER_EPISODE, *([] if ignores_flushes else ["no-metasync"])
    )
    points = list(crash_points(calls, ignore_flushes=ignores_flushes))
    fault_counts = Counter(
        broken_state.fault.kind for broken_state in _broken_states(points, seed, CONTROL_STATES, directory / "state")
    )
    shutil.rmtree(control_directory)
    return fault_counts


def _broken_states(points: Sequence[CrashPoint], seed: int, states: int, path: Path) -> Iterator[BrokenState]:
    """Check `states` crash states in a child process.

    A state that crashes the child counts as a fault, and a new child continues with the next state.
    """
    state = _fork.Value("Q", 0)
    while state.value < states:
        receiver, sender = _fork.Pipe(duplex=False)
        arguments = (os.getpid(), points, seed, state, states, path, sender)
        child = _fork.Process(target=_check_states, args=arguments, daemon=True)
        with stop_signals_deferred():
            child.start()
        sender.close()
        with receiver:
            try:
                while True:
                    yield BrokenState(*receiver.recv())
            except EOFError:
                child.join()
            finally:
                child.terminate()
                child.join()
        if child.exitcode:
            yield BrokenState(state.value, LogFault("died", f"the reader exited with {child.exitcode}"))
            state.value += 1
        shutil.rmtree(path, ignore_errors=True)


def _check_states(
    parent: int,
    points: Sequence[CrashPoint],
    seed: int,
    state: Synchronized[int],
    states: int,
    path: Path,
    sender: Connection,
) -> None:
    """Check crash states in the child process.

    The states cycle through the crash points. The seed and a state's number determine its content.
    """
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # the parent also receives it, and terminates the child
    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    signal.pthread_sigmask(signal.SIG_UNBLOCK, STOP_SIGNALS)
    faulthandler.disable()  # a crash is a finding, which the exit code reports
    die_with_parent(parent)
    history = History(seed)
    path.mkdir(mode=0o700)
    while state.value < states:
        number = state.value
        point = points[number % len(points)]
        rng = random.Random(f"{seed} {number}")
        (path / DATA_FILE).write_bytes(image(point, rng))
        (path / LAST_WRITE_FILE).write_bytes(point.marker if rng.random() < MARKER_SURVIVAL_RATE else b"")
        started_writes = min(point.acknowledged + 1, WRITES_PER_EPISODE)
        fault = fault_at(path, history, point.acknowledged, started_writes)
        is_altered = fault is not None and fault.kind == "altered"  # a server would verify before serving it
        if (is_altered or (fault is None and number % VERIFY_EVERY == 0)) and (damage := verify(path).damage):
            fault = LogFault(LogDamaged.code, damage.what)
        if fault is not None:
            sender.send(BrokenState(number, fault))
        state.value += 1


if __name__ == "__main__":
    start(command(NAME, crash_states, count=100_000, what="Open the log in every state that a crash can leave."))
