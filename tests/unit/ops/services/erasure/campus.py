"""A history in which Ana appears in every way, beside people and words that resemble her."""

import re

from projections.rooms.commands import Amendment, TermChangeResult
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import (
    ErasureOrdered,
    GrantCreated,
    PersonRemoved,
    RolesAssigned,
    SessionsEnded,
    SubjectBound,
)
from projections.rooms.directory.grants import FEED, PERSON
from projections.rooms.domain.attribution import OIDC, Attribution
from projections.rooms.domain.origin import Origin
from tests.unit.rooms.directory.office import grant, hash_of
from tests.unit.rooms.ruled_campus import COORDINATOR, NEXT_WEEK, OPERATOR, RuledCampus, on, weekly

ANA, JUANA = "ana@example.edu", "juana@example.edu"
NAMES = ("Ana", "Ana Muñoz")
NOTE = "I use a wheelchair"
AS_ANA = Attribution("Ana@Example.edu", OIDC, role="requester")


def files_with_traces(directory):
    """Return the files that have Ana's address, surname or note in any letter case, even if it is escaped."""
    trace = re.compile(r"(?<!ju)(?<!maria\.)ana(@|%40)|mu(ñ|\\u00f1|%c3%b1)oz|wheelchair")
    files = sorted(path for path in directory.rglob("*") if path.is_file())
    return [path for path in files if trace.search(path.read_bytes().decode(errors="ignore").lower())]


def imported(requirements):
    return requirements._replace(origin=Origin.of(requirements).to_stored())


class ErasureCampus(RuledCampus):
    def __init__(self):
        super().__init__()

    def change(self, event, actor=OPERATOR):
        result = self.do(ChangeDirectory(self.new_id(), event, actor))
        return result.code or result.status

    def amend(self, name, /, by=COORDINATOR, **fields):
        assert isinstance(self.correct(by, amendments=(Amendment(1, name, **fields),)), TermChangeResult)

    def order(self, account=ANA, names=NAMES):
        """Remove a person, order their erasure, and return the order's number."""
        assert self.change(PersonRemoved(account)) == self.change(ErasureOrdered(account, names)) == "ACCEPTED"
        return self.batches[-1].last_seq


def campus_with_ana():
    campus = ErasureCampus()
    for account in (ANA, JUANA):
        assert campus.change(RolesAssigned(account, ("requester",))) == "ACCEPTED"
        assert campus.change(SubjectBound(account, hash_of(f"subject {account}"))) == "ACCEPTED"
        assert campus.change(SessionsEnded(account)) == "ACCEPTED"
    feed = grant("feed", kind=FEED, subject=PERSON, creator=ANA)._replace(name=ANA)
    assert campus.change(GrantCreated(feed)) == "ACCEPTED"
    campus.ask("by ana", on(NEXT_WEEK, details=(("note", NOTE),)), by=AS_ANA)
    campus.answer("by ana")
    note = (("note", "Ask ANA MUÑOZ (ana@example.edu) or maria.ana@example.edu"),)
    campus.ask("by juana", on(NEXT_WEEK, details=note), "A2", by=AS_ANA._replace(name=JUANA))
    details = ("instructor", "Ana Muñoz"), ("title", "Anatomy")
    campus.book("class", imported(weekly("MO 08:00-10:00", details=details, accounts=(ANA, "bea@example.edu", JUANA))))
    return campus
