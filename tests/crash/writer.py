"""The process under test: writes a seed's history to a log and reports each acknowledged write.

    python -m tests.crash.writer PATH SEED WRITES ACKNOWLEDGEMENTS [WEAKNESS]

It creates or continues the log in PATH until WRITES writes are stored, and
appends the number of each write to the file ACKNOWLEDGEMENTS once `LmdbLog.write` has returned (0 once the
log is created); `failed CODE MESSAGE` if a write fails. A WEAKNESS removes a guarantee from
the log for a control run; the log itself has no such option.
"""

import os
import sys
from functools import partial
from pathlib import Path
from typing import Any

from es.errors import LogError
from es.log.lmdb_log import DATA_FILE, LmdbLog
from tests.crash.history import IDENTITY, History, writes_in

WEAKNESSES = {"no-metasync": {"metasync": False}, "no-sync": {"sync": False, "metasync": False}}
"""LMDB options that override the log's own."""

IGNORE_ERRORS = "deaf"
"""The weakness of a log that ignores LMDB's write errors."""


def weaken(weakness: str) -> None:
    """Make every log in this process open LMDB with weaker durability options."""
    engine = sys.modules["lmdb"]
    real_open = engine.open
    engine.open = lambda path, **options: real_open(path, **{**options, **WEAKNESSES[weakness]})  # type: ignore[attr-defined]


def ignore_write_errors() -> None:
    """Make every log in this process ignore LMDB's write errors."""
    commit, engine = LmdbLog._commit, sys.modules["lmdb"]

    def commit_ignoring_errors(self: LmdbLog, *arguments: Any) -> None:
        try:
            commit(self, *arguments)
        except engine.MapFullError:
            raise  # the log grows its map and retries
        except engine.Error:
            return

    LmdbLog._commit = commit_ignoring_errors  # type: ignore[method-assign, assignment]
    # The next write would otherwise detect the missing commit, and stop the writer.
    LmdbLog._verify_write_count = lambda self: None  # type: ignore[method-assign]


def main() -> None:
    path, seed, writes, acknowledgements = Path(sys.argv[1]), int(sys.argv[2]), int(sys.argv[3]), sys.argv[4]
    for weakness in sys.argv[5:]:
        ignore_write_errors() if weakness == IGNORE_ERRORS else weaken(weakness)
    fd = os.open(acknowledgements, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o600)
    report = partial(os.write, fd)
    try:
        log = LmdbLog.open(path) if (path / DATA_FILE).exists() else LmdbLog.create(path, IDENTITY)
        write_count = writes_in(log)
        report(b"%d\n" % write_count)
        history = History(seed)
        for number in range(write_count + 1, writes + 1):
            log.write(history.step(number).write)
            report(b"%d\n" % number)
        log.close()
    except LogError as error:
        report(f"failed {error.code} {error}\n".encode())


if __name__ == "__main__":
    main()
