"""Follow each class across the bookings that replace each other, and compare its instructors' meetings."""

from collections import defaultdict
from collections.abc import Hashable, Iterator, Sequence
from itertools import chain
from typing import Final, NamedTuple

from projections.rooms.domain.booking_kinds import list_name_of
from projections.rooms.domain.instructors import carry_instructors, handed_over_meetings, taught_meetings
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.periods import ALWAYS, NEVER, Times
from projections.rooms.domain.placements import unchanged_meetings
from projections.rooms.domain.term_rules import owner_of
from projections.rooms.history.booking import Booking, BookingStep
from projections.rooms.history.columns import CONFIRMED, DENIED, RELEASED
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.denial_trace import DenialTrace, namesakes, section_keys
from projections.rooms.queries.effects import without_ended_meetings
from projections.rooms.queries.import_changes import section_keys_by_kind
from projections.rooms.queries.personal_bookings import PersonalBooking, is_shown_to_instructors
from projections.rooms.queries.replaced_meetings import changed_meetings, count_meetings, is_provisional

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
    # Even without accounts, it may replace a class that has some, and its undo may bring that class back.
    if step.seq == after.answered_seq or (after.is_undone and not before.is_undone):
        return history.is_published(after.term.name, step.seq)
    if not (before.requirements.instructors or after.requirements.instructors):
        return False
    return is_shown_to_instructors(history, step) or _is_handover(history, step)


def is_part_of_new_booking(step: BookingStep, first_seq: int) -> bool:
    """Return whether an import changes a booking that it has made since event `first_seq`, and so has not announced."""
    return step.seq > step.after.answered_seq and _is_new_in_run(step.after, step, first_seq)


class ChangedClasses:
    """Collect the steps that `may_concern_instructors`, and compare their classes with the state after `last_seq`.

    A class has the bookings that an origin links, and those of a section with a denied or released booking.
    """

    def __init__(self, history: RequestHistory, first_seq: int, last_seq: int) -> None:
        self._history = history
        self._first_seq = first_seq
        self._last_seq = last_seq
        self._steps: list[BookingStep] = []
        self._imported_steps: list[BookingStep] = []  # those of new bookings with instructors
        self._first_accounts: list[BookingStep] = []
        self._rows: dict[int, set[int]] = {}  # the bookings of a class share one set
        self._first_ended: dict[str, dict[Hashable, Booking]] = {}  # by term and section

    def add(self, step: BookingStep) -> None:
        is_withdrawal = step.after.is_undone and not step.before.is_undone
        if is_part_of_new_booking(step, self._first_seq) and not is_withdrawal:
            return
        if _adds_first_accounts(step):
            self._first_accounts.append(step)
            if not is_shown_to_instructors(self._history, step):
                return
        booking = step.after
        event_type = self._history.event_type(step.seq)
        related = [] if event_type == "Corrected" and booking.confirmed_seq else self._related(booking)
        earlier = (each for each in related if each.row < booking.row)
        if event_type not in NEW_BOOKING_EVENTS or any(
            not _is_new_in_run(each, step, self._first_seq) for each in earlier
        ):
            self._join([booking, *related])
            self._steps.append(step)
        if event_type in NEW_BOOKING_EVENTS and step.import_id and booking.requirements.instructors:
            self._imported_steps.append(step)

    def compare(self) -> Iterator[ClassChange]:
        history = self._history
        now = self._history.moment(self._last_seq)
        additions = _additions_to_known_sections(history, self._imported_steps, self._last_seq)
        additions += _first_accounts_in_known_sections(history, self._first_accounts)
        for step in additions:
            self._join([step.after])
        self._steps = sorted(dict.fromkeys((*self._steps, *additions)), key=lambda step: step.seq)
        added_rows = {step.after.row for step in additions}
        denials = [each for bookings, _ in self._classes() for each in bookings if each.state == DENIED]
        # An interrupted import may have booked the replacements before this range.
        released = [step.after for step in self._steps if step.kind == "Released"]
        for booking in chain(namesakes(history, denials), history.successors_of(released)):
            if 0 < booking.answered_seq <= self._last_seq:
                self._join([booking, *self._related(booking)])
        changes = list[ClassChange]()
        views = defaultdict[tuple[str, str], list[BookingStep]](list)
        for bookings, steps in self._classes():
            for comparison in _comparisons(history, bookings, steps, now, added_rows):
                changes += comparison.run()
                for view in comparison.views:
                    views[comparison.account, view.after.full_name].append(view)
        # Parallel groups can exchange their rooms or times, which leaves their instructor's week as it was.
        unchanged = {key for key, own in views.items() if len(own) > 1 and _have_same_meetings(own, now)}
        for change in changes:
            if not all((change.account, booking.full_name) in unchanged for booking in change.change):
                yield change

    def _classes(self) -> Iterator[tuple[list[Booking], list[BookingStep]]]:
        steps = defaultdict[int, list[BookingStep]](list)
        for step in self._steps:
            steps[id(self._rows[step.after.row])].append(step)
        for own in steps.values():
            yield [self._history.booking(row, self._last_seq) for row in sorted(self._rows[own[0].after.row])], own

    def _related(self, booking: Booking) -> list[Booking]:
        if (ended := self._first_ended.get(term := booking.term.name)) is None:
            ended = self._first_ended[term] = {}
            for each in self._history.bookings(term, (DENIED, RELEASED)):
                if each.ended_seq <= self._last_seq and each.requirements.instructors:
                    self._join([each, *(ended.setdefault(key, each) for key in section_keys(each))])
        return [*booking.replaced_bookings, *(ended[key] for key in section_keys(booking) if key in ended)]

    def _join(self, bookings: Sequence[Booking]) -> None:
        join_groups(self._rows, bookings)


def join_groups(groups_by_row: dict[int, set[int]], bookings: Sequence[Booking]) -> None:
    """Merge the groups of these bookings, so that all their rows share one set."""
    groups = [groups_by_row.setdefault(booking.row, {booking.row}) for booking in bookings]
    largest = max(groups, key=len)
    for rows in groups:
        if rows is not largest:
            largest |= rows
            groups_by_row |= dict.fromkeys(rows, largest)


def _additions_to_known_sections(
    history: RequestHistory, steps: Sequence[BookingStep], last_seq: int
) -> list[BookingStep]:
    """Return the steps in which an import gives a further booking to a section that already has instructors.

    In a list without sections, a booking at the same times is another class that only shares the course's name.
    """
    first_bookings: dict[Hashable, Booking] = {}
    # An import does not add to its own bookings, which in a first import are all of them.
    own_rows = {step.after.row for step in steps} if len({step.import_id for step in steps}) == 1 else set()
    for term in {step.after.term.name for step in steps}:
        names = (name for step in steps for name in step.after.registered_names)
        renamed = (booking for booking in history.revised_bookings(term) if booking.requirements.name)
        for booking in chain(renamed, history.bookings_with_names(term, names, after=0)):
            for key in () if booking.row in own_rows else _keys_of_parts(booking):
                if key not in first_bookings and _had_instructors(booking, steps[0].seq):
                    first_bookings[key] = booking
    additions = []
    for step in steps if first_bookings else ():
        earlier = (first_bookings.get(key, step.after) for key in _keys_of_parts(step.after))
        known = [each.at(last_seq) for each in earlier if each.row < step.after.row and not _was_made_with(each, step)]
        times = Times.of(step.after.hours)
        is_parallel = any(each.state != RELEASED and times.overlaps(Times.of(each.hours)) for each in known)
        if known and (step.after.requirements.group or not is_parallel):
            additions.append(step)
    return additions


def _keys_of_parts(booking: Booking) -> set[Hashable]:
    """Return the keys that link a section's bookings: a make-up date in its list, but not another list's exam."""
    keys = section_keys_by_kind(booking)
    if (origin := booking.origin) is None:
        return {*keys}
    list_name = list_name_of(origin, booking.at(0).requirements)
    return {*keys, *((*key[:-1], list_name) for key in keys)}


def _first_accounts_in_known_sections(history: RequestHistory, steps: Sequence[BookingStep]) -> list[BookingStep]:
    """Return the steps that give instructors to a part of a section whose other parts had some before that import."""
    imports_by_section = defaultdict[Hashable, set[str | None]](set)
    own_rows = {step.after.row for step in steps}
    for term in {step.after.term.name for step in steps}:
        names = (name for step in steps for name in step.after.registered_names)
        for booking in history.bookings_with_names(term, names, after=0):
            # Without a section, a booking may be another class that only shares the course's name.
            if booking.row in own_rows or not booking.requirements.group:
                continue
            earlier = [each for each in booking.at(steps[0].seq).timeline() if each.after.requirements.instructors]
            for key in section_keys_by_kind(booking) if earlier else ():
                imports_by_section[key].add(earlier[0].import_id)
    known = []
    for step in steps:
        if any(imports_by_section[key] - {step.import_id} for key in section_keys_by_kind(step.after)):
            known.append(step)
    return known


def _adds_first_accounts(step: BookingStep) -> bool:
    return bool(step.import_id and step.after.requirements.instructors and not step.before.requirements.instructors)


def _had_instructors(booking: Booking, seq: int) -> bool:
    """Earlier versions count too, because the same import may just have removed the booking's instructors."""
    seqs = (booking.number, *booking.at(seq).revision_seqs)
    return any(booking.at(each).requirements.instructors for each in seqs)


def _have_same_meetings(views: Sequence[BookingStep], now: Moment) -> bool:
    """Return whether these bookings together have the same coming meetings, in the same rooms, before and after."""
    return count_meetings((view.before for view in views), now) == count_meetings((view.after for view in views), now)


def _comparisons(
    history: RequestHistory, bookings: list[Booking], steps: list[BookingStep], now: Moment, added_rows: set[int]
) -> Iterator[_Comparison]:
    """Yield a comparison for each instructor of a class."""
    start = steps[0].seq - 1
    successions = _successions(bookings)
    # A new booking is news if it extends, replaces or brings back a class, unless a list only names its first accounts.
    known = {new.row for old, new in successions if old.requirements.instructors or not _import_of(new)}
    withdrawn_seq = min(filter(None, (_withdrawal_seq(history, each) for each in bookings)), default=steps[-1].seq)
    causes = [
        step
        for step in steps
        if step.kind not in NEW_BOOKING_EVENTS
        or step.after.row in known
        or step.after.row in added_rows
        or step.seq > withdrawn_seq
    ]
    seqs = {step.seq for step in causes}
    # Any other new booking is compared with its first state.
    before = [each.at(start if each.answered_seq in seqs else max(start, each.answered_seq)) for each in bookings]
    old_rows = _rows_in_force(before)
    new_rows = _rows_in_force(bookings)
    replaced_rows = {new.row for old, new in successions if new.is_undone and old.row in new_rows}
    replaced_rows |= {old.row for old, new in successions if not new.is_undone}
    changes = defaultdict[str, list[BookingStep]](list)
    for old, new in zip(before, bookings, strict=True):
        for account in {*old.requirements.instructors, *new.requirements.instructors} - {new.owner}:
            changes[account].append(BookingStep(_view(old, account, old_rows), _view(new, account, new_rows)))
    for account, own_changes in changes.items():
        if others := [step for step in causes if owner_of(step.person or "") != account]:
            yield _Comparison(
                history,
                account,
                views=own_changes,
                causes=others,
                now=now,
                ended_rows=old_rows - new_rows,
                new_rows=new_rows - old_rows,
                replaced_rows=replaced_rows,
                added_rows=added_rows,
            )


class _Comparison(NamedTuple):
    """Compare one instructor's coming meetings in one class. `replaced_rows` go on in other bookings.

    `views` has the instructor's view of each booking before and after. `added_rows` are further parts of a section
    that already had instructors.
    """

    history: RequestHistory
    account: str
    views: list[BookingStep]
    causes: list[BookingStep]
    now: Moment
    ended_rows: set[int]
    new_rows: set[int]
    replaced_rows: set[int]
    added_rows: set[int]

    def run(self) -> Iterator[ClassChange]:
        account, causes, changes = self.account, self.causes, self.views
        ended_rows, new_rows = self.ended_rows, self.new_rows
        ended = [each for each in changes if each.after.row in ended_rows and self._meetings(each.before)]
        new = [each for each in changes if each.after.row in new_rows and self._meetings(each.after)]
        if ended:  # a replacement of several bookings is in force once the first of them is released
            continued = (each for each in changes if each.after.row not in new_rows and each.after.state == CONFIRMED)
            for step in continued:
                if any(old.row in ended_rows for old in step.after.replaced_bookings):
                    new.append(step)
        is_replacement = bool(ended and new)
        for change in changed_meetings(ended, new, self.now) if is_replacement else (*ended, *new):
            before, after = change
            if before.row != after.row:
                yield ClassChange(account, change, causes)
            elif after.row in ended_rows:
                lost = self._meetings(before) - self._meetings(after)
                yield ClassChange(account, change, causes, lost=lost if after.row in self.replaced_rows else NEVER)
            else:
                is_reinstated = before.state == RELEASED and not ended_rows
                yield ClassChange(account, change, causes, NEVER if is_reinstated else self._meetings(after))
        for before, after in changes:
            own = [step for step in causes if step.after.row == after.row]
            if own and after.row not in ended_rows and after.row not in new_rows and not is_provisional(after):
                yield self._with_handover(BookingStep(before.at(own[0].seq - 1), after), own)

    def _with_handover(self, change: BookingStep, causes: list[BookingStep]) -> ClassChange:
        # A list that gains a column of accounts tells its lecturers nothing new.
        news = [step for step in causes if step.after.row in self.added_rows or not _adds_first_accounts(step)]
        if not any(_is_handover(self.history, step) for step in news):
            return ClassChange(self.account, change, causes)
        before, after = change
        state = Booking.to_state(after)  # with the meetings of all instructors
        coming = without_ended_meetings(state._replace(released=NEVER) if after.state == DENIED else state, self.now)
        old = taught_meetings(carry_instructors(before.requirements, after.requirements, after.calendar), self.account)
        new = taught_meetings(after.requirements, self.account)
        lost = coming.meetings & (old - new)
        # `old` includes new meetings. They stand for the former ones only if the instructor keeps none of those.
        if self._meetings(after) or not self._meetings(before):
            lost &= unchanged_meetings(before.hours, after.hours)
        return ClassChange(self.account, change, causes, coming.meetings & (new - old), lost)

    def _meetings(self, booking: Booking) -> Times:
        return without_ended_meetings(booking.to_state(), self.now).meetings


def _rows_in_force(bookings: Sequence[Booking]) -> set[int]:
    rows = {booking.row for booking in bookings if booking.state == CONFIRMED and not is_provisional(booking)}
    if any(each.state == DENIED and each.seq <= (each.term.last_seq or each.seq) for each in bookings):
        rows |= DenialTrace(bookings).open_rows
    return rows


def _view(booking: Booking, account: str, rows_in_force: set[int]) -> PersonalBooking:
    # A released booking knows which meetings it keeps.
    has_meetings = booking.row in rows_in_force or (booking.confirmed_seq and booking.state != CONFIRMED)
    return PersonalBooking(booking, account, NEVER if has_meetings else ALWAYS)


def _successions(bookings: Sequence[Booking]) -> list[tuple[Booking, Booking]]:
    successors = DenialTrace(bookings if len(bookings) > 1 else ()).successors
    return [(old, new) for old in bookings for new in successors[old.answered_seq]]


def _withdrawal_seq(history: RequestHistory, booking: Booking) -> int:
    """Return the event that took a class out of its instructors' calendars, or 0."""
    seq = booking.ended_seq if booking.state == RELEASED else booking.dismissed_seq
    return seq if booking.requirements.instructors and history.is_published(booking.term.name, seq) else 0


def _import_of(booking: Booking) -> str | None:
    return booking.step_at(booking.number).import_id


def _was_made_with(booking: Booking, step: BookingStep) -> bool:
    return step.import_id is not None and step.import_id == _import_of(booking)


def _is_new_in_run(booking: Booking, step: BookingStep, first_seq: int) -> bool:
    # A list that is sent again keeps its import id, but the earlier run's notices may have been sent by then.
    return booking.answered_seq >= first_seq and _was_made_with(booking, step)


def _is_handover(history: RequestHistory, step: BookingStep) -> bool:
    """Return whether some meetings of a published term get other instructors."""
    old, new = step.before.requirements, step.after.requirements
    if not history.is_published(step.after.term.name, step.seq):
        return False
    return bool(handed_over_meetings(old, new, step.after.calendar))
