"""The primary checks the grant that a command names, whatever the web interface believes."""

import pytest

from es.machine import ReadResult
from projections.rooms.commands import Answer, CloseTerm, Correct, Release
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import (
    CurrentTermChosen,
    GrantCreated,
    GrantsRevoked,
    ImportStarted,
    KeyRevoked,
)
from projections.rooms.directory.grants import FEED, LINK, TOKEN
from projections.rooms.event_encoding import attribution_of
from tests.unit.rooms.directory.office import TERM, grant, holder_of
from tests.unit.rooms.driver import request

ANA = grant("Ana", "faculty:1", "operator:local", expires_us=9_000_000)
ENDINGS = {
    "revoked": lambda office: office.change(GrantsRevoked((ANA.id,), "revoked")),
    "expired": lambda office: setattr(office, "now_us", ANA.expires_us),
    "keys revoked": lambda office: [office.change(KeyRevoked(*key)) for key in ANA.scope],
}


@pytest.mark.parametrize("kind", [LINK, TOKEN])
@pytest.mark.parametrize("ending", ENDINGS)
def test_ended_grant_can_neither_write_nor_get_the_answer_to_a_retry(office, ending, kind):
    ana = holder_of(office.add(ANA._replace(kind=kind)), "operator:local")
    assert office.book("t", attribution=ana) == "ACCEPTED"
    ENDINGS[ending](office)
    for command in (
        request("t", 1, 0, accept=True),
        request("new", 1, 0),
        Answer("t", 1, True),
        Release("t", 1, "operator:local", "ended"),
        Correct("c", TERM, "operator:local", "flood"),
        CloseTerm(TERM, "operator:local"),
        ChangeDirectory("d", GrantCreated(grant("Eva", "operator:local")), "web:a"),
    ):
        decision = office.decide(command._replace(attribution=ana))
        # A primary that was replaced must not answer at once, so this is no `Refused`.
        assert (type(decision), decision.answer.code, decision.seq) == (ReadResult, "INVALID_GRANT", None)


def test_unknown_grants_unused_links_and_feeds_cannot_write(office):
    feed = office.add(grant("A101", kind=FEED))
    office.change(GrantCreated(ANA))
    for invalid in (grant("Nobody"), ANA, feed):
        assert office.book("t", attribution=holder_of(invalid, "faculty:1")) == "INVALID_GRANT"


@pytest.mark.parametrize(
    ("kind", "principal", "role", "may_request", "may_release"),
    [
        (LINK, "faculty:1", "faculty:1", True, True),
        (LINK, "faculty:2", "faculty:1", False, False),
        (LINK, "faculty:11", "faculty:1", False, False),
        (LINK, "faculty:1", "operator:local", False, False),
        (LINK, "faculty:1", "", False, False),
        (LINK, "auditor:eva", "faculty:1", False, False),
        (LINK, "operator:ana", "faculty:1", True, True),
        (TOKEN, "operator:ana", "faculty:1", False, False),
        (TOKEN, "operator:ana", "operator:local", True, True),
        (TOKEN, "program:1/*", "faculty:1", True, False),
        (TOKEN, "program:2/*", "faculty:1", False, False),
    ],
)
def test_grant_acts_only_within_its_scope(office, kind, principal, role, may_request, may_release):
    person = holder_of(office.add(grant("Ana", principal, kind=kind)), role)
    office.book("old")
    assert office.book("new", attribution=person) == ("ACCEPTED" if may_request else "FORBIDDEN")
    release = Release("old", 1, role or "faculty:1", "ended", attribution=person)
    assert office.do(release).code == ("RELEASED" if may_release else "FORBIDDEN")


def test_events_record_the_name_of_the_grant_not_the_claimed_one(office):
    office.book("t", attribution=holder_of(office.add(ANA), "faculty:1")._replace(name="Eva", via=TOKEN))
    attributions = [attribution_of(entry) for entry in office.events("Reserved", "Confirmed")]
    assert attributions == [holder_of(ANA)] * 2


def test_coordinator_may_only_start_own_imports_and_sign_out(office):
    ana, other = office.add(grant("Ana", "faculty:1")), office.add(grant("Eva", "faculty:1"))
    feed, person = office.add(grant("A101", kind=FEED)), holder_of(ana, "faculty:1")
    for change in (
        GrantCreated(grant("sis", "faculty:1", kind=TOKEN)),
        GrantCreated(grant("A102", kind=FEED)),
        GrantsRevoked((feed.id,), "revoked"),
        GrantsRevoked((ana.id, other.id), "revoked"),
        GrantsRevoked(("0" * 10,), "revoked"),
        KeyRevoked("faculty:2", "key"),
        CurrentTermChosen(TERM),
    ):
        assert office.change(change, person) == "FORBIDDEN"
    assert office.change(ImportStarted("i", TERM, (2,)), holder_of(ana, "faculty:2")) == "FORBIDDEN"
    assert office.change(ImportStarted("i", TERM, (2,)), holder_of(ana)) == "FORBIDDEN"
    assert office.change(ImportStarted("i", TERM, (1,)), person, "faculty:1") == "ACCEPTED"
    assert office.change(GrantsRevoked((ana.id,), "signed out"), holder_of(ana), "web:a") == "ACCEPTED"
