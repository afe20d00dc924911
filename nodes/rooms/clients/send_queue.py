"""Decide which requests of a list may be in flight together without changing any result. This module does no I/O.

Order decides who gets a room, and different faculties' connections have no common order. But requests whose meeting
times never overlap cannot affect each other, so only overlapping ones must reach the server in the order of the list.
"""

from collections import defaultdict, deque
from collections.abc import Callable, Iterable, Sequence
from datetime import date
from typing import Final

from nodes.config.cluster import FacultyConfig
from nodes.rooms.clients.request_to_send import RequestToSend
from nodes.rooms.wire.messages import ProgramRequest
from projections.rooms.domain.meeting_times import SLOT_MINUTES, SLOTS_A_DAY, SLOTS_A_WEEK, meetings
from projections.rooms.domain.real_week import real_weekday
from projections.rooms.domain.requirements import Requirements

LOOKAHEAD: Final = 64
"""How many blocked requests a later one may overtake. This bounds the cost of `SendQueue.take_sendable`."""

_WHOLE_WEEK: Final = (1 << SLOTS_A_WEEK) - 1


class SendQueue:
    """Track the waiting and in-flight requests of a list by their positions in it.

    `keeps_order` returns whether the server decides a faculty's requests in the order in which they were sent.
    """

    def __init__(
        self,
        requests: Sequence[RequestToSend],
        in_flight_max: int,
        keeps_order: Callable[[FacultyConfig], bool],
    ) -> None:
        self._requests = requests
        self._in_flight_max = in_flight_max
        self._keeps_order = keeps_order
        has_series = any(each.request.fit and not _is_for_dates(each.request.fit) for each in requests)
        self._time_slot_masks = [_slots_of(each.request, has_series) for each in requests]
        self._waiting_indexes = deque(range(len(requests)))
        self._in_flight: set[int] = set()

    def take_sendable(self) -> Sequence[int]:
        """Return the requests to send now, in order, and count them as in flight.

        A request waits while it overlaps an earlier waiting request, or one in flight that it could overtake. Replies
        are matched by transaction id, so requests that share one are never in flight together.
        """
        positions_to_send: list[int] = []
        blocked_positions: list[int] = []
        blocked_slots = 0
        busy_slots = defaultdict[int, int](int)
        busy_ids = {self._requests[position].request.transaction_id for position in self._in_flight}
        for position in self._in_flight:
            busy_slots[self._requests[position].faculty.id] |= self._time_slot_masks[position]
        while self._waiting_indexes and len(blocked_positions) < LOOKAHEAD and blocked_slots != _WHOLE_WEEK:
            request_to_send, slots = (
                self._requests[self._waiting_indexes[0]],
                self._time_slot_masks[self._waiting_indexes[0]],
            )
            if len(self._in_flight) >= self._in_flight_max or request_to_send.request.transaction_id in busy_ids:
                break
            position = self._waiting_indexes.popleft()
            if slots & blocked_slots or any(
                slots & faculty_slots
                and not (faculty_id == request_to_send.faculty.id and self._keeps_order(request_to_send.faculty))
                for faculty_id, faculty_slots in busy_slots.items()
            ):
                blocked_positions.append(position)
                blocked_slots |= slots
            else:
                positions_to_send.append(position)
                self._in_flight.add(position)
                busy_slots[request_to_send.faculty.id] |= slots
                busy_ids.add(request_to_send.request.transaction_id)
        self._waiting_indexes.extendleft(reversed(blocked_positions))
        return positions_to_send

    def finish(self, position: int) -> None:
        """Record that a request is no longer in flight."""
        self._in_flight.remove(position)

    def retry(self, positions: Iterable[int]) -> None:
        """Put finished requests back at the front of the queue."""
        self._waiting_indexes.extendleft(sorted(positions, reverse=True))


def _is_for_dates(fit: Requirements) -> bool:
    return bool(fit.dates or (fit.weeks and not fit.skips_breaks) or (fit.first and fit.first == fit.last))


def _slots_of(request: ProgramRequest, has_series: bool) -> int:
    """Return a bitmask of the weekly time slots in which a request can affect others or be affected by them.

    Term weeks and a first or last day only narrow these slots, so ignoring them is safe. The checks for suspected
    mistakes compare a request with earlier ones at any time of the week.
    """
    if request.fit is None or not (request.fit.hours or request.fit.dates) or request.checks:
        return _WHOLE_WEEK
    spans = list(meetings(request.fit.hours))
    for day, start, end in request.fit.dates:
        midnight = real_weekday(date.fromisoformat(day)) * SLOTS_A_DAY
        spans.append((midnight + start // SLOT_MINUTES, midnight + end // SLOT_MINUTES))
    # Only the server knows which weekday's classes meet on a date.
    is_on_any_weekday = has_series and _is_for_dates(request.fit)
    slots = 0
    for start, end in spans:
        for first in range(start % SLOTS_A_DAY, SLOTS_A_WEEK, SLOTS_A_DAY) if is_on_any_weekday else [start]:
            slots |= (1 << end - start) - 1 << first
    return slots
