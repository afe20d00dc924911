"""`python -m tests.crash.failing_disks`: the disk fills up or becomes read-only while a log is being written.

- full: a disk of random size, which is enlarged after the writer stops.
- read only: an ext4 file system that becomes read-only after an error, and is then repaired and mounted again.

The writer must stop with LogWriteFailed. The log must be valid even on the failed disk, contain every acknowledged
write, and accept writes once the disk is repaired.
"""

import random
import time
from collections import Counter
from pathlib import Path

from es.errors import LogWriteFailed
from ops.lab.check_results import CheckFailure, RunSeriesSummary
from tests.crash.disks import LoopDisk, grow, mounted, scratch, small_disk
from tests.crash.history import History, LogFault, fault_at_startup
from tests.crash.writer_process import WriterProcess
from tests.prove.command import command, replay, start

NAME = "crash.failing_disks"
SMALL_KB = (120, 2_048)
GROWN_KB = 8_192
ACKNOWLEDGED_MAX = 40
MORE_WRITES = 3


def failing_disks(count: int, seed: int) -> RunSeriesSummary:
    """Run `count` cases, alternating between full and read-only disks."""
    started_s = time.monotonic()
    rng = random.Random(f"failing disks {seed}")
    failures: list[CheckFailure] = []
    runs_by_kind: Counter[str] = Counter()
    with scratch() as directory:
        disk = LoopDisk(directory)
        for number in range(count):
            kind, run = (("full", _fill_disk), ("read only", _make_disk_read_only))[number % 2]
            log_fault = run(directory, disk, seed + number, rng)
            runs_by_kind[kind] += 1
            if log_fault is not None:
                message = f"run {number}, {kind}: {log_fault.kind}: {log_fault.what}"
                failures.append(CheckFailure(message, replay(NAME, number + 1, seed)))
    return RunSeriesSummary(
        NAME, count, tuple(failures), round(time.monotonic() - started_s, 1), {"seed": seed, **runs_by_kind}
    )


def _fill_disk(directory: Path, _disk: LoopDisk, seed: int, rng: random.Random) -> LogFault | None:
    with small_disk(directory / "small", rng.randint(*SMALL_KB)) as root:
        log = root / "log"
        with WriterProcess(log, seed) as writer:
            writer.wait_for_exit()
        log_fault = _check_error_code(writer) or fault_at_startup(log, History(seed), writer.acknowledged)
        grow(root, GROWN_KB)
        return log_fault or _check_writing_resumes(log, seed, writer.acknowledged)


def _make_disk_read_only(_directory: Path, disk: LoopDisk, seed: int, rng: random.Random) -> LogFault | None:
    log = disk.path / f"log-{seed}"
    with mounted(disk), WriterProcess(log, seed) as writer:
        writer.wait_for_lines(rng.randint(1, ACKNOWLEDGED_MAX))
        disk.turn_read_only()
        writer.wait_for_exit()
    disk.repair()
    with mounted(disk):
        log_fault = _check_error_code(writer) or fault_at_startup(log, History(seed), writer.acknowledged)
        return log_fault or _check_writing_resumes(log, seed, writer.acknowledged)


def _check_error_code(writer: WriterProcess) -> LogFault | None:
    """Check that the log writer stopped with LogWriteFailed, even if it was still creating the log."""
    code = LogWriteFailed.code
    return None if writer.refusal == code else LogFault("ending", f"not {code} but {writer.refusal}")


def _check_writing_resumes(log: Path, seed: int, acknowledged: int) -> LogFault | None:
    """Check that a new writer on the repaired disk continues from the end of the log."""
    target_writes = max(acknowledged, 0) + MORE_WRITES
    with WriterProcess(log, seed, target_writes) as writer:
        writer.wait_for_exit()
    if writer.acknowledged == target_writes:
        return fault_at_startup(log, History(seed), target_writes)
    return LogFault(
        "ending", f"the writer did not resume: it stopped with {writer.refusal} at write {writer.acknowledged}"
    )


if __name__ == "__main__":
    start(command(NAME, failing_disks, count=100, what="Fill disks, and turn them read-only, under a writer."))
