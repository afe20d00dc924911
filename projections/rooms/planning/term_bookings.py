"""The requests of a term as an import sees them: which ones a list made, and with which values."""

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple, TypeAlias

from projections.rooms.domain.booking_kinds import is_exam_booking, is_short_event, list_name_of
from projections.rooms.domain.date_scope import date_scope
from projections.rooms.domain.effects import BookingState
from projections.rooms.domain.headcount import headcount_as_seats
from projections.rooms.domain.meeting_times import Hours, is_weekly
from projections.rooms.domain.origin import KEPT_LATER, Origin
from projections.rooms.domain.periods import NEVER, Times, union
from projections.rooms.domain.questions import with_present_rooms
from projections.rooms.domain.requirements import Requirements, display_name, shown_program
from projections.rooms.domain.term_calendar import Occurrence, times_within_term
from projections.rooms.domain.transaction_ids import request_id_of, transaction_id_of
from projections.rooms.planning.import_ids import TransactionIds, derive_next_id
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.state.outcomes import CONFIRMED, TransactionOutcome
from projections.rooms.state.term import Term, TransactionKey
from projections.rooms.state.write_model import WriteModel

Outcomes: TypeAlias = Sequence[tuple[TransactionKey, TransactionOutcome]]
"""The result of `WriteModel.outcomes_in`, which is too slow to repeat for a large term."""

MeetingsByBooking: TypeAlias = Mapping[tuple[int, str], Times]
"""Some times of each booking, by faculty id and transaction id."""


class RoomSources(NamedTuple):
    """How a booking got its rooms, which are given by catalog position. It may have left some of them since.

    `imported` are those from the latest import that gave it any. `is_outgrown` means that an import moved it out of
    the room that its row still names, because that had too few seats. `accepted_seats` is its enrollment at the latest
    move by hand.
    """

    imported: frozenset[int] = frozenset()
    by_hand: frozenset[int] = frozenset()
    by_closure: frozenset[int] = frozenset()
    is_outgrown: bool = False
    accepted_seats: int = 0


class ImportHistory(NamedTuple):
    """What only the history knows about a term's requests, each named by the event that confirmed or denied it.

    - `withdrawn`: an import released or dismissed them, so they are requested again if their rows return
    - `dismissed`: someone dismissed their denial
    - `amended`: for requests without an origin that an import amended, the values that it last imported. None if
      that is unknown; all their amendments then count as imported
    - `open_denials`: the denials that still need a decision; None if that is unknown
    - `moved`: someone gave them another room, for some or all meetings
    - `undone`: the undo of an import withdrew or dismissed them, so they replace no earlier request
    - `continuable`: the id of each import that its list would continue if it were sent again, by the list's digest
    - `over_capacity`: the faculty id, transaction id and room of each booking that was knowingly given too few seats
    - `room_sources`: how the corrected bookings got their rooms. For these, it takes precedence over `moved`
    - `cancelled_dates`: the moved and dated meetings that were cancelled by hand
    - `unseated`: the meetings that may be waiting for a room, or for a larger one
    - `reassigned`: the moved and dated meetings that were given other instructors by hand
    - `void_answers`: they were edited after someone had answered that the list's values are to be used
    - `edited`: they replace other bookings, and someone has changed them since their import
    - `replaced_states`: for the bookings that await their predecessors' chosen rooms, how the released ones were before
    - `released_meetings`: the meetings whose room a person has released. An import leaves them without one
    - `requested_rooms`: the positions of the rooms that a person asked for by name when booking
    - `last_states`: how the bookings that an import released as missing were before, unless they cannot have had edits
    - `renamed_rooms`: the present name of each renamed room, by the former names that origins and rows may have
    """

    withdrawn: Collection[int] = frozenset()
    dismissed: Collection[int] = frozenset()
    amended: Mapping[int, Requirements] | None = None
    open_denials: Collection[int] | None = None
    moved: Collection[int] = frozenset()
    undone: Collection[int] = frozenset()
    continuable: Mapping[str, str] = frozendict()
    over_capacity: Collection[tuple[int, str, str]] = frozenset()
    room_sources: Mapping[int, RoomSources] = frozendict()
    cancelled_dates: Mapping[int, Collection[Occurrence]] = frozendict()
    unseated: MeetingsByBooking = frozendict()
    void_answers: Collection[int] = frozenset()
    edited: Collection[int] = frozenset()
    last_states: Mapping[int, BookingState] = frozendict()
    replaced_states: Mapping[int, Sequence[BookingState]] = frozendict()
    released_meetings: MeetingsByBooking = frozendict()
    requested_rooms: Mapping[int, Collection[int]] = frozendict()
    reassigned: Mapping[int, Collection[Occurrence]] = frozendict()
    renamed_rooms: Mapping[str, str] = frozendict()


class SupersededAllocation(NamedTuple):
    """An existing allocation that a row changes, replaces or conflicts with."""

    transaction_id: str
    faculty_id: int
    hours: Hours
    rooms: Sequence[str]
    seats: int = 0


@dataclass(slots=True, eq=False)
class TermBooking:
    """A request that has a result. `request` is as it was first sent; a spread one has its headcount as seats.

    `names` and `origin` have the values of its row, or its current values if it was made by hand. `is_interrupted`
    means that it was denied, and that its import stopped after releasing a booking to make room for it.

    `is_moved_by_hand` means that a coming meeting is in a room that someone chose. `is_displaced` means that a closure
    or its own growth moved it, which is no edit. `is_outgrown` is as in `RoomSources`.
    """

    request: ImportedRequest
    outcome: TransactionOutcome
    names: tuple[str, ...]
    origin: Origin
    is_imported: bool
    has_origin: bool = False
    is_moved_by_hand: bool = False
    is_interrupted: bool = False
    is_displaced: bool = False
    is_outgrown: bool = False

    @property
    def displayed_name(self) -> str:
        return display_name(self.request.program, self.outcome.fit)

    @property
    def room_counts(self) -> tuple[int, ...]:
        """The numbers of classrooms and labs in its row."""
        return self.origin.room_counts or self.request.room_counts

    @property
    def is_active(self) -> bool:
        """Whether it was confirmed and has not been released."""
        return self.outcome.ending == CONFIRMED and not self.is_released

    @property
    def is_released(self) -> bool:
        """Whether its rooms were released, or all its meetings were cancelled."""
        return bool(self.outcome.released_seq) or self.outcome.fit.is_cancelled

    @property
    def list_name(self) -> str:
        return list_name_of(self.origin, self.request.requirements) if self.has_origin else ""

    @property
    def is_exam(self) -> bool:
        """Whether it is a short event from a list without classes."""
        return is_exam_booking(self.origin, self.request.requirements)

    @property
    def is_short(self) -> bool:
        """Whether it is a short event, or an exam that has gained a few dates."""
        return is_short_event(self.origin.times) or self.is_exam

    @property
    def was_weekly(self) -> bool:
        """Whether it is a weekly class, or was one until its row came to have only a few weeks."""
        if not self.is_short:
            return True
        return self.origin.is_beside_classes and not is_short_event(self.request.requirements)

    @property
    def is_class(self) -> bool:
        """Like `was_weekly`, but also for a replacement in a class's last weeks, which was never requested for more."""
        return self.was_weekly or (self.origin.is_beside_classes and bool(self.origin.replaces))

    @property
    def may_return_to_named_room(self) -> bool:
        """Whether an import may move it to its row's room, although the row has named that room before."""
        follows_row = self.origin.has_kept_rooms and self.origin.rooms_kept != KEPT_LATER
        return follows_row and not (self.is_moved_by_hand or self.is_outgrown)

    def belongs_to(self, name: str, faculty_id: int) -> bool:
        """Return whether one of its names may be this faculty's. Only an origin records those of further names."""
        index = self.names.index(name)
        members = self.origin.members
        if index == 0:
            return faculty_id == self.request.faculty_id
        return index >= len(members) or faculty_id == members[index][0]

    def rooms(self, term: Term, since: str) -> tuple[str, ...]:
        """Return its rooms, without those that it had only for meetings before `since`."""
        return self.rooms_during(term, date_scope(term.calendar, since).times)

    def rooms_during(self, term: Term, times: Times) -> tuple[str, ...]:
        """Return its rooms at these times, or all its rooms if it does not meet then."""
        return term.catalog.names(self._positions(term, times))

    def set_room_sources(self, sources: RoomSources, term: Term, since: str) -> None:
        coming = date_scope(term.calendar, since).times
        positions = self._positions(term, coming)
        hours = self.outcome.hours
        is_over = not times_within_term(term.calendar, coming, is_weekly(hours)).overlaps(Times.of(hours))
        self.is_moved_by_hand = not is_over and not sources.by_hand.isdisjoint(positions)
        self.is_outgrown = sources.is_outgrown
        self.is_displaced = sources.is_outgrown or not sources.by_closure.isdisjoint(positions)

    def _positions(self, term: Term, scope: Times) -> tuple[int, ...]:
        if not self.is_active:
            return ()
        positions = self.outcome.positions
        if split := term.split.get((self.request.faculty_id, request_id_of(self.request.transaction_id))):
            remaining = times_within_term(term.calendar, scope, is_weekly(self.outcome.hours))
            past_rooms = {room for room, times, _ in split.placements if not times.overlaps(remaining)}
            positions = tuple(room for room in positions if room not in past_rooms) or positions
        return positions

    def past_times(self, term: Term) -> Times:
        """Return the meetings that keep their rooms although it was released."""
        past = term.past.get((self.request.faculty_id, request_id_of(self.request.transaction_id)))
        if past is None:
            return NEVER
        times = union(placement.times for placement in past.placements)
        return times_within_term(term.calendar, times, past.is_weekly)

    def as_superseded(self, term: Term, since: str) -> SupersededAllocation:
        faculty_id, transaction_id = self.request.key
        rooms = self.rooms(term, since)
        return SupersededAllocation(transaction_id, faculty_id, self.outcome.hours, rooms, self.outcome.fit.seats)


def term_bookings(
    state: WriteModel,
    term: Term,
    outcomes: Outcomes,
    rows: Sequence[ImportedRequest],
    history: ImportHistory,
    since: str = "",
) -> list[TermBooking]:
    """Return the active bookings and the imported requests that were denied or released by hand, oldest first."""
    bookings = _build_bookings(state, term, outcomes, rows, history)
    bookings = [booking for booking in bookings if booking.outcome.seq not in history.undone]
    confirmed = {booking.outcome.seq: booking for booking in bookings if booking.outcome.ending == CONFIRMED}
    failed = {booking for booking in bookings if _is_failed_replacement(booking, confirmed)}
    for booking in failed:
        booking.is_interrupted = booking.outcome.seq in (history.open_denials or ())
    bookings = [booking for booking in bookings if booking.is_interrupted or booking not in failed]
    replaced = {seq for booking in bookings for seq in booking.origin.replaces}.union(history.withdrawn)
    bookings = [
        booking
        for booking in bookings
        if booking.is_active or (booking.is_imported and booking.outcome.seq not in replaced)
    ]
    for booking in bookings:
        if booking.has_origin and booking.outcome.seq in history.room_sources:
            booking.set_room_sources(history.room_sources[booking.outcome.seq], term, since)
    return sorted(bookings, key=lambda booking: booking.outcome.seq)


def released_bookings(
    state: WriteModel, term: Term, outcomes: Outcomes, rows: Sequence[ImportedRequest], history: ImportHistory
) -> list[TermBooking]:
    """Return the bookings that were released, by an import or by hand."""
    return _build_bookings(state, term, [pair for pair in outcomes if pair[1].released_seq], rows, history)


def _build_bookings(
    state: WriteModel, term: Term, outcomes: Outcomes, rows: Sequence[ImportedRequest], history: ImportHistory
) -> list[TermBooking]:
    """Return a booking for each imported request, and for each other confirmed request with meeting times."""
    bookings = []
    recognizer = _OlderImports(state, term, rows)
    amended = history.amended or {}
    for key, outcome in outcomes:
        if term.requests.owner_of(key):  # a requester's booking is no section, whatever its title
            continue
        original = state.original_requirements(key, outcome)
        request = ImportedRequest(
            0,
            transaction_id_of(key[1]),
            key[0],
            shown_program(state.programs[key[0], outcome.program_id], original),
            outcome.asked_classrooms,
            outcome.asked_labs,
            original if any(original) else None,
        ).as_listed()
        if request.is_spread:
            outcome = outcome._replace(fit=headcount_as_seats(outcome.fit))
        if (origin := Origin.from_stored(outcome.fit.origin)) is not None:
            if history.renamed_rooms:
                origin = with_present_rooms(origin, history.renamed_rooms.get)
            names = (origin.name, *original.also) if origin.name else request.names
            bookings.append(TermBooking(request, outcome, names, origin, is_imported=True, has_origin=True))
            bookings[-1].is_moved_by_hand = outcome.seq in history.moved
        elif outcome.seq in amended or recognizer.is_imported(request):
            origin = Origin.of(outcome.fit if history.amended is None else amended.get(outcome.seq, original))
            bookings.append(TermBooking(request, outcome, request.names, origin, is_imported=True))
        elif outcome.fit.hours and outcome.ending == CONFIRMED:
            bookings.append(TermBooking(request, outcome, request.names, Origin.of(outcome.fit), is_imported=False))
    return bookings


def _is_failed_replacement(booking: TermBooking, confirmed: Mapping[int, TermBooking]) -> bool:
    """Return whether a request got no rooms while the booking that it was to replace still had its own.

    The row then still stands for that booking, which must not count as missing.
    """
    if booking.outcome.ending == CONFIRMED:
        return False
    replaced = (confirmed[seq] for seq in booking.origin.replaces if seq in confirmed)
    return any(old.is_active or old.outcome.released_seq > booking.outcome.seq for old in replaced)


class _OlderImports:
    """Recognize the imported requests that have no origin by their ids, which derive from their content."""

    def __init__(self, state: WriteModel, term: Term, rows: Sequence[ImportedRequest]) -> None:
        self._state = state
        self._term = term
        self._rows = rows
        self._imported_keys = {row.key for row in rows}
        self._preferences_by_course = defaultdict[tuple[int, str], set[tuple[str, ...]]](set)
        self._tried_contents: set[tuple[object, ...]] = set()

    def is_imported(self, request: ImportedRequest) -> bool:
        if request.key in self._imported_keys:
            return True
        if request.transaction_id[14:15] != "5":  # the version of a derived UUID
            return False
        if not self._preferences_by_course:
            for row in self._rows:
                self._imported_keys.update(used_keys(self._state, row.faculty_id, row.transaction_id))
                self._preferences_by_course[row.course].add(row.requirements.wishes)
        if request.key not in self._imported_keys:
            # An id covers the row's preferences, of which the request has only those that exist.
            for wishes in {(), request.requirements.wishes, *self._preferences_by_course.get(request.course, ())}:
                self._add_imported_keys(request._replace(fit=request.fit and request.fit._replace(wishes=wishes)))
        return request.key in self._imported_keys

    def _add_imported_keys(self, row: ImportedRequest) -> None:
        """Add the ids under which a row, and any rows that are equal to it, were sent."""
        content = row.faculty_id, row.program, row.classrooms, row.labs, row.fit
        if content not in self._tried_contents:
            self._tried_contents.add(content)
            ids = TransactionIds(self._term.name)
            while keys := list(used_keys(self._state, row.faculty_id, ids.id_of(content))):
                self._imported_keys.update(keys)


def used_keys(state: WriteModel, faculty_id: int, transaction_id: str) -> Iterator[tuple[int, str]]:
    """Yield the keys of the finished requests that a row with this id has made."""
    while state.find_outcome(faculty_id, request_id_of(transaction_id)) is not None:
        yield faculty_id, transaction_id
        transaction_id = derive_next_id(transaction_id)
