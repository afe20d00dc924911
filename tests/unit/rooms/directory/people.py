"""Changes of people's roles and bindings, and an office that has applied them."""

from projections.rooms.directory.events import (
    AllBindingsCleared,
    BindingCleared,
    PersonRemoved,
    RolesAssigned,
    SubjectBound,
)
from tests.unit.rooms.directory.office import Office, hash_of

ANA, EVA = "ana@example.edu", "eva@example.edu"
COORDINATOR = RolesAssigned(ANA, ("faculty:1", "program:1/*"))
BOUND, REBOUND = (SubjectBound(ANA, hash_of(subject)) for subject in ("first", "second"))
PEOPLE_CHANGES = (COORDINATOR, BOUND, BindingCleared(ANA), REBOUND, AllBindingsCleared(), PersonRemoved(ANA))


def office_after(*changes):
    office = Office()
    office.raise_format_level()
    for change in changes:
        assert office.change(change) == "ACCEPTED"
    return office
