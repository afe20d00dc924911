"""Check that this checkout's replicas and witness emit the same effects as another's, in order and simulated time.

Run it after a change of `es/replication` that should alter no behavior. It compares every directed schedule, and random
schedules with two and three servers and several values of `min_copies`. Exit status 1 if any schedule differs.
"""

import hashlib
import json
import os
import re
from functools import partial
from pathlib import Path
from unittest.mock import patch

import click

from es.testing.cluster import SimulatedCluster
from es.testing.directed_schedules import DIRECTED
from es.testing.scripted_scenario import play
from ops.lab.sim.suite import LOADS, SeededSchedule, run_schedule
from tests.bench.checkouts import THIS, Checkout
from tests.simulation import three_servers, two_copies


def generate_schedules(seeds):
    """Yield the name of each schedule, and a function that runs it."""
    for name, script in DIRECTED.items():
        yield name, partial(play, script)
    loads = list(LOADS)
    for seed in range(seeds):
        if seed % 3 == 0:
            schedule = SeededSchedule(loads[seed % len(loads)], seed)
            yield str(schedule), partial(run_schedule, schedule)
        elif seed % 3 == 1:
            yield f"seed {seed} of two_copies", partial(two_copies.run_schedule, seed)
        else:
            yield f"seed {seed} of three_servers", partial(three_servers.schedules, 1, seed)


def hash_effects(run):
    """Run a schedule, and return the number of its effects and their hash."""
    digest, count = hashlib.sha256(), 0

    def record(method):
        def record_and_call(cluster, *arguments):
            nonlocal count
            for effect in arguments[-1]:
                count += 1
                text = re.sub(" at 0x[0-9a-f]+>", ">", repr(effect))  # a waiter's address varies between processes
                digest.update(f"{cluster.now_us} {text}".encode())
            method(cluster, *arguments)

        return patch.object(SimulatedCluster, method.__name__, record_and_call)

    with record(SimulatedCluster._run_effects), record(SimulatedCluster._apply_witness_effects):
        run()
    return count, digest.hexdigest()


@click.command(help=__doc__)
@click.option(
    "--against",
    type=click.Path(exists=True, file_okay=False, resolve_path=True, path_type=Path),
    help="The other checkout. Without it, print this checkout's hashes as JSON.",
)
@click.option("--seeds", default=500, show_default=True, type=click.IntRange(0), help="Number of random schedules.")
def main(against, seeds):
    if against is None:
        click.echo(json.dumps({name: hash_effects(run) for name, run in generate_schedules(seeds)}))
        return
    os.environ["PYTHONHASHSEED"] = "0"  # an effect may contain a set
    # Both processes run this file, but import the simulator and the kernel from their own checkout.
    theirs, ours = (
        json.loads(checkout.python(__file__, "--seeds", str(seeds)))
        for checkout in (Checkout(str(against), against), THIS)
    )
    common_names = [name for name in ours if name in theirs]
    different_names = [name for name in common_names if ours[name] != theirs[name]]
    for name in different_names:
        click.echo(f"{name}: the effects differ ({theirs[name][0]} there, {ours[name][0]} here)")
    effect_count = sum(ours[name][0] for name in common_names)
    click.echo(f"{len(different_names)} of {len(common_names)} schedules differ; {effect_count} effects compared")
    raise click.exceptions.Exit(1 if different_names else 0)


if __name__ == "__main__":
    main()
