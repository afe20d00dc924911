"""`aulario status` and `audit check` on three joined machines, each with its own loopback address and directory."""

import json
import shutil
import signal

import pytest

from nodes.replication.status_client import fetch_status
from ops.config.directory import load_next_start_config
from ops.lab.scratch_directory import find_free_base_port
from tests.process.running_cluster import WITHIN_S, aulario, spawn, wait_for
from tests.unit.ops.command import aulario_in_terminal

HOSTS = {"a": "127.0.0.2", "b": "127.0.0.3", "witness": "127.0.0.4"}
SETTINGS = {"AULARIO_TIMING_PROFILE": "slow"}


class Machines:
    def __init__(self, root):
        self.root = root
        self.running = {}
        options = [f"--machine={name}={host}" for name, host in HOSTS.items()]
        created = aulario("init", "--dir", root, "--faculties", 1, "--base-port", find_free_base_port(), *options)
        assert created.returncode == 0, created.stderr

    def join(self, name):
        joined = aulario("join", self.root / f"{name}.bundle", "--dir", self.root / name)
        assert joined.returncode == 0, joined.stderr

    def start(self, name):
        log = self.root / f"{name}.log"
        self.running[name] = spawn("up", "--dir", self.root / name, settings=SETTINGS, stderr=log)

    def stop(self, name):
        process = self.running.pop(name)
        process.send_signal(signal.SIGTERM)
        process.communicate(timeout=WITHIN_S)

    def status(self, *options):
        return aulario("status", "--dir", self.root / "a", *options)

    def wait_for_warning(self, text, *options):
        wait_for(lambda: text in self.status(*options).stderr, text)
        lines = aulario_in_terminal("status", "--dir", self.root / "a")
        assert all(len(line) <= 100 or "--dir" in line for line in lines)  # commands are never wrapped


@pytest.fixture
def machines(tmp_path):
    machines = Machines(tmp_path)
    yield machines
    for name in list(machines.running):
        machines.stop(name)


def test_status_follows_a_cluster_from_its_first_start_to_a_witness_that_joins_again(machines, tmp_path):
    for name in HOSTS:
        machines.join(name)
    # Both web interfaces would serve their pages on the same port of 127.0.0.1.
    toml, spare_port = tmp_path / "b/aulario.toml", load_next_start_config(tmp_path / "b").base_port + 190
    toml.write_text(toml.read_text().replace('name = "b"\n', f'name = "b"\nweb_port = {spare_port}\n'))
    machines.start("a")
    machines.start("witness")
    machines.wait_for_warning("the witness is waiting for server-b\n", "--verbose")

    machines.start("b")
    assert machines.status("--wait", 60).returncode == 0
    wait_for(lambda: machines.status().stderr == "", "no warnings")
    assert not (tmp_path / "witness/witness/bootstrap").exists()
    audit = "audit", "check", "--dir", tmp_path / "b"
    wait_for(lambda: "logs equal up to seq" in aulario(*audit).stdout, "a matching checkpoint")

    next((tmp_path / "b/keys/allowed").glob("auditor-*")).unlink()
    machines.wait_for_warning("the allowed keys differ on machine b (server-b): auditor")

    machines.stop("b")
    beacons = load_next_start_config(tmp_path / "b").server("a").beacons
    wrong_beacons = beacons.replace(HOSTS["a"], HOSTS["witness"])  # the port is in the test's range, and unused there
    toml.write_text(toml.read_text().replace(beacons, wrong_beacons))
    machines.start("b")
    machines.wait_for_warning(f"server-b cannot connect to server-a at {wrong_beacons}\n", "--verbose")
    machines.wait_for_warning("the configuration differs on machine b (server-b, web-b): servers\n")

    # The reserve has replaced b. Its machine can be replaced only once it rests again.
    machines.stop("b")
    toml.write_text(toml.read_text().replace(wrong_beacons, beacons))
    machines.start("b")
    assert machines.status("--wait", 60).returncode == 0
    machines.stop("witness")
    machines.wait_for_warning("if it is lost, run `aulario replace-machine witness")
    shutil.rmtree(tmp_path / "witness")
    machines.join("witness")
    machines.start("witness")
    machines.wait_for_warning("the witness has no register, because it joined with a bundle")
    assert json.loads(machines.status("-o", "json").stdout)["witness"]["epoch"] == 0
    assert not (tmp_path / "witness/witness/register").exists()


@pytest.mark.parametrize("is_damaged", [False, True])
def test_witness_starts_although_the_reserve_has_lost_its_log(machines, tmp_path, is_damaged):
    machines.join("witness")
    config = load_next_start_config(tmp_path / "witness")
    data = config.server("reserve").data
    if is_damaged:
        (data / "data.mdb").write_bytes(b"x" * 65_536)
    else:
        shutil.rmtree(data)
    machines.start("witness")
    assert machines.running["witness"].stdout.readline().startswith("started: the witness and the faculties on")
    assert fetch_status(config.witness.http)
    assert str(data) in (tmp_path / "witness.log").read_text()
