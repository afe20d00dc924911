"""Copy the import statuses of servers on other machines.

An import writes only to its own machine. With the copies, every machine shows it, and a success on one machine clears a
failure on another, as behind a load balancer.
"""

from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path
from threading import Event, Thread
from typing import Final

import msgspec

from nodes.replication.status_client import fetch_status
from nodes.rooms.import_status.file import merge_import_statuses
from nodes.rooms.import_status.model import ImportStatus

POLL_INTERVAL_S: Final = 5.0


class PeerStatusCopier:
    """Copy from the `/status` at each of `urls` into the directory `data`, in a thread, between `start` and `stop`."""

    def __init__(
        self, cluster_id: str, data: Path, urls: Sequence[str], get_pending_erasures: Callable[[], list[int]]
    ) -> None:
        self._cluster_id = cluster_id
        self._data = data
        self._urls = urls
        self._get_pending_erasures = get_pending_erasures
        self._stopped = Event()

    def start(self) -> None:
        if self._urls:
            Thread(target=self._run, name="import statuses", daemon=True).start()

    def stop(self) -> None:
        self._stopped.set()

    def copy_once(self) -> None:
        for peer in filter(None, map(fetch_status, self._urls)):
            # A machine that was left out of an erasure must not bring back the lists' names.
            has_same_erasures = peer.get("pending_erasures") == self._get_pending_erasures()
            if peer.get("cluster_id") == self._cluster_id and has_same_erasures:
                with suppress(OSError, msgspec.ValidationError):
                    merge_import_statuses(self._data, msgspec.convert(peer.get("imports"), list[ImportStatus]))

    def _run(self) -> None:
        while not self._stopped.wait(POLL_INTERVAL_S):
            self.copy_once()
