"""Read and edit the log and the checkpoints of a stopped node."""

import shutil
from collections.abc import Sequence
from pathlib import Path

from es.codec import Batch, LogEntry, encode_batch
from es.log.base import LogWrite
from es.log.chain_rules import head_of
from es.log.lmdb_log import LmdbLog
from es.log.signed_checkpoint import SignedCheckpoint, checkpoint_at, sign
from nodes.keys import principals
from nodes.keys.secret_keys import load_secret
from nodes.replication.signed_checkpoints import files as checkpoint_files
from nodes.replication.signed_checkpoints.files import encode_record, history_path, newest_checkpoints_path
from ops.log.reader import open_log_readonly
from tests.unit.ops.command import aulario, json_lines


def shorten(directory: Path, keeps_events: bool = False) -> None:
    """Truncate a log before transaction t1's confirmation, as if its server had died then.

    With `keeps_events`, keep the later events but leave them uncommitted.
    """
    with open_log_readonly(directory) as log:
        batches = list(log.batches())
    last = next(i for i, batch in enumerate(batches) if any(entry.type == "Confirmed" for entry in batch.entries))
    shutil.rmtree(directory)
    assert aulario("init", "--dir", directory.parent).returncode == 0
    shorter = LmdbLog.open(directory)
    shorter.write(LogWrite(batches if keeps_events else batches[:last], commit_seq=batches[last - 1].last_seq))
    shorter.close()


def append(directory: Path, *entries: LogEntry) -> None:
    log = LmdbLog.open(directory)
    head = log.head()
    batch = encode_batch(head.epoch, head.seq + 1, head.hash, head.ts_us + 1, entries)
    log.write(LogWrite([batch], commit_seq=batch.last_seq))
    log.close()


def export(log, *options):
    result = aulario("log", "export", log, *options)
    assert result.returncode == 0, result.stderr
    return json_lines(result.stdout)


def batches_of(data: Path) -> list[Batch]:
    with open_log_readonly(data) as log:
        return list(log.batches())


def signed(directory: Path, batch: Batch, node: str = "a", incarnation: str | None = None) -> SignedCheckpoint:
    """Return a checkpoint for a batch, signed by a server."""
    with open_log_readonly(directory / f"server-{node}") as log:
        owner = log.identity
    seed = load_secret(directory / "keys", principals.server(node)).signing_seed
    assert seed is not None
    checkpoint = checkpoint_at(owner, head_of(batch))
    return sign(seed, checkpoint._replace(incarnation=incarnation or owner.incarnation))


def keep(directory: Path, checkpoint: SignedCheckpoint) -> None:
    checkpoint_files.replace(
        newest_checkpoints_path(directory, checkpoint.checkpoint.node), [checkpoint], durable=False
    )


def own_history(directory: Path, *checkpoints: SignedCheckpoint) -> None:
    checkpoint_files.append(
        history_path(directory / "server-a"), b"".join(map(encode_record, checkpoints)), durable=False
    )


def store(data: Path, batches: Sequence[Batch]) -> None:
    """Replace a log with one that has the same identity and the given batches."""
    with open_log_readonly(data) as log:
        owner = log.identity
    for file in ("data.mdb", "last_write", "lock.mdb"):
        (data / file).unlink(missing_ok=True)
    log = LmdbLog.create(data, owner)
    if batches:
        log.write(LogWrite(batches, commit_seq=batches[-1].last_seq))
    log.close()
