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
from ops.text.dates import date_in_words, meeting_in_words, meetings_in_words
from ops.text.meeting_times import hours_in_words, prevent_line_breaks
from ops.text.reasons import translated_reason
from ops.text.requests import named_rooms, release_reason_in_words, result_reason_in_words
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
    describe_room_problems,
    first_day_for_remedies,
    placement_context,
    prefilled_form_url,
)
from ops.web.rooms.views.links import MEETING_PATH, day_url, meeting_url, request_url, undo_url, url_with_query
from ops.web.rooms.views.request_meetings import meeting_rows, room_rows, rooms_by_building
from ops.web.rooms.views.selected_meeting import (
    SelectedMeeting,
    has_ended,
    require_lifecycle_from_url,
    selected_meeting,
)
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
        selected = selected_meeting(request, follower, lifecycle)
        named_meeting = selected if request.url.path == MEETING_PATH else None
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
            lifecycle=lifecycle,
            requirements=requirements,
            headline=_request_headline(lifecycle, upcoming_schedule, named_meeting, translate),
            when=hours_in_words(restrict_to_weeks(requirements.hours, requirements.weeks), translate),
            meets=meetings_in_words(upcoming_schedule.when, translate),
            lacks_room=upcoming_schedule.unplaced is not None,
            problems=list(
                describe_room_problems(lifecycle, upcoming_schedule, history.terms[lifecycle.term].catalog, translate)
            ),
            selected=selected,
            **(_meeting_context(selected, "sesiones" in request.query_params, translate) if selected else {}),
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
            booking=booking,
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


def _meeting_context(selected: SelectedMeeting, shows_all: bool, translate: Translations) -> dict[str, Any]:
    """Return the template values for the selected meeting and the list of meetings."""
    lifecycle, editor, day = selected.lifecycle, selected.editor, selected.day
    moved, cancelled = editor.moved_meetings, editor.cancelled_meetings
    moved_to = next((actual for actual, original in moved.items() if selected.matches(original)), None)
    former_meeting = moved[moved_to] if moved_to else next(filter(selected.matches, cancelled), None)
    shown_meeting, is_open = (
        selected.meeting or former_meeting,
        lifecycle.result == CONFIRMED or lifecycle.is_restorable,
    )
    week = {"periodo": lifecycle.term, "fecha": str(day), "aula": selected.room_id}
    return {
        "meeting_text": prevent_line_breaks(meeting_in_words(shown_meeting, translate)) if shown_meeting else "",
        "date": date_in_words(day, translate, weekday=True),
        "former_meeting": former_meeting,
        "moved_to": moved_to and (meeting_in_words(moved_to, translate), meeting_url(lifecycle.number, *moved_to[:2])),
        "may_restore": is_open and bool(editor.base_command.actor),
        "people": editor.booking.requirements.seats_on(day),
        "is_past": shown_meeting is not None and has_ended(shown_meeting),
        "has_later": bool(editor.meetings) and editor.meetings[-1] != selected.meeting,
        "meetings": meeting_rows(selected, translate, shows_all=shows_all) if lifecycle.hours else [],
        "meeting_count": len(editor.meetings),
        "listed_count": len(editor.meetings) + len(cancelled),
        "day_url": day_url(lifecycle.term, day),
        "week_url": url_with_query("/aulas/semana", week),
    }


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


def _request_headline(
    lifecycle: RequestLifecycle, schedule: Schedule, selected: SelectedMeeting | None, translate: Translations
) -> str:
    values = {"program": " / ".join(lifecycle.names), "count": len(lifecycle.rooms)}
    if selected is not None and selected.rooms and lifecycle.result == CONFIRMED:
        room_ids = [room.id for room in selected.rooms]
        rooms = named_rooms(room_ids, translate)
        return translate("request.named_headlines.confirmed", rooms=rooms or abbreviate_room_ids(room_ids), **values)
    if lifecycle.requirements.is_cancelled:
        return translate("meeting.cancelled_headline", **values)
    lost_its_rooms = lifecycle.result == CONFIRMED and schedule.unplaced is not None and not lifecycle.rooms
    if lost_its_rooms or (lifecycle.result == DENIED and lifecycle.asked_classrooms + lifecycle.asked_labs == 1):
        return translate("placements.headline_no_room", **values)
    rooms = named_rooms(lifecycle.rooms, translate)
    if rooms and lifecycle.result in translate.table("request.named_headlines"):
        return translate(f"request.named_headlines.{lifecycle.result}", rooms=rooms, **values)
    if lifecycle.result == CONFIRMED and schedule.is_split:
        return translate("request.named_headlines.confirmed", rooms=abbreviate_room_ids(lifecycle.rooms), **values)
    return translate(f"request.headlines.{lifecycle.result}", **values)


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
