"""Chat pages without a browser: sign-in, and the rooms shown to a group."""

import asyncio
import json
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from http.cookies import SimpleCookie
from pathlib import Path
from typing import Any, NamedTuple
from urllib.parse import quote, unquote, urlencode

import pytest
from starlette.types import ASGIApp

from nodes.keys.key_management import create_missing_keys
from nodes.keys.principals import Principal
from ops.chat.bootstrap import create_and_allow_keys, ensure_chat_directory, locate_chat
from ops.cluster.sign_in_codes import create_sign_in_code
from ops.config.application_lookup import initial_principals
from ops.config.directory import config_in_force, prepare_cluster
from ops.web.authentication import UserSessions
from ops.web.chat.app import build_app
from ops.web.chat.program_schedule import ProgramScheduleCache
from ops.web.chat.room_announcer import RoomAnnouncer
from ops.web.chat.send_deduplication import SendDeduplicator
from ops.web.chat.websocket_session import SharedChatState
from ops.web.live.log_follower import LogFollower
from ops.web.rooms import app as rooms_part
from ops.web.server import build_asgi_app
from ops.web.views.room_map import RoomMapBuilder
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.machine import RoomsMachine
from tests.unit.rooms.driver import Driver
from tests.waiting import WITHIN_S

WEB = """
[web]
hosts = ["rooms.example.edu"]

[web.people]
"ana@example.edu" = ["operator:local", "user:ana"]
"../ana" = ["auditor:local"]
"""
PEOPLE = [Principal("user", name) for name in ("ana", "luis@example.edu", "José Ñandú")]


class Site(NamedTuple):
    app: ASGIApp
    follower: LogFollower
    term: str
    directory: Path


class Answer(NamedTuple):
    status: int
    headers: dict[str, str]
    text: str


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Site:
    """Build the web application for a stopped cluster and messenger."""
    directory: Path = tmp_path_factory.mktemp("campus")
    prepare_cluster(directory, base_port=21_000, faculties=1, overrides={})
    with (directory / "aulario.toml").open("a") as file:
        file.write(WEB)
    config = config_in_force(directory)
    create_missing_keys(config.keys, initial_principals(config))
    create_and_allow_keys(config_in_force(ensure_chat_directory(config, directory)).keys, PEOPLE)
    follower, location = LogFollower(config), locate_chat(directory)
    map_builder = RoomMapBuilder(follower, config)
    rooms = ProgramScheduleCache(follower, map_builder, ["Biología"])
    messages = build_app(
        SharedChatState(location, rooms, RoomAnnouncer(follower, map_builder, location), SendDeduplicator())
    )
    parts = [rooms_part.build_app(config, directory, follower), messages]
    app, _ = build_asgi_app(parts, UserSessions(config, directory), config.web.hosts)
    return Site(app, follower, config.term, directory)


def scope_of(path: str, user: str | None, cookies: str, **extra: Any) -> dict[str, Any]:
    """Return the ASGI scope of a request from the university's proxy."""
    headers = {
        "host": "rooms.example.edu",
        "origin": "http://rooms.example.edu",
        "cookie": cookies,
        "content-type": "application/x-www-form-urlencoded",
        **({} if user is None else {"x-remote-user": user}),
    }
    path, _, query = path.partition("?")
    return {
        "path": unquote(path),
        "raw_path": path.encode(),
        "query_string": query.encode(),
        "root_path": "",
        "server": ("web.sock", None),
        "client": None,
        "http_version": "1.1",
        "headers": [(name.encode(), value.encode()) for name, value in headers.items()],
        **extra,
    }


def ask(site: Site, path: str, user: str | None = None, cookies: str = "", **form: str) -> Answer:
    messages: list[Any] = []

    async def receive() -> dict[str, Any]:
        return {"type": "http.request", "body": urlencode(form).encode(), "more_body": False}

    async def send(message: Any) -> None:
        messages.append(message)

    scope = scope_of(path, user, cookies, type="http", scheme="http", method="POST" if form else "GET")
    asyncio.run(site.app(scope, receive, send))  # type: ignore[arg-type]
    headers = {name.decode(): value.decode() for name, value in messages[0]["headers"]}
    return Answer(
        messages[0]["status"], headers, b"".join(message.get("body", b"") for message in messages[1:]).decode()
    )


@pytest.mark.parametrize(("user", "page"), [("luis@example.edu", "luis@example.edu"), ("José Ñandú", "José Ñandú")])
def test_proxy_sign_in_also_signs_in_to_the_chat(site: Site, user: str, page: str) -> None:
    redirect = ask(site, ask(site, "/mensajes", user).headers["location"], user)  # the user has no role
    assert (redirect.status, redirect.headers["location"]) == (303, f"/chat/{quote(page, safe='')}/")
    assert 'id="chat"' in ask(site, redirect.headers["location"], user).text
    assert 'id="sign-in"' in ask(site, "/chat/ana/", user).text
    refusal = ask(site, ask(site, "/aulas", user).headers["location"], user).text
    assert "no tiene ningún rol" in refusal and f'href="{redirect.headers["location"]}"' in refusal


def test_configuration_maps_a_proxy_user_to_a_chat_user(site: Site) -> None:
    assert 'href="/chat/ana/"' in ask(site, "/mensajes", "ana@example.edu").text
    assert 'id="chat"' in ask(site, "/chat/ana/", "ana@example.edu").text
    assert "no tiene cuenta de mensajería" in ask(site, "/mensajes", "../ana").text


def test_an_operators_link_works_once_and_opens_a_session_of_30_days(site: Site) -> None:
    assert ask(site, "/mensajes", "../ana", persona="user:ana").status == 403
    address = ask(site, "/mensajes", "ana@example.edu", persona="user:ana").headers["location"]
    link_page = ask(site, address, "ana@example.edu").text
    assert "command code" not in ask(site, address, "ana@example.edu").text
    path, code = link_page.split('command code">http://rooms.example.edu')[1].split("<")[0].split("#")
    response = ask(site, path, code=code)
    [cookie] = SimpleCookie(response.headers["set-cookie"]).values()
    assert cookie["max-age"] == str(30 * 24 * 3600)
    assert 'id="chat"' in ask(site, path, cookies=f"{cookie.key}={cookie.value}").text
    assert ask(site, path, code=code).status == 403


def test_signing_out_ends_copies_of_a_links_cookie_but_not_the_next_session(site: Site) -> None:
    def sign_in() -> str:
        code = create_sign_in_code(site.directory, "user:ana", expires=False)
        return ask(site, "/chat/ana/", code=code).headers["set-cookie"].partition(";")[0]

    cookie = sign_in()
    assert ask(site, "/chat/ana/salir", cookies=cookie, id="1").status == 303
    assert 'id="chat"' in ask(site, "/chat/ana/", cookies=sign_in()).text
    assert 'id="sign-in"' in ask(site, "/chat/ana/", cookies=cookie).text


@asynccontextmanager
async def running(site: Site) -> AsyncIterator[None]:
    """Run the application's startup and shutdown hooks around the block."""
    incoming: asyncio.Queue[Any] = asyncio.Queue()
    outgoing: asyncio.Queue[Any] = asyncio.Queue()
    lifespan_task = asyncio.create_task(site.app({"type": "lifespan"}, incoming.get, outgoing.put))  # type: ignore[arg-type]
    incoming.put_nowait({"type": "lifespan.startup"})
    assert (await outgoing.get())["type"] == "lifespan.startup.complete"
    yield
    incoming.put_nowait({"type": "lifespan.shutdown"})
    await lifespan_task


@pytest.mark.slow
def test_open_page_receives_its_programs_current_rooms(site: Site) -> None:
    driver = Driver(RoomsMachine(default_catalog()))
    driver.begin_epoch()

    async def scenario() -> None:
        incoming: asyncio.Queue[Any] = asyncio.Queue()
        frames: asyncio.Queue[Any] = asyncio.Queue()

        async def rooms() -> Any:
            while True:
                frame = json.loads((await frames.get()).get("text") or "{}")
                if frame.get("tipo") == "ROOMS":
                    return frame["now"]

        show_command = json.dumps({"id": 1, "do": "show", "group": "Biología"})
        incoming.put_nowait({"type": "websocket.connect"})
        incoming.put_nowait({"type": "websocket.receive", "text": show_command})
        scope = scope_of("/chat/ana/vivo", "ana@example.edu", "", type="websocket", scheme="ws", subprotocols=[])
        async with running(site), asyncio.timeout(WITHIN_S):
            socket_task = asyncio.create_task(site.app(scope, incoming.get, frames.put))  # type: ignore[arg-type]
            assert await rooms() == []
            driver.allocate("t1", 1, 0, program="Biología", term=site.term)
            for batch in driver.batches:
                site.follower.history.apply(batch)
            assert await rooms() == [["Toda la semana", [["", "B01-C01", ""]]]]
            incoming.put_nowait({"type": "websocket.disconnect", "code": 1001})
            await socket_task

    asyncio.run(scenario())
