"""Copy committed events from one log to another."""

import secrets
from collections.abc import Iterator
from contextlib import closing
from itertools import batched
from pathlib import Path
from typing import Final

from es.codec import Batch
from es.log.base import LogWrite, NodeIdentity
from es.log.lmdb_log import LmdbLog
from nodes.config.cluster import ClusterConfig
from ops.log.reader import committed_batches, open_log_readonly
from ops.log.subprocess_reader import call_in_child_process

BATCHES_AT_ONCE: Final = 1_000


def append_committed_batches(log: LmdbLog, batches: Iterator[Batch]) -> None:
    for chunk in batched(batches, BATCHES_AT_ONCE):
        log.write(LogWrite(chunk, commit_seq=chunk[-1].last_seq))


def restore_log(source: Path, config: ClusterConfig, end_seq: int | None = None) -> None:
    """Create the preferred server's log, with a new incarnation and the events of `source` up to `end_seq`."""

    def copy_events() -> None:
        identity = NodeIdentity(config.cluster_id, config.preferred, secrets.token_hex(8))
        data = config.server(config.preferred).data
        with open_log_readonly(source) as log, closing(LmdbLog.create(data, identity)) as restored:
            append_committed_batches(restored, committed_batches(log, commit_seq=end_seq))

    call_in_child_process(source, copy_events)
