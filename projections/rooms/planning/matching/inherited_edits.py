"""Let a new booking take over the edits by hand of those that it succeeds.

One rule serves a section that is divided, joined or cross-listed, and a row that returns after an import released it.
The request gets the substitutes and the enrollment, and `planning.trial` then copies the cancelled and moved meetings
and the chosen rooms. For an edited field, the origin keeps the old base, so that a change in the list is a conflict.
"""

from collections import Counter
from collections.abc import Iterable, Sequence
from itertools import chain

from projections.rooms.domain.date_scope import date_scope
from projections.rooms.domain.effects import BookingState
from projections.rooms.domain.instructors import taught_meetings
from projections.rooms.domain.origin import Origin
from projections.rooms.domain.requirements import Requirements
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.matching.comparison_results import InheritedEdits
from projections.rooms.planning.matching.inherited_values import with_origin
from projections.rooms.planning.matching.list_row import ListRow
from projections.rooms.planning.matching.raised_enrollments import EnrollmentMerge, ListedEnrollment
from projections.rooms.planning.matching.regrouping import has_edited_meetings
from projections.rooms.planning.matching.row_changes import ACCOUNTS, ROOM, ROOMS, SEATS, FieldChange
from projections.rooms.planning.matching.row_merger import RowMerger
from projections.rooms.planning.term_bookings import ImportHistory, RoomSources, TermBooking
from projections.rooms.state.term import Term


class EditInheritance:
    """Build the requests of rows that succeed edited bookings. With `list_wins`, a row's changes override the edits.

    `predecessors` has the bookings that each row succeeds.
    """

    def __init__(
        self,
        term: Term,
        since: str,
        merger: RowMerger,
        history: ImportHistory,
        predecessors: Iterable[Sequence[TermBooking]],
    ) -> None:
        self._heir_counts = Counter(chain.from_iterable(predecessors))
        self._term = term
        self._since = since
        self._merger = merger
        self._history = history

    def other_edited_fields(self, booking: TermBooking) -> set[str]:
        """Return the edited fields that can pass only to a single booking of the same sections."""
        fields = self._merger.corrected_fields(booking) - {SEATS, ROOM}
        if self._merger.instructors.substitutes(booking.outcome.fit, booking.origin):
            fields.discard(ACCOUNTS)
        return fields

    def has_edits(self, booking: TermBooking) -> bool:
        if self._merger.corrected_fields(booking) or booking.is_moved_by_hand:
            return True
        return has_edited_meetings(booking, self._term, self._since)

    def was_released_with_edits(self, booking: TermBooking) -> bool:
        """Return whether a booking had edits, or had moved for a closure, when an import released it as missing."""
        if booking.outcome.seq not in self._history.last_states or not booking.has_origin:
            return False
        if self._merger.corrected_fields(booking) or has_edited_meetings(booking, self._term, self._since):
            return True
        sources = self._history.room_sources.get(booking.outcome.seq, RoomSources())
        placed_rooms = self._term.catalog.names(tuple(sources.by_hand | sources.by_closure))
        return not self._coming_rooms(booking).isdisjoint(placed_rooms)

    def chosen_rooms(self, booking: TermBooking) -> frozenset[str]:
        """Return the rooms of a booking's coming meetings that were chosen by hand."""
        sources = self._history.room_sources.get(booking.outcome.seq, RoomSources())
        chosen = self._term.catalog.names(tuple(sources.by_hand))
        return self._coming_rooms(booking).intersection(chosen) - {booking.origin.room}

    def has_left_named_room(self, booking: TermBooking) -> bool:
        """Return whether a booking was moved by hand, and has no coming meeting in the room that its row named."""
        is_outside = booking.origin.has_kept_rooms and booking.origin.room not in self._coming_rooms(booking)
        return is_outside and bool(self.chosen_rooms(booking))

    def for_regrouped_row(
        self, row: ListRow, request: ImportedRequest, bookings: Sequence[TermBooking], *, list_wins: bool
    ) -> tuple[ImportedRequest, InheritedEdits]:
        """Add to a row's new request the substitutes and the enrollment of the bookings that it succeeds."""
        origin = Origin.from_stored(request.requirements.origin)
        assert origin is not None
        requirements = request.requirements
        if row.request.has_stated_field(ACCOUNTS):  # otherwise it has all their instructors already
            for booking in bookings:
                requirements = self._with_substitutes(requirements, booking)
        classes = [booking for booking in bookings if not self._leaves_for_other_times(row, booking)]
        edits = InheritedEdits(row)

        resized = [booking for booking in classes if SEATS in self._merger.corrected_fields(booking)]
        if resized:
            booking = max(resized, key=lambda each: each.outcome.fit.seats)
            merge = self._merger.merge_enrollments(row, booking)
            is_changed = row.origin.seats != booking.origin.seats and row.request.has_stated_field(SEATS)
            if not is_changed or not (list_wins or merge == EnrollmentMerge.ALL):
                # Without a column of enrollments, the request has the sum of its sections' last numbers.
                least = 0 if row.request.has_stated_field(SEATS) else requirements.seats
                requirements = requirements._replace(seats=max(booking.outcome.fit.seats, least))
                origin = origin._replace(seats=booking.origin.seats)
            if is_changed and not list_wins and merge == EnrollmentMerge.SOME:
                edits = edits._replace(enrollment=ListedEnrollment(booking.origin.seats, row.origin.seats))
            elif is_changed and not list_wins and merge == EnrollmentMerge.CONFLICT:
                edits = edits._replace(conflicts=tuple(self._merger.describe(row, booking, [SEATS], [SEATS])))

        chosen = frozenset[str]().union(*map(self.chosen_rooms, classes))
        if (moved := self._booking_with_contested_room(row, classes, chosen)) is not None:
            if list_wins:
                chosen = frozenset()
            else:
                origin = origin._replace(room=moved.origin.room)
                conflict = FieldChange(ROOM, tuple(sorted(chosen)), (row.origin.room,), is_conflict=True)
                edits = edits._replace(conflicts=(*edits.conflicts, conflict))
        return with_origin(request, requirements, origin), edits._replace(chosen_rooms=chosen)

    def for_returning_row(
        self, row: ListRow, request: ImportedRequest, bookings: Sequence[TermBooking], *, list_wins: bool
    ) -> tuple[ImportedRequest, InheritedEdits]:
        """Like `for_regrouped_row`, for bookings that an import has released. The request is marked as unfinished."""
        first = bookings[0]
        replaced_denials = (Origin.from_stored(request.requirements.origin) or row.origin).replaces
        other_conflicts: list[FieldChange] = []
        other_fields: list[str] = []
        if len(bookings) == 1 and row.names == first.names and self.other_edited_fields(first):
            request, other_fields = self._with_other_edits(row, request, first, list_wins=list_wins)
            other_conflicts += self._merger.describe(row, first, other_fields, other_fields)
        request, edits = self.for_regrouped_row(row, request, bookings, list_wins=list_wins)
        origin = Origin.from_stored(request.requirements.origin)
        assert origin is not None
        replaces = dict.fromkeys((*replaced_denials, *(booking.outcome.seq for booking in bookings)))
        origin = origin._replace(replaces=tuple(replaces), is_unfinished=True)
        chosen = edits.chosen_rooms
        if all(booking.origin.room == row.origin.room for booking in bookings):
            # Whatever kept its meetings out of the named room, such as a closure, still does.
            chosen = frozenset[str]().union(*map(self._coming_rooms, bookings)) - {row.origin.room}
        edits = edits._replace(
            chosen_rooms=chosen,
            conflicts=(*edits.conflicts, *other_conflicts),
            other_fields=tuple(other_fields),
            released=tuple(self._last_state(booking) for booking in bookings),
        )
        return with_origin(request, request.requirements, origin), edits

    def _with_other_edits(
        self, row: ListRow, request: ImportedRequest, booking: TermBooking, *, list_wins: bool
    ) -> tuple[ImportedRequest, list[str]]:
        """Merge a row with its released booking, field by field. Return the request and the conflicting fields."""
        merger = self._merger
        fields = merger.changed_fields(row, booking)
        pending = merger.pending_fields(row, booking, fields)
        protected = set() if list_wins else merger.protected_fields(row, booking, pending) - {SEATS, ROOM}
        conflicts = [field for field in pending if field in protected]
        applied = [field for field in pending if field not in conflicts]
        origin = merger.merged_origin(row, booking, [field for field in fields if field not in conflicts])
        origin = origin._replace(room=row.origin.room, rooms_kept=row.origin.rooms_kept)
        requirements = merger.merged_requirements(row, booking, applied)._replace(seats=request.requirements.seats)
        if ROOMS not in applied:
            request = request._replace(classrooms=booking.request.classrooms, labs=booking.request.labs)
        return with_origin(request, requirements, origin), conflicts

    def _with_substitutes(self, requirements: Requirements, booking: TermBooking) -> Requirements:
        instructors = self._merger.instructors
        substitutes = instructors.substitutes(booking.outcome.fit, booking.origin).difference(requirements.accounts)
        if not substitutes:
            return requirements
        merged = instructors.with_substitutes(requirements, booking.outcome.fit, booking.origin)
        # The substitutes' meetings may pass to another part of the section.
        is_needed = any(taught_meetings(instructors.resolve(merged), account) for account in substitutes)
        return merged if is_needed else requirements

    def _leaves_for_other_times(self, row: ListRow, booking: TermBooking) -> bool:
        """Return whether a section leaves its cross-listed class, and so needs neither its room nor its seats."""
        is_class_split = len(booking.names) > 1 and self._heir_counts[booking] > 1
        if not is_class_split or set(booking.names) <= set(row.names):
            return False
        meetings = self._merger.meetings
        return not meetings(row.origin.times, booking).overlaps(meetings(booking.origin.times, booking))

    def _booking_with_contested_room(
        self, row: ListRow, bookings: Sequence[TermBooking], chosen: frozenset[str]
    ) -> TermBooking | None:
        """Return a booking whose room both the list and a person have changed, if that concerns the whole row."""
        if not chosen or row.origin.room in ("", *chosen):
            return None
        moved = [each for each in bookings if self.has_left_named_room(each) and each.origin.room != row.origin.room]
        # The parts of one section have different meetings, and each can keep its room. Joined sections cannot.
        is_one_section = all(booking.names == row.names for booking in bookings)
        return moved[0] if moved and (len(moved) == len(bookings) or not is_one_section) else None

    def _coming_rooms(self, booking: TermBooking) -> frozenset[str]:
        if booking.is_active:
            return frozenset(booking.rooms(self._term, self._since))
        state = self._last_state(booking)
        coming = state.meetings & date_scope(self._term.calendar, self._since).times
        return frozenset(room.id for room in state.rooms_during(coming))

    def _last_state(self, booking: TermBooking) -> BookingState:
        return self._history.last_states[booking.outcome.seq]
