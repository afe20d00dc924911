"""On another system than Linux, the first command says what it needs."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.unit.ops.command import REPOSITORY
from tests.waiting import WITHIN_S

ADVICE = "Aulario needs Linux: run it in WSL 2 on Windows, or in a container on macOS or Windows."


def run_as_on(platform, directory, *command):
    """Run a command whose Python reports another platform and lacks the Unix modules."""
    (directory / "sitecustomize.py").write_text(
        f"import sys; sys.platform = {platform!r}; sys.modules.update(fcntl=None, resource=None)"
    )
    variables = {"PATH": os.environ["PATH"], "PYTHONPATH": str(directory)}
    return subprocess.run(command, cwd=REPOSITORY, env=variables, capture_output=True, text=True, timeout=WITHIN_S)


@pytest.mark.parametrize("platform", ["darwin", "win32"])
@pytest.mark.parametrize("command", [[Path(sys.executable).with_name("aulario")], [sys.executable, "-m", "aulario"]])
def test_command_prints_one_sentence(tmp_path, platform, command):
    process = run_as_on(platform, tmp_path, *command, "--help")
    assert (process.returncode, process.stdout, process.stderr) == (1, "", f"{ADVICE}\n")


def test_make_stops_before_installing_anything(tmp_path):
    venv = tmp_path / "venv"
    process = run_as_on("darwin", tmp_path, "make", "setup", f"PYTHON={sys.executable}", f"VENV={venv}")
    assert (process.returncode, process.stderr.splitlines()[0]) == (2, ADVICE)
    assert not venv.exists()
