"""Find the rows and fields to which the answers to earlier questions apply.

An answer holds only for the values that its question showed. A row whose digest differs is a new question.
"""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from projections.rooms.domain.origin import Origin, short_digest
from projections.rooms.domain.questions import KEEP_MINE, USE_LIST, Question, value_digest
from projections.rooms.planning.import_options import ImportOptions
from projections.rooms.planning.matching.comparison_results import Conflict
from projections.rooms.planning.matching.list_row import ListRow
from projections.rooms.planning.matching.row_changes import (
    ACCOUNTS,
    DATES,
    DETAILS,
    HOURS,
    NEEDS,
    ROOM,
    ROOMS,
    SEATS,
    SECTIONS,
    is_regular_series,
)
from projections.rooms.planning.term_bookings import ImportHistory, TermBooking


class FieldMerge(NamedTuple):
    """A row's changed fields that its booking lacks, and those of them that were also changed by hand.

    The `winning` fields are no conflicts, because someone has chosen the list's values.
    """

    row: ListRow
    booking: TermBooking
    pending: Sequence[str]
    conflicts: Sequence[str]
    winning: Sequence[str] = ()


class RowAnswers:
    """The answers that apply to the rows of a finished pairing.

    - `kept_rows`: by index, the booking that stays as it is although the row would replace it
    - `overruled`: the indexes of the rows that win every conflict
    - `overruled_causes`: by index, the cause of the question in which a row has won, wholly or in some fields
    """

    def __init__(
        self, rows: Sequence[ListRow], bookings: Iterable[TermBooking], options: ImportOptions, history: ImportHistory
    ) -> None:
        self._questions: dict[TermBooking, Question] = {}
        self.kept_rows: dict[int, TermBooking] = {}
        self.overruled = set(options.overruled)
        self.overruled_causes: dict[int, str] = {}
        given = dict(options.answers)
        for booking in bookings if options.changes_bookings else ():
            question = None if booking.outcome.seq in history.void_answers else Question.of(booking.origin)
            question = given.get(booking.request.key, question)
            # The fields that were kept also hold for a row that returns after its booking was released.
            if question is None or not (
                booking.is_active or (question.answer == KEEP_MINE and not question.row_digests)
            ):
                continue
            if question.answer and booking.origin.is_unfinished:  # either answer accepts the booking as it is
                booking.origin = booking.origin._replace(is_unfinished=False, question=())
            elif question.answer or question.lets_list_win:
                self._questions[booking] = question
        if any(question.row_digests for question in self._questions.values()):
            self._apply_to_whole_rows(rows)

    def question_of(self, booking: TermBooking) -> Question | None:
        """Return a booking's question if it has an answer."""
        return self._questions.get(booking)

    def kept_fields(self, row: ListRow, booking: TermBooking) -> list[str]:
        """Return the fields in which the row's value is to become the base, without being applied."""
        question = self._questions.get(booking)
        return _unchanged_fields(row, question) if question and question.answer == KEEP_MINE else []

    def let_row_win(self, row: ListRow, booking: TermBooking) -> list[str]:
        """Return the fields in which the row wins, and record that it does."""
        question = self._questions.get(booking)
        if not (question and question.lets_list_win and (fields := _unchanged_fields(row, question))):
            return []
        cause = _overruled_cause(question)
        if cause != Conflict.CORRECTED:
            if len(fields) < len(question.all_digests):
                return []
            self.overruled.add(row.index)
        self.overruled_causes[row.index] = cause
        return fields

    def _apply_to_whole_rows(self, rows: Sequence[ListRow]) -> None:
        digests = {row: row_digest(row) for row in rows}
        for booking, question in self._questions.items():
            asked_digests = set(question.row_digests)
            own_rows = [row for row, digest in digests.items() if digest in asked_digests] if asked_digests else []
            if not own_rows or asked_digests != {digests[row] for row in own_rows}:
                continue
            # A further row that takes meetings from the same bookings changes what the answer would do.
            replaced = {each for row in own_rows for each in (*row.former, *row.candidates)}
            others = (row for row in rows if row not in own_rows)
            if any(not replaced.isdisjoint((*row.former, *row.candidates)) for row in others):
                continue
            if question.answer == KEEP_MINE:
                self.kept_rows |= {row.index: booking for row in own_rows}
            elif question.lets_list_win:
                self.overruled.update(row.index for row in own_rows)
                self.overruled_causes |= {row.index: _overruled_cause(question) for row in own_rows}


def _overruled_cause(question: Question) -> str:
    return question.cause if question.answer == USE_LIST else question.overruled_cause


def _unchanged_fields(row: ListRow, question: Question) -> list[str]:
    """Return the fields in which a row still has the value that was asked about."""
    values = listed_values(row)
    return [field for field in question.all_digests if has_asked_value(question, field, values)]


def has_asked_value(question: Question, field: str, values: Origin) -> bool:
    """Return whether a row or a booking has the list's value in one of a question's fields."""
    if field_digest(field, values) != question.all_digests[field]:
        return False
    # The dates of an exam or a short course include its hours, but their digest does not.
    return field != DATES or is_regular_series(values.times) or values.times.hours == question.listed[0].times.hours


def listed_values(row: ListRow) -> Origin:
    """Return all the values of a row that `field_digest` reads."""
    return row.origin._replace(name=" / ".join(row.names), room_counts=row.request.room_counts)


def field_digest(field: str, values: Origin) -> str:
    """Return a digest of one of a row's or a booking's values. It is never empty."""
    if field.startswith(DETAILS):
        return value_digest(dict(values.details).get(field.removeprefix(DETAILS)))
    times = values.times
    texts = {
        SEATS: values.seats,
        HOURS: times.hours,
        DATES: (times.weeks, times.first, times.last, times.dates),
        NEEDS: values.needs,
        ROOM: values.room,
        ROOMS: values.room_counts,
        SECTIONS: values.name,
        ACCOUNTS: values.accounts,
    }
    return value_digest(texts.get(field))


def is_personal_field(field: str) -> bool:
    return field == ACCOUNTS or field.startswith(DETAILS)


def row_digest(row: ListRow) -> str:
    """Return a digest of a row's faculty and of all its values that name no person."""
    values = listed_values(row)
    digests = [field_digest(field, values) for field in (SECTIONS, SEATS, HOURS, DATES, NEEDS, ROOM, ROOMS)]
    return short_digest(f"{row.request.faculty_id} {' '.join(digests)}")
