"""/aulas/semana: the week of a room or program. This module draws the typical week, for door signs and terms
without dates, and passes other requests to `schedules.dated_week`.

/aulas/semana.xlsx and .csv serve a timetable as a download.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from functools import partial
from typing import Any, Final, NamedTuple
from urllib.parse import urlencode

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response

from nodes.config.cluster import ClusterConfig
from ops.config import time_zone
from ops.services.bookings.placement_fields import non_empty_columns
from ops.services.export_rows import COLUMNS, HEADS
from ops.services.timetable import (
    APPENDED_COLUMNS,
    closure_notes,
    date_footnotes,
    term_break_notes,
    timetable_row,
    unplaced_meeting_notes,
)
from ops.text.dates import booked_times_in_words
from ops.text.former_names import rename_in_words
from ops.text.meeting_times import duration_in_words
from ops.text.placements import append_date_limits
from ops.text.room_ranges import abbreviate_room_ids
from ops.text.translations import Translations
from ops.text.translations import format_local_date as day_of
from ops.web.actions.commands import allowed_corrections, operator_principal
from ops.web.actions.room_edit_link import offered_edit_url
from ops.web.live.log_follower import LogFollower
from ops.web.rooms.pages.schedules.dated_week import render_week_page
from ops.web.rooms.pages.schedules.day import render_day_page, signed_in_audience
from ops.web.rooms.pages.schedules.search import render_search_page
from ops.web.routes import Access, PageRoute
from ops.web.server import render_template, run_download_in_worker, translations_for
from ops.web.sessions import current_user
from ops.web.views.downloads import EXPORTS, table_download_response
from ops.web.views.links import BUILDING, PROGRAM, ROOM, SEARCH_PATH
from ops.web.views.room_map import RoomCell, RoomMap, RoomMapBuilder, room_map_for_request
from ops.web.views.schedule_context import requested_day, requested_term
from ops.web.views.week_grid import (
    GridColumn,
    build_grid_blocks,
    duration_css_classes,
    grid_extent_for,
    mark_closed_periods,
    meetings_in_blocks,
    weekly_request_url,
)
from projections.rooms.domain.catalog import positions_in
from projections.rooms.domain.limits import EXAM_WEEKS_MAX
from projections.rooms.domain.meeting_times import DAYS, SLOT_MINUTES
from projections.rooms.domain.real_week import real_weekday
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.request_schedules import BookedTimes
from projections.rooms.queries.room_lookup import find_name_in_term
from projections.rooms.queries.room_status import CLOSED
from projections.rooms.queries.room_uses import RoomUse, uses_in_other_terms
from projections.rooms.queries.timetable import (
    Meeting,
    TimetableExtent,
    displayed_timetable,
    further_names,
    requirements_of,
    weekly_timetable,
)

PATH: Final = "/aulas/semana"
ABOUT: Final = ROOM, PROGRAM, BUILDING


class WeekTimetable(NamedTuple):
    """The weekly timetable of a room or program.

    - `cell`: the room; None for a program
    - `groups`, `minutes`: the number of requests with meeting times, and the minutes per week that they occupy
    - `all_week`: the program that has the room all week, or the rooms that the program has all week
    """

    name: str
    columns: Sequence[GridColumn]
    groups: int
    minutes: int
    all_week: str
    rooms: int
    cell: RoomCell | None = None

    @property
    def weekly_duration_text(self) -> str:
        """The time per week that the meetings occupy, formatted as hours and minutes."""
        return duration_in_words(self.minutes)


def build_routes(config: ClusterConfig, follower: LogFollower, map_builder: RoomMapBuilder) -> Sequence[PageRoute]:
    """Return the route of the timetable page."""
    history = follower.history

    def allowed_room_corrections(request: Request, term: str, room: str) -> Sequence[str]:
        if operator_principal(current_user(request)) is None:
            return ()
        room_map = map_builder.get_room_map(term)
        cell = next((cell for cell in room_map.cells if cell.room.id == room), None)
        return (
            ()
            if cell is None or room_map.is_over
            else allowed_corrections(current_user(request), cell, room_map.partial_closures())
        )

    async def show_week_page(request: Request) -> Response:
        params = request.query_params
        audience = signed_in_audience(request, config)
        kind = next((name for name in ABOUT if params.get(name)), None)
        is_typical = "hojas" in params or params.get("vista") == "tipica"
        term = requested_term(request, history, map_builder, requested_day(request))
        if kind == BUILDING and not is_typical:
            if not any(room.building == params[kind] for room in map_builder.catalog(term).current_rooms):
                raise HTTPException(404, translations_for(request)("week.none_such", name=params[kind]))
            weekday = DAYS.index(params["dia"]) if params.get("dia") in DAYS else None
            return render_day_page(request, history, map_builder, audience, weekday)
        if kind is not None and (is_typical or map_builder.calendar(term) is None):
            return render_typical_week(request, map_builder.get_room_map(term), kind)
        return render_week_page(request, history, map_builder, audience, partial(allowed_room_corrections, request))

    def render_typical_week(request: Request, room_map: RoomMap, kind: str) -> Response:
        translate = translations_for(request)
        params = request.query_params
        name = find_name_in_term(history, room_map.term, params[kind]) if kind == ROOM else params[kind]
        now = time_zone.now()
        rooms = map_builder.parts_of(room_map.term, name) or (name,)  # a joined room gets a sheet for each part
        cells = [
            cell for cell in room_map.cells if (cell.room.id in rooms if kind == ROOM else cell.room.building == name)
        ]
        subjects = rooms if kind == ROOM else (name,)
        meetings = [
            meeting for subject in subjects for meeting in _filtered_meetings(history, room_map, {kind: subject})
        ]
        meetings = displayed_timetable(history, meetings)
        if not (meetings if kind == PROGRAM else cells):
            raise HTTPException(404, translate("week.none_such", name=name))
        extent = grid_extent_for(map_builder.grid_extent(room_map.term))
        # A weekday's classes may meet on a Saturday, which the term's stored times do not show.
        day_counts = [meeting.day + 1 for meeting in meetings if meeting.day is not None]
        extent = extent._replace(days=max([extent.days, *day_counts]))
        made_up = room_map.calendar.break_made_up_on(now.date()) if room_map.calendar else None
        today = real_weekday(made_up.first if made_up else now.date())
        bookings = (
            map_builder.bookings(room_map, {meeting.room.id for meeting in meetings}) if room_map.calendar else {}
        )
        common_values: dict[str, Any] = {
            "room_map": room_map,
            "name": name,
            "rename_note": rename_in_words(history, params.get(ROOM), room_map.term, translate),
            "extent": extent,
            "duration_classes": duration_css_classes,
            "address": _timetable_query_string(room_map, map_builder, kind, name),
            "also": partial(further_names, history),
            "title_of": lambda meeting: requirements_of(history, meeting).title,
            "notes": partial(
                _timetable_notes, history, room_map, _uses_in_published_terms(history, room_map), translate
            ),
            "footnotes_of": partial(_date_footnotes, bookings, translate),
        }
        by_room = defaultdict[str, list[Meeting]](list)
        for meeting in meetings:
            by_room[meeting.room.id].append(meeting)
        if kind == PROGRAM:
            sheets = [_build_week_timetable(room_map, extent, name, meetings, translate)]
        else:
            sheets = [
                _build_week_timetable(room_map, extent, cell.room.id, by_room[cell.room.id], translate, cell)
                for cell in cells
            ]
        buildings = {
            cell.room.building: _timetable_query_string(room_map, map_builder, BUILDING, cell.room.building)
            for cell in cells
        }
        corrections = allowed_room_corrections(request, room_map.term, cells[0].room.id) if kind == ROOM else ()
        return render_template(
            request,
            "rooms/week.html",
            sheets=sheets,
            first=today,
            date=day_of(int(now.timestamp()) * 1_000_000),
            buildings=buildings,
            is_program=kind == PROGRAM,
            corrections=corrections,
            edit_url=offered_edit_url(request, history, room_map.term, cells[0].room.id) if kind == ROOM else "",
            **common_values,
        )

    async def show_search_page(request: Request) -> Response:
        return render_search_page(request, history, map_builder, signed_in_audience(request, config))

    return [
        PageRoute(PATH, show_week_page, Access.STAFF),
        PageRoute(SEARCH_PATH, show_search_page, Access.STAFF),
        *_build_download_routes(follower, map_builder),
    ]


def _filtered_meetings(
    history: RequestHistory, room_map: RoomMap, filters: Mapping[str, str | None]
) -> Sequence[Meeting]:
    """Return the meetings that match the query parameters in `filters`: from today on or, outside the term, all."""
    if not room_map.has_begun:
        return ()
    return weekly_timetable(
        history,
        room_map.term,
        room=filters.get(ROOM),
        building=filters.get(BUILDING),
        program=filters.get(PROGRAM),
        today=room_map.today,
        with_past=room_map.today is None,
    )


def _date_footnotes(
    bookings: Mapping[str, Sequence[BookedTimes]], translate: Translations, columns: Iterable[GridColumn]
) -> tuple[Sequence[str], Mapping[tuple[str, int], int]]:
    """Return the dates that a grid's blocks are too small to show, and each (room, request)'s number in that list."""
    footnotes = date_footnotes(
        bookings, (meeting for column in columns for meeting in meetings_in_blocks(column.blocks)), translate
    )
    numbers = {pair: number for number, pairs in enumerate(footnotes.values(), start=1) for pair in pairs}
    return list(footnotes), numbers


def _uses_in_published_terms(history: RequestHistory, room_map: RoomMap) -> list[RoomUse]:
    """Return the closures and confirmed bookings that overlapping terms have in the rest of this one."""
    if not room_map.has_begun or room_map.is_over or room_map.calendar is None:
        return []
    remaining_days = room_map.calendar.days(room_map.today)
    uses = []
    for use in uses_in_other_terms(history, history.terms[room_map.term], history.seq):
        is_pending = use.holder is not None and use.holder.waits
        if history.is_published(use.term) and not is_pending and (times := use.times & remaining_days):
            uses.append(use._replace(times=times))
    return uses


def _timetable_notes(
    history: RequestHistory,
    room_map: RoomMap,
    other_uses: Sequence[RoomUse],
    translate: Translations,
    kind: str,
    name: str,
) -> Sequence[str]:
    """Return the breaks, and a room's limited closures and `other_uses`, or a program's meetings without a room."""
    breaks = term_break_notes(room_map.calendar, translate)
    if kind == PROGRAM:
        return breaks + unplaced_meeting_notes(history, room_map.term, name, translate, room_map.today)
    rooms = {cell.room.id for cell in room_map.cells if name == (cell.room.id if kind == ROOM else cell.room.building)}
    notes = breaks + closure_notes(history, room_map.term, rooms, translate, room_map.today)
    for use in other_uses:
        catalog = history.terms[room_map.term].catalog
        if any(catalog.ids[position] in rooms for position in positions_in(use.rooms)):
            notes.append(_other_use_in_words(history, use, room_map, translate))
    return notes


def _other_use_in_words(history: RequestHistory, use: RoomUse, room_map: RoomMap, translate: Translations) -> str:
    dated_times = use.dated_times(room_map.calendar)
    if use.holder is None:
        return append_date_limits(translate("placements.closed"), dated_times, translate)
    return f"{history.booking(use.holder.row).name}: {booked_times_in_words(dated_times, translate)}"


def _timetable_query_string(room_map: RoomMap, map_builder: RoomMapBuilder, kind: str, name: str) -> str:
    is_implied = room_map.term == map_builder.preselected_term == map_builder.terms_for_page(time_zone.today())[0]
    return urlencode(({} if is_implied else {"periodo": room_map.term}) | {kind: name})


def _build_week_timetable(
    room_map: RoomMap,
    extent: TimetableExtent,
    name: str,
    meetings: Sequence[Meeting],
    translate: Translations,
    cell: RoomCell | None = None,
) -> WeekTimetable:
    by_hour = [meeting for meeting in meetings if meeting.day is not None]
    all_week = [meeting for meeting in meetings if meeting.day is None]
    columns = []
    for day in range(extent.days):
        that_day = build_grid_blocks((meeting for meeting in by_hour if meeting.day == day), extent.start, extent.end)
        blocks = list(mark_closed_periods(that_day, cell.closure if cell else None, day, translate))
        ask = None
        if cell is not None and cell.state != CLOSED and not all_week and not room_map.is_over:
            ask = partial(
                weekly_request_url, room_map.term, cell.room, day, translate=translate, calendar=room_map.calendar
            )
        columns.append(GridColumn(translate.table("days")[DAYS[day]].capitalize(), blocks, ask))
    all_week_names = [meeting.room.id if cell is None else meeting.new_name or meeting.program for meeting in all_week]
    groups, minutes = _weekly_use(by_hour)
    return WeekTimetable(
        name,
        columns,
        groups=groups,
        minutes=minutes,
        all_week=abbreviate_room_ids(all_week_names) or "",
        rooms=len({meeting.room.id for meeting in by_hour}),
        cell=cell,
    )


def _weekly_use(meetings: Sequence[Meeting]) -> tuple[int, int]:
    """Return the number of sections that meet in a usual week, and the minutes that they occupy."""
    # Exams and sections that were moved here for a few dates are no part of a usual week.
    regular = [meeting for meeting in meetings if not 0 < meeting.weeks.bit_count() <= EXAM_WEEKS_MAX] or meetings
    occupied = {
        (meeting.day, minute) for meeting in regular for minute in range(meeting.start, meeting.end, SLOT_MINUTES)
    }
    return len({meeting.request for meeting in regular}), SLOT_MINUTES * len(occupied)


def _build_download_routes(follower: LogFollower, map_builder: RoomMapBuilder) -> Sequence[PageRoute]:
    """Return the routes of the timetable downloads."""

    def select_meetings(request: Request) -> tuple[str, Sequence[Meeting]]:
        """Return the file name and the meetings for the room, program, building or whole term in the query string."""
        room_map = room_map_for_request(request, map_builder)
        filters = {name: request.query_params.get(name) or None for name in ABOUT}
        if room := filters[ROOM]:
            filters[ROOM] = find_name_in_term(follower.history, room_map.term, room)
        meetings = _filtered_meetings(follower.history, room_map, filters)
        known_names = {name for cell in room_map.cells for name in (cell.room.id, cell.room.building)}
        names = [name for name in filters.values() if name is not None]
        for name in names:
            if not (meetings or name in known_names or map_builder.parts_of(room_map.term, name)):
                raise HTTPException(404, translations_for(request)("week.none_such", name=name))
        return " ".join((*names, room_map.term)), meetings

    @run_download_in_worker
    def download_timetable(request: Request) -> Response:
        name, meetings = select_meetings(request)
        translate = translations_for(request)
        rows = [timetable_row(follower.history, meeting, translate) for meeting in meetings]
        extra_columns = [*non_empty_columns(rows, APPENDED_COLUMNS), "display_name"]
        headings = [*map(translate, HEADS), *(translate(f"placements.{column}") for column in extra_columns)]
        columns = (*COLUMNS, *extra_columns)
        cells = [list(map(row.get, columns)) for row in rows]
        return table_download_response(name, request.url.path, headings, cells)

    return [PageRoute(f"{PATH}.{kind}", download_timetable, Access.STAFF) for kind in EXPORTS]
