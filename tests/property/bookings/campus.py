"""Run the real booking code in one process, and convert its values to and from those of the reference model."""

from __future__ import annotations

from collections import defaultdict
from functools import lru_cache
from itertools import pairwise

from es.replication.fold import Fold
from ops.rooms.services.correction_scope import CorrectionScope
from projections.rooms.commands import CorrectPlacements
from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.domain.meeting_times import hours_of, weeks_of
from projections.rooms.machine import RoomsMachine
from projections.rooms.queries.effects import current_booking
from projections.rooms.queries.placements import PlacementQuery
from projections.rooms.replay import VerifiedReplay
from tests.property.bookings.model import LABS, MINUTES, SEATS, Meeting
from tests.unit.rooms.driver import Driver

OPERATOR = "operator:ana"
FACULTY = 1
CATALOG = Catalog.listed([
    Room(room, "lab" if room in LABS else "classroom", room[0], seats, parts=("A1", "A2") if "+" in room else ())
    for room, seats in SEATS.items()
])  # fmt: skip
WEEKDAYS = ("MO", "TU", "WE", "TH", "FR", "SA", "SU")


class Campus(Driver):
    """An in-process primary, plus a log reader that replays and audits each batch as `aulario replay` does."""

    def __init__(self, today):
        super().__init__(RoomsMachine(CATALOG, today=lambda _: self.today))
        self.today = today
        self.replay = VerifiedReplay()
        self.history = self.replay.history
        self._replayed = self._ids = 0
        self.begin_epoch()

    def send(self, command):
        """Execute a command. Return its answer and the number of its last event, or 0 if nothing was logged."""
        answer = self.do(command)
        batches, self._replayed = self.batches[self._replayed :], len(self.batches)
        violation = self.replay.apply(batches)
        assert violation is None, f"the audit fails: {violation}"
        return answer, self.history.seq if batches else 0

    def restored(self):
        """Return the state after saving it to a snapshot and loading it again, as a server would."""
        state = Fold([self.machine])
        state.machines[self.machine.name].restore(self.machine.to_plain())
        state.seq = self.history.seq
        return state

    def new_id(self):
        self._ids += 1
        return f"t{self._ids}"

    def correction(self, term):
        return CorrectPlacements(self.new_id(), term, OPERATOR, "test")

    def booking(self, name):
        return current_booking(self.history, FACULTY, name)[1]

    def calendar(self, term):
        return self.history.terms[term].calendar_at(self.history.seq)

    def sections(self, term):
        query = PlacementQuery(self.history, term)
        return (*query.sections, *query.released_sections)


def to_hours(hours):
    texts = (
        f"{WEEKDAYS[day]} {start // 60:02}:{start % 60:02}-{end // 60:02}:{end % 60:02}" for day, start, end in hours
    )
    return hours_of(list(texts)) if hours else ()


def to_weeks(weeks):
    return weeks_of([str(week) for week in sorted(weeks)]) if weeks else 0


def to_dates(meetings):
    return tuple((str(day), start, end) for day, start, end in sorted(meetings))


def to_scope(scope):
    return CorrectionScope(scope.first, scope.last, to_hours(scope.hours), scope.today)


def split(day, start, end):
    """Split a time range at the boundaries in MINUTES, as the model does for a section that books whole days."""
    return [Meeting(day, *minutes) for minutes in pairwise(MINUTES) if start <= minutes[0] < end]


@lru_cache(maxsize=1_024)
def meetings_of(when, is_all_week):
    if is_all_week:
        return [meeting for occurrence in when.occurrences() for meeting in split(*occurrence)]
    return [Meeting(*occurrence) for occurrence in when.occurrences()]


def rooms_of(section):
    """Return the rooms of each meeting of a `PlacedSection`."""
    return _rooms_of(tuple(section.placements), section.unplaced, not section.fit.hours)


@lru_cache(maxsize=256)
def _rooms_of(placements, unplaced, is_all_week):
    rooms = defaultdict(frozenset)
    for meeting in meetings_of(unplaced, is_all_week) if unplaced else ():
        rooms[meeting] = frozenset()
    for room, when in placements:
        for meeting in meetings_of(when, is_all_week):
            rooms[meeting] |= {room}
    return dict(rooms)
