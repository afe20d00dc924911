"""Fixtures of every test that runs a whole cluster. One cluster serves a module; each test has a term of its own.

A module says with `CLUSTER` how its cluster is started, and with `SETTINGS` in which environment. The files in
`tests.scheduling.SHARE_A_CLUSTER` use one cluster between them.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack

import pytest

from tests.process.running_cluster import RunningCluster, cluster
from tests.process.verdict import Journal, check
from tests.process.wire_client import Clients, new_id, wire_clients
from tests.process.wire_keys import WireKeys
from tests.scheduling import SHARED, group_of

SLOW = ("--faculties", 2, "--profile", "slow")
"""Faculty 1 speaks async, faculty 2 lbb; no pause of a busy machine is taken for a death."""

_open = ExitStack()
_shared: list[RunningCluster] = []


@pytest.hookimpl(wrapper=True)
def pytest_runtest_teardown(nextitem: pytest.Item | None) -> Iterator[None]:
    """Stop the shared cluster after its last file, because even an idle cluster uses processor time."""
    try:
        yield
    finally:
        if nextitem is None or group_of(nextitem.nodeid) != SHARED:
            _shared.clear()
            _open.close()


@pytest.fixture(scope="module")
def journal() -> Journal:
    """What the module's clients saw."""
    return Journal()


@pytest.fixture(scope="module")
def running(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory, journal: Journal
) -> Iterator[RunningCluster]:
    """The module's cluster; in the end its logs must bear out what the clients saw."""
    options = getattr(request.module, "CLUSTER", SLOW)
    if request.config.getoption("--engine") and "--engine" not in options:
        options = (*options, "--engine")
    settings = getattr(request.module, "SETTINGS", None)
    with ExitStack() as own:
        if group_of(request.node.nodeid) == SHARED:
            assert not hasattr(request.module, "CLUSTER") and settings is None, "a shared cluster has default options"
            if not _shared:
                _shared.append(_open.enter_context(cluster(tmp_path_factory.mktemp("c") / "c", *options)))
            (started,) = _shared
            started.wait_ready()
        else:
            started = own.enter_context(cluster(tmp_path_factory.mktemp("c") / "c", *options, settings=settings))
        yield started
        check(started, journal)


@pytest.fixture
def healed(running: RunningCluster) -> Iterator[RunningCluster]:
    """The module's cluster with everything in its place: what the test before had killed is back. What a
    test has frozen goes on afterwards, even if the test failed."""
    running.wait_ready()
    yield running
    running.thaw()


@pytest.fixture
def clients(running: RunningCluster) -> Iterator[Clients]:
    """Wire clients of the module's cluster, closed after the test."""
    with wire_clients(WireKeys(running)) as made:
        yield made


@pytest.fixture
def term() -> str:
    """A term nobody else uses: 380 classrooms and 60 labs."""
    return f"term-{new_id()[:8]}"
