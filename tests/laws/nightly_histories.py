"""Send a term's nightly lists, check each import, and shrink and describe a history that fails."""

import traceback
from pathlib import Path

from tests.laws.calls import make_call
from tests.laws.campus import FIRST_DAY, ID_SOURCE, NEW_VERSION, OPEN_TERM, TERM, opened_campus, run_command
from tests.laws.histories import Failure
from tests.laws.nightly_laws import LAWS, BookedMeeting, Import
from tests.laws.nightly_lists import CLASSES, COURSES, EXAMS, NEW_EXAM_WEEKS_MAX, WEEK_COUNT, Slot, day_in
from tests.laws.timetable import read_timetable, week_of

LAST_DAY = day_in(WEEK_COUNT, 4)
ROOM_LIST = "Room,Seats\n" + "".join(f"S{number},30\nL{number},50\n" for number in range(2 * len(COURSES)))
"""Rooms are plentiful, so that a meeting without a room is always the importer's fault."""
COURSE_OF_PREFIX = {name[:3]: name for name in COURSES}


def opened_long_term():
    return opened_campus(room_list=ROOM_LIST, setup=(OPEN_TERM, ("term", "dates", TERM, FIRST_DAY, LAST_DAY)))


class NightlyHistory:
    """The lists that were sent and their outcomes, up to the first `failure`."""

    def __init__(self, empty_campus, lists):
        ID_SOURCE.seed("lists")
        self._empty_campus, self._campus = empty_campus, empty_campus.copy()
        self.lists, self.outcomes, self.failure = [], [], None
        self._latest, self._kind_of_booking, self._booked = {}, {}, []
        for sent in lists:
            self.lists.append(sent)
            try:
                self.failure = next(self._find_failures(self._send(sent)), None)
            except Exception:  # noqa: BLE001 - any exception is a finding
                self.failure = Failure("no crash", traceback.format_exc(-4), is_crash=True)
            if self.failure:
                break

    def _send(self, sent):
        self._campus.connect(f"{sent.day} 05:00")
        self._announce(dict(sent.exchanges), sent)
        if sent.is_json:
            outcome = make_call("import_rows", "", sent.json_rows, sent.releases_missing, sent.name)
        else:
            Path("list.csv").write_text(sent.text)
            outcome = run_command(*_command_of(sent), "-o", "json")
        self.outcomes.append(outcome)
        self._latest[sent.kind] = sent
        before = [each for each in self._booked if each.slot.day >= sent.day]
        older_bookings = frozenset(self._kind_of_booking)
        self._booked = list(self._read_coming_meetings(sent))
        return Import(sent, list(self._latest.values()), before, self._booked, older_bookings, self._campus.calendar)

    def _announce(self, exchanges, sent):
        """Enter the announced exchanges. The lists are sent even if that is refused, and each night tries again."""
        if exchanges != self._campus.calendar.exchanges:
            outcome = run_command(*self._campus.dates_command(exchanges, exchanges))
            assert outcome.status in (0, 1), outcome
            self._booked = list(self._read_coming_meetings(sent))

    def _read_coming_meetings(self, sent):
        for meeting in read_timetable(self._campus.history):
            kind = self._kind_of_booking.setdefault(meeting.number, sent.kind)
            if meeting.rooms and meeting.day >= sent.day:
                course, slot = COURSE_OF_PREFIX[meeting.section[:3]], Slot(meeting.day, meeting.start // 60)
                yield BookedMeeting(course, slot, kind, meeting.number, meeting.rooms, meeting.size)

    def _find_failures(self, run):
        for name, law in LAWS.items():
            for text in law(run):
                yield Failure(name, text)
        if not self.outcomes[-1].stdout:
            yield Failure("refused", f"the whole list was refused: {self.outcomes[-1].stderr}")

    def shrink(self):
        """Return a history in which the same law fails, after one attempt to omit each course and each list."""
        smallest = self
        for course in COURSES:
            smallest = smallest._replace_if_failing(_without_course(smallest.lists, course))
        for sent in reversed(smallest.lists[:-1]):
            smallest = smallest._replace_if_failing([each for each in smallest.lists if each != sent])
        return smallest

    def _replace_if_failing(self, lists):
        if lists == self.lists or not _begins_clearly(lists):
            return self
        other = NightlyHistory(self._empty_campus, lists)
        return other if other.failure and other.failure.is_like(self.failure) else self

    def describe(self):
        parts = [str(self.failure), f"The term runs from {FIRST_DAY} to {LAST_DAY}, and has enough rooms."]
        for index, sent in enumerate(self.lists):
            command = f"aulario {' '.join(_command_of(sent))}"
            if sent.is_json:
                command = f"JSON rows{', releasing what is missing' * sent.releases_missing}"
            heading = f"{sent.day:%a %F} (week {week_of(sent.day)}), {sent.kind}: {command}"
            heading += "".join(f"\nThe classes of {holiday} meet on {day}." for holiday, day in sent.exchanges)
            result = _describe_outcome(self.outcomes[index]) if index < len(self.outcomes) else "a crash"
            parts.append(f"{heading}\n{sent.text}-> {result}")
        return "\n\n".join(parts)


def _command_of(sent):
    name = ("--list", sent.name) if sent.name else ()
    return (
        "import",
        "list.csv",
        "--faculty",
        "1",
        "--yes",
        *NEW_VERSION,
        *name,
        *["--release-missing"] * sent.releases_missing,
    )


def _describe_outcome(outcome):
    changes = ", ".join(row["change"] for row in outcome.rows)
    return f"status {outcome.status}: {changes or outcome.stderr}"


def _without_course(lists, course):
    smaller = []
    for sent in lists:
        if entries := tuple(entry for entry in sent.entries if entry.course != course):
            smaller.append(sent._replace(entries=entries))
    return smaller


def _begins_clearly(lists):
    """Return whether each class is first listed with a long row, and each exam with a short one, as they are drawn."""
    first_week_counts = {}
    for sent in lists:
        for entry in sent.entries:
            first_week_counts.setdefault((sent.kind, entry.course), len(entry.weeks))
    return all(
        kind == (EXAMS if count <= NEW_EXAM_WEEKS_MAX else CLASSES) for (kind, _), count in first_week_counts.items()
    )
