"""`python -m tests.links.nats_cluster`: kill the three NATS servers that store a cluster's log, under load.

Each run injects one of FAULTS, waits for new results and restarts the killed servers. At the end, all logs must be
equal and consistent with every result that a client saw.
"""

import asyncio
import os
import shutil
import signal
import subprocess
import time
from collections.abc import Callable
from contextlib import ExitStack, closing
from dataclasses import replace
from pathlib import Path

from nodes.config.cluster import BOTH
from nodes.config.jetstream import JetStreamConfig
from nodes.jetstream.stream import LogStream
from nodes.process.loop import read_clock
from nodes.rooms.load.sustained_load import SustainedLoad
from ops.cluster.jetstream_setup import copy_log_to_stream, find_nats_server
from ops.cluster.launcher import RunningCluster, running_cluster
from ops.cluster.status_polling import fetch_cluster_status, process_label
from ops.config.directory import prepare_cluster
from ops.lab.check_results import CheckFailure, RunSeriesSummary
from ops.lab.consistency_check import check_consistency, drain_load, poll_until
from ops.lab.drills.fault_trial import await_ready, longest_completion_gap_us
from ops.lab.scratch_directory import find_free_base_port
from tests.crash.disks import scratch
from tests.prove.command import command, replay, start

NAME = "links.nats_cluster"
SERVERS = range(3)
RESULT_WITHIN_S = 60.0
FURTHER_RESULTS = 50
OUTAGE_S = 5.0
REST_MS = 30
CONFIGURATION = """
server_name: n{index}
listen: 127.0.0.1:{port}
cluster {{ name: proof, listen: 127.0.0.1:{route}, routes: [{routes}] }}
jetstream {{ store_dir: "{data}", sync_interval: always }}
"""


class Nats:
    """A cluster of three NATS servers."""

    def __init__(self, directory: Path) -> None:
        base_port = find_free_base_port()
        routes = ", ".join(f"nats://127.0.0.1:{base_port + 10 + index}" for index in SERVERS)
        self.directory = directory
        self.engine = JetStreamConfig(tuple(f"nats://127.0.0.1:{base_port + index}" for index in SERVERS), "proof", 3)
        self.running: dict[int, subprocess.Popen[bytes]] = {}
        for index in SERVERS:
            ports = {"port": base_port + index, "route": base_port + 10 + index}
            (directory / f"n{index}.conf").write_text(
                CONFIGURATION.format(index=index, routes=routes, data=self.data(index), **ports)
            )
        self.start()

    def data(self, index: int) -> Path:
        return self.directory / f"n{index}"

    def start(self) -> None:
        """Start the servers that are not running."""
        for index in SERVERS:
            if index not in self.running:
                with (self.directory / f"n{index}.log").open("ab") as log:
                    command_line = [find_nats_server(), "--config", str(self.directory / f"n{index}.conf")]
                    self.running[index] = subprocess.Popen(command_line, stdout=log, stderr=log)

    def kill(self, *indexes: int) -> None:
        for index in indexes:
            process = self.running.pop(index)
            process.kill()
            process.wait()

    def leader(self) -> int:
        """Return the index of the stream's leader."""

        async def query_leader() -> int:
            async def on_error(error: Exception) -> None: ...

            stream = LogStream(self.engine, "proof", on_error)
            await stream.connect()
            info = await stream.nats.jetstream().stream_info(stream.name)
            await stream.close()
            assert info.cluster is not None and info.cluster.leader is not None
            return int(info.cluster.leader.removeprefix("n"))

        return asyncio.run(query_leader())

    def close(self) -> None:
        self.kill(*self.running)


class Proof:
    """A cluster under load that stores its log in `nats`."""

    def __init__(self, nats: Nats, cluster: RunningCluster, load: SustainedLoad) -> None:
        self.nats, self.cluster, self.load = nats, cluster, load

    def wait_for_results(self) -> bool:
        """Return whether requests sent from now on receive results in time."""
        count = self.load.journal.statuses.total() + self.load.in_flight + FURTHER_RESULTS
        return poll_until(lambda: self.load.journal.statuses.total() > count, RESULT_WITHIN_S, [self.load])

    def kill_leader(self) -> None:
        self.nats.kill(self.nats.leader())

    def kill_another(self) -> None:
        self.nats.kill((self.nats.leader() + 1) % len(SERVERS))

    def kill_majority(self) -> None:
        leader = self.nats.leader()
        self.nats.kill(leader, (leader + 1) % len(SERVERS))
        time.sleep(OUTAGE_S)
        self.nats.start()

    def kill_all(self) -> None:
        self.nats.kill(*SERVERS)
        self.nats.start()

    def kill_primary_too(self) -> None:
        """Kill the NATS leader and the primary together, as if they shared a machine."""
        primary = next(server for server in fetch_cluster_status(self.cluster.config)["servers"] if server["active"])
        self.nats.kill(self.nats.leader())
        os.kill(primary["pid"], signal.SIGKILL)
        self.wait_for_results()
        self.cluster.supervisor.restart_killed(process_label(primary))

    def put_back(self) -> None:
        """Restart all NATS servers with an older copy of their data."""
        self.nats.kill(*SERVERS)
        for index in SERVERS:
            shutil.copytree(self.nats.data(index), self.nats.directory / f"old{index}")
        self.nats.start()
        self.wait_for_results()
        self.nats.kill(*SERVERS)
        for index in SERVERS:
            shutil.rmtree(self.nats.data(index))
            (self.nats.directory / f"old{index}").rename(self.nats.data(index))
        self.nats.start()


FAULTS: tuple[Callable[[Proof], None], ...] = (
    Proof.kill_leader,
    Proof.kill_another,
    Proof.kill_majority,
    Proof.kill_all,
    Proof.kill_primary_too,
    Proof.put_back,
)


def nats_cluster(count: int, seed: int) -> RunSeriesSummary:
    """Inject `count` faults into one cluster, which was migrated from a witness to NATS under load."""
    started_s = time.monotonic()
    problems: list[str] = []
    pauses: dict[str, int] = {}
    with scratch() as directory, ExitStack() as stack:
        nats = stack.enter_context(closing(Nats(directory)))
        cluster_directory = directory / "cluster"
        witness_config = prepare_cluster(
            cluster_directory, base_port=find_free_base_port(), faculties=2, pattern=BOTH, overrides={}
        )
        with running_cluster(cluster_directory, witness_config) as cluster:
            load = SustainedLoad(witness_config, programs=2, clients=2, seed=seed, rest_ms=REST_MS)
            load.start()
            stack.callback(load.close)
            Proof(nats, cluster, load).wait_for_results()
        config = replace(witness_config, engine=nats.engine)
        copy_log_to_stream(config, nats.engine)
        with running_cluster(cluster_directory, config) as cluster:
            proof = Proof(nats, cluster, load)
            proof.wait_for_results()
            for fault in (FAULTS[number % len(FAULTS)] for number in range(count)):
                injected_us = read_clock().boot_us
                fault(proof)
                if not proof.wait_for_results():
                    problems.append(f"{fault.__name__}: no result within {RESULT_WITHIN_S:g} s")
                pauses[f"{fault.__name__} ms"] = longest_completion_gap_us(load.journal.spans, injected_us) // 1_000
                nats.start()
                await_ready(cluster)
            drain_load(config, [load])
        problems += check_consistency(config, [load], 0).violation_messages()
    failures = tuple(CheckFailure(problem, replay(NAME, count, seed)) for problem in problems)
    details = {"seed": seed, "results": load.journal.statuses.total(), **pauses}
    return RunSeriesSummary(NAME, count, failures, round(time.monotonic() - started_s, 1), details)


if __name__ == "__main__":
    start(command(NAME, nats_cluster, count=len(FAULTS), what="Kill NATS servers that hold the log of a cluster."))
