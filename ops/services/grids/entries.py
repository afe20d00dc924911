"""Apply a grid to a term's classes: which of them get an exam or a make-up class, and when."""

from collections.abc import Iterator, Sequence
from datetime import date, timedelta
from typing import Final, NamedTuple

from ops.diagnostic import Diagnostic
from ops.lists.exam_grid import ClassGrid, GridRow
from ops.services.grids.term_classes import MeetingPattern, TermClass
from projections.rooms.domain.booking_kinds import is_short_event
from projections.rooms.domain.instructors import taught_meetings
from projections.rooms.domain.meeting_times import SLOT_MINUTES, SLOTS_A_DAY, Hours, is_weekly, sorted_hours
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requirements import DatedSpan
from projections.rooms.domain.term_calendar import TermCalendar

ENDED, NOT_BEGUN, SHORT = "ended", "not_begun", "short"
"""The reasons for which a class is left out unless the user includes it."""

_EARLY_END: Final = timedelta(weeks=2)
"""A class that meets every second week, or whose last meeting falls on a holiday, does not end early."""


class GridEntry(NamedTuple):
    """The exam or the make-up meetings of a class.

    - `hours`: those of the class's weekly hours for which it gets them
    - `line`: the grid's line, or 0 if there is a `problem` instead of `meetings`
    - `omission`: ENDED, NOT_BEGUN, SHORT or ""
    """

    term_class: TermClass
    hours: Hours = ()
    line: int = 0
    meetings: tuple[DatedSpan, ...] = ()
    problem: Diagnostic | None = None
    omission: str = ""

    @property
    def accounts(self) -> tuple[str, ...]:
        """The instructors of its `hours`. Those of a lab need not teach the lecture."""
        requirements = self.term_class.requirements
        times = Times.of(self.hours)
        return tuple(each for each in requirements.accounts if taught_meetings(requirements, each).overlaps(times))


def apply_grid(grid: ClassGrid, classes: Sequence[TermClass], calendar: TermCalendar) -> list[GridEntry]:
    if grid.missed_day is not None:
        return list(_missed_day_entries(grid.rows[0], classes, calendar.days(grid.missed_day, grid.missed_day)))
    last_class_day = usual_last_day(classes)
    if grid.is_make_up:
        entries = list(filter(None, (_make_up_entry(grid.rows[0], each, each.patterns) for each in classes)))
    else:
        entries = [_exam_entry(grid, each) for each in _examined_classes(classes, last_class_day)]
    first_day = min(row.day for row in grid.rows)
    return [entry._replace(omission=_find_omission(entry.term_class, first_day, last_class_day)) for entry in entries]


def usual_last_day(classes: Sequence[TermClass]) -> date:
    """Return the day on which the term's classes end. The term itself may go on for weeks of exams."""
    last_days = sorted(each.days[1] for each in classes if each.days)
    return last_days[3 * len(last_days) // 4] if last_days else date.max


def _find_omission(term_class: TermClass, day: date, last_class_day: date) -> str:
    if term_class.days is None:
        return ""
    first, last = term_class.days
    if first > day:
        return NOT_BEGUN
    if last < min(day, last_class_day) - _EARLY_END:
        return ENDED
    # A list of classes may also have single events.
    return SHORT if first == last and is_short_event(term_class.requirements) else ""


def _examined_classes(classes: Sequence[TermClass], last_class_day: date) -> Iterator[TermClass]:
    """Yield each section once, in the booking that is most like its lecture."""

    def rank(term_class: TermClass) -> tuple[object, ...]:
        if term_class.days is None:
            return (True,)
        weekdays, start, _ = term_class.patterns[0]
        is_omitted = bool(_find_omission(term_class, last_class_day, last_class_day))
        return False, is_omitted, term_class.is_lab, -len(weekdays), -len(term_class.sections), min(weekdays), start

    lectures: dict[tuple[int, str, str], TermClass] = {}
    for term_class in sorted(classes, key=rank):
        sections = []
        for section in term_class.sections:
            lecture = lectures.setdefault((section.faculty_id, section.name, section.crn), term_class)
            # Namesakes without a number may be parallel classes. A class in two rooms at once needs both again.
            may_be_parallel = not (section.group or section.crn) and term_class.is_lab == lecture.is_lab
            if may_be_parallel or term_class.requirements.times == lecture.requirements.times:
                sections.append(section)
        if len(sections) == len(term_class.sections):
            yield term_class
        elif sections:
            seats = sum(section.seats for section in sections) or term_class.seats
            yield term_class._replace(sections=tuple(sections), seats=min(seats, term_class.seats))


def _exam_entry(grid: ClassGrid, term_class: TermClass) -> GridEntry:
    if term_class.days is None:
        return GridEntry(term_class, problem=Diagnostic("grid_no_times"))
    lecture = term_class.patterns[0]
    hours = _hours_of([lecture])
    rows = grid.rows_for(lecture.weekdays, lecture.start)
    if not rows:
        return GridEntry(term_class, hours, problem=Diagnostic("grid_no_row"))
    if len(rows) > 1:
        lines = ", ".join(str(row.line) for row in rows)
        return GridEntry(term_class, hours, problem=Diagnostic("grid_several_rows", (lines,)))
    row = rows[0]
    assert row.exam_time is not None, "a grid has only exams or only a make-up day"
    return GridEntry(term_class, hours, row.line, ((str(row.day), *row.exam_time),))


def _missed_day_entries(row: GridRow, classes: Sequence[TermClass], missed_day: Times) -> Iterator[GridEntry]:
    """A class that lost a meeting makes it up even if it has ended since, or now meets at other hours."""
    for term_class in classes:
        if entry := _make_up_entry(row, term_class, term_class.patterns_within(missed_day)):
            # A break does not cancel a single event.
            yield entry._replace(omission="" if is_weekly(term_class.requirements.times) else SHORT)


def _make_up_entry(row: GridRow, term_class: TermClass, candidates: Sequence[MeetingPattern]) -> GridEntry | None:
    patterns = [
        pattern._replace(weekdays=row.weekdays)
        for pattern in candidates
        if row.weekdays <= pattern.weekdays and pattern.start >= row.earliest_start
    ]
    if not patterns or term_class.days is None:
        return None
    meetings = sorted((str(row.day), pattern.start, pattern.end) for pattern in patterns)
    return GridEntry(term_class, _hours_of(patterns), row.line, tuple(meetings))


def _hours_of(patterns: Sequence[MeetingPattern]) -> Hours:
    return sorted_hours(
        (weekday * SLOTS_A_DAY + start // SLOT_MINUTES, weekday * SLOTS_A_DAY + end // SLOT_MINUTES)
        for weekdays, start, end in patterns
        for weekday in weekdays
    )
