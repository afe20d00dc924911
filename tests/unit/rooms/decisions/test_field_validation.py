"""Validation of names, and the wording and length of refusal reasons."""

from typing import Any

import pytest

from es.machine import Event
from es.name_validation import TEXT_CHARS_MAX
from projections.rooms.commands import CloseTerm, Proposal
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.domain.requirements import Requirements
from projections.rooms.event_encoding import event_of
from projections.rooms.events import FacultyRegistered, ProgramRegistered, TermOpened
from projections.rooms.machine import RoomsMachine
from tests.unit.rooms.driver import Driver, replays, request

INVALID_NAMES = [
    "",
    " ",
    "  ",
    " 2025-2",
    "2025-2 ",
    "a\nb",
    "a\x00b",
    "\x7f",
    "a\u202eb",
    "a\u200bb",
    "\ufeffa",
    "a\u2028b",
    "a\u2029b",
    "a\u00a0b",
    "\ud800",
    "x" * 201,
    "Biologi\u0301a",
    "\u3164",
    "\u2615\ufe0f",
    "\u0301a",
]
FIELDS = [("transaction_id", "transaction_id"), ("term", "semester"), ("faculty", "facultad"), ("program", "programa")]


@pytest.fixture
def driver() -> Driver:
    return Driver(RoomsMachine(default_catalog()))


@pytest.mark.parametrize("text", INVALID_NAMES)
@pytest.mark.parametrize(("argument", "field"), FIELDS, ids=[field for _, field in FIELDS])
def test_blank_overlong_or_deceptive_name_is_rejected(driver: Driver, argument: str, field: str, text: str) -> None:
    if (argument, text) == ("faculty", ""):
        return  # the faculty's name is optional
    names: dict[str, Any] = {argument: text}
    refusal = driver.do(request("t1", 1, 0)._replace(**names))
    assert (refusal.status, refusal.code) == ("INVALID", "BAD_FIELD")
    assert field in refusal.reason
    assert [entry.type for entry in driver.events()] == ["FormatLevelRaised"]


def test_reason_gives_a_fields_english_and_wire_names(driver: Driver) -> None:
    assert driver.reserve("t1", 1, 0, term=" ").reason.startswith("term (semester) must be ")
    assert driver.reserve("t1", 1, 0, program="\u2615\ufe0f").reason == (
        "program (programa) must be 1 to 200 printable characters without a space at either end "
        "(U+FE0F VARIATION SELECTOR-16 is not printable)"
    )
    assert driver.reserve("t1", 1, 0, term="Oton\u0303o").reason == (
        "term (semester) must be composed (Unicode NFC), so that identical-looking names have the same spelling"
    )
    assert driver.reserve("t1", 1_001, 0).reason.startswith("classrooms (salones) must be 0 to 1000")


def test_conflict_reason_lists_the_fields_that_differ(driver: Driver) -> None:
    driver.reserve("t1", 7, 2)
    held_reason = driver.reserve("t1", 8, 2, program_id=9, program="Civil").reason
    driver.accept("t1")
    confirmed_reason = driver.reserve("t1", 7, 3, term="2026-1", partial=True).reason
    assert held_reason == "this id was already used with different values for program_id, classrooms (salones)"
    assert confirmed_reason == (
        "this id was already used with different values for term (semester), labs (laboratorios), partial (parcial)"
    )


LONG = "x" * TEXT_CHARS_MAX


def test_conflict_in_every_field_fits_the_reason_length_limit(driver: Driver) -> None:
    driver.reserve("t1", 7, 2)
    requirements = Requirements(30, ("a",), ("b",), (96, 108), "01", 1)
    conflict = driver.reserve("t1", 8, 3, program_id=2, term="2026-1", partial=True, fit=requirements)
    assert conflict.code == "CONFLICT"
    assert len(conflict.reason) <= TEXT_CHARS_MAX


def test_term_refusal_names_the_term_and_the_available_terms() -> None:
    driver = Driver(RoomsMachine(default_catalog(), terms=frozenset({"2026-1", "2025-2"})))
    assert driver.do(CloseTerm("2025-2", "operator:ana")).reason == "no term (semester) 2025-2 was ever opened"
    driver.reserve("t1", 1, 0)
    assert driver.reserve("t2", 1, 0, term="2025-22").reason == (
        "the term (semester) 2025-22 is not listed in the configuration (terms): 2025-2, 2026-1"
    )
    driver.reserve("t3", 1, 0, term="2026-1")
    assert driver.do(CloseTerm("2025-22", "operator:ana")).reason == (
        "no term (semester) 2025-22 was ever opened; open terms: 2025-2, 2026-1"
    )
    driver.do(CloseTerm("2025-2", "operator:ana", drops_meetings=True))
    assert driver.reserve("t4", 1, 0).reason == "the term (semester) 2025-2 is closed"


@pytest.mark.parametrize("terms", [{LONG}, {f"{number:0190}" for number in range(3)}, set(map(str, range(1_000)))])
def test_reason_with_long_term_names_is_truncated_to_the_limit(terms: set[str]) -> None:
    driver = Driver(RoomsMachine(default_catalog(), terms=frozenset(terms)))
    for term in (LONG[1:], "y" * 60, "2025-1"):
        reason = driver.reserve("t1", 1, 0, term=term).reason
        assert term[:59] in reason
        assert len(reason) <= TEXT_CHARS_MAX
        assert reason.endswith("…"), "the list of terms is truncated"
    driver = Driver(RoomsMachine(default_catalog()))
    for number, term in enumerate(sorted(terms)[:40]):
        driver.reserve(f"t{number}", 1, 0, term=term)
    reason = driver.do(CloseTerm(LONG[1:], "operator:ana")).reason
    assert len(reason) <= TEXT_CHARS_MAX and reason.endswith("…")
    driver.do(CloseTerm(sorted(terms)[0], "operator:ana", drops_meetings=True))
    assert len(driver.reserve("again", 1, 0, term=sorted(terms)[0]).reason) <= TEXT_CHARS_MAX


def test_old_log_with_invalid_names_replays_and_answers_retries(driver: Driver) -> None:
    """Transactions, terms and programs logged before names were validated keep working."""
    first_proposal = driver.reserve("t1", 1, 0)
    old_driver = Driver(RoomsMachine(default_catalog()))
    [adopted] = driver.events("CatalogAdopted")
    reserved = driver.machine.inventory.holds.find(1, "t1")
    assert reserved is not None
    for event in (
        Event(*adopted[2:]),
        event_of(TermOpened(" 2025-2", 1, driver.machine.settings.catalog.catalog_id), "faculty:1", " t1"),
        event_of(FacultyRegistered(1, "\u202eF"), "faculty:1", " t1"),
        event_of(ProgramRegistered(1, 1, ""), "faculty:1", " t1"),
        event_of(reserved.reserved, "faculty:1", " t1"),
    ):
        old_driver.commit("rooms", event)
    retry = old_driver.reserve(" t1", 1, 0, term=" 2025-2")
    assert isinstance(retry, Proposal)
    assert retry.classrooms == first_proposal.classrooms
    assert old_driver.accept(" t1").status == "ACCEPTED"
    assert old_driver.reserve(" t1", 1, 0, term=" 2025-2").status == "ACCEPTED"
    assert isinstance(old_driver.reserve("t2", 1, 0, term=" 2025-2"), Proposal), "the term is open"
    assert old_driver.reserve(" t3", 1, 0, term=" 2025-2").code == "BAD_FIELD"
    *_, replayed = replays(old_driver.machine, old_driver.batches)
    assert replayed.to_plain() == old_driver.machine.to_plain()
