"""The meetings and rooms on a request's page, with links to the meeting's panel and the room's week."""

from __future__ import annotations

from collections import defaultdict
from datetime import date
from typing import NamedTuple

from ops.text.dates import date_in_words, dates_in_words
from ops.text.meeting_times import times_in_words
from ops.text.room_ranges import shortened
from ops.text.translations import Translations
from ops.web.rooms.views.links import meeting_url, url_with
from projections.rooms.domain.dated_times import RoomPlacement
from projections.rooms.domain.term_calendar import Occurrence
from projections.rooms.queries.request_schedules import Schedule


class MeetingRow(NamedTuple):
    """One meeting. `rooms` is empty if it has no room."""

    day: date
    date_text: str
    hours: str
    rooms: str
    url: str


class RoomRow(NamedTuple):
    """A room, the dates to which it is limited if any, and the URL of its week."""

    room: str
    dates: str
    url: str


def meeting_rows(number: int, schedule: Schedule, translate: Translations) -> list[MeetingRow]:
    """Return a request's meetings in order. There are none without term dates or without meeting times."""
    if not schedule.when.hours:
        return []
    uses_by_day = defaultdict[date, list[tuple[str, Occurrence]]](list)
    for room, dated_times in schedule.placements:
        for use in dated_times.occurrences():
            uses_by_day[use.day].append((room, use))
    rows = []
    for day, start, end in schedule.when.occurrences():
        rooms = list(dict.fromkeys(room for room, use in uses_by_day[day] if use.start < end and start < use.end))
        date_text = date_in_words(day, translate, weekday=True)
        url = meeting_url(number, day, start, rooms[0] if rooms else "")
        rows.append(MeetingRow(day, date_text, times_in_words(start, end), shortened(rooms) or "", url))
    return rows


def room_rows(placements: list[RoomPlacement], term: str, today: date, translate: Translations) -> list[RoomRow]:
    """Return the rooms in the order of their first use. Each links to the week of its next or else its last use."""
    rows = []
    for room, dated_times in sorted(placements, key=lambda placement: placement.when.occurrences()[:1]):
        if not dated_times.times:
            continue
        days = [occurrence.day for occurrence in dated_times.occurrences()]
        day = next((day for day in days if day >= today), days[-1]) if days else None
        url = url_with("/aulas/semana", {"periodo": term, "aula": room, "fecha": str(day or "")})
        rows.append(RoomRow(room, dates_in_words(dated_times, translate), url))
    return rows
