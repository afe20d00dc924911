"""Describe the rooms that a request could not get and what would help, for terminals and pages."""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from typing import Final, NamedTuple

from ops.text.dates import dates_in_words, requested_times_in_words
from ops.text.meeting_times import hours_with_full_day_names, join_with_and
from ops.text.room_ranges import TO, abbreviate_room_ids
from ops.text.taken_dates import taken_dates_in_words
from ops.text.translations import Translations
from projections.rooms.domain.catalog import positions_in
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.history.booking import Booking
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.request_schedules import limited_closures
from projections.rooms.queries.room_uses import uses_in_other_terms
from projections.rooms.queries.shortfalls import BlockedRooms, Remedy, RemedyKind

BLOCKERS_MAX: Final = 4
"""The maximum number of lines for one group of rooms."""


class Blocker(NamedTuple):
    """When a room was unavailable, and who had it. `request` is None if `occupant` names no request."""

    when: str
    occupant: str
    request: int | None = None


class BlockedRow(NamedTuple):
    """A row in the table of suitable rooms. `seats` is empty if the capacity is unknown."""

    rooms: str
    seats: str
    blockers: Sequence[Blocker]


def blocked_room_rows(
    history: RequestHistory, booking: Booking, groups: Iterable[BlockedRooms], translate: Translations
) -> list[BlockedRow]:
    """Describe the rooms that a request could not get, with the dates and closures at the time of its decision."""
    if not (groups := list(groups)):
        return []
    term, seq = booking.term, booking.number
    calendar = term.calendar_at(seq)
    closures = {
        term.catalog.ids[room]: (dates_in_words(use.dated_times(calendar), translate), use.term)
        for use in uses_in_other_terms(history, term, seq)
        if use.holder is None
        for room in positions_in(use.rooms & ~term.closed_rooms_during(seq, booking.hours))
    }
    for room, closure in limited_closures(history, term.name, seq).items():
        closures.setdefault(room, (dates_in_words(closure.when, translate), ""))
    return [_blocked_room_row(group, translate, calendar, closures) for group in groups]


def _blocked_room_row(
    group: BlockedRooms, translate: Translations, calendar: TermCalendar | None, closures: Mapping[str, tuple[str, str]]
) -> BlockedRow:
    """Describe a group of rooms and what blocked them. `closures` holds dates and, if it is another, the term."""
    blockers = [
        Blocker(
            requested_times_in_words(blocker.hours, calendar, translate) or translate("reason.all_week"),
            blocker.display_label,
            blocker.request,
        )
        for blocker in group.by
    ]
    if len(blockers) > BLOCKERS_MAX:
        shown_count = BLOCKERS_MAX - 1
        blockers[shown_count:] = [Blocker("", translate("reason.more", count=len(blockers) - shown_count))]
    closure_counts = Counter(closures.get(room, ("", "")) for room in group.rooms)
    closed = [
        Blocker(
            times_text or translate("reason.all_week"),
            translate("shortfall.closed_in", term=term) if term else translate("shortfall.closed", count=count),
        )
        for (times_text, term), count in closure_counts.items()
    ]
    seats = TO.join(str(seats) for seats in sorted({min(group.seats), max(group.seats)})) if all(group.seats) else ""
    return BlockedRow(abbreviate_room_ids(group.rooms) or "", seats, blockers or closed)


def remedy_in_words(remedy: Remedy, translate: Translations) -> str:
    """Describe a remedy as one sentence."""
    if remedy.kind == RemedyKind.NEARLY_FREE:
        rooms = taken_dates_in_words(remedy.rooms[0], remedy.taken_dates, translate)
        return translate("shortfall.nearly_free", rooms=rooms)
    return translate(
        f"shortfall.{remedy.kind}",
        count=len(remedy.rooms),
        rooms=join_with_and(remedy.rooms, translate)
        if remedy.kind == RemedyKind.SEVERAL_ROOMS
        else abbreviate_room_ids(remedy.rooms),
        hours=hours_with_full_day_names(remedy.hours, translate),
        feature=remedy.feature,
        other=remedy.other,
        to=remedy.to,
    )
