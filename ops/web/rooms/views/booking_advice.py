"""What a booking's page says about a missing room: why it is missing, and the offers that would provide one."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from datetime import date
from typing import Any, Final, NamedTuple
from urllib.parse import urlencode

from nodes.rooms import principals
from ops.services.term_dates import find_term_calendar
from ops.terminal.time_zone import now, today
from ops.text.dates import dates_in_words
from ops.text.meeting_times import hours_in_words
from ops.text.shortfalls import remedy_in_words
from ops.text.translations import Translations
from ops.web.authentication import SignedInUser
from ops.web.rooms.views.links import request_url, url_with_query
from projections.rooms.domain.catalog import Catalog
from projections.rooms.domain.meeting_times import hour_texts, week_texts, without_weeks
from projections.rooms.domain.origin import short_digest
from projections.rooms.domain.requested_dates import seats_during
from projections.rooms.domain.requirements import dated_span_text
from projections.rooms.history.booking import Booking
from projections.rooms.history.store import CONFIRMED, DENIED, RequestHistory
from projections.rooms.queries.pending_decisions import denial_replaced_by, replacement_of
from projections.rooms.queries.request_schedules import Schedule
from projections.rooms.queries.requests import RequestLifecycle
from projections.rooms.queries.shortfalls import Remedy, RemedyKind, smaller_rooms_for
from projections.rooms.queries.upcoming import first_remaining_day

BOOKABLE_KINDS: Final = (RemedyKind.ASK_AGAIN, RemedyKind.OTHER_TIME, RemedyKind.FEWER_ROOMS)
"""The remedies that a button books. Doing without a feature is only advice: it changes what the class needs."""


class Offer(NamedTuple):
    """A remedy in words. The user sends `key` or follows `url`; both are empty if they may not take it."""

    text: str
    action: str = ""
    key: str = ""
    url: str = ""


def first_day_for_remedies(history: RequestHistory, lifecycle: RequestLifecycle) -> date:
    time, calendar = now(), find_term_calendar(history, lifecycle.term, {})
    return first_remaining_day(lifecycle.requirements.times, calendar, time.date(), time.hour * 60 + time.minute)


def remedy_form_key(remedy: Remedy) -> str:
    """Identify a remedy in a form, so that exactly the rooms and times that the page showed are booked."""
    return short_digest(repr(remedy))


def build_remedy_offers(
    lifecycle: RequestLifecycle, remedies: Sequence[Remedy], person: SignedInUser | None, translate: Translations
) -> Iterator[Offer]:
    may_book = person is not None and person.may_act_as(principals.program(lifecycle.faculty_id))
    for remedy in remedies:
        text = remedy_in_words(remedy, translate)
        if remedy.kind == RemedyKind.MOVE_OTHER:
            when = hours_in_words(lifecycle.requirements.hours, translate)
            fields = {"accion": "mover", "aula": remedy.rooms[0], "destino": remedy.to, "cuando": when}
            url = url_with_query("/aulas/corregir", {"periodo": lifecycle.term} | fields)
            yield Offer(text, translate("correct.mover"), url=url if person and person.operator else "")
        elif lifecycle.result == CONFIRMED:
            when = hours_in_words(without_weeks(remedy.hours), translate)
            url = url_with_query(f"{request_url(lifecycle.number)}/cambiar", {"cuando": when})
            yield Offer(text, translate("meeting.reschedule"), url=url)
        elif remedy.kind not in BOOKABLE_KINDS:
            yield Offer(text)
        else:
            action = translate("shortfall.book", count=len(remedy.rooms), room=remedy.rooms[0])
            yield Offer(text, action, key=remedy_form_key(remedy) if may_book else "")


def placement_context(
    history: RequestHistory, lifecycle: RequestLifecycle, person: SignedInUser | None
) -> dict[str, Any]:
    """Return the template values that link a denied request and the booking that took its place."""
    booking, is_denied = history.booking_by_number(lifecycle.number), lifecycle.result == DENIED
    offers_smaller_room = False
    if is_denied and person is not None and person.operator is not None:
        offers_smaller_room = bool(
            smaller_rooms_for(history, booking.number, first_day_for_remedies(history, lifecycle))
        )
    may_change = person is not None and person.actor_for_faculty(lifecycle.faculty_id) is not None
    denial = None if is_denied else denial_replaced_by(history, booking)
    return {
        "replacement": replacement_of(history, booking) if is_denied else None,
        "offers_smaller_room": offers_smaller_room,
        "replaced_denial": denial,
        "may_undo_placement": denial is not None and may_change and may_undo_placement(history, booking),
    }


def may_undo_placement(history: RequestHistory, booking: Booking) -> bool:
    """Return whether a booking was made by hand for a denied section, and has not changed since."""
    last_step = booking.timeline()[-1]
    is_unchanged = booking.state == CONFIRMED and last_step.seq == booking.confirmed_seq
    if not is_unchanged or last_step.import_id:
        return False
    # A section whose denial was dismissed, as by the undo of its import, would not return to Today.
    denial = denial_replaced_by(history, booking)
    return denial is not None and not denial.dismissed_seq


def describe_room_problems(
    lifecycle: RequestLifecycle, schedule: Schedule, catalog: Catalog, translate: Translations
) -> Iterator[str]:
    """Yield a sentence for the remaining meetings that have no room, and for each room that is too small for them."""
    if lifecycle.result != CONFIRMED:
        return
    if schedule.unplaced is not None:
        dates = dates_in_words(schedule.unplaced, translate) or translate("placements.whole_term")
        yield translate("request.unplaced", dates=dates)
    for room_id, dated_times in schedule.placements:
        times, calendar = dated_times.times, dated_times.calendar
        if calendar is not None:
            times = times & calendar.days(today()) or times
        seats = catalog.rooms[catalog.ids.index(room_id)].seats
        students = seats_during(lifecycle.requirements, times, calendar)
        if times and 0 < seats < students:
            yield translate("placements.over_capacity", room=room_id, seats=seats, students=students)


def prefilled_form_url(lifecycle: RequestLifecycle) -> str:
    """Return the URL of the request form (`ops.web.rooms.pages.bookings.new_request`), prefilled from this request."""
    params = {
        "facultad": lifecycle.faculty_id,
        "programa": lifecycle.program,
        "salones": lifecycle.asked_classrooms,
        "laboratorios": lifecycle.asked_labs,
        "periodo": lifecycle.term,
        "menos": "1" if lifecycle.partial else "",
    }
    requirements = lifecycle.requirements
    seats, needs, wishes, hours, group, weeks, *_ = requirements
    params |= {"puestos": seats or "", "necesita": ", ".join(needs), "prefiere": ", ".join(wishes)}
    params |= {"cuando": ", ".join(hour_texts(hours)), "semanas": ", ".join(week_texts(weeks)), "grupo": group}
    params |= {"tambien": "\t".join(requirements.also), "desde": requirements.first, "hasta": requirements.last}
    params |= {"repite": lifecycle.number if requirements.origin else ""}
    params |= {"detalles": "\t".join(part for detail in requirements.details for part in detail)}
    if requirements.dates:
        params |= {"cuando": ", ".join(map(dated_span_text, requirements.dates)), "semanas": ""}
    return f"/pedir?{urlencode({name: value for name, value in params.items() if value != ''})}"
