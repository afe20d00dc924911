"""Localize refused forms and the columns of imported files."""

import logging
from collections.abc import Sequence
from typing import Final
from urllib.parse import urlencode

from starlette.datastructures import FormData
from starlette.responses import RedirectResponse, Response

from nodes.rooms.clients.auth_monitor import NOT_REACHED
from nodes.rooms.clients.program_client import NOT_LET_IN
from nodes.rooms.wire.messages import KEY_REVOKED, NOT_ACTIVE, Res
from ops.lists.files.diagnostics import InvalidImportFile
from ops.text.diagnostics import diagnostic_in_words
from ops.text.refusals import translate_refusal
from ops.text.translations import Translations
from projections.rooms.commands import BAD_FIELD, BUSY, UNAVAILABLE, DetailedReason, ReasonCode, Result
from projections.rooms.decisions.read_position import overtaking_seq

_OUTAGE_CODES: Final = (BUSY, KEY_REVOKED, NOT_ACTIVE, NOT_LET_IN, NOT_REACHED)


def redirect_with_refusal(form_url: str, answer: Res | None, translate: Translations) -> Response:
    """Redirect to a form with the refusal in the query string. `answer` is None if no reply has arrived."""
    query = {"rechazo": ""}
    if answer is not None and overtaking_seq(answer.reason):
        query = {"rechazo": _overtaking_code(answer)}
    elif answer is not None:
        query = refusal_query(answer, translate)
        if number := blocking_request(answer):
            query["solicitada"] = str(number)
    return RedirectResponse(f"{form_url}{'&' if '?' in form_url else '?'}{urlencode(query)}", 303)


def _overtaking_code(answer: Res | Result) -> str:
    is_closure = isinstance(answer.reason, DetailedReason) and answer.reason.code == ReasonCode.CLOSURES_CHANGED
    return ReasonCode.CLOSURES_CHANGED if is_closure else ReasonCode.BOOKING_CHANGED


def blocking_request(refusal: Res | Result) -> int | None:
    """Return the number of the pending request that caused a refusal, if one did."""
    number = refusal.reason.values.get("request") if isinstance(refusal.reason, DetailedReason) else None
    return number if isinstance(number, int) else None


def refusal_in_words(answer: Res | Result, translate: Translations) -> str:
    if overtaking_seq(answer.reason):
        return translate(f"refused.{_overtaking_code(answer)}")
    if isinstance(answer.reason, DetailedReason) and answer.reason.code == ReasonCode.LIST_CHANGED:
        return translate("room_lists.changed")
    code = _refusal_code(answer)
    problem = translate.table("refused").get(code) or translate("refused.unexplained", code=code)
    return f"{problem} {refusal_detail(answer, translate)}"


def refusal_query(refusal: Res | Result, translate: Translations) -> dict[str, str]:
    """Return the query parameters with which a form shows a refusal."""
    return {"rechazo": _refusal_code(refusal), "detalle": refusal_detail(refusal, translate)}


def refusal_detail(refusal: Res | Result, translate: Translations) -> str:
    """Return what the reader may see of a refusal's reason. The cause of a failure also goes to the log."""
    detail = translate_refusal(refusal.reason, translate)
    if refusal.status == UNAVAILABLE or refusal.code == BAD_FIELD:
        logging.getLogger(__name__).warning("a form was refused with %s: %s", refusal.code, refusal.reason)
    if refusal.status == UNAVAILABLE:
        return detail or translate.for_operators(refusal.reason)
    return detail


def is_outage(refusal: Res | Result) -> bool:
    """Return whether a refusal is caused by the cluster's condition, so that the same form may succeed later."""
    return refusal.status == UNAVAILABLE and refusal.code in _OUTAGE_CODES


def _refusal_code(refusal: Res | Result) -> str:
    return UNAVAILABLE if is_outage(refusal) else refusal.code or refusal.status


def import_error_in_words(error: InvalidImportFile, translate: Translations) -> str:
    """Return the translated reason why a file could not be imported."""
    return diagnostic_in_words(error.diagnostic, translate)


def sheet_names_from_form(form: FormData) -> Sequence[str]:
    """Return the worksheet names entered in the form, one per line."""
    return [name.strip() for name in str(form.get("hojas", "")).splitlines() if name.strip()]
