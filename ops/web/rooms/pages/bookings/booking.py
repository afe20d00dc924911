"""/pedir/aula: the short form that books chosen rooms for a date, or with which a requester asks for one."""

from collections.abc import Mapping, Sequence
from functools import lru_cache
from typing import Final
from uuid import uuid4

from markupsafe import Markup
from starlette.datastructures import FormData, QueryParams
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from es.name_validation import clean_text
from nodes.config.cluster import ClusterConfig
from nodes.rooms.wire.messages import UNKNOWN, Res
from ops.config.time_zone import now, today
from ops.services.bookings.book import plan_booking
from ops.services.bookings.class_links import require_class, require_class_in_term
from ops.services.bookings.classes import ClassChoice, find_classes, find_label, list_classes
from ops.services.bookings.hold import plan_hold
from ops.services.errors import InvalidInput, input_error_in_words
from ops.services.terms.between_terms import YearSteps
from ops.services.terms.time_zone import list_zone_names
from ops.services.terms.years import Year, plan_year_opening, rooms_of_new_year
from ops.web.actions.commands import CommandSender, operator_principal, wait_for_request_number
from ops.web.actions.page_action import PageAction
from ops.web.actions.year_steps import send_year_steps
from ops.web.forms import read_form
from ops.web.live.log_follower import LogFollower
from ops.web.rooms.pages.administration import term_dates
from ops.web.rooms.pages.administration.first_steps import has_courses
from ops.web.rooms.pages.bookings import new_request
from ops.web.routes import Access, PageRoute
from ops.web.server import render_template, translations_for
from ops.web.sessions import current_user, is_requester, signed_in_user
from ops.web.views.booking_drafts import discard_draft, form_url, read_draft, redirect_to_form
from ops.web.views.booking_form import FIELDS, BookingForm
from ops.web.views.booking_limits import BookingLimits
from ops.web.views.booking_refusals import FIRST_ID, values_after_refusal, values_after_reuse
from ops.web.views.booking_term import FormTerm, FormTermChooser
from ops.web.views.date_fields import DAY_MINUTES, parse_date_or_none, parse_minutes_or_none
from ops.web.views.faculty_order import ordered_faculties
from ops.web.views.links import BOOKING_PATH, day_url, format_time_input, meeting_url, request_url, url_with_query
from ops.web.views.localization import refusal_detail
from ops.web.views.repetitions import REPETITIONS
from ops.web.views.replacements import own_clashes_in_words
from ops.web.views.room_map import RoomMapBuilder
from projections.rooms.commands import ACCEPTED, NOT_FREE, UNAVAILABLE, Proposal
from projections.rooms.domain.catalog import LAB, Catalog
from projections.rooms.domain.name_matching import distinct_names
from projections.rooms.domain.real_week import weekday_code
from projections.rooms.domain.requirements import CLASS_BOOKING, parse_booking_number
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.domain.years import first_day_in_name
from projections.rooms.history.booking import Booking
from projections.rooms.queries.availability import Availability
from projections.rooms.queries.overview import nearest_day
from projections.rooms.queries.room_lookup import find_name_in_term
from projections.rooms.queries.years import is_year, open_years

WAITING: Final = f"{BOOKING_PATH}/espera"
_VALUE_CHARS_MAX: Final = 500
_LIST_CHARS_MAX: Final = 10_000
_CHOSEN_LAST: Final = "titulo", "aula"
"""The fields whose absence is not reported until the form is submitted."""
_DEPEND_ON_TERM: Final = "fecha", "ultimo", "clase", "clase_de", "aula"
_SHOWN_WITH_ROOMS: Final = {"aula", "reglas"}
_PROPOSED_UNTIL: Final = "ultimo_propuesto"
"""The last day that the form filled in. While the user leaves it alone, it follows the term of the chosen date."""
_CACHED_MAX: Final = 8


def build_routes(
    config: ClusterConfig, follower: LogFollower, map_builder: RoomMapBuilder, sender: CommandSender
) -> Sequence[PageRoute]:
    """Return the routes of the booking form. Every POST redirects, so reloading or going back sends nothing."""
    history = follower.history

    def chooser_for(request: Request) -> FormTermChooser:
        return FormTermChooser(config, history, map_builder, signed_in_user(request), translations_for(request))

    def select_term(request: Request, values: Mapping[str, str]) -> FormTerm:
        if (form_term := chooser_for(request).choose(values)) is None:
            raise HTTPException(404, translations_for(request)("my_requests.no_term"))
        return form_term

    def limits_for(request: Request, term: str) -> BookingLimits:
        return BookingLimits.of(history, term, signed_in_user(request).role, now())

    @lru_cache(1)
    def cached_new_year(year: Year, _newest: int) -> Availability:
        return Availability.of_new_term(history, rooms_of_new_year(history, config, year), year.calendar)

    def availability_in(form_term: FormTerm) -> Availability:
        if form_term.missing_year is None:
            return map_builder.availability(form_term.name)
        return cached_new_year(form_term.missing_year, history.seq)

    @lru_cache(_CACHED_MAX)
    def cached_classes(term: str, faculty_ids: tuple[int, ...], _newest: int) -> tuple[dict[str, ClassChoice], Markup]:
        classes = list_classes(history, config.current_term, term, faculty_ids)
        return classes, Markup().join(Markup("<option>{}</option>").format(name) for name in classes)

    def classes_for(request: Request, term: str) -> tuple[dict[str, ClassChoice], Markup]:
        """Return the classes that the user may book for, and their options, of which a term has thousands."""
        faculty_ids = () if is_requester(request) else tuple(faculties_for(request))
        return cached_classes(term, faculty_ids, history.seq)

    def faculties_for(request: Request) -> dict[int, str]:
        if is_requester(request):
            return ordered_faculties(config.faculty_names(), history)
        return new_request.bookable_faculties(current_user(request), config, history)

    def last_faculty(request: Request, values: Mapping[str, str], term: str) -> str:
        """Return the faculty of a requester's latest request, unless it is gone or may not book the chosen room."""
        owner = signed_in_user(request).owner
        own = history.bookings_of_owner(owner) if owner else []
        if not own:
            return ""
        possible_ids = _possible_faculties(values, list(faculties_for(request)), map_builder.catalog(term))
        return str(own[-1].faculty_id) if own[-1].faculty_id in possible_ids else ""

    def earlier_submission(request: Request, transaction_id: str) -> Booking | None:
        """Return the booking that this form has made already. A requester learns only about their own."""
        person = current_user(request)
        owner = person.owner if person else ""
        return next((each for each in history.bookings_with_id(transaction_id) if owner in ("", each.owner)), None)

    def find_booking(text: str) -> Booking | None:
        return history.find_booking(parse_booking_number(text))

    def check_own_class(request: Request, number: str, term: str, form: BookingForm) -> Booking | None:
        """Return the class for which a requester asks, if they teach it, and add any error to the form."""
        person = signed_in_user(request)
        own_class = None
        if person.is_requester and number:
            try:
                own_class = require_class(history, person.actor, number)
                require_class_in_term(own_class, term)
            except InvalidInput as error:
                form.errors["clase_de"] = input_error_in_words(error, translations_for(request))
        return own_class

    def details_to_repeat(request: Request) -> dict[str, str]:
        """Return the details of the booking that the user repeats. A requester can repeat only their own."""
        person = signed_in_user(request)
        booking = find_booking(request.query_params.get("repite", ""))
        if booking is None or booking.owner != person.owner:
            return {}
        return dict(person.reader.details_of(booking.at(0) if booking.owner else booking))

    def ask_for_dates(request: Request, values: dict[str, str], term: str) -> Response:
        """Ask for the dates of a term that has none, since without them a booking would apply to every week."""
        day = parse_date_or_none(values["fecha"])
        weekly_url = _room_count_form_url(values, term, map_builder.catalog(term))
        is_operator = operator_principal(current_user(request)) is not None
        # Someone who chose no date is not interrupted if the term is already in use, or if they cannot set its dates.
        if day is None and (not is_operator or has_courses(history, term)):
            return RedirectResponse(weekly_url, 303)
        booking_url = form_url(BOOKING_PATH, values | {"periodo": term})
        return render_template(
            request,
            "rooms/book_undated.html",
            term=term,
            room=values["aula"],
            day=day,
            is_operator=is_operator,
            dates_url=url_with_query(term_dates.PATH, {"periodo": term, "volver": booking_url}),
            weekly_url=weekly_url,
            zone_names=list_zone_names(),
        )

    async def show_form(request: Request) -> Response:
        params = request.query_params
        translate = translations_for(request)
        values = _read_form_values(params, read_draft(request))
        # The menu links here even while no term accepts requests. The timetable explains that.
        if is_requester(request) and not params and chooser_for(request).choose(values) is None:
            return RedirectResponse("/aulas", 303)
        form_term = select_term(request, values)
        term = form_term.name
        calendar = form_term.missing_year.calendar if form_term.missing_year else map_builder.calendar(term)
        is_closed = term in history.terms and history.terms[term].closed_seq and not form_term.date_errors
        faculties = faculties_for(request)
        limits = limits_for(request, term)
        # The navigation links here without parameters, also in terms that are allocated by the whole week.
        is_by_week = not params and not limits.is_for_requester and map_builder.has_only_all_week_requests(term)
        if is_closed or is_by_week or not faculties:
            return RedirectResponse(
                _room_count_form_url(values, term if params else "", map_builder.catalog(term)), 303
            )
        if calendar is None:
            return ask_for_dates(request, values, term)
        classes, class_options = classes_for(request, term)
        if not limits.is_for_requester and (linked_class := find_booking(values["clase_de"])):
            values |= {"clase": find_label(history, classes, linked_class), "clase_de": ""}
        if not values["id"]:
            # The URL carries the transaction id, so submitting twice creates only one booking.
            values["aula"] = find_name_in_term(history, term, values["aula"])  # a link may have a former name
            values["facultad"] = values["facultad"] or last_faculty(request, values, term)
            details = details_to_repeat(request)
            values["nota"] = values["nota"] or details.get("note", "")
            values["contacto"] = values["contacto"] or details.get("contact", "")
            if not (values["fecha"] or values["periodo"]):
                values |= _first_bookable_date(chooser_for(request), term, values)
            return redirect_to_form(
                request, BOOKING_PATH, _fill_default_times(values, calendar, limits) | {"id": str(uuid4())}
            )
        availability = availability_in(form_term)
        if not values["facultad"] and values["clase"] and len(chosen := find_classes(classes, values["clase"])) == 1:
            values["facultad"] = str(chosen[0].faculty_id)
        faculty_id, *other_faculty_ids = _possible_faculties(values, list(faculties), availability.catalog)
        if not other_faculty_ids:
            values["facultad"] = str(faculty_id)
        faculty = "" if other_faculty_ids else faculties[faculty_id]
        booking = BookingForm(values, faculty_id, availability, limits, translate, classes, form_term.last_day, faculty)
        own_class = check_own_class(request, values["clase_de"], term, booking)
        owner = signed_in_user(request).owner
        errors = {
            name: message
            for name, message in booking.errors.items()
            if "revisar" in params or name not in _CHOSEN_LAST or values[name] or (name == "aula" and values["aulas"])
        }
        if form_term.date_errors:  # the form has checked these fields against another term
            errors = {name: message for name, message in errors.items() if name not in _DEPEND_ON_TERM}
            errors |= form_term.date_errors
        is_between_terms = form_term.missing_year is not None or is_year(history, term)
        refusals = translate.table("ask.refused")
        until = booking.free_until()
        return render_template(
            request,
            "rooms/book.html",
            values=values,
            term="" if is_between_terms else term,
            has_the_dates=not form_term.date_errors,
            ignores_breaks=is_between_terms and len(booking.meetings) > 1 and not _is_within_gap(booking, form_term),
            proposed_until="" if values["ultimo"] else form_term.last_day or calendar.last,
            class_options=class_options,
            booking=booking,
            own_class=own_class,
            clashes=own_clashes_in_words(history, owner, booking.meetings, values["id"], translate) if owner else (),
            errors=errors,
            faculties=faculties,
            repetitions=REPETITIONS,
            until=None if until is None else f"{until // 60}:{until % 60:02}",
            features=distinct_names(
                label for room in availability.catalog.current_rooms for label in (room.building, *room.labels)
            ),
            refusal=refusals.get(params["rechazo"], refusals["other"]) if "rechazo" in params else None,
            sent=earlier_submission(request, values["id"]),
            first_booking=earlier_submission(request, params[FIRST_ID]) if FIRST_ID in params else None,
        )

    async def open_year(request: Request, year: Year) -> dict[str, str] | None:
        """Open a year, or return the form's refusal. Repeating the booking finishes an interrupted opening."""
        plans = plan_year_opening(history, config, signed_in_user(request).actor, year)
        failure = await send_year_steps(request, sender, "opened a year", [YearSteps(year.name, plans)])
        if failure is not None and failure.refusal is not None:
            cause = refusal_detail(failure.refusal, translations_for(request))
            return {"rechazo": "YEAR_NOT_OPENED", "detalle": cause}
        return None if year.name in open_years(history) else {"rechazo": "YEAR_UNANSWERED"}

    async def submit_booking(request: Request) -> Response:
        form = await read_form(request)
        values = _read_form_values(form, {})
        if "ver_dia" in form:
            day = parse_date_or_none(values["fecha"])
            form_term = select_term(request, values)
            return RedirectResponse(day_url("" if form_term.missing_year else form_term.name, day), 303)
        if proposed_rooms := str(form.get("combinar", ""))[:_LIST_CHARS_MAX]:
            return redirect_to_form(request, BOOKING_PATH, values | {"aulas": proposed_rooms}, "#rooms")
        if suggested := str(form.get("sugerida", "")):
            values["desde"], _, values["hasta"] = suggested.partition("-")
        if suggested or "actualizar" in form:
            return redirect_to_form(request, BOOKING_PATH, values | {"aulas": ""})  # for a new proposal
        person = signed_in_user(request)
        translate = translations_for(request)
        if not values["facultad"] and faculties_for(request):
            return redirect_to_form(request, BOOKING_PATH, values | {"revisar": "1"})
        if values["facultad"] not in map(str, faculties_for(request)):
            raise HTTPException(403)
        faculty_id = int(values["facultad"])
        form_term = select_term(request, values)
        term = form_term.name
        availability = availability_in(form_term)
        if availability.calendar is None or not values["id"]:
            return redirect_to_form(request, BOOKING_PATH, values)
        if form_term.date_errors:
            return redirect_to_form(request, BOOKING_PATH, values | {"revisar": "1"})
        classes, _ = classes_for(request, term)
        limits = limits_for(request, term)
        booking = BookingForm(values, faculty_id, availability, limits, translate, classes, form_term.last_day)
        check_own_class(request, values["clase_de"], term, booking)
        # A repeated submission finds the room taken by its own booking. The servers answer it like the first.
        earlier = earlier_submission(request, values["id"])
        is_retry = bool(booking.rooms) and earlier is not None
        if booking.errors.keys() - (_SHOWN_WITH_ROOMS if is_retry else set()):
            # On a phone, the rooms and their problem are below the other fields.
            fragment = "#rooms" if booking.errors.keys() <= _SHOWN_WITH_ROOMS else ""
            return redirect_to_form(request, BOOKING_PATH, values | {"revisar": "1"}, fragment)
        if earlier is not None and _changes_unchecked_values(earlier, values, booking):
            return redirect_to_form(request, BOOKING_PATH, values | values_after_reuse(values["id"]))
        if form_term.missing_year and (refusal := await open_year(request, form_term.missing_year)):
            return redirect_to_form(request, BOOKING_PATH, values | refusal)
        action = PageAction(request, "asked for rooms", faculty=faculty_id, transaction=values["id"])
        arguments = lambda: history, config, person.actor, booking.to_booking(term)
        if person.is_requester:
            response = await action.hold_or_answer(sender, plan_hold(*arguments, finds_program=True).command)
        else:
            response = await action.book(sender, faculty_id, plan_booking(*arguments).command)
        if response is None or (isinstance(response, Res) and response.status == UNKNOWN):
            return redirect_to_form(request, WAITING, values)
        if isinstance(response, Res) and response.status != ACCEPTED:
            refusal = values_after_refusal(values["id"], response, translate)
            if earlier is not None and response.status != UNAVAILABLE:  # for example, it was cancelled since
                refusal = values_after_reuse(values["id"])
            elif response.code == NOT_FREE:
                refusal |= {"rechazo": "NOT_ALL_FREE" if len(booking.rooms) > 1 else "JUST_TAKEN", "detalle": ""}
            return redirect_to_form(request, BOOKING_PATH, values | refusal)
        number = await wait_for_request_number(follower, faculty_id, values["id"], held=isinstance(response, Proposal))
        if number is None:
            return redirect_to_form(request, WAITING, values)
        if person.is_requester:
            redirect = RedirectResponse(f"{request_url(number)}?enviada=1", 303)
        else:
            day, start, _ = booking.first_meeting_in_room
            redirect = RedirectResponse(f"{meeting_url(number, day, start)}&reservada=1", 303)
        discard_draft(request, redirect)
        return redirect

    async def show_waiting_page(request: Request) -> Response:
        values = _read_form_values(request.query_params, read_draft(request))
        return render_template(request, "rooms/waiting.html", values=values, action=BOOKING_PATH)

    return [
        PageRoute(BOOKING_PATH, show_form, Access.SIGNED_IN),
        PageRoute(BOOKING_PATH, submit_booking, Access.SIGNED_IN, methods=["POST"]),
        PageRoute(WAITING, show_waiting_page, Access.SIGNED_IN),
    ]


def _read_form_values(fields: FormData | QueryParams, draft: Mapping[str, str]) -> dict[str, str]:
    values = {name: str(fields.get(name, draft.get(name, ""))).strip()[:_VALUE_CHARS_MAX] for name in FIELDS}
    if values["ultimo"] == fields.get(_PROPOSED_UNTIL):
        values["ultimo"] = ""
    for name in ("omitir", "ocupadas"):
        values[name] = str(fields.get(name, ""))[:_LIST_CHARS_MAX]
    return values | {"aulas": "\t".join(map(str, fields.getlist("aulas")))[:_LIST_CHARS_MAX]}


def _changes_unchecked_values(earlier: Booking, values: Mapping[str, str], form: BookingForm) -> bool:
    """Return whether a form differs from its first submission in a value that the servers ignore in a retry."""
    details = dict(earlier.at(0).requirements.details)
    # Back may leave the private fields empty, because they are not in the address.
    typed = {"contact": clean_text(values["contacto"]), "note": clean_text(values["nota"])}
    has_other_details = any(text and text != clean_text(details.get(name, "")) for name, text in typed.items())
    has_other_details |= form.class_number != details.get(CLASS_BOOKING, "")
    has_other_rooms = {room.id for room in form.rooms} != set(earlier.at(0).proposed_room_ids)
    return has_other_details or has_other_rooms or values["facultad"] != str(earlier.faculty_id)


def _possible_faculties(values: Mapping[str, str], faculty_ids: Sequence[int], catalog: Catalog) -> Sequence[int]:
    """Return the faculty that the form names, or else those that may book the chosen room, or else all."""
    if values["facultad"] in map(str, faculty_ids):
        return [int(values["facultad"])]
    room = catalog.bits[catalog.ids.index(values["aula"])] if values["aula"] in catalog.ids else 0
    return [faculty_id for faculty_id in faculty_ids if not room & ~catalog.rooms_open_to(faculty_id)] or faculty_ids


def _is_within_gap(booking: BookingForm, form_term: FormTerm) -> bool:
    return form_term.last_day is not None and booking.meetings[-1].day <= form_term.last_day


def _first_bookable_date(chooser: FormTermChooser, nearest_term: str, values: Mapping[str, str]) -> dict[str, str]:
    """Return the date and start to propose if the user can first book outside the nearest term."""
    term, start = chooser.first_bookable_hour() or (nearest_term, None)
    if start is None or (term == nearest_term and first_day_in_name(term) is None):
        return {}
    return {"fecha": str(start.date()), "desde": values["desde"] or format_time_input(start.hour * 60)}


def _fill_default_times(values: dict[str, str], calendar: TermCalendar, limits: BookingLimits) -> dict[str, str]:
    """Fill in the date and times that a link left out: one hour, from the next full hour that the rules allow."""
    first = (
        now().replace(hour=min(max(now().hour + 1, 8), 23)) if limits.rules is None else limits.first_bookable_hour()
    )
    start = parse_minutes_or_none(values["desde"])
    if start is None:
        start = first.hour * 60
    # After the last term, the nearest day would be in the past.
    default_day = max(nearest_day(calendar, first.date()), today())
    defaults = {
        "fecha": str(default_day),
        "desde": format_time_input(start),
        "hasta": format_time_input(min(start + 60, DAY_MINUTES)),
    }
    return values | {name: values[name] or default for name, default in defaults.items()}


def _room_count_form_url(values: Mapping[str, str], term: str, catalog: Catalog) -> str:
    """Return the URL of the form for numbers of rooms, which also serves terms without dates."""
    day = parse_date_or_none(values["fecha"])
    start = values["desde"]
    end = values["hasta"].replace("00:00", "24:00")
    is_lab = any(room.id == values["aula"] and room.kind == LAB for room in catalog.current_rooms)
    fields = {
        "periodo": term,
        "laboratorios" if is_lab else "salones": "1" if values["aula"] else "",
        "cuando": f"{weekday_code(day)} {start}-{end}" if day and start and end else "",
        "puestos": values["personas"],
        "necesita": ", ".join(filter(None, (values["aula"], values["necesita"]))),
    }
    return url_with_query(new_request.PATH, fields)
