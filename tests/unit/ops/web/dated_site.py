"""The pages and the reading API of a `SpringCampus`, without a cluster. Import `set_clock` with `Site`."""

import asyncio
import json
import re
from dataclasses import replace
from html import unescape
from urllib.parse import quote, urlsplit

import pytest

from nodes.config.cluster import single_host_config
from ops.chat.bootstrap import ChatLocation
from ops.cluster.sign_in_codes import create_sign_in_code
from ops.web.api import app as api_app
from ops.web.api.handler_context import ApiContext
from ops.web.api.tokens import READ_ONLY, create_token
from ops.web.authentication import UserSessions
from ops.web.chat.room_announcer import ANNOUNCED_TYPES, RoomAnnouncer
from ops.web.live.log_follower import LogFollower
from ops.web.rooms import app as rooms_app
from ops.web.server import build_asgi_app
from ops.web.views.room_map import RoomMapBuilder
from projections.rooms.commands import Release
from tests.unit.rooms.spring_campus import OPERATOR, TERM, TODAY

DETAILS = (("instructor", "Noether <i>"), ("title", "Rings"))


class InlineWorkers:
    async def call(self, function):
        return function()


class Site:
    """The pages and the API, called in this process, over the log of a `SpringCampus`."""

    def __init__(self, campus, directory, faculties=1):
        self.campus, self.directory = campus, directory
        self.config = config = replace(
            single_host_config(directory, cluster_id="campus", faculties=faculties), term=TERM, security="none"
        )
        self.follower = LogFollower(config)
        parts = [app.build_app(config, directory, self.follower) for app in (rooms_app, api_app)]
        people = UserSessions(config, directory)
        self.app, _ = build_asgi_app(parts, people)
        self.headers = {
            "host": "localhost",
            "accept-language": "en",
            "cookie": f"aulario-http={people.sign_in(create_sign_in_code(directory, ''))}",
            "authorization": f"Bearer {create_token(people, 't', [READ_ONLY]).secret}",
        }

    def read_log(self):
        history = self.follower.history
        for batch in self.campus.batches:
            if batch.first_seq > history.seq:
                history.apply(batch)

    def get(self, url, status=200):
        self.read_log()
        path, query = urlsplit(url)[2:4]
        scope = {
            "type": "http",
            "method": "GET",
            "scheme": "http",
            "path": path,
            "raw_path": path.encode(),
            "query_string": quote(query, safe="=&%").encode(),
            "server": ("localhost", 80),
            "headers": [(name.encode(), value.encode()) for name, value in self.headers.items()],
        }
        messages = []

        async def send(message):
            messages.append(message)

        asyncio.run(self.app(scope, asyncio.Queue().get, send))
        self.content = b"".join(message.get("body", b"") for message in messages)
        text = self.content.decode(errors="replace")
        assert messages[0]["status"] == status, text
        self.response_headers = dict(messages[0]["headers"])
        return text

    def redirect(self, url):
        self.get(url, 303)
        return self.response_headers[b"location"].decode()

    def api(self, url, status=200):
        return json.loads(self.get(f"/api{url}", status))

    def text(self, url):
        return " ".join(unescape(re.sub(r"<[^>]*>", " ", self.get(url))).split())

    def classes(self, room, day):
        return [(row["group"], row.get("seats")) for row in self.api(f"/day?room={room}&date={day}")["classes"]]

    def free(self, query):
        answer = self.api(f"/rooms?{query}")
        return answer["term"], [room["room"] for room in answer["rooms"]]

    def announcements(self):
        """Return the announcement of the last event in English, by group."""
        self.read_log()
        location = ChatLocation(self.config, self.directory, self.directory)
        announcer = RoomAnnouncer(self.follower, RoomMapBuilder(self.follower, self.config), location)
        [event] = self.follower.log.events(types=ANNOUNCED_TYPES, limit=1)
        spanish = announcer._build_and_cache_announcements(event)
        return {group: announcer.translate_announcement(text, "en") for group, text in spanish.items()}

    def announcement(self):
        [text] = self.announcements().values()
        return text


@pytest.fixture(autouse=True)
def set_clock(monkeypatch):
    monkeypatch.setattr(ApiContext, "require_current_data", lambda _: None)  # no process follows a log here
    monkeypatch.setattr("ops.web.live.log_verification.LogVerifier.verify_if_stale", lambda _: None)
    monkeypatch.setenv("AULARIO_NOW", f"{TODAY} 09:00")
    return lambda moment: monkeypatch.setenv("AULARIO_NOW", moment)


def release(campus):
    campus.do(Release("algebra", 1, OPERATOR, "ended", since=TODAY))


def listed_events(site, query):
    return {int(seq) for seq in re.findall(r'id="event-(\d+)"', site.get(f"/registro?{query}"))}
