"""The routes that send a browser to the provider and receive it back.

An attempt is kept in a signed cookie, so another machine can finish it. Each has its own cookie, because a person may
sign in from several tabs.
"""

import logging
from collections.abc import Awaitable, Callable, Sequence
from functools import partial
from typing import Final

from itsdangerous import BadData
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from nodes.config.oidc import CALLBACK_PATH
from ops.text.translations import get_translations
from ops.web.authentication import SESSION_S, UserSessions
from ops.web.authentication.oidc.claims import describe_claims, explain_rules
from ops.web.authentication.oidc.errors import SignInRefused, SignInUnavailable, UnverifiableToken
from ops.web.routes import Access, PageRoute
from ops.web.security_middleware import allow_external_redirect
from ops.web.sessions import (
    OIDC_SIGN_IN,
    Page,
    cookie_name,
    identified_user,
    preferred_language,
    safe_redirect_target,
    set_cookie,
)

_ATTEMPT_S: Final = 30 * 60
_RETURN_URL_BYTES_MAX: Final = 2_000
"""A browser drops a cookie of more than 4 kB."""

_FORCE_LOGIN_COOKIE: Final = "aulario-force-login"
_FORCE_LOGIN_S: Final = 30 * 24 * 3600

_Step = Callable[[Request, UserSessions], Awaitable[Response]]


def build_routes(render_form: Page) -> Sequence[PageRoute]:
    """Return the routes. `render_form` renders the sign-in page."""

    async def run_step(step: _Step, request: Request) -> Response:
        sessions: UserSessions = request.state.sessions
        if (settings := sessions.oidc.settings) is None:
            raise HTTPException(404)
        translate = get_translations(preferred_language(request))
        request.state.return_url = "/"
        request.state.claims = {}
        try:
            return await step(request, sessions)
        except SignInUnavailable as error:
            sessions.oidc.record_error(error)
            problem = translate("session.unavailable")
            # After a 503, a load balancer would repeat a used code on another machine, and move all users there.
            status = 403 if isinstance(error, UnverifiableToken) else 502
            return render_form(request, status, request.state.return_url, problem=problem)
        except SignInRefused as error:
            problem = translate(f"session.refused.{error.reason}", **error.fields)
            claims = request.state.claims
            response = render_form(
                request, 403, request.state.return_url, problem=problem, claims=describe_claims(claims)
            )
            if error.reason != "unknown_state":
                rules = f"; {explain_rules(settings, claims)}" if claims else ""
                logging.getLogger(__name__).warning("refused a sign-in: %s %r%s", error.reason, error.fields, rules)
                force_next_login(request, response)
            return response

    return [
        PageRoute(OIDC_SIGN_IN, partial(run_step, _begin), Access.PUBLIC),
        PageRoute(CALLBACK_PATH, partial(run_step, _finish), Access.PUBLIC),
    ]


def force_next_login(request: Request, response: Response) -> None:
    """Make the provider ask for an account next time. Its own session would otherwise sign the same person in again."""
    set_cookie(request, response, _FORCE_LOGIN_COOKIE, "1", _FORCE_LOGIN_S)


async def _begin(request: Request, sessions: UserSessions) -> Response:
    return_url = safe_redirect_target(request.query_params.get("to", "/"), _RETURN_URL_BYTES_MAX)
    request.state.return_url = return_url
    signer = sessions.oidc.signer("attempt")
    # Someone who is signed in already wants another account.
    forces_login = _FORCE_LOGIN_COOKIE in request.cookies or identified_user(request) is not None
    attempt = await sessions.oidc.provider().begin(request, forces_login=forces_login)
    allow_external_redirect(request.scope)
    response = RedirectResponse(attempt.url, 303)
    cookie = signer.dumps([return_url, attempt.saved])
    set_cookie(request, response, _attempt_cookie_name(attempt.state), cookie, _ATTEMPT_S, CALLBACK_PATH)
    return response


async def _finish(request: Request, sessions: UserSessions) -> Response:
    name = _attempt_cookie_name(request.query_params.get("state", ""))
    try:
        return_url, saved = sessions.oidc.signer("attempt").loads(request.cookies.get(name, ""), max_age=_ATTEMPT_S)
    except BadData:
        raise SignInRefused("unknown_state") from None
    request.state.return_url = return_url
    claims = request.state.claims = await sessions.oidc.provider().finish(request, saved)
    response = RedirectResponse(return_url, 303)
    set_cookie(request, response, cookie_name(request), sessions.oidc.sign_in(claims), SESSION_S)
    response.delete_cookie(name, CALLBACK_PATH)
    if _FORCE_LOGIN_COOKIE in request.cookies:
        response.delete_cookie(_FORCE_LOGIN_COOKIE)
    return response


def _attempt_cookie_name(state: str) -> str:
    return f"aulario-attempt-{state}"
