"""Encode, decode and restore snapshots.

A snapshot holds a projection's state at the end of a committed batch, so that the log need not be replayed from the
first event.

    header    = [format, layout, seq, hash, SHA-256 of the body]       canonical msgpack; of the batch that ends at seq
    signature = Ed25519 of "es snapshot" NUL header; empty if the node has no key
    encoded   = [header, signature, body]

Snapshots are only an optimization: a process that cannot use one replays the log.
"""

import zlib
from collections.abc import Collection
from hashlib import sha256
from typing import Any, NamedTuple, Protocol

import msgpack

from es.codec import Batch, Plain
from es.errors import EsError
from es.exception_summary import summarize_exception
from es.log.base import EventLog
from es.safe_msgpack import unpack_single_value
lazy from es.log.signature import is_signature_of, signature_of

FORMAT = 1
_DOMAIN = b"es snapshot\0"
_COMPRESSED = 1
"""The msgpack extension type of a value that `compress` returned."""


class Projection(Protocol):
    """State computed from a log, batch by batch: the applications' state or a read model."""

    name: str
    """The file name of the projection's snapshot."""

    @property
    def layout(self) -> str:
        """The snapshot format version. It must change when the output of `to_plain` or the meaning of events does."""
        ...

    seq: int
    """The sequence number of the last applied event; 0 before the first."""

    def apply(self, batch: Batch) -> None:
        """Update this state with the events of the log's next batch."""
        ...

    def to_plain(self) -> Plain:
        """Return the whole state as plain data for a snapshot. The same events must always produce the same data."""
        ...

    def restore(self, plain: Any) -> None:
        """Load the data that `to_plain` returned into this empty projection."""
        ...


class Snapshot(NamedTuple):
    """The encoded state of a projection after the batch that ends at `seq` and has the given `hash`."""

    seq: int
    hash: bytes
    body: bytes

    def belongs_to(self, log: EventLog) -> bool:
        """Return whether `log` contains the batch at which the snapshot was taken."""
        batch_stamp = log.stamp_at(self.seq)
        return batch_stamp is not None and (batch_stamp.last_seq, batch_stamp.hash) == (self.seq, self.hash)


class SnapshotUnusable(Exception):
    """A snapshot cannot be used. The message is the reason alone, which callers append to their own text."""


class RestoreFailed(EsError):
    """The application raised an exception while it loaded an intact snapshot, and may hold part of the state."""

    code = "RESTORE_FAILED"


def compress(value: Plain) -> Plain:
    """Compress a rarely used part of a read model, for its memory and its snapshot.

    Do not use this in a state machine: zlib's output can differ between machines, and so would their state digests.
    """
    compressed: Plain = msgpack.ExtType(_COMPRESSED, zlib.compress(msgpack.packb(value), level=1))
    return compressed


def decompress(compressed: Any) -> Any:
    """Return the value that was passed to `compress`, with tuples for its sequences."""
    _, data = compressed
    return msgpack.unpackb(zlib.decompress(data), use_list=False)


def state_digest(projection: Projection) -> bytes:
    """Return the SHA-256 of the projection's state, encoded like a snapshot body."""
    return sha256(msgpack.packb(projection.to_plain())).digest()


def encode_state(projection: Projection) -> bytes:
    """Return the body of the projection's snapshot. Raises SnapshotUnusable."""
    try:
        body: bytes = msgpack.packb(projection.to_plain())
    except Exception as error:  # noqa: BLE001 - application code can raise anything
        raise SnapshotUnusable(
            f"could not save the state at event {projection.seq}: {summarize_exception(error)}"
        ) from None
    return body


def restore_copy(projection: Projection, fresh: Projection) -> None:
    """Load the projection's state into the empty projection `fresh`, as a restart from a snapshot would.

    Raise SnapshotUnusable if that fails or results in a different state.
    """
    restore_and_check_round_trip(fresh, Snapshot(projection.seq, b"", encode_state(projection)))


def restore_and_check_round_trip(empty_projection: Projection, snapshot: Snapshot) -> None:
    """Load a snapshot, and check that saving the result gives the same snapshot.

    Raise SnapshotUnusable if not, after which the projection must be discarded.
    """
    try:
        restore(empty_projection, snapshot)
    except RestoreFailed as error:
        raise SnapshotUnusable(str(error)) from None
    if encode_state(empty_projection) != snapshot.body:
        raise SnapshotUnusable(
            f"restoring the state at event {snapshot.seq} ({empty_projection.layout}) gives a different state; "
            "check that `restore` reads everything that `to_plain` returns, and that `to_plain` sorts sets"
        )


def encode(projection: Projection, log: EventLog, seed: bytes | None, fresh: Projection | None = None) -> bytes:
    """Encode a snapshot of a projection, and sign it with the Ed25519 key `seed` unless that is None.

    The projection must have applied only committed batches of `log`. To test the snapshot, pass an empty projection of
    the same class as `fresh`. The snapshot is then restored into it, and SnapshotUnusable is raised if the restored
    state differs from the original.
    """
    batch_stamp = log.stamp_at(projection.seq)
    assert batch_stamp is not None and batch_stamp.last_seq == projection.seq, "a snapshot must end at a batch boundary"
    snapshot = Snapshot(batch_stamp.last_seq, batch_stamp.hash, encode_state(projection))
    if fresh is not None:
        restore_and_check_round_trip(fresh, snapshot)
    return encode_snapshot(snapshot, projection.layout, seed)


def encode_snapshot(snapshot: Snapshot, layout: str, seed: bytes | None) -> bytes:
    """Add the header to a snapshot, and sign it with the Ed25519 key `seed` unless that is None."""
    header = msgpack.packb((FORMAT, layout, snapshot.seq, snapshot.hash, sha256(snapshot.body).digest()))
    signature = b""
    if seed is not None:
        signature = signature_of(header, _DOMAIN, seed)
    encoded_bytes: bytes = msgpack.packb((header, signature, snapshot.body))
    return encoded_bytes


def decode(encoded: bytes, layout: str, public_keys: Collection[bytes]) -> Snapshot:
    """Decode and verify a snapshot. Raises SnapshotUnusable.

    Unless `public_keys` is empty, one of them must have signed the snapshot.
    """
    try:
        header, signature, body = unpack_single_value(encoded)
        format_version, stored_layout, seq, hash_, digest = unpack_single_value(header)
        is_intact = sha256(body).digest() == digest
    except ValueError, TypeError:
        is_intact = False
    if not is_intact:
        raise SnapshotUnusable("the snapshot is damaged")
    if public_keys and not is_signature_of(signature, header, _DOMAIN, public_keys):
        raise SnapshotUnusable("the snapshot is not signed by any of this server's allowed keys")
    if (format_version, stored_layout) != (FORMAT, layout):
        raise SnapshotUnusable(f"the snapshot has format {stored_layout!r}, but this version uses {layout!r}")
    return Snapshot(seq, hash_, body)


def matches_replay(snapshot: Snapshot, projection: Projection, log: EventLog) -> bool:
    """Replay the log into an empty projection and return whether the result equals the snapshot.

    Raises LogDamaged or UnknownEvent.
    """
    catch_up(projection, log, snapshot.seq)
    body = encode_state(projection)
    if body == snapshot.body:
        return True
    try:  # another build of zlib may have compressed the same values differently
        return _decompress_body(body) == _decompress_body(snapshot.body)
    except ValueError, zlib.error:
        return False


def _decompress_body(body: bytes) -> bytes:
    plain = msgpack.unpackb(body, ext_hook=lambda _, data: zlib.decompress(data))
    uncompressed: bytes = msgpack.packb(plain)
    return uncompressed


def restore(projection: Projection, snapshot: Snapshot) -> None:
    """Load a snapshot into an empty projection. Raise RestoreFailed, after which the projection must be discarded."""
    try:
        projection.restore(msgpack.unpackb(snapshot.body, use_list=False))
    except Exception as error:  # noqa: BLE001 - application code can raise anything
        raise RestoreFailed(
            f"could not restore the state at event {snapshot.seq}: {summarize_exception(error)}; "
            "fix `restore`, and increase `layout` whenever the format of `to_plain` changes"
        ) from None
    projection.seq = snapshot.seq


def catch_up(projection: Projection, log: EventLog, until_seq: int) -> None:
    """Apply to the projection the log's next batches that end at or before `until_seq`.

    Raise LogDamaged or UnknownEvent if a batch cannot be read or applied.
    """
    for batch in log.batches(projection.seq + 1):
        if batch.last_seq > until_seq:
            return
        projection.apply(batch)
