"""Internal: the authorization code flow, which Authlib implements, with errors that name their cause."""

from __future__ import annotations

import asyncio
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

from nodes.config.oidc import OidcConfig
from ops.web.authentication.oidc.claims import Claims, needed_claims
from ops.web.authentication.oidc.errors import SignInRefused, SignInUnavailable

TIMEOUT_S: Final = 10
_CLIENT_ERRORS: Final = ("invalid_client", "unauthorized_client")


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
            issuer=settings.issuer,
            server_metadata_url=f"{settings.issuer.rstrip('/')}/.well-known/openid-configuration",
            client_id=settings.client_id,
            client_secret=client_secret,
            client_kwargs=options,
        )

    async def begin(self, request: Request, *, forces_login: bool) -> AuthorizationRequest:
        redirect_url = self.settings.redirect_url
        options = {"prompt": "login"} if forces_login else {}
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
        request.scope["session"] = saved
        audience = {"aud": {"essential": True, "value": self.settings.client_id}}
        async with self._calling_provider():
            token = await self._client.authorize_access_token(request, claims_options=audience)
            if "id_token" not in token:
                raise SignInUnavailable("the provider sent no ID token; allow the scope openid for this client")
            claims = dict(token["userinfo"])
            if needed_claims(self.settings) <= claims.keys() or "userinfo_endpoint" not in self._client.server_metadata:
                return claims
            user_info = dict(await self._client.userinfo(token=token))
        if "email" in claims and claims["email"] != user_info.get("email"):
            user_info.pop("email_verified", None)  # it is about another address
        return user_info | claims

    async def check(self) -> None:
        """Fetch the provider's keys, and check that it does not reject the client id and secret."""
        async with self._calling_provider():
            await self._client.fetch_jwk_set()
            try:
                # A provider authenticates the client before it finds that the code is unknown.
                await self._client.fetch_access_token(self.settings.redirect_url, code=secrets.token_urlsafe())
            except OAuthError as error:
                if error.error in _CLIENT_ERRORS:
                    raise

    @asynccontextmanager
    async def _calling_provider(self) -> AsyncIterator[None]:
        """Limit the time of a block, and convert its errors."""
        issuer = self.settings.issuer
        remedy = "check web.oidc.issuer, and that the provider is running"
        try:
            async with asyncio.timeout(TIMEOUT_S):
                yield
        except TimeoutError:
            raise SignInUnavailable(f"{issuer} did not respond within {TIMEOUT_S} seconds; {remedy}") from None
        except httpx2.HTTPStatusError as error:
            status = error.response.status_code
            raise SignInUnavailable(f"{error.request.url} responded with status {status}; {remedy}") from None
        except httpx2.HTTPError as error:
            if "CERTIFICATE_VERIFY_FAILED" in str(error):
                remedy = "if it has a private CA, set web.oidc.ca"
            raise SignInUnavailable(f"could not connect to {issuer} ({error}); {remedy}") from None
        except MismatchingIssuerError as error:
            mismatch = str(error.description).partition(". ")[0]  # the rest is advice for programmers
            raise SignInUnavailable(f"{mismatch}; correct web.oidc.issuer") from None
        except AuthlibBaseError as error:
            if error.error in _CLIENT_ERRORS:
                remedy = f"check web.oidc.client_id and {self.settings.client_secret_file}"
                raise SignInUnavailable(f"the provider rejected the client ({error}); {remedy}") from None
            raise SignInRefused("invalid_response", error=str(error).rstrip(": ")) from None
        except (ValueError, RuntimeError):  # the response is not JSON, or lacks an endpoint
            raise SignInUnavailable(f"{issuer} did not respond like an OpenID Connect provider; {remedy}") from None
