"""Turn the notices of a range of events into one message for each recipient."""

from __future__ import annotations

from typing import Final

from nodes.config.mail import MailConfig, is_mail_address
from ops.text.actors import person_in_words, role_in_words
from ops.text.effects import meeting_changes_in_words
from ops.text.placements import append_date_limits, booked_times_in_words
from ops.text.reasons import translated_reason
from ops.text.room_ranges import abbreviate_room_ids
from ops.text.timeline import step_sentences
from ops.text.translations import Translations, get_translations
from ops.web.mail.relay import Draft
from ops.web.rooms.views.links import request_url
from ops.web.rooms.views.own_bookings import reason_for_owner
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.term_rules import BEGUN, ROOM_CLOSED
from projections.rooms.history.booking import BookingStep
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries import notices
from projections.rooms.queries.effects import net_effect, without_ended_meetings
from projections.rooms.queries.notices import FACULTY_PREFIX, OWNER_PREFIX, Notice

BOOKINGS_MAX: Final = 20
"""The number of bookings that a message describes."""

_OWNER_TEXTS: Final = {
    notices.APPROVED: "my_requests.steps.Confirmed",
    notices.REJECTED: "my_requests.rejections.declined",
    notices.EXPIRED: "mail.what.expired",
    notices.CANCELLED: "my_requests.steps.Released",
}


def draft_messages(history: RequestHistory, config: MailConfig, first_seq: int, last_seq: int) -> dict[str, Draft]:
    """Return the messages about a range of events, by recipient in sorted order."""
    translate, now = get_translations(config.language), history.moment(last_seq)
    drafts = {}
    for recipient, recipient_notices in notices.find_notices(history, first_seq, last_seq).items():
        if recipient.startswith(FACULTY_PREFIX):
            faculty_id = int(recipient.removeprefix(FACULTY_PREFIX))
            if faculty_id not in config.faculties:
                continue
            address: str | None = config.faculties[faculty_id]
            footer = translate("mail.for_faculty", faculty=history.faculties[faculty_id])
            list_path = f"/solicitudes?facultad={faculty_id}"
        else:
            address = _address_of_owner(recipient.removeprefix(OWNER_PREFIX), config.domain)
            footer = translate("mail.for_owner")
            list_path = "/solicitudes"  # a requester sees only their own

        # Requests come first, because they need an answer.
        recipient_notices.sort(key=lambda notice: notice.kind != notices.REQUESTED)
        paragraphs = []
        for notice in recipient_notices[:BOOKINGS_MAX]:
            lines = _describe_notice(notice, now, translate)
            lines += _describe_cause(history, notice, translate, is_owner=recipient.startswith(OWNER_PREFIX))
            paragraphs.append("\n".join([*lines, config.url + request_url(notice.change.after.number)]))
        if (omitted := len(recipient_notices) - BOOKINGS_MAX) > 0:
            paragraphs.append(f"{translate('mail.more', count=omitted)}\n{config.url}{list_path}")
        body = "\n\n".join([*paragraphs, f"-- \n{footer}\n"])
        drafts[recipient] = Draft(address, _subject_of(recipient_notices, translate), body)
    return drafts


def _address_of_owner(owner: str, domain: str | None) -> str | None:
    address = owner if "@" in owner or domain is None else f"{owner}@{domain}"
    return address if is_mail_address(address) else None


def _subject_of(recipient_notices: list[Notice], translate: Translations) -> str:
    kinds = {notice.kind for notice in recipient_notices}
    kind = kinds.pop() if len(kinds) == 1 else "mixed"
    name = recipient_notices[0].change.after.full_name
    return translate(f"mail.subject.{kind}", count=len(recipient_notices), name=name)


def _describe_notice(notice: Notice, now: Moment, translate: Translations) -> list[str]:
    """Return the lines that name a booking and its upcoming meetings, and what happened to them."""
    before, after = notice.change
    has_ended = notice.kind in (notices.REJECTED, notices.EXPIRED, notices.CANCELLED)
    state = without_ended_meetings((before if has_ended else after).to_state(), now)
    when = booked_times_in_words(state.dated_times(state.meetings), translate)
    rooms = abbreviate_room_ids([room.id for room in state.rooms_during(state.meetings)])
    lines = [after.full_name, translate("mail.when", when=when, term=after.term.name)]

    if notice.kind == notices.CHANGED:
        phrases = meeting_changes_in_words(notices.effect_of_new_dates(notice.change, now), translate)
        lines += [phrase[0].upper() + phrase[1:] for phrase in phrases]
        effect = net_effect(notice.change, now)
        if notices.is_visible(effect):
            lines += step_sentences(notice.change, translate, now)
        if effect.unplaced is not None:
            no_room = append_date_limits(translate("effects.no_room"), effect.unplaced, translate)
            lines.append(translate("mail.where", rooms=no_room))
    else:
        lines.append(translate("mail.where", rooms=rooms or translate("effects.no_room")))
    if notice.kind == notices.APPROVED and after.revision_seqs:
        lines += step_sentences(BookingStep(after.at(after.confirmed_seq), after), translate, now)
    return lines


def _describe_cause(history: RequestHistory, notice: Notice, translate: Translations, *, is_owner: bool) -> list[str]:
    """Return the lines that say who did it and why. An owner learns no more of other people than on their pages."""
    cause, rejection = notice.causes[0 if notice.kind == notices.APPROVED else -1], notice.change.after.rejection
    lines = []
    if cause.kind == "TermClosed":
        lines.append(translate("mail.what.term_closed"))
    elif rejection is not None and rejection.cause in (ROOM_CLOSED, BEGUN):
        lines.append(translate("mail.what.room_closed" if rejection.cause == ROOM_CLOSED else "mail.what.begun"))
    elif not is_owner:
        who = person_in_words(history, cause.seq, translate) or role_in_words(history, cause.actor, translate)
        lines.append(translate(f"mail.what.{notice.kind}", who=who))
    elif notice.kind != notices.CHANGED:
        lines.append(translate(_OWNER_TEXTS[notice.kind]))

    if is_owner:
        reasons = [reason_for_owner(history, step, translate) for step in notice.causes]
    else:
        reasons = [translated_reason(step.reason or "", translate) for step in notice.causes]
    return lines + [translate("mail.reason", reason=reason) for reason in dict.fromkeys(reasons) if reason]
