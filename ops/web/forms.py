"""Parse HTML form submissions."""

from __future__ import annotations

from typing import Final

from starlette.datastructures import FormData
from starlette.exceptions import HTTPException
from starlette.requests import Request

from ops.web.security_middleware import BODY_BYTES_MAX

FIELDS_MAX: Final = 4_000
"""Maximum number of form fields. A form can have one field per room of a term."""


async def form_of(request: Request) -> FormData:
    """Return a request's form fields. Raises HTTPException without Starlette's untranslated detail text."""
    try:
        return await request.form(max_fields=FIELDS_MAX, max_part_size=BODY_BYTES_MAX)
    except HTTPException as error:
        is_urlencoded = request.headers.get("content-type", "").startswith("application/x-www-form-urlencoded")
        raise HTTPException(413 if is_urlencoded else error.status_code) from None  # such a form fails only on size
