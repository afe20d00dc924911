"""Access to the NATS JetStream stream that stores the log. It contains exactly one message per batch, in order."""

import asyncio
import json
import ssl
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Any, Final, NamedTuple

from nats.aio.client import Client
from nats.errors import Error as NatsError
from nats.js.api import StreamConfig
from nats.js.errors import APIError, NoStreamResponseError, NotFoundError

from es.codec import GENESIS_HASH, decode_stamp
from es.limits import FETCH_BATCHES_MAX, FETCH_BYTES_MAX
from nodes.config.cluster import ConfigError
from nodes.config.jetstream import JetStreamConfig
from nodes.jetstream.credentials import read_credentials
from nodes.jetstream.stream_settings import MESSAGE_BYTES_MAX, REQUIRED, check_stream

ANSWER_S: Final = 0.5
RECONNECT_S: Final = 0.05
CLOSED_POLL_S: Final = 0.25

WRONG_LAST_SEQUENCE: Final = (10071, 10164)
NO_MESSAGE: Final = 10037
"""JetStream API error codes."""

HEADER_BYTES_MAX: Final = 64
"""An upper bound on the size of the headers that `append` sends."""

END_OF_BATCH, NOTHING_THERE = "204", "404"
"""The status codes that end the response to a direct get request."""

OLDEST_VERSION: Final = (2, 12, 3)
"""The minimum NATS server version. Older versions can lose acknowledged messages."""


class StreamPosition(NamedTuple):
    """A position in the stream: message number `position` is the batch with hash `hash` that ends at event `seq`."""

    position: int
    seq: int
    hash: bytes


START: Final = StreamPosition(0, 0, GENESIS_HASH)


class LogStream:
    """A NATS client for the stream that stores the log.

    `who` identifies this client in the connection name. `on_error` is called with connection errors. Stream operations
    raise NatsError if NATS does not respond. `replicas` is the stream's replica count as of the last call to `length`.
    """

    def __init__(
        self, engine: JetStreamConfig, client_name: str, on_error: Callable[[Exception], Awaitable[None]]
    ) -> None:
        self.name = engine.stream
        self.replicas = 1
        self._jetstream_config = engine
        self._client_name = client_name
        self._on_error = on_error
        self.nats = Client()
        self._jetstream = self.nats.jetstream(timeout=ANSWER_S)

    async def connect(self, on_reconnected: Callable[[], Awaitable[None]] | None = None) -> None:
        """Connect to NATS with a new client, which reconnects automatically until `wait_closed` returns.

        Raise ConfigError if the credentials are unreadable, or if the NATS server is too old or its `max_payload` is
        too small for the largest batch.
        """
        engine = self._jetstream_config
        options: dict[str, Any] = {} if engine.credentials is None else dict(read_credentials(engine.credentials))
        if engine.ca is not None:
            options["tls"] = ssl.create_default_context(cafile=engine.ca)
        client = Client()
        try:
            await client.connect(
                list(engine.urls),
                name=f"aulario {self._client_name}",
                error_cb=self._on_error,
                reconnected_cb=on_reconnected,
                max_reconnect_attempts=-1,
                reconnect_time_wait=RECONNECT_S,  # type: ignore[arg-type]
                connect_timeout=1,
                ping_interval=1,
                no_echo=True,
                **options,
            )
            _require_server_version(client)
            _check_max_payload(client, MESSAGE_BYTES_MAX)
        except BaseException:
            with suppress(OSError):
                await client.close()
            raise
        self._jetstream = client.jetstream(timeout=ANSWER_S)
        self.nats = client

    async def wait_closed(self) -> None:
        """Wait until the client has closed permanently, as it does after most errors that the NATS server sends."""
        while not self.nats.is_closed:  # `closed_cb` is skipped if the socket fails while the client is closing
            await asyncio.sleep(CLOSED_POLL_S)

    async def close(self) -> None:
        """Flush outgoing messages and disconnect."""
        with suppress(OSError):  # NATS has already closed the connection
            await self.nats.close()

    # -- stream management

    async def length(self) -> int:
        """Return the number of messages in the stream.

        Raise NotFoundError if the stream does not exist, or ConfigError if it could lose messages or has lost some.
        """
        # The raw response is used because nats-py drops the settings that it does not know, such as `persist_mode`.
        info = json.loads((await self.nats.request(f"$JS.API.STREAM.INFO.{self.name}", timeout=ANSWER_S)).data)
        if "error" in info:
            raise APIError.from_error(info["error"])
        check_stream(info)
        self.replicas = info["config"]["num_replicas"]
        return int(info["state"]["last_seq"])

    async def create(self) -> None:
        """Create the stream with the required settings."""
        config: dict[str, Any] = {"name": self.name, "subjects": [f"{self.name}.log"], **REQUIRED}
        await self._jetstream.add_stream(StreamConfig(**config, num_replicas=self._jetstream_config.replicas))

    # -- messages

    async def append(self, data: bytes, after: int) -> bool:
        """Append a batch directly after message number `after`, and return whether it is stored there.

        The call is idempotent: it also returns True if the same batch was already there. False means that a different
        batch has that position, or that message `after` does not exist. Raise ConfigError if the batch is too large.
        """
        headers = {"Nats-Expected-Last-Sequence": str(after)}
        # NATS closes the connection on an oversized message.
        _check_max_payload(self.nats, len(data) + HEADER_BYTES_MAX)
        try:
            await self._jetstream.publish(f"{self.name}.log", data, ANSWER_S, headers=headers)
            return True
        except NoStreamResponseError:
            await self.length()  # raises NotFoundError if the stream does not exist
            raise
        except APIError as error:
            if error.err_code not in WRONG_LAST_SEQUENCE:
                raise
        stored_message = await self._message_at(after + 1)
        if stored_message is None and await self.length() >= after:
            raise NatsError("the previous batch is still being stored")
        return stored_message == data

    async def _message_at(self, position: int) -> bytes | None:
        """Return the message at `position`, read from the stream's leader, or None if there is none."""
        try:
            return (await self._jetstream.get_msg(self.name, position)).data or b""
        except NotFoundError as error:
            if error.err_code == NO_MESSAGE:
                return None
            raise

    async def find(self, seq: int) -> StreamPosition:
        """Return the position of the last batch that ends at or before event `seq`, or START if there is none."""
        position = START
        high = await self.length()
        while position.position < high:
            middle = (position.position + high + 1) // 2
            batch_stamp = decode_stamp(await self._message_at(middle) or b"")
            if batch_stamp.last_seq <= seq:
                position = StreamPosition(middle, batch_stamp.last_seq, batch_stamp.hash)
            else:
                high = middle - 1
        return position

    async def read(self, after: int) -> tuple[list[bytes], int]:
        """Return the next batches after message number `after`, and the number of batches that remain.

        Any JetStream replica may respond, so the result can lag behind the stream's leader. NATS may drop messages of
        the response; only the batches before the first gap are returned.
        """
        inbox = self.nats.new_inbox()
        answers = await self.nats.subscribe(inbox)
        request = {"seq": after + 1, "batch": FETCH_BATCHES_MAX, "max_bytes": FETCH_BYTES_MAX}
        try:
            await self.nats.publish(f"$JS.API.DIRECT.GET.{self.name}", json.dumps(request).encode(), inbox)
            batches: list[bytes] = []
            while True:
                message = await answers.next_msg(ANSWER_S)
                headers = message.headers or {}
                status = headers.get("Status")
                if status == NOTHING_THERE:
                    return batches, 0
                if status not in (None, END_OF_BATCH):
                    raise NatsError(headers.get("Description", status))
                received = after + len(batches)
                sequence = int(
                    headers["Nats-Sequence"] if status is None else headers.get("Nats-Last-Sequence", received)
                )
                if status is None and sequence == received + 1:
                    batches.append(message.data)
                elif batches or sequence <= received:
                    return batches, max(sequence - received, 0) + int(headers.get("Nats-Num-Pending", 0))
                else:
                    await self.length()  # raises ConfigError if the gap is in the stream itself
                    raise NatsError(f"message {received + 1} of the stream was lost in transit")
        finally:
            await answers.unsubscribe()


def _require_server_version(client: Client) -> None:
    version = client.connected_server_version
    if (version.major, version.minor, version.patch) < OLDEST_VERSION:
        minimum_version = ".".join(map(str, OLDEST_VERSION))
        raise ConfigError(
            "engine.urls", f"NATS server version {version} is too old; upgrade to {minimum_version} or later"
        )


def _check_max_payload(client: Client, size_bytes: int) -> None:
    if client.max_payload < size_bytes:
        reason = f"NATS's max_payload is {client.max_payload} bytes; raise it to at least {size_bytes}"
        raise ConfigError("engine.urls", reason)
