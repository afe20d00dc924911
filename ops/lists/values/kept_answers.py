"""Internal: read a list with the answers that the log keeps for its columns and faculties."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from hashlib import sha256
from typing import Final

from ops.lists.ambiguous_columns import choose_faculty_column
from ops.lists.courses.sections import detect_time_columns
from ops.lists.faculty_lookup import FacultyResolver
from ops.lists.files.diagnostics import Diagnostic, InvalidImportFile
from ops.lists.files.tables import DecodedFile, Row
from ops.lists.list_options import ANY_FACULTY, ListOptions
from ops.lists.request_import import RequestImport
from ops.lists.request_rows import (
    ACCOUNTS,
    CODE,
    CROSS_LISTING,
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
from ops.lists.tables.column_errors import require_columns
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
    field_for_title,
    format_columns_option,
)
from ops.lists.tables.table_detection import DetectedTable, find_table
from ops.lists.times.row_dates import RowDates
from ops.lists.values.column_meanings import ColumnMeanings, with_meanings
from ops.lists.values.kept_tables import has_times, identifying_roles, suggest_roles, with_kept_table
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
from projections.rooms.directory.import_answers import (
    ANSWERS_BYTES_MAX,
    MEANINGS_MAX,
    ROOM_LISTS,
    are_within_limits,
    has_answers,
)
from projections.rooms.domain.origin import FIELD_BY_MEANING
from projections.rooms.planning.unstated_fields import WITHDRAWN

_KEY_ROLES: Final = frozenset((PROGRAM, CODE, GROUP, FACULTY, DAYS, HOURS, FROM, UNTIL, *WEEKDAYS))
"""The roles by which a row finds its booking."""

_TABLE_ROLES: Final = (CROSS_LISTING, STATUS, SKIP_FLAG)
"""The roles that need format level 5. An older release would take them for room features."""

_GUARDED_ROLES: Final = (ACCOUNTS, STATUS, SKIP_FLAG)
"""One faculty's choice of these must not log another faculty's addresses, or skip its rows."""


def read_with_answers(
    source: DecodedFile,
    options: ListOptions,
    answers: Answers,
    saved: Sequence[ImportAnswersSaved] | None,
    read: Callable[[ListOptions], RequestImport],
    *,
    keeps_titles: bool,
    keeps_tables: bool,
) -> RequestImport:
    """Call `read` with the given and the kept answers. `saved` is None if the log cannot keep any."""
    if not (saved or any(answers) or keeps_tables):
        return _with_name_note(read(options))
    header = ListHeader(source, options.sheets)
    given_roles = {value_key(name): role for name, role in answers.roles}
    records = [record for record in saved or () if ROOM_LISTS not in record.faculty_ids]
    found, tables = _find_kept_answers(source, options, header, records, given_roles)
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
    options = replace(options, meanings=given, kept_meanings=present, stated_fields=stated_fields)
    options_to_read, notes = _with_roles(options, header, kept, given_roles), list[Diagnostic]()
    if kept.table and not options.columns:
        column_names = {key: header.name_of(key) for key in header.keys}
        options_to_read, notes = with_kept_table(source, options_to_read, kept.table, column_names)
    earlier_tables = [identifying_roles(earlier.table), *earlier.earlier_tables]
    lacks_table = not found or any(not _answers_of(found, faculty_id).table for faculty_id in tables)
    if notes or (lacks_table and (found or given_roles or options.columns)):
        # Without a table, an earlier import followed the titles and the kept answers.
        plain = replace(options, columns=None)
        for variant in (_with_roles(plain, header, earlier, {}), plain):
            earlier_tables.append(identifying_roles(suggest_roles(source, variant)))
    options_to_read = replace(options_to_read, earlier_tables=[*dict.fromkeys(filter(None, earlier_tables))])
    result = read(options_to_read)
    result = result if kept.table or kept.columns or any(kept.roles.values()) else _with_name_note(result)
    notes += result.answer_notes

    # A role that is given again has passed from its missing column to another, as after a change of title.
    missing_roles = {
        key: role or _role_lost_with(key, kept, result) for key, role in kept.roles.items() if key in missing_keys
    }
    passed_on = {key: "" for key, role in missing_roles.items() if options.columns or role in given_roles.values()}
    kept = kept._replace(roles=kept.roles | passed_on)
    notes += _describe_missing_columns(header, missing_roles | passed_on | given_roles, waiting)
    if present:
        notes.append(Diagnostic("kept_meanings", (", ".join(dict.fromkeys(name for name, _, _ in present)),)))
    if (ADDED in kept.table.values() or kept.columns or any(kept.roles.values())) and not options.columns:
        notes.append(Diagnostic("kept_columns"))
    disputed_names = [header.name_of(key) for key in disputed_keys if key not in given_roles]
    if disputed_names and not (options.columns or answers.forgets):
        notes.append(Diagnostic("other_columns", (", ".join(disputed_names),)))
    faculty_ids = {request.faculty_id for request in result.requests}
    if not found and not any(answers) and (names := _answered_columns(records, faculty_ids, header.keys)):
        notes.append(Diagnostic("other_header", (names,)))
    if saved is None or (not keeps_tables and any(role in _TABLE_ROLES for role in given_roles.values())):
        notes.insert(0, Diagnostic("answers_not_kept"))
    result = replace(result, answer_notes=notes)
    if saved is None or not result.requests:
        return result

    keeps_titles = keeps_titles and header.has_titles and any(column.title for column in result.columns)
    kept = kept._replace(meanings=[*result.meanings, *waiting])
    # Filing the answers under the earlier list's digest replaces that list's.
    record = ImportAnswersSaved(found[0].record.header if found else header.digest, ())
    if keeps_tables and keeps_titles:
        withdrawn_keys = {*passed_on, *given_roles} & missing_keys
        lost_keys = {key for key, role in missing_roles.items() if role and not kept.roles[key]} - withdrawn_keys
        is_temporary = bool(options.columns) and not answers.keeps_columns
        kept = _with_next_table(kept, options_to_read, result, withdrawn_keys | lost_keys, is_temporary=is_temporary)
        if lost_keys or not found:  # another kind of list, which must leave the table of the first kind alone
            taken = {each.header for each in records if not faculty_ids.isdisjoint(each.faculty_ids)}
            while record.header in taken:
                record = record._replace(header=sha256(record.header.encode()).hexdigest()[:32])
        has_new_roles = kept.table.items() - earlier.table.items() or {*kept.earlier_tables} - {*earlier.earlier_tables}
        is_changed = bool(has_new_roles or lost_keys)
        needs_saving = (is_changed or lacks_table) and not disputed_keys
    else:  # answers of earlier releases get their titles now, before the header changes
        needs_saving = keeps_titles and len(found) == 1 and not found[0].record.titles
        needs_saving = needs_saving and tables.keys() <= {*found[0].record.faculty_ids}
    if not (any(answers) or needs_saving):
        return result
    if not any(answers) and any(each.meanings for each in found):
        # Nobody has confirmed one faculty's meanings for the others, so only one record gets the table.
        own = min(found, key=lambda each: (each.table == kept.table, bool(each.table)))
        digest = own.record.header if record.header == found[0].record.header else record.header
        record = ImportAnswersSaved(digest, tuple(sorted(tables.keys() & own.record.faculty_ids)))
        kept = kept._replace(meanings=own.meanings)
    kept = kept._replace(record=record)
    change = _record_to_save(
        source, options_to_read, header if keeps_titles else None, kept, answers, result, keeps_tables
    )
    if not are_within_limits(change):
        if not any(answers):  # a list that could be imported without a table still can
            return result
        raise InvalidImportFile(Diagnostic("many_meanings", (str(MEANINGS_MAX), str(ANSWERS_BYTES_MAX // 1_000))))
    if any(change == each.record for each in found) or not (found or has_answers(change) or change.tables):
        return result
    if any(answers) or not change.tables:
        notes = [*notes, Diagnostic("saves_answers" if has_answers(change) else "drops_answers")]
    return replace(result, answer_notes=notes, answers_to_save=change)


def _with_name_note(result: RequestImport) -> RequestImport:
    names = [column.name for column in result.column_table.columns if column.role in (PROGRAM, CODE) and column.samples]
    if len(names) < 2 or not result.requests:
        return result
    return replace(result, answer_notes=[Diagnostic("joined_name", (", ".join(names), result.requests[0].program))])


def _with_next_table(
    kept: KeptAnswers, options: ListOptions, result: RequestImport, dropped_keys: Collection[str], *, is_temporary: bool
) -> KeptAnswers:
    """Return the answers with the table for the next list. A temporary table is kept only to find its bookings."""
    table = kept.table
    if not is_temporary:
        # A missing column keeps its role and its place for its return.
        table = {key: role for key, role in table.items() if key not in dropped_keys and not options.columns}
        table = {key: role for key, role in table.items() if role not in ("", ADDED) or key in result.roles_to_keep}
        if result.has_hours or not has_times(table):  # a list that has lost its times is read with fewer roles
            table |= result.roles_to_keep
    earlier_tables = dict.fromkeys((identifying_roles(result.roles_to_keep), *options.earlier_tables))
    earlier_tables.pop(identifying_roles(table), None)
    return kept._replace(table=table, earlier_tables=list(earlier_tables))


def _record_to_save(
    source: DecodedFile,
    options: ListOptions,
    header: ListHeader | None,
    kept: KeptAnswers,
    answers: Answers,
    result: RequestImport,
    keeps_tables: bool,
) -> ImportAnswersSaved:
    """Return `kept.record` with the answers with which a list was read, and its titles unless `header` is None."""
    # The answers also concern the faculties whose rows are all skipped or unclear.
    table = _find_table(source, options)
    faculty_ids = {request.faculty_id for request in result.requests}
    faculty_ids.update(_split_by_faculty(table, options, result.meanings))
    record = kept.record._replace(faculty_ids=kept.record.faculty_ids or tuple(sorted(faculty_ids)))
    columns = (options.columns or "") if answers.keeps_columns else kept.columns
    if header is None:
        columns = format_columns_option(result.columns) if answers.roles else columns
        if not keeps_tables:
            columns = ",".join(IGNORED if role.strip() in _TABLE_ROLES else role for role in columns.split(","))
        meanings = tuple((answer.column, answer.value, answer.meaning) for answer in result.meanings)
        return record._replace(columns=columns, meanings=meanings)
    roles = kept.roles | (header.roles_of(columns) if columns else {})
    roles |= {value_key(name): role for name, role in answers.roles}
    if not keeps_tables:
        older_roles = {UNUSED_OR_STATUS: IGNORED, **dict.fromkeys(_TABLE_ROLES, "")}
        roles = {key: older_roles.get(role, role) for key, role in roles.items()}
    record = record._replace(lists_exams=_lists_exams(table, options, kept.table))
    return header.fill_record(record, kept._replace(roles=roles))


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
        faculty_roles = {key: SUGGESTED + role for key, role in kept.table.items() if role == FACULTY}
        record_options = _with_roles(options, header, kept._replace(roles=kept.roles | faculty_roles), given_roles)
        table = _find_table(source, record_options)
        is_same_kind = record.header == header.digest and has_answers(record)
        is_same_kind = is_same_kind or record.lists_exams == _lists_exams(table, record_options, kept.table)
        if kept.table and not has_times(kept.table) and has_times(suggest_roles(source, record_options)):
            # A table without meeting times has no roles for sections.
            kept, is_same_kind = kept._replace(table={}), is_same_kind and has_answers(record)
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


def _lists_exams(table: DetectedTable | None, options: ListOptions, kept_table: Mapping[str, str]) -> bool:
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
        own = _answers_of(found, faculty_id)
        involved.append(own)
        meanings |= dict.fromkeys(_values_answered_by_others(tables[faculty_id], own.meanings, merged), UNDECIDED)
    merged = [ValueMeaning(*key, meaning) for key, meaning in meanings.items()]
    if found and found[0].columns and all(each.columns == found[0].columns for each in involved):
        return KeptAnswers(columns=found[0].columns, meanings=merged), []
    # After an upgrade, only some faculties' answers may have titles yet.
    choices = [header.roles_of(each.columns) if each.columns else each.roles for each in involved]
    roles = {key: role for choice in choices for key, role in choice.items()}
    table, disputed_keys = dict[str, str](), []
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
            is_disputed = len(variants) > 1 and (any(chosen) or not variants.isdisjoint(_KEY_ROLES))
        if is_disputed:
            disputed_keys.append(key)
            roles[key] = ""
            table.pop(key, None)
    former = [names for each in found for names in (identifying_roles(each.table), *each.earlier_tables)]
    earlier_tables = [names for names in former if names != identifying_roles(table)]
    return KeptAnswers(roles=roles, meanings=merged, table=table, earlier_tables=earlier_tables), disputed_keys


def _answers_of(found: Sequence[KeptAnswers], faculty_id: int) -> KeptAnswers:
    return next((answers for answers in found if faculty_id in answers.record.faculty_ids), KeptAnswers())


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
    if any(earlier.table.get(value_key(name)) == CROSS_LISTING for name, _ in answers.roles):
        fields.add(CROSS_LISTING)
    return frozenset(fields)


def _role_lost_with(title: str, kept: KeptAnswers, result: RequestImport) -> str:
    """Return the role that a missing column had by its title, if the rows now lack a part of their names or times."""
    role = kept.table.get(title, field_for_title(title, SECTIONS) or "")
    if kept.table and role in NAME_ROLES:
        return role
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
        if SKIP in kinds or role in (STATUS, SKIP_FLAG):
            yield Diagnostic("missing_skip_column", (header.name_of(key),))
        elif role in _KEY_ROLES:
            yield Diagnostic("missing_key_column", (header.name_of(key),))
        elif role not in ("", IGNORED, UNUSED_OR_STATUS) or kinds - {NOTHING}:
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
