"""/solicitudes: the list of requests, and a page for each request that explains its history and result."""

from __future__ import annotations

import time
from collections.abc import Iterator, Sequence
from functools import partial
from itertools import groupby
from typing import Final, NamedTuple
from urllib.parse import urlencode

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import BaseRoute, Route

from nodes.rooms import principals
from ops.terminal.time_zone import today
from ops.text.dates import meetings_in_words
from ops.text.meeting_times import hours_in_words
from ops.text.placements import placements_in_words
from ops.text.requests import in_words, reason_in_words, rooms_in_words, steps
from ops.text.room_ranges import shortened
from ops.text.shortfalls import blocked_rows, remedy_in_words
from ops.text.translations import Translations
from ops.web.rooms.actions.commands import may_change, operator_of, speaker_for
from ops.web.rooms.actions.permissions import may_dismiss
from ops.web.rooms.live.log_follower import LogFollower
from ops.web.rooms.views.faculty_order import ordered_faculties
from ops.web.rooms.views.room_map import RoomMapBuilder
from ops.web.server import page, texts_in
from ops.web.sessions import person_of
from projections.rooms.domain.meeting_times import hour_texts, in_weeks, week_texts
from projections.rooms.domain.requested_dates import seats_during
from projections.rooms.domain.requirements import ANY, dated_span_text
from projections.rooms.history.store import (
    CONFIRMED,
    DENIED,
    EXPIRED,
    HELD,
    REJECTED,
    RELEASED,
    RESULTS,
    RequestHistory,
)
from projections.rooms.queries.explanations import reason_of
from projections.rooms.queries.request_schedules import Schedule, past_placements_of, revisions_of, schedule_of
from projections.rooms.queries.requests import RequestLifecycle
from projections.rooms.queries.shortfalls import shortfall_of

PATH: Final = "/solicitudes"
SHOWN: Final = 25
"""The number of requests per page."""

MARKS: Final = {HELD: "held", CONFIRMED: "taken"}
"""The CSS class of a request's rooms, by result. Requests with any other result have no rooms."""


class RequestListRow(NamedTuple):
    """A row in the list of requests, with the request's current rooms."""

    lifecycle: RequestLifecycle
    asked: str
    result: str
    mark: str
    when: str
    rooms: Sequence[str]


class RoomsInBuilding(NamedTuple):
    """A request's rooms in one building, abbreviated as `C01–C07 L01 L02`. Mobile labs are listed separately."""

    building: str
    rooms: str | None
    mobile: str | None
    number: int


class SequenceArrow(NamedTuple):
    """An arrow in the sequence diagram between program (1), faculty (2) and server (3).

    `code` is the protocol message. `ms` is the time of the corresponding decision, relative to the first decision.
    """

    sender: int
    receiver: int
    text: str
    code: str | None = None
    ms: float | None = None


def routes(follower: LogFollower, map_builder: RoomMapBuilder) -> Sequence[BaseRoute]:
    """Return the routes of the request list and the request page."""
    requests, history = follower.requests, follower.history

    async def list_page(request: Request) -> Response:
        params, translate, person = request.query_params, texts_in(request), person_of(request)
        filters = {name: params.get(name, "").strip() for name in ("programa", "facultad", "periodo", "resultado")}
        before = params.get("antes", "")
        faculties = ordered_faculties(history.faculties, history)
        search = partial(
            requests.search, text=filters["programa"], today=today(),
            term=filters["periodo"] or None, limit=SHOWN + 1,
            faculty_ids=[int(filters["facultad"])] if filters["facultad"] in map(str, faculties) else None,
        )  # fmt: skip
        results = [filters["resultado"]] if filters["resultado"] in RESULTS else None
        lifecycles = search(results=results, before=int(before) if _is_number(before) else None)
        own_faculty_ids = {
            faculty_id
            for faculty_id in faculties
            if person is not None and person.may_be(principals.faculty(faculty_id))
        }
        held_requests = [] if before or results else search(results=[HELD])
        unanswered = [lifecycle for lifecycle in held_requests if lifecycle.faculty_id in own_faculty_ids]
        unanswered_numbers = {lifecycle.number for lifecycle in unanswered}
        visible = [
            *unanswered,
            *(lifecycle for lifecycle in lifecycles[:SHOWN] if lifecycle.number not in unanswered_numbers),
        ]
        return page(
            request,
            "rooms/requests.html",
            rows=[_row(history, lifecycle, translate) for lifecycle in visible],
            filters=filters,
            faculties=faculties,
            terms=map_builder.terms(),
            results=RESULTS,
            is_filtered=any(filters.values()),
            changeable={lifecycle.number for lifecycle in visible if may_change(person_of(request), lifecycle)},
            older=lifecycles[SHOWN - 1].number if len(lifecycles) > SHOWN else None,
            address=f"{PATH}?{urlencode({name: value for name, value in filters.items() if value} | {'antes': ''})}",
        )

    async def request_page(request: Request) -> Response:
        translate, number = texts_in(request), request.path_params["number"]
        lifecycle = requests.story(number, today())
        if lifecycle is None:
            raise HTTPException(404, translate("request.none_such", number=number))
        requirements, reason = lifecycle.fit or ANY, reason_of(history, number)
        shortfall = shortfall_of(history, number, reason)
        competitors = [_row(history, other, translate) for other in map(requests.story, shortfall.competitors) if other]
        schedule, revisions = schedule_of(history, number), revisions_of(history, number)
        moments = lifecycle.decided, lifecycle.answered, *revisions, lifecycle.ended
        last = max(moment.seq for moment in moments if moment is not None)
        original_rooms = (
            (*lifecycle.classrooms, *lifecycle.mobile, *lifecycle.labs)
            if lifecycle.corrections or lifecycle.ended
            else ()
        )
        return page(
            request,
            "rooms/request.html",
            lifecycle=lifecycle,
            when=hours_in_words(in_weeks(requirements.hours, requirements.weeks), translate),
            meets=meetings_in_words(schedule.when, translate),
            headline=_headline(lifecycle, schedule_of(history, number, today=today()), translate),
            placements=_split_rooms(lifecycle, schedule, translate) or _past_rooms(history, number, translate),
            too_small=list(_too_small(history, lifecycle, translate)),
            steps=list(steps(history, lifecycle, translate)),
            buildings=() if lifecycle.result == RELEASED else list(_by_building(follower, lifecycle)),
            competitors=competitors,
            why=in_words(reason, translate.language, lists_rooms=False, calendar=schedule.when.calendar),
            original_rooms=shortened(original_rooms),
            blocked=blocked_rows(history, lifecycle, shortfall.blocked, translate),
            more_blocked=shortfall.more_blocked,
            remedies=[remedy_in_words(remedy, translate) for remedy in shortfall.remedies],
            why_ended=reason_in_words(lifecycle.ended, translate) if lifecycle.ended else "",
            arrows=list(_arrows(lifecycle, translate)),
            last=last,
            hash=await follower.hash_of(last),
            may_move=len(lifecycle.rooms) == 1 and operator_of(person_of(request)) is not None,
            may_release=speaker_for(person_of(request), lifecycle) is not None,
            may_change=may_change(person_of(request), lifecycle),
            may_dismiss=may_dismiss(person_of(request), history, lifecycle),
            left_s=_left_s(request, lifecycle),
            ask_again=_prefilled_form_url(lifecycle) if lifecycle.result in (DENIED, REJECTED, EXPIRED) else None,
        )

    return [Route(PATH, list_page), Route(PATH + "/{number:int}", request_page)]


def _left_s(request: Request, lifecycle: RequestLifecycle) -> int | None:
    """Return the seconds left to answer a proposal, or None if it is not pending or the user may not answer it."""
    person = person_of(request)
    if lifecycle.result != HELD or person is None or not person.may_be(principals.faculty(lifecycle.faculty_id)):
        return None
    return max(0, (lifecycle.deadline_us or 0) - time.time_ns() // 1_000) // 1_000_000


def _prefilled_form_url(lifecycle: RequestLifecycle) -> str:
    """Return the URL of the request form (`ops.web.rooms.pages.new_request`), prefilled from this request."""
    params = {
        "facultad": lifecycle.faculty_id, "programa": lifecycle.program, "salones": lifecycle.asked_classrooms,
        "laboratorios": lifecycle.asked_labs, "periodo": lifecycle.term, "menos": "1" if lifecycle.partial else "",
    }  # fmt: skip
    requirements = lifecycle.fit or ANY
    seats, needs, wishes, hours, group, weeks, *_ = requirements
    params |= {"puestos": seats or "", "necesita": ", ".join(needs), "prefiere": ", ".join(wishes)}
    params |= {"cuando": ", ".join(hour_texts(hours)), "semanas": ", ".join(week_texts(weeks)), "grupo": group}
    params |= {"tambien": "\t".join(requirements.also), "desde": requirements.first, "hasta": requirements.last}
    params |= {"detalles": "\t".join(part for detail in requirements.details for part in detail)}
    if requirements.dates:
        params |= {"cuando": ", ".join(map(dated_span_text, requirements.dates)), "semanas": ""}
    return f"/pedir?{urlencode({name: value for name, value in params.items() if value != ''})}"


def _is_number(text: str) -> bool:
    return text.isascii() and text.isdecimal() and len(text) < 16


def _row(history: RequestHistory, lifecycle: RequestLifecycle, translate: Translations) -> RequestListRow:
    requested_rooms, schedule = (
        rooms_in_words(translate, lifecycle.asked_classrooms, lifecycle.asked_labs),
        schedule_of(history, lifecycle.number, today=today()),
    )
    result, times_text = translate(f"request.results.{lifecycle.result}"), meetings_in_words(schedule.when, translate)
    rooms = _split_rooms(lifecycle, schedule, translate) or [
        shortened(lifecycle.rooms) or translate("placements.no_room")
    ]
    return RequestListRow(
        lifecycle,
        requested_rooms,
        result,
        MARKS.get(lifecycle.result, "free"),
        times_text,
        rooms * (lifecycle.result in MARKS),
    )


def _split_rooms(lifecycle: RequestLifecycle, schedule: Schedule, translate: Translations) -> list[str]:
    """Return each room with its dates if the rooms differ between meetings, and otherwise nothing."""
    is_shown = schedule.is_split and lifecycle.result != RELEASED
    return placements_in_words(schedule.placements, schedule.unplaced, translate) if is_shown else []


def _past_rooms(history: RequestHistory, number: int, translate: Translations) -> list[str]:
    """Return the rooms and dates of the meetings that took place before a release."""
    return placements_in_words(past_placements_of(history, number), None, translate)


def _headline(lifecycle: RequestLifecycle, schedule: Schedule, translate: Translations) -> str:
    key = f"request.headlines.{lifecycle.result}"
    if lifecycle.result == CONFIRMED and schedule.unplaced is not None:
        key = "placements.headline_unplaced" if lifecycle.rooms else "placements.headline_no_room"
    elif lifecycle.result == CONFIRMED and schedule.is_split:
        key = "placements.headline"
    return translate(key, program=lifecycle.called, count=len(lifecycle.rooms))


def _too_small(history: RequestHistory, lifecycle: RequestLifecycle, translate: Translations) -> Iterator[str]:
    """Yield a sentence for each room that has fewer seats than the enrollment of its remaining meetings."""
    if lifecycle.result != CONFIRMED:
        return
    catalog = history.terms[lifecycle.term].catalog
    for room_id, dated_times in schedule_of(history, lifecycle.number, today=today()).placements:
        times = (
            dated_times.times
            if dated_times.calendar is None
            else dated_times.times & dated_times.calendar.days(today()) or dated_times.times
        )
        seats = catalog.rooms[catalog.ids.index(room_id)].seats
        students = seats_during(lifecycle.fit or ANY, times, dated_times.calendar)
        if times and 0 < seats < students:
            yield translate("placements.over_capacity", room=room_id, seats=seats, students=students)


def _by_building(follower: LogFollower, lifecycle: RequestLifecycle) -> Iterator[RoomsInBuilding]:
    """Yield a request's current or final rooms, grouped by building."""
    catalog = follower.history.terms[lifecycle.term].catalog
    mobile_labs, rooms = set(lifecycle.mobile), [room for room in catalog.rooms if room.id in lifecycle.rooms]
    for building, group in groupby(rooms, key=lambda room: room.building):
        room_ids = [room.id for room in group]
        names = [room.removeprefix(f"{building}-") for room in room_ids if room not in mobile_labs]
        mobiles = [room.removeprefix(f"{building}-") for room in room_ids if room in mobile_labs]
        yield RoomsInBuilding(building, shortened(names), shortened(mobiles), len(room_ids))


def _arrows(lifecycle: RequestLifecycle, translate: Translations) -> Iterator[SequenceArrow]:
    """Yield the protocol messages of a request for its sequence diagram."""
    texts = translate.table("messages")
    yield SequenceArrow(1, 2, texts["request"])
    yield SequenceArrow(2, 3, texts["request"], "SOL")
    if lifecycle.result == DENIED:
        yield SequenceArrow(3, 2, texts["denied"], "RES", 0)
        yield SequenceArrow(2, 1, texts["denied"])
        return
    yield SequenceArrow(3, 2, texts["proposal"], "PROP", 0)
    if lifecycle.answered is None:
        return
    ms = (lifecycle.answered.ts_us - lifecycle.decided.ts_us) / 1_000
    answer = lifecycle.result if lifecycle.result in (REJECTED, EXPIRED) else CONFIRMED
    if answer != EXPIRED:
        yield SequenceArrow(2, 3, texts[answer], "ACK")
    yield SequenceArrow(3, 2, texts[f"result_{answer}"], "RES", ms)
    yield SequenceArrow(2, 1, texts[f"result_{answer}"])
