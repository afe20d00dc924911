"""Entries of the route table. A handler's annotations both validate its input and describe it in OpenAPI."""

from collections.abc import Awaitable, Callable, Collection, Sequence
from typing import Annotated, Any, Final, get_args, get_type_hints

import msgspec
from msgspec import Meta
from starlette.responses import Response

from es.name_validation import TEXT_CHARS_MAX
from ops.services.json_types import Input
from ops.web.views.downloads import XLSX_MEDIA_TYPE

Name = Annotated[str, Meta(min_length=1, max_length=TEXT_CHARS_MAX)]
FILE_MEDIA_TYPES: Final = ("text/csv", XLSX_MEDIA_TYPE, "application/octet-stream")


class Endpoint:
    """One operation: `async def handler(call: Call, parameters: P, body: B) -> R`.

    `parameters` holds the path's placeholders and the query string; it and `body` are optional. R is a Struct, a
    Response, or a union of both. The handler's name and docstring become the operation's id and description.

    `errors` lists the statuses that the handler raises, other than those that any operation can have. `media_types`
    lists what it can return other than JSON. A requester's token is refused unless `allows_requesters` is set,
    and a visitor's unless `allows_visitors` is. A body of the type `B | bytes` may also be a file.
    """

    def __init__(
        self,
        method: str,
        path: str,
        handler: Callable[..., Awaitable[object]],
        *,
        errors: Collection[int] = (),
        media_types: Sequence[str] = (),
        is_public: bool = False,
        allows_requesters: bool = False,
        allows_visitors: bool = False,
    ) -> None:
        self.method = method
        self.path = path
        self.handler = handler
        self.errors = errors
        self.media_types = media_types
        self.is_public = is_public
        self.allows_requesters = allows_requesters
        self.allows_visitors = allows_visitors
        hints = get_type_hints(handler)
        self.parameters: type[Input] | None = hints.get("parameters")
        body_types = get_args(hints.get("body")) or (hints.get("body"),)
        self.body: type[Input] | None = body_types[0]
        self.accepts_file = bytes in body_types
        return_types = get_args(hints["return"]) or (hints["return"],)
        self.response: Any = next((option for option in return_types if not issubclass(option, Response)), None)
        fields = msgspec.structs.fields(self.parameters) if self.parameters else ()
        self.fields = {field.encode_name: field for field in fields}
        self._path_segments = path.split("/")

    def match_path(self, segments: Sequence[str]) -> dict[str, str] | None:
        """Return the values of the path's placeholders, or None if the path is not this endpoint's."""
        if len(segments) != len(self._path_segments):
            return None
        values = {}
        for pattern, segment in zip(self._path_segments, segments, strict=True):
            if pattern.startswith("{") and segment:
                values[pattern[1:-1]] = segment
            elif pattern != segment:
                return None
        return values
