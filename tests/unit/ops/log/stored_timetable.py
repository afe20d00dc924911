"""A short log with a move, a swap and a release, and a function that stores any log in a directory."""

from datetime import UTC, datetime

from es.log.base import LogWrite, NodeIdentity
from es.log.lmdb_log import LmdbLog
from projections.rooms.commands import Change, Correct, Release
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.machine import RoomsMachine
from tests.unit.rooms.driver import Driver

TERM = "2025-2"
C1, C2, C3, C9 = "B01-C01", "B01-C02", "B01-C03", "B09-C01"
GRANTED = {"Algebra": [C1], "Biology": [C2], "Chemistry": [C3]}
GRANTED_SEQ, MOVED_SEQ, SWAPPED_SEQ, RELEASED_SEQ = 14, 15, 16, 17


def utc_us(day, hour, minute=0, second_period=0):
    return int(datetime(2025, 8, day, hour, minute, second_period, tzinfo=UTC).timestamp()) * 1_000_000 + 250_000


GRANTED_US, MOVED_US, SWAPPED_US, RELEASED_US = utc_us(3, 9), utc_us(4, 14, 30, 20), utc_us(5, 2), utc_us(6, 12)


def timetable():
    """Build a log in which three programs get a room each, followed by a move, a swap and a release."""
    driver = Driver(RoomsMachine(default_catalog()), GRANTED_US)
    driver.begin_epoch()
    for number, program in enumerate(GRANTED, 1):
        driver.allocate(program, 1, 0, program_id=number, program=program)
    swap = Change(1, "Biology", C2, C3), Change(1, "Chemistry", C3, C2)
    for driver.now_us, command in (
        (MOVED_US, Correct("move", TERM, "operator:ana", "repair", (), (), (Change(1, "Algebra", C1, C9),))),
        (SWAPPED_US, Correct("swap", TERM, "operator:eva", "closer", (), (), swap)),
        (RELEASED_US, Release("Biology", 1, "operator:ana", "canceled")),
    ):
        driver.do(command)
    assert driver.batches[-1].last_seq == RELEASED_SEQ
    return driver


def store(data_dir, batches, commit_seq=None):
    log = LmdbLog.open(data_dir) if data_dir.exists() else LmdbLog.create(data_dir, NodeIdentity("test", "a", "a1"))
    log.write(LogWrite(batches, commit_seq=commit_seq or batches[-1].last_seq))
    log.close()
    return data_dir
