"""The examples in the help of `aulario init` work on a new directory."""

import re
import shutil

import pytest

from ops.commands.cluster.configuration import init
from tests.unit.ops.command import aulario

EXAMPLES = re.findall(r"aulario init --dir \w+(.*)", init.help)


@pytest.mark.parametrize("options", [options for options in EXAMPLES if "--only" not in options])
def test_each_init_example_command_creates_a_cluster(tmp_path, options):
    process = aulario("init", "--dir", tmp_path / "new", *options.split())
    assert process.returncode == 0, process.stderr
    assert (tmp_path / "new/server-a/data.mdb").exists()
    assert (tmp_path / "new/systemd/aulario-server-a.service").exists() == ("--systemd" in options)


def test_only_option_on_a_new_directory_suggests_omitting_it(tmp_path):
    process = aulario("init", "--dir", tmp_path / "new", "--only", "b")
    assert (process.returncode, "omit --only" in process.stderr, (tmp_path / "new").exists()) == (2, True, False)


def test_init_with_systemd_option_creates_no_data_for_remote_servers(tmp_path):
    aulario("init", "--dir", tmp_path, "--faculties", 0)
    for name in "ab":
        shutil.rmtree(tmp_path / f"server-{name}")
    assert aulario("init", "--dir", tmp_path, "--systemd").returncode == 0
    assert list(tmp_path.glob("server-*")) == []
    assert aulario("init", "--dir", tmp_path, "--only", "b", "--systemd").returncode == 0
    assert [unit.name for unit in tmp_path.glob("systemd/*server*")] == ["aulario-server-b.service"]
