"""GET /rooms: list rooms, or search for free ones."""

from collections.abc import Iterator, Sequence
from datetime import date, timedelta
from functools import lru_cache
from typing import Annotated, Final, Literal, cast

from msgspec import Meta, Struct

from ops.config import time_zone
from ops.services.json_types import Input
from ops.text.translations import get_translations
from ops.web.api.endpoints import Endpoint, Name
from ops.web.api.handler_context import ApiContext, Call
from ops.web.api.problems import invalid_field_error
from ops.web.api.reading.common_parameters import AsOf, TermState, resolve_filter_names, select_term
from ops.web.views.booking_limits import terms_being_prepared
from ops.web.views.time_input import parse_times_input
from projections.rooms.domain.catalog import SEATS_MAX
from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.name_matching import normalize_name
from projections.rooms.queries.room_search import has_feature, hours_between, room_states
from projections.rooms.queries.room_status import CLOSED, FREE, RoomState
from projections.rooms.queries.years import is_year

_CACHED_MAX: Final = 32

Kind = Literal["classroom", "lab"]
State = Literal["free", "held", "taken", "shared", "closed"]


class RoomQuery(Input):
    term: Annotated[
        Name | None,
        Meta(description="By default, the term of the searched date, or else the current one."),
    ] = None
    building: Name | None = None
    kind: Kind | None = None
    seats: Annotated[int, Meta(ge=1, le=SEATS_MAX, description="At least this many seats.")] | None = None
    has: Annotated[Name, Meta(description="A feature, such as `projector`.")] | None = None
    free_for: Annotated[int, Meta(ge=1, le=24 * 60, description="Free for this many minutes from now.")] | None = None
    free_at: Annotated[Name, Meta(description="Free at `MO 08:00-09:50` or `2026-10-14 10:00-12:00`.")] | None = None
    as_of: AsOf = None


class RoomRow(Struct):
    room: str
    building: str
    kind: Kind
    seats: int | None
    labels: Sequence[str]
    state: Annotated[State, Meta(description="For the whole week or, in a search for free rooms, at those times.")]
    departments: Annotated[Sequence[str], Meta(description="The subjects or faculties that get first call on it.")]


class RoomList(Struct, omit_defaults=True):
    term: str
    seq: int
    rooms: list[RoomRow]
    last_open_seq: Annotated[
        int | None,
        Meta(description="Only for a closed term, whose rooms are all closed. As `as_of`, it gives their last state."),
    ] = None


class _RoomStateCache:
    """The room states of recent calls. They are keyed by event and day, so they are never outdated."""

    def __init__(self, api: ApiContext) -> None:
        self._history = api.history
        self._cached_room_states = lru_cache(_CACHED_MAX)(room_states)

    def get_room_states(self, term: TermState, hours: Hours = (), today: date | None = None) -> list[RoomState]:
        if not term.is_opened:
            return [RoomState(room, FREE) for room in term.rooms]
        return self._cached_room_states(self._history, term.name, term.seq, hours, today)


async def list_rooms(call: Call, parameters: RoomQuery) -> RoomList:
    """List the rooms of a term, or search for free ones."""
    term = await select_term(call.api, parameters.term or _default_term(call, parameters), parameters.as_of)
    call.require_visible_term(term.name, term.seq)
    building = resolve_filter_names(call.api, term, building=parameters.building).building
    rooms = [
        RoomRow(
            room.id,
            room.building,
            cast(Kind, room.kind),
            room.seats or None,
            room.labels,
            cast(State, state),
            room.departments,
        )
        for room, state, *_ in _select_room_states(call.api, term, parameters)
        if building in (None, room.building)
        and parameters.kind in (None, room.kind)
        and room.seats >= (parameters.seats or 0)
        and (parameters.has is None or has_feature(parameters.has, room.id, room.building, room.labels))
    ]
    for row in rooms:
        if call.is_visitor and row.state == "held":  # visitors do not see pending requests
            row.state = "taken"
    last_open_seq = call.api.history.terms[term.name].last_seq if term.is_opened else None
    is_closed = last_open_seq is not None and last_open_seq < term.seq
    # Programs import into the term that this route names, and a list of classes must never go into a year.
    is_unnamed_year = parameters.term is None and is_year(call.api.history, term.name)
    name = call.api.room_maps.default_term if is_unnamed_year else term.name
    return RoomList(name, term.seq, rooms, last_open_seq if is_closed else None)


def _default_term(call: Call, parameters: RoomQuery) -> str:
    """Return the term or year of the searched date that has the searched building, or else the current term."""
    api = call.api
    hidden_terms = terms_being_prepared(api.history) if call.is_visitor else set()
    if parameters.free_for is None:
        return api.room_maps.term_for_times(parameters.free_at or "", api.room_maps.default_term, hidden_terms)
    # With `free_at`, the term also gives weekly times their dates, so a year must not replace it.
    for term_name in api.room_maps.terms_for_date(time_zone.today(), with_years=parameters.free_at is None):
        if term_name in hidden_terms:
            continue
        term = api.history.terms.get(term_name)
        buildings = {normalize_name(room.building) for room in term.catalog.single_rooms} if term else set()
        if parameters.building is None or normalize_name(parameters.building) in buildings:
            return term_name
    return api.room_maps.default_term


def _select_room_states(api: ApiContext, term: TermState, parameters: RoomQuery) -> list[RoomState]:
    states = api.get_service(_RoomStateCache)
    today = time_zone.today()
    if parameters.free_for is None and parameters.free_at is None:
        return states.get_room_states(term, today=today)
    searches = [] if parameters.free_for is None else list(_upcoming_hours_by_term(api, term, parameters.free_for))
    if parameters.free_at is not None:
        time_input = parse_times_input(parameters.free_at, term.calendar, get_translations("en"))
        if not time_input.hours:
            raise invalid_field_error("free_at", time_input.problem or "expected times such as MO 08:00-09:50")
        searches.append((term, time_input.times))
    occupied_room_ids = set[str]()
    for searched_term, hours in searches:
        occupied_room_ids.update(
            state.room.id for state in states.get_room_states(searched_term, hours, today) if state.state != FREE
        )
    # Outside the term's dates there are no times to check, but a closed room is still closed.
    available_rooms = (
        state.room
        for state in states.get_room_states(term)
        if state.state != CLOSED and state.room.id not in occupied_room_ids
    )
    return [RoomState(room, FREE) for room in available_rooms]


def _upcoming_hours_by_term(api: ApiContext, term: TermState, minutes: int) -> Iterator[tuple[TermState, Hours]]:
    """Yield the next minutes as hours of `term` and, since they may lie outside its dates, of the other open terms."""
    now = time_zone.now()
    end_time = time_zone.local_datetime(int(now.timestamp() + 60 * minutes) * 1_000_000)
    start = now.replace(tzinfo=None)
    # When clocks are set back, the local end can precede the start.
    end = max(end_time.replace(tzinfo=None), start + timedelta(minutes=1))
    terms = [term]
    for other in api.history.terms.values() if term.calendar else ():
        is_open = other.closed_seq is None or other.closed_seq > term.seq
        if other.name != term.name and is_open and (calendar := other.calendar_at(term.seq)):
            terms.append(TermState(other.name, term.seq, True, other.catalog_at(term.seq).current_rooms, calendar))
    for searched_term in terms:
        yield from ((searched_term, hours) for hours in hours_between(start, end, searched_term.calendar))


ENDPOINTS: Final = (Endpoint("GET", "/rooms", list_rooms, errors=(404, 409), allows_visitors=True),)
