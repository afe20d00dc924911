"""Decide with which identity a user may change bookings. The servers check the same rules against its key."""

from __future__ import annotations

from collections.abc import Set

from nodes.rooms.principals import Principal
from ops.web.actions.commands import operator_principal
from ops.web.authentication import SignedInUser
from projections.rooms.events import Corrected
from projections.rooms.history.booking import DISMISSED, Booking
from projections.rooms.history.store import DENIED, RequestHistory


def is_operator_or_auditor(person: SignedInUser) -> bool:
    """Return whether the user is an operator or an auditor, whose work is not limited to some faculties."""
    return any(principal.kind in ("operator", "auditor") for principal in person.identities)


def may_request_rooms(person: SignedInUser) -> bool:
    return any(principal.kind == "program" for principal in person.identities)


def principal_for_faculty(person: SignedInUser | None, faculty_id: int) -> Principal | None:
    """Return the identity with which the user may change a faculty's requests: an operator, the faculty, or None."""
    return None if person is None else person.actor_for_faculty(faculty_id)


def principal_for_faculties(person: SignedInUser | None, faculty_ids: Set[int]) -> Principal | None:
    """Like `principal_for_faculty`, for one command that changes requests of these faculties.

    A command has only one sender.
    """
    return principal_for_faculty(person, min(faculty_ids)) if len(faculty_ids) == 1 else operator_principal(person)


def principal_for_undo(person: SignedInUser | None, history: RequestHistory, seq: int) -> Principal | None:
    """Return the identity with which the user may undo event `seq`, or None.

    A faculty may undo a correction that changed only its own bookings, and closed or reopened no room.
    """
    note = history.event_summary(seq) if 0 < seq <= history.seq else None
    if note is None or note.type != Corrected.__name__:
        return None
    faculty_ids = {step.after.faculty_id for step in history.steps_at(seq) if step.kind != DISMISSED}
    if not faculty_ids and "dismissed" in dict(note.body):
        return None  # the log has no way to reverse a dismissal
    term = history.terms[dict(note.body)["term"]]
    changes_closures = any(change.seq == seq for change in term.closure_changes)
    return operator_principal(person) if changes_closures else principal_for_faculties(person, faculty_ids)


def may_dismiss(person: SignedInUser | None, booking: Booking) -> bool:
    """Return whether a request is a denial in an open term that the user may dismiss, and nobody has yet."""
    is_open = booking.state == DENIED and not booking.dismissed_seq and booking.term.closed_seq is None
    return is_open and principal_for_faculty(person, booking.faculty_id) is not None
