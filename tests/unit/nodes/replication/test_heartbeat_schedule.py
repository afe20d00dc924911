"""Which heartbeats a server publishes, and when."""

import pytest

from es.replication.clock_reading import ClockReading
from es.replication.timing import IDLE_AFTER_US
from nodes.replication.heartbeat_format import ServerHeartbeat, decode_node_heartbeat
from nodes.replication.heartbeat_schedule import ALIVE_US, HeartbeatSchedule
from projections.rooms.commands import RaiseAlert
from projections.rooms.events import NAME
from tests.unit.nodes.simulated_server import SimulatedServers

ENDPOINT = "tcp://127.0.0.1:5555"
INTERVAL_US = 50_000


@pytest.fixture
def servers() -> SimulatedServers:
    return SimulatedServers()


def heartbeats(servers: SimulatedServers, name: str, *, is_central: bool = True) -> HeartbeatSchedule:
    return HeartbeatSchedule(name, ENDPOINT, servers.replica(name), INTERVAL_US, is_central=is_central)


def later(now: ClockReading, us: int) -> ClockReading:
    return ClockReading(now.boot_us + us, now.wall_us + us)


def test_active_server_publishes_node_and_legacy_heartbeats(servers: SimulatedServers) -> None:
    node_frame, legacy_frame = heartbeats(servers, "a").due_heartbeats(servers.now)
    node = servers.replica("a").node
    heartbeat = ServerHeartbeat("a", "primary", node.epoch, node.chain.head.seq, True, ENDPOINT, ("a", "b"))
    assert decode_node_heartbeat(node_frame) == heartbeat
    assert legacy_frame.startswith(b"HB_ALIVE:PRIMARY ")


def test_passive_server_publishes_no_legacy_heartbeat(servers: SimulatedServers) -> None:
    [frame] = heartbeats(servers, "b").due_heartbeats(servers.now)
    heartbeat = decode_node_heartbeat(frame)
    assert heartbeat is not None
    assert (heartbeat.node, heartbeat.role, heartbeat.active) == ("b", "backup", False)


def test_legacy_heartbeat_of_a_non_central_server_says_backup_even_if_primary(servers: SimulatedServers) -> None:
    _, legacy_frame = heartbeats(servers, "a", is_central=False).due_heartbeats(servers.now)
    assert legacy_frame.startswith(b"HB_ALIVE:BACKUP ")


def test_node_heartbeat_is_sent_every_interval_and_the_legacy_one_every_second(servers: SimulatedServers) -> None:
    schedule, now = heartbeats(servers, "a"), servers.now
    assert len(schedule.due_heartbeats(now)) == 2
    assert schedule.next_us == now.boot_us + INTERVAL_US
    assert schedule.due_heartbeats(later(now, INTERVAL_US - 1)) == []
    assert len(schedule.due_heartbeats(later(now, INTERVAL_US))) == 1
    assert len(schedule.due_heartbeats(later(now, ALIVE_US))) == 2


def test_passive_server_sends_heartbeats_less_often(servers: SimulatedServers) -> None:
    replica, now = servers.replica("b"), ClockReading(0, 0)
    schedule = HeartbeatSchedule("b", ENDPOINT, replica, INTERVAL_US, is_central=False, passive_us=4 * INTERVAL_US)
    assert [len(schedule.due_heartbeats(later(now, count * INTERVAL_US))) for count in range(6)] == [1, 0, 0, 0, 1, 0]


def test_idle_primary_sends_heartbeats_less_often_until_it_writes(servers: SimulatedServers) -> None:
    replica = servers.replica("a")
    schedule = HeartbeatSchedule("a", ENDPOINT, replica, INTERVAL_US, is_central=True, passive_us=4 * INTERVAL_US)

    def count_heartbeats(start_us: int) -> list[bool]:
        times_us = range(start_us, start_us + 5 * INTERVAL_US, INTERVAL_US)
        return [bool(schedule.due_heartbeats(ClockReading(time_us, 0))) for time_us in times_us]

    servers.cluster.run_for(IDLE_AFTER_US)
    assert count_heartbeats(0) == [True, False, False, False, True]
    servers.run(replica.submit, None, NAME, RaiseAlert("OVERLOAD", None), servers.now)
    schedule.hasten(ClockReading(4 * INTERVAL_US, 0))
    assert count_heartbeats(5 * INTERVAL_US) == [True] * 5


def test_make_due_now_makes_a_heartbeat_due_at_once(servers: SimulatedServers) -> None:
    schedule, now = heartbeats(servers, "a"), servers.now
    schedule.due_heartbeats(now)
    assert schedule.due_heartbeats(now) == []
    schedule.make_due_now()
    assert len(schedule.due_heartbeats(now)) == 1


def test_r9_an_active_server_whose_disk_hangs_is_silent(servers: SimulatedServers) -> None:
    schedule, replica = heartbeats(servers, "a"), servers.replica("a")
    servers.cluster.stall_disk("a", 2_000_000)
    servers.run(replica.submit, None, NAME, RaiseAlert("OVERLOAD", None), servers.now)
    servers.cluster.run_until(lambda: not replica.may_send_heartbeats(servers.now), 1_000_000, "a write that hangs")
    assert replica.active
    assert schedule.due_heartbeats(servers.now) == []
    assert schedule.next_us > servers.now.boot_us
