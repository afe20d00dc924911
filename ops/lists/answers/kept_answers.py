"""Read a list with the answers that the log keeps for its columns and faculties."""

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from hashlib import sha256
from typing import NamedTuple

from ops.diagnostic import Diagnostic
from ops.lists.answers.answer_lookup import (
    KEY_ROLES,
    answers_of,
    find_kept_answers,
    find_table_or_none,
    lists_exams,
    merge_answers,
    split_by_faculty,
    with_roles,
)
from ops.lists.answers.kept_tables import (
    adds_sections_to_other_list,
    count_booked,
    has_bookings,
    has_times,
    identifying_roles,
    merges_new_sections,
    suggest_roles,
    with_kept_table,
)
from ops.lists.answers.kept_week_numbers import agreed_numbering, describe_kept_choices, has_weeks, kept_choices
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
    SKIP,
    Answers,
    ValueMeaning,
    fields_stated_by,
)
from ops.lists.files.diagnostics import InvalidImportFile
from ops.lists.files.tables import DecodedFile
from ops.lists.list_options import ANY_FACULTY, ListOptions
from ops.lists.request_import import RequestImport
from ops.lists.request_rows import (
    CODE,
    CROSS_LISTING,
    GROUP,
    NAME_ROLES,
    PROGRAM,
    SECTIONS,
    SKIP_FLAG,
    STATUS,
)
from ops.lists.tables.cells import value_key
from ops.lists.tables.column_errors import require_columns
from ops.lists.tables.columns import (
    ADDED,
    FROM,
    HOURS,
    IGNORED,
    UNUSED_OR_STATUS,
    field_for_title,
    format_columns_option,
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
    notes = _describe_answers(reading, options, known)
    if options.saved_answers is None:
        notes.insert(0, Diagnostic("answers_not_kept"))
    change = copy = None
    if options.saved_answers is not None and reading.result.requests:
        change = _decide_what_to_keep(source, options, known, reading)
        borrows_answers = options.list_name is not None and bool(known.list_names - {options.list_name})
        if change is None and borrows_answers and not reading.disputed_keys:
            copy = _decide_what_to_keep(source, options, known, reading, is_copy=True)
    if change is not None and (_has_new_answers(options, known, reading) or not any(change.tables)):
        notes.append(Diagnostic("saves_answers" if has_answers(change) else "drops_answers"))
    return replace(reading.result, answer_notes=notes, answers_to_save=change, answers_to_copy=copy)


class _KnownAnswers(NamedTuple):
    """The user's `answers`, and those `found` for the list among the log's `records`.

    `earlier` merges the latter, and `kept` is the same unless the user forgets them. `waiting` has the meanings of
    columns that have left the list. `week_choices` are the numberings of weeks that its faculties have kept.
    """

    header: ListHeader
    answers: Answers
    given_roles: dict[str, str]
    records: Sequence[ImportAnswersSaved]
    found: Sequence[KeptAnswers]
    faculty_ids: set[int]
    earlier: KeptAnswers
    kept: KeptAnswers
    disputed_keys: Sequence[str]
    waiting: Collection[ValueMeaning]
    week_choices: set[str]

    @property
    def lacks_table(self) -> bool:
        return not self.found or any(not answers_of(self.found, faculty_id).table for faculty_id in self.faculty_ids)

    @property
    def list_names(self) -> set[str | None]:
        return {each.record.list_name for each in self.found}

    @property
    def similar_records(self) -> list[ImportAnswersSaved]:
        """The records of the list's faculties that match its titles, whether or not they were chosen."""
        records = [record for record in self.records if self.header.similarity(record)]
        if ANY_FACULTY in self.faculty_ids:
            return records
        return [record for record in records if not self.faculty_ids.isdisjoint(record.faculty_ids)]

    def has_chosen_role(self, key: str) -> bool:
        """Return whether a user chose a column's role in an earlier import, alone or with `--columns`."""
        return any(each.columns or each.roles.get(key) for each in self.found)


class _Reading(NamedTuple):
    """A list as it was read with `options`, and what that showed about its kept answers."""

    result: RequestImport
    options: ListOptions
    kept: KeptAnswers
    missing_roles: dict[str, str]
    disputed_keys: Sequence[str]
    passed_on: dict[str, str]
    is_new_list: bool
    is_other_list: bool


class _Attempt(NamedTuple):
    known: _KnownAnswers
    options: ListOptions
    reading: _Reading


def _find_reading(
    source: DecodedFile, options: ListOptions, answers: Answers, read: Callable[[ListOptions], RequestImport]
) -> _Attempt:
    """Read a list with its own answers, unless the term's bookings show that other answers made them."""
    header = ListHeader(source, options.sheets)
    records = [record for record in options.saved_answers or () if ROOM_LISTS not in record.faculty_ids]
    records = without_copied_records(records, options.list_name)

    def read_with(preferred: PreferredLists) -> _Attempt:
        known, list_options = _collect_answers(source, options, answers, header, records, preferred)
        table_options, notes = _choose_table(source, list_options, known)
        is_renamed = preferred[0] != options.list_name
        reading = _read_with_table(read, list_options, table_options, notes, known, is_renamed=is_renamed)
        return _Attempt(known, list_options, reading)

    first = read_with(own_sources(options))
    if options.list_name is None or not has_bookings(first.reading.result, options.details):
        has_named_answers = any(record.list_name is not None for record in first.known.similar_records)
        return _read_as_other_list(first, read_with) if has_named_answers else first
    return first if options.list_name else _read_as_other_file(first, read_with)


def _read_as_other_list(first: _Attempt, read_with: Callable[[PreferredLists], _Attempt]) -> _Attempt:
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


def _read_as_other_file(first: _Attempt, read_with: Callable[[PreferredLists], _Attempt]) -> _Attempt:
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
) -> tuple[_KnownAnswers, ListOptions]:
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
    known = _KnownAnswers(
        header, answers, given_roles, records, found, set(tables), earlier, kept, disputed_keys, waiting, week_choices
    )
    return known, options


def _choose_table(
    source: DecodedFile, options: ListOptions, known: _KnownAnswers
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
    known: _KnownAnswers,
    *,
    is_renamed: bool,
) -> _Reading:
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
    return _Reading(result, options_to_read, kept, missing_roles, disputed_keys, passed_on, is_new_list, is_other_list)


def _describe_answers(reading: _Reading, options: ListOptions, known: _KnownAnswers) -> list[Diagnostic]:
    """Return the notes on how the kept answers were used."""
    header, answers, given_roles = known.header, known.answers, known.given_roles
    result, kept = reading.result, reading.kept
    notes = list(result.answer_notes)
    # If every row still has its booking's name, only a similar list had these columns.
    is_booked = count_booked(result, options.details) == len(result.requests)
    guessed_keys = [key for key in reading.missing_roles if not kept.roles[key]]
    foreign = {
        key: "" for key in guessed_keys if reading.is_new_list or (is_booked and kept.table.get(key) in NAME_ROLES)
    }
    notes += _describe_missing_columns(
        header, reading.missing_roles | reading.passed_on | foreign | given_roles, known.waiting
    )
    if present := options.kept_meanings:
        notes.append(Diagnostic("kept_meanings", (", ".join(dict.fromkeys(name for name, _, _ in present)),)))
    overrides_titles = ADDED in kept.table.values() or kept.columns or any(kept.roles.values())
    if overrides_titles and not options.columns:
        notes.append(Diagnostic("kept_columns"))
    if options.week_numbers is None and has_weeks(result):
        notes += describe_kept_choices(known.week_choices)
    disputed_names = [header.name_of(key) for key in reading.disputed_keys if key not in given_roles]
    if disputed_names and not (options.columns or answers.forgets):
        notes.append(Diagnostic("other_columns", (", ".join(disputed_names),)))
    faculty_ids = {request.faculty_id for request in result.requests}
    if not known.found and not any(answers) and (names := _answered_columns(known.records, faculty_ids, header.keys)):
        notes.append(Diagnostic("other_header", (names,)))
    return notes


def _week_numbers_to_keep(options: ListOptions, reading: _Reading) -> str:
    given = options.week_numbers if has_weeks(reading.result) else None
    return "" if options.list_name is None else str(given or options.kept_week_numbers or "")


def _has_new_answers(options: ListOptions, known: _KnownAnswers, reading: _Reading) -> bool:
    return any(known.answers) or _week_numbers_to_keep(options, reading) not in ("", str(options.kept_week_numbers))


def _decide_what_to_keep(
    source: DecodedFile,
    options: ListOptions,
    known: _KnownAnswers,
    reading: _Reading,
    *,
    is_copy: bool = False,
) -> ImportAnswersSaved | None:
    """Return the record that the import must log, or None if the kept answers stay as they are.

    With `is_copy`, unchanged answers are filed under the list's name.
    """
    has_new_answers = _has_new_answers(options, known, reading)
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
        elif role in KEY_ROLES:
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
