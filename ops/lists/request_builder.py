"""Turn parsed rows into requests, adding what their extra columns say."""

from collections.abc import Sequence
from functools import lru_cache
from itertools import chain
from typing import Final

from ops.lists.ambiguous_columns import is_building_title, is_place_title
from ops.lists.answers.meanings import fields_stated_by
from ops.lists.courses.accounts import AccountsReader
from ops.lists.courses.details import DetailsReader
from ops.lists.courses.enrollments import Enrollments
from ops.lists.courses.extra_columns import extra_field_for_title
from ops.lists.courses.named_rooms import RoomFinder
from ops.lists.courses.roomless_rows import means_no_time
from ops.lists.courses.sections import is_room_name
from ops.lists.files.diagnostics import Diagnostics
from ops.lists.files.tables import Row
from ops.lists.list_options import ListOptions
from ops.lists.request_rows import (
    ACCOUNTS,
    CLASSROOMS,
    CRN,
    CROSS_LISTING,
    GROUP,
    INSTRUCTOR,
    LABS,
    NEEDS,
    PREFERENCES,
    ROW_ID,
    WEEKS,
    ParsedRequestRow,
    RequestRowParser,
)
from ops.lists.tables.columns import BUILDING, LABELS, ROOM, SEATS, cache_by_cells, cell_at
from ops.lists.tables.row_cleanup import with_cell
from ops.lists.tables.table_detection import DetectedTable
from ops.lists.times.row_weeks import RowWeeksParser
from ops.words import words_in
from projections.rooms.domain.booking_kinds import is_short_event
from projections.rooms.domain.enrolled_counts import enrolled_counts
from projections.rooms.domain.origin import MEANS_LAB, MEANS_TEXT, MEANS_WEEKS, short_digest
from projections.rooms.domain.requirements import ANY, Requirements, section_name
from projections.rooms.planning.import_ids import TransactionIds
from projections.rooms.planning.imported_request import CALENDAR_DATES, ImportedRequest
from projections.rooms.planning.matching.changed_meanings import source_key

_STATED_BY: Final = {"needs": (NEEDS, LABELS), "wishes": (PREFERENCES,), "rooms": (CLASSROOMS, LABS)}


class RequestBuilder:
    """Build the requests of one table, in file order. `has_dates` says whether its weeks or dates are read."""

    def __init__(
        self,
        table: DetectedTable,
        options: ListOptions,
        rooms: RoomFinder,
        row_parser: RequestRowParser,
        weeks_parser: RowWeeksParser,
        *,
        has_dates: bool,
    ) -> None:
        self._table = table
        self._room_finder = rooms
        self._options = options
        self._row_parser = row_parser
        self._weeks_parser = weeks_parser
        notes = row_parser.notes
        self.ids = TransactionIds(options.term)
        self.enrollments = Enrollments(table, notes)
        self._enrollments_without_notes = Enrollments(table, Diagnostics())
        self._details_reader = DetailsReader(table, notes)
        self.accounts = AccountsReader(table, notes, options.details)
        self._id_columns = [*table.column_indexes(CRN), *table.extra_column_indexes(ROW_ID)]
        self._room_columns = table.extra_column_indexes(ROOM)
        self._building_columns = list(filter(self._holds_buildings, table.extra_column_indexes(BUILDING)))
        self._rooms_of_row = cache_by_cells(
            [*self._building_columns, *self._room_columns],
            lambda row: rooms.room_ids([row], self._room_columns, self._building_columns),
        )
        self.unknown_room_cells = set[str]()
        self._unknown_room = cache_by_cells([*self._building_columns, *self._room_columns], self._find_unknown_room)
        stated = {name for name, fields in _STATED_BY.items() if table.column_indexes(*fields)}
        stated |= {f"details.{name}" for name in self._details_reader.names}
        if table.extra_column_indexes(CROSS_LISTING):
            stated.add("cross_listing")
        if has_dates and not table.column_indexes(WEEKS):
            stated.add(CALENDAR_DATES)
        stated |= options.stated_fields | fields_stated_by(table.meanings.all() if table.meanings else ())
        self._stated_fields = frozenset(stated | {"dates"} if has_dates else stated)
        self._stated_fields_with_seats = self._stated_fields | {"seats"}
        self.column_fields = self._stated_fields_with_seats if table.column_indexes(SEATS) else self._stated_fields

    def _holds_buildings(self, index: int) -> bool:
        """Return whether a column with the role `building` holds buildings, as opposed to campuses."""
        title = self._table.columns[index].title
        names_known_building = any(map(self._room_finder.has_building, self._table.distinct_cells(index)))
        if names_known_building or extra_field_for_title(title) == BUILDING:
            return True
        if is_place_title(title):  # such as `Location`
            return False
        # If the title does not suggest the role, a user gave it.
        return index in self._table.chosen_indexes or not is_building_title(title)

    def next_id(self, rows: Sequence[Row], parsed_row: ParsedRequestRow) -> str:
        """Return the transaction id for some rows. Each call for equal rows returns another id."""
        requirements = parsed_row.requirements or ANY
        # A row without meeting times is recognized only by its id, so a further enrollment must not change that.
        if requirements.hours:
            seats = self._enrollments_without_notes.largest_enrollment(rows, requirements.seats)
            if seats != requirements.seats:
                parsed_row = parsed_row._replace(requirements=requirements._replace(seats=seats))
        return self.ids.id_of(parsed_row)

    def build(self, rows: Sequence[Row], parsed_row: ParsedRequestRow, transaction_id: str) -> ImportedRequest:
        requirements = parsed_row.requirements or ANY
        seats = self.enrollments.largest_enrollment(rows, requirements.seats)
        if seats != requirements.seats:
            requirements = requirements._replace(seats=seats)
        if details := self._details_reader.read(rows):
            requirements = requirements._replace(details=details)
        row_id = next(filter(None, (cell_at(rows[0], index) for index in self._id_columns)), "")
        stated = self._stated_fields_with_seats if seats or self.enrollments.is_stated(rows) else self._stated_fields
        if (accounts := self.accounts.read(rows)) is not None:
            requirements = requirements._replace(accounts=accounts)
            stated = _with_accounts(stated)
        if self._awaits_division(parsed_row):  # otherwise sections that name one room would stay in their booking
            stated |= {CROSS_LISTING}
        fit = None if requirements == ANY else requirements
        content = parsed_row.faculty_id, parsed_row.program, parsed_row.classrooms, parsed_row.labs
        has_crn = bool(self._table.cell(rows[0], CRN))
        enrolled = enrolled_counts(self.enrollments.actual_count(rows))
        request = ImportedRequest(
            rows[0].line, transaction_id, *content, fit, row_id, stated, has_crn=has_crn, enrolled=enrolled
        )
        return self._with_meanings(request, rows) if any(any(row.meaning) for row in rows) else request

    def _awaits_division(self, parsed_row: ParsedRequestRow) -> bool:
        names = self._options.details.sections_to_divide
        return bool(names) and section_name(parsed_row.program, (parsed_row.requirements or ANY).group) in names

    def _with_meanings(self, request: ImportedRequest, rows: Sequence[Row]) -> ImportedRequest:
        """Record which meanings shaped a request, and which section its rows name without them."""
        kinds = set()
        arguments = set[object]()
        names = set()
        listed_weeks = 0
        for row in rows:
            original = row
            for index, cell in row.meaning.replaced_cells:
                original = with_cell(original, index, cell)
                kinds.add(MEANS_TEXT)
                arguments.add(cell_at(row, index))
            if row.meaning.needs_lab:
                kinds.add(MEANS_LAB)
            if row.meaning.week_limits:
                kinds.add(MEANS_WEEKS)
                arguments.update(row.meaning.week_limits)
            name = section_name(self._row_parser.program(original), self._table.cell(original, GROUP))
            names.add((self._row_parser.faculty_id(original), name))
            listed_weeks |= self._weeks_parser.listed_weeks(row) if request.requirements.hours else 0
        is_short = is_short_event(Requirements(weeks=listed_weeks))
        return request._replace(
            meanings=(*sorted(kinds), short_digest(str(sorted(map(str, arguments))))),
            sources=tuple(sorted(source_key(faculty_id, name, is_short=is_short) for faculty_id, name in names)),
        )

    def named_rooms(self, rows: Sequence[Row]) -> tuple[str, ...]:
        """Return the term's rooms that the rows name in room columns."""
        return tuple(dict.fromkeys(chain.from_iterable(map(self._rooms_of_row, rows))))

    def known_rooms(self, row: Row) -> Sequence[str]:
        """Like `named_rooms` for one row, but also for a JSON row, whose room is in no column."""
        if given := self._options.rooms_and_instructors:
            return [room.id for room in self._room_finder.rooms_in(given[row.line][0])]
        return self._rooms_of_row(row)

    def room_keys(self, rows: Sequence[Row]) -> frozenset[str]:
        """Return a key for each room that the rows name, whether or not the term has it."""
        keys = set[str]()
        for row in rows:
            rooms = self.known_rooms(row)
            if rooms or self._options.rooms_and_instructors:
                keys.update(rooms)
            elif not means_no_time(name := self._unknown_room(row)):  # such as `TBA` or `Zoom`
                keys.add("".join(words_in(name)))
        return frozenset(keys)

    def instructor_cells(self, rows: Sequence[Row]) -> tuple[list[str], list[str]]:
        """Return the rows' cells with instructors' names, and those with their accounts."""
        names = self._extra_cells(rows, INSTRUCTOR)
        if given := self._options.rooms_and_instructors:
            names = [given[row.line][1] for row in rows]
        return names, self._extra_cells(rows, ACCOUNTS)

    def _extra_cells(self, rows: Sequence[Row], role: str) -> list[str]:
        return [cell_at(row, index) for index in self._table.extra_column_indexes(role) for row in rows]

    def unknown_rooms(self, rows: Sequence[Row]) -> tuple[str, ...]:
        """Return the rooms that the rows name, but that the term lacks."""
        return tuple(dict.fromkeys(filter(None, map(self._unknown_room, rows))))

    def _find_unknown_room(self, row: Row) -> str:
        if not any(is_room_name(cell_at(row, index)) for index in self._room_columns) or self.named_rooms([row]):
            return ""
        self.unknown_room_cells.update(cell_at(row, index) for index in self._room_columns)
        return " ".join(filter(None, (cell_at(row, index) for index in (*self._building_columns, *self._room_columns))))

    def preferred_rooms(self, rows: Sequence[Row]) -> tuple[str, ...]:
        """Return the rooms that a column of preferences names together with a building in another column."""
        preferences = self._table.column_indexes(PREFERENCES)
        buildings = [*preferences, *self._table.extra_column_indexes(BUILDING)]
        return self._room_finder.room_ids(rows, preferences, buildings) if preferences and len(buildings) > 1 else ()


@lru_cache(maxsize=8)  # the requests of a list share their sets
def _with_accounts(stated_fields: frozenset[str]) -> frozenset[str]:
    return stated_fields | {ACCOUNTS}
