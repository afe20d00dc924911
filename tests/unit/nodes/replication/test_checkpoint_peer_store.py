"""The store of peer checkpoints accepts only valid signatures, and never replaces a newer checkpoint by an older."""

from collections.abc import Iterable
from pathlib import Path

import pytest

from es.log.signed_checkpoint import Checkpoint, SignedCheckpoint, encode
from nodes.keys import allow_list_watcher
from nodes.keys.allow_list_watcher import AllowListWatcher
from nodes.keys.key_management import revoke_keys, rotate_keys
from nodes.keys.principals import server
from nodes.keys.public_keys import add_to_allow_list
from nodes.keys.secret_keys import load_secret
from nodes.keys.signing_keys import SigningKeys
from nodes.replication.signed_checkpoints.files import newest_checkpoints_path, replace
from nodes.replication.signed_checkpoints.peer_store import (
    ANOTHER_CLUSTER,
    CHECKS_MAX,
    CHECKS_US,
    FLOOD,
    IMPLAUSIBLE,
    INCARNATIONS_MAX,
    MALFORMED,
    STRANGER,
    TWO_HISTORIES,
    UNSIGNED,
    PeerCheckpointStore,
)
from nodes.transport.curve import CurveSecurity
from tests.unit.nodes.signers import CLUSTER, create_keys, signed

REACHABLE_SEQ = 1 << 30


def is_plausible(checkpoint: Checkpoint) -> bool:
    return checkpoint.seq <= REACHABLE_SEQ


@pytest.fixture(autouse=True)
def recheck_keys_at_once(monkeypatch: pytest.MonkeyPatch) -> None:
    """Two quick changes can give the key directory the same timestamp, so only a full check would find the second."""
    monkeypatch.setattr(allow_list_watcher, "RECHECK_S", 0)
    monkeypatch.setattr(allow_list_watcher, "WHOLE_CHECK_S", 0)


@pytest.fixture
def keys(tmp_path: Path) -> Path:
    create_keys(tmp_path / "keys", "a", "b", "stranger")
    return tmp_path / "keys"


@pytest.fixture
def peer_store(keys: Path, tmp_path: Path) -> PeerCheckpointStore:
    def store(node: str, checkpoints: Iterable[SignedCheckpoint]) -> None:
        replace(newest_checkpoints_path(tmp_path, node), checkpoints, durable=False)

    return PeerCheckpointStore(tmp_path, CLUSTER, ["a", "b"], SigningKeys(keys), store, is_plausible)


def test_newest_checkpoint_is_kept_across_a_restart(
    peer_store: PeerCheckpointStore, keys: Path, tmp_path: Path
) -> None:
    for seq in (3, 9):
        assert peer_store.store_if_newer(signed(keys, "a", seq)) is None
    assert peer_store.checkpoints_of("a") == (signed(keys, "a", 9),)
    restarted_store = PeerCheckpointStore(
        tmp_path, CLUSTER, ["a", "b"], SigningKeys(keys), lambda node, checkpoints: None, is_plausible
    )
    assert (restarted_store.checkpoints_of("a"), restarted_store.checkpoints_of("b")) == ((signed(keys, "a", 9),), ())


def test_older_checkpoint_is_answered_with_the_newer_one(peer_store: PeerCheckpointStore, keys: Path) -> None:
    peer_store.store_if_newer(signed(keys, "a", 9))
    assert peer_store.store_if_newer(signed(keys, "a", 3)) == signed(keys, "a", 9)
    assert peer_store.store_if_newer(signed(keys, "a", 9)) is None
    assert peer_store.checkpoints_of("a") == (signed(keys, "a", 9),)


def test_forged_checkpoint_or_one_from_an_unknown_node_is_ignored(peer_store: PeerCheckpointStore, keys: Path) -> None:
    peer_store.store_if_newer(signed(keys, "a", 3))
    signed_by_b = signed(keys, "b", 9)
    forged = signed_by_b._replace(checkpoint=signed_by_b.checkpoint._replace(node="a"))
    assert peer_store.store_if_newer(forged) is None
    assert peer_store.store_if_newer(signed(keys, "stranger", 9)) is None
    assert (peer_store.ignored[UNSIGNED], peer_store.ignored[STRANGER]) == (1, 1)
    assert peer_store.checkpoints_of("a") == (signed(keys, "a", 3),)
    assert (peer_store.checkpoints_of("b"), peer_store.checkpoints_of("stranger")) == ((), ())


def test_first_of_two_conflicting_checkpoints_is_kept(peer_store: PeerCheckpointStore, keys: Path) -> None:
    peer_store.store_if_newer(signed(keys, "a", 9))
    peer_store.store_if_newer(signed(keys, "a", 9, history=1))
    assert peer_store.checkpoints_of("a") == (signed(keys, "a", 9),)
    assert peer_store.ignored[TWO_HISTORIES] == 1


def test_one_checkpoint_per_incarnation_is_kept_up_to_a_limit(peer_store: PeerCheckpointStore, keys: Path) -> None:
    seqs = (50, 10, 40, 20, 30)
    assert len(seqs) == INCARNATIONS_MAX + 1
    for number, seq in enumerate(seqs):
        peer_store.store_if_newer(signed(keys, "a", seq, incarnation=str(number)))
    assert [entry.checkpoint.seq for entry in peer_store.checkpoints_of("a")] == [50, 40, 20, 30]


def test_stored_checkpoints_with_invalid_signatures_are_ignored_on_load(keys: Path, tmp_path: Path) -> None:
    tampered = signed(keys, "a", 3)
    tampered = tampered._replace(checkpoint=tampered.checkpoint._replace(seq=1 << 40))
    replace(newest_checkpoints_path(tmp_path, "a"), [tampered, signed(keys, "b", 4)], durable=False)
    peer_store = PeerCheckpointStore(
        tmp_path, CLUSTER, ["a"], SigningKeys(keys), lambda node, checkpoints: None, is_plausible
    )
    assert peer_store.checkpoints_of("a") == ()
    peer_store.store_if_newer(signed(keys, "a", 5))
    assert peer_store.checkpoints_of("a") == (signed(keys, "a", 5),)


@pytest.fixture
def signing_keys(keys: Path) -> SigningKeys:
    return SigningKeys(keys)


@pytest.fixture
def reloading_store(signing_keys: SigningKeys, tmp_path: Path) -> PeerCheckpointStore:
    """A store that uses the `signing_keys` fixture, so that the test can refresh its keys."""
    return PeerCheckpointStore(
        tmp_path, CLUSTER, ["a", "b"], signing_keys, lambda node, checkpoints: None, is_plausible
    )


def test_checkpoint_of_a_revoked_key_is_ignored_and_does_not_block_new_ones(
    reloading_store: PeerCheckpointStore, signing_keys: SigningKeys, keys: Path
) -> None:
    revoked_checkpoint = signed(keys, "a", REACHABLE_SEQ)
    reloading_store.store_if_newer(revoked_checkpoint)
    assert reloading_store.store_if_newer(signed(keys, "a", 7)) == revoked_checkpoint
    rotate_keys(keys, server("a"), keep_old=False)
    signing_keys.refresh()
    assert reloading_store.checkpoints_of("a") == ()
    assert reloading_store.store_if_newer(signed(keys, "a", 7)) is None
    assert reloading_store.store_if_newer(revoked_checkpoint) is None
    assert (reloading_store.checkpoints_of("a"), reloading_store.ignored[UNSIGNED]) == ((signed(keys, "a", 7),), 1)


def test_stored_checkpoint_is_valid_again_when_its_key_is_allowed_again(
    reloading_store: PeerCheckpointStore, signing_keys: SigningKeys, keys: Path
) -> None:
    """A temporarily empty allow-list must not discard evidence."""
    checkpoint = signed(keys, "a", 9)
    reloading_store.store_if_newer(checkpoint)
    public = load_secret(keys, server("a")).public
    revoke_keys(keys, server("a"))
    signing_keys.refresh()
    assert reloading_store.checkpoints_of("a") == ()
    add_to_allow_list(keys, public)
    signing_keys.refresh()
    assert reloading_store.checkpoints_of("a") == (checkpoint,)


def test_checkpoints_of_revoked_keys_are_evicted_first(
    reloading_store: PeerCheckpointStore, signing_keys: SigningKeys, keys: Path
) -> None:
    reloading_store.store_if_newer(signed(keys, "a", REACHABLE_SEQ, incarnation="stolen"))
    rotate_keys(keys, server("a"), keep_old=False)
    signing_keys.refresh()
    valid_checkpoints = tuple(signed(keys, "a", seq, incarnation=str(seq)) for seq in range(1, INCARNATIONS_MAX + 1))
    for checkpoint in valid_checkpoints:
        reloading_store.store_if_newer(checkpoint)
    assert reloading_store.checkpoints_of("a") == valid_checkpoints


def test_implausible_checkpoint_is_ignored(peer_store: PeerCheckpointStore, keys: Path) -> None:
    peer_store.store_if_newer(signed(keys, "a", 3))
    peer_store.store_if_newer(signed(keys, "a", REACHABLE_SEQ + 1))
    assert (peer_store.checkpoints_of("a"), peer_store.ignored[IMPLAUSIBLE]) == ((signed(keys, "a", 3),), 1)


def test_malformed_checkpoint_or_one_of_another_cluster_is_counted(peer_store: PeerCheckpointStore, keys: Path) -> None:
    checkpoint = signed(keys, "a", 3)
    foreign_checkpoint = checkpoint._replace(checkpoint=checkpoint.checkpoint._replace(cluster_id="another"))
    assert peer_store.read(encode(checkpoint), 0) == checkpoint
    assert peer_store.read(encode(foreign_checkpoint), 0) is None
    assert peer_store.read(b"junk", 0) is None
    assert (peer_store.ignored[ANOTHER_CLUSTER], peer_store.ignored[MALFORMED]) == (1, 1)


def test_checkpoint_checks_are_rate_limited(peer_store: PeerCheckpointStore, keys: Path) -> None:
    encoded = encode(signed(keys, "a", 3))
    was_read = [peer_store.read(encoded, CHECKS_US) is not None for _ in range(CHECKS_MAX + 5)]
    assert was_read.count(True) == CHECKS_MAX
    assert peer_store.ignored[FLOOD] == 5
    assert peer_store.read(encoded, 2 * CHECKS_US) is not None


def test_signing_keys_pick_up_a_rotated_key(keys: Path) -> None:
    signing_keys = SigningKeys(keys, "a")
    old_seed = signing_keys.seed
    assert not signing_keys.refresh()
    create_keys(keys, "a", created="2026-02-01T12:00:00Z")
    assert signing_keys.refresh()
    assert signing_keys.seed not in (None, old_seed)
    assert len(signing_keys.public_keys_of("a")) == 2, "the old key is allowed until it is revoked"


def test_without_a_key_nothing_is_signed(tmp_path: Path) -> None:
    assert SigningKeys(tmp_path / "none", "a").seed is None
    assert SigningKeys(tmp_path / "none").public_keys_of("a") == ()


def test_signing_keys_and_sockets_both_see_a_change_in_a_shared_allow_list(keys: Path) -> None:
    watcher = AllowListWatcher(keys)
    signing_keys, security = SigningKeys(keys, "a", watcher), CurveSecurity(keys, server("a"), ["a", "b"], watcher)
    revoke_keys(keys, server("b"))
    assert security.refresh().revoked_kinds == {"server"}
    signing_keys.refresh()
    assert signing_keys.public_keys_of("b") == ()

    revoke_keys(keys, server("stranger"))
    signing_keys.refresh()
    assert (signing_keys.public_keys_of("stranger"), watcher.changes) == ((), 2)
    assert security.refresh().revoked_kinds == {"server"}
