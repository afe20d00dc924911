"""Find what an import changed, and what would reverse each change."""

from collections.abc import Collection, Iterator, Sequence
from enum import StrEnum
from typing import NamedTuple

from projections.rooms.commands import Amendment, Change, PlacementChange
from projections.rooms.directory.events import RowsLeftOut
from projections.rooms.domain.attribution import is_room_batch
from projections.rooms.domain.booking_kinds import is_short_event
from projections.rooms.domain.effects import BookingState, effect_between
from projections.rooms.domain.ended_meetings import (
    altered_past_meetings,
    can_have_ended_meetings,
    meetings_ending_in,
    times_between,
)
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.partial_undo import without_changes_during
from projections.rooms.domain.periods import ALWAYS, NEVER, Period, Times
from projections.rooms.domain.placements import Placements
from projections.rooms.domain.term_calendar import InvalidDates, Occurrence
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CONFIRMED, DENIED, RELEASED
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.import_questions import is_list_note_event, question_reversals
from projections.rooms.queries.undo import (
    UndoRefused,
    build_reversal_to_state,
    is_outdated_by_exchange,
    state_in_current_term,
    state_without_later_list_notes,
    with_ended_meetings,
)


class UndoAction(StrEnum):
    """What an undo does with a request, in the order in which the actions are carried out."""

    WITHDRAW = "withdraw"
    DISMISS = "dismiss"
    REVERSE = "reverse"
    REINSTATE = "reinstate"


class Obstacle(StrEnum):
    """Why an undo leaves a booking alone."""

    CHANGED_SINCE = "changed_since"
    BOOKED_AGAIN = "booked_again"
    ROOM_TAKEN = "room_taken"
    TERM_CHANGED = "term_changed"
    PREDECESSOR_BLOCKED = "predecessor_blocked"
    SUCCESSOR_STAYS = "successor_stays"
    REFUSED = "refused"
    MEETINGS_ENDED = "meetings_ended"


class ImportChange(NamedTuple):
    """One change of an import that has not been undone.

    - `request`: the request's number
    - `replaces`: for a new booking, the numbers of the bookings that the import released in its favor
    - `released_seq`: the release to reverse; 0 if a dismissed denial is reinstated
    - `amendment`, `moves`: the correction that reverses the import's corrections
    - `current`, `former`: the placements before and after that correction
    - `at`: the periods to which a withdrawal, a dismissal or a reinstatement is limited
    - `past`, `kept`: the ended meetings that the undo alters, and those that only a whole undo would alter
    """

    action: UndoAction
    request: int
    faculty_id: int
    transaction_id: str
    name: str
    obstacle: Obstacle | None = None
    replaces: tuple[int, ...] = ()
    released_seq: int = 0
    amendment: Amendment | None = None
    moves: tuple[Change | PlacementChange, ...] = ()
    current: Placements = ()
    former: Placements = ()
    at: tuple[Period, ...] | None = None
    past: tuple[Occurrence, ...] = ()
    kept: tuple[Occurrence, ...] = ()

    @property
    def reopens_denial(self) -> bool:
        return self.action == UndoAction.REINSTATE and not self.released_seq


class ImportChanges(NamedTuple):
    """The changes that are left to undo. `first_seq` is the import's first event.

    `questions` bring back the earlier questions. `has_left_out_rows` means that it changed its list's left-out rows,
    which any event of an undo reverses.
    """

    import_id: str
    term: str
    first_seq: int
    changes: Sequence[ImportChange]
    questions: Sequence[Amendment] = ()
    has_left_out_rows: bool = False

    @property
    def faculty_ids(self) -> set[int]:
        return {each.faculty_id for each in self.changes} | {each.faculty_id for each in self.questions}


def import_of_event(history: RequestHistory, seq: int) -> str | None:
    """Return the id of the import that an event belongs to, or None."""
    if 0 < seq <= history.seq and (steps := history.steps_at(seq)):
        return steps[0].import_id
    attribution = history.attribution(seq)
    return attribution.import_id or None if attribution else None


def last_import(history: RequestHistory) -> str | None:
    """Return the id of the latest import that requested or changed anything, or None."""
    for seq, attribution in reversed(list(history.attributed_events())):
        if _is_list_import(attribution.import_id) and _is_change(history, seq):
            return attribution.import_id
    return None


def imports_with_changes(history: RequestHistory, import_ids: Collection[str]) -> set[str]:
    """Return those of these imports that requested or changed anything. A question alone is no change."""
    found = set[str]()
    for seq, attribution in history.attributed_events():
        import_id = attribution.import_id
        if import_id in import_ids and import_id not in found and _is_change(history, seq):
            found.add(import_id)
    return found


def _is_change(history: RequestHistory, seq: int) -> bool:
    return bool(history.rows_at(seq)) and not is_list_note_event(history, seq)


def was_followed_by_empty_import(history: RequestHistory, import_id: str) -> bool:
    """Return whether the list that was started last is not this import, and has requested and changed nothing."""
    for seq in history.event_seqs(types=["ImportStarted"]):  # newest first
        summary, attribution = history.event_summary(seq), history.attribution(seq)
        assert summary is not None, "the start of an import concerns no request"
        started_id = dict(summary.body)["import_id"]
        is_undo = attribution is not None and bool(attribution.undone_import_id)
        if _is_list_import(started_id) and not is_undo:
            # Imports for different faculties can run at the same time, so a later start may have changes too.
            return started_id != import_id and not imports_with_changes(history, [started_id])
    return False


def import_changes(
    history: RequestHistory, import_id: str, now: Moment | None = None, *, whole_term: bool = False
) -> ImportChanges:
    """Return what an import changed and no undo has reversed yet. Raises UndoRefused.

    With `now`, the reversal leaves alone the meetings that have ended since the import, unless `whole_term` is set.
    """
    reader = _ImportReader(history, import_id, now, keeps_past=not whole_term)
    rows = {step.after.row for seq in reader.seqs for step in history.steps_at(seq)}
    if not rows:
        raise UndoRefused(f"the log has no change of an import with the id {import_id}")
    term = history.booking(min(rows)).term
    if term.closed_seq is not None:
        raise UndoRefused(f"term {term.name} was closed by event {term.closed_seq}", term.closed_seq)
    changes = [change for row in sorted(rows) for change in reader.changes_of(history.booking(row))]
    first_seq = min(reader.seqs)
    questions = question_reversals(history, import_id)
    has_left_out_rows = reader.has_left_out_rows and not reader.has_undo
    return ImportChanges(import_id, term.name, first_seq, changes, questions, has_left_out_rows)


class _ImportReader:
    """Compare the requests of one import with their current state."""

    def __init__(self, history: RequestHistory, import_id: str, now: Moment | None, *, keeps_past: bool) -> None:
        self._history = history
        self._now = now
        self._keeps_past = keeps_past
        self.seqs: set[int] = set()
        self._undo_seqs: set[int] = set()
        self.has_left_out_rows = False
        self.has_undo = False
        # A question changes no booking, so it neither needs a reversal of its own nor shows that one was made.
        for seq, attribution in history.attributed_events():
            if attribution.import_id == import_id:
                self.has_left_out_rows |= history.event_type(seq) == RowsLeftOut.__name__
                if not is_list_note_event(history, seq):
                    self.seqs.add(seq)
            elif attribution.undone_import_id == import_id:
                self.has_undo = True
                if not is_list_note_event(history, seq):
                    self._undo_seqs.add(seq)
        self._sections_booked_since_import: set[tuple[str, int, str, bool]] = set()
        """The sections that others have booked since the import began."""
        self._hand_bookings: dict[int, Booking] = {}
        """The bookings that were made by hand for denied rows, by the number of each denial."""
        for term in history.terms:
            for booking in history.bookings(term, [CONFIRMED], after=min(self.seqs, default=history.seq)):
                if booking.number not in self.seqs and not booking.cancelled_seq:
                    self._sections_booked_since_import.update(section_keys_by_kind(booking))
                    origin = booking.at(0).origin
                    if origin and origin.replaces and not _is_list_import(booking.timeline()[0].import_id):
                        self._hand_bookings |= dict.fromkeys(origin.replaces, booking)

    def changes_of(self, booking: Booking) -> Iterator[ImportChange]:
        if booking.number in self.seqs:
            yield from self._changes_for_new_request(booking)
            return
        ended_seq = booking.ended_seq
        is_booked_again = not self._sections_booked_since_import.isdisjoint(section_keys_by_kind(booking))
        obstacle = Obstacle.BOOKED_AGAIN if is_booked_again else None
        if booking.dismissed_seq in self.seqs:
            yield _build_change(UndoAction.REINSTATE, booking, obstacle)
        if ended_seq in self.seqs and not booking.is_undone:  # it may be the unfinished work of an earlier import
            change = _build_change(UndoAction.REINSTATE, booking, obstacle)._replace(released_seq=ended_seq)
            yield self._limit_release_change(change, booking, ended_seq)
        first_seq = next((seq for seq in booking.revision_seqs if seq in self.seqs), None)
        if first_seq is None or not self._undo_seqs.isdisjoint(booking.revision_seqs):
            return
        is_changed = (ended_seq and ended_seq not in self.seqs) or self._is_changed_since_import(booking)
        if is_changed or is_outdated_by_exchange(booking.at(first_seq - 1)):
            yield _build_change(UndoAction.REVERSE, booking, Obstacle.CHANGED_SINCE)
            return
        yield from self._reversal_of_corrections(booking, first_seq)

    def _period_since(self, booking: Booking, seq: int) -> Times:
        """Return the times since event `seq` whose meetings the undo leaves alone."""
        return times_between(self._history.moment(seq), self._now, booking.calendar) if self._keeps_past else NEVER

    def _reversal_of_corrections(self, booking: Booking, first_seq: int) -> Iterator[ImportChange]:
        change = _build_change(UndoAction.REVERSE, booking)
        current = booking.to_state()
        former = state_in_current_term(booking.at(first_seq - 1))
        try:
            target = with_ended_meetings(booking, former, self._period_since(booking, first_seq))
        except InvalidDates:
            yield self._with_past(change._replace(obstacle=Obstacle.MEETINGS_ENDED), current, current, former)
            return
        amendment, moves = build_reversal_to_state(booking, target)
        change = self._with_past(change, current, target, former)
        if amendment is not None or moves:
            yield change._replace(
                amendment=amendment, moves=moves, current=booking.placements, former=target.placements
            )
        elif change.kept:
            yield change._replace(obstacle=Obstacle.MEETINGS_ENDED)

    def _limit_release_change(self, change: ImportChange, booking: Booking, seq: int) -> ImportChange:
        """Limit a withdrawal or a reinstatement to the meetings that have not ended since event `seq`."""
        if change.obstacle is not None or self._now is None:
            return change
        current = booking.to_state()
        whole = current._replace(released=ALWAYS if change.action == UndoAction.WITHDRAW else NEVER)
        ended = meetings_ending_in(booking.requirements, self._period_since(booking, seq))
        if not (ended := ended & (current.meetings | whole.meetings)):
            return self._with_past(change, current, whole, whole)
        target = current._replace(released=(whole.released - ended) | (current.released & ended))
        if not target.meetings:
            return self._with_past(change._replace(obstacle=Obstacle.MEETINGS_ENDED), current, current, whole)
        return self._with_past(change._replace(at=(ALWAYS - ended).periods()), current, target, whole)

    def _dismissal_of(self, denial: Booking) -> ImportChange:
        """Dismiss a denial, except for the meetings that have ended since, although they had no room."""
        change = _build_change(UndoAction.DISMISS, denial)
        whole = denial.to_state()
        ended = meetings_ending_in(denial.requirements, self._period_since(denial, denial.number))
        target = whole._replace(released=ALWAYS - ended)
        change = self._with_past(change, whole._replace(released=NEVER), target, whole)
        return change._replace(at=(ALWAYS - ended).periods()) if change.kept else change

    def _with_past(
        self, change: ImportChange, current: BookingState, target: BookingState, whole: BookingState
    ) -> ImportChange:
        """Record the ended meetings that differ in the undo's `target`, and in that of a `whole` undo."""
        if self._now is None or not can_have_ended_meetings(current.calendar, self._now):
            return change
        past = altered_past_meetings(effect_between(current, target), self._now)
        kept = [] if target is whole else altered_past_meetings(effect_between(target, whole), self._now)
        return change._replace(past=tuple(past), kept=tuple(kept))

    def _is_changed_since_import(self, booking: Booking) -> bool:
        """Return whether a booking differs from how the import left it. A change that was undone does not count."""
        own_seqs = [seq for seq in (booking.number, *booking.revision_seqs) if seq in self.seqs]
        between = [seq for seq in booking.revision_seqs if own_seqs[0] < seq < own_seqs[-1] and seq not in self.seqs]
        if not all(booking.step_at(seq).changes_only_list_notes for seq in between):
            return True
        imported = booking.at(own_seqs[-1])
        if imported.parameters == booking.parameters and set(imported.placements) == set(booking.placements):
            return False
        earlier = state_in_current_term(imported)
        current = state_without_later_list_notes(booking, own_seqs[-1])
        return without_changes_during(current, earlier, self._period_since(booking, own_seqs[0])) != earlier

    def _changes_for_new_request(self, booking: Booking) -> Iterator[ImportChange]:
        ended_seq = booking.ended_seq
        if booking.state == DENIED and not booking.dismissed_seq:
            if any(old.reported_state == CONFIRMED for old in booking.at(booking.number).replaced_bookings):
                return  # this attempt needs no decision once the replaced bookings are back
            yield self._dismissal_of(booking)
            if hand_booking := self._hand_bookings.get(booking.number):
                yield _build_change(UndoAction.WITHDRAW, hand_booking, Obstacle.BOOKED_AGAIN)
        if booking.state not in (CONFIRMED, RELEASED) or ended_seq in self._undo_seqs or ended_seq in self.seqs:
            return
        is_changed = ended_seq or self._is_changed_since_import(booking)
        change = _build_change(UndoAction.WITHDRAW, booking, Obstacle.CHANGED_SINCE if is_changed else None)
        change = change._replace(replaces=tuple(old.number for old in booking.at(0).replaced_bookings))
        yield self._limit_release_change(change, booking, booking.number)


def _is_list_import(import_id: str | None) -> bool:
    return bool(import_id and not is_room_batch(import_id))


def _build_change(action: UndoAction, booking: Booking, obstacle: Obstacle | None = None) -> ImportChange:
    return ImportChange(action, booking.number, *booking.key, booking.full_name, obstacle)


def section_keys_by_kind(booking: Booking) -> set[tuple[str, int, str, bool]]:
    """Return a key for each of a booking's sections. A section's exam has another key than its classes."""
    is_exam = is_short_event(booking.at(0).requirements)
    return {
        (booking.term.name, booking.faculty_id, name, is_exam) for name in (*booking.registered_names, booking.name)
    }
