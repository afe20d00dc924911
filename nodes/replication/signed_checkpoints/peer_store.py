"""Store the newest checkpoints of other servers. Every server and the witness do this.

An attacker who edits a log can recompute its hashes, and rolling back a data directory also rolls back its checkpoints.
Copies on other nodes survive both. They are periodically sent back to the originating node, which halts if its log
contradicts them.

A stored checkpoint is valid only while its signing key is allowed. One signed with a revoked key proves nothing, but
stays until a newer one replaces it, because the key may be allowed again.
"""

from collections import Counter
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Final

from es.errors import RemoteProtocolError
from es.log.signed_checkpoint import Checkpoint, SignedCheckpoint, decode, is_signed_by
from nodes.keys.signing_keys import SigningKeys
from nodes.process.logs import logger
from nodes.replication.signed_checkpoints.files import HEADS_BYTES_MAX, newest_checkpoints_path, read

INCARNATIONS_MAX: Final = 4
"""Maximum checkpoints per node, one per data directory it has had. Beyond it, the lowest-numbered is dropped."""

CHECKS_MAX: Final = 50
"""The maximum number of checkpoints checked per CHECKS_US, so that a flood costs only a few milliseconds per second.

A node signs at most ten per second (nodes.replication.signed_checkpoints.schedule).
"""

CHECKS_US: Final = 1_000_000

MALFORMED: Final = "checkpoint malformed"
ANOTHER_CLUSTER: Final = "checkpoint of another cluster"
STRANGER: Final = "checkpoint of a stranger"
UNSIGNED: Final = "checkpoint not signed by its node"
FLOOD: Final = "checkpoint flood"
TWO_HISTORIES: Final = "checkpoint of another history"
IMPLAUSIBLE: Final = "checkpoint beyond what can be"
WHYS: Final = (MALFORMED, ANOTHER_CLUSTER, STRANGER, UNSIGNED, FLOOD, TWO_HISTORIES, IMPLAUSIBLE)

Kept = dict[str, SignedCheckpoint]
"""Checkpoints of one node by data directory id (incarnation)."""


class PeerCheckpointStore:
    """Validate and store the checkpoints of the servers `names` in the data directory `data`.

    `store` writes one server's checkpoints to disk without blocking. `is_plausible` rejects a checkpoint with an
    unrealistically high sequence number; only newer checkpoints replace a stored one, so it would block all genuine
    ones. `ignored` counts rejected checkpoints by reason.
    """

    def __init__(
        self,
        data: Path,
        cluster_id: str,
        names: Iterable[str],
        keys: SigningKeys,
        store: Callable[[str, Iterable[SignedCheckpoint]], None],
        is_plausible: Callable[[Checkpoint], bool],
    ) -> None:
        self._cluster_id = cluster_id
        self._keys = keys
        self._save_checkpoints = store
        self._is_plausible = is_plausible
        self.ignored: Counter[str] = Counter(dict.fromkeys(WHYS, 0))
        self._stored_checkpoints = {name: self._load(newest_checkpoints_path(data, name), name) for name in names}
        self._verification_cache: dict[str, tuple[tuple[bytes, ...], Kept]] = {}
        self._signature_check_count = 0
        self._check_window_start_us = 0

    def checkpoints_of(self, node: str) -> tuple[SignedCheckpoint, ...]:
        """Return a node's valid stored checkpoints: the newest for each data directory that it has had."""
        return tuple(self._valid_checkpoints(node).values()) if node in self._stored_checkpoints else ()

    def read(self, encoded_bytes: bytes, now_us: int) -> SignedCheckpoint | None:
        """Decode a checkpoint without checking its signature.

        Return None, and count the reason, if it is malformed, belongs to another cluster or exceeds the rate limit.
        """
        if now_us - self._check_window_start_us >= CHECKS_US:
            self._signature_check_count, self._check_window_start_us = 0, now_us
        self._signature_check_count += 1
        if self._signature_check_count > CHECKS_MAX:
            self.ignored[FLOOD] += 1
            return None
        try:
            signed_checkpoint = decode(encoded_bytes)
        except RemoteProtocolError:
            self.ignored[MALFORMED] += 1
            return None
        if signed_checkpoint.checkpoint.cluster_id != self._cluster_id:
            self.ignored[ANOTHER_CLUSTER] += 1
            return None
        return signed_checkpoint

    def store_if_newer(self, signed_checkpoint: SignedCheckpoint) -> SignedCheckpoint | None:
        """Store a checkpoint if its node signed it and it is newer than the one stored for that data directory.

        If the stored checkpoint is newer, return it so that it can be sent back: the node may have been rolled back.
        """
        checkpoint = signed_checkpoint.checkpoint
        node = checkpoint.node
        if node not in self._stored_checkpoints:
            self.ignored[STRANGER] += 1
            return None
        valid = self._valid_checkpoints(node)
        previous = valid.get(checkpoint.incarnation)
        if previous == signed_checkpoint:
            return None
        if previous is not None and checkpoint.seq < previous.checkpoint.seq:
            return previous
        if not is_signed_by(signed_checkpoint, self._keys.public_keys_of(node)):
            self.ignored[UNSIGNED] += 1
            return None
        if not self._is_plausible(checkpoint):
            self.ignored[IMPLAUSIBLE] += 1
            return None
        if previous is not None and checkpoint.seq == previous.checkpoint.seq and checkpoint != previous.checkpoint:
            logger().error("a server signed conflicting checkpoints", node=node, seq=checkpoint.seq)
            self.ignored[TWO_HISTORIES] += 1
            return None
        self._store_checkpoint(signed_checkpoint, self._stored_checkpoints[node], valid)
        return None

    def _store_checkpoint(self, signed_checkpoint: SignedCheckpoint, stored: Kept, valid: Kept) -> None:
        incarnation = signed_checkpoint.checkpoint.incarnation
        stored[incarnation] = valid[incarnation] = signed_checkpoint
        if len(stored) > INCARNATIONS_MAX:
            other_incarnations = (entry for entry in stored if entry != incarnation)
            least = min(other_incarnations, key=lambda entry: (entry in valid, stored[entry].checkpoint.seq))
            del stored[least]
            valid.pop(least, None)
        self._save_checkpoints(signed_checkpoint.checkpoint.node, stored.values())

    def _valid_checkpoints(self, node: str) -> Kept:
        """Return the stored checkpoints of a node that are signed with a currently allowed key."""
        keys = self._keys.public_keys_of(node)
        cached_result = self._verification_cache.get(node)
        if cached_result is None or cached_result[0] != keys:
            valid = {inc: entry for inc, entry in self._stored_checkpoints[node].items() if is_signed_by(entry, keys)}
            if len(valid) < len(self._stored_checkpoints[node]):
                logger().warning("ignoring stored checkpoints that no allowed key has signed", node=node)
            cached_result = self._verification_cache[node] = keys, valid
        return cached_result[1]

    def _load(self, path: Path, node: str) -> Kept:
        """Load a node's checkpoints from disk."""
        try:
            records = read(path, HEADS_BYTES_MAX)
        except OSError as error:
            logger().warning("could not read checkpoints", path=str(path), why=error.strerror)
            return {}
        if records is None:
            return {}
        checkpoints = {
            entry.checkpoint.incarnation: entry
            for entry in records.signed[:INCARNATIONS_MAX]
            if entry.checkpoint.node == node
        }
        if records.torn_offset is not None or len(checkpoints) < len(records.signed):
            logger().warning("ignoring invalid records in a checkpoint file", node=node, path=str(path))
        return checkpoints
