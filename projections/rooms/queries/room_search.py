"""List a term's rooms, including joined rooms, and select them by feature and time."""

from collections.abc import Iterable, Iterator
from datetime import date, datetime, time, timedelta

from projections.rooms.domain.dated_times import whole_day_span
from projections.rooms.domain.meeting_times import SLOT_MINUTES, SLOTS_A_DAY, Hours, restrict_to_weeks
from projections.rooms.domain.name_matching import normalize_name
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.room_status import FREE, RoomState, RoomStatusQuery

_SLOT = timedelta(minutes=SLOT_MINUTES)


def room_states(
    history: RequestHistory,
    term: str,
    seq: int,
    hours: Hours = (),
    today: date | None = None,
    *,
    with_past: bool = False,
) -> list[RoomState]:
    """Return the state of each room of a term that was opened by event `seq`, in catalog order.

    A joined room has the state of its first part that is not free, if any. See `RoomStatusQuery.rooms`.
    """
    single_room_states = {
        state.room.id: state for state in RoomStatusQuery(history).rooms(term, seq, hours, today, with_past=with_past)
    }
    states = []
    for room in history.terms[term].catalog_at(seq).current_rooms:
        parts = [single_room_states[part] for part in room.parts or (room.id,)]
        states.append(next((state for state in parts if state.state != FREE), parts[0])._replace(room=room))
    return states


def has_feature(feature: str, room: str, building: str, labels: Iterable[str]) -> bool:
    """Return whether a room meets a requirement, which may also name the room or its building."""
    return normalize_name(feature) in map(normalize_name, (room, building, *labels))


def hours_between(start: datetime, end: datetime, calendar: TermCalendar | None) -> Iterator[Hours]:
    """Yield the hours from one naive local time to another, rounded outwards, for each day that is in the term.

    In a term without dates, these are the hours of that weekday in every week.
    """
    midnight = datetime.combine(start.date(), time())
    while midnight < end:
        first = max((start - midnight) // _SLOT, 0)
        last = min(-((midnight - end) // _SLOT), SLOTS_A_DAY)
        day = midnight.date()
        if calendar is None or day in calendar:
            offset, _, week = whole_day_span(day, calendar)
            yield restrict_to_weeks((offset + first, offset + last), week if calendar else 0)
        midnight += timedelta(days=1)
