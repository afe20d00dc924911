"""Decide with which identity a user may change bookings. The servers check the same rules against its key."""

from contextlib import suppress

from nodes.rooms.principals import Principal
from ops.services.bookings.undo import role_for_undo
from ops.services.errors import Forbidden
from ops.web.authentication import SignedInUser
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import DENIED
from projections.rooms.history.store import RequestHistory


def is_operator_or_auditor(person: SignedInUser) -> bool:
    """Return whether the user is an operator or an auditor, whose work is not limited to some faculties."""
    return any(principal.kind in ("operator", "auditor") for principal in person.identities)


def may_request_rooms(person: SignedInUser) -> bool:
    return any(principal.kind == "program" for principal in person.identities)


def principal_for_faculty(person: SignedInUser | None, faculty_id: int) -> Principal | None:
    """Return the identity with which the user may change a faculty's requests: an operator, the faculty, or None."""
    return None if person is None else person.actor_for_faculty(faculty_id)


def principal_for_undo(person: SignedInUser | None, history: RequestHistory, seq: int) -> Principal | None:
    """Return the identity with which the user may undo event `seq`, or None."""
    with suppress(Forbidden):
        return None if person is None else role_for_undo(history, person.actor, seq)
    return None


def may_dismiss(person: SignedInUser | None, booking: Booking) -> bool:
    """Return whether a request is a denial in an open term that the user may dismiss, and nobody has yet."""
    is_open = booking.state == DENIED and not booking.dismissed_seq and booking.term.closed_seq is None
    return is_open and principal_for_faculty(person, booking.faculty_id) is not None
