"""Turn a grid and a term's classes into a list, which is then imported like any other."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import date
from decimal import Decimal
from functools import partial
from typing import Final, NamedTuple, Protocol

from ops.diagnostic import Diagnostic
from ops.lists.courses.sections import SkippedRow
from ops.lists.exam_grid import ClassGrid, read_grid
from ops.lists.files.diagnostics import InvalidImportFile
from ops.lists.files.tables import DecodedFile, Row, SourceRow
from ops.lists.request_import import RequestImport
from ops.lists.tables.columns import truncate_for_message
from ops.services.grids.choices import Choices, choices_to_answers, find_matching_classes, read_kept_choices
from ops.services.grids.entries import GridEntry, apply_grid, usual_last_day
from ops.services.grids.requests import build_grid_request
from ops.services.grids.term_classes import TermClass, read_term_classes
from projections.rooms.directory.events import ImportAnswersSaved
from projections.rooms.directory.format_levels import SEVENTH_LEVEL
from projections.rooms.directory.import_answers import are_within_limits
from projections.rooms.domain.meeting_times import format_hours_compactly
from projections.rooms.domain.name_matching import name_sort_key
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requirements import EXAM, MAKE_UP
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.history.columns import CONFIRMED, DENIED
from projections.rooms.history.store import RequestHistory
from projections.rooms.planning.import_ids import TransactionIds
from projections.rooms.planning.import_options import RoomlessSection

EXAMS_LIST: Final = "exam grid"
GRID_RELEASE_LIMIT: Final = Decimal(100)
"""The usual limit guards against a file that was cut off. A grid that lacks rows releases nothing."""

CHOSEN: Final = "chosen"
"""The reason for leaving out a class that the user has named."""


class HistoryQuery(Protocol):
    """Returns `read(history)`, as `ImportLog.query_in_child` does."""

    def __call__[Result](self, read: Callable[[RequestHistory], Result], /) -> Result: ...


class _TermFacts(NamedTuple):
    """`listed` has the faculty id and name of each section that an earlier grid booked in the list."""

    classes: Sequence[TermClass]
    listed: frozenset[tuple[int, str]]
    is_list_of_classes: bool
    kept_choices: Choices
    can_keep_choices: bool


@dataclass(frozen=True)
class GridList:
    """The exams or make-up classes that a grid gives a term, in the order of their names."""

    term: str
    name: str
    grid: ClassGrid
    calendar: TermCalendar
    entries: Sequence[GridEntry]
    choices: Choices
    _facts: _TermFacts

    def reason_to_leave_out(self, entry: GridEntry) -> str:
        """Return CHOSEN, the entry's `omission`, or "" if it is included."""
        if self.choices.get(entry.term_class.number, bool(entry.omission)):
            return entry.omission or CHOSEN
        return ""

    @property
    def included(self) -> list[GridEntry]:
        return [entry for entry in self.entries if not self.reason_to_leave_out(entry)]

    @property
    def faculty_ids(self) -> set[int]:
        return {section.faculty_id for entry in self.entries for section in entry.term_class.sections}

    def find_classes(self, texts: Iterable[str]) -> set[int]:
        """Return the numbers of the classes that match any text. Raises InvalidImportFile if a text matches none."""
        classes = [entry.term_class for entry in self.entries]
        numbers = set()
        for text in texts:
            if not (found := find_matching_classes(classes, text)):
                raise InvalidImportFile(Diagnostic("grid_no_match", (truncate_for_message(text),)))
            numbers |= found
        return numbers

    def with_choices(self, left_out: set[int], included: set[int]) -> GridList:
        """Return the list with further choices. Raises InvalidImportFile if nothing remains to be booked.

        A class that is in both sets is included, so that it can be an exception to a general text.
        """
        choices = dict(self.choices)
        for entry in self.entries:
            number = entry.term_class.number
            is_left_out = number not in included
            if (number in left_out or number in included) and is_left_out != bool(self.reason_to_leave_out(entry)):
                choices[number] = is_left_out
        result = replace(self, choices=choices)
        if not any(entry.meetings for entry in result.included):
            raise InvalidImportFile(Diagnostic("grid_all_left_out"))
        return result

    def with_named_choices(self, left_out: Iterable[str], included: Iterable[str]) -> GridList:
        return self.with_choices(self.find_classes(left_out), self.find_classes(included))

    @property
    def warnings(self) -> list[Diagnostic]:
        class_day = self._find_class_day()
        warnings = [Diagnostic("grid_class_day", (str(class_day),))] if class_day else []
        if self.choices != self._facts.kept_choices and self._answers_to_save() is None:
            warnings.append(Diagnostic("grid_choices_not_kept"))
        return warnings

    @property
    def notes(self) -> list[Diagnostic]:
        """The warnings, and the names of the classes that are left out."""
        names_by_reason = defaultdict[str, list[str]](list)
        for entry in self.entries:
            if reason := self.reason_to_leave_out(entry):
                names_by_reason[reason].append(entry.term_class.name)
        left_out = [Diagnostic(f"grid_{reason}", (", ".join(names),)) for reason, names in names_by_reason.items()]
        return [*self.grid.notes, *self.warnings, *left_out]

    def to_import(self) -> RequestImport:
        """Return the list's requests. A class without a row is an unclear row, and so keeps an earlier exam."""
        included = self.included
        # If two exams need the same room, the smaller one finds another more easily.
        entries = sorted((entry for entry in included if entry.meetings), key=lambda entry: -entry.term_class.seats)
        ids = TransactionIds(self.term)
        event = MAKE_UP if self.grid.is_make_up else EXAM
        requests = [build_grid_request(entry, event, self.calendar, ids) for entry in entries]
        times_texts = {}
        source_rows = {}
        for entry, request in zip(entries, requests, strict=True):
            times_texts[request.transaction_id] = format_hours_compactly(entry.hours)
            source_rows[request.transaction_id] = [SourceRow(None, entry.term_class.number)]
        staying = {(section.faculty_id, section.name) for entry in included for section in entry.term_class.sections}
        return RequestImport(
            columns=(),
            requests=requests,
            notes=self.notes,
            problems=(),
            skipped_rows=list(_unclear_rows(included)),
            times_texts=times_texts,
            source_rows=source_rows,
            keeps_rooms=True,
            answers_to_save=self._answers_to_save(),
            file_sha256=self.grid.file_sha256,
            roomless_sections=frozenset(RoomlessSection(*section) for section in self._facts.listed - staying),
        )

    def _find_class_day(self) -> date | None:
        """Return the grid's first date on which classes meet. The few that outlast the others do not count."""
        classes = self._facts.classes
        all_hours = {each.requirements.times for each in classes if each.days}
        last_class_day = usual_last_day(classes)
        for day in sorted({row.day for row in self.grid.rows}):
            if day > last_class_day or self.calendar.break_on(day):
                continue
            whole_day = self.calendar.days(day, day)
            if any(Times.of(hours).overlaps(whole_day) for hours in all_hours):
                return day
        return None

    def _answers_to_save(self) -> ImportAnswersSaved | None:
        if self.choices == self._facts.kept_choices or not self._facts.can_keep_choices:
            return None
        answers = choices_to_answers(self.term, self.name, self.faculty_ids, self.choices)
        return answers if are_within_limits(answers) else None


def _unclear_rows(entries: Iterable[GridEntry]) -> Iterator[SkippedRow]:
    for entry in entries:
        times = format_hours_compactly(entry.hours)
        for section in entry.term_class.sections if entry.problem else ():
            assert entry.problem is not None
            yield SkippedRow(Row(0, ()), section.program, section.group, "", times, [entry.problem], section.faculty_id)


def read_grid_list(query: HistoryQuery, term: str, source: DecodedFile, name: str = "") -> GridList:
    """Apply the grid in a file to a term. `name` replaces the list's usual name. Raises InvalidImportFile."""
    calendar = query(partial(_find_calendar, term=term))
    if calendar is None:
        raise InvalidImportFile(Diagnostic("grid_no_dates", (term,)))
    return build_grid_list(query, term, calendar, read_grid(source, calendar), name)


def build_grid_list(query: HistoryQuery, term: str, calendar: TermCalendar, grid: ClassGrid, name: str) -> GridList:
    name = name or _usual_list_name(grid)
    facts = query(partial(_read_term, term=term, calendar=calendar, list_name=name, missed_day=grid.missed_day))
    if facts.is_list_of_classes:
        raise InvalidImportFile(Diagnostic("grid_list_of_classes", (name,)))
    entries = sorted(apply_grid(grid, facts.classes, calendar), key=lambda entry: name_sort_key(entry.term_class.name))
    if not any(entry.meetings for entry in entries):
        raise InvalidImportFile(Diagnostic("grid_no_classes", (term,)))
    return GridList(term, name, grid, calendar, entries, facts.kept_choices, facts)


def _usual_list_name(grid: ClassGrid) -> str:
    if grid.missed_day is not None:  # a corrected file then moves the make-up day
        return f"make-up for {grid.missed_day}"
    return f"make-up {grid.rows[0].day}" if grid.is_make_up else EXAMS_LIST


def _find_calendar(history: RequestHistory, term: str) -> TermCalendar | None:
    return history.terms[term].calendar_at(history.seq) if term in history.terms else None


def _read_term(
    history: RequestHistory, term: str, calendar: TermCalendar, list_name: str, missed_day: date | None
) -> _TermFacts:
    bookings = list(history.bookings(term, (CONFIRMED, DENIED)))
    classes = read_term_classes(history, bookings, calendar, missed_day)
    class_numbers = {each.number for each in classes}
    own = [booking for booking in bookings if dict(booking.requirements.origin).get("list") == list_name]
    listed = set[tuple[int, str]]()
    for booking in own:
        if booking.requirements.class_event and (origin := booking.origin) is not None:
            faculty_ids = [faculty_id for faculty_id, _ in origin.members] or [booking.faculty_id]
            listed.update(zip(faculty_ids, booking.names, strict=False))
    # An undo brings back the exams that a choice released, but does not forget the choice.
    reinstated = {booking.requirements.class_booking for booking in own if booking.reported_state == CONFIRMED}
    kept_choices = dict(read_kept_choices(history, term, list_name, classes))
    kept_choices |= dict.fromkeys(reinstated.intersection(kept_choices), False)
    return _TermFacts(
        classes=classes,
        listed=frozenset(listed),
        is_list_of_classes=any(booking.number in class_numbers for booking in own),
        kept_choices=kept_choices,
        can_keep_choices=history.directory.format_level >= SEVENTH_LEVEL,
    )
