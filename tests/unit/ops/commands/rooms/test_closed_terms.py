"""A command that reads a closed term shows its last allocations, or says how to see them."""

import re
from contextlib import closing

import pytest

from es.log.base import LogWrite, NodeIdentity
from es.log.lmdb_log import LmdbLog
from projections.rooms.commands import CloseTerm
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import TimeZoneChosen
from tests.unit.ops.command import aulario
from tests.unit.rooms.fall_campus import ANA, MO_WE, TERM, FallCampus

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    campus = FallCampus(40, 40)
    campus.begin_epoch()
    campus.do(ChangeDirectory("zone", TimeZoneChosen("UTC"), ANA))
    campus.book("Algebra", *MO_WE)
    campus.set_log_time("2027-01-15")
    campus.do(CloseTerm(TERM, ANA, drops_meetings=True))
    data_dir = tmp_path_factory.mktemp("closed")
    with closing(LmdbLog.create(data_dir, NodeIdentity("campus", "a", "a1"))) as log:
        log.write(LogWrite(campus.batches, commit_seq=campus.batches[-1].last_seq))

    def run(command):
        process = aulario(*command.split(), data_dir, environ={"AULARIO_NOW": "2027-02-01"})
        assert process.returncode == 0, process.stderr
        return process

    return run


@pytest.mark.parametrize(
    "command",
    [
        f"replay --term {TERM}",
        "replay --since 0",
        f"allocations --term {TERM} -o json",
        "allocations --room A-1",
        "room list --taken",
        "program list",
    ],
)
def test_note_gives_options_or_a_command_that_shows_the_allocations(run, command):
    process = run(command)
    assert "A-1" not in process.stdout
    note = re.search(rf"note: term {TERM} was closed at .*", process.stderr)[0]
    other_command = re.search("`aulario (.*)`", note)
    advice = other_command[1] if other_command else f"{command} {re.search('(--.*) to see', note)[1]}"
    advised = run(advice)
    assert "Algebra" in advised.stdout and "A-1" in advised.stdout
    assert "note: term" not in advised.stderr


@pytest.mark.parametrize("command", ["room week", "room week --on 2026-10-05", "room week -o ics", "explain A-1"])
def test_last_allocations_are_shown(run, command):
    assert "Algebra" in run(command).stdout


def test_result_that_is_empty_for_another_reason_has_no_note(run):
    assert "note" not in run("allocations --room A-2").stderr
