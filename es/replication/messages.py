"""The messages between servers and the witness, and their wire encoding.

Sequence numbers count events. Times are microseconds of the sender's boot clock, except for the log time `ts_us`.
Hashes are the SHA-256 of an encoded batch.

Each message is a msgpack array whose first element names its kind. `unpack` validates every field and raises
RemoteProtocolError for invalid input.
"""

from collections.abc import Callable
from typing import Any, NamedTuple, TypeAlias

import msgpack

from es.codec import HASH_BYTES
from es.errors import RemoteProtocolError
from es.limits import CHECKPOINT_BYTES_MAX, FETCH_BATCHES_MAX, MEMBERS_MAX, NAME_CHARS_MAX
from es.safe_msgpack import unpack_single_value

LIFE_CHARS_MAX = 2 * NAME_CHARS_MAX
"""The maximum length of a process run id, which consists of the node name and the start time on both clocks."""

NO_LEASE_SUFFIX = ".no-lease"
"""Ends every run id. Without it, a backup of release 0.11.0 replaces only a primary that is silent (R5, R21)."""

LAYOUT_CHARS_MAX = 1_024
"""The maximum length of `Fold.layout`, which lists a server's applications and their snapshot format versions."""

NUMBER_END = 1 << 53
"""The exclusive upper limit for epochs, sequence numbers and times. As a log time, it is in the year 2255.

Larger numbers are rejected, so that a faulty peer cannot push a counter to where incrementing it would overflow.
"""


class Member(NamedTuple):
    """A server's name and disk id (incarnation), as listed in the witness's membership record.

    The incarnation is an id chosen when the data directory is created, so a node with a wiped disk is a new member.
    """

    node: str
    incarnation: str


ENGINE = Member("engine", "log")
"""The member that represents an external log service (`es.external_log`). It is always in sync with the primary."""


class Register(NamedTuple):
    """The cluster configuration stored by the witness: the epoch, its primary and the in-sync members.

    Every change is a compare-and-swap that increments `epoch`. `author` identifies the server process that requested
    the change, and only that process may act as primary in the epoch. A primary that restarts must therefore start a
    new epoch. It may have lost batches that it had already sent, and must not write different ones under the same epoch
    and sequence numbers (R6).
    """

    cluster_id: str
    epoch: int
    primary: Member
    in_sync: tuple[Member, ...]
    witness_generation: int
    author: str = ""

    def pack(self) -> bytes:
        """Serialize this membership record for storage and hashing."""
        packed_bytes: bytes = _pack(self)
        return packed_bytes


class Frame(NamedTuple):
    """Primary → backup: one batch to store, possibly uncommitted, and the number of the last committed event."""

    cluster_id: str
    sender_epoch: int
    commit_seq: int
    batch: bytes


class Beacon(NamedTuple):
    """Primary → backup: a periodic heartbeat, sent on its own socket.

    It carries the current membership record (`register`) and the end of the primary's log (`head_seq`, `head_hash`),
    from which a backup can tell whether it has missed any batches. `sent_us` is its stamp, which increases strictly.
    """

    register: Register
    head_seq: int
    head_hash: bytes
    commit_seq: int
    ts_us: int
    sent_us: int


class Ack(NamedTuple):
    """Backup → primary: the log is fsynced up to `durable_seq` in this epoch. `hash` is that of the last batch."""

    cluster_id: str
    epoch: int
    member: Member
    durable_seq: int
    hash: bytes


class BeaconAck(NamedTuple):
    """Backup → primary: acknowledges the heartbeat (`Beacon`) stamped `sent_us`, confirming earlier reads (R7).

    `sent_us` is on the primary's clock. The backup has fsynced the log up to `durable_seq` and applied it up to
    `applied_seq`.
    """

    cluster_id: str
    epoch: int
    member: Member
    sent_us: int
    durable_seq: int
    hash: bytes
    applied_seq: int


class Fetch(NamedTuple):
    """Backup → primary: request the batches after `after_seq`. `hash` is that of the backup's batch ending there."""

    cluster_id: str
    epoch: int
    member: Member
    after_seq: int
    hash: bytes


class Batches(NamedTuple):
    """Primary → backup: the `batches` after `after_seq`, in reply to Fetch if both logs match up to there."""

    cluster_id: str
    epoch: int
    commit_seq: int
    after_seq: int
    hash: bytes
    head_seq: int
    batches: tuple[bytes, ...]


class Mismatch(NamedTuple):
    """Primary → backup: the reply to Fetch if the backup's log differs from the primary's.

    `asked_hash` repeats the hash in the request. `seq` and `hash` identify the primary's last batch that ends at or
    before the requested position, so that the backup can retry from there.
    """

    cluster_id: str
    epoch: int
    asked_hash: bytes
    seq: int
    hash: bytes


class RolledBack(NamedTuple):
    """Primary → backup: a warning that the backup has requested events that it had already acknowledged (R2).

    `member` had acknowledged all events up to `seq`. If it still has them, the request was merely delayed. Otherwise
    its disk has lost data, and it must halt.
    """

    cluster_id: str
    epoch: int
    member: Member
    seq: int


class Checkpointed(NamedTuple):
    """Any node → any node: a signed checkpoint (`es.log.signed_checkpoint`).

    A node sends its own checkpoint to peers for safekeeping, and they send their stored copy back to it. The server and
    witness processes handle this message, not their pure cores.
    """

    cluster_id: str
    signed: bytes


class StateDigest(NamedTuple):
    """Server → server: a hash of the sender's state, used to detect divergence (`es.replication.digests`).

    `digest` covers the state of `node` after the committed batch that ends at `seq` with `hash`. The server process
    handles this message, not the replica.
    """

    cluster_id: str
    node: str
    seq: int
    hash: bytes
    layout: str
    digest: bytes

    @property
    def comparison_key(self) -> tuple[int, bytes, str]:
        """The fields that must match for two digests to be comparable."""
        return self.seq, self.hash, self.layout


class Outdated(NamedTuple):
    """The reply to a message from an old epoch, naming the newer `epoch`.

    This is only a hint: the receiver confirms it with the witness. A backup that has promised the next epoch names the
    current one (R20).
    """

    cluster_id: str
    epoch: int


class Heartbeat(NamedTuple):
    """Server → witness: the server is alive and its epoch is `epoch`. The reply is `Registered`."""

    cluster_id: str
    epoch: int
    member: Member


class Prevote(NamedTuple):
    """Backup → witness: a request for permission to attempt a takeover as primary of `epoch` + 1.

    The primary itself sends it to show that it is busy, not stuck (R21).
    """

    cluster_id: str
    epoch: int
    member: Member


class Granted(NamedTuple):
    """Witness → backup: the takeover may proceed, as the witness too finds the primary of `epoch` silent or stuck."""

    cluster_id: str
    epoch: int
    member: Member


class CompareAndSwap(NamedTuple):
    """Server → witness: a request to replace the membership record (`Register`) if its epoch is still `epoch`.

    `said_us` repeats the timestamp of the last reply that this process received from the witness. The witness compares
    it with its own clock, and rejects a request that is too old (R16).
    """

    cluster_id: str
    epoch: int
    member: Member
    primary: Member
    in_sync: tuple[Member, ...]
    author: str
    said_us: int


class Leaving(NamedTuple):
    """Server → witness or peer: `member` is shutting down cleanly or handing over the primary role.

    It will neither lead nor acknowledge anything more in this epoch (R11, R12).
    """

    cluster_id: str
    epoch: int
    member: Member


class WallClock(NamedTuple):
    """Primary → successor: the primary's wall clock, sent in a switchover if log time is behind it (R13)."""

    cluster_id: str
    epoch: int
    member: Member
    wall_us: int


class Registered(NamedTuple):
    """Witness → server: the current membership record, sent in reply to every request.

    `said_us` is the time of the reply, in µs since the witness's machine booted.
    """

    register: Register
    said_us: int


class WitnessClock(NamedTuple):
    """Witness → primary: the witness's wall clock, sent just before the register that starts an epoch (R13)."""

    cluster_id: str
    wall_us: int


class Challenge(NamedTuple):
    """Witness → server: the reply of a witness without a register to a heartbeat of epoch 0 (R18)."""

    cluster_id: str
    nonce: str


class Unregistered(NamedTuple):
    """Server → witness: the answer to a `Challenge`, stating that `member` has never adopted a register.

    `head_seq` and `head_epoch` describe the end of its log. They are 0 unless the log was restored from a backup.
    """

    cluster_id: str
    member: Member
    nonce: str
    head_seq: int
    head_epoch: int


class RebuildChallenge(NamedTuple):
    """Witness → server: the reply of a replacement witness to a heartbeat, until it has a register (R19)."""

    cluster_id: str
    generation: int
    witness_id: str


class RebuildAnswer(NamedTuple):
    """Server → witness: the answer to a `RebuildChallenge`, with the registers on the disk of `member`."""

    cluster_id: str
    generation: int
    witness_id: str
    member: Member
    register: Register | None
    proposed: Register | None


Message: TypeAlias = (
    Frame
    | Beacon
    | Ack
    | BeaconAck
    | Fetch
    | Batches
    | Mismatch
    | RolledBack
    | Checkpointed
    | StateDigest
    | Outdated
    | Heartbeat
    | Prevote
    | Granted
    | CompareAndSwap
    | Leaving
    | WallClock
    | Registered
    | WitnessClock
    | Challenge
    | Unregistered
    | RebuildChallenge
    | RebuildAnswer
)

_Check: TypeAlias = Callable[[Any], Any]
_pack = msgpack.Packer(use_bin_type=True).pack


def sender_of(message: Message) -> str | None:
    """Return the node that a message claims as its sender, or None if it names none.

    The transport checks this claim against the authenticated peer.
    """
    if isinstance(message, Beacon):
        return message.register.primary.node
    if isinstance(message, Ack | BeaconAck | Fetch | Heartbeat | Prevote | CompareAndSwap | Leaving):
        return message.member.node
    if isinstance(message, WallClock | Unregistered | RebuildAnswer):
        return message.member.node
    if isinstance(message, StateDigest):
        return message.node
    return None


def _parse_name(value: Any) -> str:
    if type(value) is str and 0 < len(value) <= NAME_CHARS_MAX:
        return value
    raise ValueError(f"expected a name of 1 to {NAME_CHARS_MAX} characters")


def _parse_run_id(value: Any) -> str:
    if type(value) is str and len(value) <= LIFE_CHARS_MAX:
        return value
    raise ValueError("expected a process run id")


def _parse_layout(value: Any) -> str:
    if type(value) is str and len(value) <= LAYOUT_CHARS_MAX:
        return value
    raise ValueError(f"expected a snapshot format version of at most {LAYOUT_CHARS_MAX} characters")


def _parse_number(value: Any) -> int:
    if type(value) is int and 0 <= value < NUMBER_END:
        return value
    raise ValueError(f"expected an integer from 0 to {NUMBER_END - 1}")


def _parse_hash(value: Any) -> bytes:
    if type(value) is bytes and len(value) == HASH_BYTES:
        return value
    raise ValueError(f"expected a hash of {HASH_BYTES} bytes")


def _parse_bytes(value: Any) -> bytes:
    if type(value) is bytes:
        return value
    raise ValueError("expected bytes")


def _parse_checkpoint(value: Any) -> bytes:
    if len(_parse_bytes(value)) <= CHECKPOINT_BYTES_MAX:
        return _parse_bytes(value)
    raise ValueError(f"the checkpoint exceeds {CHECKPOINT_BYTES_MAX} bytes")


def _parse_tuple(value: Any) -> tuple[Any, ...]:
    if type(value) is tuple:
        return value
    raise ValueError("expected an array")


def _parse_member(value: Any) -> Member:
    node, incarnation = _parse_tuple(value)
    return Member(_parse_name(node), _parse_name(incarnation))


def _parse_members(value: Any) -> tuple[Member, ...]:
    if len(_parse_tuple(value)) > MEMBERS_MAX:
        raise ValueError(f"the member list has more than {MEMBERS_MAX} entries")
    members = tuple(_parse_member(item) for item in value)
    if list(members) != sorted(set(members)):
        raise ValueError("the list of cluster members must be sorted and have no duplicates")
    return members


def _parse_batch_list(value: Any) -> tuple[bytes, ...]:
    if len(_parse_tuple(value)) > FETCH_BATCHES_MAX:
        raise ValueError(f"the message has more than {FETCH_BATCHES_MAX} batches")
    return tuple(_parse_bytes(item) for item in value)


def _parse_register(value: Any) -> Register:
    cluster_id, epoch, primary, in_sync, generation, author = _parse_tuple(value)
    return Register(
        cluster_id=_parse_name(cluster_id),
        epoch=_parse_number(epoch),
        primary=_parse_member(primary),
        in_sync=_parse_members(in_sync),
        witness_generation=_parse_number(generation),
        author=_parse_run_id(author),
    )


def _parse_optional_register(value: Any) -> Register | None:
    return None if value is None else _parse_register(value)


_SCHEMA: dict[str, tuple[type[Any], tuple[_Check, ...]]] = {
    "frame": (Frame, (_parse_name, _parse_number, _parse_number, _parse_bytes)),
    "beacon": (Beacon, (_parse_register, _parse_number, _parse_hash, _parse_number, _parse_number, _parse_number)),
    "ack": (Ack, (_parse_name, _parse_number, _parse_member, _parse_number, _parse_hash)),
    "beacon-ack": (
        BeaconAck,
        (_parse_name, _parse_number, _parse_member, _parse_number, _parse_number, _parse_hash, _parse_number),
    ),
    "fetch": (Fetch, (_parse_name, _parse_number, _parse_member, _parse_number, _parse_hash)),
    "batches": (
        Batches,
        (_parse_name, _parse_number, _parse_number, _parse_number, _parse_hash, _parse_number, _parse_batch_list),
    ),
    "mismatch": (Mismatch, (_parse_name, _parse_number, _parse_hash, _parse_number, _parse_hash)),
    "rolled-back": (RolledBack, (_parse_name, _parse_number, _parse_member, _parse_number)),
    "checkpointed": (Checkpointed, (_parse_name, _parse_checkpoint)),
    "state-digest": (StateDigest, (_parse_name, _parse_name, _parse_number, _parse_hash, _parse_layout, _parse_hash)),
    "outdated": (Outdated, (_parse_name, _parse_number)),
    "heartbeat": (Heartbeat, (_parse_name, _parse_number, _parse_member)),
    "prevote": (Prevote, (_parse_name, _parse_number, _parse_member)),
    "granted": (Granted, (_parse_name, _parse_number, _parse_member)),
    "compare-and-swap": (
        CompareAndSwap,
        (_parse_name, _parse_number, _parse_member, _parse_member, _parse_members, _parse_run_id, _parse_number),
    ),
    "leaving": (Leaving, (_parse_name, _parse_number, _parse_member)),
    "wall-clock": (WallClock, (_parse_name, _parse_number, _parse_member, _parse_number)),
    "registered": (Registered, (_parse_register, _parse_number)),
    "witness-clock": (WitnessClock, (_parse_name, _parse_number)),
    "challenge": (Challenge, (_parse_name, _parse_name)),
    "unregistered": (Unregistered, (_parse_name, _parse_member, _parse_name, _parse_number, _parse_number)),
    "rebuild-challenge": (RebuildChallenge, (_parse_name, _parse_number, _parse_name)),
    "rebuild-answer": (
        RebuildAnswer,
        (_parse_name, _parse_number, _parse_name, _parse_member, _parse_optional_register, _parse_optional_register),
    ),
}
_KIND = {message: kind for kind, (message, _) in _SCHEMA.items()}


def pack(message: Message) -> bytes:
    """Encode a message."""
    packed_bytes: bytes = _pack((_KIND[type(message)], *message))
    return packed_bytes


def unpack(data: bytes) -> Message:
    """Decode and validate a message. Invalid input raises RemoteProtocolError, never any other exception."""
    try:
        kind, *fields = unpack_single_value(data)
        if type(kind) is not str or kind not in _SCHEMA:
            raise ValueError("unknown message kind")  # omit the value: it may be nested too deeply to print
        message, checks = _SCHEMA[kind]
        return message(*[check(field) for check, field in zip(checks, fields, strict=True)])  # type: ignore[no-any-return]
    except (ValueError, TypeError) as error:
        raise RemoteProtocolError(f"not a replication message: {error}") from None


def unpack_register(data: bytes) -> Register:
    """Decode a stored membership record (`Register`). Raise RemoteProtocolError if it is invalid."""
    try:
        return _parse_register(unpack_single_value(data))
    except (ValueError, TypeError) as error:
        raise RemoteProtocolError(f"invalid cluster membership record (register): {error}") from None


def unpack_challenge(data: bytes) -> RebuildChallenge:
    """Decode a stored `RebuildChallenge`. Raise RemoteProtocolError if it is invalid."""
    challenge = unpack(data)
    if not isinstance(challenge, RebuildChallenge):
        raise RemoteProtocolError(f"expected a stored challenge, but found {type(challenge).__name__}")
    return challenge


def sorted_members(*members: Member) -> tuple[Member, ...]:
    """Return the members in canonical form: sorted and without duplicates."""
    return tuple(sorted(set(members)))
