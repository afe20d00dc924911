"""The wire format of the heartbeats that servers publish to clients: one UTF-8 frame each.

Clients use `NODE {…}`, which every server sends periodically, to find the primary.
"""

import json
from functools import lru_cache
from typing import Any, Final, NamedTuple

from es.name_validation import TEXT_CHARS_MAX

NODE_TOPIC: Final = b"NODE "
BEAT_BYTES_MAX: Final = 4 << 10
BEATS_KEPT: Final = 8

_SERVERS_MAX: Final = 16
_NUMBER_MAX: Final = (1 << 63) - 1


class ServerHeartbeat(NamedTuple):
    """The status that a server publishes in a heartbeat.

    `role` is `primary` or `backup`, and `requests` is the endpoint of its ROUTER socket. `waits_for` explains why the
    server is not answering requests; it is omitted from the frame when None.
    """

    node: str
    role: str
    epoch: int
    seq: int
    active: bool
    requests: str
    in_sync: tuple[str, ...]
    waits_for: str | None = None


_to_json = json.JSONEncoder(ensure_ascii=False, separators=(",", ":")).encode


@lru_cache(maxsize=1)
def encode_node_heartbeat(heartbeat: ServerHeartbeat) -> bytes:
    """Encode the `NODE` heartbeat, from which clients find the primary. Cached, because heartbeats rarely change."""
    fields = heartbeat._asdict()
    if heartbeat.waits_for is None:
        del fields["waits_for"]
    return NODE_TOPIC + _to_json(fields).encode()


def decode_node_heartbeat(frame: bytes) -> ServerHeartbeat | None:
    """Decode a `NODE` heartbeat, or return None if the frame is not a valid one. Never raises."""
    if len(frame) > BEAT_BYTES_MAX or not frame.startswith(NODE_TOPIC):
        return None
    return _parse_heartbeat(frame)


@lru_cache(maxsize=BEATS_KEPT)
def _parse_heartbeat(frame: bytes) -> ServerHeartbeat | None:
    """Parse a heartbeat. The result is cached, because all faculties in a process receive the same frames."""
    try:
        fields = json.loads(frame[len(NODE_TOPIC) :].decode())
        heartbeat = ServerHeartbeat(
            node=_check_text(fields["node"]),
            role=_check_text(fields["role"]),
            epoch=_check_number(fields["epoch"]),
            seq=_check_number(fields["seq"]),
            active=fields["active"],
            requests=_check_text(fields["requests"]),
            in_sync=tuple(map(_check_text, _check_list(fields["in_sync"]))),
            waits_for=_check_text(fields["waits_for"]) if "waits_for" in fields else None,
        )
    except ValueError, TypeError, KeyError, RecursionError:
        return None
    return heartbeat if type(heartbeat.active) is bool else None


def _check_text(value: Any) -> str:
    if type(value) is str and len(value) <= TEXT_CHARS_MAX:
        value.encode()  # raises ValueError for a lone surrogate, which a JSON escape can produce
        return value
    raise ValueError("expected a string")


def _check_list(value: Any) -> list[Any]:
    if type(value) is list and len(value) <= _SERVERS_MAX:
        return value
    raise ValueError("expected a list")


def _check_number(value: Any) -> int:
    if type(value) is int and 0 <= value <= _NUMBER_MAX:
        return value
    raise ValueError("expected a non-negative integer")
