"""People's roles, blocks and bindings, as the primary enforces them and the audit checks them."""

from itertools import product

import pytest

from ops.backups.people import later_changes_of_people
from projections.rooms.audit.checker import check_rooms
from projections.rooms.decisions.expected_values import sessions_digest
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import (
    AllBindingsCleared,
    BindingCleared,
    FacultiesAdded,
    GrantCreated,
    GrantsRevoked,
    ImportStarted,
    PersonRemoved,
    RolesAssigned,
    SessionsEnded,
)
from projections.rooms.directory.grants import FEED, TOKEN
from projections.rooms.domain.accounts import account_of
from projections.rooms.domain.attribution import COMMAND, CONSOLE, OIDC, PROXY, Attribution
from projections.rooms.event_encoding import event_of
from projections.rooms.queries.undo import is_made_by
from tests.unit.rooms.directory.office import TERM, Office, grant, holder_of, rules_broken_by
from tests.unit.rooms.directory.people import ANA, BOUND, COORDINATOR, EVA, PEOPLE_CHANGES, REBOUND, office_after
from tests.unit.rooms.driver import with_format_level
from tests.unit.rooms.ruled_campus import OPERATOR, RuledCampus

SIGNS = grant("signs", "faculty:1", kind=TOKEN, creator=EVA)


def test_only_a_full_ascii_address_is_an_account():
    assert account_of(" Ana.O'Neil@Example.EDU ") == "ana.o'neil@example.edu"
    for name in ("ana", "ana@", "a b@example.edu", "a@b@c", "\N{KELVIN SIGN}im@example.edu", "a" * 100 + "@b.edu"):
        assert account_of(name) == ""


def test_audit_reports_a_sign_in_through_oidc_before_level_3(office):
    assert office.book("t", attribution=Attribution(ANA, OIDC, role="faculty:1")) == "ACCEPTED"
    assert {violation.rule for violation in check_rooms(with_format_level(office.batches, 2))} == {"activation"}


def test_a_repeated_change_logs_nothing(office):
    for change in PEOPLE_CHANGES:
        seq = office.directory.seq
        assert [office.change(change), office.change(change)] == ["ACCEPTED"] * 2
        assert office.directory.seq == seq + 1


@pytest.mark.parametrize("via", [PROXY, OIDC])
def test_the_primary_checks_logged_roles_and_blocks(office, via):
    ana = Attribution(ANA.title(), via, role="faculty:1")
    assert office.book("unlisted", attribution=ana) == "ACCEPTED"
    office.change(RolesAssigned(ANA, ("faculty:2",)))
    assert office.book("t", attribution=ana) == "FORBIDDEN"
    office.change(RolesAssigned(ANA, ("faculty:2", "faculty:1")))
    assert office.book("t", attribution=ana._replace(role=OPERATOR)) == "FORBIDDEN"
    assert office.book("t", attribution=ana) == "ACCEPTED"
    office.change(PersonRemoved(ANA))
    assert office.book("t", attribution=ana) == "INVALID_GRANT"


@pytest.mark.parametrize("via", [CONSOLE, COMMAND])
def test_the_console_and_commands_are_never_blocked(office, via):
    office.change(PersonRemoved(ANA))
    assert office.change(COORDINATOR, Attribution(ANA, via)) == "ACCEPTED"


@pytest.mark.parametrize(
    ("change", "result"),
    [
        (RolesAssigned(ANA, (OPERATOR,)), "FORBIDDEN"),
        (PersonRemoved(EVA), "FORBIDDEN"),
        (AllBindingsCleared(), "FORBIDDEN"),
        (SessionsEnded(EVA), "FORBIDDEN"),
        (GrantsRevoked((SIGNS.id,), "revoked"), "FORBIDDEN"),
        (GrantCreated(grant("own", "faculty:1", kind=TOKEN, creator=ANA)), "ACCEPTED"),
        (GrantCreated(grant("wider", OPERATOR, kind=TOKEN, creator=ANA)), "FORBIDDEN"),
        (GrantCreated(grant("link", "faculty:1", creator=ANA)), "FORBIDDEN"),
        (GrantCreated(grant("A-1", kind=FEED, subject="room", creator=ANA)), "FORBIDDEN"),
        (GrantCreated(grant(ANA, kind=FEED, subject="person")), "ACCEPTED"),
        (ImportStarted("import", TERM, (1,)), "ACCEPTED"),
        (ImportStarted("import", TERM, (1, 2)), "FORBIDDEN"),
    ],
)
def test_a_coordinator_changes_only_their_own_part_of_the_directory(office, change, result):
    office.add(SIGNS)
    office.change(COORDINATOR)
    assert office.change(change, Attribution(ANA, OIDC)) == result


def test_removal_ends_grants_and_adding_the_person_again_revives_nothing(office):
    link = office.add(grant(ANA.upper(), "faculty:1"))
    office.add(grant(ANA, kind=FEED, subject="person"))
    office.add(grant("script", "faculty:1", kind=TOKEN, creator=ANA))
    office.change(GrantCreated(grant("unused", "faculty:1", creator=ANA)))
    kept = office.add(grant("nightly", "faculty:1", kind=TOKEN, creator=ANA))
    for other in (SIGNS, grant("Luis", "faculty:1", creator=ANA), grant("A-1", kind=FEED, subject="room", creator=ANA)):
        office.add(other)
    generation = office.directory.person(ANA).session_generation

    office.change(PersonRemoved(ANA, (kept.id, link.id)))
    assert office.change(GrantCreated(grant(ANA.title(), "faculty:1"))) == "CONFLICT"
    office.change(COORDINATOR)
    assert [each.name for each in office.directory.grants.values()] == ["nightly", "signs", "Luis", "A-1"]
    assert office.book("t", attribution=holder_of(kept, "faculty:1")) == "ACCEPTED"
    assert office.directory.person(ANA).session_generation > generation


@pytest.mark.parametrize("clearing", [BindingCleared(ANA), AllBindingsCleared()])
def test_another_subject_is_refused_until_the_binding_is_cleared(office, clearing):
    for change in (BOUND, PersonRemoved(ANA), COORDINATOR):
        office.change(change)
    assert office.change(REBOUND) == "CONFLICT"
    generation = office.directory.person(ANA).session_generation
    office.change(clearing)
    assert office.change(REBOUND) == "ACCEPTED"
    assert office.directory.person(ANA).session_generation > generation


def test_a_repeated_sign_out_does_not_end_later_sessions(office):
    def sign_out(generation):
        office.do(ChangeDirectory("out", SessionsEnded(ANA), "web:a", expected=sessions_digest(generation)))
        return office.directory.person(ANA).session_generation

    assert [sign_out(0), sign_out(0), sign_out(1)] == [1, 1, 2]
    assert office.directory.person(ANA).access_generation == 0


def test_a_sign_out_needs_level_7(office):
    assert office.change(SessionsEnded(ANA)) == "ACCEPTED"
    assert {violation.rule for violation in check_rooms(with_format_level(office.batches, 6))} == {"activation"}
    assert Office(format_level=6).change(SessionsEnded(ANA)) == "NOT_ACTIVATED"


@pytest.fixture
def campus():
    campus = RuledCampus()
    yield campus
    campus.assert_consistent()


@pytest.mark.parametrize("operator", [None, Attribution(ANA, OIDC)])
def test_removal_withdraws_only_that_persons_pending_requests(campus, operator):
    ana = Attribution(ANA.title(), PROXY, role="requester")
    campus.ask("approved", by=ana)
    campus.answer("approved")
    campus.ask("pending", room="A2", by=ana)
    campus.ask("other", room="S1")
    campus.do(ChangeDirectory("remove", PersonRemoved(ANA), OPERATOR, operator))
    states = [campus.booking(name).state for name in ("approved", "pending", "other")]
    assert states == ["confirmed", "rejected", "held"]


def test_a_person_keeps_their_bookings_and_changes_however_they_sign_in(campus):
    campus.ask("talk", by=Attribution(ANA.title(), PROXY, role="requester"))
    campus.answer("talk", accept=False, by=Attribution(ANA, OIDC, role="requester"))
    assert campus.booking("talk").state == "rejected"
    history, channels = campus.history, ("link", PROXY, OIDC, "token", COMMAND)
    is_own = [is_made_by(history, history.seq, Attribution(ANA.upper(), via)) for via in channels]
    assert is_own == [True, True, True, False, False]
    assert not is_made_by(history, history.seq, Attribution(EVA, OIDC))


@pytest.mark.parametrize(
    ("earlier", "forged", "attribution", "rule"),
    [
        (COORDINATOR, RolesAssigned(ANA, (OPERATOR,)), Attribution(ANA, OIDC), "person"),
        (PersonRemoved(ANA), COORDINATOR, Attribution(ANA.title(), PROXY), "person"),
        (PersonRemoved(ANA), GrantCreated(grant(ANA, "faculty:1")), None, "person"),
        (BOUND, REBOUND, None, "person"),
        (PersonRemoved(ANA), SessionsEnded(ANA), None, "person"),
        (PersonRemoved(EVA), ImportStarted("import", TERM, (1,)), holder_of(SIGNS), "grant"),
    ],
)
def test_the_audit_reports_forged_events(earlier, forged, attribution, rule):
    assert rule in rules_broken_by(office_after(GrantCreated(SIGNS), earlier), forged, "web:a", attribution)


def test_a_restore_to_any_earlier_event_gets_the_latest_people():
    changes = (*PEOPLE_CHANGES, RolesAssigned(ANA, ()), BOUND, PersonRemoved(ANA))
    for start, end in product(range(len(changes) + 1), repeat=2):
        if start < end:
            restored, latest = office_after(*changes[:start]) if start else Office(), office_after(*changes[:end])
            for change in later_changes_of_people(restored.directory, latest.directory):
                restored.commit("rooms", event_of(change, "operator", ""))
            assert restored.directory.person(ANA)[:4] == latest.directory.person(ANA)[:4]
            assert check_rooms(restored.batches) == []


def test_a_restored_coordinator_keeps_a_faculty_that_was_added_later(office):
    latest = office_after(FacultiesAdded(((7, "Law"), (8, "Music"))), RolesAssigned(ANA, ("faculty:7",)))
    for change in later_changes_of_people(office.directory, latest.directory):
        office.change(change)
    assert office.directory.faculties == {7: "Law"}
