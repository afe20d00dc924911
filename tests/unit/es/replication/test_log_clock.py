"""Log timestamps (rule R13): only the primary reads a clock, and a clock jump does not move deadlines."""

from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from es.codec import BatchBuilder
from es.replication.clock_reading import ClockReading
from es.replication.events import APPLICATION, ClockAnomaly, EpochStarted, OutageExtended, decode_event, encode_event
from es.replication.log_clock import CLOCK_JUMP_US, LogClock
from es.replication.messages import Batches, Beacon, Granted, Registered
from es.replication.timing import Timing
from es.testing.example_ledger import Credit, Ledger
from projections.rooms.commands import Reserve
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.machine import RoomsMachine
from tests.unit.es.replication.driver import CLUSTER, TIMING, A, B, Driver, register
from tests.unit.rooms.ruled_campus import RuledCampus


class Deadlines(Ledger):
    """A ledger that remembers by how much its deadlines were moved."""

    def __init__(self) -> None:
        super().__init__()
        self.extended_us: list[int] = []

    def fresh(self) -> Deadlines:
        return Deadlines()

    def extend(self, by_us: int) -> None:
        self.extended_us.append(by_us)


def kernel_events(driver: Driver) -> list[Any]:
    return [
        decode_event(entry)
        for batch in driver.published()
        for entry in batch.entries
        if entry.application == APPLICATION
    ]


def take_over(driver: Driver, after_us: int) -> tuple[int, list[Any]]:
    """Promote the backup after `after_us` without heartbeats.

    Return the new epoch's start time and the published kernel events.
    """
    driver.tick(after_us / 1_000)
    driver.deliver(Granted(CLUSTER, driver.epoch, driver.me))
    driver.fsync()
    driver.clear()
    driver.tick(2 * TIMING.beacon_us / 1_000)
    driver.grant_swap()
    driver.fsync()
    opened_us = next(batch.ts_us for batch in driver.published() if batch.epoch == driver.epoch)
    return opened_us, kernel_events(driver)


@given(st.integers(0, 2**50), st.integers(0, 2**50), st.lists(st.integers(0, 10**9), max_size=20))
def test_r13_log_time_starts_after_the_last_batch_and_follows_the_boot_clock(
    last_us: int, wall_us: int, steps: list[int]
) -> None:
    clock = LogClock.start(last_us, ClockReading(1_000, wall_us))
    boot_us = 1_000
    assert clock.ts_us(ClockReading(boot_us, wall_us)) == max(last_us + 1, wall_us)
    for step in steps:
        before_us = clock.ts_us(ClockReading(boot_us, 0))
        boot_us += step
        assert clock.ts_us(ClockReading(boot_us, 2**60)) - before_us == step


@pytest.mark.parametrize(
    ("jump_us", "seen_us"),
    [(0, 0), (CLOCK_JUMP_US, 0), (CLOCK_JUMP_US + 1, CLOCK_JUMP_US + 1), (-3_600_000_000, -3_600_000_000)],
)
def test_r13_clock_jump_is_reported_once(jump_us: int, seen_us: int) -> None:
    clock = LogClock.start(0, ClockReading(5, 1_000_000))
    jumped = ClockReading(10, 1_000_005 + jump_us)
    assert [clock.detect_jump_us(jumped), clock.detect_jump_us(jumped)] == [seen_us, 0]


@pytest.mark.parametrize("jump_us", [3_600_000_000, -3_600_000_000])
def test_r13_a_jump_of_the_wall_clock_only_logs_an_anomaly(jump_us: int) -> None:
    driver = Driver(machines=[Deadlines()])
    driver.become_primary()
    driver.tick(1)
    driver.submit("before", Credit("x", 1))
    driver.fsync()
    driver.wall_jump_us = jump_us
    driver.tick(100)
    driver.clear()
    driver.submit("after", Credit("y", 1))
    driver.fsync()
    assert kernel_events(driver) == [ClockAnomaly(jump_us)]
    first_us, second_us = [batch.ts_us for batch in driver.log.batches()][-2:]
    assert second_us - first_us == 100_000
    [machine] = driver.replica.node.fold.machines.values()
    assert isinstance(machine, Deadlines)
    assert machine.extended_us == []


def primary_after_a_fast_clock(skew_us: int, machine: Any = None) -> Driver:
    """Return a primary with a correct clock, whose predecessor's clock was `skew_us` ahead."""
    old_primary = Driver(machines=[machine or Ledger()])
    old_primary.wall_jump_us = skew_us
    old_primary.become_primary()
    driver = Driver(A, old_primary.log, now_us=old_primary.now_us + 10, machines=[machine or Ledger()])
    driver.repeat_register()
    driver.tick()
    driver.grant_swap()
    driver.fsync()
    return driver


def error_of_next_event_us(driver: Driver) -> int:
    driver.submit("w", Credit(str(driver.now_us), 1))
    driver.fsync()
    return driver.log.head().ts_us - driver.now.wall_us


@pytest.mark.parametrize("every_ms", [20, 5_000], ids=["busy", "idle"])
def test_r13_log_time_that_is_ahead_converges_without_running_backwards(every_ms: int) -> None:
    driver = primary_after_a_fast_clock(20_000_000)
    errors_us = []
    for _ in range(40_000 // every_ms):
        errors_us.append(error_of_next_event_us(driver))
        assert driver.replica.clock_skew_us(driver.now) == pytest.approx(errors_us[-1], abs=10)
        driver.run_for(every_ms)
    assert errors_us[0] > 19_900_000 and 0 <= errors_us[-1] <= 100_000
    for times in [batch.ts_us for batch in driver.log.batches()], [beacon.ts_us for beacon in driver.beacons()]:
        assert times == sorted(times)


@pytest.mark.parametrize(("skew_us", "wait_ms"), [(3_600_000_000, 7_000), (-3_600_000_000, 58_000)])
def test_r13_a_hold_keeps_its_length_while_log_time_is_corrected(skew_us: int, wait_ms: int) -> None:
    rooms = RoomsMachine(default_catalog(), hold_ms=5_000)
    driver = primary_after_a_fast_clock(0, rooms)
    driver.wall_jump_us = -skew_us
    driver.run_for(wait_ms)
    driver.replica.submit("w", rooms.name, Reserve("t", 1, "Science", 1, "Physics", "2026-1", 1, 0), driver.now)
    for ms, has_expired in (4_990, False), (20, True):
        driver.run_for(ms)
        assert any(entry.type == "Expired" for batch in driver.log.batches() for entry in batch.entries) == has_expired
    driver.run_for(1_000)
    assert abs(driver.replica.clock_skew_us(driver.now) or 0) < abs(skew_us) - 2_000_000


@pytest.mark.parametrize("skew_us", [3_600_000_000, -3_600_000_000])
def test_r13_a_pending_request_does_not_stop_the_correction_of_log_time(skew_us: int) -> None:
    campus = RuledCampus()
    campus.ask("talk")
    driver = primary_after_a_fast_clock(0, campus.machine)
    rooms = driver.replica.node.fold.machines[campus.machine.name]
    rooms.restore(campus.machine.to_plain())
    driver.wall_jump_us = -skew_us
    driver.run_for(64_000)
    assert abs(driver.replica.clock_skew_us(driver.now) or 0) < abs(skew_us) - 30_000_000
    assert rooms.next_deadline() is not None


def test_r13_log_time_that_is_behind_catches_up_by_a_minute_each_minute() -> None:
    driver = primary_after_a_fast_clock(0)
    driver.wall_jump_us = 90_000_000
    errors_s = []
    for _ in range(3):
        errors_s.append(round(error_of_next_event_us(driver) / 1e6))
        driver.run_for(61_000)
    assert errors_s == [-90, -30, 0]


def test_r13_backup_measures_clock_skew_only_while_it_receives_beacons() -> None:
    driver = Driver(B)
    driver.follow()
    assert driver.replica.clock_skew_us(driver.now) is None
    driver.deliver(Beacon(register(3, A, A, B), 0, bytes(32), 0, driver.now.wall_us + 7_000_000, 1))
    driver.tick(100)
    assert driver.replica.clock_skew_us(driver.now) == 7_000_000
    driver.tick(1_000)
    assert driver.replica.clock_skew_us(driver.now) is None


def test_r13_log_time_increases_strictly_when_the_clock_does_not_advance() -> None:
    driver = Driver()
    driver.become_primary()
    for number in range(5):
        driver.submit(number, Credit(str(number), 1))
        driver.fsync()
    times = [batch.ts_us for batch in driver.log.batches()]
    assert times == sorted(set(times))


def test_r13_a_new_primary_moves_deadlines_by_the_outage_before_anything_expires() -> None:
    driver = Driver(B, machines=[Deadlines()])
    old_primary = Driver(A)
    old_primary.become_primary()
    old_primary.join()
    driver.follow(old_primary.epoch)
    for batch in old_primary.log.batches():
        driver.replica.node.chain.append(batch)
        driver.replica.node.persist(driver.now_us, (batch,))
    driver.collect(driver.replica.flush(driver.now))
    driver.fsync()
    last_us = driver.replica.node.chain.head.ts_us
    driver.replica.node.last_ts_us = last_us
    outage_us = 7_000_000
    opened_us, (epoch_started, extension) = take_over(driver, outage_us)
    assert isinstance(epoch_started, EpochStarted)
    assert extension == OutageExtended(opened_us - last_us)
    assert extension.by_us >= outage_us
    [machine] = driver.replica.node.fold.machines.values()
    assert isinstance(machine, Deadlines)
    assert machine.extended_us[-1] == extension.by_us


@pytest.mark.parametrize("has_later_beacon", [False, True], ids=["head", "beacon"])
def test_r13_outage_is_measured_from_the_last_primary_not_a_deposed_one(has_later_beacon: bool) -> None:
    """The deposed primary's clock kept running. Using it would shorten the holds that its successor granted."""
    driver = Driver(machines=[Deadlines()])
    driver.become_primary()
    driver.join()
    common_head = driver.replica.node.chain.head
    driver.tick(3_000)
    driver.submit("nobody else has it", Credit("x", 1))
    driver.fsync()

    successor_register = register(driver.epoch + 1, B, B, author="b's life")
    driver.deliver(Registered(successor_register, 0))
    builder = BatchBuilder(successor_register.epoch, common_head.seq + 1, common_head.hash, common_head.ts_us + 1)
    builder.add(APPLICATION, encode_event(EpochStarted("b", ("b",), "failover", 0, 0)))
    batch = builder.seal()
    commit_seq, epoch = batch.last_seq, successor_register.epoch
    driver.deliver(
        Batches(CLUSTER, epoch, commit_seq, common_head.seq, common_head.hash, batch.last_seq, (batch.data,))
    )
    grown_register = register(successor_register.epoch + 1, B, A, B, author="b's life")
    last_us = batch.ts_us
    if has_later_beacon:
        last_us += 1_000_000
        driver.deliver(Beacon(successor_register, batch.last_seq, batch.hash, batch.last_seq, last_us, 1))
    driver.deliver(Registered(grown_register, 0))
    driver.fsync()

    opened_us, (_, extension) = take_over(driver, 2_000_000)
    assert extension == OutageExtended(opened_us - last_us)


def test_r13_short_outage_extends_deadlines_by_the_retry_interval() -> None:
    driver = Driver()
    driver.become_primary()
    restarted = Driver(A, driver.log, now_us=driver.now_us + 10)
    restarted.repeat_register()
    restarted.tick()
    restarted.grant_swap()
    restarted.fsync()
    assert kernel_events(restarted)[1] == OutageExtended(TIMING.retry_us)


def test_r13_commit_stall_extends_deadlines() -> None:
    driver = Driver()
    driver.become_primary()
    driver.submit("w", Credit("x", 1))
    driver.now_us += TIMING.stall_us + 1
    driver.fsync()
    driver.clear()
    driver.submit("next", Credit("y", 1))
    driver.fsync()
    assert kernel_events(driver) == [OutageExtended(TIMING.stall_us + 1)]


@pytest.mark.parametrize(
    ("changes", "sentence"),
    [
        ({"beacon_us": 300_000}, "beacon .300 ms. must be less than handover .300 ms."),
        ({"handover_us": 500_000}, "handover .500 ms. must be less than grace .500 ms."),
        ({"shrink_us": 50_000}, "beacon .50 ms. must be less than shrink .50 ms."),
        ({"shrink_us": 501_000}, "shrink .501 ms. must be at most grace .500 ms."),
        ({"stall_us": 500_000}, "stall .500 ms. must be less than grace .500 ms."),
        ({"stall_us": 50_000}, "beacon .50 ms. must be less than stall .50 ms."),
        ({"beacon_us": 0}, "the beacon interval must be more than 0 ms"),
    ],
)
def test_inconsistent_timing_intervals_are_rejected(changes: dict[str, int], sentence: str) -> None:
    with pytest.raises(ValueError, match=sentence):
        Timing(**changes)


def test_heartbeat_interval_allows_several_heartbeats_within_grace() -> None:
    assert Timing().heartbeat_us == 2 * Timing().beacon_us
    assert Timing(beacon_us=100_000).heartbeat_us == 100_000


def test_shrink_timeout_may_equal_the_grace_period() -> None:
    assert Timing(shrink_us=500_000).shrink_us == Timing().grace_us
