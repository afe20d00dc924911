"""/aulas/semana: the weekly timetable of a room or program, a building's rooms on one day, and door signs.

/aulas/semana.xlsx and .csv serve a timetable as a download.
"""

from __future__ import annotations

import time
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from functools import partial
from typing import Any, Final, NamedTuple
from urllib.parse import urlencode

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response
from starlette.routing import BaseRoute, Route

from es.name_validation import plain
from ops.rooms.services.export_rows import COLUMNS
from ops.rooms.services.placement_fields import used_columns
from ops.rooms.services.timetable import (
    APPENDED_COLUMNS,
    break_notes,
    closure_notes,
    date_footnotes,
    timetable_row,
    unplaced_notes,
)
from ops.terminal.time_zone import local
from ops.text.meeting_times import duration_in_words
from ops.text.room_ranges import shortened
from ops.text.translations import Translations
from ops.text.translations import day as day_of
from ops.web.rooms.actions.commands import corrections_of
from ops.web.rooms.live.log_follower import LogFollower
from ops.web.rooms.views.downloads import EXPORTS, file_of
from ops.web.rooms.views.room_map import RoomCell, RoomMap, RoomMapBuilder, asked_plan
from ops.web.rooms.views.week_grid import GridColumn, blocks_of, hours_drawn, lasting, meetings_in, with_closure
from ops.web.server import download, page, texts_in
from ops.web.sessions import person_of
from projections.rooms.domain.catalog import LAB
from projections.rooms.domain.limits import EXAM_WEEKS_MAX
from projections.rooms.domain.meeting_times import DAYS, SLOT_MINUTES
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.request_schedules import Booking
from projections.rooms.queries.room_status import CLOSED
from projections.rooms.queries.timetable import (
    Meeting,
    TimetableExtent,
    further_names,
    programs_in,
    week_of,
)

PATH: Final = "/aulas/semana"
ROOM, PROGRAM, BUILDING = ABOUT = "aula", "programa", "edificio"
"""The query parameters that select a room, a program or a building."""

NEAR: Final = 20
"""The maximum number of suggestions when a name is not found."""

HEADS = (
    "week.day", "week.start", "week.end", "rooms.room", "rooms.building", "request.program", "week.group",
    "rooms.seats", "request.faculty", "week.weeks",
)  # fmt: skip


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
    def time(self) -> str:
        """The time per week that the meetings occupy, formatted as hours and minutes."""
        return duration_in_words(self.minutes)


def routes(follower: LogFollower, plans: RoomMapBuilder) -> Sequence[BaseRoute]:
    """Return the route of the timetable page."""
    history = follower.chronicle

    def found(request: Request, plan: RoomMap, typed: str) -> Response:
        """Redirect to the timetable with this name, or suggest names that contain it."""
        rooms = [cell.room for cell in plan.cells]
        names = {
            ROOM: [room.id for room in rooms],
            PROGRAM: programs_in(history, plan.term),
            BUILDING: dict.fromkeys(room.building for room in rooms),
        }
        every = [(about, name) for about, candidates in names.items() for name in candidates]
        exact = next(((about, name) for about, name in every if plain(name) == plain(typed)), None)
        if exact is not None:
            return RedirectResponse(f"{PATH}?{_address(plan, plans, *exact)}", 303)
        suggestions = [
            (name, _address(plan, plans, about, name)) for about, name in every
            if (plain(typed) in plain(name) if typed else about == BUILDING)
        ]  # fmt: skip
        return page(request, "rooms/week_search.html", plan=plan, typed=typed, near=suggestions[:NEAR])

    async def week(request: Request) -> Response:
        plan, say, params = asked_plan(request, plans), texts_in(request), request.query_params
        about = next((name for name in ABOUT if params.get(name)), None)
        if about is None:
            return found(request, plan, params.get("de", "").strip())
        name, now_us = params[about], time.time_ns() // 1_000
        cells = [cell for cell in plan.cells if name == (cell.room.id if about == ROOM else cell.room.building)]
        meetings = week_of(
            history, plan.term, room=name if about == ROOM else None, building=name if about == BUILDING else None,
            program=name if about == PROGRAM else None,
        ) if plan.has_begun else ()  # fmt: skip
        if not (meetings if about == PROGRAM else cells):
            raise HTTPException(404, say("week.none_such", name=name))
        drawn, today = hours_drawn(plans.extent(plan.term)), local(now_us).weekday()
        bookings = plans.bookings(plan, {one.room.id for one in meetings}) if plan.calendar else {}
        shared: dict[str, Any] = {
            "plan": plan, "name": name, "drawn": drawn, "lasting": lasting,
            "address": _address(plan, plans, about, name), "also": partial(further_names, history),
            "notes": partial(_notes, history, plan, say),
            "footnotes_of": partial(_footnotes, bookings, say),
        }  # fmt: skip
        by_room = defaultdict[str, list[Meeting]](list)
        for meeting in meetings:
            by_room[meeting.room.id].append(meeting)
        if about == BUILDING and "hojas" not in params:
            days = DAYS[: drawn.days]
            day = days.index(params["dia"]) if params.get("dia") in days else min(today, drawn.days - 1)
            columns = [_room_column(plan, plans, drawn, cell, day, by_room[cell.room.id], say) for cell in cells]
            return page(request, "rooms/week_building.html", columns=columns, day=day, days=days, **shared)
        if about == PROGRAM:
            sheets = [_sheet(plan, drawn, name, meetings, say)]
        else:
            sheets = [_sheet(plan, drawn, cell.room.id, by_room[cell.room.id], say, cell) for cell in cells]
        buildings = {cell.room.building: _address(plan, plans, BUILDING, cell.room.building) for cell in cells}
        is_room = about == ROOM and not plan.is_over
        corrections = corrections_of(person_of(request), cells[0], plan.closures()) if is_room else ()
        return page(
            request, "rooms/week.html", sheets=sheets, first=today, date=day_of(now_us), buildings=buildings,
            is_program=about == PROGRAM, corrections=corrections, **shared,
        )  # fmt: skip

    return [Route(PATH, week), *_download_routes(follower, plans)]


def _footnotes(
    bookings: Mapping[str, Sequence[Booking]], say: Translations, columns: Iterable[GridColumn]
) -> tuple[Sequence[str], Mapping[tuple[str, int], int]]:
    """Return the dates that a grid's blocks are too small to show, and each (room, request)'s number in that list."""
    footnotes = date_footnotes(bookings, (one for column in columns for one in meetings_in(column.blocks)), say)
    numbers = {pair: number for number, pairs in enumerate(footnotes.values(), start=1) for pair in pairs}
    return list(footnotes), numbers


def _notes(history: RequestHistory, plan: RoomMap, say: Translations, about: str, name: str) -> Sequence[str]:
    """Return the breaks, and the limited closures of a room or building or a program's meetings without a room."""
    breaks = break_notes(plan.calendar, say)
    if about == PROGRAM:
        return breaks + unplaced_notes(history, plan.term, name, say)
    rooms = {cell.room.id for cell in plan.cells if name == (cell.room.id if about == ROOM else cell.room.building)}
    return breaks + closure_notes(history, plan.term, rooms, say)


def _address(plan: RoomMap, plans: RoomMapBuilder, about: str, name: str) -> str:
    term = {} if plan.term == plans.usual else {"periodo": plan.term}
    return urlencode(term | {about: name})


def _sheet(
    plan: RoomMap,
    drawn: TimetableExtent,
    name: str,
    meetings: Sequence[Meeting],
    say: Translations,
    cell: RoomCell | None = None,
) -> WeekTimetable:
    by_hour = [meeting for meeting in meetings if meeting.day is not None]
    all_week = [meeting for meeting in meetings if meeting.day is None]
    columns = []
    for day in range(drawn.days):
        that_day = blocks_of((meeting for meeting in by_hour if meeting.day == day), *drawn[:2])
        blocks = list(with_closure(that_day, cell.closure if cell else None, day, say))
        ask = None if cell is None or all_week else _request_url(plan, cell, day, say)
        columns.append(GridColumn(say.table("days")[DAYS[day]].capitalize(), blocks, ask))
    all_week_names = [meeting.room.id if cell is None else meeting.program for meeting in all_week]
    # Exams and sections that were moved here for a few dates are no part of a usual week.
    usual = [one for one in by_hour if not 0 < one.weeks.bit_count() <= EXAM_WEEKS_MAX] or by_hour
    groups, rooms = {meeting.request for meeting in usual}, {meeting.room.id for meeting in by_hour}
    minutes = SLOT_MINUTES * len({
        (meeting.day, minute) for meeting in usual for minute in range(meeting.start, meeting.end, SLOT_MINUTES)
    })  # fmt: skip
    return WeekTimetable(name, columns, len(groups), minutes, shortened(all_week_names) or "", len(rooms), cell)


def _room_column(
    plan: RoomMap,
    plans: RoomMapBuilder,
    drawn: TimetableExtent,
    cell: RoomCell,
    day: int,
    meetings: Sequence[Meeting],
    say: Translations,
) -> GridColumn:
    that_day = [meeting for meeting in meetings if meeting.day in (None, day)]
    link = f"{PATH}?{_address(plan, plans, ROOM, cell.room.id)}"
    blocks = list(with_closure(blocks_of(that_day, *drawn[:2]), cell.closure, day, say))
    return GridColumn(cell.room.id, blocks, _request_url(plan, cell, day, say), link)


def _request_url(plan: RoomMap, cell: RoomCell, day: int, say: Translations) -> str | None:
    """Return the URL of the request form (`ops.web.rooms.pages.new_request`) for a room and day, with the times left
    open.
    """
    if plan.is_over or cell.state == CLOSED:
        return None
    kind, when = "laboratorios" if cell.room.kind == LAB else "salones", say.table("short_days")[DAYS[day]]
    asked = {"periodo": plan.term, kind: 1, "necesita": cell.room.id, "cuando": f"{when} "}
    return f"/pedir?{urlencode(asked)}"


def _download_routes(follower: LogFollower, plans: RoomMapBuilder) -> Sequence[BaseRoute]:
    """Return the routes of the timetable downloads."""

    def asked(request: Request) -> tuple[str, Sequence[Meeting]]:
        """Return the file name and the meetings for the room, program, building or whole term in the query string."""
        plan, wanted = asked_plan(request, plans), {name: request.query_params.get(name) or None for name in ABOUT}
        meetings = week_of(
            follower.chronicle, plan.term, room=wanted[ROOM], building=wanted[BUILDING], program=wanted[PROGRAM]
        ) if plan.has_begun else ()  # fmt: skip
        known = {name for cell in plan.cells for name in (cell.room.id, cell.room.building)}
        names = [name for name in wanted.values() if name is not None]
        for name in names:
            if not meetings and name not in known:
                raise HTTPException(404, texts_in(request)("week.none_such", name=name))
        return " ".join((*names, plan.term)), meetings

    @download
    def table(request: Request) -> Response:
        name, meetings = asked(request)
        say = texts_in(request)
        rows = [timetable_row(follower.chronicle, meeting, say) for meeting in meetings]
        appended = used_columns(rows, APPENDED_COLUMNS)
        heads = [*map(say, HEADS), *(say(f"placements.{column}") for column in appended)]
        cells = [[row.get(column) for column in (*COLUMNS, *appended)] for row in rows]
        return file_of(name, request.url.path, heads, cells)

    return [Route(f"{PATH}.{kind}", table) for kind in EXPORTS]
