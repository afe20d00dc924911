"""`aulario tour` with real processes, up to its first failover."""

from __future__ import annotations

import re
import shlex
import subprocess
from pathlib import Path

from ops.config.directory import read_process_ids
from ops.lab.drills.faults import is_process_alive
from tests.process.running_cluster import spawn, wait_for
from tests.unit.ops.command import aulario, json_lines
from tests.waiting import WITHIN_S


def test_tour_survives_its_failover_prints_a_working_audit_command_and_cleans_up(tmp_path):
    scratch, own_cluster, console = tmp_path / "with space", tmp_path / "own", tmp_path / "stderr"
    scratch.mkdir()
    settings = {
        "AULARIO_TIMING_PROFILE": "slow",
        "AULARIO_DIR": str(own_cluster),
        "AULARIO_KEYS": str(own_cluster / "keys"),
        "TMPDIR": str(scratch),
        "PATH": "",
    }
    with spawn("tour", settings=settings, stderr=console) as tour:
        try:
            welcome = ""
            while "Ctrl-C" not in welcome:
                line = tour.stdout.readline()
                assert line, console.read_text()
                welcome += line
            assert re.search(r"http://127\.0\.0\.1:\d+/entrar#", welcome)
            assert "apt-get install prometheus" in welcome

            [command] = re.findall(r".* replay --.*", welcome)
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
            pids = read_process_ids(directory).values()
        finally:
            tour.terminate()
        assert tour.wait(WITHIN_S) == 0, console.read_text()

    assert not any(map(is_process_alive, pids))
    assert list(scratch.iterdir()) == []
    assert not own_cluster.exists()
