"""The page *People*: sign-in links, sessions, API tokens and calendar feeds.

/sistema/accesos                 everything, for operators
/sistema/accesos?persona=NAME    a person's links and what they created, with the form that removes them
/sistema/programas               the same page for every user; others than operators see only their own tokens
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Any, Final, NamedTuple

from starlette.concurrency import run_in_threadpool
from starlette.datastructures import URL, FormData
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from es.name_validation import clean_text, find_name_error, normalize_nfc
from nodes.config.cluster import HOST, ClusterConfig
from nodes.keys.public_keys import KeysError
from nodes.rooms import principals
from nodes.rooms.principals import Principal
from ops.cluster.grants.model import FEED, LINK, LINK_DAYS, ROLES, SESSION_DAYS, TOKEN, AccessGrant
from ops.text.translations import Translations
from ops.web.actions.account_names import find_other_spellings, find_similar_account, is_account_name, is_same_person
from ops.web.actions.commands import operator_principal
from ops.web.actions.page_action import PageAction
from ops.web.actions.revocations import revoke_grants
from ops.web.api import tokens
from ops.web.authentication import SignedInUser, UserSessions
from ops.web.forms import read_form
from ops.web.rooms.views.faculty_order import ordered_faculties
from ops.web.routes import Access, PageRoute
from ops.web.server import get_site_context, render_template, translations_for
from ops.web.sessions import LOCAL_ONLY, SIGN_IN, signed_in_user
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.people import known_people

PATH: Final = "/sistema/accesos"
TOKENS_PATH: Final = "/sistema/programas"
LINKS_MAX: Final = 1_000
NAME_CHARS_MAX: Final = 80
OPERATOR, READER, COORDINATOR, REQUESTER = "operador", "lector", "coordinador", "solicitante"
"""The values of the form's field `rol`."""


class _NewLink(NamedTuple):
    name: str
    url: str
    code: str


def build_routes(config: ClusterConfig, history: RequestHistory) -> Sequence[PageRoute]:
    """Return the routes of the page."""

    def role_in_words(link: AccessGrant, translate: Translations) -> str:
        if not link.keys:
            return translate("access.key_revoked")
        owner = link.principals[0]
        if owner == principals.REQUESTER:
            return translate(f"access.roles.{REQUESTER}")
        if owner.kind != "faculty":
            return translate(f"access.roles.{OPERATOR if owner.kind == 'operator' else READER}")
        return translate("access.coordinator_of", faculty=config.faculty_names().get(int(owner.name), owner.name))

    def render_access_page(
        request: Request, status: int = 200, template: str = "rooms/access.html", **values: Any
    ) -> Response:
        person, people, translate = (
            signed_in_user(request),
            get_site_context(request).sessions,
            translations_for(request),
        )
        available = set(people.local_principals())
        faculties = {
            str(faculty_id): name
            for faculty_id, name in ordered_faculties(config.faculty_names(), history).items()
            if {principals.faculty(faculty_id), principals.program(faculty_id)} <= available
        }
        grants, grantable = _manageable_grants(person, people)[::-1], _grantable_principals(person)
        roles = _token_roles(person, ordered_faculties(config.faculty_names(), history), translate)
        defaults: dict[str, Any] = {
            "links": [grant for grant in grants if grant.kind == LINK],
            "tokens": [grant for grant in grants if grant.kind == TOKEN],
            "feeds": [grant for grant in grants if grant.kind == FEED],
            "is_operator": operator_principal(person) is not None,
            "role_of": lambda link: role_in_words(link, translate),
            "is_unlogged": people.grants.is_unlogged,
            "faculties": faculties,
            "grantable": grantable,
            "token_roles": {value: name for value, name in roles.items() if grantable.keys() >= set(value.split())},
            "token_role_of": lambda token: _token_role_in_words(token, roles, translate),
            "name_max": NAME_CHARS_MAX,
            "token_name_max": tokens.NAME_CHARS_MAX,
            "link_days": LINK_DAYS,
            "session_days": SESSION_DAYS,
            "is_local": request.url.hostname in (HOST, "localhost", "::1"),
            "is_timetable_public": config.web.public_timetable,
            "errors": {},
            "link": None,
            "name": "",
            "questioned": "",
            "role": COORDINATOR,
            "faculty": "",
            "secret": None,
            "token_name": "",
            "token_role": "",
            "chosen": [],
        }
        return render_template(request, template, status, **defaults | values)

    def show_access_page(request: Request) -> Response:
        if not (name := normalize_nfc(request.query_params.get("persona", ""))):
            return render_access_page(request)
        grants = get_site_context(request).sessions.grants.list_valid_grants()
        own = [grant for grant in grants if _signs_in_person(grant, name)]
        created = [grant for grant in grants if is_same_person(grant.creator, name) and grant not in own]
        similar_names = find_other_spellings(name, [grant.name for grant in grants if grant.kind == LINK])
        has_acted = any(is_same_person(known, name) for known in known_people(history))
        values = {"whose": name, "own": own, "created": created, "has_acted": has_acted, "similar_names": similar_names}
        return render_access_page(request, 200, "rooms/access_person.html", **values)

    def create_or_revoke_links(request: Request, form: FormData) -> Response:
        if "retira" in form:
            name, selected = normalize_nfc(str(form["retira"])), form.getlist("revoca")
            # The person's page shows what remains, including anything that they created while the form was open.
            return _revoke_selected_grants(
                request, lambda grant: _signs_in_person(grant, name) or grant.id in selected, persona=name
            )
        if "revoca" in form:
            return _revoke_selected_grants(request, lambda grant: form["revoca"] in (grant.id, grant.hash))
        return create_link(request, form)

    def create_link(request: Request, form: FormData) -> Response:
        person, people, translate = (
            signed_in_user(request),
            get_site_context(request).sessions,
            translations_for(request),
        )
        name = clean_text(str(form.get("nombre", "")))
        role, faculty = str(form.get("rol", "")), str(form.get("facultad", ""))
        if role not in (OPERATOR, READER, COORDINATOR, REQUESTER):
            raise HTTPException(400)
        errors, questioned = {}, ""
        if find_name_error(name) or len(name) > NAME_CHARS_MAX:
            errors["nombre"] = translate("access.bad_name", limit=NAME_CHARS_MAX)
        elif len(people.grants.list_valid_grants(LINK)) >= LINKS_MAX:
            errors["nombre"] = translate("access.too_many", limit=LINKS_MAX)
        elif role == REQUESTER and not is_account_name(name):
            errors["nombre"] = translate("access.bad_account")
        elif role == REQUESTER and form.get("confirmado") != name and (similar := similar_account(people, name)):
            errors["nombre"], questioned = translate("access.similar_account", name=name, similar=similar), name
        if role == COORDINATOR and faculty not in map(str, config.faculty_names()):
            errors["facultad"] = translate("access.no_faculty")
        elif role != COORDINATOR and faculty:  # the operator may believe that the link is limited to this faculty
            errors["facultad"] = translate("access.needless_faculty")
        if not errors:
            try:
                code = people.create_named_link(person, name, _principals_for_role(role, faculty, person, people))
            except KeysError:
                errors["rol"] = translate("access.no_key")
            else:  # a redirect would put the code in a URL that servers log
                url = f"{request.url.scheme}://{request.headers['host']}{SIGN_IN}#{code}"
                return render_access_page(request, link=_NewLink(name, url, code))
        typed = {"name": name[:NAME_CHARS_MAX], "role": role, "faculty": faculty, "questioned": questioned}
        return render_access_page(request, 400, "rooms/access.html", errors=errors, **typed)

    def similar_account(people: UserSessions, name: str) -> str | None:
        grants = people.grants.list_valid_grants()
        accounts = [grant.name for grant in grants if principals.REQUESTER in grant.keys]
        return find_similar_account(name, [*accounts, *history.owners])

    def create_or_revoke_tokens(request: Request, form: FormData) -> Response:
        if "revoca" not in form:
            return create_token(request, form)
        people = get_site_context(request).sessions
        named = tokens.find_tokens_by_name(people, str(form["revoca"]))
        if named and not any(token in named for token in _manageable_grants(signed_in_user(request), people)):
            raise HTTPException(403)
        return _revoke_selected_grants(request, lambda grant: grant in named)

    def create_token(request: Request, form: FormData) -> Response:
        person, people, translate = (
            signed_in_user(request),
            get_site_context(request).sessions,
            translations_for(request),
        )
        name, role = normalize_nfc(str(form.get("nombre", "")).strip()), str(form.get("permisos", ""))
        selected, is_confirmed = list(map(str, form.getlist("como"))), form.get("confirmado") == name
        chosen = selected or role.split()
        show_errors = partial(render_access_page, request, 400, token_name=name, token_role=role, chosen=selected)
        grantable = _grantable_principals(person)
        if not grantable.keys() >= set(chosen):
            raise HTTPException(403)
        if not chosen:
            return show_errors(errors={"como": translate("tokens.no_principal")})
        if str(principals.REQUESTER) in chosen and not is_confirmed and (similar := similar_account(people, name)):
            errors = {"token": translate("access.similar_account", name=name, similar=similar)}
            return show_errors(errors=errors, questioned=name)
        try:
            token = tokens.create_token(people, name, [grantable[text] for text in chosen], person)
        except tokens.TokenRefused as error:
            return show_errors(errors={"token": translate(error.key, **error.values)})
        except KeysError as error:
            raise HTTPException(403, str(error)) from None
        PageAction(request, "created an API token", token=name, principals=chosen).record()
        return render_access_page(request, secret=token.secret)  # a redirect would put the token in a URL

    def show_tokens(request: Request) -> Response:
        return render_access_page(request)

    async def handle_post(request: Request) -> Response:
        change = create_or_revoke_links if request.scope["path"] == PATH else create_or_revoke_tokens
        return await run_in_threadpool(change, request, await read_form(request))

    return [
        PageRoute(PATH, show_access_page, Access.OPERATORS),
        PageRoute(PATH, handle_post, Access.OPERATORS, methods=["POST"]),
        PageRoute(TOKENS_PATH, show_tokens, Access.STAFF),
        PageRoute(TOKENS_PATH, handle_post, Access.STAFF, methods=["POST"]),
    ]


def _revoke_selected_grants(request: Request, is_selected: Callable[[AccessGrant], bool], **query: str) -> Response:
    person, people = signed_in_user(request), get_site_context(request).sessions
    is_shared = revoke_grants(people, person, list(filter(is_selected, _manageable_grants(person, people))))
    url = URL(request.scope["path"] if is_shared else f"{request.scope['path']}?{LOCAL_ONLY}")
    return RedirectResponse(url.include_query_params(**query), 303)


def _signs_in_person(grant: AccessGrant, name: str) -> bool:
    """Return whether a grant is the person's link, or a requester's token, which also bears a person's name."""
    return (grant.kind == LINK or principals.REQUESTER in grant.keys) and is_same_person(grant.name, name)


def _manageable_grants(person: SignedInUser, people: UserSessions) -> list[AccessGrant]:
    """Return the grants that a person may see and revoke: all for an operator, otherwise their own tokens."""
    if operator_principal(person):
        return people.grants.list_valid_grants()
    return (
        []
        if person.grant
        else [token for token in people.grants.list_valid_grants(TOKEN) if token.creator == person.audit_name]
    )


def _grantable_principals(person: SignedInUser) -> dict[str, Principal]:
    if person.grant and not operator_principal(person):
        return {}  # a token would outlast the link
    roles = [principal for principal in person.identities if principal.kind in ROLES]
    if operator_principal(person):
        roles.append(principals.REQUESTER)
    return {str(role): role for role in roles}


def _token_roles(person: SignedInUser, faculties: Mapping[int, str], translate: Translations) -> dict[str, str]:
    """Return the name of each role by its principals, which are sorted and separated by spaces."""
    roles = {str(tokens.READ_ONLY): translate(f"access.roles.{READER}")}
    if operator := operator_principal(person):
        roles[str(operator)] = translate(f"access.roles.{OPERATOR}")
    roles[str(principals.REQUESTER)] = translate(f"access.roles.{REQUESTER}")
    for faculty_id, name in faculties.items():
        value = f"{principals.faculty(faculty_id)} {principals.program(faculty_id)}"
        roles[value] = translate("access.coordinator_of", faculty=name)
    return roles


def _token_role_in_words(token: AccessGrant, roles: Mapping[str, str], translate: Translations) -> str:
    names = sorted(map(str, token.principals))
    return roles.get(" ".join(names)) or ", ".join(names) or translate("tokens.keys_revoked")


def _principals_for_role(role: str, faculty: str, creator: SignedInUser, people: UserSessions) -> Sequence[Principal]:
    """Return the principals whose keys a link of this role is tied to."""
    if role == COORDINATOR:
        # Programs request rooms, and the faculty changes and cancels them.
        return principals.faculty(int(faculty)), principals.program(int(faculty))
    if role == REQUESTER:
        return (principals.REQUESTER,)
    if role == READER:
        auditors = (identity for identity in people.local_principals() if identity.kind == "auditor")
        return (next(auditors, Principal("auditor", "local")),)
    operator = operator_principal(creator)
    assert operator is not None, "only an operator gets here"
    return (operator,)
