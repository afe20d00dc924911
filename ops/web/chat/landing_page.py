"""`/mensajes`: send proxy-authenticated people to their chat pages, and let operators create sign-in links."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final
from urllib.parse import quote

from starlette.concurrency import run_in_threadpool
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response
from starlette.routing import BaseRoute, Route

from es.name_validation import fold_for_search
from nodes.keys.principals import Principal
from ops.web.authentication import SignedInUser
from ops.web.chat.authentication import ChatUserSessions
from ops.web.forms import form_of
from ops.web.rooms.actions.commands import operator_of
from ops.web.rooms.views.downloads import file_of
from ops.web.server import page, texts_in
from ops.web.sessions import person_of

PATH: Final = "/mensajes"
SHOWN_MAX: Final = 50


def page_path(name: str) -> str:
    """Return the path of a person's chat page."""
    return f"/chat/{quote(name, safe='')}/"


def is_for(people: ChatUserSessions, person: SignedInUser) -> bool:
    """Return whether a user can create chat links, or has a chat identity."""
    return operator_of(person) is not None or bool(people.of_university(person))


def routes(people: ChatUserSessions) -> Sequence[BaseRoute]:
    """Return the routes of `/mensajes`."""

    def search(query: str) -> Sequence[Principal]:
        return [person for person in people.everyone() if fold_for_search(query) in fold_for_search(person.name)]

    def show(request: Request, query: str, links: Mapping[Principal, str]) -> Response:
        matches = search(query)
        return page(
            request, "chat/people.html", typed=query, links=links, count=len(matches), people=matches[:SHOWN_MAX],
            own=people.of_university(person_of(request)), is_operator=True, page_path=page_path,
        )  # fmt: skip

    def new_link(request: Request, person: Principal) -> str:
        """Create a sign-in link with the host name that the operator's browser used, and add it to the audit trail."""
        operator = person_of(request)
        assert operator is not None, "this route requires a signed-in person"
        request.state.people.note(operator, "made a link", whose=str(person))
        host = f"{request.url.scheme}://{request.headers['host']}"
        return f"{host}{page_path(person.name)}#{people.new_code(person)}"

    async def index(request: Request) -> Response:
        identities = people.of_university(person_of(request))
        if operator_of(person_of(request)) is not None:
            return await run_in_threadpool(show, request, request.query_params.get("q", ""), {})
        if len(identities) == 1:
            return RedirectResponse(page_path(identities[0].name), 303)
        return page(request, "chat/people.html", own=identities, is_operator=False, page_path=page_path)

    async def create_links(request: Request) -> Response:
        if operator_of(person_of(request)) is None:
            raise HTTPException(403)
        form, translate = await form_of(request), texts_in(request)
        query, selected_name = str(form.get("q", "")), str(form.get("persona", ""))
        selected_people = [
            person for person in await run_in_threadpool(search, query) if selected_name in ("", str(person))
        ]
        if selected_name:
            links = {person: new_link(request, person) for person in selected_people}
            return await run_in_threadpool(show, request, query, links)
        headings = [translate(f"chat.people.{name}") for name in ("name", "role", "link")]
        rows = [
            (person.name, translate(f"chat.roles.{person.kind}"), new_link(request, person))
            for person in selected_people
        ]
        return file_of(translate("chat.people.file"), "links.xlsx", headings, rows)

    return [Route(PATH, index), Route(PATH, create_links, methods=["POST"])]
