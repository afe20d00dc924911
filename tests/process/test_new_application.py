"""The example programs in docs/develop/new-application.md run and print the output shown."""

import os
import re
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from ops.lab.scratch_directory import find_free_base_port
from tests.process.reader import HOME, normalized
from tests.process.running_cluster import REPOSITORY, WITHIN_S, environ

PAGE = (REPOSITORY / "docs/develop/new-application.md").read_text(encoding="utf-8")
PROGRAMS = REPOSITORY / "docs/examples/lockers"
SESSIONS = re.findall(r"^```\n(\$ .*?)^```$", PAGE, re.DOTALL | re.MULTILINE)

ONCE_IN_SYNC = """python -c '
from pathlib import Path
from ops.config.directory import config_in_force
from ops.cluster.status_polling import fetch_status
from tests.process.running_cluster import wait_for
http = config_in_force(Path("cluster")).servers[0].http
wait_for(lambda: (fetch_status(http) or {}).get("in_sync") == ["a", "b"], "both servers in sync")'
"""


@pytest.mark.parametrize("session", SESSIONS, ids=("simulated", "real"))
def test_example_programs_print_the_documented_output(session: str, tmp_path: Path) -> None:
    for program in PROGRAMS.glob("*.py"):
        shutil.copy(program, tmp_path)
    lines = session.splitlines()
    commands = "\n".join(line.removeprefix("$ ") for line in lines if line.startswith("$ "))
    script = commands.replace("kill -9", f"{ONCE_IN_SYNC}kill -9") + "\nwait"
    script = script.replace("aulario init", f"aulario init --base-port {find_free_base_port()}")
    shell = subprocess.Popen(
        ["bash", "-c", script],
        cwd=tmp_path,
        stdout=subprocess.PIPE,
        text=True,
        start_new_session=True,
        env=environ({"PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}"}),
    )
    try:
        printed, _ = shell.communicate(timeout=WITHIN_S)
    except subprocess.TimeoutExpired:
        os.killpg(shell.pid, signal.SIGKILL)
        raise
    expected = "\n".join([*(line for line in lines if not line.startswith("$ ")), ""])
    assert normalized(printed.replace(str(tmp_path), HOME)) == normalized(expected)


def test_example_server_reads_the_timing_variables(tmp_path: Path) -> None:
    (tmp_path / "cluster").mkdir()
    (tmp_path / "cluster/aulario.toml").touch()
    server = subprocess.run(
        [sys.executable, PROGRAMS / "lockers_server.py", "a"],
        cwd=tmp_path,
        capture_output=True,
        text=True,
        timeout=WITHIN_S,
        env=environ({"AULARIO_TIMING_GRACE_MS": "100"}),
    )
    assert "AULARIO_TIMING_GRACE_MS: timing.lease_ms: must be < grace_ms" in server.stderr


def test_page_shows_the_example_front_end_unchanged() -> None:
    [listing] = re.findall(r"^```python\n(class .*?)^```$", PAGE, re.DOTALL | re.MULTILINE)
    assert listing in (PROGRAMS / "lockers_server.py").read_text(encoding="utf-8")
