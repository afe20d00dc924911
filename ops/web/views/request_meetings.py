"""The meetings and rooms that a booking's page lists."""

from bisect import bisect_left
from collections.abc import Collection, Iterator
from datetime import date
from itertools import groupby
from typing import Final, NamedTuple

from ops.text.dates import date_in_words, dates_in_words
from ops.text.meeting_times import time_range_in_words
from ops.text.room_ranges import abbreviate_room_ids
from ops.text.translations import Translations
from ops.web.views.links import meeting_url, url_with_query
from ops.web.views.selected_meeting import SelectedMeeting, rooms_of_meeting
from projections.rooms.domain.dated_times import RoomPlacement
from projections.rooms.domain.term_calendar import Occurrence
from projections.rooms.history.booking import Booking

MEETINGS_SHOWN: Final = 6


class RequestMeetingRow(NamedTuple):
    """One meeting. `rooms` is empty if it has no room."""

    date_text: str
    hours: str
    rooms: str
    url: str
    is_cancelled: bool
    is_selected: bool


class RoomsInBuilding(NamedTuple):
    """A request's rooms in one building, abbreviated as `C01–C07 L01 L02`. Mobile labs are listed separately."""

    building: str
    rooms: str | None
    mobile: str | None
    room_count: int


class RequestRoomRow(NamedTuple):
    """A room, the dates to which it is limited if any, and the URL of its week."""

    room: str
    dates: str
    url: str


def meeting_rows(
    selected: SelectedMeeting, cancelled: Collection[Occurrence], translate: Translations, *, shows_all: bool
) -> list[RequestMeetingRow]:
    """Return a booking's meetings in order, with the cancelled ones: all, or a few around the selected one."""
    editor = selected.editor
    meetings = sorted((*editor.meetings, *cancelled))
    if not shows_all:
        position = bisect_left(meetings, (selected.day, selected.start))
        first = max(min(position - 1, len(meetings) - MEETINGS_SHOWN), 0)
        meetings = meetings[first : first + MEETINGS_SHOWN]
    rows = []
    for meeting in meetings:
        rooms = [room.id for room in rooms_of_meeting(editor.booking, meeting) if meeting not in cancelled]
        rows.append(
            RequestMeetingRow(
                date_text=date_in_words(meeting.day, translate, weekday=True),
                hours=time_range_in_words(meeting.start, meeting.end),
                rooms=abbreviate_room_ids(rooms) or "",
                url=meeting_url(selected.booking.number, meeting.day, meeting.start, rooms[0] if rooms else ""),
                is_cancelled=meeting in cancelled,
                is_selected=selected.matches(meeting),
            )
        )
    return rows


def rooms_by_building(booking: Booking, room_ids: Collection[str]) -> Iterator[RoomsInBuilding]:
    """Yield some of a booking's rooms, grouped by building."""
    catalog = booking.term.catalog
    mobile_labs = catalog.names(booking.proposed_rooms.mobile)
    rooms = [room for room in catalog.rooms if room.id in room_ids]
    for building, group in groupby(rooms, key=lambda room: room.building):
        ids = [room.id for room in group]
        names = [room.removeprefix(f"{building}-") for room in ids if room not in mobile_labs]
        mobiles = [room.removeprefix(f"{building}-") for room in ids if room in mobile_labs]
        yield RoomsInBuilding(building, abbreviate_room_ids(names), abbreviate_room_ids(mobiles), len(ids))


def room_rows(placements: list[RoomPlacement], term: str, today: date, translate: Translations) -> list[RequestRoomRow]:
    """Return the rooms in the order of their first use. Each links to the week of its next or else its last use."""
    rows = []
    for room, dated_times in sorted(placements, key=lambda placement: placement.when.occurrences()[:1]):
        if not dated_times.times:
            continue
        days = [occurrence.day for occurrence in dated_times.occurrences()]
        day = next((day for day in days if day >= today), days[-1]) if days else None
        url = url_with_query("/aulas/semana", {"periodo": term, "aula": room, "fecha": str(day or "")})
        rows.append(RequestRoomRow(room, dates_in_words(dated_times, translate), url))
    return rows
