"""The bookings that a person asked for or teaches, and their meetings. Pages, feeds and mail use these."""

from collections.abc import Iterable, Iterator, Sequence

from projections.rooms.domain.effects import BookingState
from projections.rooms.domain.instructors import instructors_of, taught_meetings
from projections.rooms.domain.periods import ALWAYS, NEVER, Times
from projections.rooms.domain.term_calendar import Occurrence
from projections.rooms.history.booking import Booking, BookingStep
from projections.rooms.history.columns import CONFIRMED, DENIED
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.dated_schedule import ScheduledMeeting
from projections.rooms.queries.denial_trace import DenialTrace


class PersonalBooking(Booking):
    """A booking with only one person's meetings in `to_state`, and so in the effects of its steps.

    They are all of its meetings if the person asked for it, and otherwise those that they teach. A denied class
    no longer has the meetings in `superseded`.
    """

    __slots__ = ("account", "superseded")

    def __init__(self, booking: Booking, account: str, superseded: Times = NEVER) -> None:
        super().__init__(booking.history, booking.row, booking.seq)
        self.account = account
        self.superseded = superseded

    def at(self, seq: int) -> PersonalBooking:
        return PersonalBooking(super().at(seq), self.account, self.superseded)

    @property
    def times_of_others(self) -> Times:
        """The meetings that belong to other people, or to a later booking."""
        requirements = self.requirements
        if self.owner == self.account or (self.account in requirements.accounts and not requirements.assignments):
            return self.superseded
        return (ALWAYS - taught_meetings(requirements, self.account)) | self.superseded

    def is_own(self, meeting: Occurrence) -> bool:
        """Return whether a meeting is this person's, or would be if it had not been cancelled."""
        return self.account in (self.owner, *instructors_of(self.requirements, meeting, self.calendar))

    def is_own_part(self, part: ScheduledMeeting) -> bool:
        """Like `is_own`, also for a former time. A meeting takes its instructors along to its new time."""
        change = part.change
        new_time = change.to if change is not None and change.request == part.request else None
        return self.is_own(new_time or Occurrence(part.day, part.start, part.end))

    @property
    def denied_times(self) -> Times:
        """The meetings that a denied class still has, with any instructor."""
        return Times.of(self.hours) - self.superseded

    def to_state(self) -> BookingState:
        state = super().to_state()
        if self.state == DENIED:  # the class still takes place, without a room
            state = state._replace(released=NEVER)
        others = self.times_of_others
        return state._replace(released=state.released | others) if others else state

    def own_meetings(self) -> list[Occurrence]:
        """Return the person's meetings in order, with or without a room. A pending request has those it asks for."""
        state = self.at(min(self.seq, self.term.last_seq or self.seq)).to_state()  # closing a term ends its bookings
        return state.dated_times(state.meetings - self.dropped_times).occurrences()


def limited_to(booking: Booking, times: Times) -> PersonalBooking:
    """Return a booking, or a person's view of it, with only the meetings in `times`."""
    account = booking.account if isinstance(booking, PersonalBooking) else booking.owner
    return PersonalBooking(booking, account, ALWAYS - times)


def personal_step(step: BookingStep, account: str) -> BookingStep:
    return BookingStep(PersonalBooking(step.before, account), PersonalBooking(step.after, account))


def personal_bookings(history: RequestHistory, account: str) -> list[PersonalBooking]:
    """Return a person's own requests, and their classes in published terms, in all states and oldest first."""
    bookings = {booking.number: booking for booking in history.bookings_of_owner(account)}
    for booking in history.bookings_of_instructor(account):
        if history.is_published(booking.term.name):
            bookings[booking.number] = booking
    return [PersonalBooking(bookings[number], account) for number in sorted(bookings)]


def scheduled_among(history: RequestHistory, bookings: Iterable[PersonalBooking]) -> list[PersonalBooking]:
    """Return the bookings that have meetings: those in force, with or without a room, and those that have met."""
    bookings = list(bookings)
    superseded = DenialTrace.around(history, bookings).superseded_meetings()
    scheduled = []
    for booking in bookings:
        if booking.state == CONFIRMED or (booking.release and booking.to_state().meetings):
            scheduled.append(booking)
        elif booking.row in superseded:
            denial = PersonalBooking(booking, booking.account, superseded[booking.row])
            if denial.to_state().meetings:
                scheduled.append(denial)
    return scheduled


def seen_among(history: RequestHistory, bookings: Sequence[PersonalBooking]) -> Iterator[PersonalBooking]:
    """Yield the bookings that have or once had dated meetings in a person's week."""
    superseded = DenialTrace.around(history, bookings).superseded_meetings()
    for booking in bookings:
        if booking.calendar is None:
            continue
        if booking.row in superseded:
            yield PersonalBooking(booking, booking.account, superseded[booking.row])
        elif booking.confirmed_seq or booking.is_pending_request:
            yield booking


def is_shown_to_instructors(history: RequestHistory, step: BookingStep) -> bool:
    """Return whether a change and its reason may appear on an instructor's page and in their mail."""
    if not history.is_published(step.after.term.name, step.seq):
        return False
    if step.kind != "Corrected" or step.after.state == DENIED:
        return True
    # The reason for new accounts or details is written for staff, and is often about a colleague.
    before, after = step
    if (before.hours, before.placements) == (after.hours, after.placements):
        return False
    if not (before.requirements.assignments or after.requirements.assignments):
        return True
    effect = step.effect()
    return bool(effect.removed or effect.added or effect.moved)
