"""Parameters that several routes share: the term, the event as of which to read, and paging."""

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from typing import Annotated, Final, NamedTuple

from msgspec import Meta

from ops.services.json_types import INTEGER_MAX
from ops.services.timetable import TimetableFilters, UnknownName, resolve_filters
from ops.web.api.endpoints import Name
from ops.web.api.handler_context import ApiContext, Call
from ops.web.api.problems import ApiError, not_found_error, unavailable_error
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.term_calendar import TermCalendar

LIMIT_DEFAULT: Final = 1_000
LIMIT_MAX: Final = 10_000
_CATCH_UP_S: Final = 0.5
"""A position may come from a receipt that is newer than the last poll of the log."""

Position = Annotated[int, Meta(ge=0, le=INTEGER_MAX)]
Limit = Annotated[int, Meta(ge=1, le=LIMIT_MAX)]
Term = Annotated[Name | None, Meta(description="By default, the current term.")]
DisplayName = Annotated[str, Meta(description="The name to show. A rename changes it, but not `program` or `group`.")]
ClassEvent = Annotated[str, Meta(description="`exam` or `make_up`, if a grid booked it for its class.")]
Details = Annotated[dict[str, str] | None, Meta(description="Texts such as `title`, by name; omitted if none.")]
AsOf = Annotated[Position | None, Meta(description="Return the state after this event.")]
NextPage = Annotated[str | None, Meta(description="The URL of the next page.")]


class TermState(NamedTuple):
    """A term after event `seq`. Until it is opened, it has the configured rooms and dates."""

    name: str
    seq: int
    is_opened: bool
    rooms: Sequence[Room]
    calendar: TermCalendar | None


async def select_term(api: ApiContext, term: str | None, as_of: int | None = None) -> TermState:
    """Return a term, now or after event `as_of`. Raises a 404 or 409."""
    if as_of is not None:
        await require_seq_in_log(api, "as_of", as_of)
    term_name = api.term(term)
    seq = api.history.seq if as_of is None else as_of
    term_history = api.history.terms.get(term_name)
    if term_history is not None and term_history.opened_seq <= seq:
        return TermState(
            term_name, seq, True, term_history.catalog_at(seq).current_rooms, term_history.calendar_at(seq)
        )
    if seq < api.history.seq:  # today's configuration says nothing about earlier rooms
        raise not_found_error("term", f"{term_name} as of event {seq}")
    return TermState(term_name, seq, False, api.configured_rooms, api.room_maps.calendar(term_name))


def resolve_filter_names(
    api: ApiContext, term: TermState, room: str | None = None, building: str | None = None, program: str | None = None
) -> TimetableFilters:
    """Return the registered spelling of each name. Raises a 404, because an empty result would hide a typo."""
    try:
        return resolve_filters(api.history, term.name, term.rooms, TimetableFilters(room, building, program), term.seq)
    except UnknownName as error:
        raise not_found_error(error.kind, error.name) from None


async def require_seq_in_log(api: ApiContext, field: str, seq: int) -> None:
    """Raise a 409 unless the log reaches event `seq`, or a 503 if it may only be behind."""
    positions = api.follower.positions
    if seq > api.history.seq and positions.is_started and not await positions.confirm():
        raise unavailable_error(f"this web interface has not read event {seq}")
    with suppress(TimeoutError):
        async with asyncio.timeout(_CATCH_UP_S):
            await api.follower.wait_for_seq(seq)
    if seq > api.history.seq:
        raise log_mismatch_error(field, f"there is no event {seq}; the log ends at {api.history.seq}")


def log_mismatch_error(field: str, reason: str) -> ApiError:
    message = f"{reason}. Was the cluster restored from a backup, or a person erased?"
    return ApiError(409, message, code="OTHER_LOG", field=field)


def next_page_url(call: Call, **parameters: object) -> str:
    return str(call.request.url.include_query_params(**parameters))
