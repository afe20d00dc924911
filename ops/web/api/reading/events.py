"""GET /events: the log as pages, by long polling, or as server-sent events."""

import asyncio
import re
import time
from collections.abc import AsyncIterator, Iterator
from contextlib import contextmanager, suppress
from typing import Annotated, Any, Final

from msgspec import Meta, Raw, Struct, json
from starlette.responses import Response, StreamingResponse
from starlette.types import Message, Receive, Scope, Send

from ops.services.json_types import INTEGER_MAX, Input
from ops.web.api.dispatcher import json_response, wants_event_stream
from ops.web.api.endpoints import Endpoint
from ops.web.api.handler_context import ApiContext, Call
from ops.web.api.problems import EVENT_STREAM, ApiError, invalid_field_error, unavailable_error
from ops.web.api.reading.common_parameters import LIMIT_DEFAULT, Limit, Position, log_mismatch_error, require_seq_in_log
from ops.web.api.reading.event_feed import EventFeed, LogUnreadable
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.visibility import Reader, withhold_notes

STREAMS_MAX: Final = 100
LONG_POLLS_MAX: Final = 1_000
WAIT_MAX_S: Final = 30
KEEP_ALIVE_S: Final = 10
CHECK_S: Final = 0.25
"""How often a waiting call checks its token."""

READ_WITHIN_S: Final = 20
SEND_WITHIN_S: Final = 60

_EVENT_ID: Final = re.compile(rf"(?P<seq>[0-9]{{1,{len(str(INTEGER_MAX))}}})(?::(?P<hash>[0-9a-f]{{64}}))?")

Hash = Annotated[str, Meta(pattern="^[0-9a-f]{64}$", max_length=64)]


class EventQuery(Input):
    after: Annotated[Position, Meta(description="Return the events after this `seq`.")] = 0
    hash: Annotated[Hash | None, Meta(description="The hash of event `after`, to detect a restored log.")] = None
    limit: Limit = LIMIT_DEFAULT
    wait: Annotated[int, Meta(ge=0, le=WAIT_MAX_S, description="Seconds to wait at the end of the log.")] = 0
    hashed_ids: Annotated[bool, Meta(description="Stream ids as `SEQ:HASH`, to detect a restored log.")] = False


class Event(Struct):
    """An event as `aulario log export` prints it."""

    seq: int
    epoch: int
    ts: Annotated[int, Meta(description="Microseconds since 1970.")]
    actor: str
    type: str
    hash: str
    body: Any


class EventPage(Struct):
    after: Annotated[int, Meta(description="The position for the next call.")]
    last: Annotated[int, Meta(description="The newest event.")]
    events: list[Event]


class _ConcurrencyLimit:
    """Limit how many calls of one kind are open."""

    def __init__(self, kind: str, limit: int) -> None:
        self._call_kind = kind
        self._limit = limit
        self._open_call_count = 0

    @contextmanager
    def acquire_slot(self) -> Iterator[None]:
        if self._open_call_count >= self._limit:
            raise unavailable_error(f"{self._limit} {self._call_kind} are already open")
        self._open_call_count += 1
        try:
            yield
        finally:
            self._open_call_count -= 1


class EventReaders:
    """State shared by all calls of this route."""

    def __init__(self, api: ApiContext) -> None:
        self.feed = EventFeed(api.follower, [server.data for server in api.config.servers])
        self.streams = _ConcurrencyLimit("streams", STREAMS_MAX)
        self.long_polls = _ConcurrencyLimit("long polls", LONG_POLLS_MAX)


class _EventStream(StreamingResponse):
    """A stream that holds a slot while it is open, and drops a client that has stopped reading."""

    def __init__(self, chunks: AsyncIterator[bytes], slots: _ConcurrencyLimit) -> None:
        super().__init__(chunks, media_type=EVENT_STREAM)
        self._concurrency_limit = slots

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        async def send_with_timeout(message: Message) -> None:
            async with asyncio.timeout(SEND_WITHIN_S):
                await send(message)

        try:
            with self._concurrency_limit.acquire_slot(), suppress(TimeoutError):
                await super().__call__(scope, receive, send_with_timeout)
        except ApiError as error:  # no slot is free
            await error.to_reconnect_response()(scope, receive, send)


async def list_events(call: Call, parameters: EventQuery) -> EventPage | Response:
    """Return the committed events after a position, without gaps or repetitions.

    With `Accept: text/event-stream`, they arrive as server-sent events, and `Last-Event-ID` overrides `after`.
    Instead of a 503, such a request gets a stream that has only a comment and a `retry` field.
    A faculty's token gets the events without the notes that lecturers wrote to other faculties.
    """
    api, request, after_seq = call.api, call.request, parameters.after
    readers = api.get_service(EventReaders)
    await require_seq_in_log(api, "after", after_seq)
    _require_matching_batch_hash(api, "hash", after_seq, parameters.hash)
    if wants_event_stream(request):
        return _EventStream(_stream_events(call, await _resume_position(call, after_seq), parameters), readers.streams)
    if parameters.wait:
        with readers.long_polls.acquire_slot():
            await _wait_for_events(call, after_seq, parameters.wait)
    events = await _read_events(call, after_seq, parameters.limit)
    return json_response({"after": after_seq + len(events), "last": api.history.seq, "events": list(map(Raw, events))})


async def _resume_position(call: Call, after_seq: int) -> int:
    header = call.request.headers.get("last-event-id")
    if not header:
        return after_seq
    event_id = _EVENT_ID.fullmatch(header)
    if event_id is None:
        raise invalid_field_error("Last-Event-ID", "expected the id of an event")
    seq = int(event_id["seq"])
    await require_seq_in_log(call.api, "Last-Event-ID", seq)
    _require_matching_batch_hash(call.api, "Last-Event-ID", seq, event_id["hash"])
    return seq


def _require_matching_batch_hash(api: ApiContext, field: str, seq: int, expected_hash: str | None) -> None:
    """Raise a 409 if the client received event `seq` from another history."""
    if expected_hash not in (None, api.history.hash_of(seq).hex()):
        raise log_mismatch_error(field, f"event {seq} has another hash")


async def _stream_events(call: Call, after_seq: int, parameters: EventQuery) -> AsyncIterator[bytes]:
    """Yield events until the token is revoked or the server cannot continue. A reconnecting client learns why."""
    with suppress(ApiError):
        while not call.api.is_stopping():
            events = await _read_events(call, after_seq, parameters.limit)
            messages = []
            for seq, event in enumerate(events, after_seq + 1):
                event_id = f"{seq}:{call.api.history.hash_of(seq).hex()}" if parameters.hashed_ids else str(seq)
                messages.append(b"id: %b\ndata: %b\n\n" % (event_id.encode(), event))
            yield b"".join(messages) or b": keep-alive\n\n"
            after_seq += len(events)
            await _wait_for_events(call, after_seq, KEEP_ALIVE_S)


async def _wait_for_events(call: Call, after_seq: int, seconds: float) -> None:
    api = call.api
    deadline_s = time.monotonic() + seconds
    while api.history.seq <= after_seq and not api.is_stopping() and (left_s := deadline_s - time.monotonic()) > 0:
        api.follower.poll_quickly()
        await api.get_service(EventReaders).feed.wait(after_seq, min(left_s, CHECK_S))
        _check_access(call)


async def _read_events(call: Call, after_seq: int, limit: int) -> list[bytes]:
    try:
        async with asyncio.timeout(READ_WITHIN_S):
            events = await call.api.get_service(EventReaders).feed.read(after_seq, limit)
    except TimeoutError:
        raise unavailable_error("these events are still being read from the log") from None
    except LogUnreadable:
        raise unavailable_error("no log on this machine could be read; check them with `aulario log verify`") from None
    reader = _check_access(call).person.reader
    if reader.reads_everything:
        return events
    return [_without_notes(call.api.history, reader, seq, event) for seq, event in enumerate(events, after_seq + 1)]


def _without_notes(history: RequestHistory, reader: Reader, seq: int, encoded_event: bytes) -> bytes:
    # Decoding is slow, and a note is only in a lecturer's event, or in an amendment of the lecturer's booking.
    if not history.is_by_requester(seq) and b'"amendments":' not in encoded_event:
        return encoded_event
    event = json.decode(encoded_event)
    withhold_notes(history, reader, event)
    return json.encode(event)


def _check_access(call: Call) -> Call:
    """Return the call with the principals that its token still has. Raises a 401 or 503."""
    call = call.without_revoked_principals()
    call.api.require_current_data()
    call.api.require_recent_confirmation()
    return call


ENDPOINTS: Final = (Endpoint("GET", "/events", list_events, errors=(409,), media_types=[EVENT_STREAM]),)
