"""Authlib's client, adapted to the differences between providers."""

from collections.abc import Mapping
from contextlib import suppress
from typing import Any, Final

import httpx2
from authlib.integrations.base_client.errors import InvalidIDTokenError, OAuthError
from authlib.integrations.httpx_client import OAuth2ClientAuth
from authlib.integrations.starlette_client import StarletteOAuth2App
from authlib.oauth2.rfc6749 import OAuth2Token
from authlib.oidc.core import UserInfo
from joserfc import jwk, jws
from joserfc.errors import ClaimError, JoseError, UnsupportedAlgorithmError

from ops.web.authentication.oidc.errors import UnverifiableToken

_BASIC: Final = "client_secret_basic"
_AUTH_METHODS: Final = ((_BASIC, True), ("client_secret_post", True), (_BASIC, False))
"""Each method, and whether it percent-encodes the secret. RFC 6749 requires that, but some providers do not decode."""

_REQUEST_CLAIMS: Final = ("nonce", "aud", "azp")
"""These repeat the authorization request, which a visitor can edit, so a mismatch is no failure of the provider."""


class AuthlibClient(StarletteOAuth2App):
    _accepted_method: tuple[str, bool] | None = None

    async def fetch_access_token(self, redirect_uri: Any = None, **kwargs: Any) -> OAuth2Token:
        """Redeem a code, trying each advertised way to authenticate until the provider accepts one.

        The metadata does not say which method this client is registered for. A rejection does not use up the code.
        """
        metadata = await self.load_server_metadata()
        advertised = metadata.get("token_endpoint_auth_methods_supported") or ()
        methods = [method for method in _AUTH_METHODS if method[0] in advertised] or list(_AUTH_METHODS)
        methods.sort(key=lambda method: method != self._accepted_method)
        while True:
            method = methods.pop(0)
            auth = OAuth2ClientAuth(self.client_id, self.client_secret, *method)
            try:
                token = await super().fetch_access_token(redirect_uri, auth=auth, **kwargs)
            except (OAuthError, httpx2.HTTPStatusError) as error:
                if not (methods and is_client_rejected(error)):
                    raise
            else:
                self._accepted_method = method
                return token

    async def fetch_jwk_set(self, force: bool = False) -> jwk.KeySetSerialization:
        """Return the usable signing keys. Authlib would reject the whole set for one malformed key."""
        published = await super().fetch_jwk_set(force)
        return {"keys": [key for key in published.get("keys", ()) if _is_public_signing_key(key)]}

    async def parse_id_token(self, token: Mapping[str, Any], *args: Any, **kwargs: Any) -> UserInfo | None:
        """Verify an ID token. Raises UnverifiableToken unless a visitor could have caused the failure."""
        try:
            return await super().parse_id_token(token, *args, **kwargs)
        except InvalidIDTokenError as error:
            cause = error.__cause__
            if isinstance(cause, ClaimError) and cause.claim in _REQUEST_CLAIMS:
                raise
            raise UnverifiableToken(_explain_token_error(token["id_token"], cause)) from None


def is_client_rejected(error: Exception) -> bool:
    """Return whether an error from the token endpoint concerns the client's credentials."""
    if isinstance(error, httpx2.HTTPStatusError):
        return error.response.status_code == 401
    return isinstance(error, OAuthError) and error.error in ("invalid_client", "unauthorized_client")


def _is_public_signing_key(data: Any) -> bool:
    try:
        key = jwk.import_key(data)
    except JoseError, ValueError, TypeError, LookupError:
        return False
    # Anyone could sign with a symmetric key that is published.
    return key.key_type != "oct" and key.get("use", "sig") == "sig"


def _explain_token_error(id_token: str, error: BaseException | None) -> str:
    problem = "could not verify the provider's ID token"
    detail = str(error).rstrip(": ")
    if isinstance(error, ClaimError):
        if error.claim in ("exp", "nbf", "iat"):
            return f"{problem} ({detail}); check the clocks of this machine and of the provider"
        return f"{problem} ({detail}); check web.oidc.issuer and this client's settings at the provider"
    algorithm = None
    with suppress(JoseError, ValueError):  # an encrypted token has another format
        algorithm = str(jws.extract_compact(id_token.encode()).headers()["alg"])
    remedy = "set the provider to sign this client's ID tokens with RS256, without encryption"
    if algorithm is None:
        return f"{problem} ({detail}); {remedy}"
    if algorithm.startswith("HS") or isinstance(error, UnsupportedAlgorithmError):
        return f"{problem} (its signature algorithm {algorithm} is not accepted); {remedy}"
    return f"{problem} ({detail}); check that the provider publishes the key that it signs with"
