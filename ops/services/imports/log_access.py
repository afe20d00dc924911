"""How imports and their undo read the log. They need the servers' state too, and must see their own events."""

from collections.abc import Callable, Iterator
from typing import NamedTuple, Protocol

from es.replication.fold import Fold
from nodes.rooms.wire.messages import Receipt
from ops.log.local_log import LocalLog
from projections.rooms.history.store import RequestHistory


class ImportLog(Protocol):
    """A log to plan on. The methods block, and raise OperationError if there is no log."""

    def query[Result](self, read: Callable[[RequestHistory], Result]) -> Result:
        """Return `read(history)`. The web process calls `read` on its event loop, which alone may read the history."""

    def query_after[Result](
        self, read: Callable[[RequestHistory], Result], receipt: Receipt | None, seq: int = 0
    ) -> Result:
        """Query the history once it has a reply's event and event `seq` of an earlier state, or after a timeout."""

    def query_in_child[Result](self, read: Callable[[RequestHistory], Result]) -> Result:
        """Like `query`, but the web process uses a child process, because `read` may take seconds."""

    def query_state[Result](self, read: Callable[[Fold], Iterator[Result]]) -> Iterator[Result]:
        """Yield what `read` yields in a child process, for a state that is at least as new as the history."""


class LocalImportLog(NamedTuple):
    """The log on this machine, for a process's main thread. Planning raises LogOutdated unless the log is current."""

    log: LocalLog

    def query[Result](self, read: Callable[[RequestHistory], Result]) -> Result:
        return read(self.log.current())

    def query_after[Result](
        self, read: Callable[[RequestHistory], Result], receipt: Receipt | None, seq: int = 0
    ) -> Result:
        if receipt is None:  # a current log has event `seq`
            return self.query(read)
        return read(self.log.after(receipt) or self.log.stored())

    def query_in_child[Result](self, read: Callable[[RequestHistory], Result]) -> Result:
        return self.query(read)

    def query_state[Result](self, read: Callable[[Fold], Iterator[Result]]) -> Iterator[Result]:
        return self.log.query_state(read)
