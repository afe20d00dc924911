"""A list of courses or exams as plain data, and what its rows ask for, without the importer's arithmetic.

The cell `Dates` has single dates and ranges, as in `2035-09-03..2035-09-24 2035-10-08`. Each is a line of the file.
"""

import csv
from collections import defaultdict
from datetime import date, timedelta
from functools import cache
from io import StringIO
from itertools import product
from typing import NamedTuple

from tests.laws.campus import FIRST_DAY, Campus
from tests.laws.timetable import DETAILS, PEOPLE, ROOM, SIZE, TIME, section_of

WEEKDAYS, WEEK_COUNT = ("Mo", "Tu", "We", "Th", "Fr", "Sa", "Su"), 6
RANGE, SINGLE_DATES, MIXED = "a range", "single dates", "a range and single dates"
ASPECTS_OF_COLUMN = {
    "Hours": (TIME, ROOM, PEOPLE, SIZE), "Weeks": (TIME, ROOM, PEOPLE, SIZE), "Date": (TIME, ROOM, PEOPLE, SIZE),
    "Students": (SIZE, ROOM), "accounts": (PEOPLE,), "Instructor": (DETAILS,), "Course": (DETAILS,),
    "Title": (DETAILS,), "Room": (ROOM,), "Needs": (ROOM,), "Labs": (ROOM,), "Faculty": (ROOM,),
    "Taught with": (ROOM, SIZE, DETAILS, PEOPLE), "Section": (), "CRN": (), "Status": (),
    "Dates": (TIME, ROOM, PEOPLE, SIZE),
}  # fmt: skip


def times_of(hours, weeks="", calendar=None):
    """Return the day, start and end of each meeting at hours such as `Mo We 8-10`, in weeks such as `1-3`."""
    numbers = list(map(int, weeks.split("-"))) if weeks else [1, WEEK_COUNT]
    first = FIRST_DAY + timedelta(weeks=numbers[0] - 1)
    last = FIRST_DAY + timedelta(weeks=numbers[-1], days=-1)
    return _times_between(calendar or Campus.current.calendar, hours, first, last)


@cache
def _times_between(calendar, hours, first, last):
    *days, clock = hours.split()
    parts = (text.partition(":") for text in clock.split("-"))
    start, end = (int(hour) * 60 + int(minute or 0) for hour, _, minute in parts)
    if days[0] not in WEEKDAYS:
        return frozenset([(date.fromisoformat(days[0]), start, end)])
    weekdays = [WEEKDAYS.index(day) for day in days]
    return frozenset((day, start, end) for day in calendar.days_of_row(weekdays, first, last))


def weekly_hours_of(day, clock):
    """Return the weekly hours that include a date's meeting."""
    return f"{WEEKDAYS[Campus.current.calendar.weekday_on(day)]} {clock}"


def times_of_row(row):
    if not row.get("Dates"):
        return times_of(f"{row.get('Date', '')} {row['Hours']}", row.get("Weeks", ""))
    times = set()
    for text in row["Dates"].split():
        if ".." in text:
            times |= _times_between(Campus.current.calendar, row["Hours"], *map(date.fromisoformat, text.split("..")))
        else:
            times |= times_of(f"{text} {row['Hours'].split()[-1]}")
    return times


def with_dates(row, spelling, omitted_days=(), first_day=date.min):
    """Return a weekly row with dates instead of weeks, from `first_day` on. A range cannot omit days."""
    days = sorted(day for day, _, _ in times_of_row(row | {"Dates": ""}) if day >= first_day)
    range_length = {RANGE: len(days), SINGLE_DATES: 0, MIXED: len(days) * 2 // 3}[spelling]
    texts = [f"{days[0]}..{days[range_length - 1]}"] if range_length else []
    texts += [str(day) for day in days[range_length:] if day not in omitted_days]
    return row | {"Weeks": "", "Dates": " ".join(texts)}


def lines_of_row(row):
    """Return a row for each of a row's ranges and single dates."""
    lines = []
    for text in row.get("Dates", "").split():
        hours = row["Hours"]
        if ".." not in text:
            hours = f"{WEEKDAYS[date.fromisoformat(text).weekday()]} {hours.split()[-1]}"
        lines.append(row | {"Dates": text, "Hours": hours})
    return lines or [row]


def times_in_breaks(rows, holidays):
    """Return the meetings of the dated lines that lie wholly in breaks, and so ask for those days."""
    lines = [line for row in rows if row.get("Dates") for line in lines_of_row(row)]
    found = set()
    for times in map(times_of_row, lines):
        if all(day in holidays for day, _, _ in times):
            found |= times
    return found


def overlap(one, other):
    """Return whether two rows meet at the same time."""
    pairs = product(times_of_row(one), times_of_row(other))
    return any(first[0] == second[0] and first[1] < second[2] and second[1] < first[2] for first, second in pairs)


def section_of_row(row):
    return section_of(f"{row['Course']} {row['Section']}", row.get("Title"))


class CourseList(NamedTuple):
    """`rows` may have values that `columns` leaves out. `options` are those of `aulario import`."""

    rows: list[dict]
    columns: list[str]
    options: list[str]

    @property
    def kind(self):
        return "exams" if "Date" in self.columns else "classes"

    @property
    def name(self):
        return "exams" if self.kind == "exams" else ""

    @property
    def lines(self):
        return [line for row in self.rows for line in lines_of_row(row)] if "Dates" in self.columns else self.rows

    @property
    def text(self):
        text = StringIO()
        writer = csv.DictWriter(text, self.columns, extrasaction="ignore", lineterminator="\n")
        writer.writeheader()
        writer.writerows(self.lines)
        return text.getvalue()

    @property
    def sections(self):
        """The rows that ask for a room, by section, as they are in the file."""
        sections = {}
        for row in self.rows:
            cells = {column: row.get(column, "") for column in self.columns}
            if "Dates" in cells:  # a row with neither dates nor weeks then meets in every week
                cells.setdefault("Weeks", "")
            if cells.get("Status") != "Cancelled":
                sections.setdefault(section_of_row(cells), []).append(cells)
        return sections

    def covered_faculties(self, section):
        """Return the faculties whose bookings of a section the list covers. A cancelled row covers only its own."""
        faculties = {row["Faculty"] for rows in self.sections.values() for row in rows}
        return faculties | {row["Faculty"] for row in self.rows if section_of_row(row) == section}

    def conflicts_in(self, outcome):
        """Return the reason for each conflict that an import of this list reports, by section."""
        conflicts = (result for result in outcome.rows if result["change"] == "conflicting")
        return {section_of_row(self.lines[result["line"] - 2]): result.get("reason") for result in conflicts}

    def possible_partners(self, section):
        """Return the listed sections that could be cross-listed with this one, including itself."""
        links = defaultdict(set)
        for name, rows in self.sections.items():
            for row, column in product(rows, ("Room", "Taught with")):
                *days, clock = row["Hours"].split()
                if row.get(column):
                    links[name].update((day, clock, row[column]) for day in days or [""])
        return {section} | {name for name in self.sections if links[name] & links[section]}


def changed_aspects(old_rows, new_rows, today):
    """Return the aspects that a section's changed cells name. A column that is left out names none."""
    aspects = set()
    for column in new_rows[0]:
        if _values_of(old_rows, column, today) != _values_of(new_rows, column, today):
            aspects.update(ASPECTS_OF_COLUMN[column])
    return aspects


def _values_of(rows, column, today):
    """A value belongs to the meetings of its row. Omitting the dates that are over is no change."""
    if column == "Dates":
        lines = [line for row in rows if row.get("Dates") for line in lines_of_row(row)]
        return sorted(
            (time, ".." in line["Dates"]) for line in lines for time in times_of_row(line) if time[0] >= today
        )
    return sorted((row["Hours"], str(row.get(column))) for row in rows)
