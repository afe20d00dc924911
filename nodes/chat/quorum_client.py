"""Quorum client for the message stores: five replicas, of which two suffice for a read or write (W = R = 2).

With fewer than two stores, requests fail, so the storage favors consistency over availability (CP). It never waits for
more than two replies, so a read can miss a message that two other stores have just accepted (PC/EL).
"""

import asyncio
from collections.abc import Coroutine, Sequence
from typing import Any, Final

from nodes.chat.message_database import MessageRecord
from nodes.chat.principals import STORE
from nodes.chat.rpc_client import RequestFailed, RpcClient, Said
from nodes.chat.wire import CONFLICT, NO_QUORUM, QUORUM, Read, Store

COPIES: Final = 5
WITHIN_S: Final = 2.0

STORES: Final = tuple(f"{STORE}-{number}" for number in range(1, COPIES + 1))


class QuorumClient:
    """Read and write chat messages on the five stores, waiting for a quorum of two."""

    def __init__(self, caller: RpcClient) -> None:
        self._rpc_client = caller
        self._in_flight: set[asyncio.Task[Said]] = set()

    async def write(self, group: str, number: int, text: str, sent_us: int) -> None:
        """Return once two stores have the message on disk. The other writes continue in the background. Raises
        RequestFailed.
        """
        await self._ask_quorum(Store(group, number, text, sent_us))

    async def read(self, group: str, after: int = 0) -> tuple[Sequence[MessageRecord], int | None]:
        """Read a page of a group's messages with numbers greater than `after`, merged from two stores.

        Return the records and the `after` value for the next page, which is None on the last page. Raises
        RequestFailed.
        """
        pages = await self._ask_quorum(Read(group, after))
        cut = [page["last"] for page in pages if not page["is_all"]]
        records = {MessageRecord(*fields) for page in pages for fields in page["records"]}
        last = min(cut, default=None)
        return sorted(record for record in records if last is None or record.number <= last), last

    async def close(self) -> None:
        """Wait for the outstanding store requests, each of which takes at most WITHIN_S."""
        await asyncio.gather(*self._in_flight, return_exceptions=True)

    async def _ask_quorum(self, request: Any) -> list[Said]:
        """Send a request to all stores and return the first QUORUM successful replies."""
        requests = [self._start(self._rpc_client.ask(store, request, WITHIN_S)) for store in STORES]
        answers: list[Said] = []
        for reply in asyncio.as_completed(requests):
            try:
                answers.append(await reply)
            except RequestFailed as error:
                if error.code == CONFLICT:
                    raise
            if len(answers) == QUORUM:
                return answers
        raise RequestFailed(NO_QUORUM, f"{len(answers)} of {COPIES} stores answered, but {QUORUM} are needed")

    def _start(self, request: Coroutine[Any, Any, Said]) -> asyncio.Task[Said]:
        task = asyncio.create_task(request)
        self._in_flight.add(task)
        task.add_done_callback(self._on_done)
        return task

    def _on_done(self, task: asyncio.Task[Said]) -> None:
        self._in_flight.discard(task)
        if not task.cancelled():
            task.exception()  # mark as retrieved: failures after the quorum was reached do not matter
