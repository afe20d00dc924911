"""`LocalLog` returns the history that a replay gives, whatever it has read before."""

import os
import shutil
from contextlib import closing

import pytest

import aulario
from es.errors import LogDamaged
from es.log import snapshot
from es.log.lmdb_log import CHUNK_BATCHES_MAX, DATA_FILE, LmdbLog
from nodes.replication.snapshots.files import SnapshotFiles
from ops.log.local_log import LocalLog
from ops.log.log_point import SequencePoint
from ops.log.log_source import LogSource
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import TimeZoneChosen
from projections.rooms.history.store import RequestHistory
from tests.unit.ops.log.stored_timetable import store
from tests.unit.rooms.fall_campus import MO_WE, FallCampus

pytestmark = pytest.mark.slow


def book_sections(count, rooms="A-{}"):
    campus = FallCampus(*[40] * count, name=rooms)
    for number in range(count):
        campus.book(f"section-{number}-", *MO_WE)
    return campus.batches


def open_local_log(data_dir):
    return LocalLog(lambda: pytest.fail("a named log needs no configuration"), data_dir)


def replace_log(data_dir, batches):
    shutil.rmtree(data_dir)
    store(data_dir, batches)


def assert_is_replay_of(history, batches):
    assert (history.seq, history.to_plain()) == (batches[-1].last_seq, RequestHistory.of(batches).to_plain())


@pytest.fixture(scope="module")
def batches():
    return book_sections(CHUNK_BATCHES_MAX)  # two batches each


@pytest.mark.parametrize("snapshot_batches", [0, 4, 20])
def test_later_call_advances_the_same_history_and_a_past_one_leaves_it_alone(tmp_path, batches, snapshot_batches):
    data_dir = store(tmp_path / "log", batches[:30], commit_seq=batches[19].last_seq)
    if snapshot_batches:
        path = SnapshotFiles(data_dir, ()).path(RequestHistory())
        path.parent.mkdir()
        with closing(LmdbLog.open(data_dir)) as stored:
            path.write_bytes(snapshot.encode(RequestHistory.of(batches[:snapshot_batches]), stored, seed=None))
    log = open_local_log(data_dir)
    history = log.current()
    assert_is_replay_of(history, batches[:20])
    past, _ = log.longest(LogSource.require_current, SequencePoint(batches[9].last_seq))
    store(data_dir, batches[30:])
    assert log.current() is history
    assert_is_replay_of(history, batches)
    assert_is_replay_of(past, batches[:10])


@pytest.mark.parametrize(("count", "rooms"), [(2, "A-{}"), (3, "B-{}"), (4, "B-{}")])
def test_replaced_log_is_read_from_its_start(tmp_path, count, rooms):
    log = open_local_log(store(tmp_path / "log", book_sections(3)))
    assert log.current() is log.kept()
    replace_log(tmp_path / "log", other := book_sections(count, rooms))
    assert log.kept() is None
    assert_is_replay_of(log.current(), other)


def test_damage_is_reported_only_by_a_read_that_reaches_it(tmp_path, batches):
    file = store(tmp_path / "log", batches) / DATA_FILE
    file.write_bytes(file.read_bytes().replace(b"section-9-", b"section-X-"))
    log = open_local_log(file.parent)
    with pytest.raises(LogDamaged, match="does not match its hash"):
        log.current()
    assert log.after(None) is None and log.kept() is None
    assert_is_replay_of(log.longest(LogSource.require_current, SequencePoint(batches[9].last_seq))[0], batches[:10])


def test_truncated_file_does_not_kill_the_caller(tmp_path, batches):
    os.truncate(store(tmp_path / "log", batches) / DATA_FILE, 20_480)
    with aulario.open_log(tmp_path / "log") as log, pytest.raises(aulario.LogUnavailable, match="is damaged"):
        log.bookings()


def test_past_meetings_follow_a_log_that_grows_and_is_then_restored(tmp_path, batches):
    def rooms(name, batch):
        return {meeting.room for meeting in log.meetings(name, faculty=1, at=batch.last_seq)}

    with aulario.open_log(store(tmp_path / "log", batches[:4])) as log:
        assert rooms("section-0-", batches[3]) == {"A-1"}
        store(tmp_path / "log", batches[4:])
        assert (rooms("section-5-", batches[3]), rooms("section-5-", batches[-1])) == (set(), {"A-6"})
        replace_log(tmp_path / "log", book_sections(3, "B-{}"))
        assert rooms("section-0-", batches[3]) == {"B-1"}


def test_restore_of_a_log_without_a_zone_ends_the_logged_zone(tmp_path):
    campus = FallCampus(40)
    campus.book("Algebra", *MO_WE)
    backup = list(campus.batches)
    campus.do(ChangeDirectory("zone", TimeZoneChosen("Pacific/Marquesas"), "operator:ana"))
    with aulario.open_log(store(tmp_path / "log", campus.batches)) as log:
        assert f"{log.bookings(include_ended=True)[0].meetings[0].start:%z}" == "-0930"
        replace_log(tmp_path / "log", backup)
        with aulario.open_log(tmp_path / "log") as new_reader:
            assert log.bookings(include_ended=True) == new_reader.bookings(include_ended=True)
