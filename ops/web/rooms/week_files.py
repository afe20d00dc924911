"""/aulas/semana.ics, .xlsx and .csv: download the weekly timetable of a room, program or building."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import date

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import BaseRoute, Route

from ops.rooms.services.exports import ICS, calendar_file, row_of
from ops.web.rooms.live.follower import LogFollower
from ops.web.rooms.pages.week import ABOUT, BUILDING, PATH, PROGRAM, ROOM
from ops.web.rooms.views.downloads import EXPORTS, attached, file_of
from ops.web.rooms.views.room_map import RoomMaps, asked_plan
from ops.web.server import page, texts_in
from projections.rooms.queries.timetable import Meeting, week_of

HEADS = (
    "week.day", "week.start", "week.end", "rooms.room", "rooms.building", "request.program", "week.group",
    "rooms.seats", "request.faculty", "week.weeks",
)  # fmt: skip


def routes(follower: LogFollower, plans: RoomMaps) -> Sequence[BaseRoute]:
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

    async def table(request: Request) -> Response:
        name, meetings = asked(request)
        heads = [texts_in(request)(key) for key in HEADS]
        return file_of(name, request.url.path, heads, [[*row_of(meeting).values()] for meeting in meetings])

    async def calendar(request: Request) -> Response:
        name, meetings = asked(request)
        try:
            first, last = (date.fromisoformat(request.query_params.get(day, "")) for day in ("desde", "hasta"))
        except ValueError:
            return page(request, "rooms/week_days.html", name=name, is_wrong=False)
        if last < first:
            return page(request, "rooms/week_days.html", 400, name=name, is_wrong=True)
        return attached(f"{name}.{ICS}", calendar_file(follower.chronicle, meetings, first, last), "text/calendar")

    return [Route(f"{PATH}.{ICS}", calendar), *(Route(f"{PATH}.{kind}", table) for kind in EXPORTS)]
