"""The audit finds forged events of the directory, and events that no valid grant or import could have caused."""

import pytest

from projections.rooms import events
from projections.rooms.directory.events import (
    CurrentTermChosen,
    DirectoryActivated,
    FacultiesAdded,
    GrantCreated,
    GrantsRevoked,
    ImportStarted,
    KeyRevoked,
    LinkRedeemed,
    ProgramAliased,
)
from projections.rooms.directory.grants import TOKEN
from projections.rooms.domain.attribution import PROXY, Attribution
from tests.unit.rooms.directory.office import TERM, Office, grant, hash_of, holder_of, rules_broken_by

ANA, EVA = grant("Ana", "faculty:1"), grant("Eva", "faculty:2")
UNUSED, EXPIRED = grant("Unused", "faculty:1"), grant("Expired", "faculty:1", expires_us=2_000_000)
REVOKED, NARROWED = grant("Revoked", "faculty:1"), grant("narrowed", "faculty:2", kind=TOKEN)
OLD_KEY = ("faculty:1", "old key")
RELEASE = events.Released(1, "ended")


@pytest.mark.parametrize(
    ("record", "actor", "attribution", "rules"),
    [
        (RELEASE, "faculty:1", holder_of(ANA), []),
        (RELEASE, "faculty:1", holder_of(EVA), ["grant"]),
        (RELEASE, "operator:local", holder_of(ANA), ["grant"]),
        (RELEASE, "faculty:1", holder_of(ANA)._replace(name="Eva"), ["grant"]),
        *((RELEASE, "faculty:1", holder_of(ended), ["grant"]) for ended in (UNUSED, EXPIRED, REVOKED, NARROWED)),
        (RELEASE, "faculty:1", Attribution(import_id="first"), ["import"]),
        (DirectoryActivated(), "operator", None, ["activation"]),
        (GrantCreated(grant("New", "faculty:1")), "faculty:1", None, ["actor"]),
        (GrantCreated(grant("New", "faculty:1")), "faculty:1", Attribution("Ana", PROXY), ["actor"]),
        (GrantCreated(grant("New", "faculty:1")), "web:a", holder_of(ANA), ["grant"]),
        (GrantCreated(grant("New")._replace(scope=(OLD_KEY,))), "web:a", None, ["grant"]),
        (GrantCreated(ANA), "web:a", None, ["grant"]),
        (GrantCreated(REVOKED), "web:a", None, ["grant"]),
        (LinkRedeemed(ANA.id, hash_of("second"), 0), "web:b", None, ["grant"]),
        (GrantsRevoked((EVA.id,), "revoked"), "web:a", holder_of(ANA), ["grant"]),
        (CurrentTermChosen(TERM), "web:a", holder_of(ANA), ["grant"]),
        (FacultiesAdded(((7, "Derecho"),)), "web:a", None, ["reference"]),
        (ImportStarted("first", TERM, (1,)), "web:a", None, ["import"]),
        (ImportStarted("third", TERM, (1, 2)), "faculty:1", None, ["actor"]),
        (ProgramAliased(1, 5, 99), "faculty:1", None, ["program"]),
        (ProgramAliased(1, 5, 1), "faculty:2", None, ["actor"]),
        (events.ProgramRegistered(1, 5, "Sistemas"), "faculty:1", None, ["program"]),
    ],
)
def test_forged_event_is_reported(record, actor, attribution, rules):
    office = Office()
    for each in (ANA, EVA, EXPIRED, REVOKED, NARROWED._replace(scope=(*NARROWED.scope, OLD_KEY))):
        office.add(each)
    for change in (
        GrantCreated(UNUSED),
        GrantsRevoked((REVOKED.id,), "revoked"),
        KeyRevoked(*OLD_KEY),
        FacultiesAdded(((7, "Artes"),)),
        ImportStarted("first", TERM, (1,)),
        ImportStarted("second", TERM, (1,)),
    ):
        office.change(change)
    office.book("t")
    office.now_us = EXPIRED.expires_us
    assert rules_broken_by(office, record, actor, attribution) == rules


@pytest.mark.parametrize(
    ("record", "attribution"), [(CurrentTermChosen(TERM), None), (RELEASE, Attribution("A", PROXY))]
)
def test_directory_event_or_attribution_before_level_1_is_reported(record, attribution):
    office = Office(format_level=0)
    office.book("t")
    assert rules_broken_by(office, record, "operator:ana", attribution) == ["activation"]
