"""Store every server's checkpoints on the witness, and send them back to a server when it reconnects."""

from collections.abc import Callable, Iterable
from typing import Final

from es.log.signed_checkpoint import SignedCheckpoint, encode
from es.replication.clock_reading import ClockReading
from es.replication.messages import Checkpointed, Heartbeat, Message
from nodes.config.cluster import ClusterConfig
from nodes.keys.allow_list_watcher import AllowListWatcher
from nodes.keys.signing_keys import SigningKeys
from nodes.replication.signed_checkpoints.peer_store import PeerCheckpointStore
from nodes.replication.signed_checkpoints.writer import CheckpointWriter

KEYS_US: Final = 1_000_000
"""The minimum interval between reloads of the allow-list."""


class WitnessCheckpoints:
    """Handle checkpoints on the witness.

    Pass every message to `on_message` before the witness protocol sees it, and send the results back to the sender.
    """

    def __init__(
        self, config: ClusterConfig, epoch: Callable[[], int], watcher: AllowListWatcher | None = None
    ) -> None:
        """`epoch` returns the latest epoch that the witness has granted; checkpoints of a later one are rejected."""
        self._keys = SigningKeys(config.keys, watcher=watcher)
        self._writer = CheckpointWriter(config.witness.data)
        self._server_names = frozenset(server.name for server in config.servers)
        self._cluster_id = config.cluster_id
        self.peer_store = PeerCheckpointStore(
            config.witness.data,
            config.cluster_id,
            self._server_names,
            self._keys,
            self._writer.replace_newest,
            lambda checkpoint: checkpoint.epoch <= epoch(),
        )
        self._routing_ids_by_server: dict[str, bytes] = {}
        self._keys_refreshed_us = 0

    def on_message(self, route: bytes, message: Message, now: ClockReading) -> list[Checkpointed]:
        """Store an incoming checkpoint, or return a server's stored checkpoints to it when it reconnects.

        The server compares them with its log. If its data was restored from an old copy, it detects that before it can
        become primary.
        """
        self._refresh_keys_if_due(now.boot_us)
        if isinstance(message, Checkpointed):
            return self._store_checkpoint(message, now.boot_us)
        if not isinstance(message, Heartbeat) or message.cluster_id != self._cluster_id:
            return []
        node = message.member.node
        if node not in self._server_names or self._routing_ids_by_server.get(node) == route:
            return []
        self._routing_ids_by_server[node] = route
        return _checkpoint_messages(self.peer_store.checkpoints_of(node))

    def close(self) -> None:
        """Write pending checkpoints."""
        self._writer.close()

    def _refresh_keys_if_due(self, now_us: int) -> None:
        if now_us - self._keys_refreshed_us >= KEYS_US:
            self._keys_refreshed_us = now_us
            self._keys.refresh()

    def _store_checkpoint(self, message: Checkpointed, now_us: int) -> list[Checkpointed]:
        signed_checkpoint = self.peer_store.read(message.signed, now_us)
        newer_checkpoint = self.peer_store.store_if_newer(signed_checkpoint) if signed_checkpoint is not None else None
        return [] if newer_checkpoint is None else _checkpoint_messages([newer_checkpoint])


def _checkpoint_messages(checkpoints: Iterable[SignedCheckpoint]) -> list[Checkpointed]:
    return [
        Checkpointed(stored_checkpoint.checkpoint.cluster_id, encode(stored_checkpoint))
        for stored_checkpoint in checkpoints
    ]
