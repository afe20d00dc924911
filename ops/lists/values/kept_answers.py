"""Internal: read a list with the answers that the log keeps for its columns and faculties."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final

from ops.lists.ambiguous_columns import choose_faculty_column
from ops.lists.courses.sections import detect_time_columns
from ops.lists.faculty_lookup import FacultyResolver
from ops.lists.files.diagnostics import Diagnostic, InvalidImportFile
from ops.lists.files.tables import DecodedFile, Row
from ops.lists.list_options import ANY_FACULTY, ListOptions
from ops.lists.request_import import RequestImport
from ops.lists.request_rows import CODE, GROUP, PROGRAM, REQUEST_COLUMNS, SECTIONS, WEEKDAYS, RequestRowParser
from ops.lists.tables.cells import value_key
from ops.lists.tables.column_errors import require_columns
from ops.lists.tables.columns import DAYS, FACULTY, FROM, HOURS, IGNORED, UNTIL, field_for_title, format_columns_option
from ops.lists.tables.table_detection import DetectedTable, find_table
from ops.lists.times.row_dates import RowDates
from ops.lists.values.column_meanings import ColumnMeanings, with_meanings
from ops.lists.values.list_header import KeptAnswers, ListHeader
from ops.lists.values.meanings import (
    NOTHING,
    OTHER_VALUES,
    SKIP,
    TEXT,
    UNDECIDED,
    Answers,
    ValueMeaning,
    fields_stated_by,
)
from projections.rooms.directory.events import ImportAnswersSaved
from projections.rooms.directory.import_answers import ANSWERS_BYTES_MAX, MEANINGS_MAX, are_within_limits
from projections.rooms.domain.origin import FIELD_BY_MEANING
from projections.rooms.planning.unstated_fields import WITHDRAWN

_KEY_ROLES: Final = frozenset((PROGRAM, CODE, GROUP, FACULTY, DAYS, HOURS, FROM, UNTIL, *WEEKDAYS))
"""The roles by which a row finds its booking."""


def read_with_answers(
    source: DecodedFile,
    options: ListOptions,
    answers: Answers,
    saved: Sequence[ImportAnswersSaved] | None,
    read: Callable[[ListOptions], RequestImport],
    *,
    keeps_titles: bool,
) -> RequestImport:
    """Call `read` with the given and the kept answers. `saved` is None if the log cannot keep any."""
    if not saved and not any(answers):
        return read(options)
    header = ListHeader(source, options.sheets)
    given_roles = {value_key(name): role for name, role in answers.roles}
    found, tables = _find_kept_answers(source, options, header, saved or (), given_roles)
    earlier, disputed_keys = _merge(found, tables, header)
    kept = KeptAnswers() if answers.forgets else earlier
    missing_keys = kept.roles.keys() - header.keys

    # An answer about a column that has left the list changes only what is kept.
    require_columns(
        source, SECTIONS, options.sheets, [role for role in answers.roles if value_key(role[0]) not in missing_keys]
    )
    given = [meaning for meaning in answers.meanings if value_key(meaning.column) not in missing_keys]
    waiting = {
        (value_key(column), value_key(value)): ValueMeaning(column, value_key(value), meaning)
        for column, value, meaning in (*kept.meanings, *answers.meanings)
        if value_key(column) in missing_keys
    }.values()

    present = [meaning for meaning in kept.meanings if value_key(meaning.column) not in missing_keys]
    stated_fields = _fields_of_withdrawn_meanings(earlier, answers, header)
    options_to_read = _with_roles(options, header, kept, given_roles)
    result = read(replace(options_to_read, meanings=given, kept_meanings=present, stated_fields=stated_fields))

    # A role that is given again has passed from its missing column to another, as after a change of title.
    missing_roles = {
        key: role or _role_lost_with(key, result) for key, role in kept.roles.items() if key in missing_keys
    }
    passed_on = {key: "" for key, role in missing_roles.items() if options.columns or role in given_roles.values()}
    kept = kept._replace(roles=kept.roles | passed_on)
    notes = list(_describe_missing_columns(header, missing_roles | passed_on | given_roles, waiting))
    if present:
        notes.append(Diagnostic("kept_meanings", (", ".join(dict.fromkeys(name for name, _, _ in present)),)))
    if (kept.columns or any(kept.roles.values())) and not options.columns:
        notes.append(Diagnostic("kept_columns"))
    disputed_names = [header.name_of(key) for key in disputed_keys if key not in given_roles]
    if disputed_names and not (options.columns or answers.forgets):
        notes.append(Diagnostic("other_columns", (", ".join(disputed_names),)))
    faculty_ids = {request.faculty_id for request in result.requests}
    if not found and not any(answers) and (names := _answered_columns(saved or (), faculty_ids, header.keys)):
        notes.append(Diagnostic("other_header", (names,)))
    if saved is None:
        return replace(result, answer_notes=[Diagnostic("answers_not_kept")])

    # Answers of earlier releases get their titles now, before the header changes.
    lacks_titles = len(found) == 1 and not found[0].record.titles and tables.keys() <= {*found[0].record.faculty_ids}
    keeps_titles = keeps_titles and header.has_titles and any(column.title for column in result.columns)
    if not result.requests or not (any(answers) or (lacks_titles and keeps_titles)):
        return replace(result, answer_notes=notes)
    kept = kept._replace(meanings=[*result.meanings, *waiting])
    change = _record_to_save(source, options_to_read, header if keeps_titles else None, kept, answers, result)
    # Filing the answers under the earlier list's digest replaces that list's.
    change = change._replace(header=found[0].record.header if found else header.digest)
    if not are_within_limits(change):
        raise InvalidImportFile(Diagnostic("many_meanings", (str(MEANINGS_MAX), str(ANSWERS_BYTES_MAX // 1_000))))
    has_answers = bool(change.columns or change.meanings)
    if any(change == each.record for each in found) or not (found or has_answers):
        return replace(result, answer_notes=notes)
    notes.append(Diagnostic("saves_answers" if has_answers else "drops_answers"))
    return replace(result, answer_notes=notes, answers_to_save=change)


def _record_to_save(
    source: DecodedFile,
    options: ListOptions,
    header: ListHeader | None,
    kept: KeptAnswers,
    answers: Answers,
    result: RequestImport,
) -> ImportAnswersSaved:
    """Return the answers with which a list was read, with its titles unless `header` is None."""
    # The answers also concern the faculties whose rows are all skipped or unclear.
    table = _find_table(source, options)
    faculty_ids = {request.faculty_id for request in result.requests}
    faculty_ids.update(_split_by_faculty(table, options, result.meanings))
    record = ImportAnswersSaved("", tuple(sorted(faculty_ids)))
    columns = (options.columns or "") if answers.keeps_columns else kept.columns
    if header is None:
        columns = format_columns_option(result.columns) if answers.roles else columns
        meanings = tuple((answer.column, answer.value, answer.meaning) for answer in result.meanings)
        return record._replace(columns=columns, meanings=meanings)
    roles = kept.roles | (header.roles_of(columns) if columns else {})
    roles |= {value_key(name): role for name, role in answers.roles}
    return header.fill_record(record, roles, kept.meanings, _lists_exams(table, options))


def _with_roles(options: ListOptions, header: ListHeader, kept: KeptAnswers, given: Mapping[str, str]) -> ListOptions:
    """Return the options with the kept roles and order of columns, unless `--columns` replaces them."""
    roles = {} if options.columns else dict(kept.roles)
    roles |= {key: "" for key in header.keys if key not in roles}
    return replace(options, columns=options.columns or kept.columns or None, roles=roles | dict(given))


def _find_kept_answers(
    source: DecodedFile,
    options: ListOptions,
    header: ListHeader,
    saved: Sequence[ImportAnswersSaved],
    given_roles: Mapping[str, str],
) -> tuple[list[KeptAnswers], dict[int, DetectedTable]]:
    """Return the answers of the most similar list of each faculty in the file, and the rows of those faculties."""
    found, tables, served = [], dict[int, DetectedTable](), set[int]()
    for record in sorted(filter(header.similarity, saved), key=header.similarity, reverse=True):
        if served.issuperset(record.faculty_ids):
            continue
        kept = header.translate(record._replace(faculty_ids=tuple(sorted(set(record.faculty_ids) - served))))
        # The answers themselves may decide which column names the faculties, and what its abbreviations mean.
        record_options = _with_roles(options, header, kept, given_roles)
        table = _find_table(source, record_options)
        is_same_kind = record.header == header.digest or record.lists_exams == _lists_exams(table, record_options)
        listed = _split_by_faculty(table, record_options, kept.meanings) if is_same_kind else {}
        if not listed.keys().isdisjoint((ANY_FACULTY, *kept.record.faculty_ids)):
            found.append(kept)
            served.update(record.faculty_ids)
            tables |= listed
    return found, tables


def _find_table(source: DecodedFile, options: ListOptions) -> DetectedTable | None:
    for vocabulary in (SECTIONS, REQUEST_COLUMNS):
        try:
            return find_table(source, vocabulary, options.columns, options.sheets, options.roles)
        except InvalidImportFile:
            continue
    return None


def _lists_exams(table: DetectedTable | None, options: ListOptions) -> bool:
    """Return whether most rows have a single date. Exams share many titles with classes, but not their meanings."""
    if table is None:
        return False
    dates = RowDates(detect_time_columns(table, options))
    return (
        bool(dates.indexes)
        and 2 * sum(map(dates.is_single_day, table.rows)) > len(table.rows)
        and dates.lists_single_meetings()
    )


def _split_by_faculty(
    table: DetectedTable | None, options: ListOptions, meanings: Iterable[ValueMeaning]
) -> dict[int, DetectedTable]:
    """Return a table for each known faculty, with its rows as the file has them."""
    if table is None:
        return {}
    resolver = FacultyResolver(options.faculties)
    renamings = [
        answer
        for answer in meanings
        if answer.meaning.startswith(TEXT) and resolver.find_id(answer.meaning.partition(":")[2]) is not None
    ]
    renamed = choose_faculty_column(
        with_meanings(table, (), renamings),
        resolver,
        has_default=options.faculty_id is not None,
        is_explicit=options.columns is not None,
    )
    parser = RequestRowParser(renamed, options.faculties, options.faculty_id)
    rows_by_faculty = defaultdict[int, list[Row]](list)
    for row, renamed_row in zip(table.rows, renamed.rows, strict=True):
        if not row.is_hidden and (faculty_id := parser.faculty_id(renamed_row)) is not None:
            rows_by_faculty[faculty_id].append(row)
    return {faculty_id: replace(table, rows=rows) for faculty_id, rows in rows_by_faculty.items()}


def _merge(
    found: Sequence[KeptAnswers], tables: Mapping[int, DetectedTable], header: ListHeader
) -> tuple[KeptAnswers, list[str]]:
    """Return the answers on which a list's faculties agree, and the keys of the columns whose roles differ."""
    meanings: dict[tuple[str, str], str] = {}
    for answers in found:
        for column, value, meaning in answers.meanings:
            if meanings.setdefault((column, value), meaning) != meaning:
                meanings[column, value] = UNDECIDED
    merged = [ValueMeaning(*key, meaning) for key, meaning in meanings.items()]
    involved = list(found)
    # A coordinator's answers must not skip or change the rows of other faculties in an operator's list.
    for faculty_id in tables.keys() - {ANY_FACULTY}:
        own = next((answers for answers in found if faculty_id in answers.record.faculty_ids), KeptAnswers())
        involved.append(own)
        for key in _values_answered_by_others(tables[faculty_id], own.meanings, merged):
            meanings[key] = UNDECIDED
    merged = [ValueMeaning(*key, meaning) for key, meaning in meanings.items()]
    if found and found[0].columns and all(each.columns == found[0].columns for each in involved):
        return KeptAnswers(columns=found[0].columns, meanings=merged), []
    # After an upgrade, only some faculties' answers may have titles yet.
    choices = [header.roles_of(each.columns) if each.columns else each.roles for each in involved]
    roles = {key: role for choice in choices for key, role in choice.items()}
    disputed_keys = [key for key, role in roles.items() if any(choice.get(key, "") != role for choice in choices)]
    return KeptAnswers(roles=roles | dict.fromkeys(disputed_keys, ""), meanings=merged), disputed_keys


def _values_answered_by_others(
    table: DetectedTable, own: Sequence[ValueMeaning], merged: Sequence[ValueMeaning]
) -> Iterator[tuple[str, str]]:
    """Yield the column and value of each meaning that would change a faculty's rows although it is not its own."""
    own_meanings, all_meanings = ColumnMeanings(table, (), own), ColumnMeanings(table, (), merged)
    for index, meanings in all_meanings.by_column.items():
        for value in all_meanings.count_values([index]):
            if all_meanings.meaning_of(index, value) not in (NOTHING, UNDECIDED, own_meanings.meaning_of(index, value)):
                key = value_key(value)
                yield table.names[index], key if key in meanings else OTHER_VALUES


def _fields_of_withdrawn_meanings(earlier: KeptAnswers, answers: Answers, header: ListHeader) -> frozenset[str]:
    """Return the fields that the list's columns state although this import may take their meanings away."""
    fields = fields_stated_by(each for each in earlier.meanings if value_key(each.column) in header.keys)
    # Bookings can also have meanings that are no longer kept, because they were dropped in another term.
    if answers.forgets or any(meaning == NOTHING and value != OTHER_VALUES for _, value, meaning in answers.meanings):
        fields.update(WITHDRAWN + field for field in {*FIELD_BY_MEANING.values()} - fields_stated_by(earlier.meanings))
    return frozenset(fields)


def _role_lost_with(title: str, result: RequestImport) -> str:
    """Return the role that a missing column had by its title, if the rows now lack a part of their names or times."""
    role = field_for_title(title, SECTIONS) or ""
    if role in (HOURS, FROM):
        return "" if result.has_hours else role
    has_group = any(column.field == GROUP for column in result.columns)
    return role if role == PROGRAM or (role == GROUP and not has_group) else ""


def _describe_missing_columns(
    header: ListHeader, roles: Mapping[str, str], meanings: Collection[ValueMeaning]
) -> Iterator[Diagnostic]:
    """Yield a note for each column that has kept answers, but has left the list."""
    for key, role in roles.items():
        kinds = {meaning for column, _, meaning in meanings if value_key(column) == key}
        if key in header.keys:
            continue
        if SKIP in kinds:
            yield Diagnostic("missing_skip_column", (header.name_of(key),))
        elif role in _KEY_ROLES:
            yield Diagnostic("missing_key_column", (header.name_of(key),))
        elif role not in ("", IGNORED) or kinds - {NOTHING}:
            yield Diagnostic("missing_column", (header.name_of(key),))


def _answered_columns(
    records: Sequence[ImportAnswersSaved], faculty_ids: Collection[int], keys: Collection[str]
) -> str:
    """Name the columns of a list for which its faculties have meanings under any header."""
    names = set[str]()
    for record in records:
        if not set(record.faculty_ids).isdisjoint(faculty_ids):
            names.update(column for column, _, _ in record.meanings if value_key(column) in keys)
    return ", ".join(sorted(names))
