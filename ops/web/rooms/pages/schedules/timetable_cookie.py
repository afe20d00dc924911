"""A copy of a student's timetable in a cookie, which `timetable.js` writes and reads through one route.

Safari deletes what a script has stored after a week without a visit, but keeps a cookie that the server has set. The
browser sends this cookie only to its route, so no page or cache depends on it.
"""

import zlib
from base64 import urlsafe_b64decode, urlsafe_b64encode
from collections.abc import Sequence
from typing import Final

from starlette.requests import Request
from starlette.responses import JSONResponse, Response

from ops.web.forms import read_form
from ops.web.sessions import cookie_name, set_cookie
from ops.web.views.links import SECTION
from ops.web.views.timetable_address import distinct_sections

_LIFETIME_S: Final = 365 * 24 * 3600
_VALUE_BYTES_MAX: Final = 3_900
"""Browsers ignore a cookie of more than 4,096 bytes, some of them counting its name and attributes."""

_TEXT_BYTES_MAX: Final = 64_000


async def read_timetable_cookie(request: Request) -> Response:
    """Return the sections in the cookie as a JSON list, which is empty if the cookie is missing or damaged."""
    return JSONResponse(_decode_sections(request.cookies.get(_timetable_cookie_name(request), "")))


async def write_timetable_cookie(request: Request) -> Response:
    """Store the form's sections in the cookie. Raises a 400 if there are too many."""
    form = await read_form(request)
    sections = distinct_sections(request, map(str, form.getlist(SECTION)))
    value = _encode_sections(sections)
    if not sections or len(value) > _VALUE_BYTES_MAX:
        value = ""  # delete the cookie, or it would restore an earlier timetable
    response = Response(status_code=204)
    set_cookie(request, response, _timetable_cookie_name(request), value, _LIFETIME_S if value else 0, request.url.path)
    return response


def _timetable_cookie_name(request: Request) -> str:
    return f"{cookie_name(request)}-timetable"


def _encode_sections(sections: Sequence[str]) -> str:
    # A value with `=` would be put in quotes.
    return urlsafe_b64encode(zlib.compress("\n".join(sections).encode())).decode().rstrip("=")


def _decode_sections(value: str) -> list[str]:
    decompressor = zlib.decompressobj()
    try:
        text = decompressor.decompress(urlsafe_b64decode(f"{value}=="), _TEXT_BYTES_MAX).decode()
    except ValueError, zlib.error:
        return []
    return text.split("\n") if decompressor.eof else []
