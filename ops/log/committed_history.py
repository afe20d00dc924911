"""Read the request history on this machine once it contains the event that a server has just confirmed."""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import Final, TypeVar

from es.errors import LogError
from ops.log.most_recent_log import query_longest_log
from ops.terminal.exit_codes import CommandExit
from ops.terminal.options import ClusterOptions
from projections.rooms.history.store import RequestHistory

LOG_WAIT_S: Final = 5.0
"""How long to wait for the event to be committed in the log on this machine."""

POLL_S: Final = 0.1

_Result = TypeVar("_Result")


def read_once_committed(cluster: ClusterOptions, seq: int, read: Callable[[RequestHistory], _Result]) -> _Result | None:
    """Return `read(history)` once the history includes event `seq`, or None if no local log does so in time."""

    def read_if_seq_reached(history: RequestHistory) -> tuple[_Result] | None:
        return (read(history),) if history.seq >= seq else None

    deadline_s = time.monotonic() + LOG_WAIT_S
    while True:
        try:
            result = query_longest_log(cluster, RequestHistory(), read_if_seq_reached, quiet=True)
        except (CommandExit, LogError, OSError):
            return None
        if result is not None or time.monotonic() >= deadline_s:
            return result[0] if result else None
        time.sleep(POLL_S)
