"""The commands of docs/operate/install.md and backup.md install, replace and restore separate machines."""

import json
import os
import re
import shutil
import subprocess
import sys
import time
import tomllib
from pathlib import Path

import pytest
import zmq
from zmq.utils.monitor import recv_monitor_message

from nodes.keys.allow_list import AllowList
from nodes.keys.principals import principal
from nodes.keys.secret_keys import load_secret
from tests.links import network
from tests.links.machines import ADDRESSES, INSTALL, REPLACE_B, book, commands_in, machines_in, replacement_of
from tests.links.replacement_load import replace_under_load, wait_until_disconnected
from tests.process.running_cluster import REPOSITORY, WITHIN_S, wait_for
from tests.web.client import Client

SITE = "http://127.0.0.1:9680"
NATS_SERVER = Path(sys.executable).with_name("nats-server")
REPLACE_WITNESS = commands_in("install.md", "Replace the witness's machine")


@pytest.fixture
def machines(tmp_path):
    with machines_in(tmp_path) as new_machines:
        yield new_machines


def programs_on(machines, machine):
    return {row["program"] for row in machines.allocations(machine)}


def assert_has_programs(machines, machine, programs):
    assert set(programs) <= programs_on(machines, machine)


def replace_witness_in_an_outage(machines):
    machines.stop("a")
    machines.stop("b")
    machines.run("a", "aulario replace-witness new")
    machines.run("a", "scp -rp new 10.0.0.12:")
    machines.run("b", "aulario replace-witness new")
    machines.run("b", "scp -rp new 10.0.0.13:cluster")
    machines.run("witness", "aulario witness --rebuild")
    machines.stop("witness")
    for name in ("witness", "a", "b"):
        machines.run(name, "aulario up")
    machines.wait_until_ready()


class Grants:
    """A session, an API token and a calendar feed, all created on machine a."""

    def __init__(self, machines):
        self._machines = machines
        machines.run("a", f"aulario term dates {machines.config().term} 2040-02-06 2040-02-28")
        book(machines, "a", "Algebra")
        self.token = machines.run("a", "aulario web token new sis --as operator:local --as 'program:1/*'").strip()
        self.feed = re.search(r"/calendario/\S+", machines.run("a", "aulario web calendar new --program Algebra"))[0]
        console, self.visitor = Client(SITE), Client(SITE)
        with machines.on("a"):
            console.sign_in(machines.run("a", "aulario web link").strip())
            console.goto("/sistema")
            console.click("Personas")
            console.fill("Persona", "Reader")
            console.select("Facultad que coordina", "1")
            console.press_enter("Persona")
            self.visitor.sign_in(f"{SITE}/entrar#{console.text('.new-link .code')}")

    def accepted_by(self, machine):
        """Return which of them a machine's web interface accepts."""
        with self._machines.on(machine):
            self.visitor.goto("/hoy")
            results = {
                "session": self.visitor.texts(".who .name") == ["Reader"],
                "token": Client(SITE).get("/api/rooms", {"Authorization": f"Bearer {self.token}"}).status == 200,
                "feed": "Algebra" in Client(SITE).get(self.feed).text,
            }
        return {name for name, is_accepted in results.items() if is_accepted}

    def wait_until_accepted(self, machine):
        wait_for(lambda: self.accepted_by(machine) == {"session", "token", "feed"}, f"the grants on {machine}")


def is_admitted(keys, owner, endpoint, listener_keys):
    """Return whether a listener completes the handshake with the secret key of `owner` in the directory `keys`."""
    secret = load_secret(keys, principal(owner))
    with zmq.Context() as context, context.socket(zmq.DEALER) as client:
        client.linger = 0
        client.curve_publickey, client.curve_secretkey = secret.curve_public, bytes(secret.curve_secret)
        client.curve_serverkey = listener_keys.curve
        outcomes = zmq.EVENT_HANDSHAKE_SUCCEEDED | zmq.EVENT_HANDSHAKE_FAILED_AUTH | zmq.EVENT_DISCONNECTED
        with client.get_monitor_socket(outcomes) as monitor:
            client.connect(endpoint)
            assert monitor.poll(WITHIN_S * 1000)
            event = recv_monitor_message(monitor)["event"]
            client.disable_monitor()
    return event == zmq.EVENT_HANDSHAKE_SUCCEEDED


def assert_only_new_keys_are_admitted(machines, machine, old_home, survivor):
    config = machines.config(survivor)
    server = config.server(survivor).requests, f"server:{survivor}"
    listeners = {"program:1/*": (config.faculty(1).endpoint, "faculty:1")}
    if machine == "witness":
        listeners["faculty:1"] = server
        listeners["server:reserve"] = config.witness.endpoint, "witness"
    else:
        listeners |= {"operator:local": server, f"web:{machine}": server}
        listeners[f"server:{machine}"] = config.witness.endpoint, "witness"
    allow_list = AllowList(config.keys)
    for owner, (endpoint, listener) in listeners.items():
        listener_keys = allow_list.newest(principal(listener))
        assert is_admitted(machines.home(machine) / "cluster/keys", owner, endpoint, listener_keys), owner
        assert not is_admitted(old_home / "cluster/keys", owner, endpoint, listener_keys), owner
    old_files = {path.name for path in (old_home / "cluster/keys/secret").iterdir()}
    assert old_files == {path.name for path in (machines.home(machine) / "cluster/keys/secret").iterdir()}


def test_the_guides_need_few_commands_and_no_edited_file():
    assert len(INSTALL) <= 10
    assert len(REPLACE_B) <= 6
    assert len(REPLACE_WITNESS) <= 6
    assert {command.text.split()[0] for command in (*INSTALL, *REPLACE_B, *REPLACE_WITNESS)} == {"aulario", "scp"}


@pytest.mark.timeout(300)  # three replacements take up to two minutes on a busy machine
def test_every_machine_is_replaced_in_turn_and_nothing_is_lost(machines):
    machines.install()
    grants, confirmed = Grants(machines), []
    grants.wait_until_accepted("b")

    for lost in ("a", "witness", "b"):  # b's failure shows that the new witness allows a failover
        replacement = replace_under_load(machines, lost, grants.token)
        confirmed += replacement.confirmed
        assert_only_new_keys_are_admitted(machines, lost, replacement.old_home, "b" if lost == "a" else "a")

    book(machines, "b", "Algebra", "Sa 8-10")
    for name in ("a", "b"):
        grants.wait_until_accepted(name)
        assert_has_programs(machines, name, confirmed)
    assert len({row["program_id"] for row in machines.allocations("a") if row["program"] == "Algebra"}) == 1
    machines.run("a", "aulario status --wait")
    machines.run("a", "aulario audit check")


def test_grants_from_a_compromised_machine_are_revoked(machines):
    machines.install()
    grants = Grants(machines)
    grants.wait_until_accepted("b")
    other_token = machines.run("b", "aulario web token new signs --as auditor:local").strip()

    assert "is still running" in machines.attempt("b", "aulario replace-machine a").stderr
    assert "may still be the primary" in machines.attempt("b", "aulario replace-machine a --compromised").stderr
    machines.run("a", "aulario switchover")
    output = machines.run("b", "aulario replace-machine a --compromised")
    machines.run("b", "scp a.keys 10.0.0.13:")
    machines.run("witness", "aulario accept-machine a.keys")

    assert "sis" in output
    assert "signs" not in output
    book(machines, "b", "Biology")
    wait_for(lambda: not grants.accepted_by("b"), "the end of the grants")
    with machines.on("b"):  # an interface that is not ready would refuse this token too
        assert Client(SITE).get("/api/rooms", {"Authorization": f"Bearer {other_token}"}).status == 200


def test_joining_again_with_original_bundles_never_makes_an_empty_machine_lead(machines):
    machines.install("--servers 2")
    book(machines, "a", "Algebra")

    def join_again(name):
        shutil.copy(machines.destroy(name) / f"{name}.bundle", machines.home(name))
        machines.run(name, f"aulario join {name}.bundle")

    def assert_no_primary_for_a_while():
        deadline_s = time.monotonic() + 5  # three times as long as a failover takes
        while time.monotonic() < deadline_s:
            assert not any(server["active"] for server in machines.status()["servers"])
            time.sleep(0.1)

    # The first primary comes back empty, while the only server with the log is down.
    machines.stop("witness")  # otherwise a would remove b from the in-sync set as soon as b exits
    machines.stop("b")
    join_again("a")
    machines.run("witness", "aulario up")
    machines.run("a", "aulario up")
    assert_no_primary_for_a_while()
    machines.run("b", "aulario up")
    machines.wait_until_ready()
    assert_has_programs(machines, "a", ["Algebra"])

    # Only a has the next booking. An empty witness must not let b, which lacks it, take over.
    machines.stop("b")
    book(machines, "a", "Biology")
    machines.stop("a")
    assert "only machine a has the newest events" in machines.attempt("b", "aulario replace-machine a").stderr
    join_again("witness")
    machines.run("witness", "aulario up")
    machines.run("b", "aulario up")
    assert_no_primary_for_a_while()
    machines.run("a", "aulario up")
    assert machines.status()["witness"]["primary"] is None

    machines.destroy("witness")
    replace_witness_in_an_outage(machines)
    assert_has_programs(machines, "b", ["Algebra", "Biology"])


def test_a_running_witness_is_replaced_and_its_bundle_works_only_once(machines):
    machines.install()
    book(machines, "a", "Algebra")
    assert "is still running" in machines.attempt("a", "aulario replace-machine witness").stderr
    machines.run("a", "aulario replace-machine witness --compromised")
    machines.destroy("witness")
    machines.follow([command for command in REPLACE_WITNESS[1:] if command.machine != "b"])

    def wait_until_only_b_is_missing():
        wait_for(lambda: (machines.status()["witness"]["bootstrap"] or {}).get("missing") == ["b"], "a's answer")

    wait_until_only_b_is_missing()  # b has not accepted the new key
    machines.stop("witness")
    machines.run("witness", "aulario up")
    wait_until_only_b_is_missing()  # a answers again, because the witness has kept its id

    # Now a and b answer different copies of the bundle.
    machines.destroy("witness")
    machines.follow(REPLACE_WITNESS[1:])
    wait_for(lambda: (machines.status()["witness"]["bootstrap"] or {}).get("missing") == ["a"], "b's answer")
    book(machines, "a", "Biology")
    assert machines.status()["witness"]["primary"] is None

    machines.destroy("witness")
    wait_until_disconnected(machines, "witness")
    machines.follow(REPLACE_WITNESS)
    machines.wait_until_ready()
    assert_has_programs(machines, "b", ["Algebra", "Biology"])


def test_machine_moves_to_a_new_address(machines):
    machines.install()
    book(machines, "a", "Algebra")
    for name in ("b", "a", "witness"):
        machines.stop(name)
    network.ip("addr del 10.0.0.12/24 dev data", "addr add 10.0.0.22/24 dev data", host="b")
    machines.follow(commands_in("install.md", "Move a machine to a new address"))
    assert json.loads(machines.run("a", "aulario status -o json"))["diagnosis"]["causes"] == []
    machines.kill("a")
    book(machines, "b", "Biology")
    assert programs_on(machines, "b") == {"Algebra", "Biology"}


def test_all_machines_are_restored_from_a_backup(machines):
    machines.run("a", INSTALL[0].text)
    machines.follow([command._replace(text=command.text.replace("join", "join --systemd")) for command in INSTALL[1:]])
    unit = (machines.home("a") / "cluster/systemd/aulario-backup.service").read_text(encoding="utf-8")
    nightly_backup = "aulario backup " + re.search(r"ExecStart=.* backup (.*)", unit)[1]
    book(machines, "a", "Algebra")
    book(machines, "b", "Biology")
    assert_has_programs(machines, "a", ["Algebra", "Biology"])
    allocations = machines.allocations("a")
    machines.run("a", nightly_backup)

    lost_homes = [machines.destroy(name) for name in ("a", "b", "witness")]
    shutil.copytree(lost_homes[0] / "cluster-backup", machines.home("a") / "cluster-backup")
    machines.follow(commands_in("backup.md", "Restore to several machines"))
    assert (machines.home("a") / "cluster/systemd/aulario-backup.timer").exists()
    for name in ("a", "b", "witness"):
        machines.run(name, "aulario up")  # instead of systemd
    machines.run("a", "aulario status --wait")

    assert machines.allocations("b") == allocations
    registry = json.loads((machines.home("witness") / "cluster/faculty-1/programs.json").read_bytes())
    assert {row["program"]: row["program_id"] for row in allocations}.items() <= registry["programs"].items()
    book(machines, "b", "Algebra", "Tu 8-10")
    assert len(machines.allocations("a")) == 3
    assert {row["program_id"] for row in machines.allocations("a")} == {row["program_id"] for row in allocations}
    machines.run("a", nightly_backup)
    assert len(machines.run("a", "aulario allocations cluster-backup -o json").splitlines()) == 3


def start_with_bundles(machines, names, folder="."):
    for name in names:
        machines.run("a", f"scp {folder}/{name}.bundle {ADDRESSES[name]}:own.bundle")
        machines.run(name, "aulario join own.bundle")
        machines.run(name, "aulario up")
    machines.run("a", "aulario status --wait")


def test_three_servers_start_in_any_order(machines):
    machines.follow(commands_in("install.md", "Three servers"))
    start_with_bundles(machines, ["witness", "c", "b", "a"])
    book(machines, "a", "Algebra")
    assert_has_programs(machines, "c", ["Algebra"])


def test_a_proposal_is_reviewed_on_a_machine_without_the_facultys_key(machines):
    machines.install()
    book(machines, "a", "Algebra")
    assert_has_programs(machines, "a", ["Algebra"])
    keyboard, terminal = os.openpty()
    try:
        os.write(keyboard, b"y\n")
        result = machines.attempt("a", "aulario request --faculty 1 Algebra 1 0 --when 'Tu 8-10' --review", terminal)
    finally:
        os.close(keyboard)
        os.close(terminal)
    assert result.returncode == 0, result.stdout + result.stderr
    assert len(machines.allocations("a")) == 2


def test_two_machines_are_restored_from_the_survivor(machines):
    machines.follow(commands_in("install.md", "Two machines"))
    start_with_bundles(machines, ["a", "b"])
    machines.run("a", "aulario switchover")
    book(machines, "a", "Algebra")
    machines.destroy("b")

    machines.run("a", "aulario backup --final cluster-backup")
    machines.stop("a")
    machines.run("a", "mv cluster cluster.old")
    machines.run("a", "aulario restore cluster-backup --dir restored")
    start_with_bundles(machines, ["a", "b"], "restored")
    assert_has_programs(machines, "b", ["Algebra"])


@pytest.mark.skipif(not NATS_SERVER.exists(), reason="needs nats-server: make setup")
def test_the_machine_with_the_faculties_of_a_nats_cluster_is_replaced(machines):
    with machines.on("witness"):
        nats = subprocess.Popen([NATS_SERVER, "-js", "-a", "10.0.0.13", "-sd", machines.home("witness")])
    try:
        machines.run("a", "aulario init --machine a=10.0.0.11 --machine b=10.0.0.12 --nats nats://10.0.0.13:4222")
        machines.run("a", "scp b.bundle 10.0.0.12:")
        for name in ("a", "b"):
            machines.run(name, f"aulario join {name}.bundle")
            machines.run(name, "sed -i 's/replicas = 3/replicas = 1/' cluster/aulario.toml")  # only one NATS server
        machines.run("a", "aulario engine fill")
        for name in ("a", "b"):
            machines.run(name, "aulario up")
        machines.run("a", "aulario status --wait")
        book(machines, "a", "Algebra")

        machines.destroy("b")
        machines.follow([command for command in REPLACE_B if "b.keys" not in command.text])
        machines.run("a", "aulario status --wait")
        book(machines, "a", "Biology")
        wait_for(lambda: {"Algebra", "Biology"} <= programs_on(machines, "b"), "both bookings; NATS has no position")
    finally:
        nats.kill()
        nats.wait()


def test_a_pair_grows_to_three_servers(machines):
    machines.install("--servers 2")
    book(machines, "a", "Algebra")
    page = (REPOSITORY / "docs/operate/install.md").read_text(encoding="utf-8")
    table = re.search(r"```toml\n(.*?)```", page, re.DOTALL)[1]
    assert tomllib.loads(table)["servers"][0]["name"] == "c"
    for name in ("a", "b", "witness"):
        with (machines.home(name) / "cluster/aulario.toml").open("a") as file:
            file.write(f"\n{table}")

    *distribute_keys, start = replacement_of("c", "a")
    machines.follow(distribute_keys)
    machines.run("a", "scp c.keys 10.0.0.12:")
    machines.run("b", "aulario accept-machine c.keys")
    for name in ("witness", "b", "a"):
        machines.stop(name)
        machines.run(name, "aulario up")
    machines.run(*start)
    machines.run("a", "aulario status --wait")
    assert_has_programs(machines, "c", ["Algebra"])
