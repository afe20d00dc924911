"""Measure `aulario erase` on ten years of a university's log, against `aulario replay`.

Erase 1 and 100 instructors from one server's log. Processor time and memory include every process.

Results with Aulario 0.10.0 on two shared cores of a 2.6 GHz AMD EPYC:

Erasing one person takes 2.2 times as long as a replay, and 1.1 times as much memory. Erasing 100 people takes 10 %
longer than erasing one.
"""

import ctypes
import shutil
from contextlib import closing
from pathlib import Path
from tempfile import TemporaryDirectory

import click

from es.codec import BatchBuilder
from es.log.base import LogWrite
from es.log.lmdb_log import LmdbLog
from es.log.signed_checkpoint import checkpoint_at, sign
from nodes.keys.signing_keys import SigningKeys
from nodes.replication.signed_checkpoints import files as checkpoint_files
from projections.rooms.directory.events import DirectoryChange, ErasureOrdered, FormatLevelRaised, PersonRemoved
from projections.rooms.directory.format_levels import NEWEST_LEVEL
from projections.rooms.event_encoding import event_of
from projections.rooms.events import NAME
from tests.bench.checkouts import THIS
from tests.bench.replay import PR_SET_CHILD_SUBREAPER, REPLAY, measure_command
from tests.bench.sizing import _create


@click.command(help=__doc__)
@click.option("--cluster", type=click.Path(exists=True, path_type=Path), help="Copy this one instead of generating it.")
def bench(cluster: Path | None) -> None:
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1)
    with TemporaryDirectory(prefix="aulario-bench-") as root:
        directory = shutil.copytree(cluster, Path(root, "c")) if cluster else _create(Path(root), 3_000, years=10)
        shutil.rmtree(directory / "server-a")
        replay, _ = measure_command(THIS, (*REPLAY, directory / "server-b", "-o", "json"))
        click.echo(f"replay: {replay}")
        for people in (1, 100, 100, 1):
            copy = shutil.copytree(directory, Path(root, "copy"))
            erase, _ = measure_command(
                THIS, ("-m", "aulario", "erase", str(_append_orders(copy, people)), "--dir", copy)
            )
            shutil.rmtree(copy)
            elapsed, processor, memory = (own / other for own, other in zip(erase, replay, strict=True))
            click.echo(f"erase {people}: elapsed {elapsed:.2f}, processor {processor:.2f}, memory {memory:.2f} of that")


def _append_orders(directory: Path, people: int) -> int:
    with closing(LmdbLog.open(directory / "server-b")) as log:
        head = log.head()
        batch = BatchBuilder(head.epoch, head.seq + 1, head.hash, head.ts_us)
        changes: list[DirectoryChange] = [FormatLevelRaised(NEWEST_LEVEL)]
        for number in range(people):
            order = ErasureOrdered(f"leaver{number}@example.edu", (f"Instructor Number {number}",))
            changes += PersonRemoved(order.account), order
        batch.add_all(NAME, [event_of(change, "operator", "") for change in changes])
        head = log.write(LogWrite([batch.seal()], commit_seq=batch.last_seq))
        seed = SigningKeys(directory / "keys", "b").seed
        assert seed is not None, "the cluster must have keys"
        signed = sign(seed, checkpoint_at(log.identity, head))
    checkpoint_files.replace(directory / "server-b/checkpoints", [signed], durable=False)
    return head.seq


if __name__ == "__main__":
    bench()
