"""What a booking's page says about a missing room: why it is missing, and the offers that would provide one."""

from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple
from urllib.parse import urlencode

from nodes.rooms import principals
from ops.config.time_zone import today
from ops.services.bookings.denials import BOOKABLE_KINDS, find_smaller_rooms, may_undo_placement, remedy_form_key
from ops.text.dates import dates_in_words
from ops.text.meeting_times import hours_in_words
from ops.text.shortfalls import remedy_in_words
from ops.text.translations import Translations
from ops.web.authentication import SignedInUser
from ops.web.views.links import request_url, url_with_query
from projections.rooms.domain.catalog import Catalog
from projections.rooms.domain.headcount import headcount_as_seats
from projections.rooms.domain.meeting_times import Hours, hour_texts, is_weekly, spans_of, week_texts, without_weeks
from projections.rooms.domain.requested_dates import seats_during, weekly_summary
from projections.rooms.domain.requirements import Requirements, dated_span_text
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CONFIRMED, DENIED
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.pending_decisions import denial_replaced_by, replacement_of
from projections.rooms.queries.request_schedules import Schedule
from projections.rooms.queries.shortfalls import Remedy, RemedyKind


class Offer(NamedTuple):
    """A remedy in words. The user sends `key` or follows `url`; both are empty if they may not take it."""

    text: str
    action: str = ""
    key: str = ""
    url: str = ""


def build_remedy_offers(
    booking: Booking, remedies: Sequence[Remedy], person: SignedInUser | None, translate: Translations
) -> Iterator[Offer]:
    may_book = person is not None and person.may_act_as(principals.program(booking.faculty_id))
    for remedy in remedies:
        text = remedy_in_words(remedy, translate)
        if remedy.kind == RemedyKind.MOVE_OTHER:
            when = hours_in_words(stored_weekly_hours(booking), translate)
            fields = {"accion": "mover", "aula": remedy.rooms[0], "destino": remedy.to, "cuando": when}
            fields |= {"para": str(booking.number), "motivo": translate("correct.to_make_room", name=booking.name)}
            url = url_with_query("/aulas/corregir", {"periodo": booking.term.name} | fields)
            yield Offer(text, translate("correct.mover"), url=url if person and person.operator else "")
        elif booking.reported_state == CONFIRMED and remedy.kind == RemedyKind.NEARLY_FREE:
            action = translate("shortfall.book", count=1, room=remedy.rooms[0])
            url = url_with_query(f"{request_url(booking.number)}/aula", {"destino": remedy.rooms[0]})
            yield Offer(text, action, url=url)
        elif booking.reported_state == CONFIRMED:
            when = hours_in_words(without_weeks(remedy.hours), translate)
            url = url_with_query(f"{request_url(booking.number)}/cambiar", {"cuando": when})
            yield Offer(text, translate("meeting.reschedule"), url=url)
        elif remedy.kind not in BOOKABLE_KINDS:
            yield Offer(text)
        else:
            action = translate("shortfall.book", count=len(remedy.rooms), room=remedy.rooms[0])
            yield Offer(text, action, key=remedy_form_key(remedy) if may_book else "")


def stored_weekly_hours(booking: Booking) -> Hours:
    """Return the weekly hours that select a booking in its room. On an exchanged day, its own `hours` would not."""
    calendar = booking.calendar
    if calendar is None or not calendar.exchanges or is_weekly(booking.hours) or not booking.requirements.schedule:
        return booking.requirements.hours
    return weekly_summary(spans_of(booking.hours), calendar.without_breaks())[0]


def placement_context(history: RequestHistory, booking: Booking, person: SignedInUser | None) -> dict[str, Any]:
    """Return the template values that link a denied request and the booking that took its place."""
    is_denied = booking.state == DENIED
    offers_smaller_room = False
    if is_denied and person is not None and person.operator is not None:
        offers_smaller_room = bool(find_smaller_rooms(history, booking))
    may_change = person is not None and person.actor_for_faculty(booking.faculty_id) is not None
    denial = None if is_denied else denial_replaced_by(history, booking)
    return {
        "replacement": replacement_of(history, booking) if is_denied else None,
        "offers_smaller_room": offers_smaller_room,
        "replaced_denial": denial,
        "may_undo_placement": denial is not None and may_change and may_undo_placement(history, booking),
    }


def describe_room_problems(
    booking: Booking, schedule: Schedule, catalog: Catalog, translate: Translations
) -> Iterator[str]:
    """Yield a sentence for the remaining meetings that have no room, and for each room that is too small for them."""
    if booking.reported_state != CONFIRMED:
        return
    if schedule.unplaced is not None:
        dates = dates_in_words(schedule.unplaced, translate) or translate("placements.whole_term")
        yield translate("request.unplaced", dates=dates)
    for room_id, dated_times in schedule.placements:
        times, calendar = dated_times.times, dated_times.calendar
        if calendar is not None:
            times = times & calendar.days(today()) or times
        seats = catalog.rooms[catalog.ids.index(room_id)].seats
        students = seats_during(booking.requirements, times, calendar)
        if times and 0 < seats < students:
            yield translate("placements.over_capacity", room=room_id, seats=seats, students=students)


def prefilled_form_url(booking: Booking, requirements: Requirements) -> str:
    """Return the URL of the request form (`ops.web.rooms.pages.bookings.new_request`), prefilled from this request."""
    params = {
        "facultad": booking.faculty_id,
        "programa": booking.program,
        "salones": booking.parameters.classrooms,
        "laboratorios": booking.parameters.labs,
        "periodo": booking.term.name,
        "menos": "1" if booking.parameters.partial else "",
    }
    if not booking.room_count:
        requirements = headcount_as_seats(requirements)
        params |= {"salones": "", "laboratorios": "", "repartir": "1"}
    seats, needs, wishes, hours, group, weeks, *_ = requirements
    # The request may name a room that has been renamed since.
    for field, labels in (("necesita", needs), ("prefiere", wishes)):
        params[field] = ", ".join(booking.term.find_latest_id(label) or label for label in labels)
    params["puestos"] = seats or ""
    params |= {"cuando": ", ".join(hour_texts(hours)), "semanas": ", ".join(week_texts(weeks)), "grupo": group}
    params |= {"tambien": "\t".join(requirements.also), "desde": requirements.first, "hasta": requirements.last}
    params |= {"repite": booking.number if requirements.has_list_row or booking.state == DENIED else ""}
    params |= {"detalles_de": booking.number if requirements.details else ""}
    if requirements.dates:
        params |= {"cuando": ", ".join(map(dated_span_text, requirements.dates)), "semanas": ""}
    return f"/pedir?{urlencode({name: value for name, value in params.items() if value != ''})}"
