"""The rights and the format level that creating a visitor's token needs."""

from projections.rooms.directory.events import FormatLevelRaised, GrantCreated, RolesAssigned
from projections.rooms.directory.grants import TOKEN
from projections.rooms.domain.attribution import OIDC, Attribution
from tests.unit.rooms.directory.office import grant, holder_of, rules_broken_by
from tests.unit.rooms.directory.people import ANA, COORDINATOR, office_after

SIGN = grant("sign", "visitor", kind=TOKEN, creator=ANA)


def test_a_visitors_token_needs_the_fourth_level():
    office = office_after()
    assert office.change(GrantCreated(SIGN)) == "NOT_ACTIVATED"
    assert rules_broken_by(office, GrantCreated(SIGN), "web:a") == ["activation"]


def test_staff_may_create_a_visitors_token_which_changes_nothing():
    office = office_after(FormatLevelRaised(4), RolesAssigned(ANA, ("requester",)))
    assert office.change(GrantCreated(SIGN), Attribution(ANA, OIDC)) == "FORBIDDEN"
    office.change(COORDINATOR)
    assert office.change(GrantCreated(SIGN), Attribution(ANA, OIDC)) == "ACCEPTED"
    assert office.book("t", attribution=holder_of(SIGN, "faculty:1")) == "FORBIDDEN"
    office.verify()
