"""Import a room catalog from a file."""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from itertools import chain
from operator import attrgetter
from typing import Final, NamedTuple

from es.name_validation import TEXT_CHARS_MAX, clean_text, is_name
from ops.diagnostic import Diagnostic
from ops.lists.answers.column_meanings import with_meanings, without_skipped_rows
from ops.lists.answers.list_header import KeptAnswers, ListHeader
from ops.lists.answers.meanings import NOTHING, OTHER_VALUES, SKIP, Answers, ValueMeaning
from ops.lists.answers.summary import ColumnTable, summarize_columns
from ops.lists.faculty_lookup import FacultyResolver
from ops.lists.files.diagnostics import Diagnostics, InvalidImportFile
from ops.lists.files.tables import Row, read_candidate_tables
from ops.lists.room_types import LEFT_OUT, closest_known_word, is_generic_room_type, kind_of
from ops.lists.tables.cells import is_placeholder, split_labels, value_key
from ops.lists.tables.column_errors import COLUMN_ERRORS, add_column_table, refused_sheet, require_columns
from ops.lists.tables.columns import (
    BUILDING,
    DEPARTMENTS,
    FACULTY,
    FEATURE,
    IGNORED,
    KEPT_FOR,
    LABELS,
    ROOM,
    ROOMS,
    SEATS,
    SUGGESTED,
    TYPE,
    Column,
    cell_at,
    truncate_for_message,
)
from ops.lists.tables.row_cleanup import is_total_label
from ops.lists.tables.table_detection import DetectedTable, find_table, read_columns
from projections.rooms.directory.events import ImportAnswersSaved
from projections.rooms.directory.import_answers import ANSWERS_BYTES_MAX, MEANINGS_MAX, ROOM_LISTS, are_within_limits
from projections.rooms.directory.state import Directory
from projections.rooms.domain.catalog import (
    CLASSROOM,
    KINDS,
    LAB,
    NO_BUILDING,
    SEATS_MAX,
    Catalog,
    CatalogInvalid,
    OwningFaculty,
    Room,
    room_error,
)
from projections.rooms.domain.department_names import split_departments
from projections.rooms.domain.limits import DEPARTMENTS_MAX, LABELS_MAX
from projections.rooms.domain.name_matching import distinct_names, normalize_name

TYPE_LABEL_CHARS_MAX: Final = 40
"""A longer room type is treated as a description and does not become a label."""


@dataclass(frozen=True, slots=True)
class RoomImport:
    """The result of a room import, with its notes and errors. `catalog` is None if there are errors (`problems`).

    `sheets` are the sheets that were read. `similar_sheets` have the same columns, but were not read.
    """

    columns: Sequence[Column]
    rooms: Sequence[Room]
    notes: Sequence[Diagnostic]
    problems: Sequence[Diagnostic]
    catalog: Catalog | None
    column_table: ColumnTable
    sheets: Sequence[str] = ()
    similar_sheets: Sequence[str] = ()
    answers_to_save: ImportAnswersSaved | None = None


class _ParsedRoomRow(NamedTuple):
    """A room and the row that it was read from. Its name may not yet be unique across buildings."""

    row: Row
    room: Room


def read_rooms(
    data: bytes,
    *,
    encoding: str | None = None,
    columns: str | None = None,
    kinds: Mapping[str, str] | None = None,
    sheets: Sequence[str] = (),
    faculties: Mapping[int, str] | None = None,
    verbatim: bool = False,
    answers: Answers | None = None,
    directory: Directory | None = None,
) -> RoomImport:
    """Read rooms from a CSV file or spreadsheet. Raise `InvalidImportFile` if it contains no table of rooms.

    encoding: The encoding of text that is not Unicode.
    columns: The fields in column order, overriding the header (`room,type,seats,-,accesible`).
    kinds: Overrides that map room types to `classroom`, `lab` or `-` (excluded).
    sheets: The sheets to read together. By default, the longest sheet with a room column is read.
    faculties: The names, by id, of the faculties to which rooms may be restricted.
    verbatim: Read cells as stored rather than as displayed, and tolerate spreadsheet errors such as `#N/A`.
    answers: What the user says that columns and values mean.
    directory: The log's directory, which has the answers for earlier room lists.
    """
    answers = answers or Answers()
    source = read_candidate_tables(data, verbatim=verbatim, encoding=encoding)
    roles = {value_key(name): role for name, role in answers.roles}
    header = None
    earlier = KeptAnswers()
    if directory is not None:
        header = ListHeader(source, sheets, ROOMS)
        records = [record for record in directory.import_answers if ROOM_LISTS in record.faculty_ids]
        if best := max(filter(header.similarity, records), key=header.similarity, default=None):
            earlier = header.translate(best)
    kept = KeptAnswers() if answers.forgets else earlier
    if columns:
        kept = kept._replace(roles={}, table={})
    # A role that is given again has passed from its earlier column to another.
    passed_roles = {*roles.values()} - {FEATURE, LABELS, IGNORED}
    chosen_roles = {key: role for key, role in kept.roles.items() if role and role not in passed_roles} | roles
    if header is not None and kept.table.keys() - header.keys:  # an unused column may succeed the missing one
        kept = kept._replace(table={key: role for key, role in kept.table.items() if role != IGNORED})
    try:
        if roles:
            roles = dict.fromkeys(map(value_key, require_columns(source, ROOMS, sheets, answers.roles)), "") | roles
        roles |= {key: SUGGESTED + role for key, role in kept.table.items() if not roles.get(key)}
        table = find_table(source, ROOMS, columns, sheets, roles | chosen_roles)
    except InvalidImportFile as error:
        if error.diagnostic.code in COLUMN_ERRORS:
            sheet = refused_sheet(error, source, ROOMS, sheets)
            add_column_table(error, source, sheet, read_columns(sheet, ROOMS, columns, roles), [ROOM, SEATS])
        raise
    type_meanings = _meanings_of_kinds(table, kinds or {})
    # `kinds` are kept as meanings, but until then the parser applies them, with its notes on types.
    overridden = [meaning._replace(meaning=NOTHING) for meaning in type_meanings]
    whole_table = with_meanings(table, answers.meanings, [*kept.meanings, *overridden])
    table = without_skipped_rows(whole_table)
    kinds = {normalize_name(name): kind for name, kind in (kinds or {}).items()}
    parser = _RoomRowParser(table, kinds, FacultyResolver(faculties or {}), verbatim=verbatim)
    entries = [entry for entry in map(parser.parse, table.rows) if entry is not None]
    parser.note_unknown_faculties()
    parser.note_unused_labs(entries)
    rooms = _mark_joined_rooms(_merge_duplicate_rooms(entries, parser), parser.notes)
    change = None
    answered = {value_key(meaning.column) for meaning in answers.meanings}
    for row in table.rows:
        if row.meaning.new_value and value_key(row.meaning.new_value[0]) not in answered:
            parser.problems.add("new_value", *row.meaning.new_value, rows=[row])
    if header is not None:
        kept = kept._replace(record=earlier.record, roles=chosen_roles)
        _note_kept_answers(header, kept, parser)
        _note_rooms_skipped_by_kept_meanings(whole_table, answers, parser.notes)
        if header.has_titles and any(column.title for column in table.columns):
            change = _answers_to_save(header, kept, whole_table, type_meanings)
    elif directory is not None and (any(answers) or kinds):
        parser.notes.add("answers_not_kept")
    catalog = None
    if not parser.problems.all():
        if not rooms:
            raise InvalidImportFile(Diagnostic("nothing", ("room",)))
        try:
            catalog = Catalog.in_given_order(rooms)
        except CatalogInvalid as error:
            for problem in error.problems:
                parser.problems.add("catalog", problem)
    notes = parser.notes.all()
    problems = parser.problems.all()
    return RoomImport(
        columns=table.columns,
        rooms=rooms,
        notes=notes,
        problems=problems,
        catalog=catalog,
        column_table=ColumnTable.of(summarize_columns(table, ROOMS.all_words, notes), source, table.sheets),
        sheets=table.sheets,
        similar_sheets=table.similar_sheets,
        answers_to_save=change,
    )


def _meanings_of_kinds(table: DetectedTable, kinds: Mapping[str, str]) -> list[ValueMeaning]:
    """Return meanings with the effect of `--kind`. Other types are still recognized by their words."""
    if not kinds or (index := table.column_index(TYPE)) is None:
        return []
    meanings = {value_key(name): SKIP if kind == LEFT_OUT else kind for name, kind in kinds.items()}
    return [ValueMeaning(table.names[index], *pair) for pair in (*meanings.items(), (OTHER_VALUES, NOTHING))]


def _note_kept_answers(header: ListHeader, kept: KeptAnswers, parser: _RoomRowParser) -> None:
    if kept.table:
        parser.notes.add("kept_columns")
    if names := dict.fromkeys(column for column, _, _ in kept.meanings):
        parser.notes.add("kept_meanings", ", ".join(names))
    # A room list replaces all rooms, so they would lose what a missing column gave them.
    answered = {*map(value_key, names), *(key for key, role in kept.roles.items() if role != IGNORED)}
    for key in sorted(answered.difference(header.keys)):
        parser.problems.add("missing_room_column", header.name_of(key))


def _note_rooms_skipped_by_kept_meanings(table: DetectedTable, answers: Answers, notes: Diagnostics) -> None:
    """Warn of these rooms, because the meaning may have been given for another term."""
    given = {(value_key(column), value_key(value)) for column, value, _ in answers.meanings}
    counts = Counter(row.meaning.skipped_by for row in table.rows if row.meaning.skipped_by)
    for (column, value), count in counts.items():
        if given.isdisjoint((value_key(column), key) for key in (value_key(value), OTHER_VALUES)):
            notes.add("kept_skip", column, value, str(count))


def _answers_to_save(
    header: ListHeader, kept: KeptAnswers, table: DetectedTable, type_meanings: Sequence[ValueMeaning]
) -> ImportAnswersSaved | None:
    """Return the table and the answers with which a room list was read, unless the log has them."""
    assert table.meanings is not None
    meanings = {answer[:2]: answer for answer in (*table.meanings.all(), *type_meanings)}
    kept = kept._replace(table=table.roles, meanings=sorted(meanings.values()))
    change = header.fill_record(ImportAnswersSaved(kept.record.header or header.digest, (ROOM_LISTS,)), kept)
    if not are_within_limits(change):
        raise InvalidImportFile(Diagnostic("many_meanings", (str(MEANINGS_MAX), str(ANSWERS_BYTES_MAX // 1_000))))
    return None if change == kept.record else change


class _RoomRowParser:
    """Parse room rows one at a time and collect notes and errors."""

    def __init__(
        self, table: DetectedTable, kinds: Mapping[str, str], faculties: FacultyResolver, *, verbatim: bool
    ) -> None:
        self._table = table
        self._is_verbatim = verbatim
        self._kinds_by_type = kinds
        self._faculties = faculties
        self._unknown_faculties: dict[str, list[Row]] = {}
        self._building_spellings: dict[str, str] = {}
        self.notes = Diagnostics(table.notes)
        self.problems = Diagnostics()
        sheet_fields = {_field_from_sheet(row.sheet) for row in table.rows if row.sheet is not None}
        if table.column_index(TYPE) is None and TYPE not in sheet_fields:
            self.notes.add("no_types")
        if table.column_index(BUILDING) is None:
            self.notes.add(*["sheet_buildings"] if BUILDING in sheet_fields else ["no_buildings", NO_BUILDING])

    def parse(self, row: Row) -> _ParsedRoomRow | None:
        """Return the room in a row, or None if the row is skipped or has an error."""
        name = self._cell_text(row, ROOM)
        building = self._cell_text(row, BUILDING)
        type_name = self._cell_text(row, TYPE)
        type_name = "" if is_placeholder(type_name) else type_name
        cell_errors = self._table.damaged_cells(row, ROOM, TYPE, BUILDING, SEATS)
        if self._is_verbatim:
            cell_errors = [error for error in cell_errors if error.code != "error"]
        if self._is_total(name, type_name, building):
            self.notes.add("total", rows=[row])
            return None
        if self._table.is_blank(row, ROOM):
            self.notes.add("no_name", rows=[row])
            return None
        if row.is_hidden:  # a filter that was left on must not remove rooms from a catalog
            self.notes.add("hidden_rooms", rows=[row])
        kind = self._room_kind(type_name, row)
        if kind == LEFT_OUT:
            return None
        building = self._building_spellings.setdefault(normalize_name(building), building)
        if not building and self._table.column_index(BUILDING) is None:
            building = NO_BUILDING
        if cell_errors:
            self.problems.extend(cell_errors)
            return None
        seats = self._parse_seats(row)
        if not building:
            self.problems.add("no_building", rows=[row])
            return None
        if seats is None:
            return None
        room = Room(
            name,
            kind,
            building,
            seats,
            tuple(self._parse_labels(row, type_name)),
            kept_for=self._owning_faculties(row),
            departments=self._parse_departments(row),
        )
        if fault := room_error(room):
            self.problems.add("room", fault, rows=[row])
            return None
        return _ParsedRoomRow(row, room)

    def _is_total(self, name: str, type_name: str, building: str) -> bool:
        if not type_name and is_total_label(name.partition(" ")[0], strict=True):
            return True
        return not self._is_verbatim and (is_total_label(name) or is_total_label(building, strict=True))

    def _cell_text(self, row: Row, field: str) -> str:
        """Return a cell's text with whitespace collapsed.

        The sheet name may replace a missing type or building column.
        """
        if self._table.column_index(field) is None and row.sheet is not None and _field_from_sheet(row.sheet) == field:
            return clean_text(row.sheet)
        return " ".join(clean_text(self._table.cell(row, field)).split())

    def _room_kind(self, type_name: str, row: Row) -> str:
        if row.meaning.needs_lab or row.meaning.is_classroom:
            return LAB if row.meaning.needs_lab else CLASSROOM
        if type_name in KINDS:
            return type_name
        kind = self._kinds_by_type.get(normalize_name(type_name))
        if kind is None and (corrected := closest_known_word(type_name)):
            self.notes.add("near_type", repr(truncate_for_message(type_name)), corrected, rows=[row])
            kind = kind_of(corrected)
        kind = kind or kind_of(type_name)
        if kind == LEFT_OUT:
            self.notes.add("left_out", repr(truncate_for_message(type_name)), rows=[row])
        elif type_name and not is_generic_room_type(type_name):
            self.notes.add("type", repr(truncate_for_message(type_name)), kind, rows=[row])
        return kind

    def _parse_seats(self, row: Row) -> int | None:
        """Return the room's capacity, 0 if it is unknown, or None if the cell is invalid."""
        seats = self._table.number(row, SEATS, SEATS_MAX, self.problems)
        if seats is None:
            self.notes.add("no_seats", rows=[row])
            return 0
        return None if seats < 0 else seats

    def _owning_faculties(self, row: Row) -> tuple[OwningFaculty, ...]:
        """Return the faculties to which the room is restricted.

        Other owners, such as departments, are ignored: they send no requests, so the room could never be allocated.
        """
        text = clean_text(self._table.cell(row, KEPT_FOR) or self._table.cell(row, FACULTY))
        names = self._faculties.names
        if not names or is_placeholder(text):
            return ()
        numbers, unknown_names = self._faculties.find_ids(text)
        if numbers:
            self.notes.add("kept", ", ".join(names[number] for number in numbers), rows=[row])
        else:
            self._unknown_faculties.setdefault(", ".join(unknown_names), []).append(row)
        return tuple(OwningFaculty(number, names[number]) for number in numbers)

    def _parse_departments(self, row: Row) -> tuple[str, ...]:
        """Return the room's departments. A bad name is no error, because earlier releases ignored the column."""
        cell = "".join(row.cells[index] for index in self._table.column_indexes(DEPARTMENTS) if index < len(row.cells))
        if is_placeholder(cell.strip()) or self._table.damaged_cells(row, DEPARTMENTS):
            return ()
        names = distinct_names(split_departments(cell))
        valid_names = list(filter(is_name, names))[:DEPARTMENTS_MAX]
        if dropped := [truncate_for_message(name) for name in names if name not in valid_names]:
            self.notes.add("departments", str(DEPARTMENTS_MAX), str(TEXT_CHARS_MAX), ", ".join(dropped), rows=[row])
        return tuple(valid_names)

    def note_unknown_faculties(self) -> None:
        """Add one import note that lists all room owners that are not known faculties, rather than one note each."""
        if self._unknown_faculties:
            unknown = truncate_for_message(", ".join(self._unknown_faculties))
            known = truncate_for_message(", ".join(self._faculties.names.values()))
            rows = sorted(chain(*self._unknown_faculties.values()), key=attrgetter("line"))
            self.notes.add("kept_for_none", unknown, known, rows=rows)

    def note_unused_labs(self, entries: Sequence[_ParsedRoomRow]) -> None:
        """Warn of each column without a role or meanings that calls classrooms labs."""
        table, classrooms = self._table, [row for row, room in entries if room.kind == CLASSROOM]
        answered = table.chosen_indexes.union(table.meanings.by_column if table.meanings else ())
        for index in table.unused_column_indexes():
            cells = (
                set() if index in answered else {cell for cell in table.distinct_cells(index) if kind_of(cell) == LAB}
            )
            if rows := [row for row in classrooms if cells and cell_at(row, index) in cells]:
                self.notes.add(
                    "unused_labs", table.title(index), truncate_for_message(cell_at(rows[0], index)), rows=rows
                )

    def _parse_labels(self, row: Row, type_name: str) -> Iterable[str]:
        """Return a row's labels (room features), without duplicates that differ only in case or accents."""
        candidates = []
        if len(type_name) <= TYPE_LABEL_CHARS_MAX:
            candidates += [label for label in split_labels(type_name) if not is_generic_room_type(label)]
        candidates += self._table.labels(row)
        labels: dict[str, str] = {}
        for label in candidates:
            labels.setdefault(normalize_name(label), label)
        valid_labels = [label for label in labels.values() if is_name(label)][:LABELS_MAX]
        if dropped := [truncate_for_message(label) for label in labels.values() if label not in valid_labels]:
            self.notes.add("labels", str(LABELS_MAX), str(TEXT_CHARS_MAX), ", ".join(dropped), rows=[row])
        return valid_labels


def _field_from_sheet(sheet: str) -> str:
    """Return the field that a sheet name supplies: the type for a name like *Laboratorios*, otherwise the building."""
    return TYPE if is_generic_room_type(sheet) else BUILDING


def _merge_duplicate_rooms(entries: Sequence[_ParsedRoomRow], parser: _RoomRowParser) -> Sequence[Room]:
    """Merge duplicate rooms, combining their rows' faculties and departments.

    If any room name occurs in several buildings, all names are prefixed with their building.
    """
    buildings: dict[str, set[str]] = {}
    for _, room in entries:
        buildings.setdefault(room.id, set()).add(room.building)
    shared_name = next((name for name, sites in buildings.items() if len(sites) > 1), None)
    if shared_name is not None:
        parser.notes.add("numbers", repr(shared_name))
        entries = [
            _ParsedRoomRow(row, room._replace(id=prefix_with_building(room.building, room.id))) for row, room in entries
        ]
    variants: dict[str, dict[Room, list[Row]]] = {}
    owners: dict[str, set[OwningFaculty]] = {}
    departments: dict[str, list[str]] = {}
    for row, room in entries:
        departments.setdefault(room.id, []).extend(room.departments)
        owners.setdefault(room.id, set()).update(room.kept_for)
        variants.setdefault(room.id, {}).setdefault(room._replace(kept_for=(), departments=()), []).append(row)
    for name, rooms in variants.items():
        if len(rooms) > 1:
            rows = sorted(chain(*rooms.values()), key=attrgetter("line"))
            parser.problems.add("contradiction", repr(name), rows=rows)
        for rows in rooms.values():
            if duplicate_rows := rows[1:]:
                parser.notes.add("equal", rows=duplicate_rows)
    merged = []
    for name, rooms in variants.items():
        room = next(iter(rooms))._replace(kept_for=tuple(sorted(owners[name])))
        merged.append(room._replace(departments=tuple(distinct_names(departments[name])[:DEPARTMENTS_MAX])))
    return merged


def prefix_with_building(building: str, name: str) -> str:
    """Return a room's name with its building before it, and before each part of a joined room."""
    return "+".join(f"{building} {part.strip()}" for part in name.split("+"))


def _mark_joined_rooms(rooms: Sequence[Room], notes: Diagnostics) -> Sequence[Room]:
    """Mark each room named like `A12+A13` as a combination of those rooms, provided that they are also listed."""
    kept_for = {room.id: room.kept_for for room in rooms}
    result = []
    for room in rooms:
        parts = tuple(map(str.strip, room.id.split("+")))
        if len(parts) > 1 and kept_for.keys() >= set(parts):
            owners = tuple(sorted({faculty for part in parts for faculty in kept_for[part]}))
            if room.kept_for not in ((), owners):
                notes.add("kept_in_parts")
            room = room._replace(parts=parts, kept_for=owners)
        result.append(room)
    return result
