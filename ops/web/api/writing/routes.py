"""The writing part of the route table."""

from typing import Final

from ops.web.api.endpoints import Endpoint
from ops.web.api.writing.answers import answer_hold, answer_requests_in_list
from ops.web.api.writing.corrections import correct_term
from ops.web.api.writing.import_undo import undo_import
from ops.web.api.writing.questions import answer_question
from ops.web.api.writing.release_undo import undo_release
from ops.web.api.writing.releases import release_rooms
from ops.web.api.writing.requests import request_rooms
from ops.web.api.writing.section_import_endpoint import import_sections

_ERRORS: Final = (403, 404, 409)

ENDPOINTS: Final = (
    Endpoint("PUT", "/terms/{term}/sections", import_sections, errors=_ERRORS),
    Endpoint("DELETE", "/imports/{id}", undo_import, errors=_ERRORS),
    Endpoint("PUT", "/faculties/{f}/requests/{id}", request_rooms, errors=_ERRORS, allows_requesters=True),
    Endpoint("PUT", "/faculties/{f}/requests/{id}/answer", answer_hold, errors=_ERRORS, allows_requesters=True),
    Endpoint("PUT", "/faculties/{f}/requests/{id}/question", answer_question, errors=_ERRORS),
    Endpoint("PUT", "/answers", answer_requests_in_list, errors=_ERRORS),
    Endpoint("DELETE", "/faculties/{f}/requests/{id}", release_rooms, errors=_ERRORS, allows_requesters=True),
    Endpoint("DELETE", "/faculties/{f}/requests/{id}/release", undo_release, errors=_ERRORS),
    Endpoint("PUT", "/corrections/{id}", correct_term, errors=_ERRORS),
)
