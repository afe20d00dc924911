"""The questions about rows that imports could not apply, on the start page and on a booking's page."""

from collections.abc import Sequence
from typing import Any, Final, NamedTuple

from starlette.requests import Request

from ops.config.time_zone import current_moment
from ops.services.imports.left_out_rows import list_left_out_entries
from ops.services.imports.permissions import may_change_faculty
from ops.services.imports.question_summaries import QuestionDescriber, QuestionSummary
from ops.services.imports.questions import (
    OpenQuestion,
    awaited_answers,
    awaits_import,
    explain_waiting,
    find_open_question,
    is_answer,
    may_see_question,
    open_questions,
    question_of,
)
from ops.text.translations import Translations
from ops.web.server import translations_for
from ops.web.sessions import signed_in_user
from ops.web.views.links import request_url, undo_url
from ops.web.views.paging import Page, select_page
from projections.rooms.history.booking import Booking
from projections.rooms.history.store import RequestHistory
from projections.rooms.planning.matching.comparison_results import Conflict

KIND: Final = "row_not_applied"
LEFT_OUT_KIND: Final = "row_left_out"
AWAITING_KIND: Final = "awaits_import"
ANSWERED_FIELD: Final = "respondida"
"""The query parameter with the number of the booking whose question the user has just answered."""

FOLDED_ROWS: Final = 5
PAGE_ROWS: Final = 25
_NUMBER_CHARS_MAX: Final = 15


class QuestionRow(NamedTuple):
    summary: QuestionSummary
    may_answer: bool


class AnswerNote(NamedTuple):
    """What the user's answer about the booking with this `number` does."""

    number: int
    text: str
    undo_url: str


class QuestionList(NamedTuple):
    """The start page's questions. Unless it `is_unfolded`, its page has only the first few."""

    page: Page
    is_unfolded: bool
    note: AnswerNote | None


class LeftOutList(NamedTuple):
    """The start page's rows that imports left out. An entry of the `page` can stand for several rows."""

    page: Page
    is_unfolded: bool
    row_count: int


def build_left_out_list(request: Request, history: RequestHistory, terms: Sequence[str]) -> LeftOutList:
    reader = signed_in_user(request).reader
    today = current_moment().day
    translate = translations_for(request)
    entries = [entry for term in terms for entry in list_left_out_entries(history, term, today, translate, reader)]
    page, is_unfolded = _select_rows(request, LEFT_OUT_KIND, entries)
    return LeftOutList(page, is_unfolded, sum(entry.count for entry in entries))


def build_awaiting_list(request: Request, history: RequestHistory, terms: Sequence[str]) -> tuple[Page, bool]:
    """Return the bookings whose answers wait for an import, each with the reason, and whether they are unfolded."""
    reader = signed_in_user(request).reader
    now = current_moment()
    bookings = [booking for term in terms for booking in awaited_answers(history, term, now, reader)]
    page, is_unfolded = _select_rows(request, AWAITING_KIND, bookings)
    translate = translations_for(request)
    return page._replace(rows=[(each, _waiting_in_words(history, each, translate)) for each in page.rows]), is_unfolded


def build_question_list(request: Request, history: RequestHistory, terms: Sequence[str]) -> QuestionList:
    reader = signed_in_user(request).reader
    now = current_moment()
    questions = [asked for term in terms for asked in open_questions(history, term, now, reader)]
    questions.sort(key=lambda asked: asked.booking.number)
    page, is_unfolded = _select_rows(request, KIND, questions)
    page = page._replace(rows=_build_rows(request, history, page.rows))
    return QuestionList(page, is_unfolded, _find_answer_note(request, history))


def booking_question_context(request: Request, history: RequestHistory, booking: Booking) -> dict[str, Any]:
    """Return the values of a booking's page for its open question, and for the answer that it has just got."""
    is_visible = may_see_question(signed_in_user(request).reader, booking)
    asked = find_open_question(booking, current_moment()) if is_visible else None
    return {
        "question_row": _build_rows(request, history, [asked])[0] if asked else None,
        "answer_note": _find_answer_note(request, history),
    }


def _select_rows(request: Request, kind: str, rows: Sequence[object]) -> tuple[Page, bool]:
    """Return the rows of a group to show, and whether the group is unfolded."""
    if request.query_params.get("ver") == kind:
        return select_page(rows, request.query_params.get("pagina", ""), PAGE_ROWS), True
    return select_page(rows, "", FOLDED_ROWS), False


def _build_rows(request: Request, history: RequestHistory, questions: Sequence[OpenQuestion]) -> list[QuestionRow]:
    actor = signed_in_user(request).actor
    describer = QuestionDescriber(history, current_moment(), translations_for(request))
    return [
        QuestionRow(describer.summarize(asked), may_change_faculty(actor, asked.booking.faculty_id))
        for asked in questions
    ]


def _find_answer_note(request: Request, history: RequestHistory) -> AnswerNote | None:
    """Return None once the answer has been undone, or an import has acted on it."""
    text = request.query_params.get(ANSWERED_FIELD, "")[:_NUMBER_CHARS_MAX]
    booking = history.find_booking(int(text)) if text.isascii() and text.isdecimal() else None
    if booking is None or not booking.revision_seqs:
        return None
    step = booking.step_at(booking.revision_seqs[-1])
    if not is_answer(step) or not may_change_faculty(signed_in_user(request).actor, booking.faculty_id):
        return None
    effect = _answer_in_words(history, booking, translations_for(request))
    return AnswerNote(booking.number, effect, undo_url(step.seq, request_url(booking.number)))


def _waiting_in_words(history: RequestHistory, booking: Booking, translate: Translations) -> str:
    return explain_waiting(history, booking, current_moment()).text(translate)


def _answer_in_words(history: RequestHistory, booking: Booking, translate: Translations) -> str:
    question = question_of(booking)
    if question is None:
        return translate("questions.applied", name=booking.name)
    if awaits_import(booking):
        reason = _waiting_in_words(history, booking, translate)
        return f"{translate('questions.chosen', name=booking.name)} {reason}"
    if question.cause == Conflict.ROOM_UNAVAILABLE and not question.row_digests:
        return translate("questions.waiting", name=booking.name, room=question.listed[0].room)
    return translate("questions.kept", name=booking.name)
