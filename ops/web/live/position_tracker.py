"""Confirm with the primary that a web interface's read model is current."""

import asyncio
import time
from collections.abc import Awaitable, Callable
from concurrent.futures import Future
from contextlib import suppress
from typing import Final

from es.replication.clock_reading import ClockReading
from nodes.config.cluster import ClusterConfig
from nodes.keys.key_file import KeysError
from nodes.process.loop import read_clock
from nodes.rooms.clients.call import PendingCall, ServerAnswer
from nodes.rooms.clients.position import NoPosition, new_question, position_in
from nodes.rooms.outage_reasons import NO_PRIMARY
from nodes.rooms.wire.messages import Receipt
from ops.web.live.primary_link import BEHIND, LEVEL_WITHIN_US, PrimaryLink

BACKGROUND_S: Final = 2.0
"""The pause between questions while no reader asks. It leaves time for a failover within LEVEL_WITHIN_US."""

RETRY_S: Final = 0.05


class PositionTracker:
    """Ask for the primary's position, one question at a time, between `start` and `stop`.

    `catch_up(position, within_s)` reads the local logs, and returns whether the read model has reached the position.
    Other threads may read the public attributes and call `why_not_recent`.
    """

    def __init__(
        self, config: ClusterConfig, primary: PrimaryLink, catch_up: Callable[[Receipt, float], Awaitable[bool]]
    ) -> None:
        self._config = config
        self._primary = primary
        self._catch_up = catch_up
        self._task: asyncio.Task[None] | None = None
        self._is_wanted = asyncio.Event()
        self._next_result: asyncio.Future[bool] | None = None
        self._has_answer = False
        """Whether the primary has answered the question in flight, so that only the local log is awaited."""
        self.confirmed_at: ClockReading | None = None
        """The read model has everything that was confirmed before this time."""
        self.failure: str | None = None
        """Why the last question failed, or None if it succeeded."""
        self.primary_seq = 0

    @property
    def is_started(self) -> bool:
        return self._task is not None

    def start(self) -> None:
        self._task = self._task or asyncio.create_task(self._ask_repeatedly())

    async def stop(self) -> None:
        if self._task is not None:
            self._task.cancel()
            await asyncio.wait([self._task])

    async def confirm(self) -> bool:
        """Wait until the read model has everything that was confirmed before this call, and return whether it has."""
        if not self.is_started or self.failure is not None:
            return False  # waiting would delay every request for as long as the outage lasts
        # The answer to a question in flight may be older than the caller's last write, so callers share the next one.
        result = self._next_result = self._next_result or asyncio.get_running_loop().create_future()
        self._is_wanted.set()
        await asyncio.wait([result], timeout=self._config.timing.position_wait_s)
        if not result.done():
            self.failure = BEHIND if self._has_answer else (self.failure or NO_PRIMARY)
        return result.done() and result.result()

    def ask_soon(self) -> None:
        """Ask for the position, without waiting for the answer."""
        self._is_wanted.set()

    def why_not_recent(self) -> str | None:
        """Return why the read model may be more than LEVEL_WITHIN_US old, or None."""
        if self.confirmed_at is not None and read_clock().boot_us - self.confirmed_at.boot_us <= LEVEL_WITHIN_US:
            return None
        return self._primary.copy_shortage or self.failure or NO_PRIMARY

    async def _ask_repeatedly(self) -> None:
        while True:
            result, self._next_result = self._next_result, None
            self._is_wanted.clear()
            asked_at = read_clock()
            started_s = time.monotonic()
            self.failure = await self._ask_and_catch_up(started_s + self._config.timing.position_wait_s)
            if self.failure is None:
                self.confirmed_at = asked_at
            if result is not None:
                result.set_result(self.failure is None)
            pause_s = RETRY_S if self.failure else started_s + BACKGROUND_S - time.monotonic()
            with suppress(TimeoutError):
                async with asyncio.timeout(pause_s):
                    await self._is_wanted.wait()

    async def _ask_and_catch_up(self, deadline_s: float) -> str | None:
        """Return why the read model could not be confirmed, or None."""
        self._has_answer = False
        try:
            position = await self._ask(deadline_s)
        except KeysError:
            return f"there is no key for {self._primary.principal} in {self._config.keys}"
        except NoPosition:
            return NO_PRIMARY
        except Exception as error:  # noqa: BLE001 - the questions must resume, for example once descriptors are free
            return f"could not ask the primary: {error}"
        self._has_answer = True
        self.primary_seq = position.seq
        return None if await self._catch_up(position, deadline_s - time.monotonic()) else BEHIND

    async def _ask(self, deadline_s: float) -> Receipt:
        answer: Future[ServerAnswer | None] = Future()
        answer.set_running_or_notify_cancel()  # the connection sets the result even if this task is cancelled
        within_us = int((deadline_s - time.monotonic()) * 1_000_000)
        call = PendingCall(new_question(), within_us, answer.set_result, waits_for_servers=True)
        self._primary.connect().start_calls([call])
        return position_in(await asyncio.wrap_future(answer))
