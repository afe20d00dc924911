"""Follow the logs of several servers as one, so that `log tail --follow` continues after a failover."""

import time
from collections.abc import Iterable, Iterator
from functools import partial
from pathlib import Path
from typing import Final

import click

from es.codec import Batch
from es.log.base import LogHead
from ops.log.follow import LogTailer

POLL_S: Final = 0.2


class ReplicaTailer:
    def __init__(self, data_dirs: Iterable[Path], head: LogHead) -> None:
        self._seq = head.seq
        self._tailers = [LogTailer(data_dir, partial(click.echo, err=True), after=head) for data_dir in data_dirs]

    def poll(self) -> Iterator[Batch]:
        """Wait for one interval, and yield the batches that were committed since the last call."""
        time.sleep(POLL_S)
        for tailer in self._tailers:
            for batch in tailer.read_new_batches():
                if batch.last_seq > self._seq:  # otherwise another replica had it first
                    self._seq = batch.last_seq
                    yield batch

    def close(self) -> None:
        for tailer in self._tailers:
            tailer.close()
