"""Wire format of the jobs and results exchanged by the broker and its workers.

Each job or result is a msgpack array in its own frame:

    broker → worker   [DECODE, job, payload]                  [ENCODE, job, encoding, [[tag, fields …] …]]
    worker → broker   [READY, pid]   [DECODED, job, encoding, is_array, [[tag, fields …] …]]   [ENCODED, job, payload]

Jobs dispatched together share one multipart message, and so do their results. A client message is represented as its
tag (its class name) followed by its fields. These are not validated again, because both ends run the same code.
"""

from __future__ import annotations

from itertools import starmap
from typing import Any, Final

import msgpack

from nodes.rooms import wire
from nodes.rooms.wire.schema import (
    SHAPES,
    CorrectRequest,
    DirectoryRequest,
    DroppedMessage,
    InvalidMessage,
    OpenRequest,
    PlacementsRequest,
    Receipt,
    Res,
    ServerRequest,
    TermChangeReply,
    TermClosedReply,
)
from nodes.transport.encoding import Encoding, pack_single_payload
from projections.rooms.commands import (
    Amendment,
    Change,
    Days,
    DetailedReason,
    PlacementChange,
    RoomPeriod,
)
from projections.rooms.directory.events import DIRECTORY_TYPES
from projections.rooms.directory.grants import Grant
from projections.rooms.domain.attribution import Attribution
from projections.rooms.domain.catalog import OwningFaculty, Room
from projections.rooms.domain.periods import Period
from projections.rooms.domain.requirements import Requirements

READY: Final = "ready"
DECODE: Final = "decode"
DECODED: Final = "decoded"
ENCODE: Final = "encode"
ENCODED: Final = "encoded"

_TAGS: Final[dict[str, Any]] = {kind.__name__: kind for kind in (*SHAPES, InvalidMessage, DroppedMessage)}
_REQUIREMENTS_INDEX: Final = {
    tag: message._fields.index("fit") for tag, message in _TAGS.items() if "fit" in message._fields
}
"""Index of the optional field `fit` (the request's room requirements), by message type tag."""

_DAYS_INDEX: Final = {tag: message._fields.index("days") for tag, message in _TAGS.items() if "days" in message._fields}
"""Index of a reply's last field, `days`, which the tuple leaves out unless it is set."""

_ATTRIBUTION_INDEX: Final = {
    tag: message._fields.index("attribution") for tag, message in _TAGS.items() if "attribution" in message._fields
}

pack = msgpack.Packer(use_bin_type=True).pack


def unpack(data: bytes) -> tuple[Any, ...]:
    """Deserialize a job or result. Arrays become tuples."""
    unpacked: tuple[Any, ...] = msgpack.unpackb(data, use_list=False)
    return unpacked


def to_tagged_tuple(message: Any) -> tuple[Any, ...]:
    """Convert a message to a tuple of its type tag and fields."""
    tag = type(message).__name__
    if type(message) is Res and isinstance(reason := message.reason, DetailedReason):
        return (tag, *message[:3], (str(reason), reason.code, reason.values), *message[4:])
    if type(message) is DirectoryRequest:
        change = message.change
        return (tag, message.transaction_id, (type(change).__name__, change), message.attribution)
    return (tag, *message)


def from_tagged_tuple(tagged_message: tuple[Any, ...]) -> Any:
    """Rebuild a message from the output of `to_tagged_tuple`."""
    tag, *fields = tagged_message
    kind = _TAGS[tag]
    index = _REQUIREMENTS_INDEX.get(tag)
    if index is not None and fields[index] is not None:
        fields[index] = Requirements.from_stored(fields[index])
    if len(fields) - 1 == _DAYS_INDEX.get(tag):
        fields[-1] = Days(*fields[-1])
    index = _ATTRIBUTION_INDEX.get(tag)
    if index is not None and index < len(fields) and fields[index] is not None:
        fields[index] = Attribution(*fields[index])
    if kind is Res and type(fields[3]) is tuple:
        fields[3] = DetailedReason.of(*fields[3])
    if kind is Res and fields[7] is not None:
        fields[7] = Receipt(*fields[7])
    elif kind is TermClosedReply:
        fields[5] = Receipt(*fields[5])
    elif kind is TermChangeReply:
        fields[2] = None if fields[2] is None else Receipt(*fields[2])
        fields[3] = tuple(PlacementChange(*change).as_simple_change() for change in fields[3])
    elif kind is CorrectRequest:
        fields[5] = tuple(Change(*change) for change in fields[5])
    elif kind is PlacementsRequest:
        fields[5] = tuple(PlacementChange(*change).as_simple_change() for change in fields[5])
        fields[6] = None if fields[6] is None else tuple(starmap(Period, fields[6]))
        fields[7] = tuple(starmap(Amendment, fields[7]))
        fields[10] = tuple(starmap(RoomPeriod, fields[10]))
    elif kind is DirectoryRequest:
        name, values = fields[1]
        fields[1] = DIRECTORY_TYPES[name]._make([Grant(*values[0])] if name == "GrantCreated" else values)
    elif kind is OpenRequest:
        rooms = [Room(*room) for room in fields[2]]
        fields[2] = tuple(room._replace(kept_for=tuple(starmap(OwningFaculty, room.kept_for))) for room in rooms)
    return kind(*fields)


def decode_job(payload: bytes) -> tuple[str, bool, list[tuple[Any, ...]]]:
    """Decode and validate a request payload in a worker. Malformed client input never raises."""
    decoded_payload: wire.DecodedPayload[ServerRequest] = wire.decode_requests(payload)
    return (
        decoded_payload.encoding.value,
        decoded_payload.is_array,
        [to_tagged_tuple(message) for message in decoded_payload.messages],
    )


def encode_job(encoding: str, answers: tuple[tuple[Any, ...], ...]) -> bytes:
    """Encode all replies to one request as a single payload, in a worker."""
    wire_encoding = Encoding(encoding)
    return pack_single_payload(
        [wire.encode(from_tagged_tuple(answer), wire_encoding) for answer in answers], wire_encoding
    )
