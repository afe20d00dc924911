"""Decide which answers an import keeps for the list's next version."""

from collections.abc import Collection
from hashlib import sha256

from ops.diagnostic import Diagnostic
from ops.lists.answers.answer_lookup import (
    find_table_or_none,
    lists_exams,
    split_by_faculty,
)
from ops.lists.answers.kept_tables import (
    has_times,
    identifying_roles,
)
from ops.lists.answers.kept_week_numbers import has_weeks
from ops.lists.answers.known_answers import KnownAnswers, Reading
from ops.lists.answers.list_header import KeptAnswers, ListHeader
from ops.lists.answers.meanings import (
    Answers,
)
from ops.lists.files.diagnostics import InvalidImportFile
from ops.lists.files.tables import DecodedFile
from ops.lists.list_options import ListOptions
from ops.lists.request_import import RequestImport
from ops.lists.tables.cells import value_key
from ops.lists.tables.columns import (
    ADDED,
    format_columns_option,
)
from projections.rooms.directory.events import ImportAnswersSaved
from projections.rooms.directory.import_answers import (
    ANSWERS_BYTES_MAX,
    MEANINGS_MAX,
    are_within_limits,
    has_answers,
)


def brings_new_answers(options: ListOptions, known: KnownAnswers, reading: Reading) -> bool:
    return any(known.answers) or _week_numbers_to_keep(options, reading) not in ("", str(options.kept_week_numbers))


def decide_what_to_keep(
    source: DecodedFile,
    options: ListOptions,
    known: KnownAnswers,
    reading: Reading,
    *,
    is_copy: bool = False,
) -> ImportAnswersSaved | None:
    """Return the record that the import must log, or None if the kept answers stay as they are.

    With `is_copy`, unchanged answers are filed under the list's name.
    """
    has_new_answers = brings_new_answers(options, known, reading)
    header, answers, found, earlier = known.header, known.answers, known.found, known.earlier
    result, kept = reading.result, reading.kept
    keeps_titles = header.has_titles and any(column.title for column in result.columns)
    kept = kept._replace(meanings=[*result.meanings, *known.waiting])
    # Filing the answers under the earlier list's digest replaces that list's.
    record = ImportAnswersSaved(found[0].record.header if found else header.digest, ())
    needs_saving = False
    if keeps_titles:
        withdrawn_keys = {*reading.passed_on, *known.given_roles} & reading.missing_roles.keys()
        lost_keys = {
            key for key, role in reading.missing_roles.items() if role and not kept.roles[key]
        } - withdrawn_keys
        is_temporary = bool(options.columns) and not answers.keeps_columns
        kept = _with_next_table(kept, reading.options, result, withdrawn_keys | lost_keys, is_temporary=is_temporary)
        if lost_keys or reading.is_other_list:
            # Another kind of list must leave the table of the first kind alone.
            faculty_ids = {request.faculty_id for request in result.requests}
            taken = {each.header for each in known.records if not faculty_ids.isdisjoint(each.faculty_ids)}
            while record.header in taken:
                record = record._replace(header=sha256(record.header.encode()).hexdigest()[:32])
        has_new_roles = kept.table.items() - earlier.table.items() or {*kept.earlier_tables} - {*earlier.earlier_tables}
        needs_saving = bool(has_new_roles or lost_keys or known.lacks_table) and not reading.disputed_keys
    if not (has_new_answers or needs_saving or is_copy):
        return None
    if not has_new_answers and any(each.meanings for each in found):
        # One faculty's meanings are not confirmed for the others, so only one record gets the table.
        borrowed = [each for each in found if each.record.list_name != options.list_name]
        own = min(borrowed or found, key=lambda each: (each.table == kept.table, bool(each.table)))
        digest = own.record.header if record.header == found[0].record.header else record.header
        record = ImportAnswersSaved(digest, tuple(sorted(known.faculty_ids.intersection(own.record.faculty_ids))))
        kept = kept._replace(meanings=own.meanings)
    kept = kept._replace(record=record)
    change = _record_to_save(source, reading.options, header if keeps_titles else None, kept, answers, result)
    change = change._replace(list_name=options.list_name, week_numbers=_week_numbers_to_keep(options, reading))
    if found and options.list_name is not None and not (has_answers(change) or change.tables):
        # Without any record of its own, the list would take the dropped answers from a similar list again.
        change = change._replace(tables=((),))
    if not are_within_limits(change):
        if not has_new_answers:  # a list that could be imported without a table still can
            return None
        raise InvalidImportFile(Diagnostic("many_meanings", (str(MEANINGS_MAX), str(ANSWERS_BYTES_MAX // 1_000))))
    is_unchanged = any(change == each.record for each in found)
    # An empty record is needed only to drop the answers that were found.
    is_needed = found or has_answers(change) or change.tables
    return change if is_needed and not is_unchanged else None


def _week_numbers_to_keep(options: ListOptions, reading: Reading) -> str:
    given = options.week_numbers if has_weeks(reading.result) else None
    return "" if options.list_name is None else str(given or options.kept_week_numbers or "")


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
            # A column that succeeds a missing one also takes its place.
            table = {key: "" for key in options.roles if table and key in table | dict(result.roles_to_keep)} | table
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
) -> ImportAnswersSaved:
    """Return `kept.record` with the answers with which a list was read, and its titles unless `header` is None."""
    # The answers also concern the faculties whose rows are all skipped or unclear.
    table = find_table_or_none(source, options)
    faculty_ids = {request.faculty_id for request in result.requests}
    faculty_ids.update(split_by_faculty(table, options, result.meanings))
    record = kept.record._replace(faculty_ids=kept.record.faculty_ids or tuple(sorted(faculty_ids)))
    columns = (options.columns or "") if answers.keeps_columns else kept.columns
    if header is None:
        columns = format_columns_option(result.columns) if answers.roles else columns
        meanings = tuple((answer.column, answer.value, answer.meaning) for answer in result.meanings)
        return record._replace(columns=columns, meanings=meanings)
    roles = kept.roles | (header.roles_of(columns) if columns else {})
    roles |= {value_key(name): role for name, role in answers.roles}
    record = record._replace(lists_exams=lists_exams(table, options, kept.table))
    return header.fill_record(record, kept._replace(roles=roles))
