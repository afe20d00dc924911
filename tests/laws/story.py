"""Carry out steps, and remember what the users have asked for so far."""

from collections import defaultdict
from copy import deepcopy
from datetime import datetime
from functools import cached_property
from typing import NamedTuple

from projections.rooms.queries.undo import changes_only_list_notes
from tests.laws.campus import Campus
from tests.laws.course_list import CourseList, times_in_breaks, times_of_row
from tests.laws.edits import Edits, read_facts
from tests.laws.free_rooms import WITH_COMPUTERS
from tests.laws.memory_server import crashing_after
from tests.laws.stops import recording_stops
from tests.laws.timetable import (
    ASPECTS,
    DETAILS,
    PEOPLE,
    ROOM,
    SIZE,
    TIME,
    differences,
    partners_of,
    read_timetable,
    week_of,
)
from tests.laws.use_cases import UseCases

UNDOS = {"undo_import": "import", "undo_correction": "correction"}


class Undoable(NamedTuple):
    """The time of a change, and the timetables before and after it.

    `is_partial` means that an undo reverses a part. An import also has its list, and the edits that preceded it.
    A correction or release has its event, and the last event of its step.
    """

    now: datetime
    before: list
    after: list
    is_partial: bool = False
    listed: CourseList | None = None
    edits: Edits | None = None
    seq: int = 0
    last_seq: int = 0


class Story:
    """The state before the next step.

    - `rows`, `options`, `kinds`: by section, its latest rows, their import's options, and the kind of their list
    - `pending`: by section, the aspects that a list named and could not apply, or that an undo reversed
    - `edits`: the edits by hand that are in force
    - `cancelled`, `moved`: the meetings that were cancelled by hand; the sections and new times of rescheduled ones
    - `displaced`: by room, the sections that its closures moved
    - `undoable`: the latest import, and the latest correction or release
    - `earlier_rows`: by section, all rows that it ever had
    - `waived_rooms`: by section, the rooms that its rows named when a list began to keep rooms, and still name
    - `unfinished`: the sections whose latest list had a refused row, or was undone
    - `last_days`: by section, the last day that was set by hand, even if that removed no meeting
    - `taught`: the sections that ever had an instructor, each with its faculty
    """

    def __init__(self, empty_campus):
        self.empty_campus, self.campus, self.timetable = empty_campus, empty_campus.copy(), []
        self.rows, self.options, self.kinds = {}, {}, {}
        self.pending = defaultdict(set)
        self.edits = Edits()
        self.displaced = defaultdict(set)
        self.earlier_rows = defaultdict(list)
        self.cancelled, self.moved, self.undoable = [], set(), {}
        self.waived_rooms, self.unfinished = defaultdict(set), set()
        self.last_days = {}
        self.taught, self.has_rules, self.offer_ids = set(), False, set()

    @property
    def now(self):
        return datetime.fromisoformat(self.campus.now)

    @property
    def today(self):
        return self.now.date()

    @property
    def calendar(self):
        return self.campus.calendar

    @property
    def holidays(self):
        return self.calendar.holidays

    def advance(self, now):
        """Let time pass, in which pending requests may expire."""
        seq = self.campus.history.seq
        if self.campus.connect(now).history.seq > seq:
            self.timetable = read_timetable(self.campus.history)

    def had_value(self, section, column):
        return any(row.get(column) for row in self.earlier_rows[section])

    def missing_from(self, listed):
        """Return the sections that have left a list. It says nothing about a faculty that it lacks."""
        earlier = {section for section, kind in self.kinds.items() if kind == listed.kind}
        booked = {
            each.section
            for each in self.timetable
            if each.day >= self.today and self.faculty_of(each) in listed.covered_faculties(each.section)
        }
        return (earlier & booked) - listed.sections.keys()

    def faculty_of(self, meeting):
        """Return the faculty of a meeting's section. A cross-listed class is booked by that of its first section."""
        booking = self.campus.history.booking_by_number(meeting.number)
        is_member = booking.requirements.also and meeting.section in self.rows
        return self.rows[meeting.section][0]["Faculty"] if is_member else booking.faculty_id

    def record(self, change):
        kind, listed = change.kind, change.sent_list
        if listed:
            self._record_list(change, listed)
        elif change.events and kind not in ("undo_import", "add_holiday", "exchange_days"):
            self.edits.record_step(change)
            self._record_edit(change)
        if kind == "undo_import" or (kind == "undo_correction" and change.events and self._is_correction_imported):
            for section, _, aspect in change.differences:
                self.pending[section].update(ASPECTS if aspect == TIME else (aspect, ROOM))
        if kind in UNDOS:
            self.unfinished |= {each.section for each in {*change.before} ^ {*change.after}}
        if kind == "undo_import" and change.events:
            self.edits.reinstate(self.undoable["import"].edits)
            self.undoable["import"] = self.undoable["import"]._replace(is_partial=True)
        if change.undoable_seq and not change.lecturer:
            undoable = Undoable(self.now, change.before, change.after, "import" in kind)
            self.undoable["correction"] = undoable._replace(seq=change.undoable_seq, last_seq=self.campus.history.seq)
        self.cancelled = [each for each in self.cancelled if not change.brings_back(each)]
        self.taught |= {
            (each.section, self.campus.history.booking_by_number(each.number).faculty_id)
            for each in change.after
            if each.people
        }
        self.timetable = change.after

    @property
    def _is_correction_imported(self):
        return self.undoable["correction"].is_partial

    def _record_list(self, change, listed):
        former_edits = deepcopy(self.edits)
        self.unfinished -= listed.sections.keys()
        if any(row["change"] in ("unplaced", "conflicting") for row in change.outcome.rows):
            self.unfinished |= listed.sections.keys()
        for section, rows in listed.sections.items():
            named_aspects = self.pending[section] | change.action.aspects[section]
            self.pending[section] = named_aspects & change.unapplied_aspects(section)
            named = {row["Room"] for row in rows if row.get("Room")}
            if "--keep-rooms" not in self.options.get(section, listed.options):
                self.waived_rooms[section] |= named
            elif named and not change.deviations(section):
                self.waived_rooms[section] &= named
            self.rows[section], self.options[section], self.kinds[section] = rows, listed.options, listed.kind
            self.earlier_rows[section] += rows
        for section in change.action.aspects.keys() - listed.sections.keys():  # these have been released
            self.pending[section] = set(ASPECTS)
        self.edits.record_list(change)
        if set(change.events) - {"ImportStarted", "ImportAnswersSaved", "RowsLeftOut"}:
            is_continued = "ImportStarted" not in change.events and "import" in self.undoable
            if not is_continued:
                self.undoable["import"] = Undoable(self.now, change.before, (), listed=listed, edits=former_edits)
            self.undoable["import"] = self.undoable["import"]._replace(after=change.after)

    def _record_edit(self, change):
        if change.kind == "cancel":
            self.cancelled += [each for each in change.before if not change.has(each)]
        elif change.kind == "release":  # a later booking of the section starts afresh
            ended = {each.number for each in change.before if not change.has(each)}
            self.cancelled = [
                each for each in self.cancelled if each.number not in ended or "Released" not in change.events
            ]
        elif change.kind == "reschedule":
            self.moved |= {(each.section, *each.time) for each in change.after if each not in change.before}
        elif change.kind == "change_last_day":
            self.last_days[change.step["meeting"][0]] = change.action.words[3]
        elif change.kind == "close_room":
            self.displaced[change.action.words[2]] |= change.action.aspects.keys()
        elif change.kind == "accept_offer":
            self.offer_ids.add(change.action.call[-1])
        self.has_rules |= change.kind == "set_rules"


class Change:
    """A step that has been carried out. Its `story` does not include it yet.

    `stops` has the sections that the import's own check has stopped, each with the violation that it found.
    """

    def __init__(self, story, step):
        self.story, self.step, self.kind = story, step, step["kind"]
        values = {name: value for name, value in step.items() if name not in ("kind", "at")}
        self.action = getattr(UseCases(story), self.kind)(**values)
        self.before, self.first_seq = story.timetable, story.campus.history.seq + 1
        self.calendar_before = story.calendar
        self._batch_count = len(story.campus.driver.batches)

    def run(self):
        campus = self.story.campus.connect()
        self.after_crash = None
        if self.action.crashes_after:
            with crashing_after(self.action.crashes_after):
                self.action.run()
            self.after_crash = read_timetable(campus.history)
        with recording_stops() as self.stops:
            self.outcome = self.action.run()
        entries = [entry for batch in campus.driver.batches[self._batch_count :] for entry in batch.entries]
        self.events, seqs_by_type = [], {}
        for seq, entry in enumerate(entries, self.first_seq):
            # No undo counts an import's questions, or the correction that is part of a new booking.
            if not (changes_only_list_notes(campus.history, seq) or campus.history.is_completion(seq)):
                self.events.append(entry.type)
                seqs_by_type[entry.type] = seq
        # An import's releases are left to its own undo. A correction may complete a reinstatement.
        undoable_types = ("Corrected",) if "import" in self.kind else ("Reinstated", "Released", "Corrected")
        self.undoable_seq = next(filter(None, map(seqs_by_type.get, undoable_types)), 0)
        self.after = read_timetable(campus.history) if self.events else self.before
        self.differences = differences(self.before, self.after)

    @property
    def sent_list(self):
        """The step's list, unless it was refused as a whole."""
        return self.action.listed if self.outcome.stdout else None

    @property
    def lecturer(self):
        return self.action.call[1] if self.action.call else ""

    def campus_before(self):
        campus = self.story.campus
        return Campus(campus.driver.machine, campus.driver.batches[: self._batch_count], campus.now).connect()

    def time_after_exchange(self, meeting):
        """Return the date and hours that a weekly meeting has in the term's calendar after this step."""
        [time] = self.story.calendar.meetings_in([self.calendar_before.span_of(*meeting.time)])
        return time

    def has(self, meeting):
        return (meeting.section, meeting.time) in self._times_after

    def brings_back(self, meeting):
        """Return whether a cancelled meeting takes place after this step, possibly at the series' new hours."""
        rows = self.sent_list.sections.get(meeting.section, []) if self.sent_list else []
        if any(meeting.time in times_of_row(row) for row in rows):  # another meeting on its day is a further one
            return self.has(meeting)
        had_day, has_day = (any(each[:2] == meeting[:2] for each in side) for side in (self.before, self.after))
        return self.has(meeting) or (has_day and not had_day)

    @cached_property
    def _times_after(self):
        return {(each.section, each.time) for each in self.after}

    @cached_property
    def facts_before(self):
        return read_facts(self.story.campus.history, self.before, self.first_seq - 1)

    @cached_property
    def facts_after(self):
        history = self.story.campus.history
        return read_facts(history, self.after, history.seq)

    def coming(self, timetable, section=None):
        """Return the meetings after today, which every kind of change treats alike."""
        return [each for each in timetable if each.day > self.story.today and section in (None, each.section)]

    def wanted_times(self, rows):
        times = {time for row in rows for time in times_of_row(row)}
        return {time for time in times if time[0] > self.story.today and time[0] not in self.story.holidays}

    def unapplied_aspects(self, section):
        """Return the aspects in which a listed section may still change when its rows are retried."""
        deviations = self.deviations(section)
        if not self.coming(self.after, section) and self.wanted_times(self.action.listed.sections[section]):
            return set(ASPECTS)
        if not deviations:
            return set()
        if deviations <= {ROOM, SIZE, PEOPLE} and partners_of({section}, self.after) == {section}:
            return deviations | {ROOM, DETAILS}  # `deviations` does not compare details
        return set(ASPECTS)

    def deviations(self, section):
        """Return the aspects in which a listed section's coming meetings are not what its rows state."""
        listed, story = self.action.listed, self.story
        rows = listed.sections[section]
        meetings = [each for each in self.coming(self.after, section) if each.day not in story.holidays]
        booked = {each.time for each in meetings}
        wanted = self.wanted_times(rows)
        keeps_weeks = {"Weeks", "Dates"}.isdisjoint(listed.columns) and story.had_value(section, "Weeks")
        wrong_times = booked - wanted if keeps_weeks else booked ^ wanted
        wrong_times -= {time for time in wanted - booked if self.is_after_last_day(section, time[0])}
        in_breaks = {time for time in times_in_breaks(rows, story.holidays) if time[0] > story.today}
        wrong_times |= {time for time in in_breaks if (section, time) not in self._times_after}
        found = set()
        if {week_of(day) for day, _, _ in wrong_times} - self.irregular_weeks(section):
            found.add(TIME)
        meetings = [each for each in meetings if each.time in wanted]
        is_alone = partners_of({section}, self.coming(self.after)) == {section}
        kinds = {bool(story.campus.history.booking_by_number(each.number).parameters.labs) for each in meetings}
        if "Labs" in listed.columns and meetings and not {bool(row["Labs"]) for row in rows} <= kinds:
            found.add("kind of room")
        sizes = [row["Students"] for row in rows if row.get("Students")]
        if sizes and is_alone and any(not min(sizes) <= each.size <= max(sizes) for each in meetings):
            found.add(SIZE)
        keeps_rooms = all(
            "--keep-rooms" in each for each in (listed.options, story.options.get(section, listed.options))
        )
        for time in booked & wanted:
            own_rows = [row for row in rows if time in times_of_row(row)]
            own_meetings = [each for each in meetings if each.time == time]
            # A parallel group takes its instructor along when its meeting is moved or cancelled by hand.
            if week_of(time[0]) in story.edits.irregular_weeks(section):
                present = {each.number for each in own_meetings}
                absent = {person for each in meetings if each.number not in present for person in each.people}
                absent -= {person for each in own_meetings for person in each.people}
            else:
                absent = set()
            found.update(_deviations_at_one_time(own_rows, own_meetings, absent, is_alone, keeps_rooms))
        return found

    def irregular_weeks(self, section):
        """A section that joins a cross-listed class gets the cancelled and moved meetings of that class."""
        members = partners_of({section}, self.coming(self.after))
        return set().union(*map(self.story.edits.irregular_weeks, members))

    def is_after_last_day(self, section, day):
        """Return whether a class still has the last day that was set by hand, and ends before `day`."""
        last_day = self.story.last_days.get(section)
        if last_day is None or day <= last_day:
            return False
        numbers = {each.number for each in self.after if each.section == section}
        bookings = map(self.story.campus.history.booking_by_number, numbers)
        return any(each.requirements.last == str(last_day) for each in bookings)


def _deviations_at_one_time(rows, meetings, absent_people, is_alone, keeps_rooms):
    people, accounts = {person for each in meetings for person in each.people}, {row.get("accounts") for row in rows}
    has_other_people = is_alone and None not in accounts and people - accounts
    if accounts - {"", None} - people - absent_people or has_other_people:
        yield PEOPLE
    # Rows with different rooms and different instructors are different classes.
    complete = [row for row in rows if row.get("Room") and row.get("accounts")]
    if len(meetings) < min(len({row[column] for row in complete}) for column in ("Room", "accounts")):
        yield "parallel classes"
    named = {row["Room"] for row in rows if row.get("Room") and keeps_rooms}
    if not all(each.rooms for each in meetings) or (named and not any(named & set(each.rooms) for each in meetings)):
        yield ROOM
    if all(row.get("Needs") for row in rows) and any(set(each.rooms) - WITH_COMPUTERS for each in meetings):
        yield ROOM
