"""The faults of the history test. Each lasts for the duration of a `with` block."""

import os
import signal
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path

from nodes.replication.status_client import fetch_status
from ops.config.directory import read_process_ids
from tests.links import network
from tests.links.machines import NAMESPACES
from tests.process.running_cluster import wait_for

SERVERS = ("a", "b")
UP = "aulario up --restart"


@contextmanager
def cut_off(machines, machine):
    machines.unplug(machine)
    try:
        yield
    finally:
        machines.plug_in(machine)


@contextmanager
def cut_between_servers(_machines, _machine):
    """Both servers still reach the witness: a bridge only drops the packets between two isolated ports."""

    def set_isolated(value):
        network.ip(
            *(f"link set data-{name} type bridge_slave isolated {value}" for name in SERVERS), host=network.SWITCH
        )

    set_isolated("on")
    try:
        yield
    finally:
        set_isolated("off")


@contextmanager
def reject_inbound(_machines, machine):
    """Answer all incoming TCP packets with a reset, so that a running primary seems to have exited.

    The backup takes over at once, while the primary's local clients still reach it. Only R7 prevents stale reads.
    """
    nft = ["ip", "netns", "exec", network.namespace(NAMESPACES[machine]), "nft", "-f", "-"]
    rule = "type filter hook input priority 0; iifname data meta l4proto tcp reject with tcp reset;"
    network.run(nft, f"table inet firewall {{ chain input {{ {rule} }}; }}\n")
    try:
        yield
    finally:
        network.run(nft, "delete table inet firewall\n")


@contextmanager
def kill_machine(machines, machine):
    machines.kill(machine)
    yield
    machines.run(machine, UP)


@contextmanager
def kill(machines, machine, process):
    """Kill one process, which `up` restarts."""
    _send_signal(machines, machine, process, signal.SIGKILL)
    yield


@contextmanager
def freeze(machines, machine, process):
    _send_signal(machines, machine, process, signal.SIGSTOP)
    try:
        yield
    finally:
        _send_signal(machines, machine, process, signal.SIGCONT)


def _send_signal(machines, machine, process, number):
    if pid := _find_pid(machines, machine, process):
        with suppress(ProcessLookupError):
            os.kill(pid, number)


def _find_pid(machines, machine, process):
    home = machines.home(machine)
    for name, pid in read_process_ids(home / "cluster").items():
        # A process that is waiting for its restart has a recorded pid that another may have taken.
        with suppress(FileNotFoundError, ProcessLookupError):
            if name.startswith(process) and Path(f"/proc/{pid}/cwd").readlink().is_relative_to(home):
                return pid
    return None


def wait_for_recovery(machines):
    machines.wait_until_ready()
    for machine in SERVERS:
        wait_for(partial(_is_interface_ready, machines, machine), f"the web interface of {machine}")


def _is_interface_ready(machines, machine):
    return (fetch_status(machines.config().server(machine).web_http) or {}).get("ready")


FIRST_FAULTS = (
    (cut_off, "primary"),
    (freeze, "backup", "server"),
    (kill, "primary", "server"),
    (reject_inbound, "primary"),
)
"""Each fault with the role of its machine and its arguments. Even the shortest run has these."""

FAULTS = (
    *FIRST_FAULTS,
    (cut_off, "backup"),
    (cut_off, "witness"),
    (cut_between_servers, "primary"),
    (freeze, "primary", "server"),
    (freeze, "backup", "web"),
    (freeze, "witness", "witness"),
    (kill, "backup", "server"),
    (kill, "primary", "web"),
    (kill_machine, "primary"),
    (kill_machine, "backup"),
    (kill_machine, "witness"),
)


def fault_schedule(random):
    yield from FIRST_FAULTS
    while True:
        yield from random.sample(FAULTS, len(FAULTS))
