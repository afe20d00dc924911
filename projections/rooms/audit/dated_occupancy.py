"""The checker's model of a term that has dates, limited corrections or amendments.

It shares no code with the decisions. A set of times is one integer with a bit for every five-minute slot of every week,
and dates are counted day by day.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import date, timedelta
from functools import lru_cache
from typing import Any, Final

from projections.rooms import events
from projections.rooms.audit.client_observations import Transaction, name_of
from projections.rooms.domain.transaction_ids import transaction_id_of

_DAY: Final = 288
_WEEK: Final = 7 * _DAY
_WEEKS: Final = 53
_BREAKS: Final = 40
_EVERYTHING: Final = (1 << _WEEKS * _WEEK) - 1


@dataclass(slots=True)
class CheckedBooking:
    """A proposal or allocation. `rooms` has the times of each room, and `as_labs` the rooms that serve as labs."""

    hours: tuple[int, ...]
    weeks: int
    granted: int
    rooms: dict[str, int]
    as_labs: set[str]

    @property
    def times(self) -> int:
        return times_of(self.hours, self.weeks)

    def meetings(self) -> set[tuple[int, int]]:
        return set(zip(self.hours[::2], self.hours[1::2], strict=True))

    def touched_by(self, scope: int) -> int:
        """Return the whole meetings that overlap `scope`, or `scope` itself for a request without hours."""
        if not self.hours:
            return scope
        touched_times = 0
        for week in range(_WEEKS):
            in_week = scope >> week * _WEEK & (1 << _WEEK) - 1
            meeting_masks = ((1 << end) - (1 << start) for start, end in self.meetings())
            touched_times |= sum(meeting for meeting in meeting_masks if meeting & in_week) << week * _WEEK
        return touched_times & self.times


@lru_cache(maxsize=1_024)
def times_of(hours: tuple[int, ...], weeks: int) -> int:
    """Return the bits of weekly hours in a bit set of weeks. No hours means all hours, and no weeks all weeks."""
    edges = hours or (0, _WEEK)
    week = sum((1 << end) - (1 << start) for start, end in zip(edges[::2], edges[1::2], strict=True))
    return sum(week << number * _WEEK for number in range(_WEEKS) if not weeks or weeks >> number & 1)


class DatedOccupancy:
    """Track the transaction that occupies each room at each time. `report` receives each violation's rule and text."""

    def __init__(self, parts: Mapping[str, Sequence[str]], closed: Iterable[str], report: Callable[[str, str], None]):
        self.parts = parts
        self.bookings: dict[Transaction, CheckedBooking] = {}
        self._closed = dict.fromkeys(closed, _EVERYTHING)
        self._users: defaultdict[str, set[Transaction]] = defaultdict(set)
        """The transactions that may use each single room; entries are not removed."""
        self._report = report
        self._week_one: date | None = None
        self._term_days = self._class_days = _EVERYTHING

    def add(self, transaction: Transaction, booking: CheckedBooking) -> None:
        self.bookings[transaction] = booking
        self._check_rooms(self._index(transaction))

    def relist(self, names: Mapping[str, str], parts: Mapping[str, Sequence[str]], singles: Iterable[str]) -> None:
        """Apply a new catalog with these renames, joined rooms and single rooms."""
        closed = {names.get(room, room): times for room, times in self._closed.items()}
        self._closed, self.parts = {room: closed[room] for room in singles if room in closed}, parts
        self._users.clear()
        for transaction, booking in self.bookings.items():
            booking.rooms = {names.get(room, room): times for room, times in booking.rooms.items()}
            booking.as_labs = {names.get(room, room) for room in booking.as_labs}
            self._index(transaction)

    def set_dates(self, dated: events.TermDated) -> None:
        first, last = date.fromisoformat(dated.first), date.fromisoformat(dated.last)
        breaks = [(date.fromisoformat(start), date.fromisoformat(end)) for start, end, _ in dated.pauses]
        week_one = first
        while week_one.isoweekday() not in ((7,) if first.isoweekday() == 7 else (1,)):
            week_one -= timedelta(1)
        is_valid = first <= last < week_one + timedelta(weeks=_WEEKS) and len(breaks) <= _BREAKS
        if not is_valid or not all(first <= start <= end <= last for start, end in breaks):
            self._report("calendar", f"the dates {first} to {last} and their breaks do not form a calendar")
            return
        if self._week_one not in (None, week_one) and self._has_limited_corrections():
            self._report("calendar", "week 1 is moved although there are limited corrections")
        is_any_dated = any(booking.weeks and booking.times & self._term_days for booking in self.bookings.values())
        if self._week_one not in (None, week_one) and is_any_dated:
            self._report("calendar", "week 1 is moved although there are bookings for certain weeks")
        self._week_one, self._term_days, self._class_days = week_one, 0, 0
        for day in map(date.fromordinal, range(first.toordinal(), last.toordinal() + 1)):
            bits = ((1 << _DAY) - 1) << (day - week_one).days // 7 * _WEEK + day.weekday() * _DAY
            self._term_days |= bits
            if not any(start <= day <= end for start, end in breaks):
                self._class_days |= bits
        self._check_rooms(list(self._users))

    def _has_limited_corrections(self) -> bool:
        is_split = any(times != booking.times for booking in self.bookings.values() for times in booking.rooms.values())
        return is_split or any(times not in (0, _EVERYTHING) for times in self._closed.values())

    def correct(self, corrected: events.Corrected, order: Sequence[str]) -> set[Transaction]:
        """Apply a correction, and return the transactions that it changes. `order` lists the room ids by position."""
        scope = _EVERYTHING if corrected.at is None else 0
        for hours, weeks in corrected.at or ():
            scope |= times_of(hours, weeks)
        if corrected.at is not None and not (corrected.at and all(map(any, corrected.at))):
            self._report("calendar", "a correction is limited to an empty set of times")
        amended_transactions = set()
        for faculty_id, request_id, _, hours, weeks, *_ in corrected.amendments:
            transaction = faculty_id, transaction_id_of(request_id)
            amended_transactions.add(transaction)
            _reschedule(self.bookings[transaction], hours, weeks)
        changes = defaultdict[Transaction, list[Any]](list)
        for faculty_id, request_id, *change in corrected.changes:
            changes[faculty_id, transaction_id_of(request_id)].append(change)
        for transaction, room_changes in changes.items():
            self._move(transaction, room_changes, scope, order)
        closed, reopened = (
            [single_room for position in positions for single_room in self._singles(order[position])]
            for positions in (corrected.closed, corrected.reopened)
        )
        self._closed |= {room: self._closed.get(room, 0) | scope for room in closed}
        self._closed |= {room: self._closed.get(room, 0) & ~scope for room in reopened}
        for position, closes, hours, weeks in corrected.closures:
            for room in self._singles(order[position]):
                times, closed_times = times_of(hours, weeks), self._closed.get(room, 0)
                self._closed[room] = closed_times | times if closes else closed_times & ~times
                closed.append(room)
        changed_transactions = {*amended_transactions, *changes}
        self._check_rooms(
            {*closed, *(room for transaction in changed_transactions for room in self._index(transaction))}
        )
        return changed_transactions

    def _move(self, transaction: Transaction, changes: Sequence[Any], scope: int, order: Sequence[str]) -> None:
        booking, arrivals = self.bookings[transaction], []
        rooms_before, as_labs = dict(booking.rooms), set(booking.as_labs)
        for position, to, *optional_fields in changes:
            hours, weeks, as_lab = optional_fields or ((), 0, False)
            times = booking.touched_by(times_of(hours, weeks) if hours or weeks else scope)
            if position is not None:
                room = order[position]
                times, as_lab = times & rooms_before.get(room, 0), room in as_labs
                if not times or times & ~booking.rooms[room]:
                    self._report("one-outcome", f"{name_of(transaction)} is moved out of rooms that it does not have")
                    continue
                booking.rooms[room] &= ~times
            if to is not None:
                arrivals.append((order[to], times, as_lab))
        booking.rooms = {room: times for room, times in booking.rooms.items() if times}
        booking.as_labs &= booking.rooms.keys()
        for room, times, as_lab in arrivals:
            if as_lab and room not in booking.rooms:
                booking.as_labs.add(room)
            if self._in_use(booking, booking.rooms.get(room, 0) & times):
                self._report("double-grant", f"room {room} is granted to {name_of(transaction)} twice")
            booking.rooms[room] = booking.rooms.get(room, 0) | times
        if len(_levels(booking.rooms.values())) > booking.granted:
            self._report("conservation", f"{name_of(transaction)} has more rooms than it was granted")

    def _singles(self, room: str) -> Sequence[str]:
        return self.parts.get(room, (room,))

    def _index(self, transaction: Transaction) -> list[str]:
        singles = [single_room for room in self.bookings[transaction].rooms for single_room in self._singles(room)]
        for single_room in singles:
            self._users[single_room].add(transaction)
        return singles

    def _in_use(self, booking: CheckedBooking, times: int) -> int:
        return times & (self._class_days if booking.hours and not booking.weeks else self._term_days)

    def _check_rooms(self, singles: Iterable[str]) -> None:
        for single_room in sorted(singles):
            closed, occupied_times = self._closed.get(single_room, 0), 0
            self._users[single_room] &= self.bookings.keys()
            for transaction in sorted(self._users[single_room]):
                booking = self.bookings[transaction]
                for room in (room for room in booking.rooms if single_room in self._singles(room)):
                    times = self._in_use(booking, booking.rooms[room])
                    if times & closed:
                        self._report("double-grant", f"room {single_room} is closed while in use")
                    if times & occupied_times:
                        self._report(
                            "double-grant", f"room {single_room} is granted to {name_of(transaction)} but not free"
                        )
                    occupied_times |= times


def _reschedule(booking: CheckedBooking, hours: tuple[int, ...], weeks: int) -> None:
    """Give a booking new times. A room that it had only for some meetings keeps those that did not change."""
    old_times, meetings = booking.times, booking.meetings()
    if (hours, weeks) != (booking.hours, booking.weeks):
        booking.hours, booking.weeks = hours, weeks
        unchanged_times = sum(times_of(meeting, weeks) for meeting in meetings & booking.meetings())
        rooms = {
            room: booking.times if times == old_times else times & unchanged_times
            for room, times in booking.rooms.items()
        }
        booking.rooms = {room: times for room, times in rooms.items() if times}
        booking.as_labs &= booking.rooms.keys()


def _levels(sets: Iterable[int]) -> list[int]:
    """Return the times that are in at least one, two, three … of the sets, without the empty results."""
    levels: list[int] = []
    for times in sets:
        levels = [
            same_level | lower_level & times
            for same_level, lower_level in zip([*levels, 0], [_EVERYTHING, *levels], strict=True)
        ]
    return [level for level in levels if level]
