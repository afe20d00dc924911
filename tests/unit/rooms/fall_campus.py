"""A campus with a dated fall term, and its history."""

from datetime import date
from itertools import count

from projections.rooms.audit.checker import check_rooms
from projections.rooms.commands import CorrectPlacements, SetTermDates
from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.domain.meeting_times import parse_meeting_times, parse_week_ranges
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.history.export import EventExporter
from projections.rooms.history.store import RequestHistory
from projections.rooms.machine import RoomsMachine
from projections.rooms.queries.placements import PlacementQuery
from projections.rooms.queries.undo import inverse_of, last_correction
from tests.unit.rooms.driver import Driver

TERM, ANA = "2025-2", "operator:ana"
FALL = TermCalendar.from_plain("2026-08-31", "2026-12-18", [("2026-09-07", "2026-09-07", "Labor Day")])
MO_WE = "MO 08:00-10:00", "WE 08:00-10:00"


def october(day):
    return date(2026, 10, day)


TWO_WEEKS = FALL.periods(october(12), october(23))


class FallCampus(Driver):
    """A term with the dates of FALL, and rooms A-1, A-2 … with these capacities."""

    def __init__(self, *seats, name="A-{}"):
        rooms = [Room(name.format(number), "classroom", "A", size) for number, size in enumerate(seats, start=1)]
        super().__init__(RoomsMachine(Catalog.in_given_order(rooms), calendars={TERM: FALL}))
        self._ids = map(str, count())

    def book(self, name, *hours, seats=30, weeks=(), **fields):
        requirements = Requirements(seats, hours=parse_meeting_times(hours), weeks=parse_week_ranges(weeks), **fields)
        self.reserve(name, 1, 0, fit=requirements, program=name, program_id=int(next(self._ids)))
        return self.accept(name).classrooms

    def command(self, **fields):
        return CorrectPlacements(next(self._ids), TERM, ANA, "painting")._replace(**fields)

    def correct(self, **fields):
        return self.do(self.command(**fields))

    def close(self, room, at, **fields):
        return self.correct(closes=(room,), at=at, changes=tuple(self.query.changes_to_vacate([room], at)), **fields)

    def dates(self, **fields):
        return self.do(SetTermDates(next(self._ids), TERM, ANA, **fields))

    def undo(self):
        return self.do(inverse_of(self.history, last_correction(self.history, ANA), next(self._ids), ANA, "undo"))

    @property
    def history(self):
        assert check_rooms(self.batches) == []
        return RequestHistory.of(self.batches)

    @property
    def query(self):
        return PlacementQuery(self.history, TERM)

    def days_in(self, name, room):
        query = self.query
        meetings = query.meetings(section for section in query.sections if section.program == name)
        return [meeting.day for meeting in meetings if meeting.room == room]

    def last_export(self):
        exporter = EventExporter()
        return [event for batch in self.batches for event in exporter.export_batch(batch)][-1]["body"]
