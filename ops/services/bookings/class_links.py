"""Check the details by which an exam or a make-up class names its class. The functions raise InvalidInput."""

from nodes.rooms import principals
from ops.errors import REFUSED
from ops.services.bookings.classes import can_have_exams, year_calendar
from ops.services.errors import InvalidInput
from ops.services.plans import Actor
from projections.rooms.domain.requirements import (
    CLASS_BOOKING,
    REPLACED_MEETING,
    NamedTexts,
    parse_booking_number,
    parse_replaced_meeting,
)
from projections.rooms.history.booking import Booking
from projections.rooms.history.store import RequestHistory


def check_class_link(history: RequestHistory, actor: Actor, term: str, details: NamedTexts | None) -> None:
    """Check the details that a booking of `term` is to get. An empty text removes a detail, and is always valid."""
    texts = dict(details or ())
    if (text := texts.get(REPLACED_MEETING)) and parse_replaced_meeting(text) is None:
        raise InvalidInput("details", "invalid_input.replaced_meeting", {"text": text})
    if number := texts.get(CLASS_BOOKING):
        require_class_in_term(require_class(history, actor, number), term)


def require_class(history: RequestHistory, actor: Actor, number: str) -> Booking:
    """Return the class with this booking number, if the actor may book for it.

    The booking may have ended, because an import can replace it while a form is open.
    """
    booking = history.find_booking(parse_booking_number(number))
    if booking is not None and not can_have_exams(history, booking):
        booking = None
    if actor.owner:
        # One message for all causes, so that a requester learns nothing about other bookings.
        if booking is None or not _is_taught_by(history, booking, actor.owner):
            raise InvalidInput(CLASS_BOOKING, "invalid_input.not_own_class", {"number": number}, REFUSED)
    elif booking is None:
        raise InvalidInput(CLASS_BOOKING, "invalid_input.no_class", {"number": number}, REFUSED)
    elif not _acts_for_faculty(actor, booking.faculty_id):
        values = {"name": booking.full_name, "faculty": booking.faculty}
        raise InvalidInput(CLASS_BOOKING, "invalid_input.class_of_other_faculty", values, REFUSED)
    return booking


def require_class_in_term(booking: Booking, term: str) -> None:
    """Check that students of a class would see a booking of `term`: its own term, or a year that overlaps it."""
    year = year_calendar(term)
    calendar = booking.calendar
    is_in_year = year is not None and calendar is not None and calendar.overlaps(year)
    if term != booking.term.name and not is_in_year:
        values = {"name": booking.full_name, "term": booking.term.name}
        raise InvalidInput(CLASS_BOOKING, "invalid_input.class_of_other_term", values, REFUSED)


def _is_taught_by(history: RequestHistory, booking: Booking, account: str) -> bool:
    return account in booking.requirements.instructors and history.is_published(booking.term.name)


def _acts_for_faculty(actor: Actor, faculty_id: int) -> bool:
    # A command's actor has only the key that sends the request, although its user may be an operator.
    if actor.is_key or any(role.kind == "operator" for role in actor.roles):
        return True
    return principals.faculty(faculty_id) in actor.roles or principals.program(faculty_id) in actor.roles
