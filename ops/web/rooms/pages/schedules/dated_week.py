"""One week of a room, course, section or instructor with its real dates."""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from datetime import date, timedelta
from functools import partial
from typing import Final, NamedTuple

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response

from ops.services.calendars.class_bookings import course_booking_numbers, section_booking_numbers
from ops.services.timetable import closure_notes
from ops.text.dates import date_in_words, date_range_in_words
from ops.web.rooms.pages.schedules.search import render_search_page
from ops.web.server import render_template, translations_for
from ops.web.views.links import INSTRUCTOR, PROGRAM, ROOM, SECTION
from ops.web.views.room_map import RoomMapBuilder
from ops.web.views.schedule_blocks import (
    SYMBOLS,
    Audience,
    Block,
    current_time_css_classes,
    displayed_hour_range,
    position_css_classes,
)
from ops.web.views.schedule_context import ScheduleContext, schedule_context
from projections.rooms.domain.catalog import Room
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.dated_schedule import RoomDay
from projections.rooms.queries.overview import nearest_day
from projections.rooms.queries.timetable import instructor_requests

LANES_MAX: Final = 3
"""With more simultaneous meetings than this, each day is drawn as a list."""


class DayColumn(NamedTuple):
    day: date
    blocks: Sequence[Block]
    note: str


def render_week_page(
    request: Request,
    history: RequestHistory,
    map_builder: RoomMapBuilder,
    audience: Audience,
    corrections_for: Callable[[str, str], Sequence[str]] = lambda _term, _room: (),
) -> Response:
    """Render the week that the query string selects, or the search page if it selects none.

    `corrections_for` returns the corrections that the viewer may apply to a room in a term.
    """
    translate = translations_for(request)
    params = request.query_params
    kinds = (ROOM, PROGRAM, SECTION) if audience.is_public else (ROOM, PROGRAM, SECTION, INSTRUCTOR)
    kind = next((kind for kind in kinds if params.get(kind)), None)
    if kind is None:
        return render_search_page(request, history, map_builder, audience)
    context = schedule_context(request, history, map_builder, audience)
    name = params[kind]
    schedule = context.schedule
    week = _week_dates(context)
    room = next((room for room in schedule.catalog.current_rooms if kind == ROOM and room.id == name), None)
    if room is not None:
        days = {day: schedule.room_day(room, day) for day in week}
        nearest_meeting = None
    else:
        days, nearest_meeting = _days_for_search_subject(history, context, kind, name, week)

    times = [(meeting.start, meeting.end) for room_day in days.values() for meeting in room_day.meetings]
    hours = displayed_hour_range(context.extent.start, context.extent.end, times)
    columns = [
        _build_day_column(context, room, day, room_day, hours)
        for day, room_day in days.items()
        if day.weekday() < context.extent.days or room_day.meetings or day == context.day != context.today
    ]
    return render_template(
        request,
        "rooms/dated_week.html",
        audience=audience,
        context=context,
        kind=kind,
        name=name,
        room=room,
        subject={kind: name},
        dates=context.with_year(date_range_in_words(columns[0].day, columns[-1].day, translate)),
        week=week,
        columns=columns,
        is_list=any(_needs_list_layout(block) for column in columns for block in column.blocks),
        hours=hours,
        now_on=partial(current_time_css_classes, context.builder.now, hours=hours),
        position=position_css_classes,
        symbols=SYMBOLS,
        closures=() if audience.is_public else _week_closure_notes(history, context, days),
        corrections=corrections_for(schedule.term, name) if room else (),
        previous=context.day - timedelta(weeks=1),
        following=context.day + timedelta(weeks=1),
        nearest_day=nearest_meeting or nearest_day(schedule.calendar, context.day),
        in_words=partial(date_in_words, translate=translate, weekday=True),
    )


def _needs_list_layout(block: Block) -> bool:
    """The grid sizes a block by its duration, which would cut off a list of rooms."""
    return block.lanes > LANES_MAX or block.room_count > 1


def _week_dates(context: ScheduleContext) -> tuple[date, ...]:
    calendar = context.schedule.calendar
    first_weekday = 0 if calendar is None else calendar.week_one_start.weekday()
    first = context.day - timedelta((context.day.weekday() - first_weekday) % 7)
    return tuple(first + timedelta(offset) for offset in range(7))


def _days_for_search_subject(
    history: RequestHistory, context: ScheduleContext, kind: str, name: str, week: Sequence[date]
) -> tuple[dict[date, RoomDay], date | None]:
    """Return the days of a course, section or instructor and, if they are empty, its nearest meeting. Raises a 404."""
    requests = () if kind == ROOM else _requests_for_subject(history, kind, name)
    days = {day: RoomDay(context.schedule.meetings_of_requests(requests, day), ()) for day in week}
    if any(context.builder.visible_meetings(room_day.meetings) for room_day in days.values()):
        return days, None
    if (nearest_meeting := _nearest_meeting_date(history, context, requests)) is None:
        raise HTTPException(404, context.builder.translate("week.none_such", name=name))
    return days, nearest_meeting


def _week_closure_notes(history: RequestHistory, context: ScheduleContext, days: dict[date, RoomDay]) -> Sequence[str]:
    closed_rooms = {part.closure.room for room_day in days.values() for part in room_day.closures}
    if not closed_rooms or context.schedule.term not in history.terms:
        return ()
    return closure_notes(history, context.schedule.term, closed_rooms, context.builder.translate, min(days))


def _requests_for_subject(history: RequestHistory, kind: str, name: str) -> set[int]:
    """Return the requests of a course, section or instructor in every term, because a week can belong to several."""
    requests: set[int] = set()
    for term in history.terms:
        if kind == PROGRAM:
            requests |= course_booking_numbers(history, term, name)
        elif kind == SECTION:
            requests |= section_booking_numbers(history, term, name)
        else:
            requests.update(instructor_requests(history, term).get(name, ()))
    return requests


def _nearest_meeting_date(history: RequestHistory, context: ScheduleContext, requests: Collection[int]) -> date | None:
    """Return the date of the requests' next meeting or else of their last one, or None if they never meet."""
    terms = {history.booking_by_number(request).term for request in requests}
    days: set[date] = set()
    for term in terms:
        if calendar := term.calendar_at(history.seq):
            days.update(
                calendar.first + timedelta(offset) for offset in range((calendar.last - calendar.first).days + 1)
            )
    for day in sorted(days, key=lambda day: (day < context.day, abs(day - context.day))):
        if context.builder.visible_meetings(context.schedule.meetings_of_requests(requests, day)):
            return day
    return None


def _build_day_column(
    context: ScheduleContext, room: Room | None, day: date, room_day: RoomDay, hours: range
) -> DayColumn:
    builder, calendar = context.builder, context.schedule.calendar
    blocks = (
        builder.build_room_day_blocks(room, day, room_day, hours)
        if room
        else builder.build_course_day_blocks(room_day.meetings)
    )
    note = ""
    if not context.schedule.covers(day):
        note = builder.translate("schedule.not_in_term")
    elif calendar is not None and (pause := calendar.break_on(day)):
        note = pause.name
    return DayColumn(day, _arrange_in_lanes(blocks), note)


def _arrange_in_lanes(blocks: Sequence[Block]) -> list[Block]:
    """Place overlapping meetings side by side. Closures and free slots stay behind them."""
    placed = list(blocks)
    groups: list[list[int]] = []
    lane_ends: list[int] = []
    for index, block in enumerate(blocks):
        if block.kind in ("closed", "free", "unavailable"):
            continue
        if block.start >= max(lane_ends, default=0):
            groups.append([])
            lane_ends = []
        lane = next((lane for lane, end in enumerate(lane_ends) if end <= block.start), len(lane_ends))
        lane_ends[lane : lane + 1] = [block.end]
        placed[index] = block._replace(lane=lane)
        groups[-1].append(index)
    for group in groups:
        lanes = 1 + max(placed[index].lane for index in group)
        for index in group:
            placed[index] = placed[index]._replace(lanes=lanes)
    return placed
