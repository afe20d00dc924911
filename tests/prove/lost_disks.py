"""Kill and empty one of three servers with `min_copies = 2` under load, alternating the primary and a backup."""

import random
import shutil
import time

from nodes.rooms.load.sustained_load import SustainedLoad
from ops.lab.check_results import CheckFailure, RunSeriesSummary
from ops.lab.consistency_check import check_consistency, drain_load
from ops.lab.scratch_directory import scratch_directory
from tests.process.running_cluster import aulario, cluster, init_with_two_copies, logged_in_sync_sets, wait_for
from tests.prove.command import command, replay, start

NAME = "prove.lost_disks"
RESULTS_PER_STEP = 50


def lose_disks(count: int, seed: int) -> RunSeriesSummary:
    began_s, rng = time.monotonic(), random.Random(seed)
    with scratch_directory("lost-disks") as scratch:
        directory = init_with_two_copies(scratch.path, servers=3)
        with cluster(directory, "--servers", 3) as running:
            load = SustainedLoad(running.config, programs=2, clients=2, seed=seed)
            load.start()
            try:
                for number in range(count):
                    _wait_for_results(load)
                    servers = running.complete_status()["servers"]
                    victim = rng.choice([server for server in servers if server["active"] == (number % 2 == 0)])
                    running.kill(victim["pid"])
                    shutil.rmtree(running.config.server(victim["name"]).data)
                    _wait_for_results(load)
                    assert aulario("init", "--only", victim["name"], "--dir", directory).returncode == 0
                    running.start_process("server", victim["name"])
                    running.wait_ready()
                drain_load(running.config, [load])
                verdict = check_consistency(running.config, [load], began_seq=0)
            finally:
                load.close()
        smallest_set = min(map(len, logged_in_sync_sets(directory)))
        problems = [*verdict.violation_messages(), *(["an epoch had one server in sync"] if smallest_set < 2 else [])]
        scratch.is_kept = bool(problems)
    failures = tuple(CheckFailure(problem, replay(NAME, count, seed, scratch.path)) for problem in problems)
    details = {"seed": seed, "results": verdict.result_count, "smallest in-sync set": smallest_set}
    return RunSeriesSummary(NAME, count, failures, round(time.monotonic() - began_s, 1), details)


def _wait_for_results(load: SustainedLoad) -> None:
    target = len(load.journal.spans) + RESULTS_PER_STEP
    wait_for(lambda: len(load.journal.spans) >= target, "further results")


if __name__ == "__main__":
    start(command(NAME, lose_disks, count=30, what=__doc__))
