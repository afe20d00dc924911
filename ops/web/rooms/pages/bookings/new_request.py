"""/pedir: the form for requesting rooms."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from hashlib import sha256
from typing import Any, Final
from urllib.parse import urlencode
from uuid import uuid4

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from es.name_validation import clean_text, find_name_error
from nodes.config.cluster import ClusterConfig
from nodes.rooms import principals
from nodes.rooms.wire.messages import UNKNOWN, ProgramRequest, Res
from ops.lists.tables.cells import split_labels
from ops.services.bookings.book import NewBooking, find_spread_error, plan_booking
from ops.services.bookings.fields import BookingFields
from ops.services.bookings.hold import plan_hold
from ops.services.bookings.new_requests import apply_date_range
from ops.services.days import DayRange
from ops.services.imports.term_for_import import inherit_denied_row_origin
from ops.text.class_links import details_in_words
from ops.text.dates import requested_times_in_words
from ops.text.placements import closures_in_words
from ops.text.refusals import translate_refusal
from ops.text.translations import Translations
from ops.web.actions.commands import CommandSender, wait_for_request_number
from ops.web.actions.page_action import PageAction
from ops.web.authentication import SignedInUser
from ops.web.forms import read_form
from ops.web.live.log_follower import LogFollower
from ops.web.rooms.pages.bookings import requests
from ops.web.routes import Access, PageRoute
from ops.web.server import render_template, translations_for
from ops.web.sessions import current_user, signed_in_user
from ops.web.views.booking_refusals import FIRST_ID, values_after_refusal
from ops.web.views.faculty_order import ordered_faculties
from ops.web.views.room_choice import suitable_rooms
from ops.web.views.room_map import RoomMap, RoomMapBuilder, free_rooms_headline
from ops.web.views.time_input import TimeInput, parse_times_input
from projections.rooms.commands import ACCEPTED, CANCELED, DENIED, Reserve
from projections.rooms.domain.catalog import SEATS_MAX
from projections.rooms.domain.headcount import headcount_as_seats
from projections.rooms.domain.limits import ROOMS_PER_REQUEST_MAX
from projections.rooms.domain.meeting_times import Hours, Weeks, hour_texts, parse_week_ranges, week_texts, weeks_in
from projections.rooms.domain.name_matching import distinct_names
from projections.rooms.domain.requested_dates import resolve_dates
from projections.rooms.domain.requirements import EVENTS_PROGRAM, NamedTexts, Requirements
from projections.rooms.domain.term_calendar import InvalidDates, TermCalendar, parse_date
from projections.rooms.domain.term_rules import REQUESTS_PROGRAM
from projections.rooms.history.booking import Booking
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.room_status import FREE
from projections.rooms.queries.years import is_year

PATH: Final = "/pedir"
WAITING: Final = f"{PATH}/espera"
HOLD_PATH: Final = f"{PATH}/antes"
HOLD_WAITING: Final = f"{HOLD_PATH}/espera"

FIT: Final = ("puestos", "necesita", "prefiere")
"""The form fields for room requirements."""

FIELDS: Final = (
    "programa", "facultad", "salones", "laboratorios", "cuando", "semanas", "grupo", *FIT, "menos", "periodo", "id",
    "entendido", "tambien", "desde", "hasta", "detalles_de", "repite", "repartir",
)  # fmt: skip
"""`entendido` holds the parsed meeting times that were shown to the user for confirmation. When a denied request is
repeated, `tambien` has the names of its cross-listed sections, separated by tabs, and `desde` and `hasta` its days.
`repite` is its number; a released request has it only if a list made it. `detalles_de` is the number of the request
whose details are copied, which keeps notes out of URLs."""

VALUE_CHARS_MAX: Final = 3_000
"""The maximum length of a form value, enough for the longest list of dates; longer input is truncated."""


def build_routes(
    config: ClusterConfig, follower: LogFollower, map_builder: RoomMapBuilder, command_sender: CommandSender
) -> Sequence[PageRoute]:
    """Return the routes of the request form. Every POST redirects, so reloading or going back sends nothing."""

    def selected_term(values: Mapping[str, str]) -> str:
        return values["periodo"] if map_builder.has_term(values["periodo"]) else map_builder.default_term

    def parse_time_input(values: Mapping[str, str], translate: Translations) -> TimeInput:
        calendar = map_builder.calendar(selected_term(values))
        time_input = parse_times_input(values["cuando"], calendar, translate)
        if time_input.dates and values["semanas"]:
            return time_input._replace(problem=translate("single_date.with_weeks"))
        try:
            _booked_times(values, time_input, calendar)
        except InvalidDates as error:
            return time_input._replace(problem=translate_refusal(str(error), translate) or translate("ask.wrong_days"))
        return time_input

    def find_details_source(values: Mapping[str, str]) -> Booking | None:
        number, history = values["detalles_de"], follower.history
        return history.find_booking(int(number)) if number and _is_valid_count(number, history.seq) else None

    def read_details(request: Request, values: Mapping[str, str]) -> NamedTexts:
        source = find_details_source(values)
        # A copy of a lecturer's note would be visible to every faculty.
        if source is None or source.owner:
            return ()
        details = signed_in_user(request).reader.details_of(source)
        return details if source.room_count else headcount_as_seats(Requirements(details=details)).details

    def booking_from_form(request: Request, values: Mapping[str, str]) -> NewBooking | None:
        """Return None if the form has errors, or if the user has yet to see how its times were understood."""
        time_input = parse_time_input(values, translations_for(request))
        is_confirmed = not time_input.problem and _format_parsed_times(time_input) == values["entendido"]
        if not is_confirmed or any(_validate_form(values).values()):
            return None
        return _parse_booking(values, time_input, read_details(request, values))

    def keep_origin[RoomRequest: (ProgramRequest, Reserve)](
        values: Mapping[str, str], request: RoomRequest
    ) -> RoomRequest:
        """If the form repeats a denied request, link the new one to it, and to its row if a list made it."""
        if not values["repite"] or not _is_valid_count(values["repite"], follower.history.seq):
            return request
        return inherit_denied_row_origin(follower.history, int(values["repite"]), int(values["facultad"]), request)

    async def show_form(request: Request) -> Response:
        """Show the form. The URL carries the transaction id, so submitting twice creates only one request."""
        params = request.query_params
        person = current_user(request)
        history = follower.history
        if not params.get("id"):
            return _redirect(PATH, dict(params) | {"id": str(uuid4())})
        values = _read_form_values(params)
        values["periodo"] = values["periodo"] or map_builder.preselected_term
        term = selected_term(values)
        # A year would take a request without dates for 52 weeks, so only a link that repeats its booking selects it.
        terms = [
            name
            for name in map_builder.terms(term)
            if (name not in history.terms or history.terms[name].closed_seq is None)
            and (name == term or not is_year(history, name))
        ]
        faculties = bookable_faculties(person, config, history)
        translate = translations_for(request)
        time_input = parse_time_input(values, translations_for(request))
        times = (
            time_input.times if time_input.problem else _booked_times(values, time_input, map_builder.calendar(term))
        )
        refusals = translate.table("ask.refused")
        room_map = map_builder.get_room_map(term, hours=times)
        source = find_details_source(values)
        errors = _validate_form(values) if "revisar" in params else dict.fromkeys(FIELDS)
        return render_template(
            request,
            "rooms/ask.html",
            values=values,
            details=details_in_words(source, read_details(request, values), translate) if source else {},
            faculties=faculties,
            term=term,
            terms=terms,
            elsewhere=_url_with_values(PATH, values | {"periodo": terms[-1], "id": ""}) if terms else None,
            programs=sorted(
                {name for (faculty_id, _), name in history.programs.items() if faculty_id in faculties}
                - {EVENTS_PROGRAM, REQUESTS_PROGRAM}
            ),
            summary=free_rooms_headline(_filter_suitable_rooms(room_map, map_builder, values, faculties), translate),
            when=time_input,
            understood=_format_parsed_times(time_input),
            is_limited=bool(weeks_in(times)),
            told=requested_times_in_words(room_map.hours, room_map.calendar, translate),
            has_dates=room_map.calendar is not None,
            closures=closures_in_words(room_map.partial_closures(), translate),
            errors=errors,
            wrong=next((name for name, error in errors.items() if error), None),
            may_look=map_builder.grid_extent(room_map.term) is None  # the term has no meeting times
            and any(person and person.may_act_as(principals.faculty(faculty_id)) for faculty_id in faculties),
            refusal=refusals.get(params.get("rechazo", ""), refusals["other"]) if "rechazo" in params else None,
            labels=_room_labels(room_map),
            sent=next(iter(follower.history.bookings_with_id(values["id"])), None),
            first_booking=next(iter(history.bookings_with_id(params[FIRST_ID])), None) if FIRST_ID in params else None,
        )

    async def submit_request(request: Request) -> Response:
        values = _read_form_values(await read_form(request))
        if (booking := booking_from_form(request, values)) is None:
            return _redirect(PATH, values | {"revisar": "1"})
        plan = plan_booking(lambda: follower.history, config, signed_in_user(request).actor, booking)
        faculty_id = booking.faculty
        program_request = keep_origin(values, plan.command)
        action = PageAction(request, "asked for rooms", faculty=faculty_id, transaction=values["id"])
        response = await action.book(command_sender, faculty_id, program_request)
        if response is None or response.status == UNKNOWN:
            return _redirect(WAITING, values)
        if response.status not in (ACCEPTED, DENIED, CANCELED):
            return _redirect(PATH, values | values_after_refusal(values["id"], response, translations_for(request)))
        number = await wait_for_request_number(follower, faculty_id, values["id"])
        if number is None:
            return _redirect(WAITING, values)
        return RedirectResponse(f"{requests.PATH}/{number}", 303)

    async def hold_for_review(request: Request) -> Response:
        """Hold rooms for a few minutes and show them, so that the user can accept or reject them."""
        values = _read_form_values(await read_form(request))
        if (booking := booking_from_form(request, values)) is None:
            return _redirect(PATH, values | {"revisar": "1"})
        faculty_id, booking.term = booking.faculty, booking.term or map_builder.default_term
        plan = plan_hold(lambda: follower.history, config, signed_in_user(request).actor, booking, finds_program=True)
        reserve = keep_origin(values, plan.command)
        action = PageAction(request, "had rooms held", faculty=faculty_id, transaction=values["id"])
        answer = await action.hold_or_answer(command_sender, reserve)
        if isinstance(answer, Res) and answer.status not in (ACCEPTED, DENIED, CANCELED):
            return _redirect(PATH, values | values_after_refusal(values["id"], answer, translations_for(request)))
        number = (
            None if answer is None else await wait_for_request_number(follower, faculty_id, values["id"], held=True)
        )
        return _redirect(HOLD_WAITING, values) if number is None else RedirectResponse(f"{requests.PATH}/{number}", 303)

    async def show_waiting_page(request: Request) -> Response:
        action = HOLD_PATH if request.url.path == HOLD_WAITING else PATH
        return render_template(
            request, "rooms/waiting.html", values=_read_form_values(request.query_params), action=action
        )

    return [
        PageRoute(PATH, show_form, Access.STAFF),
        PageRoute(PATH, submit_request, Access.PROGRAMS, methods=["POST"]),
        PageRoute(HOLD_PATH, hold_for_review, Access.FACULTIES, methods=["POST"]),
        PageRoute(WAITING, show_waiting_page, Access.STAFF),
        PageRoute(HOLD_WAITING, show_waiting_page, Access.STAFF),
    ]


def bookable_faculties(person: SignedInUser | None, config: ClusterConfig, history: RequestHistory) -> dict[int, str]:
    """Return the names of the faculties for which the user may request rooms, by id."""
    names = {
        faculty_id: name
        for faculty_id, name in config.faculty_names().items()
        if person is not None and person.may_act_as(principals.program(faculty_id))
    }
    return ordered_faculties(names, history)


def _filter_suitable_rooms(
    room_map: RoomMap, map_builder: RoomMapBuilder, values: Mapping[str, str], faculties: Mapping[int, str]
) -> RoomMap:
    """Reduce a map to the rooms that the form's request could get, given its faculty, seats and features."""
    seats = int(values["puestos"] or 0) if _is_valid_count(values["puestos"], SEATS_MAX) else SEATS_MAX + 1
    requirements = Requirements(seats=0 if values["repartir"] else seats, needs=tuple(split_labels(values["necesita"])))
    faculty_id = next((key for key in faculties if str(key) == values["facultad"]), next(iter(faculties), 0))
    catalog = map_builder.catalog(room_map.term)
    cells = {cell.room.id: cell for cell in room_map.cells}
    rooms = suitable_rooms(catalog, catalog.rooms_open_to(faculty_id), requirements)
    counted = {room.id: cells[room.id] for room in rooms if room.id in cells}
    # A joined room counts only where its parts do not suit by themselves, so that no space is counted twice.
    used_parts = set(counted)
    for room in rooms:
        if room.parts and used_parts.isdisjoint(room.parts) and all(cells[part].state == FREE for part in room.parts):
            counted[room.id] = cells[room.parts[0]]._replace(room=room)
            used_parts.update(room.parts)
    return room_map._replace(cells=list(counted.values()))


def _url_with_values(path: str, values: Mapping[str, str | None]) -> str:
    return f"{path}?{urlencode({name: value for name, value in values.items() if value})}"


def _redirect(path: str, values: Mapping[str, str | None]) -> Response:
    return RedirectResponse(_url_with_values(path, values), 303)


def _read_form_values(params: Mapping[str, Any]) -> dict[str, str]:
    return {name: str(params.get(name, "")).strip()[:VALUE_CHARS_MAX] for name in FIELDS}


def _parse_faculty_id(values: Mapping[str, str]) -> int:
    try:
        return int(values["facultad"])
    except ValueError:
        raise HTTPException(403) from None


def _validate_form(values: Mapping[str, str]) -> Mapping[str, str | None]:
    """Validate the form, and return the translation key of each field's error, or None for a valid field."""
    errors: dict[str, str | None] = dict.fromkeys(FIELDS)
    if find_name_error(clean_text(values["programa"])):
        errors["programa"] = "ask.wrong.program"
    if values["grupo"] and find_name_error(clean_text(values["grupo"])):
        errors["grupo"] = "ask.wrong.group"
    if _parse_weeks_field(values) is None:
        errors["semanas"] = "ask.wrong.weeks"
    for name in ("salones", "laboratorios", "puestos"):
        if not _is_valid_count(values[name], SEATS_MAX if name == "puestos" else ROOMS_PER_REQUEST_MAX):
            errors[name] = "ask.wrong.count"
    if any(errors.values()):
        return errors
    room_count = int(values["salones"] or 0) + int(values["laboratorios"] or 0)
    if values["repartir"] and (error := find_spread_error(room_count, int(values["puestos"] or 0))):
        errors["salones" if room_count else "puestos"] = f"ask.wrong.{error}"
    if not (room_count or values["repartir"]):
        errors["salones"] = "ask.wrong.nothing"
    return errors


def _format_parsed_times(time_input: TimeInput) -> str:
    """Format meeting times for the form field that records how the typed times were understood (`entendido`)."""
    if time_input.schedule:
        return sha256(repr(time_input.dates).encode()).hexdigest()  # a long list would not fit in a URL twice
    return ", ".join((*hour_texts(time_input.hours), *week_texts(time_input.weeks)))


def _parse_weeks_field(values: Mapping[str, str]) -> Weeks | None:
    """Parse the weeks field. Return 0 for all weeks, or None if the input is invalid."""
    text = "".join(values["semanas"].split()).replace("\N{EN DASH}", "-")
    try:
        return parse_week_ranges(text.split(",")) if text else 0
    except ValueError:
        return None


def _parse_booking(values: Mapping[str, str], time_input: TimeInput, details: NamedTexts) -> NewBooking:
    times, days = _parse_times(values, time_input)
    fields = replace(
        times,
        seats=int(values["puestos"] or 0),
        needs=tuple(split_labels(values["necesita"])),
        wishes=tuple(split_labels(values["prefiere"])),
        group=clean_text(values["grupo"]) or None,
        also=_parse_cross_listed_names(values),
        details=details,
    )
    return NewBooking(
        id=values["id"],
        faculty=_parse_faculty_id(values),
        program=clean_text(values["programa"]),
        term=values["periodo"] or None,
        classrooms=int(values["salones"] or 0),
        labs=int(values["laboratorios"] or 0),
        partial=bool(values["menos"]),
        spread=bool(values["repartir"]),
        fields=fields,
        days=days,
    )


def _parse_times(values: Mapping[str, str], time_input: TimeInput) -> tuple[BookingFields, DayRange]:
    """Return the form's times and days. Raises InvalidDates."""
    if time_input.dates or not time_input.hours:
        return BookingFields(dates=time_input.dates), DayRange()
    first = parse_date(values["desde"]) if values["desde"] else None
    last = parse_date(values["hasta"]) if values["hasta"] else None
    return BookingFields(hours=time_input.hours, weeks=_parse_weeks_field(values)), DayRange(first, last)


def _booked_times(values: Mapping[str, str], time_input: TimeInput, calendar: TermCalendar | None) -> Hours:
    """Return the meetings that the primary would book. Raises InvalidDates."""
    times, days = _parse_times(values, time_input)
    return resolve_dates(
        apply_date_range(Requirements(**times.values), calendar, days.first, days.last), calendar
    ).times


def _parse_cross_listed_names(values: Mapping[str, str]) -> tuple[str, ...]:
    return tuple(filter(None, values["tambien"].split("\t")))


def _is_valid_count(text: str, maximum: int) -> bool:
    return not text or (text.isascii() and text.isdecimal() and len(text) < 9 and int(text) <= maximum)


def _room_labels(room_map: RoomMap) -> Sequence[str]:
    """Return the room attributes (labels) that a request can require or prefer, including building names."""
    return distinct_names(label for cell in room_map.cells for label in (cell.room.building, *cell.room.labels))
