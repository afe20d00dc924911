"""Parse HTML form submissions, refusing oversized ones while they arrive."""

from typing import Final
from uuid import NAMESPACE_OID, uuid4, uuid5

from starlette.datastructures import FormData
from starlette.exceptions import HTTPException
from starlette.requests import Request

from ops.web.security_middleware import BODY_BYTES_MAX, limit_body_size

FIELDS_MAX: Final = 4_000
"""Maximum number of form fields. A form can have one field per room of a term."""

FORM_BYTES_MAX: Final = 1_000_000
"""Maximum size of a form without a file. The largest one renames every room of a term, which takes under 500 KB."""

FIELD_BYTES_MAX: Final = 200_000
"""Maximum size of one field, since decoding takes up to 80 times as much memory. The longest is an encoded URL."""

_NOT_PART_OF_CHANGE: Final = ("motivo", "visto")
"""The reason and the displayed event, which may differ when a user repeats a change."""


async def read_form(request: Request, *, accepts_file: bool = False) -> FormData:
    """Return a request's form fields. Raises HTTPException without Starlette's untranslated detail text."""
    is_multipart = request.headers.get("content-type", "").lower().startswith("multipart/form-data")
    bytes_max = BODY_BYTES_MAX if accepts_file and is_multipart else FORM_BYTES_MAX
    if int(request.headers.get("content-length", 0)) > bytes_max:
        raise HTTPException(413)
    # A chunked body has no Content-Length, so its bytes are counted too.
    limited_request = Request(request.scope, limit_body_size(request.receive, bytes_max))
    try:
        return await limited_request.form(
            max_files=1 if accepts_file else 0, max_fields=FIELDS_MAX, max_part_size=FIELD_BYTES_MAX
        )
    except HTTPException as error:
        # Starlette reports its limits as 400, but a URL-encoded form can fail only on size.
        raise HTTPException(error.status_code if is_multipart else 413) from None


def submission_id(form: FormData) -> str:
    """Return an id that is the same only if the same form is sent again with the same choices.

    The field `id` alone would make a form that was changed after Back count as a retry, which changes nothing.
    """
    if not form.get("id"):
        return str(uuid4())
    choices = [(name, str(value)) for name, value in form.multi_items() if value and name not in _NOT_PART_OF_CHANGE]
    return str(uuid5(NAMESPACE_OID, repr(sorted(choices))))
