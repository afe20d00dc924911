"""Internal: keep the request history between queries, so that a later query applies only the new events."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from typing import Any, Final

from es.codec import Batch
from es.log.snapshot import Snapshot
from nodes.process.preloading import freezing_new_objects
from ops.log.log_source import LogSource
from ops.log.reader import apply_updates, last_seq_to_read, open_log_readonly, read_updates, use_zone_of_history
from ops.log.subprocess_reader import iterate_in_child_process
from projections.rooms.history.store import RequestHistory

_CACHE_KEY: Final = "history"


class _HistoryDiverged(Exception):
    """The log does not continue the kept history, for example because it is another server's and lags behind."""


def load_history(source: LogSource, kept: dict[str, Any]) -> RequestHistory:
    """Return the history in `kept`, brought up to date with this log. Only a child process opens the log."""
    # It is removed first, so that a failure leaves no half-updated history behind.
    history: RequestHistory = kept.pop(_CACHE_KEY, None) or RequestHistory()
    try:
        with freezing_new_objects():
            apply_updates(
                history, iterate_in_child_process(source.data_dir, partial(_read_missing_events, source, history))
            )
    except _HistoryDiverged:
        return load_history(source, kept)
    kept[_CACHE_KEY] = history
    use_zone_of_history(history)
    return history


def _read_missing_events(source: LogSource, history: RequestHistory) -> Iterator[Snapshot | Batch]:
    if history.seq:
        with open_log_readonly(source.data_dir) as log:
            is_committed = history.seq <= last_seq_to_read(log, source.replicated_seq)
            stamp = log.stamp_at(history.seq) if is_committed else None
        if stamp is None or (stamp.last_seq, stamp.hash) != (history.seq, history.head.hash):
            raise _HistoryDiverged
    yield from read_updates(source.data_dir, history, source.replicated_seq)
