"""Describe the effect of an operation on a booking in the user's language."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from ops.text.amendments import describe_times_by_pattern, detail_changes_in_words, enrollment_changes_in_words
from ops.text.dates import date_in_words
from ops.text.instructors import handover_in_words
from ops.text.meeting_times import join_with_and
from ops.text.placements import append_date_limits
from ops.text.questions import list_note_change_in_words
from ops.text.room_ranges import abbreviate_room_ids
from ops.text.series_exceptions import exceptions_in_words
from ops.text.translations import Translations
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.effects import BookingEffect, Meetings, RoomChange
from projections.rooms.domain.term_calendar import Occurrence

_NAMED_DAYS_MAX: Final = 3


def effects_in_words(effect: BookingEffect, translate: Translations) -> Iterator[str]:
    """Yield a phrase for each group of meetings that changes, for changed values, and for remaining problems."""
    yield from schedule_changes_in_words(effect, translate)
    yield from (move_in_words(move, translate) for move in effect.moved if move.to)
    lost_rooms = [move for move in effect.moved if not move.to]
    if effect.unplaced is not None:
        yield append_date_limits(translate("effects.no_room"), effect.unplaced, translate)
        lost_rooms = [move for move in lost_rooms if move.when.times - effect.unplaced.times]
    elif not (effect.moved or effect.added or effect.removed):
        list_note_change = list_note_change_in_words(effect.old_requirements, effect.requirements, translate)
        yield list_note_change or translate("effects.stays")
    yield from (
        append_date_limits(translate("effects.leaves", room=move.room), move.when, translate) for move in lost_rooms
    )
    if effect.over_capacity:
        yield crowding_in_words(effect, translate)


def crowding_in_words(effect: BookingEffect, translate: Translations) -> str:
    """Name the rooms that are too small afterwards and, for a headcount, the people without a seat."""
    key = "effects.unseated" if effect.unseated else "effects.too_small"
    return translate(key, rooms=abbreviate_room_ids(effect.over_capacity), count=effect.unseated)


def effect_sentences(effect: BookingEffect, translate: Translations) -> list[str]:
    """Return `effects_in_words` as sentences."""
    phrases = list(effects_in_words(effect, translate))
    phrases = [phrase for phrase in phrases if phrase != translate("effects.stays")] or phrases
    room_names = tuple(move.to for move in effect.moved if move.to)  # their spelling must not change
    return [f"{phrase if phrase.startswith(room_names) else phrase[0].upper() + phrase[1:]}." for phrase in phrases]


def schedule_changes_in_words(effect: BookingEffect, translate: Translations) -> Iterator[str]:
    """Yield the phrases for the past, for changed values, and for the meetings that are removed or added."""
    yield from altered_past_in_words(effect.past, translate)
    yield from enrollment_changes_in_words(effect.old_requirements, effect.requirements, translate)
    yield from detail_changes_in_words(effect.old_requirements, effect.requirements, translate)
    yield from handover_in_words(effect.old_requirements, effect.requirements, effect.calendar, translate)
    yield from meeting_changes_in_words(effect, translate)


def altered_past_in_words(meetings: Sequence[Occurrence], translate: Translations) -> Iterator[str]:
    """Yield a phrase that names the ended meetings that a change alters, if there are any."""
    if meetings:
        yield translate("effects.past", days=meeting_days_in_words(meetings, translate))


def meeting_days_in_words(meetings: Sequence[Occurrence], translate: Translations) -> str:
    """Name the days of some meetings: `October 7 and October 14`, or `9 days from October 7 to November 4`."""
    distinct_days = sorted({meeting.day for meeting in meetings})
    days = [date_in_words(day, translate) for day in distinct_days]
    if len(days) <= _NAMED_DAYS_MAX:
        return join_with_and(days, translate)
    return translate("effects.many_days", number=len(days), first=days[0], last=days[-1])


def meeting_changes_in_words(effect: BookingEffect, translate: Translations) -> Iterator[str]:
    """Yield the phrases for the meetings that are removed or added, and for what happens to their exceptions."""
    yield from _meetings_in_words("removed", effect.removed, translate)
    yield from _meetings_in_words("added", effect.added, translate)
    yield from exceptions_in_words(effect, translate)


def move_in_words(move: RoomChange, translate: Translations) -> str:
    """Describe a move into a room: `PLB 102 instead of PLB 218, October 12 to 23`."""
    key = "effects.instead" if move.room else "effects.gets"
    return append_date_limits(translate(key, to=move.to, room=move.room), move.when, translate)


def _meetings_in_words(change: str, meetings: Iterable[Meetings], translate: Translations) -> Iterator[str]:
    rooms_by_times = defaultdict[DatedTimes, list[str]](list)
    for room, dated_times in meetings:
        rooms_by_times[dated_times] += [room] if room else []
    for dated_times, rooms in rooms_by_times.items():
        if not dated_times.hours:
            text = translate(
                f"effects.{change}_all_week", rooms=abbreviate_room_ids(rooms) or translate("effects.no_room")
            )
            yield append_date_limits(text, dated_times, translate)
            continue
        place = (
            translate("effects.in_rooms", rooms=abbreviate_room_ids(rooms))
            if rooms
            else translate("effects.without_room")
        )
        yield from (
            translate(f"effects.{change}", place=place, times=times)
            for times in describe_times_by_pattern(dated_times, translate)
        )
