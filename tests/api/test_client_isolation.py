"""The Python client loads no server package, because a program may have its own `ops`, or run on Windows."""

import subprocess
import sys

import pytest

import aulario
from aulario._library import client
from ops.lists.files import tables
from tests.api.writing import writer as writer
from tests.waiting import WITHIN_S

SCRIPT = """
import sys
from contextlib import suppress
import aulario
from aulario import *

term, log_directory, target, token = sys.argv[1:]
with aulario.connect(target, token=token or None) as client:
    booking = client.book("Art", faculty=1, term=term, when="Mo 8-10")
    client.change(booking.id, faculty=1, when="Mo 10-12", reason="Clash")
    assert client.meetings(booking.id, faculty=1)
    client.release(booking.id, faculty=1, reason="Cancelled")
    confirmed = client.confirm(client.hold("Law", faculty=1, term=term, when="Tu 8-10").id, faculty=1)
    client.reject(client.hold("Music", faculty=1, term=term, when="We 8-10").id, faculty=1)
    for rows in "list.csv", [{"faculty": 1, "program": "Botany", "hours": "Th 8-10"}]:
        for plan in True, False:
            assert client.import_sections(term, rows, plan=plan, force=True).sections
    [section] = client.import_sections(term, "10.csv").sections
    client.change(section.transaction_id, faculty=2, seats=5, reason="Fewer")
    client.import_sections(term, "20.csv")
    [question] = client.questions(term)
    assert client.settle(question, use_list=False).receipt
    for path in "absent.csv", "empty.csv", "large.csv":
        with suppress(aulario.InvalidArgument):
            client.import_sections(term, path)
            sys.exit(f"{path} was accepted")
    assert client.bookings(term=term) and list(client.events())
log = aulario.open_log(log_directory)
assert log.bookings() and log.meetings(confirmed.id, faculty=1) and list(log.events())
log.close()
print(*{"es", "nodes", "ops", "projections", "grafana", "lmdb", "zmq"} & sys.modules.keys())
"""


@pytest.mark.parametrize("kind", ["directory", "url"])
def test_no_public_call_loads_a_server_package(api, writer, tmp_path, kind):
    calls = [name for name in (*aulario.__all__, *dir(aulario.Client)) if name[0].islower()]
    assert [name for name in calls if f".{name}(" not in SCRIPT] == []

    (tmp_path / "list.csv").write_text("Faculty,Course,Hours\n1,Algebra,Fr 8-10\n")
    for seats in 10, 20:
        (tmp_path / f"{seats}.csv").write_text(f"Faculty,Course,Hours,Students\n2,Drama,Sa 8-10,{seats}\n")
    (tmp_path / "empty.csv").touch()
    with (tmp_path / "large.csv").open("wb") as file:
        file.truncate(tables.FILE_MB_MAX * 1_000_000 + 1)
    target = (api.url, writer.token) if kind == "url" else (api.directory, "")
    command = [sys.executable, "-c", SCRIPT, writer.term, api.cluster.config.servers[0].data, *target]
    process = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=WITHIN_S)
    assert process.returncode == 0, process.stderr
    assert process.stdout.split() == []


def test_client_and_server_have_the_same_file_size_limit():
    assert client.FILE_MB_MAX == tables.FILE_MB_MAX
