"""Random histories of releases and their undos, across the upgrade to format level 7 and changes of the term."""

from collections import Counter
from datetime import date, timedelta
from functools import partial
from random import Random

from projections.rooms.commands import (
    CorrectPlacements,
    OpenTerm,
    PlacementChange,
    Reinstate,
    Release,
    Reserve,
    SetTermDates,
)
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import FormatLevelRaised
from projections.rooms.directory.format_levels import SEVENTH_LEVEL, SIXTH_LEVEL
from projections.rooms.domain.attribution import COMMAND, Attribution
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.requirements import Requirements
from projections.rooms.history.columns import CONFIRMED, RELEASED
from tests.property.bookings.campus import OPERATOR, Campus, to_hours
from tests.property.bookings.histories import reporting_operations
from tests.replay.denied_class_history import add_denied_class_history
from tests.replay.probes import Probe

TERM = "releases"
FIRST_MONDAY = date(2033, 3, 7)
IMPORT = Attribution("ana", COMMAND, import_id="import")
OLD_RELEASES = (
    {},
    {"by_import": True, "attribution": IMPORT},
    {"is_undo": True},
    {"since": str(FIRST_MONDAY + timedelta(7))},
)
"""Together, they need each version of `Released` that format level 6 has."""
KINDS = "book", "move", "release", "change_term", "release", "reinstate", "change_term", "reinstate"


class ReleaseHistory:
    """It has the interface of `GeneratedHistory`. The campus audits every event."""

    def __init__(self, seed):
        self.seed = seed
        self.log = []
        self.commands = []
        self.succeeded = Counter()
        self.campus = Campus(FIRST_MONDAY + timedelta(7), SIXTH_LEVEL)
        self._random = Random(f"releases {seed}")
        self._step_count = 0
        self._rooms = [Room(name, "classroom", "North", 40) for name in ("Ash", "Elm", "Oak")]
        self._send("open", OpenTerm(self.campus.new_id(), TERM, tuple(self._rooms), OPERATOR))
        self._send("dates", self._dates(weeks=5))

    def reporting_failures(self):
        return reporting_operations(f"releases with seed {self.seed}", self.log)

    def step(self):
        """The first step is that of an old cluster, and the second finishes its upgrade and uses the new level."""
        self._step_count += 1
        if self._step_count == 1:
            for weekday in range(len(OLD_RELEASES)):
                fields = OLD_RELEASES[(weekday + self.seed) % len(OLD_RELEASES)]
                self._send("book", request := self._book(weekday))
                self._send("release", Release(request.transaction_id, request.faculty_id, OPERATOR, "test", **fields))
        elif self._step_count == 2:
            self._send("upgrade", ChangeDirectory("upgrade", FormatLevelRaised(SEVENTH_LEVEL), OPERATOR))
            for command in self._reinstatements():
                self._send("reinstate", command)
            assert self.succeeded["reinstate"] == 1, "of the old releases, only the import's can be reversed"
            add_denied_class_history(partial(self._send, "denied class"), lambda: self.campus.history)
        else:
            kind = KINDS[(self._step_count - 3) % len(KINDS)]
            if (command := getattr(self, f"_{kind}")()) is not None:
                self._send(kind, command)

    def probes(self):
        now_us = self.campus.history.head.ts_us
        return [Probe(command, {}, now_us, moment=Moment(self.campus.today, 0)) for command in self._reinstatements()]

    def _send(self, kind, command):
        self.log.append(f"{kind}: {command}")
        if self.campus.send(command, is_recorded=False)[1]:
            self.succeeded[kind] += 1
            self.commands.append(command)

    def _pick(self, state):
        bookings = list(self.campus.history.bookings(TERM, [state]))
        return self._random.choice(bookings[-2:]) if bookings else None

    def _book(self, weekday=None):
        weekday = self._random.randrange(3) if weekday is None else weekday
        requirements = Requirements(30, hours=to_hours([(weekday, 480, 600)]))
        faculty_id = 1 + weekday % 2
        return Reserve(
            self.campus.new_id(), faculty_id, f"F{faculty_id}", 1, "P1", TERM, 1, 0, False, requirements, accept=True
        )

    def _move(self):
        if (booking := self._pick(CONFIRMED)) is None:
            return None
        room = booking.term.catalog.ids[booking.placements[0].room]
        command = CorrectPlacements(
            self.campus.new_id(), TERM, OPERATOR, "test", first=str(FIRST_MONDAY + timedelta(21))
        )
        return command._replace(changes=(PlacementChange(*booking.key, room, None),))

    def _release(self):
        booking = self._pick(CONFIRMED)
        return booking and Release(
            booking.transaction_id, booking.faculty_id, OPERATOR, "test", **self._random.choice(OLD_RELEASES)
        )

    def _reinstate(self):
        commands = self._reinstatements()
        return max(commands, key=lambda command: command.released_seq, default=None)

    def _reinstatements(self):
        released = self.campus.history.bookings(TERM, [RELEASED])
        return [Reinstate(each.transaction_id, each.faculty_id, OPERATOR, "undo", each.ended_seq) for each in released]

    def _dates(self, weeks):
        return SetTermDates(
            self.campus.new_id(), TERM, OPERATOR, str(FIRST_MONDAY), str(FIRST_MONDAY + timedelta(weeks=weeks))
        )

    def _change_term(self):
        """Lengthen or shorten the term, or rename, shrink or remove a room. Later lists bring a removed room back."""
        change = self._random.choice(("dates", "rename", "rename", "shrink", "remove"))
        if change == "dates":
            return self._dates(self._random.randint(4, 6))
        rooms, renamed = list(self._rooms), ()
        index = self._random.randrange(len(rooms))
        if change == "remove":
            del rooms[index]
        elif change == "shrink":
            rooms[index] = rooms[index]._replace(seats=20)
        else:
            rooms[index] = self._rooms[index] = rooms[index]._replace(id=f"Hall {self._step_count}")
            renamed = ((self.campus.history.terms[TERM].catalog.ids[index], rooms[index].id),)
        return OpenTerm(self.campus.new_id(), TERM, tuple(rooms), OPERATOR, renamed)
