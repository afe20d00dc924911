"""A program has one id however its requests arrive, and a defaulted term is the cluster's current term."""

import pytest

from projections.rooms.decisions import request_resolution
from projections.rooms.decisions.request_resolution import ASSIGNED_IDS
from projections.rooms.directory.events import CurrentTermChosen, FormatLevelRaised
from projections.rooms.directory.format_levels import NEWEST_LEVEL
from projections.rooms.domain.limits import Quotas
from tests.unit.rooms.directory.office import TERM, Office
from tests.unit.rooms.driver import request

BY_NAME = {"by_name": True, "program_id": 0}


def booking(transaction_id, **fields):
    return request(transaction_id, 1, 0, accept=True, **fields)


def program_ids(office):
    return [entry.body[1] for entry in office.events("Reserved")]


def local(program_id):
    """Return the fields with which a faculty's process sends its id for a program."""
    return {"program_id": program_id, "local_id": True}


def restart_from_snapshot(office):
    snapshot = office.machine.to_plain()
    office.machine = office.machine.fresh()
    office.machine.restore(snapshot)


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


@pytest.mark.parametrize("retry", [local(5), local(9), {"program_id": 5}], ids=["unused", "taken", "not local"])
@pytest.mark.parametrize("classrooms", [1, 1_000], ids=["accepted", "denied"])
def test_retry_with_another_id_for_the_same_name_gets_the_first_result(office, retry, classrooms):
    office.book("other program", program="Civil", **local(9))
    first = office.reserve("t", classrooms, 0, accept=True, **local(4))
    batch_count = len(office.batches)
    assert office.reserve("t", classrooms, 0, accept=True, **retry) == first
    restart_from_snapshot(office)
    assert office.reserve("t", classrooms, 0, accept=True, **retry) == first
    assert office.reserve("t", 2, 0, accept=True, **retry).code == "CONFLICT"
    assert len(office.batches) == batch_count


def test_hold_is_confirmed_through_a_process_with_another_id(office):
    proposal = office.reserve("t", 1, 0, **local(4))
    restart_from_snapshot(office)
    assert office.book("t", program="Civil", **local(4)) == "CONFLICT"
    assert office.do(booking("t", **local(5))) == proposal
    assert office.accept("t").classrooms == proposal.classrooms
    assert program_ids(office) == [4]


@pytest.mark.parametrize("program_id", [4, 5, 6], ids=["same id", "its alias", "unused id"])
@pytest.mark.parametrize("name", ["Civil", "Minas", "4"])
def test_another_program_under_the_same_transaction_id_is_a_conflict(office, name, program_id):
    office.book("t", **local(4))
    office.book("alias", **local(5))
    office.book("known", program="Civil", **local(9))
    assert office.book("t", program=name, **local(program_id)) == "CONFLICT"


def test_programs_that_two_processes_number_differently_keep_their_names(office):
    first = [("Arte", 1), ("Cine", 2), ("Danza", 3)]
    second = [("Danza", 1), ("Arte", 2), ("Cine", 3)]
    requests = [first[0], second[0], second[1], first[1], second[2], first[2], *first, *second]
    for number, (name, program_id) in enumerate(requests):
        assert office.book(f"t{number}", program=name, **local(program_id)) == "ACCEPTED"
    programs = office.machine.inventory.programs
    assert [programs[1, program_id] for program_id in program_ids(office)] == [name for name, _ in requests]
    assert len(office.events("ProgramRegistered")) == 3
    office.verify()


def test_id_of_another_program_does_not_become_an_alias(office):
    """The alias would also redirect the first program's requests whose id is not marked as local."""
    office.book("first", program_id=4)
    office.book("second", program="Civil", **local(4))
    assert (program_ids(office), office.events("ProgramAliased")) == ([4, ASSIGNED_IDS[1]], [])


def test_programs_with_one_local_id_have_separate_quotas():
    office = Office(bounds=Quotas(transactions_per_term_max=6))
    assert [office.book(name, **local(4)) for name in "abc"] == ["ACCEPTED", "ACCEPTED", "LIMIT_REACHED"]
    assert office.book("c", program="Civil", **local(4)) == "ACCEPTED"


def test_id_that_is_not_local_identifies_a_program_whatever_its_name(office):
    office.book("first", program_id=4)
    office.book("alias", program_id=5)
    assert office.book("a", program="-", program_id=4) == office.book("b", program="-", program_id=5) == "ACCEPTED"
    assert program_ids(office) == [4, 4, 4, 4]


def test_request_that_was_logged_under_another_programs_id_can_be_retried(office):
    office.book("first", program_id=4)
    first = office.do(booking("t", program="Civil", program_id=4))
    assert office.do(booking("t", program="Civil", **local(4))) == first
    office.book("new", program="Civil", **local(4))
    assert program_ids(office) == [4, 4, ASSIGNED_IDS[1]]
    office.verify()


def test_several_ids_of_one_name_in_an_old_log_never_change(monkeypatch):
    office = Office(format_level=0)
    with monkeypatch.context() as patch:  # older primaries logged the id that was sent
        patch.setattr(request_resolution, "_resolve_program", lambda _, command: command.program_id)
        office.book("lost registry", program_id=900)
        office.book("original registry", program_id=4)
    office.change(FormatLevelRaised(NEWEST_LEVEL))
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
