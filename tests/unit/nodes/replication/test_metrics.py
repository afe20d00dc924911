"""The Prometheus metrics of a server's replica."""

from dataclasses import replace
from pathlib import Path

import pytest
from prometheus_client import CollectorRegistry

from es.codec import BatchBuilder
from es.replication import events
from es.replication.clock_reading import ClockReading
from es.replication.data_node import NODE_WHYS
from es.replication.effects import RoleChanged
from es.replication.progress import InFlightBatch
from es.replication.role_transitions import Role
from nodes.process.histogram import BATCH_BOUNDS, Histogram
from nodes.replication.metrics import ReplicaMetrics
from nodes.replication.recent_failovers import EXPORTED_FOR_US, FAILOVERS_MAX, RecentFailovers
from projections.rooms.commands import Reserve
from projections.rooms.events import NAME
from tests.unit.nodes.simulated_server import SimulatedServers

SOL = Reserve("t1", 3, "Ingeniería", 1, "Sistemas", "2026-1", 2, 1)
BECAME_PRIMARY = RoleChanged(Role.OPENING, Role.LEADING, 2, "the epoch's first batch has committed")


class ScrapedMetrics:
    """The metrics of one simulated server, as a scrape reads them."""

    def __init__(self, servers: SimulatedServers, node: str, directory: Path) -> None:
        self.metrics = ReplicaMetrics(node, servers.replica(node), lambda: 4_096, directory, ClockReading(0, 7_000_000))
        self._node = node
        self._registry = CollectorRegistry()
        self._registry.register(self.metrics)

    def __getitem__(self, name: str) -> float | None:
        return self._registry.get_sample_value(name, {"node": self._node})

    def value(self, name: str, **labels: str) -> float | None:
        return self._registry.get_sample_value(name, labels)


@pytest.fixture
def servers() -> SimulatedServers:
    return SimulatedServers()


def test_every_label_value_is_exported_from_the_start(servers: SimulatedServers, tmp_path: Path) -> None:
    scraped = ScrapedMetrics(servers, "a", tmp_path)
    assert {scraped.value("rsm_ignored_total", why=why) for why in NODE_WHYS} == {0}
    assert {scraped.value("rsm_failovers_total", kind=kind) for kind in ("failover", "switchover")} == {0}
    for phase in ("detect", "promote", "first_reply"):
        assert scraped.value("rsm_failover_seconds_count", phase=phase) == 0
    assert scraped.value("rsm_stale_epoch_total") == servers.replica("a").node.ignored["stale epoch"]
    assert scraped.value("rsm_digest_mismatch_total") == 0
    for name in ("rsm_fsync_seconds", "rsm_commit_seconds", "rsm_batch_events"):
        assert scraped.value(f"{name}_count") == 0


def test_primary_and_backup_export_their_role_and_position(servers: SimulatedServers, tmp_path: Path) -> None:
    primary, backup = ScrapedMetrics(servers, "a", tmp_path), ScrapedMetrics(servers, "b", tmp_path)
    assert [primary.value("rsm_role", node="a", role=role) for role in ("primary", "backup")] == [1, 0]
    assert [backup.value("rsm_role", node="b", role=role) for role in ("primary", "backup")] == [0, 1]
    assert (primary["rsm_active"], backup["rsm_active"]) == (1, 0)
    assert (primary["rsm_epoch"], primary["rsm_in_sync"]) == (servers.replica("a").node.epoch, 2)
    assert primary["rsm_head_seq"] == primary["rsm_commit_seq"] == backup["rsm_commit_seq"]
    assert primary["rsm_role_changed_timestamp_seconds"] == 7
    assert primary["rsm_log_bytes"] == 4_096
    assert 0 < (primary["rsm_disk_free_bytes"] or 0) <= (primary["rsm_disk_bytes"] or 0)


def test_primary_reports_the_age_of_its_oldest_uncommitted_batch(servers: SimulatedServers) -> None:
    replica = servers.replica("a")
    assert replica.leading is not None
    assert (replica.commit_wait_us(servers.now), servers.replica("b").commit_wait_us(servers.now)) == (0, 0)
    batch = replica.node.chain.batch_at(1)
    assert batch is not None
    replica.leading.flights.append(InFlightBatch(batch, 1_000, []))
    assert replica.commit_wait_us(ClockReading(3_001_000, 0)) == 3_000_000


def test_backup_lag_is_measured_from_when_it_was_last_caught_up(servers: SimulatedServers, tmp_path: Path) -> None:
    replica = servers.replica("b")
    assert replica.following is not None
    now = ClockReading(replica.following.level_us + 3_000_000, 0)
    assert replica.following.level_us > servers.now.boot_us - 3 * replica.node.timing.beacon_us, (
        "every beacon updates this time"
    )
    assert (replica.lag_events, replica.lag_us(now)) == (0, 0)
    replica.following.primary_head_seq += 5
    assert (replica.lag_events, replica.lag_us(now)) == (5, 3_000_000)
    assert ScrapedMetrics(servers, "b", tmp_path)["rsm_replication_lag_events"] == 5
    leader = servers.replica("a")
    assert (leader.lag_events, leader.lag_us(now)) == (0, 0)


def test_commit_latency_batch_size_and_fsync_time_are_observed(servers: SimulatedServers, tmp_path: Path) -> None:
    scraped = ScrapedMetrics(servers, "a", tmp_path)
    servers.run(lambda: servers.replica("a").submit("waiter", NAME, SOL, servers.now))
    for answers in servers.answers:
        assert 0 <= servers.now.boot_us - answers.sealed_us <= 100_000, "within the simulated 100 ms"
        scraped.metrics.on_answers(answers, ClockReading(answers.sealed_us + 1_200, 0))
    assert scraped.value("rsm_commit_seconds_sum") == 0.0012
    assert scraped.value("rsm_commit_seconds_bucket", le="0.001") == 0
    assert scraped.value("rsm_commit_seconds_bucket", le="0.0015") == 1
    # CatalogAdopted, TermOpened, FacultyRegistered, ProgramRegistered, Reserved
    assert scraped.value("rsm_batch_events_sum") == 5
    assert scraped.value("rsm_batch_events_bucket", le="8.0") == 1
    scraped.metrics.observe_fsync(0.0004)
    assert scraped.value("rsm_fsync_seconds_sum") == 0.0004


def test_failover_duration_is_exported_by_phase(servers: SimulatedServers, tmp_path: Path) -> None:
    scraped = ScrapedMetrics(servers, "b", tmp_path)
    servers.cluster.crash("a")
    servers.cluster.run_until(lambda: servers.replica("b").active, 5_000_000, "b serves")
    promotion = servers.replica("b").last_promotion_attempt
    assert promotion.cause == "failover"
    assert promotion.silence_us >= servers.replica("b").node.timing.grace_us
    scraped.metrics.on_role(BECAME_PRIMARY, ClockReading(promotion.began_us + 30_000, 90_000_000))
    assert scraped.value("rsm_failovers_total", kind="failover") == 1
    assert scraped.value("rsm_failover_seconds_sum", phase="detect") == promotion.silence_us / 1e6
    assert scraped.value("rsm_failover_seconds_sum", phase="promote") == 0.03
    assert scraped.value("rsm_failover_seconds_count", phase="first_reply") == 0
    assert scraped["rsm_role_changed_timestamp_seconds"] == 90

    servers.cluster.request("b", "waiter", NAME, SOL)
    servers.cluster.run_for(100_000)
    requested_us = promotion.began_us + 44_000_000  # the idle time before the request does not count
    answers = replace(servers.answers[-1], sealed_us=requested_us)
    for _ in range(2):
        scraped.metrics.on_answers(answers, ClockReading(requested_us + 45_000, 0))
    assert scraped.value("rsm_failover_seconds_sum", phase="first_reply") == 0.045
    assert scraped.value("rsm_failover_seconds_count", phase="first_reply") == 1, "once per failover"


def failovers_of(recent_failovers: RecentFailovers) -> dict[int, float]:
    """Return the exported duration of each failover, by epoch."""
    durations: dict[int, float] = {}
    for sample in list(recent_failovers.collect())[1].samples:
        epoch = int(sample.labels["epoch"])
        durations[epoch] = durations.get(epoch, 0) + sample.value
    return durations


def test_a_restarted_server_reports_the_failover_that_it_missed(servers: SimulatedServers) -> None:
    cluster, recent_failovers = servers.cluster, {"b": RecentFailovers(servers.replica("b"))}

    def on_committed(node, effect) -> None:
        failovers = recent_failovers.setdefault(node.name, RecentFailovers(node.replica))
        failovers.on_committed(effect.batches, cluster.clock(node.name))

    cluster.on_committed = on_committed
    crashed_us = cluster.clock("b").boot_us
    cluster.crash("a")
    cluster.run_until(lambda: servers.replica("b").active, 5_000_000, "b serves")
    outage_s, epoch = (cluster.clock("b").boot_us - crashed_us) / 1e6, servers.replica("b").node.epoch
    cluster.restart("a")
    cluster.run_until(cluster.is_in_sync, 5_000_000, "a is in sync")
    cluster.run_for(1_000_000)
    for name in "ab":
        assert failovers_of(recent_failovers[name]) == {epoch: pytest.approx(outage_s, abs=0.06)}, (
            "within a beacon interval"
        )
    assert failovers_of(recent_failovers["b"])[epoch] > failovers_of(recent_failovers["a"])[epoch], (
        "only b saw the first commit"
    )


def test_recent_failovers_are_bounded_in_number_and_age(servers: SimulatedServers) -> None:
    recent_failovers = RecentFailovers(servers.replica("b"))
    first_batch = servers.replica("a").node.chain.batch_at(1)
    causes = ["failover"] * (FAILOVERS_MAX + 1) + ["switchover", "start", "grow"]
    for epoch, cause in enumerate(causes, 1):
        builder = BatchBuilder(epoch, 1, first_batch.prev_hash, epoch)
        builder.add(events.APPLICATION, events.encode_event(events.EpochStarted("a", ("a",), cause, 500, 250)))
        recent_failovers.on_committed([builder.seal()] * 2, servers.now)
    assert failovers_of(recent_failovers) == dict.fromkeys(range(2, FAILOVERS_MAX + 2), 0.75)
    recent_failovers.expire(ClockReading(0, EXPORTED_FOR_US + FAILOVERS_MAX))
    assert list(failovers_of(recent_failovers)) == [FAILOVERS_MAX + 1]


def test_replay_time_ends_when_the_state_reaches_the_commit_point(servers: SimulatedServers, tmp_path: Path) -> None:
    scraped, replica = ScrapedMetrics(servers, "a", tmp_path), servers.replica("a")
    replica.node.fed_seq -= 1
    scraped.metrics.on_turn(ClockReading(replica.started_us + 1_000_000, 0))
    replica.node.fed_seq += 1
    scraped.metrics.on_turn(ClockReading(replica.started_us + 2_000_000, 0))
    scraped.metrics.on_turn(ClockReading(replica.started_us + 3_000_000, 0))
    assert scraped["rsm_replay_seconds"] == 2


def test_initial_start_is_not_counted_as_a_failover(servers: SimulatedServers, tmp_path: Path) -> None:
    scraped = ScrapedMetrics(servers, "a", tmp_path)
    assert servers.replica("a").last_promotion_attempt.cause == "start"
    scraped.metrics.on_role(
        BECAME_PRIMARY, ClockReading(servers.replica("a").last_promotion_attempt.began_us + 30_000, 0)
    )
    assert scraped.value("rsm_failovers_total", kind="failover") == 0
    assert scraped.value("rsm_failover_seconds_count", phase="promote") == 0


def test_histogram_bucket_bounds_are_inclusive() -> None:
    histogram = Histogram(BATCH_BOUNDS, per_unit=1)
    for size in (1, 2, 3, 4_096, 4_097):
        histogram.observe(size)
    buckets = dict(histogram.buckets())
    assert (buckets["1.0"], buckets["2.0"], buckets["4.0"]) == (1, 2, 3)
    assert (buckets["4096.0"], buckets["+Inf"]) == (4, 5)
    assert histogram.sum == 8_199
