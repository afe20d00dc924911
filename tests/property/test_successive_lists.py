"""Generated lists are sent one after another, with bookings and corrections made by hand in between.

The expected meetings are plain sets of dates and hours, computed here without the importer's date arithmetic.
"""

from __future__ import annotations

from datetime import date, timedelta
from random import Random
from typing import NamedTuple

import pytest

from projections.rooms.commands import ACCEPTED, Amendment, CorrectPlacements, Release, TermChangeResult
from projections.rooms.domain.meeting_times import hours_of, weeks_of
from tests.unit.rooms.planning.campus import TERM
from tests.unit.rooms.planning.registrar import OPERATOR, Registrar

FIRST_DAY, EXAM_WEEK = date(2026, 8, 31), 16
DAYS = ("MO", "TU", "WE")
SECTIONS = [f"{course} {group}" for course in ("Art", "Law", "Bio") for group in "AB"]
HEADER = "Course,Section,Students,Hours,Weeks,Title,Needs\n"
SERIES_WEEKS = ((1, 16), (1, 7), (5, 12), (9, 16))


class Row(NamedTuple):
    seats: int
    slot: tuple[int, int]
    weeks: tuple[int, int]
    title: str
    needs: str

    @property
    def hours(self):
        return f"{DAYS[self.slot[0]]} {self.slot[1]:02}:00-{self.slot[1] + 2:02}:00"

    def line(self, name):
        weeks = "" if self.weeks == (1, 16) else "-".join(map(str, self.weeks))
        return f"{name.replace(' ', ',')},{self.seats},{self.hours},{weeks},{self.title},{self.needs}"

    def meetings(self, today):
        first, last = self.weeks
        weeks = [week for week in range(first, last + 1) if week != EXAM_WEEK or first == last]
        days = (FIRST_DAY + timedelta(weeks=week - 1, days=self.slot[0]) for week in weeks)
        return {(day, self.slot[1] * 60) for day in days if day >= today}


class Story:
    """`rows` is the list, and `corrected` has the fields of each transaction that were changed by hand."""

    def __init__(self, seed):
        self.random, self.registrar = Random(seed), Registrar(has_dates=True)
        self.today = FIRST_DAY - timedelta(days=self.random.choice((30, 3)))
        self.rows, self.hand_ids, self.corrected, self.sent = {}, set(), {}, {}

    def value(self, field, name):
        is_exam = name.startswith("Bio")
        choices = {
            "seats": (20, 28, 35, 60, 200),
            "slot": [(day, hour) for day in range(3) for hour in (8, 9, 12)],
            "weeks": ((8, 8), (12, 12), (16, 16)) if is_exam else SERIES_WEEKS,
            "title": ("", "One", "Two"),
            "needs": ("", "", "", "pc"),
        }
        return self.random.choice(choices[field])

    def row(self, name):
        return Row(*(self.value(field, name) for field in Row._fields))

    def edit_list(self):
        for name in self.random.sample(SECTIONS, self.random.randint(1, 4)):
            if name not in self.rows:
                self.rows[name] = self.row(name)
            elif self.random.random() < 0.2 and len(self.rows) > 2:
                del self.rows[name]
            else:
                fields = self.random.sample(Row._fields, self.random.randint(1, 2))
                self.rows[name] = self.rows[name]._replace(**{field: self.value(field, name) for field in fields})
        self.rows = dict(self.random.sample(sorted(self.rows.items()), len(self.rows)))

    def book_by_hand(self):
        name = self.random.choice(SECTIONS)
        row = self.row(name)
        weeks = weeks_of([str(row.weeks[0])]) if self.random.random() < 0.5 else 0
        self.hand_ids.add(self.registrar.book(name, row.seats, row.hours, weeks=weeks, since=str(self.today)))

    def correct_by_hand(self):
        if not (sections := self.bookings()):
            return
        section = self.random.choice(list(sections.values()))
        row, field = self.row(section.name), self.random.choice(("seats", "slot", "title", "meeting", "release"))
        if field == "release":
            self.registrar.driver.do(Release(section.transaction_id, 1, OPERATOR, "by hand", str(self.today)))
            return
        days = [str(day) for day, _ in sorted(self.meetings(section))] if field == "meeting" else []
        day = self.random.choice(days) if days else ""
        values = {
            "seats": {"seats": row.seats}, "slot": {"hours": hours_of([row.hours])}, "meeting": {"cancels": True},
            "title": {"details": (("title", row.title),)},
        }  # fmt: skip
        amendments = (Amendment(1, section.transaction_id, **values[field]),)
        command = CorrectPlacements(
            f"hand-{self.registrar.seq}", TERM, OPERATOR, "by hand", amendments=amendments, since=str(self.today),
            first=day, last=day,
        )  # fmt: skip
        if (day or field != "meeting") and isinstance(self.registrar.driver.do(command), TermChangeResult):
            self.corrected.setdefault(section.transaction_id, set()).add(field)

    def bookings(self):
        return {section.transaction_id: section for section in self.registrar.sections()}

    def meetings(self, section):
        occurrences = (meeting for _, when in section.placements for meeting in when.occurrences())
        return {(meeting.day, meeting.start) for meeting in occurrences if meeting.day >= self.today}

    def send(self):
        registrar, before = self.registrar, self.bookings()
        text = "\n".join(row.line(name) for name, row in self.rows.items())
        options = {
            "replaces": self.random.choice((None, True)), "releases_missing": self.random.random() < 0.3,
            "again": True, "since": str(self.today),
        }  # fmt: skip
        preview = registrar.send(text, HEADER, **options)
        after, report = self.bookings(), registrar.report
        for transaction_id in self.hand_ids & before.keys():
            assert after[transaction_id] == before[transaction_id], "a booking made by hand has changed"
        for (name, row), result in zip(self.rows.items(), report.rows, strict=True):
            self.check_row(row, result, before, after, is_unchanged=self.sent.get(name) == (row, result.transaction_id))
            self.sent[name] = (row, result.transaction_id) if result.status == ACCEPTED else None
        reported = {result.transaction_id for result in (*report.rows, *report.missing)}
        reported |= {booking.transaction_id for row in preview.rows if row.conflict for booking in row.former}
        reported |= {booking.transaction_id for booking in preview.unlisted}
        for transaction_id, section in after.items():
            assert transaction_id in reported | self.hand_ids or not self.meetings(section), "a stale booking is hidden"
        # A change that found no room may find one that the same import freed.
        if not any(row.is_refused and not row.conflict for row in preview.rows):
            seq = registrar.seq
            registrar.send(text, HEADER, **options)
            assert registrar.seq == seq, "an unchanged list has written an event"

    def check_row(self, row, result, before, after, *, is_unchanged):
        transaction_id = result.transaction_id
        if is_unchanged and transaction_id in before:
            assert after[transaction_id] == before[transaction_id], "an unchanged row has changed its booking"
        if result.status != ACCEPTED:
            assert result.reason
            return
        section, corrected = after[transaction_id], self.corrected.setdefault(transaction_id, set())
        if result.former_rooms and transaction_id not in before:  # a new request inherits the corrections
            corrected.update(*(self.corrected.get(old_id, ()) for old_id in before.keys() - after.keys()))
        assert section.fit.seats == row.seats or "seats" in corrected
        assert section.fit.title == row.title or "title" in corrected or transaction_id in self.hand_ids
        if not corrected & {"slot", "meeting"}:
            assert self.meetings(section) == row.meetings(self.today)
        assert {
            room for room, when in section.placements if self.meetings(section._replace(placements=[(room, when)]))
        } <= set(result.rooms)

    def run(self):
        for _ in range(6):
            self.edit_list()
            self.send()
            for _ in range(self.random.randint(0, 3)):
                self.random.choice((self.book_by_hand, self.correct_by_hand, self.correct_by_hand))()
            self.today += timedelta(days=self.random.choice((0, 1, 9, 16)))


@pytest.mark.parametrize("seed", range(30))
def test_bookings_follow_the_list_and_nothing_made_by_hand_is_lost(seed):
    Story(seed).run()


@pytest.mark.prove
def test_many_more_lists():
    for seed in range(30, 1_000):
        Story(seed).run()
