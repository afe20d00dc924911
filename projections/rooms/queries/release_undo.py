"""Compute the reinstatement that reverses a release, and the release that reverses a reinstatement."""

from typing import Final

from projections.rooms.commands import Reinstate, Release
from projections.rooms.domain.ended_meetings import meetings_ending_in, times_between
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.partial_undo import without_changes_during
from projections.rooms.domain.periods import ALWAYS, NEVER, Times
from projections.rooms.domain.term_calendar import exchanges_of
from projections.rooms.events import Reinstated, Released
from projections.rooms.history.booking import Booking, BookingStep
from projections.rooms.history.columns import CONFIRMED
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.import_changes import section_keys_by_kind
from projections.rooms.queries.undo import (
    MeetingsEnded,
    UndoRefused,
    follows_reinstatement,
    state_in_current_term,
    state_without_later_list_notes,
)

RELEASE_EVENTS: Final = Released.__name__, Reinstated.__name__


class AlreadyUndone(UndoRefused):
    """Raised if event `conflict` has already reversed a release or a reinstatement."""


class IrreversibleRelease(UndoRefused):
    """Raised for a release that was logged before format level 7."""


class BookedAgain(UndoRefused):
    """Raised if the request with the number `conflict` has taken the place of a released booking."""


class DaysExchanged(UndoRefused):
    """Raised if event `conflict` has added, changed or removed an exchange of days since a release."""


def release_step_at(history: RequestHistory, seq: int) -> BookingStep | None:
    """Return the step of event `seq` if that is a release or a reinstatement."""
    if 0 < seq <= history.seq and history.event_type(seq) in RELEASE_EVENTS:
        return history.steps_at(seq)[0]
    return None


def can_undo_release(booking: Booking) -> bool:
    """Return whether a booking's release can be undone, provided that its rooms are still available."""
    if not booking.has_reversible_release or booking.term.closed_seq is not None:
        return False
    return _find_later_exchange(booking) is None and _find_replacement(booking) is None


def inverse_of_release(step: BookingStep, actor: str, reason: str, now: Moment | None = None) -> Reinstate:
    """Return the command that reverses a release. The primary checks the rooms. Raises UndoRefused.

    With `now`, the meetings that would have ended since the release stay cancelled.
    """
    booking = _current_booking(step)
    if booking.ended_seq != step.seq:
        later_seq = next(later.seq for later in booking.timeline() if later.seq > step.seq)
        raise AlreadyUndone(f"event {step.seq} was already undone by event {later_seq}", later_seq)
    if not booking.has_reversible_release:
        raise IrreversibleRelease(
            f"event {step.seq} released {booking.name} before the upgrade was finished, and cannot be undone; "
            "request the rooms again instead"
        )
    if (replacement := _find_replacement(booking)) is not None:
        raise BookedAgain(
            f"event {step.seq} cannot be undone: {replacement.name} was booked again; "
            f"release that booking ({replacement.transaction_id}) first",
            replacement.number,
        )
    if (exchange_seq := _find_later_exchange(booking)) is not None:
        raise DaysExchanged(
            f"event {step.seq} cannot be undone: event {exchange_seq} has changed the term's exchanged days; "
            "request the rooms again instead",
            exchange_seq,
        )
    command = Reinstate(booking.transaction_id, booking.faculty_id, actor, reason, step.seq)
    released = booking.to_state()
    returning = released._replace(released=NEVER).meetings - released.meetings
    missed = returning & meetings_ending_in(booking.requirements, _period_since(step, now))
    if not missed:
        return command
    if missed == returning:
        raise MeetingsEnded(f"all meetings that event {step.seq} released have ended")
    return command._replace(at=(ALWAYS - missed).periods())


def inverse_of_reinstatement(step: BookingStep, actor: str, reason: str, now: Moment | None = None) -> Release:
    """Return the command that repeats the release which a reinstatement reversed. Raises UndoRefused.

    With `now`, the meetings that have ended since the reinstatement keep their rooms.
    """
    booking = _current_booking(step)
    history = booking.history
    if later_seq := next((later.seq for later in booking.timeline() if _is_release_after(later, step.seq)), 0):
        raise AlreadyUndone(
            f"event {step.seq} was already undone: event {later_seq} released {booking.name}", later_seq
        )
    period = _period_since(step, now)
    next_step = booking.step_at(step.seq + 1)
    is_continued = next_step.seq in booking.revision_seqs and follows_reinstatement(next_step)
    reinstated = next_step.after if is_continued else step.after
    former = state_in_current_term(reinstated)
    if without_changes_during(state_without_later_list_notes(booking, reinstated.seq), former, period) != former:
        conflict = booking.revision_seqs[-1]
        raise UndoRefused(f"event {step.seq} cannot be undone: event {conflict} changed {booking.name} again", conflict)

    release = step.before.release
    is_undo = release is not None and release.is_undo
    command = Release(booking.transaction_id, booking.faculty_id, actor, reason, is_undo=is_undo, read_seq=history.seq)
    meetings = booking.to_state().meetings
    times = step.before.to_state().released - (meetings & meetings_ending_in(booking.requirements, period))
    if meetings and not meetings.overlaps(times):
        raise MeetingsEnded(f"all meetings that event {step.seq} reinstated have ended")
    return command if times == ALWAYS else command._replace(at=times.periods())


def _is_release_after(step: BookingStep, seq: int) -> bool:
    return step.seq > seq and step.kind == Released.__name__


def _current_booking(step: BookingStep) -> Booking:
    """Return the booking of a step as it is now. Raises UndoRefused if its term is closed."""
    term = step.after.term
    if term.closed_seq is not None:
        raise UndoRefused(f"term {term.name} was closed by event {term.closed_seq}", term.closed_seq)
    return step.after.at(step.after.history.seq)


def _period_since(step: BookingStep, now: Moment | None) -> Times:
    history = step.after.history
    return times_between(history.moment(step.seq), now, step.after.term.calendar_at(history.seq))


def _find_later_exchange(released: Booking) -> int | None:
    """Return the first event that changed the term's exchanges after a release. The servers forget it then."""
    term = released.term
    exchanges = exchanges_of(term.calendar_at(released.ended_seq))
    later_seqs = (seq for seq in term.date_change_seqs if seq > released.ended_seq)
    return next((seq for seq in later_seqs if exchanges_of(term.calendar_at(seq)) != exchanges), None)


def _find_replacement(released: Booking) -> Booking | None:
    """Return a booking that has taken the place of a released one, so that the class would otherwise meet twice."""
    history = released.history
    assert isinstance(history, RequestHistory)
    candidates = [*history.successors_of([released]), *released.replaced_bookings]
    sections = section_keys_by_kind(released)
    for other in history.candidates_by_name(released.term.name, [*released.registered_names, released.name]):
        # A program may have many bookings under one name, whereas a list's section may return at other times.
        is_listed = released.requirements.has_list_row and other.requirements.has_list_row
        has_same_times = Times.of(other.hours).overlaps(Times.of(released.hours))
        if (is_listed or has_same_times) and not sections.isdisjoint(section_keys_by_kind(other)):
            candidates.append(other)
    for other in candidates:
        existed_before = other.at(released.ended_seq).reported_state == CONFIRMED
        if other.reported_state == CONFIRMED and not existed_before:
            return other
    return None
