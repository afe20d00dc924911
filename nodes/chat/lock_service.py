"""Lock service process, the I/O layer around nodes.chat.lock_table.

It obtains an epoch (a generation number) from the chat server, and regularly confirms that no newer lock service has
started.
"""

import secrets
from collections.abc import Iterator, Mapping
from typing import Any, ClassVar, Final

from prometheus_client.core import CounterMetricFamily
from prometheus_client.metrics_core import Metric

from es.errors import EsError
from es.replication.clock_reading import ClockReading
from nodes.chat.lock_table import LockAnswer, LockTable
from nodes.chat.peer_connections import request_sent_us
from nodes.chat.permissions import LOCKS
from nodes.chat.principals import BINDER
from nodes.chat.request_validation import IncomingRequest
from nodes.chat.service_base import ChatService, ServiceContext
from nodes.chat.wire import BUSY, OK, OVERTAKEN, Hold, Lock, Register
from nodes.keys import principals
from nodes.process.logs import logger
from projections.chat.group_membership import BeginEpoch, Confirm

CONFIRM_US: Final = 250_000
REGISTER_US: Final = 1_000_000


class LockServiceReplaced(EsError):
    """A lock service with a later epoch has started, so this one must exit."""

    code = "REPLACED"


class LockService(ChatService):
    """Serve requests to acquire (`Lock`), renew (`Hold`) and release (`Unlock`) a chat group's write lock."""

    FACT_HELP: ClassVar[Mapping[str, str]] = {
        "lock_epoch": "Epoch of the lock service; increases whenever one lock service replaces another.",
        "locks_held": "Groups that are currently locked for writing.",
    }

    door = LOCKS

    def __init__(self, around: ServiceContext) -> None:
        self._service_context = around
        self._send_reply = around.reception.answer
        self._lock_table: LockTable[IncomingRequest] = LockTable()
        self._run_id = secrets.token_hex(8)
        self._next_confirmation_us = self._next_registration_us = 0
        for server in around.config.servers:
            around.lines.connect_to(principals.server(server.name), server.requests, self._on_server_reply)
        around.lines.connect_to(BINDER, around.config.service_config("binder").endpoint, self._on_name_service_reply)

    def on_request(self, asked: IncomingRequest, now: ClockReading) -> None:
        match asked.request:
            case Lock(group):
                answer = self._lock_table.lock(group, asked.who, asked.transaction_id, asked, now.boot_us)
                if answer is not None:
                    self._reply(answer)
            case Hold(group, number):
                self._send_reply(asked, self._lock_table.renew_lease(group, asked.who, number, now.boot_us))
            case _:
                self._send_reply(asked, self._lock_table.unlock(asked.request.group, asked.who, asked.request.number))

    def on_turn(self, now: ClockReading) -> None:
        """Answer waiting lock requests, obtain or confirm this service's epoch, and register with the name service."""
        for answer in self._lock_table.tick(now.boot_us):
            self._reply(answer)
        if now.boot_us >= self._next_confirmation_us:
            self._next_confirmation_us = now.boot_us + CONFIRM_US
            request = Confirm() if self._lock_table.epoch else BeginEpoch(self._run_id)
            for server in self._service_context.config.servers:
                self._service_context.lines.send_request(principals.server(server.name), request, now)
        if self._lock_table.epoch and now.boot_us >= self._next_registration_us:
            self._next_registration_us = now.boot_us + REGISTER_US
            self._service_context.lines.send_request(
                BINDER, Register(self._service_context.own.endpoint, self._lock_table.epoch), now
            )

    def deadline(self) -> int:
        waiting_us = self._lock_table.deadline()
        return self._next_confirmation_us if waiting_us is None else min(waiting_us, self._next_confirmation_us)

    def gauge_values(self) -> Mapping[str, int]:
        return {"lock_epoch": self._lock_table.epoch, "locks_held": len(self._lock_table.held)}

    def metrics(self) -> Iterator[Metric]:
        requests = CounterMetricFamily(
            "chat_locks", "Lock requests, by code: OK (granted) or BUSY (refused).", labels=["code"]
        )
        requests.add_metric([OK], self._lock_table.given)
        requests.add_metric([BUSY], self._lock_table.refused)
        yield requests

    def _reply(self, answer: LockAnswer[IncomingRequest]) -> None:
        self._send_reply(answer.waiter, answer.code, **({"number": answer.number} if answer.code == OK else {}))

    def _on_server_reply(self, reply: Mapping[str, Any], now: ClockReading) -> None:
        """Adopt or confirm the epoch in a chat server's reply.

        Raises LockServiceReplaced if a newer lock service exists.
        """
        epoch = reply.get("epoch")
        if reply.get("code") != OK or not isinstance(epoch, int):
            return
        if not self._lock_table.epoch:
            self._lock_table.begin_epoch(epoch, now.boot_us)
            logger().info("lock service obtained its epoch", epoch=epoch)
        if epoch > self._lock_table.epoch:
            raise LockServiceReplaced(f"{self._service_context.own.name} was replaced by a newer lock service")
        self._lock_table.confirm_epoch(request_sent_us(reply))

    def _on_name_service_reply(self, reply: Mapping[str, Any], now: ClockReading) -> None:
        if reply.get("code") == OVERTAKEN:
            raise LockServiceReplaced(f"{self._service_context.own.name} was replaced by a newer lock service")
