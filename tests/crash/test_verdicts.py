"""How the crash checks classify a log that has lost writes, altered data, a rollback or undetected damage."""

import os
from collections.abc import Callable
from contextlib import closing
from pathlib import Path

import pytest

from es.log.last_write_marker import LAST_WRITE_FILE
from es.log.lmdb_log import DATA_FILE, LmdbLog
from tests.crash.damage import PAGE_BYTES
from tests.crash.damaged_files import DETECTED, HARMLESS, ROLLED_BACK, SERVED, WRITES, classify
from tests.crash.history import IDENTITY, History, fault_at, fault_at_startup
from tests.crash.writer_process import WriterProcess

SEED = 5


def write_log(path: Path, writes: int, seed: int = SEED) -> Path:
    history = History(seed)
    with closing(LmdbLog.create(path, IDENTITY)) as log:
        for number in range(1, writes + 1):
            log.write(history.step(number).write)
    return path


def fault_kind(path: Path, acknowledged: int, started: int) -> str | None:
    fault = fault_at(path, History(SEED), acknowledged, started)
    return fault.kind if fault else None


def test_generated_write_history_depends_only_on_its_seed() -> None:
    history = History(SEED)
    history.step(9)
    assert history.step(4) == History(SEED).step(4)
    assert History(SEED).step(9) != History(SEED + 1).step(9)


@pytest.mark.parametrize(
    ("acknowledged", "started", "expected"), [(6, 6, None), (5, 7, None), (7, 7, "lost"), (4, 5, "altered")]
)
def test_missing_acknowledged_write_is_classified_as_lost_and_an_extra_write_as_altered(
    tmp_path: Path, acknowledged: int, started: int, expected: str | None
) -> None:
    assert fault_kind(write_log(tmp_path / "log", 6), acknowledged, started) == expected


def test_log_written_with_another_seed_is_classified_as_altered(tmp_path: Path) -> None:
    assert fault_kind(write_log(tmp_path / "log", 6, seed=SEED + 1), 0, 6) == "altered"


def test_all_acknowledgements_are_read_after_the_writer_exits(tmp_path: Path) -> None:
    with WriterProcess(tmp_path / "log", SEED, 50) as writer:
        os.waitid(os.P_PID, writer.pid, os.WEXITED | os.WNOWAIT)  # all output is in the pipe by now
        writer.wait_for_lines(1)
        assert writer.wait_for_exit() == 0
        assert (writer.acknowledged, writer.refusal) == (50, None)


def test_missing_log_is_lost_only_if_its_creation_was_acknowledged(tmp_path: Path) -> None:
    assert fault_at_startup(tmp_path, History(SEED), -1) is None
    fault = fault_at_startup(tmp_path, History(SEED), 0)
    assert fault is not None and fault.kind == "lost"


def leave_intact(path: Path) -> None:
    """Do not corrupt the log."""


def truncate_file(path: Path) -> None:
    os.truncate(path / DATA_FILE, 3 * PAGE_BYTES)


def remove_marker(path: Path) -> None:
    (path / LAST_WRITE_FILE).unlink()


@pytest.mark.parametrize(
    ("writes", "seed", "corrupt", "outcome"),
    [
        (WRITES, SEED, leave_intact, HARMLESS),
        (WRITES, SEED, truncate_file, DETECTED),
        (WRITES - 1, SEED, remove_marker, ROLLED_BACK),
        (WRITES, SEED + 1, leave_intact, SERVED),
    ],
)
def test_corrupted_log_is_classified_by_outcome(
    tmp_path: Path, writes: int, seed: int, corrupt: Callable[[Path], None], outcome: str
) -> None:
    path = write_log(tmp_path / "log", writes, seed)
    corrupt(path)
    assert classify(path, History(SEED)).outcome == outcome
