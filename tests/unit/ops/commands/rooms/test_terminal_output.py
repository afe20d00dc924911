"""The commands that read a log, in a terminal of 100 columns."""

import re
import shutil
from contextlib import closing

import pytest

from es.log.base import LogWrite
from es.log.lmdb_log import LmdbLog
from ops.commands.log.event_summaries import export_events_with_calendars
from ops.commands.log.event_table import print_events_as_they_arrive
from ops.commands.log.step_exporter import StepExporter
from ops.lab.scratch_directory import find_free_base_port
from ops.log.reader import committed_batches
from projections.rooms.commands import Amendment, CorrectPlacements, Release
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.history.store import RequestHistory
from projections.rooms.machine import RoomsMachine
from tests.pseudo_terminal import terminal
from tests.unit.ops.command import aulario, aulario_in_terminal
from tests.unit.rooms.driver import Driver

pytestmark = pytest.mark.slow

ALGEBRA = "362546fd-a4c2-4dc8-89f4-c8e34292d80a"
DENIED = "362546fd-a4ff-4dc8-89f4-c8e34292d80a"
SYSTEMS = "74978b80-1c03-5261-874b-4fe6d9bd3aed"
ALGEBRA_LINE = r"Algebra\b.*MO WE 08:00-10:00.* B01-C01\b"
SYSTEMS_LINE = "Ingeniería de Sistemas.* B01-C02\N{EN DASH}B01-C08,? B01-L01,? B01-L02"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    """A stopped cluster with a course, a whole-week allocation, and a denial whose id resembles the course's."""
    directory = tmp_path_factory.mktemp("terminal") / "cluster"
    assert aulario("init", "--dir", directory, "--base-port", find_free_base_port()).returncode == 0
    driver = Driver(RoomsMachine(default_catalog()))
    driver.begin_epoch()
    requirements = Requirements(30, hours=parse_meeting_times(["MO 08:00-10:00", "WE 08:00-10:00"]))
    driver.allocate(ALGEBRA, 1, 0, fit=requirements, program="Algebra", program_id=1)
    driver.allocate(SYSTEMS, 7, 2, program="Ingeniería de Sistemas", program_id=2)
    driver.reserve(DENIED, 900, 0, program="Medicina", program_id=3)
    log = LmdbLog.open(directory / "server-a")
    log.write(LogWrite(driver.batches, commit_seq=driver.batches[-1].last_seq))
    log.close()
    return directory


@pytest.mark.parametrize(
    "command",
    [
        "allocations",
        "replay",
        "replay --all",
        "replay --since 0 --all",
        "program list --term 2025-2",
        "log tail cluster/server-a -n 20",
    ],
)
def test_each_row_takes_one_line_with_its_course_times_and_rooms(cluster, command):
    lines = aulario_in_terminal(*command.split(), cwd=cluster.parent)
    assert max(map(len, lines)) <= 100
    for pattern in (ALGEBRA_LINE, SYSTEMS_LINE):
        assert sum(bool(re.search(pattern, line)) for line in lines) == 1, lines
    assert not re.search(r"[0-9a-f-]{20}", "\n".join(lines))


@pytest.mark.parametrize("command", ["allocations", "log tail cluster/server-a -n 20"])
def test_abbreviation_is_unique_in_the_log_and_a_pipe_gets_the_full_id(cluster, command):
    words = " ".join(aulario_in_terminal(*command.split(), cwd=cluster.parent)).split()
    assert {"362546fd-a4c", "74978b80"} <= set(words)
    assert {ALGEBRA, SYSTEMS} <= set(aulario(*command.split(), cwd=cluster.parent).stdout.split())


def test_explain_accepts_an_abbreviation_and_prints_the_full_id(cluster):
    lines = aulario_in_terminal("explain", "362546fd-a4f", "--dir", cluster)
    assert f"transaction  {DENIED}" in lines
    assert max(map(len, lines)) <= 100


@pytest.mark.parametrize(
    "command",
    ["explain 362546fd", "release 362546fd --faculty 1 --reason leak", "change 362546fd --seats 35"],
)
def test_ambiguous_abbreviation_is_refused_with_the_candidates(cluster, command):
    refused = aulario(*command.split(), "--dir", cluster)
    assert refused.returncode == 2
    assert refused.stderr.split()[-2:] == [ALGEBRA, DENIED]


@pytest.mark.parametrize(("typed", "has_note"), [(SYSTEMS, False), ("74978b80", True)])
def test_release_without_a_log_sends_the_id_as_typed(tmp_path, typed, has_note):
    assert aulario("init", "--dir", tmp_path, "--base-port", find_free_base_port()).returncode == 0
    shutil.rmtree(tmp_path / "server-a")
    shutil.rmtree(tmp_path / "server-b")
    impatient = {"AULARIO_TIMING_ANSWER_MS": "1200"}
    process = aulario("release", typed, "--faculty", 1, "--reason", "leak", "--dir", tmp_path, environ=impatient)
    assert f"transaction  {typed} of faculty 1" in process.stdout
    assert ("is taken as the complete id" in process.stderr) == has_note


def test_following_the_log_prints_one_header_and_one_line_per_event(cluster):
    with closing(LmdbLog.open(cluster / "server-a")) as log:
        exporter = StepExporter(RequestHistory())
        chunks = [list(export_events_with_calendars(exporter, batch)) for batch in committed_batches(log)]
    with terminal(100) as lines:
        print_events_as_they_arrive(cluster / "server-a", chunks)
    header, _, *rows = lines
    assert header.split() == ["seq", "time", "type", "what"]
    assert [int(row.split()[0]) for row in rows] == [event["seq"] for chunk in chunks for event in chunk]
    assert max(map(len, rows)) <= 100 and any(re.search(SYSTEMS_LINE, row) for row in rows)
    assert any(re.search("Confirmed +74978b80 Ingeniería de Sistemas$", row) for row in rows)


def test_following_the_log_widens_the_columns_for_a_longer_event_number(cluster):
    event = {"epoch": 1, "ts": 0, "actor": "server:a", "type": "EpochStarted", "body": {}}
    with terminal(100) as lines:
        print_events_as_they_arrive(cluster / "server-a", [[event | {"seq": seq}] for seq in (99_999, 100_000)])
    for header, row in (lines[0:3:2], lines[3:6:2]):
        assert row.index("EpochStarted") == header.index("type")
    assert lines[-1].startswith("100000  ")


def test_following_the_log_never_breaks_an_event_name(cluster):
    event = {"seq": 1, "epoch": 1, "ts": 0, "actor": "server:a", "body": {}}
    names = ["EpochStarted", "DirectoryActivated", "AnEventOfAnotherApplication", "Expired"]
    with terminal(100) as lines:
        print_events_as_they_arrive(cluster / "server-a", [[event | {"type": name}] for name in names])
    types = [line.split()[2] for line in lines if " " in line]
    assert types == ["type", *names[:2], "type", *names[2:]]


def test_log_tail_names_the_course_of_a_request_that_precedes_the_printed_events(tmp_path):
    assert aulario("init", "--dir", tmp_path, "--base-port", find_free_base_port()).returncode == 0
    driver = Driver(RoomsMachine(default_catalog()))
    driver.begin_epoch()
    requirements = Requirements(20, hours=parse_meeting_times(["MO 08:00-10:00"]))
    driver.allocate(ALGEBRA, 1, 0, fit=requirements, program="Algebra", program_id=1, term="2025-2")
    amendment = Amendment(1, ALGEBRA, seats=21)
    driver.do(CorrectPlacements("c1", "2025-2", "operator:ana", "late", amendments=(amendment,)))
    driver.do(Release(ALGEBRA, 1, "operator:ana", "canceled"))
    with closing(LmdbLog.open(tmp_path / "server-a")) as log:
        log.write(LogWrite(driver.batches, commit_seq=driver.batches[-1].last_seq))

    lines = aulario_in_terminal("log", "tail", tmp_path / "server-a", "-n", 3)
    confirmed, corrected, released = (line for line in lines if line[:1].isdigit())
    assert re.search("Confirmed +362546fd Algebra$", confirmed)
    assert re.search("Corrected +362546fd Algebra: enrollment changed from 20", corrected)
    assert re.search("Released +362546fd Algebra: no longer has B01-C01,", released)


def test_a_long_usage_error_is_wrapped(cluster):
    lines = aulario_in_terminal("log", "tail", "no such directory " * 8, cwd=cluster.parent, exit_status=2)
    assert "does not exist" in " ".join(lines)
    assert max(map(len, lines)) <= 100


@pytest.mark.parametrize(
    ("command", "column", "cells"),
    [
        ("replay", "hours", ["all week"]),
        ("log tail -n 20", "type", ["Reserved", "Confirmed"]),
        ("log tail -n 20", "what", ["362546fd", "74978b80"]),
    ],
)
def test_row_with_many_rooms_stays_in_its_columns(tmp_path, command, column, cells):
    assert aulario("init", "--dir", tmp_path, "--base-port", find_free_base_port()).returncode == 0
    driver = Driver(RoomsMachine(default_catalog()))
    driver.begin_epoch()
    driver.allocate(ALGEBRA, 10, 70, program="Medicina", program_id=1)
    driver.allocate(SYSTEMS, 1, 0, program="Ingeniería de Sistemas", program_id=2)
    with closing(LmdbLog.open(tmp_path / "server-a")) as log:
        log.write(LogWrite(driver.batches, commit_seq=driver.batches[-1].last_seq))

    lines = aulario_in_terminal(*command.split(), "--dir", tmp_path)
    header = lines[next(index for index, line in enumerate(lines) if line.startswith("─")) - 1]
    starts = [line.index(cell) for line in lines for cell in cells if cell in line]
    assert len(starts) >= 2 and set(starts) == {header.index(column)}
    assert max(map(len, lines)) <= 100
