"""`python -m tests.links.history.run`: a test of the cluster from outside, in the manner of Jepsen.

Clients on both servers' machines change and read the same bookings and tokens, while processes are killed and frozen
and links are cut. `checker.py` then compares their history with the final log.
"""

import json
import tempfile
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from dataclasses import asdict
from pathlib import Path
from random import Random

import click
import pytest

from ops.lab.check_results import CheckFailure, RunSeriesSummary, UnsupportedHost
from tests.links.history.checker import Fault, check
from tests.links.history.clients import CLIENT_TYPES, CommandClient
from tests.links.history.faults import FIRST_FAULTS, SERVERS, UP, fault_schedule, wait_for_recovery
from tests.links.history.workload import Workload
from tests.links.machines import commands_in, machines_in
from tests.process.running_cluster import REPOSITORY, wait_for
from tests.prove.command import command, kept, replay, start

NAME = "links.history.run"
KINDS = {f"{client.CHANNEL} {action}" for client in CLIENT_TYPES for action in client.ACTIONS}
FAULT_S = (1, 12)
"""Some faults end during the failover, and others outlast a poller's five seconds."""
HEALTHY_S = 3
LATE_ANSWERS_WITHIN_S = 300


def run_history(root, seconds, seed, checkout=REPOSITORY):
    started, random = time.monotonic(), Random(seed)
    # A cluster that always warns or refuses must not pass. But the listings of older releases do always warn.
    required_kinds = KINDS if checkout == REPOSITORY else KINDS - {"command read"}
    with machines_in(root, checkout=checkout) as machines:
        workload = _install(machines, random)
        stopped = threading.Event()
        clients = [kind(workload, machine, Random(random.random())) for kind in CLIENT_TYPES for machine in SERVERS]
        with ThreadPoolExecutor(len(clients)) as pool:
            running = [pool.submit(client.run, stopped) for client in clients]
            try:
                injected = _inject_faults(machines, random, seconds)
                _wait_for_answers(workload, required_kinds, running)
            finally:
                stopped.set()
        for client in running:
            client.result()
        events = _read_final_log(machines)

    faults, failures = check(workload.operations, events), ()
    for kind in sorted(required_kinds - workload.answers.keys()):
        faults.append(Fault("no answer", f"{kind} never succeeded without a warning"))
    if faults:
        history = {"operations": list(map(asdict, workload.operations)), "injected": injected, "events": events}
        (root / "history.json").write_text(json.dumps(history, default=sorted))
        reproduction = replay(NAME, seconds, seed, kept(root / "history.json"))
        failures = tuple(CheckFailure(": ".join(fault), reproduction) for fault in faults)
    calls, answers = Counter(operation.kind for operation in workload.operations), workload.answers
    details = {kind: f"{answers[kind]} answers checked, of {calls[kind]} calls" for kind in sorted(KINDS)}
    details |= {"injected faults": len(injected), "events": len(events), **Counter(fault.rule for fault in faults)}
    return RunSeriesSummary("history", answers.total(), failures, time.monotonic() - started, details)


def _install(machines, random):
    """Start the cluster, and return a workload that has a first booking and token."""
    for machine, text in commands_in("install.md", "Create the cluster"):
        if not text.startswith("aulario status"):
            machines.run(machine, text.replace("aulario up", UP).replace("aulario init", "aulario init --faculties 1"))
    wait_for_recovery(machines)
    workload = Workload(machines)
    client = CommandClient(workload, "a", random)
    wait_for(lambda: client.perform("book") or workload.bookings, "the first booking")
    wait_for(lambda: client.perform("create_token") or workload.tokens, "the first token")
    return workload


def _inject_faults(machines, random, seconds):
    """Inject one fault after another. Return the name, machine, start and end of each."""
    deadline, injected, schedule = time.monotonic() + seconds, [], fault_schedule(random)
    while time.monotonic() < deadline or len(injected) < len(FIRST_FAULTS):
        time.sleep(HEALTHY_S)
        fault, role, *arguments = next(schedule)
        primary = _find_primary(machines)["name"]
        [backup] = set(SERVERS) - {primary}
        machine, began = {"primary": primary, "backup": backup}.get(role, role), time.monotonic()
        with fault(machines, machine, *arguments):
            time.sleep(max(FAULT_S) if len(injected) < len(FIRST_FAULTS) else random.uniform(*FAULT_S))
        injected.append((" ".join([fault.__name__, *arguments]), machine, began, time.monotonic()))
        wait_for_recovery(machines)
    return injected


def _find_primary(machines):
    def active_servers():
        return [server for server in machines.status()["servers"] if server.get("active")]

    return wait_for(active_servers, "a primary")[0]


def _wait_for_answers(workload, kinds, running):
    """Keep the clients running until they have every kind of answer, which takes longer on a busy machine."""
    deadline = time.monotonic() + LATE_ANSWERS_WITHIN_S
    while time.monotonic() < deadline and not any(client.done() for client in running):
        workload.missing_kinds = kinds - workload.answers.keys()
        if not workload.missing_kinds:
            return
        time.sleep(0.2)


def _read_final_log(machines):
    primary = _find_primary(machines)

    def export():
        lines = machines.run(primary["name"], "aulario log export").splitlines()
        return list(map(json.loads, lines)) if len(lines) >= primary["commit"] else None

    return wait_for(export, "the complete log")


def _prove(seconds, seed, checkout):
    with tempfile.TemporaryDirectory(prefix="aulario-history-") as root:
        try:
            return run_history(Path(root), seconds, seed, checkout)
        except pytest.skip.Exception as skipped:
            raise UnsupportedHost(str(skipped)) from None


if __name__ == "__main__":
    directory = click.Path(exists=True, file_okay=False, resolve_path=True, path_type=Path)
    option = click.option(
        "--checkout", type=directory, default=REPOSITORY, help="Test this checkout, which has a .venv."
    )
    start(
        option(
            command(
                NAME, _prove, count=1_200, what="Check the answers that clients get during COUNT seconds of faults."
            )
        )
    )
