"""On another system than Linux, or with an older Python, the first command says what it needs."""

import ast
import os
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest

from aulario.platform_check import PYTHON_MIN
from tests.unit.ops.command import REPOSITORY
from tests.waiting import WITHIN_S

ADVICE = "Aulario needs Linux: run it in WSL 2 on Windows, or in a container on macOS or Windows."
PYTHON_ADVICE = (
    "Aulario needs Python 3.15 or newer, not 3.11: install it, and run `make setup PYTHON=/path/to/python3.15`."
)
OLD_VERSION = "sys.version_info = (3, 11, 2, 'final', 0)"
COMMANDS = [[Path(sys.executable).with_name("aulario")], [sys.executable, "-m", "aulario"]]


def run_after(statement, directory, *command):
    """Run a command whose Python executes a statement at startup."""
    (directory / "sitecustomize.py").write_text(f"import os, sys\n{statement}")
    variables = {"PATH": os.environ["PATH"], "PYTHONPATH": str(directory)}
    return subprocess.run(command, cwd=REPOSITORY, env=variables, capture_output=True, text=True, timeout=WITHIN_S)


def pretend_platform(platform):
    return f"sys.platform = {platform!r}; sys.modules.update(fcntl=None, resource=None)"


@pytest.mark.parametrize("platform", ["darwin", "win32"])
@pytest.mark.parametrize("command", COMMANDS)
def test_command_prints_one_sentence(tmp_path, platform, command):
    process = run_after(pretend_platform(platform), tmp_path, *command, "--help")
    assert (process.returncode, process.stdout, process.stderr) == (1, "", f"{ADVICE}\n")


@pytest.mark.parametrize("command", [*COMMANDS, [sys.executable, "-c", "import aulario"]])
def test_older_python_gets_one_line(tmp_path, command):
    process = run_after(OLD_VERSION, tmp_path, *command, "--help")
    assert (process.returncode, process.stdout, process.stderr) == (1, "", f"{PYTHON_ADVICE}\n")


@pytest.mark.parametrize("path", ["aulario/__init__.py", "aulario/platform_check.py", "nodes/process/version.py"])
def test_older_python_can_parse_what_runs_before_the_check(path):
    assert ast.parse((REPOSITORY / path).read_text(), feature_version=(3, 8)).body


@pytest.mark.parametrize(("statement", "advice"), [(pretend_platform("darwin"), ADVICE), (OLD_VERSION, PYTHON_ADVICE)])
def test_make_stops_before_installing_anything(tmp_path, statement, advice):
    venv = tmp_path / "venv"
    process = run_after(statement, tmp_path, "make", "setup", f"PYTHON={sys.executable}", f"VENV={venv}")
    assert (process.returncode, process.stderr.splitlines()[0]) == (2, advice)
    assert not venv.exists()


@pytest.mark.slow
def test_make_recreates_only_an_environment_of_an_older_python(tmp_path):
    venv = tmp_path / "venv"
    marker = venv / "installed-package"

    def keeps_environment(statement):
        marker.touch()
        arguments = f"{venv}/.created", "--always-make", f"PYTHON={sys.executable}", f"VENV={venv}"
        process = run_after(statement, tmp_path, "make", *arguments)
        assert process.returncode == 0, process.stderr
        return marker.exists()

    subprocess.run([sys.executable, "-m", "venv", venv], check=True, timeout=WITHIN_S)
    assert keeps_environment("pass")
    assert not keeps_environment(f"if sys.prefix == {str(venv)!r} and os.path.exists({str(marker)!r}): {OLD_VERSION}")


def test_every_file_requires_the_same_python():
    version = "{}.{}".format(*PYTHON_MIN)
    project = tomllib.loads((REPOSITORY / "pyproject.toml").read_text())["project"]
    assert project["requires-python"] == f">={version}"
    assert (REPOSITORY / ".python-version").read_text() == f"{version}\n"
    for path in ("Containerfile", ".github/workflows/ci.yml"):
        assert f"python:{version}-" in (REPOSITORY / path).read_text()
