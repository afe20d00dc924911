"""The read models of a `Driver`'s log."""

from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.allocations import AllocationHistory
from tests.unit.rooms.driver import Driver


def history_of(driver: Driver) -> RequestHistory:
    return RequestHistory.of(driver.batches)


def allocation_history(driver: Driver) -> AllocationHistory:
    return AllocationHistory(RequestHistory.of(driver.batches))
