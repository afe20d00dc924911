"""Timer events are logged in limited batches (R13), so that requests do not wait for a whole backlog."""

from collections.abc import Sequence

from es.limits import DUE_EVENTS_PER_BATCH
from es.machine import Event
from es.testing.example_ledger import Credit, Ledger
from tests.unit.es.replication.driver import Driver

BACKLOG = 3 * DUE_EVENTS_PER_BATCH


class BacklogLedger(Ledger):
    """A ledger with more due timer events than fit in one batch."""

    def __init__(self) -> None:
        super().__init__()
        self.backlog = 0

    def fresh(self) -> BacklogLedger:
        return BacklogLedger()

    def next_deadline(self) -> int | None:
        return 0 if self.backlog else None

    def due(self, now_us: int, events_max: int) -> Sequence[Event]:
        return [
            Event("Credited", 1, "es", f"due {self.backlog - n}", (1,)) for n in range(min(events_max, self.backlog))
        ]

    def evolve(self, event: Event, seq: int, ts_us: int) -> None:
        super().evolve(event, seq, ts_us)
        self.backlog -= event.actor == "es"


def primary_with_ledger() -> tuple[Driver, BacklogLedger]:
    driver = Driver(machines=[BacklogLedger()])
    driver.become_primary()
    driver.tick(1)
    [machine] = driver.replica.node.fold.machines.values()
    assert isinstance(machine, BacklogLedger)
    driver.clear()
    return driver, machine


def published(driver: Driver) -> list[list[str]]:
    """Return the actors of each published batch's events."""
    return [[entry.actor for entry in batch.entries] for batch in driver.published()]


def test_timer_backlog_is_logged_one_batch_at_a_time() -> None:
    driver, machine = primary_with_ledger()
    machine.backlog = BACKLOG
    for number in range(1, 4):
        driver.tick(1)
        driver.tick(1)
        assert published(driver) == [["es"] * DUE_EVENTS_PER_BATCH] * number
        driver.fsync()
    assert machine.backlog == 0


def test_request_waits_for_only_one_batch_of_timer_events() -> None:
    driver, machine = primary_with_ledger()
    machine.backlog = BACKLOG
    driver.tick(1)
    driver.submit("w", Credit("x", 1))
    driver.fsync()
    assert published(driver)[1] == ["es"] * DUE_EVENTS_PER_BATCH + ["client"]


def test_timer_batch_grows_with_the_number_of_requests() -> None:
    driver, machine = primary_with_ledger()
    machine.backlog = BACKLOG
    request_count = DUE_EVENTS_PER_BATCH // 2
    for number in range(request_count):
        driver.replica.submit(number, "ledger", Credit(f"x{number}", 1), driver.now)
    driver.collect(driver.replica.flush(driver.now))
    driver.fsync()
    driver.tick(1)
    assert published(driver) == [
        ["es"] * DUE_EVENTS_PER_BATCH + ["client"] * request_count,
        ["es"] * (DUE_EVENTS_PER_BATCH + request_count),
    ]
