"""The page for a request that failed: why, whether anything was changed, and what to do.

Technical details are shown only to operators.
"""

import logging
from typing import Any, Final

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response

from nodes.keys.key_file import KeysError
from ops.cluster.grants.model import ChangeRejected, NoPrimary
from ops.errors import OperationError
from ops.services.errors import Forbidden, InvalidInput, input_error_in_words
from ops.web.live.log_follower import LocalServerStopped
from ops.web.outages import Outage
from ops.web.request_limits import OverlongPart
from ops.web.sessions import Page, address_to_return_to, has_started_change, safe_redirect_target, translations_for

_STATUSES_WITH_TEXT: Final = (403, 404, 405, 413, 500, 503)


class ErrorPages:
    """`render` takes a request, a status and the values of the error template."""

    def __init__(self, render: Page) -> None:
        self._render = render

    def exception_handlers(self) -> dict[Any, Any]:
        """Return Starlette's handlers. After that of `Exception`, Starlette raises it again, which logs it."""
        expected = HTTPException, NoPrimary, LocalServerStopped, ChangeRejected, Forbidden, InvalidInput
        return dict.fromkeys((*expected, Exception), self._render_exception)

    def render_outage(self, request: Request, outage: Outage) -> Response:
        sentence = translations_for(request)(outage.text_key)
        response = self._render_page(request, 503, sentence, may_have_changed=outage.has_begun, detail=outage.reason)
        response.headers.update(outage.headers(request.method))
        return response

    def render_overlong(self, request: Request, part: OverlongPart) -> Response:
        sentence = translations_for(request)(f"refusal.too_long.{part.kind}", name=part.name, limit=part.limit)
        return self._render_page(request, part.status, sentence, may_have_changed=False)

    async def _render_exception(self, request: Request, error: Exception) -> Response:
        translate = translations_for(request)
        has_started = has_started_change(request)
        match error:
            case HTTPException(status_code=status, detail=detail):
                is_custom = detail != HTTPException(status).detail
                return self._render_page(request, status, detail if is_custom else "", may_have_changed=has_started)
            case Forbidden():
                return self._render_page(request, 403, may_have_changed=has_started)
            case InvalidInput():  # one that the form does not show beside a field
                sentence = input_error_in_words(error, translate)
                return self._render_page(request, 400, sentence, may_have_changed=has_started)
            case NoPrimary():
                return self._render_page(request, 503, translate("refusal.no_primary"), may_have_changed=True)
            case LocalServerStopped():
                return self._render_page(request, 503, translate("follower.server_stopped"), may_have_changed=True)
            case ChangeRejected():
                logging.getLogger(__name__).warning("%s", error)
                sentence = translate("refusal.rejected")
                return self._render_page(request, 409, sentence, may_have_changed=False, detail=str(error))
        # The message of a bug may contain anything, so only the log has it.
        detail = str(error) if isinstance(error, OperationError | KeysError) else translate("refusal.see_log")
        return self._render_page(request, 500, may_have_changed=True, detail=detail)

    def _render_page(
        self, request: Request, status: int, sentence: str = "", *, may_have_changed: bool, detail: str = ""
    ) -> Response:
        translate = translations_for(request)
        title = translate(f"refusal.{status if status in _STATUSES_WITH_TEXT else 400}")
        is_form = request.method == "POST"
        advice_key = _advice_key(status, is_form=is_form, may_have_changed=may_have_changed)
        return self._render(
            request,
            status,
            title=title,
            sentence=sentence or title,
            advice=translate(f"refusal.advice.{advice_key}") if advice_key else "",
            detail=translate.for_operators(detail),
            is_form=is_form,
            is_failure=status >= 500,
            here=safe_redirect_target(address_to_return_to(request)),
        )


def _advice_key(status: int, *, is_form: bool, may_have_changed: bool) -> str:
    if not is_form:
        # The page may follow a form that succeeded, so it must not claim that nothing was changed.
        return "not_shown" if status >= 500 else ""
    if may_have_changed:
        return "unknown"
    return "not_sent" if status >= 500 else "unchanged"
