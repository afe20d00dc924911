"""Internal: count the meetings and classes that a new break would cancel."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from projections.rooms.domain.effects import BookingEffect, effect_between
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.history.store import CONFIRMED, RequestHistory


class BreakPreview(NamedTuple):
    """`meeting_count` includes the ended meetings. `has_accounts` is true if any class names someone to notify."""

    meeting_count: int
    ended_count: int
    class_count: int
    has_accounts: bool


def preview_break(history: RequestHistory, term: str, calendar: TermCalendar, now: Moment) -> BreakPreview:
    """Compare a term's booked meetings with those under `calendar`, which has the new break."""
    effects = []
    end_times: list[Moment] = []
    has_accounts = False
    for booking in (*history.bookings(term, [CONFIRMED]), *history.past_bookings(term)):
        state = booking.to_state()
        effect = effect_between(state, state._replace(calendar=calendar))
        # A meeting in several rooms counts once.
        meetings = {meeting for removed in effect.removed for meeting in removed.when.occurrences()}
        if meetings:
            effects.append(effect)
            end_times += (Moment(meeting.day, meeting.end) for meeting in meetings)
            has_accounts |= bool(booking.owner or booking.requirements.instructors)
    ended_count = sum(end <= now for end in end_times)
    return BreakPreview(len(end_times), ended_count, count_classes(effects), has_accounts)


def count_classes(effects: Iterable[BookingEffect]) -> int:
    """Count a section with several bookings once. Without a section, bookings of one name may be different classes."""
    return len({(effect.faculty_id, effect.name) if effect.requirements.group else effect.key for effect in effects})
