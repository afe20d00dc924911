"""The process that writes a server's snapshots: `python -m nodes.replication.snapshots.writer_process`.

It computes them from the log, and is used whenever they cannot be written from memory (`from_memory`).
It reads a pickled `SnapshotJob` from standard input.
"""

import pickle
import sys
from collections.abc import Sequence
from contextlib import closing, redirect_stdout
from copy import deepcopy
from typing import NamedTuple

from es.errors import EsError
from es.log.lmdb_log import DATA_FILE, LmdbLog
from es.log.snapshot import Projection, RestoreFailed, SnapshotUnusable, catch_up
from es.process_priority import throttle_while_written, use_idle_priority
from es.replication.fold import Fold
from nodes.process.parent_death import die_with_parent
from nodes.replication.snapshots.files import SnapshotFiles


class SnapshotJob(NamedTuple):
    """The input of the snapshot process. The `projections` are empty."""

    files: SnapshotFiles
    projections: Sequence[Projection]
    signing_seed: bytes | None
    server_pid: int


def write_snapshots(job: SnapshotJob) -> None:
    """Write a snapshot of each projection as of the last committed event, starting from its previous snapshot.

    Raises EsError, OSError or SnapshotUnusable.
    """
    with closing(LmdbLog.open(job.files.data, readonly=True)) as log:
        use_idle_priority()  # not earlier: opening the log takes a lock that the server needs too
        commit_seq = log.commit_seq()
        for empty in job.projections:
            projection = deepcopy(empty)
            try:
                job.files.restore(projection, log, compare=isinstance(projection, Fold))
            except SnapshotUnusable, RestoreFailed:
                projection = empty
            catch_up(projection, log, commit_seq)
            # Servers restart from the state's snapshot, so an incomplete `restore` would break all of them.
            job.files.write(
                projection, log, job.signing_seed, projection.fresh() if isinstance(projection, Fold) else None
            )


def main() -> None:
    """Run the job from standard input. Print the reason if it fails, and exit immediately if the server exits."""
    job: SnapshotJob = pickle.load(sys.stdin.buffer)
    die_with_parent(job.server_pid)
    throttle_while_written(job.files.data / DATA_FILE)
    try:
        with redirect_stdout(sys.stderr):  # an application's own output could fill the server's pipe
            write_snapshots(job)
    except (EsError, OSError, SnapshotUnusable) as error:
        sys.stdout.write(str(error)[:1_000])
        sys.exit(1)


if __name__ == "__main__":
    main()
