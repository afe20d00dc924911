"""For real faults on three machines, `aulario status` first names the true cause, and its next step ends the fault.

With `--rewrite`, this records the observations that tests/unit/ops/cluster/test_diagnosis.py uses.
"""

import json
import os
import re
import shutil
import signal
from contextlib import ExitStack, suppress
from itertools import count

import pytest

from nodes.replication.status_client import fetch_status
from tests.links import network
from tests.links.machines import ADDRESSES, machines_in
from tests.process.running_cluster import REPOSITORY, wait_for
from tests.web.client import Client

pytestmark = [pytest.mark.prove, pytest.mark.timeout(1200)]

NAMES = ("a", "b", "witness")
RECORDINGS = REPOSITORY / "tests/unit/ops/cluster/observations"


class Operator:
    """Causes faults, reads the diagnosis, and takes its next step."""

    def __init__(self, machines, root, cleanup, *, records):
        self.machines, self.root, self.cleanup, self.records = machines, root, cleanup, records
        self.numbers = count()
        machines.install("--faculties 1 --servers 2")
        self.token = machines.run("a", "aulario web token new sis --as 'program:1/*'").strip()

    def status(self, machine):
        """Return a machine's status, without the lasting warning that this pair has no reserve."""
        status = json.loads(self.machines.attempt(machine, "aulario status -o json").stdout)
        causes = status["diagnosis"]["causes"]
        causes[:] = [cause for cause in causes if cause["code"] != "no_reserve"]
        return status

    def expect(self, fault, verdict, code, machine, observers=NAMES, mentions=""):
        """Wait until every observer names only this cause, and return its next step.

        A broken connection is noticed only after some seconds, so the first answers may differ.
        """
        expected = verdict, [(code, machine)]
        statuses = {}

        def is_named_on(observer):
            statuses[observer] = self.status(observer)
            diagnosis = statuses[observer]["diagnosis"]
            named = diagnosis["verdict"], [(cause["code"], cause["machine"]) for cause in diagnosis["causes"]]
            print(fault, "on", observer, named)  # noqa: T201 - pytest shows it after a failure
            return named == expected and mentions in diagnosis["causes"][0]["next_step"]

        for observer in (*observers, observers[0]):  # the first again, because the diagnosis must last
            wait_for(lambda observer=observer: is_named_on(observer), f"{expected} on {observer} for {fault}")
        recorded = statuses[observers[0]]
        [cause] = recorded.pop("diagnosis")["causes"]
        if not cause["warning"]:
            assert self.machines.attempt(observers[0], "aulario status --wait 1").returncode == 3
        self.record(fault, recorded)
        return cause["next_step"]

    def expect_healthy(self):
        self.machines.run("a", "aulario status --wait")
        wait_for(lambda: self.status("a")["diagnosis"]["causes"] == [], "no causes")
        if not self.status("a")["servers"][0]["active"]:
            self.machines.run("b", "aulario switchover")
            self.machines.run("a", "aulario status --wait")
        assert self.status("a")["diagnosis"]["verdict"] == "healthy"

    def record(self, name, status):
        if self.records:
            RECORDINGS.mkdir(exist_ok=True)
            status.pop("diagnosis", None)
            text = json.dumps(status, ensure_ascii=False).replace(str(self.root), "/srv")
            (RECORDINGS / f"{name}.json").write_text(text + "\n")

    def run_from(self, step, verb):
        """Run the step's command that begins with `verb`, on the machine that the step names."""
        machine, command = re.match(r"on (\w+) ", step)[1], re.search(rf"`(aulario {verb}[^`]*)`", step)[1]
        if verb == "up" and self.machines.is_running(machine):
            assert "stop " in step
            self.machines.stop(machine)
        if verb == "web":
            process = self.machines.spawn(machine, command)
            self.cleanup.callback(process.wait)
            self.cleanup.callback(process.terminate)
        else:
            self.machines.run(machine, command)

    def book(self, machine):
        number = next(self.numbers)
        hours = (
            f"{('MO', 'TU', 'WE', 'TH', 'FR')[number % 5]} {8 + number // 5 % 12:02}:00-{8 + number // 5 % 12:02}:50"
        )
        body = json.dumps({"program": f"Course {number} " + "x" * 60, "hours": [hours]}).encode()
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": "application/json"}
        with self.machines.on(machine):
            return Client("http://127.0.0.1:9680").request("PUT", f"/api/faculties/1/requests/{number}", body, headers)

    def fill_disk(self, machine, free_bytes=0):
        filler = self.machines.home(machine) / "filler"
        with filler.open("wb", buffering=0) as file:
            with suppress(OSError):
                while True:
                    file.write(bytes(1 << 20))
            file.truncate(file.tell() - free_bytes)
        return filler

    def nft(self, machine, command):
        with self.machines.on(machine):
            network.run(["nft", "-f", "-"], command)

    def block(self, machine, source, ports):
        rule = f"ip saddr {ADDRESSES[source]} tcp dport {{ {ports} }} drop"
        self.nft(machine, f"table inet fault {{ chain input {{ type filter hook input priority 0; {rule}; }}; }}")

    def open_ports(self, step):
        """Open exactly the ports that a step names."""
        machine, ports, source = re.fullmatch(r"on (\w+) .* open ports? (.*) to (\S+) in the firewall", step).groups()
        self.nft(machine, f"insert rule inet fault input ip saddr {source} tcp dport {{ {ports} }} accept")
        self.expect_healthy()
        self.nft(machine, "flush ruleset")

    def power_off(self, machine):
        self.machines.unplug(machine)
        self.machines.kill(machine)

    def copy(self, name, target):
        self.machines.run("a", f"scp {name} {ADDRESSES[target]}:")

    def pid(self, group, index):
        return self.status("a")[group][index]["pid"]


def full_disk_stops_a_server(operator, machine):
    filler = operator.fill_disk(machine)
    operator.expect(f"full-disk-{machine}", "at risk", "disk_full", machine)
    # The server stops when its log must grow, and `up` ends with it. Then only its own machine knows why.
    for _ in range(1000):
        assert operator.book("a").status in (200, 503)
        if not fetch_status(operator.machines.config().server(machine).http):
            break
    operator.machines.wait_for_exit(machine)
    step = operator.expect(f"full-disk-stopped-{machine}", "at risk", "disk_full", machine, [machine])
    assert f"free space on the disk of {operator.machines.home(machine)}" in step
    filler.unlink()
    operator.run_from(step, "up")


def full_disk_on_a(operator):
    full_disk_stops_a_server(operator, "a")


def full_disk_on_b(operator):
    full_disk_stops_a_server(operator, "b")


def full_disk_on_the_witness(operator):
    filler = operator.fill_disk("witness")
    step = operator.expect("full-disk-witness", "at risk", "disk_full", "witness")
    assert f"free space on the disk of {operator.machines.home('witness')}" in step
    filler.unlink()


def nearly_full_disk(operator):
    filler = operator.fill_disk("b", free_bytes=2_500_000)
    operator.expect("nearly-full-disk", "healthy", "disk_filling", "b")
    disk, measured = operator.status("a")["servers"][1]["disk"], shutil.disk_usage(filler)
    assert (disk["bytes"], disk["free_bytes"]) == (measured.total, pytest.approx(2_500_000, rel=0.05))
    operator.machines.run("a", "aulario status --wait 20")
    filler.unlink()


def one_way_firewall(operator):
    operator.block("a", "b", "5556, 5557, 5558")
    step = operator.expect("one-way-firewall", "at risk", "blocked_link", "a", mentions="5556, 5557, 5558")
    operator.open_ports(step)


def backup_cannot_reach_the_witness(operator):
    operator.block("witness", "b", "5560")
    operator.open_ports(operator.expect("witness-port-closed", "at risk", "blocked_link", "witness"))


def faculty_cannot_reach_the_backup(operator):
    operator.block("b", "witness", "5565")
    operator.open_ports(operator.expect("request-port-closed", "at risk", "blocked_link", "b"))


def status_ports_of_the_primary_are_closed(operator):
    operator.block("a", "b", "9000-9999")
    assert "open the ports" in operator.expect("status-ports-closed", "at risk", "status_blocked", "a", ["b"])
    operator.nft("a", "flush ruleset")


def paused_backup(operator):
    pid = operator.pid("servers", 1)
    os.kill(pid, signal.SIGSTOP)
    assert "resume" in operator.expect("paused-backup", "at risk", "not_responding", "b")
    os.kill(pid, signal.SIGCONT)


def primary_loses_power(operator):
    operator.power_off("a")
    step = operator.expect("machine-a-off", "at risk", "machine_down", "a", ["b", "witness"])
    operator.machines.plug_in("a")
    operator.run_from(step, "up")


def witness_loses_power(operator):
    operator.power_off("witness")
    step = operator.expect("machine-witness-off", "at risk", "machine_down", "witness", ["a", "b"])
    operator.machines.plug_in("witness")
    operator.run_from(step, "up")


def backup_is_unplugged(operator):
    operator.machines.unplug("b")
    assert "this machine's network" in operator.expect("observer-unplugged", "down", "isolated", "b", ["b"])
    operator.machines.plug_in("b")


def wrong_address_in_the_configuration(operator):
    machines = operator.machines
    path = machines.home("b") / "cluster/aulario.toml"
    correct = path.read_text()
    machines.stop("b")
    path.write_text(correct.replace("10.0.0.11:5557", "10.0.0.11:5599"))
    machines.run("b", "aulario up")
    assert "then restart server-b" in operator.expect("wrong-address", "at risk", "settings_differ", "b")
    machines.stop("b")
    path.write_text(correct)
    machines.run("b", "aulario up")


def replaced_machine_returns(operator):
    machines = operator.machines
    machines.kill("b")
    wait_for(lambda: machines.attempt("a", "aulario replace-machine b").returncode == 0, "the replacement")
    machines.run("b", "aulario up")
    step = operator.expect("replaced-machine-returns", "at risk", "replaced_machine", "b", ["witness", "a", "b"])
    machines.stop("b")
    (machines.home("b") / "cluster").rename(machines.home("b") / "old-cluster")
    operator.copy("b.bundle", "b")
    operator.run_from(step, "join")
    operator.run_from(step, "up")

    step = operator.expect("new-keys-not-accepted", "at risk", "unknown_key", "witness")
    operator.copy("b.keys", "witness")
    operator.run_from(step, "accept-machine")


def join_new_witness(operator):
    shutil.rmtree(operator.machines.home("witness") / "cluster")
    operator.copy("witness.bundle", "witness")
    operator.machines.run("witness", "aulario join witness.bundle")
    operator.machines.run("witness", "aulario up")


def accept_new_witness(operator):
    operator.copy("witness.keys", "b")
    operator.machines.run("b", "aulario accept-machine witness.keys")


def new_witness_is_not_accepted(operator):
    operator.machines.stop("witness")
    operator.machines.run("a", "aulario replace-machine witness")
    join_new_witness(operator)
    step = operator.expect("new-witness-not-accepted", "at risk", "unknown_key", "b")
    operator.copy("witness.keys", "b")
    operator.run_from(step, "accept-machine")


def witness_joins_with_a_used_bundle(operator):
    operator.machines.stop("witness")
    join_new_witness(operator)
    step = operator.expect("witness-bundle-reused", "at risk", "witness_bundle_reused", "a")
    operator.machines.stop("witness")
    operator.run_from(step, "replace-machine")
    accept_new_witness(operator)
    join_new_witness(operator)


def witness_and_an_in_sync_disk_are_lost(operator):
    """Only a restore ends this fault, and test_machines.py tests that."""
    machines = operator.machines
    machines.stop("witness")
    machines.run("a", "aulario replace-machine witness")
    accept_new_witness(operator)
    machines.kill("b")
    join_new_witness(operator)
    assert "backup --final" in operator.expect("new-witness-waits", "down", "machine_down", "b", ["a", "witness"])
    shutil.rmtree(machines.home("b") / "cluster/server-b")
    machines.run("b", "aulario init --only b")
    machines.run("b", "aulario up")
    operator.run_from(operator.expect("witness-unrecoverable", "down", "witness_unrecoverable", "a"), "backup --final")


def web_interface_of_the_primary_dies(operator):
    os.kill(operator.pid("web_interfaces", 0), signal.SIGKILL)
    operator.run_from(operator.expect("web-interface-dead", "at risk", "process_down", "a"), "web")


FAULTS = (
    full_disk_on_a,
    full_disk_on_b,
    full_disk_on_the_witness,
    nearly_full_disk,
    one_way_firewall,
    backup_cannot_reach_the_witness,
    faculty_cannot_reach_the_backup,
    status_ports_of_the_primary_are_closed,
    paused_backup,
    primary_loses_power,
    witness_loses_power,
    backup_is_unplugged,
    wrong_address_in_the_configuration,
    replaced_machine_returns,
    new_witness_is_not_accepted,
    witness_joins_with_a_used_bundle,
    web_interface_of_the_primary_dies,  # last, because `up` does not supervise the new interface
)


def test_first_cause_is_the_true_one_and_its_step_ends_the_fault(tmp_path, request):
    with machines_in(tmp_path) as machines, ExitStack() as cleanup:
        for name in NAMES:
            home = str(machines.home(name))
            network.run(["mount", "-t", "tmpfs", "-o", "size=64m,mode=700", "tmpfs", home])
            cleanup.callback(network.run, ["umount", "--lazy", home])
        cleanup.callback(machines.close)
        operator = Operator(machines, tmp_path, cleanup, records=request.config.getoption("--rewrite"))
        operator.expect_healthy()
        operator.record("healthy", operator.status("a"))
        for cause_and_repair in FAULTS:
            cause_and_repair(operator)
            operator.expect_healthy()
        witness_and_an_in_sync_disk_are_lost(operator)
