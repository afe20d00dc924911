"""strace shows that each server flushes each batch between the request and its reply."""

import re
import shutil
import signal
import subprocess
import time
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import NamedTuple

import pytest

from tests.process.running_cluster import RunningCluster, wait_for
from tests.process.verdict import Journal
from tests.process.wire_client import Clients, ack, sol

CLUSTER = ("--faculties", 0)
SETTINGS = {"AULARIO_TIMING_PROFILE": "slow", "AULARIO_TIMING_SHRINK_MS": "60000", "AULARIO_TIMING_GRACE_MS": "61000"}
"""The backup is waited for, however slow strace makes it."""
TRANSACTIONS = 15
FLUSHES = "fdatasync|fsync|msync"
CALL = re.compile(rf"^\s*\d+\s+(?P<began>\d+\.\d+) ({FLUSHES})\(.*= 0 <(?P<took>\d+\.\d+)>$")
RESUMED = re.compile(rf"^\s*\d+\s+(?P<ended>\d+\.\d+) <\.\.\. ({FLUSHES}) resumed>\).*= 0 <(?P<took>\d+\.\d+)>$")


class Flush(NamedTuple):
    """One disk flush by a server, with wall-clock times in seconds."""

    began_s: float
    ended_s: float


class Watched:
    """A server under strace."""

    def __init__(self, pid: int, trace: Path) -> None:
        self._trace = trace
        stderr_path = trace.with_suffix(".stderr")
        with stderr_path.open("wb") as stderr:
            calls = f"trace={FLUSHES.replace('|', ',')}"
            command = ["strace", "-f", "-ttt", "-T", "-e", calls, "-o", str(trace), "-p", str(pid)]
            self._strace = subprocess.Popen(command, stderr=stderr)
        wait_for(lambda: "attached" in stderr_path.read_text() or self._strace.poll() is not None, "strace is attached")
        if self._strace.poll() is not None:
            pytest.skip(f"strace may not look at a process here: {stderr_path.read_text().strip()}")

    def flushes(self) -> list[Flush]:
        """Return the successful flushes, in order."""
        flushes = []
        for line in self._trace.read_text().splitlines():
            if call := CALL.match(line):
                began_s = float(call["began"])
                flushes.append(Flush(began_s, began_s + float(call["took"])))
            elif resumed := RESUMED.match(line):
                ended_s = float(resumed["ended"])
                flushes.append(Flush(ended_s - float(resumed["took"]), ended_s))
        return flushes

    def has_written_up_to(self, at_s: float) -> bool:
        """Return whether the trace includes a flush that ended at or after `at_s`."""
        return any(flush.ended_s >= at_s for flush in self.flushes())

    def close(self) -> None:
        """Detach strace."""
        self._strace.send_signal(signal.SIGINT)
        self._strace.wait()


@pytest.fixture
def watched(running: RunningCluster, tmp_path: Path) -> Iterator[list[Watched]]:
    """Attach strace to both servers."""
    if shutil.which("strace") is None:
        pytest.skip("strace is not installed: apt-get install strace")
    all_watched: list[Watched] = []
    try:
        for server in running.complete_status()["servers"]:
            all_watched.append(Watched(server["pid"], tmp_path / server["name"]))
        yield all_watched
    finally:
        for traced_server in all_watched:
            traced_server.close()


@pytest.mark.parametrize("pattern", ["async", "lbb"])
def test_each_server_flushes_the_batch_before_the_reply_arrives(
    running: RunningCluster, clients: Clients, journal: Journal, term: str, pattern: str, watched: list[Watched]
) -> None:
    client = clients.peer(pattern, running.active()["requests"])
    steps = []
    for _ in range(TRANSACTIONS):
        request = sol(term, 1, 0)
        for message in (request, ack(request)):  # one at a time: each step is a batch of its own
            sent_s = time.time()
            answer = client.ask(message)
            steps.append((sent_s, time.time()))
        assert journal.saw(request["faculty_id"], answer)["status"] == "ACCEPTED"
    assert answer["recibo"]["copias"] == len(watched)
    for server in watched:
        wait_for(partial(server.has_written_up_to, steps[-1][0]), "strace has written it all")
        flushes = server.flushes()
        for sent_s, replied_s in steps:
            assert any(sent_s <= flush.began_s and flush.ended_s <= replied_s for flush in flushes), "not flushed"
