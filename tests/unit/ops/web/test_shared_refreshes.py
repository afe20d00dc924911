"""Which viewers of a page may share one rendered response."""

import asyncio
import json

import pytest
from starlette.requests import Request
from starlette.responses import JSONResponse

from nodes.rooms.principals import faculty
from ops.web import live_updates, shared_refreshes
from ops.web.authentication import SignedInUser
from ops.web.live_updates import Freshness, LiveUpdateHub
from ops.web.sessions import current_user, preferred_language
from ops.web.shared_refreshes import REFRESH_HEADER, SharedRefreshMiddleware

ANA = SignedInUser(None, "", (faculty(1),), "ana")


class Site:
    """An application that echoes what it knows about its viewer, and numbers its renderings."""

    def __init__(self):
        self.hub = LiveUpdateHub(lambda: Freshness("live"))
        self.count = 0
        self.middleware = SharedRefreshMiddleware(self.app, self.hub, ["/chat"])

    async def app(self, scope, receive, send):
        self.count += 1
        request, number = Request(scope), self.count
        await asyncio.sleep(0)
        viewer = {
            "person": repr(current_user(request)),
            "language": preferred_language(request),
            "cookies": request.cookies,
        }
        await JSONResponse(viewer | {"number": number})(scope, receive, send)

    async def get(self, person=ANA, path="/hoy", query=b"", method="GET", is_refresh=True, cookie="session=secret"):
        headers = [(b"host", b"localhost"), (b"cookie", cookie.encode())]
        headers += [(REFRESH_HEADER.lower().encode(), b"1")] * is_refresh
        scope = {"type": "http", "method": method, "scheme": "http", "path": path, "query_string": query}
        scope |= {"headers": headers, "state": {"sessions": None, "person": person}}
        messages = asyncio.Queue()
        await self.middleware(scope, None, messages.put)
        messages.get_nowait()
        return json.loads(messages.get_nowait()["body"])


@pytest.fixture(autouse=True)
def _kept_long(monkeypatch):
    monkeypatch.setattr(shared_refreshes, "KEPT_S", 3_600)


def test_viewers_with_equal_permissions_share_an_anonymous_rendering():
    async def main():
        site = Site()
        pages = [*await asyncio.gather(site.get(), site.get(ANA._replace(name="luis"))), await site.get()]
        assert site.count == 1
        assert pages[0] == pages[1] == pages[2]
        assert not any(secret in str(pages[0]) for secret in ("ana", "luis", "secret"))

    asyncio.run(main())


@pytest.mark.parametrize(
    ("other", "shown"),
    [
        ({"person": ANA._replace(identities=(faculty(2),))}, repr(faculty(2))),
        ({"person": None}, "None"),
        ({"cookie": "aulario-language=en"}, "en"),
        ({"query": b"periodo=2027-1"}, ""),
        ({"path": "/aulas"}, ""),
        ({"path": "/chat/ana"}, "ana"),
        ({"is_refresh": False}, "ana"),
        ({"method": "POST"}, "ana"),
    ],
)
def test_cached_page_is_not_shared_with_a_request_that_differs(other, shown):
    async def main():
        site = Site()
        await site.get()
        page = await site.get(**other)
        assert page["number"] == 2
        assert shown in page["person"] or shown == page["language"]

    asyncio.run(main())


def test_cached_page_is_rendered_again_after_a_change_or_on_expiry(monkeypatch):
    monkeypatch.setattr(live_updates, "GATHERED_S", 0)

    async def main():
        site = Site()
        running, frames = asyncio.create_task(site.hub.run()), site.hub.frames_after(site.hub.current_cursor)
        await site.get()
        site.hub.publish({"about": "log/"})
        await anext(frames)
        monkeypatch.setattr(shared_refreshes, "KEPT_S", 0)
        assert (await site.get())["number"] == 2
        await asyncio.sleep(0.01)
        assert (await site.get())["number"] == 3
        running.cancel()

    asyncio.run(main())
