"""Simulate two servers and a witness in one thread, kill the primary and repeat a request.

The clock, network and disks are simulated.
"""

from lockers import Lockers

from es.replication.timing import Timing
from es.testing.cluster import Workload
from es.testing.fault_profile import CALM
from es.testing.faulty_cluster import FaultyCluster


class Members(Workload):
    def receive(self, waiter, answer, node, seq):
        print(f"{node} gives {waiter} locker {answer}")


cluster = FaultyCluster(1, lambda: [Lockers(2)], Members(), Timing(), CALM)
cluster.run_until(lambda: cluster.serving_primaries() == ["a"], 5_000_000, "a is primary")
cluster.request("a", "ana", "lockers", "request 1")
cluster.run_for(100_000)
cluster.crash("a")
cluster.run_until(lambda: cluster.serving_primaries() == ["b"], 5_000_000, "b is primary")
cluster.request("b", "ana", "lockers", "request 1")
cluster.run_for(100_000)
