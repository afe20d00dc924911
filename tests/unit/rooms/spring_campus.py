"""A campus with a dated spring term, and commands that change its bookings."""

from datetime import date

from es.log.snapshot import state_digest
from es.replication.fold import Fold
from projections.rooms.commands import Amendment, CorrectPlacements, PlacementChange, SetTermDates
from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.meeting_times import format_time_of_day, parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.history.store import RequestHistory
from projections.rooms.machine import RoomsMachine
from projections.rooms.queries.undo import inverse_of, last_correction
from tests.unit.rooms.driver import Driver

OPERATOR = "operator:ana"
TERM = "spring"
TODAY = "2027-03-10"
"""A Wednesday in week 3. The term runs from Monday, February 22 to April 9, with a break from March 22 to 26."""
ROOMS = Catalog.in_given_order([Room(f"A{number}", "classroom", "A", 20 * number) for number in (1, 2, 3)])
MONDAY = parse_meeting_times(["MO 08:00-10:00"])
FROM_TODAY = {"since": TODAY}
PAST = ["02-22 08:00 A1", "03-01 08:00 A1", "03-08 08:00 A1"]


class SpringCampus(Driver):
    def __init__(self):
        super().__init__(RoomsMachine(ROOMS, today=lambda _: date.fromisoformat(TODAY)))
        self.begin_epoch()
        self.set_dates(TERM, "2027-02-22", "2027-04-09", (("2027-03-22", "2027-03-26", "Spring break"),))

    def set_dates(self, term, *dates):
        return self.do(SetTermDates(f"d{len(self.batches)}", term, OPERATOR, *dates))

    def book(self, name, term=TERM, hours=MONDAY, **fields):
        return self.reserve(name, 1, 0, term=term, fit=Requirements(hours=hours, group=name, **fields), accept=True)

    def correct(self, term=TERM, **fields):
        return self.do(CorrectPlacements(f"c{len(self.batches)}", term, OPERATOR, "test", **fields))

    def amend(self, name, scope, **values):
        return self.correct(amendments=(Amendment(1, name, **values),), **scope)

    def move(self, name, room, to, scope):
        return self.correct(changes=(PlacementChange(1, name, room, to),), **scope)

    def undo(self, seq=None):
        history = RequestHistory.of(self.batches)
        return self.do(inverse_of(history, seq or last_correction(history), f"u{len(self.batches)}", OPERATOR, "undo"))

    def meetings(self, name):
        """Return each meeting as `MM-DD HH:MM room`, after checking that a snapshot restores the state."""
        restored = self.machine.fresh()
        restored.restore(self.machine.to_plain())
        assert state_digest(Fold([restored])) == state_digest(Fold([self.machine]))
        history = RequestHistory.of(self.batches)
        [row] = history.rows_with_id(name)
        calendar = history.terms[history.parameters_of(row).term].calendar_at(history.seq)
        placements = (history.past_placements if history.ended[row] else history.placements)(row, history.seq)
        return sorted(
            f"{day:%m-%d} {format_time_of_day(start)} {ROOMS.ids[room]}"
            for room, times, _ in placements
            for day, start, _ in DatedTimes(times, history.hours(row), calendar).occurrences()
        )


def on(day):
    return {"first": day, "last": day}
