"""Read a section's name as the term has stored it, if a newer Python now finds further characters in its cells."""

from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import replace

from es.name_validation import clean_text
from ops.lists.files.diagnostics import Diagnostics
from ops.lists.list_options import ListOptions
from ops.lists.recent_characters import StoredNames, has_recent_characters
from ops.lists.request_rows import CODE, GROUP, PROGRAM, RequestRowParser
from ops.lists.tables.table_detection import DetectedTable
from projections.rooms.domain.requirements import section_name

type _Section = tuple[int | None, str]
"""A faculty id and a name."""


def find_added_characters(listed: Iterable[_Section], stored: Iterable[_Section]) -> Mapping[_Section, str]:
    """Return, for each listed section that was stored without some of its recent characters, those characters.

    If the list also has the stored name itself, the two are different sections.
    """
    listed = set(listed)
    names_by_faculty = defaultdict[int | None, list[str]](list)
    for faculty_id, name in stored:
        names_by_faculty[faculty_id].append(name)
    stored_names = {faculty_id: StoredNames(names) for faculty_id, names in names_by_faculty.items()}
    added = {}
    for faculty_id, name in listed:
        stored_name = stored_names[faculty_id].find(name) if faculty_id in stored_names else None
        if stored_name is not None and (faculty_id, stored_name) not in listed:
            added[faculty_id, name] = "".join(set(name) - set(stored_name))
    return added


def drop_characters(cell: str, characters: str) -> str:
    """Return a cell as a Python that did not know these characters read it, with the spaces that surrounded them."""
    if set(characters).isdisjoint(cell):
        return cell
    return " ".join(cell.split()).translate(dict.fromkeys(map(ord, characters)))


def with_stored_names(table: DetectedTable, options: ListOptions, *, has_hours: bool) -> DetectedTable:
    """Respell the cells before anything reads them, so that every later step sees the list that was imported."""
    indexes = table.column_indexes(CODE, PROGRAM, GROUP)
    if not any(has_recent_characters(cell) for index in indexes for cell in table.distinct_cells(index)):
        return table
    parser = RequestRowParser(table, options.faculties, options.faculty_id, options.details.timed_programs)
    sections = []
    for row in table.rows:
        group = clean_text(table.cell(row, GROUP)) if has_hours else ""
        sections.append((parser.faculty_id(row), section_name(parser.program(row), group)))
    added = find_added_characters(sections, options.details.stored_names)
    notes = Diagnostics(table.notes)
    rows = []
    for row, section in zip(table.rows, sections, strict=True):
        if characters := added.get(section):
            notes.add("stored_name", rows=[row])
            cells = list(row.cells)
            for index in indexes:
                if index < len(cells):
                    cells[index] = drop_characters(cells[index], characters)
            row = row._replace(cells=cells)
        rows.append(row)
    return replace(table, rows=rows, notes=notes.all())
