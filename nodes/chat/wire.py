"""Message types, validation and encoding of the chat protocol (docs/use/messages.md).

A message is one map, encoded as msgpack or JSON. In a request, the field `tipo` is the request type and
`transaction_id` matches the reply to it. A reply has a `code`, which is OK or an error code. A message without
`transaction_id` is a pushed event.
"""

import re
from collections.abc import Callable, Mapping
from typing import Any, Final, NamedTuple

from es.name_validation import TEXT_CHARS_MAX, is_filename_safe, is_name
from nodes.keys.principals import is_person_name
from nodes.transport.encoding import Encoding, UnreadablePayload, encode_map, parse
from projections.chat.group_membership import (
    GROUPS_OF_USER_MAX,
    BeginEpoch,
    Confirm,
    CreateGroup,
    CreateUser,
    DestroyGroup,
    DestroyUser,
    Join,
    Leave,
)

MESSAGE_CHARS_MAX: Final = 2_000
NUMBER_MAX: Final = (1 << 63) - 1
EPOCH_NUMBERS: Final = 1 << 32
"""Size of the range of message numbers reserved for each lock service epoch, so numbers rise across failovers."""

QUORUM: Final = 2
"""Number of stores required for a read or write."""

OK: Final = "OK"
INVALID: Final = "INVALID"
FORBIDDEN: Final = "FORBIDDEN"
BUSY: Final = "BUSY"
NOT_ACTIVE: Final = "NOT_ACTIVE"
NOT_HERE: Final = "NOT_HERE"
FOLLOWING: Final = "FOLLOWING"
LOST: Final = "LOST"
CONFLICT: Final = "CONFLICT"
OVERTAKEN: Final = "OVERTAKEN"
NO_QUORUM: Final = "NO_QUORUM"
UNREACHABLE: Final = "UNREACHABLE"
NOT_KNOWN: Final = "NOT_KNOWN"


# --- to the manager


class Login(NamedTuple):
    """Subscribe to the user's groups (exercise operation OP1).

    `again` marks a reconnection by a user who never logged out, as after a server failover.

    `shown` maps each group to the number of the last message that the client has shown, and may be empty. If it is
    present, the client receives its groups and the number of messages it missed. With `counts`, it receives online
    counts for large groups instead of individual arrivals and departures.
    """

    again: bool = False
    shown: Mapping[str, int] | None = None
    counts: bool = False


class Renew(NamedTuple):
    """Renew the subscription's lease. `read` is the number of events that the client has read since login."""

    read: int


class Logout(NamedTuple):
    """End a user's subscription (exercise operation OP3)."""


class Publish(NamedTuple):
    """Deliver a message (OP2) or an advertiser's advert (OP6) to a group.

    `number` is the number of the group's lock.
    """

    group: str
    number: int
    text: str


class Follow(NamedTuple):
    """Subscribe a moderator to a group (exercise operation OP4).

    `shown` maps groups to the last message shown, as in `Login`.
    """

    group: str
    shown: Mapping[str, int] | None = None


class Unfollow(NamedTuple):
    """End a moderator's subscription (exercise operation OP5)."""


class ShowGroup(NamedTuple):
    """Request a group's members and which of them are online."""

    group: str


class ShowUser(NamedTuple):
    """Request a user's groups."""

    user: str


# --- to the lock service


class Lock(NamedTuple):
    """Request to acquire a chat group's write lock."""

    group: str


class Hold(NamedTuple):
    """Request to renew the lease on the group write lock with this `number`."""

    group: str
    number: int


class Unlock(NamedTuple):
    """Request to release the group write lock with this `number`."""

    group: str
    number: int


# --- to a store


class Store(NamedTuple):
    """Store a message. Its group, number and author identify it permanently."""

    group: str
    number: int
    text: str
    sent_us: int


class Read(NamedTuple):
    """Request a group's messages with numbers greater than `after`."""

    group: str
    after: int = 0


class Copy(NamedTuple):
    """Request the messages that arrived at a store after position `after`.

    `store` is the id of the database that the position refers to, and is empty in the first request.
    """

    after: int = 0
    store: str = ""


class Recent(NamedTuple):
    """Request the numbers of the most recent messages, by group."""


# --- to the binder


class Register(NamedTuple):
    """Register the sender's request endpoint with the name service.

    If two processes share a service name (nodes.chat.principals.service_name_of), the later epoch wins.
    """

    endpoint: str
    epoch: int = 0
    http: str = ""


class Lookup(NamedTuple):
    """Request the addresses of all services."""


_TYPES: Final = (
    Login, Renew, Logout, Publish, Follow, Unfollow, ShowGroup, ShowUser,
    CreateGroup, DestroyGroup, CreateUser, DestroyUser, Join, Leave, BeginEpoch, Confirm,
    Lock, Hold, Unlock, Store, Read, Copy, Recent, Register, Lookup,
)  # fmt: skip


def wire_name_of(kind: type) -> str:
    """Return the wire name (field `tipo`) of a request class: CreateGroup becomes CREATE_GROUP."""
    return re.sub("(?<=[a-z])(?=[A-Z])", "_", kind.__name__).upper()


VERBS: Final[Mapping[str, type[Any]]] = {wire_name_of(kind): kind for kind in _TYPES}

_FORBIDDEN_CHARS: Final = re.compile("[\x00-\x08\x0b-\x1f\x7f-\x9f\u2028\u2029\u202a-\u202e\u2066-\u2069\ud800-\udfff]")
"""Characters that are not allowed in a message.

These are control characters other than newline and tab, Unicode line separators, bidirectional overrides and
surrogates. The zero-width joiner is allowed, because emoji use it.
"""


def text_error(text: str) -> str | None:
    """Return the reason why a message text is invalid, or None if it is valid."""
    if not text.strip():
        return "the message is empty"
    if len(text) > MESSAGE_CHARS_MAX:
        return f"the message has {len(text)} characters; the limit is {MESSAGE_CHARS_MAX}"
    return "the message contains non-printable characters" if _FORBIDDEN_CHARS.search(text) else None


def _is_number(value: object) -> bool:
    return type(value) is int and 0 <= value <= NUMBER_MAX


def _is_flag(value: object) -> bool:
    return type(value) is bool


def _text_validator(predicate: Callable[[str], bool]) -> Callable[[object], bool]:
    return lambda value: type(value) is str and predicate(value)


def _are_valid_group_names(value: object) -> bool:
    return type(value) is list and len(value) <= GROUPS_OF_USER_MAX and all(map(_text_validator(is_name), value))


def _are_valid_last_numbers(value: object) -> bool:
    return (
        type(value) is dict
        and len(value) <= GROUPS_OF_USER_MAX
        and all(type(group) is str and is_name(group) and _is_number(number) for group, number in value.items())
    )


_NUMBER: Final = (_is_number, "must be a whole number")
_PLAIN: Final = (_text_validator(is_filename_safe), "must be made of letters, digits, '-', '_' and '.'")
_NAME: Final = (_text_validator(is_name), f"must be 1 to {TEXT_CHARS_MAX} printable characters")
_CHECKS: Final[Mapping[str, tuple[Callable[[object], bool], str]]] = {
    "group": _NAME,
    "groups": (_are_valid_group_names, f"must be a list of at most {GROUPS_OF_USER_MAX} names"),
    "user": (_text_validator(is_person_name), "must be a person's name"),
    "life": _PLAIN,
    "endpoint": _NAME,
    "http": (_text_validator(str.isprintable), "must be an address"),
    "store": (_text_validator(lambda value: value == "" or is_filename_safe(value)), "must be a store's database id"),
    "text": (_text_validator(lambda value: text_error(value) is None), f"must be 1 to {MESSAGE_CHARS_MAX} characters"),
    "number": _NUMBER,
    "sent_us": _NUMBER,
    "after": _NUMBER,
    "read": _NUMBER,
    "epoch": _NUMBER,
    "again": (_is_flag, "must be true or false"),
    "counts": (_is_flag, "must be true or false"),
    "shown": (_are_valid_last_numbers, f"must be a map from at most {GROUPS_OF_USER_MAX} groups to numbers"),
}
"""Validator and error text for each field name, shared by all request types."""


class DecodedRequest(NamedTuple):
    """Result of parsing a request. If the payload is invalid, `request` is None and `fault` gives the reason."""

    transaction_id: str | None
    encoding: Encoding
    request: Any
    fault: str = ""


def parse_request(payload: bytes) -> DecodedRequest:
    """Parse and validate a request payload."""
    try:
        items, encoding, is_array = parse(payload)
    except UnreadablePayload as error:
        return DecodedRequest(error.transaction_id, Encoding.MSGPACK, None, str(error))
    [message] = items if len(items) == 1 else [None]
    if is_array or type(message) is not dict:
        return DecodedRequest(None, encoding, None, "a message must be a single map without duplicate keys")
    transaction_id = message.get("transaction_id")
    if type(transaction_id) is not str or not is_name(transaction_id):
        return DecodedRequest(
            None, encoding, None, f"transaction_id must be 1 to {TEXT_CHARS_MAX} printable characters"
        )
    verb = message.get("tipo")
    kind = VERBS.get(verb) if type(verb) is str else None
    if kind is None:
        return DecodedRequest(transaction_id, encoding, None, "tipo must be a chat request type")
    return DecodedRequest(transaction_id, encoding, *_build_request(kind, message))


def _build_request(kind: type[Any], message: Mapping[str, Any]) -> tuple[Any, str]:
    values = {}
    for name in kind._fields:
        if name not in message:
            if name not in kind._field_defaults:
                return None, f"{name} is missing"
            continue
        is_valid, rule = _CHECKS[name]
        value = message[name]
        if not is_valid(value):
            return None, f"{name} {rule}"
        values[name] = tuple(value) if type(value) is list else value
    return kind(**values), ""


def encode_request(request: Any, transaction_id: str) -> bytes:
    """Encode a request as msgpack."""
    fields = {name: value for name, value in request._asdict().items() if value is not None}
    return encode_map(
        {"tipo": wire_name_of(type(request)), "transaction_id": transaction_id, **fields}, Encoding.MSGPACK
    )


def decode_reply(payload: bytes) -> Mapping[str, Any]:
    """Decode a reply or event. Return an empty mapping if the payload is malformed."""
    try:
        [message] = parse(payload).items
    except UnreadablePayload, ValueError:
        return {}
    return message if type(message) is dict else {}
