"""Deduplicate the messages sent by chat pages, so that a page can retry safely.

A page gives each message an id. If the same id is sent again, the page gets the result of the first attempt, or the
original message is retried if that attempt failed.
"""

import asyncio
from collections import OrderedDict
from typing import Final, TypeAlias

from nodes.chat.clients import Advertiser, DeliveryUnknown, User

REMEMBERED_MAX: Final = 10_000

Name: TypeAlias = tuple[str, str]
"""Idempotency key: the sender's principal and the page's id for the message."""


class SendDeduplicator:
    """Remember the recent send attempts of all pages."""

    def __init__(self) -> None:
        self._send_tasks_by_id: OrderedDict[Name, asyncio.Task[int]] = OrderedDict()

    async def send(self, writer: User | Advertiser, name: Name, group: str, text: str) -> int:
        """Send a message at most once per message id (`name`), and return how many connected clients received it.

        Raises DeliveryUnknown or Failed.
        """
        attempt = self._send_tasks_by_id.get(name)
        if attempt is None or (attempt.done() and attempt.exception() is not None):
            error = attempt and attempt.exception()
            sending = (
                writer.send_again(error.message) if isinstance(error, DeliveryUnknown) else writer.send(group, text)
            )
            attempt = self._send_tasks_by_id[name] = asyncio.create_task(sending)
            if len(self._send_tasks_by_id) > REMEMBERED_MAX:
                self._send_tasks_by_id.popitem(last=False)
        return await asyncio.shield(attempt)
