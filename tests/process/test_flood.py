"""A flood neither starves other clients nor makes a server's memory grow without bound."""

import os
from functools import partial
from pathlib import Path

import pytest

from nodes.rooms import principals
from nodes.rooms.key_provisioning import ensure_keys
from nodes.transport import listener_names
from ops.config.directory import run_directory
from tests.bench.flooding_client import GARBAGE, REQUESTS, Settings, flooding
from tests.bench.target import Target
from tests.process.running_cluster import RunningCluster, metrics, wait_for
from tests.process.verdict import Journal
from tests.process.wire_client import Clients, ack, sol

FLOODERS = 3
FIRST = 601
"""Faculty of the first flooder."""

TRANSACTIONS = 25
GROWTH_MIB_MAX = 256
"""The allowed memory growth of a flooded server. The flood sends far more than this."""


def flooders(running: RunningCluster, server: str, kind: str) -> list[Settings]:
    flooder_principals = [principals.faculty(FIRST + number) for number in range(FLOODERS)]
    ensure_keys(running.config, flooder_principals)
    config_file = run_directory(running.directory) / "cluster.toml"
    targets = [
        Target(str(config_file), str(running.directory), listener_names.REQUESTS, server, str(principal))
        for principal in flooder_principals
    ]
    return [Settings(target, kind, "async", kind) for target in targets]


def resident_mib(pid: int) -> int:
    (line,) = (line for line in Path(f"/proc/{pid}/status").read_text().splitlines() if line.startswith("RssAnon"))
    return int(line.split()[1]) >> 10


def dropped(http: str, kind: str) -> float:
    """Return the number of frames dropped as malformed or because the backlog was full."""
    reasons = ("backlog full",) if kind == REQUESTS else ("not_encoded", "not_a_map")
    return sum(metrics(http).get(f'rsm_ignored_total{{why="{reason}"}}', 0.0) for reason in reasons)


@pytest.mark.parametrize("kind", [REQUESTS, GARBAGE])
def test_well_behaved_client_is_served_while_other_clients_flood_the_server(
    running: RunningCluster, clients: Clients, journal: Journal, term: str, kind: str
) -> None:
    server = running.active()
    before_mib, before = resident_mib(server["pid"]), dropped(server["http"], kind)
    polite = clients.dealer(server["requests"])
    with flooding(flooders(running, server["name"], kind), partial(os.nice, 19)) as reports:
        wait_for(lambda: dropped(server["http"], kind) > before, f"a flood of {kind}")
        for _ in range(TRANSACTIONS):
            request = sol(term, 1, 0)
            reply = polite.ask(request)
            assert reply["tipo"] == "PROP", reply
            assert journal.saw(request["faculty_id"], polite.ask(ack(request)))["status"] == "ACCEPTED"
    assert running.active()["pid"] == server["pid"]
    assert resident_mib(server["pid"]) - before_mib < GROWTH_MIB_MAX
    assert all(flooder["frames"] for flooder in reports)
    if kind == REQUESTS:
        assert all(flooder["answers"].get("PROP", 0) for flooder in reports), "each has its share"
