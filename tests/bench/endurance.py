"""`python -m tests.bench.endurance`: check whether memory, lag or latency grow under sustained load.

It first measures the maximum rate several times, because a shared machine's speed varies. Then it runs at a share of
the lowest result, and prints one line per minute. Each minute's terms are closed afterwards, because a server keeps
the transactions of open terms in memory.
"""

from __future__ import annotations

import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from uuid import uuid4

import click

from nodes.config.cluster import DEFAULT_SECURITY
from nodes.rooms import principals
from nodes.rooms.clients.operator_client import ServerReply, ask_servers
from nodes.rooms.wire.schema import CloseRequest
from nodes.transport import sockets
from nodes.transport.authorization import REQUESTS
from nodes.transport.curve import security_of
from ops.cluster.status_polling import fetch_cluster_status
from ops.lab.report.resource_usage import cpu_time_s
from tests.bench.bench_cluster import PER_TERM, BenchCluster, bench_cluster, run_client, run_load
from tests.bench.load import percentile
from tests.bench.open_pages import own_mb
from tests.bench.paced_load import Settings
from tests.bench.target import Target

MEASURED = 6
MEASURED_S = 10.0
MINUTE_S = 60.0
LOOK_S = 1.0
CLOSED_WITHIN_US = 10_000_000
HEAD = ("minute", "transactions", "p50_ms", "p99_ms", "lag_events", "a_mb", "b_mb", "a_core", "epoch")


@click.command()
@click.option("--minutes", default=10, show_default=True)
@click.option("--share", default=0.8, show_default=True, help="Of the transactions a second that were measured.")
def bench(minutes: int, share: float) -> None:
    """Measure minute by minute, on a scratch cluster."""
    with bench_cluster(DEFAULT_SECURITY, 1) as cluster:
        measured = list(_measured(cluster))
        max_rate = min(measured)
        click.echo(f"{max_rate} to {max(measured)} transactions a second; from now on {max_rate * share:.0f}")
        click.echo(" ".join(f"{name:>12}" for name in HEAD))
        for minute in range(1, 1 + minutes):
            click.echo(" ".join(f"{value:>12}" for value in _minute(cluster, str(minute), max_rate * share)))


def _measured(cluster: BenchCluster) -> Iterator[float]:
    """Measure the maximum throughput several times, and yield each result in transactions per second."""
    first = 0
    for _ in range(MEASURED):
        figures = run_load(cluster, 50, MEASURED_S, 1, first=first)
        terms = range(first // PER_TERM, figures["next"] // PER_TERM + 1)
        _close_terms(cluster, [f"bench-{number}" for number in terms])
        first = terms.stop * PER_TERM
        yield figures["per_second"]


def _minute(cluster: BenchCluster, name: str, per_second: float) -> Iterator[object]:
    """Run one minute of load, and yield a value for each table column in HEAD."""
    config, pids = cluster.running.config, cluster.running.supervisor.pids()
    target = Target(cluster.config_file, cluster.root, REQUESTS, config.preferred, str(principals.faculty(1)))
    settings = Settings(target, "async", name, per_second, MINUTE_S, PER_TERM)
    lags, before_s, began_s = [0], cpu_time_s(pids["server-a"]), time.monotonic()
    with ThreadPoolExecutor(1) as pool:
        load = pool.submit(run_client, settings)
        while not load.done():
            time.sleep(LOOK_S)
            first_seq, second_seq = (server["seq"] or 0 for server in fetch_cluster_status(config)["servers"])
            lags.append(abs(first_seq - second_seq))
    core = (cpu_time_s(pids["server-a"]) - before_s) / (time.monotonic() - began_s)
    latencies = sorted(load.result()["latencies_ms"])
    _close_terms(cluster, [f"{name}-{number}" for number in range(-(-len(latencies) // PER_TERM))])
    yield from (name, len(latencies), round(percentile(latencies, 0.5), 1), round(percentile(latencies, 0.99), 1))
    yield from (max(lags), *(round(own_mb(pids[f"server-{server.name}"])) for server in config.servers))
    yield from (round(core, 2), fetch_cluster_status(config)["servers"][0]["epoch"])


def _close_terms(cluster: BenchCluster, terms: list[str]) -> None:
    config = cluster.running.config
    servers = {server.name: server.requests for server in config.servers}
    operator = principals.principal("operator:local")
    with sockets.context() as context:
        for term in terms:
            request = CloseRequest(str(uuid4()), term)
            security = security_of(config, operator)
            reply = ask_servers(servers, request, CLOSED_WITHIN_US, context=context, security=security)
            assert isinstance(reply, ServerReply), f"{term} was not closed: {reply}"


if __name__ == "__main__":
    bench()
