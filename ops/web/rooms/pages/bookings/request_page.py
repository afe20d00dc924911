"""/solicitudes/N and /reunion: a booking's page, with its next meeting or the one that the URL names."""

import time
from collections.abc import Iterator, Sequence
from functools import partial
from itertools import groupby
from typing import Any, Final, NamedTuple

from starlette.requests import Request
from starlette.responses import Response

from nodes.rooms import principals
from ops.config.time_zone import current_moment, today
from ops.services.imports.questions import is_answer
from ops.text.actors import actor_in_words
from ops.text.effects import effect_sentences
from ops.text.instructors import clashes_in_words, instructors_in_words
from ops.text.meeting_times import hours_in_words
from ops.text.reasons import translated_reason
from ops.text.requests import result_reason_in_words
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
from ops.web.routes import Access, PageRoute
from ops.web.server import get_site_context, render_template, translations_for
from ops.web.sessions import current_user, signed_in_user
from ops.web.views.booking_advice import (
    build_remedy_offers,
    placement_context,
    prefilled_form_url,
    stored_weekly_hours,
)
from ops.web.views.booking_page import booking_page_context
from ops.web.views.links import MEETING_PATH, request_url, undo_url
from ops.web.views.questions import booking_question_context
from ops.web.views.rebooking import find_rebooking
from ops.web.views.request_meetings import room_rows, rooms_by_building
from ops.web.views.room_map import RoomMapBuilder
from ops.web.views.selected_meeting import require_booking_from_url
from projections.rooms.domain.meeting_times import restrict_to_weeks
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CONFIRMED, DENIED, EXPIRED, HELD, REJECTED, RELEASED
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.clashes import clashes_of_booking
from projections.rooms.queries.effects import effects_of_event
from projections.rooms.queries.explanations import build_explanation
from projections.rooms.queries.release_undo import can_undo_release
from projections.rooms.queries.request_schedules import Schedule, past_placements_of, room_ids_of, schedule_of
from projections.rooms.queries.room_lookup import find_room
from projections.rooms.queries.shortfalls import remedies_for_lost_room, shortfall_of
from projections.rooms.queries.undo import follows_reinstatement
from projections.rooms.queries.visibility import Reader

LINKED_ROOMS_MAX: Final = 2
"""More rooms than this, for all meetings, are summarized by building."""
_NUMBER_CHARS_MAX: Final = 15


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
        booking = require_booking_from_url(request, follower)
        person = signed_in_user(request)
        translate = translations_for(request)
        number, requirements = booking.number, booking.requirements
        context = booking_page_context(request, follower, booking)
        context["problems"] += clashes_in_words(clashes_of_booking(history, booking, today()), translate)
        named_meeting = context["selected"] if request.url.path == MEETING_PATH else None
        schedule = schedule_of(history, number)
        upcoming_schedule = schedule_of(history, number, today=today())
        entries = booking_history_entries(history, booking, person.reader, translate)
        is_changeable = may_amend_request(person, booking)
        last = _last_undoable_seq(booking, entries)
        may_answer = booking.is_pending_request and principal_for_faculty(person, booking.faculty_id) is not None
        is_as_booked = last == booking.confirmed_seq
        is_undoable = (is_changeable or booking.is_restorable or can_undo_release(booking)) and not is_as_booked
        may_undo = is_undoable and principal_for_undo(person, history, last)
        return render_template(
            request,
            "rooms/request.html",
            **context,
            when=hours_in_words(restrict_to_weeks(stored_weekly_hours(booking), requirements.weeks), translate),
            **_room_context(history, booking, schedule, translate),
            **await explanation_context(request, booking, upcoming_schedule),
            **placement_context(history, booking, person),
            **_move_context(request, history, number),
            **_why_not_context(request, history, number),
            instructors=list(instructors_in_words(requirements, booking.calendar, translate)),
            **booking_question_context(request, history, booking),
            entries=entries,
            last_seq=last,
            is_as_booked=is_as_booked,
            is_divided=bool(booking.revision_seqs),
            undo_url=undo_url(last, named_meeting.url if named_meeting else request_url(number)) if may_undo else "",
            arrows=list(_sequence_diagram_arrows(booking, translate)),
            hash=await follower.batch_hash_at(entries[0].seq),
            rebooking=find_rebooking(history, booking, person),
            may_change=is_changeable,
            may_dismiss=may_dismiss(person, booking),
            left_s=None if booking.owner else _seconds_left_to_answer(request, booking),
            may_answer=may_answer,
            other_rooms=other_rooms_for(booking, map_builder.availability(booking.term.name)) if may_answer else (),
        )

    async def explanation_context(request: Request, booking: Booking, schedule: Schedule) -> dict[str, Any]:
        """Return the template values that explain a request's result, and what would get it a room."""
        person = current_user(request)
        translate = translations_for(request)
        reason = build_explanation(history, booking.number)
        # The search for other times can take seconds, and would block the event loop.
        workers = get_site_context(request).page_workers
        now = current_moment()
        find_shortfall = partial(shortfall_of, history, booking.number, reason, now.day, now.minute)
        shortfall = await workers.call(find_shortfall) if booking.state == DENIED else find_shortfall()
        remedies = shortfall.remedies
        if schedule.unplaced is not None and not schedule.placements and may_amend_request(person, booking):
            remedies = await workers.call(partial(remedies_for_lost_room, history, booking.number, now.day, now.minute))
        competitors = map(history.booking_by_number, shortfall.competitors)
        # A section gets offers instead. A request for whole weeks can only be made again with other numbers.
        may_ask_again = booking.reported_state in (DENIED, REJECTED, EXPIRED) and not booking.hours
        ending = booking.ending_step()
        has_left_rooms = ending or any(step.moves for step in booking.timeline())
        return {
            "why": result_reason_in_words(
                reason,
                translate.language,
                lists_rooms=False,
                calendar=booking.calendar_for_event(booking.number),
                was_confirmed=bool(booking.confirmed_seq),
            ),
            "why_ended": translated_reason(ending.reason or "", translate) if ending else "",
            "original_rooms": abbreviate_room_ids(booking.proposed_room_ids) if has_left_rooms else None,
            "competitors": [request_list_row(history, other, translate) for other in competitors],
            "blocked": blocked_room_rows(history, booking, shortfall.blocked, translate),
            "more_blocked": shortfall.more_blocked,
            "offers": list(build_remedy_offers(booking, remedies, person, translate)),
            "ask_again": prefilled_form_url(booking, booking.requirements) if may_ask_again else None,
        }

    return [
        PageRoute(PATH + "/{number:int}", show_request_page, Access.STAFF),
        PageRoute(MEETING_PATH, show_request_page, Access.STAFF),
    ]


def _last_undoable_seq(booking: Booking, entries: Sequence[HistoryEntry]) -> int:
    """Return the event that *Undo* reverses. It looks past questions, and past answers that are not the last event."""
    steps = [booking.step_at(entry.seq) for entry in entries]
    if is_answer(steps[0]):
        return steps[0].seq
    last = next(step for step in steps if not (step.kind == "Corrected" and step.changes_only_list_notes))
    return last.seq - 1 if last.kind == "Corrected" and follows_reinstatement(last) else last.seq


def _move_context(request: Request, history: RequestHistory, number: int) -> dict[str, Any]:
    """Describe the correction with which the user has just made room for this request."""
    text = request.query_params.get("traslado", "")[:_NUMBER_CHARS_MAX]
    seq = int(text) if text.isascii() and text.isdecimal() else 0
    if principal_for_undo(current_user(request), history, seq) is None:
        return {"moves": ()}
    translate = translations_for(request)
    moves = []
    for effect in effects_of_event(history, seq):
        moves += [f"{effect.name}: {sentence}" for sentence in effect_sentences(effect, translate)]
    return {"moves": moves, "move_undo_url": undo_url(seq, request_url(number))}


def _why_not_context(request: Request, history: RequestHistory, number: int) -> dict[str, Any]:
    name = request.query_params.get("otra", "").strip()
    translate = translations_for(request)
    room = find_room(history, name) if name else None
    return {
        "why_not": explain_why_not(history, number, name, translate, signed_in_user(request).reader) if room else (),
        "why_not_error": translate("log.no_room", room=name[:60]) if name and not room else None,
    }


def _seconds_left_to_answer(request: Request, booking: Booking) -> int | None:
    """Return the seconds left to answer a proposal, or None if it is not pending or the user may not answer it."""
    person = current_user(request)
    if (
        booking.reported_state != HELD
        or person is None
        or not person.may_act_as(principals.faculty(booking.faculty_id))
    ):
        return None
    return max(0, booking.deadline_us - time.time_ns() // 1_000) // 1_000_000


def _room_context(
    history: RequestHistory, booking: Booking, schedule: Schedule, translate: Translations
) -> dict[str, Any]:
    """Return the template values for a request's rooms: a row for each room, or for each building if there are many."""
    room_ids = room_ids_of(booking, today())
    if booking.reported_state == RELEASED:
        placements = past_placements_of(history, booking.number)
    elif schedule.is_split or len(room_ids) <= LINKED_ROOMS_MAX:
        placements = list(schedule.placements)
    else:
        return {"rooms": (), "buildings": list(rooms_by_building(booking, room_ids))}
    return {"rooms": room_rows(placements, booking.term.name, today(), translate), "buildings": ()}


def _sequence_diagram_arrows(booking: Booking, translate: Translations) -> Iterator[SequenceArrow]:
    """Yield the protocol messages of a request for its sequence diagram."""
    texts = translate.table("messages")
    yield SequenceArrow(1, 2, texts["request"])
    yield SequenceArrow(2, 3, texts["request"], "SOL")
    if booking.reported_state == DENIED:
        yield SequenceArrow(3, 2, texts["denied"], "RES", 0)
        yield SequenceArrow(2, 1, texts["denied"])
        return
    yield SequenceArrow(3, 2, texts["proposal"], "PROP", 0)
    if not booking.confirmed_seq and booking.state not in (REJECTED, EXPIRED):
        return
    ms = (booking.history.ts_us(booking.answered_seq) - booking.decided_us) / 1_000
    answer = booking.reported_state if booking.reported_state in (REJECTED, EXPIRED) else CONFIRMED
    if answer != EXPIRED:
        yield SequenceArrow(2, 3, texts[answer], "ACK")
    yield SequenceArrow(3, 2, texts[f"result_{answer}"], "RES", ms)
    yield SequenceArrow(2, 1, texts[f"result_{answer}"])


def booking_history_entries(
    history: RequestHistory, booking: Booking, reader: Reader, translate: Translations
) -> list[HistoryEntry]:
    """Return what happened to a request, newest first."""
    number, entries = booking.number, {}
    lifecycle_steps = describe_lifecycle_steps(history, number, translate, for_registrar=True, reader=reader)
    for seq, group in groupby(lifecycle_steps, key=lambda step: step.seq):
        entries[seq] = HistoryEntry(seq, history.ts_us(seq), [step.sentence for step in group])
    origin = booking.at(number).origin
    if booking.requirements.has_list_row and not (origin and origin.room_counts):  # an offer only inherits its origin
        entries[number] = entries[number]._replace(notes=[translate("request.imported")])
    for step in booking.timeline():
        if step.kind == "Corrected":
            actor = actor_in_words(history, step.seq, step.actor, translate)
            sentences = [f"{text}." for text in step_sentences(step, translate)]
            notes = actor, translated_reason(step.reason or "", translate)
            entries[step.seq] = HistoryEntry(step.seq, step.ts_us, sentences, notes)
    return sorted(entries.values(), reverse=True)
