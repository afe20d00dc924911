"""`python -m tests.crash.damaged_files`: corrupt log files and open them as a server does.

Each case has one of four outcomes:

- detected: verifying or opening the log reports the damage, so the server does not start.
- harmless: the log contains exactly what was written; only unreferenced bytes were corrupted.
- rolled back: the log is valid but ends at an earlier write. The file alone cannot reveal this, because an interrupted
write looks the same. It is a failure if the last-write marker (es.log.last_write_marker) is present.
- served: the log opens but differs from what was written. This is always a failure.

Some cases run without the marker, as after a power cut. In those, a rollback is only counted.
"""

import random
import shutil
import time
from collections import Counter
from contextlib import closing
from pathlib import Path
from typing import NamedTuple

from es.errors import LogDamaged, LogError, LogMissing
from es.log.last_write_marker import LAST_WRITE_FILE
from es.log.lmdb_log import DATA_FILE, LmdbLog
from es.log.verify import verify_in_child
from ops.lab.check_results import CheckFailure, RunSeriesSummary
from tests.crash.damage import CORRUPTIONS, PAGE_BYTES
from tests.crash.disks import scratch
from tests.crash.history import IDENTITY, History, fault, writes_in
from tests.prove.command import command, replay, start

NAME = "crash.damaged_files"
WRITES = 12
CASES_PER_LOG = 50
NO_MARKER_EVERY = 10

DETECTED, HARMLESS, ROLLED_BACK, SERVED = "detected", "harmless", "rolled back", "served"


class Versions(NamedTuple):
    """A log file's content after each write, and the final last-write marker."""

    files: list[bytes]
    marker: bytes


class Verdict(NamedTuple):
    """The outcome of opening a corrupted log, with a description."""

    outcome: str
    what: str


def damaged_files(count: int, seed: int) -> RunSeriesSummary:
    """Check `count` corrupted files, cycling through the kinds of corruption."""
    started_s = time.monotonic()
    corruptions = list(CORRUPTIONS)
    outcomes: dict[str, Counter[str]] = {corruption: Counter() for corruption in corruptions}
    failures: list[CheckFailure] = []
    with scratch() as directory:
        for number in range(count):
            if number % CASES_PER_LOG == 0:
                log_seed = seed + number // CASES_PER_LOG
                versions = _versions(directory / f"whole-{number}", log_seed)
            corruption, has_marker = (
                corruptions[number % len(corruptions)],
                number // len(corruptions) % NO_MARKER_EVERY != 0,
            )
            path = directory / f"{number}"
            data = CORRUPTIONS[corruption](random.Random(f"damage {seed} {number}"), versions.files)
            _store(path, data, versions.marker if has_marker else b"")
            verdict = classify(path, History(log_seed))
            outcomes[corruption][verdict.outcome] += 1
            if verdict.outcome == SERVED or (verdict.outcome == ROLLED_BACK and has_marker):
                message = f"case {number}: {corruption}: {verdict.outcome}: {verdict.what}"
                failures.append(CheckFailure(message, replay(NAME, number + 1, seed)))
            shutil.rmtree(path)
    details = {"seed": seed, **{corruption: dict(sorted(counts.items())) for corruption, counts in outcomes.items()}}
    return RunSeriesSummary(NAME, count, tuple(failures), round(time.monotonic() - started_s, 1), details)


def _store(path: Path, data: bytes, marker: bytes) -> None:
    path.mkdir(mode=0o700)
    (path / DATA_FILE).write_bytes(data)
    (path / LAST_WRITE_FILE).write_bytes(marker)


def classify(path: Path, history: History) -> Verdict:
    """Open a log as a server does and read all of it. An intact log contains `WRITES` writes of `history`."""
    try:
        verify_in_child(path)
        with closing(LmdbLog.open(path)) as log:
            write_count = writes_in(log)
            log_fault = fault(log, history, 0, WRITES)
            has_same_owner = log.identity == IDENTITY
    except (LogDamaged, LogMissing) as error:
        return Verdict(DETECTED, str(error))
    except LogError as error:
        return Verdict(DETECTED, f"{error.code}: {error}")
    if log_fault is not None or not has_same_owner:
        return Verdict(SERVED, log_fault.what if log_fault else "it names another owner")
    return Verdict(HARMLESS if write_count == WRITES else ROLLED_BACK, f"it holds {write_count} of {WRITES} writes")


def _versions(path: Path, seed: int) -> Versions:
    """Return the file after each write, without its preallocated zeros, where corruption would have no effect."""
    history = History(seed)
    files = []
    with closing(LmdbLog.create(path, IDENTITY)) as log:
        for number in range(1, WRITES + 1):
            log.write(history.step(number).write)
            files.append(_without_padding((path / DATA_FILE).read_bytes()))
    return Versions(files, (path / LAST_WRITE_FILE).read_bytes())


def _without_padding(file: bytes) -> bytes:
    used_bytes = len(file.rstrip(b"\0"))
    return file[: used_bytes + -used_bytes % PAGE_BYTES]


if __name__ == "__main__":
    start(command(NAME, damaged_files, count=1_000, what="Damage logs and start on them as a server does."))
