"""The sign-in page, and the other routes that need no session."""

from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Any, Final

from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from ops.cluster.grants.model import SESSION_DAYS, GrantRefused, NoPrimary
from ops.cluster.sign_in_codes import hash_sign_in_code
from ops.text.translations import get_translations
from ops.web.authentication import SESSION_S, UserSessions
from ops.web.authentication.oidc import routes as oidc_routes
from ops.web.authentication.oidc.sessions import COOKIE_PREFIX
from ops.web.authentication.user import NO_ROLE, SignedInUser
from ops.web.forms import read_form
from ops.web.navigation import NavigationEntry
from ops.web.routes import Access, PageRoute
from ops.web.sessions import (
    LANGUAGE,
    LASTS,
    LOCAL_ONLY,
    OIDC_SIGN_IN,
    SIGN_IN,
    SIGN_OUT,
    Page,
    check_session,
    cookie_name,
    current_user,
    identified_user,
    preferred_language,
    safe_redirect_target,
    set_cookie,
    set_language_cookie,
)
from projections.rooms.directory.grants import LINK

_LINK_SESSION_S: Final = SESSION_DAYS * 24 * 3600


def build_routes(
    page: Page,
    timetable_path: str | None = None,
    navigation_without_role: Callable[[SignedInUser], Sequence[NavigationEntry]] = lambda _person: (),
) -> Sequence[PageRoute]:
    """Return this module's routes. `page` is the template renderer of ops.web.server."""

    def render_form(request: Request, status: int, next_url: str, code: str = "", **values: Any) -> Response:
        sessions: UserSessions = request.state.sessions
        values = {
            "error": None,
            "link_command": sessions.sign_in_link_command,
            "timetable_path": timetable_path,
        } | values
        if sessions.oidc.settings is not None:
            # The attempt's cookie must belong to the host that the provider returns to.
            values["oidc_url"] = sessions.oidc.settings.url + OIDC_SIGN_IN
        if (person := identified_user(request)) is not None and person.refusal:
            translate = get_translations(preferred_language(request))
            values.setdefault("problem", translate(f"session.refused.{person.refusal}", account=person.name))
            values["open_pages"] = navigation_without_role(person)
            if person.oidc_session is None:
                return page(request, "no_access.html", status, **values)
            values["may_sign_out"] = True
            values.setdefault("claims", sessions.oidc.received_claims(person.oidc_session))
        return page(request, "sign_in.html", status, to=next_url, typed=code, **values)

    async def show_form(request: Request) -> Response:
        person = identified_user(request)
        next_url = request.query_params.get("to", "/")
        # Without `to`, the person asked for this page itself, which explains why they have no role.
        if person is None or person.refusal != NO_ROLE or "to" not in request.query_params:
            return render_form(request, 200, next_url)
        url = substitute_url(person, next_url)
        return RedirectResponse(url, 303) if url else render_form(request, 200, next_url)

    def substitute_url(person: SignedInUser, refused_url: str) -> str | None:
        """Return the page that a person without a role gets instead, or None if they have a choice or no page."""
        entries = navigation_without_role(person)
        if not entries:
            return timetable_path and f"{timetable_path}?rol=no"
        urls = [entry.url for entry in entries if entry.path == refused_url]
        return urls[0] if len(urls) == 1 else None

    async def sign_in(request: Request) -> Response:
        form = await read_form(request)
        sessions: UserSessions = request.state.sessions
        next_url = str(form.get("to", "/"))
        code = str(form.get("code", ""))
        response = RedirectResponse(safe_redirect_target(next_url), 303)
        if (person := current_user(request)) is not None and person.code_hash == hash_sign_in_code(code):
            return response  # the link is the only address that some people have
        link = sessions.grants.find(LINK, hash_sign_in_code(code))
        if link is not None and link.used_us is None and "automatico" in form:
            # Mail scanners run a page's scripts, but press no buttons.
            return render_form(request, 200, next_url, code, invited=link.name)
        try:
            cookie = await run_in_threadpool(sessions.sign_in, code)
        except NoPrimary:
            return render_form(request, 503, next_url, code, error="session.no_primary")
        if cookie is None and link is None and sessions.grants.log.is_behind():
            # The link may be newer than this interface's log. A 503 makes a proxy try another interface.
            return render_form(request, 503, next_url, code, error="session.unknown_code")
        if cookie is None:
            return render_form(request, 403, next_url, code, error="session.wrong_code")
        set_cookie(request, response, cookie_name(request), cookie, _LINK_SESSION_S if link else SESSION_S)
        return response

    async def sign_out(request: Request) -> Response:
        sessions: UserSessions = request.state.sessions
        cookie = request.cookies.get(cookie_name(request), "")
        is_shared = True
        if (person := sessions.user_for_cookie(cookie)) is not None:
            with suppress(GrantRefused):  # the session has ended already
                is_shared = await run_in_threadpool(sessions.sign_out, person, cookie)
        response = RedirectResponse(SIGN_IN if is_shared else f"{SIGN_IN}?{LOCAL_ONLY}", 303)
        response.delete_cookie(cookie_name(request))
        if cookie.startswith(COOKIE_PREFIX):
            oidc_routes.force_next_login(request, response)
        return response

    return [
        *oidc_routes.build_routes(render_form),
        PageRoute(SIGN_IN, show_form, Access.PUBLIC),
        PageRoute(LASTS, check_session, Access.SIGNED_IN),
        PageRoute(SIGN_IN, sign_in, Access.PUBLIC, methods=["POST"]),
        PageRoute(SIGN_OUT, sign_out, Access.PUBLIC, methods=["POST"]),
        PageRoute(LANGUAGE, set_language_cookie, Access.PUBLIC, methods=["POST"]),
    ]
