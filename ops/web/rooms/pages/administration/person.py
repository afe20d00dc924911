"""A person's page under *People*, and its forms. `access` has the routes, which are for operators only."""

from collections.abc import Collection, Mapping, Sequence
from typing import Any, Final

from starlette.datastructures import FormData
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from es.name_validation import normalize_nfc
from nodes.rooms import principals
from ops.cluster.grants.model import AccessGrant, NoPrimary
from ops.services.people import plan_removal, plan_roles, plan_unbinding
from ops.services.plans import CommandPlan
from ops.text.roles import OPERATOR, READER, REQUESTER, ROLE_OF_KIND
from ops.web.actions.account_names import find_other_spellings, is_same_person
from ops.web.actions.page_action import PageAction
from ops.web.actions.revocations import revoke_grants
from ops.web.rooms.pages.administration.people_list import bears_person_name
from ops.web.server import get_site_context, translations_for
from ops.web.sessions import LOCAL_ONLY, signed_in_user
from ops.web.views.links import url_with_query
from ops.web.views.own_bookings import state_key, summarize_request
from ops.web.views.paging import select_page
from projections.rooms.decisions.expected_values import roles_digest
from projections.rooms.directory.events import DirectoryChange
from projections.rooms.directory.grants import LINK
from projections.rooms.directory.people import Person
from projections.rooms.domain.accounts import account_of
from projections.rooms.domain.term_rules import owner_of
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.people import known_people

NO_ROLE: Final = "ninguno"
REMOVED: Final = "retirado"
_BOOKINGS_PER_PAGE: Final = 20
_PRINCIPAL_OF_ROLE: Final = {OPERATOR: "operator:local", READER: "auditor:local", REQUESTER: "requester"}


def person_page_values(request: Request, history: RequestHistory, name: str) -> dict[str, Any]:
    grants = get_site_context(request).sessions.grants.list_valid_grants()
    own = _own_grants(grants, name)
    logged = history.directory.person(name)
    owned = history.bookings_of_owner(owner_of(name))
    taught = history.bookings_of_instructor(logged.account)
    bookings = {booking.number: booking for booking in (*owned, *taught)}
    page = select_page(sorted(bookings, reverse=True), request.query_params.get("pagina", ""), _BOOKINGS_PER_PAGE)
    summaries = [summarize_request(bookings[number], translations_for(request)) for number in page.rows]
    return {
        "whose": name,
        "logged": logged,
        "role": form_role(logged),
        "coordinated": coordinated_faculties(logged),
        "shown": {"rol": form_role(logged), "facultad": " ".join(coordinated_faculties(logged))},
        "own": own,
        "created": [grant for grant in grants if is_same_person(grant.creator, name) and grant not in own],
        "has_acted": any(is_same_person(known, name) for known in known_people(history)),
        "similar_names": find_other_spellings(name, [grant.name for grant in grants if grant.kind == LINK]),
        "state_key": state_key,
        "bookings": page._replace(rows=summaries),
    }


def form_role(person: Person) -> str:
    """Return the one role that the form shows. A command can give a person several."""
    if person.is_blocked:
        return REMOVED
    kinds = {role.partition(":")[0] for role in person.roles}
    main_kind = next((kind for kind in ("operator", "faculty", "auditor", "requester") if kind in kinds), "")
    return ROLE_OF_KIND.get(main_kind, NO_ROLE)


def coordinated_faculties(person: Person) -> list[str]:
    return sorted(role.removeprefix("faculty:") for role in person.roles if role.startswith("faculty:"))


def assign_role(
    request: Request, person: Person, role: str, faculty_ids: Collection[str], faculties: Mapping[int, str]
) -> Response:
    """Assign a role from a form whose faculties have been checked. Raises ChangeRejected if `person` is outdated."""
    roles = [principals.faculty(int(faculty_id)) for faculty_id in faculty_ids if faculty_id]
    if role == form_role(person):
        roles += _roles_without_checkbox(person)
    elif role in _PRINCIPAL_OF_ROLE:
        roles.append(principals.principal(_PRINCIPAL_OF_ROLE[role]))
    plan = plan_roles(signed_in_user(request).actor, person.account, roles, faculties)
    if not _send(request, "assigned roles", plan, roles_digest(person)):
        raise NoPrimary
    return _redirect_to_person(request, person.account)


def _roles_without_checkbox(person: Person) -> list[principals.Principal]:
    """Return a person's roles other than those of a coordinator."""
    coordinator_roles = set()
    for faculty_id in map(int, coordinated_faculties(person)):
        coordinator_roles |= {principals.faculty(faculty_id), principals.program(faculty_id)}
    return [role for role in map(principals.principal, person.roles) if role not in coordinator_roles]


def clear_binding(request: Request, history: RequestHistory, account: str) -> Response:
    plan = plan_unbinding(lambda: history, signed_in_user(request).actor, account)
    if not _send(request, "cleared a binding", plan):
        raise NoPrimary
    return _redirect_to_person(request, account)


def remove_person(request: Request, form: FormData) -> Response:
    """Block an account, and revoke grants. Without a primary, the grants still end on this machine."""
    operator = signed_in_user(request)
    sessions = get_site_context(request).sessions
    name = normalize_nfc(str(form["retira"]))
    selected_ids = form.getlist("revoca")
    account = account_of(name)
    # These come first, because operators who remove themselves can send nothing afterwards.
    selected = [grant for grant in sessions.grants.list_valid_grants() if grant.id in selected_ids]
    is_shared = revoke_grants(sessions, operator, selected)
    if account:
        # A token that the person created while the form was open was not shown, and ends.
        kept_ids = tuple(each for each in str(form.get("mostrados", "")).split() if each not in selected_ids)
        is_shared &= _send(request, "removed a person", plan_removal(operator.actor, account, kept_ids))
    is_shared &= revoke_grants(sessions, operator, _own_grants(sessions.grants.list_valid_grants(), name))
    return _redirect_to_person(request, name, "" if is_shared else f"&{LOCAL_ONLY}&retirada=si")


def _own_grants(grants: Sequence[AccessGrant], name: str) -> list[AccessGrant]:
    return [grant for grant in grants if is_same_person(grant.name, name) and bears_person_name(grant)]


def _send(request: Request, description: str, plan: CommandPlan[DirectoryChange], expected: str = "") -> bool:
    action = PageAction(request, description, **plan.command._asdict())
    action.record()
    return get_site_context(request).sessions.grants.log.send_change(plan.command, action.person.attribution, expected)


def _redirect_to_person(request: Request, name: str, suffix: str = "") -> Response:
    return RedirectResponse(url_with_query(request.scope["path"], {"persona": name}) + suffix, 303)
