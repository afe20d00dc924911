"""Canonical msgpack encoding of log batches, and the hash chain that links them.

The commit batch is the unit of durability, replication and integrity. The primary stores and publishes the encoded
bytes, and the backup stores them unchanged:

    batch = [format, epoch, first_seq, prev_hash, ts_us, entries]      hash = SHA-256(batch bytes)
    entry = [offset, application, type, version, actor, request_id, body]

A batch may contain only arrays, integers, strings, bytes, booleans and nil. Each has exactly one shortest msgpack form,
so the same history always produces the same bytes: there are no map keys to order and no floats to round.
"""

import gc
from collections.abc import Sequence
from hashlib import sha256
from itertools import repeat
from typing import Any, NamedTuple, TypeAlias

import msgpack

from es.errors import EsError, RemoteProtocolError
from es.limits import BATCH_BYTES_MAX, BATCH_ENTRIES_MAX
from es.safe_msgpack import unpack_single_value

FORMAT = 1
GENESIS_HASH = bytes(32)
"""`prev_hash` of the first batch of every log."""

HASH_BYTES = 32

Plain: TypeAlias = bool | int | str | bytes | tuple["Plain", ...] | None
"""The types allowed in an event body. Lists are accepted when writing and read back as tuples."""


class LogEntry(NamedTuple):
    """An event as stored in the log.

    `offset` is its position in the batch: seq = first_seq + offset. `actor` identifies the originator (`faculty:3`,
    `es`). `request_id` is the client's id for the request that caused the event, or empty if there was no request. A
    UUID in canonical form is stored as 16 bytes.
    """

    offset: int
    application: str
    type: str
    version: int
    actor: str
    request_id: str | bytes
    body: Any


class BatchStamp(NamedTuple):
    """The epoch, sequence range and hash of a batch: enough to issue a client's receipt without its entries."""

    epoch: int
    first_seq: int
    last_seq: int
    hash: bytes


class Batch(NamedTuple):
    """An immutable commit batch with its encoded bytes and their hash. `entries` is never empty."""

    epoch: int
    first_seq: int
    prev_hash: bytes
    ts_us: int
    entries: tuple[LogEntry, ...]
    data: bytes
    hash: bytes
    last_seq: int

    @property
    def stamp(self) -> BatchStamp:
        """The batch's epoch, sequence range and hash."""
        return BatchStamp(self.epoch, self.first_seq, self.last_seq, self.hash)


HEADER_BYTES_MAX = 96
"""Upper bound on the encoded batch header, including the entry count. The header takes at most 80 bytes."""

ENTRIES_BYTES_MAX = BATCH_BYTES_MAX - HEADER_BYTES_MAX

NESTING_MAX = 500
"""Maximum nesting depth of an event body. msgpack cannot encode a batch that is nested much deeper."""

StoredEvent: TypeAlias = tuple[str, int, str, str | bytes, Plain]
"""An event as it is read back from the log: (type, version, actor, request_id, body)."""


class InvalidEvent(EsError):
    """An application returned an event that the log cannot store."""

    code = "INVALID_EVENT"


class BatchTooLarge(InvalidEvent):
    """The events would not fit even an empty batch."""


class BatchFull(EsError):
    """The events do not fit this batch, but would fit an empty one."""

    code = "BATCH_FULL"


new_tuple = tuple.__new__
"""Build a named tuple from a tuple of its fields, in half the time that calling its class takes."""

_pack = msgpack.Packer(use_bin_type=True, strict_types=False).pack


class BatchBuilder:
    """Build a batch one event at a time.

    Each entry is encoded once, when it is added, so the size of the batch is known before it is sealed.
    """

    def __init__(self, epoch: int, first_seq: int, prev_hash: bytes, ts_us: int) -> None:
        self.epoch = epoch
        self.first_seq = first_seq
        self.prev_hash = prev_hash
        self.ts_us = ts_us
        self.entries: list[LogEntry] = []
        self.bytes = 0
        self._encoded_entries: list[bytes] = []

    @property
    def last_seq(self) -> int:
        """The sequence number of the last entry added, or `first_seq` - 1 if the batch is empty."""
        return self.first_seq + len(self.entries) - 1

    def add(self, application: str, event: Sequence[Any]) -> LogEntry:
        """Append an event, given as (type, version, actor, request_id, body), and return its entry."""
        entry = LogEntry(len(self.entries), application, *event)
        packed_bytes: bytes = _pack(entry)
        self.entries.append(entry)
        self._encoded_entries.append(packed_bytes)
        self.bytes += len(packed_bytes)
        return entry

    def add_all(self, application: str, events: Sequence[Sequence[Any]]) -> list[StoredEvent]:
        """Validate and append all of an application's events, or none, and return them as they will be read back.

        Lists thus become tuples and subclasses their base types, so the primary applies the same values as the backups.
        Raise InvalidEvent or BatchFull.
        """
        entries = self.entries
        count = len(self.entries)
        bytes_before = self.bytes
        stored_events = []
        try:
            for event in events:
                fields = _normalize_event(event)
                entry = new_tuple(LogEntry, (len(entries), application) + fields)  # noqa: RUF005 - faster
                packed_bytes: bytes = _pack(entry)
                entries.append(entry)
                self._encoded_entries.append(packed_bytes)
                self.bytes += len(packed_bytes)
                stored_events.append(fields)
        except Exception as error:  # noqa: BLE001 - application code can raise anything
            self.truncate(count)
            name = _describe_event_type(events[len(stored_events)])
            raise InvalidEvent(f"cannot store event {len(stored_events) + 1}{name}: {error}") from None
        if self.bytes > ENTRIES_BYTES_MAX or len(entries) > BATCH_ENTRIES_MAX:
            size = self.bytes - bytes_before
            self.truncate(count)
            # Events that would fit in an empty batch can be retried. Larger ones never can.
            if count and size <= ENTRIES_BYTES_MAX and len(stored_events) <= BATCH_ENTRIES_MAX:
                raise BatchFull
            raise BatchTooLarge(
                f"cannot store {len(stored_events)} event(s) of {size} bytes, "
                f"beginning with {stored_events[0][0][:64]!r}: "
                f"a batch holds at most {BATCH_ENTRIES_MAX} events and {ENTRIES_BYTES_MAX} bytes"
            )
        return stored_events

    def truncate(self, count: int) -> None:
        """Remove all but the first `count` entries."""
        self.bytes -= sum(map(len, self._encoded_entries[count:]))
        del self.entries[count:], self._encoded_entries[count:]

    def seal(self) -> Batch:
        """Encode the header and return the finished batch."""
        assert self.entries, "cannot seal an empty batch"
        header: bytes = _pack((FORMAT, self.epoch, self.first_seq, self.prev_hash, self.ts_us))
        # The entries are already encoded. Replace the header's array marker, for five fields, with one for six.
        data = b"".join(
            (_SIX_FIELD_ARRAY_HEADER, header[1:], _pack_array_header(len(self.entries)), *self._encoded_entries)
        )
        return _make_batch(self.epoch, self.first_seq, self.prev_hash, self.ts_us, tuple(self.entries), data)


def _normalize_event(event: Sequence[Any]) -> StoredEvent:
    """Return the event as it would be read back. Raise TypeError or ValueError if the log does not allow it."""
    type_, version, actor, request_id, body = event
    if not (type(type_) is type(actor) is str and type(version) is int and type(request_id) in _REQUEST_IDS):
        type_, version, actor, request_id = map(_to_plain, (type_, version, actor, request_id))
        if not (type(type_) is type(actor) is str and type(version) is int and type(request_id) in _REQUEST_IDS):
            raise TypeError("type and actor must be str, version must be int, and request_id must be str or bytes")
    if isinstance(body, tuple) and type(body) is not msgpack.ExtType and _has_only_plain_items(body):
        return type_, version, actor, request_id, tuple(body)
    return type_, version, actor, request_id, _to_plain(body)


def _has_only_plain_items(body: tuple[Any, ...]) -> bool:
    """Return whether a body is known to need no conversion. This is much faster than `_to_plain`, which copies it."""
    tuples = [body]
    for values in tuples:  # the list grows, because a call for each nested tuple would be slow
        for value in values:
            kind = type(value)
            if kind is tuple:
                if value:
                    tuples.append(value)
            elif kind not in _SCALARS:
                return False
    return len(tuples) < NESTING_MAX  # with more tuples, the body may be nested too deeply


def _to_plain(value: Any, depth: int = 0) -> Any:
    """Convert a value to the exact types of `Plain`. Raise TypeError or ValueError if it has no such form."""
    if isinstance(value, _ARRAYS) and type(value) is not msgpack.ExtType:
        if depth >= NESTING_MAX:
            raise ValueError(f"the body is nested more than {NESTING_MAX} levels deep")
        items = list(value)
        for index, item in enumerate(items):
            kind = type(item)
            if kind in _SCALARS or (kind is tuple and depth + 1 < NESTING_MAX and _are_scalars(map(type, item))):
                continue
            items[index] = _to_plain(item, depth + 1)
        return tuple(items)
    if type(value) in _SCALARS:
        return value
    if isinstance(value, int | str | bytes | bytearray | memoryview):
        return msgpack.unpackb(_pack(value))  # a subclass, such as an enum member, is read back as its base type
    raise TypeError(f"{type(value).__name__} is not allowed; use None, bool, int, str, bytes or tuples of these")


def _describe_event_type(event: Any) -> str:
    return f" ({event[0][:64]!r})" if isinstance(event, tuple) and event and isinstance(event[0], str) else ""


def _make_batch(
    epoch: int, first_seq: int, prev_hash: bytes, ts_us: int, entries: tuple[LogEntry, ...], data: bytes
) -> Batch:
    last_seq = first_seq + len(entries) - 1
    return new_tuple(Batch, (epoch, first_seq, prev_hash, ts_us, entries, data, sha256(data).digest(), last_seq))


_SIX_FIELD_ARRAY_HEADER = b"\x96"


def _pack_array_header(length: int) -> bytes:
    # msgpack's markers: fixarray for up to 15 items, and array 16 otherwise.
    return bytes((0x90 | length,)) if length < 16 else b"\xdc" + length.to_bytes(2, "big")


def encode_batch(epoch: int, first_seq: int, prev_hash: bytes, ts_us: int, entries: Sequence[LogEntry]) -> Batch:
    """Build a batch from a complete list of entries. Its `data` is the bytes that are stored, hashed and sent."""
    builder = BatchBuilder(epoch, first_seq, prev_hash, ts_us)
    for entry in entries:
        builder.add(entry.application, (entry.type, entry.version, entry.actor, entry.request_id, entry.body))
    return builder.seal()


def decode_batch(data: bytes) -> Batch:
    """Decode a batch and validate its structure, without trusting any declared length.

    Raise `RemoteProtocolError` if it is malformed. Event types are not checked here: an unknown type halts the node
    when the event is applied.
    """
    if len(data) > BATCH_BYTES_MAX + 2048:  # stored logs may have batches of up to 1 MiB + 1 KiB
        raise RemoteProtocolError(f"a batch of {len(data)} bytes exceeds the size limit")
    try:
        format_version, epoch, first_seq, prev_hash, ts_us, raw_entries = unpack_single_value(data)
        entries = tuple(map(new_tuple, repeat(LogEntry), raw_entries))
        if not set(map(len, entries)) <= {len(LogEntry._fields)}:
            raise ValueError("an entry has the wrong number of fields")
    except (ValueError, TypeError) as error:
        raise RemoteProtocolError(f"not a batch: {error}") from None
    if format_version != FORMAT:
        raise RemoteProtocolError(f"unsupported batch format; expected format {FORMAT}")
    if not (
        type(epoch) is int
        and type(first_seq) is int
        and type(ts_us) is int
        and epoch >= 0
        and first_seq >= 1
        and type(prev_hash) is bytes
        and len(prev_hash) == HASH_BYTES
        and 0 < len(entries) <= BATCH_ENTRIES_MAX
    ):
        raise RemoteProtocolError("a field of the batch header is out of range")
    for offset, entry in enumerate(entries):
        if entry.offset != offset or type(entry.type) is not str or type(entry.application) is not str:
            raise RemoteProtocolError(f"entry {offset} of the batch is malformed")
    return _make_batch(epoch, first_seq, prev_hash, ts_us, entries, data)


def decode_stamp(data: bytes) -> BatchStamp:
    """Return the epoch, sequence range and hash of a trusted batch, decoding only its header.

    Raise `RemoteProtocolError` if the header is malformed.
    """
    epoch, first_seq, _, event_count = _decode_header(data)
    return BatchStamp(epoch, first_seq, first_seq + event_count - 1, sha256(data).digest())


def decode_prev_hash(data: bytes) -> bytes:
    """Return `prev_hash` of a trusted batch, decoding only its header. Raise `RemoteProtocolError` if malformed."""
    return _decode_header(data)[2]


def _decode_header(data: bytes) -> tuple[int, int, bytes, int]:
    """Decode only a batch's header and return (epoch, first_seq, prev_hash, number of events)."""
    unpacker = msgpack.Unpacker(use_list=False, max_buffer_size=HEADER_BYTES_MAX)
    unpacker.feed(data[:HEADER_BYTES_MAX])
    try:
        unpacker.read_array_header()
        _, epoch, first_seq, prev_hash, _ = (unpacker.unpack() for _ in range(5))
        return epoch, first_seq, prev_hash, unpacker.read_array_header()
    except (ValueError, TypeError, msgpack.UnpackException) as error:
        raise RemoteProtocolError(f"not a batch: {error}") from None


def is_canonical(batch: Batch) -> bool:
    """Return whether the batch contains only plain data (no floats or maps), in its canonical encoding.

    Only log verification checks this. `decode_batch` skips it because batches built by a primary are always canonical.
    """
    if not _has_only_plain_data(batch.entries):
        return False
    encoded_bytes: bytes = _pack((FORMAT, batch.epoch, batch.first_seq, batch.prev_hash, batch.ts_us, batch.entries))
    return encoded_bytes == batch.data


def _has_only_plain_data(entries: Sequence[LogEntry]) -> bool:
    """Return whether the entries' fields have the right types and their bodies have no float, map or extension type."""
    values = []
    for _, application, type_, version, actor, request_id, body in entries:
        if not (type(application) is type(type_) is type(actor) is str and type(version) is int):
            return False
        if type(request_id) not in _REQUEST_IDS:
            return False
        values.append(body)
    while values:  # level by level, because msgpack allows nesting deep enough to overflow recursion
        if not _PLAIN_TYPES.issuperset(map(type, values)):
            return False
        values = gc.get_referents(*values)  # the items of all tuples, several times faster than a loop
    return True


_SCALARS = frozenset((type(None), bool, int, str, bytes))
_PLAIN_TYPES = _SCALARS | {tuple}
_are_scalars = _SCALARS.issuperset
_ARRAYS = (tuple, list)
_REQUEST_IDS = (str, bytes)
