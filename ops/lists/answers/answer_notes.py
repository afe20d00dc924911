"""Tell the user how a list's kept answers were used."""

from collections.abc import Collection, Iterator, Mapping, Sequence

from ops.diagnostic import Diagnostic
from ops.lists.answers.answer_lookup import (
    KEY_ROLES,
)
from ops.lists.answers.kept_tables import (
    count_booked,
)
from ops.lists.answers.kept_week_numbers import describe_kept_choices, has_weeks
from ops.lists.answers.known_answers import KnownAnswers, Reading
from ops.lists.answers.list_header import ListHeader
from ops.lists.answers.meanings import (
    NOTHING,
    SKIP,
    ValueMeaning,
)
from ops.lists.list_options import ListOptions
from ops.lists.request_rows import (
    NAME_ROLES,
    SKIP_FLAG,
    STATUS,
)
from ops.lists.tables.cells import value_key
from ops.lists.tables.columns import (
    ADDED,
    IGNORED,
    UNUSED_OR_STATUS,
)
from projections.rooms.directory.events import ImportAnswersSaved


def describe_answers(reading: Reading, options: ListOptions, known: KnownAnswers) -> list[Diagnostic]:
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
