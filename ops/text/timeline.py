"""Describe the steps of a booking's timeline, for `replay --since`, `log tail`, `explain` and the pages."""

from collections.abc import Iterator
from typing import NamedTuple

from ops.text.actors import person_in_words, role_in_words
from ops.text.effects import effects_in_words, move_in_words
from ops.text.placements import schedule_in_words
from ops.text.reasons import translated_reason
from ops.text.requests import request_in_words
from ops.text.room_ranges import abbreviate_room_ids
from ops.text.translations import Translations
from projections.rooms.domain.moment import Moment
from projections.rooms.history.booking import DISMISSED, Booking, BookingStep
from projections.rooms.history.columns import CONFIRMED
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.effects import net_effect
from projections.rooms.queries.request_schedules import schedule_of_booking
from projections.rooms.queries.visibility import UNRESTRICTED, Reader


class LifecycleStep(NamedTuple):
    """One event in a request's lifecycle: its sequence number, log time and description."""

    seq: int
    ts_us: int
    sentence: str


def step_in_words(
    step: BookingStep, translate: Translations, now: Moment | None = None, *, moves_first: bool = False
) -> list[str]:
    """Return phrases for what a step changed, such as `Nogal 101 instead of Ceiba 102, October 14 to 23`.

    With `now`, they leave out the meetings that have ended by then.
    """
    had_meetings = step.before.state == CONFIRMED or step.before.past_placements
    has_meetings = step.after.state == CONFIRMED or step.after.past_placements
    if had_meetings and has_meetings:
        effect = net_effect(step, now)
        # A missing or small room may be older than this step; a room that it took away is among the moves.
        phrases = list(effects_in_words(effect._replace(unplaced=None, over_capacity=()), translate))
        if moves_first:
            moves = {move_in_words(move, translate) for move in effect.moved if move.to}
            phrases.sort(key=lambda phrase: phrase not in moves)
        return [phrase for phrase in phrases if phrase != translate("effects.stays")] or phrases
    if not (had_meetings or has_meetings):
        return [translate("request.dismissed")] if step.kind == DISMISSED else []
    # The whole booking begins or ends, so listing its meetings would only repeat its hours.
    booking = step.after if has_meetings else step.before
    text = abbreviate_room_ids(booking.term.catalog_at(booking.seq).names(sum(booking.rooms, ())))
    if booking.revision_seqs or booking.requirements.weeks or booking.requirements.schedule:
        schedule = schedule_of_booking(booking)
        text = ", ".join(filter(None, (None if schedule.is_split else text, schedule_in_words(schedule, translate))))
    key = "effects.added_all_week" if has_meetings else "effects.removed_all_week"
    return [translate(key, rooms=text or translate("effects.no_room"))]


def step_sentences(step: BookingStep, translate: Translations, now: Moment | None = None) -> list[str]:
    """Return `step_in_words` with capital letters, except where a phrase begins with the name of a room."""
    room_names = step.after.term.catalog_at(step.seq).names(sum(step.after.rooms, ()))
    phrases = step_in_words(step, translate, now)
    return [phrase if phrase.startswith(room_names) else phrase[0].upper() + phrase[1:] for phrase in phrases]


def describe_rooms_around_taken_dates(booking: Booking, translate: Translations) -> str:
    """Return a sentence with the dates of each room, for a booking that has a `completion_seq`."""
    rooms = schedule_in_words(schedule_of_booking(booking), translate)
    return f"{rooms}: {translate('story.around_taken_dates')}."


def describe_lifecycle_steps(
    history: RequestHistory,
    number: int,
    translate: Translations,
    *,
    for_registrar: bool = False,
    reader: Reader = UNRESTRICTED,
) -> Iterator[LifecycleStep]:
    """Yield the sentences of a request's timeline in order.

    `for_registrar` speaks of bookings instead of the protocol: an accepted proposal is one step.
    """
    booking = reader.view(history.booking_by_number(number))
    section = "request.steps" if for_registrar else "story"
    rooms = booking.term.catalog.names(sum(booking.proposed_rooms, ()))
    for step in booking.timeline():
        person = person_in_words(history, step.seq, translate)
        reason = translated_reason(step.reason or "", translate)
        who = person or role_in_words(history, step.actor, translate)
        why = f": {reason}" if reason else "."
        # `signed` sentences do not name who acted, so they end with the person.
        signed, others = [], []
        match step.kind:
            case "Reserved" if booking.owner:
                signed = [translate("story.request_sent", room=rooms[0])]
            case "Confirmed" if booking.owner:
                signed = [
                    translate("story.request_granted" if booking.was_granted_at_once else "story.request_approved")
                ]
            case "Rejected" if booking.rejection is not None:
                signed = [translate(f"story.request_{booking.rejection.cause}", reason=reason)]
            case "Reserved" | "Denied":
                _, classrooms, labs, is_partial, _, _, requirements = step.after.parameters
                calendar = booking.calendar_for_event(step.seq)
                requested = request_in_words(translate, classrooms, labs, requirements, calendar)
                signed = [translate(f"{section}.{'fewer' if is_partial else 'asked'}", rooms=requested)]
                if not (for_registrar and booking.confirmed_seq):
                    others = [translate("story.proposed", count=len(rooms)) if rooms else translate("story.denied")]
            case "Confirmed" if for_registrar:
                others = [translate("request.steps.booked", count=len(rooms), rooms=abbreviate_room_ids(rooms))]
            case "Confirmed" | "Rejected" | "Expired":
                signed = [translate(f"story.{step.kind.lower()}")]
            case "Corrected":
                signed = [f"{text}: {reason}" if reason else text for text in step_sentences(step, translate)]
            case "Released":
                others = [translate(f"{section}.released", who=who, why=why)]
            case "Reinstated" | "Dismissed" | "TermClosed":
                others = [translate(f"story.{step.kind.removeprefix('Term').lower()}", who=who, why=why)]
        if step.kind == "Confirmed" and booking.completion_seq:
            others.append(describe_rooms_around_taken_dates(step.after, translate))
        if person:
            signed = [translate("story.by", sentence=text.removesuffix("."), person=person) for text in signed]
        yield from (LifecycleStep(step.seq, step.ts_us, sentence) for sentence in (*signed, *others))
