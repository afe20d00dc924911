"""An independent check of the wire protocol's limits, on a frame's raw bytes.

Every message that a decoder accepts must pass it.
"""

import json
from collections.abc import Container, Mapping, Sequence
from typing import Any, Final

import msgpack

from tests.property.writing import Pairs

MESSAGE_BYTES, ARRAY_BYTES, ARRAY_MESSAGES = 65_536, 1_048_576, 1_000
DEPTH, TEXT_CHARS, COUNT = 4, 200, 1_000
NAME_CHARS, LIFE_CHARS, NUMBER = 64, 128, (1 << 63) - 1
MEMBERS, BATCHES = 7, 256
COUNTS: Final = ("salones", "laboratorios")
IDS: Final = ("faculty_id", "program_id")


def limit_broken(frame: bytes, accepted: Mapping[int, Sequence[str]]) -> str | None:
    """Return the first limit that the frame or an accepted message exceeds, or None.

    `accepted` maps each accepted message's index in the frame to the names of its numeric fields.
    """
    is_array = frame[:1] == b"[" or b"\x90" <= frame[:1] <= b"\x9f" or frame[:1] in (b"\xdc", b"\xdd")
    if len(frame) > (ARRAY_BYTES if is_array else MESSAGE_BYTES):
        return f"a frame of {len(frame)} bytes"
    try:
        items = (_json_items if frame[:1] in (b"{", b"[") else _msgpack_items)(frame, is_array, accepted)
    except ValueError, RecursionError, msgpack.UnpackException:
        return "what was accepted cannot be read"
    if len(items) > ARRAY_MESSAGES:
        return f"an array of {len(items)} messages"
    return next(
        (problem for index, numbers in accepted.items() if (problem := _message_broken(items[index], numbers))), None
    )


def _json_items(frame: bytes, is_array: bool, _accepted: Container[int]) -> list[Any]:
    document = json.loads(frame.decode(), object_pairs_hook=Pairs)
    return document if is_array else [document]


def _msgpack_items(frame: bytes, is_array: bool, accepted: Container[int]) -> list[Any]:
    """Unpack the accepted messages. The rest may be nested too deeply to read, and become None."""
    unpacker = msgpack.Unpacker(object_pairs_hook=Pairs, strict_map_key=False)
    unpacker.feed(frame)
    items = []
    for index in range(unpacker.read_array_header() if is_array else 1):
        items.append(unpacker.unpack() if index in accepted else unpacker.skip())
    return items


def _message_broken(message: Any, numbers: Sequence[str]) -> str | None:
    if not isinstance(message, Pairs):
        return "a message that is no map"
    for key, value in message:
        if key in numbers and not (type(value) is int and 0 <= value <= (COUNT if key in COUNTS else NUMBER)):
            return f"{key} is out of range"
    # The change in a DIR is a message of its own, so its nesting counts from there.
    is_directory_request = ("tipo", "DIR") in message
    return _value_broken(message, DEPTH + 1 if is_directory_request else DEPTH)


def _value_broken(value: Any, depth_left: int) -> str | None:
    if isinstance(value, str):
        return f"text of {len(value)} characters" if len(value) > TEXT_CHARS else None
    if isinstance(value, float) and value - value != 0:
        return f"{value} is no number"
    if not isinstance(value, list):
        return None
    if depth_left == 0:
        return f"nesting deeper than {DEPTH}"
    children: list[Any] = value
    if isinstance(value, Pairs):
        keys = [key for key, _ in value]
        if any(not isinstance(key, str) for key in keys):
            return "a key that is no text"
        if len(set(keys)) != len(keys):
            return "a key that occurs twice"
        children = [*keys, *(item for _, item in value)]
    return next((problem for item in children if (problem := _value_broken(item, depth_left - 1))), None)


def field_broken(value: Any) -> str | None:
    """Return the first limit of the replication protocol that a decoded value exceeds, or None."""
    if type(value) is str:
        return None if len(value) <= LIFE_CHARS else f"a name of {len(value)} characters"
    if type(value) is int:
        return None if 0 <= value <= NUMBER else f"the number {value}"
    if isinstance(value, tuple):
        if len(value) > BATCHES:
            return f"{len(value)} values"
        return next((problem for item in value if (problem := field_broken(item))), None)
    return None if type(value) is bytes else f"a {type(value).__name__}"
