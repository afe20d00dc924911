"""Ask whether to divide a class whose sections have different instructors, and which no column links.

Releases up to 0.11.0 combined such sections, and a list may also name its instructors only after its first import.
"""

from collections.abc import Mapping
from typing import Final

from projections.rooms.domain.origin import Origin
from projections.rooms.domain.questions import DIFFERENT_INSTRUCTORS, KEEP_MINE, WHOLE_ROWS, Question
from projections.rooms.domain.requirements import ANY
from projections.rooms.planning.matching.list_comparison import ListComparison
from projections.rooms.planning.matching.list_row import ListRow
from projections.rooms.planning.term_bookings import TermBooking

_LISTED_SECTIONS_MAX: Final = 4


def find_division_questions(
    comparison: ListComparison, questions: Mapping[tuple[int, str], Question | None]
) -> dict[tuple[int, str], Question]:
    """Return these questions by booking. One of the import's other `questions` goes first, because it blocks a row."""
    found = {}
    for key, question in questions.items():
        booking = comparison.askable.get(key)
        earlier = Question.of(booking.origin) if booking else None
        # A chosen division can meet an obstacle, such as an edit by hand. The choice must outlast that question.
        if question is not None and earlier is not None and earlier.is_division_chosen:
            found[key] = question._replace(follows_division=True)
    for index, compared in enumerate(comparison.rows):
        row = comparison.list_rows.get(index)
        booking = compared.booking
        if row is None or booking is None or not comparison.is_unrelated_class(row):
            continue
        key = booking.request.key
        if key in comparison.askable and questions.get(key) is None:
            found[key] = _build_question(row, booking)
    return found


def _build_question(row: ListRow, booking: TermBooking) -> Question:
    return Question(
        DIFFERENT_INSTRUCTORS,
        # No row has this digest, so the answer holds whatever else changes, and holds back no change.
        digests=((WHOLE_ROWS, DIFFERENT_INSTRUCTORS),),
        listed=tuple(Origin(ANY, name=name) for name in row.names[:_LISTED_SECTIONS_MAX]),
        answer=KEEP_MINE if _is_kept_together(booking) else "",
    )


def _is_kept_together(booking: TermBooking) -> bool:
    earlier = Question.of(booking.origin)
    if earlier is None or earlier.answer != KEEP_MINE:
        return False
    return earlier.cause == DIFFERENT_INSTRUCTORS or earlier.follows_division
