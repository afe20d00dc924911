"""No faculty can exhaust the quotas for other faculties, and no program for the other programs of its faculty."""

from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from projections.rooms.commands import Answer, CloseTerm, Proposal
from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.domain.limits import Quotas
from projections.rooms.machine import RoomsMachine
from tests.unit.rooms.driver import Driver, replays, request

CATALOG = Catalog.of(Room(f"C{n}", "classroom", "B1", 1) for n in range(100))
SMALL_QUOTAS = st.sampled_from(
    [
        Quotas(**{f"{name}_max": 9})
        for name in ("open_terms", "terms_ever", "transactions_per_term", "transactions", "holds", "programs")
    ]
)
HOSTILE, HONEST = 1, 2

FLOODS = st.lists(
    st.tuples(
        st.integers(1, 16),
        st.sampled_from([1, 4, 20]),
        st.sampled_from(["new", "0", "1"]),
        st.sampled_from(["accept", "reject", "close", "held", "expired"]),
    ),
    max_size=6,
)
"""Bursts of requests: their number, the number of programs, the term (new or reused), and how each request ends."""


def play(bounds: Quotas, floods: list[tuple[int, int, str, str]], programs_max: int) -> Driver:
    driver = Driver(RoomsMachine(CATALOG, hold_ms=1, bounds=bounds))
    number = 0
    for count, programs, term, ending in floods:
        for _ in range(count):
            number += 1
            program = number % min(programs, programs_max) + 1
            name = f"term {number if term == 'new' else term}"
            command = request(f"t{number}", 1, 0, program_id=program, program=f"P{program}", term=name)
            driver.do(command)
            if ending in ("accept", "reject"):
                driver.do(Answer(command.transaction_id, HOSTILE, ending == "accept"))
            elif ending == "close":
                driver.do(CloseTerm(name, "operator:registrar", drops_meetings=True))
            elif ending == "expired":
                driver.now_us += 1_000
    return driver


@pytest.mark.slow
@settings(max_examples=300, deadline=None)
@given(SMALL_QUOTAS, FLOODS)
def test_flooding_faculty_cannot_block_another_faculty(bounds: Quotas, floods: list[Any]) -> None:
    driver = play(bounds, floods, programs_max=20)
    assert isinstance(driver.reserve("mine", 1, 0, faculty_id=HONEST, term="mine"), Proposal)
    for term in list(driver.machine.inventory.terms.values())[:1]:
        command = request("in theirs", 1, 0, faculty_id=HONEST, term=term.name)
        assert isinstance(driver.do(command), Proposal)
    *_, replayed = replays(driver.machine, driver.batches)
    assert replayed.inventory.shares.to_plain() == driver.machine.inventory.shares.to_plain()


@pytest.mark.slow
@settings(max_examples=300, deadline=None)
@given(SMALL_QUOTAS, FLOODS)
def test_flooding_program_cannot_block_another_program_of_its_faculty(bounds: Quotas, floods: list[Any]) -> None:
    driver = play(bounds, floods, programs_max=1)
    driver.now_us += 1_000  # holds count against the faculty, so let them expire
    assert isinstance(driver.reserve("mine", 1, 0, program_id=2, term="mine"), Proposal)
