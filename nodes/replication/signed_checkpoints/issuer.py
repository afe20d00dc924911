"""Sign a server's checkpoints, send them to other nodes, and check its log against the copies that they send back.

The server must call `on_committed` for every `Committed` effect, `on_message` for every `Checkpointed` message and
`on_turn` several times per second, and must send the messages that these methods return.
"""

from collections.abc import Callable, Sequence
from pathlib import Path
from shlex import quote
from typing import Final

from es.codec import Batch
from es.errors import LogContradicted
from es.log.base import EMPTY, EventLog, LogHead
from es.log.chain_rules import head_of
from es.log.signed_checkpoint import (
    Checkpoint,
    SignedCheckpoint,
    checkpoint_at,
    encode,
    find_contradiction,
    is_signed_by,
    sign,
)
from es.replication.clock_reading import ClockReading
from es.replication.effects import WITNESS, SendMessage
from es.replication.messages import Checkpointed
from nodes.config.cluster import ClusterConfig, ServerConfig
from nodes.keys.signing_keys import SigningKeys
from nodes.process.logs import logger
from nodes.replication.datadir import REBUILD_CONDITION
from nodes.replication.signed_checkpoints import files as checkpoint_files
from nodes.replication.signed_checkpoints.files import (
    HEADS_BYTES_MAX,
    HISTORY_BYTES_MAX,
    history_path,
    newest_checkpoints_path,
)
from nodes.replication.signed_checkpoints.peer_store import UNSIGNED, PeerCheckpointStore
from nodes.replication.signed_checkpoints.schedule import CheckpointSchedule
from nodes.replication.signed_checkpoints.writer import CheckpointWriter

SAY_US: Final = 1_000_000
"""The interval at which checkpoints are resent, because messages may be lost."""

AHEAD_EVENTS_MAX: Final = 1 << 20
"""A peer's checkpoint is stored only if it is at most this many events ahead of the local log."""


class CheckpointIssuer:
    """Sign and exchange the checkpoints of one server.

    Create this before the server opens a port. Raises LogContradicted if the log does not match the checkpoints that
    the server signed earlier. `explain_difference` is the application's `explain_different_history`.
    """

    def __init__(
        self,
        config: ClusterConfig,
        own_server: ServerConfig,
        log: EventLog,
        keys: SigningKeys,
        explain_difference: Callable[[], str] = str,
    ) -> None:
        self._explain_difference = explain_difference
        self._name = own_server.name
        self._data_directory = own_server.data
        self._log = log
        self._keys = keys
        other_servers = [server.name for server in config.servers if server.name != own_server.name]
        self._peers = (*other_servers, WITNESS)
        self._next_resend_us = 0
        self._has_checkpoint_conflict = False
        last_permanent, self._newest_checkpoint = self._load_own_checkpoints()
        self._schedule = CheckpointSchedule(_log_head_of(self._newest_checkpoint), _log_head_of(last_permanent))
        if (committed := log.batch_at(log.commit_seq())) is not None:  # the previous run may have left it unsigned
            self._schedule.on_commit(head_of(committed), now_us=0)
        self._writer = CheckpointWriter(own_server.data)
        self.peer_store = PeerCheckpointStore(
            own_server.data,
            config.cluster_id,
            other_servers,
            self._keys,
            self._writer.replace_newest,
            self._is_plausible,
        )

    @property
    def signed_seq(self) -> int:
        """The last event covered by a signature of this server; 0 if there is none."""
        return _log_head_of(self._newest_checkpoint).seq

    def on_committed(self, batches: Sequence[Batch], now: ClockReading) -> None:
        """Record that these batches have committed."""
        self._schedule.on_commit(head_of(batches[-1]), now.boot_us)

    def on_turn(self, now: ClockReading, durable_seq: int) -> list[SendMessage]:
        """Sign a checkpoint if one is due, and return the messages to send, including periodic repeats."""
        messages = self._sign_if_due(now.boot_us, durable_seq)
        if now.boot_us >= self._next_resend_us:
            self._next_resend_us = now.boot_us + SAY_US
            if self._keys.refresh():
                self._schedule.mark_all_unsigned(now.boot_us)
            messages = messages or self._messages_to_peers()
            messages += [
                SendMessage(node, _checkpoint_message(candidate))
                for node in self._peers
                for candidate in self.peer_store.checkpoints_of(node)
            ]
        return messages

    def on_message(self, message: Checkpointed, now: ClockReading) -> list[SendMessage]:
        """Store a peer's checkpoint, or check the log against a checkpoint of this server that a peer sent back.

        Raises LogContradicted.
        """
        signed_checkpoint = self.peer_store.read(message.signed, now.boot_us)
        if signed_checkpoint is None:
            return []
        if signed_checkpoint.checkpoint.node == self._name:
            self._check_against_log(signed_checkpoint)
            return []
        newer_checkpoint = self.peer_store.store_if_newer(signed_checkpoint)
        return (
            []
            if newer_checkpoint is None
            else [SendMessage(newer_checkpoint.checkpoint.node, _checkpoint_message(newer_checkpoint))]
        )

    def sign_final_checkpoint(self, now: ClockReading, durable_seq: int) -> list[SendMessage]:
        """Sign a checkpoint of the last committed event now, and return the messages to send. Call this at shutdown."""
        return self._sign_if_due(now.boot_us, durable_seq, last=True)

    def close(self) -> None:
        """Write pending checkpoints."""
        self._writer.close()

    def _sign_if_due(self, now_us: int, durable_seq: int, *, last: bool = False) -> list[SendMessage]:
        seed = self._keys.seed
        if (
            seed is None
            or self._has_checkpoint_conflict
            or (due_checkpoint := self._schedule.take_due_checkpoint(durable_seq, now_us, last=last)) is None
        ):
            return []
        self._newest_checkpoint = sign(seed, checkpoint_at(self._log.identity, due_checkpoint.head))
        self._writer.replace_newest(self._name, [self._newest_checkpoint])
        if due_checkpoint.is_permanent:
            self._writer.append(self._newest_checkpoint)
        return self._messages_to_peers()

    def _messages_to_peers(self) -> list[SendMessage]:
        newest = self._newest_checkpoint
        return [] if newest is None else [SendMessage(node, _checkpoint_message(newest)) for node in self._peers]

    def _check_against_log(self, signed_checkpoint: SignedCheckpoint) -> None:
        if signed_checkpoint == self._newest_checkpoint:
            return
        problem = find_contradiction(self._log, signed_checkpoint.checkpoint)
        if problem is None:
            return
        if not is_signed_by(signed_checkpoint, self._keys.public_keys_of(self._name)):
            self.peer_store.ignored[UNSIGNED] += 1
            return
        self._has_checkpoint_conflict = True
        is_truncated = signed_checkpoint.checkpoint.seq > self._log.head().seq
        advice = "" if is_truncated else self._explain_difference()
        raise LogContradicted(self._contradiction_message(problem, "kept by another node", advice))

    def _contradiction_message(self, problem: str, location: str, advice: str = "") -> str:
        return (
            f"the log in {self._data_directory} contradicts this server's checkpoints: "
            f"{problem} (a checkpoint {location}); "
            f"{advice or rollback_recovery_advice(self._name, self._data_directory)}"
        )

    def _is_plausible(self, checkpoint: Checkpoint) -> bool:
        """Return whether a peer's checkpoint is at most AHEAD_EVENTS_MAX events ahead of the local log.

        If a genuine checkpoint is rejected because this server is still catching up, nothing is lost: the peer sends it
        again later.
        """
        return checkpoint.seq <= self._log.head().seq + AHEAD_EVENTS_MAX

    # -- checkpoints from earlier runs

    def _load_own_checkpoints(self) -> tuple[SignedCheckpoint | None, SignedCheckpoint | None]:
        """Load this server's checkpoints from disk: the last one in its history file, and the newest overall.

        Raises LogContradicted if the log does not match them.
        """
        last_permanent = self._last_valid_checkpoint(self._read_history_file())
        newest = max(
            (self._last_valid_checkpoint(self._read_newest_file()), last_permanent),
            key=lambda candidate: _log_head_of(candidate).seq,
        )
        for candidate in (last_permanent, newest):
            if candidate is not None and (problem := find_contradiction(self._log, candidate.checkpoint)):
                raise LogContradicted(self._contradiction_message(problem, "of its own"))
        return last_permanent, newest

    def _read_history_file(self) -> Sequence[SignedCheckpoint]:
        path = history_path(self._data_directory)
        try:
            records = checkpoint_files.read(path, HISTORY_BYTES_MAX)
            if records is None:
                checkpoint_files.create(path)
            elif records.torn_offset is not None:
                logger().warning("truncating an invalid record at the end of the checkpoint history", path=str(path))
                checkpoint_files.truncate_file(path, records.torn_offset)
        except OSError as error:
            logger().warning("could not open the checkpoint history", path=str(path), why=error.strerror)
            return ()
        return () if records is None else records.signed

    def _read_newest_file(self) -> Sequence[SignedCheckpoint]:
        path = newest_checkpoints_path(self._data_directory, self._name)
        try:
            records = checkpoint_files.read(path, HEADS_BYTES_MAX)
        except OSError as error:
            logger().warning("could not read checkpoints", path=str(path), why=error.strerror)
            return ()
        return () if records is None else records.signed

    def _last_valid_checkpoint(self, checkpoints: Sequence[SignedCheckpoint]) -> SignedCheckpoint | None:
        """Return the last checkpoint that was signed for this data directory with a key that is still allowed."""
        identity = self._log.identity
        keys = self._keys.public_keys_of(self._name)
        for candidate in reversed(checkpoints):
            checkpoint = candidate.checkpoint
            owner = (checkpoint.cluster_id, checkpoint.node, checkpoint.incarnation)
            if owner == (identity.cluster_id, identity.node, identity.incarnation) and is_signed_by(candidate, keys):
                return candidate
        return None


def rollback_recovery_advice(server: str, data: Path) -> str:
    """Return instructions for recovering a server whose log was rolled back."""
    location = f"--dir {quote(str(data.parent))}"
    return (
        f"{REBUILD_CONDITION}, move the directory {data} away and run "
        f"`aulario init --only {server} {location}`, then `aulario server {server} {location}`"
    )


def _checkpoint_message(signed_checkpoint: SignedCheckpoint) -> Checkpointed:
    return Checkpointed(signed_checkpoint.checkpoint.cluster_id, encode(signed_checkpoint))


def _log_head_of(signed_checkpoint: SignedCheckpoint | None) -> LogHead:
    if signed_checkpoint is None:
        return EMPTY
    checkpoint = signed_checkpoint.checkpoint
    return LogHead(checkpoint.seq, checkpoint.epoch, checkpoint.hash, checkpoint.ts_us)
