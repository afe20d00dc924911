"""Localize refused forms and the columns of imported files."""

from collections.abc import Sequence
from urllib.parse import urlencode

from starlette.datastructures import FormData
from starlette.responses import RedirectResponse, Response

from nodes.rooms.wire.messages import Res
from ops.lists.files.diagnostics import InvalidImportFile
from ops.text.diagnostics import diagnostic_in_words
from ops.text.refusals import translate_refusal
from ops.text.translations import Translations
from projections.rooms.commands import DetailedReason, ReasonCode, Result
from projections.rooms.decisions.read_position import overtaking_seq


def redirect_with_refusal(form_url: str, answer: Res | None, translate: Translations) -> Response:
    """Redirect to a form with the refusal in the query string. `answer` is None if no reply has arrived."""
    query = {"rechazo": ""}
    if answer is not None and overtaking_seq(answer.reason):
        query = {"rechazo": ReasonCode.BOOKING_CHANGED}
    elif answer is not None:
        query = {"rechazo": answer.code or answer.status, "detalle": translate_refusal(answer.reason, translate)}
        if number := blocking_request(answer):
            query["solicitada"] = str(number)
    return RedirectResponse(f"{form_url}{'&' if '?' in form_url else '?'}{urlencode(query)}", 303)


def blocking_request(refusal: Res | Result) -> int | None:
    """Return the number of the pending request that caused a refusal, if one did."""
    number = refusal.reason.values.get("request") if isinstance(refusal.reason, DetailedReason) else None
    return number if isinstance(number, int) else None


def refusal_in_words(answer: Res | Result, translate: Translations) -> str:
    if overtaking_seq(answer.reason):
        return translate("refused.BOOKING_CHANGED")
    code = answer.code or answer.status
    problem = translate.table("refused").get(code) or translate("refused.other", code=code)
    return f"{problem} {translate_refusal(answer.reason, translate)}"


def import_error_in_words(error: InvalidImportFile, translate: Translations) -> str:
    """Return the translated reason why a file could not be imported."""
    return diagnostic_in_words(error.diagnostic, translate)


def sheet_names_from_form(form: FormData) -> Sequence[str]:
    """Return the worksheet names entered in the form, one per line."""
    return [name.strip() for name in str(form.get("hojas", "")).splitlines() if name.strip()]
