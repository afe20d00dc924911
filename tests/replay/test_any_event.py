"""What the read model reports about any earlier event equals what the state machine had at that event."""

from datetime import date, timedelta
from itertools import groupby, pairwise
from typing import NamedTuple

import pytest

from es.log import snapshot
from es.log.snapshot import encode_state
from es.replication.fold import Fold
from nodes.replication.snapshots.files import SnapshotFiles
from ops.log.log_point import SequencePoint
from ops.log.reader import open_log_readonly, read_batches_until, replay_committed_events
from ops.services.listings import AllocationFilter
from projections.rooms.commands import CloseTerm, CorrectPlacements, PlacementChange, Reserve, SetTermDates
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.transaction_ids import transaction_id_of
from projections.rooms.events import NAME
from projections.rooms.history.store import RequestHistory
from projections.rooms.machine import RoomsMachine
from projections.rooms.queries.event_log import EventLogReader
from tests.property.bookings.campus import CATALOG, OPERATOR
from tests.replay.generated_history import GeneratedHistory
from tests.replay.overlap_history import OverlapHistory
from tests.replay.readers import assert_same_past_answers
from tests.replay.snapshot_fields import STATE, assert_same_snapshots
from tests.unit.ops.log.stored_timetable import store
from tests.unit.rooms.driver import Driver

CURRENT = AllocationFilter(None, None, None, None, include_ended=False)
HISTORY_IDS = "mixed", "overlapping"
SEEDS = (100, 101)


class Allocation(NamedTuple):
    """A confirmed allocation's rooms by name, its times by room position, and its requirements."""

    rooms: frozenset[str] = frozenset()
    times: tuple = ()
    requirements: Requirements | None = None


class Recording(NamedTuple):
    """A log, its read model, and the state's snapshot and allocations after each event, starting at 0."""

    batches: list
    history: RequestHistory
    snapshots: list[bytes]
    allocations: list[dict[tuple[str, int, str], Allocation]]


@pytest.fixture(scope="module", params=[(GeneratedHistory, 120), (OverlapHistory, 50)], ids=HISTORY_IDS)
def recording(request, seed):
    new_history, length = request.param
    operations = new_history(seed)
    with operations.reporting_failures():
        for _ in range(length):
            operations.step()
    batches, state = operations.campus.batches_after(0), Fold([RoomsMachine(CATALOG)])
    snapshots, allocations = [encode_state(state)], [{}]
    for batch in batches:
        for entry in batch.entries:
            state.evolve(entry, batch.ts_us)
            snapshots.append(encode_state(state))
            allocations.append(dict(allocations_in(state.machines[NAME].inventory)))
    return Recording(batches, operations.campus.history, snapshots, allocations)


def allocations_in(inventory):
    for term in inventory.terms.values():
        for (faculty_id, request_id), outcome in inventory.confirmed_outcomes(term):
            requirements, placements = inventory.placements((faculty_id, request_id))
            rooms = frozenset(term.catalog.names(outcome.positions))
            times = tuple((placement.room, placement.times) for placement in placements)
            yield (term.name, faculty_id, transaction_id_of(request_id)), Allocation(rooms, times, requirements)


def key_of(allocation):
    return allocation.term, allocation.faculty_id, allocation.transaction_id


def current_rooms(history):
    """Return the rooms of each allocation. Like the server, omit allocations whose last room was released."""
    rooms = {
        key_of(allocation): {*allocation.classrooms, *allocation.labs, *allocation.mobile}
        for allocation in CURRENT.select_allocations(history)
    }
    return {key: names for key, names in rooms.items() if names}


@pytest.mark.seeds(*SEEDS)
def test_a17_replay_to_any_event_equals_the_state_at_that_event(recording, tmp_path):
    data_dir = store(tmp_path / "log", recording.batches)
    path = SnapshotFiles(data_dir, ()).path(recording.history)
    path.parent.mkdir()
    with open_log_readonly(data_dir) as log:  # readers must use this snapshot only for later events
        path.write_bytes(snapshot.encode(RequestHistory.of(recording.batches[:50]), log, seed=None))
    for seq in range(1, recording.history.seq, 17):  # some of these are inside a batch
        state = Fold([RoomsMachine(CATALOG)])
        with open_log_readonly(data_dir) as log:
            for batch in read_batches_until(log, 1, seq):
                state.apply(batch)
        assert state.seq == seq
        assert_same_snapshots(STATE, {f"event {seq}": recording.snapshots[seq], "a replay": encode_state(state)})
        history = replay_committed_events(data_dir, RequestHistory(), at=SequencePoint(seq))
        assert history.seq == seq
        assert current_rooms(history) == {key: each.rooms for key, each in recording.allocations[seq].items()}


@pytest.mark.seeds(*SEEDS)
def test_a17_replay_omits_events_that_have_not_committed(recording, tmp_path):
    commit_seq = recording.batches[-3].last_seq
    assert (
        replay_committed_events(store(tmp_path / "log", recording.batches, commit_seq), RequestHistory()).seq
        == commit_seq
    )


@pytest.mark.seeds(*SEEDS)
def test_a17_later_events_do_not_change_the_view_of_an_earlier_one(recording):
    history, log = RequestHistory(), EventLogReader(recording.history)
    for number, batch in enumerate(recording.batches):
        history.apply(batch)
        for seq, entry in enumerate(batch.entries, batch.first_seq):
            assert log.event(seq)[:5] == (seq, batch.epoch, batch.ts_us, entry.type, entry.actor)
            assert recording.history.hash_of(seq) == batch.hash
        if number % 5 == 0:
            assert_same_past_answers(history, recording.history)


@pytest.mark.seeds(*SEEDS)
@pytest.mark.parametrize(("new_history", "length"), [(GeneratedHistory, 100), (OverlapHistory, 40)], ids=HISTORY_IDS)
def test_a17_closing_a_term_changes_no_answer_for_the_event_before_it(seed, new_history, length):
    operations = new_history(seed)
    campus = operations.campus
    with operations.reporting_failures():
        for _ in range(length):
            operations.step()
    dropped_count = 0
    for term in [term for term in campus.history.terms.values() if term.closed_seq is None]:
        before = RequestHistory.of(campus.batches_after(0))
        if calendar := campus.calendar(term.name):
            campus.today = calendar.first + timedelta(3)  # while it has meetings left
        campus.send(CloseTerm(term.name, OPERATOR, drops_meetings=True))
        assert before.seq == term.closed_seq - 1
        assert_same_past_answers(before, campus.history)
        dropped_count += sum(bool(booking.dropped_times) for booking in campus.history.bookings(term.name))
    if seed in SEEDS:  # another seed's history may be correct with fewer
        assert dropped_count > 10, "too few bookings lose meetings; choose other seeds"


@pytest.mark.seeds(*SEEDS)
def test_a17_occupants_of_each_room_are_the_requests_that_have_it(recording):
    history = recording.history
    for seq in range(1, history.seq, 5):
        expected = set()
        for row in range(history.row_count_until(seq)):
            if not history.ending_seq_at(row, seq):
                term, is_held = history.terms[history.parameters_of(row).term], not 0 < history.answered[row] <= seq
                for position, _, as_lab in history.placements(row, seq):
                    expected.add((position, row, is_held, as_lab and term.catalog.rooms[position].kind != "lab"))
        assert {holder for term in history.terms.values() for holder in history.room_occupants(term, seq)} == expected


def states_as_told(recording):
    """Return the allocations after each event. A booking around taken dates is complete from its confirmation on."""
    states = list(recording.allocations)
    for batch in recording.batches:
        for seq, (entry, following) in enumerate(pairwise(batch.entries), batch.first_seq):
            if (entry.type, following.type) == ("Confirmed", "Corrected"):
                states[seq] = states[seq + 1]
    return states


def difference(before, after):
    """Return the old and new rooms of each allocation that differs."""
    pairs = {key: (before.get(key, Allocation()), after.get(key, Allocation())) for key in before | after}
    return {key: (old.rooms, new.rooms) for key, (old, new) in pairs.items() if old != new}


@pytest.mark.seeds(*SEEDS)
def test_a17_changes_since_any_event_equal_the_difference_of_the_states(recording):
    history, states = recording.history, states_as_told(recording)
    for seq in range(0, history.seq, 5):
        changes = CURRENT.select_changes(history, seq)
        rooms = {key_of(change.allocation): (set(change.before), set(change.after)) for change in changes}
        assert rooms == difference(states[seq], states[-1])
    steps = CURRENT._replace(include_ended=True).select_changes(history, 0)
    assert {(step.changed_seq, key_of(step.allocation)): (set(step.before), set(step.after)) for step in steps} == {
        (seq, key): rooms
        for seq, (before, after) in enumerate(pairwise(states), 1)
        for key, rooms in difference(before, after).items()
    }


@pytest.mark.seeds(*SEEDS)
def test_a17_room_history_equals_the_periods_in_the_states(recording):
    history, states = recording.history, states_as_told(recording)
    for name, term in history.terms.items():
        periods_by_position = {}
        for key, position, first_seq, end_seq in allocation_periods(states, name):
            period = key, first_seq, history.ts_us(first_seq), end_seq and history.ts_us(end_seq)
            periods_by_position.setdefault(position, set()).add(period)
        for position, room in enumerate(term.catalog.rooms):
            if room.parts:
                continue
            covering = [other for other, bits in enumerate(term.catalog.bits) if bits >> position & 1]
            expected = set().union(*(periods_by_position.get(other, ()) for other in covering))
            periods = AllocationFilter(name, None, None, room.id, include_ended=True).select_allocations(history)
            assert {(key_of(period), period.seq, period.confirmed, period.ended) for period in periods} == expected


def allocation_periods(states, term):
    """Yield an allocation, a room position, and the events at which it got and lost the room (None if it has it)."""
    holdings = [
        {(key, position) for key, allocation in state.items() if key[0] == term for position, _ in allocation.times}
        for state in states
    ]
    for holding in set().union(*holdings):
        has_room = [holding in each for each in holdings]
        for is_held, run in groupby(range(len(states)), key=has_room.__getitem__):
            seqs = list(run)
            if is_held:
                yield *holding, seqs[0], seqs[-1] + 1 if seqs[-1] + 1 < len(states) else None


def test_room_released_and_returned_from_a_day_is_not_reported_as_moved():
    driver, term = Driver(RoomsMachine(CATALOG)), "2025-2"
    driver.do(SetTermDates("dates", term, OPERATOR, "2025-09-01", "2025-11-28"))
    requirements = Requirements(hours=parse_meeting_times(["MO 08:00-09:50"]))
    [room] = driver.do(Reserve("t1", 1, "F", 1, "P", term, 1, 0, fit=requirements, accept=True)).classrooms
    for name, old_room, new_room in (("release", room, ""), ("return", "", room)):
        change = PlacementChange(1, "t1", old_room, new_room)
        driver.do(CorrectPlacements(name, term, OPERATOR, "repair", changes=(change,), since="2025-10-01"))
    history = RequestHistory.of(driver.batches)
    steps = CURRENT._replace(include_ended=True).select_changes(history, history.seq - 2)
    assert [step.change for step in steps] == ["released", "added"]


@pytest.mark.parametrize("today", [None, date(2025, 9, 10), date(2025, 10, 6), date(2025, 11, 3)])
def test_class_that_loses_its_room_for_two_weeks_is_not_reported_as_released(today):
    driver, term = Driver(RoomsMachine(CATALOG)), "2025-2"
    driver.do(SetTermDates("dates", term, OPERATOR, "2025-09-01", "2025-11-28"))
    requirements = Requirements(hours=parse_meeting_times(["MO 08:00-09:50"]))
    [room] = driver.do(Reserve("t1", 1, "F", 1, "P", term, 1, 0, fit=requirements, accept=True)).classrooms
    changes = (PlacementChange(1, "t1", room, ""),)
    driver.do(CorrectPlacements("c", term, OPERATOR, "repair", changes=changes, first="2025-10-06", last="2025-10-17"))
    history = RequestHistory.of(driver.batches)
    assert [step.change for step in CURRENT.select_changes(history, history.seq - 1, today)] == ["unplaced"]
