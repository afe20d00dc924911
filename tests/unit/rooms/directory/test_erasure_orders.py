"""Erasure orders, as the primary decides them and the audit checks them."""

import pytest

from projections.rooms.audit.checker import check_rooms
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import ErasureOrdered, PersonRemoved, RolesAssigned
from projections.rooms.directory.format_levels import NEWEST_LEVEL
from projections.rooms.event_encoding import event_of, with_moment
from projections.rooms.history.store import RequestHistory
from tests.unit.rooms.directory.office import Office

ANA, OPERATOR = "ana@example.edu", "operator:olga"
ORDER = ErasureOrdered(ANA, ("Ana",))


def office_after(*changes, format_level=NEWEST_LEVEL):
    office = Office(format_level)
    for change in changes:
        assert office.change(change, actor=OPERATOR) == "ACCEPTED"
    return office


@pytest.mark.parametrize(
    ("level", "changes", "actor", "code", "rule"),
    [
        (3, [PersonRemoved(ANA)], OPERATOR, "NOT_ACTIVATED", "activation"),
        (NEWEST_LEVEL, [PersonRemoved(ANA)], "web:a", "FORBIDDEN", "actor"),
        (NEWEST_LEVEL, [], OPERATOR, "CONFLICT", "person"),
    ],
)
def test_order_needs_level_4_an_operator_and_a_removed_person(level, changes, actor, code, rule):
    office = office_after(*changes, format_level=level)
    assert office.change(ORDER, actor=actor) == code

    moment = RequestHistory.of(office.batches).moment(1)
    office.commit("rooms", with_moment(event_of(ORDER, actor, "forged"), moment))
    assert [violation.rule for violation in check_rooms(office.batches)] == [rule]


def test_repeated_order_keeps_its_number_and_other_names_replace_it():
    office = office_after(PersonRemoved(ANA), ORDER)
    [order_seq] = office.directory.list_pending_erasures()
    office.change(PersonRemoved("eva@example.edu"))

    assert office.decide(ChangeDirectory("again", ORDER, OPERATOR)).seq == order_seq
    assert office.change(ErasureOrdered(ANA), actor=OPERATOR) == "ACCEPTED"
    assert office.directory.list_pending_erasures() == [order_seq + 2]
    office.verify()


def test_adding_the_person_cancels_the_order():
    office = office_after(PersonRemoved(ANA), ORDER, RolesAssigned(ANA, ()))
    assert office.directory.list_pending_erasures() == []
    office.verify()
