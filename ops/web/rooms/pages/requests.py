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
from ops.text.dates import meetings_in_words
from ops.text.meeting_times import hours_in_words
from ops.text.placements import placements_in_words
from ops.text.requests import in_words, reason_in_words, rooms_in_words, steps
from ops.text.room_ranges import shortened
from ops.text.shortfalls import blocked_rows, remedy_in_words
from ops.text.translations import Translations
from ops.web.rooms.actions.commands import may_change, operator_of, speaker_for
from ops.web.rooms.live.log_follower import LogFollower
from ops.web.rooms.views.room_map import RoomMapBuilder
from ops.web.server import page, texts_in
from ops.web.sessions import person_of
from projections.rooms.domain.meeting_times import hour_texts, week_texts
from projections.rooms.domain.requirements import ANY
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
from projections.rooms.queries.request_schedules import Schedule, revisions_of, schedule_of
from projections.rooms.queries.requests import RequestLifecycle
from projections.rooms.queries.shortfalls import shortfall_of

PATH: Final = "/solicitudes"
SHOWN: Final = 25
"""The number of requests per page."""

MARKS: Final = {HELD: "held", CONFIRMED: "taken"}
"""The CSS class of a request's rooms, by result. Requests with any other result have no rooms."""


class RequestListRow(NamedTuple):
    """A row in the list of requests, with the request's current rooms."""

    story: RequestLifecycle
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


def routes(follower: LogFollower, plans: RoomMapBuilder) -> Sequence[BaseRoute]:
    """Return the routes of the request list and the request page."""
    requests, history = follower.requests, follower.chronicle

    async def listed(request: Request) -> Response:
        params, say, person = request.query_params, texts_in(request), person_of(request)
        wanted = {name: params.get(name, "").strip() for name in ("programa", "facultad", "periodo", "resultado")}
        before = params.get("antes", "")
        faculties = dict(sorted(history.faculties.items(), key=lambda item: item[1]))
        search = partial(
            requests.search, program=wanted["programa"], term=wanted["periodo"] or None, limit=SHOWN + 1,
            faculty_ids=[int(wanted["facultad"])] if wanted["facultad"] in map(str, faculties) else None,
        )  # fmt: skip
        results = [wanted["resultado"]] if wanted["resultado"] in RESULTS else None
        stories = search(results=results, before=int(before) if _is_number(before) else None)
        own = {
            faculty_id
            for faculty_id in faculties
            if person is not None and person.may_be(principals.faculty(faculty_id))
        }
        held = [] if before or results else search(results=[HELD])
        waiting = [story for story in held if story.faculty_id in own]
        first = {story.number for story in waiting}
        shown = [*waiting, *(story for story in stories[:SHOWN] if story.number not in first)]
        return page(
            request, "rooms/requests.html", rows=[_row(history, story, say) for story in shown], wanted=wanted,
            faculties=faculties, terms=plans.terms(), results=RESULTS, is_filtered=any(wanted.values()),
            changeable={story.number for story in shown if may_change(person_of(request), story)},
            older=stories[SHOWN - 1].number if len(stories) > SHOWN else None,
            address=f"{PATH}?{urlencode({name: value for name, value in wanted.items() if value} | {'antes': ''})}",
        )  # fmt: skip

    async def one(request: Request) -> Response:
        say, number = texts_in(request), request.path_params["number"]
        story = requests.story(number)
        if story is None:
            raise HTTPException(404, say("request.none_such", number=number))
        reason = reason_of(history, number)
        shortfall = shortfall_of(history, number, reason)
        others = [_row(history, other, say) for other in map(requests.story, shortfall.competitors) if other]
        schedule, revisions = schedule_of(history, number), revisions_of(history, number)
        moments = story.decided, story.answered, *revisions, story.ended
        last = max(moment.seq for moment in moments if moment is not None)
        given = (*story.classrooms, *story.mobile, *story.labs) if story.corrections or story.ended else ()
        return page(
            request, "rooms/request.html", story=story, when=hours_in_words(story.hours, say),
            meets=meetings_in_words(schedule.when, say), headline=_headline(story, schedule, say),
            placements=_split_rooms(story, schedule, say), too_small=list(_too_small(history, story, schedule, say)),
            steps=list(steps(history, story, say)),
            buildings=() if story.result == RELEASED else list(_by_building(follower, story)), others=others,
            why=in_words(reason, say.language, lists_rooms=False, calendar=schedule.when.calendar),
            given=shortened(given),
            blocked=blocked_rows(history, story, shortfall.blocked, say), more_blocked=shortfall.more_blocked,
            remedies=[remedy_in_words(remedy, say) for remedy in shortfall.remedies],
            why_ended=reason_in_words(story.ended, say) if story.ended else "",
            arrows=list(_arrows(story, say)), last=last, hash=await follower.hash_of(last),
            may_move=len(story.rooms) == 1 and operator_of(person_of(request)) is not None,
            may_release=speaker_for(person_of(request), story) is not None,
            may_change=may_change(person_of(request), story), left_s=_left_s(request, story),
            ask_again=_prefilled_form_url(story) if story.result in (DENIED, REJECTED, EXPIRED) else None,
        )  # fmt: skip

    return [Route(PATH, listed), Route(PATH + "/{number:int}", one)]


def _left_s(request: Request, story: RequestLifecycle) -> int | None:
    """Return the seconds left to answer a proposal, or None if it is not pending or the user may not answer it."""
    person = person_of(request)
    if story.result != HELD or person is None or not person.may_be(principals.faculty(story.faculty_id)):
        return None
    return max(0, (story.deadline_us or 0) - time.time_ns() // 1_000) // 1_000_000


def _prefilled_form_url(story: RequestLifecycle) -> str:
    """Return the URL of the request form (`ops.web.rooms.pages.new_request`), prefilled from this request."""
    params = {
        "facultad": story.faculty_id, "programa": story.program, "salones": story.asked_classrooms,
        "laboratorios": story.asked_labs, "periodo": story.term, "menos": "1" if story.partial else "",
    }  # fmt: skip
    seats, needs, wishes, hours, group, weeks, *_ = story.fit or ANY
    params |= {"puestos": seats or "", "necesita": ", ".join(needs), "prefiere": ", ".join(wishes)}
    params |= {"cuando": ", ".join(hour_texts(hours)), "semanas": ", ".join(week_texts(weeks)), "grupo": group}
    params |= {"tambien": "\t".join((story.fit or ANY).also)}
    return f"/pedir?{urlencode({name: value for name, value in params.items() if value != ''})}"


def _is_number(text: str) -> bool:
    return text.isascii() and text.isdecimal() and len(text) < 16


def _row(history: RequestHistory, story: RequestLifecycle, say: Translations) -> RequestListRow:
    asked, schedule = rooms_in_words(say, story.asked_classrooms, story.asked_labs), schedule_of(history, story.number)
    result, when = say(f"request.results.{story.result}"), meetings_in_words(schedule.when, say)
    rooms = _split_rooms(story, schedule, say) or [shortened(story.rooms) or say("placements.no_room")]
    return RequestListRow(story, asked, result, MARKS.get(story.result, "free"), when, rooms * (story.result in MARKS))


def _split_rooms(story: RequestLifecycle, schedule: Schedule, say: Translations) -> list[str]:
    """Return each room with its dates if the rooms differ between meetings, and otherwise nothing."""
    is_shown = schedule.is_split and story.result != RELEASED
    return placements_in_words(schedule.placements, schedule.unplaced, say) if is_shown else []


def _headline(story: RequestLifecycle, schedule: Schedule, say: Translations) -> str:
    key = f"request.headlines.{story.result}"
    if story.result == CONFIRMED and schedule.unplaced is not None:
        key = "placements.headline_unplaced" if story.rooms else "placements.headline_no_room"
    elif story.result == CONFIRMED and schedule.is_split:
        key = "placements.headline"
    return say(key, program=story.called, count=len(story.rooms))


def _too_small(
    history: RequestHistory, story: RequestLifecycle, schedule: Schedule, say: Translations
) -> Iterator[str]:
    """Yield a sentence for each current room that has fewer seats than the enrollment."""
    students, used = (story.fit or ANY).seats, {room for room, when in schedule.placements if when.times}
    for room in history.terms[story.term].catalog.rooms if story.result == CONFIRMED else ():
        if room.id in used and 0 < room.seats < students:
            yield say("placements.over_capacity", room=room.id, seats=room.seats, students=students)


def _by_building(follower: LogFollower, story: RequestLifecycle) -> Iterator[RoomsInBuilding]:
    """Yield a request's current or final rooms, grouped by building."""
    catalog = follower.chronicle.terms[story.term].catalog
    mobile, rooms = set(story.mobile), [room for room in catalog.rooms if room.id in story.rooms]
    for building, group in groupby(rooms, key=lambda room: room.building):
        here = [room.id for room in group]
        names = [room.removeprefix(f"{building}-") for room in here if room not in mobile]
        mobiles = [room.removeprefix(f"{building}-") for room in here if room in mobile]
        yield RoomsInBuilding(building, shortened(names), shortened(mobiles), len(here))


def _arrows(story: RequestLifecycle, say: Translations) -> Iterator[SequenceArrow]:
    """Yield the protocol messages of a request for its sequence diagram."""
    texts = say.table("messages")
    yield SequenceArrow(1, 2, texts["request"])
    yield SequenceArrow(2, 3, texts["request"], "SOL")
    if story.result == DENIED:
        yield SequenceArrow(3, 2, texts["denied"], "RES", 0)
        yield SequenceArrow(2, 1, texts["denied"])
        return
    yield SequenceArrow(3, 2, texts["proposal"], "PROP", 0)
    if story.answered is None:
        return
    ms = (story.answered.ts_us - story.decided.ts_us) / 1_000
    answer = story.result if story.result in (REJECTED, EXPIRED) else CONFIRMED
    if answer != EXPIRED:
        yield SequenceArrow(2, 3, texts[answer], "ACK")
    yield SequenceArrow(3, 2, texts[f"result_{answer}"], "RES", ms)
    yield SequenceArrow(2, 1, texts[f"result_{answer}"])
