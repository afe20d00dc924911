"""Errors of the API, sent as problem documents (RFC 9457)."""

from collections.abc import Mapping
from http import HTTPStatus
from typing import Annotated, Final

import msgspec
from msgspec import Meta
from starlette.responses import Response

from ops.services.errors import InvalidInput, NotFound
from ops.web.outages import RETRY_AFTER_S
from ops.web.request_limits import OverlongPart

MEDIA_TYPE: Final = "application/problem+json"
EVENT_STREAM: Final = "text/event-stream"

_API_NAMES: Final = {"first": "from", "last": "until", "when": "hours", "sheets": "sheet"}
"""The fields whose name in the API differs from that in the use cases."""


class Problem(msgspec.Struct):
    """An error. Unless the status is 503, nothing was changed."""

    title: str
    status: int
    detail: str
    code: Annotated[str | None, Meta(description="A result code such as BAD_FIELD, if one applies.")]
    field: Annotated[str | None, Meta(description="The parameter or field at fault, such as `sections[3].seats`.")]


class ApiError(Exception):
    """Raised by a handler to respond with a problem document."""

    def __init__(
        self,
        status: int,
        detail: str,
        *,
        code: str | None = None,
        field: str | None = None,
        headers: Mapping[str, str] | None = None,
    ) -> None:
        super().__init__(detail)
        self.problem = Problem(HTTPStatus(status).phrase, status, detail, code, field)
        self._headers = headers
        self.follows_changes = False
        """Whether it ended an import that had begun to send its rows."""

    def to_response(self) -> Response:
        return Response(msgspec.json.encode(self.problem), self.problem.status, self._headers, MEDIA_TYPE)

    def to_reconnect_response(self) -> Response:
        """Return a 503 as an event stream that ends at once, since an EventSource gives up on any status but 200."""
        content = f": {self.problem.detail}\nretry: {RETRY_AFTER_S * 1_000}\n\n"
        return Response(content, headers=self._headers, media_type=EVENT_STREAM)


def invalid_field_error(field: str, reason: str) -> ApiError:
    return ApiError(422, f"{field}: {reason}", code="BAD_FIELD", field=field)


def input_error(error: InvalidInput, prefix: str = "") -> ApiError:
    """Return the problem for a use case's error. `prefix` is the path of a nested input, such as `answers[2].`."""

    def name_field(field: str) -> str:
        return prefix + _API_NAMES.get(field, field)

    detail = error.describe(name_field)
    field = name_field(error.field)
    if isinstance(error, NotFound):
        return ApiError(404, detail, field=field)
    return ApiError(422, detail, code="BAD_FIELD", field=field)


def not_found_error(field: str, name: object) -> ApiError:
    """Return the error for an unknown term, faculty, room, building, program or request."""
    return ApiError(404, f"there is no {field} {name}", field=field)


def too_long_error(part: OverlongPart) -> ApiError:
    subject = f"{part.kind} {part.name}".strip()
    detail = f"the {subject} is longer than {part.limit:,} characters; shorten it"
    return ApiError(part.status, detail, field=part.name or None)


def unauthorized_error() -> ApiError:
    detail = "no valid token; send `Authorization: Bearer TOKEN` with a token from `aulario web token new`"
    return ApiError(401, detail, headers={"WWW-Authenticate": "Bearer"})


def forbidden_error(detail: str) -> ApiError:
    return ApiError(403, detail, code="FORBIDDEN")


def unavailable_error(reason: str, code: str | None = None) -> ApiError:
    """Return the error that tells the client to send the same request again."""
    headers = {"Retry-After": str(RETRY_AFTER_S)}
    return ApiError(503, f"{reason}; send the same request again", code=code, headers=headers)
