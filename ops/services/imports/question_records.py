"""Questions and the results of answers, as the HTTP API and the Python clients return them."""

from typing import Annotated

from msgspec import Meta, Struct

from ops.config.time_zone import current_moment
from ops.services.bookings.change import find_booking
from ops.services.imports.question_summaries import QuestionDescriber, QuestionSummary
from ops.services.imports.questions import awaits_import, open_questions
from ops.services.json_types import Receipt
from ops.text.translations import get_translations
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.visibility import UNRESTRICTED, Reader


class QuestionValue(Struct):
    """A field in which the booking differs from its row, in words."""

    field: str
    mine: str
    listed: Annotated[str | None, Meta(description="Null for instructors, details and features, which are not logged.")]


class QuestionRecord(Struct):
    """A row that an import did not apply. `id` is the id of its booking."""

    id: str
    faculty: int
    term: str
    name: str
    seq: Annotated[int, Meta(description="The last event that changed the booking. Send it with the answer.")]
    cause: Annotated[str, Meta(description="Such as `corrected`, `room_unavailable`, `no_room` or `failed_check`.")]
    reason: Annotated[str, Meta(description="The cause in words.")]
    values: list[QuestionValue]
    can_use_list: Annotated[bool, Meta(description="Whether the answer may be `list`. It may always be `mine`.")]


class Settlement(Struct):
    receipt: Receipt
    awaits_import: Annotated[bool, Meta(description="Whether only the next import applies some of the list's values.")]


def list_question_records(
    history: RequestHistory, term: str, faculty_id: int | None, reader: Reader = UNRESTRICTED
) -> list[QuestionRecord]:
    now = current_moment()
    describer = QuestionDescriber(history, now, get_translations("en"))
    questions = open_questions(history, term, now, reader)
    return [
        _build_record(describer.summarize(asked))
        for asked in questions
        if faculty_id in (None, asked.booking.faculty_id)
    ]


def build_settlement(history: RequestHistory, key: tuple[int, str], receipt: Receipt) -> Settlement:
    """Describe an answer that the history has. A retry gets the same result."""
    return Settlement(receipt, awaits_import(find_booking(history, key).at(receipt.seq)))


def _build_record(summary: QuestionSummary) -> QuestionRecord:
    asked, values, choices = summary
    booking = asked.booking
    return QuestionRecord(
        id=booking.transaction_id,
        faculty=booking.faculty_id,
        term=booking.term.name,
        name=booking.name,
        seq=asked.seq,
        cause=asked.question.cause,
        reason=choices.reason,
        values=[QuestionValue(value.field, value.mine, value.listed) for value in values],
        can_use_list=choices.can_use_list,
    )
