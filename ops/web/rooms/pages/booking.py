"""/pedir/aula: the short form that books one chosen room for a date."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import partial
from typing import Final
from uuid import uuid4

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response
from starlette.routing import BaseRoute, Route

from nodes.config.cluster import ClusterConfig
from nodes.rooms.wire.schema import UNKNOWN
from ops.terminal.time_zone import now, today
from ops.text.refusals import in_words
from ops.web.authentication import UserSessions
from ops.web.forms import form_of
from ops.web.rooms.actions.commands import CommandSender, operator_of, wait_for_number
from ops.web.rooms.live.log_follower import LogFollower
from ops.web.rooms.pages import new_request, term_dates
from ops.web.rooms.pages.first_steps import has_courses
from ops.web.rooms.views.booking_form import FIELDS, REPETITIONS, BookingForm
from ops.web.rooms.views.date_fields import DAY_MINUTES, date_or_none, minutes_or_none
from ops.web.rooms.views.links import BOOKING_PATH, clock_time, day_url, meeting_url, url_with
from ops.web.rooms.views.room_map import RoomMapBuilder
from ops.web.server import page, texts_in
from ops.web.sessions import person_of
from projections.rooms.commands import ACCEPTED, NOT_FREE
from projections.rooms.domain.catalog import LAB, Catalog
from projections.rooms.domain.meeting_times import DAYS
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.queries.overview import nearest_day

WAITING: Final = f"{BOOKING_PATH}/espera"
_VALUE_CHARS_MAX: Final = 500
_CHOSEN_LAST: Final = "titulo", "aula"
"""The fields whose absence is not reported until the form is submitted."""


def routes(
    config: ClusterConfig, follower: LogFollower, map_builder: RoomMapBuilder, sender: CommandSender
) -> Sequence[BaseRoute]:
    """Return the routes of the booking form. Every POST redirects, so reloading or going back sends nothing."""
    history = follower.history

    def term_for(values: Mapping[str, str]) -> str:
        """Return the stated term, unless it lacks the date and another open term has it."""
        day, stated = date_or_none(values["fecha"]), values["periodo"]
        candidates = [stated] if stated in map_builder.terms() else []
        if candidates and (day is None or map_builder.calendar(stated) is None):
            return stated
        candidates += map_builder.terms_on(day or today())
        for term in candidates:
            if day is not None and (calendar := map_builder.calendar(term)) is not None and day in calendar:
                return term
        return candidates[0]

    def ask_for_dates(request: Request, values: dict[str, str], term: str) -> Response:
        """Ask for the dates of a term that has none, since without them a booking would apply to every week."""
        day, weekly_url = date_or_none(values["fecha"]), _general_form_url(values, term, map_builder.catalog(term))
        is_operator = operator_of(person_of(request)) is not None
        # Someone who chose no date is not interrupted if the term is already in use, or if they cannot set its dates.
        if day is None and (not is_operator or has_courses(history, term)):
            return RedirectResponse(weekly_url, 303)
        booking_url = url_with(BOOKING_PATH, values | {"periodo": term})
        return page(
            request,
            "rooms/book_undated.html",
            term=term,
            room=values["aula"],
            day=day,
            is_operator=is_operator,
            dates_url=url_with(term_dates.PATH, {"periodo": term, "volver": booking_url}),
            weekly_url=weekly_url,
        )

    async def form(request: Request) -> Response:
        params, translate = request.query_params, texts_in(request)
        values = _values(params)
        term = term_for(values)
        calendar, is_closed = map_builder.calendar(term), term in history.terms and history.terms[term].closed_seq
        faculties = new_request.bookable_faculties(person_of(request), config, history)
        # The navigation links here without parameters, also in terms that are allocated by the whole week.
        is_by_week = not params and map_builder.is_allocated_by_week(term)
        if is_closed or is_by_week or not faculties:
            return RedirectResponse(_general_form_url(values, term if params else "", map_builder.catalog(term)), 303)
        if calendar is None:
            return ask_for_dates(request, values, term)
        if not values["id"]:
            # The URL carries the transaction id, so submitting twice creates only one booking.
            return _redirect(BOOKING_PATH, _with_defaults(values, calendar) | {"id": str(uuid4())})
        if suggested := params.get("sugerida"):
            start, _, end = suggested.partition("-")
            return _redirect(BOOKING_PATH, values | {"desde": start, "hasta": end})
        availability = map_builder.availability(term)
        faculty_id = _selected_faculty(values, list(faculties), availability.catalog)
        booking = BookingForm(values, faculty_id, availability, translate)
        errors = {
            name: message
            for name, message in booking.errors.items()
            if "revisar" in params or values[name] or name not in _CHOSEN_LAST
        }
        refusals, until = translate.table("ask.refused"), booking.free_until()
        return page(
            request,
            "rooms/book.html",
            values=values,
            term=term,
            booking=booking,
            errors=errors,
            faculties=faculties,
            faculty_id=faculty_id,
            repetitions=REPETITIONS,
            until=None if until is None else f"{until // 60}:{until % 60:02}",
            features=sorted(
                {label for room in availability.catalog.offered for label in (room.building, *room.labels)}
            ),
            day_url=day_url(term, date_or_none(values["fecha"])),
            refusal=refusals.get(params["rechazo"], refusals["other"]) if "rechazo" in params else None,
            sent=next(iter(follower.requests.with_id(values["id"])), None),
        )

    async def book(request: Request) -> Response:
        values, person, translate = _values(await form_of(request)), person_of(request), texts_in(request)
        faculties = new_request.bookable_faculties(person, config, history)
        if person is None or values["facultad"] not in map(str, faculties):
            raise HTTPException(403)
        faculty_id, term = int(values["facultad"]), term_for(values)
        if map_builder.calendar(term) is None or not values["id"]:
            return _redirect(BOOKING_PATH, values)
        booking = BookingForm(values, faculty_id, map_builder.availability(term), translate)
        # A repeated submission finds the room taken by its own booking. The servers answer it like the first.
        is_retry = booking.room is not None and bool(follower.requests.with_id(values["id"]))
        if booking.errors.keys() - ({"aula"} if is_retry else set()):
            # On a phone, the rooms and their problem are below the other fields.
            fragment = "#rooms" if booking.errors.keys() == {"aula"} else ""
            return RedirectResponse(url_with(BOOKING_PATH, values | {"revisar": "1"}) + fragment, 303)
        sessions: UserSessions = request.state.people
        note = partial(sessions.note, person, "asked for rooms", faculty=faculty_id, transaction=values["id"])
        response = await sender.ask(faculty_id, booking.request(term), note, person)
        if response is None or response.status == UNKNOWN:
            return _redirect(WAITING, values)
        if response.status != ACCEPTED:
            refusal = {"rechazo": response.code or "other", "detalle": in_words(response.reason, translate)}
            if response.code == NOT_FREE:
                refusal = {"rechazo": "JUST_TAKEN"}
            return _redirect(BOOKING_PATH, values | {"id": str(uuid4())} | refusal)
        number = await wait_for_number(follower, faculty_id, values["id"])
        if number is None:
            return _redirect(WAITING, values)
        day, start, _ = booking.meetings[0]
        return RedirectResponse(f"{meeting_url(number, day, start)}&reservada=1", 303)

    async def waiting(request: Request) -> Response:
        return page(request, "rooms/waiting.html", values=_values(request.query_params), action=BOOKING_PATH)

    return [Route(BOOKING_PATH, form), Route(BOOKING_PATH, book, methods=["POST"]), Route(WAITING, waiting)]


def _values(fields: Mapping[str, object]) -> dict[str, str]:
    return {name: str(fields.get(name, "")).strip()[:_VALUE_CHARS_MAX] for name in FIELDS}


def _selected_faculty(values: Mapping[str, str], faculty_ids: Sequence[int], catalog: Catalog) -> int:
    """Return the faculty that the form names, or else the first that may book the chosen room."""
    room = catalog.bits[catalog.ids.index(values["aula"])] if values["aula"] in catalog.ids else 0
    return min(faculty_ids, key=lambda key: (str(key) != values["facultad"], bool(room & ~catalog.open_to(key))))


def _redirect(path: str, values: dict[str, str]) -> Response:
    return RedirectResponse(url_with(path, values), 303)


def _with_defaults(values: dict[str, str], calendar: TermCalendar) -> dict[str, str]:
    """Fill in the date and times that a link left out: today, from the next full hour, for one hour."""
    start = minutes_or_none(values["desde"])
    if start is None:
        start = min(max(now().hour + 1, 8), 23) * 60
    default_day = nearest_day(calendar, today())
    defaults = {
        "fecha": str(default_day),
        "desde": clock_time(start),
        "hasta": clock_time(min(start + 60, DAY_MINUTES)),
    }
    return values | {name: values[name] or default for name, default in defaults.items()}


def _general_form_url(values: Mapping[str, str], term: str, catalog: Catalog) -> str:
    """Return the URL of the form for numbers of rooms, which also serves terms without dates."""
    day, start, end = date_or_none(values["fecha"]), values["desde"], values["hasta"].replace("00:00", "24:00")
    is_lab = any(room.id == values["aula"] and room.kind == LAB for room in catalog.offered)
    fields = {
        "periodo": term,
        "laboratorios" if is_lab else "salones": "1" if values["aula"] else "",
        "cuando": f"{DAYS[day.weekday()]} {start}-{end}" if day and start and end else "",
        "puestos": values["personas"],
        "necesita": ", ".join(filter(None, (values["aula"], values["necesita"]))),
    }
    return url_with(new_request.PATH, fields)
