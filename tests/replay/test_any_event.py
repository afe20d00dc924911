"""For generated histories with corrections, a replay to any event equals the live server's state at that event."""

from __future__ import annotations

from contextlib import contextmanager
from itertools import groupby, pairwise
from pathlib import Path
from tempfile import TemporaryDirectory

from hypothesis import example, given, settings
from hypothesis import strategies as st

from es.log.snapshot import state_digest
from ops.log.log_point import SequencePoint
from ops.log.reader import batches_until, opened, read_committed
from ops.rooms.options.allocation_filter import AllocationFilter
from projections.rooms.commands import Change, Correct, CorrectPlacements, PlacementChange, Reserve, SetTermDates
from projections.rooms.domain.requirements import Requirements
from projections.rooms.history.store import RequestHistory
from projections.rooms.replay import VerifiedReplay
from tests.replay.live_history import LivePrimary
from tests.unit.rooms.histories import LABELLED
from tests.unit.rooms.term_histories import CHANGES, DATED_CHANGES, HOURS, NEW_ID, NEW_REQUESTS, STEPS, TERM_DATES

CURRENT = AllocationFilter(None, None, None, None, include_ended=False)


def correction(number, *changes):
    return Correct(f"c{number}", "2025-2", "operator:ana", "repair", (), (), changes)


# Most corrections in STEPS are refused, so some that usually succeed are mixed in.
MOVES = st.builds(correction, st.integers(0, 1_000), CHANGES)
HISTORIES = st.tuples(
    st.lists(TERM_DATES, max_size=2), st.lists(NEW_REQUESTS | MOVES, min_size=4, max_size=10), STEPS,
    st.lists(MOVES | DATED_CHANGES, max_size=4),
).map(lambda parts: [step for part in parts for step in part])  # fmt: skip
MOVE_AND_MOVE_BACK = [
    Reserve(NEW_ID, 1, "F", 1, "P", "2025-2", 1, 0, partial=False),
    *(correction(number, Change(0, "", "", room)) for number, room in enumerate(("A2", "A1", "A2"))),
]
RELEASE_A_ROOM_FROM_A_DAY = [
    SetTermDates("d", "2025-2", "operator:ana", "2025-09-01", "2025-11-28"),
    Reserve(NEW_ID, 1, "F", 1, "P", "2025-2", 1, 0, fit=Requirements(hours=HOURS[0])),
    CorrectPlacements(*correction(0, Change(0, "", "", "")), since="2025-10-01"),
]
seeded = settings(max_examples=40, derandomize=True)


@contextmanager
def run_on_primary(steps):
    """Yield the primary's stored log, and its state after each event."""
    primary = LivePrimary()
    primary.play(steps)
    with TemporaryDirectory() as directory:
        primary.store(Path(directory))
        yield Path(directory), primary.states()


def key_of(allocation):
    return allocation.term, allocation.faculty_id, allocation.transaction_id


def current_rooms(history):
    """Return the rooms of each allocation. Like the server, omit allocations whose last room was released."""
    rooms = {
        key_of(allocation): {*allocation.classrooms, *allocation.labs, *allocation.mobile}
        for allocation in CURRENT.allocations(history)
    }
    return {key: names for key, names in rooms.items() if names}


@seeded
@given(HISTORIES)
@example(MOVE_AND_MOVE_BACK)
def test_a17_replay_to_any_event_equals_the_live_state(steps):
    with run_on_primary(steps) as (data_dir, states):
        for seq, live_state in enumerate(states):
            replay = VerifiedReplay()
            with opened(data_dir) as log:
                assert replay.apply(list(batches_until(log, 1, seq))) is None
            assert (replay.state.seq, state_digest(replay.state)) == (seq, live_state.digest)
            assert current_rooms(replay.history) == live_state.rooms
            assert current_rooms(read_committed(data_dir, RequestHistory(), at=SequencePoint(seq))) == live_state.rooms


@seeded
@given(HISTORIES)
@example(MOVE_AND_MOVE_BACK)
@example(RELEASE_A_ROOM_FROM_A_DAY)
def test_a17_changes_since_any_event_equal_the_difference_of_live_states(steps):
    def difference(before, after):
        pairs = {key: (before.rooms.get(key, set()), after.rooms.get(key, set())) for key in before.rooms | after.rooms}
        return {
            key: pair
            for key, pair in pairs.items()
            if pair[0] != pair[1] or before.times.get(key, {}) != after.times.get(key, {})
        }

    with run_on_primary(steps) as (data_dir, states):
        history = read_committed(data_dir, RequestHistory())
    for seq, live_state in enumerate(states):
        changes = {
            key_of(change.allocation): (set(change.before), set(change.after))
            for change in CURRENT.changes(history, seq)
        }
        assert changes == difference(live_state, states[-1])
    all_changes = CURRENT._replace(include_ended=True).changes(history, 0)
    assert {
        (change.changed_seq, key_of(change.allocation)): (set(change.before), set(change.after))
        for change in all_changes
    } == {
        (seq, key): pair
        for seq, (before, after) in enumerate(pairwise(states), 1)
        for key, pair in difference(before, after).items()
    }


@seeded
@given(HISTORIES)
@example(MOVE_AND_MOVE_BACK)
def test_a17_room_history_equals_the_live_allocation_periods(steps):
    with run_on_primary(steps) as (data_dir, states):
        history = read_committed(data_dir, RequestHistory())
    for name, term in history.terms.items():
        catalog = term.catalog
        for position, room in enumerate(catalog.rooms):
            if room.parts:
                continue
            covering_positions = [
                other_position for other_position, bits in enumerate(catalog.bits) if bits >> position & 1
            ]
            expected = set()
            for key in {key for state in states for key in state.positions if key[0] == name}:
                for held_position in covering_positions:
                    is_held_at = [held_position in state.positions.get(key, ()) for state in states]
                    for is_held, run in groupby(range(len(states)), key=is_held_at.__getitem__):
                        seqs = list(run)
                        if is_held:
                            ended_us = history.ts_us(seqs[-1] + 1) if seqs[-1] < history.seq else None
                            expected.add((key, seqs[0], history.ts_us(seqs[0]), ended_us))
            periods = AllocationFilter(name, None, None, room.id, include_ended=True).allocations(history)
            assert {(key_of(period), period.seq, period.confirmed, period.ended) for period in periods} == expected


def test_room_released_and_returned_from_a_day_is_not_reported_as_moved():
    primary = LivePrimary()
    primary.play(RELEASE_A_ROOM_FROM_A_DAY)
    return_room = CorrectPlacements(*correction(1, PlacementChange(1, "t1", "", "A1")), since="2025-10-01")
    primary.do(return_room)
    with TemporaryDirectory() as directory:
        primary.store(Path(directory))
        history = read_committed(Path(directory), RequestHistory())
    steps = CURRENT._replace(include_ended=True).changes(history, history.seq - 2)
    assert [change.change for change in steps] == ["released", "added"]


def test_move_and_move_back_example_history_moves_a_room_three_times():
    with run_on_primary(MOVE_AND_MOVE_BACK) as (_, states):
        rooms = [rooms for rooms, _ in groupby(state.rooms.get(("2025-2", 1, "t0")) for state in states)]
    assert rooms == [None, {LABELLED.ids[0]}, {"A2"}, {"A1"}, {"A2"}]
