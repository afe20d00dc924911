"""/sistema/accesos: operators create, list and revoke sign-in links for other people."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final, NamedTuple

from starlette.concurrency import run_in_threadpool
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response
from starlette.routing import BaseRoute, Route

from es.name_validation import composed, name_fault
from nodes.config.cluster import HOST, ClusterConfig
from nodes.keys.public_keys import KeysError
from nodes.rooms import principals
from nodes.rooms.principals import Principal
from ops.text.translations import Translations
from ops.web.authentication import SignedInUser, UserSessions
from ops.web.forms import form_of
from ops.web.invitations import INVITATIONS_MAX, LINK_DAYS, SESSION_DAYS
from ops.web.rooms.actions.commands import operator_of
from ops.web.rooms.views.faculty_order import ordered_faculties
from ops.web.server import page, site_of, texts_in
from ops.web.sessions import SIGN_IN, person_of
from projections.rooms.history.store import RequestHistory

PATH: Final = "/sistema/accesos"
NAME_CHARS_MAX: Final = 80
OPERATOR, READER, COORDINATOR = "operador", "lector", "coordinador"
"""The values of the form's field `rol`."""


class _NewLink(NamedTuple):
    name: str
    url: str
    code: str


def routes(config: ClusterConfig, history: RequestHistory) -> Sequence[BaseRoute]:
    """Return the routes of the page."""

    def role_in_words(owner: Principal, translate: Translations) -> str:
        if owner.kind != "faculty":
            return translate(f"access.roles.{OPERATOR if owner.kind == 'operator' else READER}")
        return translate("access.coordinator_of", faculty=config.faculty_names().get(int(owner.name), owner.name))

    def render(request: Request, status: int = 200, **values: Any) -> Response:
        people, translate = site_of(request).people, texts_in(request)
        local_keys = people.local_principals()
        faculties = {
            str(faculty_id): name
            for faculty_id, name in ordered_faculties(config.faculty_names(), history).items()
            if {principals.faculty(faculty_id), principals.program(faculty_id)} <= set(local_keys)
        }
        rows = [
            (invitation, role_in_words(invitation.owner, translate), people.are_allowed(invitation.keys))
            for invitation in people.invitations.all()
        ]
        defaults: dict[str, Any] = {"name": "", "role": COORDINATOR, "faculty": "", "link": None, "errors": {}}
        return page(
            request, "rooms/sign_in_links.html", status, rows=rows, faculties=faculties, name_max=NAME_CHARS_MAX,
            link_days=LINK_DAYS, session_days=SESSION_DAYS, is_local=request.url.hostname in (HOST, "localhost", "::1"),
            is_timetable_public=config.web.public_timetable, **defaults | values,
        )  # fmt: skip

    async def show(request: Request) -> Response:
        _require_operator(request)
        return await run_in_threadpool(render, request)

    def create(request: Request, form: Mapping[str, object]) -> Response:
        person, people, translate = _require_operator(request), site_of(request).people, texts_in(request)
        name = composed(str(form.get("nombre", "")).strip())
        role, faculty = str(form.get("rol", "")), str(form.get("facultad", ""))
        if role not in (OPERATOR, READER, COORDINATOR):
            raise HTTPException(400)
        errors = {}
        if name_fault(name) or len(name) > NAME_CHARS_MAX:
            errors["nombre"] = translate("access.bad_name", limit=NAME_CHARS_MAX)
        elif len(people.invitations.all()) >= INVITATIONS_MAX:
            errors["nombre"] = translate("access.too_many", limit=INVITATIONS_MAX)
        if role == COORDINATOR and faculty not in map(str, config.faculty_names()):
            errors["facultad"] = translate("access.no_faculty")
        elif role != COORDINATOR and faculty:  # the operator may believe that the link is limited to this faculty
            errors["facultad"] = translate("access.needless_faculty")
        if not errors:
            try:
                code = people.invite(person, name, _principals_of(role, faculty, person, people))
            except KeysError:
                errors["rol"] = translate("access.no_key")
            else:  # a redirect would put the code in a URL that servers log
                url = f"{request.url.scheme}://{request.headers['host']}{SIGN_IN}#{code}"
                return render(request, link=_NewLink(name, url, code))
        return render(request, 400, name=name[:NAME_CHARS_MAX], role=role, faculty=faculty, errors=errors)

    def revoke(request: Request, invitation_id: str) -> Response:
        person, people = _require_operator(request), site_of(request).people
        for invitation in people.invitations.all():
            if invitation.id == invitation_id:
                people.invitations.revoke(invitation.id)
                people.note(person, "revoked a sign-in link", whose=invitation.name)
        return RedirectResponse(PATH, 303)

    async def change(request: Request) -> Response:
        form = await form_of(request)
        if "revoca" in form:
            return await run_in_threadpool(revoke, request, str(form["revoca"]))
        return await run_in_threadpool(create, request, form)

    return [Route(PATH, show), Route(PATH, change, methods=["POST"])]


def _require_operator(request: Request) -> SignedInUser:
    person = person_of(request)
    if person is None or operator_of(person) is None:
        raise HTTPException(403)
    return person


def _principals_of(role: str, faculty: str, creator: SignedInUser, people: UserSessions) -> Sequence[Principal]:
    """Return the principals whose keys a link of this role is tied to."""
    if role == COORDINATOR:
        # Programs request rooms, and the faculty changes and cancels them.
        return principals.faculty(int(faculty)), principals.program(int(faculty))
    if role == READER:
        auditors = (identity for identity in people.local_principals() if identity.kind == "auditor")
        return (next(auditors, Principal("auditor", "local")),)
    operator = operator_of(creator)
    assert operator is not None, "only an operator gets here"
    return (operator,)
