"""Wire format of the jobs and results exchanged by the broker and its workers.

Each job or result is a msgpack array in its own frame:

    broker → worker   [DECODE, job, payload]                  [ENCODE, job, encoding, [[tag, fields …] …]]
    worker → broker   [READY, pid]   [DECODED, job, encoding, is_array, [[tag, fields …] …]]   [ENCODED, job, payload]

Jobs dispatched together share one multipart message, and so do their results. A client message is represented as its
tag (its class name) followed by its fields. These are not validated again, because both ends run the same code.
"""

from collections.abc import Callable
from itertools import starmap
from typing import Any, Final

import msgpack

from nodes.rooms import wire
from nodes.rooms.wire.messages import DirectoryRequest, DroppedMessage, InvalidMessage, Receipt, Res, ServerRequest
from nodes.rooms.wire.schema import SHAPES
from nodes.transport.encoding import Encoding, pack_single_payload
from projections.rooms.commands import (
    Amendment,
    ClosurePart,
    Days,
    DetailedReason,
    PlacementChange,
    RoomListEdit,
    RoomPeriod,
)
from projections.rooms.directory.events import DIRECTORY_TYPES, RowsLeftOut
from projections.rooms.directory.grants import Grant
from projections.rooms.domain.attribution import Attribution
from projections.rooms.domain.catalog import OwningFaculty, Room
from projections.rooms.domain.periods import Period
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.taken_dates import Substitute

READY: Final = "ready"
DECODE: Final = "decode"
DECODED: Final = "decoded"
ENCODE: Final = "encode"
ENCODED: Final = "encoded"


def _rebuild_rooms(rows: tuple[Any, ...]) -> tuple[Room, ...]:
    rooms = starmap(Room, rows)
    return tuple(room._replace(kept_for=tuple(starmap(OwningFaculty, room.kept_for))) for room in rooms)


def _rebuild_list_edits(rows: tuple[Any, ...]) -> tuple[RoomListEdit, ...]:
    return tuple(edit._replace(rooms=_rebuild_rooms(edit.rooms)) for edit in starmap(RoomListEdit, rows))


def _rebuild_directory_change(named_change: tuple[str, Any]) -> Any:
    name, values = named_change
    change = DIRECTORY_TYPES[name]._make([Grant(*values[0])] if name == "GrantCreated" else values)
    return change.with_named_rows() if isinstance(change, RowsLeftOut) else change


def _rebuild_closure_parts(parts: tuple[Any, ...]) -> tuple[ClosurePart, ...]:
    return tuple(starmap(ClosurePart, parts))


_REBUILD_FIELD: Final[dict[str, Callable[[Any], Any]]] = {
    "amendments": lambda amendments: tuple(starmap(Amendment, amendments)),
    "at": lambda periods: tuple(starmap(Period, periods)),
    "attribution": lambda values: Attribution(*values),
    "change": _rebuild_directory_change,
    "changes": lambda changes: tuple(PlacementChange(*change).as_simple_change() for change in changes),
    "closures": lambda closures: tuple(starmap(RoomPeriod, closures)),
    "days": lambda values: Days(*values),
    "elsewhere": lambda substitutes: tuple(starmap(Substitute, substitutes)),
    "fit": Requirements.from_stored,
    "lifts": _rebuild_closure_parts,
    "other_terms": _rebuild_list_edits,
    "reason": lambda values: DetailedReason.of(*values),
    "receipt": lambda values: Receipt(*values),
    "restores": _rebuild_closure_parts,
    "rooms": _rebuild_rooms,
}
"""msgpack turns named tuples into plain ones. These functions restore them, in every message with such a field."""

_TAGS: Final[dict[str, Any]] = {kind.__name__: kind for kind in (*SHAPES, InvalidMessage, DroppedMessage)}
_NESTED_FIELDS: Final = {
    tag: [(index, _REBUILD_FIELD[name]) for index, name in enumerate(kind._fields) if name in _REBUILD_FIELD]
    for tag, kind in _TAGS.items()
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
        plain_reason: Any = str(reason), reason.code, reason.values
        return (tag, *message._replace(reason=plain_reason))
    if type(message) is DirectoryRequest:
        change = message.change
        return (tag, message.transaction_id, (type(change).__name__, change), message.attribution, message.expected)
    return (tag, *message)


def from_tagged_tuple(tagged_message: tuple[Any, ...]) -> Any:
    """Rebuild a message from the output of `to_tagged_tuple`."""
    tag, *fields = tagged_message
    for index, rebuild in _NESTED_FIELDS[tag]:
        if isinstance(fields[index], tuple):
            fields[index] = rebuild(fields[index])
    return _TAGS[tag](*fields)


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
