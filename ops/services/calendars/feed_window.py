"""Choose the events of a feed that is too large to have them all."""

from collections.abc import Sequence
from datetime import date
from typing import Final

from ops.services.calendars.calendar_events import CalendarEvent

FEED_BYTES_MAX: Final = 1_000_000
"""Google Calendar reportedly drops events from a larger feed, without telling the subscriber."""

_DAYS_AHEAD_PER_DAY_BACK: Final = 4


def select_nearest_events(
    events: Sequence[CalendarEvent], sizes: Sequence[int], today: date, bytes_max: int
) -> list[int]:
    """Return the positions of the events around today whose sizes add up to at most `bytes_max`.

    The result has consecutive whole days, unless even one day is too large.
    """

    def priority(position: int) -> tuple[int, date, tuple[int, int]]:
        event = events[position]
        days_ahead = (event.day - today).days
        distance = days_ahead if days_ahead >= 0 else -days_ahead * _DAYS_AHEAD_PER_DAY_BACK
        return distance, event.day, event.time or (0, 0)

    selected: list[int] = []
    free_bytes = bytes_max
    for position in sorted(range(len(events)), key=priority):
        free_bytes -= sizes[position]
        if free_bytes < 0:
            whole_days = [other for other in selected if events[other].day != events[position].day]
            return whole_days or selected
        selected.append(position)
    return selected
