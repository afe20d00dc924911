"""Which heartbeats a server publishes, and when."""

import pytest

from es.replication.clock_reading import ClockReading
from es.replication.timing import IDLE_AFTER_US
from nodes.replication.heartbeat_format import ServerHeartbeat, decode_node_heartbeat
from nodes.replication.heartbeat_schedule import HeartbeatSchedule
from projections.rooms.commands import RaiseAlert
from projections.rooms.events import NAME
from tests.unit.nodes.simulated_server import SimulatedServers

ENDPOINT = "tcp://127.0.0.1:5555"
INTERVAL_US = 50_000


@pytest.fixture
def servers() -> SimulatedServers:
    return SimulatedServers()


def heartbeats(servers: SimulatedServers, name: str) -> HeartbeatSchedule:
    return HeartbeatSchedule(name, ENDPOINT, servers.replica(name), INTERVAL_US)


def later(now: ClockReading, us: int) -> ClockReading:
    return ClockReading(now.boot_us + us, now.wall_us + us)


def test_active_server_publishes_its_status(servers: SimulatedServers) -> None:
    frame = heartbeats(servers, "a").due_heartbeat(servers.now)
    node = servers.replica("a").node
    heartbeat = ServerHeartbeat("a", "primary", node.epoch, node.chain.head.seq, True, ENDPOINT, ("a", "b"))
    assert decode_node_heartbeat(frame) == heartbeat


def test_passive_server_publishes_its_role(servers: SimulatedServers) -> None:
    frame = heartbeats(servers, "b").due_heartbeat(servers.now)
    heartbeat = decode_node_heartbeat(frame)
    assert heartbeat is not None
    assert (heartbeat.node, heartbeat.role, heartbeat.active) == ("b", "backup", False)


def test_heartbeat_is_sent_every_interval(servers: SimulatedServers) -> None:
    schedule, now = heartbeats(servers, "a"), servers.now
    assert schedule.due_heartbeat(now) is not None
    assert schedule.next_us == now.boot_us + INTERVAL_US
    assert schedule.due_heartbeat(later(now, INTERVAL_US - 1)) is None
    assert schedule.due_heartbeat(later(now, INTERVAL_US)) is not None


def test_passive_server_sends_heartbeats_less_often(servers: SimulatedServers) -> None:
    replica, now = servers.replica("b"), ClockReading(0, 0)
    schedule = HeartbeatSchedule("b", ENDPOINT, replica, INTERVAL_US, passive_us=4 * INTERVAL_US)
    assert [count for count in range(6) if schedule.due_heartbeat(later(now, count * INTERVAL_US))] == [0, 4]


def test_idle_primary_sends_heartbeats_less_often_until_it_writes(servers: SimulatedServers) -> None:
    replica = servers.replica("a")
    schedule = HeartbeatSchedule("a", ENDPOINT, replica, INTERVAL_US, passive_us=4 * INTERVAL_US)

    def count_heartbeats(start_us: int) -> list[bool]:
        times_us = range(start_us, start_us + 5 * INTERVAL_US, INTERVAL_US)
        return [bool(schedule.due_heartbeat(ClockReading(time_us, 0))) for time_us in times_us]

    servers.cluster.run_for(IDLE_AFTER_US)
    assert count_heartbeats(0) == [True, False, False, False, True]
    servers.run(replica.submit, None, NAME, RaiseAlert("OVERLOAD", None), servers.now)
    schedule.hasten(ClockReading(4 * INTERVAL_US, 0))
    assert count_heartbeats(5 * INTERVAL_US) == [True] * 5


def test_make_due_now_makes_a_heartbeat_due_at_once(servers: SimulatedServers) -> None:
    schedule, now = heartbeats(servers, "a"), servers.now
    schedule.due_heartbeat(now)
    assert schedule.due_heartbeat(now) is None
    schedule.make_due_now()
    assert schedule.due_heartbeat(now) is not None


def test_r9_an_active_server_whose_disk_hangs_is_silent(servers: SimulatedServers) -> None:
    schedule, replica = heartbeats(servers, "a"), servers.replica("a")
    servers.cluster.stall_disk("a", 2_000_000)
    servers.run(replica.submit, None, NAME, RaiseAlert("OVERLOAD", None), servers.now)
    servers.cluster.run_until(lambda: not replica.may_send_heartbeats(servers.now), 1_000_000, "a write that hangs")
    assert replica.active
    assert schedule.due_heartbeat(servers.now) is None
    assert schedule.next_us > servers.now.boot_us
