"""Check the events of a term with rules against those rules, without the code that enforces them."""

import unicodedata
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Mapping, Set
from dataclasses import replace
from datetime import date, timedelta
from functools import reduce
from operator import or_
from typing import Final, NamedTuple

from projections.rooms import events
from projections.rooms.audit.checked_booking import CheckedBooking
from projections.rooms.audit.checked_calendar import DAY, SLOT_MINUTES, times_of
from projections.rooms.audit.client_observations import Transaction, format_transaction
from projections.rooms.audit.dated_occupancy import DatedOccupancy
from projections.rooms.domain.name_matching import normalize_name
from projections.rooms.event_encoding import Stamp

_ADMITTED_ROLES: Final = {"operators": (), "faculties": ("faculty",), "everyone": ("faculty", "requester")}
_REQUESTS_A_DAY: Final = 100


class RuledEvent(NamedTuple):
    """An event of a term with rules. `is_coordinator` is whether its person or token may answer for the faculty."""

    record: events.Record
    stamp: Stamp
    is_coordinator: bool
    format_level: int = 2

    @property
    def today(self) -> date:
        return date.fromisoformat(self.stamp.day)


class CheckedRules:
    """The rules of one term. It reports violations of the audit's rules term-rules and request."""

    def __init__(self, rules: events.TermRulesSet, occupancy: DatedOccupancy, report: Callable[[str, str], None]):
        self.rules = rules
        self._occupancy = occupancy
        self._report_violation = report
        self._owners: dict[Transaction, str] = {}
        self._open_by_owner = defaultdict[str, set[Transaction]](set)
        """The pending requests, and the bookings that were granted at once."""
        self._without_approval: set[Transaction] = set()
        self._request_counts = Counter[tuple[str, str]]()
        """By owner and day."""

    def copy_of(self, transaction: Transaction) -> CheckedBooking | None:
        booking = self._occupancy.bookings.get(transaction)
        return None if booking is None else replace(booking, rooms=dict(booking.rooms))

    def check(
        self, event: RuledEvent, transaction: Transaction, before: CheckedBooking | None, labels: Mapping[str, Set[str]]
    ) -> None:
        """Check what an applied event did to one transaction. `labels` has the normalized names of each room."""
        after = self._occupancy.bookings.get(transaction)
        kind = type(event.record)
        role = event.stamp.role
        problems = []
        if role != "operator" and kind is not events.Rejected:
            problems += [("term-rules", text) for text in self._check_meetings(event, before, after)]
        if role == "requester" and isinstance(event.record, events.Reserved) and after is not None:
            problems += [("request", text) for text in self._add_request(event, transaction, after, labels)]
        elif role == "requester" or transaction in self._owners:
            problems += [("request", text) for text in self._check_owned(event, transaction, before, after)]
        if role == "requester" and after and _instructors(after) != _instructors(before):
            problems.append(("request", "gets its accounts from a requester"))
        for rule, text in problems:
            self._report_violation(rule, f"{format_transaction(transaction)} {text}")

    def check_denial(
        self, event: RuledEvent, transaction: Transaction, before: CheckedBooking, after: CheckedBooking
    ) -> None:
        """Check a correction that cancels or restores meetings of a denied request."""
        if event.stamp.role == "requester" and not self._may_instructor_change(event, before, after):
            problem = "is changed by a requester, who may only cancel one future meeting of their own in an open term"
            self._report_violation("request", f"{format_transaction(transaction)} {problem}")

    def _check_meetings(
        self, event: RuledEvent, before: CheckedBooking | None, after: CheckedBooking | None
    ) -> Iterator[str]:
        rules, role, calendar = self.rules, event.stamp.role, self._occupancy.calendar
        is_confirmation = type(event.record) is events.Confirmed  # a hold's meetings are booked only then
        old_rooms = self._room_times(None if is_confirmation else before)
        new_rooms = self._room_times(after)
        gains_room = any(times & ~old_rooms.get(room, 0) for room, times in new_rooms.items())
        if role not in _ADMITTED_ROLES[rules.open_to] and (gains_room or type(event.record) is events.Denied):
            yield f"is booked by a {role}, although the term is open only to {rules.open_to}"
        if event.format_level >= 3 and (rules.lock_past or role == "requester"):
            yield from self._check_elapsed_times(event, before, after)
        changed_times = _differing_times(old_rooms, new_rooms)
        old_rooms, new_rooms = (
            (old_rooms if before and before.hours else {}),
            (new_rooms if after and after.hours else {}),
        )
        old_times = reduce(or_, old_rooms.values(), 0)
        new_times = reduce(or_, new_rooms.values(), 0)
        # A meeting that had no room already existed.
        known_times = old_times if before is None or before.is_released else self._effective_times(before, before.times)
        if new_times & ~known_times & ~times_of(rules.hours, 0):
            yield "gets a meeting outside the opening hours"
        if calendar is None or not (rules.lock_past or role == "requester"):
            return
        past = calendar.slot_mask_for_days(None, event.today - timedelta(1))
        # Cancelling a day turns the other days of a booking without times into meetings, in the same rooms.
        changed_times &= _differing_times(old_rooms, new_rooms)
        if changed_times & past:
            yield f"changes its meeting on {next(calendar.dates(changed_times))}, although the past is locked"
        elif before and after and before.request != after.request:
            days = calendar.dates(old_times & new_times & past)
            if any(before.seats_on(day) != after.seats_on(day) for day in days):
                yield "changes the enrollment of an earlier day, although the past is locked"

    def _check_elapsed_times(
        self, event: RuledEvent, before: CheckedBooking | None, after: CheckedBooking | None
    ) -> Iterator[str]:
        """Check the earlier days of a booking without meeting times, and today's meetings of any other."""
        if (calendar := self._occupancy.calendar) is None:
            return
        old_rooms = self._room_times(before)
        new_rooms = self._room_times(after)
        if any(booking and not booking.hours for booking in (before, after)):
            past = calendar.slot_mask_for_days(None, event.today - timedelta(1))
            if _differing_times(old_rooms, new_rooms) & past:
                yield "changes its rooms of an earlier day, although the past is locked"
        elif event.today in calendar:
            lost_times = reduce(or_, old_rooms.values(), 0) & ~reduce(or_, new_rooms.values(), 0)
            if lost_times & calendar.meeting(event.today, 0, event.stamp.minute + SLOT_MINUTES):
                yield "loses a meeting that has begun, although the past is locked"

    def _add_request(
        self, event: RuledEvent, transaction: Transaction, booking: CheckedBooking, labels: Mapping[str, Set[str]]
    ) -> Iterator[str]:
        assert isinstance(event.record, events.Reserved)
        rules = self.rules
        owner = event.stamp.owner
        starts = self._minutes_until_meetings(event, booking)
        if owner != unicodedata.normalize("NFC", "".join(event.stamp.attribution[:1]).lower()) or not owner:
            yield "has an owner other than the person who asked"
        if len(booking.rooms) != 1 or not starts or starts[0] <= 0:
            yield "is a request that lacks exactly one room or future meetings"
            return
        [room_names] = (labels[room] for room in booking.rooms)
        if rules.request_rooms and room_names.isdisjoint(map(normalize_name, rules.request_rooms)):
            yield "asks for a room that cannot be requested"
        calendar = self._occupancy.calendar
        times = self._effective_times(booking, booking.times)
        assert calendar is not None
        too_many_slots = "1" * (60 * rules.longest_hours // SLOT_MINUTES + 1)
        for day in calendar.dates(times):
            if rules.longest_hours and too_many_slots in f"{calendar.slots_on_day(times, day):b}":
                yield f"asks for too long a meeting on {day}"
            if 0 < rules.days_ahead < (day - event.today).days:
                yield f"asks for {day}, which is too far ahead"
        is_in_break = event.format_level >= 3 and times & ~calendar.class_days
        is_exempt_room = not room_names.isdisjoint(map(normalize_name, rules.without_approval))
        if len(starts) == 1 and is_exempt_room and not is_in_break:
            self._without_approval.add(transaction)
        elif starts[0] < 60 * rules.notice_hours:
            yield "is requested with too little notice"
        # The log has no time zone, and the clocks may go back by an hour before the meeting.
        minutes_left = starts[0] + (60 if event.format_level >= 3 else 0)
        if event.record.hold_ms > 60_000 * min(minutes_left, 24 * 60 * rules.answer_days):
            yield "is held beyond the days to answer, or its first meeting"
        if sum(self._is_open(event, other) for other in self._open_by_owner[owner]) >= rules.pending_max:
            yield "exceeds its owner's limit of pending requests"
        self._owners[transaction] = owner
        self._open_by_owner[owner].add(transaction)
        self._request_counts[owner, event.stamp.day] += 1
        if self._request_counts[owner, event.stamp.day] > _REQUESTS_A_DAY:
            yield "exceeds its owner's daily limit"

    def _is_open(self, event: RuledEvent, transaction: Transaction) -> bool:
        booking = self._occupancy.bookings.get(transaction)
        if booking is None or booking.is_released:
            return False
        return (
            transaction not in self._without_approval
            or max(self._minutes_until_meetings(event, booking), default=0) > 0
        )

    def _check_owned(
        self, event: RuledEvent, transaction: Transaction, before: CheckedBooking | None, after: CheckedBooking | None
    ) -> Iterator[str]:
        kind = type(event.record)
        owner = self._owners.get(transaction)
        is_requester = event.stamp.role == "requester"
        if is_requester and event.stamp.owner != owner:
            if before is None or not before.times_of_instructor(event.stamp.owner):
                yield "is changed by a requester who does not own it"
            elif after is None or not self._may_instructor_change(event, before, after):
                yield "is changed by an instructor, who may only cancel one future meeting of their own in an open term"
        elif is_requester and kind is events.Confirmed:
            if transaction not in self._without_approval:
                yield "is confirmed by its requester, although it needs approval"
        elif kind is events.Confirmed or kind is events.Rejected:
            self._open_by_owner[owner or ""].discard(transaction)
            # An operator ends a request by closing its room or by removing its owner.
            is_side_effect = event.stamp.role == "operator" and event.stamp.cause in ("room_closed", "owner_removed")
            if not (is_requester or is_side_effect or event.is_coordinator):
                yield "is answered by a program"
            if after is not None and min(self._minutes_until_meetings(event, after), default=1) <= 0:
                yield "is approved although it has begun"
        elif is_requester:
            old_rooms = self._room_times(before)
            new_rooms = self._room_times(after)
            if any(times & ~old_rooms.get(room, 0) for room, times in new_rooms.items()):
                yield "gets another room or time from its requester, who may only cancel"

    def _may_instructor_change(self, event: RuledEvent, before: CheckedBooking, after: CheckedBooking) -> bool:
        calendar = self._occupancy.calendar
        if type(event.record) is not events.Corrected or self.rules.open_to != "everyone" or calendar is None:
            return False
        old_times = self._effective_times(before, before.times)
        new_times = self._effective_times(after, after.times)
        start = before.meeting_starts() & old_times & ~new_times
        if start.bit_count() != 1 or new_times != old_times & ~before.meetings_overlapping(start):
            return False
        if not start & before.times_of_instructor(event.stamp.owner):
            return False
        day = next(calendar.dates(start))
        minute = (calendar.slots_on_day(start, day).bit_length() - 1) * SLOT_MINUTES
        fields = ("seats", "earlier_seats", "needs", "name", "details", "origin")
        keeps_values = all(getattr(before.request, name) == getattr(after.request, name) for name in fields)
        return keeps_values and not event.record.changes and (day, minute) > (event.today, event.stamp.minute)

    def _effective_times(self, booking: CheckedBooking, times: int) -> int:
        if (calendar := self._occupancy.calendar) is None:
            return times
        return times & (calendar.class_days if booking.skips_breaks else calendar.term_days)

    def _room_times(self, booking: CheckedBooking | None) -> dict[str, int]:
        if booking is None:
            return {}
        return {room: self._effective_times(booking, times) for room, times in booking.rooms.items()}

    def _minutes_until_meetings(self, event: RuledEvent, booking: CheckedBooking) -> list[int]:
        """Return the minutes from an event to the start of each meeting, in order. Adjacent meetings count as one."""
        if (calendar := self._occupancy.calendar) is None or not booking.hours:
            return []
        times = self._effective_times(booking, booking.times)
        minutes = []
        for day in calendar.dates(times):
            slots = calendar.slots_on_day(times, day)
            midnight = (day - event.today).days * 24 * 60 - event.stamp.minute
            first_slots = slots & ~(slots << 1)
            minutes += [midnight + slot * SLOT_MINUTES for slot in range(DAY) if first_slots >> slot & 1]
        return minutes


def _differing_times(old_rooms: dict[str, int], new_rooms: dict[str, int]) -> int:
    return reduce(or_, (old_rooms.get(room, 0) ^ new_rooms.get(room, 0) for room in old_rooms | new_rooms), 0)


def _instructors(booking: CheckedBooking | None) -> tuple[object, object]:
    return ((), ()) if booking is None else (booking.request.accounts, booking.request.assignments)
