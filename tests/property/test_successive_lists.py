"""Generated lists are sent one after another, with bookings, corrections and undos by hand in between.

The expected meetings are plain sets of dates and hours, computed here without the importer's date arithmetic.
"""

from collections import Counter
from datetime import date, timedelta
from random import Random
from typing import NamedTuple
from unittest.mock import ANY

import pytest

from projections.rooms.commands import ACCEPTED, DENIED, Amendment, CorrectPlacements, Release, TermChangeResult
from projections.rooms.domain.meeting_times import parse_meeting_times, parse_week_ranges
from projections.rooms.domain.origin import Origin
from tests.unit.rooms.planning.campus import TERM
from tests.unit.rooms.planning.registrar import OPERATOR, Registrar

FIRST_DAY, EXAM_WEEK = date(2026, 8, 31), 16
DAYS = ("MO", "TU", "WE")
SECTIONS = [f"{course} {group}" for course in ("Art", "Law", "Bio") for group in "AB"]
HEADER = "CRN,Course,Section,Students,Hours,Weeks,Title,Needs,Classrooms,Room,Faculty\n"
SERIES_WEEKS = ((1, 16), (1, 7), (5, 12), (9, 16))
BESIDE_CLASSES = ("beside_classes", "yes")
OPERATIONS = {
    "rename", "shorten", "add feature", "change room", "replace", "carry exception", "cancel", "reschedule",
    "change faculty", "place by hand", "undo", "return",
}  # fmt: skip


def crn_of(section):
    return str(50_100 + SECTIONS.index(section))


class Row(NamedTuple):
    seats: int
    slot: tuple[int, int]
    weeks: tuple[int, int]
    title: str
    needs: str
    suffix: str
    classrooms: int
    room: str
    faculty_id: int

    def name(self, section):
        return section.replace(" ", f"{self.suffix} ")

    @property
    def hours(self):
        return f"{DAYS[self.slot[0]]} {self.slot[1]:02}:00-{self.slot[1] + 2:02}:00"

    def line(self, name):
        weeks = "" if self.weeks == (1, 16) else "-".join(map(str, self.weeks))
        cells = crn_of(name), *self.name(name).split(), self.seats, self.hours, weeks, self.title, self.needs
        return ",".join(map(str, (*cells, self.classrooms, self.room, self.faculty_id)))

    def meetings(self, today):
        first, last = self.weeks
        weeks = [week for week in range(first, last + 1) if week != EXAM_WEEK or first == last]
        days = (FIRST_DAY + timedelta(weeks=week - 1, days=self.slot[0]) for week in weeks)
        return {(day, self.slot[1] * 60) for day in days if day >= today}


class Story:
    """`rows` is the list, and `corrected` has the fields of each transaction that were changed by hand.

    Every third story takes place before the cluster's activation. `done` counts the operations that had an effect.
    """

    def __init__(self, seed):
        self.done = Counter()
        self.random, self.registrar = Random(seed), Registrar(has_dates=True)
        self.today = FIRST_DAY - timedelta(days=self.random.choice((30, 3)))
        self.rows, self.hand_ids, self.corrected, self.sent, self.denials = {}, set(), {}, {}, {}
        self.released_by_crn, self.last_rows = {}, {}

    def value(self, field, name):
        is_exam = name.startswith("Bio")
        choices = {
            "seats": (20, 20, 28, 28, 35, 60, 200),
            "slot": [(day, hour) for day in range(3) for hour in (8, 9, 12)],
            "weeks": ((8, 8), (12, 12), (16, 16)) if is_exam else SERIES_WEEKS,
            "title": ("", "One", "Two"),
            "needs": ("", "", "", "pc"),
            "suffix": ("", "s", "ology"),
            "classrooms": (1, 1, 2),
            "room": ("", "computers", "plain", "large"),
            "faculty_id": (1, 1, 2),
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
            elif self.random.random() < 0.15 and not name.startswith("Bio"):
                first = self.rows[name].weeks[0]
                self.rows[name] = self.rows[name]._replace(weeks=(first, first + self.random.randint(1, 2)))
            else:
                fields = self.random.sample(Row._fields, self.random.randint(1, 2))
                self.rows[name] = self.changed(self.rows[name], {field: self.value(field, name) for field in fields})
        # Independent changes would seldom meet a booking with exceptions.
        for name, row in self.rows.items():
            transaction_id = (self.sent.get(name) or (None, None))[1]
            if self.corrected.get(transaction_id, set()) & {"cancel", "reschedule"} and self.random.random() < 0.6:
                field = self.random.choice(("classrooms", "classrooms", "needs", "room", "faculty_id"))
                values = {"classrooms": 3 - row.classrooms, "needs": "pc", "room": self.value("room", name)}
                values["faculty_id"] = 3 - row.faculty_id
                self.rows[name] = row._replace(**{field: values[field]})
        # A list says nothing about a faculty that it lacks, so each faculty keeps one row.
        for faculty_id, name in enumerate(("Art A", "Law A"), 1):
            self.rows[name] = (self.rows.get(name) or self.row(name))._replace(faculty_id=faculty_id)
        self.rows = dict(self.random.sample(sorted(self.rows.items()), len(self.rows)))

    def changed(self, row, values):
        """Return a row with new values. A short course keeps its start and hours, or it could be an exam."""
        if 0 < row.weeks[1] - row.weeks[0] < 3 and "weeks" in values:
            values = {"weeks": (row.weeks[0], 16)}
        return row._replace(**values)

    def place_by_hand(self):
        denied = [row for row in self.registrar.report.rows if row.status == DENIED and not row.former_rooms]
        denied = [row for row in denied if row.kind == "unplaced" and self.denials.pop(row.transaction_id, None)]
        if denied:
            result = self.registrar.place_by_hand(denied[0].transaction_id, seats=10, needs=(), since=str(self.today))
            self.corrected[result.transaction_id] = {"seats", "needs", "classrooms"}
            self.done["place by hand"] += result.status == ACCEPTED

    def undo(self, before):
        """Undo the import that was just sent, which restores every booking."""
        assert not (left_alone := self.registrar.undo()), [(change.name, change.obstacle) for change in left_alone]
        after = self.bookings()
        assert after.keys() == before.keys()
        for transaction_id, section in before.items():
            assert (after[transaction_id].fit, after[transaction_id].placements) == (section.fit, section.placements)
        self.sent, self.denials = {}, {}
        self.done["undo"] += 1

    def book_by_hand(self):
        name = self.random.choice(SECTIONS)
        row = self.row(name)
        weeks = parse_week_ranges([str(row.weeks[0])]) if self.random.random() < 0.5 else 0
        self.hand_ids.add(self.registrar.book(name, row.seats, row.hours, weeks=weeks, since=str(self.today)))

    def correct_by_hand(self):
        if not (sections := self.bookings()):
            return
        section = self.random.choice(list(sections.values()))
        row = self.row(section.name)
        field = self.random.choice(("seats", "slot", "title", "cancel", "cancel", "reschedule", "release"))
        if field == "release":
            release = Release(section.transaction_id, section.faculty_id, OPERATOR, "by hand", str(self.today))
            self.registrar.driver.do(release)
            return
        is_exception = field in ("cancel", "reschedule")
        days = [str(day) for day, _ in sorted(self.meetings(section))] if is_exception else []
        day = self.random.choice(days) if days else ""
        values = {
            "seats": {"seats": row.seats},
            "slot": {"hours": parse_meeting_times([row.hours])},
            "cancel": {"cancels": True},
            "title": {"details": (("title", row.title),)},
            "reschedule": {"dates": ((day, 18 * 60, 20 * 60),)},
        }
        amendments = (Amendment(section.faculty_id, section.transaction_id, **values[field]),)
        command = CorrectPlacements(
            f"hand-{self.registrar.seq}",
            TERM,
            OPERATOR,
            "by hand",
            amendments=amendments,
            since=str(self.today),
            first=day,
            last=day,
        )
        if (day or not is_exception) and isinstance(self.registrar.driver.do(command), TermChangeResult):
            self.corrected.setdefault(section.transaction_id, set()).add(field)
            self.done[field] += 1

    def bookings(self):
        return {section.transaction_id: section for section in self.registrar.sections()}

    def meetings(self, section):
        occurrences = (meeting for _, when in section.placements for meeting in when.occurrences())
        return {(meeting.day, meeting.start) for meeting in occurrences if meeting.day >= self.today}

    def send(self):
        registrar, before = self.registrar, self.bookings()
        text = "\n".join(row.line(name) for name, row in self.rows.items())
        options = {
            "replaces": self.random.choice((None, True)),
            "releases_missing": self.random.random() < 0.3,
            "again": True,
            "since": str(self.today),
            "keeps_rooms": self.random.random() < 0.7,
        }
        first_seq, preview = registrar.seq, registrar.send(text, HEADER, **options)
        after, report = self.bookings(), registrar.report
        for transaction_id in self.hand_ids & before.keys():
            assert after[transaction_id] == before[transaction_id], "a booking made by hand has changed"
        self.check_one_booking_each(after)
        self.denials = {result.transaction_id: True for result in report.rows}
        for (name, row), result, previewed in zip(self.rows.items(), report.rows, preview.rows, strict=True):
            sent = row, result.transaction_id, options["keeps_rooms"]
            self.check_row(name, row, result, before, after, is_unchanged=self.sent.get(name) == sent)
            self.check_exceptions(result, previewed, before, after)
            self.sent[name] = sent if result.status == ACCEPTED else None
            self.last_rows[name] = row
        for missing in report.missing_bookings:
            if missing.transaction_id in before.keys() - after.keys():
                released = before[missing.transaction_id]
                self.released_by_crn[Origin.from_stored(released.fit.origin).row_id] = released
        reported = {result.transaction_id for result in (*report.rows, *report.missing_bookings)}
        reported |= {booking.transaction_id for row in preview.rows if row.conflict for booking in row.former}
        reported |= {booking.transaction_id for booking in preview.unlisted}
        for transaction_id, section in after.items():
            assert transaction_id in reported | self.hand_ids or not self.meetings(section), "a stale booking is hidden"
        # An import that only dismissed denials cannot be undone.
        only_dismisses = not preview.rows_to_send and all(booking.is_denied for booking in preview.withdrawn_bookings)
        if registrar.seq > first_seq and not only_dismisses and self.random.random() < 0.25:
            self.undo(before)
        # A change that found no room may find one that the same import freed.
        elif not any(
            row.conflict == "room_unavailable" or (row.is_refused and not row.conflict) for row in preview.rows
        ):
            seq = registrar.seq
            registrar.send(text, HEADER, **options)
            assert registrar.seq == seq, "an unchanged list has written an event"

    def running_crns(self, bookings):
        """Return the CRN of each imported booking that has coming meetings."""
        origins = (Origin.from_stored(section.fit.origin) for section in bookings.values() if self.meetings(section))
        return [origin.row_id for origin in origins if origin]

    def check_one_booking_each(self, bookings):
        crns = self.running_crns(bookings)
        assert len(crns) == len(set(crns)), "a row has two bookings"

    def check_exceptions(self, result, previewed, before, after):
        """Assert that only new times change a row's meetings, and that the result names each that changes."""
        if result.kind != "changed" or not previewed.former:
            return
        old, new = before[previewed.former[0].transaction_id], after[result.transaction_id]
        changes = {change.field: change for change in previewed.changes}
        named = {
            (meeting.day, meeting.start)
            for effect in previewed.effects
            for _, when in (*effect.removed, *effect.added)
            for meeting in when.occurrences()
        }
        differing = self.meetings(old) ^ self.meetings(new)
        assert differing <= named and (result.meetings or not differing), "a meeting has changed unnamed"
        has_no_room_for_move = previewed.replaced_allocations and "reschedule" in self.corrected.get(
            old.transaction_id, ()
        )
        assert not differing or "times" in changes or has_no_room_for_move, "an exception is lost"
        self.done["rename"] += "sections" in changes
        self.done["shorten"] += old.fit.weeks.bit_count() > 3 >= new.fit.weeks.bit_count() > 0
        self.done["add feature"] += "needs" in changes and bool(new.fit.needs)
        self.done["change room"] += "room" in changes and changes["room"].after[0] in result.rooms
        self.done["change faculty"] += "faculty" in changes
        self.done["replace"] += bool(previewed.replaced_allocations)
        self.done["carry exception"] += bool(previewed.exceptions)

    def is_in_exam_list(self, row, before):
        """Return whether a row is for one week, in a list with no long row and under half of the running classes."""
        has_long_row = any(other.weeks[1] - other.weeks[0] >= 3 for other in self.rows.values())
        running = self.running_crns(before)
        classes = {name for name in SECTIONS if crn_of(name) in running and not name.startswith("Bio")}
        continues_classes = bool(classes) and 2 * len(classes & self.rows.keys()) >= len(classes)
        return row.weeks[0] == row.weeks[1] and not (has_long_row or continues_classes)

    def check_row(self, name, row, result, before, after, *, is_unchanged):
        transaction_id = result.transaction_id
        if is_unchanged and transaction_id in before:
            expected = before[transaction_id]
            if self.is_in_exam_list(row, before) and BESIDE_CLASSES in expected.fit.origin:  # it takes the exam over
                origin = tuple(pair for pair in expected.fit.origin if pair != BESIDE_CLASSES)
                revisions = [*expected.revisions, ANY]
                expected = expected._replace(fit=expected.fit._replace(origin=origin), revisions=revisions)
            assert after[transaction_id] == expected, "an unchanged row has changed its booking"
        if result.status != ACCEPTED:
            assert result.reason
            return
        section, corrected = after[transaction_id], self.corrected.setdefault(transaction_id, set())
        if result.former_rooms and transaction_id not in before:  # a new request inherits the corrections
            corrected.update(*(self.corrected.get(old_id, ()) for old_id in before.keys() - after.keys()))
        elif transaction_id not in before and (released := self.released_by_crn.pop(crn_of(name), None)):
            last_row = self.last_rows[name]
            # So does a row that returns, unless a new name in another faculty makes it another class.
            if row.suffix == last_row.suffix or row.faculty_id == last_row.faculty_id:
                corrected.update(self.corrected.get(released.transaction_id, ()))
                if result.kind == "new":  # otherwise it was denied on its return, and has changed again
                    self.check_returning_row(row, last_row, released, section)
        assert section.fit.seats == row.seats or "seats" in corrected
        assert section.fit.title == row.title or "title" in corrected or transaction_id in self.hand_ids
        assert (section.name, section.faculty_id) == (row.name(name), row.faculty_id)
        if transaction_id not in self.hand_ids:
            assert section.fit.needs == tuple(row.needs.split()) or "needs" in corrected
        if not corrected & {"slot", "cancel", "reschedule"}:
            assert self.meetings(section) == row.meetings(self.today)
        assert {
            room for room, when in section.placements if self.meetings(section._replace(placements=[(room, when)]))
        } <= set(result.rooms)

    def check_returning_row(self, row, last_row, released, section):
        """Assert that a row that was released as missing gets back its booking's values, unless it has changed them."""
        assert section.fit.seats == released.fit.seats or section.fit.seats == row.seats != last_row.seats
        assert section.fit.title == released.fit.title or section.fit.title == row.title != last_row.title
        if (row.slot, row.weeks) == (last_row.slot, last_row.weeks):
            assert self.meetings(section) == self.meetings(released)
        self.done["return"] += bool(self.corrected.get(released.transaction_id))

    def run(self):
        for _ in range(6):
            self.edit_list()
            self.send()
            for _ in range(self.random.randint(0, 3)):
                self.random.choice((self.book_by_hand, self.place_by_hand, *[self.correct_by_hand] * 3))()
            self.today += timedelta(days=self.random.choice((0, 1, 9, 16)))
        return self.done


@pytest.mark.slow
def test_bookings_follow_the_list_and_nothing_made_by_hand_is_lost():
    done = sum((Story(seed).run() for seed in range(30)), Counter())
    assert done.keys() >= OPERATIONS


@pytest.mark.prove
def test_many_more_lists():
    for seed in range(30, 1_000):
        Story(seed).run()
