"""One week of a room, course, section or instructor with its real dates."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from datetime import date, timedelta
from functools import partial
from typing import Final, NamedTuple

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response

from ops.services.timetable import closure_notes
from ops.text.dates import date_in_words, date_range_in_words
from ops.web.rooms.pages.schedules.search import render_search_page
from ops.web.server import render_template, translations_for
from ops.web.views.class_meetings import ClassMeetings
from ops.web.views.links import INSTRUCTOR, PROGRAM, ROOM, SECTION, url_with_query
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

LANES_MAX: Final = 3
"""With more simultaneous meetings than this, each day is drawn as a list."""


class DayColumn(NamedTuple):
    day: date
    blocks: Sequence[Block]
    note: str


class HomeLink(NamedTuple):
    """The button between those for the previous and the next week."""

    label: str
    url: str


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
    subject = None if kind == ROOM else ClassMeetings(context.terms, kind, name, _week_dates(context, context.day))
    default_day = context.terms.default_day
    if subject is not None:
        default_day = subject.default_day(_week_dates(context, context.today))
        if not context.builder.links_name_dates and default_day != context.day:
            context = schedule_context(request, history, map_builder, audience, default_day=default_day)
    week = _week_dates(context, context.day)
    term = context.term
    if subject is None:
        room = _require_room(context, name)
        if not context.terms.builder(term).find_room(name):  # the links would lead to a term without the room
            term = context.builder_on(context.day, name).schedule.term
        days = {day: _room_day(context, name, day) for day in week}
        nearest_meeting = None
    else:
        room = None
        days = {day: RoomDay(subject.meetings_on(context.schedule, day), ()) for day in week}
        nearest_meeting = _meeting_outside_week(context, subject, days)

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
        term=term,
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
        corrections=corrections_for(term, name) if room else (),
        previous=context.day - timedelta(weeks=1),
        following=context.day + timedelta(weeks=1),
        nearest_day=nearest_meeting or nearest_day(context.calendar, context.day),
        home=_home_link(context, {kind: name}, default_day),
        in_words=partial(date_in_words, translate=translate, weekday=True),
    )


def _needs_list_layout(block: Block) -> bool:
    """The grid sizes a block by its duration, which would cut off a list of rooms."""
    return block.lanes > LANES_MAX or block.room_count > 1


def _week_dates(context: ScheduleContext, day: date) -> tuple[date, ...]:
    first_weekday = 0 if context.calendar is None else context.calendar.week_one_start.weekday()
    first = day - timedelta((day.weekday() - first_weekday) % 7)
    return tuple(first + timedelta(offset) for offset in range(7))


def _home_link(context: ScheduleContext, subject: dict[str, str], default_day: date) -> HomeLink:
    """Link to the subject alone, an address that follows the calendar, and name the week that it shows now."""
    translate, path = context.builder.translate, context.builder.audience.week_path
    # Without the chosen term, the page would leave it for one that overlaps it or has no dates.
    default_calendar = context.terms.builder(context.terms.default_term).schedule.calendar
    if context.term_parameter and (context.term_covers_today or default_calendar is None):
        return HomeLink(translate("schedule.this_week"), context.url(path, context.today, **subject))
    url = url_with_query(path, subject)
    if default_day in _week_dates(context, context.today):
        return HomeLink(translate("schedule.this_week"), url)
    return HomeLink(translate("schedule.upcoming" if default_day > context.today else "schedule.end_of_term"), url)


def _require_room(context: ScheduleContext, name: str) -> Room:
    room = context.builder_on(context.day, name).find_room(name)
    if room is None:
        raise HTTPException(404, context.builder.translate("week.none_such", name=name))
    return room


def _room_day(context: ScheduleContext, name: str, day: date) -> RoomDay:
    builder = context.builder_on(day, name)
    room = builder.find_room(name)
    return RoomDay((), ()) if room is None else builder.schedule.room_day(room, day)


def _meeting_outside_week(
    context: ScheduleContext, subject: ClassMeetings, days: Mapping[date, RoomDay]
) -> date | None:
    """Return the date of the nearest meeting if the week has none. Raises a 404 if the subject never meets."""
    if any(context.builder.visible_meetings(room_day.meetings) for room_day in days.values()):
        return None
    if (nearest_meeting := subject.nearest_day(context.day)) is None:
        raise HTTPException(404, context.builder.translate("week.none_such", name=subject.name))
    return nearest_meeting


def _week_closure_notes(history: RequestHistory, context: ScheduleContext, days: dict[date, RoomDay]) -> Sequence[str]:
    rooms_by_term = defaultdict[str, set[str]](set)
    for room_day in days.values():
        for part in room_day.closures:
            rooms_by_term[part.term].add(part.closure.room)
    notes = []
    for term, rooms in rooms_by_term.items():
        notes += closure_notes(history, term, rooms, context.builder.translate, min(days))
    return notes


def _build_day_column(
    context: ScheduleContext, room: Room | None, day: date, room_day: RoomDay, hours: range
) -> DayColumn:
    builder = context.builder_on(day, room.id if room else "")
    calendar = builder.schedule.calendar
    if room is None:
        blocks = builder.build_course_day_blocks(room_day.meetings)
    elif builder.find_room(room.id):
        blocks = builder.build_room_day_blocks(room, day, room_day, hours)
    else:
        blocks = []
    note = ""
    if not builder.schedule.covers(day):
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
