"""Describe what new weekly hours did to a booking's cancelled and moved meetings."""

from collections.abc import Iterator
from functools import partial

from ops.text.dates import dates_in_words, meeting_in_words
from ops.text.translations import Translations
from projections.rooms.domain.effects import BookingEffect
from projections.rooms.domain.series import Series
from projections.rooms.domain.term_calendar import Occurrence


def exceptions_in_words(effect: BookingEffect, translate: Translations) -> Iterator[str]:
    """Yield a phrase for each exception that was carried over or dropped, and for each dropped change of room."""
    before, after, calendar = effect.old_requirements, effect.requirements, effect.calendar
    if calendar is None or not (before.hours and after.hours and effect.removed) or before.times == after.times:
        return
    old = Series.of(before, calendar)
    new = Series.of(after, calendar)
    if not new.pattern or old.pattern == new.pattern or (before.hours == after.hours and not after.series):
        return
    yield from _earlier_exceptions_in_words(old, new, translate)
    yield from _paused_days_in_words(old, new, translate)
    changed_days = [meeting.day for _, times in (*effect.removed, *effect.added) for meeting in times.occurrences()]
    for meeting in sorted(old.added & new.added):
        if min(changed_days) <= meeting.day <= max(changed_days):
            yield _exception_in_words("stays_added", translate, meeting=meeting)
    yield from _dropped_room_moves_in_words(effect, translate)


def _earlier_exceptions_in_words(old: Series, new: Series, translate: Translations) -> Iterator[str]:
    """Describe what became of each cancelled or moved meeting of the old series."""
    phrase = partial(_exception_in_words, translate=translate)
    meetings = set(new.meetings)
    was_dormant = old.dormant_cancellations
    dormant = new.dormant_cancellations
    for original, successor in old.match_exceptions_to(new).items():
        actual = old.exceptions[original]
        if original in was_dormant:
            is_unaffected = original in dormant
        else:
            is_unaffected = successor == original and (actual is None or actual in meetings)
        if is_unaffected or not old.meets_on((actual or original).day):
            continue
        if actual is None and successor is not None and successor not in meetings:
            yield phrase("stays_cancelled", meeting=successor)
        elif actual is None and original in dormant:
            yield phrase("cancellation_kept", meeting=original)
        elif actual is None:
            yield phrase("cancellation_dropped", meeting=original)
        elif actual not in meetings:
            yield phrase("move_dropped", meeting=actual)
        elif successor is None:
            yield phrase("stays_added", meeting=actual)
        elif successor != actual:
            yield phrase("stays_moved", meeting=actual, regular=successor)


def _paused_days_in_words(old: Series, new: Series, translate: Translations) -> Iterator[str]:
    """Describe the meetings that the new pattern puts within a cancelled range of days."""
    if not old.paused | old.restored:
        return
    meetings = set(new.meetings)
    cancelled = set(new.cancelled_meetings)
    restored = set(new.restored_meetings)
    changed = sorted(set(old.meetings) - set(old.irregular_meetings) - meetings)
    for meeting, successor in old.match_meetings_to(new, changed).items():
        if successor in restored and successor in meetings:
            yield _exception_in_words("stays_restored", translate, meeting=successor)
        elif successor is not None and successor in cancelled:
            yield _exception_in_words("falls_in_pause", translate, meeting=meeting, regular=successor)


def _dropped_room_moves_in_words(effect: BookingEffect, translate: Translations) -> Iterator[str]:
    """Describe the rooms that the booking used for only some meetings, and no longer uses."""
    usual_count = max(len(times.occurrences()) for _, times in effect.removed)
    new_rooms = {room for room, _ in effect.added}
    for room, times in effect.removed if effect.added else ():
        if room and room not in new_rooms and len(times.occurrences()) < usual_count:
            yield translate("effects.room_move_dropped", room=room, dates=dates_in_words(times, translate))


def _exception_in_words(key: str, translate: Translations, **meetings: Occurrence) -> str:
    texts = {name: meeting_in_words(meeting, translate) for name, meeting in meetings.items()}
    return translate(f"effects.{key}", **texts)
