"""A stopped cluster of the first release starts with this version, without `aulario up` or `upgrade finish`."""

from nodes.keys.secret_keys import has_secret
from nodes.rooms import principals
from ops.cluster.launcher import process_cli_arguments
from ops.cluster.status_polling import fetch_cluster_status, urls_by_process_name, why_cluster_not_ready
from ops.cluster.supervisor import LaunchOptions, Supervisor
from ops.config.directory import config_in_force, log_directory
from projections.rooms.directory.format_levels import LOWEST_WRITTEN_LEVEL
from tests.process.running_cluster import aulario, wait_for
from tests.replay.stored_cluster import unpacked_on_free_ports
from tests.unit.ops.command import json_lines
from tests.waiting import WITHIN_S


def test_primary_raises_the_format_level_and_the_web_interface_creates_its_key(tmp_path):
    stored = unpacked_on_free_ports(tmp_path)
    directory, config = stored.directory, config_in_force(stored.directory)
    web = principals.web("a")
    assert not has_secret(config.keys, web)
    launch = LaunchOptions(environ={"AULARIO_TIMING_PROFILE": "slow"})
    supervisor = Supervisor(log_directory(directory), lambda _: None, lambda _: launch)
    try:
        names = (*urls_by_process_name(config), "web")
        supervisor.start({name: [*process_cli_arguments(config, name), "--dir", str(directory)] for name in names})
        supervisor.await_ready(lambda: why_cluster_not_ready(fetch_cluster_status(config)), WITHIN_S)
        booking = aulario("request", "--faculty", 1, "--term", "2040-1", "Algebra", 1, 0, "--dir", directory)
        assert booking.returncode == 0, booking.stderr
        wait_for(lambda: has_secret(config.keys, web), "the web interface's key")
    finally:
        supervisor.stop()

    events = json_lines(aulario("log", "export", "-o", "json", "--dir", directory).stdout)
    new_events = [event for event in events[len(stored.export.splitlines()) :] if event["actor"] != "es"]
    assert (new_events[0]["type"], new_events[0]["body"]) == ("FormatLevelRaised", {"level": LOWEST_WRITTEN_LEVEL})
    assert "Confirmed" in [event["type"] for event in new_events]
    audit = aulario("audit", "check", "--dir", directory)
    assert audit.returncode == 0, audit.stdout
