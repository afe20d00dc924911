"""The `[web.oidc]` table of `aulario.toml`. `schema.OIDC` describes its keys."""

from collections.abc import Mapping
from dataclasses import dataclass, field, fields
from pathlib import Path
from typing import Final

CLIENT_SECRET_FILE: Final = Path("oidc/client-secret")
CALLBACK_PATH: Final = "/entrar/oidc/callback"
GOOGLE_ISSUER: Final = "https://accounts.google.com"

ClaimRules = Mapping[str, tuple[str, ...]]
"""The accepted values of each claim."""


@dataclass(frozen=True, slots=True)
class OidcConfig:
    issuer: str
    client_id: str
    url: str
    domains: tuple[str, ...]
    client_secret_file: Path
    ca: Path | None = None
    scope: str = "openid email profile"
    account_claim: str = "email"
    allow_unverified_email: bool = False
    required_claims: ClaimRules = field(default_factory=dict)
    requester_claims: ClaimRules = field(default_factory=dict)

    @property
    def redirect_url(self) -> str:
        return self.url + CALLBACK_PATH

    def access_settings(self) -> dict[str, object]:
        """Return the settings that decide who may sign in. Paths and the URL may differ between machines."""
        local_settings = ("client_secret_file", "ca", "url")
        return {item.name: getattr(self, item.name) for item in fields(self) if item.name not in local_settings}
