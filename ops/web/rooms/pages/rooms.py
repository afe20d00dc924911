"""/aulas: the room map, with a detail panel that shows who has the selected room, since when and why."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple
from urllib.parse import urlencode

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import BaseRoute, Route

from es.name_validation import plain
from ops.text.dates import limits_in_words, meetings_in_words, weekly_hours
from ops.text.meeting_times import duration_in_words, hours_in_words, unbroken
from ops.text.placements import closure_in_words, closures_in_words
from ops.text.requests import in_words, move_with_reason, translated_reason
from ops.text.translations import Translations
from ops.web.rooms.actions.commands import corrections_of, operator_of
from ops.web.rooms.live.log_follower import LogFollower
from ops.web.rooms.views.downloads import EXPORTS, file_of
from ops.web.rooms.views.room_map import (
    MapBuilding,
    RoomCell,
    RoomFilter,
    RoomMap,
    RoomMapBuilder,
    address_of,
    asked_plan,
    drawn,
    summary,
)
from ops.web.rooms.views.time_input import times_typed
from ops.web.server import download, long_page, page, texts_in
from ops.web.sessions import person_of
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.limits import EXAM_WEEKS_MAX
from projections.rooms.domain.meeting_times import SLOT_MINUTES, SLOTS_A_DAY, meetings, slots
from projections.rooms.queries.explanations import reason_of
from projections.rooms.queries.placements import PlacementQuery
from projections.rooms.queries.request_schedules import Booking, revisions_of
from projections.rooms.queries.requests import RequestLifecycle

_COLUMNS: Final = (
    "rooms.building", "rooms.room", "rooms.kind", "rooms.seats", "rooms.state", "request.program", "request.faculty",
)  # fmt: skip
_OPTIONAL_COLUMNS: Final = (
    ("rooms.kept_for",), ("week.group", "rooms.hours"), ("placements.also",), ("placements.dates",),
    ("placements.closed",),
)  # fmt: skip
"""Groups of table columns, by translation key. A group appears if its last column has a value in any row."""


class RoomDetail(NamedTuple):
    """The detail panel of the selected room.

    - `story`: the request that has the room
    - `reason`: why that request got the room, or why the room is closed
    - `history`: requests that have had the room, newest first, each with whether it served as a lab
    - `sharing`: the requests that have it by the hour on the days in the search, with their hours and dates
    - `groups`, `minutes`: the number of requests that have it by the hour, and the minutes per week that they occupy
    - `dates`, `closed`: the dates on which `story` has the room and on which it is closed, if these are limited
    """

    cell: RoomCell
    story: RequestLifecycle | None
    reason: str | None
    history: Sequence[tuple[RequestLifecycle, bool]]
    sharing: Sequence[tuple[RequestLifecycle, str, str]] = ()
    groups: int = 0
    minutes: int = 0
    dates: str = ""
    closed: str = ""

    @property
    def time(self) -> str:
        """The time per week for which the room is booked, formatted as hours and minutes."""
        return duration_in_words(self.minutes)


def routes(follower: LogFollower, plans: RoomMapBuilder) -> Sequence[BaseRoute]:
    """Return the routes of the room map, its table view and its downloads."""

    async def rooms(request: Request) -> Response:
        plan, say = asked_plan(request, plans), texts_in(request)
        search = _search(request)
        chosen = request.query_params.get("aula") or (search.words if _room_in(plan, search.words) else None)
        detail = _detail(request, follower, plans, plan, chosen) if chosen else None
        closed = PlacementQuery(follower.chronicle, plan.term).closures() if detail and plan.has_begun else ()
        buildings = drawn(plan, say, search)
        fitting = _matching_rooms(plan, buildings)
        when_query = f"{urlencode({'cuando': search.when})}&" if search.when else ""
        return page(
            request, "rooms/campus.html", plan=plan, buildings=buildings, search=search,
            summary=summary(fitting, say), counts=fitting.counts(), terms=plans.terms(),
            unclear=times_typed(search.when, plan.calendar, say).problem, term=address_of(plan, plans),
            closures=closures_in_words(plan.closures(), say), map_version=plans.map_version(plan.term),
            unbroken=unbroken,
            address=f"{address_of(plan, plans)}{when_query}", found=_search_query(plan, plans, search), detail=detail,
            is_sample=plans.has_sample_rooms(plan.term) and operator_of(person_of(request)) is not None,
            corrections=corrections_of(person_of(request), detail.cell, closed) if detail and not plan.is_over else (),
        )  # fmt: skip

    @long_page
    def table(request: Request) -> Response:
        plan, say, search = asked_plan(request, plans), texts_in(request), _search(request)
        fitting = _matching_rooms(plan, drawn(plan, say, search))
        heads, rows = _table(follower, plan, plans.bookings(plan), say, search)
        return page(
            request, "rooms/table.html", plan=plan, summary=summary(fitting, say), heads=heads, rows=rows,
            found=_search_query(plan, plans, search), search=search,
        )  # fmt: skip

    @download
    def exported(request: Request) -> Response:
        plan, say = asked_plan(request, plans), texts_in(request)
        heads, rows = _table(follower, plan, plans.bookings(plan), say, _search(request))
        return file_of(plan.term, request.url.path, heads, rows)

    return [
        Route("/aulas", rooms), Route("/aulas/tabla", table), *(Route(f"/aulas.{kind}", exported) for kind in EXPORTS),
    ]  # fmt: skip


def _matching_rooms(plan: RoomMap, buildings: Sequence[MapBuilding]) -> RoomMap:
    """Restrict the room map to the rooms that match the search's text and capacity."""
    return plan._replace(cells=[cell for building in buildings for cell in building.fitting])


def _search(request: Request) -> RoomFilter:
    params = request.query_params
    least = params.get("puestos", "")
    seats = int(least) if least.isascii() and least.isdecimal() and len(least) < 6 else 0
    return RoomFilter(params.get("q", "").strip(), seats, params.get("estado", ""), params.get("cuando", "").strip())


def _table(
    follower: LogFollower, plan: RoomMap, bookings: Mapping[str, Sequence[Booking]], say: Translations,
    search: RoomFilter,
) -> tuple[Sequence[str], Sequence[Sequence[object]]]:  # fmt: skip
    """Return the header and rows of the table of matching rooms, with one row per room and occupant.

    Which optional columns appear does not depend on the search's text.
    """
    found = {one.cell.room.id for building in drawn(plan, say, search) for one in building.rooms if one.is_found}
    rows = [
        _room_cells(cell, say) | (_booking_cells(follower, booking, say) if booking else {})
        for cell in plan.cells
        for booking in [one for one in bookings.get(cell.room.id, ()) if one.overlaps(plan.hours)] or (None,)
    ]
    keys = list(_COLUMNS)
    for columns in _OPTIONAL_COLUMNS:
        keys += columns if any(row.get(columns[-1]) for row in rows) else ()
    return list(map(say, keys)), [[row.get(key, "") for key in keys] for row in rows if row["rooms.room"] in found]


def _room_cells(cell: RoomCell, say: Translations) -> dict[str, object]:
    room = cell.room
    return {
        "rooms.building": room.building, "rooms.room": room.id, "rooms.kind": say.table("rooms.kinds")[room.kind],
        "rooms.seats": room.seats, "rooms.state": say.table("rooms.states")[cell.shown_state],
        "rooms.kept_for": "; ".join(map(str, room.kept_for)),
        "placements.closed": closure_in_words(cell.closure, say) if cell.closure else "",
    }  # fmt: skip


def _booking_cells(follower: LogFollower, booking: Booking, say: Translations) -> dict[str, object]:
    story, when = follower.requests.story(booking.request), booking.when
    assert story is not None, "every booking belongs to a request"
    hours, dates = _hours_and_dates(when, say)
    return {
        "request.program": story.program, "request.faculty": story.faculty, "week.group": story.group,
        "rooms.hours": hours,
        "placements.also": "; ".join(story.fit.also if story.fit else ()), "placements.dates": dates,
    }  # fmt: skip


def _search_query(plan: RoomMap, plans: RoomMapBuilder, search: RoomFilter) -> str:
    """Return a query string that selects the map's term and repeats the search."""
    params = {"q": search.words, "puestos": search.seats, "estado": search.state, "cuando": search.when}
    return address_of(plan, plans) + urlencode({name: value for name, value in params.items() if value})


def _room_in(plan: RoomMap, name: str) -> RoomCell | None:
    return next((cell for cell in plan.cells if plain(cell.room.id) == plain(name)), None)


def _detail(request: Request, follower: LogFollower, plans: RoomMapBuilder, plan: RoomMap, name: str) -> RoomDetail:
    cell, say = _room_in(plan, name), texts_in(request)
    if cell is None:
        raise HTTPException(404, say("rooms.no_room", room=name))
    story = None if cell.request is None else follower.requests.story(cell.request)
    reason = _closure_reason(follower, plan, cell) if story is None else _allocation_reason(follower, story, cell, say)
    bookings = () if plan.is_over else plans.bookings(plan, (cell.room.id,)).get(cell.room.id, ())
    sharing = [(follower.requests.story(one.request), one.when) for one in bookings if _is_partial(one.when)]
    usual = [when for _, when in sharing if not _is_occasional(when)] or [when for _, when in sharing]
    days = {start // SLOTS_A_DAY for start, _ in meetings(plan.hours)}
    now = {other.number for other, _ in sharing if other}
    tenures = reversed(follower.campus.history(cell.room.id))
    former = [
        (follower.requests.story(tenure.request), tenure.mobile) for tenure in tenures if tenure.request not in now
    ]
    return RoomDetail(
        cell, story, reason, [(earlier, mobile) for earlier, mobile in former if earlier is not None],
        [(other, *_hours_and_dates(when, say)) for other, when in sharing
         if other and (not days or any(start // SLOTS_A_DAY in days for start, _, _ in when.stored.spans))],
        len(usual), SLOT_MINUTES * len({slot for when in usual for slot in slots(weekly_hours(when))}),
        next((limits_in_words(one.when, say) for one in bookings if one.request == cell.request), ""),
        closure_in_words(cell.closure, say) if cell.closure else "",
    )  # fmt: skip


def _hours_and_dates(when: DatedTimes, say: Translations) -> tuple[str, str]:
    """Describe a booking's weekly hours and its dates. In a term without dates, the hours include any weeks."""
    if when.calendar is None:
        return meetings_in_words(when, say), ""
    return hours_in_words(weekly_hours(when), say), limits_in_words(when, say)


def _is_occasional(when: DatedTimes) -> bool:
    """Return whether a booking is for a few dates, like an exam, and therefore no part of a usual week."""
    return all(weeks.bit_count() <= EXAM_WEEKS_MAX for _, _, weeks in when.stored.spans)


def _is_partial(when: DatedTimes) -> bool:
    """Return whether a booking leaves the room to others at some hours or dates."""
    return bool(when.hours) or not when.is_whole


def _allocation_reason(follower: LogFollower, story: RequestLifecycle, cell: RoomCell, say: Translations) -> str:
    """Explain why a request has a room: by the latest correction that moved it there, or by the original decision."""
    history = follower.chronicle
    for revision in reversed(revisions_of(history, story.number)):
        for move in revision.moves:
            if move.to == cell.room.id:
                return move_with_reason(move, translated_reason(revision.reason, say), say)
    calendar = history.terms[story.term].calendar_at(history.seq)
    return in_words(reason_of(history, story.number), say.language, calendar=calendar)


def _closure_reason(follower: LogFollower, plan: RoomMap, cell: RoomCell) -> str | None:
    closing = follower.campus.closing(plan.term, cell.room.id) if plan.has_begun else None
    note = None if closing is None else follower.chronicle.note(closing)
    return None if note is None else dict(note.body).get("reason")
