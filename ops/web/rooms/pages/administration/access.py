"""The page *People*: people with their roles and sign-in links, API tokens and calendar feeds.

/sistema/accesos                 everything, for operators
/sistema/accesos?persona=NAME    a person's page (see `person`)
/sistema/programas               the same page for every user; others than operators see only their own tokens
"""

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Any, Final, NamedTuple

from starlette.concurrency import run_in_threadpool
from starlette.datastructures import URL, FormData
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from es.name_validation import clean_text, find_name_error, normalize_nfc
from nodes.config.cluster import ClusterConfig
from nodes.keys.key_file import KeysError
from nodes.rooms import principals
from nodes.rooms.principals import Principal
from ops.cluster.grants.model import LINK_DAYS, ROLES, SESSION_DAYS, AccessGrant
from ops.services.outside_accounts import outside_account_notes
from ops.text.roles import COORDINATOR, OPERATOR, READER, REQUESTER, roles_in_words
from ops.text.translations import Translations
from ops.web.actions.account_names import find_similar_account, is_account_name
from ops.web.actions.commands import operator_principal
from ops.web.actions.page_action import PageAction
from ops.web.actions.revocations import revoke_grants
from ops.web.api import tokens
from ops.web.authentication import SignedInUser, UserSessions
from ops.web.form_edits import merge_checkboxes, read_edit
from ops.web.forms import read_form
from ops.web.new_secrets import NewSecrets
from ops.web.rooms.pages.administration.people_list import assigned_roles, bears_person_name, search_people
from ops.web.rooms.pages.administration.person import (
    NO_ROLE,
    REMOVED,
    assign_role,
    clear_binding,
    coordinated_faculties,
    form_role,
    person_page_values,
    remove_person,
)
from ops.web.routes import Access, PageRoute
from ops.web.server import get_site_context, render_template, translations_for
from ops.web.sessions import LOCAL_ONLY, SIGN_IN, signed_in_user
from ops.web.views.faculty_order import ordered_faculties
from ops.web.views.links import absolute_url, is_local_address
from ops.web.views.paging import Page, select_page
from projections.rooms.directory.grants import FEED, LINK, TOKEN
from projections.rooms.domain.accounts import account_of
from projections.rooms.history.store import RequestHistory

PATH: Final = "/sistema/accesos"
TOKENS_PATH: Final = "/sistema/programas"
LINKS_MAX: Final = 1_000
NAME_CHARS_MAX: Final = 80
PEOPLE_PER_PAGE: Final = 50


class _NewLink(NamedTuple):
    name: str
    url: str
    code: str


def build_routes(config: ClusterConfig, history: RequestHistory) -> Sequence[PageRoute]:
    """Return the routes of the page."""
    new_links: NewSecrets[_NewLink] = NewSecrets()
    new_tokens: NewSecrets[str] = NewSecrets()

    def role_in_words(link: AccessGrant, translate: Translations) -> str:
        if not link.keys:
            return translate("access.key_revoked")
        return roles_in_words(list(map(str, link.principals)), config.faculty_names(), translate)

    def render_access_page(
        request: Request, status: int = 200, template: str = "rooms/access.html", **values: Any
    ) -> Response:
        person = signed_in_user(request)
        people = get_site_context(request).sessions
        translate = translations_for(request)
        available = set(people.local_principals())
        faculties = {
            str(faculty_id): name
            for faculty_id, name in ordered_faculties(config.faculty_names(), history).items()
            if {principals.faculty(faculty_id), principals.program(faculty_id)} <= available
        }
        grants = _manageable_grants(person, people)[::-1]
        grantable = _grantable_principals(person)
        roles = _token_roles(person, ordered_faculties(config.faculty_names(), history), translate)
        query = clean_text(request.query_params.get("buscar", ""))

        def list_people() -> tuple[Page, int]:
            """Return a page of people, and the number of lecturers that only a search lists."""
            configured = people.roles.configured_roles()
            rows = search_people(history, reversed(grants), configured, query, config.faculty_names(), translate)
            listed = [row for row in rows if query or not row.is_lecturer]
            return select_page(listed, request.query_params.get("pagina", ""), PEOPLE_PER_PAGE), len(rows) - len(listed)

        defaults: dict[str, Any] = {
            "list_people": list_people,
            "query": query,
            "searched_account": account_of(query),
            "has_accounts": bool(config.web.socket or config.web.oidc),
            "tokens": [grant for grant in grants if grant.kind == TOKEN],
            "feeds": [grant for grant in grants if grant.kind == FEED and not bears_person_name(grant)],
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
            "is_local": is_local_address(request),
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
            link, is_gone = new_links.take(request)
            return render_access_page(request, link=link, is_secret_gone=is_gone)
        return render_person_page(request, name)

    def render_person_page(request: Request, name: str, status: int = 200, **typed: Any) -> Response:
        values = person_page_values(request, history, name) | typed
        configured = get_site_context(request).sessions.roles.configured_roles()
        roles = assigned_roles(name, values["logged"], configured)
        notes = outside_account_notes(config, filter(None, [values["logged"].account]))
        values["warnings"] = [note.text(translations_for(request)) for note in notes]
        values["roles"] = roles and roles_in_words(roles, config.faculty_names(), translations_for(request))
        return render_access_page(request, status, "rooms/access_person.html", **values)

    def change_access(request: Request, form: FormData) -> Response:
        if "retira" in form:
            return remove_person(request, form)
        if "asigna" in form:
            return change_role(request, form)
        if "desvincula" in form:
            return clear_binding(request, history, _require_account(form["desvincula"]))
        if "revoca" in form:
            query = {"persona": str(form["persona"])} if "persona" in form else {}
            return _revoke_selected_grants(request, lambda grant: form["revoca"] in (grant.id, grant.hash), **query)
        return add_account(request, form) if "cuenta" in form else create_link(request, form)

    def find_faculty_errors(request: Request, role: str, faculty_ids: Sequence[str]) -> dict[str, str]:
        translate = translations_for(request)
        if role == COORDINATOR and not (faculty_ids and set(faculty_ids) <= set(map(str, config.faculty_names()))):
            return {"facultad": translate("access.no_faculty")}
        if role != COORDINATOR and any(faculty_ids):  # the operator may believe that the role is limited to them
            return {"facultad": translate("access.needless_faculty")}
        return {}

    def change_role(request: Request, form: FormData) -> Response:
        person = history.directory.person(_require_account(form["asigna"]))
        translate = translations_for(request)
        edit = read_edit(form, {"rol": _require_role(form, NO_ROLE)}, {"rol": form_role(person)})
        role = edit.values["rol"]
        faculty_ids = merge_checkboxes(form, "facultad", coordinated_faculties(person))
        # Saving a role unblocks a person, so a form from before the removal must not be saved.
        if person.is_blocked and (edit.conflicts or role == REMOVED):
            return render_person_page(request, person.account, 400, errors={"rol": translate("refused.NOT_CHANGED")})
        errors = edit.conflict_errors(
            translate, {**translate.table("access.roles"), NO_ROLE: translate("access.no_role")}
        )
        if edit.changes or faculty_ids != coordinated_faculties(person):
            errors |= find_faculty_errors(request, role, faculty_ids)
        if errors:
            return render_person_page(request, person.account, 400, errors=errors, role=role, coordinated=faculty_ids)
        return assign_role(request, person, role, faculty_ids, config.faculty_names())

    def add_account(request: Request, form: FormData) -> Response:
        name = clean_text(str(form.get("nombre", "")))
        translate = translations_for(request)
        role = _require_role(form)
        faculty = str(form.get("facultad", ""))
        errors = find_faculty_errors(request, role, [faculty])
        logged = history.directory.person(name)
        if not logged.account:
            errors["nombre"] = translate("access.bad_address")
        elif logged.is_blocked or logged.roles:
            errors["nombre"] = translate("access.was_removed" if logged.is_blocked else "access.has_role", name=name)
        if errors:
            return render_access_page(request, 400, errors=errors, name=name, role=role, faculty=faculty)
        return assign_role(request, logged, role, [faculty], config.faculty_names())

    def create_link(request: Request, form: FormData) -> Response:
        person = signed_in_user(request)
        people = get_site_context(request).sessions
        translate = translations_for(request)
        name = clean_text(str(form.get("nombre", "")))
        role = _require_role(form)
        faculty = str(form.get("facultad", ""))
        errors = find_faculty_errors(request, role, [faculty])
        questioned = ""
        if find_name_error(name) or len(name) > NAME_CHARS_MAX:
            errors["nombre"] = translate("access.bad_name", limit=NAME_CHARS_MAX)
        elif history.directory.person(name).is_blocked:
            errors["nombre"] = translate("access.was_removed", name=name)
        elif len(people.grants.list_valid_grants(LINK)) >= LINKS_MAX:
            errors["nombre"] = translate("access.too_many", limit=LINKS_MAX)
        elif role == REQUESTER and not is_account_name(name):
            errors["nombre"] = translate("access.bad_account")
        elif role == REQUESTER and form.get("confirmado") != name and (similar := similar_account(people, name)):
            errors["nombre"] = translate("access.similar_account", name=name, similar=similar)
            questioned = name
        if not errors:

            def create() -> _NewLink:
                code = people.create_named_link(person, name, _principals_for_role(role, faculty, person, people))
                return _NewLink(name, absolute_url(request, f"{SIGN_IN}#{code}"), code)

            try:
                return new_links.create_and_redirect(request, form, PATH, create)
            except KeysError:
                errors["rol"] = translate("access.no_key")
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
        person = signed_in_user(request)
        people = get_site_context(request).sessions
        translate = translations_for(request)
        name = normalize_nfc(str(form.get("nombre", "")).strip())
        role = str(form.get("permisos", ""))
        selected = list(map(str, form.getlist("como")))
        is_confirmed = form.get("confirmado") == name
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

        def create() -> str:
            token = tokens.create_token(people, name, [grantable[text] for text in chosen], person)
            PageAction(request, "created an API token", token=name, principals=chosen).record()
            return token.secret

        try:
            return new_tokens.create_and_redirect(request, form, TOKENS_PATH, create)
        except tokens.TokenRefused as error:
            return show_errors(errors={"token": translate(error.key, **error.values)})
        except KeysError:
            raise HTTPException(403, translate("tokens.no_key")) from None

    def show_tokens(request: Request) -> Response:
        secret, is_gone = new_tokens.take(request)
        return render_access_page(request, secret=secret, is_secret_gone=is_gone)

    async def handle_post(request: Request) -> Response:
        change = change_access if request.scope["path"] == PATH else create_or_revoke_tokens
        return await run_in_threadpool(change, request, await read_form(request))

    return [
        PageRoute(PATH, show_access_page, Access.OPERATORS),
        PageRoute(PATH, handle_post, Access.OPERATORS, methods=["POST"]),
        PageRoute(TOKENS_PATH, show_tokens, Access.STAFF),
        PageRoute(TOKENS_PATH, handle_post, Access.STAFF, methods=["POST"]),
    ]


def _revoke_selected_grants(request: Request, is_selected: Callable[[AccessGrant], bool], **query: str) -> Response:
    person = signed_in_user(request)
    people = get_site_context(request).sessions
    is_shared = revoke_grants(people, person, list(filter(is_selected, _manageable_grants(person, people))))
    url = URL(request.scope["path"] if is_shared else f"{request.scope['path']}?{LOCAL_ONLY}")
    return RedirectResponse(url.include_query_params(**query), 303)


def _require_account(value: object) -> str:
    if account := account_of(str(value)):
        return account
    raise HTTPException(400)


def _require_role(form: FormData, *other_values: str) -> str:
    role = str(form.get("rol", ""))
    if role not in (OPERATOR, READER, COORDINATOR, REQUESTER, *other_values):
        raise HTTPException(400)
    return role


def _manageable_grants(person: SignedInUser, people: UserSessions) -> list[AccessGrant]:
    """Return the grants that a person may see and revoke: all for an operator, otherwise their own tokens."""
    if operator_principal(person):
        return people.grants.list_valid_grants()
    if person.grant:
        return []
    all_tokens = people.grants.list_valid_grants(TOKEN)
    if person.account:  # a proxy keeps an address's capitals, whereas OpenID Connect does not
        return [token for token in all_tokens if account_of(token.creator) == person.account]
    return [token for token in all_tokens if token.creator == person.audit_name]


def _grantable_principals(person: SignedInUser) -> dict[str, Principal]:
    """Return the principals that a person may give a token. None of them reads more than the person."""
    if person.grant and not operator_principal(person):
        return {}  # a token would outlast the link
    roles = [principal for principal in person.identities if principal.kind in ROLES]
    if operator_principal(person):
        roles.append(principals.REQUESTER)
    if roles:
        roles.append(principals.VISITOR)
    return {str(role): role for role in roles}


def _token_roles(person: SignedInUser, faculties: Mapping[int, str], translate: Translations) -> dict[str, str]:
    """Return the name of each role by its principals, sorted and separated by spaces. The first is proposed."""
    roles = {str(principals.VISITOR): translate("tokens.visitor")}
    roles[str(tokens.READ_ONLY)] = translate(f"access.roles.{READER}")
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
