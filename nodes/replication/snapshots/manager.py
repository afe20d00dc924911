"""Start a server from its newest snapshot, and schedule the writing of new ones.

Snapshots are due at regular positions in the log, and sooner if the log is quiet (`early`).

Each round of snapshots is written by a child process, so that its memory is released afterwards. Normally that is the
fork that has hashed the state (`from_memory`). If it cannot, a new interpreter replays the log (`writer_process`).
While the server is writing to its log, either uses at most a tenth of a processor.
"""

import os
import pickle
import subprocess
import sys
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from threading import Thread
from typing import Final

from es.codec import Batch
from es.errors import LogDamaged, LogError
from es.file_descriptors import call_with_spare_descriptors
from es.log.base import EventLog
from es.log.lmdb_log import DATA_FILE, LmdbLog
from es.log.snapshot import RestoreFailed, Snapshot, SnapshotUnusable
from es.log.verify import verify_in_child
from es.process_priority import throttle_while_written
from es.replication.digests import SNAPSHOT_INTERVAL_US, digest_interval_us, is_snapshot_due
from es.replication.fold import Fold
from nodes.config.cluster import ClusterConfig, ServerConfig
from nodes.keys.signing_keys import SigningKeys
from nodes.process.jobs import JobStatus
from nodes.process.logs import logger
from nodes.process.memory_file import memory_file
from nodes.replication import datadir
from nodes.replication.application import Application
from nodes.replication.digests.hashing_process import DigestProcess
from nodes.replication.snapshots.early import EarlySnapshotSchedule
from nodes.replication.snapshots.files import SnapshotFiles
from nodes.replication.snapshots.from_memory import BatchBuffer, write_snapshots_from_memory
from nodes.replication.snapshots.writer_process import SnapshotJob

DIGEST_WITHIN_S: Final = 1.5 * SNAPSHOT_INTERVAL_US / 1e6
"""How long a snapshot that is due waits for a digest point. There is none while the cluster has no primary."""

FROM_THE_LOG: Final = "writing the snapshots from the log instead of memory"


class SnapshotManager:
    """Manage the snapshots of one server.

    Call `open_log` first, `state` whenever the state must be rebuilt, and `on_turn` several times per second.
    """

    def __init__(
        self, config: ClusterConfig, server: ServerConfig, application: Application, keys: SigningKeys
    ) -> None:
        self._config = config
        self._server_config = server
        self._application = application
        self._keys = keys
        self._signing_seed = keys.seed
        self._snapshot_seq = 0
        """The sequence number of the newest snapshots."""
        self._early_schedule = EarlySnapshotSchedule()
        self._log_damage: LogDamaged | None = None
        self.job = JobStatus()
        self._writer_process: subprocess.Popen[bytes] | None = None
        self._forked_writer: DigestProcess | None = None
        self._batch_buffer = BatchBuffer()
        self._log_fallback_at_s: float | None = None
        """When to give up writing the due snapshots from memory, in monotonic seconds."""

    # -- startup

    def open_log(self) -> LmdbLog:
        """Verify the events after the snapshot and open the log. Earlier events are then verified in the background.

        Without a usable snapshot, verify the whole log first. Raises the errors of `datadir.open_log`.
        """
        try:
            snapshot = self._files().read(self._empty_fold())
            log = datadir.open_log(self._config, self._server_config, from_seq=snapshot.seq + 1)
            if snapshot.belongs_to(log):
                self._snapshot_seq = snapshot.seq
                self._early_schedule.snapshot_bytes = self._files().total_bytes()
                Thread(target=self._verify_whole_log, name="log-verifier", daemon=True).start()
                return log
            log.close()
            reason = "the snapshot belongs to another log"
        except SnapshotUnusable as unusable:
            reason = str(unusable)
        log = datadir.open_log(self._config, self._server_config)
        if log.head().seq:
            logger().info("the server starts without its snapshot and reads the whole log", why=reason)
        return log

    def state(self, log: EventLog) -> Fold:
        """Return the state in the newest snapshot, or the empty state if there is no usable snapshot."""
        fold = self._empty_fold()
        try:
            with suppress(SnapshotUnusable):
                self._files().restore(fold, log, compare=True)
        except RestoreFailed as error:
            logger().error("ignoring the snapshot and reading the whole log", why=str(error))
            return self._empty_fold()
        return fold

    def _empty_fold(self) -> Fold:
        return Fold([self._application.machine])

    def _files(self) -> SnapshotFiles:
        return SnapshotFiles(self._server_config.data, self._keys.public_keys_of(self._server_config.name))

    def _verify_whole_log(self) -> None:
        try:
            verify_in_child(self._server_config.data, is_beside=True)
        except LogDamaged as damage:
            self._log_damage = datadir.with_rebuild_advice(damage, self._server_config)
        except (LogError, OSError) as error:
            logger().warning("could not verify the events before the snapshot", why=str(error))

    # -- new snapshots

    def on_committed(self, batches: Sequence[Batch]) -> None:
        self._batch_buffer.extend(batches)

    def fork_digest_process(self, state: Fold, batch_hash: bytes, unreleased: Sequence[Batch]) -> DigestProcess:
        """Start hashing the state. If snapshots are due, the same child writes them once its digest is confirmed.

        `unreleased` are the latest batches, some of which `on_committed` may not have received. Raises OSError.
        """
        is_idle = self._writer_process is None and self._forked_writer is None
        is_due = is_snapshot_due(state.seq, self._snapshot_seq) or self._is_due_early(state.seq)
        if not (is_idle and is_due and self._can_write_from_memory()):
            return DigestProcess(state)
        self._forked_writer = DigestProcess(
            state, on_confirmed=self._make_snapshot_writer(state.seq, batch_hash, unreleased)
        )
        return self._forked_writer

    def on_turn(self, commit_seq: int) -> None:
        """Write snapshots from the log if they are due and cannot be written from memory, or if the key has changed.

        Snapshots signed with the old key become unusable once that key is revoked, so they are replaced early. Raises
        LogDamaged if the background verification found damage in the events before the snapshot.
        """
        if self._log_damage is not None:
            raise self._log_damage
        self._early_schedule.on_turn(commit_seq, time.monotonic())
        if self._forked_writer is not None:
            self._reap_forked_writer(self._forked_writer)
        elif self._writer_process is not None:
            self._reap_writer_process(self._writer_process)
        elif self._keys.seed != self._signing_seed or self._is_due_from_log(commit_seq):
            self._advance_to(commit_seq)
            self._signing_seed = self._keys.seed
            self._writer_process = self._start_writer_process()

    def close(self) -> None:
        """Kill the process that writes snapshots. Those that it has not yet replaced stay unchanged."""
        if self._forked_writer is not None:
            self._forked_writer.close()
        if self._writer_process is not None:
            self._writer_process.kill()
            self._writer_process.communicate()
            self._writer_process = None

    def _advance_to(self, seq: int) -> None:
        self._snapshot_seq, self._log_fallback_at_s = seq, None
        self._batch_buffer.discard_through(seq)

    def _can_write_from_memory(self) -> bool:
        # Memory may be corrupted, so a peer must be able to confirm the digest.
        has_peers = len(self._config.servers) > 1
        return (
            has_peers
            and self._keys.seed == self._signing_seed
            and self._batch_buffer.continues_from(self._snapshot_seq)
        )

    def _is_due_from_log(self, commit_seq: int) -> bool:
        # A fork that has failed sets the fallback time, also if its snapshots were early ones.
        if is_snapshot_due(commit_seq, self._snapshot_seq) or self._log_fallback_at_s is not None:
            return not self._awaits_digest()
        # Early snapshots wait for the regular digest point, whose fork writes them at a fraction of the cost. There is
        # no such fork if the state was hashed just before the log became quiet.
        digest_within_s = digest_interval_us(commit_seq) / 1e6 if self._can_write_from_memory() else 0.0
        return self._is_due_early(commit_seq, digest_within_s)

    def _is_due_early(self, seq: int, delay_s: float = 0.0) -> bool:
        if self.job.failing:
            return False  # a lasting failure, such as a full disk, would be repeated and logged after every pause
        return self._early_schedule.is_due(seq, self._snapshot_seq, time.monotonic(), delay_s)

    def _awaits_digest(self) -> bool:
        if self._log_fallback_at_s is None:
            self._log_fallback_at_s = time.monotonic() + DIGEST_WITHIN_S
        return self._can_write_from_memory() and time.monotonic() < self._log_fallback_at_s

    def _make_snapshot_writer(
        self, seq: int, batch_hash: bytes, unreleased: Sequence[Batch]
    ) -> Callable[[bytes], None]:
        files = self._files()
        projections = self._application.projections()

        def write(encoded_state: bytes) -> None:
            throttle_while_written(self._server_config.data / DATA_FILE)
            state = Snapshot(seq, batch_hash, encoded_state)
            write_snapshots_from_memory(files, projections, state, self._batch_buffer, unreleased, self._signing_seed)

        return write

    def _reap_forked_writer(self, fork: DigestProcess) -> None:
        status = fork.exit_status()
        if status is None:
            return
        self._forked_writer = None
        if status == 0:
            self._advance_to(fork.seq)
            self._on_written()
        else:
            logger().info(FROM_THE_LOG, why=fork.failure())
            self._log_fallback_at_s = time.monotonic()

    def _start_writer_process(self) -> subprocess.Popen[bytes]:
        job = SnapshotJob(self._files(), self._application.projections(), self._signing_seed, os.getpid())
        command = [sys.executable, "-m", "nodes.replication.snapshots.writer_process"]
        with memory_file() as file:
            pickle.dump(job, file)
            file.seek(0)
            return call_with_spare_descriptors(lambda: subprocess.Popen(command, stdin=file, stdout=subprocess.PIPE))

    def _reap_writer_process(self, process: subprocess.Popen[bytes]) -> None:
        status = process.poll()
        if status is None:
            return
        self._writer_process = None
        reason = process.communicate()[0].decode(errors="replace").strip()
        if status:
            self.job.record_error(reason or f"the writer exited with status {status}")
            logger().warning("no snapshot was written", status=status, why=reason)
        else:
            self._on_written()

    def _on_written(self) -> None:
        self._early_schedule.snapshot_bytes = self._files().total_bytes()
        if self.job.failing:
            logger().info("snapshots are being written again")
        self.job.record_success()
