"""Stream a server's newly committed batches from a child process to the web interface."""

import select
import time
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import Final, NamedTuple
lazy from multiprocessing.connection import Connection

from es.log.base import LogHead
from ops.log.follow import LogTailer

POLL_S: Final = 0.2
QUICK_POLL_S: Final = 0.025
QUICK_FOR_S: Final = 2.0
POLL_QUICKLY: Final = "poll quickly"
"""The wakeup message that shortens the poll interval to QUICK_POLL_S for QUICK_FOR_S, while a client awaits events."""

SILENT_S: Final = 0.8
"""Send an empty update after this long without new batches, as a heartbeat."""

PORTION_BATCHES: Final = 500


class LogUpdate(NamedTuple):
    """An update with newly committed batches, in their stored encoding.

    `end_seq` is the log's last committed event, and `reaches_end` is true if the batches include that event. `error`
    reports that the log is missing or was replaced, until new batches arrive. While polling quickly,
    `uncommitted_seq` is the last event that was just written, if the log does not show it as committed yet.
    """

    batches: tuple[bytes, ...]
    end_seq: int
    reaches_end: bool
    error: str | None = None
    uncommitted_seq: int = 0


def stream_updates(data_dir: Path, after: LogHead, wakeups: Connection) -> Iterator[LogUpdate]:
    """Yield a log's committed batches that follow `after`, then poll for new ones every POLL_S seconds.

    A message on `wakeups` causes an immediate poll. It is the newest `CommittedEvent` that the parent knows, None, or
    POLL_QUICKLY. Errors of `LogTailer` propagate.
    """
    notices: list[str] = []
    notices_sent = 0
    due_s = quick_until_s = time.monotonic()
    poller = select.poll()  # `Connection.poll` would build a selector for each call
    poller.register(wakeups.fileno(), select.POLLIN)
    with closing(LogTailer(data_dir, notices.append, after=after)) as log:
        while True:
            chunk: list[bytes] = []
            for batch in log.read_new_batches():
                notices.clear()
                chunk.append(batch.data)
                due_s = time.monotonic()
                if len(chunk) == PORTION_BATCHES:
                    yield LogUpdate(tuple(chunk), log.commit_seq(), reaches_end=False)
                    chunk.clear()
            is_quick = time.monotonic() < quick_until_s
            # The server stores its commit point only with its next write, but the parent can ask the primary sooner.
            uncommitted_seq = log.recent_uncommitted_seq(POLL_S) if is_quick else 0
            if time.monotonic() >= due_s or len(notices) != notices_sent or uncommitted_seq:
                notices_sent = len(notices)
                due_s = time.monotonic() + SILENT_S
                yield LogUpdate(tuple(chunk), log.commit_seq(), True, notices[-1] if notices else None, uncommitted_seq)
            timeout_s = QUICK_POLL_S if is_quick else POLL_S
            while poller.poll(1_000 * timeout_s):
                try:
                    message = wakeups.recv()
                except EOFError:  # the parent has exited
                    return
                if message == POLL_QUICKLY:
                    quick_until_s = time.monotonic() + QUICK_FOR_S
                else:
                    log.known_committed = message
                timeout_s = 0  # one poll serves all queued messages
