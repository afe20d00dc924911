"""Lists that are imported around random talks and closures book or name each meeting, and give no room twice.

The count reads only dates, minutes and names, and shares no code with the product's checks.
"""

from collections import Counter
from datetime import date, timedelta
from pathlib import Path
from random import Random
from typing import NamedTuple

import pytest

from projections.rooms.audit.checker import check_rooms
from projections.rooms.queries.placements import PlacementQuery
from tests.laws.campus import OPEN_TERM, TERM, opened_campus, run_command

FIRST_DAY = date(2035, 9, 3)
WEEK_COUNT = 12
LAST_DAY = FIRST_DAY + timedelta(weeks=WEEK_COUNT, days=-3)
HOLIDAY = FIRST_DAY + timedelta(weeks=5)
WEEKDAYS = "Mo", "Tu", "We", "Th"
SEATS = {"Ash": 30, "Elm": 30, "Oak": 60, "Yew": 60, "Hall": 120, "Ash+Elm": 60}
ROOM_LIST = "Room,Seats,Parts\nAsh,30,\nElm,30,\nOak,60,\nYew,60,\nHall,120,\nAsh+Elm,60,Ash;Elm\n"
OPTIONS = (), ("--keep-rooms",), ("--keep-rooms", "--in-order"), ("--keep-rooms", "--move"), ("--ignore-order",)


class Row(NamedTuple):
    course: str
    students: int
    weekdays: tuple[int, ...]
    hour: int
    room: str

    def __str__(self):
        weekdays = " ".join(WEEKDAYS[weekday] for weekday in self.weekdays)
        return f"{self.course},A,{self.students},{weekdays} {self.hour}:00-{self.hour + 2}:00,{self.room}\n"

    @property
    def meetings(self):
        days = (FIRST_DAY + timedelta(weeks=week, days=day) for week in range(WEEK_COUNT) for day in self.weekdays)
        return {(day, self.hour * 60, self.hour * 60 + 120) for day in days if day != HOLIDAY}


class Registrar:
    def __init__(self, campus, seed):
        self.campus = campus
        self.random = Random(seed)
        self.closures = []
        self.counts = Counter()

    def any_day(self):
        return FIRST_DAY + timedelta(weeks=self.random.randrange(WEEK_COUNT), days=self.random.randrange(len(WEEKDAYS)))

    def any_row(self, course):
        students = self.random.choice((20, 20, 50, 100))
        weekdays = tuple(sorted(self.random.sample(range(len(WEEKDAYS)), self.random.randint(1, 2))))
        room = self.random.choice([room for room, seats in SEATS.items() if seats >= students])
        return Row(course, students, weekdays, self.random.choice((8, 9, 11, 14)), room)

    def book_events(self):
        """Some talks belong to the term, and the others to its year."""
        assert (
            run_command("request", "Fair", 1, 0, "--faculty", 2, "--when", "2036-01-10 8-9", "--open-year").status == 0
        )
        for _ in range(2):
            room = self.random.choice(("Ash", "Oak", "Hall"))
            first = self.any_day()
            last = min(first + timedelta(self.random.randrange(20)), LAST_DAY)
            assert run_command("room", "close", room, "--from", first, "--until", last, "--reason", "works").status == 0
            self.closures.append((room, first, last))
        for number in range(16):
            hour = self.random.choice((8, 10, 13))
            where = "--term", self.random.choice(list(self.campus.history.terms))
            when = "--when", f"{self.any_day()} {hour}:30-{hour + 3}:00"
            room = "--need", self.random.choice(list(SEATS))
            run_command("request", f"Talk {number}", 1, 0, "--faculty", 2, "--new", *where, *when, *room)

    def meetings(self):
        history = self.campus.history
        for term in history.terms:
            query = PlacementQuery(history, term)
            for meeting in query.meetings(query.sections):
                yield meeting.section.program, (meeting.day, meeting.start, meeting.end), meeting.room

    def send(self, rows, *options):
        """Import a list twice, and compare its results with the bookings."""
        Path("list.csv").write_text("Course,Section,Students,Hours,Room\n" + "".join(map(str, rows)))
        words = "import", "list.csv", "--faculty", 1, "--yes", "-o", "json", *options
        talks = {(name, time) for name, time, room in self.meetings() if room and name.startswith("Talk")}
        outcome = run_command(*words)
        assert "previewed" not in outcome.stderr, outcome.stderr
        booked = {(name, time): room for name, time, room in self.meetings() if room}
        assert talks <= booked.keys()
        self.check_no_room_is_given_twice()
        for row, result in zip(rows, outcome.rows, strict=True):
            if result["status"] == "ACCEPTED":
                self.check_meetings_are_booked_or_named(row, result, booked)
        seq = self.campus.history.seq
        run_command(*words)
        assert self.campus.history.seq == seq
        assert check_rooms(self.campus.driver.batches, across_terms=True) == []

    def check_meetings_are_booked_or_named(self, row, result, booked):
        rooms = {time: room for (name, time), room in booked.items() if name == row.course}
        named = set()
        for text in result.get("unplaced", ()):
            day, hours = text.split()
            named.add((date.fromisoformat(day), *(int(each[:2]) * 60 for each in hours.split("-"))))
        assert rooms.keys() | named == row.meetings and named.isdisjoint(rooms), row
        assert all(SEATS[room] >= row.students for room in rooms.values()), row
        assert set(result["rooms"]) == set(rooms.values()), row
        self.counts.update(named=len(named), substitutes=len(set(rooms.values())) - 1)

    def check_no_room_is_given_twice(self):
        users = {}
        for name, (day, start, end), room in self.meetings():
            for part in room.split("+") if room else ():
                assert not any(part == closed and first <= day <= last for closed, first, last in self.closures), name
                for minute in range(start, end):
                    assert users.setdefault((part, day, minute), name) == name, (part, day, minute)


@pytest.mark.seeds(1, 2, 3, 4, 5)
def test_every_listed_meeting_is_booked_or_named(seed):
    dates = "term", "dates", TERM, str(FIRST_DAY), str(LAST_DAY), "--pause", f"{HOLIDAY} Holiday"
    with opened_campus(room_list=ROOM_LIST, setup=(OPEN_TERM, dates)) as campus:
        registrar = Registrar(campus, seed)
        registrar.book_events()
        options = OPTIONS[seed % len(OPTIONS)]
        rows = [registrar.any_row(f"Course {number:02}") for number in range(24)]
        registrar.send(rows[:16], *options)
        # The second list adds rows, and gives others new hours or another room.
        for index in registrar.random.sample(range(16), 6):
            other = registrar.any_row("")
            new_values = {"hour": other.hour} if index % 2 else {"room": "Hall"}
            rows[index] = rows[index]._replace(**new_values)
        registrar.send(rows, *options)
        assert registrar.counts["named"] + registrar.counts["substitutes"], "no class met a taken date"
