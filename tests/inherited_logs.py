"""Let the forked children of the test process open logs that servers in its threads have open.

The web process forks its previews, and has no log open. A test process that also runs the servers does, and py-lmdb
refuses to open a log twice, even in a child. The child must therefore close the handles that it inherits.
"""

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from threading import Lock
from typing import Any

import pytest

from es.log.lmdb_log import LmdbLog
from ops.log.child_process import ForkedChild


@contextmanager
def closing_logs_in_children() -> Iterator[None]:
    """Make each `ForkedChild` close the logs that were opened in this block. Enter it before the servers start."""
    write_locks: dict[LmdbLog, Lock] = {}
    open_log, commit, fork = LmdbLog.__init__, LmdbLog._commit, ForkedChild.__init__

    def open_and_register(log: LmdbLog, *arguments: Any) -> None:
        open_log(log, *arguments)
        write_locks[log] = Lock()

    def commit_with_lock(log: LmdbLog, *arguments: Any) -> None:
        with write_locks[log]:
            commit(log, *arguments)

    def fork_between_transactions(child: ForkedChild, run: Any, **options: Any) -> None:
        inherited = dict(write_locks)

        def close_and_run(send: Any) -> None:
            for log in inherited:
                log._environment.close()
            run(send)

        with ExitStack() as stack:  # closing would wait forever for a transaction of a thread that the child lacks
            for log, write_lock in inherited.items():
                stack.enter_context(write_lock)
                stack.enter_context(log._map_lock)
            fork(child, close_and_run, **options)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(LmdbLog, "__init__", open_and_register)
        patch.setattr(LmdbLog, "_commit", commit_with_lock)
        patch.setattr(ForkedChild, "__init__", fork_between_transactions)
        yield
