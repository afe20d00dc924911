"""Internal: read a list with the answers that the log keeps for its header and faculties."""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from dataclasses import replace
from functools import cache, partial
from hashlib import sha256

from nodes.imports.ambiguous_columns import choose_faculty_column
from nodes.imports.faculty_lookup import FacultyResolver
from nodes.imports.files.diagnostics import Diagnostic, InvalidImportFile
from nodes.imports.files.tables import DecodedFile
from nodes.imports.list_options import ANY_FACULTY, ListOptions
from nodes.imports.request_import import RequestImport
from nodes.imports.request_rows import SECTIONS, RequestRowParser
from nodes.imports.tables.columns import find_header_row
from nodes.imports.tables.table_detection import find_first_multi_cell_row, find_table, select_tables
from nodes.imports.values.column_meanings import value_key, with_meanings
from nodes.imports.values.meanings import TEXT, UNDECIDED, Answers, ValueMeaning
from projections.rooms.directory.events import ImportAnswersSaved
from projections.rooms.directory.import_answers import ANSWERS_BYTES_MAX, MEANINGS_MAX, are_within_limits


def read_with_answers(
    source: DecodedFile,
    options: ListOptions,
    answers: Answers,
    saved: Sequence[ImportAnswersSaved] | None,
    read: Callable[[ListOptions], RequestImport],
) -> RequestImport:
    """Call `read` with the explicit and the kept answers. `saved` is None if the log cannot keep any."""
    if not saved and not any(answers):
        return read(options)
    titles = _header_titles(source, options)
    header = sha256("\n".join(titles).rstrip().encode()).hexdigest()[:32]
    records = _records_of_faculties([record for record in saved or () if record.header == header], source, options)
    kept_columns, kept_meanings = _merge([] if answers.forgets else records)
    columns = options.columns or kept_columns or None
    result = read(replace(options, columns=columns, meanings=answers.meanings, kept_meanings=kept_meanings))
    faculty_ids = {request.faculty_id for request in result.requests}
    notes, change = [], None
    if kept_meanings:
        notes.append(Diagnostic("kept_meanings", (", ".join(dict.fromkeys(name for name, _, _ in kept_meanings)),)))
    if kept_columns and not options.columns:
        notes.append(Diagnostic("kept_columns"))
    if not any(answers):
        if not records and (names := _answered_columns(saved or (), faculty_ids, titles)):
            notes.append(Diagnostic("other_header", (names,)))
    elif saved is None:
        notes.append(Diagnostic("answers_not_kept"))
    else:
        new_columns = (columns or "") if answers.keeps_columns else kept_columns
        meanings = tuple((column, value, meaning) for column, value, meaning in result.meanings if meaning)
        change = ImportAnswersSaved(header, tuple(sorted(faculty_ids)), new_columns, meanings)
        if not are_within_limits(change):
            raise InvalidImportFile(Diagnostic("many_meanings", (str(MEANINGS_MAX), str(ANSWERS_BYTES_MAX // 1_000))))
        if change in records or not faculty_ids or not (records or new_columns or meanings):
            change = None
        else:
            notes.append(Diagnostic("saves_answers" if new_columns or meanings else "drops_answers"))
    return replace(result, answer_notes=notes, answers_to_save=change)


def _header_titles(source: DecodedFile, options: ListOptions) -> Sequence[str]:
    table = select_tables(source, SECTIONS, options.sheets)[0][0]
    header = find_header_row(table, SECTIONS)
    row = table.rows[find_first_multi_cell_row(table.rows) if header is None else header.row_index]
    return list(map(value_key, row.cells))


def _records_of_faculties(
    records: Sequence[ImportAnswersSaved], source: DecodedFile, options: ListOptions
) -> list[ImportAnswersSaved]:
    """Return the records that concern a faculty of the list."""
    resolver, faculty_ids = FacultyResolver(options.faculties), cache(partial(_faculty_ids, source, options))
    result = []
    for record in records:
        # The answers themselves may decide which column names the faculties, and what its abbreviations mean.
        renamings = tuple(
            ValueMeaning(column, value, meaning)
            for column, value, meaning in record.meanings
            if meaning.startswith(TEXT) and resolver.find_id(meaning.partition(":")[2]) is not None
        )
        listed_ids = faculty_ids(options.columns or record.columns or None, renamings)
        if not listed_ids.isdisjoint((ANY_FACULTY, *record.faculty_ids)):
            result.append(record)
    return result


def _faculty_ids(
    source: DecodedFile, options: ListOptions, columns: str | None, renamings: Sequence[ValueMeaning]
) -> set[int | None]:
    try:
        table = find_table(source, SECTIONS, columns, options.sheets)
    except InvalidImportFile:
        return {options.faculty_id}
    table = choose_faculty_column(
        with_meanings(table, replace(options, kept_meanings=renamings)),
        FacultyResolver(options.faculties),
        has_default=options.faculty_id is not None,
        is_explicit=columns is not None,
    )
    return set(map(RequestRowParser(table, options.faculties, options.faculty_id).faculty_id, table.rows))


def _merge(records: Sequence[ImportAnswersSaved]) -> tuple[str, Sequence[ValueMeaning]]:
    """Return the columns and meanings of several faculties, leaving open what they disagree on."""
    meanings: dict[tuple[str, str], str] = {}
    for record in records:
        for column, value, meaning in record.meanings:
            if meanings.setdefault((column, value), meaning) != meaning:
                meanings[column, value] = UNDECIDED
    choices = {record.columns for record in records if record.columns}
    columns = choices.pop() if len(choices) == 1 else ""
    return columns, [ValueMeaning(*key, meaning) for key, meaning in meanings.items()]


def _answered_columns(
    records: Sequence[ImportAnswersSaved], faculty_ids: Collection[int], titles: Collection[str]
) -> str:
    """Name the columns of a list for which its faculties have meanings under any header."""
    names = set[str]()
    for record in records:
        if not set(record.faculty_ids).isdisjoint(faculty_ids):
            names.update(column for column, _, _ in record.meanings if value_key(column) in titles)
    return ", ".join(sorted(names))
