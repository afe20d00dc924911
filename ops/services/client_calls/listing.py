"""List bookings and their meetings."""

from datetime import datetime
from functools import lru_cache
from operator import itemgetter
from typing import Any

from ops.config.time_zone import display_zone, local_datetime, local_interval
from ops.log.log_point import LogPoint
from ops.services.bookings.change import find_booking
from ops.services.client_calls.arguments import BookingsCall, MeetingsCall, invalid_argument
from ops.services.listings import AllocationFilter
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.instructors import instructors_of
from projections.rooms.domain.term_calendar import Occurrence
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import RELEASED
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.allocations import Allocation
from projections.rooms.queries.visibility import UNRESTRICTED, Reader


def check_filters(history: RequestHistory, call: BookingsCall) -> None:
    """Raise OperationError for an unknown term or room. A program may well have no booking yet."""
    AllocationFilter(call.term, call.faculty, None, call.room, call.include_ended).check(history)


def list_bookings(
    history: RequestHistory, call: BookingsCall, point: LogPoint | None = None, reader: Reader = UNRESTRICTED
) -> list[dict[str, Any]]:
    """Return the fields of each selected `Booking`. `point` is where the history ends, if it is not current."""
    selected = AllocationFilter(call.term, call.faculty, call.program, call.room, call.include_ended)
    day = selected.first_day_to_show(history, point)
    allocations = selected._replace(room=None if call.include_ended else call.room).select_allocations(history, day)
    if call.include_ended and call.room is not None:
        # That filter yields each period in the room instead of the booking.
        requests = {period.request for period in selected.select_allocations(history, day)}
        allocations = (allocation for allocation in allocations if allocation.request in requests)
    return [_booking_fields(reader.view(history.booking_by_number(each.request)), each) for each in allocations]


def list_meetings(call: MeetingsCall, history: RequestHistory) -> list[dict[str, Any]]:
    """Return the fields of each `Meeting` that a booking had after event `call.at`. Raises InvalidInput."""
    seq = history.seq if call.at is None else call.at
    if seq > history.seq:
        raise invalid_argument("at", f"there is no event {seq}; the log ends at {history.seq}")
    newest = find_booking(history, (call.faculty, call.id))
    # An id can be used again once its term is closed.
    earlier = [each for each in history.bookings_with_id(call.id, call.faculty) if each.number <= seq]
    return _meeting_fields(max(earlier, key=lambda each: each.number, default=newest).at(seq))


def _booking_fields(booking: Booking, allocation: Allocation) -> dict[str, Any]:
    return {
        "id": allocation.transaction_id,
        "term": allocation.term,
        "faculty": allocation.faculty_id,
        "program": allocation.program,
        "group": allocation.group,
        "name": booking.name,
        "seats": booking.requirements.seats or None,
        "hours": allocation.hours,
        "rooms": (*allocation.classrooms, *allocation.mobile, *allocation.labs),
        "meetings": _meeting_fields(booking),
        "details": dict(booking.requirements.details),
        "accounts": booking.requirements.accounts,
        "person": allocation.person,
        "confirmed_at": local_datetime(allocation.confirmed),
        "ended_at": None if allocation.ended is None else local_datetime(allocation.ended),
        "receipt": {"seq": allocation.seq, "epoch": allocation.epoch, "hash": allocation.hash},
    }


def _meeting_fields(booking: Booking) -> list[dict[str, Any]]:
    if not (booking.hours and booking.confirmed_seq):
        return []
    meetings = []
    room_ids = booking.term.catalog_at(booking.seq).ids
    for room, times, _ in booking.past_placements if booking.state == RELEASED else booking.placements:
        for meeting, start, end in _intervals(booking.dated_times(times - booking.dropped_times), display_zone()):
            accounts = instructors_of(booking.requirements, meeting, booking.calendar)
            meetings.append({"room": room_ids[room], "start": start, "end": end, "accounts": accounts})
    return sorted(meetings, key=itemgetter("start"))


@lru_cache(maxsize=4_096)  # a term has few distinct meeting times
def _intervals(times: DatedTimes, _zone: object) -> list[tuple[Occurrence, datetime, datetime]]:
    return [(occurrence, *local_interval(*occurrence)) for occurrence in times.occurrences()]
