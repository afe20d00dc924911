"""Commands warn about a time that their log does not cover, and only then."""

import shutil
import time
from contextlib import closing
from datetime import UTC, datetime

import pytest

from es.log.base import LogWrite
from es.log.directory_lock import DirectoryLock
from es.log.lmdb_log import LmdbLog
from ops.lab.scratch_directory import find_free_base_port
from ops.log.backup_directory import TIME, read_backup_time
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.machine import RoomsMachine
from tests.unit.ops.command import aulario
from tests.unit.rooms.driver import Driver

BEFORE_LAST_EVENT, AFTER_LAST_EVENT = "2025-08-04 10:00Z", "2025-09-01 10:00Z"
AFTER_BACKUP = "warning: the backup ends before that time"
MAY_BE_A_COPY = "warning: the log ends before that time and no server is running on it"


def august_us(day):
    return int(datetime(2025, 8, day, 12, tzinfo=UTC).timestamp()) * 1_000_000


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    """A stopped cluster with allocations from August 3 and 5."""
    directory = tmp_path_factory.mktemp("cluster")
    assert aulario("init", "--dir", directory, "--base-port", find_free_base_port(), "--faculties", 1).returncode == 0
    calendar = TermCalendar.from_plain("2025-08-01", "2025-12-19", [])
    driver = Driver(RoomsMachine(default_catalog(), calendars={"2025-2": calendar}), august_us(3))
    driver.begin_epoch()
    driver.allocate("Algebra", 1, 0)
    driver.now_us = august_us(5)
    driver.allocate("Biology", 1, 0)
    for name in "ab":
        with closing(LmdbLog.open(directory / f"server-{name}")) as log:
            log.write(LogWrite(driver.batches, commit_seq=driver.batches[-1].last_seq))
    return directory


@pytest.fixture(scope="module")
def backup(cluster, tmp_path_factory):
    """A backup from August 10."""
    target = tmp_path_factory.mktemp("backup")
    assert aulario("backup", target, "--dir", cluster).returncode == 0
    (target / TIME).write_text(str(august_us(10)))
    return target


def warning(*arguments):
    process = aulario(*arguments)
    assert process.returncode == 0, process.stderr
    return "".join(line for line in process.stderr.splitlines() if line.startswith("warning"))


@pytest.mark.slow
def test_every_backup_records_and_shows_its_time(cluster, tmp_path):
    for _ in range(2):
        before_s = time.time()
        assert aulario("backup", tmp_path, "--dir", cluster).returncode == 0
        backup_s = read_backup_time(tmp_path / "log") / 1_000_000
        assert before_s < backup_s < time.time()
    stderr = aulario("replay", tmp_path, environ={"TZ": "UTC", "LANG": "C.UTF-8"}).stderr
    assert f"the backup was made at {datetime.fromtimestamp(backup_s, UTC):%Y-%m-%d %H:%M:%S} UTC" in stderr


@pytest.mark.slow
def test_backup_of_a_log_that_may_be_outdated_keeps_the_previous_time(cluster, backup, tmp_path):
    machine_a = shutil.copytree(cluster, tmp_path / "cluster", ignore=shutil.ignore_patterns("server-b"))
    target = shutil.copytree(backup, tmp_path / "backup")
    assert "may lack later events" in warning("backup", target, "--dir", machine_a)
    assert read_backup_time(target / "log") == august_us(10)


@pytest.mark.slow
@pytest.mark.parametrize(
    "command",
    [
        "replay --at",
        "replay --since",
        "allocations --at",
        "room list --at",
        "room week --at",
        "room week --on",
    ],
)
def test_backup_covers_the_time_until_it_was_made(backup, command):
    assert warning(*command.split(), "2025-08-08", backup, "--term", "2025-2") == ""
    assert warning(*command.split(), "2025-08-12", backup, "--term", "2025-2").startswith(AFTER_BACKUP)


def test_backup_covers_the_start_but_not_the_end_of_its_day(backup):
    assert warning("replay", backup, "--since", "2025-08-10 UTC") == ""
    assert warning("replay", backup, "--at", "2025-08-10 UTC").startswith(AFTER_BACKUP)


def test_older_backup_without_a_time_ends_with_its_last_event(backup, tmp_path):
    older = shutil.copytree(backup, tmp_path / "older", ignore=shutil.ignore_patterns(TIME))
    assert warning("replay", older, "--at", BEFORE_LAST_EVENT) == ""
    assert warning("replay", older, "--at", "2025-08-08").startswith(AFTER_BACKUP)


@pytest.mark.slow
def test_running_cluster_covers_the_present_but_its_copy_does_not(cluster, tmp_path):
    lock = DirectoryLock(cluster / "server-b")  # as a running server does
    try:
        copy = shutil.copytree(cluster, tmp_path / "copy")
        for at in (AFTER_LAST_EVENT, f"{datetime.now(UTC):%Y-%m-%d} UTC"):
            assert warning("replay", "--dir", cluster, "--at", at) == ""
        assert warning("replay", cluster / "server-b", "--at", AFTER_LAST_EVENT) == ""
        assert "in the future" in warning("replay", "--dir", cluster, "--at", "2999-01-01")
        for source in (["--dir", copy], [copy / "server-b"], [cluster / "server-a"]):
            assert warning("replay", *source, "--at", BEFORE_LAST_EVENT) == ""
            assert warning("replay", *source, "--at", AFTER_LAST_EVENT).startswith(MAY_BE_A_COPY)
    finally:
        lock.release()
