"""Random command sequences with dated changes pass the log checker, and all read models agree on them."""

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
from projections.rooms.domain.meeting_times import restrict_to_weeks, weeks_in
from projections.rooms.domain.periods import Times
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.event_encoding import fields_version
from projections.rooms.history.export import EventExporter
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.allocations import AllocationHistory
from projections.rooms.queries.explanations import build_explanation
from projections.rooms.queries.placements import PlacementQuery
from projections.rooms.queries.requests import RequestQuery
from projections.rooms.queries.room_status import FREE, SHARED, RoomStatusQuery
from projections.rooms.queries.timetable import weekly_timetable
from projections.rooms.queries.undo import inverse_of
from projections.rooms.queries.utilization import UtilizationQuery
from projections.rooms.state import write_model
from projections.rooms.state.term import Term
from tests.export_reader.allocations import AllocationsFromExport
from tests.unit.rooms.dated_histories import HOURS, OPERATOR, TERM, WEEKS, DatedHistory, RunningTermHistory

SEEDS = range(12)
STEPS = 50


def stored(plain):
    return msgpack.unpackb(msgpack.packb(plain), use_list=False)


def check_models_agree(dated_history):
    machine, history = dated_history.driver.machine, dated_history.history
    term, status = machine.inventory.terms[TERM], RoomStatusQuery(history)
    restored, restored_history = machine.fresh(), RequestHistory()
    restored.restore(stored(machine.to_plain()))
    restored_history.restore(stored(history.to_plain()))
    restored_history.seq = history.seq
    assert restored.to_plain() == machine.to_plain()
    assert restored.inventory.to_plain() == machine.inventory.to_plain()
    assert restored.inventory.terms[TERM].closing_totals(0) == term.closing_totals(0)
    assert PlacementQuery(restored_history, TERM).sections == PlacementQuery(history, TERM).sections
    assert PlacementQuery(restored_history, TERM).closures() == PlacementQuery(history, TERM).closures()

    def rooms(state, hours):
        room_ids = (room_state.room.id for room_state in status.rooms(TERM, hours=hours) if room_state.state == state)
        return term.catalog.mask(map(term.catalog.ids.index, room_ids))

    # The status shows a released room as free unless dates are named, and one that another term uses as shared.
    past_rooms = term.catalog.mask(placement.room for past in term.past.values() for placement in past.placements)
    assert not (rooms(SHARED, ()) ^ term.timetable.rooms) & ~past_rooms & ~term.taken_by_other_terms(Times.of(()))
    for hours in ((), *HOURS, *(restrict_to_weeks(HOURS[1], weeks) for weeks in WEEKS[:3])):
        assert term.free_at(hours) == restored.inventory.terms[TERM].free_at(hours)
        assert not (rooms(FREE, hours) ^ term.free_at(hours)) & ~(0 if weeks_in(hours) else past_rooms)


def check_queries(dated_history):
    history, exporter, from_export = dated_history.history, EventExporter(), AllocationsFromExport()
    for batch in dated_history.driver.batches:
        for event in exporter.export_batch(batch):
            from_export.apply_event(event)

    def unordered(allocation):
        names = "classrooms", "labs", "mobile", "placements"
        return replace(allocation, **{name: sorted(getattr(allocation, name), key=str) for name in names})

    allocations = AllocationHistory(history)
    active = [
        [unordered(allocation) for allocation in source.all() if not allocation.ended]
        for source in (from_export, allocations)
    ]
    assert active[0] == active[1]
    for lifecycle in RequestQuery(history).search(limit=100):
        reason = build_explanation(history, lifecycle.number)
        assert reason.classrooms + reason.labs + reason.mobile == len(
            (*lifecycle.classrooms, *lifecycle.labs, *lifecycle.mobile)
        )
    for room, usage in UtilizationQuery(history, TERM).by_room().items():
        assert 0 <= usage.used <= usage.open
        assert all(
            period.has_room(room.id) or period.has_room("A1+A2") for period in allocations.room_history(TERM, room.id)
        )
    assert {allocation.changed_seq for allocation in allocations.changes(TERM, 0, every_step=True)} <= set(
        range(history.seq + 1)
    )
    query = PlacementQuery(history, TERM)
    dated_meetings = {
        (allocation.section.request, allocation.day.weekday(), allocation.start)
        for allocation in query.meetings(query.sections)
        if allocation.room
    }
    weekly_meetings = {
        (allocation.request, allocation.day, allocation.start) for allocation in weekly_timetable(history, TERM)
    }
    assert all(meeting in weekly_meetings or (meeting[0], None, 0) in weekly_meetings for meeting in dated_meetings)


def snapshot_of(history):
    query = PlacementQuery(history, TERM)
    sections = [(section.request, section.fit, section.placements) for section in query.sections]
    return sections, history.terms[TERM].closures_at(history.seq)


def check_undo(dated_history, snapshot_before):
    undo = inverse_of(dated_history.history, dated_history.corrections[-1], dated_history.new_id(), OPERATOR, "undo")
    assert isinstance(undo_decision := dated_history.do(undo), Accepted), undo_decision
    assert snapshot_of(dated_history.history) == snapshot_before


def check_history(seed, history_type=DatedHistory):
    """Run and check a random command sequence. Return the number of accepted commands of each kind."""
    dated_history, counts = history_type(seed).play(1), Counter()
    while TERM not in dated_history.history.terms:  # a refused request opens no term
        dated_history.play(1)
    for step in range(STEPS):
        command, snapshot_before = dated_history.next_command(), snapshot_of(dated_history.history)
        fully_placed = {section.request for section in dated_history.sections() if section.unplaced is None}
        decision = dated_history.do(command)
        if isinstance(decision, Accepted) and isinstance(command, CorrectPlacements) and command.term == TERM:
            counts["amended" if command.amendments else "limited" if command.at or command.first else "whole"] += 1
            assert dated_history.do(command).answer == decision.answer
            if command.amendments and not command.exact:
                assert fully_placed <= {
                    section.request for section in dated_history.sections() if section.unplaced is None
                }
            if step % 3 == 0 and not command.dismisses:
                check_undo(dated_history, snapshot_before)
                counts["undone"] += 1
        if step % 10 == 9:
            check_models_agree(dated_history)
    assert check_rooms(dated_history.driver.batches, across_terms=True) == []
    check_queries(dated_history)
    return counts + Counter(f"{entry.type} {fields_version(entry.version)}" for entry in dated_history.driver.events())


@pytest.mark.slow
def test_random_histories_are_consistent():
    counts = sum(map(check_history, SEEDS), Counter())
    assert min(counts[kind] for kind in ("amended", "limited", "whole", "undone")) >= len(SEEDS)


@pytest.mark.slow
def test_random_histories_of_running_terms_are_consistent():
    counts = sum((check_history(seed, RunningTermHistory) for seed in SEEDS[:4]), Counter())
    assert all(counts[kind] for kind in ("Reserved 6", "Denied 6", "Released 4", "Corrected 3", "undone"))


@pytest.mark.prove
@pytest.mark.parametrize("history_type", [DatedHistory, RunningTermHistory])
@pytest.mark.parametrize("first", range(12, 412, 100))
def test_many_random_histories_are_consistent(first, history_type):
    assert sum((check_history(seed, history_type) for seed in range(first, first + 100)), Counter())["undone"]


def _skip_breaks_always(calendar, times, class_days_only=False):
    return times if calendar is None else times.on_days(calendar.class_days)


def _ignore_closure_times(event, catalog, current):
    return closures_after(event, catalog, lambda room: Times())


MUTANTS = {
    "meetings are cut": [(placements, "whole_meetings", lambda hours, times: times & Times.of(hours))],
    "explicit dates skip breaks": [
        (f"projections.rooms.{module}", "times_within_term", _skip_breaks_always)
        for module in ("domain.term_calendar", "state.term", "decisions.scratch_occupancy", "decisions.room_users")
    ],
    "Sunday ends the week": [
        (TermCalendar, "week_of", lambda self, day: (day.toordinal() - 1) // 7 - (self.first.toordinal() - 1) // 7 + 1)
    ],
    "a closure replaces the last": [(write_model, "closures_after", _ignore_closure_times)],
    "closures do not block": [(Term, "add_closure", lambda *_: None)],
    "week 1 moves": [(term_dates, "_moved_week_one_reason", lambda *_: None)],
    "new dates are not checked": [
        (term_dates, "_conflict_reason", lambda *_: None),
        (Term, "set_calendar", lambda self, calendar, _: setattr(self.timetable, "calendar", calendar)),
    ],
    "amended times are not checked": [
        (corrections._CorrectionAttempt, "_apply_amendment", lambda *_: None),
        (corrections._CorrectionAttempt, "_verify_event", lambda *_: None),
    ],
    "extra rooms are added": [(requested_changes, "_granted_room_count", lambda _: 9)],
    "a faculty takes kept rooms": [(requested_changes, "is_operator", lambda _: True)],
}


@pytest.mark.prove
@pytest.mark.parametrize("name", MUTANTS)
def test_the_checker_detects_a_broken_rule(name, monkeypatch):
    for target, attribute, replacement in MUTANTS[name]:
        if isinstance(target, str):
            monkeypatch.setattr(f"{target}.{attribute}", replacement)
        else:
            monkeypatch.setattr(target, attribute, replacement)

    def violations(seed):
        dated_history = DatedHistory(seed)
        with suppress(AssertionError, KeyError):  # if the server stops, only what the checker finds in its log counts
            dated_history.play(STEPS)
        return check_rooms(dated_history.driver.batches)

    assert any(map(violations, range(400)))
