"""`aulario upgrade finish` on a new cluster."""

from nodes.replication.status_client import fetch_status
from ops.config.directory import config_path
from ops.lab.scratch_directory import find_free_base_port
from projections.rooms.directory.format_levels import NEWEST_LEVEL
from tests.process.running_cluster import aulario

CLUSTER = ("--faculties", 1, "--profile", "slow")


def test_a_new_cluster_is_already_activated(running):
    result = aulario("upgrade", "finish", "--dir", running.directory)
    assert (result.returncode, result.stdout) == (0, "The cluster was already activated.\n")
    assert max(fetch_status(server.http)["format_level"] for server in running.config.servers) == NEWEST_LEVEL


def test_an_option_is_needed_if_a_servers_version_cannot_be_checked(running):
    file, text = running.directory / "unreachable.toml", config_path(running.directory).read_text(encoding="utf-8")
    unused_url = f"http://127.0.0.1:{find_free_base_port(1)}"
    file.write_text(text.replace(running.config.server("b").http, unused_url), encoding="utf-8")

    refusal = aulario("upgrade", "finish", "--config", file)
    assert refusal.returncode == 3
    assert "could not check the version of server b" in refusal.stderr
    assert aulario("upgrade", "finish", "--config", file, "--no-version-check").returncode == 0


def test_another_process_whose_version_cannot_be_checked_is_named(running):
    file, text = running.directory / "no-witness.toml", config_path(running.directory).read_text(encoding="utf-8")
    unused_url = f"http://127.0.0.1:{find_free_base_port(1)}"
    file.write_text(text.replace(running.config.witness.http, unused_url), encoding="utf-8")

    result = aulario("upgrade", "finish", "--config", file)
    assert result.returncode == 0
    assert "could not check the version of witness" in result.stderr
