"""The systemd units of docs/operate/install.md work."""

import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from es.file_descriptors import RESERVED
from nodes.rooms.permissions import PROGRAMS
from nodes.transport.connection_limits import limits_for_descriptor_count
from ops.errors import INTEGRITY, REFUSED, USAGE
from tests.unit.ops.command import aulario


def test_unit_does_not_restart_after_errors_that_need_an_operator(tmp_path: Path) -> None:
    assert aulario("init", "--dir", tmp_path / "c").returncode == 0
    assert aulario("init", "--dir", tmp_path / "c", "--systemd").returncode == 0
    unit = (tmp_path / "c/systemd/aulario-server-a.service").read_text(encoding="utf-8")
    settings = dict(line.split("=", 1) for line in unit.splitlines() if "=" in line)
    assert settings["RestartPreventExitStatus"].split() == [str(status) for status in (REFUSED, USAGE, INTEGRITY)]
    assert (
        limits_for_descriptor_count(int(settings["LimitNOFILE"]) - RESERVED, [PROGRAMS], principals=10)[PROGRAMS].peers
        > 0
    )


@pytest.mark.skipif(shutil.which("systemd-analyze") is None, reason="needs systemd-analyze: apt-get install systemd")
def test_systemd_accepts_the_units(tmp_path: Path) -> None:
    directory = tmp_path / "with a blank" / "c"
    assert aulario("init", "--dir", directory).returncode == 0
    written = subprocess.run(
        [Path(sys.executable).with_name("aulario"), "init", "--dir", directory, "--systemd"],
        capture_output=True,
        text=True,
        check=True,
        timeout=60,
    ).stdout.splitlines()
    assert len(written) == 7
    verified = subprocess.run(["systemd-analyze", "verify", *written], capture_output=True, text=True, timeout=60)
    complaints = [line for line in verified.stderr.splitlines() if str(directory) in line or "aulario" in line]
    assert (verified.returncode, complaints) == (0, [])
