"""How imports and their undo read the log. They need the servers' state too, and must see their own events."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Protocol, TypeVar

from es.replication.fold import Fold
from nodes.config.cluster import ClusterConfig
from nodes.process.preloading import freezing_new_objects
from nodes.rooms.wire.messages import Receipt
from ops.config.catalog_file import create_configured_machine
from ops.log.commit_points import CommittedEvent
from ops.log.log_source import LogSource, wait_for_event
from ops.log.most_recent_log import query_log, select_log_source
from ops.log.reader import replay_committed_events
from ops.log.subprocess_reader import iterate_in_child_process
from ops.services.plans import HistorySource, LocalHistory
from projections.rooms.history.store import RequestHistory

_Result = TypeVar("_Result")


class ImportLog(HistorySource, Protocol):
    """A log to plan on. The methods block, and raise OperationError if there is no log."""

    def query_after(self, read: Callable[[RequestHistory], _Result], receipt: Receipt | None, seq: int = 0) -> _Result:
        """Query the history once it has a reply's event and event `seq` of an earlier state, or after a timeout."""

    def query_in_child(self, read: Callable[[RequestHistory], _Result]) -> _Result:
        """Query the history in a child process, because `read` may take seconds."""

    def query_state(self, read: Callable[[Fold], Iterator[_Result]]) -> Iterator[_Result]:
        """Yield what `read` yields in a child process, for a state that is at least as new as the history."""


class LocalImportLog(LocalHistory):
    """The log on this machine, for a process's main thread. Planning raises LogOutdated unless the log is current."""

    def query_after(self, read: Callable[[RequestHistory], _Result], receipt: Receipt | None, seq: int = 0) -> _Result:
        if receipt is None:  # a current log has event `seq`
            return self.query(read)
        event = CommittedEvent(receipt.seq, receipt.hash)

        def wait_for_receipt(config: ClusterConfig, local_logs: Sequence[Path]) -> LogSource:
            return wait_for_event(config, local_logs, event, time.monotonic() + config.timing.position_wait_s)

        with select_log_source(self.cluster, wait_for_receipt) as source:
            return query_log(self.cluster, source, RequestHistory(), read)

    def query_in_child(self, read: Callable[[RequestHistory], _Result]) -> _Result:
        return self.query(read)

    def query_state(self, read: Callable[[Fold], Iterator[_Result]]) -> Iterator[_Result]:
        state = Fold([create_configured_machine(self.cluster.load_configuration())])

        def replay_and_read() -> Iterator[_Result]:
            with freezing_new_objects():  # the state lives as long as the child
                replay_committed_events(source.data_dir, state, source.replicated_seq)
            return read(state)

        with select_log_source(self.cluster) as source:
            source.require_current()
            yield from iterate_in_child_process(source.data_dir, replay_and_read)
