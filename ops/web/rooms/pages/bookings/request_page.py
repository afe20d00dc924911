"""/solicitudes/N and /reunion: a booking's page, with its next meeting or the one that the URL names."""

from __future__ import annotations

import time
from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import Any, Final, NamedTuple

from starlette.requests import Request
from starlette.responses import Response

from nodes.rooms import principals
from ops.terminal.time_zone import today
from ops.text.actors import actor_in_words
from ops.text.meeting_times import hours_in_words
from ops.text.reasons import translated_reason
from ops.text.requests import release_reason_in_words, result_reason_in_words
from ops.text.room_ranges import abbreviate_room_ids
from ops.text.shortfalls import blocked_room_rows
from ops.text.timeline import describe_lifecycle_steps, step_sentences
from ops.text.translations import Translations
from ops.text.why_not import explain_why_not
from ops.web.actions.commands import may_amend_request
from ops.web.actions.permissions import may_dismiss, principal_for_faculty, principal_for_undo
from ops.web.live.log_follower import LogFollower
from ops.web.rooms.pages.approvals.answers import other_rooms_for
from ops.web.rooms.pages.bookings.requests import PATH, request_list_row
from ops.web.rooms.views.booking_advice import (
    build_remedy_offers,
    first_day_for_remedies,
    placement_context,
    prefilled_form_url,
)
from ops.web.rooms.views.booking_page import booking_page_context
from ops.web.rooms.views.links import MEETING_PATH, request_url, undo_url
from ops.web.rooms.views.request_meetings import room_rows, rooms_by_building
from ops.web.rooms.views.selected_meeting import require_lifecycle_from_url
from ops.web.routes import Access, PageRoute
from ops.web.server import render_template, translations_for
from ops.web.sessions import current_user
from ops.web.views.room_map import RoomMapBuilder
from projections.rooms.domain.meeting_times import restrict_to_weeks
from projections.rooms.history.store import CONFIRMED, DENIED, EXPIRED, HELD, REJECTED, RELEASED, RequestHistory
from projections.rooms.queries.explanations import build_explanation
from projections.rooms.queries.request_schedules import Schedule, past_placements_of, schedule_of
from projections.rooms.queries.requests import RequestLifecycle
from projections.rooms.queries.shortfalls import other_times_for, shortfall_of

LINKED_ROOMS_MAX: Final = 2
"""More rooms than this, for all meetings, are summarized by building."""


class HistoryEntry(NamedTuple):
    """The effect of one event on a booking. `notes` say who caused it and why, unless the sentences do."""

    seq: int
    ts_us: int
    sentences: Sequence[str]
    notes: Sequence[str] = ()


class SequenceArrow(NamedTuple):
    """An arrow in the sequence diagram between program (1), faculty (2) and server (3).

    `code` is the protocol message. `ms` is the time of the corresponding decision, relative to the first decision.
    """

    sender: int
    receiver: int
    text: str
    code: str | None = None
    ms: float | None = None


def build_routes(follower: LogFollower, map_builder: RoomMapBuilder) -> Sequence[PageRoute]:
    """Return the routes of a booking's page."""
    history = follower.history

    async def show_request_page(request: Request) -> Response:
        lifecycle, person, translate = (
            require_lifecycle_from_url(request, follower),
            current_user(request),
            translations_for(request),
        )
        number, requirements = lifecycle.number, lifecycle.requirements
        context = booking_page_context(request, follower, lifecycle)
        named_meeting = context["selected"] if request.url.path == MEETING_PATH else None
        schedule, upcoming_schedule = schedule_of(history, number), schedule_of(history, number, today=today())
        entries, is_changeable = (
            booking_history_entries(history, lifecycle, translate),
            may_amend_request(person, lifecycle),
        )
        last, booking = entries[0].seq, history.booking_by_number(number)
        may_answer = booking.is_pending_request and principal_for_faculty(person, booking.faculty_id) is not None
        may_undo = (is_changeable or lifecycle.is_restorable) and principal_for_undo(person, history, last)
        return render_template(
            request,
            "rooms/request.html",
            **context,
            when=hours_in_words(restrict_to_weeks(requirements.hours, requirements.weeks), translate),
            **_room_context(history, lifecycle, schedule, translate),
            **explanation_context(request, lifecycle, upcoming_schedule),
            **placement_context(history, lifecycle, person),
            **_why_not_context(history, number, request.query_params.get("otra", "").strip(), translate),
            entries=entries,
            undo_url=undo_url(last, named_meeting.url if named_meeting else request_url(number)) if may_undo else "",
            arrows=list(_sequence_diagram_arrows(lifecycle, translate)),
            hash=await follower.batch_hash_at(last),
            may_change=is_changeable,
            may_dismiss=may_dismiss(person, history, lifecycle),
            left_s=None if booking.owner else _seconds_left_to_answer(request, lifecycle),
            may_answer=may_answer,
            other_rooms=other_rooms_for(booking, map_builder.availability(lifecycle.term)) if may_answer else (),
        )

    def explanation_context(request: Request, lifecycle: RequestLifecycle, schedule: Schedule) -> dict[str, Any]:
        """Return the template values that explain a request's result, and what would get it a room."""
        person, translate, reason = (
            current_user(request),
            translations_for(request),
            build_explanation(history, lifecycle.number),
        )
        shortfall = shortfall_of(history, lifecycle.number, reason, first_day_for_remedies(history, lifecycle))
        remedies = shortfall.remedies
        if schedule.unplaced is not None and not schedule.placements and may_amend_request(person, lifecycle):
            remedies = other_times_for(history, lifecycle.number, today())
        competitors = filter(None, map(follower.requests.lifecycle_of, shortfall.competitors))
        # A section gets offers instead. A request for whole weeks can only be made again with other numbers.
        may_ask_again = lifecycle.result in (DENIED, REJECTED, EXPIRED) and not lifecycle.hours
        original_rooms = (*lifecycle.classrooms, *lifecycle.mobile, *lifecycle.labs)
        return {
            "why": result_reason_in_words(
                reason,
                translate.language,
                lists_rooms=False,
                calendar=schedule.when.calendar,
                was_confirmed=bool(history.booking_by_number(lifecycle.number).confirmed_seq),
            ),
            "why_ended": release_reason_in_words(lifecycle.ended, translate) if lifecycle.ended else "",
            "original_rooms": abbreviate_room_ids(original_rooms) if lifecycle.corrections or lifecycle.ended else None,
            "competitors": [request_list_row(history, other, translate) for other in competitors],
            "blocked": blocked_room_rows(history, lifecycle, shortfall.blocked, translate),
            "more_blocked": shortfall.more_blocked,
            "offers": list(build_remedy_offers(lifecycle, remedies, person, translate)),
            "ask_again": prefilled_form_url(lifecycle) if may_ask_again else None,
        }

    return [
        PageRoute(PATH + "/{number:int}", show_request_page, Access.STAFF),
        PageRoute(MEETING_PATH, show_request_page, Access.STAFF),
    ]


def _why_not_context(history: RequestHistory, number: int, name: str, translate: Translations) -> dict[str, Any]:
    room = history.find_room_id(name) if name else None
    return {
        "why_not": explain_why_not(history, number, room, translate) if room else (),
        "why_not_error": translate("log.no_room", room=name[:60]) if name and not room else None,
    }


def _seconds_left_to_answer(request: Request, lifecycle: RequestLifecycle) -> int | None:
    """Return the seconds left to answer a proposal, or None if it is not pending or the user may not answer it."""
    person = current_user(request)
    if lifecycle.result != HELD or person is None or not person.may_act_as(principals.faculty(lifecycle.faculty_id)):
        return None
    return max(0, (lifecycle.deadline_us or 0) - time.time_ns() // 1_000) // 1_000_000


def _room_context(
    history: RequestHistory, lifecycle: RequestLifecycle, schedule: Schedule, translate: Translations
) -> dict[str, Any]:
    """Return the template values for a request's rooms: a row for each room, or for each building if there are many."""
    if lifecycle.result == RELEASED:
        placements = past_placements_of(history, lifecycle.number)
    elif schedule.is_split or len(lifecycle.rooms) <= LINKED_ROOMS_MAX:
        placements = list(schedule.placements)
    else:
        return {"rooms": (), "buildings": list(rooms_by_building(history.terms[lifecycle.term].catalog, lifecycle))}
    return {"rooms": room_rows(placements, lifecycle.term, today(), translate), "buildings": ()}


def _sequence_diagram_arrows(lifecycle: RequestLifecycle, translate: Translations) -> Iterator[SequenceArrow]:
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


def booking_history_entries(
    history: RequestHistory, lifecycle: RequestLifecycle, translate: Translations
) -> list[HistoryEntry]:
    """Return what happened to a request, newest first."""
    number, entries = lifecycle.number, {}
    for seq, group in groupby(
        describe_lifecycle_steps(history, number, translate, for_registrar=True), key=lambda step: step.seq
    ):
        entries[seq] = HistoryEntry(seq, history.ts_us(seq), [step.sentence for step in group])
    origin = history.booking_by_number(number, at=number).origin
    if lifecycle.requirements.origin and not (origin and origin.room_counts):  # an offer only inherits its origin
        entries[number] = entries[number]._replace(notes=[translate("request.imported")])
    for step in history.booking_by_number(number).timeline():
        if step.kind == "Corrected":
            actor = actor_in_words(history, step.seq, step.actor, translate)
            sentences = [f"{text}." for text in step_sentences(step, translate)]
            notes = actor, translated_reason(step.reason or "", translate)
            entries[step.seq] = HistoryEntry(step.seq, step.ts_us, sentences, notes)
    return sorted(entries.values(), reverse=True)
