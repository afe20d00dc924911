"""Check that deciding a command leaves the state as it was."""

import pickle
from functools import wraps
from io import BytesIO

from projections.rooms.domain.catalog import Catalog
from projections.rooms.machine import RoomsMachine
from projections.rooms.state.holds import Holds
from tests.replay.differences import assert_equal
from tests.replay.every_test.object_contents import contents_of

DECISIONS_MAX = 300
STATE_BYTES_MAX = 40_000
"""Beyond either limit, the rest of a test runs unchecked. Otherwise its time would grow with the square of its size."""


class DecisionCheck:
    def __init__(self, patch):
        self._deciding_machines = set()
        self.reset()
        patch.setattr(RoomsMachine, "decide", self._checked(RoomsMachine.decide))
        patch.setattr(RoomsMachine, "decide_at", self._checked(RoomsMachine.decide_at))

    def reset(self):
        self._remaining = DECISIONS_MAX
        self._changes = []

    def verify(self):
        # Equal states may have different pickles, if they share other objects.
        for command, before, after in self._changes:
            states = {
                "the state before": contents_of(pickle.loads(before)),
                "the state after": contents_of(pickle.loads(after)),
            }
            assert_equal(f"a decision; change the state only by applying events\n  command: {command}", states)

    def _checked(self, decide):
        @wraps(decide)
        def checked_decide(machine, command, *arguments, **options):
            if self._remaining <= 0 or machine in self._deciding_machines:  # `decide` calls `decide_at`
                return decide(machine, command, *arguments, **options)
            before = _pickle(machine.inventory)
            self._remaining = self._remaining - 1 if len(before) <= STATE_BYTES_MAX else 0
            self._deciding_machines.add(machine)
            try:
                return decide(machine, command, *arguments, **options)
            finally:
                self._deciding_machines.discard(machine)
                after = _pickle(machine.inventory)
                if after != before:
                    self._changes.append((command, before, after))

        return checked_decide


def _pickle(state):
    """Unlike a snapshot, this includes the indexes."""
    stream = BytesIO()
    pickler = pickle.Pickler(stream)
    pickler.dispatch_table = {Catalog: _reduce_catalog, Holds: _reduce_holds}
    pickler.dump(state)
    return stream.getvalue()


def _reduce_catalog(catalog):
    """Keep only the id, because a catalog is large and immutable."""
    return str, (catalog.catalog_id,)


def _reduce_holds(holds):
    """Omit the ended holds, which any read of a deadline may drop from the heap."""
    attributes = {name: getattr(holds, name) for name in Holds.__slots__ if name != "_ended_count"}
    attributes["_deadline_heap"] = sorted(entry for entry in holds._deadline_heap if not entry[2].ended)
    return dict, (attributes,)
