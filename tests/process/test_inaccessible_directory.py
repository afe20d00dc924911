"""A permission error on the path of an open log or message store is a warning, and hides no later loss."""

import subprocess
import sys
from contextlib import suppress

import pytest

from ops.config.web_address import local_web_interface
from tests.process.running_cluster import aulario, cluster, environ, wait_for
from tests.unit.ops.command import REPOSITORY, WITHOUT_ROOT_FILE_ACCESS
from tests.waiting import WITHIN_S
from tests.web.client import Client

LOG = """
from es.log.base import LogWrite, NodeIdentity
from es.log.lmdb_log import FIRST_BYTES, LmdbLog
from es.replication.effects import PersistWrite
from nodes.replication.log_writer import LogWriter

writer = LogWriter(LmdbLog.create(data, NodeIdentity("c", "a", "a1")), data, lambda seconds: None)

def write(number):  # so large that the file must grow
    writer.submit(PersistWrite(number, LogWrite(records=[(str(number), bytes(FIRST_BYTES))])))
    select.select([writer.ready_fd], [], [])
    assert writer.last_durable_serial() == number
"""
MESSAGE_STORE = """
from nodes.chat.message_database import MessageDatabase, MessageRecord

data.mkdir()
database = MessageDatabase(data, "chat")

def write(number):
    assert database.run_jobs([lambda db: db.add(MessageRecord("group", number, "user:ana", "hello", 1))]) == ["OK"]
"""
SCRIPT = """
import pathlib, select, sys
data = pathlib.Path(sys.argv[1], "data")
%s
data.parent.chmod(0o600)
try:
    write(1)
    write(2)
finally:
    data.parent.chmod(0o700)
print("written")
data.rename(data.with_name("moved"))
write(3)
"""
IMPATIENT_COMMAND = """
import runpy
from ops.web.api import handler_context
from ops.web.live import log_follower

handler_context.STALE_S, log_follower.RETRY_S = 3, 0.1
runpy.run_module("ops.cli", run_name="__main__")
"""


@pytest.mark.parametrize(("storage", "file_count"), [(LOG, 1), (MESSAGE_STORE, 2)], ids=["log", "message store"])
def test_writes_continue_with_one_warning_per_file_until_it_is_gone(tmp_path, storage, file_count):
    command = [*WITHOUT_ROOT_FILE_ACCESS, sys.executable, "-c", SCRIPT % storage, tmp_path]
    result = subprocess.run(command, cwd=REPOSITORY, capture_output=True, text=True, timeout=WITHIN_S, check=False)
    assert result.stdout == "written\n", result.stderr
    assert result.stderr.count("could not check") == result.stderr.count("Permission denied") == file_count
    assert "disappeared while in use" in result.stderr.splitlines()[-1]


def test_web_interface_answers_503_and_resumes_once_access_is_restored(tmp_path):
    directory = tmp_path / "srv/cluster"
    directory.parent.mkdir()
    with cluster(directory, "--faculties", 1, "--profile", "slow") as running:
        token = aulario("web", "token", "new", "sis", "--as", "program:1/*", "--dir", directory).stdout.strip()
        headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
        client = Client(local_web_interface(running.config).url)

        def book():
            with suppress(ConnectionRefusedError):
                return client.request(
                    "PUT", "/api/faculties/1/requests/r", b'{"program": "A", "classrooms": 1}', headers
                )

        command = [*WITHOUT_ROOT_FILE_ACCESS, sys.executable, "-c", IMPATIENT_COMMAND, "web", "--dir", directory]
        web = subprocess.Popen(command, cwd=REPOSITORY, env=environ())
        try:
            wait_for(lambda: (response := book()) and response.status == 200, "a booking")
            directory.parent.chmod(0o600)
            assert book().status == 503
            wait_for(lambda: "cannot read the log" in book().text, "the end of the log's readers")
            directory.parent.chmod(0o700)
            wait_for(lambda: book().status == 200, "a booking after the repair")
        finally:
            directory.parent.chmod(0o700)
            web.terminate()
            web.wait(WITHIN_S)
