"""The checker's model of a term that has dates, limited corrections or amendments.

It shares no code with the decisions. Sets of times are those of `checked_calendar`.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence, Set
from dataclasses import replace
from datetime import date
from typing import Any, Final

from projections.rooms import events
from projections.rooms.audit import date_rules, exchange_rules
from projections.rooms.audit.checked_booking import CheckedBooking
from projections.rooms.audit.checked_calendar import EVERYTHING, CheckedCalendar, times_of, times_of_periods
from projections.rooms.audit.client_observations import Transaction, format_transaction
from projections.rooms.domain.transaction_ids import transaction_id_of

_BREAKS: Final = 40


class DatedOccupancy:
    """Track the transaction that occupies each room at each time. `report` receives each violation's rule and text."""

    def __init__(self, parts: Mapping[str, Sequence[str]], closed: Iterable[str], report: Callable[[str, str], None]):
        self.parts = parts
        self.bookings: dict[Transaction, CheckedBooking] = {}
        self._closed_times = dict.fromkeys(closed, EVERYTHING)
        self._transactions_by_room: defaultdict[str, set[Transaction]] = defaultdict(set)
        """The transactions that may use each single room; entries are not removed."""
        self._occupied_times: dict[str, int] = {}
        """For each single room, at least the times at which it is in use. Releases do not reduce them."""
        self._report_violation = report
        self.calendar: CheckedCalendar | None = None
        self.term_days = self._class_days = EVERYTHING

    @property
    def has_closures(self) -> bool:
        return any(self._closed_times.values())

    def add(self, transaction: Transaction, booking: CheckedBooking) -> None:
        self.bookings[transaction] = booking
        self._index_rooms(transaction)
        for single_room in self._occupy_new_times(booking, {}):
            self._check_rooms([single_room])

    def _occupy_new_times(self, booking: CheckedBooking, old_use: Mapping[str, int]) -> Iterator[str]:
        """Record the times that a booking has gained since `old_use`, and yield the single rooms that may collide.

        Only those rooms need `_check_rooms`, which is slow because it reads all bookings of a room.
        """
        for room, times in self._use_of(booking).items():
            new_times = times & ~old_use[room] if room in old_use else times
            for single_room in self._single_rooms_of(room):
                occupied_times = self._occupied_times.get(single_room)
                closed_times = self._closed_times.get(single_room, 0)
                if occupied_times is None or new_times & occupied_times or new_times & closed_times:
                    yield single_room
                else:
                    self._occupied_times[single_room] = occupied_times | new_times

    def _use_of(self, booking: CheckedBooking) -> dict[str, int]:
        return {room: self._effective_times(booking, times) for room, times in booking.rooms.items()}

    def replace_catalog(
        self, names: Mapping[str, str], parts: Mapping[str, Sequence[str]], singles: Iterable[str]
    ) -> None:
        """Apply a new catalog with these renames, joined rooms and single rooms."""
        closed_times = {names.get(room, room): times for room, times in self._closed_times.items()}
        self._closed_times, self.parts = {room: closed_times[room] for room in singles if room in closed_times}, parts
        self._transactions_by_room.clear()
        self._occupied_times.clear()
        for transaction, booking in self.bookings.items():
            booking.rename(names)
            self._index_rooms(transaction)

    def release_from(self, transaction: Transaction, released: events.Released) -> None:
        """Release a booking from a day on, or for some periods. Its other meetings keep their rooms."""
        booking = self.bookings[transaction]
        scope = times_of_periods(released.at or ())
        days = {} if self.calendar is None else {str(day): day for day in self.calendar.dates()}
        if self.calendar is None or (released.since and released.since not in days):
            self._report_violation(
                "past", f"{format_transaction(transaction)} is released from a day that is not within its term"
            )
        elif released.since and not self.calendar.begins_on(scope, days[released.since]):
            self._report_violation(
                "past", f"{format_transaction(transaction)} is released for other days than from {released.since} on"
            )
        booking.set_rooms({room: times & ~scope for room, times in booking.rooms.items()})
        booking.is_released = True
        if not booking.rooms:
            del self.bookings[transaction]

    def reinstate(self, transaction: Transaction, booking: CheckedBooking, reinstated: events.Reinstated) -> None:
        """Add a booking as it was before its release, without rooms for the skipped meetings."""
        skipped = times_of_periods(reinstated.skipped)
        kept = self.bookings.get(transaction)
        if kept is not None and any(times & skipped for times in kept.rooms.values()):
            self._report_violation("past", f"{format_transaction(transaction)} loses a meeting that its release kept")
        booking.set_rooms({room: times & ~skipped for room, times in booking.rooms.items()})
        self.add(transaction, booking)

    def forget_released(self, rooms: Set[str]) -> None:
        """Drop the past meetings of released bookings in rooms that a new catalog removes or changes."""
        for transaction, booking in list(self.bookings.items()):
            if booking.is_released:
                booking.set_rooms({room: times for room, times in booking.rooms.items() if room not in rooms})
                if not booking.rooms:
                    del self.bookings[transaction]

    def room_uses(self) -> dict[str, dict[Transaction | None, int]]:
        """Return the times at which each transaction uses each single room. Those of None are the room's closures."""
        uses = defaultdict[str, dict[Transaction | None, int]](dict)
        for room, times in self._closed_times.items():
            uses[room][None] = times & self.term_days
        for transaction, booking in self.bookings.items():
            for room, times in booking.rooms.items():
                for part in self._single_rooms_of(room):
                    uses[part][transaction] = uses[part].get(transaction, 0) | self._effective_times(booking, times)
        return dict(uses)

    def set_dates(self, dated: events.TermDated, today: str, *, keeps_dates: bool = False) -> None:
        """Apply new dates. With `keeps_dates`, no booking for specific dates may lose a meeting.

        `today` is the day that the event records, or empty.
        """
        first = date.fromisoformat(dated.first)
        last = date.fromisoformat(dated.last)
        breaks = [(date.fromisoformat(start), date.fromisoformat(end)) for start, end, _ in dated.pauses]
        exchanges = [(date.fromisoformat(holiday), date.fromisoformat(target)) for holiday, target in dated.exchanges]
        exchanged_days = {day for dates in exchanges for day in dates if first <= day <= last}
        if len(exchanged_days) != 2 * len(exchanges) or not all((day, day) in breaks for day, _ in exchanges):
            self._report_violation("calendar", "an exchange lacks its one-day break, or two dates of its own")
            return
        calendar = CheckedCalendar(first, last, breaks[:_BREAKS], exchanges)
        is_valid = first <= last < calendar.end and len(breaks) <= _BREAKS
        if not is_valid or not all(first <= start <= end <= last for start, end in breaks):
            self._report_violation("calendar", f"the dates {first} to {last} and their breaks do not form a calendar")
            return
        moves_week_one = self.calendar is not None and self.calendar.week_one != calendar.week_one
        if moves_week_one and self._has_date_limited_corrections():
            self._report_violation("calendar", "week 1 is moved although there are limited corrections")
        if keeps_dates:
            for transaction, booking in self.bookings.items():
                if not booking.is_released:
                    self._report_if_problem(
                        "calendar", transaction, date_rules.find_lost_dates(booking, self.calendar, calendar)
                    )
        elif moves_week_one and any(
            booking.weeks and booking.times & self.term_days for booking in self.bookings.values()
        ):
            self._report_violation("calendar", "week 1 is moved although there are bookings for certain weeks")
        self._check_exchanges(self.calendar or CheckedCalendar(first, last), calendar, today)
        self.calendar, self.term_days, self._class_days = calendar, calendar.term_days, calendar.class_days
        self._check_rooms(list(self._transactions_by_room))

    def _check_exchanges(self, old: CheckedCalendar, new: CheckedCalendar, today: str) -> None:
        if not (days := exchange_rules.new_dates(old, new)):
            return
        if self.bookings and str(min(days)) <= today:
            self._report_violation("past", f"the classes of {min(days)} are exchanged after that day has begun")
        for transaction, booking in self.bookings.items():
            self._report_if_problem("calendar", transaction, exchange_rules.find_moved_booking(booking, old, new))
        for room, times in self._closed_times.items():
            if problem := exchange_rules.find_moved_closure(times, old, new):
                self._report_violation("calendar", f"room {room} {problem}")

    def _report_if_problem(self, rule: str, transaction: Transaction, problem: str | None) -> None:
        if problem is not None:
            self._report_violation(rule, f"{format_transaction(transaction)} {problem}")

    def _has_date_limited_corrections(self) -> bool:
        is_split = any(times != booking.times for booking in self.bookings.values() for times in booking.rooms.values())
        return is_split or any(times not in (0, EVERYTHING) for times in self._closed_times.values())

    def correct(self, corrected: events.Corrected, order: Sequence[str], format_level: int = 0) -> set[Transaction]:
        """Apply a correction, and return the transactions that it changes. `order` lists the room ids by position."""
        scope = EVERYTHING if corrected.at is None else times_of_periods(corrected.at)
        if corrected.at is not None and not (corrected.at and all(map(any, corrected.at))):
            self._report_violation("calendar", "a correction is limited to an empty set of times")
        unamended: dict[Transaction, CheckedBooking] = {}
        old_uses: dict[Transaction, dict[str, int]] = {}
        for fields in corrected.amendments:
            transaction, old = self._amend(events.Amended(*fields))
            unamended[transaction] = old
            old_uses.setdefault(transaction, self._use_of(old))
        changes = defaultdict[Transaction, list[Any]](list)
        for faculty_id, request_id, *change in corrected.changes:
            changes[faculty_id, transaction_id_of(request_id)].append(change)
        for transaction, room_changes in changes.items():
            old_uses.setdefault(transaction, self._use_of(self.bookings[transaction]))
            self._move(transaction, room_changes, scope, order, format_level)
        if corrected.at is not None and self.calendar is not None:
            for transaction, old in unamended.items():
                problem = date_rules.find_changed_past(old, self.bookings[transaction], scope, self.calendar)
                self._report_if_problem("past", transaction, problem)
        rooms_to_check = set(self._apply_closures(corrected, scope, order))
        for transaction, old_use in old_uses.items():
            self._index_rooms(transaction)
            rooms_to_check.update(self._occupy_new_times(self.bookings[transaction], old_use))
        self._check_rooms(rooms_to_check)
        return set(old_uses)

    def _amend(self, amended: events.Amended) -> tuple[Transaction, CheckedBooking]:
        """Apply an amendment, and return its transaction and the booking as it was before."""
        transaction = amended.faculty_id, transaction_id_of(amended.request_id)
        booking = self.bookings[transaction]
        old = replace(booking, rooms=dict(booking.rooms))
        request = amended.applied_to(booking.request)
        self._report_if_problem("limit", transaction, date_rules.find_oversized_field(request))
        if (problem := date_rules.find_malformed_dates(request)) is None:
            booking.amend(request)
        self._report_if_problem("calendar", transaction, problem)
        return transaction, old

    def _apply_closures(self, corrected: events.Corrected, scope: int, order: Sequence[str]) -> list[str]:
        """Close and reopen rooms, and return the single rooms that may now be closed while in use."""

        def single_rooms_at(positions: Iterable[int]) -> list[str]:
            return [room for position in positions for room in self._single_rooms_of(order[position])]

        closed_rooms = single_rooms_at(corrected.closed)
        reopened_rooms = single_rooms_at(corrected.reopened)
        self._closed_times |= {room: self._closed_times.get(room, 0) | scope for room in closed_rooms}
        self._closed_times |= {room: self._closed_times.get(room, 0) & ~scope for room in reopened_rooms}
        for position, is_closing, hours, weeks in corrected.closures:
            for room in self._single_rooms_of(order[position]):
                times = times_of(hours, weeks)
                closed_times = self._closed_times.get(room, 0)
                self._closed_times[room] = closed_times | times if is_closing else closed_times & ~times
                closed_rooms.append(room)
        return closed_rooms

    def _move(
        self, transaction: Transaction, changes: Sequence[Any], scope: int, order: Sequence[str], format_level: int
    ) -> None:
        booking, arrivals = self.bookings[transaction], []
        rooms_before = dict(booking.rooms)
        as_labs = set(booking.as_labs)
        for position, destination, *optional_fields in changes:
            hours, weeks, as_lab = optional_fields or ((), 0, False)
            times = booking.meetings_overlapping(times_of(hours, weeks) if hours or weeks else scope)
            if position is not None:
                room = order[position]
                times = times & rooms_before.get(room, 0)
                as_lab = room in as_labs
                if not times or times & ~booking.rooms[room]:
                    self._report_violation(
                        "one-outcome", f"{format_transaction(transaction)} is moved out of rooms that it does not have"
                    )
                    continue
                booking.rooms[room] &= ~times
            if destination is not None:
                arrivals.append((order[destination], times, as_lab))
        booking.set_rooms(booking.rooms)
        for room, times, as_lab in arrivals:
            if as_lab and room not in booking.rooms:
                booking.as_labs.add(room)
            if self._effective_times(booking, booking.rooms.get(room, 0) & times):
                self._report_violation(
                    "double-grant", f"room {room} is granted to {format_transaction(transaction)} twice"
                )
            booking.rooms[room] = booking.rooms.get(room, 0) | times
        room_count = len(_times_by_overlap_count(booking.rooms.values()))
        if format_level >= 6 and not booking.is_for_one_room and "headcount" in dict(booking.request.details):
            booking.granted = max(booking.granted, room_count)  # it keeps the rooms if its headcount is removed
        if room_count > booking.granted:
            self._report_violation(
                "conservation", f"{format_transaction(transaction)} has more rooms than it was granted"
            )

    def _single_rooms_of(self, room: str) -> Sequence[str]:
        return self.parts.get(room, (room,))

    def _index_rooms(self, transaction: Transaction) -> None:
        for room in self.bookings[transaction].rooms:
            for single_room in self._single_rooms_of(room):
                self._transactions_by_room[single_room].add(transaction)

    def _effective_times(self, booking: CheckedBooking, times: int) -> int:
        return times & (self._class_days if booking.skips_breaks else self.term_days)

    def _check_rooms(self, singles: Iterable[str]) -> None:
        for single_room in sorted(singles):
            closed_times = self._closed_times.get(single_room, 0)
            occupied_times = 0
            self._transactions_by_room[single_room] &= self.bookings.keys()
            for transaction in sorted(self._transactions_by_room[single_room]):
                booking = self.bookings[transaction]
                for room in (room for room in booking.rooms if single_room in self._single_rooms_of(room)):
                    times = self._effective_times(booking, booking.rooms[room])
                    if times & closed_times:
                        self._report_violation("double-grant", f"room {single_room} is closed while in use")
                    if times & occupied_times:
                        self._report_violation(
                            "double-grant",
                            f"room {single_room} is granted to {format_transaction(transaction)} but not free",
                        )
                    occupied_times |= times
            self._occupied_times[single_room] = occupied_times


def _times_by_overlap_count(sets: Iterable[int]) -> list[int]:
    """Return the times that are in at least one, two, three … of the sets, without the empty results."""
    levels: list[int] = []
    for times in sets:
        levels = [
            same_level | lower_level & times
            for same_level, lower_level in zip([*levels, 0], [EVERYTHING, *levels], strict=True)
        ]
    return [level for level in levels if level]
