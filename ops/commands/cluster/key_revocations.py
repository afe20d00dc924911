"""Record the revocation of keys in the log, and report its effect."""

from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from es.errors import LogError
from nodes.config.cluster import ROOMS, ClusterConfig
from nodes.keys.principals import Principal
from nodes.keys.public_keys import is_key_revoked, is_principal_revoked
from nodes.rooms.permissions import REVOCABLE_KINDS
from ops.cluster.grants.log import GrantLog
from ops.cluster.grants.model import ROLES, AccessGrant
from ops.cluster.grants.store import GrantStore
from ops.commands.cluster.grants import open_grant_log
from ops.commands.terminal.wrapping import echo
from ops.errors import OperationError


class LoggedRevocation(NamedTuple):
    """The tokens that lost a principal, and whether all servers now refuse the keys."""

    tokens: Sequence[AccessGrant] = ()
    is_enforced: bool = False


def can_log_revocation(config: ClusterConfig, owner: Principal) -> bool:
    """Return whether this machine has a web interface, and the log records the revocation of this principal's keys."""
    has_web_interface = any(server.has_web_interface and server.data.exists() for server in config.servers)
    return config.application == ROOMS and owner.kind in ROLES and has_web_interface


def log_key_revocations(
    config: ClusterConfig, directory: Path, owner: Principal, fingerprints: Sequence[str], *, all_keys: bool = False
) -> LoggedRevocation:
    """Log the revocation of keys if this machine can, and warn if no primary responds.

    `all_keys` includes the principal's keys that only sessions and tokens name.
    """
    if not fingerprints or not can_log_revocation(config, owner):
        return LoggedRevocation()
    try:
        log = open_grant_log(config)
    except LogError, OperationError:  # the key is already revoked, so the web interface must still forward that
        log = None
    store = GrantStore(config, directory, log or GrantLog(config))
    if is_principal_revoked(config.keys, owner):
        # Grants survive the replacement of a machine, so some depend on keys that are no longer on the allow-list.
        # A key that was never allowed here may instead be another machine's new one.
        scopes = [dict(grant.scope) for grant in store.log.directory.grants.values()]
        grant_keys = {scope[str(owner)] for scope in scopes if scope.get(str(owner))}
        fingerprints = sorted(
            {*fingerprints, *(key for key in grant_keys if all_keys or is_key_revoked(config.keys, key))}
        )
    tokens = store.tokens_tied_to_keys(owner, fingerprints)
    if not store.revoke_keys(owner, fingerprints) or log is None:
        echo(
            "warning: the key and its sessions and tokens still work on other machines "
            f"({store.log.copy_shortage or 'no primary responded'}); "
            "this machine's web interface will forward the revocation when the cluster serves again",
            err=True,
        )
        return LoggedRevocation(tokens)
    return LoggedRevocation(tokens, owner.kind in REVOCABLE_KINDS and log.is_active)
