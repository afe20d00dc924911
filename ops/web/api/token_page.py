"""/sistema/programas: create, list and revoke API tokens."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from typing import Any, Final

from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response
from starlette.routing import BaseRoute, Route

from nodes.keys.principals import Principal
from nodes.keys.public_keys import KeysError
from ops.web.api.tokens import NAME_CHARS_MAX, READ_ONLY, Token, TokenRefused, TokenStore
from ops.web.authentication import ROLES, SignedInUser, UserSessions
from ops.web.forms import form_of
from ops.web.rooms.actions.commands import operator_of
from ops.web.server import page, texts_in
from ops.web.sessions import person_of

PATH: Final = "/sistema/programas"


def routes(tokens: TokenStore, people: UserSessions) -> Sequence[BaseRoute]:
    """Return the routes of the page. Operators manage all tokens, and other users those that they created."""

    def managed_by(person: SignedInUser) -> list[Token]:
        if operator_of(person):
            return tokens.all()
        return [] if person.invitation else [token for token in tokens.all() if token.creator == person.label]

    def render(request: Request, status: int = 200, **values: Any) -> Response:
        person = _signed_in(request)
        rows = [(token, tokens.valid_principals(token)) for token in managed_by(person)]
        defaults = {"name": "", "chosen": [str(READ_ONLY)], "secret": None, "name_error": None, "keys_error": None}
        return page(
            request, "api/tokens.html", status, rows=rows, grantable=_grantable(person), name_max=NAME_CHARS_MAX,
            **defaults | values,
        )  # fmt: skip

    async def show(request: Request) -> Response:
        return render(request)

    async def create(request: Request, name: str, selected_principals: list[str]) -> Response:
        person, translate = _signed_in(request), texts_in(request)
        grantable = _grantable(person)
        if not grantable.keys() >= set(selected_principals):
            raise HTTPException(403)
        if not selected_principals:
            return render(
                request, 400, name=name, chosen=selected_principals, keys_error=translate("tokens.no_principal")
            )
        try:
            secret = await asyncio.to_thread(
                tokens.create, name, [grantable[principal] for principal in selected_principals], person.label
            )
        except TokenRefused as error:
            return render(
                request, 400, name=name, chosen=selected_principals, name_error=translate(error.key, **error.values)
            )
        except KeysError as error:
            raise HTTPException(403, str(error)) from None
        people.note(person, "created an API token", token=name, principals=selected_principals)
        return render(request, secret=secret)  # a redirect would put the token in a URL

    async def change(request: Request) -> Response:
        person, form = _signed_in(request), await form_of(request)
        if "revoca" not in form:
            return await create(request, str(form.get("nombre", "")).strip(), list(map(str, form.getlist("como"))))
        if (token := tokens.named(str(form["revoca"]))) is not None:
            if token not in managed_by(person):
                raise HTTPException(403)
            await asyncio.to_thread(tokens.revoke, token)
            people.note(person, "revoked an API token", token=token.name)
        return RedirectResponse(PATH, 303)

    return [Route(PATH, show), Route(PATH, change, methods=["POST"])]


def _signed_in(request: Request) -> SignedInUser:
    person = person_of(request)
    assert person is not None, "this page requires a session"
    return person


def _grantable(person: SignedInUser) -> dict[str, Principal]:
    if person.invitation and not operator_of(person):
        return {}  # a token would outlast the invitation
    return {str(principal): principal for principal in person.speaks_as if principal.kind in ROLES}
