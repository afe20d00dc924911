"""The part of the stored sample log that needs the activation: the directory, attributions, series and undo."""

from hashlib import sha256

from es.machine import Accepted
from projections.rooms.commands import (
    Amendment,
    Answer,
    CloseTerm,
    CorrectPlacements,
    OpenTerm,
    PlacementChange,
    Reinstate,
    Release,
    Reserve,
    SetTermDates,
)
from projections.rooms.directory import events
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.grants import FEED, LINK, TOKEN, Grant, grant_id_of
from projections.rooms.domain.attribution import COMMAND, Attribution
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from tests.unit.rooms.histories import LABELLED

TERM, OPERATOR, TODAY = "2030-1", "operator:ana", "2030-01-23"
KEY, EXPIRES_US = "5e" * 8, 1_900_000_000_000_000


def secret_hash(name):
    return sha256(name.encode()).hexdigest()


def grant(kind, name, *principals):
    scope = tuple((principal, KEY) for principal in principals)
    return Grant(grant_id_of(secret_hash(name)), kind, name, secret_hash(name), scope, OPERATOR, "a", 1, EXPIRES_US)


OLGA, SIS, NIGHTLY = grant(LINK, "Olga", OPERATOR), grant(TOKEN, "sis", OPERATOR), grant(TOKEN, "nightly", "faculty:2")
ROOM_FEED = grant(FEED, "A1")._replace(subject="room")
SECRET_HASHES = [secret_hash(name) for name in ("Olga", "sis", "nightly", "A1", "session")]


def add_activated_history(driver):
    def do(command, attribution=None):
        decision = driver.decide(command._replace(attribution=attribution))
        assert isinstance(decision, Accepted), decision
        return driver.batches[-1].last_seq

    def change(event, attribution=None):
        do(ChangeDirectory(f"change {len(driver.batches)}", event, OPERATOR), attribution)

    def request(name, hours, **fields):
        requirements = Requirements(20, hours=parse_meeting_times([hours]), group=name)
        return Reserve(name, 1, "F1", 1, "P1", TERM, 1, 0, fit=requirements, accept=True)._replace(**fields)

    def correct(name, attribution, day="", **fields):
        do(CorrectPlacements(name, TERM, OPERATOR, name, since=TODAY, first=day, last=day, **fields), attribution)

    root, olga = Attribution("root", COMMAND), Attribution("Olga", LINK, OLGA.id, role=OPERATOR)
    imported = Attribution("sis", TOKEN, SIS.id, "import 1", role=OPERATOR)
    for each in (OLGA, SIS, NIGHTLY, ROOM_FEED):
        change(events.GrantCreated(each), root)
    change(events.LinkRedeemed(OLGA.id, secret_hash("session"), EXPIRES_US))
    change(events.KeyRevoked("faculty:2", KEY))
    change(events.GrantsRevoked((ROOM_FEED.id,), "no longer needed"), olga)
    change(events.FacultiesAdded(((7, "Music"),)), olga)
    do(OpenTerm("open for people", TERM, LABELLED.rooms[:1], OPERATOR), root)
    do(OpenTerm("more rooms for people", TERM, LABELLED.rooms[:2], OPERATOR), root)
    do(SetTermDates("dates for people", TERM, OPERATOR, "2030-01-07", "2030-02-15"), root)
    change(events.CurrentTermChosen(TERM), olga)

    do(request("genetics", "MO 08:00-10:00", planned="A1"), olga)
    do(request("by name", "TU 08:00-10:00", program="Choir", program_id=0, by_name=True), olga)
    do(request("by alias", "WE 08:00-10:00", program="Choir", program_id=77))
    do(request("rejected", "TH 08:00-10:00", accept=False), olga)
    do(Answer("rejected", 1, accept=False), olga)
    do(request("too many", "MO 08:00-10:00", classrooms=2), olga)
    correct("cancel one", olga, "2030-01-28", amendments=(Amendment(1, "genetics", cancels=True),))
    correct("move one", olga, "2030-02-04", changes=(PlacementChange(1, "genetics", "A1", "A2"),))
    renaming = Amendment(1, "genetics", name="Genética I")
    correct("rename course", olga._replace(request_digest="d1" * 16), amendments=(renaming,))

    change(events.ImportStarted("import 1", TERM, (1,)), imported)
    released_seq = do(Release("genetics", 1, OPERATOR, "not in the list", TODAY, by_import=True), imported)
    do(Release("by alias", 1, OPERATOR, "not in the list", TODAY, by_import=True), imported)
    do(Reinstate("genetics", 1, OPERATOR, "undone", released_seq), olga._replace(undone_import_id="import 1"))
    do(CloseTerm("2027-2", OPERATOR, drops_meetings=True), root)
