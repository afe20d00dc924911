"""Signed checkpoints: their encoding, their signatures, and conflicts with a log."""

from collections.abc import Sequence

import msgpack
import pytest
from hypothesis import given
from hypothesis import strategies as st

from es.codec import Batch, LogEntry, encode_batch
from es.errors import RemoteProtocolError
from es.limits import CHECKPOINT_BYTES_MAX, EPOCH_MAX, NAME_CHARS_MAX, SEQ_MAX
from es.log.base import EMPTY, LogWrite, NodeIdentity
from es.log.chain_rules import head_of
from es.log.memory import MemoryLog
from es.log.signed_checkpoint import (
    SIGNATURE_BYTES,
    Checkpoint,
    SignedCheckpoint,
    checkpoint_at,
    decode,
    encode,
    find_contradiction,
    is_signed_by,
    public_key,
    sign,
)

SEED, OTHER_SEED = bytes(range(32)), bytes(32)
IDENTITY = NodeIdentity("c", "a", "a1")
NAMES = st.text(min_size=1, max_size=NAME_CHARS_MAX)
NUMBERS = st.integers(0, (1 << 63) - 1)
HASHES = st.binary(min_size=32, max_size=32)
CHECKPOINTS = st.builds(
    Checkpoint, NAMES, NAMES, NAMES, st.integers(0, EPOCH_MAX), st.integers(1, SEQ_MAX), HASHES, NUMBERS
)
SIGNED = st.builds(SignedCheckpoint, CHECKPOINTS, st.binary(min_size=SIGNATURE_BYTES, max_size=SIGNATURE_BYTES))


def chain(*sizes: int, mark: str = "") -> list[Batch]:
    """Return a chain of batches with the given event counts. A different `mark` produces different contents."""
    batches: list[Batch] = []
    head = EMPTY
    for size in sizes:
        entries = [LogEntry(offset, "x", f"Event{mark}", 1, "es", "", None) for offset in range(size)]
        batches.append(encode_batch(1, head.seq + 1, head.hash, head.ts_us + 1, entries))
        head = head_of(batches[-1])
    return batches


def log_of(batches: Sequence[Batch], identity: NodeIdentity = IDENTITY) -> MemoryLog:
    log = MemoryLog(identity)
    log.write(LogWrite(batches))
    return log


@given(SIGNED)
def test_checkpoint_round_trips_within_its_size_limit(signed: SignedCheckpoint) -> None:
    encoded = encode(signed)
    assert decode(encoded) == signed
    assert len(encoded) <= CHECKPOINT_BYTES_MAX


@pytest.mark.slow
@given(SIGNED, st.data())
def test_mutated_checkpoint_round_trips_or_raises_a_protocol_error(
    signed: SignedCheckpoint, data: st.DataObject
) -> None:
    encoded = bytearray(encode(signed))
    encoded[data.draw(st.integers(0, len(encoded) - 1))] = data.draw(st.integers(0, 255))
    try:
        decoded = decode(bytes(encoded))
    except RemoteProtocolError:
        return
    assert encode(decoded) == encoded


@given(SIGNED)
def test_non_minimal_checkpoint_encoding_is_rejected(signed: SignedCheckpoint) -> None:
    data, signature = msgpack.unpackb(encode(signed))
    padded_encoding = b"\x92\xc6" + len(data).to_bytes(4, "big") + data + msgpack.packb(signature)
    assert msgpack.unpackb(padded_encoding) == [data, signature]
    with pytest.raises(RemoteProtocolError):
        decode(padded_encoding)


@given(st.binary(max_size=2 * CHECKPOINT_BYTES_MAX))
def test_random_bytes_are_rejected_as_a_checkpoint(data: bytes) -> None:
    with pytest.raises(RemoteProtocolError):
        decode(data)


@pytest.mark.parametrize(
    "change",
    [
        {"node": ""},
        {"node": "n" * (NAME_CHARS_MAX + 1)},
        {"seq": 0},
        {"seq": -1},
        {"epoch": True},
        {"hash": bytes(31)},
        {"ts_us": 1 << 63},
        {"cluster_id": 7},
        {"seq": SEQ_MAX + 1},
        {"seq": 1 << 62},
        {"epoch": EPOCH_MAX + 1},
    ],
)
def test_a_field_outside_its_limits_is_refused(change: dict[str, object]) -> None:
    valid_checkpoint = checkpoint_at(IDENTITY, head_of(chain(2)[-1]))
    with pytest.raises(RemoteProtocolError):
        decode(encode(SignedCheckpoint(valid_checkpoint._replace(**change), bytes(SIGNATURE_BYTES))))  # type: ignore[arg-type]


@pytest.mark.parametrize(
    "fields", [[], [b"", bytes(64)], [msgpack.packb([2, *range(7)]), bytes(64)], ["text", bytes(64)], [b"\xc0", None]]
)
def test_checkpoint_with_the_wrong_structure_is_rejected(fields: list[object]) -> None:
    with pytest.raises(RemoteProtocolError):
        decode(msgpack.packb(fields))


def test_signature_covers_every_field_and_verifies_only_with_its_key() -> None:
    checkpoint = checkpoint_at(IDENTITY, head_of(chain(2)[-1]))
    signed = sign(SEED, checkpoint)
    keys = [public_key(OTHER_SEED), public_key(SEED)]
    assert is_signed_by(signed, keys)
    assert not is_signed_by(signed, keys[:1])
    assert not is_signed_by(signed, [])
    assert not is_signed_by(signed, [b"no key"])
    other_values = Checkpoint("d", "b", "a2", 2, 3, bytes(32), 9)
    for name, value in zip(Checkpoint._fields, other_values, strict=True):
        assert not is_signed_by(signed._replace(checkpoint=checkpoint._replace(**{name: value})), keys), name  # type: ignore[arg-type]


def test_log_agrees_with_a_checkpoint_at_any_batch_end() -> None:
    batches = chain(2, 1, 3)
    for batch in batches:
        checkpoint = checkpoint_at(IDENTITY, head_of(batch))
        assert find_contradiction(log_of(batches), checkpoint) is None
        assert find_contradiction(log_of(batches), checkpoint._replace(node="b", incarnation="b1")) is None


def test_log_shorter_than_its_own_checkpoint_is_reported_as_truncated() -> None:
    batches = chain(2, 1, 3)
    checkpoint = checkpoint_at(IDENTITY, head_of(batches[-1]))
    truncated_log = log_of(batches[:2])
    assert find_contradiction(truncated_log, checkpoint) == (
        "the log ends at seq 3, but server a had signed seq 6: the log was truncated or the node was rolled back"
    )
    assert find_contradiction(truncated_log, checkpoint._replace(incarnation="a2")) is None, "a new disk may lag"
    assert find_contradiction(truncated_log, checkpoint._replace(node="b")) is None, "another node may lag"


@pytest.mark.parametrize("node", ["a", "b"])
def test_diverged_log_contradicts_a_checkpoint_of_any_server(node: str) -> None:
    checkpoint = checkpoint_at(IDENTITY, head_of(chain(2, 1)[-1]))._replace(node=node)
    message = find_contradiction(log_of(chain(2, 1, 3, mark="forged")), checkpoint)
    assert (
        message is not None
        and message.startswith("the log's hash at seq 3 is ")
        and f"server {node} had signed" in message
    )
    message = find_contradiction(log_of(chain(1, 4)), checkpoint)
    assert message is not None and "as the end of a batch, but the log's batch there goes from 2 to 5" in message


def test_checkpoint_of_another_cluster_contradicts_the_log() -> None:
    batches = chain(2)
    message = find_contradiction(
        log_of(batches), checkpoint_at(IDENTITY, head_of(batches[-1]))._replace(cluster_id="d")
    )
    assert message == "the checkpoint was signed by server a of cluster 'd', but the log belongs to cluster 'c'"
