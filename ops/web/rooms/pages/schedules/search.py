"""The answer to the search in the header: classes, and the schedules of rooms, buildings, courses and instructors."""

from __future__ import annotations

from typing import Final, NamedTuple

from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from es.name_validation import fold_for_search
from ops.web.server import render_template
from ops.web.views.class_search import find_classes
from ops.web.views.links import BUILDING, INSTRUCTOR, PROGRAM, ROOM, SECTION
from ops.web.views.room_map import RoomMapBuilder
from ops.web.views.schedule_blocks import Audience
from ops.web.views.schedule_context import ScheduleContext, schedule_context
from ops.web.views.word_search import matches_all_words
from projections.rooms.domain.name_matching import name_sort_key, search_key
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.timetable import course_titles, instructor_requests, requests_by_section_name

SCHEDULES_MAX: Final = 60
TEXT_CHARS_MAX: Final = 200


class Subject(NamedTuple):
    """Something that has a schedule. `kind` is its query parameter."""

    kind: str
    name: str
    title: str = ""


def render_search_page(
    request: Request, history: RequestHistory, map_builder: RoomMapBuilder, audience: Audience
) -> Response:
    """List what matches the text in `q`, or all rooms if there is none.

    The whole name of a room, building or instructor leads straight to its schedule. So does any name in `de`.
    """
    context = schedule_context(request, history, map_builder, audience)
    params = request.query_params
    text = " ".join((params.get("q") or params.get("de", ""))[:TEXT_CHARS_MAX].split())
    wanted = search_key(text)

    def schedule_url(subject: Subject) -> str:
        path = audience.day_path if subject.kind == BUILDING else audience.week_path
        return context.url(path, None, **{subject.kind: subject.name})

    subjects = _all_subjects(history, context) if text else _rooms(context)
    found = [subject for subject in subjects if wanted in search_key(f"{subject.name} {subject.title}")]
    classes, omitted = find_classes(history, context, text) if text else ([], 0)
    matches = [subject for subject in found if search_key(subject.name) == wanted]
    # Names such as `A-11` and `A1-1` differ only in what the search ignores.
    exact = [subject for subject in matches if fold_for_search(subject.name) == fold_for_search(text)]
    is_class_name = any(found_class.has_phrase for found_class in classes)
    if (exact or len(matches) == 1) and ("de" in params or not is_class_name):
        return RedirectResponse(schedule_url((exact or matches)[0]), 303)
    found += [subject for subject in subjects if matches_all_words(text, (subject.name, subject.title))]
    schedules = [subject for subject in dict.fromkeys(found) if subject.kind != SECTION]
    return render_template(
        request,
        "rooms/search.html",
        audience=audience,
        context=context,
        search_text=text,
        classes=classes,
        omitted_classes=omitted,
        schedules=[(subject, schedule_url(subject)) for subject in schedules[:SCHEDULES_MAX]],
        omitted_schedules=max(len(schedules) - SCHEDULES_MAX, 0),
    )


def _rooms(context: ScheduleContext) -> list[Subject]:
    room_ids = sorted((room.id for room in context.schedule.catalog.current_rooms), key=name_sort_key)
    return [Subject(ROOM, room_id) for room_id in room_ids]


def _all_subjects(history: RequestHistory, context: ScheduleContext) -> list[Subject]:
    term, is_public = context.term, context.builder.audience.is_public
    buildings = sorted({room.building for room in context.schedule.catalog.current_rooms}, key=name_sort_key)
    courses = course_titles(history, term, with_held=not is_public)
    sections = sorted(requests_by_section_name(history, term).keys() - courses.keys(), key=name_sort_key)
    subjects = _rooms(context)
    subjects += [Subject(PROGRAM, *course) for course in courses.items()]
    subjects += [Subject(SECTION, name) for name in sections]
    subjects += [Subject(BUILDING, name) for name in buildings]
    if not is_public:
        subjects += [Subject(INSTRUCTOR, name) for name in sorted(instructor_requests(history, term))]
    return subjects
