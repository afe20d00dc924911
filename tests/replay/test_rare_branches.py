"""Histories that reach branches of the event handlers which the random ones miss."""

import pytest

from es.codec import GENESIS_HASH, encode_batch
from es.machine import UnknownEvent
from es.replication.fold import Fold
from projections.rooms.commands import CloseTerm, CorrectPlacements
from projections.rooms.directory import format_levels, state
from projections.rooms.directory.events import FormatLevelRaised, ImportStarted
from projections.rooms.history.store import RequestHistory
from tests.replay.every_test.logs import assert_replays
from tests.unit.rooms.directory.office import Office
from tests.unit.rooms.fall_campus import FALL, FallCampus, october

TERM = "2025-2"
OPERATOR = "operator:ana"


def test_copies_agree_after_many_holds_ended_behind_an_open_one():
    office = Office()
    office.reserve("open", 1, 0)
    for number in range(70):
        office.reserve(f"t{number}", 1, 0)
        office.reject(f"t{number}")
    assert len(office.machine.inventory.holds._deadline_heap) < 10
    assert_replays(office.machine, office.batches)


def test_copies_agree_on_two_classes_that_have_one_room_only_during_a_break():
    campus = FallCampus(30, 40, 50)
    campus.book("Algebra", "MO 08:00-10:00")
    campus.book("Biology", "MO 10:00-12:00")
    campus.close("A-1", FALL.periods(october(12), october(12)))
    campus.dates(pauses=(("2026-10-12", "2026-10-12", "Holiday"),))
    campus.close("A-2", FALL.periods(october(19), october(19)))
    campus.close("A-1", FALL.periods(october(19), october(19)))
    assert campus.days_in("Algebra", "A-3") == campus.days_in("Biology", "A-3") == [october(19)]
    assert_replays(campus.machine, campus.batches)


def test_copies_forget_the_same_superseded_imports(monkeypatch):
    monkeypatch.setattr(state, "SUPERSEDED_IMPORTS_MAX", 3)
    office = Office()
    for import_id in "gfedcba":
        assert office.change(ImportStarted(import_id, TERM, (1,)), actor=OPERATOR) == "ACCEPTED"
    assert list(office.directory.superseded_imports) == ["d", "c", "b"]
    assert_replays(office.machine, office.batches)


def test_dismissal_skips_the_denial_that_had_its_id_in_a_closed_term():
    office = Office()
    office.reserve("again", 400, 0, term="earlier")
    office.do(CloseTerm("earlier", OPERATOR, drops_meetings=True))
    office.reserve("again", 400, 0)
    office.do(CorrectPlacements("dismiss", TERM, OPERATOR, "handled", dismisses=((1, "again"),)))
    denials = RequestHistory.of(office.batches).bookings_with_id("again")
    assert {denial.term.name: bool(denial.dismissed_seq) for denial in denials} == {"earlier": False, TERM: True}
    assert_replays(office.machine, office.batches)


def test_every_copy_stops_at_a_newer_format_level(monkeypatch):
    office = Office()
    assert office.change(FormatLevelRaised(format_levels.NEWEST_LEVEL), actor=OPERATOR) == "ACCEPTED"
    monkeypatch.setattr(format_levels, "NEWEST_LEVEL", format_levels.NEWEST_LEVEL - 1)
    for projection in (Fold([office.machine]), RequestHistory()):
        for batch in office.batches[:-1]:
            projection.apply(batch)
        with pytest.raises(UnknownEvent, match="format level"):
            projection.apply(office.batches[-1])


def test_replay_stops_at_a_newer_confirmation_in_the_batch_of_its_proposal():
    office = Office(format_level=0)
    office.book("pair")
    *entries, confirmation = office.batches[-1].entries
    batch = encode_batch(1, 1, GENESIS_HASH, office.now_us, [*entries, confirmation._replace(version=99)])
    with pytest.raises(UnknownEvent) as raised:
        Fold([office.machine]).apply(batch)
    assert "type 'Confirmed', version 99" in raised.value.where
