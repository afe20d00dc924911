"""Warn of addresses outside the university's domains. They are usually mistyped, but a guest may have one."""

from collections.abc import Iterable

from nodes.config.cluster import ClusterConfig
from ops.services.plans import Note
from projections.rooms.domain.accounts import find_outside_accounts


def university_domains(config: ClusterConfig | None) -> tuple[str, ...]:
    """Return the domains that are configured for signing in and for mail."""
    if config is None:
        return ()
    domains = set(config.web.oidc.domains if config.web.oidc else ())
    if config.mail and config.mail.domain:
        domains.add(config.mail.domain.lower())
    return tuple(sorted(domains))


def outside_account_notes(config: ClusterConfig, accounts: Iterable[str]) -> tuple[Note, ...]:
    domains = university_domains(config)
    return tuple(
        Note("access.outside_domains", {"account": account, "domains": ", ".join(domains)})
        for account in find_outside_accounts(accounts, domains)
    )
