"""Random histories with dates, limited corrections and amendments pass the checker, and all models agree on them."""

from __future__ import annotations

from collections import Counter
from contextlib import suppress
from dataclasses import replace

import msgpack
import pytest

from es.machine import Accepted
from projections.rooms.audit.checker import check_rooms
from projections.rooms.commands import CorrectPlacements
from projections.rooms.correction_results import closures_after
from projections.rooms.decisions import corrections, requested_changes, term_dates
from projections.rooms.domain import placements
from projections.rooms.domain.meeting_times import in_weeks
from projections.rooms.domain.periods import Times
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.history.export import EventExporter
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.allocations import AllocationHistory
from projections.rooms.queries.allocations_from_export import AllocationsFromExport
from projections.rooms.queries.explanations import reason_of
from projections.rooms.queries.placements import PlacementQuery
from projections.rooms.queries.requests import RequestQuery
from projections.rooms.queries.room_status import FREE, SHARED, RoomStatusQuery
from projections.rooms.queries.timetable import week_of
from projections.rooms.queries.undo import inverse_of
from projections.rooms.queries.utilization import UtilizationQuery
from projections.rooms.state import write_model
from projections.rooms.state.term import Term
from tests.unit.rooms.dated_histories import HOURS, OPERATOR, TERM, WEEKS, DatedHistory

SEEDS = range(12)
STEPS = 50


def stored(plain):
    return msgpack.unpackb(msgpack.packb(plain), use_list=False)


def check_models_agree(played):
    machine, history = played.driver.machine, played.history
    term, status = machine.inventory.terms[TERM], RoomStatusQuery(history)
    restored, restored_history = machine.fresh(), RequestHistory()
    restored.restore(stored(machine.to_plain()))
    restored_history.restore(stored(history.to_plain()))
    restored_history.seq = history.seq
    assert restored.to_plain() == machine.to_plain()
    assert restored.inventory.to_plain() == machine.inventory.to_plain()
    assert restored.inventory.terms[TERM].closure(0) == term.closure(0)
    assert PlacementQuery(restored_history, TERM).sections == PlacementQuery(history, TERM).sections
    assert PlacementQuery(restored_history, TERM).closures() == PlacementQuery(history, TERM).closures()

    def rooms(state, hours):
        found = (one.room.id for one in status.rooms(TERM, hours=hours) if one.state == state)
        return term.catalog.mask(map(term.catalog.ids.index, found))

    assert rooms(SHARED, ()) == term.timetable.rooms
    for hours in ((), *HOURS, *(in_weeks(HOURS[1], weeks) for weeks in WEEKS[:3])):
        assert rooms(FREE, hours) == term.free_at(hours) == restored.inventory.terms[TERM].free_at(hours)


def check_queries(played):
    history, exporter, from_export = played.history, EventExporter(), AllocationsFromExport()
    for batch in played.driver.batches:
        for event in exporter.feed(batch):
            from_export.take(event)

    def unordered(one):
        names = "classrooms", "labs", "mobile", "placements"
        return replace(one, **{name: sorted(getattr(one, name), key=str) for name in names})

    allocations = AllocationHistory(history)
    active = [[unordered(one) for one in source.all() if not one.ended] for source in (from_export, allocations)]
    assert active[0] == active[1]
    for story in RequestQuery(history).search(limit=100):
        reason = reason_of(history, story.number)
        assert reason.classrooms + reason.labs + reason.mobile == len((*story.classrooms, *story.labs, *story.mobile))
    for room, use in UtilizationQuery(history, TERM).by_room().items():
        if history.terms[TERM].calendar_at(history.seq) is None:  # an exam in a break adds to the weekly meetings
            assert 0 <= use.used <= use.open + 1
        assert all(period.has(room.id) or period.has("A1+A2") for period in allocations.room_history(TERM, room.id))
    assert {one.changed_seq for one in allocations.changes(TERM, 0, every_step=True)} <= set(range(history.seq + 1))
    query = PlacementQuery(history, TERM)
    dated = {(one.section.request, one.day.weekday(), one.start) for one in query.meetings(query.sections) if one.room}
    weekly = {(one.request, one.day, one.start) for one in week_of(history, TERM)}
    assert all(meeting in weekly or (meeting[0], None, 0) in weekly for meeting in dated)


def snapshot_of(history):
    query = PlacementQuery(history, TERM)
    sections = [(one.request, one.fit, one.placements) for one in query.sections]
    return sections, history.terms[TERM].closures_at(history.seq)


def check_undo(played, before):
    undo = inverse_of(played.history, played.corrections[-1], played.new_id(), OPERATOR, "undo")
    assert isinstance(undone := played.do(undo), Accepted), undone
    assert snapshot_of(played.history) == before


def check_history(seed):
    """Play a history and check it. Return the number of accepted commands of each kind."""
    played, counts = DatedHistory(seed).play(1), Counter()
    for step in range(STEPS):
        command, before = played.next_command(), snapshot_of(played.history)
        complete = {one.request for one in played.sections() if one.unplaced is None}
        decision = played.do(command)
        if isinstance(decision, Accepted) and isinstance(command, CorrectPlacements):
            counts["amended" if command.amendments else "limited" if command.at else "whole"] += 1
            assert played.do(command).answer == decision.answer
            if command.amendments and not command.exact:
                assert complete <= {one.request for one in played.sections() if one.unplaced is None}
            if step % 3 == 0:
                check_undo(played, before)
                counts["undone"] += 1
        if step % 10 == 9:
            check_models_agree(played)
    assert check_rooms(played.driver.batches) == []
    check_queries(played)
    return counts


def test_random_histories_are_consistent():
    counts = sum(map(check_history, SEEDS), Counter())
    assert min(counts[kind] for kind in ("amended", "limited", "whole", "undone")) >= len(SEEDS)


@pytest.mark.prove
@pytest.mark.parametrize("first", range(12, 412, 100))
def test_many_random_histories_are_consistent(first):
    assert sum(map(check_history, range(first, first + 100)), Counter())["undone"]


def _skip_breaks_always(calendar, times, class_days_only=False):
    return times if calendar is None else times.on_days(calendar.class_days)


def _ignore_closure_times(event, catalog, current):
    return closures_after(event, catalog, lambda room: Times())


MUTANTS = {
    "meetings are cut": [(placements, "whole_meetings", lambda hours, times: times & Times.of(hours))],
    "explicit dates skip breaks": [
        (f"projections.rooms.{module}", "occupied", _skip_breaks_always)
        for module in ("domain.term_calendar", "state.term", "decisions.scratch_occupancy", "decisions.term_dates")
    ],
    "Sunday ends the week": [(TermCalendar, "week_of", lambda self, day: (day.toordinal() - 1) // 7
                              - (self.first.toordinal() - 1) // 7 + 1)],
    "a closure replaces the last": [(write_model, "closures_after", _ignore_closure_times)],
    "closures do not block": [(Term, "add_closure", lambda *_: None)],
    "week 1 moves": [(term_dates, "_moved_week_one_reason", lambda *_: None)],
    "new dates are not checked": [
        (term_dates, "_conflict_reason", lambda *_: None),
        (Term, "set_calendar", lambda self, calendar, _: setattr(self.timetable, "calendar", calendar)),
    ],
    "amended times are not checked": [
        (corrections._Correction, "_apply_amendment", lambda *_: None),
        (corrections._Correction, "_verify", lambda *_: None),
    ],
    "extra rooms are added": [(requested_changes, "_granted_count", lambda _: 9)],
    "a faculty takes kept rooms": [(requested_changes, "is_operator", lambda _: True)],
}  # fmt: skip


@pytest.mark.prove
@pytest.mark.parametrize("name", MUTANTS)
def test_the_checker_detects_a_broken_rule(name, monkeypatch):
    for target, attribute, replacement in MUTANTS[name]:
        if isinstance(target, str):
            monkeypatch.setattr(f"{target}.{attribute}", replacement)
        else:
            monkeypatch.setattr(target, attribute, replacement)

    def violations(seed):
        played = DatedHistory(seed)
        with suppress(AssertionError, KeyError):  # if the server stops, only what the checker finds in its log counts
            played.play(STEPS)
        return check_rooms(played.driver.batches)

    assert any(map(violations, range(400)))
