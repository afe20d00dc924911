"""The buttons with which the user settles a preview's conflicts one by one."""

from typing import Final, NamedTuple

from starlette.exceptions import HTTPException

from ops.config.time_zone import current_moment
from ops.services.imports.permissions import may_change_faculty
from ops.services.imports.question_summaries import AnswerChoices, QuestionDescriber
from ops.services.imports.questions import can_use_list
from ops.services.plans import Actor
from ops.text.translations import Translations
from ops.web.actions.imports import ImportJob
from projections.rooms.domain.questions import KEEP_MINE, USE_LIST
from projections.rooms.history.store import RequestHistory
from projections.rooms.planning.preview_results import PreviewRow, RowQuestion

BUTTON_FIELD: Final = "responder"
"""The pressed button: a row's index, a colon, and the answer. An empty answer takes the earlier one back."""


class RowChoice(NamedTuple):
    """The buttons of a row, and the label of the one that was pressed.

    A row has both if its answer has led to another question. `is_overruled` marks an answer without a question.
    """

    row_index: int
    choices: AnswerChoices | None
    given_label: str
    is_overruled: bool


def build_row_choices(
    job: ImportJob, history: RequestHistory, actor: Actor, translate: Translations
) -> dict[int, RowChoice]:
    """Return the choice of each row that the actor can answer or has answered, by index."""
    if job.preview is None or job.submission is not None:
        return {}
    describer = QuestionDescriber(history, current_moment(), translate)

    def describe(asked: RowQuestion) -> AnswerChoices:
        bookings = history.bookings_with_id(asked.key[1], asked.key[0])
        return describer.describe_choices(asked.question, bookings[-1] if bookings else None)

    given_answers = job.answers_by_row()
    row_choices = {}
    for index, row in enumerate(job.preview.rows):
        if not _may_answer(actor, row):
            continue
        given = given_answers.get(index)
        is_overruled = index in job.options.overruled
        given_label = ""
        if given is not None and given.question.answer == KEEP_MINE:
            given_label = describe(given).keep_label
        elif given is not None or is_overruled:
            given_label = translate("questions.use_list")
        choices = None
        if row.question is not None:
            choices = describe(row.question)
        elif _can_be_overruled(row) and not is_overruled:  # no booking could remember that it stays as it is
            choices = AnswerChoices("", "", can_use_list=True)
        if choices or given_label:
            row_choices[index] = RowChoice(index, choices, given_label, is_overruled)
    return row_choices


def apply_answer(job: ImportJob, posted: str, actor: Actor) -> None:
    """Put the answer of a pressed button among the job's options. Raises HTTPException."""
    index_text, _, answer = posted.partition(":")
    rows = job.preview_rows or ()
    if index_text not in map(str, range(len(rows))) or answer not in (KEEP_MINE, USE_LIST, ""):
        raise HTTPException(400)
    index = int(index_text)
    row = rows[index]
    if not _may_answer(actor, row):
        raise HTTPException(403)
    if not answer:
        job.take_back_answer(index)
    elif row.question is not None and (answer == KEEP_MINE or can_use_list(row.question.question)):
        job.record_answer(row.question, answer)
    elif answer == USE_LIST and _can_be_overruled(row):
        job.options = job.options._replace(overruled=job.options.overruled | {index})
    else:
        raise HTTPException(400)


def answered_row_fragment(posted: str) -> str:
    """Return the fragment that leads back to the row of a pressed button, or "" if none was pressed."""
    index_text = posted.partition(":")[0]
    return f"#answers-{index_text}" if index_text.isascii() and index_text.isdecimal() else ""


def has_outdated_answer(job: ImportJob, history: RequestHistory) -> bool:
    """Return whether someone has changed a booking since the preview in which its question was answered."""
    assert job.preview is not None
    for (faculty_id, transaction_id), _ in job.preview.options.answers:
        for booking in history.bookings_with_id(transaction_id, faculty_id):
            if max(booking.version_seqs, default=0) > job.preview.seq:
                return True
    return False


def _may_answer(actor: Actor, row: PreviewRow) -> bool:
    return may_change_faculty(actor, row.wish.faculty_id if row.question is None else row.question.key[0])


def _can_be_overruled(row: PreviewRow) -> bool:
    return row.conflict is not None and row.conflict.can_be_overruled
