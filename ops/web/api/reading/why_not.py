"""GET /why-not: why a request did not get a certain room."""

from collections.abc import Sequence
from typing import Annotated, Final

from msgspec import Meta, Struct

from ops.services.json_types import Input
from ops.text.translations import get_translations
from ops.text.why_not import explain_why_not
from ops.web.api.endpoints import Endpoint, Name
from ops.web.api.handler_context import Call
from ops.web.api.problems import not_found_error
from ops.web.api.reading.common_parameters import Position
from projections.rooms.queries.room_lookup import find_room


class WhyNotQuery(Input):
    request: Annotated[Position, Meta(description="The request's `seq` in `/requests`.")]
    room: Name


class WhyNotReason(Struct):
    code: Annotated[str, Meta(description="The kind of reason, such as `taken` or `department`.")]
    names: Annotated[Sequence[str], Meta(description="The features, departments or other names concerned.")]
    text: str


class WhyNotAnswer(Struct):
    reasons: list[WhyNotReason]


async def list_room_reasons(call: Call, parameters: WhyNotQuery) -> WhyNotAnswer:
    """Explain why a request did not get a room, as of its decision."""
    history = call.api.history
    if (booking := history.find_booking(parameters.request)) is None:
        raise not_found_error("request", parameters.request)
    if not find_room(history, parameters.room):
        raise not_found_error("room", parameters.room)
    reasons = explain_why_not(history, booking.number, parameters.room, get_translations("en"), call.person.reader)
    return WhyNotAnswer([WhyNotReason(reason.code, reason.names, text) for reason, text in reasons])


ENDPOINTS: Final = (Endpoint("GET", "/why-not", list_room_reasons, errors=(404,)),)
