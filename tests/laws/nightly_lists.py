"""Draw a term in which one faculty sends a list of classes and a list of exams each night. Only the exams have a name.

The lists never depend on the importer's results. An exam is first listed with at most three weeks
and grows to at most six.
"""

import json
from dataclasses import dataclass, field
from datetime import date, timedelta
from random import Random
from typing import NamedTuple

from tests.laws.campus import FIRST_DAY
from tests.laws.course_list import WEEKDAYS
from tests.laws.exchange_generator import draw_exchange
from tests.laws.timetable import week_of
from tests.naive_calendar import NaiveCalendar

WEEK_COUNT = 14
NEW_EXAM_WEEKS_MAX, EXAM_WEEKS_MAX = 3, 6
COURSES = "Algebra", "Botany", "Civics", "Drama", "Ethics", "French"
CLASSES, EXAMS = "classes", "exams"
WEEKLY, RANGES, DATES = "weekly rows", "ranges", "single dates"
HEADERS = {WEEKLY: "Hours,Weeks", RANGES: "Hours,Dates", DATES: "Date,Start,End"}
SIZES = 20, 25, 45
CLASS_HOURS, EXAM_HOURS = (8, 9, 10, 12), (14, 16, 18)
DURATION_HOURS = 2


def day_in(week, weekday=0):
    return FIRST_DAY + timedelta(weeks=week - 1, days=weekday)


class Slot(NamedTuple):
    """The day and the first hour of a meeting."""

    day: date
    hour: int

    def __str__(self):
        return f"{self.day} (week {week_of(self.day)}) at {self.start}"

    @property
    def start(self):
        return f"{self.hour:02}:00"

    @property
    def end(self):
        return f"{self.hour + DURATION_HOURS:02}:00"


class Entry(NamedTuple):
    """The meetings that a list states for a course, in order."""

    course: str
    size: int
    slots: tuple[Slot, ...]

    @property
    def weeks(self):
        return {week_of(slot.day) for slot in self.slots}

    @property
    def weekly_hours(self):
        weekdays = sorted({slot.day.weekday() for slot in self.slots})
        return f"{' '.join(WEEKDAYS[each] for each in weekdays)} {self.slots[0].start}-{self.slots[0].end}"

    def slots_in(self, form, calendar):
        """Return the meetings that the entry states in a form. A weekly row or a range follows the calendar."""
        if form == DATES:
            return self.slots
        first, last = self.slots[0].day, self.slots[-1].day
        if form == WEEKLY:
            first, last = day_in(week_of(first)), day_in(week_of(last), 6)
        days = calendar.days_of_row({slot.day.weekday() for slot in self.slots}, first, last)
        # A row that lies wholly in a holiday asks for that day.
        days = [day for day in days if day not in calendar.holidays] or days
        return tuple(Slot(day, self.slots[0].hour) for day in days)

    def csv_lines(self, form):
        first, last = self.slots[0].day, self.slots[-1].day
        if form == WEEKLY:
            times = [f"{self.weekly_hours},{week_of(first)}-{week_of(last)}"]
        elif form == RANGES:
            times = [f"{self.weekly_hours},{first}..{last}"]
        else:
            times = [f"{slot.day},{slot.start},{slot.end}" for slot in self.slots]
        return [f"{self.course},1,{self.size},{each}" for each in times]

    def json_rows(self, form):
        first, last = self.slots[0].day, self.slots[-1].day
        if form == WEEKLY:
            times = [{"hours": self.weekly_hours, "weeks": f"{week_of(first)}-{week_of(last)}"}]
        elif form == RANGES:
            times = [{"hours": self.weekly_hours, "from": str(first), "until": str(last)}]
        else:
            times = [{"on": str(slot.day), "hours": f"{slot.start}-{slot.end}"} for slot in self.slots]
        return [{"faculty": 1, "program": self.course, "group": 1, "seats": self.size} | each for each in times]


class NightlyList(NamedTuple):
    """A list as it is sent before the first meeting of `day`.

    `exchanges` are the holidays that have been announced by then, each with the date on which its classes meet.
    """

    kind: str
    form: str
    is_json: bool
    releases_missing: bool = False
    day: date = FIRST_DAY
    entries: tuple[Entry, ...] = ()
    exchanges: tuple[tuple[date, date], ...] = ()

    @property
    def name(self):
        return EXAMS if self.kind == EXAMS else ""

    @property
    def json_rows(self):
        return [row for entry in self.entries for row in entry.json_rows(self.form)]

    @property
    def text(self):
        if self.is_json:
            lines = list(map(json.dumps, self.json_rows))
        else:
            lines = [f"Course,Section,Students,{HEADERS[self.form]}"]
            lines += [line for entry in self.entries for line in entry.csv_lines(self.form)]
        return "\n".join(lines) + "\n"

    def meetings_in(self, calendar):
        return {(entry.course, slot) for entry in self.entries for slot in entry.slots_in(self.form, calendar)}

    @property
    def courses(self):
        return {entry.course for entry in self.entries}


@dataclass
class Course:
    name: str
    size: int
    weekdays: list[int]
    hour: int
    first_week: int
    last_week: int
    has_class: bool = True
    exams: list[Slot] = field(default_factory=list)
    exam_size: int = 0
    had_exams: bool = False

    @property
    def meetings(self):
        weeks = range(self.first_week, self.last_week + 1) if self.has_class else ()
        return [Slot(day_in(week, weekday), self.hour) for week in weeks for weekday in self.weekdays]


class NightlyGenerator:
    """Only some nights are drawn, because an unchanged list adds little. Many lie in the last weeks of a class."""

    def __init__(self, seed):
        self.random = random = Random(seed)
        self.today = day_in(0)
        self.twice_weekly_share = random.choice((0, 0, 0.4))
        self.last_meeting_share = random.choice((0, 0.4, 1))
        self.courses = [self._new_course(name) for name in COURSES[: random.randint(2, len(COURSES))]]
        form = random.choice((WEEKLY, RANGES, DATES, DATES))
        self.classes = NightlyList(CLASSES, form, is_json=random.random() < 0.25)
        self.exams = NightlyList(EXAMS, DATES, is_json=random.random() < 0.25)
        self.omits_past = {
            CLASSES: form == DATES or (form == RANGES and random.random() < 0.3),
            EXAMS: random.random() < 0.5,
        }
        self.release_share = random.choice((0, 0.5, 1, 1))
        # With their own random numbers, exchanges leave the courses of a seed as they are.
        self._exchange_random = Random(f"exchanges {seed}")
        self._exchange_share = self._exchange_random.choice((0, 0.25))
        self.exchanges = ()

    def draw_lists(self):
        nights = self._draw_nights()
        first_exam_night = self.random.choice((nights[0], self.random.choice(nights)))
        lists = []
        for self.today in nights:
            self._change_exchanges()
            for course in self.courses:
                if self.today != nights[0] and self.random.random() < 0.2:
                    self._change_class(course)
                if self.today >= first_exam_night and self.random.random() < 0.4:
                    self._change_exams(course)
            tonight = [self._fill(self.classes), self._fill(self.exams)]
            self.random.shuffle(tonight)
            lists += [each for each in tonight if each.entries]
        return lists

    def _change_exchanges(self):
        """Announce, move or withdraw the term's exchange, as long as both its dates are still to come."""
        random = self._exchange_random
        share = self._exchange_share * (1 if self.exchanges else 2)
        mondays = [day_in(week) for week in range(max(week_of(self.today), 1) + 2, WEEK_COUNT)]
        has_begun = any(min(days) <= self.today for days in self.exchanges)
        if random.random() >= share or has_begun or not mondays:
            return
        exchange = draw_exchange(random, mondays, day_in(WEEK_COUNT - 1, 5))
        self.exchanges = () if self.exchanges and random.random() < 0.5 else (exchange,)

    def _draw_nights(self):
        half = WEEK_COUNT // 2
        weeks = [*self.random.sample(range(1, WEEK_COUNT - 2), 3), half, *range(WEEK_COUNT - 2, WEEK_COUNT + 1)]
        days = {day_in(week, self.random.choice((0, 0, 1, 2, 3))) for week in weeks}
        return sorted({day_in(0), day_in(WEEK_COUNT), *days})

    def _new_course(self, name):
        random, half = self.random, WEEK_COUNT // 2
        weeks = random.choices([(1, WEEK_COUNT), (1, half), (half + 1, WEEK_COUNT)], (6, 2, 1))[0]
        weekdays = self._draw_weekdays(2 if random.random() < self.twice_weekly_share else 1)
        return Course(name, random.choice(SIZES), weekdays, random.choice(CLASS_HOURS), *weeks)

    def _draw_weekdays(self, count):
        return sorted(self.random.sample(range(5), count))

    def _coming(self, slots):
        return [slot for slot in slots if slot.day >= self.today]

    def _change_class(self, course):
        coming = self._coming(course.meetings)
        if not coming:
            return
        match self.random.choice(("shorten", "hours", "weekday", "size", "leave")):
            case "shorten":
                course.last_week = week_of(self.random.choice(coming).day)
            case "hours":
                course.hour = self.random.choice(CLASS_HOURS)
            case "weekday":
                course.weekdays = self._draw_weekdays(len(course.weekdays))
            case "size":
                course.size = self.random.choice(SIZES)
            case "leave":
                course.has_class = False

    def _change_exams(self, course):
        if not course.had_exams:
            self._announce_exams(course)
            return
        coming = self._coming(course.exams)
        change = self.random.choice(("add", "add", "add", "postpone", "postpone", "leave"))
        if change == "add" and course.exams:
            room_to_grow = EXAM_WEEKS_MAX - len(course.exams)
            self._add_tests(course, min(self.random.randint(1, 2), room_to_grow))
        elif change == "postpone" and coming:
            self._postpone(course, self.random.choice(coming))
        elif change == "leave":
            course.exams = []

    def _announce_exams(self, course):
        coming = self._coming(course.meetings)
        if not coming:
            return
        course.had_exams = True
        course.exam_size = self.random.choice((course.size, course.size, max(SIZES)))
        if self.random.random() < 0.5:
            self._add_tests(course, self.random.randint(1, NEW_EXAM_WEEKS_MAX))
        elif self.random.random() < self.last_meeting_share:
            course.exams = [coming[-1]]
        else:
            course.exams = [self._draw_slot(self.random.choice((course.last_week, WEEK_COUNT)))]

    def _add_tests(self, course, count):
        """Tests often keep their weekday and hour, and then look like a class."""
        weeks = self._weeks_without_exam(course, week_of(self.today))
        for week in self.random.sample(weeks, min(count, len(weeks))):
            slot = self._draw_slot(week)
            if course.exams and self.random.random() < 0.7:
                usual = course.exams[0]
                slot = Slot(max(day_in(week, usual.day.weekday()), self.today), usual.hour)
            course.exams.append(slot)

    def _postpone(self, course, slot):
        course.exams.remove(slot)
        week = self.random.choice(self._weeks_without_exam(course, week_of(slot.day))[:3])
        course.exams.append(max(self._draw_slot(week), slot))

    def _weeks_without_exam(self, course, first_week):
        taken = {week_of(slot.day) for slot in course.exams}
        return [week for week in range(max(first_week, 1), WEEK_COUNT + 1) if week not in taken]

    def _draw_slot(self, week):
        [weekday] = self._draw_weekdays(1)
        return Slot(max(day_in(week, weekday), self.today), self.random.choice(EXAM_HOURS))

    def _fill(self, empty_list):
        entries = []
        for course in self.courses:
            if empty_list.kind == CLASSES:
                size, slots = course.size, course.meetings
                if empty_list.form == DATES and slots:
                    slots = Entry(course.name, size, tuple(slots)).slots_in(WEEKLY, self._announced_calendar())
            else:
                size, slots = course.exam_size, sorted(course.exams)
            if self.omits_past[empty_list.kind]:
                slots = self._coming(slots)
            if slots:
                entries.append(Entry(course.name, size, tuple(slots)))
        releases_missing = self.random.random() < self.release_share
        return empty_list._replace(
            day=self.today, entries=tuple(entries), releases_missing=releases_missing, exchanges=self.exchanges
        )

    def _announced_calendar(self):
        return NaiveCalendar(FIRST_DAY, day_in(WEEK_COUNT, 4), dict(self.exchanges), self.exchanges)
