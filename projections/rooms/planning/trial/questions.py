"""Record a question for each row that the dry run could not apply, and remove those that no longer apply."""

from collections.abc import Sequence
from typing import Final, TypeAlias

from projections.rooms.domain.origin import Origin
from projections.rooms.domain.questions import NO_FREE_ROOM, WHOLE_ROWS, Question
from projections.rooms.domain.requirements import ANY, dated_span_text
from projections.rooms.domain.series import dated_span_of
from projections.rooms.planning.connected_groups import connected_groups
from projections.rooms.planning.import_check import CheckRule
from projections.rooms.planning.matching.answers import (
    FieldMerge,
    field_digest,
    is_personal_field,
    listed_values,
    row_digest,
)
from projections.rooms.planning.matching.comparison_results import Conflict
from projections.rooms.planning.matching.list_comparison import ListComparison
from projections.rooms.planning.matching.list_row import ListRow
from projections.rooms.planning.matching.row_changes import DATES, FACULTY, HOURS, NEEDS, ROOM, ROOMS, SEATS, SECTIONS
from projections.rooms.planning.preview_results import ListPreview, PreviewRow, RowQuestion
from projections.rooms.planning.trial.division_questions import find_division_questions
from projections.rooms.planning.trial.dry_run import DryRun
from projections.rooms.planning.trial.list_notes import record_list_notes, stored_origin

_Key: TypeAlias = tuple[int, str]

_UNASKED: Final = (Conflict.FORBIDDEN, Conflict.OTHER_FACULTY, Conflict.TERM_OVER)
_SHOWN_FIELDS: Final = (SECTIONS, SEATS, HOURS, DATES, ROOM)

# An origin has at most 4 kB, of which its own dates can take half.
_LISTED_ROWS_MAX: Final = 4
_LISTED_DATES_MAX: Final = 3


def with_questions(dry_run: DryRun, term: str, preview: ListPreview, comparison: ListComparison) -> ListPreview:
    """Return a finished preview with its rows' questions, and with the corrections of `list_notes`."""
    finder = _QuestionFinder(dry_run, preview.rows, comparison)
    asked = finder.find()
    questions: dict[_Key, Question | None] = dict.fromkeys(comparison.questioned)
    questions |= {each.key: each.question for each in asked.values()}
    for booking in comparison.answers.kept_rows.values():
        if booking.request.key in comparison.askable:
            questions[booking.request.key] = comparison.answers.question_of(booking)
    questions |= find_division_questions(comparison, questions)
    notes = record_list_notes(dry_run, term, preview, comparison, questions)
    rows = list(preview.rows)
    for index, each in asked.items():
        if each.key not in notes.refused_keys:
            rows[index] = rows[index]._replace(question=each)
    return preview._replace(rows=rows, questions=notes.questions, enrolled_updates=notes.enrolled_updates)


class _QuestionFinder:
    """A booking holds one question. It is about some fields of its own row, or else about whole rows."""

    def __init__(self, dry_run: DryRun, rows: Sequence[PreviewRow], comparison: ListComparison) -> None:
        self._dry_run = dry_run
        self._rows = rows
        self._comparison = comparison
        self._asked: dict[int, RowQuestion] = {}

    def find(self) -> dict[int, RowQuestion]:
        """Return the question of each row that has one, by index."""
        comparison = self._comparison
        bookings_by_row: dict[int, list[_Key]] = {}
        for index, row in enumerate(self._rows):
            has_problem = row.conflict is not None or row.is_refused
            if not has_problem or row.conflict in _UNASKED or index not in comparison.list_rows:
                continue
            edits = comparison.rows[self._lead_of(index)].inherited
            if row.is_replaced_in_part and edits is not None:
                self._ask(index, row.wish.key, _question_about_fields(edits.row, edits.conflicting_fields, row))
                continue
            merge = comparison.merges.get(self._lead_of(index))
            fields = _unapplied_fields(merge, row) if merge else []
            if merge is None or not fields:
                bookings_by_row[index] = [(each.faculty_id, each.transaction_id) for each in row.former]
            elif self._may_hold_question(merge.booking.request.key):
                self._ask(index, merge.booking.request.key, _question_about_fields(merge.row, fields, row))
        taken = {each.key for each in self._asked.values()}
        for group in connected_groups(bookings_by_row):
            keys = [key for index in sorted(group) for key in bookings_by_row[index] if key not in taken]
            if holder := next(filter(self._may_hold_question, keys), None):
                question = self._question_about_rows(sorted(group))
                for index in group:
                    self._ask(index, holder, question)
        return self._asked

    def _lead_of(self, index: int) -> int:
        """Return the index of the row that changes a cross-listed class for all its rows."""
        lead = self._comparison.rows[index].same_as
        return index if lead is None else lead

    def _ask(self, index: int, key: _Key, question: Question) -> None:
        # Without this, a row that has won but meets another obstacle would get its first question again.
        if question.cause not in (Conflict.CORRECTED, Conflict.ACCOUNTS_UNKNOWN):
            cause = self._comparison.answers.overruled_causes.get(self._lead_of(index), "")
            question = question._replace(overruled_cause=cause)
        self._asked[index] = RowQuestion(key, question)

    def _may_hold_question(self, key: _Key) -> bool:
        return key in self._comparison.askable and stored_origin(self._dry_run, key) is not None

    def _question_about_rows(self, indexes: Sequence[int]) -> Question:
        rows = [self._comparison.list_rows[index] for index in indexes]
        digests = " ".join(sorted(set(map(row_digest, rows))))
        listed = tuple(_shown_values(row, _SHOWN_FIELDS) for row in rows[:_LISTED_ROWS_MAX])
        first = self._rows[indexes[0]]
        question = Question(cause_of(first), ((WHOLE_ROWS, digests),), listed=listed, violation=_violation_of(first))
        return question._replace(unbooked=self._comparison.unbooked_sections(rows)[:_LISTED_ROWS_MAX])


def _unapplied_fields(merge: FieldMerge, row: PreviewRow) -> list[str]:
    """Return the fields that keep a row from being applied, or none if the row can only be refused as a whole."""
    if row.conflict == Conflict.UNFINISHED:
        return []
    if row.conflict == Conflict.ROOM_UNAVAILABLE:
        return [ROOM]
    if row.conflict in (Conflict.CORRECTED, Conflict.ACCOUNTS_UNKNOWN) and merge.conflicts:
        return list(merge.conflicts)
    if FACULTY in merge.pending or ROOMS in merge.pending:  # an origin cannot record these without applying them
        return []
    fields = [HOURS, DATES, NEEDS, ROOM, *merge.winning]
    if row.violation is not None and row.violation.rule == CheckRule.EDITED_ENROLLMENT:
        fields.append(SEATS)
    return [field for field in merge.pending if field in fields]


def _question_about_fields(listed: ListRow, fields: Sequence[str], row: PreviewRow) -> Question:
    values = listed_values(listed)
    digests = [(field, field_digest(field, values)) for field in sorted(fields)]
    return Question(
        cause_of(row),
        tuple(pair for pair in digests if not is_personal_field(pair[0])),
        tuple(pair for pair in digests if is_personal_field(pair[0])),
        (_shown_values(listed, fields),),
        _violation_of(row),
    )


def cause_of(row: PreviewRow) -> str:
    return NO_FREE_ROOM if row.conflict is None else row.conflict.value


def _violation_of(row: PreviewRow) -> tuple[str, ...]:
    if row.violation is None:
        return ()
    return row.violation.rule.value, dated_span_text(dated_span_of(row.violation.meeting))


def _shown_values(row: ListRow, fields: Sequence[str]) -> Origin:
    """Leave out the values that are not in question, so that a change of those logs nothing."""
    values = listed_values(row)
    times = values.times if HOURS in fields or DATES in fields else ANY
    if len(times.dates) > _LISTED_DATES_MAX:
        times = times._replace(dates=(), first=times.dates[0][0], last=times.dates[-1][0])
    return Origin(
        times,
        seats=values.seats if SEATS in fields else 0,
        name=values.name if SECTIONS in fields else "",
        room=values.room if ROOM in fields else "",
    )
