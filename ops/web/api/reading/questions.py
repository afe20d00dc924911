"""GET /questions, the rows that imports could not apply."""

from typing import Annotated, Final

from msgspec import Meta, Struct

from es.name_validation import ID_MAX
from ops.config.time_zone import today
from ops.services.imports.left_out_rows import LeftOutEntry, list_left_out_entries
from ops.services.imports.question_records import QuestionRecord, list_question_records
from ops.services.json_types import Input
from ops.text.translations import get_translations
from ops.web.api.endpoints import Endpoint
from ops.web.api.handler_context import Call
from ops.web.api.problems import not_found_error
from ops.web.api.reading.common_parameters import Term


class QuestionFilters(Input):
    term: Term = None
    faculty: Annotated[int, Meta(ge=1, le=ID_MAX)] | None = None


class TermQuestions(Struct):
    term: str
    questions: list[QuestionRecord]
    left_out: list[LeftOutEntry]


async def list_questions(call: Call, parameters: QuestionFilters) -> TermQuestions:
    """List a term's rows that imports did not apply, and that need a decision.

    A faculty's token gets only that faculty's.
    """
    api = call.api
    term = api.term(parameters.term)
    if parameters.faculty not in (None, *api.config.faculty_names()):
        raise not_found_error("faculty", parameters.faculty)
    reader = call.person.reader
    entries = list_left_out_entries(api.history, term, today(), get_translations("en"), reader)
    return TermQuestions(
        term,
        list_question_records(api.history, term, parameters.faculty, reader),
        [entry for entry in entries if parameters.faculty in (None, entry.faculty)],
    )


ENDPOINTS: Final = (Endpoint("GET", "/questions", list_questions, errors=(404,)),)
