"""Lose, restore and replace the three machines of the manual under load, and look for every confirmed booking."""

import json
import time
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from typing import Final

import click

from nodes.process.version import version
from ops.lab.check_results import CheckFailure, RunSeriesSummary
from ops.lab.scratch_directory import scratch_directory
from tests.links.campus import Traffic
from tests.links.machines import Machines, commands_in, machines_in, restore_from
from tests.links.replacement_load import booking_load, replace_under_load, wait_until_disconnected
from tests.process.running_cluster import logged_in_sync_sets, wait_for
from tests.prove.command import command, replay, start
from tests.prove.upgrade import PREVIOUS_RELEASE, extract_release

NAME: Final = "prove.lost_machines"
MACHINES: Final = ("witness", "b", "a")
"""In the order of an upgrade."""
INIT_OPTIONS: Final = "--faculties 1"


def lose_each_machine(machines: Machines, confirmed: list[str]) -> None:
    machines.install(INIT_OPTIONS)
    with booking_load(machines, _new_token(machines), "outages", confirmed) as traffic:
        for name in MACHINES:
            _power_off(machines, name, traffic)
            machines.plug_in(name)
            machines.run(name, "aulario up")
            machines.run("a", "aulario status --wait")
    _require_two_copies(machines, "a")


def lose_two_machines(first: str, machines: Machines, confirmed: list[str]) -> None:
    """Lose a machine, then the primary's, and restore the cluster from the third."""
    machines.install(INIT_OPTIONS)
    with booking_load(machines, _new_token(machines), "before", confirmed) as traffic:
        machines.unplug(first)
        machines.destroy(first)
        _wait_for_bookings(traffic)
        observer = "b" if first == "a" else "a"
        [primary] = [server["name"] for server in machines.status(observer)["servers"] if server["active"]]
        machines.unplug(primary)
        machines.destroy(primary)
    [survivor] = set(MACHINES) - {first, primary}
    machines.plug_in(first)
    machines.plug_in(primary)
    machines.stop(survivor)
    _require_two_copies(machines, survivor)

    machines.follow(restore_from(survivor))
    for name in MACHINES:
        machines.run(name, "aulario up")
    machines.run("a", "aulario status --wait")
    with booking_load(machines, _new_token(machines), "after", confirmed):
        pass


def replace_witness_machine(machines: Machines, confirmed: list[str]) -> None:
    machines.install(INIT_OPTIONS)
    token = _new_token(machines)
    confirmed += replace_under_load(machines, "witness", token).confirmed
    with booking_load(machines, token, "failover", confirmed) as traffic:
        _power_off(machines, "a", traffic)  # the new witness allows a failover, and the new reserve stores the copies

    # The reserve is in sync now, so its machine cannot be replaced.
    machines.kill("witness")
    wait_for(lambda: "is in sync" in machines.attempt("b", "aulario replace-machine witness").stderr, "the refusal")
    machines.plug_in("a")
    for name in ("witness", "a"):
        machines.run(name, "aulario up")
    machines.run("a", "aulario status --wait")
    _require_two_copies(machines, "a")


def replace_witness_in_an_outage(machines: Machines, confirmed: list[str]) -> None:
    """Follow `aulario replace-witness --help`."""
    machines.install(INIT_OPTIONS)
    with booking_load(machines, _new_token(machines), "before", confirmed):
        machines.destroy("witness")
    wait_until_disconnected(machines, "witness")
    for name in "ab":
        machines.stop(name)
    machines.run("a", "aulario replace-witness new")
    machines.run("a", "scp -rp new 10.0.0.12:")
    machines.run("b", "aulario replace-witness new")
    machines.run("b", "scp -rp new 10.0.0.13:cluster")
    machines.run("witness", "aulario witness --rebuild")
    for name in MACHINES:
        _restart(machines, name)
    machines.run("a", "aulario status --wait")


def add_reserve_to_an_upgraded_pair(machines: Machines, confirmed: list[str]) -> None:
    machines.release = extract_release(PREVIOUS_RELEASE, machines.home("a").with_name("release"))
    machines.adds_sample_rooms = False  # that release always has them
    machines.install(INIT_OPTIONS)
    assert machines.status()["witness"]["version"] != version(), "the previous release is not running"
    with booking_load(machines, _new_token(machines), "upgrade", confirmed) as traffic:
        machines.release = None
        for name in MACHINES:
            _restart(machines, name)
            machines.run("a", "aulario status --wait")
        machines.run("a", "aulario upgrade finish")
        assert _cause_codes(machines) == ["no_reserve"]

        for name, text in commands_in("install.md", "Add a reserve to a pair"):
            _run_or_restart(machines, name, text, traffic)
        assert _cause_codes(machines) == ["reserve_unused"]
        for name in MACHINES:
            for _, text in commands_in("install.md", "Finish adding the reserve"):
                _run_or_restart(machines, name, text, traffic)
        assert _cause_codes(machines) == []

        _power_off(machines, "b", traffic)
        assert machines.status()["witness"]["in_sync"] == ["a", "reserve"]
    machines.plug_in("b")
    machines.run("b", "aulario up")
    machines.run("a", "aulario status --wait")


SCENARIOS: Final[dict[str, Callable[[Machines, list[str]], None]]] = {
    "lose-each": lose_each_machine,
    **{f"lose-{name}-and-primary": partial(lose_two_machines, name) for name in MACHINES},
    "replace-witness": replace_witness_machine,
    "replace-witness-offline": replace_witness_in_an_outage,
    "add-reserve": add_reserve_to_an_upgraded_pair,
}


def _new_token(machines: Machines) -> str:
    return machines.run("a", "aulario web token new load --as 'program:1/*'").strip()


def _wait_for_bookings(traffic: Traffic) -> None:
    for _ in range(3):
        traffic.wait_for_new_calls()


def _power_off(machines: Machines, name: str, traffic: Traffic) -> None:
    machines.unplug(name)
    machines.kill(name)
    _wait_for_bookings(traffic)


def _restart(machines: Machines, name: str) -> None:
    if machines.is_running(name):
        machines.stop(name)
    machines.run(name, "aulario up")


def _run_or_restart(machines: Machines, name: str, text: str, traffic: Traffic) -> None:
    if text != "aulario up":
        machines.run(name, text)
        return
    machines.stop(name)
    traffic.wait_for_new_calls()
    machines.run(name, text)


def _cause_codes(machines: Machines) -> list[str]:
    status = json.loads(machines.run("a", "aulario status --wait -o json"))
    return [cause["code"] for cause in status["diagnosis"]["causes"]]


def _require_two_copies(machines: Machines, name: str) -> None:
    sizes = list(map(len, logged_in_sync_sets(machines.home(name) / "cluster")))
    assert min(sizes) >= 2, f"an epoch had one server in sync: {sizes}"


def _run_scenario(name: str, root: Path) -> int:
    """Return the number of confirmed bookings. Raise AssertionError unless every machine has them all."""
    confirmed: list[str] = []
    with machines_in(root) as machines:
        SCENARIOS[name](machines, confirmed)
        for machine in MACHINES:
            missing = set(confirmed) - {row["program"] for row in machines.allocations(machine)}
            assert not missing, f"machine {machine} lacks {sorted(missing)}"
        machines.run("a", "aulario audit check")
        machines.run("witness", "aulario backup from-reserve")
    return len(confirmed)


def lose_machines(count: int, seed: int, scenarios: Sequence[str]) -> RunSeriesSummary:
    began_s = time.monotonic()
    failures = []
    booking_counts = dict.fromkeys(scenarios, 0)
    for name in list(scenarios) * count:
        with scratch_directory("lost-machines") as scratch:
            try:
                booking_counts[name] += _run_scenario(name, scratch.path)
            except AssertionError as error:
                scratch.is_kept = True
                failures.append(CheckFailure(str(error), replay(f"{NAME} --only {name}", 1, seed, scratch.path)))
    details = {f"confirmed bookings, {name}": number for name, number in booking_counts.items()}
    return RunSeriesSummary(
        NAME, len(scenarios) * count, tuple(failures), round(time.monotonic() - began_s, 1), details
    )


if __name__ == "__main__":
    only_option = click.option(
        "--only", "scenarios", type=click.Choice(list(SCENARIOS)), multiple=True, default=list(SCENARIOS)
    )
    start(only_option(command(NAME, lose_machines, count=1, what=__doc__)))
