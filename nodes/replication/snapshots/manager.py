"""Start a server from its newest snapshot, and schedule the writing of new ones.

Each round of snapshots is written by a new process, so that its memory is released afterwards. While the server is
writing to its log, that process uses at most a tenth of a processor.
"""

from __future__ import annotations

import os
import pickle
import subprocess
import sys
from contextlib import suppress
from threading import Thread
from typing import Final

from es.errors import LogDamaged, LogError
from es.file_descriptors import with_reserve
from es.log.base import EventLog
from es.log.lmdb_log import LmdbLog
from es.log.snapshot import RestoreFailed, SnapshotUnusable
from es.log.verify import verify_in_child
from es.replication.fold import Fold
from nodes.config.cluster import ClusterConfig, ServerConfig
from nodes.keys.signing_keys import SigningKeys
from nodes.process.logs import logger
from nodes.process.memory_file import memory_file
from nodes.replication import datadir
from nodes.replication.application import Application
from nodes.replication.snapshots.files import SnapshotFiles
from nodes.replication.snapshots.writer_process import SnapshotJob

EVENTS: Final = 10_000
"""The number of new events that triggers new snapshots. Replaying that many at startup takes less than a second."""


class SnapshotManager:
    """Manage the snapshots of one server.

    Call `open_log` first, `state` whenever the state must be rebuilt, and `on_turn` several times per second.
    """

    def __init__(
        self, config: ClusterConfig, server: ServerConfig, application: Application, keys: SigningKeys
    ) -> None:
        self._config = config
        self._server = server
        self._application = application
        self._keys = keys
        self._seed = keys.seed
        self._seq = 0
        """The sequence number of the newest snapshots."""
        self._damage: LogDamaged | None = None
        self._process: subprocess.Popen[bytes] | None = None

    # -- startup

    def open_log(self) -> LmdbLog:
        """Verify the events after the snapshot and open the log. Earlier events are then verified in the background.

        Without a usable snapshot, verify the whole log first. Raises the errors of `datadir.open_log`.
        """
        try:
            snapshot = self._files().read(self._fold())
            log = datadir.open_log(self._config, self._server, from_seq=snapshot.seq + 1)
            if snapshot.is_of(log):
                self._seq = snapshot.seq
                Thread(target=self._verify_all, name="log-verifier", daemon=True).start()
                return log
            log.close()
            reason = "the snapshot belongs to another log"
        except SnapshotUnusable as unusable:
            reason = str(unusable)
        log = datadir.open_log(self._config, self._server)
        if log.head().seq:
            logger().info("the server starts without its snapshot and reads the whole log", why=reason)
        return log

    def state(self, log: EventLog) -> Fold:
        """Return the state in the newest snapshot, or the empty state if there is no usable snapshot."""
        fold = self._fold()
        try:
            with suppress(SnapshotUnusable):
                self._files().restore(fold, log)
        except RestoreFailed as error:
            logger().error("ignoring the snapshot and reading the whole log", why=str(error))
            return self._fold()
        return fold

    def _fold(self) -> Fold:
        return Fold([self._application.machine])

    def _files(self) -> SnapshotFiles:
        return SnapshotFiles(self._server.data, self._keys.of(self._server.name))

    def _verify_all(self) -> None:
        try:
            verify_in_child(self._server.data, is_beside=True)
        except LogDamaged as damage:
            self._damage = datadir.with_advice(damage, self._server)
        except (LogError, OSError) as error:
            logger().warning("could not verify the events before the snapshot", why=str(error))

    # -- new snapshots

    def on_turn(self, commit_seq: int) -> None:
        """Start writing snapshots after enough new events, or after the key that signs them has changed.

        Snapshots signed with the old key become unusable once that key is revoked, so they are replaced early. Raises
        LogDamaged if the background verification found damage in the events before the snapshot.
        """
        if self._damage is not None:
            raise self._damage
        if self._process is not None:
            self._reap(self._process)
        elif self._keys.seed != self._seed or commit_seq >= self._seq + EVENTS:
            self._seq, self._seed = commit_seq, self._keys.seed
            self._process = self._start_process()

    def close(self) -> None:
        """Kill the snapshot process. Snapshots that it has not yet replaced stay unchanged."""
        if self._process is not None:
            self._process.kill()
            self._process.wait()

    def _start_process(self) -> subprocess.Popen[bytes]:
        job = SnapshotJob(self._files(), self._application.projections(), self._seed, os.getpid())
        command = [sys.executable, "-m", "nodes.replication.snapshots.writer_process"]
        with memory_file() as file:
            pickle.dump(job, file)
            file.seek(0)
            return with_reserve(lambda: subprocess.Popen(command, stdin=file))

    def _reap(self, process: subprocess.Popen[bytes]) -> None:
        status = process.poll()
        if status is None:
            return
        self._process = None
        if status:
            logger().warning("no snapshot was written", status=status)
