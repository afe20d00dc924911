"""Read the request history on this machine once it contains the event that a server has just confirmed."""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import TypeVar

from es.errors import LogError
from nodes.config.cluster import ClusterConfig
from nodes.rooms.wire.messages import Receipt
from ops.config.cluster_options import ClusterOptions
from ops.errors import OperationError
from ops.log.commit_points import CommittedEvent
from ops.log.log_source import (
    LogOutdated,
    LogSource,
    choose_current_log,
    wait_for_event,
)
from ops.log.most_recent_log import query_log, select_log_source
from projections.rooms.history.store import RequestHistory

_Result = TypeVar("_Result")


def read_once_committed(
    cluster: ClusterOptions, receipt: Receipt | None, read: Callable[[RequestHistory], _Result]
) -> _Result | None:
    """Return `read(history)`, or None if no local log has the receipt's event or, without a receipt, is current."""

    def choose_or_fail(config: ClusterConfig, local_logs: Sequence[Path]) -> LogSource:
        if receipt is None:
            source = choose_current_log(config, local_logs)
        else:
            deadline_s = time.monotonic() + config.timing.position_wait_s
            source = wait_for_event(config, local_logs, CommittedEvent(receipt.seq, receipt.hash), deadline_s)
        source.require_current()
        return source

    try:
        with select_log_source(cluster, choose_or_fail) as source:
            return query_log(cluster, source, RequestHistory(), read)
    except (OperationError, LogError, LogOutdated, OSError):
        return None
