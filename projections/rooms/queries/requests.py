"""Query the lifecycle of requests: what was requested, what was proposed and how it ended."""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from datetime import date
from itertools import chain, islice
from typing import NamedTuple

from es.name_validation import fold_for_search
from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.requirements import ANY, Requirements, display_name, section_name
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import DENIED, EXPIRED, REJECTED, RELEASED
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.request_schedules import room_ids_of
from projections.rooms.queries.visibility import UNRESTRICTED, Reader


class EventTime(NamedTuple):
    """An event's sequence number and log time."""

    seq: int
    ts_us: int


class EndEvent(NamedTuple):
    """The event that ended a proposal or allocation: a release with its reason, or the closing of the term."""

    seq: int
    ts_us: int
    actor: str
    reason: str | None


class CorrectionEvent(NamedTuple):
    """An event that moved a request from `room` to `to`, or released `room` if `to` is None.

    `room` is empty if the request had none.
    """

    seq: int
    ts_us: int
    actor: str
    reason: str
    room: str
    to: str | None


class RequestLifecycle(NamedTuple):
    """The lifecycle of one request. Fields for steps that did not happen are None.

    number                     the sequence number of the deciding event; unlike a transaction id, it is never reused
    program                    the registered name
    asked_as                   the name used in the request, or None if it is the same
    classrooms, labs, mobile   the ids of the proposed rooms, even if the proposal was not accepted
    fit                        the requirements for each room, if any, including amendments
    now                        the rooms after corrections, if there were any; for a query with `today`, from then on
    decided                    when the rooms were proposed or the request was denied
    deadline_us                the deadline for answering the proposal
    answered                   when the faculty answered or the proposal expired
    ended                      when the rooms were released or the term was closed
    """

    number: int
    transaction_id: str
    result: str
    faculty_id: int
    faculty: str
    program_id: int
    program: str
    asked_as: str | None
    term: str
    asked_classrooms: int
    asked_labs: int
    partial: bool
    classrooms: Sequence[str]
    labs: Sequence[str]
    mobile: Sequence[str]
    decided: EventTime
    deadline_us: int | None
    answered: EventTime | None
    ended: EndEvent | None
    fit: Requirements | None = None
    now: Sequence[str] | None = None
    corrections: Sequence[CorrectionEvent] = ()

    @property
    def rooms(self) -> Sequence[str]:
        """The request's current or last rooms."""
        return (*self.classrooms, *self.mobile, *self.labs) if self.now is None else self.now

    @property
    def is_restorable(self) -> bool:
        """Whether it counts as released only because a correction, which can be undone, cancelled all its meetings."""
        return self.result == RELEASED and self.ended is None

    @property
    def display_label(self) -> str:
        """The display name: the program, followed by its section if it has one (`Física 02`)."""
        return display_name(self.program, self.fit)

    @property
    def requirements(self) -> Requirements:
        return self.fit or ANY

    @property
    def names(self) -> tuple[str, ...]:
        """The display name, followed by the names of cross-listed sections."""
        return self.display_label, *self.requirements.also

    @property
    def group(self) -> str:
        """The section, or an empty string if the request named none."""
        return self.fit.group if self.fit else ""

    @property
    def details(self) -> Mapping[str, str]:
        return dict(self.fit.details) if self.fit else {}

    @property
    def hours(self) -> Hours:
        """The meeting times; empty for the whole week."""
        return self.fit.times if self.fit else ()


def contains_text(
    search_text: str, programs: Iterable[str], requirements: Requirements, in_details: bool = True
) -> bool:
    """Return whether folded text occurs in a section's names or details. `programs` are its program's spellings."""
    names = (section_name(program, requirements.group) for program in programs)
    texts = *names, *requirements.further_names, *(text for _, text in requirements.details if in_details)
    return any(search_text in fold_for_search(text) for text in texts)


def search_bookings(
    history: RequestHistory,
    *,
    faculty_ids: Collection[int] | None = None,
    program: str | None = None,
    term: str | None = None,
    results: Collection[str] | None = None,
    before: int | None = None,
    limit: int = 50,
    text: str | None = None,
    among: Iterable[Booking] | None = None,
    reader: Reader = UNRESTRICTED,
) -> list[Booking]:
    """Return up to `limit` matching requests as `reader` sees them, newest first.

    program   a substring of the registered, displayed or a cross-listed name, ignoring case and accents
    text      the same, or a substring of any detail
    before    only requests with a smaller number
    among     only these bookings
    """
    wanted_name = fold_for_search(program or "")
    wanted_text = fold_for_search(text or "")

    def matches(booking: Booking) -> bool:
        if faculty_ids is not None and booking.faculty_id not in faculty_ids:
            return False
        programs = {booking.sent_program, booking.program}
        if wanted_name and not contains_text(wanted_name, programs, booking.requirements, in_details=False):
            return False
        return not wanted_text or contains_text(wanted_text, programs, reader.view(booking).requirements)

    def is_in_scope(booking: Booking) -> bool:
        has_result = results is None or booking.reported_state in results
        return has_result and term in (None, booking.term.name) and (before is None or booking.number < before)

    if among is None:
        bookings = history.search(matches, term, results, before)
    else:
        newest_first = sorted(filter(is_in_scope, among), key=lambda booking: -booking.number)
        bookings = filter(matches, newest_first)
    return list(map(reader.view, islice(bookings, limit)))


class RequestQuery:
    """Look up and search request lifecycles in a `RequestHistory`."""

    def __init__(self, chronicle: RequestHistory) -> None:
        self._history = chronicle

    def lifecycle_of(self, number: int, today: date | None = None) -> RequestLifecycle | None:
        """Return the request with this number, or None."""
        booking = self._history.find_booking(number)
        return None if booking is None else self._build_lifecycle(booking, today)

    def find_by_id(self, transaction_id: str, today: date | None = None) -> Sequence[RequestLifecycle]:
        """Return all requests with this transaction id, which can recur across faculties and terms."""
        return [self._build_lifecycle(booking, today) for booking in self._history.bookings_with_id(transaction_id)]

    def numbers_by_id(self, transaction_ids: Iterable[str]) -> Mapping[tuple[int, str], int]:
        """Return the number of the first request with each of these ids, by faculty id and transaction id."""
        rows = chain.from_iterable(self._history.rows_by_id(transaction_ids).values())
        return {booking.key: booking.number for booking in map(self._history.booking, sorted(rows, reverse=True))}

    def search(
        self,
        *,
        faculty_ids: Collection[int] | None = None,
        program: str | None = None,
        term: str | None = None,
        results: Collection[str] | None = None,
        before: int | None = None,
        limit: int = 50,
        text: str | None = None,
        today: date | None = None,
        among: Iterable[Booking] | None = None,
    ) -> Sequence[RequestLifecycle]:
        """Return the lifecycles of the bookings that `search_bookings` finds."""
        bookings = search_bookings(
            self._history,
            faculty_ids=faculty_ids,
            program=program,
            term=term,
            results=results,
            before=before,
            limit=limit,
            text=text,
            among=among,
        )
        return [self._build_lifecycle(booking, today) for booking in bookings]

    def _build_lifecycle(self, booking: Booking, today: date | None) -> RequestLifecycle:
        parameters, names, state = booking.parameters, booking.term.catalog.names, booking.state
        classrooms, labs, mobile_labs = map(names, booking.proposed_rooms)
        end = booking.ending_step()
        is_answered = booking.confirmed_seq or state in (REJECTED, EXPIRED)
        return RequestLifecycle(
            number=booking.number,
            transaction_id=booking.transaction_id,
            result=booking.reported_state,
            faculty_id=booking.faculty_id,
            faculty=booking.faculty,
            program_id=booking.program_id,
            program=booking.program,
            asked_as=None if booking.sent_program == booking.program else booking.sent_program,
            term=parameters.term,
            asked_classrooms=parameters.classrooms,
            asked_labs=parameters.labs,
            partial=parameters.partial,
            classrooms=classrooms,
            labs=labs,
            mobile=mobile_labs,
            decided=self._event_time(booking.number),
            deadline_us=None if state == DENIED else booking.deadline_us,
            answered=self._event_time(booking.answered_seq) if is_answered else None,
            ended=None if end is None else EndEvent(end.seq, end.ts_us, end.actor, end.reason),
            fit=parameters.fit,
            now=room_ids_of(booking, today) if booking.revision_seqs else None,
            corrections=list(_corrections(booking)) if booking.correction_seqs else (),
        )

    def _event_time(self, seq: int) -> EventTime:
        return EventTime(seq, self._history.ts_us(seq))


def _corrections(booking: Booking) -> Iterator[CorrectionEvent]:
    ids = booking.term.catalog.ids
    for step in map(booking.step_at, booking.correction_seqs):
        for _, _, room, destination in step.moves:
            room_id, to_id = "" if room is None else ids[room], None if destination is None else ids[destination]
            yield CorrectionEvent(step.seq, step.ts_us, step.actor, step.reason or "", room_id, to_id)
