"""The role transition table is complete, and is followed even for inputs that a healthy cluster never produces."""

from collections.abc import Callable

import pytest

from es.codec import BatchBuilder
from es.machine import Event, UnknownEvent
from es.replication.effects import Halt
from es.replication.messages import Beacon, Frame, Granted, Registered
from es.replication.role_transitions import TRANSITIONS, Role
from es.testing.example_ledger import Ledger
from tests.unit.es.replication.driver import CLUSTER, TIMING, A, B, Driver, register


class ForgetfulLedger(Ledger):
    """A ledger that rejects every event as unknown once `forgets` is set, like old code reading a newer log."""

    forgets = False

    def fresh(self) -> ForgetfulLedger:
        return self

    def evolve(self, event: Event, seq: int, ts_us: int) -> None:
        if self.forgets:
            raise UnknownEvent(event.type)

    def next_deadline(self) -> int | None:
        return 1 if self.forgets else None

    def due(self, now_us: int, events_max: int) -> list[Event]:
        return [Event("Credited", 1, "es", "", (1,))] if self.forgets else []


def following() -> Driver:
    """Return a backup with twelve batches to replay, one per tick (see `slow_replay`)."""
    driver = Driver(B, machines=[ForgetfulLedger()])
    driver.follow()
    prev_hash = bytes(32)
    for seq in range(1, 13):
        builder = BatchBuilder(3, seq, prev_hash, seq)
        builder.add("ledger", ("Credited", 1, "client", str(seq), (1,)))
        batch = builder.seal()
        prev_hash = batch.hash
        driver.deliver(Frame(CLUSTER, 3, 0, batch.data))
    driver.fsync()
    driver.deliver(Beacon(register(3, A, A, B), 12, prev_hash, 12, 12, driver.now_us))
    driver.clear()
    return driver


def promising() -> Driver:
    driver = following()
    driver.tick(TIMING.grace_us / 1_000)
    driver.deliver(Granted(CLUSTER, 3, B))
    return driver


def claiming() -> Driver:
    driver = promising()
    driver.fsync()
    return driver


def opening() -> Driver:
    driver = claiming()
    driver.grant_swap()
    return driver


def leading() -> Driver:
    driver = opening()
    while not driver.replica.active:
        driver.tick()
        driver.fsync()
    return driver


BY_ROLE: dict[Role, Callable[[], Driver]] = {
    Role.FOLLOWING: following,
    Role.PROMISING: promising,
    Role.CLAIMING: claiming,
    Role.OPENING: opening,
    Role.LEADING: leading,
}


@pytest.fixture(autouse=True)
def slow_replay(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("es.replication.data_node.REPLAY_EVENTS_PER_TURN", 1)


def test_transition_table_covers_every_role_and_only_halted_is_final() -> None:
    assert {role for role, _ in TRANSITIONS} == set(Role) - {Role.HALTED}
    assert set(TRANSITIONS.values()) == set(Role)
    assert all(before is not after for (before, _), after in TRANSITIONS.items())


@pytest.mark.parametrize("role", BY_ROLE)
def test_each_replica_role_is_reachable(role: Role) -> None:
    assert BY_ROLE[role]().replica.role is role


@pytest.mark.parametrize("role", BY_ROLE)
def test_newer_epoch_with_another_primary_makes_any_role_a_follower(role: Role) -> None:
    driver = BY_ROLE[role]()
    driver.deliver(Registered(register(9, A, A, B), 0))
    assert driver.replica.role is Role.FOLLOWING
    assert driver.replica.leading is None
    assert driver.epoch == 9


@pytest.mark.parametrize("role", BY_ROLE)
def test_older_epoch_does_not_change_the_role(role: Role) -> None:
    driver = BY_ROLE[role]()
    driver.deliver(Registered(register(2, A, A, B), 0))
    assert driver.replica.role is role


def forget(driver: Driver) -> None:
    [machine] = driver.replica.node.fold.machines.values()
    assert isinstance(machine, ForgetfulLedger)
    machine.forgets = True


def halts(driver: Driver) -> list[str]:
    return [effect.code for effect in driver.effects if isinstance(effect, Halt)]


@pytest.mark.parametrize("role", BY_ROLE)
def test_unknown_event_halts_the_node_in_every_role(role: Role) -> None:
    driver = BY_ROLE[role]()
    forget(driver)
    driver.tick(1)
    assert driver.replica.role is Role.HALTED
    assert halts(driver) == ["UNKNOWN_EVENT"]


def test_unknown_event_applied_after_a_completed_write_halts_the_node() -> None:
    driver = promising()
    forget(driver)
    driver.fsync()
    assert driver.replica.role is Role.HALTED
    assert halts(driver) == ["UNKNOWN_EVENT"]
