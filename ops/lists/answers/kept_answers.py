"""Read a list with the answers that the log keeps for its columns and faculties."""

from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import NamedTuple

from ops.diagnostic import Diagnostic
from ops.lists.answers.answer_lookup import (
    find_kept_answers,
    merge_answers,
    with_roles,
)
from ops.lists.answers.answer_notes import describe_answers
from ops.lists.answers.answer_saving import brings_new_answers, decide_what_to_keep
from ops.lists.answers.kept_tables import (
    adds_sections_to_other_list,
    count_booked,
    has_bookings,
    identifying_roles,
    merges_new_sections,
    suggest_roles,
    with_kept_table,
)
from ops.lists.answers.kept_week_numbers import agreed_numbering, kept_choices
from ops.lists.answers.known_answers import KnownAnswers, Reading
from ops.lists.answers.list_header import KeptAnswers, ListHeader
from ops.lists.answers.list_sources import (
    PreferredLists,
    count_sections_of_list,
    lists_with_similar_hours,
    own_sources,
    rank_records,
    without_copied_records,
)
from ops.lists.answers.meanings import (
    NOTHING,
    OTHER_VALUES,
    Answers,
    ValueMeaning,
    fields_stated_by,
)
from ops.lists.files.diagnostics import InvalidImportFile
from ops.lists.files.tables import DecodedFile
from ops.lists.list_options import ListOptions
from ops.lists.request_import import RequestImport
from ops.lists.request_rows import (
    CODE,
    CROSS_LISTING,
    GROUP,
    NAME_ROLES,
    PROGRAM,
    SECTIONS,
)
from ops.lists.tables.cells import value_key
from ops.lists.tables.column_errors import require_columns
from ops.lists.tables.columns import (
    FROM,
    HOURS,
    field_for_title,
)
from projections.rooms.directory.events import ImportAnswersSaved
from projections.rooms.directory.import_answers import (
    ROOM_LISTS,
    has_answers,
)
from projections.rooms.domain.origin import FIELD_BY_MEANING
from projections.rooms.planning.matching.unstated_fields import WITHDRAWN


def read_with_answers(
    source: DecodedFile,
    options: ListOptions,
    answers: Answers,
    read: Callable[[ListOptions], RequestImport],
) -> RequestImport:
    """Call `read` with the given and the kept answers."""
    if options.saved_answers is None and not any(answers):
        return _with_name_note(read(options))
    known, options, reading = _find_reading(source, options, answers, read)
    notes = describe_answers(reading, options, known)
    if options.saved_answers is None:
        notes.insert(0, Diagnostic("answers_not_kept"))
    change = copy = None
    if options.saved_answers is not None and reading.result.requests:
        change = decide_what_to_keep(source, options, known, reading)
        borrows_answers = options.list_name is not None and bool(known.list_names - {options.list_name})
        if change is None and borrows_answers and not reading.disputed_keys:
            copy = decide_what_to_keep(source, options, known, reading, is_copy=True)
    if change is not None and (brings_new_answers(options, known, reading) or not any(change.tables)):
        notes.append(Diagnostic("saves_answers" if has_answers(change) else "drops_answers"))
    return replace(reading.result, answer_notes=notes, answers_to_save=change, answers_to_copy=copy)


class _AnsweredReading(NamedTuple):
    known: KnownAnswers
    options: ListOptions
    reading: Reading


def _find_reading(
    source: DecodedFile, options: ListOptions, answers: Answers, read: Callable[[ListOptions], RequestImport]
) -> _AnsweredReading:
    """Read a list with its own answers, unless the term's bookings show that other answers made them."""
    header = ListHeader(source, options.sheets)
    records = [record for record in options.saved_answers or () if ROOM_LISTS not in record.faculty_ids]
    records = without_copied_records(records, options.list_name)

    def read_with(preferred: PreferredLists) -> _AnsweredReading:
        known, list_options = _collect_answers(source, options, answers, header, records, preferred)
        table_options, notes = _choose_table(source, list_options, known)
        is_renamed = preferred[0] != options.list_name
        reading = _read_with_table(read, list_options, table_options, notes, known, is_renamed=is_renamed)
        return _AnsweredReading(known, list_options, reading)

    first = read_with(own_sources(options))
    if options.list_name is None or not has_bookings(first.reading.result, options.details):
        has_named_answers = any(record.list_name is not None for record in first.known.similar_records)
        return _read_as_other_list(first, read_with) if has_named_answers else first
    return first if options.list_name else _read_as_other_file(first, read_with)


def _read_as_other_list(
    first: _AnsweredReading, read_with: Callable[[PreferredLists], _AnsweredReading]
) -> _AnsweredReading:
    """Read a list with the answers of the list whose bookings most of its rows have, if there is one.

    A list that changes its name must give its rows the names that their bookings have.
    """
    options = first.options
    best = first
    best_count = len(first.reading.result.requests) // 2
    for name in lists_with_similar_hours(first.reading.result, options):
        with suppress(InvalidImportFile):
            is_read = options.list_name is None and first.known.list_names == {name}
            other = first if is_read else read_with((name, None))
            # An exam in a class's last meeting has that class's hours, but the class has no answers for exams.
            if name not in other.known.list_names and first.known.list_names == {options.list_name}:
                continue
            count = count_sections_of_list(other.reading.result, options, name)
            if count > best_count:
                best = other
                best_count = count
    return best


def _read_as_other_file(
    first: _AnsweredReading, read_with: Callable[[PreferredLists], _AnsweredReading]
) -> _AnsweredReading:
    """Read an unnamed list with answers from before format level 7, if they fit its titles better, and its bookings.

    A faculty could then send several files without names, each with its own answers.
    """
    known = first.known
    similarity = max((known.header.similarity(each.record) for each in known.found), default=1)
    if any(each.list_name is None and known.header.similarity(each) > similarity for each in known.similar_records):
        with suppress(InvalidImportFile):
            other = read_with((None,))
            details = first.options.details
            if count_booked(other.reading.result, details) >= max(count_booked(first.reading.result, details), 1):
                return other
    return first


def _collect_answers(
    source: DecodedFile,
    options: ListOptions,
    answers: Answers,
    header: ListHeader,
    records: Sequence[ImportAnswersSaved],
    preferred: PreferredLists,
) -> tuple[KnownAnswers, ListOptions]:
    """Return the answers about a list, and the options with their meanings and numbering of weeks."""
    given_roles = {value_key(name): role for name, role in answers.roles}
    found, tables = find_kept_answers(source, options, header, rank_records(records, header, preferred), given_roles)
    week_choices = set() if answers.forgets else kept_choices((each.record for each in found), preferred[0])
    earlier, disputed_keys = merge_answers(found, tables, header)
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
    numbering = agreed_numbering(week_choices)
    options = replace(
        options, meanings=given, kept_meanings=present, stated_fields=stated_fields, kept_week_numbers=numbering
    )
    known = KnownAnswers(
        header, answers, given_roles, records, found, set(tables), earlier, kept, disputed_keys, waiting, week_choices
    )
    return known, options


def _choose_table(
    source: DecodedFile, options: ListOptions, known: KnownAnswers
) -> tuple[ListOptions, list[Diagnostic]]:
    """Return the options with the roles of the columns, and notes on new columns."""
    header, kept, earlier = known.header, known.kept, known.earlier
    options_to_read = with_roles(options, header, kept, known.given_roles)
    notes = list[Diagnostic]()
    if kept.table and not options.columns:
        column_names = {key: header.name_of(key) for key in header.keys}
        options_to_read, notes = with_kept_table(source, options_to_read, kept.table, column_names)
    earlier_tables = [identifying_roles(earlier.table), *earlier.earlier_tables]
    may_override_titles = known.found or known.given_roles or options.columns
    if notes or (known.lacks_table and may_override_titles):
        # Without a table, an earlier import followed the titles and the kept answers.
        plain = replace(options, columns=None)
        for variant in (with_roles(plain, header, earlier, {}), plain):
            earlier_tables.append(identifying_roles(suggest_roles(source, variant)))
    return replace(options_to_read, earlier_tables=[*dict.fromkeys(filter(None, earlier_tables))]), notes


def _read_with_table(
    read: Callable[[ListOptions], RequestImport],
    options: ListOptions,
    options_to_read: ListOptions,
    notes: list[Diagnostic],
    known: KnownAnswers,
    *,
    is_renamed: bool,
) -> Reading:
    """Read a list with the chosen table or, if that proves to be another list's, by its titles.

    A list that `is_renamed` has its bookings under another name.
    """
    kept = known.kept
    given_roles = known.given_roles
    disputed_keys = known.disputed_keys
    result = read(options_to_read)
    is_other_list = not known.found
    # A guessed table protects the bookings that it made, so it must not stop a list that has none.
    is_new_list = bool(known.earlier.table) and not (is_renamed or has_bookings(result, options.details))
    if is_new_list:
        disputed_keys = [key for key in disputed_keys if known.has_chosen_role(key)]
    if unused := [note.values[0] for note in notes if note.code == "unused_column"]:
        with suppress(InvalidImportFile):
            title_options = with_roles(options, known.header, kept, given_roles)
            by_titles = read(title_options)
            merges_sections = merges_new_sections(result, by_titles, options.details)
            # The table is a similar list's if this one was booked by its titles, as before format level 5.
            is_booked_by_titles = count_booked(by_titles, options.details) > count_booked(result, options.details)
            needs_column = merges_sections or adds_sections_to_other_list(result, by_titles, options.details)
            is_other_list = is_booked_by_titles or (is_new_list and needs_column)
            if is_other_list:
                result = by_titles
                options_to_read = title_options
                kept = kept._replace(table={})
                notes = []
            elif merges_sections:
                notes = [*notes, Diagnostic("merged_sections", (", ".join(unused),))]
    if not (kept.table or kept.columns or any(kept.roles.values())):
        result = _with_name_note(result)
    result = replace(result, answer_notes=[*notes, *result.answer_notes])

    # A role that is given again has passed from its missing column to another, as after a change of title.
    missing_roles = {
        key: role or _role_lost_with(key, kept, result)
        for key, role in kept.roles.items()
        if key not in known.header.keys
    }
    passed_on = {key: "" for key, role in missing_roles.items() if options.columns or role in given_roles.values()}
    kept = kept._replace(roles=kept.roles | passed_on)
    return Reading(result, options_to_read, kept, missing_roles, disputed_keys, passed_on, is_new_list, is_other_list)


def _with_name_note(result: RequestImport) -> RequestImport:
    names = [column.name for column in result.column_table.columns if column.role in (PROGRAM, CODE) and column.samples]
    if len(names) < 2 or not result.requests:
        return result
    return replace(result, answer_notes=[Diagnostic("joined_name", (", ".join(names), result.requests[0].program))])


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
