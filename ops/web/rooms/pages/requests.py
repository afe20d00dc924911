"""/solicitudes: the list of requests, and a page for each request that explains its history and result."""

from __future__ import annotations

import time
from collections.abc import Iterator, Sequence
from functools import partial
from itertools import groupby
from typing import Any, Final, NamedTuple
from urllib.parse import urlencode

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import BaseRoute, Route

from nodes.rooms import principals
from ops.terminal.time_zone import today
from ops.text.dates import dates_in_words, meetings_in_words
from ops.text.meeting_times import hours_in_words
from ops.text.placements import placements_in_words, with_dates
from ops.text.requests import in_words, named_rooms, reason_in_words, rooms_in_words, steps
from ops.text.room_ranges import shortened
from ops.text.shortfalls import blocked_rows, remedy_in_words
from ops.text.translations import Translations
from ops.web.rooms.actions.commands import may_change, speaker_for
from ops.web.rooms.actions.permissions import may_dismiss, undo_actor
from ops.web.rooms.live.log_follower import LogFollower
from ops.web.rooms.views.faculty_order import ordered_faculties
from ops.web.rooms.views.links import meeting_url, undo_url
from ops.web.rooms.views.request_meetings import meeting_rows, room_rows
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
from projections.rooms.queries.request_schedules import (
    Schedule,
    past_placements_of,
    revisions_of,
    schedule_of,
)
from projections.rooms.queries.requests import RequestLifecycle
from projections.rooms.queries.shortfalls import shortfall_of

PATH: Final = "/solicitudes"
SHOWN: Final = 25
"""The number of requests per page."""
NEXT_MEETINGS: Final = 5
LINKED_ROOMS_MAX: Final = 2
"""More rooms than this, for all meetings, are summarized by building."""


class RequestListRow(NamedTuple):
    """A row in the list of requests, with the current rooms. `problem` names the dates without a room."""

    lifecycle: RequestLifecycle
    asked: str
    result: str
    when: str
    rooms: Sequence[str]
    problem: str
    needs_decision: bool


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
        upcoming_schedule = schedule_of(history, number, today=today())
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
            headline=_headline(lifecycle, upcoming_schedule, translate),
            requirements=requirements,
            lacks_room=upcoming_schedule.unplaced is not None,
            problems=list(_problems(history, lifecycle, upcoming_schedule, translate)),
            steps=list(steps(history, lifecycle, translate, for_registrar=True)),
            **_meetings(lifecycle, schedule, "sesiones" in request.query_params, translate),
            **_rooms(history, lifecycle, schedule, translate),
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
            may_move=len(lifecycle.rooms) == 1 and may_change(person_of(request), lifecycle),
            may_release=speaker_for(person_of(request), lifecycle) is not None,
            may_change=may_change(person_of(request), lifecycle),
            may_dismiss=may_dismiss(person_of(request), history, lifecycle),
            restore_url=_restore_url(request, history, number) if lifecycle.is_restorable else "",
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
    schedule = schedule_of(history, lifecycle.number, today=today())
    rooms: list[str] = []
    problem = ""
    if lifecycle.result in (HELD, CONFIRMED):
        if schedule.is_split:
            rooms = placements_in_words(schedule.placements, None, translate)
        elif lifecycle.rooms:
            rooms = [shortened(lifecycle.rooms) or ""]
        if schedule.unplaced is not None:
            problem = with_dates(translate("placements.no_room"), schedule.unplaced, translate)
    is_dismissed = history.row_of(lifecycle.number) in history.dismissed
    return RequestListRow(
        lifecycle,
        asked=rooms_in_words(translate, lifecycle.asked_classrooms, lifecycle.asked_labs),
        result=translate("request.dismissed" if is_dismissed else f"request.results.{lifecycle.result}"),
        when=meetings_in_words(schedule.when, translate),
        rooms=rooms,
        problem=problem,
        needs_decision=lifecycle.result == DENIED and not is_dismissed,
    )


def _restore_url(request: Request, history: RequestHistory, number: int) -> str:
    """Return the URL that undoes the cancellation of a booking's last meetings, or "" if the user may not."""
    seq = history.cancelled_seq(history.rows_until(number) - 1)
    if undo_actor(person_of(request), history, seq) is None:
        return ""
    meetings = schedule_of(history, number, seq - 1).when.occurrences()
    return undo_url(seq, meeting_url(number, meetings[0].day, meetings[0].start) if meetings else "")


def _meetings(
    lifecycle: RequestLifecycle, schedule: Schedule, shows_all: bool, translate: Translations
) -> dict[str, Any]:
    """Return the template values for a booking's next meetings, or for all of them."""
    rows = meeting_rows(lifecycle.number, schedule, translate) if lifecycle.result == CONFIRMED else []
    next_rows = [row for row in rows if row.day >= today()][:NEXT_MEETINGS]
    return {"meetings": rows if shows_all else next_rows, "meeting_count": len(rows)}


def _rooms(
    history: RequestHistory, lifecycle: RequestLifecycle, schedule: Schedule, translate: Translations
) -> dict[str, Any]:
    """Return the template values for a request's rooms: a row for each room, or for each building if there are many."""
    if lifecycle.result == RELEASED:
        placements = past_placements_of(history, lifecycle.number)
    elif schedule.is_split or len(lifecycle.rooms) <= LINKED_ROOMS_MAX:
        placements = list(schedule.placements)
    else:
        return {"rooms": (), "buildings": list(_by_building(history, lifecycle))}
    return {"rooms": room_rows(placements, lifecycle.term, today(), translate), "buildings": ()}


def _headline(lifecycle: RequestLifecycle, schedule: Schedule, translate: Translations) -> str:
    values = {"program": lifecycle.called, "count": len(lifecycle.rooms)}
    if (lifecycle.fit or ANY).is_cancelled:
        return translate("meeting.cancelled_headline", **values)
    lost_its_rooms = lifecycle.result == CONFIRMED and schedule.unplaced is not None and not lifecycle.rooms
    if lost_its_rooms or (lifecycle.result == DENIED and lifecycle.asked_classrooms + lifecycle.asked_labs == 1):
        return translate("placements.headline_no_room", **values)
    rooms = named_rooms(lifecycle.rooms, translate)
    if rooms and lifecycle.result in translate.table("request.named_headlines"):
        return translate(f"request.named_headlines.{lifecycle.result}", rooms=rooms, **values)
    if lifecycle.result == CONFIRMED and schedule.is_split:
        return translate("request.named_headlines.confirmed", rooms=shortened(lifecycle.rooms), **values)
    return translate(f"request.headlines.{lifecycle.result}", **values)


def _problems(
    history: RequestHistory, lifecycle: RequestLifecycle, schedule: Schedule, translate: Translations
) -> Iterator[str]:
    """Yield a sentence for the remaining meetings that have no room, and for each room that is too small for them."""
    if lifecycle.result != CONFIRMED:
        return
    if schedule.unplaced is not None:
        dates = dates_in_words(schedule.unplaced, translate) or translate("placements.whole_term")
        yield translate("request.unplaced", dates=dates)
    catalog = history.terms[lifecycle.term].catalog
    for room_id, dated_times in schedule.placements:
        times = (
            dated_times.times
            if dated_times.calendar is None
            else dated_times.times & dated_times.calendar.days(today()) or dated_times.times
        )
        seats = catalog.rooms[catalog.ids.index(room_id)].seats
        students = seats_during(lifecycle.fit or ANY, times, dated_times.calendar)
        if times and 0 < seats < students:
            yield translate("placements.over_capacity", room=room_id, seats=seats, students=students)


def _by_building(history: RequestHistory, lifecycle: RequestLifecycle) -> Iterator[RoomsInBuilding]:
    """Yield a request's current or final rooms, grouped by building."""
    catalog = history.terms[lifecycle.term].catalog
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
