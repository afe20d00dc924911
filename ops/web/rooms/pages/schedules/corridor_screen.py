"""/horario/pantalla: the public day of a building or a room, for an unattended screen.

A response has a frame for the current time slot and one for the next. screen.js can therefore change frames on the
minute without asking, and many screens need not refresh at the same moment.
"""

from functools import partial
from typing import Final, NamedTuple

from markupsafe import Markup
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response

from es.name_validation import TEXT_CHARS_MAX
from ops.config import time_zone
from ops.text.dates import date_in_words, timestamp_in_words
from ops.text.page_translations import get_page_translations
from ops.text.translations import LANGUAGES, Translations
from ops.web.live.log_follower import LogFollower
from ops.web.page_contexts import render_and_free
from ops.web.server import get_site_context, render_template
from ops.web.sessions import preferred_language
from ops.web.views.links import BUILDING, ROOM
from ops.web.views.now_and_next import SLOT_S, slot_start_s
from ops.web.views.room_map import RoomMapBuilder
from ops.web.views.schedule_blocks import Audience
from ops.web.views.screen_frames import ScreenFrameBuilder, ScreenSubject
from ops.web.views.versioned_cache import VersionedCache
from ops.web.views.visible_terms import VisibleTerms

FRAMES_BYTES_MAX: Final = 16_000_000


class _ScreenContent(NamedTuple):
    title: str
    frames: Markup
    status: int = 200


class CorridorScreens:
    """Render screens for `audience`. `files_version` changes with their script and style sheet."""

    def __init__(
        self, follower: LogFollower, map_builder: RoomMapBuilder, audience: Audience, files_version: str
    ) -> None:
        self._follower = follower
        self._map_builder = map_builder
        self._audience = audience
        self._files_version = files_version
        self._cache = VersionedCache(lambda: (follower.history.seq, slot_start_s(time_zone.now())), FRAMES_BYTES_MAX)

    def render(self, request: Request) -> Response:
        language = request.query_params.get("idioma", "")
        translate = get_page_translations(language if language in LANGUAGES else preferred_language(request))
        try:
            content = self._find_content(request, translate)
        except HTTPException as error:
            # Unlike an error page, a screen keeps refreshing, and so recovers once its term is published.
            content = _ScreenContent(error.detail, Markup(), error.status_code)
        now_us = int(time_zone.now().timestamp() * 1_000_000)
        freshness = get_site_context(request).freshness()
        is_outdated = freshness.state != "live"
        current_until_us = freshness.as_of_us if is_outdated else now_us
        if self._follower.is_unconfirmed() and self._follower.positions.confirmed_at is None:
            current_until_us = None  # it would be the time of the last event, which may be private
        return render_template(
            request,
            "rooms/screen.html",
            content.status,
            translate=translate.translate_html,
            language=translate.language,
            audience=self._audience,
            files_version=self._files_version,
            content=content,
            now_ms=now_us // 1_000,
            is_outdated=is_outdated,
            since=timestamp_in_words(current_until_us, translate) if current_until_us else "",
        )

    def _find_content(self, request: Request, translate: Translations) -> _ScreenContent:
        """Raises a 400 or a 404."""
        kind = ROOM if request.query_params.get(ROOM) else BUILDING
        name = request.query_params.get(kind, "")[:TEXT_CHARS_MAX]
        if not name:
            raise HTTPException(400, translate("screen.no_subject"))
        terms = VisibleTerms(
            self._follower.history, self._map_builder, self._audience, translate, links_name_dates=False
        )
        builder = ScreenFrameBuilder(terms, self._map_builder, translate)
        subject = self._cache.get((kind, name), partial(builder.find_subject, kind, name))
        render = partial(_render_frames, request, builder, subject, slot_start_s(terms.now), translate)
        # The key has the slot, because a new one may begin during this request.
        key = subject.is_room, subject.name, translate.language, slot_start_s(terms.now)
        return _ScreenContent(subject.name, self._cache.get(key, render, len))


def _render_frames(
    request: Request, builder: ScreenFrameBuilder, subject: ScreenSubject, start_s: int, translate: Translations
) -> Markup:
    moments = [time_zone.local_datetime(seconds * 1_000_000) for seconds in (start_s, start_s + SLOT_S)]
    values = {
        "subject": subject,
        "frames": [builder.build_frame(subject, moment) for moment in moments],
        "frame_s": SLOT_S,
        "translate": translate.translate_html,
        "in_words": partial(date_in_words, translate=translate, weekday=True),
    }
    template = get_site_context(request).templates.get_template("rooms/screen_frames.html")
    return Markup(render_and_free(template, values))
