"""Random command sequences that exercise every rule by using few ids and rooms and jumping ahead to deadlines."""

from functools import partial
from typing import Any

from hypothesis import strategies as st

from projections.rooms.commands import Answer, CloseTerm, RaiseAlert, Release, Reserve
from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.domain.limits import Quotas
from projections.rooms.machine import RoomsMachine
from tests.unit.rooms.driver import Driver

CATALOG = Catalog.of(
    Room(f"{building}-{kind[0]}{n}", kind, building, 1)
    for building in ("B1", "B2")
    for kind, count in (("classroom", 5), ("lab", 2))
    for n in range(count)
)
LABELLED = Catalog.of(
    [
        Room("A1", "classroom", "A", 40, ("proyector", "accesible")),
        Room("A2", "classroom", "A", 30),
        Room("A3", "classroom", "A", 60, ("accesible",)),
        Room("B1", "classroom", "B", 45, ("proyector",)),
        Room("B2", "lab", "B", 20, ("taller",)),
        Room("A1+A2", "classroom", "A", 75, (), ("A1", "A2")),
    ]
)
HOLD_MS = 5

IDS = st.sampled_from(["a", "b", "c", "d", "00000000-0000-0000-0000-000000000001"])
FACULTIES = st.integers(1, 2)
TERMS = st.sampled_from(["2025-2", "2026-1"])
RARELY = st.sampled_from([False, False, False, True])


def builds_with_defaults(named_tuple: type, *args: Any, **kwargs: Any) -> st.SearchStrategy[Any]:
    """Like `st.builds`, but leave the omitted fields at their defaults.

    Given a named tuple, `st.builds` fills those with arbitrary values, so nearly every command would be refused.
    """
    return st.builds(partial(named_tuple), *args, **kwargs)


COMMANDS: st.SearchStrategy[Any] = st.one_of(
    builds_with_defaults(
        Reserve,
        IDS,
        FACULTIES,
        st.just("F"),
        st.integers(1, 2),
        st.sampled_from(["P", "Q"]),
        TERMS,
        st.integers(0, 8),
        st.integers(0, 4),
        st.booleans(),
        checks=RARELY,
        accept=RARELY,
        hold_ms=st.sampled_from([None, None, None, 2 * HOLD_MS]),
    ),
    st.builds(Answer, IDS, FACULTIES | st.none(), st.booleans(), st.none()),
    st.builds(Answer, IDS, FACULTIES, st.just(True), st.none()),
    st.builds(partial(Release, reason="roof"), IDS, st.just(1), st.sampled_from(["faculty:1", "operator:ana"])),
    st.builds(partial(Release, reason="roof"), IDS, st.just(2), st.sampled_from(["faculty:2", "operator:ana"])),
    st.builds(RaiseAlert, st.just("OVERLOAD"), TERMS | st.none()),
)
CLOSINGS = st.builds(CloseTerm, TERMS, st.just("operator:ana"), drops_meetings=st.booleans())

STEPS = st.lists(
    st.one_of(
        COMMANDS,
        COMMANDS,
        COMMANDS,
        COMMANDS,
        st.tuples(st.just("advance"), st.sampled_from([1, 1_000, HOLD_MS * 1_000 - 1, HOLD_MS * 1_000])),
        st.tuples(st.just("extend"), st.sampled_from([1_000, 50_000])),
        CLOSINGS,
    ),
    max_size=60,
)
"""Commands, and steps of time: ("advance", µs) and ("extend", µs)."""


def machine() -> RoomsMachine:
    bounds = Quotas(open_terms_max=3, transactions_per_term_max=14, holds_max=8)
    return RoomsMachine(CATALOG, hold_ms=HOLD_MS, bounds=bounds)


def play(steps: list[Any]) -> Driver:
    """Run `steps` on a new driver. Expire holds only before every second command, so that some answers are late."""
    driver = Driver(machine())
    for number, step in enumerate(steps):
        match step:
            case ("advance", by_us):
                driver.now_us += by_us
            case ("extend", by_us):
                driver.extend(by_us)
            case _:
                driver.do(step, expire_first=number % 2 == 0)
    return driver
