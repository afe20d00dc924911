"""Internal: decide from a provider's verified claims who a person is, and whether they may sign in."""

from __future__ import annotations

from collections.abc import Mapping

from nodes.config.oidc import ClaimRules, OidcConfig
from ops.web.authentication.oidc.errors import SignInRefused
from projections.rooms.domain.accounts import account_of

Claims = Mapping[str, object]


def needed_claims(settings: OidcConfig) -> set[str]:
    names = {settings.account_claim, *settings.required_claims, *settings.requester_claims}
    if _needs_verified_email(settings):
        names.add("email_verified")
    return names


def account_from_claims(settings: OidcConfig, claims: Claims) -> str:
    """Return the person's account. Raises SignInRefused."""
    address = claims.get(settings.account_claim)
    account = account_of(address) if isinstance(address, str) else ""
    if not account:
        raise SignInRefused("no_address", claim=settings.account_claim)
    if account.partition("@")[2] not in settings.domains:
        raise SignInRefused("other_domain", account=account, domains=", ".join(settings.domains))
    if _needs_verified_email(settings) and _claim_values(claims, "email_verified") != ["true"]:
        raise SignInRefused("unverified", account=account)
    if claim := _find_unmatched_claim(settings.required_claims, claims):
        raise SignInRefused("missing_claim", account=account, claim=claim)
    return account


def has_requester_claims(settings: OidcConfig, claims: Claims) -> bool:
    return bool(settings.requester_claims) and _find_unmatched_claim(settings.requester_claims, claims) is None


def _needs_verified_email(settings: OidcConfig) -> bool:
    return settings.account_claim == "email" and not settings.allow_unverified_email


def _find_unmatched_claim(rules: ClaimRules, claims: Claims) -> str | None:
    for name, accepted in rules.items():
        if set(accepted).isdisjoint(_claim_values(claims, name)):
            return name
    return None


def _claim_values(claims: Claims, name: str) -> list[str]:
    """Return a claim as a list of strings. Providers send one group as a string, and some send `true` as "true"."""
    claim = claims.get(name, [])
    values = claim if isinstance(claim, list) else [claim]
    return [str(value).lower() if isinstance(value, bool) else str(value) for value in values]
