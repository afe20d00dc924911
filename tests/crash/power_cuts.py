"""`python -m tests.crash.power_cuts`: repeatedly cut a disk's power while a process writes a log on it.

The log is on a loop-mounted ext4 file system, which is shut down at a random moment without flushing. After remounting,
the log must be valid and contain every acknowledged write, byte for byte, and at most one more.
"""

import random
import shutil
import time
from collections import Counter
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import NamedTuple

from ops.lab.check_results import CheckFailure, RunSeriesSummary
from tests.crash.disks import LoopDisk, mounted, scratch
from tests.crash.history import History, LogFault, fault_at_startup
from tests.crash.writer_process import WRITES_MAX, WriterProcess
from tests.prove.command import command, kept, replay, start

NAME = "crash.power_cuts"
CUTS_PER_LOG = 10
"""After this many cuts a new log is created, so that creation is tested too."""
CREATION_CUTS_MAX = 3
"""Limits the cuts during creation, because on a busy machine the cut may always precede the first write."""
ACKNOWLEDGED_MAX = 40
"""The maximum number of acknowledgements to wait for before a cut."""
WRITE_S, START_S = 0.002, 0.3
"""Approximate durations of a write and of process startup, which bound the random delay before a cut."""
CONTROLS = {"no-metasync": 150, "no-sync": 40}
"""Deliberately weakened logs, and the number of cuts within which each must lose data."""


class Cut(NamedTuple):
    """The result of a power cut: the number of the last acknowledged write, and any fault found in the log.

    The number is -1 if not even the creation of the log was acknowledged.
    """

    acknowledged: int
    fault: LogFault | None


def power_cuts(count: int, seed: int, controls: Mapping[str, int] = CONTROLS) -> RunSeriesSummary:
    """Cut the power `count` times while a log is being written.

    First, as a control, cut the power to each deliberately weakened log until it loses data.
    """
    started_s = time.monotonic()
    failures: list[CheckFailure] = []
    details: dict[str, object] = {"seed": seed}
    cuts_by_phase: Counter[str] = Counter()
    with scratch() as directory:
        disk = LoopDisk(directory)
        for weakness, cuts in controls.items():
            first_loss = next((n for n, cut in enumerate(_cuts(disk, cuts, seed, weakness), 1) if cut.fault), None)
            details[f"control: {weakness}"] = f"lost at cut {first_loss}" if first_loss else "NOT FOUND"
            if first_loss is None:
                failures.append(CheckFailure(f"the control went unnoticed: {weakness}", replay(NAME, 1, seed)))
        for number, cut in enumerate(_cuts(disk, count, seed), 1):
            cuts_by_phase["while writing" if cut.acknowledged > 0 else "while creating"] += 1
            if cut.fault is not None:
                message = f"cut {number}, write {cut.acknowledged} acknowledged: {cut.fault.kind}: {cut.fault.what}"
                failures.append(CheckFailure(message, replay(NAME, number, seed, kept(disk.image))))
    details |= cuts_by_phase
    return RunSeriesSummary(NAME, count, tuple(failures), round(time.monotonic() - started_s, 1), details)


def _cuts(disk: LoopDisk, count: int, seed: int, *weaknesses: str) -> Iterator[Cut]:
    rng = random.Random(f"power cuts {seed}")
    log = disk.path / "log"
    acknowledged = -1
    for number in range(count):
        history_seed = seed + number // CUTS_PER_LOG
        if number % CUTS_PER_LOG == 0:
            acknowledged = -1
            with mounted(disk):  # a separate mount, or the cut could undo the removal
                shutil.rmtree(log, ignore_errors=True)
        with mounted(disk):
            is_created = acknowledged >= 0 or number % CUTS_PER_LOG >= CREATION_CUTS_MAX
            acks_before_cut = rng.randint(acknowledged < 0, ACKNOWLEDGED_MAX) if is_created else 0
            acknowledged = max(
                acknowledged, _write_until_cut(disk, log, history_seed, acks_before_cut, rng, weaknesses)
            )
        with mounted(disk):
            yield Cut(acknowledged, fault_at_startup(log, History(history_seed), acknowledged))


def _write_until_cut(
    disk: LoopDisk, log: Path, seed: int, acks_before_cut: int, rng: random.Random, weaknesses: tuple[str, ...]
) -> int:
    """Run a writer and cut the power shortly after `acks_before_cut` acknowledgements, or during startup if it is 0.

    Returns the number of the last acknowledged write, or -1.
    """
    with WriterProcess(log, seed, WRITES_MAX, *weaknesses) as writer:
        writer.wait_for_lines(acks_before_cut)
        time.sleep(rng.uniform(0, WRITE_S if acks_before_cut else START_S))
        disk.cut_power()
        writer.wait_for_exit()
        return writer.acknowledged


if __name__ == "__main__":
    start(command(NAME, power_cuts, count=200, what="Cut the power of a disk while a log is written on it."))
