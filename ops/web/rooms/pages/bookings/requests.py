"""/solicitudes: the list of requests."""

from collections.abc import Sequence
from functools import partial
from typing import Final, NamedTuple
from urllib.parse import urlencode

from starlette.requests import Request
from starlette.responses import Response

from nodes.rooms import principals
from ops.config.time_zone import today
from ops.text.dates import meetings_in_words
from ops.text.placements import append_date_limits, placements_in_words
from ops.text.requests import room_counts_in_words
from ops.text.room_ranges import abbreviate_room_ids
from ops.text.translations import Translations
from ops.web.actions.commands import may_amend_request
from ops.web.live.log_follower import LogFollower
from ops.web.routes import Access, PageRoute
from ops.web.server import render_template, translations_for
from ops.web.sessions import current_user, signed_in_user
from ops.web.views.faculty_order import ordered_faculties
from ops.web.views.room_map import RoomMapBuilder
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CONFIRMED, DENIED, HELD, RESULTS
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.request_schedules import room_ids_of, schedule_of
from projections.rooms.queries.requests import search_bookings

PATH: Final = "/solicitudes"
SHOWN: Final = 25
"""The number of requests per page."""


class RequestListRow(NamedTuple):
    """A row in the list of requests, with the current rooms. `problem` names the dates without a room."""

    booking: Booking
    requested_rooms: str
    result: str
    when: str
    rooms: Sequence[str]
    problem: str
    needs_decision: bool


def build_routes(follower: LogFollower, map_builder: RoomMapBuilder) -> Sequence[PageRoute]:
    """Return the route of the list."""
    history = follower.history

    async def show_request_list(request: Request) -> Response:
        params = request.query_params
        translate = translations_for(request)
        person = current_user(request)
        filters = {name: params.get(name, "").strip() for name in ("programa", "facultad", "periodo", "resultado")}
        before = params.get("antes", "")
        faculties = ordered_faculties(history.faculties, history)
        search = partial(
            search_bookings,
            history,
            text=filters["programa"],
            term=filters["periodo"] or None,
            limit=SHOWN + 1,
            reader=signed_in_user(request).reader,
            faculty_ids=[int(filters["facultad"])] if filters["facultad"] in map(str, faculties) else None,
        )
        results = [filters["resultado"]] if filters["resultado"] in RESULTS else None
        bookings = search(results=results, before=int(before) if _is_number(before) else None)
        own_faculty_ids = {
            faculty_id
            for faculty_id in faculties
            if person is not None and person.may_act_as(principals.faculty(faculty_id))
        }
        held_requests = [] if before or results else search(results=[HELD])
        unanswered = [booking for booking in held_requests if booking.faculty_id in own_faculty_ids]
        unanswered_numbers = {booking.number for booking in unanswered}
        visible = [
            *unanswered,
            *(booking for booking in bookings[:SHOWN] if booking.number not in unanswered_numbers),
        ]
        return render_template(
            request,
            "rooms/requests.html",
            rows=[request_list_row(history, booking, translate) for booking in visible],
            filters=filters,
            faculties=faculties,
            terms=map_builder.terms(filters["periodo"]),
            results=RESULTS,
            is_filtered=any(filters.values()),
            changeable={booking.number for booking in visible if may_amend_request(current_user(request), booking)},
            older=bookings[SHOWN - 1].number if len(bookings) > SHOWN else None,
            address=f"{PATH}?{urlencode({name: value for name, value in filters.items() if value} | {'antes': ''})}",
        )

    return [PageRoute(PATH, show_request_list, Access.STAFF)]


def _is_number(text: str) -> bool:
    return text.isascii() and text.isdecimal() and len(text) < 16


def request_list_row(history: RequestHistory, booking: Booking, translate: Translations) -> RequestListRow:
    schedule = schedule_of(history, booking.number, today=today())
    rooms: list[str] = []
    problem = ""
    if booking.reported_state in (HELD, CONFIRMED):
        if schedule.is_split:
            rooms = placements_in_words(schedule.placements, None, translate)
        elif room_ids := room_ids_of(booking, today()):
            rooms = [abbreviate_room_ids(room_ids) or ""]
        if schedule.unplaced is not None:
            problem = append_date_limits(translate("placements.no_room"), schedule.unplaced, translate)
    is_dismissed = booking.dismissed_seq
    return RequestListRow(
        booking,
        requested_rooms=room_counts_in_words(translate, booking.parameters.classrooms, booking.parameters.labs),
        result=translate("request.dismissed" if is_dismissed else f"request.results.{booking.reported_state}"),
        when=meetings_in_words(schedule.when, translate),
        rooms=rooms,
        problem=problem,
        needs_decision=booking.reported_state == DENIED and not is_dismissed,
    )
