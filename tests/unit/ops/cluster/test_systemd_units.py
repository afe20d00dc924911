"""Generated systemd units work whatever the cluster's directory or the installation's path contains."""

import os
import shlex
import shutil
import subprocess
import sys
from dataclasses import replace
from pathlib import Path

import pytest

from nodes.config.cluster import TimingConfig, single_host_config
from ops.cluster.systemd_units import build_units

NAMES = ["l'aula", 'the "new" one', "100% $HOME", "back\\slash", "tab\there", "two\nlines", "año;", "caf\udce9"]


def witness_unit(directory: Path) -> str:
    config = single_host_config(directory, cluster_id="c")
    config.witness.data.mkdir(parents=True)
    [unit] = build_units(config, directory)
    return unit.text


def command_of(unit: str) -> list[str]:
    [line] = [line.removeprefix("ExecStart=") for line in unit.splitlines() if line.startswith("ExecStart=")]
    return shlex.split(line.replace("$$", "$").replace("%%", "%"))


@pytest.mark.skipif(shutil.which("systemd-analyze") is None, reason="needs systemd-analyze: apt-get install systemd")
def test_systemd_accepts_unusual_paths(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    files = [tmp_path / f"unusual-{number}.service" for number in range(len(NAMES))]
    for name, file in zip(NAMES, files, strict=True):
        program = tmp_path / name / "aulario"
        program.parent.mkdir()
        program.touch(0o755)
        monkeypatch.setattr(sys, "argv", [str(program)])
        file.write_text(witness_unit(tmp_path / name / "cluster"), encoding="utf-8")
    result = subprocess.run(["systemd-analyze", "verify", *files], capture_output=True, timeout=60)
    assert (result.returncode, [line for line in result.stderr.splitlines() if b"unusual-" in line]) == (0, [])


@pytest.mark.parametrize("name", NAMES[:4])
def test_systemd_unit_passes_an_unusual_directory_name_unchanged(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, name: str
) -> None:
    directory = tmp_path / name
    directory.mkdir()
    program = directory / "aulario"
    program.write_text('#!/bin/sh\nprintf "%s\\n" "$@"\n')
    program.chmod(0o755)
    monkeypatch.setattr(sys, "argv", [str(program)])
    output = subprocess.check_output(command_of(witness_unit(directory)), text=True, timeout=60)
    assert output.splitlines() == ["witness", "--dir", str(directory), "--log-text"]


def test_units_written_by_python_dash_m_name_an_executable(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "argv", [str(tmp_path / "aulario/__main__.py")])
    command = command_of(witness_unit(tmp_path))
    assert os.access(command[0], os.X_OK)
    assert command[-6:-3] == ["-m", "aulario", "witness"]


def server_units(directory, **settings):
    config = single_host_config(directory, cluster_id="c")
    server = replace(config.servers[0], **settings)
    server.data.mkdir(parents=True)
    directory.mkdir(exist_ok=True)
    return dict(build_units(replace(config, servers=(server, config.servers[1])), directory))


def test_the_stop_timeout_includes_a_handover(tmp_path):
    config = replace(single_host_config(tmp_path, cluster_id="c"), timing=TimingConfig(grace_ms=120_000))
    config.servers[0].data.mkdir(parents=True)
    assert "TimeoutStopSec=212\n" in dict(build_units(config, tmp_path))["aulario-server-a.service"]


def test_units_can_write_to_directories_outside_the_cluster(tmp_path):
    units = server_units(tmp_path / "c", data=tmp_path / "disk", web_socket=tmp_path / "proxy/web.sock")
    own = f"-{tmp_path}/c -{tmp_path}/disk"
    assert f"ReadWritePaths={own}\n" in units["aulario-server-a.service"]
    assert f"ReadWritePaths={own} -{tmp_path}/proxy\n" in units["aulario-web.service"]
    assert f"ReadWritePaths=-{tmp_path}/c-backup {own} -{tmp_path}\n" in units["aulario-backup.service"]


@pytest.mark.parametrize(("port", "expected"), [(443, ["aulario-web.service"]), (8443, [])])
def test_only_a_web_interface_on_a_low_port_gets_a_capability(tmp_path, port, expected):
    units = server_units(tmp_path, web_port=port)
    assert [name for name, text in units.items() if "AmbientCapabilities=CAP_NET_BIND_SERVICE" in text] == expected


@pytest.mark.skipif(shutil.which("systemd-analyze") is None, reason="needs systemd-analyze: apt-get install systemd")
@pytest.mark.parametrize("name", ["aulario-server-a.service", "aulario-web.service", "aulario-backup.service"])
def test_exposure_is_at_most_three(tmp_path, name):
    text = server_units(tmp_path, web_port=443)[name]
    (tmp_path / name).write_text(text.replace("User=root", "User=aulario"))
    command = ["systemd-analyze", "security", "--offline=true", "--threshold=30", tmp_path / name]
    result = subprocess.run(command, capture_output=True, text=True, timeout=60)
    assert result.returncode == 0, result.stdout
