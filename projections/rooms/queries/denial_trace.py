"""Which requests took the place of denied ones. *Today*, personal calendars and mail share this rule."""

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from es.name_validation import fold_for_search
from projections.rooms.domain.ended_meetings import meetings_ending_in, times_between
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.origin import replaced_seqs
from projections.rooms.domain.periods import ALWAYS, NEVER, Times
from projections.rooms.domain.real_week import start_of_week
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CONFIRMED, DENIED
from projections.rooms.history.store import RequestHistory

_IMPORTED_ID: Final = re.compile(r"[0-9a-f]{8}-[0-9a-f]{4}-5[0-9a-f-]{21}")
"""Imports derive their transaction ids as UUIDs of version 5."""

_IMPORT_US: Final = 10_000_000
"""Longer than an import takes between two meetings of a section, and shorter than it takes to edit a file."""


class DenialTrace:
    """The denials among some requests, which must be in order. See `pending_decisions.open_denials` for the rule.

    - `replacements`: by the number of a replaced denial, the latest request that took its place
    - `successors`: by the event that denied or confirmed a request, all that took its place, even if since undone
    - `open_rows`: the denials that were neither replaced nor dismissed
    """

    def __init__(self, requests: Iterable[Booking]) -> None:
        self.replacements: dict[int, Booking] = {}
        self.successors = defaultdict[int, list[Booking]](list)
        self._denials: list[Booking] = []
        self._keys_by_denial: dict[int, tuple[object, ...]] = {}
        self._unreplaced = defaultdict[tuple[object, ...], list[Booking]](list)
        self._undone = defaultdict[tuple[object, ...], list[Booking]](list)
        for booking in requests:
            if booking.confirmed_seq or (booking.state == DENIED and not is_failed_replacement(booking)):
                self._add(booking)
        remaining = (denial for denial in self._denials if denial.number not in self.replacements)
        self.open_rows = {denial.row for denial in remaining if not denial.dismissed_seq}

    @classmethod
    def around(cls, history: RequestHistory, bookings: Iterable[Booking]) -> DenialTrace:
        """Trace the denials among a few bookings, without every other denial of their terms."""
        requests = {booking.row: booking for booking in bookings}
        denials = [booking for booking in requests.values() if booking.state == DENIED]
        requests |= {booking.row: booking for booking in namesakes(history, denials)}
        return cls(requests[row] for row in sorted(requests) if denials)

    def _add(self, booking: Booking) -> None:
        original = booking.at(0)
        is_undone = booking.is_undone
        denials = self._unreplaced
        requirements, origin = original.requirements, original.origin
        # A later request for a list of dates leaves out those that are over, so only the last week counts.
        weeks = requirements.weeks
        if weeks and requirements.dates and not requirements.has_list_row:
            weeks = 1 << (weeks.bit_length() - 1)
        keys = [
            (section, weeks, original.parameters.classrooms > 0 or not original.room_count)
            for section in section_keys(booking)
        ]
        numbers = set(replaced_seqs(requirements.origin))
        # A request by hand that names its denial replaces no other, whatever its times.
        answered = self._latest_attempts(numbers) if origin is None or origin.room_counts else []
        for key in [self._keys_by_denial[number] for number in answered] or denials.keys() & keys:
            if answered:
                replaced: Sequence[Booking] = [denial for denial in denials[key] if denial.number in answered]
            else:
                replaced = _replaced_denials(denials[key], original)
            numbers.update(denial.number for denial in replaced)
            denials[key] = [denial for denial in denials[key] if is_undone or denial not in replaced]
        # A row that returns may ask for the past meetings that its undone denial has kept.
        undone = (denial for key in keys for denial in self._undone.get(key, ()))
        for number in numbers | {denial.number for denial in undone if denial.dismissed_seq < booking.number}:
            self.successors[number].append(booking)
        if not is_undone:
            self.replacements |= dict.fromkeys(numbers, booking)
            if booking.state == DENIED:
                denials[keys[0]].append(booking)
                self._keys_by_denial[booking.number] = keys[0]
                self._denials.append(booking)
        elif booking.state == DENIED and _kept_by_undo(booking):
            self._undone[keys[0]].append(booking)
            self._denials.append(booking)

    def _latest_attempts(self, numbers: Iterable[int]) -> list[int]:
        """Return the denials among these events, and the denials that have replaced them since."""
        attempts = []
        for number in sorted(numbers):
            while number in self._keys_by_denial and number not in attempts:
                attempts.append(number)
                if number in self.replacements:
                    number = self.replacements[number].number
        return attempts

    def superseded_meetings(self, *, ignores_attempts: bool = False) -> dict[int, Times]:
        """Return, by row, the meetings that each denial lost to its successors or its dismissal. It keeps its past.

        With `ignores_attempts`, it loses none to a request by hand that was denied too.
        """
        periods = dict[int, Times]()
        meetings = dict[int, Times]()
        for denial in reversed(self._denials):
            if (calendar := denial.calendar) is None or not denial.requirements.hours:
                is_open = denial.row in self.open_rows
                if ignores_attempts and not _is_attempt_by_hand(denial):
                    is_open = self.is_open_despite_attempts(denial)
                meetings[denial.row] = NEVER if is_open else ALWAYS
                continue
            period = _times_from(denial, denial.dismissed_seq, calendar) if denial.dismissed_seq else NEVER
            if is_undone := denial.is_undone:
                period = ALWAYS - _kept_by_undo(denial)
            for successor in self.successors[denial.number]:
                period |= periods.get(successor.row, NEVER)
                if not (ignores_attempts and _is_attempt_by_hand(successor)):
                    period |= _period_in_force(successor, calendar)
            meetings[denial.row] = meetings_ending_in(denial.requirements, period)
            if not is_undone:  # an undo gives the meetings back to the denial that this one replaced
                periods[denial.row] = period
        return meetings

    def is_open_despite_attempts(self, denial: Booking) -> bool:
        """Return whether a denial is open, or was only replaced by requests by hand that are still without a room."""
        while denial.row not in self.open_rows:
            successors = [each for each in self.successors[denial.number] if not each.is_undone]
            if not successors or not all(map(_is_attempt_by_hand, successors)):
                return False
            denial = successors[-1]
        return True

    def last_replacement(self, denial: Booking) -> Booking:
        """Return the request that now has a denial's place, which may be the denial itself."""
        latest = denial
        while latest.number in self.replacements and self.replacements[latest.number].number > latest.number:
            latest = self.replacements[latest.number]
        return latest


def _is_attempt_by_hand(booking: Booking) -> bool:
    return booking.state == DENIED and not booking.requirements.has_list_row


def section_keys(booking: Booking) -> list[tuple[str, int, str]]:
    term = booking.parameters.term
    return [(term, booking.faculty_id, fold_for_search(name)) for name in booking.registered_names]


def namesakes(history: RequestHistory, denials: Sequence[Booking]) -> Iterator[Booking]:
    """Yield the requests whose names or origins let them replace one of these denials."""
    names = [name for denial in denials for name in denial.registered_names]
    for term in {denial.term.name for denial in denials}:
        yield from history.bookings_with_names(term, names, after=next(history.bookings(term, [DENIED])).number - 1)
    yield from history.successors_of(denials)


def is_failed_replacement(denial: Booking) -> bool:
    """Return whether the bookings that a denied request was to replace kept their rooms, or got them back."""
    former = [booking for booking in denial.replaced_bookings if booking.confirmed_seq]
    if not any(
        each.reported_state == CONFIRMED or max(each.ended_seq, each.cancelled_seq) > denial.number for each in former
    ):
        return False
    import_id = denial.step_at(denial.number).import_id
    return not any(
        import_id and each.ended_seq and each.step_at(each.ended_seq).import_id == import_id for each in former
    )


def _period_in_force(booking: Booking, calendar: TermCalendar) -> Times:
    if booking.is_undone and not (booking.past_placements or _kept_by_undo(booking)):
        return NEVER
    period = _times_from(booking, booking.number, calendar)
    today = booking.history.moment(booking.number).day
    # A request for past weeks too replaces all their meetings, whatever the weekday.
    meetings = Times.of(booking.hours)
    if booking.is_undone:
        meetings &= _kept_by_undo(booking) | booking.to_state().meetings
    for day, _, _ in booking.dated_times(meetings).occurrences()[:1]:
        period |= calendar.days(start_of_week(day) if day < today else day)
    undo_seq = booking.dismissed_seq or booking.ended_seq
    return period - _times_from(booking, undo_seq, calendar) if booking.is_undone else period


def _kept_by_undo(booking: Booking) -> Times:
    """Return the meetings of a denial that had ended when its import was undone, and that the undo left alone."""
    return ALWAYS - booking.step_at(booking.dismissed_seq).scope if booking.dismissed_seq else NEVER


def _times_from(booking: Booking, seq: int, calendar: TermCalendar) -> Times:
    return ALWAYS - times_between(Moment(calendar.first, 0), booking.history.moment(seq), calendar)


def _replaced_denials(denials: Sequence[Booking], request: Booking) -> Sequence[Booking]:
    """Return those of a section's denials that a request replaces: the ones at its times, or else the latest one.

    An import can request each meeting of a section separately, and those requests do not replace each other. If it
    recorded an origin, that names the requests at other times that it replaces.
    """
    denials = [denial for denial in denials if not _are_parallel_rows(denial, request)]
    overlapping_denials = [denial for denial in denials if Times.of(denial.hours).overlaps(Times.of(request.hours))]
    if overlapping_denials or request.requirements.has_list_row:
        return overlapping_denials
    return [denial for denial in denials if not _were_imported_together(denial, request)][-1:]


def _are_parallel_rows(first: Booking, second: Booking) -> bool:
    """Return whether two rows only share their names, as in a list without sections. Their instructors differ."""
    old, new = first.requirements, second.requirements
    denied, later = first.origin, second.origin
    if denied and later and later.rooms_kept and denied.list_name == later.list_name:
        # From format level 6, an origin names every denial that it replaces, except an attempt of its own import.
        return (old.origin, old.also) != (new.origin, new.also) or not any(
            each.confirmed_seq for each in first.replaced_bookings
        )
    have_other_accounts = old.accounts and new.accounts and set(old.accounts).isdisjoint(new.accounts)
    return bool(old.has_list_row and new.has_list_row and have_other_accounts) and old.also == new.also


def _were_imported_together(earlier: Booking, later: Booking) -> bool:
    """Estimate whether two requests without an origin were imported together."""
    gap_us = later.history.ts_us(later.number) - earlier.history.ts_us(earlier.number)
    return gap_us < _IMPORT_US and all(_IMPORTED_ID.fullmatch(each.transaction_id) for each in (earlier, later))
