"""Give imports and their undo, which run in threads, access to the web process's history."""

import asyncio
import os
from collections.abc import Callable, Coroutine, Iterator
from contextlib import closing
from typing import Final

from es.errors import EsError
from es.replication.fold import Fold
from nodes.config.cluster import ClusterConfig
from nodes.rooms.wire.messages import Receipt
from ops.errors import UNREACHABLE, OperationError
from ops.log.reader import local_log_directories, path_for_crash_message
from ops.log.subprocess_reader import SubprocessIterator, SubprocessKilled
from ops.web.actions.dry_runs import read_committed_state
from ops.web.background_priority import lower_priority
from ops.web.forked_workers import TIME_LIMIT_S, ForkedWorkerPool
from ops.web.live.log_follower import LogFollower
from projections.rooms.history.store import RequestHistory

_WAIT_S: Final = 2 * TIME_LIMIT_S
"""Enough for a child that must wait for another one to end."""


class FollowedLog:
    """An `ImportLog`. Create it on the event loop, which alone may read the history, and query it from a thread."""

    def __init__(self, config: ClusterConfig, follower: LogFollower, workers: ForkedWorkerPool) -> None:
        self._config = config
        self._follower = follower
        self._workers = workers
        self._loop = asyncio.get_running_loop()

    def query[Result](self, read: Callable[[RequestHistory], Result]) -> Result:
        return self.query_after(read, None)

    def query_after[Result](
        self, read: Callable[[RequestHistory], Result], receipt: Receipt | None, seq: int = 0
    ) -> Result:
        async def wait_and_read() -> Result:
            self._follower.record_receipt(receipt)
            # An import stays on its machine, so it waits for a server that restarts or pauses.
            await self._follower.wait_for_seq(max(seq, receipt.seq) if receipt else seq, can_fail_over=False)
            return read(self._follower.history)

        return self._run_on_event_loop(wait_and_read())

    def query_in_child[Result](self, read: Callable[[RequestHistory], Result]) -> Result:
        def read_or_return_error() -> Result | OperationError:
            try:
                return read(self._follower.history)
            except OperationError as error:  # the pool would report it as a crash
                return error

        result = self._run_on_event_loop(self._workers.call(read_or_return_error))
        if isinstance(result, OperationError):
            raise result
        return result

    def query_state[Result](self, read: Callable[[Fold], Iterator[Result]]) -> Iterator[Result]:
        head = self.query(lambda history: history.head)

        def replay_and_read() -> Iterator[Result]:
            lower_priority(os.getpid())
            return read(read_committed_state(self._config, head))

        try:
            path = path_for_crash_message(local_log_directories(self._config))
            with closing(SubprocessIterator(path, replay_and_read, detached=True)) as child:
                yield from child
        except SubprocessKilled, EsError, OSError, OperationError:
            raise OperationError("no log on this machine can be read", UNREACHABLE) from None

    def _run_on_event_loop[Result](self, reading: Coroutine[None, None, Result]) -> Result:
        return asyncio.run_coroutine_threadsafe(reading, self._loop).result(_WAIT_S)
