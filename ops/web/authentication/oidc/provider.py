"""The authorization code flow, which Authlib implements, with errors that name their cause."""

import asyncio
import logging
import secrets
import ssl
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any, Final, NamedTuple

import httpx2
from authlib.common.errors import AuthlibBaseError
from authlib.integrations.base_client.errors import MismatchingIssuerError, OAuthError
from authlib.integrations.starlette_client import OAuth
from starlette.requests import Request

from nodes.config.oidc import GOOGLE_ISSUER, OidcConfig
from ops.web.authentication.oidc.authlib_client import AuthlibClient, is_client_rejected
from ops.web.authentication.oidc.claims import Claims, essential_claims, flatten_claims, merge_user_info
from ops.web.authentication.oidc.errors import CallbackFailed, SignInRefused, SignInUnavailable

TIMEOUT_S: Final = 10


class AuthorizationRequest(NamedTuple):
    """The provider's page for one attempt. The browser must keep `saved`, which has the nonce and the PKCE verifier."""

    url: str
    state: str
    saved: dict[str, Any]


class ProviderClient:
    """A client of one provider. It caches the provider's metadata and keys. All methods raise SignInUnavailable."""

    def __init__(self, settings: OidcConfig, client_secret: str) -> None:
        self.settings = settings
        self.client_secret = client_secret
        try:
            tls = ssl.create_default_context(cafile=settings.ca)
        except OSError as error:
            raise SignInUnavailable(f"could not read {settings.ca} ({error.strerror}); check web.oidc.ca") from None
        options = {"scope": settings.scope, "code_challenge_method": "S256", "verify": tls, "timeout": None}
        self._client = OAuth().register(
            "provider",
            client_cls=AuthlibClient,
            issuer=settings.issuer,
            server_metadata_url=f"{settings.issuer.rstrip('/')}/.well-known/openid-configuration",
            client_id=settings.client_id,
            client_secret=client_secret,
            client_kwargs=options,
        )

    async def begin(self, request: Request, *, forces_login: bool) -> AuthorizationRequest:
        redirect_url = self.settings.redirect_url
        # Google does not support `login`, and would sign the same account in again.
        prompt = "select_account" if self.settings.issuer == GOOGLE_ISSUER else "login"
        options: dict[str, Any] = {"prompt": prompt} if forces_login else {}
        request.scope["session"] = {}
        async with self._calling_provider():
            # With cached metadata, the browser would be sent to a provider that is down, and get no explanation.
            await self._client.fetch_jwk_set(force=True)
            attempt = await self._client.create_authorization_url(redirect_url, **options)
        await self._client.save_authorize_data(request, redirect_uri=redirect_url, **attempt)
        return AuthorizationRequest(attempt["url"], attempt["state"], request.session)

    async def finish(self, request: Request, saved: dict[str, Any]) -> Claims:
        """Redeem the code in a callback, and return the verified claims. Raises SignInRefused."""
        # An error in the query comes from the browser, so it must not count as a failure of the provider.
        if error := request.query_params.get("error"):
            raise SignInRefused("by_provider", error=request.query_params.get("error_description", error))
        code = request.query_params.get("code", "")
        if not (code.isascii() and code.isprintable()):  # RFC 6749 allows no other, and LemonLDAP::NG fails on one
            raise SignInRefused("invalid_response", error="the code is malformed")
        request.scope["session"] = saved
        audience = {"aud": {"essential": True, "value": self.settings.client_id}}
        async with self._calling_provider():
            token = await self._client.authorize_access_token(request, claims_options=audience)
        if "id_token" not in token:  # a visitor can cause this too, by removing the scope from the request
            raise SignInRefused("invalid_response", error="no ID token; allow the scope openid for this client")
        return await self._add_user_info(flatten_claims(token["userinfo"]), token)

    async def _add_user_info(self, claims: Claims, token: dict[str, Any]) -> Claims:
        """Ask the UserInfo endpoint for claims that the settings use and the ID token lacks."""
        url = self._client.server_metadata.get("userinfo_endpoint")
        missing = essential_claims(self.settings) - claims.keys()
        if url is None or (not missing and self.settings.requester_claims.keys() <= claims.keys()):
            return claims
        try:
            async with self._calling_provider(url, "set the provider to put all claims in the ID token"):
                user_info = await self._client.userinfo(token=token)
        except (SignInUnavailable, SignInRefused) as error:
            reason = error.fields["error"] if isinstance(error, SignInRefused) else str(error)
            if missing:
                problem = f"the ID token lacks {', '.join(sorted(missing))}, and UserInfo failed"
                raise CallbackFailed(f"{problem}: {reason}") from None
            # Providers omit a claim such as `roles` for people who have none, so the token may be complete.
            logging.getLogger(__name__).warning("using only the ID token, because UserInfo failed: %s", reason)
            return claims
        return merge_user_info(claims, flatten_claims(user_info))

    async def check(self) -> None:
        """Check that the provider has a usable key. This finds a wrong client secret only at some providers."""
        async with self._calling_provider():
            if not (await self._client.fetch_jwk_set(force=True))["keys"]:
                raise SignInUnavailable("the provider publishes no usable signing key; give it an RSA key")
            try:
                # Most providers authenticate the client before they find that the code is unknown.
                await self._client.fetch_access_token(self.settings.redirect_url, code=secrets.token_urlsafe())
            except OAuthError as error:
                if is_client_rejected(error):
                    raise

    async def check_user_info(self) -> None:
        """Check that the UserInfo endpoint is reachable. It may be on another host. Call `check` first."""
        if url := self._client.server_metadata.get("userinfo_endpoint"):
            async with self._calling_provider(url, "allow connections to it, unless the ID token has all claims"):
                await self._client.get(url, withhold_token=True)

    @asynccontextmanager
    async def _calling_provider(
        self, url: str = "", remedy: str = "check web.oidc.issuer, and that the provider is running"
    ) -> AsyncIterator[None]:
        """Limit the time of a block, and convert its errors. They name `url`, or else the issuer."""
        url = url or self.settings.issuer
        try:
            async with asyncio.timeout(TIMEOUT_S):
                yield
        except TimeoutError:
            raise SignInUnavailable(f"{url} did not respond within {TIMEOUT_S} seconds; {remedy}") from None
        except httpx2.HTTPStatusError as error:
            status, is_token_request = error.response.status_code, error.request.method == "POST"
            if is_token_request and is_client_rejected(error):
                raise self._rejected_client_error(f"status {status}") from None
            # A token endpoint that crashes on real codes still passes `check`, whose code is unknown.
            error_class = CallbackFailed if is_token_request and status == 500 else SignInUnavailable
            raise error_class(f"{error.request.url} responded with status {status}; {remedy}") from None
        except httpx2.HTTPError as error:
            if "CERTIFICATE_VERIFY_FAILED" in str(error):
                remedy = "if it has a private CA, set web.oidc.ca"
            raise SignInUnavailable(f"could not connect to {error.request.url} ({error}); {remedy}") from None
        except MismatchingIssuerError as error:
            mismatch = str(error.description).partition(". ")[0]  # the rest is advice for programmers
            raise SignInUnavailable(f"{mismatch}; correct web.oidc.issuer") from None
        except AuthlibBaseError as error:
            reason = str(error).rstrip(": ")
            if is_client_rejected(error):
                raise self._rejected_client_error(reason) from None
            raise SignInRefused("invalid_response", error=reason) from None
        except ValueError, RuntimeError:  # the response is not JSON, or lacks an endpoint
            raise SignInUnavailable(f"{url} did not respond like an OpenID Connect provider; {remedy}") from None

    def _rejected_client_error(self, reason: str) -> CallbackFailed:
        # Entra ID refuses the unknown code of `check` before it looks at the secret, so that proves no recovery.
        remedy = f"check web.oidc.client_id and {self.settings.client_secret_file}"
        return CallbackFailed(f"the provider rejected the client ({reason}); {remedy}")
