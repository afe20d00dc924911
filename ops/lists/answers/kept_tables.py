"""Read a list through its kept table of columns, and name its rows as earlier tables did."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Final

from ops.diagnostic import Diagnostic
from ops.lists.answers.column_meanings import with_meanings
from ops.lists.courses.roomless_rows import is_undecided
from ops.lists.files.diagnostics import Diagnostics, InvalidImportFile
from ops.lists.files.tables import DecodedFile, SourceRow
from ops.lists.list_options import ListOptions, TermDetails
from ops.lists.request_import import RequestImport
from ops.lists.request_rows import (
    CRN,
    DETAIL,
    EXTRA_FIELDS,
    GROUP,
    NAME_ROLES,
    REQUEST_COLUMNS,
    ROW_ID,
    SECTIONS,
    SKIP_FLAG,
    STATUS,
    WEEKDAYS,
    RequestRowParser,
)
from ops.lists.request_table import find_request_table
from ops.lists.tables.cells import value_key
from ops.lists.tables.columns import ADDED, FACULTY, FROM, HOURS, IGNORED, SUGGESTED, cell_at
from ops.lists.tables.table_detection import DetectedTable, find_table
from projections.rooms.domain.department_names import is_department_title
from projections.rooms.domain.requirements import section_name
from projections.rooms.planning.import_ids import TransactionIds

_IDENTIFYING_ROLES: Final = (*NAME_ROLES, CRN, ROW_ID)
_CUMULATIVE_ROLES: Final = (STATUS, SKIP_FLAG, DETAIL)
"""A second column with one of these roles does not repeat the first: `Mode` and `Status` skip different rows."""


def roles_to_keep(table: DetectedTable) -> dict[str, str]:
    """Return a table as the log keeps it. An empty column has no role yet, unless the user chose one."""
    roles = table.roles
    for index, key in enumerate(map(value_key, table.names)):
        is_open = index not in table.fixed_roles and roles[key] not in (STATUS, SKIP_FLAG)
        # In a name, even `TBA` counts.
        cells = (cell_at(row, index) for row in table.rows)
        if is_open and (not any(cells) if roles[key] in _IDENTIFYING_ROLES else all(map(is_undecided, cells))):
            roles[key] = ""
        elif table.fixed_roles.get(index) == SUGGESTED + ADDED:
            roles[key] = ADDED
    return roles


def suggest_roles(source: DecodedFile, options: ListOptions) -> dict[str, str]:
    """Return the table with which a list would be read, or an empty one if the list would be refused."""
    try:
        return roles_to_keep(find_request_table(source, options)[0])
    except InvalidImportFile:
        return {}


def has_times(table: Mapping[str, str]) -> bool:
    return not {HOURS, FROM, *WEEKDAYS}.isdisjoint(table.values())


def identifying_roles(table: Mapping[str, str]) -> tuple[tuple[str, str], ...]:
    """Return the part of a table by which rows find their bookings. Without meeting times, that is the whole demand."""
    if has_times(table):
        return tuple((key, role) for key, role in table.items() if role in (*NAME_ROLES, FACULTY))
    return tuple((key, role) for key, role in table.items() if role not in ("", IGNORED, ADDED, *EXTRA_FIELDS))


def with_kept_table(
    source: DecodedFile, options: ListOptions, table: Mapping[str, str], names: Mapping[str, str]
) -> tuple[ListOptions, list[Diagnostic]]:
    """Return options that fix the roles which the user left open, and a note for each new column that may matter."""
    roles = {key: options.roles.get(key) or (role and SUGGESTED + role) for key, role in table.items()}
    roles |= {key: role for key, role in options.roles.items() if key not in roles}
    gone = {key: role for key, role in table.items() if key not in names}
    # A column that was added beside another takes over once that one is gone.
    roles |= {key: "" for key in names if gone and roles[key] == SUGGESTED + ADDED}
    new_keys = [key for key in names if not roles[key]]
    notes = []
    order = list(roles)
    suggestions = suggest_roles(source, replace(options, roles=roles)) if new_keys else {}
    present_roles = {roles[key].removeprefix(SUGGESTED) for key in names}
    for key in filter(suggestions.get, new_keys):
        role = suggestions[key]
        if role == DETAIL and key not in table and is_department_title(names[key]):
            is_used = False  # it would amend every booking of the list
        elif role not in _IDENTIFYING_ROLES:
            # A new `Capacity` beside `Enrolled` must not change the size of every booking.
            repeats_role = role in present_roles and role not in _CUMULATIVE_ROLES
            was_empty = table.get(key) == ""
            is_used = role != IGNORED and (was_empty or not repeats_role)
        elif role not in gone.values():  # it would rename the sections
            is_used = False
        else:  # it takes the missing column's place in the name
            is_used = True
            predecessor = next(old for old in gone if gone[old] == role)
            order.insert(order.index(predecessor), key)
            del gone[predecessor]
        roles[key] = SUGGESTED + (role if is_used else ADDED)
        if role != IGNORED and (is_used or table.get(key) != ADDED):
            notes.append(Diagnostic("new_role" if is_used else "unused_column", (names[key],)))
    return replace(options, roles={key: roles[key] for key in order}), notes


def count_booked(result: RequestImport, details: TermDetails) -> int:
    """Count the rows that have the name of a booking: the list's own if their faculty has any, or else any list's."""
    own_faculties = {faculty_id for faculty_id, _ in details.listed_bookings}
    count = 0
    for request in result.requests:
        sections = details.listed_bookings if request.faculty_id in own_faculties else details.imported_sections
        count += (request.faculty_id, request.names[0]) in sections
    return count


def has_bookings(result: RequestImport, details: TermDetails) -> bool:
    """Return whether a list has been imported into the term, whatever its rows were called then."""
    return any(request.faculty_id in details.booked_faculty_ids for request in result.requests)


def merges_new_sections(by_table: RequestImport, by_titles: RequestImport, details: TermDetails) -> bool:
    """Return whether a kept table gives one new name to sections that the titles would tell apart."""
    names = {row: each.names for each in by_titles.requests for row in by_titles.source_rows[each.transaction_id]}
    merged = defaultdict[tuple[int, str], set[tuple[str, ...]]](set)
    for request in by_table.requests:
        rows = by_table.source_rows[request.transaction_id]
        merged[request.faculty_id, request.names[0]].update(filter(None, map(names.get, rows)))
    return any(len(merged[section]) > 1 for section in merged.keys() - details.imported_sections)


def adds_sections_to_other_list(by_table: RequestImport, by_titles: RequestImport, details: TermDetails) -> bool:
    """Return whether a list has a column of sections that the table of its faculty's other list in the term lacks.

    The column may tell nothing apart until a course gets its second section, when it is too late to use it.
    """
    has_group = any(column.field == GROUP for column in by_titles.columns)
    had_group = any(column.field == GROUP for column in by_table.columns)
    booked_faculties = {faculty_id for faculty_id, _ in details.listed_sections}
    return has_group and not had_group and any(each.faculty_id in booked_faculties for each in by_table.requests)


def find_former_keys(
    source: DecodedFile, options: ListOptions, table: DetectedTable, *, has_hours: bool
) -> Mapping[SourceRow, Sequence[tuple[int, str]]]:
    """Return the faculty id and name that each row has under the list's earlier tables of columns.

    If `Title` was part of the name, `BIO 101` must still find the booking `BIO 101 Biology`. A row without meeting
    times has its transaction id instead of a name.
    """
    keys = defaultdict[SourceRow, list[tuple[int, str]]](list)
    current = identifying_roles(roles_to_keep(table)) if options.earlier_tables else ()
    for earlier in options.earlier_tables:
        if earlier == current:
            continue
        roles = dict(earlier) | {key: IGNORED for key in table.roles if key not in dict(earlier)}
        try:
            earlier_table = find_table(source, SECTIONS if has_hours else REQUEST_COLUMNS, None, options.sheets, roles)
            earlier_table = with_meanings(earlier_table, options.meanings, options.kept_meanings)
        except InvalidImportFile:  # the list no longer has the columns of this name
            continue
        parser = RequestRowParser(earlier_table, options.faculties, options.faculty_id, options.details.timed_programs)
        ids = TransactionIds(options.term)
        for row in earlier_table.rows:
            row_keys = keys[earlier_table.source_rows(row)[0]]
            if has_hours and (faculty_id := parser.faculty_id(row)) is not None:
                row_keys.append((faculty_id, section_name(parser.program(row), earlier_table.cell(row, GROUP))))
            elif not has_hours and (parsed_row := parser.parse(row, Diagnostics())):
                row_keys.append((parsed_row.faculty_id, ids.id_of(parsed_row)))
    return keys


def with_new_names(
    details: TermDetails,
    table: DetectedTable,
    parser: RequestRowParser,
    former_keys: Mapping[SourceRow, Sequence[tuple[int, str]]],
) -> TermDetails:
    """Return a term's details such that renamed sections are combined and divided as their bookings are."""
    combined = dict(details.cross_listed_sections)
    listed = dict(details.listed_bookings)
    parts = dict(details.booked_parts)
    rooms = dict(details.booked_rooms)
    for row in table.rows:
        name = section_name(parser.program(row), table.cell(row, GROUP))
        for faculty_id, former_name in former_keys.get(table.source_rows(row)[0], ()):
            if former_name in combined:
                combined.setdefault(name, combined[former_name])
            if (faculty_id, former_name) in listed:
                listed.setdefault((faculty_id, name), listed[faculty_id, former_name])
            if (faculty_id, former_name) in parts:
                parts.setdefault((faculty_id, name), parts[faculty_id, former_name])
            if (faculty_id, former_name) in rooms:
                rooms.setdefault((faculty_id, name), rooms[faculty_id, former_name])
    return details._replace(
        cross_listed_sections=combined, listed_bookings=listed, booked_parts=parts, booked_rooms=rooms
    )
