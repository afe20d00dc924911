"""On three machines, a changed address and a restored witness get advice that works there."""

import json
import re
import shutil

import pytest

from tests.links import network
from tests.links.machines import machines_in, replacement_of
from tests.process.running_cluster import wait_for


@pytest.fixture
def machines(tmp_path):
    with machines_in(tmp_path) as new_machines:
        new_machines.install("--faculties 1")
        yield new_machines


def change_address_of_a(old, new):
    network.ip(f"addr del {old}/24 dev data", f"addr add {new}/24 dev data", host="a")


def log_of(machines, machine, process):
    return "".join(path.read_text() for path in (machines.home(machine) / "cluster/logs").glob(f"{process}*"))


def test_primary_names_its_changed_address_without_a_restart(machines):
    change_address_of_a("10.0.0.11", "10.0.0.21")
    diagnosis = json.loads(machines.attempt("a", "aulario status -o json").stdout)["diagnosis"]
    assert diagnosis["causes"][0]["message"] == "machine a no longer has its address, 10.0.0.11"
    assert "not_responding" not in [cause["code"] for cause in diagnosis["causes"]]
    wait_for(lambda: "no longer has the address 10.0.0.11" in log_of(machines, "a", "server-a"), "a warning")

    change_address_of_a("10.0.0.21", "10.0.0.11")
    wait_for(lambda: "has the address 10.0.0.11 again" in log_of(machines, "a", "server-a"), "the recovery")
    machines.run("a", "aulario status --wait")

    machines.stop("a")
    change_address_of_a("10.0.0.11", "10.0.0.21")
    assert "this machine does not have that address; give" in machines.attempt("a", "aulario server a").stderr


def test_restored_witness_names_a_command_that_repairs_it(machines):
    register = machines.home("witness") / "cluster/witness/register"
    old_register = register.read_bytes()
    machines.run("a", "aulario switchover")
    machines.wait_until_ready()
    machines.stop("witness")

    for content, problem in (old_register, "restored from an older copy"), (b"x" * 64, "checksum"), (None, "missing"):
        register.unlink()
        if content is not None:
            register.write_bytes(content)
        error = machines.attempt("witness", "aulario witness").stderr.splitlines()[-1]
        assert problem in error and "rebuild" not in error
        advice = re.search(r"`([^`]+)` on a server's machine$", error)[1]

    first_step, *other_steps = replacement_of("witness", "a")
    assert advice == first_step.text
    shutil.rmtree(machines.home("witness") / "cluster")
    machines.follow([first_step, *other_steps])
    machines.run("a", "aulario status --wait")
