"""Read logs in a child process, which sends the results to its parent.

LMDB memory-maps its file, so a truncated or damaged file can kill the reading process (SIGBUS). This way only the child
dies, and the parent reports a damaged log.
"""

import os
import signal
from collections.abc import Callable, Generator, Iterator
from functools import partial
from pathlib import Path
from traceback import format_exception
from typing import Any, Final, NamedTuple

from es.errors import LogDamaged
from es.log.lmdb_log import has_log
from nodes.process.interrupts import defer_interrupts
from nodes.process.parent_death import die_with_parent
from ops.errors import ChildTerminated
from ops.log.child_process import ForkedChild, Send, SpawnedChild

CORRUPTION_SIGNALS: Final = (signal.SIGBUS, signal.SIGABRT, signal.SIGSEGV)
TERMINATION_SIGNALS: Final = (signal.SIGINT, signal.SIGTERM)

_ITEM, _ERROR, _END = range(3)


class SubprocessKilled(ChildTerminated):
    """The child was terminated for a reason unrelated to the log."""

    def __init__(self, path: Path, exit_code: int) -> None:
        super().__init__(f"the process reading {_describe_log_path(path)} was terminated: exit status {exit_code}")
        self.path = path
        self.exit_code = exit_code

    def __reduce__(self) -> tuple[type[SubprocessKilled], tuple[Path, int]]:
        return type(self), (self.path, self.exit_code)  # a child passes on the error if its own child is killed


class NowReading(NamedTuple):
    """A child yields this to name the log that a later crash is blamed on. The parent's loop does not see it."""

    path: Path


class SubprocessIterator[Item]:
    """Iterate over the items that `read()` yields in a child process, re-raising its exceptions.

    If reading the log kills the child, raise LogDamaged naming `path`, the log's data directory or its cluster's
    directory. If the child dies for another reason, raise SubprocessKilled.

    By default the child is forked, which takes milliseconds. A process with threads or sockets must pass either
    `detached` (see `ForkedChild`), or `afresh` to spawn a new interpreter; `read` is then pickled. The child blocks
    until its results are consumed, and exits with the thread that started it.
    """

    def __init__(
        self, path: Path, read: Callable[[], Iterator[Item]], *, afresh: bool = False, detached: bool = False
    ) -> None:
        self._log_path = path
        start = SpawnedChild if afresh else partial(ForkedChild, detached=detached)
        with defer_interrupts():  # defer interrupts: a child interrupted during startup prints a traceback
            self._child: SpawnedChild | ForkedChild = start(partial(_send_items, os.getpid(), read))

    def __iter__(self) -> Iterator[Item]:
        return self

    def __next__(self) -> Item:
        try:
            kind, payload = self._child.receive()
        except EOFError:
            raise self._exit_error() from None
        if kind == _ERROR:
            raise payload
        if kind == _END:
            raise StopIteration
        if isinstance(payload, NowReading):
            self._log_path = payload.path
            return next(self)
        return payload  # type: ignore[no-any-return]

    def close(self) -> None:
        """Kill the child. With `afresh`, this is safe to call from any thread."""
        self._child.kill()

    def _exit_error(self) -> LogDamaged | SubprocessKilled:
        code = self._child.wait()
        if -code in CORRUPTION_SIGNALS:
            cause = f"the process that read it died of {signal.Signals(-code).name}"
            return LogDamaged(f"{_describe_log_path(self._log_path)} is damaged: {cause}")
        if -code in TERMINATION_SIGNALS:
            return SubprocessKilled(self._log_path, 128 + signal.SIGINT)
        return SubprocessKilled(self._log_path, code if code >= 0 else 128 - code)


def iterate_in_child_process[Item](path: Path, read: Callable[[], Iterator[Item]]) -> Generator[Item]:
    """Yield the items that `read()` yields in a child process (see `SubprocessIterator`).

    SIGINT and SIGTERM end both processes with status 130, even if a shell started the command in the background.
    """
    signal.signal(signal.SIGCHLD, signal.SIG_DFL)  # ignoring SIGCHLD would discard the child's exit status
    for number in TERMINATION_SIGNALS:
        signal.signal(number, signal.default_int_handler)
    child = SubprocessIterator(path, read)
    try:
        yield from child
    finally:
        child.close()


def call_in_child_process[Result](path: Path, read: Callable[[], Result]) -> Result:
    """Call `read()` in a child process and return its result. Errors are handled as in `iterate_in_child_process`."""
    [result] = iterate_in_child_process(path, lambda: iter((read(),)))
    return result


def _send_items(parent: int, read: Callable[[], Iterator[Any]], send: Send) -> None:
    """Run `read` in the child and send its items to the parent. Ctrl-C is left to the parent."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    signal.signal(signal.SIGHUP, signal.SIG_DFL)
    signal.pthread_sigmask(signal.SIG_SETMASK, ())
    die_with_parent(parent)
    try:
        for item in read():
            send((_ITEM, item))
        send((_END, None))
    except BrokenPipeError:
        pass  # the parent has stopped reading
    except Exception as error:  # noqa: BLE001 - the parent raises it
        error.add_note("".join(format_exception(error)))
        send((_ERROR, error))


def _describe_log_path(path: Path) -> str:
    return f"the log in {path}" if has_log(path) else f"a log of the cluster in {path}"
