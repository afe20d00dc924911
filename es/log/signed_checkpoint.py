"""Signed checkpoints: a node's permanent statement that its log was committed up to a given event.

    data      = [format, cluster_id, node, incarnation, epoch, seq, hash, ts_us]     canonical msgpack
    signature = Ed25519 of "es checkpoint" NUL data
    encoded   = [data, signature]

`hash` is the hash of the batch that ends at `seq`, so it covers all earlier events. The hash chain alone does not
detect an attacker who recomputes the hashes. A checkpoint stored on other nodes detects any change made without the
signer's key. Committed events are identical in every log of a cluster (I4), so one node's checkpoint applies to all of
them.
"""

from collections.abc import Iterable
from typing import Any, NamedTuple

import msgpack
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from es.codec import HASH_BYTES
from es.errors import RemoteProtocolError
from es.limits import CHECKPOINT_BYTES_MAX, EPOCH_MAX, NAME_CHARS_MAX, SEQ_MAX
from es.log.base import EventLog, LogHead, NodeIdentity
from es.log.signature import is_signature_of, signature_of
from es.safe_msgpack import unpack_single_value

FORMAT = 1
SIGNATURE_BYTES = 64

_DOMAIN = b"es checkpoint\0"


class Checkpoint(NamedTuple):
    """A statement that all events up to `seq` are committed and durable on a node.

    `epoch`, `hash` and `ts_us` (log time in µs) are those of the batch that ends at `seq`.
    """

    cluster_id: str
    node: str
    incarnation: str
    epoch: int
    seq: int
    hash: bytes
    ts_us: int


class SignedCheckpoint(NamedTuple):
    """A checkpoint with an Ed25519 signature that may or may not be valid. Check it with `is_signed_by`."""

    checkpoint: Checkpoint
    signature: bytes


def checkpoint_at(identity: NodeIdentity, head: LogHead) -> Checkpoint:
    """Return a checkpoint for a node whose log is committed and durable up to `head`."""
    return Checkpoint(
        cluster_id=identity.cluster_id,
        node=identity.node,
        incarnation=identity.incarnation,
        epoch=head.epoch,
        seq=head.seq,
        hash=head.hash,
        ts_us=head.ts_us,
    )


def sign(seed: bytes, checkpoint: Checkpoint) -> SignedCheckpoint:
    """Sign a checkpoint with an Ed25519 seed of 32 bytes."""
    return SignedCheckpoint(checkpoint, signature_of(_encode_for_signing(checkpoint), _DOMAIN, seed))


def public_key(seed: bytes) -> bytes:
    """Return the raw public key of an Ed25519 seed."""
    return Ed25519PrivateKey.from_private_bytes(seed).public_key().public_bytes_raw()


def is_signed_by(signed: SignedCheckpoint, public_keys: Iterable[bytes]) -> bool:
    """Return whether a checkpoint was signed with any of `public_keys`.

    Pass only the keys of the node that the checkpoint names. This function does not check who owns a key.
    """
    return is_signature_of(signed.signature, _encode_for_signing(signed.checkpoint), _DOMAIN, public_keys)


def encode(signed: SignedCheckpoint) -> bytes:
    """Encode a signed checkpoint for sending or storage, in at most `CHECKPOINT_BYTES_MAX` bytes."""
    packed_bytes: bytes = msgpack.packb((_encode_for_signing(signed.checkpoint), signed.signature))
    return packed_bytes


def decode(encoded: bytes) -> SignedCheckpoint:
    """Decode a signed checkpoint without verifying its signature.

    Raise `RemoteProtocolError`, and no other exception, if the bytes are malformed or not canonical.
    """
    if len(encoded) > CHECKPOINT_BYTES_MAX:
        raise RemoteProtocolError(f"a checkpoint of {len(encoded)} bytes exceeds the size limit")
    try:
        data, signature = _unpack(encoded)
        format_version, *fields = _unpack(data)
        signed_checkpoint = SignedCheckpoint(Checkpoint(*fields), signature)
        if format_version != FORMAT or not _is_well_formed(signed_checkpoint) or encode(signed_checkpoint) != encoded:
            raise ValueError("a field is out of range or not encoded canonically")
    except (ValueError, TypeError, OverflowError) as error:
        raise RemoteProtocolError(f"not a signed checkpoint: {error}") from None
    return signed_checkpoint


def find_contradiction(log: EventLog, checkpoint: Checkpoint) -> str | None:
    """Describe how `log` conflicts with a checkpoint, or return None if it does not.

    The caller must have verified the checkpoint's signature. A log that ends before the checkpoint may simply be
    lagging behind. That is a conflict only if the checkpoint was made from this same log, which must then have lost
    events. Raise `LogDamaged` if the log cannot be read.
    """
    identity, signer = log.identity, f"server {checkpoint.node}"
    if checkpoint.cluster_id != identity.cluster_id:
        return (
            f"the checkpoint was signed by {signer} of cluster {checkpoint.cluster_id!r}, "
            f"but the log belongs to cluster {identity.cluster_id!r}"
        )
    head = log.head()
    if checkpoint.seq > head.seq:
        if (checkpoint.node, checkpoint.incarnation) != (identity.node, identity.incarnation):
            return None
        return (
            f"the log ends at seq {head.seq}, but {signer} had signed seq {checkpoint.seq}: "
            "the log was truncated or the node was rolled back"
        )
    batch = log.batch_at(checkpoint.seq)
    if batch is None:
        return f"the log has no event at seq {checkpoint.seq}, which {signer} had signed"
    if batch.last_seq != checkpoint.seq:
        return (
            f"{signer} had signed seq {checkpoint.seq} as the end of a batch, but the log's batch there goes "
            f"from {batch.first_seq} to {batch.last_seq}: the histories differ"
        )
    if batch.hash != checkpoint.hash:
        return (
            f"the log's hash at seq {checkpoint.seq} is {batch.hash.hex()[:16]}, but {signer} had signed "
            f"{checkpoint.hash.hex()[:16]}: the histories differ"
        )
    return None


def _encode_for_signing(checkpoint: Checkpoint) -> bytes:
    packed_bytes: bytes = msgpack.packb((FORMAT, *checkpoint))
    return packed_bytes


def _unpack(data: Any) -> Any:
    if type(data) is not bytes:
        raise ValueError("expected bytes")
    return unpack_single_value(data)


def _is_well_formed(signed_checkpoint: SignedCheckpoint) -> bool:
    checkpoint = signed_checkpoint.checkpoint
    names = (checkpoint.cluster_id, checkpoint.node, checkpoint.incarnation)
    numbers = (checkpoint.epoch, checkpoint.seq, checkpoint.ts_us)
    return (
        all(type(name) is str and 0 < len(name) <= NAME_CHARS_MAX for name in names)
        and all(type(number) is int and 0 <= number < 1 << 63 for number in numbers)
        and 0 < checkpoint.seq <= SEQ_MAX
        and checkpoint.epoch <= EPOCH_MAX
        and type(checkpoint.hash) is bytes
        and len(checkpoint.hash) == HASH_BYTES
        and type(signed_checkpoint.signature) is bytes
        and len(signed_checkpoint.signature) == SIGNATURE_BYTES
    )
