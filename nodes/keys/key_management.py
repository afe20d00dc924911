"""Create, allow, revoke and rotate the keys of a cluster in a crash-safe way.

A key is rotated in four steps:

1. Store the new secret key next to the old one.
2. Add its public key to the allow-list. From this point the owner uses it and peers expect it (nodes.keys.secret_keys).
3. Replace the old secret key with the new one.
4. Remove the old public key.

After every step, the owner uses the key that its peers expect. A lock allows only one process at a time to change keys
(nodes.keys.keys_lock).
"""

from collections.abc import Collection, Iterable
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import NamedTuple

from nodes.config.cluster import ClusterConfig
from nodes.keys.allow_list import AllowList
from nodes.keys.key_file import KeysDamaged, KeysError
from nodes.keys.keys_lock import lock_key_directory
from nodes.keys.principals import WITNESS, Principal, server
from nodes.keys.public_keys import (
    CREATED_FORMAT,
    PublicKeys,
    add_to_allow_list,
    file_name,
    is_principal_revoked,
    list_allow_list_files,
    new_keys,
    remove_from_allow_list,
    save_public_key,
)
from nodes.keys.secret_keys import (
    finish_key_change,
    has_secret,
    load_secret_unchecked,
    recover_fingerprint,
    save_secret,
    secret_path,
    stage_secret,
)

LOCAL = (Principal("operator", "local"), Principal("auditor", "local"))
"""The default principals for commands run on this host."""


class KeyRotation(NamedTuple):
    """The result of a key rotation.

    public                the new public key
    revoked_fingerprints  the fingerprints of the revoked keys
    other_fingerprints    the fingerprints of the principal's other keys that are still allowed
    """

    public: PublicKeys
    revoked_fingerprints: tuple[str, ...]
    other_fingerprints: tuple[str, ...]


def node_principals(config: ClusterConfig) -> tuple[Principal, ...]:
    """Return the principals of a cluster's servers, and of its witness unless the log is kept in NATS."""
    servers = tuple(server(node.name) for node in config.servers)
    return (*servers, WITNESS) if config.engine is None else servers


def create_missing_keys(directory: Path, owners: Collection[Principal]) -> None:
    """Create and allow keys for each of the given principals that has none.

    A principal is skipped if it:

    - has a secret key on this host, allowed or not;
    - has an allowed key, which means that its secret key is on another host;
    - was revoked.

    Raises KeysError or OSError.
    """
    if not _owners_without_keys(directory, owners):
        return
    with lock_key_directory(directory):
        allow_list = AllowList(directory)
        for owner in _owners_without_keys(directory, owners):
            _create_keys(directory, owner, allow_list)


def make_keys(directory: Path, owner: Principal, *, let_in: bool) -> PublicKeys:
    """Create keys for a principal that has no secret key on this host. Raises KeysError or OSError.

    If `let_in` is False, the key is not added to the local allow-list; its public file is stored for copying to other
    hosts.
    """
    with lock_key_directory(directory):
        if has_secret(directory, owner):
            path = secret_path(directory, owner)
            raise KeysError(f"{owner} already has keys in {path}; use `aulario keys rotate` to replace them")
        return _create_keys(directory, owner, AllowList(directory), let_in=let_in)


def rotate_keys(directory: Path, owner: Principal, *, keep_old: bool) -> KeyRotation:
    """Replace a principal's keys, even damaged ones, and allow the new key. Raises KeysError or OSError.

    The old key is revoked unless `keep_old` is set, in which case copies of it on other hosts keep working.
    """
    with lock_key_directory(directory):
        old_fingerprint = _current_fingerprint(directory, owner)
        public_keys = _create_keys(directory, owner, AllowList(directory))
        revoked_keys = (
            () if keep_old or old_fingerprint is None else remove_from_allow_list(directory, owner, old_fingerprint)
        )
        other_fingerprints = tuple(
            key for key in _allowed_fingerprints(directory, owner) if key != public_keys.fingerprint
        )
        return KeyRotation(public_keys, revoked_keys, other_fingerprints)


def allow_key(directory: Path, public_keys: PublicKeys) -> tuple[str, ...]:
    """Allow a key created on another host, and return the fingerprints of the principal's other allowed keys.

    Raises OSError or KeysError, the latter also if the key already belongs to another principal.
    """
    with lock_key_directory(directory):
        holder = AllowList(directory).principal_of(public_keys.curve)
        if holder not in (None, public_keys.principal):
            raise KeysError(
                f"cannot allow key {public_keys.fingerprint} for {public_keys.principal}: "
                f"it already belongs to {holder}"
            )
        add_to_allow_list(directory, public_keys)
        return tuple(
            key for key in _allowed_fingerprints(directory, public_keys.principal) if key != public_keys.fingerprint
        )


def revoke_keys(directory: Path, owner: Principal, fingerprint: str | None = None) -> tuple[str, ...]:
    """Revoke all keys of a principal, or only the one with `fingerprint`, and return their fingerprints.

    Raises KeysError or OSError.
    """
    if not directory.exists():
        return ()
    with lock_key_directory(directory):
        finish_key_change(directory, owner)
        return remove_from_allow_list(directory, owner, fingerprint)


def _owners_without_keys(directory: Path, owners: Iterable[Principal]) -> list[Principal]:
    allowed_names = {name for name, _ in list_allow_list_files(directory)}
    unique = dict.fromkeys(owners)
    missing_owners = [
        owner for owner in unique if file_name(owner) not in allowed_names and not has_secret(directory, owner)
    ]
    return [owner for owner in missing_owners if not is_principal_revoked(directory, owner)]


def _allowed_fingerprints(directory: Path, owner: Principal) -> tuple[str, ...]:
    return tuple(key for name, key in list_allow_list_files(directory) if name == file_name(owner))


def _current_fingerprint(directory: Path, owner: Principal) -> str | None:
    """Return the fingerprint of the principal's current key on this host. Raises KeysError if it has none.

    Return None if the key file is damaged and the key cannot be identified.
    """
    try:
        return load_secret_unchecked(directory, owner).public.fingerprint
    except KeysDamaged:
        candidates = _allowed_fingerprints(directory, owner)
        return recover_fingerprint(directory, owner) or (candidates[0] if len(candidates) == 1 else None)


def _create_keys(directory: Path, owner: Principal, allow_list: AllowList, *, let_in: bool = True) -> PublicKeys:
    keys = new_keys(owner, next_creation_time(allow_list.newest(owner)))
    if not let_in:
        save_public_key(directory, keys.public)
        save_secret(directory, keys)
        return keys.public
    finish_key_change(directory, owner)
    stage_secret(directory, keys)
    try:
        add_to_allow_list(directory, keys.public)  # the commit point: the owner and its peers switch to the new key
    finally:
        finish_key_change(directory, owner)
    return keys.public


def next_creation_time(newest: PublicKeys | None) -> str:
    """Return the creation time for a new key: now, but at least one second after the newest existing key.

    Peers use the newest key, so the order must hold even if the clock was set back.
    """
    now = datetime.now(UTC)
    if newest is not None:
        now = max(now, datetime.fromisoformat(newest.created) + timedelta(seconds=1))
    return now.strftime(CREATED_FORMAT)
