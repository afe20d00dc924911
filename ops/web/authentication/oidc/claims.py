"""Decide from a provider's verified claims who a person is, and whether they may sign in."""

import re
from collections.abc import Mapping
from typing import Final

from nodes.config.oidc import ClaimRules, OidcConfig
from ops.web.authentication.oidc.errors import SignInRefused
from projections.rooms.domain.accounts import account_of

Claims = Mapping[str, object]
"""Claims by name. A nested claim has a dotted name, such as `attributes.email`."""

_EMAIL_CLAIMS: Final = ("email", "attributes.email")  # CAS nests its claims
_SPACE_SEPARATED: Final = re.compile(r"(edu|vo)_?person\w*(affiliation|entitlement|assurance)$", re.IGNORECASE)
"""Shibboleth joins values with spaces. Only these claims can be split safely, because their values have none."""

_PROTOCOL_CLAIMS: Final = ("iss", "aud", "azp", "exp", "iat", "nbf", "auth_time", "nonce", "at_hash", "jti", "sid")
_DESCRIPTION_CHARS_MAX: Final = 1_000


def flatten_claims(claims: Claims) -> dict[str, object]:
    """Replace each nested object with its members, under dotted names."""
    flat: dict[str, object] = {}
    for name, value in claims.items():
        if isinstance(value, dict):
            for member, member_value in flatten_claims(value).items():
                flat.setdefault(f"{name}.{member}", member_value)  # a claim with this literal name has priority
        else:
            flat[name] = value
    return flat


def merge_user_info(claims: Claims, user_info: Claims) -> Claims:
    """Add the claims from the UserInfo endpoint that the ID token lacks."""
    added = dict(user_info)
    for name in _EMAIL_CLAIMS:
        if name in claims and claims[name] != user_info.get(name):
            added.pop(f"{name}_verified", None)  # it is about another address
    return {**added, **claims}


def essential_claims(settings: OidcConfig) -> set[str]:
    """Return the names of the claims without which nobody can sign in."""
    names = {settings.account_claim, *settings.required_claims}
    if _needs_verified_email(settings):
        names.add(f"{settings.account_claim}_verified")
    return names


def account_from_claims(settings: OidcConfig, claims: Claims) -> str:
    """Return the person's account. Raises SignInRefused."""
    addresses = _claim_values(claims, settings.account_claim)
    account = account_of(addresses[0]) if len(addresses) == 1 else ""
    if not account:
        raise SignInRefused("no_address", claim=settings.account_claim)
    if account.partition("@")[2] not in settings.domains:
        raise SignInRefused("other_domain", account=account, domains=", ".join(settings.domains))
    if _needs_verified_email(settings) and _claim_values(claims, f"{settings.account_claim}_verified") != ["true"]:
        raise SignInRefused("unverified", account=account)
    if claim := _find_unmatched_claim(settings.required_claims, claims):
        raise SignInRefused("missing_claim", account=account, claim=claim)
    return account


def has_requester_claims(settings: OidcConfig, claims: Claims) -> bool:
    return bool(settings.requester_claims) and _find_unmatched_claim(settings.requester_claims, claims) is None


def describe_claims(claims: Claims) -> dict[str, str]:
    """Return the claims that describe the person, as text for that person to read."""
    return {name: _describe_claim(claims, name) for name in sorted(claims) if name not in _PROTOCOL_CLAIMS}


def explain_rules(settings: OidcConfig, claims: Claims) -> str:
    """Return the unmatched rules and the names of the claims, for the log. Other values may be private."""
    reasons = [] if settings.requester_claims else ["web.oidc.requester_claims is not set"]
    for setting, rules in (
        ("required_claims", settings.required_claims),
        ("requester_claims", settings.requester_claims),
    ):
        if name := _find_unmatched_claim(rules, claims):
            received = f"is {_describe_claim(claims, name)!r}" if name in claims else "is missing"
            reasons.append(f"the claim {name} {received}, but web.oidc.{setting} needs one of {list(rules[name])}")
    return "; ".join([*reasons, f"claims received: {list(describe_claims(claims))}"])


def _describe_claim(claims: Claims, name: str) -> str:
    text = ", ".join(_claim_values(claims, name))
    return text if len(text) <= _DESCRIPTION_CHARS_MAX else f"{text[:_DESCRIPTION_CHARS_MAX]}…"


def _needs_verified_email(settings: OidcConfig) -> bool:
    return settings.account_claim in _EMAIL_CLAIMS and not settings.allow_unverified_email


def _find_unmatched_claim(rules: ClaimRules, claims: Claims) -> str | None:
    for name, accepted in rules.items():
        values = _claim_values(claims, name)
        if _SPACE_SEPARATED.search(name):
            values += " ".join(values).split()
        if set(accepted).isdisjoint(values):
            return name
    return None


def _claim_values(claims: Claims, name: str) -> list[str]:
    """Return a claim as a list of strings. Providers send one group as a string, and some send `true` as "true"."""
    claim = claims.get(name, [])
    values = claim if isinstance(claim, list) else [claim]
    return [str(value).lower() if isinstance(value, bool) else str(value) for value in values]
