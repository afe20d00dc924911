"""Each server's own log tells what happened to it. The cluster is simulated."""

from collections import defaultdict

import pytest
from structlog.testing import capture_logs

from es.replication.messages import Batches
from es.testing.scripted_scenario import FOREVER_US, LEDGER, ScriptedCluster
from nodes.replication.replication_logger import ReplicationLogger
from nodes.replication.startup_progress import EVERY_US, ProgressLogger

ALONE = "no backup is in sync; only this server stores new events"
IN_SYNC = "in sync with the primary and ready to take over"


class LoggedCluster(ScriptedCluster):
    """A cluster that calls each replica's loggers as the server process does."""

    def __init__(self):
        self.loggers = {}
        self.logged = defaultdict(list)
        super().__init__(LEDGER)

    def _deliver(self, name, message, sender):
        self.message = message
        super()._deliver(name, message, sender)
        self.message = None

    def _run_effects(self, node, effects):
        replica, now = node.replica, self.clock(node.name)
        if replica not in self.loggers:
            self.loggers[replica] = ReplicationLogger(replica), ProgressLogger(replica, now)
        replication, progress = self.loggers[replica]
        with capture_logs() as lines:
            if isinstance(getattr(self, "message", None), Batches):
                replication.on_batches(self.message, now)
            replication.on_turn(now)
            progress.on_turn(now)
        self.logged[node.name] += [line["event"] for line in lines]
        super()._run_effects(node, effects)

    def new_lines(self, after_us=3_000_000):
        self.run_for(after_us)
        logged, self.logged = self.logged, defaultdict(list)
        return logged["a"], logged["b"]

    def credit(self, node, count):
        for number in range(count):
            self.client.send_command(["credit", f"{node}{number}", "1"], node)
            self.run_for(50_000)

    def last_seq(self, node):
        return self.nodes[node].log.head().seq


@pytest.fixture
def cluster():
    cluster = LoggedCluster()
    cluster.new_lines()
    return cluster


def test_new_cluster_logs_both_roles():
    a, b = LoggedCluster().new_lines()
    assert a == ["serving as primary", ALONE, "server b is in sync as a backup"]
    assert (b[0], b[-1]) == ("following the primary, server a", IN_SYNC)


def test_ordinary_events_are_not_logged(cluster):
    cluster.credit("a", 20)
    assert cluster.last_seq("b") > 20
    assert cluster.new_lines() == ([], [])


def test_failover_and_catch_up_are_logged(cluster):
    cluster.crash("a", keep=lambda _: 0)
    assert cluster.new_lines() == (
        [],
        ["lost contact with the primary, server a", "took over as primary from server a", ALONE],
    )
    cluster.credit("b", 5)
    missed = cluster.last_seq("b") - cluster.last_seq("a")
    cluster.restart("a")
    assert cluster.new_lines() == (
        ["following the primary, server b", f"fetching {missed} missed events", IN_SYNC],
        ["server a is in sync as a backup"],
    )


def test_paused_backup_is_lost_and_regained(cluster):
    cluster.pause("b", 4_000_000)
    assert cluster.new_lines() == (["lost the backup on server b", ALONE], [])
    a, b = cluster.new_lines()
    assert a == ["server b is in sync as a backup"]
    assert b[-1] == IN_SYNC


def test_switchover_is_not_logged_as_a_failure(cluster):
    cluster.start_switchover("a")
    a, b = cluster.new_lines()
    assert (a[0], a[1], a[-1]) == ("no longer the primary", "following the primary, server b", IN_SYNC)
    assert b == ["took over as primary at the request of server a", ALONE, "server a is in sync as a backup"]


def test_wait_for_the_witness_is_logged_once_and_so_is_its_end(cluster):
    cluster.crash_witness(FOREVER_US)
    cluster.crash("a", keep=lambda _: 0)
    assert cluster.new_lines(4 * EVERY_US)[1] == ["lost contact with the primary, server a", "waiting"]
    cluster.restart_witness()
    assert cluster.new_lines()[1] == ["no longer waiting", "took over as primary from server a", ALONE]
