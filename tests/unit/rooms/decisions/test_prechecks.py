"""Requests that look like a slip, and rooms that are held while a person looks at them."""

from __future__ import annotations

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


def test_a_term_that_is_there_under_another_spelling_is_named(driver: Driver) -> None:
    written = len(driver.batches)
    refused = driver.reserve("t2", 2, 0, term="2026 - 2", checks=True)
    assert (refused.status, refused.code, refused.known) == ("INVALID", "SIMILAR_NAME", "2026-II")
    assert len(driver.batches) == written
    assert isinstance(driver.reserve("t2", 2, 0, term="2026 - 2"), Proposal), "who insists gets it"
    assert isinstance(driver.reserve("t3", 2, 0, term="2027-1", checks=True), Proposal)


def test_the_same_once_more_is_refused_with_the_first_id(driver: Driver) -> None:
    again = {"term": "2026-II", "checks": True}
    refused = driver.reserve("t2", 2, 0, **again)
    assert (refused.status, refused.code, refused.known) == ("INVALID", "REPEATED", "t1")
    assert driver.reserve("t1", 2, 0, **again).status == "ACCEPTED", "a repetition under its own id is none"
    assert isinstance(driver.reserve("t3", 2, 0, program_id=2, program="Física", **again), Proposal)
    assert isinstance(driver.reserve("t4", 2, 0, fit=Requirements(20), **again), Proposal)
    assert isinstance(driver.reserve("t5", 2, 0, **again), Proposal), "the newest one asked for something else"
    driver.reject("t5")
    driver.reject("t4")
    driver.do(Release("t1", 1, "operator:ana", "roof"))
    assert isinstance(driver.reserve("t6", 2, 0, **again), Proposal), "that one stands no more"


def test_rooms_are_held_as_long_as_was_asked_for(driver: Driver) -> None:
    proposal = driver.reserve("t2", 1, 0, hold_ms=300_000)
    assert proposal.deadline_us == driver.now_us + 300_000_000
    driver.now_us += 299_999_999
    assert driver.accept("t2").status == "ACCEPTED"
    assert driver.reserve("t3", 1, 0, hold_ms=300_001).code == "BAD_FIELD"
