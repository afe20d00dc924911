"""tests.prove.installations chooses the right Python and dependency versions, and detects a failing command."""

import sys
from pathlib import Path

import pytest

from tests.packaging.environments import Environment, pinned
from tests.prove import installations
from tests.prove.user_session import UserSession


def program(path: Path, script: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f"#!/bin/sh\n{script}\n")
    path.chmod(0o755)


def test_supported_pythons_are_found_on_path_and_in_pyenv(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    program(tmp_path / "bin/python3.100", "echo 3 100 0")
    program(tmp_path / "bin/python3.101", "exit 127")
    program(tmp_path / "bin/python3.102-config", "echo 3 102 0")
    program(tmp_path / "pyenv/versions/3.9.1/bin/python3", "echo 3 9 1")
    program(tmp_path / "pyenv/versions/3.99.2/bin/python3", "echo 3 99 2")
    monkeypatch.setenv("PATH", str(tmp_path / "bin"))
    monkeypatch.setenv("PYENV_ROOT", str(tmp_path / "pyenv"))
    pythons = installations.supported_pythons(installations.candidate_paths())
    assert [python.version for python in pythons] == [sys.version_info[:3], (3, 99, 2), (3, 100, 0)]


def test_every_locked_version_is_at_least_the_declared_minimum() -> None:
    def numbers(version: str) -> list[int]:
        return [int(number) for number in version.split(".")]

    locked = pinned("requirements-dev.lock")
    minimums = dict(pin.split("==") for pin in installations.lowest_requirements())
    assert [name for name, minimum in minimums.items() if numbers(locked[name][0]) < numbers(minimum)] == []


def test_user_session_records_nonzero_exits_tracebacks_and_missing_output(tmp_path: Path) -> None:
    program(tmp_path / "bin/aulario", 'echo "$1" >&2; exit "$2"')
    session = UserSession(Environment(tmp_path, tmp_path), tmp_path)
    for arguments in ("fine 0", "fine 1", "Traceback 0", "other 0"):
        session._command(arguments, "fine")
    assert session.problems == [
        "aulario fine 1: exit status 1: fine",
        "aulario Traceback 0: exit status 0: Traceback",
        "aulario other 0: the output lacks 'fine'",
    ]
