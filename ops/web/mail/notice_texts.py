"""Say what happened to a booking, to which meetings, why, and what to do."""

from collections.abc import Iterator, Sequence
from typing import Any, Final

from ops.services.calendars.class_chains import is_short_booking
from ops.text.actors import person_in_words, role_in_words
from ops.text.amendments import summarize_meetings
from ops.text.breaks import describe_exchange_changes
from ops.text.class_links import class_link_in_words
from ops.text.dates import booked_times_in_words, date_range_in_words, meeting_in_words, timestamp_in_words
from ops.text.effects import effect_sentences, meeting_changes_in_words
from ops.text.placements import placements_in_words
from ops.text.reasons import translated_reason
from ops.text.room_ranges import abbreviate_room_ids
from ops.text.translations import Translations
from ops.web.views.own_bookings import reason_for_owner
from projections.rooms.domain.catalog import positions_in
from projections.rooms.domain.dated_times import RoomPlacement
from projections.rooms.domain.effects import BookingEffect, BookingState, Meetings
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.periods import NEVER, Times
from projections.rooms.domain.term_rules import BEGUN, ROOM_CLOSED, find_break
from projections.rooms.history.booking import DISMISSED, Booking, BookingStep
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries import notices
from projections.rooms.queries.effects import net_effect, without_ended_meetings
from projections.rooms.queries.notices import Notice

_OWNER_TEXTS: Final = {
    notices.APPROVED: "my_requests.steps.Confirmed",
    notices.REJECTED: "my_requests.rejections.declined",
    notices.EXPIRED: "mail.what.expired",
    notices.CANCELLED: "my_requests.steps.Released",
}


def describe_notice(
    history: RequestHistory, notice: Notice, now: Moment, translate: Translations, *, is_personal: bool
) -> list[str]:
    """Return the lines about one booking. `is_personal` means that its requester or instructor reads them."""
    if notice.kind == notices.HANDED_OVER:
        return _describe_handover(notice, now, translate)
    before, after = notice.change
    has_ended = notice.kind in (notices.REJECTED, notices.EXPIRED, notices.CANCELLED)
    when, rooms = _times_and_rooms(before if has_ended else after, now, translate)
    lines = [name_with_title(after), translate("mail.when", when=when, term=after.term.name)]
    if not is_personal and (class_link := class_link_in_words(after, translate)):
        lines.append(class_link)

    is_replacement = before.row != after.row  # it may have only a part of the old booking's meetings
    if notice.kind == notices.CHANGED and not is_replacement:
        lines += _describe_all_rooms(after, now, translate)
        lines += _describe_change(notice.change, now, translate, is_personal=is_personal)
    else:
        room_lines = _describe_all_rooms(before if has_ended else after, now, translate)
        if after.completion_seq and not has_ended:
            coming_times = without_ended_meetings(after.to_state(), now).meetings
            room_lines = _describe_rooms_by_date(after, coming_times, translate)
        lines += room_lines or [translate("mail.where", rooms=rooms)]
    if notice.kind == notices.APPROVED and after.revision_seqs:
        change = BookingStep(after.at(after.confirmed_seq), after)
        lines += _describe_change(change, now, translate, is_personal=is_personal)
    if is_replacement:
        when, rooms = _times_and_rooms(before, now, translate)
        lines.append(translate("mail.what.replaced", when=when, rooms=rooms))
    if not (is_replacement and is_personal):
        lines += _describe_cause(history, notice, translate, is_personal=is_personal)
    if notice.kind == notices.REQUESTED:
        lines += _describe_request(after, translate)
    elif notice.kind in (notices.REJECTED, notices.EXPIRED):
        lines.append(translate("mail.next.request_again"))
    elif loses_room(notice, now):
        lines.append(
            translate("mail.next.ask_for_room" if is_personal else "mail.next.find_room", faculty=after.faculty)
        )
    elif is_personal and notice.kind != notices.APPROVED and not notice.is_from_term_dates:
        lines.append(translate("mail.next.contact", faculty=after.faculty))
    return lines


def name_with_title(booking: Booking) -> str:
    """Add the title to the name of a short booking, because an exam has the same name as its class."""
    title = " ".join(booking.requirements.title.split())  # a subject cannot have line breaks
    if is_short_booking(booking) and title not in booking.full_name:
        return f"{booking.full_name} ({title})"
    return booking.full_name


def _describe_all_rooms(booking: Booking, now: Moment, translate: Translations) -> list[str]:
    """List the rooms of a short booking or of one in several rooms, because a change does not name those that stay."""
    may_be_exam = is_short_booking(booking) and not booking.owner
    if not (may_be_exam or booking.headcount or booking.room_count > 1):
        return []
    state = without_ended_meetings(booking.to_state(), now)
    times_by_rooms = _group_meetings_by_rooms(state)
    lines = []
    for rooms, times in times_by_rooms.items():
        if rooms:
            line = translate("mail.where", rooms=", ".join(rooms))
            if len(times_by_rooms) > 1:
                line += f" ({booked_times_in_words(state.dated_times(times), translate)})"
            lines.append(line)
    return lines


def _describe_rooms_by_date(booking: Booking, times: Times, translate: Translations) -> list[str]:
    """List the rooms of the meetings at `times`, and those without one. No other notice names a new booking's."""
    state = booking.to_state()
    times_by_room = state.rooms_during(times)
    placements = [RoomPlacement(room.id, state.dated_times(each)) for room, each in times_by_room.items()]
    unplaced = state.dated_times(times & booking.unplaced_times)
    phrases = placements_in_words(placements, unplaced if unplaced.times else None, translate)
    return [translate("mail.where", rooms=phrase) for phrase in phrases]


def _group_meetings_by_rooms(state: BookingState) -> dict[tuple[str, ...], Times]:
    groups: dict[tuple[str, ...], Times] = {(): state.meetings}
    for room, room_times in state.rooms_during(state.meetings).items():
        with_room = {(*rooms, room.id): times & room_times for rooms, times in groups.items()}
        without_room = {rooms: times - room_times for rooms, times in groups.items()}
        groups = {rooms: times for rooms, times in (with_room | without_room).items() if times}
    return groups


def _times_and_rooms(booking: Booking, now: Moment, translate: Translations) -> tuple[str, str]:
    state = without_ended_meetings(booking.to_state(), now)
    rooms = abbreviate_room_ids([room.id for room in state.rooms_during(state.meetings)])
    return booked_times_in_words(state.dated_times(state.meetings), translate), rooms or translate("effects.no_room")


def _describe_handover(notice: Notice, now: Moment, translate: Translations) -> list[str]:
    """Return the lines for an instructor. They omit the reason, which is often about a colleague."""
    before, after = notice.change
    lines = [name_with_title(after)]
    if notice.lost:
        when = booked_times_in_words(after.dated_times(notice.lost), translate)
        if before.hours != after.hours and not without_ended_meetings(after.to_state(), now).meetings:
            when, _ = _times_and_rooms(before, now, translate)  # the instructor never had the new times
        lines.append(translate("mail.what.no_longer_teaches", when=when, term=after.term.name))
    if notice.gained:
        when = booked_times_in_words(after.dated_times(notice.gained), translate)
        rooms = abbreviate_room_ids([room.id for room in after.to_state().rooms_during(notice.gained)])
        lines.append(translate("mail.what.now_teaches", when=when, term=after.term.name))
        if after.completion_seq:
            lines += _describe_rooms_by_date(after, notice.gained, translate)
        else:
            lines.append(translate("mail.where", rooms=rooms or translate("effects.no_room")))
    # The meetings that the instructor keeps may have changed too.
    if all(without_ended_meetings(booking.to_state(), now).meetings for booking in (before, after)):
        handed_over = notice.gained | notice.lost
        if changes := list(_describe_change(notice.change, now, translate, is_personal=True, omit=handed_over)):
            lines += changes
            lines += [line for line in _describe_all_rooms(after, now, translate) if line not in lines]
    return [*lines, translate("mail.next.contact", faculty=after.faculty)]


def loses_room(notice: Notice, now: Moment) -> bool:
    """Return whether the change itself leaves a meeting without a room."""
    if notice.kind != notices.CHANGED:
        return False
    effect = net_effect(notice.change, now)
    new_rooms = [move.to for move in effect.moved] + [meetings.room for meetings in effect.added]
    return effect.unplaced is not None and None in new_rooms


def describe_term_dates(change: BookingStep, translate: Translations) -> Iterator[str]:
    """Yield a phrase for each break or exchange that was added or removed, and for a new first or last day."""
    old, new, term = change.before.calendar, change.after.calendar, change.after.term.name
    if old is None or new is None:
        return
    old_breaks = {(each.first, each.last, each.name) for each in old.breaks}
    new_breaks = {(each.first, each.last, each.name) for each in new.breaks}
    for key, breaks in (("break", new_breaks - old_breaks), ("no_break", old_breaks - new_breaks)):
        for first, last, name in sorted(breaks):
            yield translate(f"mail.dates.{key}", name=name, days=date_range_in_words(first, last, translate))
    yield from describe_exchange_changes(old, new, translate)
    if (old.first, old.last) != (new.first, new.last):
        yield translate("mail.dates.term", term=term, days=date_range_in_words(new.first, new.last, translate))


def _describe_request(booking: Booking, translate: Translations) -> Iterator[str]:
    if note := dict(booking.requirements.details).get("note"):
        yield translate("mail.note", note=note)
    if term_break := find_break(booking.requirements, booking.calendar):
        yield translate("mail.in_break", name=term_break.name)
    yield translate("mail.next.answer", time=timestamp_in_words(booking.deadline_us, translate))


def _describe_change(
    change: BookingStep, now: Moment, translate: Translations, *, is_personal: bool, omit: Times = NEVER
) -> Iterator[str]:
    """Yield a sentence for each change. Meetings in `omit` do not count as removed or added."""
    for phrase in meeting_changes_in_words(notices.effect_of_new_dates(change, now), translate):
        yield f"{phrase[0].upper()}{phrase[1:]}."

    effect = net_effect(change, now)
    unplaced_times = NEVER if effect.unplaced is None else effect.unplaced.times
    lost_rooms = [move for move in effect.moved if not move.to and not move.when.times - unplaced_times]
    rest = effect._replace(
        moved=[move for move in effect.moved if move not in lost_rooms],
        unplaced=None,
        over_capacity=effect.over_capacity if effect.unseated else (),
    )
    if omit:
        rest = rest._replace(removed=_meetings_outside(rest.removed, omit), added=_meetings_outside(rest.added, omit))
    if is_personal:  # details and accounts are for staff
        staff_fields: dict[str, Any] = {"details": (), "accounts": (), "assignments": ()}
        rest = rest._replace(
            old_requirements=rest.old_requirements._replace(**staff_fields),
            requirements=rest.requirements._replace(**staff_fields),
        )
    if notices.is_visible(rest):
        yield from effect_sentences(rest, translate)
    if closed := _closed_rooms(change.after, rest):
        yield translate("mail.closed", rooms=abbreviate_room_ids(closed), count=len(closed))

    if effect.unplaced is not None:
        meetings = effect.unplaced.occurrences()
        when = (
            meeting_in_words(meetings[0], translate)
            if len(meetings) == 1
            else summarize_meetings(effect.unplaced, translate)
        )
        text = translate("mail.no_room_on" if when else "mail.no_room", name=change.after.full_name, when=when)
        if closed := _closed_rooms(change.after, effect._replace(moved=lost_rooms)):
            text += translate("mail.because_closed", rooms=abbreviate_room_ids(closed), count=len(closed))
        yield f"{text}."


def _meetings_outside(groups: Sequence[Meetings], times: Times) -> list[Meetings]:
    return [Meetings(room, when._replace(stored=when.stored - times)) for room, when in groups if when.times - times]


def _closed_rooms(booking: Booking, effect: BookingEffect) -> list[str]:
    """Return the rooms that a booking leaves at times when they are closed."""
    closures = booking.term.closures_at(booking.seq)
    catalog = booking.term.catalog_at(booking.seq)
    closed = set()
    for room, _, when in effect.moved:
        if room is not None and room in catalog.ids:
            parts = positions_in(catalog.bits[catalog.ids.index(room)])
            if any(closures.get(part, NEVER).overlaps(when.times) for part in parts):
                closed.add(room)
    return sorted(closed)


def _describe_cause(
    history: RequestHistory, notice: Notice, translate: Translations, *, is_personal: bool
) -> list[str]:
    """Return the lines that say who did it and why. A lecturer learns no more of other people than on their pages."""
    cause, rejection = notice.causes[0 if notice.kind == notices.APPROVED else -1], notice.change.after.rejection
    lines = []
    if cause.kind == "TermClosed":
        lines.append(translate("mail.what.term_closed"))
    elif rejection is not None and rejection.cause in (ROOM_CLOSED, BEGUN):
        lines.append(translate("mail.what.room_closed" if rejection.cause == ROOM_CLOSED else "mail.what.begun"))
    elif not is_personal:
        # The message describes the net change of all its causes, so the last author alone would mislead.
        authors = dict.fromkeys(
            person_in_words(history, step.seq, translate) or role_in_words(history, step.actor, translate)
            for step in (notice.causes if notice.kind == notices.CHANGED else [cause])
        )
        lines.append(translate(f"mail.what.{notice.kind}", who=", ".join(authors)))
    elif notices.is_by_instructor(cause):
        lines.append(translate("mail.what.by_instructor"))
    elif cause.kind == DISMISSED:
        lines.append(translate("mail.what.dismissed"))
    elif notice.kind != notices.CHANGED:
        lines.append(translate(_OWNER_TEXTS[notice.kind]))

    if is_personal:
        reasons = [reason_for_owner(history, step, translate) for step in notice.causes]
    else:
        reasons = [translated_reason(step.reason or "", translate) for step in notice.causes]
    return lines + [translate("mail.reason", reason=reason) for reason in dict.fromkeys(reasons) if reason]
