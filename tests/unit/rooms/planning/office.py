"""Send lists and edit their bookings with the real commands, in a term of ten weeks."""

import csv
from contextlib import contextmanager
from datetime import timedelta
from pathlib import Path

from ops.config.time_zone import current_moment
from ops.services.imports.questions import open_questions
from tests.laws.campus import FIRST_DAY, NEW_VERSION, TERM, opened_campus, run_command
from tests.laws.timetable import read_timetable

WEEKS = range(1, 11)
WEEKDAYS = "Mo", "Tu", "We", "Th", "Fr"
HEADER = "Course,Section,Students,Hours,Start Date,End Date,Room\n"
KEEP = "--keep-rooms", "--release-missing"


def day(week, weekday="Mo"):
    return FIRST_DAY + timedelta(weeks=week - 1, days=WEEKDAYS.index(weekday))


def ranged(course, hours, weeks=WEEKS, *, students=20, room=""):
    """Return one row, with a range of dates."""
    return f"{course},1,{students},{hours},{day(weeks[0])},{day(weeks[-1], 'Fr')},{room}\n"


def dated(course, hours, weeks=WEEKS, *, students=20, room=""):
    """Return a row for each meeting."""
    *weekdays, time = hours.split()
    rows = []
    for week in weeks:
        for weekday in weekdays:
            rows.append(f"{course},1,{students},{weekday} {time},{day(week, weekday)},{day(week, weekday)},{room}\n")
    return "".join(rows)


class Office:
    """The classrooms are Small (30 seats), Medium (50) and Large (90). `results` are the latest import's."""

    def __init__(self, campus):
        self.campus = campus
        self.results = []
        self.status = 0

    def advance(self, week, weekday="Mo"):
        self.campus.connect(f"{day(week, weekday)} 05:00")

    def run(self, *words):
        outcome = run_command(*words)
        assert outcome.status == 0, outcome

    def send(self, rows, *options, header=HEADER):
        """Import a list, check that repeating it logs nothing, and return what happened to each row."""
        Path("list.csv").write_text(header + rows)
        faculty = () if "Faculty" in header else ("--faculty", 1)
        words = "import", "list.csv", *faculty, "--yes", "-o", "json", *NEW_VERSION, *options
        outcome = run_command(*words)
        self.results, self.status = outcome.rows, outcome.status
        seq = self.campus.history.seq
        repeated = run_command(*words)
        assert self.campus.history.seq == seq, repeated
        return [result["change"] for result in self.results]

    def booking(self, course, date):
        return self.campus.history.booking_by_number(self.meetings(course, date)[0].number)

    def cancel(self, course, date):
        self.run("release", self.booking(course, date).transaction_id, "--faculty", 1, "--on", date, "--reason", "ill")

    def reschedule(self, course, date, when):
        self.run("change", self.booking(course, date).transaction_id, "--on", date, "--when", when)

    def change(self, course, *options, week=WEEKS[-1]):
        """Change the booking that has a course's first meeting in a week."""
        meeting = next(each for each in self.meetings(course) if each.day >= day(week))
        self.run("change", self.booking(course, meeting.day).transaction_id, *options)

    def questions(self):
        """Return the name, cause and fields of each open question."""
        asked = open_questions(self.campus.history, TERM, current_moment())
        return [(each.booking.name, each.question.cause, *each.fields) for each in asked]

    def meetings(self, course, date=None):
        timetable = read_timetable(self.campus.history)
        return [each for each in timetable if each.section.startswith(course[:3]) and date in (None, each.day)]

    def rooms(self, course, date):
        return [room for meeting in self.meetings(course, date) for room in meeting.rooms]

    def times(self, course, week):
        """Return the weekday and first hour of each meeting in a week."""
        meetings = [each for each in self.meetings(course) if day(week) <= each.day < day(week + 1)]
        return [f"{WEEKDAYS[each.day.weekday()]} {each.start // 60}" for each in meetings]


@contextmanager
def opened_office():
    with opened_campus() as campus:
        office = Office(campus)
        office.run("term", "dates", TERM, day(1), day(WEEKS[-1], "Fr"))
        yield office


WEEKLY = ranged("Art", "Mo 8-10", room="Small")


def rooms_written_back():
    rows = list(csv.reader(run_command("allocations", "--into", "list.csv").stdout.splitlines()))
    return [row[len(HEADER.split(","))] for row in rows[1:]]


def book_and_reschedule(office):
    office.send(WEEKLY, *KEEP)
    office.reschedule("Art", day(4), f"{day(4, 'We')} 14-16")
