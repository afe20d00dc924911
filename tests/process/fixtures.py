"""Fixtures for tests that run a whole cluster. Each module has one cluster, and each test its own term.

A module sets `CLUSTER` to the options of `aulario up`, and `SETTINGS` to its environment variables. The files in
`tests.scheduling.SHARE_A_CLUSTER` share one cluster.
"""

from collections.abc import Iterator
from contextlib import ExitStack

import pytest

from tests.configured_rooms import configured_rooms
from tests.process.running_cluster import RunningCluster, cluster
from tests.process.verdict import Journal, check
from tests.process.wire_client import Clients, new_id, wire_clients
from tests.process.wire_keys import WireKeys
from tests.scheduling import SHARED, group_of

SLOW = ("--faculties", 2, "--profile", "slow")
"""Faculty 1 uses async and faculty 2 lbb. The slow profile avoids false failovers on a busy machine."""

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
    """Record the results that the module's clients receive."""
    return Journal()


@pytest.fixture(scope="module")
def running(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory, journal: Journal
) -> Iterator[RunningCluster]:
    """Run the module's cluster. At the end, check its logs against the results that clients received."""
    options = getattr(request.module, "CLUSTER", SLOW)
    if request.config.getoption("--engine") and "--engine" not in options:
        options = (*options, "--engine")
    settings = getattr(request.module, "SETTINGS", None)
    directory = tmp_path_factory.mktemp("c") / "c"
    if getattr(request.module, "HAS_CONFIGURED_ROOMS", False):
        settings = (settings or {}) | configured_rooms(directory.parent)
    with ExitStack() as stack:
        if group_of(request.node.nodeid) == SHARED:
            assert not hasattr(request.module, "CLUSTER") and settings is None, "a shared cluster has default options"
            if not _shared:
                settings = configured_rooms(directory.parent)
                _shared.append(_open.enter_context(cluster(directory, *options, settings=settings)))
            (module_cluster,) = _shared
            module_cluster.wait_ready()
        else:
            module_cluster = stack.enter_context(cluster(directory, *options, settings=settings))
        yield module_cluster
        check(module_cluster, journal)


@pytest.fixture
def healed(running: RunningCluster) -> Iterator[RunningCluster]:
    """Wait until the cluster has recovered from the previous test. Resume frozen processes after this test."""
    running.wait_ready()
    yield running
    running.thaw()


@pytest.fixture
def clients(running: RunningCluster) -> Iterator[Clients]:
    """Yield a factory of protocol clients for the module's cluster, and close them after the test."""
    with wire_clients(WireKeys(running)) as new_clients:
        yield new_clients


@pytest.fixture
def term() -> str:
    """Return a new term name. The term has 380 classrooms and 60 labs."""
    return f"term-{new_id()[:8]}"
