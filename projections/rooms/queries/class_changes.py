"""Internal: follow each class across the bookings that replace each other, and compare its instructors' meetings."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence
from typing import Final, NamedTuple

from projections.rooms.domain.instructors import carry_instructors, handed_over_meetings, taught_meetings
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.periods import ALWAYS, NEVER, Times, union
from projections.rooms.domain.term_rules import owner_of
from projections.rooms.history.booking import Booking, BookingStep
from projections.rooms.history.store import CONFIRMED, DENIED, RELEASED, RequestHistory
from projections.rooms.queries.denial_trace import DenialTrace, namesakes, section_keys
from projections.rooms.queries.effects import without_ended_meetings
from projections.rooms.queries.personal_bookings import PersonalBooking, is_shown_to_instructors

NEW_BOOKING_EVENTS: Final = frozenset(("Confirmed", "Denied"))


class ClassChange(NamedTuple):
    """A net change of an instructor's meetings, which may lead from one booking to its replacement.

    `causes` are the steps that others took, and `gained` and `lost` the coming meetings that changed hands.
    """

    account: str
    change: BookingStep
    causes: list[BookingStep]
    gained: Times = NEVER
    lost: Times = NEVER


def may_concern_instructors(history: RequestHistory, step: BookingStep) -> bool:
    """Rule out most steps cheaply, such as new enrollments."""
    before, after = step
    if not (after.confirmed_seq or after.state == DENIED):
        return False
    if step.seq == after.answered_seq:  # even without accounts, it may replace a class that has some
        return history.is_published(after.term.name, step.seq)
    if not (before.requirements.instructors or after.requirements.instructors):
        return False
    # An import may move a class that it has only just booked.
    return (is_shown_to_instructors(history, step) or _is_handover(history, step)) and not _was_made_with(before, step)


class ChangedClasses:
    """Collect the steps that `may_concern_instructors`, and compare their classes with the state after `last_seq`.

    A class has the bookings that an origin links, and those of a section with a denied or released booking.
    """

    def __init__(self, history: RequestHistory, last_seq: int) -> None:
        self._history, self._last_seq = history, last_seq
        self._steps: list[BookingStep] = []
        self._rows: dict[int, set[int]] = {}  # the bookings of a class share one set
        self._ended: dict[str, dict[Hashable, list[Booking]]] = {}

    def add(self, step: BookingStep) -> None:
        event_type = self._history.event_type(step.seq)
        related = [] if event_type == "Corrected" and step.after.confirmed_seq else self._related(step.after)
        if event_type not in NEW_BOOKING_EVENTS or any(_is_succeeded_in(each, step) for each in related):
            self._join([step.after, *related])
            self._steps.append(step)

    def compare(self) -> Iterator[ClassChange]:
        history, now = self._history, self._history.moment(self._last_seq)
        denials = [booking for booking in map(history.booking, self._rows) if booking.state == DENIED]
        for booking in namesakes(history, denials):
            if 0 < booking.answered_seq <= self._last_seq:
                self._join([booking, *self._related(booking)])
        causes = defaultdict[int, list[BookingStep]](list)
        for step in self._steps:
            causes[id(self._rows[step.after.row])].append(step)
        for own in causes.values():
            bookings = [history.booking(row, self._last_seq) for row in sorted(self._rows[own[0].after.row])]
            yield from _compare_class(history, bookings, own, now)

    def _related(self, booking: Booking) -> list[Booking]:
        history, term = self._history, booking.term.name
        if term not in self._ended:
            self._ended[term] = {}
            for each in history.bookings(term, (DENIED, RELEASED)):
                if each.ended_seq <= self._last_seq and each.requirements.instructors:
                    for key in section_keys(each):
                        self._ended[term].setdefault(key, []).append(each)
        keys = section_keys(booking) if self._ended[term] else ()
        return [*booking.replaced_bookings, *(each for key in keys for each in self._ended[term].get(key, ()))]

    def _join(self, bookings: Sequence[Booking]) -> None:
        groups = [self._rows.setdefault(booking.row, {booking.row}) for booking in bookings]
        largest = max(groups, key=len)
        for rows in groups:
            if rows is not largest:
                largest |= rows
                self._rows |= dict.fromkeys(rows, largest)


def _compare_class(
    history: RequestHistory, bookings: list[Booking], causes: list[BookingStep], now: Moment
) -> Iterator[ClassChange]:
    # The first booking of a class is no news, so later changes are compared with it.
    start, seqs = causes[0].seq - 1, {step.seq for step in causes}
    before = {
        each.row: each.at(start if each.answered_seq in seqs else max(start, each.answered_seq)) for each in bookings
    }
    old_rows, new_rows = _rows_in_force(list(before.values())), _rows_in_force(bookings)
    changes = defaultdict[str, list[BookingStep]](list)
    for after in bookings:
        old = before[after.row]
        for account in {*old.requirements.instructors, *after.requirements.instructors} - {after.owner}:
            changes[account].append(BookingStep(_view(old, account, old_rows), _view(after, account, new_rows)))
    for account, own_changes in changes.items():
        if others := [step for step in causes if owner_of(step.person or "") != account]:
            comparison = _Comparison(history, account, others, now)
            yield from comparison.run(own_changes, old_rows - new_rows, new_rows - old_rows)


class _Comparison(NamedTuple):
    """Compare one instructor's coming meetings in one class."""

    history: RequestHistory
    account: str
    causes: list[BookingStep]
    now: Moment

    def run(self, changes: Sequence[BookingStep], ended_rows: set[int], new_rows: set[int]) -> Iterator[ClassChange]:
        account, causes = self.account, self.causes
        ended = [each for each in changes if each.after.row in ended_rows and self._meetings(each.before)]
        new = [each for each in changes if each.after.row in new_rows and self._meetings(each.after)]
        if ended and new:
            if self._timetable(each.before for each in ended + new) != self._timetable(b for _, b in ended + new):
                for index in range(max(len(ended), len(new))):
                    change = BookingStep(ended[: index + 1][-1].before, new[: index + 1][-1].after)
                    yield self._with_handover(change, causes, [change] if len(ended) == len(new) == 1 else [])
        else:
            for change in ended:  # if the class goes on, someone else teaches it
                lost = self._meetings(change.before) - self._meetings(change.after) if new_rows else NEVER
                yield ClassChange(account, change, causes, lost=lost)
            for change in new:
                is_reinstated = change.before.state == RELEASED and not ended_rows
                yield ClassChange(account, change, causes, NEVER if is_reinstated else self._meetings(change.after))
        for before, after in changes:
            own = [step for step in causes if step.after.row == after.row]
            if own and after.row not in ended_rows and after.row not in new_rows:
                yield self._with_handover(BookingStep(before.at(own[0].seq - 1), after), own, own)

    def _with_handover(self, change: BookingStep, causes: list[BookingStep], steps: list[BookingStep]) -> ClassChange:
        if not any(_is_handover(self.history, step) for step in steps):
            return ClassChange(self.account, change, causes)
        before, after = change
        state = Booking.to_state(after)  # with the meetings of all instructors
        coming = without_ended_meetings(state._replace(released=NEVER) if after.state == DENIED else state, self.now)
        old = taught_meetings(carry_instructors(before.requirements, after.requirements, after.calendar), self.account)
        new = taught_meetings(after.requirements, self.account)
        return ClassChange(self.account, change, causes, coming.meetings & (new - old), coming.meetings & (old - new))

    def _meetings(self, booking: Booking) -> Times:
        return without_ended_meetings(booking.to_state(), self.now).meetings

    def _timetable(self, bookings: Iterable[Booking]) -> dict[int | None, Times]:
        """Return the coming times in each room, and all of them under None."""
        parts = defaultdict[int | None, list[Times]](list)
        for booking in bookings:
            parts[None].append(meetings := self._meetings(booking))
            for room, times, _ in booking.placements:
                parts[room].append(times & meetings)
        return {room: union(times) for room, times in parts.items() if any(times)}


def _rows_in_force(bookings: Sequence[Booking]) -> set[int]:
    rows = {booking.row for booking in bookings if booking.state == CONFIRMED}
    if any(each.state == DENIED and each.seq <= (each.term.last_seq or each.seq) for each in bookings):
        rows |= DenialTrace(bookings).open_rows
    return rows


def _view(booking: Booking, account: str, rows_in_force: set[int]) -> PersonalBooking:
    # A released booking knows which meetings it keeps.
    return PersonalBooking(booking, account, NEVER if booking.row in rows_in_force or booking.confirmed_seq else ALWAYS)


def _is_succeeded_in(earlier: Booking, step: BookingStep) -> bool:
    """Return whether a step's new booking continues a class, unlike its first import or its first accounts."""
    if earlier.row >= step.after.row or _was_made_with(earlier, step):
        return False
    return bool(earlier.at(step.seq).requirements.instructors or not step.import_id)


def _was_made_with(booking: Booking, step: BookingStep) -> bool:
    return step.import_id is not None and step.import_id == booking.step_at(booking.number).import_id


def _is_handover(history: RequestHistory, step: BookingStep) -> bool:
    """Return whether some meetings of a published term get other instructors."""
    old, new = step.before.requirements, step.after.requirements
    # A list that gains a column of accounts tells its lecturers nothing new.
    if not history.is_published(step.after.term.name, step.seq) or (step.import_id and not old.instructors):
        return False
    return bool(handed_over_meetings(old, new, step.after.calendar))
