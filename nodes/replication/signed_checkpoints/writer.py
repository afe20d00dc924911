"""Write checkpoints in a background thread, so that a hung disk cannot block the event loop (replication rule R9)."""

from collections import deque
from collections.abc import Iterable
from pathlib import Path
from threading import Condition, Thread
from typing import Final

from es.log.signed_checkpoint import SignedCheckpoint
from nodes.replication.signed_checkpoints import files as checkpoint_files

APPENDED_MAX: Final = 256
"""The maximum number of queued history records. Further ones are dropped and counted; `heads` is still updated."""


class CheckpointWriter:
    """Write the checkpoint files of one data directory in a background thread.

    A `heads` file holds a server's latest checkpoints and is rewritten as a whole, so a new write replaces any that is
    still queued for it. `failures` counts failed and dropped writes. They do not affect service, but leave fewer
    checkpoints to verify the log against.
    """

    def __init__(self, data: Path) -> None:
        self._data_directory = data
        self._condition = Condition()
        self._appended_checkpoints: deque[SignedCheckpoint] = deque()
        self._checkpoints_by_server: dict[str, tuple[SignedCheckpoint, ...]] = {}
        self._stopping = False
        self.failures = 0
        self._thread = Thread(target=self._run, name="checkpoint-writer", daemon=True)
        self._thread.start()

    def append(self, signed_checkpoint: SignedCheckpoint) -> None:
        """Queue a checkpoint to be appended to the server's own history file."""
        with self._condition:
            if len(self._appended_checkpoints) == APPENDED_MAX:
                self.failures += 1
                return
            self._appended_checkpoints.append(signed_checkpoint)
            self._condition.notify()

    def replace_newest(self, node: str, checkpoints: Iterable[SignedCheckpoint]) -> None:
        """Queue a write that replaces the stored newest checkpoints of one server."""
        with self._condition:
            self._checkpoints_by_server[node] = tuple(checkpoints)
            self._condition.notify()

    def close(self, time_limit_s: float = 2.0) -> None:
        """Write and flush the queued checkpoints, then stop the thread, waiting at most `time_limit_s`."""
        with self._condition:
            self._stopping = True
            self._condition.notify()
        self._thread.join(time_limit_s)

    def _run(self) -> None:
        stopping = False
        while not stopping:
            with self._condition:
                self._condition.wait_for(
                    lambda: self._appended_checkpoints or self._checkpoints_by_server or self._stopping
                )
                stopping = self._stopping
                appended_checkpoints = self._appended_checkpoints
                self._appended_checkpoints = deque()
                checkpoints_by_server, self._checkpoints_by_server = self._checkpoints_by_server, {}
            try:
                self._store(appended_checkpoints, checkpoints_by_server, durable=stopping)
            except OSError:
                self.failures += 1

    def _store(
        self,
        appended_checkpoints: Iterable[SignedCheckpoint],
        checkpoints_by_server: dict[str, tuple[SignedCheckpoint, ...]],
        *,
        durable: bool,
    ) -> None:
        for node, checkpoints in checkpoints_by_server.items():
            checkpoint_files.replace(
                checkpoint_files.newest_checkpoints_path(self._data_directory, node), checkpoints, durable=durable
            )
        if records := b"".join(map(checkpoint_files.encode_record, appended_checkpoints)):
            checkpoint_files.append(checkpoint_files.history_path(self._data_directory), records, durable=durable)
