"""Two servers and a witness in one thread; the one that leads dies."""

from lockers import Lockers

from es.replication.timing import Timing
from es.testing.cluster import Workload
from es.testing.fault_profile import CALM
from es.testing.faulty_cluster import FaultyCluster


class Members(Workload):
    def receive(self, waiter, answer, node, seq):
        print(f"{waiter} hears from {node}: {answer}")


cluster = FaultyCluster(1, lambda: [Lockers(2)], Members(), Timing(), CALM)
cluster.run_until(lambda: cluster.active() == ["a"], 5_000_000, "a leads")
cluster.request("a", "ana", "lockers", "request 1")
cluster.run_for(100_000)
cluster.crash("a")
cluster.run_until(lambda: cluster.active() == ["b"], 5_000_000, "b leads")
cluster.request("b", "ana", "lockers", "request 1")
cluster.run_for(100_000)
