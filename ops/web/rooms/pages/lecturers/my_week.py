"""/mi-semana, a person's classes and requests by day, and their calendar file and feed."""

import asyncio
from collections.abc import Sequence
from datetime import timedelta
from functools import partial
from itertools import groupby
from typing import Final

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from ops.config.time_zone import today
from ops.services.calendars.calendar_sections import select_feed_sections
from ops.text.dates import date_in_words, date_range_in_words
from ops.text.meeting_times import time_range_in_words
from ops.text.term_labels import term_label
from ops.web.actions.page_action import PageAction
from ops.web.authentication import SignedInUser
from ops.web.forms import read_form
from ops.web.rooms.pages.bookings import requests
from ops.web.routes import Access, PageRoute
from ops.web.server import get_site_context, render_template, run_download_in_worker, translations_for
from ops.web.sessions import signed_in_user
from ops.web.views.date_fields import parse_date_or_none
from ops.web.views.downloads import attachment_response
from ops.web.views.feed_cache import MEDIA_TYPE, require_zone_for_calendar
from ops.web.views.own_bookings import state_key, summarize_request
from ops.web.views.paging import select_page
from ops.web.views.personal_week import PersonalWeek
from projections.rooms.directory.grants import PERSON
from projections.rooms.domain.real_week import start_of_week
from projections.rooms.history.booking import Booking
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.personal_bookings import personal_bookings
lazy from ops.services.calendars.calendar_files import render_dated_calendar

PATH: Final = "/mi-semana"
SUBSCRIPTION_PATH: Final = f"{PATH}/calendario"
EARLIER_PATH: Final = f"{PATH}/anteriores"
PAGE_ROWS: Final = 20


def has_bookings(history: RequestHistory, person: SignedInUser) -> bool:
    return bool(personal_bookings(history, person.account))


def earlier_requests(history: RequestHistory, account: str) -> list[Booking]:
    """Return a person's own requests in the terms that have ended, newest first."""
    bookings = reversed(personal_bookings(history, account))
    return [each for each in bookings if each.owner == account and each.calendar and each.calendar.last < today()]


def build_routes(history: RequestHistory) -> Sequence[PageRoute]:
    async def show_week(request: Request) -> Response:
        params = request.query_params
        translate = translations_for(request)
        day = parse_date_or_none(params.get("fecha") or str(today()))
        if day is None or not 1900 <= day.year <= 2999:
            raise HTTPException(400, translate("calendar.wrong_years"))
        monday = start_of_week(day)
        week = PersonalWeek(history, _require_account(request), monday, translate)
        page = select_page(week.bookings, params.get("pagina", ""), PAGE_ROWS)
        by_term = groupby(page.rows, lambda booking: term_label(booking.term.name, translate))
        return render_template(
            request,
            "rooms/my_week.html",
            week=week,
            today=today(),
            dates=date_range_in_words(monday, week.days[-1], translate),
            previous_week=monday - timedelta(weeks=1),
            next_week=monday + timedelta(weeks=1),
            page=page,
            terms=[(heading, list(bookings)) for heading, bookings in by_term],
            has_earlier=bool(earlier_requests(history, _require_account(request))),
            in_words=partial(date_in_words, translate=translate, weekday=True),
            hours=time_range_in_words,
            summarize=partial(summarize_request, translate=translate),
            state_of=state_key,
        )

    async def show_earlier_requests(request: Request) -> Response:
        bookings = earlier_requests(history, _require_account(request))
        return render_template(
            request,
            "rooms/earlier_requests.html",
            page=select_page(bookings, request.query_params.get("pagina", ""), PAGE_ROWS),
            summarize=partial(summarize_request, translate=translations_for(request)),
            state_of=state_key,
        )

    @run_download_in_worker
    def download_calendar(request: Request) -> Response:
        account = _require_account(request)
        require_zone_for_calendar(request)
        content = render_dated_calendar(select_feed_sections(history, PERSON, account))
        return attachment_response("aulario.ics", content, MEDIA_TYPE)

    async def show_subscription(request: Request) -> Response:
        feed = history.directory.personal_feed(_require_account(request))
        return render_template(request, "rooms/my_feed.html", feed=feed, address=None)

    async def subscribe(request: Request) -> Response:
        form = await read_form(request)
        person = signed_in_user(request)
        account = _require_account(request)
        feed = history.directory.personal_feed(account)
        # A new feed ends the old one, so reloading the page must not create it.
        if feed is not None and form.get("reemplaza") != feed.id:
            return RedirectResponse(SUBSCRIPTION_PATH, 303)
        create_feed = get_site_context(request).sessions.grants.create_feed
        created, path, _ = await asyncio.to_thread(create_feed, PERSON, account, person.audit_name, person.attribution)
        PageAction(request, "created a personal feed", feed=created.id).record()
        # No redirect: it would put the code in a URL that proxies log.
        return render_template(request, "rooms/my_feed.html", address=request.url.replace(path=path, query=""))

    return [
        PageRoute(PATH, show_week, Access.SIGNED_IN),
        PageRoute(requests.PATH, show_week, Access.REQUESTERS),
        PageRoute(EARLIER_PATH, show_earlier_requests, Access.SIGNED_IN),
        PageRoute(f"{PATH}.ics", download_calendar, Access.SIGNED_IN),
        PageRoute(SUBSCRIPTION_PATH, show_subscription, Access.SIGNED_IN),
        PageRoute(SUBSCRIPTION_PATH, subscribe, Access.SIGNED_IN, methods=["POST"]),
    ]


def _require_account(request: Request) -> str:
    """Return the name under which the user's bookings are kept. A requester's name need not be an address."""
    person = signed_in_user(request)
    if account := person.owner or person.account:
        return account
    raise HTTPException(404, translations_for(request)("my_week.no_account"))
