"""On separate machines, every answer is current or says that it may not be."""

import shutil

import pytest

from ops.log.backup_directory import read_backup_time
from tests.links.cross_reads import Interfaces
from tests.links.machines import machines_in
from tests.process.running_cluster import wait_for
from tests.web.client import Client

WARNING = "warning: the log on this machine may be outdated"
SITE = "http://127.0.0.1:9680"


@pytest.fixture
def interfaces(tmp_path):
    with machines_in(tmp_path) as machines:
        yield Interfaces(machines)


def test_reads_are_current_until_their_machine_is_cut_off(interfaces):
    machines, (lost, survivor) = interfaces.machines, interfaces.roles()
    assert interfaces.read_after_writes(10) == {"current": 10}
    token = machines.run(survivor, "aulario web token new door --as auditor:local").strip()
    assert interfaces.call(lost, "GET", "/api/rooms", token=token)[0] == 200

    assert set(interfaces.read_during_failover(machines.unplug)) == {"current"}
    machines.run(survivor, "aulario web token revoke door")
    assert interfaces.call(lost, "GET", "/api/rooms", token=token)[0] == 503
    wait_for(lambda: interfaces.call(lost, "GET", "/readyz")[0] == 503, "an interface that is not ready")
    assert interfaces.call(lost, "GET", "/api/day?room=B01-C01", token=token)[0] == 503
    console, link = Client(SITE, "en"), machines.run(lost, "aulario web link").strip()
    with machines.on(lost):
        assert Client(machines.config().server(lost).http).get("/primary").status == 503
        console.sign_in(link)
        assert "This page may be outdated" in console.text("main")

    backup = machines.attempt(lost, "aulario backup copy")
    assert (backup.returncode, "may lack later events" in backup.stderr, "complete" in backup.stdout) == (
        0,
        True,
        False,
    )
    assert read_backup_time(machines.home(lost) / "copy/log") is None

    machines.plug_in(lost)
    wait_for(lambda: interfaces.call(lost, "GET", "/api/rooms", token=token)[0] == 401, "the revocation")


def test_commands_warn_or_change_nothing_if_their_server_is_down(interfaces):
    machines, (primary, backup) = interfaces.machines, interfaces.roles()
    name = interfaces.book(primary, **{"from": "2040-02-06", "until": "2040-02-06"})
    listing = machines.attempt(backup, "aulario allocations --all -o json")
    assert name in listing.stdout and "warning" not in listing.stderr and "may go further" not in listing.stderr

    machines.stop(backup)
    machines.run(primary, f"aulario change {name} --until 2040-02-27")
    allocations = machines.allocations(primary)
    (machines.home(backup) / "list.csv").write_text("Course;Students;Hours\nZoology;10;Tu 8-10\n")
    for command in (f"release {name} --faculty 1 --on 2040-02-06 --reason ill", "import list.csv --faculty 1 --yes"):
        result = machines.attempt(backup, f"aulario {command}")
        assert (result.returncode, "behind the primary" in result.stderr) == (3, True), result.stderr
    assert machines.allocations(primary) == allocations

    for command in ("allocations", "replay", "log tail", "audit check", "web token list"):
        result = machines.attempt(backup, f"aulario {command}")
        assert (result.returncode, result.stderr.count(WARNING)) == (0, 1), result.stderr
    last_seqs = [len(machines.run(machine, "aulario log export -o json").splitlines()) for machine in (primary, backup)]
    assert f"it is {last_seqs[0] - last_seqs[1]} events behind" in result.stderr

    secrets = machines.home(backup) / "cluster/keys/secret"
    (secrets / f"web-{backup}.toml").unlink()
    assert "behind the primary" in machines.attempt(backup, "aulario replay").stderr
    shutil.rmtree(secrets)
    assert f"{WARNING}: there is no web, operator or faculty key" in machines.attempt(backup, "aulario replay").stderr
