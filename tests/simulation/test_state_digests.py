"""Under simulated faults, servers hash their state at the same log positions and report no false mismatch."""

from collections import defaultdict
from collections.abc import Callable
from functools import partial
from typing import Any

import msgpack
import pytest

from es.log.snapshot import state_digest
from es.replication import data_node
from es.replication.data_node import DataNode
from ops.lab.sim.suite import CHAT, ROOMS, TERMS, SeededSchedule, run_schedule
from tests.simulation import engine_cluster

pytestmark = pytest.mark.slow

INTERVAL_US = 100_000

SCHEDULES = {
    **{load: partial(run_schedule, SeededSchedule(load, 1)) for load in (ROOMS, TERMS, CHAT)},
    "engine": partial(engine_cluster.run, 1),
}


@pytest.mark.parametrize("schedule", SCHEDULES.values(), ids=SCHEDULES)
def test_servers_compute_equal_state_digests_at_the_same_log_position(
    schedule: Callable[[], object], monkeypatch: pytest.MonkeyPatch
) -> None:
    """Server b restarts from a snapshot at every digest position, while server a keeps its live state."""
    digests: dict[bytes, set[tuple[str, bytes]]] = defaultdict(set)
    initialize = DataNode.__init__

    def record(node: DataNode, batch_hash: bytes, _log_time_us: int) -> None:
        digests[batch_hash].add((node.me.node, state_digest(node.fold)))
        if node.me.node == "b":
            restored = node.fold.fresh()
            restored.restore(msgpack.unpackb(msgpack.packb(node.fold.to_plain()), use_list=False))
            node.fold.machines.update(restored.machines)

    def initialize_with_digests(node: DataNode, *arguments: Any) -> None:
        initialize(node, *arguments)
        node.on_digest_point = partial(record, node)

    monkeypatch.setattr(DataNode, "__init__", initialize_with_digests)
    monkeypatch.setattr(data_node, "digest_interval_us", lambda seq: INTERVAL_US)
    schedule()
    assert all(len({digest for _, digest in point_digests}) == 1 for point_digests in digests.values())
    assert sum(len(point_digests) > 1 for point_digests in digests.values()) >= 5, "points that several servers hashed"
