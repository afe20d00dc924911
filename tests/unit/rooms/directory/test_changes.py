"""Changes of the directory: the life of a grant, faculties and imports."""

import json

import msgpack
import pytest

from es.limits import ENTRY_BYTES_MAX
from es.machine import ReadResult
from nodes.rooms.wire.directory_messages import FACULTIES_AT_ONCE_MAX
from projections.rooms.commands import Answer, CloseTerm
from projections.rooms.decisions import directory_changes
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import (
    CurrentTermChosen,
    FacultiesAdded,
    GrantCreated,
    GrantsRevoked,
    ImportStarted,
    KeyRevoked,
    LinkRedeemed,
)
from projections.rooms.directory.grants import FEED, GRANTS_MAX, LINK, REVOKED_AT_ONCE_MAX, SCOPE_MAX
from projections.rooms.domain.attribution import Attribution
from projections.rooms.domain.limits import Quotas
from projections.rooms.history.export import EventExporter
from projections.rooms.history.store import RequestHistory
from tests.unit.rooms.directory.office import TERM, Office, grant, hash_of
from tests.unit.rooms.directory.sample_changes import ANA, CHANGES, SIS


def test_snapshot_of_a_log_without_a_format_level_has_no_directory():
    office = Office(format_level=0)
    assert office.book("t") == "ACCEPTED"
    assert "directory" not in str(office.machine.to_plain())


def test_repeated_change_succeeds_with_a_receipt_but_without_an_event(office):
    for change in CHANGES:
        assert office.change(change) == "ACCEPTED"
        retry = office.decide(ChangeDirectory("retry", change, "web:b"))
        assert (type(retry), retry.answer.status, retry.seq) == (ReadResult, "ACCEPTED", office.batches[-1].last_seq)
    assert len(office.events()) == 2 + len(CHANGES)


def test_link_gives_one_session(office):
    office.change(GrantCreated(ANA))
    assert office.change(LinkRedeemed(ANA.id, hash_of("on a"), 20_000_000)) == "ACCEPTED"
    assert office.change(LinkRedeemed(ANA.id, hash_of("on b"), 30_000_000), actor="web:b") == "INVALID_GRANT"
    session = {"session_hash": hash_of("on a"), "expires_us": 20_000_000, "redeemed_us": office.now_us}
    assert office.directory.grants[ANA.id] == ANA._replace(**session)


def test_only_a_valid_link_can_be_redeemed(office):
    revoked = grant("Eva", "faculty:1")
    for change in (GrantCreated(ANA), GrantCreated(SIS), GrantCreated(revoked), GrantsRevoked((revoked.id,), "left")):
        office.change(change)
    office.now_us = ANA.expires_us
    for grant_id in (ANA.id, SIS.id, revoked.id, "0" * 10):
        assert office.change(LinkRedeemed(grant_id, hash_of("session"), 0)) == "INVALID_GRANT"


def test_copied_session_gets_its_cookie_later_and_keeps_its_start(office):
    office.change(GrantCreated(ANA._replace(redeemed_us=5)))
    assert office.change(LinkRedeemed(ANA.id, hash_of("cookie"), ANA.expires_us)) == "ACCEPTED"
    assert office.directory.grants[ANA.id].redeemed_us == 5


@pytest.mark.parametrize("was_copied", [False, True])
def test_stale_file_does_not_revive_a_revoked_grant(office, was_copied):
    if was_copied:
        office.add(SIS)
    office.change(GrantsRevoked((SIS.id,), "revoked"))
    assert office.change(GrantCreated(SIS)) == "INVALID_GRANT"
    assert (office.directory.grants, office.directory.revoked) == ({}, {SIS.id: "revoked"})


def test_stale_file_does_not_make_a_used_link_usable_again(office):
    office.add(ANA)
    assert office.change(GrantCreated(ANA)) == "ACCEPTED"
    assert office.change(LinkRedeemed(ANA.id, hash_of("other"), 0)) == "INVALID_GRANT"


def test_other_secret_with_the_same_id_is_a_conflict(office):
    office.add(SIS)
    assert office.change(GrantCreated(SIS._replace(secret_hash=SIS.id + "0" * 54))) == "CONFLICT"


@pytest.mark.parametrize("is_copied_later", [False, True])
def test_revoked_key_ends_links_and_narrows_tokens(office, is_copied_later):
    rotated = grant("Eva")._replace(scope=(("faculty:1", "new key"),))
    steps = [GrantCreated(ANA), GrantCreated(SIS), GrantCreated(rotated)]
    steps.insert(0 if is_copied_later else 3, KeyRevoked("faculty:1", "key"))
    for step in steps:
        office.change(step)
    scopes = {each.name: each.principals for each in office.directory.grants.values()}
    assert scopes == {"sis": ("faculty:2",), "Eva": ("faculty:1",)}


def test_grants_are_bounded_and_expired_links_do_not_count(office, monkeypatch):
    monkeypatch.setitem(GRANTS_MAX, LINK, 1)
    eva = grant("Eva", "faculty:1")
    office.add(ANA)
    office.add(SIS)
    assert office.change(GrantCreated(eva)) == "LIMIT_REACHED"
    office.now_us = ANA.expires_us
    assert office.machine.next_deadline() is None
    office.add(eva)
    assert list(office.directory.grants) == [SIS.id, eva.id]
    assert office.change(GrantCreated(ANA)) == "INVALID_GRANT"


def test_existing_grant_can_be_revoked_at_the_lifetime_limit(office, monkeypatch):
    monkeypatch.setattr(directory_changes, "GRANTS_EVER_MAX", 1)
    office.add(SIS)
    assert office.change(GrantsRevoked((SIS.id,), "revoked")) == "ACCEPTED"
    assert office.change(GrantCreated(ANA)) == office.change(GrantsRevoked((ANA.id,), "revoked")) == "LIMIT_REACHED"


def test_largest_usual_changes_fit_in_one_event():
    scope = tuple((f"program:{number}/*", "f" * 64) for number in range(SCOPE_MAX))
    for change in (
        GrantCreated(SIS._replace(scope=scope)),
        GrantsRevoked((SIS.id,) * REVOKED_AT_ONCE_MAX, "revoked"),
        FacultiesAdded(((1 << 30, "f" * 200),) * FACULTIES_AT_ONCE_MAX),
    ):
        assert len(msgpack.packb(change)) < ENTRY_BYTES_MAX


def test_exports_and_pages_show_no_hash(office):
    office.add(ANA)
    office.add(grant("A101", kind=FEED, subject="room"))
    exporter = EventExporter()
    exported = json.dumps([event for batch in office.batches for event in exporter.export_batch(batch)])
    for text in (exported, repr(RequestHistory.of(office.batches).notes.values)):
        assert "Ana" in text and "A101" in text
        assert not any(hash_of(secret) in text for secret in ("Ana", "session", "A101"))


@pytest.mark.parametrize(
    "faculties", [[(1, "Artes")], [(8, "INGENIERIA")], [(7, "Derecho")], [(8, "Derecho"), (9, "Derecho")]]
)
def test_faculty_id_or_name_that_is_taken_is_refused(office, faculties):
    office.book("t")
    office.change(FacultiesAdded(((7, "Artes"),)))
    assert office.change(FacultiesAdded(((20, "Música"), *faculties))) == "CONFLICT"
    assert office.directory.faculties == {7: "Artes"}


def test_added_faculty_is_registered_under_its_name_and_counts_toward_the_quota():
    office = Office(bounds=Quotas(faculties_max=1))
    office.change(FacultiesAdded(((7, "Artes"),)))
    assert office.change(FacultiesAdded(((8, "Derecho"),))) == "LIMIT_REACHED"
    office.book("t", faculty_id=7, faculty="")
    assert office.machine.inventory.faculties == {7: "Artes"}


def test_closed_term_cannot_be_chosen_or_imported(office):
    office.book("t")
    office.do(CloseTerm(TERM, "operator:ana", drops_meetings=True))
    assert office.change(CurrentTermChosen(TERM)) == office.change(ImportStarted("i", TERM, (1,))) == "TERM_CLOSED"


def test_later_import_of_the_same_term_and_faculty_supersedes_an_import(office):
    first = Attribution(import_id="first")
    office.change(ImportStarted("first", TERM, (1, 2)))
    office.change(ImportStarted("other faculty", TERM, (3,)))
    office.change(ImportStarted("other term", "2026-1", (1,)))
    assert office.book("row 1", attribution=first) == "ACCEPTED"
    office.reserve("held", 1, 0, attribution=first)
    office.change(ImportStarted("second", TERM, (2,)))
    assert office.book("row 2", attribution=first) == "SUPERSEDED"
    assert office.book("row 1", attribution=first) == "ACCEPTED", "a retry still gets its answer"
    assert office.do(Answer("held", 1, True, first)).code == "SUPERSEDED"
    assert office.do(Answer("held", 1, False, first)).code == "REJECTED"
    assert office.change(ImportStarted("first", TERM, (1, 2))) == "SUPERSEDED"
    assert office.book("row 2", attribution=Attribution(import_id="second")) == "ACCEPTED"
