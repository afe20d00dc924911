"""Select a room's current and next meeting, for door signs and corridor screens."""

from collections.abc import Iterable
from datetime import date, datetime, timedelta
from typing import Final, NamedTuple, Protocol

from projections.rooms.domain.meeting_times import SLOT_MINUTES

LOOK_AHEAD: Final = timedelta(days=7)
SLOT_S: Final = 60 * SLOT_MINUTES


class TimedEntry(Protocol):
    @property
    def start(self) -> datetime: ...

    @property
    def end(self) -> datetime: ...


class NowAndNext[Entry](NamedTuple):
    """The parts of a joined room can have several meetings at once, so `now` is a list."""

    now: list[Entry]
    next: Entry | None


def now_and_next[Entry: TimedEntry](entries: Iterable[Entry], now: datetime) -> NowAndNext[Entry]:
    """Select from entries that are sorted by their start. Those after the next one are not read."""
    in_progress: list[Entry] = []
    for entry in entries:
        if entry.start > now:
            return NowAndNext(in_progress, entry if entry.start <= now + LOOK_AHEAD else None)
        if now < entry.end:
            in_progress.append(entry)
    return NowAndNext(in_progress, None)


def coming_days(today: date) -> list[date]:
    """Return the dates on which the current and the next meeting can take place."""
    return [today + timedelta(days) for days in range(LOOK_AHEAD.days + 1)]


def slot_start_s(now: datetime) -> int:
    """Return the timestamp at which the current time slot began. Meetings and days begin only between slots."""
    return int(now.timestamp()) // SLOT_S * SLOT_S
