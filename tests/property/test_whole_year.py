"""Random bookings, closures, renames and dates in overlapping terms and their year never give a room twice.

The count knows which names belong to one room, and shares no code with the checks of the product.
"""

from datetime import date, timedelta
from pathlib import Path
from random import Random

import pytest

from projections.rooms.queries.placements import PlacementQuery
from tests.laws.campus import TERM, opened_campus, run_command

pytestmark = pytest.mark.slow

SPELLINGS = {
    "oak": ("Oak", "OAK", "Oak Hall"),
    "elm": ("Elm", "ELM", "Old Elm"),
    "101": ("101", "Main 101", "MAIN 101"),
}
"""The names under which a list may have each room."""

FIRST_DAY = date(2035, 9, 3)
DAY_COUNT = 70
TERMS = {TERM: (0, 25), "Block": (14, 32), "Spring": (49, 67)}
"""The first and last day of each term, counted from FIRST_DAY. No term has the days 33 to 48."""

STEP_COUNT = 70


def day(number):
    return FIRST_DAY + timedelta(number)


class Registrar:
    """Runs random commands, of which many are refused."""

    def __init__(self, campus, seed):
        self.campus = campus
        self.random = Random(seed)
        self.room_by_name = {name: room for room, names in SPELLINGS.items() for name in names}
        self.today = -10
        self.commands = []
        for term, (first, last) in TERMS.items():
            assert self.send_rooms(term, [names[0] for names in SPELLINGS.values()])
            assert self.run("term", "dates", term, day(first), day(last))
            assert self.request("--term", term, "--when", "Tu 8-9")

    def run(self, *words):
        outcome = run_command(*words)
        self.commands.append(f"{' '.join(map(str, words))} -> {outcome.status}")
        return outcome.status == 0

    def send_rooms(self, term, names, *options):
        Path("rooms.csv").write_text("Room,Building,Seats\n" + "".join(f"{name},Main,40\n" for name in names))
        return self.run("term", "open", term, "--rooms", "rooms.csv", "--yes", *options)

    def names_in(self, term):
        return [room.id for room in self.campus.history.terms[term].catalog.current_rooms]

    def any_term(self):
        return self.random.choice([name for name in self.campus.history.terms if not name.startswith("Year")])

    def any_days(self):
        first = self.random.randrange(max(self.today, 0), DAY_COUNT)
        return day(first), day(first + self.random.randrange(30))

    def any_hours(self):
        start = self.random.choice((8, 9))
        return f"{start}:{self.random.choice(('00', '30'))}-{start + 2}:00"

    def request(self, *options):
        return self.run("request", f"Course {len(self.commands)}", 1, 0, "--faculty", 1, "--new", *options)

    def book_weekly(self):
        return self.request("--term", self.any_term(), "--when", f"Mo {self.any_hours()}")

    def book_by_dates(self):
        first, last = self.any_days()
        return self.request("--when", f"Mo {self.any_hours()}", "--from", first, "--until", last, "--open-year")

    def close(self):
        first, last = self.any_days()
        name = self.random.choice(self.names_in(TERM))
        options = "--from", first, "--until", last, "--move", "--allow-unplaced", "--across-terms", "--yes"
        if not self.run("room", "close", name, *options, "--reason", "works"):
            return False
        for term, meeting in self.meetings():
            is_in_room = self.room_by_name[meeting.room] == self.room_by_name[name]
            assert not (is_in_room and first <= meeting.day <= last), self.report(f"{term} meets in a closed room")
        return True

    def reopen(self):
        name = self.random.choice(self.names_in(TERM))
        return self.run("room", "reopen", name, "--return", "--across-terms", "--reason", "finished")

    def rename(self):
        term = self.any_term()
        names = self.names_in(term)
        old = self.random.choice(names)
        room = self.room_by_name[old]
        new = self.random.choice((*SPELLINGS[room], f"Donor{len(self.commands)}"))
        self.room_by_name[new] = room
        options = ("--all-terms",) if self.random.random() < 0.6 else ()
        new_names = [new if name == old else name for name in names]
        return new != old and self.send_rooms(term, new_names, "--renamed", f"{old}={new}", *options)

    def open_term(self):
        term = f"Short {len(self.commands)}"
        names = [
            self.random.choice((name, name, SPELLINGS[self.room_by_name[name]][0].upper()))
            for name in self.names_in(TERM)
        ]
        return self.send_rooms(term, names) and self.run("term", "dates", term, *self.any_days())

    def change_last_day(self):
        term = self.any_term()
        calendar = self.campus.history.terms[term].calendar_at(self.campus.history.seq)
        if calendar is None:
            return self.run("term", "dates", term, *self.any_days())
        return self.run(
            "term", "dates", term, calendar.first, calendar.last + timedelta(self.random.choice((-7, 7, 14)))
        )

    def undo(self):
        return self.run("room", "undo", "--reason", "a mistake")

    def wait(self):
        self.today += self.random.randrange(1, 8)
        self.campus.connect(f"{day(self.today)} {self.random.choice(('07:00', '10:15'))}")
        return True

    def meetings(self):
        for term in self.campus.history.terms:
            query = PlacementQuery(self.campus.history, term)
            for meeting in query.meetings((*query.sections, *query.released_sections)):
                if meeting.room is not None:
                    yield term, meeting

    def check_no_room_is_given_twice(self):
        bookings = {}
        for term, meeting in self.meetings():
            booking = term, meeting.section.name, meeting.room
            for minute in range(meeting.start, meeting.end):
                other = bookings.setdefault((self.room_by_name[meeting.room], meeting.day, minute), booking)
                assert other == booking, self.report(f"{other} and {booking} meet on {meeting.day}")

    def report(self, problem):
        return "\n".join((*self.commands, problem))


WEIGHTS = {
    Registrar.book_weekly: 4,
    Registrar.book_by_dates: 5,
    Registrar.close: 2,
    Registrar.reopen: 2,
    Registrar.rename: 4,
    Registrar.open_term: 1,
    Registrar.change_last_day: 1,
    Registrar.undo: 1,
    Registrar.wait: 1,
}


@pytest.mark.seeds(1, 2, 3, 4)
def test_no_room_is_given_twice_in_overlapping_terms_and_their_year(seed):
    with opened_campus(setup=()) as campus:
        registrar = Registrar(campus, seed)
        if seed % 2:  # other histories open the year later, after some renames
            assert registrar.request("--when", f"{day(35)} 8-10", "--open-year")
        for step in registrar.random.choices(list(WEIGHTS), list(WEIGHTS.values()), k=STEP_COUNT):
            step(registrar)
            registrar.check_no_room_is_given_twice()
