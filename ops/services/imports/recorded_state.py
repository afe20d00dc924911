"""A term's state as the history records it, so that a list can be compared without replaying the log.

The servers' own state forgets a closed term, and cannot be rebuilt without the cluster's configuration.
"""

from collections.abc import Iterator
from typing import Final

from projections.rooms.domain.meeting_times import is_weekly
from projections.rooms.domain.periods import Times
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.history import store
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CONFIRMED, DENIED, EXPIRED, HELD, REJECTED, RELEASED
from projections.rooms.state import outcomes
from projections.rooms.state.outcomes import TransactionOutcome
from projections.rooms.state.term import SplitAllocation, Term, TransactionKey
from projections.rooms.state.write_model import WriteModel

_ENDINGS: Final = {
    CONFIRMED: outcomes.CONFIRMED,
    RELEASED: outcomes.CONFIRMED,
    DENIED: outcomes.DENIED,
    REJECTED: outcomes.REJECTED,
    EXPIRED: outcomes.EXPIRED,
}


class RecordedState(WriteModel):
    """The finished requests of one `term`, now or just before it was closed, except those of requesters.

    It serves `ListComparison`, but cannot decide commands, because it does not know which rooms are free.
    """

    def __init__(self, history: store.RequestHistory, term: str) -> None:
        super().__init__()
        record = history.terms[term]
        seq = record.last_seq or history.seq
        self.directory = history.directory
        self.programs = dict(history.programs)
        self.term = Term(term, 0, record.catalog_at(seq))
        if (calendar := record.calendar_at(seq)) is not None:
            self.term.set_calendar(calendar, ())
        self.add_term(self.term)
        self.last_change_seq = record.opened_seq
        self._outcomes: dict[TransactionKey, TransactionOutcome] = {}
        for booking in history.bookings(term):
            self._add_booking(booking.at(seq))

    def find_outcome(self, faculty_id: int, request_id: str | bytes) -> TransactionOutcome | None:
        return self._outcomes.get((faculty_id, request_id))

    def outcomes_in(self, term: Term) -> Iterator[tuple[TransactionKey, TransactionOutcome]]:
        return iter(self._outcomes.items())

    def _add_booking(self, booking: Booking) -> None:
        if booking.state == HELD or booking.owner:
            return
        key = booking.faculty_id, request_id_of(booking.transaction_id)
        parameters = booking.parameters
        classrooms, labs, mobile = booking.proposed_rooms if booking.confirmed_seq else ((), (), ())
        self.last_change_seq = max(
            self.last_change_seq, booking.answered_seq, booking.ended_seq, *booking.revision_seqs
        )
        is_corrected = bool(booking.revision_seqs)
        self._outcomes[key] = TransactionOutcome(
            ending=_ENDINGS[booking.state],
            seq=booking.answered_seq,
            program_id=booking.program_id,
            term=self.term.number,
            asked_classrooms=parameters.classrooms,
            asked_labs=parameters.labs,
            partial=parameters.partial,
            classrooms=classrooms,
            labs=labs,
            mobile=mobile,
            released_seq=booking.ended_seq if booking.state == RELEASED else 0,
            fit=booking.requirements,
            now=booking.rooms if is_corrected else None,
        )
        if is_corrected:
            self.term.requested[key] = booking.at(0).requirements
        if past := booking.past_placements:
            self.term.past[key] = SplitAllocation(past, is_weekly(booking.hours))
        if is_corrected and booking.state == CONFIRMED:
            all_times = Times.of(booking.hours)
            if partial := tuple(placement for placement in booking.placements if placement.times != all_times):
                self.term.split[key] = SplitAllocation(partial, is_weekly(booking.hours))
