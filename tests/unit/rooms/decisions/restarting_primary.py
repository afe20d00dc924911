"""A state machine that restarts from a snapshot after every command, and changes of its bookings."""

import msgpack

from es.machine import Accepted
from projections.rooms.commands import Change, Correct, OpenTerm, Release, Reserve
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import FormatLevelRaised
from projections.rooms.directory.format_levels import NEWEST_LEVEL
from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.machine import RoomsMachine

TERM, OPERATOR = "2031-1", "operator:ana"
ROOMS = tuple(Room(name, "classroom", "annex", 50) for name in "ABCD")


class Primary:
    """A machine with two bookings. It restarts from a snapshot after every command."""

    def __init__(self):
        self.machine, self.seq = RoomsMachine(Catalog.of(ROOMS)), 0
        self.apply(ChangeDirectory("upgrade", FormatLevelRaised(NEWEST_LEVEL), OPERATOR))
        self.apply(OpenTerm("open", TERM, ROOMS, OPERATOR))
        for name, room in (("algebra", "A"), ("biology", "B")):
            self.apply(Reserve(name, 1, "F1", 1, "P1", TERM, 1, 0, planned=room, accept=True))

    def apply(self, command):
        decision = self.machine.decide(command, 0)
        assert isinstance(decision, Accepted), decision
        for event in decision.events:
            self.seq += 1
            self.machine.evolve(event, self.seq, 0)
        self.machine.restore(msgpack.unpackb(msgpack.packb(self.machine.to_plain()), use_list=False))
        return decision.answer

    def refusal(self, command):
        decision = self.machine.decide(command, 0)
        assert not isinstance(decision, Accepted)
        assert decision.answer.code == "OVERTAKEN"
        return decision.answer.reason.code, decision.answer.reason.values["seq"]


RELEASE = Release("algebra", 1, OPERATOR, "test")
MOVE = Correct("move", TERM, OPERATOR, "test", changes=(Change(1, "algebra", "A", "C"),))
