"""The rights and the format level that creating a visitor's token needs."""

from projections.rooms.directory.events import GrantCreated, RolesAssigned
from projections.rooms.directory.grants import TOKEN
from projections.rooms.domain.attribution import OIDC, Attribution
from tests.unit.rooms.directory.office import Office, grant, holder_of, rules_broken_by
from tests.unit.rooms.directory.people import ANA, COORDINATOR, office_after

SIGN = grant("sign", "visitor", kind=TOKEN, creator=ANA)


def test_audit_reports_a_visitors_token_before_level_4():
    office = Office(format_level=3)
    office.raise_format_level()
    assert rules_broken_by(office, GrantCreated(SIGN), "web:a") == ["activation"]


def test_staff_may_create_a_visitors_token_which_changes_nothing():
    office = office_after(RolesAssigned(ANA, ("requester",)))
    assert office.change(GrantCreated(SIGN), Attribution(ANA, OIDC)) == "FORBIDDEN"
    office.change(COORDINATOR)
    assert office.change(GrantCreated(SIGN), Attribution(ANA, OIDC)) == "ACCEPTED"
    assert office.book("t", attribution=holder_of(SIGN, "faculty:1")) == "FORBIDDEN"
    office.verify()
