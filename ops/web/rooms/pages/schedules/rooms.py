"""/aulas: the day grid (`schedules.day`) or the room map, whose panel shows who has a room, since when and why."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Final, NamedTuple
from urllib.parse import urlencode

from markupsafe import Markup
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response

from es.name_validation import fold_for_search
from nodes.config.cluster import ClusterConfig
from ops.config import time_zone
from ops.text.dates import date_limits_in_words, displayed_weekly_hours, meetings_in_words
from ops.text.former_names import rename_in_words
from ops.text.meeting_times import duration_in_words, hours_in_words, prevent_line_breaks
from ops.text.placements import closure_in_words, closures_in_words
from ops.text.reasons import translated_reason
from ops.text.requests import result_reason_in_words
from ops.text.timeline import step_sentences
from ops.text.translations import Translations
from ops.web.actions.commands import allowed_corrections, operator_principal
from ops.web.live.log_follower import LogFollower
from ops.web.rooms.pages.schedules.day import render_day_page, signed_in_audience
from ops.web.routes import Access, PageRoute
from ops.web.server import render_page_in_worker, render_template, run_download_in_worker, translations_for
from ops.web.sessions import current_user, signed_in_user
from ops.web.views.downloads import EXPORTS, table_download_response
from ops.web.views.links import booking_url
from ops.web.views.room_map import (
    MapBuilding,
    RoomCell,
    RoomFilter,
    RoomMap,
    RoomMapBuilder,
    free_rooms_headline,
    group_rooms_by_building,
    room_map_for_request,
    term_query_prefix,
)
from ops.web.views.schedule_context import requested_term
from ops.web.views.time_input import parse_times_input
from ops.web.views.week_grid import request_url
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.limits import EXAM_WEEKS_MAX
from projections.rooms.domain.meeting_times import SLOT_MINUTES, SLOTS_A_DAY, Hours, meetings, slots
from projections.rooms.domain.name_matching import normalize_name
from projections.rooms.domain.periods import Times
from projections.rooms.history.booking import Booking
from projections.rooms.queries.explanations import build_explanation
from projections.rooms.queries.overview import nearest_day
from projections.rooms.queries.placements import PlacementQuery
from projections.rooms.queries.request_schedules import BookedTimes
from projections.rooms.queries.room_lookup import find_name_in_term
from projections.rooms.queries.room_status import FREE, SHARED

_MAP_PARAMETERS: Final = ("aula", "cuando", "estado")
"""The query parameters that only the map has. A link with one of them selects the map."""

_COLUMNS: Final = (
    "rooms.building",
    "rooms.room",
    "rooms.kind",
    "rooms.seats",
    "rooms.state",
    "request.program",
    "request.faculty",
)
_OPTIONAL_COLUMNS: Final = (
    ("rooms.kept_for",),
    ("week.group", "rooms.hours"),
    ("placements.also",),
    ("placements.dates",),
    ("placements.closed",),
    ("rooms.departments",),
)
"""Groups of table columns, by translation key. A group appears if its last column has a value in any row."""


class RoomDetail(NamedTuple):
    """The detail panel of the selected room.

    - `booking`: the request that has the room
    - `reason`: why that request got the room, or why the room is closed
    - `history`: requests that have had the room, newest first, each with whether it served as a lab
    - `hourly_requests`: the requests that have it by the hour on the days in the search, with their hours and dates
    - `groups`, `minutes`: the number of requests that have it by the hour, and the minutes per week that they occupy
    - `dates`, `closure_dates`: the dates on which `booking` has the room and on which it is closed, if these are
      limited
    """

    cell: RoomCell
    booking: Booking | None
    reason: str | None
    history: Sequence[tuple[Booking, bool]]
    hourly_requests: Sequence[tuple[Booking, str, str]] = ()
    groups: int = 0
    minutes: int = 0
    dates: str = ""
    closure_dates: str = ""

    @property
    def weekly_duration_text(self) -> str:
        """The time per week for which the room is booked, formatted as hours and minutes."""
        return duration_in_words(self.minutes)


def build_routes(config: ClusterConfig, follower: LogFollower, map_builder: RoomMapBuilder) -> Sequence[PageRoute]:
    """Return the routes of the room map, its table view and its downloads."""

    async def show_rooms_page(request: Request) -> Response:
        params = request.query_params
        if "fecha" not in params:
            is_map = params.get("vista") == "mapa" or any(name in params for name in _MAP_PARAMETERS)
            if is_map or map_builder.has_only_all_week_requests(requested_term(request, follower.history, map_builder)):
                return show_room_map(request)
        return render_day_page(request, follower.history, map_builder, signed_in_audience(request, config))

    def show_room_map(request: Request) -> Response:
        room_map = room_map_for_request(request, map_builder)
        translate = translations_for(request)
        search = _parse_room_filter(request, follower, room_map)
        params = request.query_params
        selected_room = params.get("aula") or (search.words if _find_room_cell(room_map, search.words) else None)
        detail = _build_room_detail(request, follower, map_builder, room_map, selected_room) if selected_room else None
        closed = PlacementQuery(follower.history, room_map.term).closures() if detail and room_map.has_begun else ()
        buildings = group_rooms_by_building(room_map, translate, search)
        matching_rooms = _matching_rooms(room_map, buildings)
        may_book = signed_in_audience(request, config).may_book
        when_query = f"{urlencode({'cuando': search.when})}&" if search.when else ""
        return render_template(
            request,
            "rooms/campus.html",
            room_map=room_map,
            buildings=buildings,
            search=search,
            summary=free_rooms_headline(matching_rooms, translate),
            counts=matching_rooms.count_by_state(),
            terms=map_builder.terms(room_map.term),
            unclear=parse_times_input(search.when, room_map.calendar, translate).problem,
            term=term_query_prefix(room_map, map_builder),
            closures=closures_in_words(room_map.partial_closures(), translate),
            map_version=map_builder.map_version(room_map.term),
            unbroken=prevent_line_breaks,
            address=f"{term_query_prefix(room_map, map_builder)}{when_query}",
            search_query=_search_query_string(room_map, map_builder, search),
            detail=detail,
            rename_note=rename_in_words(
                follower.history, params.get("aula") or params.get("q", "").strip(), room_map.term, translate
            ),
            book_url=_booking_form_url(map_builder, room_map, detail.cell, search) if detail and may_book else "",
            is_default_view=map_builder.has_only_all_week_requests(room_map.term),
            grid_day=nearest_day(room_map.calendar, time_zone.today()),
            is_sample=map_builder.has_sample_rooms(room_map.term)
            and operator_principal(current_user(request)) is not None,
            corrections=allowed_corrections(current_user(request), detail.cell, (*closed, *room_map.other_closures))
            if detail and not room_map.is_over
            else (),
        )

    @render_page_in_worker
    def show_room_table(request: Request) -> Response:
        room_map = room_map_for_request(request, map_builder)
        translate = translations_for(request)
        search = _parse_room_filter(request, follower, room_map)
        matching_rooms = _matching_rooms(room_map, group_rooms_by_building(room_map, translate, search))
        headings, rows = _build_room_table(follower, room_map, map_builder.bookings(room_map), translate, search)
        links = {}
        for cell in room_map.cells:
            if cell.state == FREE and (url := _booking_form_url(map_builder, room_map, cell, search)):
                links[cell.room.id] = Markup('<a href="{}">{}</a>').format(url, translate("schedule.book"))
        if links and signed_in_audience(request, config).may_book:
            room_column = _COLUMNS.index("rooms.room")
            headings = [*headings, translate("schedule.booking")]
            rows = [[*row, links.get(str(row[room_column]), "")] for row in rows]
        return render_template(
            request,
            "rooms/table.html",
            room_map=room_map,
            summary=free_rooms_headline(matching_rooms, translate),
            heads=headings,
            rows=rows,
            search_query=_search_query_string(room_map, map_builder, search),
            search=search,
        )

    @run_download_in_worker
    def download_room_table(request: Request) -> Response:
        room_map = room_map_for_request(request, map_builder)
        translate = translations_for(request)
        headings, rows = _build_room_table(
            follower,
            room_map,
            map_builder.bookings(room_map),
            translate,
            _parse_room_filter(request, follower, room_map),
            is_export=True,
        )
        return table_download_response(room_map.term, request.url.path, headings, rows)

    return [
        PageRoute("/aulas", show_rooms_page, Access.STAFF),
        PageRoute("/aulas/tabla", show_room_table, Access.STAFF),
        *(PageRoute(f"/aulas.{kind}", download_room_table, Access.STAFF) for kind in EXPORTS),
    ]


def _booking_form_url(map_builder: RoomMapBuilder, room_map: RoomMap, cell: RoomCell, search: RoomFilter) -> str:
    """Return the URL of the form that books a room for the searched times, or "" if it is not free then."""
    is_partly_free = cell.state == SHARED and not room_map.hours
    if room_map.is_over or not (cell.state == FREE or is_partly_free):
        return ""
    term, room, hours = room_map.term, cell.room, room_map.hours
    occurrences = DatedTimes(Times.of(hours), hours, room_map.calendar).occurrences() if hours else []
    if len(occurrences) == 1:
        day, start, end = occurrences[0]
        return booking_url(term=term, room=room.id, day=day, start=start, end=end, people=search.seats)
    if not hours and room_map.calendar is not None and map_builder.grid_extent(term) is not None:
        return booking_url(term=term, room=room.id, people=search.seats)
    return request_url(term, room, search.when if hours else "")


def _matching_rooms(room_map: RoomMap, buildings: Sequence[MapBuilding]) -> RoomMap:
    """Restrict the room map to the rooms that match the search's text and capacity."""
    return room_map._replace(cells=[cell for building in buildings for cell in building.matching_cells])


def _parse_room_filter(request: Request, follower: LogFollower, room_map: RoomMap) -> RoomFilter:
    params = request.query_params
    seats_text = params.get("puestos", "")
    seats = int(seats_text) if seats_text.isascii() and seats_text.isdecimal() and len(seats_text) < 6 else 0
    words = params.get("q", "").strip()
    name = find_name_in_term(follower.history, room_map.term, words)
    if normalize_name(name) != normalize_name(words):  # a former name
        words = name
    return RoomFilter(words, seats, params.get("estado", ""), params.get("cuando", "").strip())


def _build_room_table(
    follower: LogFollower,
    room_map: RoomMap,
    bookings: Mapping[str, Sequence[BookedTimes]],
    translate: Translations,
    search: RoomFilter,
    *,
    is_export: bool = False,
) -> tuple[Sequence[str], Sequence[Sequence[object]]]:
    """Return the header and rows of the table of matching rooms, with one row per room and occupant.

    Which optional columns appear does not depend on the search's text.
    """
    matching_ids = {
        labeled.cell.room.id
        for building in group_rooms_by_building(room_map, translate, search)
        for labeled in building.rooms
        if labeled.is_match
    }
    rows = []
    for cell in room_map.cells:
        room_cells = _room_cells(cell, translate)
        overlapping = [booking for booking in bookings.get(cell.room.id, ()) if booking.overlaps(room_map.hours)]
        rows += [room_cells | _booking_cells(follower, booking, translate, is_export) for booking in overlapping]
        if not overlapping:
            rows.append(room_cells)
    keys = list(_COLUMNS)
    for columns in _OPTIONAL_COLUMNS:
        keys += columns if any(row.get(columns[-1]) for row in rows) else ()
    keys += ["placements.display_name"] if is_export else []
    table = []
    for row in rows:
        if row["rooms.room"] in matching_ids:
            table.append([row.get(key, "") for key in keys])
    if not is_export:  # downloads keep the old heading, because spreadsheets refer to it
        keys[keys.index("request.program")] = "request.course"
    return list(map(translate, keys)), table


def _room_cells(cell: RoomCell, translate: Translations) -> dict[str, object]:
    room = cell.room
    return {
        "rooms.building": room.building,
        "rooms.room": room.id,
        "rooms.kind": translate.table("rooms.kinds")[room.kind],
        "rooms.seats": room.seats,
        "rooms.state": translate.table("rooms.states")[cell.display_state],
        "rooms.kept_for": "; ".join(map(str, room.kept_for)),
        "rooms.departments": ", ".join(room.departments),
        "placements.closed": closure_in_words(cell.closure, translate) if cell.closure else "",
    }


def _booking_cells(
    follower: LogFollower, times: BookedTimes, translate: Translations, is_export: bool
) -> dict[str, object]:
    booking = follower.history.booking_by_number(times.request)
    hours, dates = _describe_hours_and_dates(times.when, translate)
    new_name = "" if is_export else booking.requirements.name
    return {
        "request.program": new_name or booking.program,
        "request.faculty": booking.faculty,
        "week.group": "" if new_name else booking.requirements.group,
        "rooms.hours": hours,
        "placements.also": "; ".join(booking.requirements.also),
        "placements.dates": dates,
        "placements.display_name": booking.name,
    }


def _search_query_string(room_map: RoomMap, map_builder: RoomMapBuilder, search: RoomFilter) -> str:
    """Return a query string that selects the map's term and repeats the search."""
    params = {"q": search.words, "puestos": search.seats, "estado": search.state, "cuando": search.when}
    return term_query_prefix(room_map, map_builder) + urlencode(
        {name: value for name, value in params.items() if value}
    )


def _find_room_cell(room_map: RoomMap, name: str) -> RoomCell | None:
    return next((cell for cell in room_map.cells if fold_for_search(cell.room.id) == fold_for_search(name)), None)


def _build_room_detail(
    request: Request, follower: LogFollower, map_builder: RoomMapBuilder, room_map: RoomMap, name: str
) -> RoomDetail:
    cell = _find_room_cell(room_map, find_name_in_term(follower.history, room_map.term, name))
    translate = translations_for(request)
    if cell is None:
        raise HTTPException(404, translate("rooms.no_room", room=name))
    occupant = follower.history.find_booking(cell.request)
    reason = (
        _closure_reason(follower, room_map, cell)
        if occupant is None
        else _allocation_reason(follower, signed_in_user(request).reader.view(occupant), cell, translate)
    )
    bookings = () if room_map.is_over else map_builder.bookings(room_map, (cell.room.id,)).get(cell.room.id, ())
    by_hour = [booking for booking in bookings if _leaves_room_partly_free(booking.when)]
    groups, minutes = _weekly_use([booking.when for booking in by_hour])
    closures = [closure for closure in room_map.partial_closures() if closure.room == cell.room.id]
    return RoomDetail(
        cell,
        occupant,
        reason,
        history=_room_occupant_history(
            follower, room_map.term, cell.room.id, except_requests={booking.request for booking in by_hour}
        ),
        hourly_requests=list(_bookings_on_searched_days(follower, by_hour, room_map.hours, translate)),
        groups=groups,
        minutes=minutes,
        dates=next(
            (date_limits_in_words(booking.when, translate) for booking in bookings if booking.request == cell.request),
            "",
        ),
        closure_dates="; ".join(closure_in_words(closure, translate) for closure in closures),
    )


def _weekly_use(times: Sequence[DatedTimes]) -> tuple[int, int]:
    """Return the number of bookings in a usual week, and the minutes that they occupy."""
    regular = [dated_times for dated_times in times if not _has_only_few_dates(dated_times)] or times
    return len(regular), SLOT_MINUTES * len(
        {slot for dated_times in regular for slot in slots(displayed_weekly_hours(dated_times))}
    )


def _room_occupant_history(
    follower: LogFollower, term: str, room: str, except_requests: set[int]
) -> list[tuple[Booking, bool]]:
    """Return the requests that have had a room, newest first, each with whether it served as a lab."""
    tenures = [tenure for tenure in follower.room_status.history(room, term) if tenure.request not in except_requests]
    return [(follower.history.booking_by_number(tenure.request), tenure.mobile) for tenure in reversed(tenures)]


def _bookings_on_searched_days(
    follower: LogFollower, bookings: Sequence[BookedTimes], searched: Hours, translate: Translations
) -> Iterator[tuple[Booking, str, str]]:
    """Yield the request, hours and dates of each booking on the weekdays of a search, or of all without one."""
    days = {start // SLOTS_A_DAY for start, _ in meetings(searched)}
    for booking in bookings:
        is_on_day = not days or any(start // SLOTS_A_DAY in days for start, _, _ in booking.when.stored.spans)
        if is_on_day:
            occupant = follower.history.booking_by_number(booking.request)
            yield occupant, *_describe_hours_and_dates(booking.when, translate)


def _describe_hours_and_dates(dated_times: DatedTimes, translate: Translations) -> tuple[str, str]:
    """Describe a booking's weekly hours and its dates. In a term without dates, the hours include any weeks."""
    if dated_times.calendar is None:
        return meetings_in_words(dated_times, translate), ""
    return hours_in_words(displayed_weekly_hours(dated_times), translate), date_limits_in_words(dated_times, translate)


def _has_only_few_dates(dated_times: DatedTimes) -> bool:
    """Return whether a booking is for a few dates, like an exam, and therefore no part of a usual week."""
    return all(weeks.bit_count() <= EXAM_WEEKS_MAX for _, _, weeks in dated_times.stored.spans)


def _leaves_room_partly_free(dated_times: DatedTimes) -> bool:
    """Return whether a booking leaves the room to others at some hours or dates."""
    return bool(dated_times.hours) or not dated_times.covers_all_times


def _allocation_reason(follower: LogFollower, booking: Booking, cell: RoomCell, translate: Translations) -> str:
    """Explain why a request has a room: by the latest correction that moved it there, or by the original decision."""
    position = booking.term.position_of(cell.room.id)
    for step in reversed(booking.timeline()):
        if any(move.to == position for move in step.moves):
            changes = "; ".join(step_sentences(step, translate))
            return f"{changes}: {translated_reason(step.reason, translate)}" if step.reason else changes
    explanation = build_explanation(follower.history, booking.number)
    calendar = booking.calendar_for_event(booking.number)
    return result_reason_in_words(
        explanation, translate.language, calendar=calendar, was_confirmed=bool(booking.confirmed_seq)
    )


def _closure_reason(follower: LogFollower, room_map: RoomMap, cell: RoomCell) -> str | None:
    closing = follower.room_status.closing_event(room_map.term, cell.room.id) if room_map.has_begun else None
    note = None if closing is None else follower.history.event_summary(closing)
    return None if note is None else dict(note.body).get("reason")
