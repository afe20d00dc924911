"""The fields that limit a correction or a release to dates."""

from __future__ import annotations

from datetime import date
from typing import Annotated

from msgspec import Meta

from ops.services.correction_scope import WHOLE_TERM, CorrectionScope, InvalidCorrection
from ops.text.translations import get_translations
from ops.web.api.problems import ApiError, invalid_field_error

FirstDay = Annotated[date | None, Meta(description="The first date. In a running term, the default is today.")]
LastDay = Annotated[date | None, Meta(description="The last date.")]
OneDay = Annotated[date | None, Meta(description="The only date, instead of `from` and `until`.")]
WholeTerm = Annotated[bool, Meta(description="Apply to past meetings too.")]


def parse_scope(first: date | None, last: date | None, day: date | None, is_whole_term: bool) -> CorrectionScope:
    """Raises a 422 if the fields conflict."""
    if day and (first or last):
        raise invalid_field_error("on", "on cannot be combined with from or until")
    if is_whole_term and (day or first):
        raise invalid_field_error("whole_term", "whole_term cannot be combined with from or on")
    default = WHOLE_TERM if is_whole_term else CorrectionScope.from_now()
    return default._replace(first=day or first, last=day or last)


def scope_error(error: InvalidCorrection, scope: CorrectionScope, *, is_one_day: bool) -> ApiError:
    """Return the 422 for invalid dates, naming the field that holds them."""
    is_last = scope.first is None or error.values.get("day") == scope.last != scope.first
    field = "on" if is_one_day else "until" if scope.last and is_last else "from"
    return invalid_field_error(field, error.text(get_translations("en")))
