"""Internal: who must hear of the events in a range of the log, and about which bookings.

A recipient is `faculty:ID` or `owner:NAME`. The result depends only on the log up to the range's last event, so any
web interface can continue the mail of another.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from typing import Final, NamedTuple

from projections.rooms.domain.effects import BookingEffect
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.term_rules import REQUESTER_ROLE, owner_of
from projections.rooms.events import is_operator
from projections.rooms.history.booking import Step
from projections.rooms.history.store import CLOSED, HELD, RequestHistory
from projections.rooms.queries.effects import net_effect, without_ended_meetings

FACULTY_PREFIX: Final = "faculty:"
OWNER_PREFIX: Final = "owner:"

REQUESTED: Final = "requested"
APPROVED: Final = "approved"
REJECTED: Final = "rejected"
EXPIRED: Final = "expired"
CANCELLED: Final = "cancelled"
CHANGED: Final = "changed"

_CHANGE_EVENTS: Final = frozenset(("Corrected", "Released", "Reinstated", "TermClosed"))


class Notice(NamedTuple):
    """What happened to one booking. `change` is the net change, and `causes` are the steps that others took."""

    kind: str
    change: Step
    causes: list[Step]


def find_notices(history: RequestHistory, first_seq: int, last_seq: int) -> dict[str, list[Notice]]:
    """Return the notices about the events `first_seq` to `last_seq`, by recipient in sorted order."""
    causes_by_booking = defaultdict[tuple[str, int], list[Step]](list)
    for seq in range(first_seq, last_seq + 1):
        for recipient, step in addressed_steps(history, seq):
            causes_by_booking[recipient, step.after.row].append(step)

    now = history.moment(last_seq)
    notices: dict[str, list[Notice]] = {}
    for (recipient, _), causes in sorted(causes_by_booking.items()):
        if notice := _build_notice(causes, last_seq, now):
            notices.setdefault(recipient, []).append(notice)
    return notices


def may_affect_notices(history: RequestHistory, seq: int) -> bool:
    """Return whether an event can cause, alter or cancel a notice. Programs' requests, most of a log, cannot."""
    if history.event_type(seq) in _CHANGE_EVENTS:
        return True
    booking = history.booking_of_event(seq)
    return booking is not None and bool(booking.owner)


def addressed_steps(history: RequestHistory, seq: int) -> Iterator[tuple[str, Step]]:
    """Yield the steps of event `seq` that may lead to a notice, each with its recipient."""
    if not may_affect_notices(history, seq):
        return
    event_type = history.event_type(seq)
    is_change = event_type in _CHANGE_EVENTS
    for step in _steps_of_term_closing(history, seq) if event_type == "TermClosed" else history.steps_at(seq):
        booking = step.after
        if booking.owner and step.role != REQUESTER_ROLE and owner_of(step.person or "") != booking.owner:
            yield f"{OWNER_PREFIX}{booking.owner}", step
        is_new_request = event_type == "Reserved" and booking.is_pending_request
        if is_new_request or (is_change and booking.confirmed_seq and is_operator(step.actor)):
            yield f"{FACULTY_PREFIX}{booking.faculty_id}", step


def _steps_of_term_closing(history: RequestHistory, seq: int) -> Iterator[Step]:
    """Yield a step for each booking that loses meetings. A term usually closes after its last one."""
    for term in history.terms.values():
        if term.closed_seq == seq:
            bookings = history.bookings(term.name, [CLOSED])
            yield from (booking.step_at(seq) for booking in bookings if booking.dropped_times)


def _build_notice(causes: list[Step], last_seq: int, now: Moment) -> Notice | None:
    after = causes[0].after.at(last_seq)
    if after.is_pending_request:
        return Notice(REQUESTED, Step(causes[0].before, after), causes)
    # A request that is no longer pending needs no answer.
    causes = [step for step in causes if step.kind != "Reserved"]
    if not causes or max(after.ended_seq, after.cancelled_seq) > causes[-1].seq:  # the recipient ended the booking
        return None
    change = Step(causes[0].before, after)
    kind = _classify_change(change, now)
    return None if kind is None else Notice(kind, change, causes)


def _classify_change(change: Step, now: Moment) -> str | None:
    """Return the kind of notice for a net change, or None if it leaves the upcoming meetings as they were."""
    before, after = change
    if not without_ended_meetings(after.to_state(), now).meetings:
        if not without_ended_meetings(before.to_state(), now).meetings:
            return None
        if after.confirmed_seq:
            return CANCELLED
        return EXPIRED if after.step_at(after.ended_seq).kind == "Expired" else REJECTED
    if before.state == HELD:
        return APPROVED
    return CHANGED if _is_visible(net_effect(change, now)) else None


def _is_visible(effect: BookingEffect) -> bool:
    """Return whether people would notice an effect. An import also updates fields that only record a booking's row."""
    old, new = effect.old_requirements, effect.requirements
    has_new_values = (old.seats, old.name, old.needs, old.details) != (new.seats, new.name, new.needs, new.details)
    return bool(effect.removed or effect.added or effect.moved) or has_new_values
