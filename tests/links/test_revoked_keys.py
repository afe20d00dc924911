"""A key that the log revokes ends on all machines, whatever their files say."""

import json
import shutil
from contextlib import closing

import pytest

from es.log.base import LogWrite
from es.log.lmdb_log import LmdbLog
from nodes.keys.principals import principal
from nodes.keys.secret_keys import load_secret
from projections.rooms.directory.events import FormatLevelRaised
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.event_encoding import event_of
from projections.rooms.events import NAME
from projections.rooms.machine import RoomsMachine
from tests.links.machines import ADDRESSES, machines_in
from tests.process.running_cluster import wait_for
from tests.unit.rooms.driver import Driver

MACHINES = ("a", "b", "witness")


@pytest.fixture
def machines(tmp_path):
    with machines_in(tmp_path) as new_machines:
        yield new_machines


def create_key_on_laptop(machines, owner, allowed_on):
    """Create a key in a directory of the witness's machine, and return its fingerprint."""
    home = machines.home("witness")
    shutil.copytree(home / "cluster/keys/allowed", home / "laptop/keys/allowed", dirs_exist_ok=True)
    shutil.copy(home / "cluster/aulario.toml", home / "laptop")
    file = machines.run("witness", f"aulario keys new {owner} --dir laptop").split()[-1]
    for name in allowed_on:
        machines.run(name, f"aulario keys allow {file}")
    return load_secret(home / "laptop/keys", principal(owner)).public.fingerprint


def set_rules(machines, owner, year):
    command = f"aulario term rules {year}-1 --open-to faculties --as {owner} --dir laptop"
    return machines.attempt("witness", command)


def assert_key_works(machines, owner, year):
    wait_for(lambda: set_rules(machines, owner, year).returncode == 0, f"a change by {owner}")


def assert_key_is_revoked(machines, owner):
    result = set_rules(machines, owner, 2050)
    assert result.returncode != 0 and f"aulario keys rotate {owner}" in result.stdout, result


def test_one_command_ends_a_key_even_on_a_server_that_was_off(machines):
    machines.install()
    ana = create_key_on_laptop(machines, "operator:ana", "ab")
    olga = create_key_on_laptop(machines, "operator:olga", "b")
    create_key_on_laptop(machines, "operator:eva", "ab")
    assert_key_works(machines, "operator:ana", 2040)
    machines.run("a", "aulario web token new sis --as operator:local")

    machines.stop("b")
    assert f"{ana}, on all servers" in machines.run("a", "aulario keys revoke operator:ana")
    unknown = machines.attempt("a", f"aulario keys revoke operator:olga --key {olga}")
    assert unknown.returncode == 0 and "does not know the key" in unknown.stderr
    machines.run("b", "aulario up")
    machines.wait_until_ready()
    assert "token sis" in machines.run("a", "aulario keys rotate operator:local")
    machines.stop("a")

    assert_key_works(machines, "operator:eva", 2041)
    assert_key_is_revoked(machines, "operator:ana")
    assert_key_is_revoked(machines, "operator:olga")
    assert "2050" not in [json.loads(line)["body"].get("first", "")[:4] for line in export(machines, "b")]
    listed = {
        row["fingerprint"]: row for row in map(json.loads, machines.run("b", "aulario keys list -o json").splitlines())
    }
    assert listed[ana]["allowed"] and listed[ana]["problem"].startswith("revoked in the log")

    machines.stop("b")
    offline = machines.attempt("b", "aulario keys revoke operator:eva")
    assert "still work on other machines" in offline.stderr and "on all servers" not in offline.stdout


def export(machines, name):
    return machines.run(name, "aulario log export").splitlines()


def install_at_third_level(machines):
    """Restore a log of release 0.5.0 to the three machines."""
    machines.run("a", "aulario init --dir old --faculties 1")
    driver = Driver(RoomsMachine(default_catalog()))
    driver.begin_epoch()
    driver.commit(NAME, event_of(FormatLevelRaised(3), "operator", "upgrade"))
    with closing(LmdbLog.open(machines.home("a") / "old/server-a")) as log:
        log.write(LogWrite(driver.batches, commit_seq=driver.batches[-1].last_seq))
    machines.run("a", "aulario backup backup --dir old")
    options = " ".join(f"--machine {name}={ADDRESSES[name]}" for name in MACHINES)
    machines.run("a", f"aulario restore backup --dir restored {options}")
    for name in MACHINES:
        machines.run(name, f"aulario join {machines.home('a')}/restored/{name}.bundle")
        machines.run(name, "aulario up")
    machines.run("a", "aulario status --wait")


def test_log_of_an_early_release_revokes_a_key_on_all_servers(machines):
    install_at_third_level(machines)
    ana = create_key_on_laptop(machines, "operator:ana", "a")
    assert_key_works(machines, "operator:ana", 2040)
    assert "on all servers" in machines.run("b", f"aulario keys revoke operator:ana --key {ana}")
    assert_key_is_revoked(machines, "operator:ana")
