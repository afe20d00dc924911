"""A program has one id however its requests arrive, and a defaulted term is the cluster's current term."""

from __future__ import annotations

import pytest

from projections.rooms.decisions.request_resolution import ASSIGNED_IDS
from projections.rooms.directory.events import CurrentTermChosen, DirectoryActivated
from projections.rooms.domain.limits import Quotas
from tests.unit.rooms.directory.office import TERM, Office
from tests.unit.rooms.driver import request

BY_NAME = {"by_name": True, "program_id": 0}


def booking(transaction_id, **fields):
    return request(transaction_id, 1, 0, accept=True, **fields)


def program_ids(office):
    return [entry.body[1] for entry in office.events("Reserved")]


def test_name_resolves_to_the_id_that_the_faculty_chose(office):
    office.book("faculty", program_id=4)
    office.book("web", **BY_NAME)
    office.book("other faculty", faculty_id=2, **BY_NAME)
    office.book("configured", program="Civil", by_name=True, program_id=17)
    office.book("configured id is taken", program="Minas", by_name=True, program_id=4)
    assert program_ids(office) == [4, 4, ASSIGNED_IDS[0], 17, ASSIGNED_IDS[2]]


def test_faculty_id_for_a_known_name_becomes_an_alias_once(office):
    office.book("web", **BY_NAME)
    decision = office.decide(booking("faculty", program_id=4))
    assert decision.events[decision.reports].type == "Confirmed"
    office.book("again", program_id=4)
    office.book("configured id is an alias", program="Civil", by_name=True, program_id=4)
    assert program_ids(office) == [ASSIGNED_IDS[0]] * 3 + [ASSIGNED_IDS[1]]
    assert [entry.body for entry in office.events("ProgramAliased")] == [(1, 4, ASSIGNED_IDS[0])]


def test_faculty_id_that_collides_with_an_assigned_id_gets_another(office):
    office.book("web", **BY_NAME)
    for transaction_id in ("first", "second"):
        office.book(transaction_id, program="Civil", program_id=ASSIGNED_IDS[0])
    office.book("web again", **BY_NAME)
    assert program_ids(office) == [ASSIGNED_IDS[0], ASSIGNED_IDS[1], ASSIGNED_IDS[1], ASSIGNED_IDS[0]]


def test_retry_by_the_other_route_is_recognized(office):
    for transaction_id, routes in (("a", (BY_NAME, {"program_id": 4})), ("b", ({"program_id": 4}, BY_NAME))):
        first, retry = (office.do(booking(transaction_id, **route)) for route in routes)
        assert first == retry and first.status == "ACCEPTED"
    assert office.book("a", program="Civil", **BY_NAME) == "CONFLICT"
    assert len(program_ids(office)) == 2


def test_retry_with_another_id_for_the_same_name_is_a_conflict(office):
    office.book("first", program_id=4)
    assert office.book("first", program_id=5) == "CONFLICT"
    assert office.book("alias", program_id=5) == office.book("alias", program_id=5) == "ACCEPTED"
    assert program_ids(office) == [4, 4]


def test_ids_from_before_the_activation_never_change():
    office = Office(is_active=False)
    office.book("lost registry", program_id=900)
    office.book("original registry", program_id=4)
    office.change(DirectoryActivated())
    assert office.book("lost registry", **BY_NAME) == "ACCEPTED"
    office.book("faculty", program_id=900)
    office.book("web", **BY_NAME)
    assert program_ids(office) == [900, 4, 900, 4]
    office.verify()


def test_both_routes_share_the_programs_quota():
    office = Office(bounds=Quotas(transactions_per_term_max=6))
    assert (office.book("a", **BY_NAME), office.book("b", program_id=4)) == ("ACCEPTED", "ACCEPTED")
    assert office.book("c", program_id=5) == office.book("c", **BY_NAME) == "LIMIT_REACHED"
    assert office.book("c", program="Civil", **BY_NAME) == "ACCEPTED"


@pytest.mark.parametrize("route", [BY_NAME, {"program_id": 77}])
def test_checked_request_refuses_another_spelling_on_either_route(office, route):
    office.book("t", **BY_NAME)
    refusal = office.do(booking("u", program="SISTEMAS", checks=True, **route))
    assert (refusal.code, refusal.known) == ("SIMILAR_NAME", "Sistemas")
    assert office.book("u", program="Derecho", checks=True, **route) == "ACCEPTED"


def test_defaulted_term_is_the_current_one_and_a_retry_keeps_its_first_term():
    office = Office(terms=frozenset({TERM}))
    office.book("before", default_term=True)
    office.reserve("held", 1, 0, default_term=True)
    office.change(CurrentTermChosen("2026-1"))
    assert office.book("after", default_term=True) == office.book("explicit") == "ACCEPTED"
    office.change(CurrentTermChosen("2026-2"))
    assert office.book("before", default_term=True) == office.book("after", default_term=True) == "ACCEPTED"
    assert office.reserve("held", 1, 0, default_term=True).classrooms
    assert office.book("after") == "CONFLICT"
    terms = [office.machine.inventory.term_by_number(entry.body[2]).name for entry in office.events("Reserved")]
    assert terms == [TERM, TERM, "2026-1", TERM]
    office.verify()
