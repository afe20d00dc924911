"""The commands and systemd units in docs/operate/install.md work."""

from __future__ import annotations

import os
import re
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from es.file_descriptors import RESERVED
from nodes.keys.secret_keys import load_secret
from nodes.rooms import principals
from nodes.rooms.permissions import PROGRAMS
from nodes.transport.connection_limits import limits_within
from ops.terminal.exit_codes import INTEGRITY, REFUSED, USAGE
from tests.fork_server import command_prefix
from tests.unit.ops.command import aulario

DOCS = Path(__file__).parents[2] / "docs"
PAGE = (DOCS / "operate/install.md").read_text(encoding="utf-8")


def test_documented_deployment_gives_each_machine_its_own_systemd_units_and_keys(tmp_path: Path) -> None:
    """Run the page's commands on the first machine. A fake `ssh` uses a local directory for each machine."""
    first_machine, programs = tmp_path / "10.0.0.11", tmp_path / "bin"
    first_machine.mkdir()
    programs.mkdir()
    _write_program(programs / "ssh", f'mkdir -p {tmp_path}/$1\ncd {tmp_path}/$1\nshift\nexec "$@"')
    _write_program(programs / "aulario", f'exec {shlex.join(command_prefix())} "$@"')
    environ = os.environ | {"PATH": f"{programs}:{os.environ['PATH']}", "PYTHONPATH": str(DOCS.parent)}

    def type_in(machine: Path, command: str) -> str:
        arguments = ["bash", "-ec", f"umask 022\n{command}"]
        process = subprocess.run(arguments, cwd=machine, env=environ, check=True, stdout=subprocess.PIPE, text=True)
        return process.stdout

    recipe = PAGE.split("## Create the cluster")[1].split("## Run as services")[0]
    for block in re.findall(r"^```\n(.*?)^```", recipe, re.MULTILINE | re.DOTALL):
        type_in(first_machine, block.replace("/srv/aulario", "."))
    units = {"10.0.0.11": ["server-a", "web"], "10.0.0.12": ["server-b", "web"], "10.0.0.13": ["witness", "faculties"]}
    owners = (
        ("server:a", "operator:local", "faculty:1", "program:1/*"),  # its pages book and import with these
        ("server:b",),
        ("witness", "faculty:1", "program:1/*"),
    )
    for (machine, expected), key_owners in zip(units.items(), owners, strict=True):
        written = type_in(tmp_path / machine, "aulario init --dir cluster --systemd")
        assert re.findall(r"/aulario-([\w-]+)\.service", written.replace("/aulario-backup.service", "")) == expected
        for name in key_owners:
            load_secret(tmp_path / machine / "cluster/keys", principals.principal(name))
    ports = type_in(tmp_path / "10.0.0.12", "aulario config ports --dir cluster -o csv").splitlines()
    assert '10.0.0.11,5555,server-a,requests,"faculty, operator"' in ports
    assert {line.split(",")[0] for line in ports[1:]} == set(units)


def _write_program(path: Path, script: str) -> None:
    path.write_text(f"#!/bin/sh\n{script}\n")
    path.chmod(0o755)


def test_unit_does_not_restart_after_errors_that_need_an_operator(tmp_path: Path) -> None:
    assert aulario("init", "--dir", tmp_path / "c").returncode == 0
    assert aulario("init", "--dir", tmp_path / "c", "--systemd").returncode == 0
    unit = (tmp_path / "c/systemd/aulario-server-a.service").read_text(encoding="utf-8")
    settings = dict(line.split("=", 1) for line in unit.splitlines() if "=" in line)
    assert settings["RestartPreventExitStatus"].split() == [str(status) for status in (REFUSED, USAGE, INTEGRITY)]
    assert limits_within(int(settings["LimitNOFILE"]) - RESERVED, [PROGRAMS], principals=10)[PROGRAMS].peers > 0


@pytest.mark.skipif(shutil.which("systemd-analyze") is None, reason="needs systemd-analyze: apt-get install systemd")
def test_systemd_accepts_the_units(tmp_path: Path) -> None:
    directory = tmp_path / "with a blank" / "c"
    assert aulario("init", "--dir", directory).returncode == 0
    written = subprocess.run(
        [Path(sys.executable).with_name("aulario"), "init", "--dir", directory, "--systemd"],
        capture_output=True, text=True, check=True, timeout=60,
    ).stdout.splitlines()  # fmt: skip
    assert len(written) == 7
    verified = subprocess.run(["systemd-analyze", "verify", *written], capture_output=True, text=True, timeout=60)
    complaints = [line for line in verified.stderr.splitlines() if str(directory) in line or "aulario" in line]
    assert (verified.returncode, complaints) == (0, [])
