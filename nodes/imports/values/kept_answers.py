"""Internal: read a list with the answers that the log keeps for its header and faculties."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache, partial
from hashlib import sha256

from nodes.imports.ambiguous_columns import choose_faculty_column
from nodes.imports.faculty_lookup import FacultyResolver
from nodes.imports.files.diagnostics import Diagnostic, InvalidImportFile
from nodes.imports.files.tables import DecodedFile, Row
from nodes.imports.list_options import ANY_FACULTY, ListOptions
from nodes.imports.request_import import RequestImport
from nodes.imports.request_rows import REQUEST_COLUMNS, SECTIONS, RequestRowParser
from nodes.imports.tables.columns import find_header_row
from nodes.imports.tables.table_detection import DetectedTable, find_first_multi_cell_row, find_table, select_tables
from nodes.imports.values.column_meanings import ColumnMeanings, value_key, with_meanings
from nodes.imports.values.meanings import NOTHING, OTHER_VALUES, TEXT, UNDECIDED, Answers, ValueMeaning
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
    split_by_faculty = cache(partial(_split_by_faculty, source, options))
    records, tables = [], dict[int, DetectedTable]()
    for record in saved or ():
        if record.header == header:
            # The answers themselves may decide which column names the faculties, and what its abbreviations mean.
            listed = split_by_faculty(options.columns or record.columns or None, _renamings(record.meanings, options))
            if not listed.keys().isdisjoint((ANY_FACULTY, *record.faculty_ids)):
                records.append(record)
                tables |= listed
    kept_columns, kept_meanings = _merge([] if answers.forgets else records, tables, options)
    columns = options.columns or kept_columns or None
    result = read(replace(options, columns=columns, meanings=answers.meanings, kept_meanings=kept_meanings))
    faculty_ids = {request.faculty_id for request in result.requests}
    notes, change = [], None
    if kept_meanings:
        notes.append(Diagnostic("kept_meanings", (", ".join(dict.fromkeys(name for name, _, _ in kept_meanings)),)))
    if kept_columns and not options.columns:
        notes.append(Diagnostic("kept_columns"))
    if not columns and not answers.forgets and any(record.columns for record in records):
        notes.append(Diagnostic("other_columns"))
    if not any(answers):
        if not records and (names := _answered_columns(saved or (), faculty_ids, titles)):
            notes.append(Diagnostic("other_header", (names,)))
    elif saved is None:
        notes.append(Diagnostic("answers_not_kept"))
    else:
        new_columns = (columns or "") if answers.keeps_columns else kept_columns
        meanings = tuple((column, value, meaning) for column, value, meaning in result.meanings)
        # The answers also concern the faculties whose rows are all skipped or unclear.
        faculty_ids.update(split_by_faculty(columns, _renamings(meanings, options)))
        change = ImportAnswersSaved(header, tuple(sorted(faculty_ids)), new_columns, meanings)
        if not are_within_limits(change):
            raise InvalidImportFile(Diagnostic("many_meanings", (str(MEANINGS_MAX), str(ANSWERS_BYTES_MAX // 1_000))))
        if change in records or not result.requests or not (records or new_columns or meanings):
            change = None
        else:
            notes.append(Diagnostic("saves_answers" if new_columns or meanings else "drops_answers"))
    return replace(result, answer_notes=notes, answers_to_save=change)


def _header_titles(source: DecodedFile, options: ListOptions) -> Sequence[str]:
    table = select_tables(source, SECTIONS, options.sheets)[0][0]
    header = find_header_row(table, SECTIONS)
    row = table.rows[find_first_multi_cell_row(table.rows) if header is None else header.row_index]
    return list(map(value_key, row.cells))


def _renamings(meanings: Iterable[tuple[str, str, str]], options: ListOptions) -> tuple[ValueMeaning, ...]:
    """Return the meanings that read a value, such as an abbreviation, as a faculty's name."""
    resolver = FacultyResolver(options.faculties)
    return tuple(
        ValueMeaning(column, value, meaning)
        for column, value, meaning in meanings
        if meaning.startswith(TEXT) and resolver.find_id(meaning.partition(":")[2]) is not None
    )


def _split_by_faculty(
    source: DecodedFile, options: ListOptions, columns: str | None, renamings: Sequence[ValueMeaning]
) -> dict[int, DetectedTable]:
    """Return a table for each known faculty, with its rows as the file has them."""
    try:
        table = find_table(source, SECTIONS, columns, options.sheets)
    except InvalidImportFile:
        try:
            table = find_table(source, REQUEST_COLUMNS, columns, options.sheets)
        except InvalidImportFile:
            return {}
    renamed = choose_faculty_column(
        with_meanings(table, replace(options, kept_meanings=renamings)),
        FacultyResolver(options.faculties),
        has_default=options.faculty_id is not None,
        is_explicit=columns is not None,
    )
    parser = RequestRowParser(renamed, options.faculties, options.faculty_id)
    rows_by_faculty = defaultdict[int, list[Row]](list)
    for row, renamed_row in zip(table.rows, renamed.rows, strict=True):
        if not row.is_hidden and (faculty_id := parser.faculty_id(renamed_row)) is not None:
            rows_by_faculty[faculty_id].append(row)
    return {faculty_id: replace(table, rows=rows) for faculty_id, rows in rows_by_faculty.items()}


def _merge(
    records: Sequence[ImportAnswersSaved], tables: Mapping[int, DetectedTable], options: ListOptions
) -> tuple[str, Sequence[ValueMeaning]]:
    """Return the columns and meanings of a list's faculties, leaving open what they disagree on."""
    meanings: dict[tuple[str, str], str] = {}
    for record in records:
        for column, value, meaning in record.meanings:
            if meanings.setdefault((column, value), meaning) != meaning:
                meanings[column, value] = UNDECIDED
    merged = [ValueMeaning(*key, meaning) for key, meaning in meanings.items()]
    choices = {record.columns for record in records}
    # A coordinator's answers must not skip or change the rows of other faculties in an operator's list.
    for faculty_id in tables.keys() - {ANY_FACULTY}:
        own = next((record for record in records if faculty_id in record.faculty_ids), ImportAnswersSaved("", ()))
        choices.add(own.columns)
        for key in _values_answered_by_others(tables[faculty_id], own, merged, options):
            meanings[key] = UNDECIDED
    columns = choices.pop() if len(choices) == 1 else ""
    return columns, [ValueMeaning(*key, meaning) for key, meaning in meanings.items()]


def _values_answered_by_others(
    table: DetectedTable, own: ImportAnswersSaved, merged: Sequence[ValueMeaning], options: ListOptions
) -> Iterator[tuple[str, str]]:
    """Yield the column and value of each meaning that would change a faculty's rows although it is not its own."""
    own_meanings = ColumnMeanings(table, replace(options, kept_meanings=list(map(ValueMeaning._make, own.meanings))))
    all_meanings = ColumnMeanings(table, replace(options, kept_meanings=merged))
    for index, meanings in all_meanings.by_column.items():
        for value in all_meanings.count_values([index]):
            if all_meanings.meaning_of(index, value) not in (NOTHING, UNDECIDED, own_meanings.meaning_of(index, value)):
                key = value_key(value)
                yield all_meanings.names[index], key if key in meanings else OTHER_VALUES


def _answered_columns(
    records: Sequence[ImportAnswersSaved], faculty_ids: Collection[int], titles: Collection[str]
) -> str:
    """Name the columns of a list for which its faculties have meanings under any header."""
    names = set[str]()
    for record in records:
        if not set(record.faculty_ids).isdisjoint(faculty_ids):
            names.update(column for column, _, _ in record.meanings if value_key(column) in titles)
    return ", ".join(sorted(names))
