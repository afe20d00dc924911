"""The answer to the search in the header: classes, and the schedules of rooms, buildings, courses and instructors."""

from collections.abc import Sequence
from functools import lru_cache, partial
from typing import Final, NamedTuple

from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from es.name_validation import fold_for_search
from ops.web.server import render_template
from ops.web.views.class_search import FoundClass, find_classes
from ops.web.views.links import BUILDING, INSTRUCTOR, PROGRAM, ROOM, SECTION, url_with_query
from ops.web.views.room_map import RoomMapBuilder
from ops.web.views.schedule_blocks import Audience
from ops.web.views.schedule_context import ScheduleContext, schedule_context
from ops.web.views.timetable_address import SECTIONS_MAX, requested_sections, timetable_fields
from ops.web.views.versioned_cache import NO_CACHE, VersionedCache
from ops.web.views.word_search import matches_all_words
from projections.rooms.domain.catalog import Catalog
from projections.rooms.domain.name_matching import name_sort_key, search_key, search_words
from projections.rooms.history.columns import CLOSED, CONFIRMED, HELD
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.room_lookup import find_former_names
from projections.rooms.queries.timetable import section_names, titles_of_courses

SCHEDULES_MAX: Final = 60
TEXT_CHARS_MAX: Final = 200


class Subject(NamedTuple):
    """Something that has a schedule. `kind` is its query parameter."""

    kind: str
    name: str
    title: str = ""


class SearchResults(NamedTuple):
    """The results of a search. `redirect_url` is set if the text is the name of one schedule."""

    redirect_url: str
    classes: Sequence[FoundClass] = ()
    omitted_classes: int = 0
    schedules: Sequence[tuple[Subject, str]] = ()
    omitted_schedules: int = 0


def render_search_page(
    request: Request,
    history: RequestHistory,
    map_builder: RoomMapBuilder,
    audience: Audience,
    cache: VersionedCache = NO_CACHE,
) -> Response:
    """List what matches the text in `q`, or all rooms if there is none.

    The whole name of a room, building or instructor leads straight to its schedule. So does any name in `de`.
    Rooms are also found by their former names.
    A visitor can add each class to the timetable in `grupo`.
    """
    context = schedule_context(request, history, map_builder, audience)
    params = request.query_params
    timetable = requested_sections(request) if audience.is_visitor else ()
    text = " ".join((params.get("q") or params.get("de", ""))[:TEXT_CHARS_MAX].split())
    wants_schedule = "de" in params
    find_results = partial(_find_results, history, context, text, wants_schedule, cache)
    results = cache.get(("search", context.cache_key, text, wants_schedule), find_results)
    if results.redirect_url:
        return RedirectResponse(results.redirect_url, 303)

    def timetable_url(*added: str) -> str:
        # Without a date, the address follows the calendar.
        fields = timetable_fields((*timetable, *added))
        return url_with_query(audience.week_path, {"periodo": context.term_parameter, **fields})

    return render_template(
        request,
        "rooms/search.html",
        audience=audience,
        context=context,
        search_text=text,
        results=results,
        timetable=timetable,
        added_sections=timetable,
        timetable_url=timetable_url(),
        is_timetable_full=len(timetable) == SECTIONS_MAX,
        add_url=timetable_url,
    )


def _find_results(
    history: RequestHistory, context: ScheduleContext, text: str, wants_schedule: bool, cache: VersionedCache
) -> SearchResults:
    audience = context.builder.audience
    wanted = search_key(text)

    def schedule_url(subject: Subject) -> str:
        path = audience.day_path if subject.kind == BUILDING else audience.week_path
        return context.url(path, None, **{subject.kind: subject.name})

    subjects = _candidate_subjects(history, context, text) if text else _places(context, ROOM, text)
    found = [subject for subject in subjects if wanted in search_key(f"{subject.name} {subject.title}")]
    classes, omitted = find_classes(history, context, text, cache) if text else ([], 0)
    matches = [subject for subject in found if search_key(subject.name) == wanted]
    # Names such as `A-11` and `A1-1` differ only in what the search ignores.
    exact = [subject for subject in matches if fold_for_search(subject.name) == fold_for_search(text)]
    is_class_name = any(found_class.has_phrase for found_class in classes)
    if (exact or len(matches) == 1) and (wants_schedule or not is_class_name):
        subjects_by_key = _with_class_keys((exact or matches)[0], classes, context.term)
        if len(subjects_by_key) == 1:  # otherwise the reader must choose between namesakes
            return SearchResults(schedule_url(subjects_by_key.pop()))
    former_names = _find_former_names(history, context, text)
    whole_names = [name for name in former_names if search_key(name) == wanted]
    if len(whole_names) == 1 and not matches and (wants_schedule or not is_class_name):
        return SearchResults(schedule_url(Subject(ROOM, whole_names[0])))  # that page gives the new name
    found += [subject for subject in subjects if matches_all_words(text, (subject.name, subject.title))]
    found_rooms = {subject.name for subject in found if subject.kind == ROOM}
    for room_id, name in {room_id: name for name, room_id in former_names.items()}.items():
        if room_id not in found_rooms:
            found.append(Subject(ROOM, room_id, context.builder.translate("former_names.formerly", name=name)))
    schedules = [subject for subject in dict.fromkeys(found) if subject.kind != SECTION]
    links = [(subject, schedule_url(subject)) for subject in schedules[:SCHEDULES_MAX]]
    return SearchResults("", classes, omitted, links, len(schedules) - len(links))


def _with_class_keys(subject: Subject, results: Sequence[FoundClass], term: str) -> set[Subject]:
    """Replace a section's name with the key of each class that has it. A draft's classes have no keys."""
    classes = [each for found in results for each in found.classes] if subject.kind == SECTION else []
    keys = {each.key for each in classes if each.name == subject.name and each.term == term}
    return {Subject(SECTION, key) for key in keys} or {subject}


def _candidate_subjects(history: RequestHistory, context: ScheduleContext, text: str) -> list[Subject]:
    """Return all subjects that match a text, and some that do not."""
    term = context.term
    is_public = context.builder.audience.is_public
    candidates = history.candidates_by_text(term, text)
    states = (CONFIRMED, CLOSED) if is_public else (HELD, CONFIRMED, CLOSED)
    courses = titles_of_courses(booking for booking in candidates if booking.state in states)
    # A course has the title of its last section, which may not be among the candidates.
    titles = titles_of_courses(each for each in history.candidates_by_name(term, courses) if each.state in states)
    sections = set[str]()
    instructors = set[str]()
    for booking in candidates:
        if booking.state in (CONFIRMED, CLOSED) and not booking.owner:
            sections.update(section_names(booking))
        if not is_public:
            instructors.update(booking.requirements.instructor_names)
    subjects = _places(context, ROOM, text)
    subjects += [Subject(PROGRAM, name, titles[name]) for name in courses]
    subjects += [Subject(SECTION, name) for name in sorted(sections - courses.keys(), key=name_sort_key)]
    subjects += _places(context, BUILDING, text)
    subjects += [Subject(INSTRUCTOR, name) for name in sorted(instructors)]
    return subjects


def _find_former_names(history: RequestHistory, context: ScheduleContext, text: str) -> dict[str, str]:
    """Return the former names that contain every word of a text, each with the room's id."""
    room_ids = find_former_names(history, context.schedule.term) if text else {}
    words = search_words(text)
    return {name: room_id for name, room_id in room_ids.items() if all(word in search_key(name) for word in words)}


def _places(context: ScheduleContext, kind: str, text: str) -> list[Subject]:
    """Return the rooms or the buildings whose names contain every word of a text."""
    places = _places_with_search_keys(context.schedule.catalog, kind)
    for word in search_words(text):
        places = [(name, key) for name, key in places if word in key]
    return [Subject(kind, name) for name, _ in places]


@lru_cache(maxsize=16)
def _places_with_search_keys(catalog: Catalog, kind: str) -> list[tuple[str, str]]:
    names = dict.fromkeys(room.id if kind == ROOM else room.building for room in catalog.current_rooms)
    return [(name, search_key(name)) for name in sorted(names, key=name_sort_key)]
