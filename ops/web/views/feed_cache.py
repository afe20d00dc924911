"""Compute calendar feeds in worker processes, and cache them, since all subscribers fetch the same change."""

from collections.abc import Callable, Sequence
from datetime import date
from functools import partial
from hashlib import sha256
from importlib import import_module
from typing import Final

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response

from ops.cluster.grants.model import AccessGrant
from ops.config.time_zone import is_zone_unknown, today, zone_name
from ops.services.calendars.calendar_sections import TermSections, personal_feed_bookings, select_feed_sections
from ops.web.conditional_requests import matches_etag, revalidation_headers
from ops.web.forked_workers import ForkedWorkerPool
from ops.web.server import translations_for
from projections.rooms.directory.grants import PERSON
from projections.rooms.history.store import RequestHistory
lazy from ops.services.calendars.calendar_files import render_feed_calendar

MEDIA_TYPE: Final = "text/calendar"
_TAGS_MAX: Final = 4_096
_CONTENTS_MAX: Final = 16
_UNFORKED_BOOKINGS_MAX: Final = 40


class FeedCache:
    """The ETags and contents of recently fetched feeds. Use it only from the event loop's thread."""

    def __init__(self, history: RequestHistory, university: str = "") -> None:
        self._history = history
        self._university = university
        self._cached_etags: dict[tuple[str, str, date, int], str] = {}
        self._contents_by_etag: dict[str, bytes] = {}

    async def entity_tag(self, feed: AccessGrant, workers: ForkedWorkerPool) -> str:
        """Return a feed's current ETag. It is derived from the input, so an unchanged feed need not be written."""
        day = today()  # a closed term leaves the feeds without an event
        if (cached_tag := self._cached_etags.get((feed.subject, feed.name, day, self._history.seq))) is not None:
            return cached_tag
        seq, tag = await self._run(self._compute_etag, feed, workers)
        _store_with_eviction(self._cached_etags, (feed.subject, feed.name, day, seq), tag, _TAGS_MAX)
        return tag

    async def get_etag_and_content(self, feed: AccessGrant, tag: str, workers: ForkedWorkerPool) -> tuple[str, bytes]:
        """Return the ETag and content of a feed that had the ETag `tag` just now."""
        for current_tag in (tag, limited_feed_tag(tag)):
            if current_tag in self._contents_by_etag:
                return current_tag, self._contents_by_etag[current_tag]
        preload_calendar_library()
        tag, content = await self._run(self._render_feed, feed, workers)
        _store_with_eviction(self._contents_by_etag, tag, content, _CONTENTS_MAX)
        return tag, content

    async def _run[Value](
        self, job: Callable[[AccessGrant], Value], feed: AccessGrant, workers: ForkedWorkerPool
    ) -> Value:
        # Forking takes several times as long as writing one lecturer's feed.
        if feed.subject == PERSON and len(personal_feed_bookings(self._history, feed.name)) <= _UNFORKED_BOOKINGS_MAX:
            return job(feed)
        return await workers.call(partial(job, feed))

    def _compute_etag(self, feed: AccessGrant) -> tuple[int, str]:
        terms = select_feed_sections(self._history, feed.subject, feed.name)
        return self._history.seq, _entity_tag(terms, feed.name, self._university)

    def _render_feed(self, feed: AccessGrant) -> tuple[str, bytes]:
        terms = select_feed_sections(self._history, feed.subject, feed.name)
        subject = "Aulario" if feed.subject == PERSON else feed.name  # no feed reveals an account
        tag = _entity_tag(terms, feed.name, self._university)
        limited_tag = limited_feed_tag(tag)  # before rendering, in case midnight passes
        content, days = render_feed_calendar(terms, calendar_title(self._university, subject))
        return limited_tag if days else tag, content


def limited_feed_tag(tag: str) -> str:
    """Return the ETag of a feed that has only the days around today, given that of the complete feed."""
    return f'{tag[:-1]}-{today():%Y%m%d}"'


def not_modified_response(request: Request, tag: str) -> Response | None:
    """Return a 304 if the client has the complete feed with this ETag, or today's part of it.

    Only rendering shows whether a feed is limited, but the client's ETag records the result.
    """
    for current_tag in (tag, limited_feed_tag(tag)):
        if matches_etag(request, current_tag):
            return Response(None, 304, revalidation_headers(current_tag))
    return None


def calendar_title(university: str, subject: str) -> str:
    """Return the title of a calendar about `subject`, with the university's name if it is set."""
    return f"{subject} · {university}" if university else subject


def require_zone_for_calendar(request: Request) -> None:
    """Raise a 409 while the time zone is unknown, so that subscribers keep what they have instead of wrong hours.

    A load balancer would count a 503 as a failed machine.
    """
    if is_zone_unknown():
        raise HTTPException(409, translations_for(request)("calendar.no_zone"))


def preload_calendar_library() -> None:
    """Import the slow calendar library in the server, or else every worker would import it again."""
    import_module("ops.services.calendars.calendar_files")


def _entity_tag(terms: Sequence[TermSections], name: str, university: str) -> str:
    inputs = zone_name(), calendar_title(university, name), terms
    return f'"{sha256(repr(inputs).encode()).hexdigest()[:32]}"'


def _store_with_eviction[Key, Value](cache: dict[Key, Value], key: Key, value: Value, size_max: int) -> None:
    cache[key] = value
    if len(cache) > size_max:
        del cache[next(iter(cache))]
