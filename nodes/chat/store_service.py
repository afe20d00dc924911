"""Store process: keep a copy of every message (`message_database`) and fetch missing ones from other stores."""

from collections.abc import Iterator, Mapping
from functools import partial
from typing import Any, ClassVar, Final

from prometheus_client.core import HistogramMetricFamily
from prometheus_client.metrics_core import Metric

from es.atomic_files import create_directory
from es.log.directory_lock import DirectoryLock
from es.replication.clock_reading import ClockReading
from nodes.chat import principals
from nodes.chat.message_database import DatabaseWorker, Job, MessageDatabase, MessagePage, MessageRecord
from nodes.chat.peer_connections import ignore_reply
from nodes.chat.permissions import STORES
from nodes.chat.principals import BINDER, STORE
from nodes.chat.request_validation import IncomingRequest
from nodes.chat.service_base import ChatService, ServiceContext
from nodes.chat.wire import BUSY, OK, Copy, Read, Recent, Register, Store
from nodes.keys.principals import Principal
from nodes.process.histogram import DISK_BOUNDS_US, Histogram

WAITING_MAX: Final = 256
"""Maximum number of queued database jobs. Beyond it the store replies BUSY, leaving the message to other stores."""

COPY_US: Final = 1_000_000


class StoreService(ChatService):
    """Serve requests to store, read and copy chat messages, using the local database."""

    FACT_HELP: ClassVar[Mapping[str, str]] = {
        "messages": "Messages and adverts in this store; a store with fewer than the others is lagging.",
        "writes_waiting": f"Queued writes and reads; at {WAITING_MAX} the store refuses more.",
    }

    door = STORES

    def __init__(self, around: ServiceContext) -> None:
        """Lock the data directory and open the database. Raises StoreFailed or LogInUse."""
        self._service_context = around
        self._send_reply = around.reception.answer
        assert around.own.data is not None, "a store must have a data directory"
        create_directory(around.own.data)
        self._lock = DirectoryLock(around.own.data)
        self._database = MessageDatabase(around.own.data, around.config.cluster_id)
        self._worker = DatabaseWorker(self._database)
        self._write_latency = Histogram(DISK_BOUNDS_US)
        around.loop.register(self._worker.ready_fd, self._on_done)
        self._peers = [
            principals.service_principal(part.name)
            for part in around.config.parts
            if part.name.startswith(f"{STORE}-") and part != around.own
        ]
        for part in around.config.parts:
            peer = principals.service_principal(part.name)
            if peer in self._peers:
                around.lines.connect_to(peer, part.endpoint, partial(self._on_peer_page, peer))
        around.lines.connect_to(BINDER, around.config.service_config("binder").endpoint, ignore_reply)
        self._next_copy_us = 0

    def on_request(self, asked: IncomingRequest, now: ClockReading) -> None:
        if self._worker.queued_count >= WAITING_MAX:
            self._send_reply(asked, BUSY)
            return
        match asked.request:
            case Store(group, number, text, sent_us):
                record = MessageRecord(group, number, str(asked.who), text, sent_us)
                self._worker.submit(lambda file: file.add(record), partial(self._on_stored, asked, now.boot_us))
            case Read(group, after_number):
                self._worker.submit(
                    lambda file: file.read_group_page(group, after_number), partial(self._send_page, asked)
                )
            case Copy(after_number, store):
                from_place = after_number if store == self._database.file else 0
                self._worker.submit(lambda file: file.read_by_arrival(from_place), partial(self._send_page, asked))
            case Recent():
                send_reply = partial(self._send_reply, asked, OK)
                self._worker.submit(lambda file: file.recent_numbers(), lambda numbers: send_reply(numbers=numbers))

    def on_turn(self, now: ClockReading) -> None:
        """Periodically (COPY_US) register with the name service and poll the other stores for new messages."""
        if now.boot_us < self._next_copy_us:
            return
        self._next_copy_us = now.boot_us + COPY_US
        self._service_context.lines.send_request(BINDER, Register(self._service_context.own.endpoint), now)
        for peer in self._peers:
            self._request_copy(peer, now)

    def deadline(self) -> int:
        return self._next_copy_us

    def gauge_values(self) -> Mapping[str, int]:
        return {"messages": self._database.messages, "writes_waiting": self._worker.queued_count}

    def metrics(self) -> Iterator[Metric]:
        yield HistogramMetricFamily(
            "chat_write_seconds",
            "Time from the arrival of a message or advert until it is on disk.",
            buckets=self._write_latency.buckets(),
            sum_value=self._write_latency.sum,
        )

    def close(self) -> None:
        self._service_context.loop.unregister(self._worker.ready_fd)
        self._worker.close()
        self._lock.release()

    def _request_copy(self, peer: Principal, now: ClockReading) -> None:
        """Request the messages that `peer` has received since it was last copied."""

        def ask(progress: tuple[str, int]) -> None:
            file, position = progress
            self._service_context.lines.send_request(peer, Copy(position, file), now)

        if self._worker.queued_count < WAITING_MAX:
            self._worker.submit(lambda file: file.copy_progress(str(peer)), ask)

    def _on_done(self, now: ClockReading) -> None:
        self._worker.deliver()

    def _on_stored(self, incoming_request: IncomingRequest, asked_us: int, code: str) -> None:
        self._write_latency.observe(self._service_context.loop.clock().boot_us - asked_us)
        self._send_reply(incoming_request, code)

    def _send_page(self, incoming_request: IncomingRequest, page: MessagePage) -> None:
        records = [list(record) for record in page.records]
        self._send_reply(
            incoming_request, OK, store=self._database.file, records=records, last=page.last, is_all=page.is_all
        )

    def _on_peer_page(self, peer: Principal, reply: Mapping[str, Any], now: ClockReading) -> None:
        """Save a page of messages from another store, and request the next page if there is one."""
        if reply.get("code") != OK or not reply["records"]:
            return
        records = [MessageRecord(*fields) for fields in reply["records"]]
        store = reply["store"]
        last = reply["last"]
        job: Job = lambda file: file.copy(str(peer), store, records, last)  # noqa: E731
        self._worker.submit(job, lambda _: None if reply["is_all"] else self._request_copy(peer, now))
