"""`python -m tests.links.nats_cluster`: three NATS servers hold a cluster's log, and die while clients work.

Each run does one of FAULTS, and brings back what it took once there are results again. In the end all logs must be
equal and bear out every result that any client saw.
"""

from __future__ import annotations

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
from nodes.rooms.clients.sustained_load import SustainedLoad
from ops.cluster.directory import prepare
from ops.cluster.jetstream_setup import fill_stream, program_path
from ops.cluster.launcher import RunningCluster, running_cluster
from ops.cluster.status_polling import label, observe
from ops.lab.check_results import CheckFailure, RunSeriesSummary
from ops.lab.consistency_check import drain, judge, until
from ops.lab.drills.fault_trial import await_ready, longest_gap_us
from ops.lab.scratch_directory import free_base_port
from tests.crash.disks import scratch
from tests.prove.command import command, replay, start

NAME = "links.nats_cluster"
SERVERS = range(3)
RESULT_WITHIN_S = 60.0
FURTHER_RESULTS = 50
AWAY_S = 5.0
REST_MS = 30
CONFIGURATION = """
server_name: n{own}
listen: 127.0.0.1:{port}
cluster {{ name: proof, listen: 127.0.0.1:{route}, routes: [{routes}] }}
jetstream {{ store_dir: "{data}", sync_interval: always }}
"""


class Nats:
    """Three servers in a cluster."""

    def __init__(self, place: Path) -> None:
        base = free_base_port()
        routes = ", ".join(f"nats://127.0.0.1:{base + 10 + one}" for one in SERVERS)
        self.place = place
        self.engine = JetStreamConfig(tuple(f"nats://127.0.0.1:{base + one}" for one in SERVERS), "proof", 3)
        self.running: dict[int, subprocess.Popen[bytes]] = {}
        for one in SERVERS:
            ports = {"port": base + one, "route": base + 10 + one}
            (place / f"n{one}.conf").write_text(
                CONFIGURATION.format(own=one, routes=routes, data=self.data(one), **ports)
            )
        self.start()

    def data(self, one: int) -> Path:
        return self.place / f"n{one}"

    def start(self) -> None:
        """Bring back those that are not there."""
        for one in SERVERS:
            if one not in self.running:
                with (self.place / f"n{one}.log").open("ab") as log:
                    command_line = [program_path(), "--config", str(self.place / f"n{one}.conf")]
                    self.running[one] = subprocess.Popen(command_line, stdout=log, stderr=log)

    def kill(self, *which: int) -> None:
        for one in which:
            process = self.running.pop(one)
            process.kill()
            process.wait()

    def leader(self) -> int:
        """The server that leads the stream."""

        async def asked() -> int:
            async def on_error(error: Exception) -> None: ...

            stream = LogStream(self.engine, "proof", on_error)
            await stream.connect()
            info = await stream.nats.jetstream().stream_info(stream.name)
            await stream.close()
            assert info.cluster is not None and info.cluster.leader is not None
            return int(info.cluster.leader.removeprefix("n"))

        return asyncio.run(asked())

    def close(self) -> None:
        self.kill(*self.running)


class Proof:
    """A cluster under load, whose log is in `nats`."""

    def __init__(self, nats: Nats, cluster: RunningCluster, load: SustainedLoad) -> None:
        self.nats, self.cluster, self.load = nats, cluster, load

    def goes_on(self) -> bool:
        """Whether further results come that were asked for from now on."""
        count = self.load.journal.statuses.total() + self.load.in_flight + FURTHER_RESULTS
        return until(lambda: self.load.journal.statuses.total() > count, RESULT_WITHIN_S, [self.load])

    def kill_leader(self) -> None:
        self.nats.kill(self.nats.leader())

    def kill_another(self) -> None:
        self.nats.kill((self.nats.leader() + 1) % len(SERVERS))

    def kill_majority(self) -> None:
        leader = self.nats.leader()
        self.nats.kill(leader, (leader + 1) % len(SERVERS))
        time.sleep(AWAY_S)
        self.nats.start()

    def kill_all(self) -> None:
        self.nats.kill(*SERVERS)
        self.nats.start()

    def kill_primary_too(self) -> None:
        """As if one machine had both."""
        primary = next(server for server in observe(self.cluster.config)["servers"] if server["active"])
        self.nats.kill(self.nats.leader())
        os.kill(primary["pid"], signal.SIGKILL)
        self.goes_on()
        self.cluster.supervisor.revive(label(primary))

    def put_back(self) -> None:
        """All NATS servers come back with an older copy of their data."""
        self.nats.kill(*SERVERS)
        for one in SERVERS:
            shutil.copytree(self.nats.data(one), self.nats.place / f"old{one}")
        self.nats.start()
        self.goes_on()
        self.nats.kill(*SERVERS)
        for one in SERVERS:
            shutil.rmtree(self.nats.data(one))
            (self.nats.place / f"old{one}").rename(self.nats.data(one))
        self.nats.start()


FAULTS: tuple[Callable[[Proof], None], ...] = (
    Proof.kill_leader, Proof.kill_another, Proof.kill_majority, Proof.kill_all, Proof.kill_primary_too, Proof.put_back,
)  # fmt: skip


def nats_cluster(count: int, seed: int) -> RunSeriesSummary:
    """`count` faults, each in turn, on one cluster. It had a witness when its clients began."""
    began_s = time.monotonic()
    wrongs: list[str] = []
    pauses: dict[str, int] = {}
    with scratch() as directory, ExitStack() as stack:
        nats = stack.enter_context(closing(Nats(directory)))
        place = directory / "cluster"
        pair = prepare(place, base_port=free_base_port(), faculties=2, pattern=BOTH, overrides={})
        with running_cluster(place, pair) as cluster:
            load = SustainedLoad(pair, programs=2, clients=2, seed=seed, rest_ms=REST_MS)
            load.start()
            stack.callback(load.close)
            Proof(nats, cluster, load).goes_on()
        config = replace(pair, engine=nats.engine)
        fill_stream(config, nats.engine)
        with running_cluster(place, config) as cluster:
            proof = Proof(nats, cluster, load)
            proof.goes_on()
            for fault in (FAULTS[number % len(FAULTS)] for number in range(count)):
                struck_us = read_clock().boot_us
                fault(proof)
                if not proof.goes_on():
                    wrongs.append(f"{fault.__name__}: no result within {RESULT_WITHIN_S:g} s")
                pauses[f"{fault.__name__} ms"] = longest_gap_us(load.journal.spans, struck_us) // 1_000
                nats.start()
                await_ready(cluster)
            drain(config, [load])
        wrongs += judge(config, [load], 0).broken()
    failures = tuple(CheckFailure(wrong, replay(NAME, count, seed)) for wrong in wrongs)
    details = {"seed": seed, "results": load.journal.statuses.total(), **pauses}
    return RunSeriesSummary(NAME, count, failures, round(time.monotonic() - began_s, 1), details)


if __name__ == "__main__":
    start(command(NAME, nats_cluster, count=len(FAULTS), what="Kill NATS servers that hold the log of a cluster."))
