"""Checks for likely mistakes in a request, and longer holds for reviewing a proposal."""

import pytest

from projections.rooms.commands import Proposal, Release
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.domain.requirements import Requirements
from projections.rooms.machine import RoomsMachine
from tests.unit.rooms.driver import Driver


@pytest.fixture
def driver() -> Driver:
    driver = Driver(RoomsMachine(default_catalog()))
    driver.allocate("t1", 2, 0, term="2026-II")
    return driver


def test_misspelled_term_is_refused_with_the_existing_name(driver: Driver) -> None:
    batch_count = len(driver.batches)
    refusal = driver.reserve("t2", 2, 0, term="2026 - 2", checks=True)
    assert (refusal.status, refusal.code, refusal.known) == ("INVALID", "SIMILAR_NAME", "2026-II")
    assert len(driver.batches) == batch_count
    assert isinstance(driver.reserve("t2", 2, 0, term="2026 - 2"), Proposal), "allowed without checks"
    assert isinstance(driver.reserve("t3", 2, 0, term="2027-1", checks=True), Proposal)


def test_duplicate_request_is_refused_with_the_original_id(driver: Driver) -> None:
    options = {"term": "2026-II", "checks": True}
    refusal = driver.reserve("t2", 2, 0, **options)
    assert (refusal.status, refusal.code, refusal.known) == ("INVALID", "REPEATED", "t1")
    assert driver.reserve("t1", 2, 0, **options).status == "ACCEPTED", "a retry is not a duplicate"
    assert isinstance(driver.reserve("t3", 2, 0, program_id=2, program="Física", **options), Proposal)
    assert isinstance(driver.reserve("t4", 2, 0, fit=Requirements(20), **options), Proposal)
    assert isinstance(driver.reserve("t5", 2, 0, **options), Proposal), "the latest request was different"
    driver.reject("t5")
    driver.reject("t4")
    driver.do(Release("t1", 1, "operator:ana", "roof"))
    assert isinstance(driver.reserve("t6", 2, 0, **options), Proposal), "the original was released"


def test_requested_hold_time_is_honored_up_to_five_minutes(driver: Driver) -> None:
    proposal = driver.reserve("t2", 1, 0, hold_ms=300_000)
    assert proposal.deadline_us == driver.now_us + 300_000_000
    driver.now_us += 299_999_999
    assert driver.accept("t2").status == "ACCEPTED"
    assert driver.reserve("t3", 1, 0, hold_ms=300_001).code == "BAD_FIELD"
