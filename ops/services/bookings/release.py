"""Release a booking or some of its rooms, end its series, or cancel some of its meetings."""

from dataclasses import dataclass, field

from ops.services.bookings.attempts import Attempt
from ops.services.bookings.booking_editor import build_release_command, release_needs_calendar
from ops.services.bookings.change import confirmed_state, find_booking
from ops.services.bookings.correction_scope import CorrectionScope, InvalidCorrection
from ops.services.days import DayRange
from ops.services.errors import InvalidInput
from ops.services.plans import Actor, CommandPlan, ReadHistory
from projections.rooms.commands import CorrectPlacements, Release
from projections.rooms.domain.meeting_times import Hours
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import RELEASED
from projections.rooms.queries.effects import current_booking


class AlreadyCancelled(InvalidCorrection):
    """The booking has no meeting on these days, but an earlier version of it had."""


@dataclass(kw_only=True)
class BookingRelease:
    """The part of a booking to release: by default, all its rooms from now on. `term` is that of `rooms`."""

    days: DayRange = field(default_factory=DayRange)
    during: Hours = ()
    rooms: tuple[str, ...] = ()
    term: str | None = None

    @property
    def is_cancellation(self) -> bool:
        """Whether it may leave meetings from today on, and so depends on the booking's meetings."""
        return release_needs_calendar(CorrectionScope.of(self.days, self.during))


def plan_release(
    read_history: ReadHistory,
    actor: Actor,
    key: tuple[int, str],
    release: BookingRelease,
    attempt: Attempt,
    *,
    checks_first_day: bool = True,
) -> CommandPlan[Release | CorrectPlacements]:
    """Plan a release of the booking with this faculty and id. Raises InvalidInput or Forbidden.

    Without `checks_first_day`, only a cancellation reads the history. The primary can decide any other release alone.
    """
    faculty_id, booking_id = key
    role, logged_actor = actor.roles_for_booking(faculty_id)
    if attempt.reason is None and role.kind == "operator":
        raise InvalidInput("reason", "invalid_input.reason_required")
    scope = CorrectionScope.of(release.days, release.during)

    if release.is_cancellation:
        history = read_history()
        booking = find_booking(history, key)
        empty = attempt.empty_correction(release.term or booking.term.name, logged_actor, history.seq)
        if booking.state == RELEASED and not release.rooms:
            # Cancelling its last meeting may have released it. The primary then repeats that reply.
            return CommandPlan(
                Release(booking_id, faculty_id, empty.actor, empty.reason, read_seq=empty.read_seq), role
            )
        command, problem = attempt.build(empty, release.days, lambda: _cancel(empty, booking, scope, release.rooms))
        return CommandPlan(command, role, problem=problem)
    term, state, seq = "", None, 0
    if checks_first_day:
        history = read_history()
        term, state = current_booking(history, *key) or ("", None)
        seq = history.seq
    empty = attempt.empty_correction(release.term or term, logged_actor, seq)
    empty = empty._replace(read_seq=attempt.read_seq or 0)  # it is valid whatever has changed since
    command, problem = attempt.build(
        empty, release.days, lambda: build_release_command(empty, key, state, scope, release.rooms)
    )
    return CommandPlan(command, role, problem=problem)


def _cancel(
    empty: CorrectPlacements, booking: Booking, scope: CorrectionScope, rooms: tuple[str, ...]
) -> Release | CorrectPlacements:
    try:
        return build_release_command(empty, booking.key, confirmed_state(booking), scope, rooms)
    except InvalidCorrection as error:
        if error.code == "no_meeting" and booking.revision_seqs:
            times = scope.resolve_times(booking.calendar).times
            if any(step.after.to_state().meetings.overlaps(times) for step in booking.timeline()):
                raise AlreadyCancelled(error.code, error.values, error.suggestion) from None
        raise
