"""`python -m tests.crash.failing_calls`: make one system call of a log writer fail, stall or kill the process.

Each run starts a writer on a new log and injects a fault into a random call. A failed call on the log file must stop
the writer with LogWriteFailed (LogError during creation); a failed call on another file may do so; a stall must have no
effect. In every case the log must then be valid and contain every acknowledged write. The first run is a control with a
log that ignores errors, which the proof must detect.
"""

import random
import signal
import time
from collections import Counter
from pathlib import Path

from es.errors import LogError, LogWriteFailed
from es.log.lmdb_log import DATA_FILE
from ops.lab.check_results import CheckFailure, RunSeriesSummary
from tests.crash.disks import scratch
from tests.crash.history import History, LogFault, fault_at_startup
from tests.crash.injection import Injection, check_permitted, was_injected
from tests.crash.writer import IGNORE_ERRORS
from tests.crash.writer_process import WriterProcess
from tests.prove.command import command, replay, start

NAME = "crash.failing_calls"
WRITES = 25
CALLS_MAX = 32
"""The fault is injected into one of the first CALLS_MAX calls of its kind."""
WRONG_OUTCOME = "ending"
FINISHED, KILLED = "finished", f"status {-signal.SIGKILL}"

FAULTS = ("error=EIO", "error=ENOSPC", "error=EROFS", "delay_exit=100000", "signal=KILL")
CALLS = ("fdatasync", "pwrite64", "writev", "fsync")
CALLS_IN_EVERY_WRITE = ("fdatasync", "pwrite64")
CONTROL = Injection("fdatasync", "error=EIO", "9")


def failing_calls(count: int, seed: int) -> RunSeriesSummary:
    """Run `count` writers, cycling through the faults and choosing the system call at random."""
    check_permitted()
    started_s = time.monotonic()
    rng = random.Random(f"failing calls {seed}")
    outcomes: Counter[str] = Counter()
    failures: list[CheckFailure] = []
    with scratch() as directory:
        control_outcome, log_fault = _run_with_fault(directory / "control", seed, CONTROL, IGNORE_ERRORS)
        control_detected = log_fault is not None and log_fault.kind == WRONG_OUTCOME
        if not control_detected:
            failures.append(CheckFailure(f"the control went unnoticed: {IGNORE_ERRORS}", replay(NAME, 1, seed)))
        for number in range(count):
            fault = FAULTS[number % len(FAULTS)]
            call = rng.choice(CALLS)
            call_number = rng.randint(1, CALLS_MAX) if call in CALLS_IN_EVERY_WRITE else rng.randint(1, 3)
            injection = Injection(call, fault, str(call_number))
            outcome, log_fault = _run_with_fault(directory / f"{number}", seed + number, injection)
            outcomes[f"{fault}: {outcome}"] += 1
            if log_fault is not None:
                message = f"run {number}, {injection}: {outcome}: {log_fault.kind}: {log_fault.what}"
                failures.append(CheckFailure(message, replay(NAME, number + 1, seed)))
    control = f"convicted: {control_outcome}" if control_detected else "NOT FOUND"
    details = {"seed": seed, f"control: {IGNORE_ERRORS}": control, **dict(sorted(outcomes.items()))}
    return RunSeriesSummary(NAME, count, tuple(failures), round(time.monotonic() - started_s, 1), details)


def _run_with_fault(path: Path, seed: int, injection: Injection, *weaknesses: str) -> tuple[str, LogFault | None]:
    """Run a log writer with an injected fault. Return its outcome, and any problem with that outcome or the log."""
    trace_path = path.with_name(f"{path.name}.strace")
    prefix = ["strace", "-o", str(trace_path), "-qq", "-y", *injection.options()]
    with WriterProcess(path, seed, WRITES, *weaknesses, prefix=prefix) as writer:
        status = writer.wait_for_exit()
    if writer.refusal is not None:
        outcome = writer.refusal
    elif writer.acknowledged == WRITES:
        outcome = FINISHED
    else:
        outcome = "hangs" if status is None else f"status {status}"
    log_call_failed = was_injected(trace_path.read_text(errors="replace"), DATA_FILE)
    log_fault = _check_outcome(outcome, injection, log_call_failed=log_call_failed)
    return outcome, log_fault or fault_at_startup(path, History(seed), writer.acknowledged)


def _check_outcome(outcome: str, injection: Injection, *, log_call_failed: bool) -> LogFault | None:
    """Check that the writer's outcome is allowed for the injected fault. A failed call on the log file must stop it."""
    allowed_outcomes = set() if log_call_failed else {FINISHED}
    if injection.fault.startswith("error"):
        allowed_outcomes |= {LogWriteFailed.code, LogError.code}
    elif injection.fault == "signal=KILL":
        allowed_outcomes.add(KILLED)
    return None if outcome in allowed_outcomes else LogFault(WRONG_OUTCOME, f"not one of {sorted(allowed_outcomes)}")


if __name__ == "__main__":
    start(command(NAME, failing_calls, count=100, what="Let one call of a log's writer fail, stall or kill."))
