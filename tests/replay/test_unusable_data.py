"""A copy is never built from a snapshot that does not fit the log, nor by skipping an event of a newer version."""

import pytest

from es.codec import LogEntry, encode_batch
from es.log import snapshot
from es.log.base import LogWrite
from es.log.memory import MemoryLog
from es.log.snapshot import SnapshotUnusable
from es.machine import UnknownEvent
from es.replication import events as kernel
from nodes.replication.snapshots.files import SnapshotFiles
from projections.rooms.event_encoding import VERSIONS
from projections.rooms.events import NAME
from tests.replay.kept_logs import IDENTITY, projections, rooms
from tests.unit.rooms.driver import Driver

each_projection = pytest.mark.parametrize("index", [0, 1], ids=[projection.name for projection in projections()])


def log_with(transaction_id):
    driver = Driver(rooms())
    driver.begin_epoch()
    driver.allocate(transaction_id, 1, 0)
    log = MemoryLog(IDENTITY)
    log.write(LogWrite(driver.batches, commit_seq=driver.batches[-1].last_seq))
    return log


def replayed(index, log):
    projection = projections()[index]
    snapshot.catch_up(projection, log, log.commit_seq())
    return projection


@each_projection
def test_snapshot_is_refused_if_damaged_or_of_another_log_or_layout(index, tmp_path):
    log, files = log_with("first"), SnapshotFiles(tmp_path, ())
    projection = replayed(index, log)
    encoded, path = snapshot.encode(projection, log, seed=None), files.path(projection)
    path.parent.mkdir()
    path.write_bytes(encoded)
    files.restore(projections()[index], log)

    with pytest.raises(SnapshotUnusable):
        files.restore(projections()[index], log_with("other"))  # equally long
    with pytest.raises(SnapshotUnusable):
        snapshot.decode(encoded, "another layout", ())
    with pytest.raises(SnapshotUnusable):
        snapshot.decode(encoded.replace(b"first", b"other"), projection.layout, ())


@each_projection
@pytest.mark.parametrize(
    ("application", "name", "version"),
    [(NAME, "Released", VERSIONS["Released"] + 1), (NAME, "Swapped", 1), (kernel.APPLICATION, "OutageExtended", 2)],
)
def test_event_of_a_newer_version_stops_the_replay(index, application, name, version):
    log = log_with("first")
    head, entry = log.head(), LogEntry(0, application, name, version, "faculty:1", "first", (1, "", "", None, False))
    with pytest.raises(UnknownEvent) as raised:
        replayed(index, log).apply(encode_batch(head.epoch, head.seq + 1, head.hash, head.ts_us + 1, [entry]))
    assert raised.type is UnknownEvent
