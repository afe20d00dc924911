"""Find the kept answers of each faculty in a list, and merge them."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final

from ops.lists.ambiguous_columns import choose_faculty_column
from ops.lists.answers.column_meanings import ColumnMeanings, with_meanings
from ops.lists.answers.kept_tables import (
    has_times,
    identifying_roles,
    suggest_roles,
)
from ops.lists.answers.list_header import KeptAnswers, ListHeader
from ops.lists.answers.meanings import (
    NOTHING,
    OTHER_VALUES,
    TEXT,
    UNDECIDED,
    ValueMeaning,
)
from ops.lists.courses.sections import detect_time_columns
from ops.lists.faculty_lookup import FacultyResolver
from ops.lists.files.diagnostics import InvalidImportFile
from ops.lists.files.tables import DecodedFile, Row
from ops.lists.list_options import ANY_FACULTY, ListOptions
from ops.lists.request_rows import (
    ACCOUNTS,
    CODE,
    GROUP,
    NAME_ROLES,
    PROGRAM,
    REQUEST_COLUMNS,
    SECTIONS,
    SKIP_FLAG,
    STATUS,
    WEEKDAYS,
    RequestRowParser,
)
from ops.lists.tables.cells import value_key
from ops.lists.tables.columns import (
    ADDED,
    DAYS,
    FACULTY,
    FROM,
    HOURS,
    IGNORED,
    SUGGESTED,
    UNTIL,
    UNUSED_OR_STATUS,
)
from ops.lists.tables.table_detection import DetectedTable, find_table
from ops.lists.times.date_cells import RowDates
from projections.rooms.directory.events import ImportAnswersSaved
from projections.rooms.directory.import_answers import (
    has_answers,
)

KEY_ROLES: Final = frozenset((PROGRAM, CODE, GROUP, FACULTY, DAYS, HOURS, FROM, UNTIL, *WEEKDAYS))
"""The roles by which a row finds its booking."""

_GUARDED_ROLES: Final = (ACCOUNTS, STATUS, SKIP_FLAG)
"""One faculty's choice of these must not log another faculty's addresses, or skip its rows."""


def with_roles(options: ListOptions, header: ListHeader, kept: KeptAnswers, given: Mapping[str, str]) -> ListOptions:
    """Return the options with the kept roles and order of columns, unless `--columns` replaces them."""
    roles = {} if options.columns else dict(kept.roles)
    roles |= {key: "" for key in header.keys if key not in roles}
    return replace(options, columns=options.columns or kept.columns or None, roles=roles | dict(given))


def find_kept_answers(
    source: DecodedFile,
    options: ListOptions,
    header: ListHeader,
    ranked: Sequence[ImportAnswersSaved],
    given_roles: Mapping[str, str],
) -> tuple[list[KeptAnswers], dict[int, DetectedTable]]:
    """Return the first of the `ranked` answers for each faculty in the file, and the rows of those faculties."""
    found = []
    tables = dict[int, DetectedTable]()
    served = set[int]()
    for record in ranked:
        if served.issuperset(record.faculty_ids):
            continue
        kept = header.translate(record._replace(faculty_ids=tuple(sorted(set(record.faculty_ids) - served))))
        # The answers themselves may decide which column names the faculties, and what its abbreviations mean.
        faculty_roles = {key: SUGGESTED + role for key, role in kept.table.items() if role == FACULTY}
        record_options = with_roles(options, header, kept._replace(roles=kept.roles | faculty_roles), given_roles)
        table = find_table_or_none(source, record_options)
        is_same_kind = record.header == header.digest and has_answers(record)
        is_same_kind = is_same_kind or record.lists_exams == lists_exams(table, record_options, kept.table)
        if kept.table and not has_times(kept.table) and has_times(suggest_roles(source, record_options)):
            # A table without meeting times has no roles for sections.
            kept = kept._replace(table={})
            is_same_kind = is_same_kind and has_answers(record)
        listed = split_by_faculty(table, record_options, kept.meanings) if is_same_kind else {}
        if not listed.keys().isdisjoint((ANY_FACULTY, *kept.record.faculty_ids)):
            found.append(kept)
            served.update(record.faculty_ids)
            tables |= listed
    return found, tables


def find_table_or_none(source: DecodedFile, options: ListOptions) -> DetectedTable | None:
    for vocabulary in (SECTIONS, REQUEST_COLUMNS):
        try:
            return find_table(source, vocabulary, options.columns, options.sheets, options.roles)
        except InvalidImportFile:
            continue
    return None


def lists_exams(table: DetectedTable | None, options: ListOptions, kept_table: Mapping[str, str]) -> bool:
    """Return whether most rows have a single date. Exams share many titles with classes, but not their meanings."""
    if table is None:
        return False
    table = detect_time_columns(table, options)
    # Sections are counted by their kept names, so that a new column cannot turn dated classes into exams.
    if names := [index for index, name in enumerate(table.names) if kept_table.get(value_key(name)) in NAME_ROLES]:
        for index in (*table.column_indexes(*NAME_ROLES), *names):
            table = table.with_field(index, PROGRAM if index in names else IGNORED)
    dates = RowDates(table)
    return (
        bool(dates.indexes)
        and 2 * sum(map(dates.is_single_day, table.rows)) > len(table.rows)
        and dates.lists_single_meetings()
    )


def split_by_faculty(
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


def merge_answers(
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
        own = answers_of(found, faculty_id)
        involved.append(own)
        meanings |= dict.fromkeys(_values_answered_by_others(tables[faculty_id], own.meanings, merged), UNDECIDED)
    merged = [ValueMeaning(*key, meaning) for key, meaning in meanings.items()]
    if found and found[0].columns and all(each.columns == found[0].columns for each in involved):
        return KeptAnswers(columns=found[0].columns, meanings=merged), []
    # After an upgrade, only some faculties' answers may have titles yet.
    choices = [header.roles_of(each.columns) if each.columns else each.roles for each in involved]
    roles = {key: role for choice in choices for key, role in choice.items()}
    table = dict[str, str]()
    disputed_keys = []
    for each in found:
        table |= {key: role for key, role in each.table.items() if table.get(key, "") in ("", IGNORED, ADDED)}
    for key in roles:
        chosen = {choice.get(key, "") for choice in choices}
        roles[key] = max(chosen)
        is_disputed = len(chosen) > 1
        if table:  # a faculty whose table lacks the column takes the list's role
            readings = [
                choice.get(key) or each.table.get(key, "") for each, choice in zip(involved, choices, strict=True)
            ]
            variants = {IGNORED if role in (ADDED, UNUSED_OR_STATUS) else role for role in readings}
            variants -= set() if roles[key] in _GUARDED_ROLES else {""}
            is_disputed = len(variants) > 1 and (any(chosen) or not variants.isdisjoint(KEY_ROLES))
        if is_disputed:
            disputed_keys.append(key)
            roles[key] = ""
            table.pop(key, None)
    known_tables = [names for each in found for names in (identifying_roles(each.table), *each.earlier_tables)]
    earlier_tables = [names for names in known_tables if names != identifying_roles(table)]
    return KeptAnswers(roles=roles, meanings=merged, table=table, earlier_tables=earlier_tables), disputed_keys


def answers_of(found: Sequence[KeptAnswers], faculty_id: int) -> KeptAnswers:
    return next((answers for answers in found if faculty_id in answers.record.faculty_ids), KeptAnswers())


def _values_answered_by_others(
    table: DetectedTable, own: Sequence[ValueMeaning], merged: Sequence[ValueMeaning]
) -> Iterator[tuple[str, str]]:
    """Yield the column and value of each meaning that would change a faculty's rows although it is not its own."""
    own_meanings = ColumnMeanings(table, (), own)
    all_meanings = ColumnMeanings(table, (), merged)
    for index, meanings in all_meanings.by_column.items():
        for value in all_meanings.count_values([index]):
            if all_meanings.meaning_of(index, value) not in (NOTHING, UNDECIDED, own_meanings.meaning_of(index, value)):
                key = value_key(value)
                yield table.names[index], key if key in meanings else OTHER_VALUES
