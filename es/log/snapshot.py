"""Snapshots: data that were computed from a log up to the end of a committed batch. They save reading it all again.

    header    = [format, layout, seq, hash, SHA-256 of the body]       canonical msgpack; of the batch that ends at seq
    signature = Ed25519 of "es snapshot" NUL header; empty if the node has no key
    encoded   = [header, signature, body]

A snapshot only saves time: a process that cannot use it reads the log.
"""

from __future__ import annotations

from collections.abc import Collection
from hashlib import sha256
from typing import Any, NamedTuple, Protocol

import msgpack

from es.codec import Batch, Plain
from es.log.base import EventLog
from es.unpacking import unpack_whole

FORMAT = 1
_DOMAIN = b"es snapshot\0"


class Projection(Protocol):
    """What is computed from a log, batch by batch: the state of applications, or a history for commands and pages."""

    name: str
    """The name of its snapshot's file."""

    @property
    def layout(self) -> str:
        """Names the form of what `to_plain` gives. It changes with that form, and with the meaning of stored events."""
        ...

    seq: int
    """The last event that was applied; 0 before the first one."""

    def apply(self, batch: Batch) -> None:
        """Add the next batch."""
        ...

    def to_plain(self) -> Plain:
        """All of it, equal for equal logs."""
        ...

    def restore(self, plain: Any) -> None:
        """Take over what `to_plain` gave. Nothing was applied before."""
        ...


class Snapshot(NamedTuple):
    """A projection after the batch that ends at `seq` with this hash."""

    seq: int
    hash: bytes
    body: bytes

    def is_of(self, log: EventLog) -> bool:
        """Whether that batch is in the log."""
        stamp = log.stamp_at(self.seq)
        return stamp is not None and (stamp.last_seq, stamp.hash) == (self.seq, self.hash)


class SnapshotUnusable(Exception):
    """A snapshot must not be used. The reason, as the end of a sentence."""


def state_digest(projection: Projection) -> bytes:
    """Return the SHA-256 of the projection's state, encoded like a snapshot body."""
    return sha256(_body_of(projection)).digest()


def _body_of(projection: Projection) -> bytes:
    body: bytes = msgpack.packb(projection.to_plain())
    return body


def encode(projection: Projection, log: EventLog, seed: bytes | None, fresh: Projection | None = None) -> bytes:
    """Encode a snapshot of a projection that has applied committed batches of `log`, and sign it with `seed`.

    If `fresh`, an empty projection of the same kind, is given, restore the snapshot into it, and raise SnapshotUnusable
    unless that reproduces the state.
    """
    stamp = log.stamp_at(projection.seq)
    assert stamp is not None and stamp.last_seq == projection.seq, "whole batches are applied"
    body = _body_of(projection)
    digest = sha256(body).digest()
    header = msgpack.packb((FORMAT, projection.layout, stamp.last_seq, stamp.hash, digest))
    if fresh is not None:
        restore(fresh, Snapshot(stamp.last_seq, stamp.hash, body))
        if state_digest(fresh) != digest:
            raise SnapshotUnusable(
                f"restoring the state at event {stamp.last_seq} ({projection.layout}) gives a different state; "
                "check that `restore` reads everything that `to_plain` returns, and that `to_plain` sorts sets"
            )
    signature = b""
    if seed is not None:
        from es.log.signature import signature_of  # commands that read snapshots need no signatures

        signature = signature_of(header, _DOMAIN, seed)
    encoded: bytes = msgpack.packb((header, signature, body))
    return encoded


def decode(encoded: bytes, layout: str, public_keys: Collection[bytes]) -> Snapshot:
    """The snapshot in these bytes. One of the keys must have signed it, if there are any. Raises SnapshotUnusable."""
    try:
        header, signature, body = unpack_whole(encoded)
        form, its_layout, seq, hash_, digest = unpack_whole(header)
        is_whole = sha256(body).digest() == digest
    except (ValueError, TypeError):
        is_whole = False
    if not is_whole:
        raise SnapshotUnusable("it is damaged")
    if public_keys:
        from es.log.signature import is_signature_of

        if not is_signature_of(signature, header, _DOMAIN, public_keys):
            raise SnapshotUnusable("no key of this server that is allowed has signed it")
    if (form, its_layout) != (FORMAT, layout):
        raise SnapshotUnusable(f"its layout is {its_layout!r}, and this version has {layout!r}")
    return Snapshot(seq, hash_, body)


def is_replayed(snapshot: Snapshot, projection: Projection, log: EventLog) -> bool:
    """Whether a new projection comes to the same by the log alone. Raises LogDamaged, UnknownEvent."""
    catch_up(projection, log, snapshot.seq)
    return _body_of(projection) == snapshot.body


def restore(projection: Projection, snapshot: Snapshot) -> None:
    """Bring a new projection to where the snapshot was taken."""
    projection.restore(msgpack.unpackb(snapshot.body, use_list=False))
    projection.seq = snapshot.seq


def catch_up(projection: Projection, log: EventLog, until_seq: int) -> None:
    """Apply the batches that end at `until_seq` or before. Raises LogDamaged, UnknownEvent."""
    for batch in log.batches(projection.seq + 1):
        if batch.last_seq > until_seq:
            return
        projection.apply(batch)
