"""Decide what a reader is told about a meeting: its rooms, or that it was moved, was cancelled or has no room."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from projections.rooms.domain.catalog import Room
from projections.rooms.queries.dated_schedule import ScheduledMeeting
from projections.rooms.queries.former_meetings import MOVED, MeetingChange


class MeetingStatus(NamedTuple):
    """A meeting in all its rooms. If it no longer takes place at this time, the rooms are those that it had last.

    parts         one for each room, or a single one without a room
    former_rooms  the rooms in which readers may expect a meeting that was moved
    new_rooms     those of its rooms that replace them
    """

    parts: Sequence[ScheduledMeeting]
    former_rooms: Sequence[Room] = ()
    new_rooms: Sequence[Room] = ()

    @property
    def meeting(self) -> ScheduledMeeting:
        return self.parts[0]

    @property
    def change(self) -> MeetingChange | None:
        return self.meeting.change

    @property
    def rooms(self) -> list[Room]:
        return [part.room for part in self.parts if part.room]


def meeting_statuses(parts: Iterable[ScheduledMeeting]) -> list[MeetingStatus]:
    """Combine the parts of one day's meetings, which include their former rooms and times. Return them by time."""
    current = defaultdict[tuple[int, int, int], list[ScheduledMeeting]](list)
    former = []
    for part in parts:
        if part.change is None:
            current[part.request, part.start, part.end].append(part)
        else:
            former.append((part, part.change))

    moves = defaultdict[tuple[int, int, int], list[tuple[Room, MeetingChange]]](list)
    absent: dict[tuple[str, int, int], list[ScheduledMeeting]] = {}
    # Successive bookings of a class have had the same meeting, and readers saw the newest one last.
    for part, change in sorted(former, key=lambda pair: -pair[0].request):
        key = change.request, part.start, part.end
        if change.kind == MOVED and key in current:
            if part.room and change.is_expected_room:
                moves[key].append((part.room, change))
            continue
        same_meeting = absent.setdefault((part.name, part.start, part.end), [])
        if not same_meeting or same_meeting[0].request == part.request:
            same_meeting.append(part)

    statuses = [_build_status(own_parts, moves[key]) for key, own_parts in current.items()]
    statuses += map(MeetingStatus, absent.values())
    return sorted(statuses, key=lambda status: (status.meeting.start, status.meeting.end))


def _build_status(parts: Sequence[ScheduledMeeting], moves: Sequence[tuple[Room, MeetingChange]]) -> MeetingStatus:
    former_rooms = list(dict.fromkeys(room for room, _ in moves))
    new_rooms = list(dict.fromkeys(room for _, change in moves for room in change.rooms))
    return MeetingStatus(parts, former_rooms, new_rooms)
