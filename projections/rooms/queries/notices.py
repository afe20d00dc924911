"""Internal: who must hear of the events in a range of the log, and about which bookings.

A recipient is `faculty:ID`, or `owner:NAME` for a requester or an instructor. The result depends only on the log up to
the range's last event, so any web interface can continue the mail of another.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from typing import Final, NamedTuple

from projections.rooms.domain.effects import BookingEffect, effect_between
from projections.rooms.domain.instructors import carry_instructors, handed_over_meetings, taught_meetings
from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.periods import NEVER, Times
from projections.rooms.domain.term_rules import REQUESTER_ROLE, owner_of
from projections.rooms.events import is_operator
from projections.rooms.history.booking import Booking, BookingStep
from projections.rooms.history.store import CLOSED, CONFIRMED, DENIED, HELD, RequestHistory
from projections.rooms.queries.effects import net_effect, without_ended_meetings
from projections.rooms.queries.personal_bookings import PersonalBooking, is_shown_to_instructors, personal_step

FACULTY_PREFIX: Final = "faculty:"
OWNER_PREFIX: Final = "owner:"

REQUESTED: Final = "requested"
APPROVED: Final = "approved"
REJECTED: Final = "rejected"
EXPIRED: Final = "expired"
CANCELLED: Final = "cancelled"
CHANGED: Final = "changed"
HANDED_OVER: Final = "handed_over"

_CHANGE_EVENTS: Final = frozenset(("Corrected", "Released", "Reinstated", "TermClosed", "TermDated"))


class Notice(NamedTuple):
    """The news about one booking. `change` is the net change, and `causes` are the steps that others took.

    For an instructor, the steps have only their own meetings, and `gained` and `lost` are those that changed hands.
    """

    kind: str
    change: BookingStep
    causes: list[BookingStep]
    gained: Times = NEVER
    lost: Times = NEVER

    @property
    def is_from_term_dates(self) -> bool:
        return all(step.kind == "TermDated" for step in self.causes)


def find_notices(history: RequestHistory, first_seq: int, last_seq: int) -> dict[str, list[Notice]]:
    """Return the notices about the events `first_seq` to `last_seq`, by recipient in sorted order."""
    causes_by_booking = defaultdict[tuple[str, int], list[BookingStep]](list)
    replacements = defaultdict[int, list[Booking]](list)  # by the event that confirmed the replaced booking
    for seq in range(first_seq, last_seq + 1):
        for replaced_seq in _replaced_classes(history, seq):
            replacements[replaced_seq] += [step.after.at(last_seq) for step in history.steps_at(seq)]
        for recipient, step in addressed_steps(history, seq):
            causes_by_booking[recipient, step.after.row].append(step)

    now = history.moment(last_seq)
    notices: dict[str, list[Notice]] = {}
    for (recipient, _), causes in sorted(causes_by_booking.items()):
        name, booking = recipient.removeprefix(OWNER_PREFIX), causes[0].after
        if recipient.startswith(OWNER_PREFIX) and name != booking.owner:
            own_notices = _notices_for_instructor(history, name, causes, replacements[booking.confirmed_seq], last_seq)
        else:
            own_notices = list(filter(None, [_build_notice(causes, last_seq, now)]))
        if own_notices:
            notices.setdefault(recipient, []).extend(own_notices)
    return notices


def may_affect_notices(history: RequestHistory, seq: int) -> bool:
    """Return whether an event can cause, alter or cancel a notice. Programs' requests, most of a log, cannot."""
    if history.event_type(seq) in _CHANGE_EVENTS:
        return True
    booking = history.booking_of_event(seq)
    return booking is not None and bool(booking.owner or _replaced_classes(history, seq))


def _replaced_classes(history: RequestHistory, seq: int) -> tuple[int, ...]:
    """If event `seq` confirms or denies an import's new request for a changed row, return `Origin.replaces`."""
    booking = history.booking_of_event(seq) if history.event_type(seq) in ("Confirmed", "Denied") else None
    origin = None if booking is None else booking.origin
    return () if origin is None else origin.replaces


def addressed_steps(history: RequestHistory, seq: int) -> Iterator[tuple[str, BookingStep]]:
    """Yield the steps of event `seq` that may lead to a notice, each with its recipient."""
    if not may_affect_notices(history, seq):
        return
    event_type = history.event_type(seq)
    is_change = event_type in _CHANGE_EVENTS
    if event_type == "TermClosed":
        steps = _steps_of_term_closing(history, seq)
    elif event_type == "TermDated":
        steps = _steps_of_new_dates(history, seq)
    else:
        steps = iter(history.steps_at(seq))
    for step in steps:
        booking = step.after
        names = {booking.owner}
        if is_change and _concerns_instructors(history, step):
            names.update(step.before.requirements.instructors, booking.requirements.instructors)
        for name in names - {"", owner_of(step.person or "")}:
            yield f"{OWNER_PREFIX}{name}", step
        is_new_request = event_type == "Reserved" and booking.is_pending_request
        if is_new_request or (
            is_change and booking.confirmed_seq and (is_operator(step.actor) or is_by_instructor(step))
        ):
            yield f"{FACULTY_PREFIX}{booking.faculty_id}", step
        # A changed row may need a new request, as that of a class without a room always does.
        if len(replaced := _replaced_classes(history, seq)) == 1 and (former := history.booking_of_event(replaced[0])):
            replacement = BookingStep(former.at(seq - 1), booking)
            if _is_handover(history, replacement):
                instructors = {*replacement.before.requirements.instructors, *booking.requirements.instructors}
                for name in instructors - {owner_of(step.person or "")}:
                    yield f"{OWNER_PREFIX}{name}", replacement


def is_by_instructor(step: BookingStep) -> bool:
    return step.role == REQUESTER_ROLE and owner_of(step.person or "") != step.after.owner


def _concerns_instructors(history: RequestHistory, step: BookingStep) -> bool:
    booking = step.before
    if not ((booking.requirements.instructors or step.after.requirements.instructors) and booking.confirmed_seq):
        return False
    # An import may move a class that it has only just booked.
    is_first_import = step.import_id is not None and step.import_id == booking.step_at(booking.number).import_id
    return (is_shown_to_instructors(history, step) or _is_handover(history, step)) and not is_first_import


def _is_handover(history: RequestHistory, step: BookingStep) -> bool:
    """Return whether some meetings of a published term get other instructors."""
    old, new = step.before.requirements, step.after.requirements
    # A list that gains a column of accounts tells its lecturers nothing new.
    if not history.is_published(step.after.term.name, step.seq) or (step.import_id and not old.instructors):
        return False
    return bool(handed_over_meetings(old, new, step.after.calendar))


def _notices_for_instructor(
    history: RequestHistory, account: str, causes: list[BookingStep], replacements: list[Booking], last_seq: int
) -> list[Notice]:
    """Return the notices about an instructor's own meetings."""
    now, own_causes = history.moment(last_seq), [personal_step(step, account) for step in causes]
    change = BookingStep(own_causes[0].before, own_causes[0].after.at(last_seq))
    if any(_is_handover(history, step) for step in causes):
        gained, lost = _handed_over_to_and_from(account, change, now)
        if gained or lost:
            return [Notice(HANDED_OVER, change, own_causes, gained, lost)]
    if change.before.row != change.after.row or (notice := _build_notice(own_causes, last_seq, now)) is None:
        return []
    own_causes = [step for step in own_causes if is_shown_to_instructors(history, step)]
    notices = [notice._replace(causes=own_causes)] if own_causes else []
    # An import makes some changes by releasing a booking and making others. That does not cancel the class.
    if notices and (replacements := [booking for booking in replacements if booking.state == CONFIRMED]):
        changes = [BookingStep(change.before, PersonalBooking(new, account)) for new in replacements]
        changes = [each for each in changes if account in each.after.requirements.instructors]
        notices = [Notice(CHANGED, each, own_causes) for each in changes if each.after.to_state().meetings]
    return [each for each in notices if each.kind == CANCELLED or _changes_meetings(each.change, now)]


def _handed_over_to_and_from(account: str, change: BookingStep, now: Moment) -> tuple[Times, Times]:
    """Return the upcoming meetings that an instructor has taken over, and those that they no longer teach."""
    before, after = change
    state = Booking.to_state(after)  # with the meetings of all instructors
    upcoming = without_ended_meetings(state._replace(released=NEVER) if after.state == DENIED else state, now).meetings
    old = taught_meetings(carry_instructors(before.requirements, after.requirements, after.calendar), account)
    new = taught_meetings(after.requirements, account)
    return upcoming & (new - old), upcoming & (old - new)


def _changes_meetings(change: BookingStep, now: Moment) -> bool:
    effects = net_effect(change, now), effect_of_new_dates(change, now)
    return any(effect.removed or effect.added or effect.moved for effect in effects)


def _steps_of_term_closing(history: RequestHistory, seq: int) -> Iterator[BookingStep]:
    """Yield a step for each booking that loses meetings. A term usually closes after its last one."""
    for term in history.terms.values():
        if term.closed_seq == seq:
            bookings = history.bookings(term.name, [CLOSED])
            yield from (booking.step_at(seq) for booking in bookings if booking.dropped_times)


def _steps_of_new_dates(history: RequestHistory, seq: int) -> Iterator[BookingStep]:
    """Yield a step for each confirmed booking whose meetings change with its term's dates."""
    [term] = (term for term in history.terms.values() if seq in term.date_change_seqs)
    if term.calendar_at(seq - 1) is None:
        return
    differs_by_hours: dict[Hours, bool] = {}  # thousands of bookings share a few times
    for booking in history.bookings(term.name):
        step = booking.step_at(seq)
        if step.after.state != CONFIRMED:
            continue
        if (hours := step.after.hours) not in differs_by_hours:
            old_meetings, new_meetings = (each.dated_times(Times.of(hours)).occurrences() for each in step)
            differs_by_hours[hours] = old_meetings != new_meetings
        if differs_by_hours[hours]:
            yield step


def effect_of_new_dates(change: BookingStep, now: Moment) -> BookingEffect:
    """Return the upcoming meetings that new dates of the term added or removed, which `net_effect` leaves out."""
    old = change.before.to_state()
    new = old if old.calendar is None else old._replace(calendar=change.after.calendar)
    return effect_between(without_ended_meetings(old, now), without_ended_meetings(new, now))


def _build_notice(causes: list[BookingStep], last_seq: int, now: Moment) -> Notice | None:
    after = causes[0].after.at(last_seq)
    if after.is_pending_request:
        return Notice(REQUESTED, BookingStep(causes[0].before, after), causes)
    # A request that is no longer pending needs no answer.
    causes = [step for step in causes if step.kind != "Reserved"]
    if not causes or max(after.ended_seq, after.cancelled_seq) > causes[-1].seq:  # the recipient ended the booking
        return None
    change = BookingStep(causes[0].before, after)
    kind = _classify_change(change, now)
    return None if kind is None else Notice(kind, change, causes)


def _classify_change(change: BookingStep, now: Moment) -> str | None:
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
    return CHANGED if is_visible(net_effect(change, now)) or is_visible(effect_of_new_dates(change, now)) else None


def is_visible(effect: BookingEffect) -> bool:
    """Return whether people would notice an effect. An import also updates fields that only record a booking's row."""
    old, new = effect.old_requirements, effect.requirements
    has_new_values = (old.seats, old.name, old.needs, old.details) != (new.seats, new.name, new.needs, new.details)
    return bool(effect.removed or effect.added or effect.moved) or has_new_values
