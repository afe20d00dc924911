"""Random changes to rooms over two terms and the gap between them, checked against a model of the physical rooms.

The model knows which room each name means, which closures need it, and which meetings were moved by hand. It learns
from the product only whether a command succeeded, and where the meetings are.
"""

import shlex
from collections import Counter
from dataclasses import dataclass
from datetime import date, timedelta
from functools import partial
from pathlib import Path
from random import Random

from projections.rooms.history.columns import DENIED
from tests.laws.campus import ID_SOURCE, TERM, run_command
from tests.laws.course_list import WEEKDAYS
from tests.naive_calendar import meetings_of

MONDAYS = [date(2035, 9, 3) + timedelta(weeks=week) for week in range(8)]
TERMS = {TERM: MONDAYS[:3], "U": MONDAYS[5:]}
EXCHANGE_OFFSETS = 1, 1, -4, 11
"""The days from a Monday to its classes. They never meet on a weekend, which the closures here may leave out."""
HOURS = 8, 10
PROBE_HOUR = 14
"""No class meets then, so only a closure can keep a room from being booked."""
REASONS = "repairs", "asbestos"
"""Closures and moves share these, because a reason must not link them."""
SEATS = 30, 30, 40, 50
WEIGHTS = {
    "book_class": 3,
    "book_dates": 3,
    "rename": 2,
    "send_list": 3,
    "close": 4,
    "reopen": 5,
    "move_by_hand": 5,
    "release": 2,
    "undo": 4,
}


class BrokenLaw(AssertionError):
    pass


@dataclass(eq=False)
class Closure:
    room: int
    days: set[date]
    reason: str
    term: str
    seq: int


def restore_closures(lifted_days):
    for closure, days in lifted_days.items():
        closure.days |= days


def friday_after(monday):
    return monday + timedelta(days=4)


def monday_of(day):
    return day - timedelta(day.weekday())


def term_on(day):
    return "U" if day >= TERMS["U"][0] else TERM


class RoomHistory:
    """One seeded history. Rooms are numbers, and a meeting is its booking's name, its day and its hour."""

    def __init__(self, campus, seed):
        self.campus, self.random = campus, Random(seed)
        self.room_named = {f"R{room}": room for room in range(len(SEATS))}
        self.closures, self.displaced = [], []
        self.moved_by_hand = {}
        self.undoable = []
        """The event of each change that can be undone, and the function that tells the model of its undo."""
        self.meetings, self.terms_of_bookings = {}, {}
        self._classes = set()
        self.script, self.accepted = [], Counter()
        # With their own random numbers, exchanges leave the other half of the histories as they are.
        self._exchange_random = Random(f"exchanges {seed}")
        self._has_exchanges = self._exchange_random.random() < 0.5
        ID_SOURCE.seed(seed)

    def play(self, steps):
        for term, mondays in TERMS.items():
            assert self._send_rooms(term, dict(zip(self.room_named, SEATS, strict=True)))
            begins_on_sunday = self._has_exchanges and term == "U"
            first = mondays[0] - timedelta(begins_on_sunday)
            assert self._run("term", "dates", term, first, friday_after(mondays[-1]))
        self.campus.connect(f"{MONDAYS[0]} 07:00")
        names = ["book_class"] * 3 + self.random.choices(list(WEIGHTS), WEIGHTS.values(), k=steps)
        if self._has_exchanges:
            for position in (0, 4, *self._exchange_random.sample(range(steps), 3)):
                names.insert(position, "exchange_days")
        for name in names:
            self.accepted[name] += bool(getattr(self, name)())
            self._check_rooms()
        return self

    def book_class(self):
        term, room = self.random.choice(list(TERMS)), self.random.randrange(len(SEATS))
        self._classes.add(self._next_name())
        return self._book(f"Mo {self._hours()}", "--term", term, "--prefer", f"tag{room}")

    def book_dates(self):
        """Most pairs of dates fit in no term, so their booking goes to the year, which overlaps both."""
        hours, room = self._hours(), self.random.randrange(len(SEATS))
        when = ", ".join(f"{day} {hours}" for day in sorted(map(self._aim, self.random.sample(MONDAYS, 2))))
        return self._book(when, "--open-year", "--prefer", f"tag{room}")

    def exchange_days(self):
        """Let the classes of a term's second Monday meet on another date, or on their own again."""
        random = self._exchange_random
        term = random.choice(list(TERMS))
        holiday = TERMS[term][1]
        old_day = self.campus.calendar_of(term).exchanges.get(holiday, holiday)
        days = [holiday, *(holiday + timedelta(offset) for offset in EXCHANGE_OFFSETS)]
        new_day = random.choice([day for day in days if day != old_day])
        exchanges = {} if new_day == holiday else {holiday: new_day}
        if not self._run(*self.campus.dates_command(exchanges, exchanges, term)):
            return False

        def redate(rooms):
            redated = {}
            for (booking, day, hour), room in rooms.items():
                follows = booking in self._classes and day == old_day
                redated[booking, new_day if follows else day, hour] = room
            return redated

        is_exact = self._read_meetings() == redate(self.meetings)
        self._require(is_exact, "an exchange does not move exactly the weekly meetings")
        # A meeting that was moved into the room of a neighboring week is regular again, and must keep that room.
        moves = redate(self.moved_by_hand)
        self.moved_by_hand.clear()  # `undoable` refers to this dictionary
        self.moved_by_hand.update(moves)
        for room in sorted({closure.room for closure in self.closures}):
            self._probe(room)
        return True

    def rename(self):
        term = self.random.choice(list(TERMS))
        name = self.random.choice(list(self._rooms_of(term)))
        return self._keeps_meetings("room", "edit", name, "--name", self._new_name(name), "--term", term, "--yes")

    def send_list(self):
        term = self.random.choice(list(TERMS))
        rooms, options = self._rooms_of(term), []
        name = self.random.choice(list(rooms))
        kind = self.random.choice(["resized", "renamed", "renamed in silence", "former name"])
        if kind == "resized":
            rooms[name] = self.random.choice(SEATS)
            options = self.random.choice([[], ["--this-term"]])
        elif kind == "former name":
            names = [other for other, room in self.room_named.items() if room == self.room_named[name]]
            rooms[self.random.choice(names)] = rooms.pop(name)
        else:
            new_name = self._new_name(name)
            rooms[new_name] = rooms.pop(name)
            options = ["--renamed", f"{name}={new_name}"] if kind == "renamed" else []
        return self._send_rooms(term, rooms, *options)

    def close(self):
        # Closures matter where they meet another closure, or a class.
        closed_rooms = [closure.room for closure in self.closures if closure.days]
        rooms = self.random.choice([closed_rooms, list(self.meetings.values())]) or range(len(SEATS))
        room, reason, days = self.random.choice(rooms), self.random.choice(REASONS), self._some_days(MONDAYS)
        term = term_on(days[0])
        options = *self._scope(term, days), "--move", "--allow-unplaced", "--across-terms", "--yes", "--reason", reason
        seq = self.campus.history.seq
        if not self._run("room", "close", self._name_of(room, term), *options):
            return False
        if self.campus.history.seq == seq:
            repeated = [each for each in self.closures if (each.room, each.reason) == (room, reason)]
            self._require(any(each.days.issuperset(days) for each in repeated), "a closure is not recorded")
            return False
        closure = Closure(room, set(days), reason, term, self._last_seq("Corrected"))
        self.closures.append(closure)
        for meeting, used in self.meetings.items():
            if used == room and monday_of(meeting[1]) in days:
                self.displaced.append(meeting)
        for meeting, chosen_room in list(self.moved_by_hand.items()):
            if chosen_room == room and monday_of(meeting[1]) in days:
                del self.moved_by_hand[meeting]
        self.undoable.append((closure.seq, closure.days.clear))
        return True

    def reopen(self):
        closures = [closure for closure in self.closures if closure.days]
        if not closures:
            return False
        closure = self.random.choice(closures)
        days = self.random.choice([sorted(closure.days), self._some_days(sorted(closure.days))])
        days = [day for day in MONDAYS if days[0] <= day <= days[-1]]
        met = [other for other in closures if other.room == closure.room and other.days.intersection(days)]
        # Without a choice, only closures for one reason can be meant.
        unnamed = met if len({other.reason for other in met}) == 1 else []
        choice, lifted = self.random.choice([(["--closure", closure.seq], [closure]), (["--all"], met), ([], unnamed)])
        returns = self.random.choice(["--return", "--return", "--no-return"])
        options = *self._scope(closure.term, days), *choice, returns, "--across-terms", "--reason", "finished"
        seq = self.campus.history.seq
        if not self._run("room", "reopen", self._name_of(closure.room, closure.term), *options):
            return False
        lifted_days = {other: other.days.intersection(days) for other in lifted}
        for other in lifted:
            other.days.difference_update(days)
        if self.campus.history.seq == seq + 1:  # undo reverses only one of several steps
            self.undoable.append((seq + 1, partial(restore_closures, lifted_days)))
        self._probe(closure.room)
        return True

    def move_by_hand(self):
        if not self.meetings:
            return False
        displaced = [meeting for meeting in self.displaced if meeting in self.meetings]
        meetings = displaced if displaced and self.random.random() < 0.7 else sorted(self.meetings)
        meeting = booking, day, hour = self.random.choice(meetings)
        term = self.terms_of_bookings[booking]
        other_rooms = [room for room in range(len(SEATS)) if room != self.meetings[meeting]]
        # A second draw makes moves into closed rooms, which must be refused, less frequent.
        target = min(self.random.choices(other_rooms, k=2), key=lambda room: self._is_needed(room, day))
        names = self._name_of(self.meetings[meeting], term), self._name_of(target, term)
        weekday = WEEKDAYS[self.campus.calendar_of(term).weekday_on(day)]
        scope = "--term", term, "--on", day, "--during", f"{weekday} {hour}-{hour + 2}"
        if not self._run("room", "move", *names, *scope, "--reason", self.random.choice(REASONS)):
            return False
        self.moved_by_hand[meeting] = target
        self.undoable.append((self._last_seq("Corrected"), partial(self.moved_by_hand.pop, meeting, None)))
        return True

    def release(self):
        if not self.meetings:
            return False
        booking = self.random.choice(sorted(self.meetings))[0]
        if not self._run("release", booking, "--faculty", 1, "--reason", "mistake"):
            return False
        rooms = {meeting: room for meeting, room in self.meetings.items() if meeting[0] == booking}
        moves = {meeting: self.moved_by_hand.pop(meeting) for meeting in rooms if meeting in self.moved_by_hand}
        if self.random.random() < 0.4:
            before = self.meetings
            is_undone = self._run("room", "undo", "--reason", "undone")
            self._require(is_undone and self._read_meetings() == before, "undo does not reverse the last release")
            self.moved_by_hand |= moves
        else:
            self.undoable.append((self._last_seq("Released"), partial(self._note_return, moves)))
        return True

    def undo(self):
        if not self.undoable:
            return False
        seq, note_undo = entry = self.random.choice(self.undoable[-4:])
        if not self._run("room", "undo", seq, "--yes", "--reason", "undone"):
            return False
        self.undoable.remove(entry)
        note_undo()
        for room in sorted({closure.room for closure in self.closures}):
            self._probe(room)
        return True

    def _note_return(self, moves):
        """A returning meeting may find the room that was chosen for it taken."""
        meetings = self._read_meetings()
        self.moved_by_hand |= {meeting: room for meeting, room in moves.items() if meetings.get(meeting) == room}

    def _probe(self, room):
        """Try to book a room on a day that a closure needs. `_check_rooms` reports a success."""
        days = sorted({day for closure in self.closures if closure.room == room for day in closure.days})
        for day in self.random.sample(days, min(2, len(days))):
            self._book(f"{self._aim(day)} {PROBE_HOUR}-{PROBE_HOUR + 2}", "--open-year", "--need", f"tag{room}")

    def _check_rooms(self):
        self.meetings = self._read_meetings()
        occupants = {}
        for (booking, day, hour), room in self.meetings.items():
            occupant = occupants.setdefault((room, day, hour), booking)
            self._require(occupant == booking, f"room {room} is booked twice on {day}: {occupant} and {booking}")
            self._require(
                not self._is_needed(room, day), f"room {room} is booked while a closure needs it, on {day}: {booking}"
            )
        for meeting, room in self.moved_by_hand.items():
            self._require(self.meetings.get(meeting) == room, f"a move by hand is reversed: {meeting}")

    def _is_needed(self, room, day):
        return any(closure.room == room and monday_of(day) in closure.days for closure in self.closures)

    def _read_meetings(self):
        history, meetings = self.campus.history, {}
        for name, term in history.terms.items():
            for booking in history.bookings(name):
                if booking.state == DENIED:
                    continue
                self.terms_of_bookings[booking.name] = name
                for position, times, _ in booking.past_placements if booking.ended_seq else booking.placements:
                    for day, start, _ in meetings_of(booking.dated_times(times)):
                        meetings[booking.name, day, start // 60] = self.room_named[term.catalog.ids[position]]
        return meetings

    def _require(self, condition, law):
        if not condition:
            raise BrokenLaw("\n".join([law, *self.script]))

    def _run(self, *words):
        """Return whether a command succeeds. It may be refused, but must be understood."""
        outcome = run_command(*words)
        self.script.append(f"aulario {shlex.join(map(str, words))}  # {outcome.status}, seq {self.campus.history.seq}")
        assert outcome.status in (0, 1), "\n".join([outcome.stderr, *self.script])
        return outcome.status == 0

    def _keeps_meetings(self, *words):
        is_accepted = self._run(*words)
        self._require(self._read_meetings() == self.meetings, "a change of a room moves a meeting")
        return is_accepted

    def _next_name(self):
        return f"B{len(self.script)}"

    def _aim(self, monday):
        """Return a Monday or, often, the date of its week that has the classes of a holiday."""
        targets = [day for term in TERMS for day in self.campus.calendar_of(term).exchanges.values()]
        return self._exchange_random.choice([monday, *(day for day in targets if monday_of(day) == monday)])

    def _book(self, when, *options):
        name = self._next_name()
        return self._run("request", name, 1, 0, "--faculty", 1, "--transaction-id", name, "--when", when, *options)

    def _send_rooms(self, term, rooms, *options):
        rows = [f"{name},{seats},tag{self.room_named[name]}" for name, seats in rooms.items()]
        Path("rooms.csv").write_text("\n".join(["Room,Seats,Equipment", *rows]))
        self.script.append(f"printf '%s\\n' Room,Seats,Equipment {' '.join(rows)} > rooms.csv")
        return self._keeps_meetings("term", "open", term, "--rooms", "rooms.csv", "--yes", *options)

    def _rooms_of(self, term):
        return {room.id: room.seats for room in self.campus.history.terms[term].catalog.current_rooms}

    def _name_of(self, room, term):
        return next(name for name in self._rooms_of(term) if self.room_named[name] == room)

    def _new_name(self, name):
        """Return a name that nothing but the model links to the old one."""
        new_name = f"Hall{len(self.room_named)}"
        self.room_named[new_name] = self.room_named[name]
        return new_name

    def _hours(self):
        hour = self.random.choice(HOURS)
        return f"{hour}-{hour + 2}"

    def _some_days(self, days):
        first, last = sorted(self.random.choices(range(len(days)), k=2))
        return days[first : last + 1]

    def _scope(self, term, days):
        return "--term", term, "--from", days[0], "--until", friday_after(days[-1])

    def _last_seq(self, event_type):
        history = self.campus.history
        return next(seq for seq in range(history.seq, 0, -1) if history.event_type(seq) == event_type)
