"""Routes of the chat's web interface: `/chat/NAME/` for each person, and `/mensajes`, which links to those pages."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from functools import partial
from pathlib import Path
from typing import Final
from urllib.parse import quote

from starlette.concurrency import run_in_threadpool
from starlette.requests import HTTPConnection, Request
from starlette.responses import RedirectResponse, Response
from starlette.websockets import WebSocket

from nodes.chat.rpc_client import Sockets, open_sockets
from nodes.config.cluster import CHAT
from nodes.keys.principals import Principal
from ops.web import live_updates, sessions
from ops.web.authentication import SignedInUser
from ops.web.chat import landing_page
from ops.web.chat.authentication import SESSION_S, ChatUserSessions
from ops.web.chat.landing_page import chat_page_path
from ops.web.chat.message_history import MessageHistoryReader
from ops.web.chat.open_page_limit import OpenPageLimiter
from ops.web.chat.websocket_session import SharedChatState, WebSocketSession
from ops.web.forms import read_form
from ops.web.navigation import NavigationEntry
from ops.web.routes import Access, PageRoute, StreamRoute
from ops.web.server import WebApp, get_site_context, render_template, translations_for
from ops.web.sessions import identified_user

PATH: Final = f"/{CHAT}/"
TRY_LATER: Final = 1013
"""WebSocket close code "Try Again Later", sent when too many pages are open."""


def build_app(chat_state: SharedChatState) -> WebApp:
    """Return the chat's pages, which `aulario web` serves if the cluster has a chat."""
    people = ChatUserSessions(chat_state.location)
    open_pages = OpenPageLimiter()
    sockets: Sockets
    message_reader: MessageHistoryReader

    def authenticated_principal(connection: HTTPConnection) -> Principal | None:
        """Return the person authenticated for this chat page by the university's sign-in or a cookie, if any."""
        name = connection.path_params["name"]
        generation = _session_generation(connection)
        if generation is None:
            return None
        person = identified_user(connection)
        by_account = next((each for each in people.principals_for_account(person) if each.name == name), None)
        if person and by_account and not get_site_context(connection).sessions.is_session_valid(person):
            return None
        cookie = connection.cookies.get(_cookie_name(connection), "")
        return by_account or people.principal_for_cookie(name, cookie, generation)

    def render_sign_in_form(request: Request, status: int, code: str = "", error: str | None = None) -> Response:
        return render_template(
            request,
            "sign_in.html",
            status,
            to="",
            typed=code,
            error=error,
            person=None,
            action=request.url.path,
            how="chat.sign_in.how",
            link_command=None,
        )

    async def show_chat_page(request: Request) -> Response:
        principal = authenticated_principal(request)
        if principal is None:
            return render_sign_in_form(request, 200)
        has_session = principal not in people.principals_for_account(identified_user(request))
        return render_template(request, "chat/chat.html", person=None, who=principal, has_session=has_session)

    async def sign_in(request: Request) -> Response:
        name = request.path_params["name"]
        code = str((await read_form(request)).get("code", ""))
        generation = _session_generation(request)
        cookie = None if generation is None else await run_in_threadpool(people.sign_in, name, code, generation)
        if cookie is None:
            return render_sign_in_form(request, 403, code, "chat.sign_in.wrong_code")
        response = RedirectResponse(chat_page_path(name), 303)
        sessions.set_cookie(request, response, _cookie_name(request), cookie, SESSION_S, chat_page_path(name))
        return response

    async def sign_out(request: Request) -> Response:
        path = chat_page_path(request.path_params["name"])
        cookie = request.cookies.get(_cookie_name(request), "")
        await run_in_threadpool(people.sign_out, cookie)
        response = RedirectResponse(path, 303)
        response.delete_cookie(_cookie_name(request), path)
        return response

    async def serve_websocket(websocket: WebSocket) -> None:
        principal = authenticated_principal(websocket)
        if principal is None or not open_pages.open(principal):
            await sessions.reject_websocket(websocket, sessions.LOAD_ANEW if principal is None else TRY_LATER)
            return
        try:
            conversation = WebSocketSession(
                websocket, principal, chat_state, sockets, message_reader, translations_for(websocket)
            )
            await conversation.run(lambda: authenticated_principal(websocket) is not None)
        finally:
            open_pages.close(principal)

    def own_pages(person: SignedInUser) -> list[NavigationEntry]:
        paths = [chat_page_path(identity.name) for identity in people.principals_for_account(person)]
        return [NavigationEntry(landing_page.PATH, "chat.people.title", link=path) for path in paths]

    @asynccontextmanager
    async def lifespan(_pages: live_updates.LiveUpdateHub) -> AsyncIterator[None]:
        nonlocal sockets, message_reader
        with open_sockets() as sockets:
            message_reader = MessageHistoryReader(chat_state.location.config, sockets)
            chat_state.announcer.start(sockets)
            yield
            await chat_state.announcer.stop()
            await message_reader.close()

    return WebApp(
        name=CHAT,
        folder=Path(__file__).parent,
        routes=[
            *landing_page.build_routes(people),
            PageRoute(PATH + "{name}/", show_chat_page, Access.PUBLIC),
            PageRoute(PATH + "{name}/", sign_in, Access.PUBLIC, methods=["POST"]),
            PageRoute(PATH + "{name}/salir", sign_out, Access.PUBLIC, methods=["POST"]),
            StreamRoute(PATH + "{name}/vivo", serve_websocket, Access.PUBLIC),
        ],
        navigation=[
            NavigationEntry(
                landing_page.PATH, "chat.people.title", is_visible_to=partial(landing_page.may_use_chat, people)
            )
        ],
        navigation_without_role=own_pages,
        lifespan=lifespan,
        own_authentication_path=PATH,
    )


def _session_generation(connection: HTTPConnection) -> int | None:
    return get_site_context(connection).sessions.roles.chat_session_generation(connection.path_params["name"])


def _cookie_name(connection: HTTPConnection) -> str:
    return f"{sessions.cookie_name(connection)}-{quote(connection.path_params['name'], safe='')}"
