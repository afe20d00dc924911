"""Who must hear of the events in a range of the log, and about which bookings.

A recipient is `faculty:ID`, or `owner:NAME` for a requester or an instructor. The result depends only on the log up to
the range's last event, so any web interface can continue the mail of another.
"""

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator
from itertools import chain
from typing import Final, NamedTuple

from projections.rooms.domain.effects import BookingEffect, effect_between
from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.periods import ALWAYS, NEVER, Times
from projections.rooms.domain.section_titles import with_other_titles
from projections.rooms.domain.term_rules import REQUESTER_ROLE, owner_of
from projections.rooms.events import is_operator
from projections.rooms.history.booking import Booking, BookingStep
from projections.rooms.history.columns import CLOSED, CONFIRMED, DENIED, HELD
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.class_changes import (
    NEW_BOOKING_EVENTS,
    ChangedClasses,
    ClassChange,
    is_part_of_new_booking,
    join_groups,
    may_concern_instructors,
)
from projections.rooms.queries.effects import net_effect, without_ended_meetings
from projections.rooms.queries.import_changes import section_keys_by_kind
from projections.rooms.queries.personal_bookings import is_shown_to_instructors, limited_to, personal_step
from projections.rooms.queries.replaced_meetings import changed_meetings, is_provisional

FACULTY_PREFIX: Final = "faculty:"
OWNER_PREFIX: Final = "owner:"
_INSTRUCTORS: Final = "instructors"
"""Stands for the recipients that only `ChangedClasses` can determine."""

REQUESTED: Final = "requested"
APPROVED: Final = "approved"
REJECTED: Final = "rejected"
EXPIRED: Final = "expired"
CANCELLED: Final = "cancelled"
CHANGED: Final = "changed"
HANDED_OVER: Final = "handed_over"

_CHANGE_EVENTS: Final = frozenset(("Corrected", "Released", "Reinstated", "TermClosed", "TermDated", "ImportStarted"))
"""An undo begins with `ImportStarted`, which reopens the denials that its import dismissed."""


class Notice(NamedTuple):
    """The news about one booking. `change` is the net change, and `causes` are the steps that others took.

    For an instructor, the steps have only their own meetings, and `gained` and `lost` are those that changed hands.
    """

    kind: str
    change: BookingStep
    causes: list[BookingStep]
    gained: Times = NEVER
    lost: Times = NEVER

    @property
    def is_from_term_dates(self) -> bool:
        return all(step.kind == "TermDated" for step in self.causes)


def find_notices(history: RequestHistory, first_seq: int, last_seq: int) -> dict[str, list[Notice]]:
    """Return the notices about the events `first_seq` to `last_seq`, by recipient in sorted order."""
    causes_by_booking = defaultdict[tuple[str, int], list[BookingStep]](list)
    faculty_causes = defaultdict[int, list[BookingStep]](list)
    classes = ChangedClasses(history, first_seq, last_seq)
    for seq in range(first_seq, last_seq + 1):
        for recipient, step in addressed_steps(history, seq):
            if recipient == _INSTRUCTORS:
                classes.add(step)
            elif recipient.startswith(FACULTY_PREFIX):
                faculty_causes[step.after.row].append(step)
            else:
                causes_by_booking[recipient, step.after.row].append(step)

    now = history.moment(last_seq)
    notices = defaultdict[str, list[Notice]](list)
    for (recipient, _), causes in causes_by_booking.items():
        if notice := _build_notice(causes, last_seq, now):
            notices[recipient].append(notice)
    for notice in _build_faculty_notices(history, faculty_causes, first_seq, last_seq):
        before, after = notice.change
        # A section that leaves a cross-listed class, or whose transfer is undone, returns to its own faculty.
        has_returned = len(after.names) < len(before.names) or after.row < before.row
        for faculty_id in {before.faculty_id, (after if has_returned else before).faculty_id}:
            notices[f"{FACULTY_PREFIX}{faculty_id}"].append(notice)
    for change in classes.compare():
        if notice := _build_instructor_notice(history, change, now):
            notices[f"{OWNER_PREFIX}{change.account}"].append(notice)
    return {name: sorted(notices[name], key=lambda notice: notice.change.after.row) for name in sorted(notices)}


def may_affect_notices(history: RequestHistory, seq: int) -> bool:
    """Return whether an event can cause, alter or cancel a notice. Most programs' requests cannot."""
    if (event_type := history.event_type(seq)) in _CHANGE_EVENTS:
        return not history.is_completion(seq)
    if history.has_owner(seq) or (event_type in NEW_BOOKING_EVENTS and history.is_in_term_with_instructors(seq)):
        return True
    return event_type == "Confirmed" and history.has_list_row(seq)


def addressed_steps(history: RequestHistory, seq: int) -> Iterator[tuple[str, BookingStep]]:
    """Yield the steps of event `seq` that may lead to a notice, each with its recipient."""
    if not may_affect_notices(history, seq):
        return
    event_type = history.event_type(seq)
    is_change = event_type in _CHANGE_EVENTS
    if event_type == "TermClosed":
        steps = _steps_of_term_closing(history, seq)
    elif event_type == "TermDated":
        steps = _steps_of_new_dates(history, seq)
    else:
        steps = chain(history.steps_at(seq), history.reopening_steps(seq) if is_change else ())
    for step in steps:
        booking = step.after
        if booking.owner and booking.owner != owner_of(step.person or ""):
            yield f"{OWNER_PREFIX}{booking.owner}", step
        if may_concern_instructors(history, step):
            yield _INSTRUCTORS, step
        is_new_request = event_type == "Reserved" and booking.is_pending_request
        # An import's new booking may continue one that it releases, so the range must cover the whole run.
        is_new_part = event_type == "Confirmed" and history.has_list_row(seq) and step.import_id
        is_by_others = is_change and (booking.confirmed_seq or step.amends_denial) and _is_news_to_faculty(step)
        if is_new_request or is_new_part or is_by_others:
            yield f"{FACULTY_PREFIX}{booking.faculty_id}", step


def _is_news_to_faculty(step: BookingStep) -> bool:
    if is_operator(step.actor) or is_by_instructor(step):
        return True
    # A faculty that approved a request expects its meetings. It never heard of one that was granted at once.
    return step.role == REQUESTER_ROLE and not step.after.was_granted_at_once and bool(step.effect().removed)


def is_by_instructor(step: BookingStep) -> bool:
    return step.role == REQUESTER_ROLE and owner_of(step.person or "") != step.after.owner


def _build_faculty_notices(
    history: RequestHistory, causes_by_row: dict[int, list[BookingStep]], first_seq: int, last_seq: int
) -> Iterator[Notice]:
    """Yield a notice for each changed booking, but compare those that replace each other by their meetings."""
    now = history.moment(last_seq)
    groups = {row: {row} for row in causes_by_row}
    steps = list(chain.from_iterable(causes_by_row.values()))
    former = [step.after for step in steps if step.kind == "Reinstated" or (step.kind == "Released" and step.import_id)]
    for booking in history.successors_of(former):
        if booking.number <= last_seq:
            join_groups(groups, [booking, *booking.replaced_bookings])
    for bookings in _sections_booked_anew(history, steps) if former else ():
        join_groups(groups, bookings)
    news_by_row = {row: [step for step in own if _is_news(step, first_seq)] for row, own in causes_by_row.items()}
    for rows in (sorted(group) for row, group in groups.items() if row == min(group)):
        existing = [row for row in rows if news_by_row.get(row)]
        if len(rows) > 1:  # a new part is only compared with the bookings that it replaces
            existing = [row for row in existing if causes_by_row[row][0].kind != "Confirmed"]
        if existing and len(rows) > 1:
            causes = sorted((step for row in rows for step in causes_by_row.get(row, ())), key=lambda step: step.seq)
            ended, new = [], []
            for row in rows:
                before = history.booking(row, causes[0].seq - 1)
                after = history.booking(row, last_seq)
                if after.state == CONFIRMED:
                    is_known = before.confirmed_seq and not is_provisional(before)
                    new.append(BookingStep(before if is_known else limited_to(before, NEVER), after))
                elif before.state == CONFIRMED and row in existing:
                    ended.append(BookingStep(before, after))
            if ended and new:
                causes = [step for step in causes if step.kind != "Confirmed"]
                for change in changed_meetings(ended, new, now):
                    yield Notice(CHANGED if change.after.state == CONFIRMED else CANCELLED, change, causes)
                existing = [before.row for before, _ in new if before.state == CONFIRMED and before.row in existing]
        yield from filter(None, (_build_notice(news_by_row[row], last_seq, now) for row in existing))


def _is_news(step: BookingStep, first_seq: int) -> bool:
    """A new booking is no news, nor is a replacement's temporary room, or its withdrawal if another part gets none."""
    if step.kind == "Confirmed" or is_part_of_new_booking(step, first_seq):
        return False
    return not is_provisional(step.before.at(first_seq - 1))


def _sections_booked_anew(history: RequestHistory, steps: Iterable[BookingStep]) -> Iterator[list[Booking]]:
    """Yield the bookings of each section that one import or undo both releases and books.

    No origin links them if the import took the section's row for a new one, as when it has become a lab.
    """
    steps_by_section = defaultdict[Hashable, list[BookingStep]](list)
    for step in steps:
        attribution = history.attribution(step.seq)
        run_id = step.import_id or (attribution and attribution.undone_import_id)
        if run_id and step.kind in ("Released", "Confirmed", "Reinstated"):
            for key in section_keys_by_kind(step.after):
                steps_by_section[run_id, key].append(step)
    for own in steps_by_section.values():
        if 0 < sum(step.kind == "Released" for step in own) < len(own):
            yield [step.after for step in own]


def _build_instructor_notice(history: RequestHistory, class_change: ClassChange, now: Moment) -> Notice | None:
    account, change, causes, gained, lost = class_change
    before, after = change
    causes = [personal_step(step, account) for step in causes]
    if gained or lost or before.row != after.row:
        return Notice(HANDED_OVER if gained or lost else CHANGED, change, causes, gained, lost)
    if after.state != DENIED:  # a denial also ends through the steps of other bookings
        causes = [step for step in causes if step.after.row == after.row and is_shown_to_instructors(history, step)]
    if not causes or _was_ended_by_recipient(after, causes) or not _changes_meetings(change, now):
        return None
    return Notice(CHANGED if without_ended_meetings(after.to_state(), now).meetings else CANCELLED, change, causes)


def _was_ended_by_recipient(booking: Booking, causes: list[BookingStep]) -> bool:
    return max(booking.ended_seq, booking.cancelled_seq) > causes[-1].seq


def _changes_meetings(change: BookingStep, now: Moment) -> bool:
    effects = (compare(change, now) for compare in (net_effect, effect_of_new_dates))
    return any(effect.removed or effect.added or effect.moved for effect in effects)


def _steps_of_term_closing(history: RequestHistory, seq: int) -> Iterator[BookingStep]:
    """Yield a step for each booking that loses meetings. A term usually closes after its last one."""
    for term in history.terms.values():
        if term.closed_seq == seq:
            bookings = history.bookings(term.name, [CLOSED, DENIED])
            yield from (booking.step_at(seq) for booking in bookings if booking.dropped_times)


def _steps_of_new_dates(history: RequestHistory, seq: int) -> Iterator[BookingStep]:
    """Yield a step for each booking whose meetings change with its term's dates."""
    [term] = (term for term in history.terms.values() if seq in term.date_change_seqs)
    if term.calendar_at(seq - 1) is None:
        return
    differs_by_hours: dict[Hours, bool] = {}  # thousands of bookings share a few times
    for booking in history.bookings(term.name):
        step = booking.step_at(seq)
        if step.after.state not in (CONFIRMED, DENIED):
            continue
        hours = step.after.hours
        if step.before.hours != hours:  # a denied request gets other stored times, so that it can keep its dates
            old = step.before.dated_times(Times.of(step.before.hours))
            if old.occurrences() != step.after.dated_times(Times.of(hours)).occurrences():
                yield step
            continue
        if hours not in differs_by_hours:
            old = step.before.dated_times(Times.of(hours))
            new = step.after.dated_times(Times.of(hours))
            # After an exchange, a class may meet at the same times, but in the room of another weekday.
            differs_by_hours[hours] = old.occurrences() != new.occurrences() or old.times != new.times
        if differs_by_hours[hours]:
            yield step


def effect_of_new_dates(change: BookingStep, now: Moment) -> BookingEffect:
    """Return the upcoming meetings that new dates of the term added or removed, which `net_effect` leaves out."""
    old = change.before.to_state()
    new = old if old.calendar is None else old._replace(calendar=change.after.calendar)
    return effect_between(without_ended_meetings(old, now), without_ended_meetings(new, now))


def _build_notice(causes: list[BookingStep], last_seq: int, now: Moment) -> Notice | None:
    after = causes[0].after.at(last_seq)
    if after.is_pending_request:
        return Notice(REQUESTED, BookingStep(causes[0].before, after), causes)
    # A request that is no longer pending needs no answer.
    causes = [step for step in causes if step.kind != "Reserved"]
    if not causes or _was_ended_by_recipient(after, causes):
        return None
    change = BookingStep(causes[0].before, after)
    if change.amends_denial:  # only a person's view of a denied class has meetings
        change = BookingStep(limited_to(change.before, ALWAYS), limited_to(after, ALWAYS))
    kind = _classify_change(change, now)
    return None if kind is None else Notice(kind, change, causes)


def _classify_change(change: BookingStep, now: Moment) -> str | None:
    """Return the kind of notice for a net change, or None if it leaves the upcoming meetings as they were."""
    before, after = change
    if not without_ended_meetings(after.to_state(), now).meetings:
        if not without_ended_meetings(before.to_state(), now).meetings:
            return None
        if after.confirmed_seq:
            return CANCELLED
        return EXPIRED if after.step_at(after.ended_seq).kind == "Expired" else REJECTED
    if before.state == HELD:
        return APPROVED
    return CHANGED if is_visible(net_effect(change, now)) or is_visible(effect_of_new_dates(change, now)) else None


def is_visible(effect: BookingEffect) -> bool:
    """Return whether people would notice an effect. An import also updates fields that only record a booking's row."""
    # The first import after an upgrade adds the other titles of all cross-listed classes, which changes no class.
    old = with_other_titles(effect.old_requirements, "")
    new = with_other_titles(effect.requirements, "")
    has_new_values = (old.seats, old.name, old.needs, old.details) != (new.seats, new.name, new.needs, new.details)
    return bool(effect.removed or effect.added or effect.moved) or has_new_values
