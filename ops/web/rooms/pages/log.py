"""/registro: the event list, the room map as of any event, and the result of verifying the log."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from typing import Final, NamedTuple
from urllib.parse import urlencode

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response
from starlette.routing import BaseRoute, Route

from ops.terminal.options import pasteable_command
from ops.terminal.output import XLSX
from ops.text.meeting_times import hours_in_words
from ops.text.room_ranges import TO, shortened
from ops.text.translations import Translations
from ops.web.rooms.live.log_follower import LogFollower
from ops.web.rooms.live.log_verification import LogVerifier
from ops.web.rooms.views.downloads import file_of
from ops.web.rooms.views.localization import KINDS, what, who
from ops.web.rooms.views.room_map import MapBuilding, RoomMapBuilder, drawn
from ops.web.server import page, texts_in
from projections.rooms.queries.event_log import LogEvent

PATH: Final = "/registro"
DENIED: Final = "Denied"
EVENTS: Final = 25
"""The number of events per page."""

MOVES_HEADS: Final = (
    "request.program", "week.group", "rooms.hours", "request.faculty", "log.room_before", "log.room_now",
)  # fmt: skip


class DescribedEvent(NamedTuple):
    """An event with its translated description and actor."""

    event: LogEvent
    what: str
    who: str


class RoomsAtEvent(NamedTuple):
    """The room map as of an event. `term` is None if no term had been opened yet.

    - `changed`: the ids of the rooms that the event changed
    - `changes`: translated descriptions of those changes
    - `has_moves`: whether the event is a correction that moved or released rooms
    """

    told: DescribedEvent
    hash: str | None
    term: str | None
    buildings: Sequence[MapBuilding]
    changed: Collection[str]
    changes: Sequence[str]
    has_moves: bool = False


def routes(follower: LogFollower, plans: RoomMapBuilder, proofs: LogVerifier) -> Sequence[BaseRoute]:
    """Return the routes of the log page."""

    async def log(request: Request) -> Response:
        proofs.renew()
        params, say, last = request.query_params, texts_in(request), follower.chronicle.seq
        kind, faculty_id = params.get("tipo", ""), params.get("facultad", "")
        faculties = dict(sorted(follower.chronicle.faculties.items(), key=lambda item: item[1]))
        events = follower.log.events(
            types=KINDS.get(kind), before=_number(params.get("antes", "")), limit=EVENTS + 1,
            faculty_ids=None if _number(faculty_id) not in faculties else {int(faculty_id)},
        )  # fmt: skip
        seq = _event_number(params.get("evento", str(last)), last, say)
        return page(
            request, "rooms/log.html", last=last, seq=seq, kinds=KINDS, kind=kind, faculties=faculties,
            faculty_id=faculty_id, events=[_describe(event, follower, say) for event in events[:EVENTS]],
            older=events[EVENTS - 1].seq if len(events) > EVENTS else None, address=_address(params),
            after=await _map_at_event(seq, follower, plans, say) if seq else None,
            proof=proofs.worst(), is_proving=proofs.is_proving, verify_command=_verify_command(proofs),
        )  # fmt: skip

    async def moves(request: Request) -> Response:
        """Serve a download that lists the old and new room of each request that a correction moved."""
        say = texts_in(request)
        seq = _event_number(request.query_params.get("evento", ""), follower.chronicle.seq, say)
        stories = [
            story for number in follower.log.moved(seq) if (story := follower.requests.story(number)) is not None
        ]
        rows = [
            (story.program, story.group, hours_in_words(story.hours, say), story.faculty, move.room, move.to or "")
            for story in stories for move in story.corrections if move.seq == seq
        ]  # fmt: skip
        return file_of(f"{say('log.moves')} {seq}", request.url.path, [say(key) for key in MOVES_HEADS], rows)

    async def prove(_request: Request) -> Response:
        proofs.renew(now=True)
        return RedirectResponse(PATH, 303)

    return [Route(PATH, log), Route(f"{PATH}.{XLSX}", moves), Route(f"{PATH}/comprobar", prove, methods=["POST"])]


def _number(text: str) -> int | None:
    return int(text) if text.isdecimal() and len(text) < 16 else None


def _event_number(text: str, last: int, say: Translations) -> int:
    seq = _number(text.strip())
    if seq is None or not min(1, last) <= seq <= last:
        raise HTTPException(404, say("log.no_event", event=text[:40], last=last))
    return seq


def _address(params: Mapping[str, str]) -> str:
    """Return a URL prefix that preserves the current filters, ready for more parameters."""
    filters = {name: params[name] for name in ("tipo", "facultad") if params.get(name)}
    return f"{PATH}?{urlencode(filters)}&" if filters else f"{PATH}?"


def _describe(event: LogEvent, follower: LogFollower, say: Translations) -> DescribedEvent:
    return DescribedEvent(event, what(event, follower, say), who(event.actor, follower, say))


def _verify_command(proofs: LogVerifier) -> str | None:
    worst = proofs.worst()
    return None if worst is None else pasteable_command("log verify", (worst.log,))


async def _map_at_event(seq: int, follower: LogFollower, plans: RoomMapBuilder, say: Translations) -> RoomsAtEvent:
    event = follower.log.event(seq)
    assert event is not None, "the caller validated the event number"
    described, digest, term = _describe(event, follower, say), await follower.hash_of(seq), _term_of(event, follower)
    if term is None:
        return RoomsAtEvent(described, digest, None, (), (), ())
    before = {cell.room.id: cell.state for cell in follower.campus.rooms(term, seq - 1)}
    plan = plans.plan(term, seq)
    changes = Counter(
        f"log.became.{cell.state}" if cell.room.id in before else "log.opened"
        for cell in plan.cells if before.get(cell.room.id) != cell.state
    )  # fmt: skip
    changed = {cell.room.id for cell in plan.cells if before.get(cell.room.id, cell.state) != cell.state}
    story = None if event.request is None else follower.requests.story(event.request)
    sentences = [say(key, count=count) for key, count in changes.items()]
    moves = list(follower.log.moves(seq))
    sentences += [
        say("log.moved" if to else "log.given_back", program=program, room=room, to=to)
        for program, room, to in moves
    ]
    if story is not None and story.hours and event.type != DENIED:
        changed |= set(story.rooms)
        sentences = [say("log.by_hour", rooms=shortened(story.rooms, TO))]
    return RoomsAtEvent(described, digest, term, drawn(plan, say), changed, sentences, bool(moves))


def _term_of(event: LogEvent, follower: LogFollower) -> str | None:
    """Return the term that an event belongs to, falling back to the last term opened before it."""
    story = None if event.request is None else follower.requests.story(event.request)
    if story is not None:
        return story.term
    if event.body.get("term") is not None:
        return str(event.body["term"])
    opened = [term.name for term in follower.campus.terms() if term.opened_seq <= event.seq]
    return opened[-1] if opened else None
