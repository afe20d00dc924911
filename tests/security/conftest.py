"""A cluster with principals of every kind, some of whose keys were revoked while it was running."""

import json
from collections.abc import Iterator

import pytest

from nodes.keys.public_keys import remove_from_allow_list
from nodes.rooms.key_provisioning import ensure_keys
from nodes.rooms.principals import principal
from ops.config.directory import log_directory, prepare_cluster
from tests.process.fixtures import clients, journal, term
from tests.process.running_cluster import RunningCluster, cluster, wait_for
from tests.process.verdict import Journal, check
from tests.security.raw_clients import RawClients

__all__ = ["clients", "journal", "raw_clients", "running", "term"]

EXTRA_PRINCIPALS = ("server:c", "faculty:501", "faculty:502", "program:1/1", "operator:ana")
"""Principals that get keys in addition to the cluster's default ones."""

REVOKED_PRINCIPALS = ("server:gone", "faculty:666", "program:1/66")
"""Principals whose keys are revoked after the cluster starts."""

SETTINGS = {"AULARIO_TIMING_PROFILE": "slow", "AULARIO_TIMING_ACK_TIMEOUT_MS": "600000"}
"""Long timeouts, so that a busy machine causes no failover and no hold expires during a test."""


@pytest.fixture(scope="module")
def running(tmp_path_factory: pytest.TempPathFactory, journal: Journal) -> Iterator[RunningCluster]:
    """A cluster with two faculties. At teardown, its logs are checked against the results that clients saw."""
    directory = tmp_path_factory.mktemp("c") / "c"
    config = prepare_cluster(directory, faculties=2, overrides={})
    ensure_keys(config, map(principal, (*EXTRA_PRINCIPALS, *REVOKED_PRINCIPALS)))
    with cluster(directory, settings=SETTINGS) as started:
        for name in REVOKED_PRINCIPALS:
            assert remove_from_allow_list(config.keys, principal(name))
        wait_for(lambda: _have_all_reloaded_keys(started), "every process has read the keys again")
        started.wait_ready()
        yield started
        check(started, journal)


def _have_all_reloaded_keys(running: RunningCluster) -> bool:
    """Return whether every process has logged the current number of allowed keys."""
    count = len(list((running.directory / "keys" / "allowed").glob("*.toml")))
    logs = [path for path in log_directory(running.directory).glob("*.log") if path.stem != "init"]
    return all(_last_key_count(path.read_text()) == count for path in logs)


def _last_key_count(log_text: str) -> int | None:
    changes = [line for line in log_text.splitlines() if '"keys changed"' in line]
    return json.loads(changes[-1])["allowed"] if changes else None


@pytest.fixture
def raw_clients(running: RunningCluster) -> Iterator[RawClients]:
    """A factory of raw client sockets, which are closed after the test."""
    factory = RawClients(running)
    yield factory
    factory.close()
