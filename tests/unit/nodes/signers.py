"""Create server keys and signed checkpoints."""

from pathlib import Path

from es.log.signed_checkpoint import Checkpoint, SignedCheckpoint, sign
from nodes.keys import principals
from nodes.keys.public_keys import add_to_allow_list, new_keys
from nodes.keys.secret_keys import load_secret, save_secret

CLUSTER = "campus"
CREATED = "2026-01-31T12:00:00Z"


def create_keys(directory: Path, *names: str, created: str = CREATED) -> None:
    """Create a secret key and an allowed public key for each named server."""
    for name in names:
        keys = new_keys(principals.server(name), created)
        save_secret(directory, keys)
        add_to_allow_list(directory, keys.public)


def signed(directory: Path, node: str, seq: int, *, incarnation: str = "1", history: int = 0) -> SignedCheckpoint:
    """Return a checkpoint signed with the node's key in `directory`. Each `history` gives a different hash."""
    seed = load_secret(directory, principals.server(node)).signing_seed
    assert seed is not None
    hash_ = (seq << 8 | history).to_bytes(32, "big")
    return sign(seed, Checkpoint(CLUSTER, node, incarnation, 1, seq, hash_, seq))
