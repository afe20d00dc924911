"""Decide about a denied request: dismiss it, book an offer in its place, or take that booking back."""

from typing import Final

from nodes.rooms import principals
from nodes.rooms.wire.messages import ProgramRequest
from ops.config.time_zone import current_moment
from ops.services.bookings.attempts import Attempt
from ops.services.bookings.release import BookingRelease, plan_release
from ops.services.imports.term_for_import import inherit_denied_row_origin
from ops.services.plans import Actor, CommandPlan
from ops.services.terms.term_dates import find_term_calendar
from projections.rooms.commands import CorrectPlacements, Release
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.origin import short_digest
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.series import dated_span_of
from projections.rooms.domain.taken_dates import Substitute
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CONFIRMED, DENIED
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.explanations import build_explanation
from projections.rooms.queries.pending_decisions import denial_replaced_by
from projections.rooms.queries.shortfalls import Remedy, RemedyKind, shortfall_of, smaller_rooms_for
from projections.rooms.queries.upcoming import first_remaining_day, remaining_requirements, without_ended_meetings

BOOKABLE_KINDS: Final = (
    RemedyKind.ASK_AGAIN,
    RemedyKind.NEARLY_FREE,
    RemedyKind.OTHER_TIME,
    RemedyKind.FEWER_ROOMS,
    RemedyKind.SEVERAL_ROOMS,
)
"""The remedies that can be booked. Doing without a feature is only advice: it changes what the class needs."""

SMALLER_ROOM: Final = "menor"
"""The key of the offer with which an operator chooses a room that has too few seats."""


def plan_dismissal(actor: Actor, key: tuple[int, str], term: str, attempt: Attempt) -> CommandPlan[CorrectPlacements]:
    """Plan the dismissal of the denied request with this faculty and id. Raises Forbidden."""
    role = actor.role_for([key[0]])
    return CommandPlan(attempt.empty_correction(term, role, 0)._replace(dismisses=(key,)), role)


def remedy_form_key(remedy: Remedy) -> str:
    """Identify a remedy, so that exactly the rooms and times that the user saw are booked."""
    return short_digest(repr(remedy))


def find_offers(history: RequestHistory, denied: Booking) -> dict[str, Remedy]:
    """Return the remedies that can be booked for a denied request, by their keys."""
    reason = build_explanation(history, denied.number)
    now = current_moment()
    remedies = shortfall_of(history, denied.number, reason, now.day, now.minute).remedies
    return {remedy_form_key(remedy): remedy for remedy in remedies if remedy.kind in BOOKABLE_KINDS}


def find_smaller_rooms(history: RequestHistory, denied: Booking) -> list[Room]:
    """Return the rooms that an operator can choose with the offer SMALLER_ROOM."""
    now = current_moment()
    return smaller_rooms_for(history, denied.number, now.day, now.minute)


def find_remedy(history: RequestHistory, denied: Booking, key: str, room_id: str = "") -> Remedy | None:
    """Return the remedy with this key, or None if it is no longer available."""
    if denied.state != DENIED:
        return None
    if key != SMALLER_ROOM:
        return find_offers(history, denied).get(key)
    free_rooms = find_smaller_rooms(history, denied)
    return Remedy(RemedyKind.ASK_AGAIN, [room_id]) if any(room.id == room_id for room in free_rooms) else None


def remedy_requirements(history: RequestHistory, denied: Booking, remedy: Remedy) -> Requirements:
    """Return the requirements for a denied section's remaining meetings, at the remedy's times."""
    calendar = find_term_calendar(history, denied.term.name, {})
    now = current_moment()
    first_day = first_remaining_day(denied.hours, calendar, now.day, now.minute)
    requirements = remedy.applied_to(remaining_requirements(denied.requirements, calendar, first_day))
    if remedy.hours:
        requirements = without_ended_meetings(requirements, calendar, now)
    if requirements.dates:  # the servers derive the hours and weeks of a list of dates
        requirements = requirements._replace(hours=(), weeks=0)
    return requirements._replace(schedule=())


def plan_offer(
    history: RequestHistory, actor: Actor, denied: Booking, key: str, room_id: str, booking_id: str
) -> CommandPlan[ProgramRequest] | None:
    """Plan the booking of an offer, or return None if it is no longer available. Raises Forbidden."""
    role = actor.require_role(principals.program(denied.faculty_id))
    if key == SMALLER_ROOM:
        actor.operator_role()
    if (remedy := find_remedy(history, denied, key, room_id)) is None:
        return None
    request = build_remedy_request(history, denied, remedy, booking_id)
    return CommandPlan(request._replace(over_capacity=key == SMALLER_ROOM), role)


def build_remedy_request(history: RequestHistory, denied: Booking, remedy: Remedy, booking_id: str) -> ProgramRequest:
    """Return the request that takes the place of a denied one, and remains its row's if a list made it."""
    asked = denied.parameters
    request = ProgramRequest(
        denied.program,
        asked.classrooms,
        asked.labs,
        asked.term,
        booking_id,
        partial=asked.partial or remedy.kind == RemedyKind.FEWER_ROOMS,
        fit=remedy_requirements(history, denied, remedy),
        elsewhere=tuple(Substitute(dated_span_of(taken.meeting), taken.room) for taken in remedy.taken_dates),
    )
    if remedy.kind == RemedyKind.SEVERAL_ROOMS:
        request = request._replace(classrooms=0, partial=False)
    elif asked.classrooms + asked.labs == 1:
        request = request._replace(planned=remedy.rooms[0], planned_only=True)
    return inherit_denied_row_origin(history, denied.number, denied.faculty_id, request)


def may_undo_placement(history: RequestHistory, booking: Booking) -> bool:
    """Return whether a booking was made by hand for a denied section, and has not changed since."""
    last_step = booking.timeline()[-1]
    is_unchanged = booking.state == CONFIRMED and last_step.seq == booking.confirmed_seq
    if not is_unchanged or last_step.import_id:
        return False
    # A section whose denial was dismissed, as by the undo of its import, would not return to Today.
    denial = denial_replaced_by(history, booking)
    return denial is not None and not denial.dismissed_seq


def plan_offer_undo(history: RequestHistory, actor: Actor, booking: Booking, reason: str) -> CommandPlan[Release]:
    """Plan taking back a booking for which `may_undo_placement` holds. Raises Forbidden."""
    role = actor.role_for([booking.faculty_id])
    release = plan_release(
        lambda: history, actor, booking.key, BookingRelease(), Attempt(reason=reason, read_seq=booking.seq)
    ).command
    assert isinstance(release, Release), "only a part of a booking is released by a correction"
    return CommandPlan(release._replace(is_undo=True), role)
