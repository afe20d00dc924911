"""For generated histories with corrections, a replay to any event gives what the live server had at that event."""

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
from projections.rooms.commands import Change, Correct, Reserve
from projections.rooms.history.store import RequestHistory
from projections.rooms.replay import VerifiedReplay
from tests.replay.live_history import LivePrimary
from tests.unit.rooms.histories import LABELLED
from tests.unit.rooms.term_histories import CHANGES, FITTING, NEW_ID, STEPS

CURRENT = AllocationFilter(None, None, None, None, include_ended=False)


def correction(number, *changes):
    return Correct(f"c{number}", "2025-2", "operator:ana", "repair", (), (), changes)


# Most corrections in STEPS are refused, so some that usually succeed are mixed in.
MOVES = st.builds(correction, st.integers(0, 1_000), CHANGES)
HISTORIES = st.tuples(st.lists(FITTING | MOVES, min_size=4, max_size=10), STEPS, st.lists(MOVES, max_size=4)).map(
    lambda parts: [step for part in parts for step in part]
)
THERE_AND_BACK = [
    Reserve(NEW_ID, 1, "F", 1, "P", "2025-2", 1, 0, partial=False),
    *(correction(number, Change(0, "", "", room)) for number, room in enumerate(("A2", "A1", "A2"))),
]
seeded = settings(max_examples=40, derandomize=True)


@contextmanager
def played(steps):
    """Yield the primary's stored log, and its state after each event."""
    primary = LivePrimary()
    primary.play(steps)
    with TemporaryDirectory() as directory:
        primary.store(Path(directory))
        yield Path(directory), primary.states()


def key_of(allocation):
    return allocation.term, allocation.faculty_id, allocation.transaction_id


def current_rooms(history):
    """Return the rooms of each allocation. Like the server, leave out those whose last room was given back."""
    rooms = {key_of(one): {*one.classrooms, *one.labs, *one.mobile} for one in CURRENT.allocations(history)}
    return {key: names for key, names in rooms.items() if names}


@seeded
@given(HISTORIES)
@example(THERE_AND_BACK)
def test_a17_the_state_replayed_to_any_event_is_the_live_state_at_that_event(steps):
    with played(steps) as (data_dir, states):
        for seq, live in enumerate(states):
            replay = VerifiedReplay()
            with opened(data_dir) as log:
                assert replay.apply(list(batches_until(log, 1, seq))) is None
            assert (replay.state.seq, state_digest(replay.state)) == (seq, live.digest)
            assert current_rooms(replay.history) == live.rooms
            assert current_rooms(read_committed(data_dir, RequestHistory(), at=SequencePoint(seq))) == live.rooms


@seeded
@given(HISTORIES)
@example(THERE_AND_BACK)
def test_a17_the_changes_since_any_event_are_the_difference_of_the_live_states(steps):
    def difference(before, after):
        pairs = {key: (before.rooms.get(key, set()), after.rooms.get(key, set())) for key in before.rooms | after.rooms}
        return {key: pair for key, pair in pairs.items() if pair[0] != pair[1]}

    with played(steps) as (data_dir, states):
        history = read_committed(data_dir, RequestHistory())
    for seq, live in enumerate(states):
        changes = {key_of(one.allocation): (set(one.before), set(one.after)) for one in CURRENT.changes(history, seq)}
        assert changes == difference(live, states[-1])
    every_step = CURRENT._replace(include_ended=True).changes(history, 0)
    assert {(one.changed_seq, key_of(one.allocation)): (set(one.before), set(one.after)) for one in every_step} == {
        (seq, key): pair
        for seq, (before, after) in enumerate(pairwise(states), 1)
        for key, pair in difference(before, after).items()
    }


@seeded
@given(HISTORIES)
@example(THERE_AND_BACK)
def test_a17_a_rooms_history_has_exactly_the_periods_in_which_the_live_server_gave_it_to_someone(steps):
    with played(steps) as (data_dir, states):
        history = read_committed(data_dir, RequestHistory())
    for name, term in history.terms.items():
        catalog = term.catalog
        for position, room in enumerate(catalog.rooms):
            if room.parts:
                continue
            covering = [other for other, bits in enumerate(catalog.bits) if bits >> position & 1]
            expected = set()
            for key in {key for state in states for key in state.positions if key[0] == name}:
                for held in covering:
                    has_it = [held in state.positions.get(key, ()) for state in states]
                    for is_held, run in groupby(range(len(states)), key=has_it.__getitem__):
                        seqs = list(run)
                        if is_held:
                            ended = history.ts_us(seqs[-1] + 1) if seqs[-1] < history.seq else None
                            expected.add((key, seqs[0], history.ts_us(seqs[0]), ended))
            periods = AllocationFilter(name, None, None, room.id, include_ended=True).allocations(history)
            assert {(key_of(one), one.seq, one.confirmed, one.ended) for one in periods} == expected


def test_the_explicit_example_moves_a_room_three_times():
    with played(THERE_AND_BACK) as (_, states):
        rooms = [rooms for rooms, _ in groupby(state.rooms.get(("2025-2", 1, "t0")) for state in states)]
    assert rooms == [None, {LABELLED.ids[0]}, {"A2"}, {"A1"}, {"A2"}]
