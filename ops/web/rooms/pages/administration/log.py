"""/registro: the event list, the room map as of any event, and the result of verifying the log."""

from collections import Counter
from collections.abc import Collection, Sequence
from functools import partial
from typing import Final, NamedTuple

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from ops.config.command_lines import pasteable_command
from ops.log.event_criteria import KINDS
from ops.text.actors import actor_in_words, person_in_words
from ops.text.dates import date_in_words, dates_in_words
from ops.text.events import (
    EventRow,
    breaks_in_words,
    build_event_row,
    event_in_words,
    imported_file_in_words,
    steps_in_words,
)
from ops.text.meeting_times import hours_in_words
from ops.text.output_formats import XLSX
from ops.text.placements import closure_updates_in_words
from ops.text.room_differences import difference_in_words
from ops.text.room_ranges import abbreviate_room_ids
from ops.text.translations import Translations
from ops.web.actions.commands import operator_principal
from ops.web.actions.permissions import principal_for_faculty, principal_for_undo
from ops.web.live.log_follower import LogFollower
from ops.web.live.log_verification import LogVerifier
from ops.web.rooms.pages.administration.import_list import import_result_in_words
from ops.web.rooms.pages.administration.log_filters import LogFilters
from ops.web.routes import Access, PageRoute
from ops.web.server import get_site_context, render_template, run_download_in_worker, translations_for
from ops.web.sessions import current_user, signed_in_user
from ops.web.views.downloads import table_download_response
from ops.web.views.faculty_order import ordered_faculties
from ops.web.views.room_map import MapBuilding, RoomMap, RoomMapBuilder, group_rooms_by_building
from projections.rooms.domain.displayed_times import displayed_times
from projections.rooms.domain.room_differences import RoomDifference
from projections.rooms.events import TermRelisted
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.event_filter import EventFilter
from projections.rooms.queries.event_log import LogEvent
from projections.rooms.queries.import_changes import import_of_event
from projections.rooms.queries.import_summaries import find_import_start, summarize_import
from projections.rooms.queries.request_schedules import (
    closure_updates,
    revisions_at,
)
from projections.rooms.queries.visibility import Reader

PATH: Final = "/registro"
DENIED: Final = "Denied"
EVENTS: Final = 25
"""The number of events per page."""
CHANGES_NAMED: Final = 3
"""The number of requests or rooms whose changes a row of the list describes."""
ROOMS_SHOWN: Final = 12
"""The number of changed rooms that the selected event shows before the reader asks for the others."""

MOVES_HEADS: Final = (
    "request.program",
    "week.group",
    "rooms.hours",
    "request.faculty",
    "log.room_before",
    "log.room_now",
)


class DescribedEvent(NamedTuple):
    """An event with its translated description and actor."""

    event: LogEvent
    description: str
    actor: str


class RoomsAtEvent(NamedTuple):
    """The room map as of an event. `term` is None if no term had been opened yet.

    - `changed_rooms`: the ids of the rooms that the event changed
    - `changes`: translated descriptions of those changes
    - `has_moves`: whether the event is a correction that moved or released rooms
    - `further_changes`: the descriptions that are shown only on request
    """

    described_event: DescribedEvent
    hash: str | None
    term: str | None
    buildings: Sequence[MapBuilding]
    changed_rooms: Collection[str]
    changes: Sequence[str]
    has_moves: bool = False
    further_changes: Sequence[str] = ()


def build_routes(follower: LogFollower, map_builder: RoomMapBuilder, verifier: LogVerifier) -> Sequence[PageRoute]:
    """Return the routes of the log page."""

    async def show_log_page(request: Request) -> Response:
        verifier.verify_if_stale()
        params = request.query_params
        translate = translations_for(request)
        last = follower.history.seq
        filters = LogFilters(params, follower.history, translate)
        reader = signed_in_user(request).reader
        search = partial(filters.matching_events, _parse_optional_int(params.get("antes", "")), EVENTS + 1)
        # Comparing the meetings of years of events takes seconds.
        events = await get_site_context(request).page_workers.call(search) if filters.values["pasadas"] else search()
        seq = _parse_event_number(params.get("evento", str(last)), last, translate)
        return render_template(
            request,
            "rooms/log.html",
            last=last,
            seq=seq,
            kinds=KINDS,
            filters=filters,
            faculties=ordered_faculties(follower.history.faculties, follower.history),
            events=[_event_list_row(event, filters, follower, reader, translate) for event in events[:EVENTS]],
            day_name=filters.day and date_in_words(filters.day, translate, weekday=True),
            older=events[EVENTS - 1].seq if len(events) > EVENTS else None,
            address=filters.url_prefix(PATH),
            after=await _room_map_at_event(seq, follower, map_builder, filters, reader, translate) if seq else None,
            proof=verifier.worst_result(),
            is_proving=verifier.is_verifying,
            verify_command=_format_verify_command(verifier),
            may_undo=_may_undo(request, follower, seq),
            import_id=_undoable_import_id(request, follower, seq),
        )

    @run_download_in_worker
    def download_moves(request: Request) -> Response:
        """Serve a download that lists the old and new room of each request that a correction moved."""
        translate = translations_for(request)
        seq = _parse_event_number(request.query_params.get("evento", ""), follower.history.seq, translate)
        rows = []
        for revision in revisions_at(follower.history, seq):
            booking = follower.history.booking_by_number(revision.request)
            times = displayed_times(revision.after.times, booking.calendar)
            section = booking.program, revision.after.group, hours_in_words(times, translate)
            for room, destination, dated_times in revision.moves:
                dates = dates_in_words(dated_times, translate)
                rows.append((*section, booking.faculty, room, destination or "", dates, booking.name))
        keys = [*MOVES_HEADS, *(["placements.dates"] if any(row[-2] for row in rows) else ())]
        headings = [*map(translate, keys), translate("placements.display_name")]
        cells = [(*row[: len(keys)], row[-1]) for row in rows]
        return table_download_response(f"{translate('log.moves')} {seq}", request.url.path, headings, cells)

    async def start_verification(_request: Request) -> Response:
        verifier.verify_if_stale(now=True)
        return RedirectResponse(PATH, 303)

    return [
        PageRoute(PATH, show_log_page, Access.STAFF),
        PageRoute(f"{PATH}.{XLSX}", download_moves, Access.STAFF),
        PageRoute(f"{PATH}/comprobar", start_verification, Access.STAFF, methods=["POST"]),
    ]


def _may_undo(request: Request, follower: LogFollower, seq: int) -> bool:
    history = follower.history
    return not history.is_completion(seq) and principal_for_undo(current_user(request), history, seq) is not None


def _undoable_import_id(request: Request, follower: LogFollower, seq: int) -> str | None:
    """Return the id of the import that an event belongs to, if the user may change the event's request."""
    person = current_user(request)
    booking = follower.history.booking_of_event(seq) if seq else None
    actor = operator_principal(person) if booking is None else principal_for_faculty(person, booking.faculty_id)
    return None if actor is None else import_of_event(follower.history, seq)


def _parse_optional_int(text: str) -> int | None:
    return int(text) if text.isdecimal() and len(text) < 16 else None


def _parse_event_number(text: str, last: int, translate: Translations) -> int:
    seq = _parse_optional_int(text.strip())
    if seq is None or not min(1, last) <= seq <= last:
        raise HTTPException(404, translate("log.no_event", event=text[:40], last=last))
    return seq


def _describe_event(event: LogEvent, follower: LogFollower, reader: Reader, translate: Translations) -> DescribedEvent:
    who = actor_in_words(follower.history, event.seq, event.actor, translate)
    return DescribedEvent(event, event_in_words(event, follower.history, translate, reader), who)


def _event_list_row(
    event: LogEvent, filters: LogFilters, follower: LogFollower, reader: Reader, translate: Translations
) -> EventRow:
    """Describe an event, or the whole import that it begins."""
    history = follower.history
    logged = filters.imports.get(event.seq) or filters.undone_imports.get(event.seq)
    if logged is None:
        return build_event_row(event, history, filters.selection.subject, translate, CHANGES_NAMED, reader)
    summary = summarize_import(history, logged)
    key = "log.imported" if event.seq in filters.imports else "log.import_undone"
    lines = [translate(key, term=summary.term, result=import_result_in_words(summary, translate))]
    start_seq = find_import_start(history, logged) if event.seq in filters.imports else None
    if start_seq and (start := follower.log.event(start_seq)):
        lines += imported_file_in_words(start, translate)
    if len(summary.faculty_ids) > 1:  # the event's role is only that of the first row's faculty
        return EventRow(event, person_in_words(history, event.seq, translate), lines)
    return EventRow(event, actor_in_words(history, event.seq, event.actor, translate), lines)


def _format_verify_command(verifier: LogVerifier) -> str | None:
    worst = verifier.worst_result()
    return None if worst is None else pasteable_command("log verify", (worst.log,))


async def _room_map_at_event(
    seq: int,
    follower: LogFollower,
    map_builder: RoomMapBuilder,
    filters: LogFilters,
    reader: Reader,
    translate: Translations,
) -> RoomsAtEvent:
    event = follower.log.event(seq)
    assert event is not None, "the caller validated the event number"
    described = _describe_event(event, follower, reader, translate)
    digest = await follower.batch_hash_at(seq)
    term = _term_of_event(event, follower)
    if term is None:
        return RoomsAtEvent(described, digest, None, (), (), ())
    room_map = map_builder.get_room_map(term, seq)
    if event.type == TermRelisted.__name__:
        buildings = group_rooms_by_building(room_map, translate)
        differences = _differences_of_room_list(follower.history, filters, term, seq)
        lines = [difference_in_words(difference, translate) for difference in differences]
        return RoomsAtEvent(
            described,
            digest,
            term,
            buildings,
            changed_rooms={difference.new.id for difference in differences if difference.new},
            changes=lines[:ROOMS_SHOWN],
            further_changes=lines[ROOMS_SHOWN:],
        )
    changed_rooms, sentences = _room_state_changes(follower, room_map, seq, translate)

    history = follower.history
    steps = list(map(reader.view_step, history.logged_steps_at(seq)))
    updates = list(closure_updates(history, term, seq))
    moves = [move for revision in revisions_at(history, seq) for move in revision.moves]
    changed_rooms.update(update.room for update in updates)
    changed_rooms.update(room for move in moves for room in (move.room, move.to) if room)
    sentences += closure_updates_in_words(updates, translate)
    sentences += breaks_in_words(event, translate)
    sentences += imported_file_in_words(event, translate)

    booking = history.booking_of_event(seq)
    if booking is None:
        sentences += steps_in_words(steps, translate)
    elif event.type == "Released" and booking.release and booking.release.since:
        changed_rooms.update(room for room, _ in steps[0].effect().removed if room)
        sentences = list(steps_in_words(steps, translate))
    elif booking.hours and event.type != DENIED:
        # A room that is booked by the hour usually keeps its state, so the states do not show this change.
        rooms = [booking.term.catalog.ids[placement.room] for placement in booking.placements]
        changed_rooms.update(rooms)
        sentences = [translate("log.by_hour", rooms=abbreviate_room_ids(rooms))]
    return RoomsAtEvent(
        described,
        digest,
        term,
        buildings=group_rooms_by_building(room_map, translate),
        changed_rooms=changed_rooms,
        changes=sentences,
        has_moves=bool(moves),
    )


def _differences_of_room_list(
    history: RequestHistory, filters: LogFilters, term: str, seq: int
) -> Sequence[RoomDifference]:
    """Return everything that a list changed, beginning with the room that the reader has filtered by."""
    # The filter is rebuilt, because the history may have changed while the page waited for the event's hash.
    selected = EventFilter(history, room=filters.values["aula"] or None).room_differences(history.terms[term], seq)
    return list(dict.fromkeys((*selected, *EventFilter(history).room_differences(history.terms[term], seq))))


def _room_state_changes(
    follower: LogFollower, room_map: RoomMap, seq: int, translate: Translations
) -> tuple[set[str], list[str]]:
    """Return the rooms whose state event `seq` changed, and a sentence for each new state."""
    previous_states = {cell.room.id: cell.state for cell in follower.room_status.rooms(room_map.term, seq - 1)}
    changed_rooms = set()
    counts = Counter[str]()
    for cell in room_map.cells:
        if cell.room.id not in previous_states:
            counts["log.opened"] += 1
        elif previous_states[cell.room.id] != cell.state:
            counts[f"log.became.{cell.state}"] += 1
            changed_rooms.add(cell.room.id)
    return changed_rooms, [translate(key, count=count) for key, count in counts.items()]


def _term_of_event(event: LogEvent, follower: LogFollower) -> str | None:
    """Return the term that an event belongs to, falling back to the last term opened before it."""
    if booking := follower.history.booking_of_event(event.seq):
        return booking.term.name
    if event.body.get("term") is not None:
        return str(event.body["term"])
    opened = [term.name for term in follower.room_status.terms() if term.opened_seq <= event.seq]
    return opened[-1] if opened else None
