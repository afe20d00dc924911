"""`aulario tour` with real processes, up to its first failover, and the things that it suggests to try."""

import os
import re
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

from ops.config.directory import read_process_ids
from ops.lab.drills.faults import is_process_alive
from tests.process.running_cluster import spawn, wait_for
from tests.time_zones import NO_ZONE
from tests.unit.ops.command import aulario, json_lines
from tests.waiting import WITHIN_S
from tests.web.client import Client, Upload

# An open connection reports the deleted keys only if it checks them in time, so this looks for its thread instead.
INTERRUPTED_TOUR = """
import os, pkgutil, signal, sys, threading
from unittest.mock import patch
from ops.lab.tour.command import tour

def report_threads(event, arguments):
    if event == "shutil.rmtree" and os.path.basename(arguments[0]).startswith("aulario-tour-"):
        print("threads:", *(thread.name for thread in threading.enumerate()))

def call_and_interrupt(*arguments, **options):
    function(*arguments, **options)
    if os.getpid() == tour_pid:
        signal.raise_signal(signal.SIGINT)

tour_pid = os.getpid()
function = pkgutil.resolve_name(sys.argv[1])
sys.addaudithook(report_threads)
with patch(sys.argv[1], call_and_interrupt):
    tour([])
"""


def follow_the_suggestions(page):
    page.goto("/hoy")
    page.click("Watch the next failover")
    assert "no time zone" not in page.text("main").lower()
    assert re.search("Last failovers.*Detection.* ms", page.text("main"))

    page.goto("/hoy")
    page.click("Find a room for a class")
    page.click(page.find_all("#remedies a.button")[0])
    page.fill("#motivo", "Make room")
    page.submit()
    page.submit()
    page.goto("/hoy")
    page.click("Find a room for a class")
    page.click(page.find("#remedies button"))
    page.submit()
    assert page.text("h1").startswith("Cátedra de Paz 01 in ")

    page.goto("/hoy")
    assert page.text("#tour-book") == "Book a room"
    changed_list = page.click("Download the list")
    page.click("Import a changed list")
    page.upload("#archivo", Upload(changed_list.filename, changed_list.content))
    page.submit()
    assert re.search(r"1 new\s*2 changed\s*310 unchanged.*All 313 sections get a room", page.text("main"))
    page.submit()
    assert "The import is complete" in page.text("main")

    page.goto("/hoy")
    page.click("Close a room")
    page.check('[value="Nogal 101"]')
    page.fill("#motivo", "Leak")
    page.submit()
    page.submit()
    assert re.search(r"Done\. \d+ sections got other rooms", page.text("main"))


def approve_the_lecturers_request(page, lecturer_link):
    page.goto("/hoy")
    assert page.text("#approvals h2") == "3 requests to approve"
    page.check("Repaso para el parcial")
    page.click("Approve selected")

    lecturer = Client(lecturer_link[1], "en")
    lecturer.sign_in(lecturer_link[0])
    lecturer.click("My week")
    assert lecturer.texts(".outcome b") == ["Booked"]
    assert "instead of Ceiba 102" in lecturer.text("#week")


def test_tour_survives_its_failover_prints_a_working_audit_command_and_cleans_up(tmp_path):
    scratch, own_cluster, console = tmp_path / "with space", tmp_path / "own", tmp_path / "stderr"
    scratch.mkdir()
    settings = {
        "AULARIO_TIMING_PROFILE": "slow",
        "AULARIO_DIR": str(own_cluster),
        "AULARIO_KEYS": str(own_cluster / "keys"),
        "TMPDIR": str(scratch),
        "PATH": "",
        "TZ": "UTC",
        **NO_ZONE,
    }
    with spawn("tour", settings=settings, stderr=console) as tour:
        try:
            welcome = ""
            while "Ctrl-C" not in welcome:
                line = tour.stdout.readline()
                assert line, console.read_text()
                welcome += line
            link, lecturer_link = re.finditer(r"(http://127\.0\.0\.1:\d+)/entrar#\S+", welcome)
            # Only a path, which cannot be broken, may be longer.
            assert all(len(line) <= 100 or str(scratch) in line for line in welcome.splitlines())
            assert "apt-get install prometheus" in welcome

            [command] = re.findall(r".* replay --.*", welcome.replace("\\\n", ""))
            audit = subprocess.run(command, shell=True, env={}, cwd="/", capture_output=True, timeout=WITHIN_S)
            assert audit.returncode == 0, audit.stderr
            assert "Reparación del techo" in audit.stdout.decode()

            directory = Path(shlex.split(command)[-1])
            recovery = re.compile(r"killing the primary.*failover: .*second copy is back", re.DOTALL)
            wait_for(lambda: recovery.search(console.read_text()), "a failover, and the return of the killed server")

            def has_served_since_the_failover():
                events = json_lines(aulario("log", "export", directory / "server-a").stdout)
                types = [event["type"] for event in events]
                last_epoch = max(index for index, name in enumerate(types) if name == "EpochStarted")
                return "Expired" in types and {"Reserved", "Confirmed", "Released"} <= set(types[last_epoch:])

            wait_for(has_served_since_the_failover, "every kind of traffic")

            page = Client(link[1], "en")
            page.sign_in(link[0])
            follow_the_suggestions(page)
            approve_the_lecturers_request(page, lecturer_link)
            pids = read_process_ids(directory).values()
        finally:
            tour.terminate()
        assert tour.wait(WITHIN_S) == 0, console.read_text()

    assert not any(map(is_process_alive, pids))
    assert list(scratch.iterdir()) == []
    assert not own_cluster.exists()


@pytest.mark.parametrize(
    "last_call",
    [
        "nodes.rooms.clients.direct.DirectClient.__init__",
        "ops.lab.tour.client.TourClient.populate_term",
        "ops.lab.tour.command.print_welcome",
    ],
)
def test_interrupted_tour_closes_its_connections_before_deleting_their_keys(tmp_path, last_call):
    environment = os.environ | {"AULARIO_TIMING_PROFILE": "slow", "TMPDIR": str(tmp_path), "PATH": ""}
    command = [sys.executable, "-c", INTERRUPTED_TOUR, last_call]
    tour = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=WITHIN_S)
    assert tour.stdout.endswith("threads: MainThread\n"), tour.stderr
    assert "key" not in tour.stderr
