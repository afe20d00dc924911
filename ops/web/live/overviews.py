"""Share the start page's overviews between viewers, and refresh open pages when the hour changes."""

import asyncio
import time
from collections.abc import Callable, Sequence
from datetime import date
from functools import lru_cache, partial
from typing import Final

from nodes.config.cluster import ClusterConfig
from nodes.rooms.configured_machine import configured_calendars
from ops.config.catalog_file import configured_catalog
from ops.web.live_updates import LiveUpdateHub
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.availability import Availability, DayAvailability
from projections.rooms.queries.dated_schedule import ScheduledMeeting
from projections.rooms.queries.day_events import events_on
from projections.rooms.queries.overview import Overview, empty_overview, overview_of

CACHED: Final = 16
_QUARTER_S: Final = 15 * 60
"""Every time zone's hour begins on a quarter of an hour in UTC."""


class OverviewCache:
    """Compute each overview only after new events, and for open pages at most once per frame of live updates.

    An open page's refresh may miss events of the current frame. That frame announces them, so it refreshes again.
    """

    def __init__(self, history: RequestHistory, config: ClusterConfig) -> None:
        self._history = history
        self._catalog = configured_catalog(config)
        self._calendars = configured_calendars(config)
        self._cached_seq = history.seq
        self._cached_frame_cursor: str | None = None
        self._cached_overview = lru_cache(CACHED)(self._compute_overview)
        self._cached_events = lru_cache(1)(partial(events_on, history))
        self.day: Callable[[Availability, date], DayAvailability] = lru_cache(CACHED)(Availability.free_rooms_on)

    def get(self, term: str, today: date, frame: str | None = None, minute: int = 0) -> Overview:
        """Return a term's overview, which is empty if the term is not in the log yet.

        A refresh passes the current `frame` of live updates. Without one, the overview includes every event, so that
        users see their own last action.
        """
        self._drop_outdated(frame)
        return self._cached_overview(term, today, minute)

    def events(self, today: date, frame: str | None = None) -> Sequence[ScheduledMeeting]:
        """Return the day's meetings that are not weekly classes. `frame` is as for `get`."""
        self._drop_outdated(frame)
        return self._cached_events(today)

    def _drop_outdated(self, frame: str | None) -> None:
        if self._cached_seq != self._history.seq and (frame is None or frame != self._cached_frame_cursor):
            self._cached_overview.cache_clear()
            self._cached_events.cache_clear()
            self._cached_seq, self._cached_frame_cursor = self._history.seq, frame

    def _compute_overview(self, term: str, today: date, minute: int) -> Overview:
        if term in self._history.terms:
            return overview_of(self._history, term, today, minute)
        return empty_overview(term, Availability(self._catalog, self._calendars.get(term)), today)


async def publish_hourly_ticks(hub: LiveUpdateHub) -> None:
    """Publish `clock/` whenever an hour may have begun, until cancelled."""
    while True:
        await asyncio.sleep(_QUARTER_S - time.time() % _QUARTER_S)
        hub.publish({"about": "clock/"})
