"""A term with rules, and the people who use it. The primary's local time is the log's time."""

from itertools import count

from projections.rooms.audit.checker import check_rooms
from projections.rooms.commands import (
    Answer,
    CorrectPlacements,
    OpenTerm,
    Release,
    Reserve,
    SetTermDates,
    SetTermRules,
    TermChangeResult,
)
from projections.rooms.domain.attribution import PROXY, Attribution
from projections.rooms.domain.catalog import CLASSROOM, Catalog, OwningFaculty, Room
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements, parse_dated_span
from projections.rooms.history.store import RequestHistory
from projections.rooms.machine import RoomsMachine
from tests.unit.rooms.driver import Driver

TERM, OPERATOR = "2031-1", "operator:ana"
NOW = "2031-03-12 09:30"
"""A Wednesday in the third week."""

ROOMS = (
    Room("A1", CLASSROOM, "Main", 40),
    Room("A2", CLASSROOM, "Main", 40),
    Room("S1", CLASSROOM, "Library", 8, ("study",)),
    Room("L1", CLASSROOM, "Law", 40, kept_for=(OwningFaculty(2, "Law"),)),
)
EVA, LUIS = (Attribution(name, PROXY, role="requester") for name in ("Eva", "luis"))
COORDINATOR = Attribution("carla", PROXY, role="faculty:1")
REGISTRAR = Attribution("ana", PROXY, role=OPERATOR)
NEXT_WEEK = "2031-03-19 10:00-12:00"


def on(*meetings, **fields):
    return Requirements(dates=tuple(map(parse_dated_span, meetings)), **fields)


def weekly(*hours, **fields):
    return Requirements(hours=parse_meeting_times(hours), **fields)


class RuledCampus(Driver):
    def __init__(self, **rules):
        super().__init__(RoomsMachine(Catalog.of(ROOMS)))
        self._ids = count()
        self.set_log_time("2031-02-01 08:00")
        self.begin_epoch()
        self.open_term(TERM)
        assert isinstance(self.set_rules(**{"open_to": "everyone"} | rules), TermChangeResult)
        self.set_log_time(NOW)

    def new_id(self):
        return f"command {next(self._ids)}"

    def open_term(self, term):
        self.do(OpenTerm(self.new_id(), term, ROOMS, OPERATOR))
        self.do(SetTermDates(self.new_id(), term, OPERATOR, "2031-02-24", "2031-05-30"))

    def set_rules(self, **rules):
        return self.do(SetTermRules(self.new_id(), TERM, OPERATOR, **rules))

    def ask(self, name, requirements=None, room="A1", by=EVA, term=TERM, **fields):
        request = Reserve(name, 1, "Science", 0, f"Title of {name}", term, 1, 0, fit=requirements or on(NEXT_WEEK))
        return self.do(request._replace(planned=room, by_name=True, attribution=by, **fields))

    def book(self, name, requirements, by=None, room=None, term=TERM):
        request = Reserve(name, 1, "Science", 1, "Algebra", term, 1, 0, fit=requirements, planned=room, accept=True)
        return self.do(request._replace(attribution=by))

    def answer(self, name, accept=True, by=COORDINATOR, reason=""):
        return self.do(Answer(name, 1, accept, by, reason))

    def release(self, name, by=None, actor="faculty:1", **fields):
        return self.do(Release(name, 1, actor, "not needed", attribution=by, **fields))

    def correct(self, by=None, actor="faculty:1", term=TERM, **fields):
        return self.do(CorrectPlacements(self.new_id(), term, actor, "repairs", attribution=by, **fields))

    @property
    def history(self):
        return RequestHistory.of(self.batches)

    def booking(self, name):
        [booking] = self.history.bookings_with_id(name)
        return booking

    def assert_consistent(self):
        """Audit the log, and check that both models survive a snapshot."""
        assert check_rooms(self.batches, across_terms=True) == []
        restored = self.machine.fresh()
        restored.restore(self.machine.to_plain())
        assert restored.inventory.to_plain() == self.machine.inventory.to_plain()
        assert restored.has_short_deadlines() == self.machine.has_short_deadlines()
        history, restored_history = self.history, RequestHistory()
        restored_history.restore(history.to_plain())
        assert restored_history.to_plain() == history.to_plain()
