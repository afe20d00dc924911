"""How a server signs, sends, stores and verifies checkpoints, using an in-memory log."""

from collections.abc import Callable, Sequence
from pathlib import Path

import pytest

from es.codec import Batch
from es.errors import LogContradicted
from es.log.base import LogWrite, NodeIdentity
from es.log.chain_rules import head_of
from es.log.memory import MemoryLog
from es.log.signed_checkpoint import SignedCheckpoint, checkpoint_at, decode, encode, sign
from es.replication.clock_reading import ClockReading
from es.replication.effects import WITNESS, SendMessage
from es.replication.messages import Checkpointed, Heartbeat, Member
from nodes.config.cluster import ClusterConfig, single_host_config
from nodes.keys import principals
from nodes.keys.key_management import revoke_keys
from nodes.keys.secret_keys import load_secret
from nodes.keys.signing_keys import SigningKeys
from nodes.replication.signed_checkpoints import files as checkpoint_files
from nodes.replication.signed_checkpoints.files import (
    HEADS_BYTES_MAX,
    HISTORY_BYTES_MAX,
    history_path,
    newest_checkpoints_path,
    read,
)
from nodes.replication.signed_checkpoints.issuer import AHEAD_EVENTS_MAX, SAY_US, CheckpointIssuer
from nodes.replication.signed_checkpoints.peer_store import FLOOD, IMPLAUSIBLE, UNSIGNED
from nodes.replication.signed_checkpoints.witness import WitnessCheckpoints
from tests.contract.chains import chain
from tests.unit.nodes.signers import create_keys

CLUSTER = "campus"


@pytest.fixture
def config(tmp_path: Path) -> ClusterConfig:
    config = single_host_config(tmp_path, cluster_id=CLUSTER, faculties=0)
    create_keys(config.keys, "a", "b")
    for data in (config.server("a").data, config.server("b").data, config.witness.data):
        data.mkdir()
    return config


class Node:
    """Server a or b with a log in memory."""

    def __init__(self, config: ClusterConfig, name: str, batches: Sequence[Batch] = ()) -> None:
        self.config, self.name = config, name
        self.log = MemoryLog(NodeIdentity(CLUSTER, name, f"{name}1"))
        self.log.write(LogWrite(batches))
        self.now_us = 0
        self.start()

    def start(self) -> None:
        keys = SigningKeys(self.config.keys, self.name)
        self.checkpoints = CheckpointIssuer(self.config, self.config.server(self.name), self.log, keys)

    def commit(self, batches: Sequence[Batch]) -> list[SendMessage]:
        """Commit batches, advance until their checkpoints are due, and return the messages sent."""
        self.log.write(LogWrite(batches))
        self.checkpoints.on_committed(batches, self.now)
        return self.advance(2 * SAY_US)

    def advance(self, us: int) -> list[SendMessage]:
        self.now_us += us
        return self.checkpoints.on_turn(self.now, self.log.head().seq)

    def receive(self, signed: SignedCheckpoint) -> list[SendMessage]:
        return self.checkpoints.on_message(Checkpointed(CLUSTER, encode(signed)), self.now)

    @property
    def now(self) -> ClockReading:
        return ClockReading(self.now_us, 0)

    def sign_batch(self, batch: Batch, **overrides: str | int) -> SignedCheckpoint:
        """Sign a checkpoint for a batch with this server's key, whether or not its log contains the batch."""
        seed = load_secret(self.config.keys, principals.server(self.name)).signing_seed
        assert seed is not None
        return sign(seed, checkpoint_at(self.log.identity, head_of(batch))._replace(**overrides))  # type: ignore[arg-type]


@pytest.fixture
def node(config: ClusterConfig) -> Callable[..., Node]:
    nodes: list[Node] = []

    def make(name: str, batches: Sequence[Batch] = ()) -> Node:
        nodes.append(Node(config, name, batches))
        return nodes[-1]

    return make


NodeFactory = Callable[..., Node]


def sent_to(messages: Sequence[SendMessage], recipient: str) -> list[SignedCheckpoint]:
    return [
        decode(effect.message.signed)
        for effect in messages
        if effect.node == recipient and isinstance(effect.message, Checkpointed)
    ]


def test_committed_batch_is_signed_and_sent_to_every_other_node(node: NodeFactory) -> None:
    batches = chain(2)
    a = node("a")
    messages = a.commit(batches)
    assert sent_to(messages, "b") == sent_to(messages, WITNESS) == [a.sign_batch(batches[-1])]
    assert a.checkpoints.signed_seq == batches[-1].last_seq


def test_checkpoint_is_resent_periodically(node: NodeFactory) -> None:
    a, (batch,) = node("a"), chain(1)
    a.commit([batch])
    assert a.advance(1) == []
    assert a.advance(SAY_US - 3) == []
    assert sent_to(a.advance(SAY_US), "b") == [a.sign_batch(batch)]


def test_checkpoint_is_stored_and_reloaded_after_a_restart(node: NodeFactory, config: ClusterConfig) -> None:
    first_batch, second_batch = chain(2)
    a = node("a")
    a.commit([first_batch])
    a.commit([second_batch])
    a.checkpoints.close()
    heads, history = (
        read(newest_checkpoints_path(config.server("a").data, "a"), HEADS_BYTES_MAX),
        read(history_path(config.server("a").data), HISTORY_BYTES_MAX),
    )
    assert heads is not None and heads.signed == (a.sign_batch(second_batch),)
    assert history is not None and history.signed == (a.sign_batch(first_batch),), "only the epoch's first checkpoint"
    a.start()
    assert a.checkpoints.signed_seq == second_batch.last_seq
    assert sent_to(a.advance(SAY_US), "b") == [a.sign_batch(second_batch)], "not signed again"


def test_clean_shutdown_signs_the_remaining_batches(node: NodeFactory) -> None:
    first_batch, second_batch = chain(2)
    a = node("a")
    a.commit([first_batch])
    a.log.write(LogWrite([second_batch]))
    a.checkpoints.on_committed([second_batch], a.now)
    assert sent_to(a.checkpoints.sign_final_checkpoint(a.now, second_batch.last_seq), "b") == [
        a.sign_batch(second_batch)
    ]
    assert a.checkpoints.sign_final_checkpoint(a.now, second_batch.last_seq) == []


def test_batch_committed_but_unsigned_before_a_crash_is_signed_at_startup(node: NodeFactory) -> None:
    first_batch, second_batch = chain(2)
    a = node("a")
    a.commit([first_batch])
    a.log.write(LogWrite([second_batch], commit_seq=second_batch.last_seq))
    a.start()
    assert sent_to(a.advance(SAY_US), "b") == [a.sign_batch(second_batch)]


def test_peer_returns_the_newest_checkpoint_to_its_signer(node: NodeFactory, config: ClusterConfig) -> None:
    first_batch, second_batch = chain(2)
    a, b = node("a"), node("b")
    assert b.receive(a.sign_batch(second_batch)) == []
    assert sent_to(b.receive(a.sign_batch(first_batch)), "a") == [a.sign_batch(second_batch)], (
        "a stale sender gets the newest at once"
    )
    assert sent_to(b.advance(SAY_US), "a") == [a.sign_batch(second_batch)], "and periodically"
    assert sent_to(b.advance(SAY_US), WITNESS) == []
    b.checkpoints.close()
    b.start()
    assert sent_to(b.advance(SAY_US), "a") == [a.sign_batch(second_batch)], "and after a restart"


def test_witness_sends_a_server_its_checkpoint_once_per_connection(node: NodeFactory, config: ClusterConfig) -> None:
    (batch,) = chain(1)
    a, witness, now = node("a"), WitnessCheckpoints(config, lambda: 1), ClockReading(0, 0)
    signed = Checkpointed(CLUSTER, encode(a.sign_batch(batch)))
    heartbeat = Heartbeat(CLUSTER, 1, Member("a", "a1"))
    assert witness.on_message(b"first", heartbeat, now) == []
    assert witness.on_message(b"first", signed, now) == []
    assert witness.on_message(b"first", heartbeat, now) == []
    assert witness.on_message(b"second", heartbeat, now) == [signed]
    assert witness.on_message(b"second", heartbeat, now) == []
    assert witness.on_message(b"second", heartbeat._replace(member=Member("stranger", "1")), now) == []
    assert witness.on_message(b"third", heartbeat._replace(cluster_id="another"), now) == []
    assert witness.on_message(b"second", heartbeat, now) == []
    witness.close()


def test_rolled_back_server_stops_with_an_error_and_signs_nothing_more(node: NodeFactory) -> None:
    first_batch, second_batch = chain(2)
    a = node("a", [first_batch])
    with pytest.raises(LogContradicted) as raised:
        a.receive(a.sign_batch(second_batch))
    assert f"the log ends at seq {first_batch.last_seq}, but server a had signed seq {second_batch.last_seq}" in str(
        raised.value
    )
    assert "kept by another node" in str(raised.value) and "aulario init" in str(raised.value)
    a.checkpoints.on_committed([first_batch], a.now)
    assert a.checkpoints.sign_final_checkpoint(a.now, first_batch.last_seq) == []


def test_checkpoint_of_a_different_history_stops_the_server_for_any_incarnation(node: NodeFactory) -> None:
    other_history = chain(2, body_bytes=8)
    a = node("a", chain(2))
    with pytest.raises(LogContradicted, match="the histories differ"):
        a.receive(a.sign_batch(other_history[-1], incarnation="a0"))


def test_recreated_server_is_not_stopped_by_checkpoints_of_its_previous_incarnation(node: NodeFactory) -> None:
    first_batch, second_batch = chain(2)
    a = node("a", [first_batch])
    assert a.receive(a.sign_batch(second_batch, incarnation="a0")) == []


def test_checkpoint_with_another_servers_signature_is_ignored(node: NodeFactory) -> None:
    first_batch, second_batch = chain(2)
    a, b = node("a", [first_batch]), node("b")
    signed_by_b = b.sign_batch(second_batch)
    assert a.receive(signed_by_b._replace(checkpoint=a.sign_batch(second_batch).checkpoint)) == []
    assert a.checkpoints.peer_store.ignored[UNSIGNED] == 1
    for _ in range(100):
        a.receive(signed_by_b._replace(checkpoint=a.sign_batch(second_batch).checkpoint))
    assert a.checkpoints.peer_store.ignored[FLOOD] > 0


@pytest.mark.parametrize("location", ["heads", "history"])
def test_truncated_log_does_not_start_if_local_checkpoints_are_ahead(
    node: NodeFactory, config: ClusterConfig, location: str
) -> None:
    first_batch, second_batch = chain(2)
    a, data = node("a", [first_batch]), config.server("a").data
    if location == "heads":
        checkpoint_files.replace(newest_checkpoints_path(data, "a"), [a.sign_batch(second_batch)], durable=False)
    else:
        checkpoint_files.append(
            history_path(data), checkpoint_files.encode_record(a.sign_batch(second_batch)), durable=False
        )
    with pytest.raises(LogContradicted, match="a checkpoint of its own"):
        a.start()


def test_torn_checkpoint_history_is_continued_from_its_valid_part(node: NodeFactory, config: ClusterConfig) -> None:
    first_batch, second_batch = chain(1), chain(1, after=head_of(chain(1)[-1]), epoch=2)
    path = history_path(config.server("a").data)
    a = node("a")
    a.commit(first_batch)
    a.checkpoints.close()
    checkpoint_files.append(path, b"\0\x99torn", durable=False)
    a.start()
    a.commit(second_batch)
    a.checkpoints.close()
    contents = read(path, HISTORY_BYTES_MAX)
    assert contents is not None and contents.torn_offset is None
    assert contents.signed == (a.sign_batch(first_batch[-1]), a.sign_batch(second_batch[-1]))


def test_checkpoint_is_signed_again_after_a_key_rotation(node: NodeFactory, config: ClusterConfig) -> None:
    (batch,) = chain(1)
    a = node("a")
    a.commit([batch])
    old_checkpoint = a.sign_batch(batch)
    create_keys(config.keys, "a", created="2026-02-01T12:00:00Z")
    a.advance(SAY_US)
    checkpoints = sent_to(a.advance(SAY_US), "b")
    assert checkpoints == [a.sign_batch(batch)] != [old_checkpoint]


def test_server_without_a_key_signs_nothing_but_stores_peer_checkpoints(tmp_path: Path) -> None:
    config = single_host_config(tmp_path, cluster_id=CLUSTER, faculties=0)
    create_keys(config.keys, "b")
    for name in "ab":
        config.server(name).data.mkdir()
    (batch,) = chain(1)
    a, b = Node(config, "a"), Node(config, "b")
    assert a.commit([batch]) == []
    a.receive(b.sign_batch(batch))
    assert sent_to(a.advance(SAY_US), "b") == [b.sign_batch(batch)]
    assert a.checkpoints.signed_seq == 0


def test_checkpoint_signed_by_a_revoked_key_does_not_stop_the_server(node: NodeFactory, config: ClusterConfig) -> None:
    first_batch, second_batch = chain(2)
    a, data = node("a", [first_batch]), config.server("a").data
    revoked_checkpoint = a.sign_batch(second_batch)
    checkpoint_files.append(history_path(data), checkpoint_files.encode_record(revoked_checkpoint), durable=False)
    checkpoint_files.replace(newest_checkpoints_path(data, "a"), [revoked_checkpoint], durable=False)
    revoke_keys(config.keys, principals.server("a"))
    a.start()
    assert a.receive(revoked_checkpoint) == []
    assert a.checkpoints.peer_store.ignored[UNSIGNED] == 1


def test_server_ignores_a_checkpoint_far_ahead_of_its_log(node: NodeFactory) -> None:
    (batch,) = chain(1)
    a, b = node("a"), node("b", [batch])
    near_seq, far_seq = (batch.last_seq + AHEAD_EVENTS_MAX + beyond for beyond in (0, 1))
    b.receive(a.sign_batch(batch, seq=far_seq))
    assert b.checkpoints.peer_store.checkpoints_of("a") == ()
    b.receive(a.sign_batch(batch, seq=near_seq))
    assert b.checkpoints.peer_store.checkpoints_of("a") == (a.sign_batch(batch, seq=near_seq),)


def test_witness_ignores_a_checkpoint_from_a_future_epoch(node: NodeFactory, config: ClusterConfig) -> None:
    (batch,) = chain(1)
    a, witness, now = node("a"), WitnessCheckpoints(config, lambda: batch.epoch), ClockReading(0, 0)
    witness.on_message(b"a", Checkpointed(CLUSTER, encode(a.sign_batch(batch, epoch=batch.epoch + 1))), now)
    assert witness.peer_store.ignored[IMPLAUSIBLE] == 1
    witness.on_message(b"a", Checkpointed(CLUSTER, encode(a.sign_batch(batch))), now)
    assert witness.peer_store.checkpoints_of("a") == (a.sign_batch(batch),)
    witness.close()
