"""Find the sections that a closure displaced, and the changes that bring them back when the room reopens."""

from collections.abc import Iterator, Sequence

from ops.services.bookings.corrections import CorrectionBuilder
from ops.services.closures.closed_rooms import ClosedRooms
from ops.services.closures.displacements import Displacements, RoomClosing
from ops.services.closures.existing_closures import ExistingClosure
from projections.rooms.commands import Change, PlacementChange
from projections.rooms.domain.catalog import positions_in
from projections.rooms.domain.headcount import seats_in, unseated_people
from projections.rooms.domain.meeting_times import is_weekly
from projections.rooms.domain.periods import NEVER, Times, union
from projections.rooms.domain.placement_differences import divide_times, moves_between
from projections.rooms.domain.placements import (
    Move,
    Placements,
    apply_moves,
    initial_placements,
    meeting_periods,
    times_in_room,
    unchanged_meetings,
    whole_meetings,
)
from projections.rooms.domain.requested_dates import all_day_times
from projections.rooms.domain.term_calendar import times_within_term
from projections.rooms.history.booking import Booking
from projections.rooms.history.records import TermRoomHistory
from projections.rooms.queries.room_uses import uses_in_other_terms


def moves_back_to_reopened_rooms(
    corrections: CorrectionBuilder,
    rooms: Sequence[str],
    kept_closures: Sequence[ExistingClosure] = (),
    *,
    in_all_terms: bool = False,
) -> tuple[Change | PlacementChange, ...]:
    """Return the changes that move displaced sections back into rooms that reopen within the corrections' scope.

    A meeting stays where it is if its old room remains closed for part of it or has another occupant, if the
    section has outgrown that room, or if the meeting was moved by hand or has changed its time since. `in_all_terms`
    means that the other terms reopen the rooms too. The `kept_closures` of any term stay in force.
    """
    if corrections.query is None:
        return ()
    reopening = _Reopening(corrections, rooms, kept_closures, in_all_terms)
    bookings = corrections.history.revised_bookings(corrections.base_command.term, corrections.seq)
    # Sections compete for the reopened times, and the first that was displaced returns first.
    bookings.sort(key=lambda booking: booking.revision_seqs[:1])
    return tuple(change for booking in bookings for change in reopening.changes_for_section(booking))


class _Reopening:
    def __init__(
        self,
        corrections: CorrectionBuilder,
        rooms: Sequence[str],
        kept_closures: Sequence[ExistingClosure],
        in_all_terms: bool,
    ) -> None:
        self._correction_builder = corrections
        self._history = corrections.history
        self._seq = corrections.seq
        term = self._history.terms[corrections.base_command.term]
        self._room_ids = ids = term.catalog_at(self._seq).ids
        self._rooms = term.catalog_at(self._seq).rooms
        parts = set[str]().union(*map(corrections.parts_of, rooms))
        scope = corrections.date_scope.times
        closed_times = {ids[room]: times for room, times in term.closures_at(self._seq).items()}
        self._unavailable_times_by_room = {
            room: times - scope if room in parts else times for room, times in closed_times.items()
        }
        released_sections = corrections.query.released_sections if corrections.query else ()
        for section in (*corrections.sections, *released_sections):
            for room, dated_times in section.placements:
                self._mark_occupied(room, dated_times.times)
        for use in uses_in_other_terms(self._history, term, self._seq):
            for position in positions_in(use.rooms):
                is_lifted = in_all_terms and use.holder is None and ids[position] in parts
                self._mark_occupied(ids[position], use.times - scope if is_lifted else use.times)
        for closure in kept_closures:
            self._mark_closed(term, closure)
        self._displacements = displacements = Displacements(self._history, term, self._seq, parts)
        self._ending_times = {
            room: displacements.closed_times(room, in_all_terms=in_all_terms) & scope for room in parts
        }
        # For each event that emptied one of the rooms: the times that have been closed ever since and open now.
        self._lifted_closures_by_seq: dict[int, dict[str, Times]] = {}
        for event in displacements.vacating_events():
            self._add_lifted_times(event.seq, event.room, self._times_ending_now(event))
        # Closures also displace the classes that are booked afterwards.
        self._lifted_closures = [each._replace(times=self._times_ending_now(each)) for each in displacements.closings()]

    def _times_ending_now(self, closing: RoomClosing) -> Times:
        times = self._ending_times[closing.room] & closing.times
        return times - self._displacements.times_opened_since(closing.room, closing.seq)

    def _mark_closed(self, term: TermRoomHistory, closure: ExistingClosure) -> None:
        times = closure.when.stored
        if closure.term != term.name:
            calendar = self._correction_builder.calendar
            if calendar is None or closure.when.calendar is None or not calendar.overlaps(closure.when.calendar):
                return
            times = closure.when.calendar.convert_to_calendar(times, calendar)
        for room in ClosedRooms(self._history.terms[closure.term].catalog, closure.rooms).ids_in(term.catalog):
            self._mark_occupied(room, times)

    def _add_lifted_times(self, seq: int, room: str, times: Times) -> None:
        lifted_times = self._lifted_closures_by_seq.setdefault(seq, {})
        lifted_times[room] = lifted_times.get(room, NEVER) | times

    def changes_for_section(self, booking: Booking) -> Iterator[Change | PlacementChange]:
        for closing_seq, closed_room, closed_times in self._lifted_closures:
            if closing_seq < booking.completion_seq:
                self._add_lifted_times(booking.completion_seq, closed_room, closed_times)
        seqs = [seq for seq in reversed(booking.revision_seqs) if seq in self._lifted_closures_by_seq]
        if not seqs or booking.ended_seq:
            return
        counts_seats = bool(booking.headcount)
        build_moves = self._build_moves_of_exam if counts_seats else self._build_moves_to_former_rooms
        for room, destination, times, _ in build_moves(booking, seqs):
            old_room = "" if room is None else self._room_ids[room]
            new_room = "" if destination is None else self._room_ids[destination]
            change = PlacementChange(*booking.key, old_room, new_room)
            if times == Times.of(booking.hours) and not (counts_seats and room is None):
                yield change.as_simple_change()
            else:
                periods = meeting_periods(booking.hours, times)
                yield from (change._replace(hours=hours, weeks=weeks) for hours, weeks in periods)

    def _build_moves_to_former_rooms(self, booking: Booking, closing_seqs: Sequence[int]) -> Iterator[Move]:
        remaining_placements = booking.placements
        for seq in closing_seqs:
            old_placements = _placements_before(booking, seq)
            new_placements = booking.at(seq).placements
            returned_times = _times_back_in_earlier_rooms(booking, seq)
            for room, old_times, as_lab in old_placements:
                lost_times = self._still_suitable_times(
                    booking, seq, room, old_times - times_in_room(new_placements, room)
                )
                times = self._recoverable_times(booking, seq, room, lost_times) - returned_times
                moves = []
                for other in remaining_placements:
                    if other.as_lab == as_lab and (
                        common_times := (other.times - times_in_room(old_placements, other.room)) & times
                    ):
                        moves.append(Move(other.room, room, common_times))
                        times -= common_times
                gained_times = union(
                    placement.times - times_in_room(old_placements, placement.room)
                    for placement in new_placements
                    if placement.as_lab == as_lab
                )
                if times_without_room := times - (
                    gained_times & union(placement.times for placement in remaining_placements)
                ):
                    moves.append(Move(None, room, times_without_room))
                remaining_placements = apply_moves(remaining_placements, [move._replace(to=None) for move in moves])
                self._mark_occupied(self._room_ids[room], union(move.times for move in moves))
                yield from moves

    def _build_moves_of_exam(self, booking: Booking, closing_seqs: Sequence[int]) -> Iterator[Move]:
        """Give an exam the rooms that it left in a closure, including those that its new rooms made unnecessary."""
        placements = booking.placements
        for seq in closing_seqs:
            old = _placements_before(booking, seq)
            new = booking.at(seq).placements
            lost = {
                each: self._still_suitable_times(booking, seq, each.room, each.times - times_in_room(new, each.room))
                for each in old
            }
            reopened = union(self._recoverable_times(booking, seq, each.room, times) for each, times in lost.items())
            free = [
                each._replace(
                    times=self._available_times(booking, each.room, times) - times_in_room(placements, each.room)
                )
                for each, times in lost.items()
            ]
            for times in divide_times(reopened, (each.times for each in (*old, *placements, *free))):
                returns = [Move(None, room, times, as_lab) for room, free_times, as_lab in free if free_times & times]
                if moves := _exchange_exam_rooms(booking, old, placements, returns, times):
                    placements = apply_moves(placements, moves)
                    for each in free:
                        self._mark_occupied(self._room_ids[each.room], each.times & times)
        yield from moves_between(booking.placements, placements)

    def _still_suitable_times(self, booking: Booking, seq: int, room: int, times: Times) -> Times:
        """Return those meetings at `times` that have not changed, been moved or outgrown a room since event `seq`."""
        old_requirements = booking.at(seq).requirements
        now = booking.requirements
        times &= unchanged_meetings(old_requirements.times, now.times)
        times -= self._displacements.times_moved_by_hand(booking, seq)
        seats, calendar = self._rooms[room].seats, self._correction_builder.calendar

        def has_outgrown(old_enrollment: int, enrollment: int) -> bool:
            return 0 < seats < enrollment and enrollment > old_enrollment

        if calendar is None or not (old_requirements.earlier_seats or now.earlier_seats):
            return NEVER if has_outgrown(old_requirements.seats, now.seats) else times
        days = {occurrence.day for occurrence in calendar.occurrences(times)}
        return times - all_day_times(
            (day for day in days if has_outgrown(old_requirements.seats_on(day), now.seats_on(day))), calendar
        )

    def _recoverable_times(self, booking: Booking, seq: int, room: int, lost_times: Times) -> Times:
        """Return those meetings that a section lost in a room at event `seq` for which the room becomes available."""
        hours = booking.hours
        parts = self._correction_builder.parts_of(self._room_ids[room])
        lifted_times = union(self._lifted_closures_by_seq[seq].get(part, NEVER) for part in parts)
        available_times = self._available_times(booking, room, lost_times)
        times = available_times & whole_meetings(hours, lifted_times)
        if not times:
            return NEVER
        # A closure from today also moves the earlier days of a section that has no meeting times or has not met yet.
        scope = self._correction_builder.date_scope
        own_times = scope.for_request(booking.requirements, self._correction_builder.calendar).times
        ended_today = whole_meetings(hours, scope.times - own_times) - whole_meetings(hours, own_times)
        return (times - ended_today) | (available_times & (own_times - scope.times))

    def _available_times(self, booking: Booking, room: int, times: Times) -> Times:
        hours = booking.hours
        parts = self._correction_builder.parts_of(self._room_ids[room])
        taken_times = union(self._unavailable_times_by_room.get(part, NEVER) for part in parts)
        blocked_times = times_within_term(self._correction_builder.calendar, taken_times, is_weekly(hours))
        return times - whole_meetings(hours, blocked_times)

    def _mark_occupied(self, room: str, times: Times) -> None:
        for part in self._correction_builder.parts_of(room):
            self._unavailable_times_by_room[part] = self._unavailable_times_by_room.get(part, NEVER) | times


def _placements_before(booking: Booking, seq: int) -> Placements:
    """Return the rooms that event `seq` changed. A class booked around taken dates wanted its room on all dates."""
    if seq == booking.completion_seq:
        return initial_placements(booking.proposed_rooms, booking.at(seq).hours)
    return booking.at(seq - 1).placements


def _times_back_in_earlier_rooms(booking: Booking, seq: int) -> Times:
    """Return when a section has since returned to a room that it had left before event `seq`.

    If two closures displaced it in turn, the second reopening must not send it back to its temporary room.
    """
    placements_at_closure = (*_placements_before(booking, seq), *booking.at(seq).placements)
    returned_times = NEVER
    for earlier_seq in (each for each in booking.revision_seqs if each < seq):
        for room, times, _ in _placements_before(booking, earlier_seq):
            times_at_closure = union(each.times for each in placements_at_closure if each.room == room)
            returned_times |= (times & times_in_room(booking.placements, room)) - times_at_closure
    return returned_times


def _exchange_exam_rooms(
    booking: Booking, former: Placements, current: Placements, returns: list[Move], times: Times
) -> list[Move]:
    """Return `returns` and the moves out of the newer rooms that they make unnecessary, or [] if nothing is gained."""
    catalog = booking.term.catalog
    moves = list(returns)
    old_rooms = [each.room for each in former if each.times & times]
    rooms = [each.room for each in current if each.times & times]
    lacked_seats = seats_in(catalog, rooms) < booking.headcount
    rooms += [move.to for move in returns if move.to is not None]
    for room in sorted(set(rooms) - set(old_rooms), key=lambda room: (-catalog.rooms[room].seats, room)):
        others = [other for other in rooms if other != room]
        is_seated = others and not unseated_people(booking.headcount, {catalog.rooms[other]: times for other in others})
        if is_seated and len(others) >= min(booking.room_count, len(old_rooms)):
            rooms = others
            moves.append(Move(room, None, times))
    return moves if returns and (lacked_seats or moves != returns or set(rooms) <= set(old_rooms)) else []
