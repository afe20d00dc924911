"""`aulario program list`."""

from pathlib import Path

from es.log.base import LogWrite
from es.log.lmdb_log import LmdbLog
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.machine import RoomsMachine
from tests.unit.ops.command import aulario, json_lines
from tests.unit.rooms.driver import Driver


def test_program_list_shows_requested_and_allocated_rooms(tmp_path: Path) -> None:
    assert aulario("init", "--dir", tmp_path).returncode == 0
    driver = Driver(RoomsMachine(default_catalog()))
    driver.begin_epoch()
    driver.allocate("t1", 7, 2)
    driver.reserve("t2", 400, 100)
    driver.allocate("t3", 1, 0, program_id=2, program="SISTEMAS")
    driver.allocate("t4", 3, 0, program_id=3, program="CIT1000 Física", term="2026-1")
    driver.allocate("t5", 1, 0, faculty_id=2, faculty="Artes", program="Sistemas")
    for day in ("MO", "TU"):
        hours = Requirements(hours=parse_meeting_times([f"{day} 08:00-10:00"]))
        driver.allocate(f"{day}1", 1, 0, program_id=2, program="SISTEMAS", fit=hours)
    driver.allocate(
        "WE1", 1, 0, faculty_id=2, faculty="Artes", fit=Requirements(hours=parse_meeting_times(["WE 08:00-10:00"]))
    )
    log = LmdbLog.open(tmp_path / "server-a")
    log.write(LogWrite(driver.batches, commit_seq=driver.batches[-1].last_seq))
    log.close()
    command = ("program", "list", tmp_path / "server-a", "--dir", tmp_path, "--term", "2025-2", "-o")
    rows = json_lines(aulario(*command, "json").stdout)
    assert [tuple(row.values()) for row in rows] == [
        ("Ingeniería", "Sistemas", 2, 1, 407, 102, 7, 2, ["SISTEMAS"]),
        ("Ingeniería", "SISTEMAS", 3, 0, 3, 0, 2, 0, ["Sistemas"]),
        ("Ingeniería", "CIT1000 Física", 0, 0, 0, 0, 0, 0, []),
        ("Artes", "Sistemas", 2, 0, 2, 0, 2, 0, []),
    ], "a shared room counts once for each program"
    assert "Artes,Sistemas,2,0,2,0,2,0,\n" in aulario(*command, "csv").stdout, "counts are not printed as booleans"
    assert aulario(*command, "csv", "--by", "faculty").stdout.splitlines() == [
        "faculty_id,faculty,requests,denied,asked_classrooms,asked_labs",
        "1,Ingeniería,5,1,410,102",
        "2,Artes,2,0,2,0",
    ]
