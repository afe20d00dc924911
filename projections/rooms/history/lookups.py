"""Find the bookings and steps of a history by number, id, term, room or event."""

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from collections.abc import Set as AbstractSet
from functools import lru_cache
from itertools import compress

from es.name_validation import fold_for_search
from projections.rooms.domain.requirements import ANY, EVENTS_PROGRAM, Requirements
from projections.rooms.domain.term_rules import REQUESTER_ROLE, TermRules
from projections.rooms.history.booking import Booking, BookingStep
from projections.rooms.history.columns import CONFIRMED, DENIED, KINDS, NOTE, RESULTS
from projections.rooms.history.name_index import NameIndex, class_index_key
from projections.rooms.history.occupants import RoomOccupants
from projections.rooms.history.parameter_table import ParameterTable
from projections.rooms.history.records import (
    TermRoomHistory,
)


class HistoryLookups(RoomOccupants):
    """The lookups of `RequestHistory`. They return bookings as they were after event `at`, by default the latest."""

    def __init__(self) -> None:
        super().__init__()
        self._name_index = NameIndex()

    def booking(self, row: int, at: int | None = None) -> Booking:
        """Return the booking of a `Booking.row` or `OccupiedRoom.row`."""
        return Booking(self, row, self.seq if at is None else at)

    def booking_by_number(self, number: int, at: int | None = None) -> Booking:
        """Raise KeyError if event `number` decided no request."""
        if (row := self.row_of(number)) is None:
            raise KeyError(number)
        return self.booking(row, at)

    def find_booking(self, number: int | None) -> Booking | None:
        """Like `booking_by_number`, but return None if there is no such booking."""
        row = None if number is None else self.row_of(number)
        return None if row is None else self.booking(row)

    def bookings_with_id(self, transaction_id: str, faculty_id: int | None = None) -> list[Booking]:
        """Return the bookings with a transaction id, oldest first. Other faculties and later terms may reuse it."""
        bookings = map(self.booking, self.rows_with_id(transaction_id))
        return [booking for booking in bookings if faculty_id in (None, booking.faculty_id)]

    def bookings(self, term: str, states: Collection[str] = RESULTS, after: int = 0) -> Iterator[Booking]:
        """Yield a term's bookings that are now in one of `states` and have a number above `after`, oldest first."""
        if (term_history := self.terms.get(term)) is None:
            return
        first = self.row_count_until(max(term_history.opened_seq, after))
        end = self.row_count_until(term_history.closed_seq or self.seq)
        is_wanted = self.result[first:end].translate(_state_table(states))
        for row in compress(range(first, end), is_wanted):
            if self.term_of(row) == term:
                yield Booking(self, row, self.seq)

    def candidates_by_name(self, term: str, names: Iterable[str]) -> list[Booking]:
        """Return a term's bookings that ever had one of these section or course names, oldest first.

        The result may contain other bookings of the term, so the caller must test each.
        """
        return [self.booking(row) for row in sorted(self._name_index.rows_by_name(self, term, names))]

    def bookings_for_class(self, term: str, numbers: Collection[int]) -> list[Booking]:
        """Return a term's bookings whose detail CLASS_BOOKING is one of these numbers, oldest first."""
        candidates = self.candidates_by_name(term, map(class_index_key, numbers))
        return [booking for booking in candidates if booking.requirements.class_booking in numbers]

    def candidates_by_text(self, term: str, text: str) -> list[Booking]:
        """Like `candidates_by_name`, for the bookings whose names and details contain every word of a search.

        The details include those that only staff may read.
        """
        return [self.booking(row) for row in sorted(self._name_index.rows_by_text(self, term, text))]

    def bookings_with_names(self, term: str, names: Iterable[str], after: int) -> Iterator[Booking]:
        """Yield an open term's bookings above number `after` that may be sections with these names, oldest first."""
        folded_names = set(map(fold_for_search, names))
        # A section's name begins with its program's.
        prefixes = {name[:end] for name in folded_names for end in range(1, len(name) + 1)}
        programs = {
            key for key, name in self.programs.items() if name == EVENTS_PROGRAM or fold_for_search(name) in prefixes
        }
        askers = {
            index for index, asker in enumerate(self.askers.values) if (asker.faculty_id, asker.program_id) in programs
        }
        cross_listed = self.wishes.cross_listed_names(term)
        wishes = {index for index, also in cross_listed if not folded_names.isdisjoint(map(fold_for_search, also))}
        first = self.row_count_until(after)
        for row, (asker, wish) in enumerate(zip(self.asker[first:], self.wish[first:], strict=True), first):
            if (asker in askers or wish in wishes) and self.term_of(row) == term:
                yield self.booking(row)

    def successors_of(self, bookings: Sequence[Booking]) -> Iterator[Booking]:
        """Yield the requests whose origins name one of these bookings as replaced. They may have other names."""
        indexes = set[int]()
        for booking in bookings:
            by_seq = _parameters_by_replaced_seq(self.wishes, booking.term.name, len(self.wishes))
            indexes.update(by_seq.get(str(booking.answered_seq), ()))
        if indexes:
            first = min(booking.row for booking in bookings)
            yield from (self.booking(row) for row, index in enumerate(self.wish[first:], first) if index in indexes)

    def has_list_row(self, seq: int) -> bool:
        """Return whether the request of event `seq` stands for a row of a list."""
        requirements = self.parameters_of(self.subjects[seq - 1]).fit
        return requirements is not None and requirements.has_list_row

    def rules(self, term: str, at: int | None = None) -> TermRules | None:
        """Return a term's rules, or None if it has none."""
        changes = reversed(self.rule_records.rules.get(term, ()))
        return next((rules for seq, rules in changes if at is None or seq <= at), None)

    def rule_change_seqs(self, term: str) -> list[int]:
        return [seq for seq, _ in self.rule_records.rules.get(term, ())]

    def is_published(self, term: str, at: int | None = None) -> bool:
        """Return whether lecturers, visitors and feeds see a term."""
        rules = self.rules(term, at)
        return rules is None or rules.is_published

    def was_published_during(self, term: str, first_seq: int, end_seq: int) -> bool:
        """Return whether a term was published after any event from `first_seq` on and before `end_seq`."""
        seqs = [first_seq, *(seq for seq in self.rule_change_seqs(term) if first_seq < seq < end_seq)]
        return any(self.is_published(term, seq) for seq in seqs)

    @property
    def owners(self) -> Collection[str]:
        """The requesters who have asked for a room, as `term_rules.owner_of` names them."""
        return self.rule_records.rows_by_owner.keys()

    def bookings_of_owner(self, owner: str) -> list[Booking]:
        """Return a requester's bookings of all terms and states, oldest first."""
        return [self.booking(row) for row in self.rule_records.rows_by_owner.get(owner, ())]

    def list_instructors(self) -> set[str]:
        """Return the accounts that the bookings of open terms name."""
        return set().union(*self._rows_by_account.values())

    def has_owner(self, seq: int) -> bool:
        """Return whether an event is about one booking, which a requester asked for."""
        return bool(self.kinds[seq - 1]) and self.subjects[seq - 1] in self.rule_records.owners

    def is_in_term_with_instructors(self, seq: int) -> bool:
        """Return whether the event of a request belongs to a term with accounts. A closed term may have had some."""
        term = self.term_of(self.subjects[seq - 1])
        return term in self._rows_by_account or self.terms[term].closed_seq is not None

    def bookings_of_instructor(self, account: str) -> list[Booking]:
        """Return the bookings of open terms that name an account, in all states, oldest first."""
        rows: list[int] = []
        for index in list(self._rows_by_account.values()):  # a copy, because another thread may apply an event
            rows += index.get(account, ())
        return [self.booking(row) for row in sorted(rows)]

    def bookings_of_instructor_in_term(self, term: str, account: str) -> list[Booking]:
        """Like `bookings_of_instructor`, for one term, which may be closed."""
        candidates = map(self.booking, sorted(self._name_index.rows_by_instructor(self, term, account)))
        return [booking for booking in candidates if account in booking.requirements.instructors]

    def teaches_in_open_term(self, account: str) -> bool:
        """Return whether an account teaches a class, with or without a room, in a published term that is not closed."""
        for booking in self.bookings_of_instructor(account):
            needs_room = booking.state == DENIED and not booking.dismissed_seq
            is_class = booking.state == CONFIRMED or needs_room or booking.past_placements
            if is_class and self.is_published(booking.term.name):
                return True
        return False

    @property
    def pending_request_count(self) -> int:
        """The length of `pending_requests()`. Another thread may read it while events are applied."""
        return sum(not self.answered[row] for row in list(self.rule_records.owners))

    def pending_requests(self, term: str | None = None, faculty_ids: Collection[int] | None = None) -> list[Booking]:
        """Return the requesters' requests that await an answer, earliest deadline first."""
        rows = [row for row in self.rule_records.owners if not self.answered[row] and term in (None, self.term_of(row))]
        bookings = map(self.booking, sorted(rows, key=self.deadline_us))
        return [booking for booking in bookings if faculty_ids is None or booking.faculty_id in faculty_ids]

    def bookings_in_rooms(
        self, term: TermRoomHistory, positions: Iterable[int] | None = None, at: int | None = None
    ) -> list[Booking]:
        """Return the bookings that were ever given a room at these catalog positions, or any room, oldest first."""
        marks: set[int] = set()
        for position in term.used_positions() if positions is None else positions:
            marks.update(term.given.get(position, ()))
            marks.update(reassignment.mark for reassignment in term.moved.get(position, ()))
        seq = self.seq if at is None else at
        rows = sorted({mark // 2 for mark in marks})
        return [Booking(self, row, seq) for row in rows]

    def revised_bookings(self, term: str, at: int | None = None) -> list[Booking]:
        """Return a term's bookings that have `revision_seqs`, oldest first. Denied requests are left out."""
        bookings = (self.booking(row, at) for row in sorted(self.versions) if self.term_of(row) == term)
        return [booking for booking in bookings if booking.revision_seqs and booking.state != DENIED]

    @property
    def has_revisions(self) -> bool:
        return any(map(self.revision_seqs, list(self.versions)))  # a copy, because another thread may add a row

    def oversized_bookings(self, term: TermRoomHistory, at: int) -> list[Booking]:
        """Return the bookings that need more seats than a room which was proposed to them has, if only in total."""
        rows = set[int]()
        for position, room in enumerate(term.catalog_at(at).rooms):
            for mark in term.given.get(position, ()):
                fit = self.parameters_at(mark // 2, at).fit or ANY
                if 0 < room.seats < (fit.seats or fit.headcount):
                    rows.add(mark // 2)
        return [self.booking(row, at) for row in sorted(rows)]

    def past_bookings(self, term: str, at: int | None = None) -> list[Booking]:
        """Return a term's released bookings that keep the rooms of their past meetings, in order of release."""
        bookings = (self.booking(row, at) for row in self.dated_releases if self.term_of(row) == term)
        return [booking for booking in bookings if booking.past_placements]

    def booking_of_event(self, seq: int) -> Booking | None:
        """Return the booking after an event of one request, or None for another event, such as a correction."""
        return Booking(self, self.subjects[seq - 1], seq) if self.kinds[seq - 1] else None

    def is_by_requester(self, seq: int) -> bool:
        return self.rule_records.role_at(seq) == REQUESTER_ROLE

    def rows_at(self, seq: int) -> AbstractSet[int]:
        """Return the rows of the bookings that event `seq` names. An event of a whole term names none."""
        return {self.subjects[seq - 1]} if self.kinds[seq - 1] else self._rows_by_correction.get(seq, set())

    def steps_at(self, seq: int) -> list[BookingStep]:
        """Return the step of each booking that event `seq` names."""
        return [self.booking(row).step_at(seq) for row in sorted(self.rows_at(seq))]

    def logged_steps_at(self, seq: int) -> list[BookingStep]:
        """Like `steps_at`, for readers of the raw log; see `Booking.as_logged`."""
        return [self.booking(row).as_logged().step_at(seq) for row in sorted(self.rows_at(seq))]

    def is_completion(self, seq: int) -> bool:
        """Return whether an event is the correction that belongs to a new booking; see `Booking.completion_seq`."""
        follows_confirmation = seq > 1 and self.event_type(seq - 1) == "Confirmed"
        return follows_confirmation and self.completion_seq(self.subjects[seq - 2]) == seq

    def reopening_steps(self, seq: int) -> Iterator[BookingStep]:
        """Yield a step for each dismissed denial that returns at event `seq`, the first of an import's undo."""
        if (attribution := self.attribution(seq)) and attribution.undone_import_id:
            for row, dismissals in self._undone_dismissals.items():
                yield from (self.booking(row).step_at(seq) for _, undone_seq in dismissals if undone_seq == seq)

    def event_seqs(
        self, last: int | None = None, types: Collection[str] | None = None, faculty_ids: Collection[int] | None = None
    ) -> Iterator[int]:
        """Yield the events up to `last`, newest first, optionally only of these types and these faculties' requests."""
        # Requests cause nearly all events, so skipping them by kind is what makes a search for other types fast.
        is_wanted_kind = [types is None or name in types for name in KINDS]
        is_wanted_kind[NOTE] = faculty_ids is None
        is_wanted = self.kinds[:last].translate(bytes(is_wanted_kind).ljust(256, b"\0"))
        index = len(is_wanted)
        while (index := is_wanted.rfind(1, 0, index)) >= 0:
            if faculty_ids is not None and self.requester_of(self.subjects[index]).faculty_id not in faculty_ids:
                continue
            if types is None or self.event_type(index + 1) in types:
                yield index + 1

    def search(
        self,
        matches: Callable[[Booking], bool],
        term: str | None = None,
        reported_states: Collection[str] | None = None,
        before: int | None = None,
    ) -> Iterator[Booking]:
        """Yield the matching bookings with a number below `before`, newest first.

        `matches` may read only a booking's program and parameters, because it is called once for all that share them.
        """
        end = self.row_count_until(self.seq if before is None else before - 1)
        is_wanted = self.result[:end].translate(_state_table(RESULTS if reported_states is None else reported_states))
        if reported_states is not None:
            for row in self.versions:
                if row < end:
                    is_wanted[row] = self.result_of(row) in reported_states
        first = self.row_count_until(self.terms[term].opened_seq) if term in self.terms else 0
        known: dict[tuple[int, int], bool] = {}
        while (end := is_wanted.rfind(1, first, end)) >= 0:
            key = self.asker[end], self.wish[end]
            if key not in known:
                known[key] = term in (None, self.term_of(end)) and matches(self.booking(end))
            if known[key]:
                yield self.booking(end)

    def find_program_id(self, faculty_id: int, program: str) -> int | None:
        """Return the id of a program that has sent a request, under any name that it used."""
        for owner, program_id, sent_program in self.askers.values:
            if owner == faculty_id and program in (sent_program, self.programs[owner, program_id]):
                return program_id
        return None

    def distinct_requirements(self, term: str, states: Collection[str] = RESULTS) -> Iterator[Requirements]:
        """Yield the requirements of a term's bookings in these states, without reading each of many equal ones."""
        indexes = set(compress(self.wish, self.result.translate(_state_table(states))))
        return (parameters.fit or ANY for index, parameters in self.wishes.parameters_of_term(term) if index in indexes)


def _state_table(states: Collection[str]) -> bytes:
    """Return a table for `bytes.translate` that turns the column `result` into 1 for these states, and 0 for others."""
    return bytes(state in states for state in RESULTS).ljust(256, b"\0")


@lru_cache(maxsize=4)
def _parameters_by_replaced_seq(table: ParameterTable, term: str, _size: int) -> dict[str, list[int]]:
    """Index a term's origins without parsing them, which is slow. The table only grows, so `_size` is its version."""
    indexes = defaultdict[str, list[int]](list)
    for index, parameters in table.parameters_of_term(term):
        for key, text in parameters.fit.origin if parameters.fit else ():
            if key == "replaces":
                for seq in text.split():
                    indexes[seq].append(index)
    return indexes
