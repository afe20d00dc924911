"""The primary refuses a change of values that someone else changed after its sender had read them."""

import pytest

from projections.rooms.commands import VALUES_CHANGED, SetTermDates, SetTermRules
from projections.rooms.decisions.expected_values import dates_digest, roles_digest, rules_digest, zone_digest
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import PersonRemoved, RolesAssigned, TimeZoneChosen
from tests.unit.rooms.spring_campus import OPERATOR, TERM, SpringCampus

ACCOUNT = "luis@example.edu"


def outcomes(campus, commands):
    """Return for each command whether it was logged, or else the code of its reply."""
    results = []
    for command in commands:
        batch_count = len(campus.batches)
        reply = campus.do(command)
        results.append(len(campus.batches) > batch_count or getattr(reply, "code", None))
    return results


def test_rules():
    campus = SpringCampus()
    campus.do(SetTermRules("first", TERM, OPERATOR, lock_past=True))
    read = campus.machine.inventory.terms[TERM].rules

    def change(name, **values):
        command = SetTermRules(name, TERM, OPERATOR, **values)
        return command._replace(expected=rules_digest(read, command))

    first = change("a", notice_hours=1)
    commands = first, change("b", pending_max=2), change("c", notice_hours=3), change("d", notice_hours=1), first
    assert outcomes(campus, commands) == [True, True, VALUES_CHANGED, None, None]


def test_dates_and_zone():
    campus = SpringCampus()
    read = campus.machine.inventory.terms[TERM].calendar

    def change(name, **values):
        command = SetTermDates(name, TERM, OPERATOR, **values)
        return command._replace(expected=dates_digest(read, None, command))

    commands = (
        change("a", last="2027-06-01"),
        change("b", zone="Asia/Tokyo"),
        change("c", last="2027-06-02"),
        change("d", zone="UTC"),
        ChangeDirectory("e", TimeZoneChosen("UTC"), OPERATOR, expected=zone_digest(None)),
    )
    assert outcomes(campus, commands) == [True, True, *[VALUES_CHANGED] * 3]


@pytest.mark.parametrize("other_change", [RolesAssigned(ACCOUNT, ("requester",)), PersonRemoved(ACCOUNT)])
def test_roles(other_change):
    campus = SpringCampus()
    expected = roles_digest(campus.machine.inventory.directory.person(ACCOUNT))
    commands = (
        ChangeDirectory("a", other_change, OPERATOR),
        ChangeDirectory("b", RolesAssigned(ACCOUNT, ("auditor:local",)), OPERATOR, expected=expected),
    )
    assert outcomes(campus, commands) == [True, VALUES_CHANGED]
