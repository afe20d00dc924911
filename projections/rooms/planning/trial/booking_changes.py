"""Dry-run the changed rows of an import: amend, move or replace their bookings."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from projections.rooms.commands import (
    DENIED,
    NOT_ENOUGH_ROOMS,
    NOT_FREE,
    Amendment,
    CorrectPlacements,
    Result,
)
from projections.rooms.domain.date_scope import date_scope
from projections.rooms.domain.effects import BookingState
from projections.rooms.domain.origin import Origin
from projections.rooms.domain.periods import ALWAYS, NEVER, Times, union
from projections.rooms.domain.placements import meetings_within
from projections.rooms.domain.requirements import NamedTexts
from projections.rooms.planning.import_options import ImportOptions
from projections.rooms.planning.matching.comparison_results import Conflict
from projections.rooms.planning.matching.list_comparison import ListComparison
from projections.rooms.planning.matching.row_changes import FACULTY, ROOM, ROOMS, TIMES, FieldChange
from projections.rooms.planning.preview_results import PreviewRow, ReplacementStep, RowsByIndex
from projections.rooms.planning.term_bookings import ImportHistory, RoomSources
from projections.rooms.planning.trial.amendment_batches import RowAmendment, amend_in_batches
from projections.rooms.planning.trial.dry_run import NO_CORRECTION, DryRun
from projections.rooms.planning.trial.former_rooms import release_rooms, restore_rooms
from projections.rooms.planning.trial.kept_rooms import NamedRoomMove, change_rooms
from projections.rooms.planning.trial.meeting_instructors import reassign_meetings
from projections.rooms.planning.trial.nearly_free_changes import amend_around_dates, move_where_free
from projections.rooms.planning.trial.replacements import (
    OTHER_PART_REFUSED,
    ReplacementTrial,
    correction_for_listed_enrollment,
    exact_correction,
    with_edited_meetings,
)
from projections.rooms.planning.trial.row_effects import rows_with_effects
from projections.rooms.planning.trial.seating import ClassSeating, meetings_to_seat
from projections.rooms.planning.trial.taken_dates import usual_room_of, with_planned_room


class AppliedChanges(NamedTuple):
    """The rows after their bookings were changed, and the steps that did it.

    `awaited_rooms` has the named rooms that were taken, by booking, except those that are reported as conflicts.
    """

    rows: RowsByIndex
    steps: Sequence[CorrectPlacements | ReplacementStep]
    awaited_rooms: dict[tuple[int, str], str]


class BookingChanges:
    """Find the steps that bring the bookings of changed rows up to date.

    One change may free the room that another needs, so a refused change stays pending and is tried again in the next
    round. Its row is marked as refused only after the last round.
    """

    def __init__(
        self,
        dry_run: DryRun,
        term: str,
        options: ImportOptions,
        rows: RowsByIndex,
        comparison: ListComparison,
        history: ImportHistory,
    ) -> None:
        self._dry_run = dry_run
        self._term = dry_run.term(term)
        self._options = options
        self._history = history
        self._released_meetings = dict(history.released_meetings)
        self._first_day = date_scope(self._term.calendar, options.since).first
        self._rows = dict(rows)
        self._comparisons = [*comparison.rows, *comparison.remainders]
        self._handovers = comparison.handovers
        self._meeting_edits = comparison.meeting_edits
        self._meeting_instructors = comparison.meeting_instructors
        # A denied row that is not tried again has its stored request as its original.
        self._inherited = {
            index: row.inherited
            for index, row in enumerate(self._comparisons)
            if row.inherited and not (row.retries and rows[index].original)
        }
        self._listed_enrollments = dict(comparison.listed_enrollments)
        self._listed_enrollments |= {
            index: each.enrollment for index, each in self._inherited.items() if each.enrollment
        }
        self._released = {index: each.released for index, each in self._inherited.items() if each.released}
        self._trial = ReplacementTrial(dry_run, term, self._first_day, comparison.handovers, self._released)
        self._steps: list[CorrectPlacements | ReplacementStep] = []
        self._before = {
            each.transaction_id: dry_run.booking(each.faculty_id, each.transaction_id)
            for row in rows.values()
            if options.changes_bookings and row.has_change_to_apply
            for each in row.former
        }
        # What remains to be done, by the index of its row:
        self._amendments = dict(comparison.origin_updates)
        self._moves = dict[int, NamedRoomMove]()
        self._exchanges = list(comparison.exchanges)
        self._row_count = len(comparison.rows)
        self._settled_denials = comparison.settled_denials
        self._displaced: list[int] = []
        self._unseated: dict[tuple[int, str], Times] = {}
        self._refusals: dict[int, Result] = {}
        self._books_around_dates = False
        for index, row in enumerate(self._comparisons):
            if row.amendment is not None:
                self._amendments[index] = row.amendment
            if row.booking is not None and row.room_amendment is not None:
                only_from = row.booking.origin.room if row.booking.is_moved_by_hand else ""
                self._moves[index] = NamedRoomMove(row.booking.request, row.request.room, row.room_amendment, only_from)
        self._superseded = dict(comparison.awaiting_rooms)
        for index in comparison.awaiting_rooms:
            self._before[rows[index].wish.transaction_id] = dry_run.booking(*rows[index].wish.key)
            self._await_named_room(index)
        self._resumed: dict[tuple[int, str], int] = {}
        for index, times in comparison.unseated.items():
            self._unseated[self._resume(index)] = times
        self._chosen_rooms = {index: each.chosen_rooms for index, each in self._inherited.items() if each.chosen_rooms}
        self._replaced_states: dict[int, Sequence[BookingState]] = {}
        self._interrupted = comparison.interrupted_replacements

    def _resume(self, index: int) -> tuple[int, str]:
        """Prepare to change the rooms of a booking whose row may be unchanged, and return the booking's key."""
        booking = self._comparisons[index].booking
        assert booking is not None
        key = booking.request.key
        self._resumed.setdefault(key, index)
        self._before[key[1]] = self._dry_run.booking(*key)
        self._superseded[index] = booking.as_superseded(self._term, self._options.since)
        return key

    def apply(self, books_around_dates: bool = False) -> AppliedChanges:
        """Amend, replace, move and seat bookings until nothing more finds a room. See `ListContext` for the options."""
        self._books_around_dates = books_around_dates
        marked = self._mark_replacements()
        for index in self._interrupted:
            self._resume_replacement(index)
        self._change_bookings()
        # Seating a class frees its small room for others.
        while self._seat_classes():
            self._change_bookings()
        self._record_cancelled_dates()
        self._reassign_moved_meetings()
        self._finish_returning_rows()
        self._remove_marks([*marked, *self._interrupted])
        self._mark_unfinished_rows()
        self._refuse_failed_handovers()
        for index, key in self._settled_denials.items():
            if self._rows[index].is_amended:
                self._steps.append(NO_CORRECTION._replace(dismisses=(key,)))
        if self._steps:
            self._rows |= rows_with_effects(self._dry_run, self._rows, self._before, self._first_day)
        awaited_rooms = {move.request.key: move.room for move in self._moves.values() if not move.amendment.origin}
        return AppliedChanges(self._rows, self._steps, awaited_rooms)

    def _mark_replacements(self) -> list[int]:
        """Mark the requests that get chosen rooms only after a release, in case the import stops in between."""
        marked = []
        for index in self._chosen_rooms:
            row = self._rows[index]
            if row.replaced_allocations and row.original is None:
                requirements = row.wish.requirements
                requirements = requirements._replace(origin=_with_mark(requirements.origin, awaits_rooms=True))
                self._rows[index] = row._replace(wish=row.wish._replace(fit=requirements))
                marked.append(index)
        return marked

    def _resume_replacement(self, index: int) -> None:
        """Give a marked booking the rooms that were chosen for its predecessors, unless it was moved by hand since."""
        booking, history = self._comparisons[index].booking, self._history
        assert booking is not None
        predecessors = booking.origin.replaces
        chosen = frozenset[int]().union(*(history.room_sources.get(seq, RoomSources()).by_hand for seq in predecessors))
        if history.room_sources.get(booking.outcome.seq, RoomSources()).by_hand - chosen:
            return
        self._resume(index)
        self._chosen_rooms[index] = frozenset(self._term.catalog.names(tuple(sorted(chosen))))
        self._replaced_states[index] = history.replaced_states.get(booking.outcome.seq, ())
        if not self._rows[index].replaced_allocations:  # otherwise `_replace` must release a predecessor first
            self._place_resumed_booking(index)

    def _place_resumed_booking(self, index: int) -> None:
        self._displaced.append(index)
        staying = self._return_to_former_rooms(index)
        if self._comparisons[index].room_amendment is None:
            self._moves.pop(index, None)
            if self._follows_named_room(index):
                self._await_named_room_beside(index, staying)

    def _remove_marks(self, indexes: Iterable[int]) -> None:
        amendments = {}
        for index in indexes:
            request = self._rows[index].wish
            outcome = self._dry_run.outcome(request)
            if (
                outcome is not None
                and (origin := _with_mark(outcome.fit.origin, awaits_rooms=False)) != outcome.fit.origin
            ):
                amendments[index] = RowAmendment(Amendment(*request.key, origin=origin), "", outcome.fit)
        self._amend_origins(amendments)

    def _amend_origins(self, amendments: Mapping[int, RowAmendment]) -> None:
        for indexes in self._by_sender(amendments):
            result = amend_in_batches([amendments[index] for index in indexes], self._try_amendments)
            self._steps += [NO_CORRECTION._replace(amendments=tuple(each)) for each in result.batches]

    def _change_bookings(self) -> None:
        while self._amendments or self._exchanges or self._moves:
            step_count = len(self._steps)
            self._amend()
            while self._replace():
                pass
            self._change_rooms()
            if self._exclude_displaced_meetings():
                self._change_rooms()
            if len(self._steps) == step_count:
                # Nothing else succeeded. A replacement may still fit into the room of the booking that it replaces.
                may_release_first = self._options.releases_missing
                if may_release_first and self._replace(may_release_first=True):
                    continue
                if not (self._books_around_dates and self._use_nearly_free_rooms(may_release_first)):
                    break
        for index in self._displaced:
            self._return_to_former_rooms(index)
        self._displaced.clear()

    def _use_nearly_free_rooms(self, may_release_first: bool) -> bool:
        """Apply the first kind of change that succeeds without some dates, and return whether there is one.

        This is the last resort, because any other change might have freed a room on those dates.
        """
        if self._amend_around_dates() or self._replace(books_around_dates=True):
            return True
        if may_release_first and self._replace(may_release_first=True, books_around_dates=True):
            return True
        return self._move_around_dates()

    def _amend_around_dates(self) -> bool:
        pending_count = len(self._amendments)
        lacking_rooms = [index for index in self._amendments if self._refusals[index].code == NOT_FREE]
        for indexes in self._by_sender(lacking_rooms):
            self._amend_together_around_dates(indexes)
            # A row may have failed only because it competed with another that failed too.
            for index in indexes if len(indexes) > 1 else ():
                if index in self._amendments:
                    self._amend_together_around_dates([index])
        return len(self._amendments) < pending_count

    def _amend_together_around_dates(self, indexes: Sequence[int]) -> None:
        correction = amend_around_dates(self._dry_run, self._term, [self._amendments[index] for index in indexes])
        if correction is None:
            return
        self._steps.append(correction)
        applied = {amendment[:2] for amendment in correction.amendments}
        for index in indexes:
            if self._amendments[index][:2] in applied:
                self._finish_amendment(index)

    def _finish_amendment(self, index: int) -> None:
        del self._amendments[index]
        self._apply_listed_enrollment(index)
        if self._rows[index].is_amended:  # otherwise only its origin was updated
            self._seat_later(index)

    def _apply_listed_enrollment(self, index: int) -> None:
        if (enrollment := self._listed_enrollments.get(index)) is not None:
            key = self._rows[index].wish.key
            correction = correction_for_listed_enrollment(self._dry_run.booking(*key), enrollment, self._first_day)
            if self._dry_run.apply(self._term.name, correction) is None:
                self._steps.append(correction)

    def _move_around_dates(self) -> bool:
        """Give changed rows their named rooms where those are free. An unchanged row waits until all its dates are."""
        step_count = len(self._steps)
        for index, move in list(self._moves.items()):
            row = self._rows[index]
            is_changed = row.is_amended or row.replaced_allocations or row.is_returning or row.wish.key in self._resumed
            if is_changed and index not in self._amendments and self._move_where_free(index, move):
                self._finish_move(index)
        return len(self._steps) > step_count

    def _move_where_free(self, index: int, move: NamedRoomMove) -> bool:
        booking = self._comparisons[index].booking
        if booking is not None and not booking.is_moved_by_hand:
            move = move._replace(only_from="")  # its substitutes were not chosen by hand
        released = self._released_meetings.get(move.request.key, NEVER)
        correction = move_where_free(self._dry_run, self._term, move, released)
        if correction is not None:
            self._steps.append(correction)
            self._rows[index] = self._rows[index]._replace(usual_room=move.room)
        return correction is not None

    def _seat_classes(self) -> bool:
        """Seat the meetings of changed classes that lack a room or seats, and return whether any found one."""
        # A plan can free a room for a whole class, but cannot move a class that has several rooms.
        seating = ClassSeating(self._dry_run, self._term, may_divide=not self._options.move)
        released = self._released_meetings
        corrections = seating.run({key: times - released.get(key, NEVER) for key, times in self._unseated.items()})
        self._steps += corrections
        for correction in corrections:
            [(faculty_id, transaction_id, *_)] = correction.changes
            if (index := self._resumed.get((faculty_id, transaction_id))) is not None:
                self._mark_moved(index)
        return bool(corrections)

    def _seat_later(self, index: int) -> None:
        """Note the meetings that a step has changed."""
        key = self._rows[index].wish.key
        if times := meetings_to_seat(self._before[key[1]], self._dry_run.booking(*key)):
            self._unseated[key] = self._unseated.get(key, NEVER) | times

    def _by_sender(self, indexes: Iterable[int]) -> Iterable[list[int]]:
        """Group the rows that one correction may change."""
        groups = defaultdict[int | None, list[int]](list)
        for index in indexes:
            groups[self._rows[index].wish.faculty_id if self._options.by_faculty else None].append(index)
        return groups.values()

    def _amend(self) -> None:
        for indexes in self._by_sender(self._amendments):
            batch = []
            for index in indexes:
                amendment, booking = self._amendments[index], self._comparisons[index].booking
                assert booking is not None
                requirements = booking.outcome.fit._replace(**amendment.values)
                batch.append(RowAmendment(amendment, booking.request.program, requirements))
            result = amend_in_batches(batch, self._try_amendments)
            self._steps += [NO_CORRECTION._replace(amendments=tuple(each)) for each in result.batches]
            for index in indexes:
                if refusal := result.refused.get(self._amendments[index]):
                    self._refusals[index] = refusal
                else:
                    self._finish_amendment(index)

    def _replace(self, *, may_release_first: bool = False, books_around_dates: bool = False) -> bool:
        """Try the remaining replacements, and return whether any succeeded."""
        rows = self._rows
        exchanges, self._exchanges = self._exchanges, []
        for exchange in exchanges:
            # A part that replaces only denied requests has no room to lose. It is planned with the new rows.
            indexes = [
                index for index in exchange.indexes if rows[index].replaced_allocations or index in self._released
            ]
            parts = {index: rows[index] for index in indexes}
            # An interruption after the release would lose the edits by hand.
            step, tried_parts = self._trial.run(
                parts,
                may_release_first=may_release_first and not exchange.is_edited,
                books_around_dates=books_around_dates,
            )
            rows.update(tried_parts)
            if step is None:
                self._exchanges.append(exchange)
                continue
            if indexes:
                self._steps.append(step)
            elif exchange.indexes[0] >= self._row_count:  # no later step sends the remainder of a denied class
                row = rows[exchange.indexes[0]]
                result = self._dry_run.reserve(row.wish, None, self._term.name)
                self._steps.append(ReplacementStep([row._replace(result=result)], ()))
            for index in sorted(indexes, key=lambda index: -rows[index].wish.requirements.seats):
                if index in self._replaced_states:
                    self._place_resumed_booking(index)
                else:
                    self._place_new_booking(index)
        return len(self._exchanges) < len(exchanges)

    def _place_new_booking(self, index: int) -> None:
        """Give a replacement its chosen or former rooms, and let its other meetings wait for the named room."""
        row = self._rows[index]
        staying = NEVER
        if not row.is_amended:
            # Its result must be fetched after a move.
            self._rows[index] = row._replace(seq=0, is_returning=index in self._released)
            self._apply_listed_enrollment(index)
            self._keep_rooms_released(index)
            self._displaced.append(index)
            staying = self._return_to_former_rooms(index)  # before a later replacement takes the room
            chosen_rooms = self._dry_run.booking(*row.wish.key).rooms_during(staying)
            self._unseated[row.wish.key] = ALWAYS - union(chosen_rooms.values())
        if row.original is None and self._follows_named_room(index):
            self._await_named_room_beside(index, staying)

    def _keep_rooms_released(self, index: int) -> None:
        """Take a replacement's room from the meetings whose room a person had released in all its predecessors."""
        row = self._rows[index]
        keys = [(each.faculty_id, each.transaction_id) for each in row.replaced_allocations]
        released = union(self._released_meetings.get(key, NEVER) for key in keys)
        released -= union(times for _, old_id in keys for _, times, _ in self._before[old_id].placements)
        if times := released and meetings_within(self._dry_run.booking(*row.wish.key).requirements.times, released):
            self._released_meetings[row.wish.key] = times
            self._steps += release_rooms(self._dry_run, self._term, row.wish, times)

    def _await_named_room_beside(self, index: int, staying: Times) -> None:
        """Let a booking wait for its named room, except for the meetings that are `staying` in chosen rooms."""
        if not staying:
            self._await_named_room(index)
            return
        room = usual_room_of(self._dry_run.booking(*self._rows[index].wish.key), ALWAYS - staying)
        if room and room not in self._chosen_rooms[index]:
            self._await_named_room(index, only_from=room)

    def _finish_returning_rows(self) -> None:
        """Remove the mark of the rows that have their edits now. The others found no room, and are planned as new."""
        amendments = {}
        for index in self._released:
            row = self._rows[index]
            requirements = (
                self._dry_run.booking(*row.wish.key).requirements if row.is_returning else row.wish.requirements
            )
            origin = Origin.from_stored(requirements.origin)
            assert origin is not None
            finished = origin._replace(is_unfinished=False).to_stored()
            if row.is_returning:
                amendments[index] = RowAmendment(Amendment(*row.wish.key, origin=finished), "", requirements)
            else:
                old_states = self._released[index]
                requirements = with_edited_meetings(requirements, old_states, self._term.calendar, self._first_day)
                request = row.wish._replace(fit=requirements._replace(origin=finished))
                self._rows[index] = with_planned_room(row._replace(wish=request), None, self._term)
        self._exchanges = [each for each in self._exchanges if each.indexes[0] not in self._released]
        self._amend_origins(amendments)

    def _try_amendments(self, amendments: Sequence[Amendment]) -> Result | None:
        return self._dry_run.correct(self._term.name, amendments=tuple(amendments))

    def _follows_named_room(self, index: int) -> bool:
        """Return False if a replaced booking had another room than its row names, for a reason that still holds."""
        request, comparison = self._rows[index].wish, self._comparisons[index]
        fields = {change.field for change in comparison.changes}
        is_placed = not all(each.may_return_to_named_room for each in comparison.former)
        # A class that was moved by hand stays there if it merely passes to another faculty.
        only_changes_faculty = FACULTY in fields and fields.isdisjoint((ROOM, ROOMS, TIMES))
        return request.keeps_room and not (is_placed and only_changes_faculty)

    def _await_named_room(self, index: int, only_from: str = "") -> None:
        row = self._rows[index]
        self._moves[index] = NamedRoomMove(row.request, row.wish.room, Amendment(*row.wish.key), only_from)

    def _return_to_former_rooms(self, index: int) -> Times:
        """Return the times at which the booking has the rooms that were chosen by hand."""
        row = self._rows[index]
        old_states = [self._before[each.transaction_id] for each in row.replaced_allocations]
        old_states += self._released.get(index, ())
        old_states += self._replaced_states.get(index, ())
        chosen = self._chosen_rooms.get(index, frozenset())
        corrections, staying = restore_rooms(
            self._dry_run, self._term, row, old_states, chosen, follows_named_room=self._follows_named_room(index)
        )
        self._steps += corrections
        if corrections and index in self._replaced_states:
            self._mark_moved(index)
        return staying

    def _change_rooms(self) -> None:
        # A row's new room may be free only at its new times.
        for indexes in self._by_sender(index for index in self._moves if index not in self._amendments):
            changes = change_rooms(self._dry_run, self._term, {index: self._moves[index] for index in indexes})
            self._steps += changes.corrections
            for index in changes.moved:
                move = self._moves[index]
                # A newly named room may also be free for the meetings that have none, or a substitute.
                if self._books_around_dates and move.amendment.origin:
                    # The old room is gone now. Without `only_from`, meetings that were moved by hand would follow.
                    only_from = move.only_from and move.room
                    self._move_where_free(
                        index, NamedRoomMove(move.request, move.room, Amendment(*move.request.key), only_from)
                    )
                self._finish_move(index)

    def _finish_move(self, index: int) -> None:
        del self._moves[index]
        if self._comparisons[index].booking is not None:
            self._mark_moved(index)
            self._seat_later(index)

    def _mark_moved(self, index: int) -> None:
        """Let a row that is otherwise unchanged count as changed, now that its booking has other rooms."""
        row = self._rows[index]
        if row.is_amended:
            return
        allocation = self._superseded[index]
        booking = self._dry_run.booking(*row.wish.key)
        coming = booking.meetings & date_scope(self._term.calendar, self._dry_run.since).times
        rooms = tuple(room.id for room in booking.rooms_during(coming))
        self._rows[index] = row._replace(
            former=(allocation, *row.former),
            changes=[FieldChange(ROOM, allocation.rooms, rooms)],
            is_amended=True,
            is_known=False,
            has_other_features=False,
            seq=0,
        )

    def _exclude_displaced_meetings(self) -> bool:
        """Let blocked moves omit the meetings that a closure displaced, and return whether there are such moves.

        The new room may be closed on the same days, as when a whole building closes.
        """
        limited = {}
        for index, move in self._moves.items():
            booking = self._comparisons[index].booking
            if booking is not None and booking.is_displaced and index not in self._amendments:
                limited[index] = move._replace(only_from=booking.origin.room)
        self._moves |= limited
        return bool(limited)

    def _record_cancelled_dates(self) -> None:
        for index, edits in self._meeting_edits.items():
            key = self._rows[index].wish.key
            current = self._dry_run.booking(*key).requirements
            origin = Origin.from_stored(current.origin)
            if index in self._amendments or origin is None:
                continue
            recorded = edits.with_cancelled_dates(current, edits.meetings_of(origin.times))
            correction = exact_correction(Amendment(*key), current, recorded)
            if recorded != current and self._dry_run.apply(self._term.name, correction) is None:
                self._steps.append(correction)

    def _reassign_moved_meetings(self) -> None:
        for request in (each.booking.request for each in self._meeting_instructors):
            self._before.setdefault(request.transaction_id, self._dry_run.booking(*request.key))
        for correction, change, listed in reassign_meetings(self._dry_run, self._term, self._meeting_instructors):
            self._steps.append(correction)
            for each in listed:
                row = self._rows[each.row.index]
                if row.is_known:  # it would count as unchanged
                    self._rows[each.row.index] = row._replace(
                        former=(each.booking.as_superseded(self._term, self._options.since),),
                        changes=[change],
                        corrections=[other for other in row.corrections if other.field != change.field],
                        is_amended=True,
                        is_known=False,
                        seq=0,
                    )

    def _refuse_failed_handovers(self) -> None:
        """Do not request a moved meeting that its class still has, because the class's own change was refused."""
        rows = self._rows
        for index, holders in self._handovers.items():
            is_new = rows[index].original is None and not rows[index].former
            if is_new and any(rows[holder].is_refused for holder in holders.values()):
                rows[index] = _mark_refused(rows[index], Result("", DENIED, NOT_ENOUGH_ROOMS, OTHER_PART_REFUSED))

    def _mark_unfinished_rows(self) -> None:
        rows = self._rows
        for index in self._amendments:
            if rows[index].is_amended:
                rows[index] = _mark_refused(rows[index], self._refusals[index])
        for index in (index for exchange in self._exchanges for index in exchange.indexes):
            row = rows[index]
            if row.original is None:
                refusal = self._trial.refusals.get(index) or Result("", DENIED, NOT_ENOUGH_ROOMS, OTHER_PART_REFUSED)
                rows[index] = _mark_refused(row, refusal)
            else:  # an interrupted import has booked it already
                rows[index] = row._replace(former=[each for each in row.former if each not in row.replaced_allocations])
        for index in self._moves:
            comparison = self._comparisons[index]
            if comparison.booking and comparison.room_amendment and not rows[index].is_refused:
                rows[index] = rows[index]._replace(conflict=Conflict.ROOM_UNAVAILABLE)
                if comparison.amendment is None:  # nothing is left to send
                    rows[index] = rows[index]._replace(
                        is_amended=False, is_known=True, seq=comparison.booking.outcome.seq
                    )


def _with_mark(stored_origin: NamedTexts, *, awaits_rooms: bool) -> NamedTexts:
    origin = Origin.from_stored(stored_origin)
    assert origin is not None
    return origin._replace(awaits_rooms=awaits_rooms).to_stored()


def _mark_refused(row: PreviewRow, refusal: Result) -> PreviewRow:
    """Return a row whose change is refused. A lack of rooms is reported as a denial, as for a new request."""
    if refusal.code == NOT_FREE:
        refusal = refusal._replace(status=DENIED, code=NOT_ENOUGH_ROOMS)
    result = refusal._replace(transaction_id=row.wish.transaction_id)
    return row._replace(result=result, is_amended=False, is_refused=True)
