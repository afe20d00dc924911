"""`/mensajes`: send proxy-authenticated people to their chat pages, and let operators create sign-in links."""

from collections.abc import Mapping, Sequence
from typing import Final
from urllib.parse import quote

from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from es.name_validation import fold_for_search
from nodes.keys.principals import Principal
from ops.web.actions.commands import operator_principal
from ops.web.actions.page_action import PageAction
from ops.web.authentication import SignedInUser
from ops.web.chat.authentication import ChatUserSessions
from ops.web.forms import read_form
from ops.web.new_secrets import NewSecrets
from ops.web.routes import Access, PageRoute
from ops.web.server import render_template, translations_for
from ops.web.sessions import current_user
from ops.web.views.downloads import table_download_response
from ops.web.views.links import url_with_query

PATH: Final = "/mensajes"
SHOWN_MAX: Final = 50


def chat_page_path(name: str) -> str:
    """Return the path of a person's chat page."""
    return f"/chat/{quote(name, safe='')}/"


def may_use_chat(people: ChatUserSessions, person: SignedInUser) -> bool:
    """Return whether a user can create chat links, or has a chat identity."""
    return operator_principal(person) is not None or bool(people.principals_for_account(person))


def build_routes(people: ChatUserSessions) -> Sequence[PageRoute]:
    """Return the routes of `/mensajes`."""
    new_links: NewSecrets[Mapping[Principal, str]] = NewSecrets()

    def search_people(query: str) -> Sequence[Principal]:
        return [
            person for person in people.list_participants() if fold_for_search(query) in fold_for_search(person.name)
        ]

    def render_people_page(request: Request) -> Response:
        query = request.query_params.get("q", "")
        links, is_gone = new_links.take(request)
        matches = search_people(query)
        return render_template(
            request,
            "chat/people.html",
            typed=query,
            links=links or {},
            is_secret_gone=is_gone,
            count=len(matches),
            people=matches[:SHOWN_MAX],
            own=people.principals_for_account(current_user(request)),
            is_operator=True,
            page_path=chat_page_path,
        )

    def create_sign_in_link(request: Request, person: Principal) -> str:
        """Create a sign-in link with the host name that the operator's browser used, and add it to the audit trail."""
        PageAction(request, "made a link", whose=str(person)).record()
        host = f"{request.url.scheme}://{request.headers['host']}"
        return f"{host}{chat_page_path(person.name)}#{people.create_sign_in_code(person)}"

    async def show_landing_page(request: Request) -> Response:
        identities = people.principals_for_account(current_user(request))
        if operator_principal(current_user(request)) is not None:
            return await run_in_threadpool(render_people_page, request)
        if len(identities) == 1:
            return RedirectResponse(chat_page_path(identities[0].name), 303)
        return render_template(request, "chat/people.html", own=identities, is_operator=False, page_path=chat_page_path)

    async def create_links(request: Request) -> Response:
        form = await read_form(request)
        translate = translations_for(request)
        query = str(form.get("q", ""))
        selected_name = str(form.get("persona", ""))
        selected_people = [
            person for person in await run_in_threadpool(search_people, query) if selected_name in ("", str(person))
        ]
        if selected_name:
            return await run_in_threadpool(
                new_links.create_and_redirect,
                request,
                form,
                url_with_query(PATH, {"q": query}),
                lambda: {person: create_sign_in_link(request, person) for person in selected_people},
            )
        headings = [translate(f"chat.people.{name}") for name in ("name", "role", "link")]
        rows = [
            (person.name, translate(f"chat.roles.{person.kind}"), create_sign_in_link(request, person))
            for person in selected_people
        ]
        return table_download_response(translate("chat.people.file"), "links.xlsx", headings, rows)

    return [
        PageRoute(PATH, show_landing_page, Access.STAFF),
        PageRoute(PATH, create_links, Access.OPERATORS, methods=["POST"]),
    ]
