"""The audit checker: each edited log breaks one rule, which the checker must report."""

from collections.abc import Callable

import pytest

from es.codec import GENESIS_HASH, Batch, LogEntry, encode_batch
from projections.rooms.audit.checker import VIOLATIONS_MAX, check_rooms
from projections.rooms.audit.client_observations import ObservedAllocation, ObservedResult, ObservedTermClose, Seen
from projections.rooms.commands import CloseTerm, Release
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.machine import RoomsMachine
from tests.unit.rooms.driver import Driver, receipt

Edit = Callable[[list[LogEntry]], list[LogEntry]]


@pytest.fixture
def driver() -> Driver:
    driver = Driver(RoomsMachine(default_catalog()))
    driver.allocate("t1", 7, 2)
    driver.reserve("t2", 7, 2)
    driver.reject("t2")
    driver.reserve("t3", 1, 62)
    driver.now_us += 60_000_000
    driver.expire()
    driver.allocate("t4", 1, 0)
    driver.do(Release("t4", 1, "operator:registrar", "roof"))
    return driver


def rewrite(driver: Driver, edit: Edit, shift_us: int = 0) -> list[Batch]:
    """Return the edited log, with one batch per entry.

    An entry keeps its time, and a new entry takes the previous entry's. Expiries are shifted by `shift_us`.
    """
    timed_entries = [(batch.ts_us, entry) for batch in driver.batches for entry in batch.entries]
    edited_entries = edit([entry for _, entry in timed_entries])
    time_by_entry = {id(entry): ts_us for ts_us, entry in timed_entries}
    if len(edited_entries) == len(timed_entries):
        time_by_entry |= {id(entry): ts_us for entry, (ts_us, _) in zip(edited_entries, timed_entries, strict=True)}
    batches: list[Batch] = []
    ts_us = 0
    for entry in edited_entries:
        ts_us = time_by_entry.get(id(entry), ts_us)
        previous_hash = batches[-1].hash if batches else GENESIS_HASH
        moved_us = ts_us + (shift_us if entry.type == "Expired" else 0)
        batches.append(encode_batch(1, len(batches) + 1, previous_hash, moved_us, [entry._replace(offset=0)]))
    return batches


def change(entries: list[LogEntry], name: str, occurrence: int, **changes: object) -> list[LogEntry]:
    target_index = [index for index, entry in enumerate(entries) if entry.type == name][occurrence]
    return [entry._replace(**changes) if index == target_index else entry for index, entry in enumerate(entries)]  # type: ignore[arg-type]


def entry_of(entries: list[LogEntry], name: str, occurrence: int = 0) -> LogEntry:
    return [entry for entry in entries if entry.type == name][occurrence]


def without(entries: list[LogEntry], name: str, occurrence: int = 0) -> list[LogEntry]:
    removed_entry = entry_of(entries, name, occurrence)
    return [entry for entry in entries if entry is not removed_entry]


def insert_after(entries: list[LogEntry], name: str, extra: LogEntry) -> list[LogEntry]:
    index = entries.index(entry_of(entries, name))
    return [*entries[: index + 1], extra, *entries[index + 1 :]]


def regrant(entries: list[LogEntry]) -> list[LogEntry]:
    first = entry_of(entries, "Reserved", 0)
    return change(entries, "Reserved", 1, body=(*entry_of(entries, "Reserved", 1).body[:8], *first.body[8:]))


def grant(classrooms: tuple[int, ...], labs: tuple[int, ...]) -> Edit:
    return lambda entries: change(
        entries, "Reserved", 1, body=(*entry_of(entries, "Reserved", 1).body[:8], classrooms, labs, ())
    )


MUTANTS: dict[str, tuple[str, Edit]] = {
    "granted twice": ("double-grant", regrant),
    "a lab as a classroom": ("conservation", grant((44, 45, 46, 47, 48, 49, 82), (83, 84))),
    "the same room twice": ("conservation", grant((44, 44, 46, 47, 48, 49, 50), (83, 84))),
    "more than asked for": ("conservation", grant((44, 45, 46, 47, 48, 49, 50, 51), (83, 84))),
    "mobile lab a lab too": (
        "conservation",
        lambda entries: change(
            entries,
            "Reserved",
            1,
            body=(*entry_of(entries, "Reserved", 1).body[:8], tuple(range(44, 51)), (83,), (84,)),
        ),
    ),
    "confirmed twice": ("one-outcome", lambda e: insert_after(e, "Confirmed", entry_of(e, "Confirmed"))),
    "rejected after it was confirmed": (
        "one-outcome",
        lambda e: insert_after(e, "Confirmed", entry_of(e, "Rejected")._replace(request_id="t1")),
    ),
    "decided twice": ("one-outcome", lambda e: insert_after(e, "Rejected", entry_of(e, "Reserved", 1))),
    "released twice": ("one-outcome", lambda e: insert_after(e, "Released", entry_of(e, "Released"))),
    "released unconfirmed": (
        "one-outcome",
        lambda e: insert_after(e, "Rejected", entry_of(e, "Released")._replace(request_id="t2")),
    ),
    "expiry not logged": ("double-grant", lambda e: without(e, "Expired")),
    "confirmation not logged": ("one-outcome", lambda e: without(e, "Confirmed", 1)),
    "another's name": ("actor", lambda e: change(e, "Confirmed", 0, actor="faculty:2")),
    "an expiry by a faculty": ("actor", lambda e: change(e, "Expired", 0, actor="faculty:1")),
    "released by another faculty": ("actor", lambda e: change(e, "Released", 0, actor="faculty:2")),
    "registered by another faculty": ("actor", lambda e: change(e, "ProgramRegistered", 0, actor="faculty:2")),
    "no such room": ("reference", grant((440,) * 7, (1, 2))),
    "a negative room": ("reference", grant((-1,) * 7, (1, 2))),
    "no such program": ("reference", lambda e: without(e, "ProgramRegistered")),
    "no such term": ("reference", lambda e: without(e, "TermOpened")),
}


def test_valid_log_has_no_violations(driver: Driver) -> None:
    assert check_rooms(driver.batches) == []
    assert check_rooms(rewrite(driver, lambda entries: entries)) == []


@pytest.mark.parametrize("name", MUTANTS)
def test_edited_log_violates_the_expected_rule(driver: Driver, name: str) -> None:
    rule, edit = MUTANTS[name]
    violations = check_rooms(rewrite(driver, edit))
    assert rule in {violation.rule for violation in violations}


def test_expiry_before_the_deadline_is_a_violation(driver: Driver) -> None:
    [violation] = check_rooms(rewrite(driver, lambda entries: entries, shift_us=-55_000_001))
    assert violation.rule == "expiry"


def test_confirmation_after_the_deadline_is_a_violation(driver: Driver) -> None:
    def confirm_late(entries: list[LogEntry]) -> list[LogEntry]:
        return change(entries, "Expired", 0, type="Confirmed", actor="faculty:1")

    assert "expiry" in {violation.rule for violation in check_rooms(rewrite(driver, confirm_late))}


def receipts_with_forgeries(driver: Driver) -> dict[Seen, list[Seen]]:
    """Map each valid receipt to forged variants that have one wrong field."""
    ids = default_catalog().ids
    driver.reserve("none", 400, 0)
    driver.reserve("held", 3, 0)
    driver.do(CloseTerm("2025-2", "operator:ana", drops_meetings=True))
    allocation = ObservedAllocation("t1", 1, *receipt(driver, "Confirmed"), ids[:7], ids[38:40], (), 1)
    released = ObservedResult("t4", 1, *receipt(driver, "Released"), "CANCELED", "RELEASED", 1)
    other_results = [
        ObservedResult("t2", 1, *receipt(driver, "Rejected"), "CANCELED", "REJECTED", 1),
        ObservedResult("t3", 1, *receipt(driver, "Expired"), "CANCELED", "ACK_TIMEOUT", 1),
        ObservedResult("none", 1, *receipt(driver, "Denied"), "DENIED", "NOT_ENOUGH_ROOMS", 1),
    ]
    closed = ObservedTermClose("2025-2", *receipt(driver, "TermClosed"), 7, 2, 1, 1)
    receipts: dict[Seen, list[Seen]] = {
        allocation: [
            allocation._replace(classrooms=ids[1:8]),
            allocation._replace(labs=()),
            allocation._replace(mobile=ids[:1]),
        ],
        closed: [
            closed._replace(classrooms=8),
            closed._replace(labs=0),
            closed._replace(holds=0),
            closed._replace(term="2026-1"),
        ],
    }
    for result in (released, *other_results):
        receipts[result] = [result._replace(status="UNKNOWN"), result._replace(code=None), result._replace(code="BUSY")]
        receipts[result] += [
            result._replace(status=other.status, code=other.code) for other in other_results if other != result
        ]
    for observed, forgeries in receipts.items():
        forgeries += [
            observed._replace(seq=1),
            observed._replace(seq=999),
            observed._replace(hash="00"),
            observed._replace(epoch=2),
        ]
        if not isinstance(observed, ObservedTermClose):
            forgeries += [observed._replace(faculty_id=2), observed._replace(transaction_id="t9")]
    return receipts


def test_receipt_that_differs_from_the_log_is_a_violation(driver: Driver) -> None:
    receipts = receipts_with_forgeries(driver)
    assert check_rooms(driver.batches, receipts) == []
    assert check_rooms(driver.batches, [observed._replace(epoch=None) for observed in receipts]) == []
    for observed, forgeries in receipts.items():
        assert len(forgeries) >= 8
        for forgery in forgeries:
            [violation] = check_rooms(driver.batches, [*receipts, forgery])
            assert (violation.rule, violation.seq) == ("receipt", forgery.seq), (observed, forgery)


def test_number_of_reported_violations_is_bounded(driver: Driver) -> None:
    def repeat_confirmation(entries: list[LogEntry]) -> list[LogEntry]:
        return [*entries, *[entry_of(entries, "Confirmed")] * (VIOLATIONS_MAX + 50)]

    assert len(check_rooms(rewrite(driver, repeat_confirmation))) == VIOLATIONS_MAX
