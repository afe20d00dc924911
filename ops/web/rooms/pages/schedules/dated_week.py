"""One week of a room, course, instructor or some sections, with its real dates."""

from collections import defaultdict
from collections.abc import Callable, Mapping, Sequence
from datetime import date, timedelta
from functools import partial
from typing import Final, NamedTuple

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response

from ops.services.timetable import closure_notes
from ops.text.breaks import day_note_in_words
from ops.text.dates import date_in_words, date_range_in_words
from ops.text.former_names import rename_in_words
from ops.web.actions.room_edit_link import offered_edit_url
from ops.web.rooms.pages.schedules.search import render_search_page
from ops.web.server import render_template, translations_for
from ops.web.views.class_week import ClassWeek, SubjectWeek
from ops.web.views.links import INSTRUCTOR, PROGRAM, ROOM, SECTION, absolute_url, url_with_query
from ops.web.views.room_map import RoomMapBuilder
from ops.web.views.schedule_blocks import (
    SYMBOLS,
    Audience,
    Block,
    BlockBuilder,
    current_time_css_classes,
    displayed_hour_range,
    position_css_classes,
)
from ops.web.views.schedule_context import ScheduleContext, schedule_context
from ops.web.views.timetable_address import is_own_timetable, requested_subject, timetable_fields
from ops.web.views.versioned_cache import NO_CACHE, VersionedCache
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.real_week import real_weekday
from projections.rooms.history.columns import CLOSED, CONFIRMED, HELD
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.dated_schedule import RoomDay
from projections.rooms.queries.overview import nearest_day
from projections.rooms.queries.room_lookup import find_room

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
    cache: VersionedCache = NO_CACHE,
) -> Response:
    """Render the week that the query string selects, or the search page if it selects none.

    `corrections_for` returns the corrections that the viewer may apply to a room in a term.
    """
    translate = translations_for(request)
    kinds = (ROOM, PROGRAM, SECTION) if audience.is_public else (ROOM, PROGRAM, SECTION, INSTRUCTOR)
    if (subject := requested_subject(request, kinds)) is None:
        return render_search_page(request, history, map_builder, audience, cache)
    kind, names = subject
    name = names[0] if len(names) == 1 else ""
    context_on = partial(schedule_context, request, history, map_builder, audience, None)
    context = context_on(None)
    timetable = names if kind == SECTION and audience.is_visitor else ()
    status = 200
    rename_note = ""
    if kind == ROOM:
        classes = None
        room = _require_room(history, context, name)
        rename_note = rename_in_words(history, name, context.builder_on(context.day, room.id).schedule.term, translate)
        name = room.id
        names = (name,)
        term = context.term
        if not context.terms.builder(term).find_room(name):  # the links would lead to a term without the room
            term = context.builder_on(context.day, name).schedule.term
        room_days = {day: _room_day(context, name, day) for day in context.week_of(context.day)}
        hours, columns = _build_room_columns(context, room, room_days)
    else:
        classes = ClassWeek(context, context_on, kind, names, cache)
        shown_names = ", ".join(each.name for each in classes.subjects)
        name = name and shown_names
        if not any(each.exists for each in classes.subjects):
            # A student must still be able to remove these sections from their timetable.
            if not timetable:
                raise HTTPException(404, translate("week.none_such", name=shown_names))
            status = 404
        context = classes.context
        room = None
        term = context.term
        room_days = {}
        hours, columns = _build_class_columns(classes)
    week = context.week_of(context.day)
    edit_url = ""
    closure_fields = {"periodo": term, kind: name}
    if room and not audience.is_public:
        # Between terms, the page shows the room as the year lists it.
        listing_term = context.builder_on(context.day, name).schedule.term
        edit_url = offered_edit_url(request, history, listing_term, name, str(context.day))
        if listing_term != term:
            closure_fields |= {"periodo": listing_term, "desde": str(max(context.day, context.terms.now.date()))}
    added_sections = timetable if timetable and is_own_timetable(request) else ()
    subject_fields = timetable_fields(added_sections) if added_sections else {kind: names}
    calendar_url = url_with_query(
        f"{audience.week_path}.ics", {"periodo": context.term_parameter and term, kind: names}
    )
    return render_template(
        request,
        "rooms/dated_week.html",
        status,
        audience=audience,
        context=context,
        term=term,
        kind=kind,
        name=name,
        room=room,
        rename_note=rename_note,
        subject=subject_fields,
        classes=classes if kind == SECTION else None,
        timetable=timetable,
        added_sections=added_sections,
        keep_url=context.url(audience.week_path, None, **timetable_fields(timetable)),
        has_rooms=partial(_has_rooms, history, classes) if classes else None,
        url_without=partial(_url_without_sections, context, names),
        calendar_url=calendar_url if status == 200 else "",
        feed_url=absolute_url(request, calendar_url),
        dates=context.with_year(date_range_in_words(columns[0].day, columns[-1].day, translate)),
        week=week,
        columns=columns,
        is_list=bool(timetable) or _needs_list_layout(columns),
        hours=hours,
        now_on=partial(current_time_css_classes, context.builder.now, hours=hours),
        position=position_css_classes,
        symbols=SYMBOLS,
        closures=() if audience.is_public else _week_closure_notes(history, context, room_days),
        corrections=corrections_for(term, name) if room else (),
        edit_url=edit_url,
        closure_fields=closure_fields,
        previous=context.day - timedelta(weeks=1),
        following=context.day + timedelta(weeks=1),
        nearest_day=(classes and classes.nearest_day) or nearest_day(context.calendar, context.day),
        home=_home_link(context, subject_fields, classes.default_day if classes else context.terms.default_day),
        in_words=partial(date_in_words, translate=translate, weekday=True),
    )


def _needs_list_layout(columns: Sequence[DayColumn]) -> bool:
    """The grid sizes a block by its duration, which would cut off a list of rooms. Students always get the list."""
    return any(block.lanes > LANES_MAX or block.room_count > 1 for column in columns for block in column.blocks)


def _has_rooms(history: RequestHistory, classes: ClassWeek) -> bool:
    """A course that has no room at all has no typical week, and no file for staff to download."""
    bookings = (history.booking_by_number(number) for subject in classes.subjects for number in subject.requests)
    return any(booking.state in (HELD, CONFIRMED, CLOSED) or booking.past_placements for booking in bookings)


def _url_without_sections(context: ScheduleContext, names: Sequence[str], removed: Sequence[SubjectWeek]) -> str:
    audience = context.builder.audience
    removed_names = {subject.address for subject in removed}
    remaining = [name for name in names if name not in removed_names]
    return context.url(audience.week_path, None, **timetable_fields(remaining)) if remaining else audience.day_path


def _home_link(context: ScheduleContext, subject: Mapping[str, Sequence[str]], default_day: date) -> HomeLink:
    """Link to the subject alone, an address that follows the calendar, and name the week that it shows now."""
    translate, path = context.builder.translate, context.builder.audience.week_path
    # Without the chosen term, the page would leave it for one that overlaps it or has no dates.
    default_calendar = context.terms.builder(context.terms.default_term).schedule.calendar
    if context.term_parameter and (context.term_covers_today or default_calendar is None):
        return HomeLink(translate("schedule.this_week"), context.url(path, context.today, **subject))
    url = url_with_query(path, subject)
    if default_day in context.week_of(context.today):
        return HomeLink(translate("schedule.this_week"), url)
    return HomeLink(translate("schedule.upcoming" if default_day > context.today else "schedule.end_of_term"), url)


def _require_room(history: RequestHistory, context: ScheduleContext, name: str) -> Room:
    """Return the room with this name on the page's date, or else the one that has the name at another time."""
    found = find_room(history, name, context.term)
    other_names = [] if found is None else [found.name_in(context.schedule.term), found.name]
    for candidate in filter(None, (name, *other_names)):
        if room := context.builder_on(context.day, candidate).find_room(candidate):
            return room
    raise HTTPException(404, context.builder.translate("week.none_such", name=name))


def _room_day(context: ScheduleContext, name: str, day: date) -> RoomDay:
    builder = context.builder_on(day, name)
    room = builder.find_room(name)
    return RoomDay((), ()) if room is None else builder.schedule.room_day(room, day)


def _week_closure_notes(history: RequestHistory, context: ScheduleContext, days: dict[date, RoomDay]) -> Sequence[str]:
    rooms_by_term = defaultdict[str, set[str]](set)
    for room_day in days.values():
        for part in room_day.closures:
            rooms_by_term[part.term].add(part.closure.room)
    notes = []
    for term, rooms in rooms_by_term.items():
        notes += closure_notes(history, term, rooms, context.builder.translate, min(days))
    return notes


def _build_room_columns(
    context: ScheduleContext, room: Room, room_days: Mapping[date, RoomDay]
) -> tuple[range, list[DayColumn]]:
    """Return the displayed hours and days of a room's week."""
    times = [(meeting.start, meeting.end) for room_day in room_days.values() for meeting in room_day.meetings]
    hours = displayed_hour_range(context.extent.start, context.extent.end, times)
    columns = []
    for day, room_day in room_days.items():
        if room_day.meetings or _is_always_shown(context, day):
            builder = context.builder_on(day, room.id)
            blocks = builder.build_room_day_blocks(room, day, room_day, hours) if builder.find_room(room.id) else []
            columns.append(_build_day_column(builder, day, blocks))
    return hours, columns


def _build_class_columns(classes: ClassWeek) -> tuple[range, list[DayColumn]]:
    context = classes.context
    columns = []
    for day in context.week_of(context.day):
        if (blocks := classes.blocks_on(day)) or _is_always_shown(context, day):
            columns.append(_build_day_column(context.builder_on(day), day, blocks))
    times = [(block.start, block.end) for column in columns for block in column.blocks]
    return displayed_hour_range(context.extent.start, context.extent.end, times), columns


def _is_always_shown(context: ScheduleContext, day: date) -> bool:
    """Return whether a day gets a column even without meetings: a teaching day, or the one that was chosen."""
    calendar = context.builder_on(day).schedule.calendar
    if calendar is not None and calendar.is_exchanged(day):
        return True
    return real_weekday(day) < context.extent.days or day == context.day != context.today


def _build_day_column(builder: BlockBuilder, day: date, blocks: Sequence[Block]) -> DayColumn:
    if builder.schedule.covers(day):
        note = day_note_in_words(builder.schedule.calendar, day, builder.translate)
    else:
        note = builder.translate("schedule.not_in_term")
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
