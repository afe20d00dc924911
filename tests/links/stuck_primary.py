"""Make the primary of three real servers stuck with a firewall rule, under load and with the default timing (R21).

One takeover must restore service, no confirmed booking may be lost, and the old primary must rejoin after the repair.
If some machines run another checkout, service need not resume before the repair.
"""

import random
import sys
import tempfile
import time
from contextlib import closing, contextmanager
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

import click

from nodes.process.loop import read_clock
from nodes.rooms.load.sustained_load import SustainedLoad
from ops.lab.check_results import CheckFailure, RunSeriesSummary
from ops.lab.consistency_check import check_consistency, drain_load, head_seq, poll_until
from tests.links import network
from tests.links.machines import ADDRESSES, NAMESPACES, Machines, _connect, commands_in
from tests.process.running_cluster import WITHIN_S
from tests.prove.command import command, replay, start

NAME = "links.stuck_primary"
SERVERS = ("a", "b", "c")
MIXED_WAIT_S = 12
"""How long a mixed cluster is left blocked: twice the time after which the witness would permit a takeover."""


class Situation(NamedTuple):
    name: str
    min_copies: int
    blocked: str
    killed: tuple[str, ...]


WITHOUT_BACKUPS = Situation("cut off from both backups", 2, blocked="servers", killed=())
WITHOUT_WITNESS = Situation("without the witness and a backup", 1, blocked="witness", killed=("c",))
SITUATIONS = (WITHOUT_BACKUPS, WITHOUT_WITNESS)


class MixedMachines(Machines):
    """Machines of which some run their servers or witness from another checkout."""

    def __init__(self, root, checkouts):
        super().__init__(root, "default")
        self._checkouts = checkouts

    def _options(self, machine, command):
        options = super()._options(machine, command)
        if machine in self._checkouts and command.startswith("aulario up"):
            options["args"] = [sys.executable, "-m", *command.split()]
            options["env"]["PYTHONPATH"] = str(self._checkouts[machine])
        return options


def run_trial(root, situation, seed, checkouts):
    """Return the problems found, and the seconds from the fault to a result of a later epoch, or None."""
    with network.hosts(_connect), closing(MixedMachines(root, checkouts)) as machines:
        config = install_three_servers(machines, situation.min_copies)
        first_seq = head_seq(config)
        with machines.on("a"), closing(SustainedLoad(config, programs=4, clients=0, seed=seed, rest_ms=20)) as load:
            load.start()
            journal = load.journal
            assert poll_until(lambda: len(journal.accepted) >= 50, WITHIN_S, [load])
            witness_status = machines.status()["witness"]
            assert (witness_status["primary"], witness_status["in_sync"]) == ("a", list(SERVERS)), witness_status
            journal.await_epoch_after(witness_status["epoch"])
            began_us = read_clock().boot_us
            with primary_blocked(machines, config, situation):
                poll_until(lambda: journal.new_result is not None, MIXED_WAIT_S if checkouts else WITHIN_S, [load])
                result, result_count = journal.new_result, len(journal.spans)
                is_serving = result and poll_until(lambda: len(journal.spans) >= result_count + 100, WITHIN_S, [load])
            machines.wait_until_ready()
            drain_load(config, [load])
            report = check_consistency(config, [load], first_seq)
    problems = report.violation_messages()
    takeovers = [epoch.primary for epoch in report.epochs if epoch.cause == "failover"]
    if not checkouts and (not is_serving or len(takeovers) != 1):
        problems.append(f"service {'resumed' if is_serving else 'did not resume'}; takeovers by {takeovers}")
    is_logged = any("running but stuck" in path.read_text() for path in root.glob("witness/cluster/**/witness.log"))
    if not checkouts and is_logged != (situation.blocked == "servers"):
        problems.append(f"the witness {'logged a' if is_logged else 'logged no'} stuck primary")
    return problems, result and round((result.boot_us - began_us) / 1e6, 1)


def install_three_servers(machines, min_copies, web_machines=()):
    """Start the cluster. Return the configuration of a, with each server's data directory on its own machine."""
    [(_, init)] = commands_in("install.md", "Three servers")
    machines.run("a", f"{init} --faculties 1 --min-copies {min_copies}")
    for name in (*SERVERS, "witness"):
        machines.run("a", f"scp {name}.bundle {ADDRESSES[name]}:own.bundle")
        machines.run(name, "aulario join own.bundle")
    for name in (*SERVERS, "witness"):  # the witness last, so that no backup has waited for the primary
        machines.run(name, "aulario up" if name in web_machines else "aulario up --no-web")
    machines.wait_until_ready()
    return replace(machines.config(), servers=tuple(machines.config(name).server(name) for name in SERVERS))


@contextmanager
def primary_blocked(machines, config, situation):
    """Drop the primary's traffic on the witness's port or the replication ports. Clients still reach every server."""
    endpoints = {"witness": [config.witness.endpoint], "servers": []}
    for server in config.servers:
        endpoints["servers"] += [server.batches, server.beacons, server.repair]
    ports = ", ".join({endpoint.rpartition(":")[2] for endpoint in endpoints[situation.blocked]})
    rules = f"tcp sport {{ {ports} }} drop; tcp dport {{ {ports} }} drop;"
    nft = ["ip", "netns", "exec", network.namespace(NAMESPACES["a"]), "nft", "-f", "-"]
    for hook in ("output", "input"):
        network.run(nft, f"table inet firewall {{ chain {hook} {{ type filter hook {hook} priority 0; {rules} }}; }}\n")
    for name in situation.killed:
        machines.kill(name)
    yield
    network.run(nft, "delete table inet firewall\n")
    for name in situation.killed:
        machines.run(name, "aulario up --no-web")


def run_trials(count, seed, mixed_with=None):
    began_s, failures, details = time.monotonic(), [], {"seed": seed}
    machines = random.Random(seed).sample(list(ADDRESSES), len(ADDRESSES))
    for number in range(count):
        round_number, index = divmod(number, len(SITUATIONS))
        situation = SITUATIONS[index]
        # Each round moves two other machines to the other checkout.
        others = [machines[(round_number + offset) % len(machines)] for offset in (0, 1)] if mixed_with else []
        label = f"{number + 1}. {situation.name}" + (f", other checkout on {' and '.join(others)}" if others else "")
        with tempfile.TemporaryDirectory(prefix="aulario-stuck-") as root:
            problems, seconds = run_trial(Path(root), situation, seed + number, dict.fromkeys(others, mixed_with))
        details[label] = "no service before the repair" if seconds is None else f"served after {seconds} s"
        failures += [CheckFailure(f"{label}: {problem}", replay(NAME, count, seed)) for problem in problems]
    return RunSeriesSummary("stuck_primary", count, tuple(failures), round(time.monotonic() - began_s, 1), details)


if __name__ == "__main__":
    directory = click.Path(exists=True, file_okay=False, resolve_path=True, path_type=Path)
    option = click.option("--mixed-with", type=directory, help="Run two of the four machines from this checkout.")
    start(option(command(NAME, run_trials, count=2, what=__doc__.partition("\n")[0])))
