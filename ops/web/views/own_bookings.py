"""Describe a booking to its owner or instructor. The texts name no other person, and leave out its details."""

from collections.abc import Sequence
from typing import NamedTuple

from ops.text.dates import meetings_in_words
from ops.text.effects import meeting_changes_in_words, move_in_words
from ops.text.placements import append_date_limits
from ops.text.reasons import translated_reason
from ops.text.translations import LANGUAGES, Translations, get_translations
from ops.web.views.date_fields import describe_breaks
from projections.rooms.domain.periods import Times
from projections.rooms.domain.term_rules import OWNER_REMOVED, WITHDRAWN, owner_of
from projections.rooms.history.booking import Booking, BookingStep
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.personal_bookings import PersonalBooking, is_shown_to_instructors
from projections.rooms.queries.visibility import Reader, has_reason_for_lecturer


class RequestSummary(NamedTuple):
    """A requester's booking in one line of text: its rooms, its meetings, and the breaks that they are in."""

    booking: Booking
    rooms: str
    when: str
    breaks: Sequence[str]


class TimelineEntry(NamedTuple):
    ts_us: int
    text: str
    reason: str = ""


def summarize_request(booking: Booking, translate: Translations) -> RequestSummary:
    positions = dict.fromkeys(placement.room for placement in booking.placements)
    rooms = ", ".join(booking.term.catalog_at(booking.seq).ids[position] for position in positions)
    hours = booking.hours or booking.at(0).hours
    times = booking.dated_times(Times.of(hours))
    if isinstance(booking, PersonalBooking) and (own_times := times.stored - booking.times_of_others):
        times = times._replace(stored=own_times)
    breaks = describe_breaks(times.occurrences(), booking.calendar, translate)
    return RequestSummary(booking, rooms, meetings_in_words(times, translate), breaks)


def state_key(booking: Booking) -> str:
    """Return the key of a booking's state in the translations `my_requests.states`."""
    if booking.dismissed_seq:
        return "dismissed"
    is_withdrawn = booking.rejection is not None and booking.rejection.cause in (WITHDRAWN, OWNER_REMOVED)
    return WITHDRAWN if is_withdrawn else booking.reported_state


def timeline_entries(
    history: RequestHistory, booking: Booking, reader: Reader, translate: Translations
) -> Sequence[TimelineEntry]:
    """Return what happened to a booking, oldest first, for its owner or instructor."""
    account, entries = reader.account, []
    for step in booking.timeline():
        if booking.owner == account or step.seq > booking.answered_seq > 0:
            was_listed = any(account in each.requirements.instructors for each in step)
            if booking.owner == account or (was_listed and is_shown_to_instructors(history, step)):
                text = _step_in_words(step, account, translate)
                entries.append(TimelineEntry(step.ts_us, text, _reason_in_words(step, reader, translate)))
        elif step.seq == booking.answered_seq:
            key = "booked" if booking.confirmed_seq else "not_booked"
            entries.append(TimelineEntry(step.ts_us, translate(f"my_requests.steps.{key}")))
    return entries


def _step_in_words(step: BookingStep, account: str, translate: Translations) -> str:
    is_own_change = owner_of(step.person or "") == account
    booking = step.after
    match step.kind:
        case "Reserved":
            return translate("my_requests.steps.Reserved", room=summarize_request(booking, translate).rooms)
        case "Confirmed" if booking.was_granted_at_once:
            return translate("my_requests.steps.granted")
        case "Rejected" if booking.rejection is not None:
            return translate(f"my_requests.rejections.{booking.rejection.cause}")
        case "Released" if is_own_change:
            return translate("my_requests.steps.cancelled")
        case "Corrected":
            return _correction_in_words(step, is_own_change, translate)
    return translate.table("my_requests.steps").get(step.kind) or translate("my_requests.steps.Corrected")


def _correction_in_words(step: BookingStep, is_own_change: bool, translate: Translations) -> str:
    effect = step.effect()
    phrases = list(meeting_changes_in_words(effect, translate))
    phrases += [move_in_words(move, translate) for move in effect.moved if move.to]
    if effect.unplaced is not None and not all(move.to for move in effect.moved):  # not an earlier loss
        phrases.append(append_date_limits(translate("effects.no_room"), effect.unplaced, translate))
    if not phrases:
        return translate("my_requests.steps.Corrected")
    key = "changed_by_you" if is_own_change else "changed"
    return translate(f"my_requests.steps.{key}", changes="; ".join(phrases))


def _reason_in_words(step: BookingStep, reader: Reader, translate: Translations) -> str:
    reason = reader.reason_of(step) or ""
    # The form logs this text if the lecturer writes no note.
    is_default = any(reason == get_translations(language)("my_requests.cancel_reason") for language in LANGUAGES)
    return "" if is_default else translated_reason(reason, translate)


def reason_for_owner(history: RequestHistory, step: BookingStep, translate: Translations) -> str:
    """Return the reason for a change that staff made, for the mail to the booking's owner or instructors."""
    account = step.after.account if isinstance(step.after, PersonalBooking) else step.after.owner
    return translated_reason(step.reason or "", translate) if has_reason_for_lecturer(history, step, account) else ""
