"""Quotas: no single faculty or program can exhaust a limited resource."""

from collections.abc import Callable
from typing import Any

import pytest

from es.machine import Refused
from projections.rooms.commands import CloseTerm, Proposal
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.domain.limits import Quotas
from projections.rooms.machine import RoomsMachine
from tests.unit.rooms.driver import Driver, replays, request

TERM = "2025-2"


def driver_with_quotas(**bounds: int) -> Driver:
    return Driver(RoomsMachine(default_catalog(), bounds=Quotas(**bounds)))


def machine_with_terms(*terms: str) -> RoomsMachine:
    return RoomsMachine(default_catalog(), terms=frozenset(terms))


def count_until_refused(driver: Driver, fields_for: Callable[[int], dict[str, Any]], *, hold: bool = False) -> int:
    """Send requests until one is refused, check that its retry is refused too, and return the number accepted."""
    for number in range(10_000):
        command = request(f"attack {number}", 1, 0, **fields_for(number))
        decision = driver.decide(command)
        if isinstance(decision, Refused):
            assert isinstance(driver.decide(command), Refused), "a refusal changes nothing"
            return number
        if not hold:
            driver.reject(command.transaction_id, command.faculty_id)
    raise AssertionError("nothing was refused")


FLOODS: list[tuple[dict[str, int], Callable[[int], dict[str, Any]], bool, str]] = [
    ({"open_terms_max": 30}, lambda n: {"term": f"junk {n}"}, False, "LIMIT_REACHED"),
    ({"terms_ever_max": 30}, lambda n: {"term": f"junk {n}"}, False, "LIMIT_REACHED"),
    ({"transactions_per_term_max": 30}, lambda n: {}, False, "LIMIT_REACHED"),
    ({"transactions_max": 30}, lambda n: {"term": f"term {n % 3}"}, False, "LIMIT_REACHED"),
    ({"holds_max": 30}, lambda n: {}, True, "BUSY"),
    ({"programs_max": 30}, lambda n: {"program_id": n, "program": f"p{n}"}, False, "LIMIT_REACHED"),
    ({"programs_ever_max": 30}, lambda n: {"program_id": n, "program": f"p{n}"}, False, "LIMIT_REACHED"),
]
IDS = [next(iter(bounds)) for bounds, *_ in FLOODS]


@pytest.mark.parametrize(("bounds", "fields_for", "hold", "code"), FLOODS, ids=IDS)
def test_one_faculty_can_use_only_half_of_a_quota(
    bounds: dict[str, int], fields_for: Callable[[int], dict[str, Any]], hold: bool, code: str
) -> None:
    driver = driver_with_quotas(**bounds)

    def attack(number: int) -> dict[str, Any]:
        return {"program_id": number % 1_000, "program": f"p{number}"} | fields_for(number)

    accepted_count = count_until_refused(driver, attack, hold=hold)
    assert 14 <= accepted_count <= 16, "half of it"
    refusal = driver.do(request("attack again", 1, 0, **attack(accepted_count)))
    assert (refusal.status, refusal.code) == ("UNAVAILABLE", code)
    victim = driver.reserve("an honest one", 7, 2, faculty_id=2, term="of its own", program_id=1)
    assert isinstance(victim, Proposal)
    second_count = count_until_refused(driver, lambda n: attack(accepted_count + n) | {"faculty_id": 2}, hold=hold)
    assert 5 <= second_count <= 9, "half of what is left"


@pytest.mark.parametrize(("bounds", "fields_for", "hold", "code"), FLOODS[:4], ids=IDS[:4])
def test_one_program_can_use_only_a_third_of_a_quota(
    bounds: dict[str, int], fields_for: Callable[[int], dict[str, Any]], hold: bool, code: str
) -> None:
    driver = driver_with_quotas(**bounds)
    assert count_until_refused(driver, fields_for) == 10, "a third"
    assert isinstance(driver.reserve("a neighbour", 7, 2, program_id=2, program="Civil", term="of its own"), Proposal)


def test_program_is_limited_to_1024_terms_without_blocking_other_faculties() -> None:
    driver = Driver(RoomsMachine(default_catalog()))
    assert count_until_refused(driver, lambda n: {"term": f"junk {n}"}) == 1_024
    assert isinstance(driver.reserve("t1", 1, 0, faculty_id=2, term="2026-1"), Proposal)


def test_closing_a_term_frees_its_term_and_transaction_quota() -> None:
    driver = driver_with_quotas(open_terms_max=9, transactions_max=30)
    opened_count = count_until_refused(driver, lambda n: {"term": f"junk {n}"})
    driver.reserve("held to the end", 1, 0, term="junk 0")
    assert driver.do(CloseTerm("junk 0", "operator:registrar", drops_meetings=True)).status == "ACCEPTED"
    faculty, program = driver.machine.inventory.shares.used_by(1, 1)
    assert (faculty.open_terms, faculty.transactions, faculty.held) == (opened_count - 1, opened_count - 1, 0)
    assert (program.open_terms, program.terms_ever) == (opened_count - 1, opened_count)
    assert isinstance(driver.reserve("t2", 1, 0, term="a new one"), Proposal)


def test_open_term_counts_only_toward_the_quota_of_the_program_that_opened_it() -> None:
    driver = driver_with_quotas()
    driver.reserve("t1", 1, 0)
    driver.reserve("t1", 1, 0, faculty_id=2, program_id=7)
    shares = driver.machine.inventory.shares
    assert [shares.used_by(*ids)[1].open_terms for ids in ((1, 1), (2, 7))] == [1, 0]


def test_quota_usage_is_rebuilt_by_a_replay() -> None:
    driver = driver_with_quotas()
    for number in range(12):
        driver.reserve(f"t{number}", 100, 0, faculty_id=number % 3, term=f"term {number % 2}", program_id=number % 2)
        if number % 4 == 0:
            driver.reject(f"t{number}", number % 3)
    driver.do(CloseTerm("term 1", "operator:registrar", drops_meetings=True))
    *_, replayed = replays(driver.machine, driver.batches)
    assert replayed.inventory.shares.to_plain() == driver.machine.inventory.shares.to_plain()


def test_refused_request_of_an_unknown_program_stores_no_quota_entry() -> None:
    driver = driver_with_quotas(open_terms_max=1)
    driver.reserve("t1", 1, 0)
    shares_before = driver.machine.inventory.shares.to_plain()
    for number in range(50):
        assert isinstance(driver.decide(request("t2", 1, 0, faculty_id=number + 2, term="another")), Refused)
    assert driver.machine.inventory.shares.to_plain() == shares_before


def test_exceeding_the_open_terms_quota_gives_limit_reached_and_names_the_registrar() -> None:
    driver = driver_with_quotas(open_terms_max=1)
    driver.reserve("t1", 1, 0)
    refusal = driver.reserve("t2", 1, 0, term="2026-1")
    assert (refusal.status, refusal.code) == ("UNAVAILABLE", "LIMIT_REACHED")
    assert "term (semester)" in refusal.reason
    assert "registrar" in refusal.reason
    assert len(refusal.reason) <= 200


def test_request_for_an_unconfigured_term_is_refused() -> None:
    driver = Driver(machine_with_terms("2025-1", TERM))
    assert isinstance(driver.reserve("t1", 1, 0), Proposal)
    batch_count = len(driver.batches)
    refusal = driver.reserve("t2", 1, 0, term="2025-22")
    assert (refusal.status, refusal.code) == ("INVALID", "UNKNOWN_TERM")
    assert "term (semester)" in refusal.reason
    assert len(driver.batches) == batch_count


def test_existing_transactions_keep_their_answers_when_terms_are_restricted() -> None:
    driver = driver_with_quotas()
    driver.reserve("held", 1, 0, term="old")
    accepted = driver.allocate("kept", 1, 0, term="old")
    driver.machine.settings = machine_with_terms(TERM).fresh().settings
    assert driver.reserve("kept", 1, 0, term="old") == accepted
    assert driver.accept("held").status == "ACCEPTED"
    assert driver.reserve("new", 1, 0, term="old").code == "UNKNOWN_TERM"


def test_programs_count_only_while_they_have_a_request_in_an_open_term() -> None:
    driver = driver_with_quotas(programs_per_faculty_max=2)

    def is_admitted(program: int, term: str) -> bool:
        command = request(f"{program} in {term}", 1, 0, program_id=program, program=f"p{program}", term=term)
        return isinstance(driver.do(command), Proposal)

    assert [
        is_admitted(*program_and_term) for program_and_term in ((1, "A"), (2, "A"), (3, "A"), (1, "B"), (3, "B"))
    ] == [
        True,
        True,
        False,
        True,
        False,
    ]
    driver.do(CloseTerm("A", "operator:registrar", drops_meetings=True))
    assert (1, 2) not in driver.machine.inventory.shares.pairs, "an idle program keeps only its name"
    driver.machine.restore(driver.machine.to_plain())
    assert [is_admitted(program, "B") for program in (3, 2)] == [True, False], "program 1 is still in B"
    assert driver.machine.inventory.shares.active_programs == 2
