"""Who may read which personal data. `Reader.may_read` decides, by the classes of `personal_data`.

A *note* is free text that a lecturer wrote: a detail of their request, or their reason for a cancellation.
"""

from functools import lru_cache
from typing import Any, Final, NamedTuple

from projections.rooms.directory.events import PersonRemoved
from projections.rooms.domain.effects import BookingEffect
from projections.rooms.domain.instructors import carry_instructors, taught_meetings
from projections.rooms.domain.periods import union
from projections.rooms.domain.requirements import NamedTexts, Requirements
from projections.rooms.domain.term_rules import DECLINED, REQUESTER_ROLE, Rejection, owner_of
from projections.rooms.history.booking import Booking, BookingStep
from projections.rooms.history.records import RequestParameters
from projections.rooms.history.store import RequestHistory
from projections.rooms.personal_data import DETAILS, FIELDS, NOT_PERSONAL, TEXT, TITLE, DataClass

_EMPTY_STAFF_FIELDS: Final = {
    name: Requirements._field_defaults[name]
    for name, content in FIELDS[Requirements].items()
    if content not in (NOT_PERSONAL, TITLE, DETAILS)
}
"""Defaults for the fields of a booking that only staff may read, such as the instructors' accounts."""


class Reader(NamedTuple):
    """A person or token that reads the history. With the defaults, it is a visitor.

    - `account`: the name under which the reader's own requests and notes are kept, if any
    - `faculty_ids`: the faculties whose lecturers' notes a member of staff may read
    """

    account: str = ""
    is_staff: bool = False
    faculty_ids: frozenset[int] = frozenset()
    reads_everything: bool = False

    def may_read(self, data_class: DataClass, step: BookingStep) -> bool:
        """Return whether the reader may see the data of this class that a step recorded.

        Lecturers get only their own bookings to ask about (`personal_bookings`).
        """
        if self.reads_everything or data_class in (TITLE, NOT_PERSONAL):
            return True
        is_by_lecturer = step.role == REQUESTER_ROLE
        if self.is_staff:
            is_note = is_by_lecturer and data_class is TEXT
            if not is_note or step.after.faculty_id in self.faculty_ids:
                return True
        history = step.after.history
        assert isinstance(history, RequestHistory)
        # After a removal, the address may have a new holder.
        if not self.account or step.seq < _last_removal(history, self.account):
            return False
        if is_by_lecturer:
            return owner_of(step.person or "") == self.account
        return data_class is TEXT and has_reason_for_lecturer(history, step, self.account)

    def may_read_term(self, history: RequestHistory, term: str, at: int | None = None) -> bool:
        """Return whether the reader may see a term's timetable, now or as it was after event `at`."""
        return self.is_staff or (history.is_published(term) and history.is_published(term, at))

    def may_read_event_reason(self, history: RequestHistory, seq: int) -> bool:
        """Return whether a member of staff may see the reason of an event."""
        # Other events have no note, and may have thousands of steps.
        return not history.is_by_requester(seq) or all(self.may_read(TEXT, step) for step in history.steps_at(seq))

    def reason_of(self, step: BookingStep) -> str | None:
        return step.reason if self.may_read(TEXT, step) else None

    def details_of(self, booking: Booking) -> NamedTexts:
        details = booking.requirements.details
        if not details or (self.is_staff and not booking.owner):
            return details
        # An edited note still counts as the lecturer's, but the lecturer does not get what staff wrote for staff.
        request = booking.step_at(booking.number)
        visible = []
        for name, text in details:
            data_class = DETAILS.class_of(name)
            is_for_reader = self.is_staff or data_class is TITLE or (name, text) in request.after.requirements.details
            if is_for_reader and self.may_read(data_class, request):
                visible.append((name, text))
        return tuple(visible)

    def view(self, booking: Booking) -> Booking:
        """Return a booking whose values and timeline lack what the reader may not see. It is only for display."""
        return booking if self.reads_everything else _VisibleBooking(booking, self)

    def view_step(self, step: BookingStep) -> BookingStep:
        return self.view(step.after).step_at(step.seq)


VISITOR: Final = Reader()
UNRESTRICTED: Final = Reader(is_staff=True, reads_everything=True)


def _last_removal(history: RequestHistory, account: str) -> int:
    """Return the latest event that removed an account, or 0."""
    generation = history.directory.person(account).access_generation
    return generation and _find_last_removal(history, account, generation)


@lru_cache(maxsize=1_024)  # the search reads the whole history, and each removal begins a new generation
def _find_last_removal(history: RequestHistory, account: str, _generation: int) -> int:
    for seq in history.event_seqs(types=[PersonRemoved.__name__]):
        if (summary := history.event_summary(seq)) and ("account", account) in summary.body:
            return seq
    return 0


def has_reason_for_lecturer(history: RequestHistory, step: BookingStep, account: str) -> bool:
    """Return whether staff wrote a step's reason about a lecturer's request, or a meeting that they taught then."""
    step = history.booking(step.after.row).step_at(step.seq)  # a view may lack accounts or meetings
    booking = step.after
    if step.role == REQUESTER_ROLE or step.kind not in ("Rejected", "Corrected", "Released"):
        return False
    if step.kind == "Rejected":
        return booking.rejection is not None and booking.rejection.cause == DECLINED and account == booking.owner
    return account in lecturers_who_read_reason(
        booking.owner,
        step.effect(),
        booking_count=len(history.rows_at(step.seq)),
        changes_closures=any(change.seq == step.seq for change in booking.term.closure_changes),
    )


def lecturers_who_read_reason(
    owner: str, effect: BookingEffect, *, booking_count: int = 1, changes_closures: bool = False
) -> set[str]:
    """Return the accounts that may read the reason of staff for a change to a booking, which `owner` requested.

    The change may be logged or only previewed. The reason for a closure or a swap may concern other people.
    """
    if changes_closures or booking_count != 1:
        return set()
    readers = {owner} if owner else set()
    old = effect.old_requirements
    # If the change also assigns instructors, its added meetings count as those of the previous ones.
    carried = carry_instructors(old, effect.requirements, effect.calendar)
    for requirements, groups in ((old, effect.removed), (old, effect.moved), (carried, effect.added)):
        changed_times = union(group.when.times for group in groups)
        for account in requirements.instructors:
            if changed_times.overlaps(taught_meetings(requirements, account)):
                readers.add(account)
    return readers


def withhold_notes(history: RequestHistory, reader: Reader, event: dict[str, Any]) -> None:
    """Remove from an exported event the notes that a member of staff may not read."""
    assert reader.is_staff, "only staff may read events"
    body = event["body"]
    if not reader.may_read_event_reason(history, event["seq"]):
        body.pop("reason", None)
    for step in history.steps_at(event["seq"]):
        for fields in (body, *body.get("amendments", ())):
            if fields.get("details") and (fields["faculty_id"], fields["transaction_id"]) == step.after.key:
                fields["details"] = dict(reader.details_of(step.after))
                if not fields["details"]:
                    del fields["details"]


class _VisibleBooking(Booking):
    __slots__ = ("_complete", "reader")

    def __init__(self, booking: Booking, reader: Reader) -> None:
        super().__init__(booking.history, booking.row, booking.seq)
        self._complete = booking
        self.reader = reader

    def at(self, seq: int) -> Booking:
        return _VisibleBooking(self._complete.at(seq), self.reader)

    def step_at(self, seq: int) -> BookingStep:
        return _VisibleStep(self.at(seq - 1), self.at(seq))

    @property
    def completion_seq(self) -> int:
        return self._complete.completion_seq

    @property
    def parameters(self) -> RequestParameters:
        if self._parameters is None:
            parameters = self._complete.parameters
            if parameters.fit is not None and (self.owner or not self.reader.is_staff):
                withheld = {} if self.reader.is_staff else _EMPTY_STAFF_FIELDS
                details = self.reader.details_of(self._complete)
                parameters = parameters._replace(fit=parameters.fit._replace(details=details, **withheld))
            self._parameters = parameters
        return self._parameters

    @property
    def rejection(self) -> Rejection | None:
        rejection = self._complete.rejection
        if rejection is None or self.reader.may_read(TEXT, self._complete.step_at(self.answered_seq)):
            return rejection
        return rejection._replace(reason="")


class _VisibleStep(BookingStep):
    @property
    def reason(self) -> str | None:
        assert isinstance(self.after, _VisibleBooking)
        return super().reason if self.after.reader.may_read(TEXT, self) else None
