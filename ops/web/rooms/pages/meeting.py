"""/reunion: the panel of one meeting, with its booking's details and history."""

from __future__ import annotations

from collections.abc import Sequence

from starlette.requests import Request
from starlette.responses import RedirectResponse, Response
from starlette.routing import BaseRoute, Route

from ops.terminal.time_zone import today
from ops.text.dates import date_in_words, meeting_in_words, requested_in_words
from ops.text.meeting_times import unbroken
from ops.web.rooms.actions.commands import may_change
from ops.web.rooms.actions.permissions import undo_actor
from ops.web.rooms.live.log_follower import LogFollower
from ops.web.rooms.views.links import MEETING_PATH, day_url, meeting_url, undo_url, url_with
from ops.web.rooms.views.selected_meeting import history_of, selected_meeting
from ops.web.server import page, texts_in
from ops.web.sessions import person_of


def routes(follower: LogFollower) -> Sequence[BaseRoute]:
    """Return the route of a meeting's panel."""

    async def panel(request: Request) -> Response:
        selected, person, translate = selected_meeting(request, follower), person_of(request), texts_in(request)
        if selected is None:
            return RedirectResponse(f"/solicitudes/{request.query_params['solicitud']}", 303)
        lifecycle, booking, day = selected.lifecycle, selected.booking, selected.day
        meetings = booking.dated(booking.meetings).occurrences()
        earlier = [other for other in meetings if (other.day, other.start) < (day, selected.start)]
        later = [other for other in meetings if (other.day, other.start) > (day, selected.start)]
        neighbors = {
            name: (meeting_in_words(other, translate), meeting_url(lifecycle.number, other.day, other.start))
            for name, others in (("previous", earlier[-1:]), ("next", later[:1]))
            for other in others
        }
        entries = list(history_of(lifecycle, follower, translate))
        is_changeable, last_change = may_change(person, lifecycle), entries[0].seq
        may_undo = (
            (is_changeable or lifecycle.is_restorable)
            and last_change
            and undo_actor(person, follower.history, last_change)
        )
        place = {"periodo": lifecycle.term, "fecha": str(day)}
        return page(
            request,
            "rooms/meeting.html",
            selected=selected,
            lifecycle=lifecycle,
            when=unbroken(meeting_in_words(selected.meeting, translate)) if selected.meeting else "",
            date=date_in_words(day, translate, weekday=True),
            people=booking.requirements.seats_on(day),
            series=requested_in_words(booking.requirements.times, selected.calendar, translate),
            meeting_count=len(meetings),
            neighbors=neighbors,
            is_past=day < today(),
            is_all_week=not booking.requirements.hours,
            may_change=is_changeable,
            entries=entries,
            undo_url=undo_url(last_change, selected.url) if last_change and may_undo else "",
            day_url=day_url(lifecycle.term, day),
            week_url=url_with("/aulas/semana", place | {"aula": selected.room_id}),
        )

    return [Route(MEETING_PATH, panel)]
