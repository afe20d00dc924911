"""Carry the booking form's private fields across a redirect in a cookie, because URLs end up in logs.

Unlike a store in memory, a cookie also reaches the other web interface after a failover.
"""

from collections.abc import Mapping
from typing import Final

from itsdangerous import BadData
from itsdangerous.encoding import base64_decode, base64_encode
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from ops.cluster.grants.model import hash_secret
from ops.web.sessions import set_cookie, signed_in_user
from ops.web.views.links import BOOKING_PATH, url_with_query

_COOKIE: Final = "aulario-draft"
_COOKIE_S: Final = 30 * 60
_PRIVATE_FIELDS: Final = "nota", "contacto"


def form_url(path: str, values: Mapping[str, str]) -> str:
    """Return a URL with the form's values, except the private ones."""
    return url_with_query(path, {name: value for name, value in values.items() if name not in _PRIVATE_FIELDS})


def redirect_to_form(request: Request, path: str, values: Mapping[str, str], fragment: str = "") -> Response:
    """Redirect to the form or its waiting page, where `read_draft` returns the private fields."""
    response = RedirectResponse(form_url(path, values) + fragment, 303)
    texts = [values[name] for name in _PRIVATE_FIELDS]
    if any(texts):
        cookie = ".".join([_draft_key(request, values["id"]), *(base64_encode(text).decode() for text in texts)])
        set_cookie(request, response, _COOKIE, cookie, _COOKIE_S, BOOKING_PATH)
    else:
        discard_draft(request, response)
    return response


def read_draft(request: Request) -> dict[str, str]:
    """Return the private fields of the form whose id is in the URL, if this user typed them."""
    key, *texts = request.cookies.get(_COOKIE, "").split(".")
    if key != _draft_key(request, request.query_params.get("id", "")):
        return {}
    try:
        return {name: base64_decode(text).decode() for name, text in zip(_PRIVATE_FIELDS, texts, strict=True)}
    except BadData, ValueError:
        return {}


def discard_draft(request: Request, response: Response) -> None:
    if _COOKIE in request.cookies:
        response.delete_cookie(_COOKIE, BOOKING_PATH)


def _draft_key(request: Request, form_id: str) -> str:
    """Tie a draft to its form and its author, because the next user of a computer may open the same URL."""
    return hash_secret(f"{form_id} {signed_in_user(request).audit_name}")[:16]
