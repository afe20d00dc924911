"""An undo stops its import, loads the history once, and is sent on one connection with a progress bar."""

import subprocess
import sys
from itertools import count
from threading import Event

import pytest

from nodes.rooms.clients.connection import PrimaryConnection
from nodes.rooms.clients.sender import Sender
from nodes.rooms.principals import OPERATOR
from nodes.rooms.wire.messages import DirectoryRequest
from ops.services.imports.undo_sending import UndoSender
from ops.web.rooms.pages.uploads import import_undo
from projections.rooms.commands import ACCEPTED, Reserve
from projections.rooms.directory.commands import SUPERSEDED
from projections.rooms.directory.events import ImportStarted
from projections.rooms.domain.attribution import Attribution
from tests.process.running_cluster import wait_for

NUMBERS = count(1)


class RunningImport:
    """An import that sends one row whenever the test asks."""

    def __init__(self, site, term):
        self.id, self.term, self.sender = f"list-{next(NUMBERS)}", term, Sender(site.cluster.config)
        self.sender.send(DirectoryRequest(self.id, ImportStarted(self.id, term, (1,))), OPERATOR)
        for _ in range(5):
            assert self.send_row().status == ACCEPTED
        self.undo_path = f"/importaciones/{self.id}/deshacer"

    def send_row(self):
        name, faculty = f"Row {next(NUMBERS)}", self.sender.config.faculty(1).name
        row = Reserve(
            name, 1, faculty, 0, name, self.term, 1, 0, accept=True, attribution=Attribution(import_id=self.id)
        )
        return self.sender.send(row, OPERATOR)


@pytest.fixture
def running(site):
    running = RunningImport(site, f"undo-{next(NUMBERS)}")
    assert len(site.rows("undo-import", running.id, "--dry-run")) == 5
    return running


def test_command_stops_the_import(site, running):
    assert len(site.rows("undo-import", running.id, "--yes")) == 5
    assert running.send_row().code == SUPERSEDED


def test_undo_leaves_a_later_import_running(site, running):
    later = RunningImport(site, running.term)
    site.run("undo-import", running.id, "--yes")
    assert later.send_row().status == ACCEPTED


def test_undo_leaves_an_import_running_that_starts_just_before_the_stop(site, running, monkeypatch):
    stop_import, later = UndoSender.stop_import, []

    def start_another_import_first(*values):
        later.append(RunningImport(site, running.term))
        stop_import(*values)

    monkeypatch.setattr(UndoSender, "stop_import", start_another_import_first)
    site.browse(running.undo_path, language="en").click("Undo the import")
    wait_for(lambda: not site.rows("undo-import", running.id, "--dry-run"), "the undo")
    assert later[0].send_row().status == ACCEPTED


def test_page_shows_progress_and_undoes_rows_that_follow_its_plan(site, running, check_look, monkeypatch):
    stop_import, may_stop = UndoSender.stop_import, Event()
    monkeypatch.setattr(UndoSender, "stop_import", lambda *values: may_stop.wait(110) and stop_import(*values))
    monkeypatch.setattr(import_undo, "SETTLE_PATIENCE_S", 0)
    page = site.browse(running.undo_path, language="en")
    page.click("Undo the import")
    assert "is being undone" in page.text("#undo")
    check_look(page, "undo-progress")
    assert running.send_row().status == ACCEPTED
    may_stop.set()

    wait_for(lambda: "Nothing is left" in site.browse(running.undo_path, language="en").text("#undo"), "the undo")
    assert running.send_row().code == SUPERSEDED


def test_all_batches_use_the_kept_connection_of_the_interface(site, running, monkeypatch):
    ask, connections = PrimaryConnection.ask, []

    def record_connection(connection, *values, **options):
        connections.append(connection)
        return ask(connection, *values, **options)

    monkeypatch.setattr(PrimaryConnection, "ask", record_connection)
    monkeypatch.setattr("nodes.rooms.clients.sender.BATCH_MAX", 2)
    site.browse(running.undo_path, language="en").click("Undo the import")
    wait_for(lambda: not site.rows("undo-import", running.id, "--dry-run"), "the undo")
    assert len(connections) > 2
    assert set(connections) == {connections[0]}


COUNT_LOADS = """
import sys
from ops import cli
from ops.log import reader

read = reader.SnapshotFiles.read
reader.SnapshotFiles.read = lambda files, model: print("loads", type(model).__name__, flush=True) or read(files, model)
cli.main()
"""


def test_commands_load_the_history_once(site, running):
    room = running.send_row().classrooms[0]
    for words in (
        ("undo-import", running.id, "--yes"),
        ("room", "close", room, "--term", running.term, "--reason", "leak"),
    ):
        command = sys.executable, "-c", COUNT_LOADS, *words, "--dir", site.cluster.directory
        result = subprocess.run(command, capture_output=True, text=True, check=True)
        assert result.stdout.count("loads RequestHistory") == 1
        assert "no up-to-date log" not in result.stderr
