"""The day grid: the rooms of each building against the hours of one date. /aulas serves it (see `schedules.rooms`)."""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import date, timedelta
from functools import partial
from itertools import batched, groupby
from typing import Final, NamedTuple
from urllib.parse import urlencode

from starlette.requests import Request
from starlette.responses import Response

from es.name_validation import fold_for_search
from nodes.config.cluster import ClusterConfig
from ops.config import time_zone
from ops.services.imports.permissions import requestable_faculties
from ops.text.breaks import day_note_in_words, day_note_sentence
from ops.text.dates import date_in_words
from ops.text.former_names import rename_in_words
from ops.text.meeting_times import time_range_in_words
from ops.web.rooms.pages.administration.first_steps import first_steps
from ops.web.server import render_template, translations_for
from ops.web.sessions import current_user
from ops.web.views.day_filter import NOW, DayFilter, day_filter, filters_for_links
from ops.web.views.links import booking_url, format_time_input, url_with_query
from ops.web.views.paging import parse_page_number
from ops.web.views.room_map import RoomMapBuilder
from ops.web.views.schedule_blocks import (
    SLOT_MINUTES_MIN,
    SYMBOLS,
    Audience,
    Block,
    current_time_css_classes,
    displayed_hour_range,
    is_free_during,
    position_css_classes,
)
from ops.web.views.schedule_context import ScheduleContext, schedule_context
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.name_matching import distinct_names, name_sort_key
from projections.rooms.domain.term_rules import OPERATOR_ROLE
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.dated_schedule import RoomDay
from projections.rooms.queries.overview import nearest_day
from projections.rooms.queries.room_lookup import find_name_in_term
from projections.rooms.queries.timetable import DAY_MINUTES
from projections.rooms.queries.years import is_year

PAGE_ROOMS: Final = 120
PHONE_ROOMS_MAX: Final = 20
"""If a search finds more rooms, a phone lists their buildings instead."""

OTHER_TIMES_MAX: Final = 4
NEARBY_DAYS: Final = 7
"""The page links to this many days before and after its own, so that last and next Tuesday are one click away."""


class DayGridRow(NamedTuple):
    room: Room
    url: str
    blocks: Sequence[Block]
    free_until: str


class FreeInterval(NamedTuple):
    """An interval in which some rooms are free, offered if none is free in the one that was asked for."""

    times: str
    rooms: int
    url: str


def signed_in_audience(request: Request, config: ClusterConfig) -> Audience:
    person = current_user(request)
    assert person is not None, "this page requires a session"
    audience = Audience("/aulas", "/aulas/semana", person.reader, role=person.role)
    if person.is_requester:
        return audience._replace(may_book=True)
    return audience._replace(may_book=bool(requestable_faculties(config, person.actor)))


def render_day_page(
    request: Request,
    history: RequestHistory,
    map_builder: RoomMapBuilder,
    audience: Audience,
    weekday: int | None = None,
) -> Response:
    """Render the day grid for the date and filters in the query string."""
    translate = translations_for(request)
    params = request.query_params
    # Between terms, the page would otherwise show the rooms that are free at this time on the term's nearest day.
    default_day = time_zone.today() if params.get("desde") == NOW else None
    context = schedule_context(request, history, map_builder, audience, weekday, default_day)
    search = day_filter(params, translate, context.builder.now)
    builder = replace(
        context.builder, attendee_count=search.seats, features=", ".join(search.features), search_text=search.text
    )
    context = context._replace(builder=builder)
    schedule, day, offered = context.schedule, context.day, context.schedule.catalog.current_rooms

    rooms, other_times = _search_rooms(request, context, search)
    pages = _paginate(rooms)
    number = min(parse_page_number(params.get("pagina", "")), len(pages))
    room_days = {room: schedule.room_day(room, day) for room in pages[number - 1]}
    times = [(each.start, each.end) for room_day in room_days.values() for each in room_day.meetings]
    hours = displayed_hour_range(
        context.extent.start, context.extent.end, [*times, *filter(None, [search.free_interval])]
    )
    rows = [
        DayGridRow(
            room,
            context.url(audience.week_path, aula=room.id),
            builder.build_room_day_blocks(room, day, room_day, hours, search.free_interval),
            _free_until_in_words(context, room_day, search.free_interval[1]) if search.free_interval else "",
        )
        for room, room_day in room_days.items()
    ]
    unplaced = [
        meeting for meeting in schedule.meetings_without_room(day) if not search.text or builder.matches_search(meeting)
    ]
    room_counts = Counter(room.building for room in rooms)
    lists_buildings = not search.is_set or (len(rooms) > PHONE_ROOMS_MAX and len(room_counts) > 1)
    return render_template(
        request,
        "rooms/day.html",
        audience=audience,
        context=context,
        heading=_date_heading(context),
        day_note=day_note_sentence(schedule.calendar, day, translate),
        search=search,
        rename_note=rename_in_words(history, search.text, schedule.term, translate) if rooms else "",
        free_times=[format_time_input(minutes) for minutes in search.free_interval]
        if search.free_interval
        else ["", ""],
        other_times=other_times,
        found=_search_result_in_words(context, search, len(rooms)),
        buildings=[(name, list(group)) for name, group in groupby(rows, key=lambda row: row.room.building)],
        room_counts=room_counts if lists_buildings else {},
        free_now_url=_free_now_url(context, search) if context.is_bookable_date(context.today) else "",
        book_url=_url_to_book_outside_terms(context, search),
        unplaced=[builder.build_meeting_block(meeting) for meeting in unplaced],
        hours=hours,
        now=current_time_css_classes(builder.now, day, hours),
        position=position_css_classes,
        symbols=SYMBOLS,
        can_book=builder.can_book(day),
        limits=builder.limits,
        page_number=number,
        page_count=len(pages),
        link=partial(_day_grid_url, request, context),
        nearby_days=[day + timedelta(offset) for offset in range(-NEARBY_DAYS, NEARBY_DAYS + 1)],
        note_on=partial(day_note_in_words, context.calendar, translate=translate),
        nearest_day=nearest_day(context.calendar, day),
        in_words=partial(date_in_words, translate=translate, weekday=True),
        all_buildings=sorted({room.building for room in offered}, key=name_sort_key),
        # The chosen features come first, so that their checkboxes keep the spelling in the address.
        all_features=distinct_names([*search.features, *(label for room in offered for label in room.labels)]),
        terms=[term for term in map_builder.terms(context.term) if not is_year(history, term)],
        steps=() if audience.is_public else first_steps(current_user(request), history, map_builder, context.term),
    )


def _search_rooms(
    request: Request, context: ScheduleContext, search: DayFilter
) -> tuple[list[Room], Sequence[FreeInterval]]:
    """Return the rooms that pass all filters and, if none is free in the wanted interval, other times to suggest."""
    rooms = _matching_rooms(context, search) if context.schedule.covers(context.day) else []
    if search.free_interval is None:
        return rooms, ()
    candidates = {room: context.schedule.room_day(room, context.day) for room in rooms}
    rooms = [room for room, room_day in candidates.items() if search.is_free(room_day)]
    # Operators may book a typed time outside the opening hours, but a closed building has no free rooms.
    if search.is_for_now and _closing_time(context, *search.free_interval) is None:
        rooms = []
    return rooms, () if rooms else _nearest_free_intervals(request, context, search.free_interval, candidates)


def _closing_time(context: ScheduleContext, start: int, end: int) -> int | None:
    """Return the end of the opening hours that contain an interval, or None if there are none."""
    opening_times = context.builder.limits.opening_times_on(context.day)
    return next((closes for opens, closes in opening_times if opens <= start and end <= closes), None)


def _free_until_in_words(context: ScheduleContext, room_day: RoomDay, minute: int) -> str:
    """Say how long a room that is free up to `minute` stays free."""
    later_starts = [start for start, _ in room_day.busy_times() if start >= minute]
    until = min([*later_starts, _closing_time(context, minute, minute) or DAY_MINUTES])
    if until == DAY_MINUTES:
        return context.builder.translate("schedule.free_rest_of_day")
    return context.builder.translate("schedule.free_until", time=f"{until // 60}:{until % 60:02}")


def _free_now_url(context: ScheduleContext, search: DayFilter) -> str:
    # With a term, but no date, the page would show the term's nearest day.
    term = context.term_parameter if context.term_covers_today else ""
    return url_with_query(
        context.builder.audience.day_path, {"periodo": term, "edificio": search.building, "desde": NOW}
    )


def _url_to_book_outside_terms(context: ScheduleContext, search: DayFilter) -> str:
    """Link an operator to the booking form on a date that has no grid yet. The form offers to open its year."""
    if context.builder.audience.role != OPERATOR_ROLE or context.day < context.today:
        return ""
    if context.schedule.covers(context.day):
        return ""
    start, end = search.free_interval or (None, None)
    return booking_url(day=context.day, start=start, end=end, people=search.seats, features=", ".join(search.features))


def _matching_rooms(context: ScheduleContext, search: DayFilter) -> list[Room]:
    """Return the rooms that pass all filters but the free interval. The text may match a room or its meetings."""
    builder, schedule, rooms = context.builder, context.schedule, []
    kinds = builder.translate.table("rooms.kinds")
    named_room = search.text and find_name_in_term(context.terms.history, schedule.term, search.text)
    for room in filter(search.matches_room, schedule.catalog.current_rooms):
        description = " ".join((room.id, room.building, kinds[room.kind], *room.labels))
        is_described = room.id == named_room or fold_for_search(search.text) in fold_for_search(description)
        if is_described or any(
            map(builder.matches_search, builder.visible_meetings(schedule.room_day(room, context.day).meetings))
        ):
            rooms.append(room)
    return sorted(rooms, key=lambda room: (name_sort_key(room.building), room.building, name_sort_key(room.id)))


def _nearest_free_intervals(
    request: Request, context: ScheduleContext, wanted: tuple[int, int], room_days: Mapping[Room, RoomDay]
) -> list[FreeInterval]:
    """Return the nearest intervals of the wanted length in which some of the rooms are free."""
    unbookable_times = partial(context.builder.limits.unbookable_times, day=context.day)
    busy_times = [[*room_day.busy_times(), *unbookable_times(room)] for room, room_day in room_days.items()]
    duration, now = wanted[1] - wanted[0], context.builder.now
    earliest = max(context.extent.start, 60 * now.hour + now.minute if context.day == now.date() else 0)
    starts = [start for start in range(0, context.extent.end - duration + 1, SLOT_MINUTES_MIN) if start >= earliest]
    found = {}
    for start in sorted(starts, key=lambda start: abs(start - wanted[0])):
        if count := sum(is_free_during(times, start, start + duration) for times in busy_times):
            url = _day_grid_url(
                request, context, context.day, desde=format_time_input(start), hasta=format_time_input(start + duration)
            )
            found[start] = FreeInterval(time_range_in_words(start, start + duration), count, url)
        if len(found) == OTHER_TIMES_MAX:
            break
    return [found[start] for start in sorted(found)]


def _paginate(rooms: Sequence[Room]) -> list[list[Room]]:
    """Divide rooms into pages, and split only the buildings that do not fit on one."""
    pages: list[list[Room]] = [[]]
    for _, building in groupby(rooms, key=lambda room: room.building):
        for part in batched(building, PAGE_ROOMS):
            if len(pages[-1]) + len(part) > PAGE_ROOMS:
                pages.append([])
            pages[-1] += part
    return pages


def _date_heading(context: ScheduleContext) -> str:
    text = context.with_year(date_in_words(context.day, context.builder.translate, weekday=True))
    return text[0].upper() + text[1:]


def _search_result_in_words(context: ScheduleContext, search: DayFilter, count: int) -> str:
    translate = context.builder.translate
    if not search.is_set or not context.schedule.covers(context.day):
        return ""
    if search.free_interval is None:
        return translate.translate_html("schedule.found", count=count)
    return translate.translate_html(
        "schedule.found_free", count=count, times=time_range_in_words(*search.free_interval)
    )


def _day_grid_url(request: Request, context: ScheduleContext, day: date | None = None, **changes: str) -> str:
    """Return the URL of the grid for its own date or another, with the same filters except for `changes`."""
    filters = [(name, value) for name, value in filters_for_links(request.query_params) if name not in changes]
    filters += changes.items()
    url = context.url(context.builder.audience.day_path, day)
    separator = "&" if "?" in url else "?"
    return f"{url}{separator}{urlencode(filters, safe=':')}" if filters else url
