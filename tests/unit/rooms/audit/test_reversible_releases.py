"""The audit finds the releases and reinstatements that no primary may write."""

import pytest

from projections.rooms.commands import OpenTerm
from projections.rooms.directory.format_levels import SIXTH_LEVEL
from projections.rooms.events import Reinstated, Released
from tests.unit.rooms.spring_campus import OPERATOR, ROOMS, TERM
from tests.unit.rooms.upgraded_campus import UpgradedCampus, operator_event

REINSTATED = operator_event(Reinstated(1, "undone"))


def rules_broken_by(campus, event):
    """The events here lack their moment, which is a violation of its own."""
    return [rule for rule in campus.rules_broken_by(event) if rule != "moment"]


@pytest.mark.parametrize(
    ("later_change", "rules"),
    [
        (lambda campus: campus.set_dates(TERM, "2027-02-22", "2027-04-16"), []),
        (lambda campus: campus.set_dates(TERM, "2027-02-22", "2027-04-02"), ["one-outcome"]),
        (lambda campus: campus.do(OpenTerm("list", TERM, ROOMS.rooms[:2], OPERATOR, keeps_allocations=True)), []),
        (lambda campus: campus.do(OpenTerm("list", TERM, ROOMS.rooms[1:], OPERATOR)), ["conservation"]),
        (lambda campus: campus.book("rival", seats=15), ["double-grant"]),
    ],
)
def test_reinstatement_needs_its_days_and_rooms(later_change, rules):
    campus = UpgradedCampus()
    campus.release()
    later_change(campus)
    assert rules_broken_by(campus, REINSTATED) == rules


def test_level_six_has_no_reversible_release():
    assert rules_broken_by(UpgradedCampus(SIXTH_LEVEL), operator_event(Released(1, "test", is_reversible=True))) == [
        "activation"
    ]
    campus = UpgradedCampus(SIXTH_LEVEL)
    campus.release()
    assert rules_broken_by(campus, REINSTATED) == ["one-outcome"]


def test_every_release_after_a_reversible_one_is_reversible():
    campus = UpgradedCampus()
    campus.book("choir", seats=15)
    campus.release("choir")
    assert rules_broken_by(campus, operator_event(Released(1, "test"))) == ["activation"]
