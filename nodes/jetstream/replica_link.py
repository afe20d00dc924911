"""A server's connection to the JetStream stream that stores its log, and through NATS to the other servers.

It replaces `nodes.replication.peer_links.PeerLinks` and implements the external log protocol described in
`es.external_log.replica`. The NATS client runs in a background thread.
"""

import asyncio
import os
from collections import Counter, deque
from collections.abc import Awaitable, Callable, Collection
from contextlib import suppress
from threading import Thread
from typing import Any, Final

from nats.aio.msg import Msg
from nats.errors import ConnectionClosedError
from nats.errors import Error as NatsError
from nats.js.errors import NotFoundError

from es.codec import decode_prev_hash, decode_stamp
from es.errors import RemoteProtocolError
from es.external_log.replica import ExternalLogReplica
from es.replication.clock_reading import ClockReading
from es.replication.effects import WITNESS, EmitBeacon, PublishFrame, SendMessage
from es.replication.messages import ENGINE, Ack, Batches, Fetch, Frame, Message, Outdated, pack, sender_of, unpack
from nodes.config.cluster import ClusterConfig, ConfigError, ServerConfig
from nodes.jetstream.stream import START, LogStream, StreamPosition
from nodes.process.loop import PollRegistry

PAUSE_S: Final = 0.02
REFUSED_PAUSE_S: Final = 0.5
"""The delay before connecting again after NATS has refused or closed a connection."""

CHECK_EVERY_S: Final = 2.0
"""The interval at which the stream's settings are checked, so that an idle server also notices outages and changes."""

TO_ALL: Final = "beacon"
NO_STREAM: Final = "NATS has no stream {!r}: create it with `aulario engine fill`"


class JetStreamLink:
    """Send a replica's batches and messages through NATS, and deliver incoming ones to it.

    `deliver(message, sender, now)` is called in the server's event loop for each incoming message. The loop ends with
    ConfigError if NATS denies this server access to the stream, or if the stream's settings could lose events.
    """

    def __init__(
        self,
        config: ClusterConfig,
        server: ServerConfig,
        loop: PollRegistry,
        replica: ExternalLogReplica,
        deliver: Callable[[Message, str, ClockReading], None],
    ) -> None:
        assert config.engine is not None
        self._jetstream_config = config.engine
        self._cluster_id = config.cluster_id
        self._name = server.name
        self._loop = loop
        self._replica = replica
        self._deliver_to_replica = deliver
        self.ignored: Counter[str] = Counter({"malformed": 0, "engine silent": 0})
        self._connection_error: str | None = "NATS has not answered yet"
        self._request_errors: dict[Callable[..., Any], str] = {}
        """The last error of each stream operation that is being retried."""
        self._was_connected = False
        self.open()

    # -- called in the server's event loop

    def open(self) -> None:
        """Start the background thread and connect to NATS. This may be called again after `close`."""
        self._inbox: deque[tuple[Message, str] | Exception] = deque()
        self._inbox_fd = os.eventfd(0, os.EFD_NONBLOCK | os.EFD_CLOEXEC)
        self._loop.register(self._inbox_fd, self._drain_inbox)
        self._stream = LogStream(self._jetstream_config, self._name, self._on_error)
        self._stream_position, self._is_position_verified = START, False
        self._requests: asyncio.Queue[Frame | Fetch] = asyncio.Queue()
        self._background_tasks: list[asyncio.Task[None]] = []
        self._thread_loop = asyncio.new_event_loop()
        self._main_task = self._thread_loop.create_task(self._main())
        self._thread = Thread(target=self._run, name="nats", daemon=True)
        self._thread.start()

    def tick(self, now: ClockReading) -> None:
        """Pass the current NATS error, if any, to the replica's status. Call this several times per second."""
        if self._stream.nats.is_connected:
            self._replica.trouble = next(iter(self._request_errors.copy().values()), None)
        else:
            self._replica.trouble = self._connection_error or "the connection to NATS was lost"
        self._replica.engine_copies = self._stream.replicas // 2 + 1  # JetStream acknowledges at a majority

    def publish(self, effect: PublishFrame) -> None:
        """Queue a batch to be appended to the stream."""
        self._thread_loop.call_soon_threadsafe(self._requests.put_nowait, effect.frame)

    def send_beacon(self, effect: EmitBeacon) -> None:
        """Send this server's heartbeat (`Beacon`) to the other servers."""
        self._send_soon(TO_ALL, effect.beacon)

    def send_to_peer(self, effect: SendMessage) -> None:
        """Send a message to one or all of the other servers. A `Fetch` is instead queued as a read from the stream."""
        if isinstance(effect.message, Fetch):
            self._thread_loop.call_soon_threadsafe(self._requests.put_nowait, effect.message)
        elif effect.node != WITNESS:
            self._send_soon(TO_ALL if effect.node == ENGINE.node else f"to.{effect.node}", effect.message)

    def close(self) -> None:
        """Flush outgoing messages, disconnect and stop the background thread."""
        self._thread_loop.call_soon_threadsafe(self._main_task.cancel)
        self._thread.join()
        self._thread_loop.close()
        self._loop.unregister(self._inbox_fd)
        os.close(self._inbox_fd)

    def _send_soon(self, subject: str, message: Message) -> None:
        sending = self._send(f"{self._jetstream_config.stream}.{subject}", pack(message))
        asyncio.run_coroutine_threadsafe(sending, self._thread_loop)

    def _drain_inbox(self, _: ClockReading) -> None:
        os.eventfd_read(self._inbox_fd)
        now = self._loop.clock()  # read the clock again, so that no beacon is received before it was sent
        while self._inbox:
            item = self._inbox.popleft()
            if isinstance(item, Exception):
                raise item
            self.tick(now)  # receipts that this message releases must count the stream's actual replicas
            self._deliver_to_replica(*item, now)

    # -- called in the background thread

    def _run(self) -> None:
        try:
            self._thread_loop.run_until_complete(self._main_task)
        except asyncio.CancelledError:
            pass
        except Exception as error:  # noqa: BLE001 - re-raised in the server's event loop
            self._put_in_inbox(error)
        self._thread_loop.run_until_complete(self._shut_down())

    async def _main(self) -> None:
        await self._connect()
        self._was_connected = True
        jobs = self._serve_requests(), self._stay_connected(), self._watch_stream()
        self._background_tasks = [asyncio.create_task(job) for job in jobs]
        failed_tasks, _ = await asyncio.wait(self._background_tasks, return_when=asyncio.FIRST_COMPLETED)
        try:
            await asyncio.gather(*failed_tasks)
        except RemoteProtocolError as error:
            reason = (
                f"the stream {self._jetstream_config.stream!r} contains a message that is not a batch of "
                f"events: {error}"
            )
            raise ConfigError("engine.stream", reason) from None

    async def _connect(self) -> None:
        await self._stream.connect(self._on_reconnected)
        await self._on_reconnected()
        with suppress(ConnectionClosedError):  # `_stay_connected` tries again
            for subject in (TO_ALL, f"to.{self._name}"):
                await self._stream.nats.subscribe(
                    f"{self._jetstream_config.stream}.{subject}", cb=self._on_peer_message
                )

    async def _stay_connected(self) -> None:
        """Replace the NATS client whenever it closes permanently."""
        while True:
            await self._stream.wait_closed()
            if self._connection_error is None:
                self._connection_error = f"NATS closed the connection: {self._stream.nats.last_error}"
            await asyncio.sleep(REFUSED_PAUSE_S)
            try:
                await self._connect()
            except (ConfigError, NatsError, OSError) as error:
                self._connection_error = str(error)

    async def _watch_stream(self) -> None:
        while True:
            await asyncio.sleep(CHECK_EVERY_S)
            await self._retry(self._stream.length)

    async def _shut_down(self) -> None:
        await _cancel(self._background_tasks)
        await self._stream.close()
        await _cancel([task for task in asyncio.all_tasks() if task is not asyncio.current_task()])

    def _put_in_inbox(self, item: tuple[Message, str] | Exception) -> None:
        self._inbox.append(item)
        os.eventfd_write(self._inbox_fd, 1)

    async def _on_peer_message(self, message: Msg) -> None:
        try:
            decoded_message = unpack(message.data)
        except RemoteProtocolError:
            self.ignored["malformed"] += 1
        else:
            self._put_in_inbox((decoded_message, sender_of(decoded_message) or ""))

    async def _send(self, subject: str, data: bytes) -> None:
        """Publish a message, or drop it while disconnected: the NATS client would buffer it and deliver it stale."""
        if self._stream.nats.is_connected:
            await self._stream.nats.publish(subject, data)

    async def _on_reconnected(self) -> None:
        """Make the next fetch check the stream against the local log; it may have been restored from a backup."""
        self._is_position_verified, self._connection_error = False, None

    async def _on_error(self, error: Exception) -> None:
        message = str(error) or "timed out connecting to NATS"
        refusal = ConfigError("engine.credentials", f"NATS denied access to this account: {message}")
        if "permissions violation" in message.lower():
            self._put_in_inbox(refusal)
        elif not self._stream.nats.is_connected:
            self._connection_error = message
        if "authorization violation" in message.lower():
            if not self._was_connected:
                raise refusal  # propagates from `connect`
            await asyncio.sleep(REFUSED_PAUSE_S)  # the client waits for this callback before its next attempt

    # -- appends and fetches

    async def _serve_requests(self) -> None:
        """Handle appends and fetches in order.

        After a rejected append, drop further appends until the next fetch, because they build on the rejected batch.
        """
        is_refused = False
        while True:
            request = await self._requests.get()
            answer: Message
            if isinstance(request, Fetch):
                answer = await self._read(request)
            elif is_refused:
                continue
            else:
                answer = await self._append(request)
            is_refused = isinstance(answer, Outdated)
            self._put_in_inbox((answer, ENGINE.node))

    async def _append(self, frame: Frame) -> Ack | Outdated:
        position = self._stream_position
        batch_stamp = decode_stamp(frame.batch)
        is_next = decode_prev_hash(frame.batch) == position.hash
        if is_next and await self._retry(self._stream.append, frame.batch, position.position):
            self._stream_position = StreamPosition(position.position + 1, batch_stamp.last_seq, batch_stamp.hash)
            return Ack(self._cluster_id, frame.sender_epoch, ENGINE, batch_stamp.last_seq, batch_stamp.hash)
        self._is_position_verified = False
        return Outdated(self._cluster_id, frame.sender_epoch)

    async def _read(self, fetch: Fetch) -> Batches:
        position = self._stream_position
        if position.hash != fetch.hash or not self._is_position_verified:
            self._is_position_verified = True
            position = await self._retry(self._stream.find, fetch.after_seq)
        batches, remaining_count = await self._retry(self._stream.read, position.position)
        self._stream_position = position
        if batches:
            batch_stamp = decode_stamp(batches[-1])
            self._stream_position = StreamPosition(
                position.position + len(batches), batch_stamp.last_seq, batch_stamp.hash
            )
        last_seq = self._stream_position.seq
        return Batches(
            cluster_id=self._cluster_id,
            epoch=fetch.epoch,
            commit_seq=last_seq,
            after_seq=position.seq,
            hash=position.hash,
            head_seq=last_seq + remaining_count,
            batches=tuple(batches),
        )

    async def _retry[Answer](self, operation: Callable[..., Awaitable[Answer]], *args: Any) -> Answer:
        """Call `operation` until it succeeds, and record each NATS or network error as the current problem."""
        try:
            while True:
                try:
                    return await operation(*args)
                except (NatsError, OSError) as error:
                    self.ignored["engine silent"] += 1
                    if isinstance(error, NotFoundError):
                        self._request_errors[operation] = NO_STREAM.format(self._jetstream_config.stream)
                    else:
                        self._request_errors[operation] = getattr(error, "description", None) or str(error)
                    await asyncio.sleep(PAUSE_S)
        finally:
            self._request_errors.pop(operation, None)


async def _cancel(tasks: Collection[asyncio.Task[Any]]) -> None:
    """Cancel tasks and wait for them. This takes several tries if the NATS client swallows a cancellation."""
    while running_tasks := [task for task in tasks if task.cancel()]:
        await asyncio.wait(running_tasks, timeout=REFUSED_PAUSE_S)
    await asyncio.gather(*tasks, return_exceptions=True)
