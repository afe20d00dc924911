"""Read message history for chat pages from the chat's message stores."""

import asyncio
from collections.abc import Collection, Sequence
from typing import Final

from nodes.chat.message_database import MessageRecord
from nodes.chat.quorum_client import QuorumClient
from nodes.chat.rpc_client import RequestFailed, RpcClient, Sockets
from nodes.config.cluster import ClusterConfig
from nodes.keys.key_file import KeysError
from ops.chat.bootstrap import OPERATOR

LATEST_MAX: Final = 200
"""Maximum number of past messages shown per group."""

ATTEMPTS: Final = 3
RETRY_S: Final = 0.3
"""Delay between read attempts. The two stores that answer may not yet have a message that two others accepted."""


class MessageHistoryReader:
    """Read stored chat messages. One instance is shared by all pages."""

    def __init__(self, config: ClusterConfig, sockets: Sockets) -> None:
        self._config = config
        self._sockets = sockets
        self._rpc_client: RpcClient | None = None
        self._first_number_by_group: dict[str, int] = {}
        """Message number from which to read each group's history. It is cached because stores can only be read forward.
        """

    async def read_latest(self, group: str) -> Sequence[MessageRecord]:
        """Return a group's last LATEST_MAX messages. Raises RequestFailed or KeysError."""
        messages: list[MessageRecord] = []
        after_number: int | None = self._first_number_by_group.get(group, 0)
        while after_number is not None:
            records, after_number = await self._get_storage_client().read(group, after_number)
            messages = [*messages, *records][-LATEST_MAX:]
        if len(messages) == LATEST_MAX:
            self._first_number_by_group[group] = messages[0].number - 1
        return messages

    async def read(self, group: str, numbers: Collection[int]) -> Sequence[MessageRecord]:
        """Return a group's messages with the given numbers, omitting any that cannot be read after a few attempts."""
        messages: list[MessageRecord] = []
        for _ in range(ATTEMPTS):
            try:
                messages = await self._try_read_messages(group, numbers)
            except RequestFailed, KeysError:
                break
            if len(messages) >= len(numbers):
                break
            await asyncio.sleep(RETRY_S)
        return messages

    async def _try_read_messages(self, group: str, numbers: Collection[int]) -> list[MessageRecord]:
        """Make one attempt to read a group's messages from the stores. Raises RequestFailed or KeysError."""
        storage = self._get_storage_client()
        last = max(numbers)
        messages: list[MessageRecord] = []
        after_number: int | None = min(numbers) - 1
        while after_number is not None and after_number < last:
            records, after_number = await storage.read(group, after_number)
            messages += [record for record in records if record.number in numbers]
        return messages

    def _get_storage_client(self) -> QuorumClient:
        """Return a storage client, connecting on first use. Raises KeysError."""
        if self._rpc_client is None:  # created lazily: a chat that is still being set up has no keys
            self._rpc_client = RpcClient(self._config, OPERATOR, self._sockets)
        return QuorumClient(self._rpc_client)

    async def close(self) -> None:
        """Close the connections."""
        if self._rpc_client is not None:
            await self._rpc_client.close()
