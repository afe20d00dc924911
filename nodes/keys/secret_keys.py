"""Load, store and replace the secret keys on this host, and check their file permissions.

    secret/NAME.toml         0600 in 0700: the principal's current keys
    secret/.NAME.toml.next   staged keys, which take precedence as soon as their public key is allowed

Allowing the public key creates a single file, so the principal and its peers switch to the new key at the same moment.
"""

import os
import re
from collections.abc import Iterator
from contextlib import suppress
from functools import lru_cache
from pathlib import Path
from shlex import quote
from typing import Final, NamedTuple

import zmq

from es.atomic_files import remove_file
from es.durable_files import flush_directory
from nodes.keys.file_permissions import check_directory_trusted, trusted_owners
from nodes.keys.key_file import (
    KeysDamaged,
    KeysError,
    check_private_permissions,
    decode_z85,
    malformed_key_error,
    parse_ed25519_key,
    parse_fields,
    parse_z85_key,
    read,
    store,
)
from nodes.keys.principals import Kinds, Principal
from nodes.keys.public_keys import (
    SIGNING_KIND,
    PublicKeys,
    SecretBytes,
    SecretKeys,
    allowed_directory,
    check_field_names,
    file_name,
    fingerprint_of,
    owner_of,
    parse_principal_field,
    public_key_file_name,
)

State = tuple[tuple[int, int] | None, ...]
"""The inode and ctime (ns) of each file that may hold a principal's secret keys."""

_PUBLIC_KEY_LINE: Final = re.compile(rb'^curve_public = "([!-~]{40})"', re.MULTILINE)
_STAGED_NAME: Final = re.compile(r"\.(.+\.toml)\.next")


class StoredSecret(NamedTuple):
    """A secret key file. `public` is None if it has no valid keys; `problem` is None if it is usable."""

    path: Path
    public: PublicKeys | None
    problem: str | None


def secret_directory(directory: Path) -> Path:
    return directory / "secret"


@lru_cache(maxsize=256)
def secret_path(directory: Path, principal: Principal) -> Path:
    """Return the path of the principal's secret key file, which need not exist."""
    return secret_directory(directory) / f"{file_name(principal)}.toml"


# --- reading


def load_secret(directory: Path, principal: Principal) -> SecretKeys:
    """Load the principal's secret keys.

    Raises KeysError if they are missing or invalid, or if other users can read them or modify the key directory. Root
    may use files that belong to any user.
    """
    path = secret_directory(directory)
    try:
        check_private_permissions(path, path.stat())
        check_directory_trusted(directory, trusted_owners(directory))
    except FileNotFoundError:
        raise _missing_key_error(directory, principal) from None
    except OSError as error:
        raise KeysError(f"{error.filename or path}: {error.strerror or error}") from None
    return _load_current(directory, principal, private=True)


def load_secret_unchecked(directory: Path, principal: Principal) -> SecretKeys:
    """Load the principal's secret keys without checking permissions, only to display or revoke them.

    Raises KeysDamaged if the file is invalid, and KeysError for other failures.
    """
    return _load_current(directory, principal, private=False)


def recover_fingerprint(directory: Path, principal: Principal) -> str | None:
    """Recover the public key's fingerprint from a damaged secret key file, or return None."""
    with suppress(KeysError, OSError):
        path = secret_path(directory, principal)
        if match := _PUBLIC_KEY_LINE.search(read(path)[1]):
            curve = parse_z85_key(path, {"curve_public": match[1].decode()}, "curve_public")
            return fingerprint_of(decode_z85(curve))
    return None


def secret_file_version(directory: Path, principal: Principal) -> State:
    """Return a value that changes whenever the principal's current or staged secret key file changes.

    Which of the two files is in effect also depends on the allow-list.
    """
    current, staged = _current_and_staged_paths(directory, principal)
    return _file_version(current), _file_version(staged)


@lru_cache(maxsize=256)  # every process checks its files several times a second
def _current_and_staged_paths(directory: Path, principal: Principal) -> tuple[Path, Path]:
    path = secret_path(directory, principal)
    return path, _staged_path(path)


def has_secret(directory: Path, principal: Principal) -> bool:
    """Return whether the principal has a secret key file, valid or not. Raises OSError if the check fails."""
    path = secret_path(directory, principal)
    try:
        path.lstat()
    except FileNotFoundError:
        return _load_staged_if_allowed(directory, path) is not None
    return True


def stored_secrets(directory: Path, kinds: Kinds) -> Iterator[StoredSecret]:
    """Yield every secret key file on this host, sorted by name.

    The principal of a damaged file is derived from the file name and `kinds`. Raises OSError if the directory cannot be
    read.
    """
    try:
        names = os.listdir(secret_directory(directory))
    except FileNotFoundError:
        return
    matches = map(_STAGED_NAME.fullmatch, names)
    staged_names = (match[1] for match in matches if match)
    for name in sorted({*staged_names, *(name for name in names if not name.startswith("."))}):
        path = secret_directory(directory) / name
        public_keys, problem = None, None
        try:
            staged = _load_staged_if_allowed(directory, path)
            public_keys = (staged.keys if staged is not None else _parse_secret(path, read(path)[1])).public
            if path != secret_path(directory, public_keys.principal):
                raise KeysError(f"{path} must be named {secret_path(directory, public_keys.principal).name}")
            check_private_permissions(path.parent, path.parent.stat())
            _load_current(directory, public_keys.principal, private=True)
        except FileNotFoundError as error:
            if name not in names:
                continue  # staged, and not used yet
            problem = f"{path}: {error.strerror}"
        except KeysError as error:
            owner = owner_of(path.stem, kinds) if public_keys is None and isinstance(error, KeysDamaged) else None
            problem = f"{error}{'' if owner is None else _repair_hint(owner)}"
        yield StoredSecret(path, public_keys, problem)


def _load_current(directory: Path, principal: Principal, *, private: bool) -> SecretKeys:
    path = secret_path(directory, principal)
    staged = _load_staged_if_allowed(directory, path)
    if staged is not None and staged.keys.principal == principal:
        if private:
            check_private_permissions(_staged_path(path), staged.status)
        return staged.keys
    try:
        status, data = read(path)
    except FileNotFoundError:
        raise _missing_key_error(directory, principal) from None
    if private:
        check_private_permissions(path, status)
    try:
        keys = _parse_secret(path, data)
    except KeysDamaged as error:
        raise KeysDamaged(f"{error}{_repair_hint(principal)}") from None
    if keys.principal != principal:
        raise KeysError(f"{path} holds the keys of {keys.principal}, not of {principal}")
    return keys


def _parse_secret(path: Path, data: bytes) -> SecretKeys:
    fields = parse_fields(path, data)
    check_field_names(path, fields, "curve_public", "curve_secret", "signing_seed")
    owner = parse_principal_field(path, fields)
    public = parse_z85_key(path, fields, "curve_public")
    secret = parse_z85_key(path, fields, "curve_secret")
    if zmq.curve_public(secret) != public:
        raise malformed_key_error(path, "curve_public does not match curve_secret")
    seed = SecretBytes(parse_ed25519_key(path, fields, "signing_seed")) if owner.kind == SIGNING_KIND else None
    return SecretKeys(owner, public, SecretBytes(secret), seed, fields["created"])


def _repair_hint(principal: Principal) -> str:
    return f"; restore it, or create new keys: aulario keys rotate {quote(str(principal))}"


def _missing_key_error(directory: Path, principal: Principal) -> KeysError:
    path = secret_path(directory, principal)
    command = f"aulario keys new {quote(str(principal))}"
    return KeysError(f"{path} is missing; copy it from the host where it was created, or run `{command}`")


def _file_version(path: Path) -> tuple[int, int] | None:
    try:
        status = path.stat()
    except OSError:
        return None
    return status.st_ino, status.st_ctime_ns


# --- writing


def save_secret(directory: Path, keys: SecretKeys) -> None:
    """Replace a principal's secret keys. On OSError, the old keys are unchanged."""
    _store(secret_path(directory, keys.principal), keys)


def stage_secret(directory: Path, keys: SecretKeys) -> None:
    """Store secret keys that take effect as soon as their public key is allowed. Raises OSError."""
    _store(_staged_path(secret_path(directory, keys.principal)), keys)


def finish_key_change(directory: Path, principal: Principal) -> None:
    """Complete or roll back a key change, including one left unfinished by a killed process.

    Staged keys replace the current ones if their public key is allowed, and are deleted otherwise. Raises OSError.
    """
    path = secret_path(directory, principal)
    staged = _staged_path(path)
    if _load_staged_if_allowed(directory, path) is not None:
        staged.replace(path)
        flush_directory(path.parent)
    else:
        remove_file(staged)


def _store(path: Path, keys: SecretKeys) -> None:
    signing = {} if keys.signing_seed is None else {"signing_seed": keys.signing_seed.hex()}
    store(
        path,
        {
            "principal": str(keys.principal),
            "curve_public": keys.curve_public.decode(),
            "curve_secret": keys.curve_secret.decode(),
            **signing,
            "created": keys.created,
        },
        directory_mode=0o700,
        mode=0o600,
    )


@lru_cache(maxsize=256)
def _staged_path(path: Path) -> Path:
    """Return the path where replacement keys wait until they are allowed.

    It cannot collide with a key file, because no principal's name starts with a dot.
    """
    return path.with_name(f".{path.name}.next")


class _StagedKeys(NamedTuple):
    status: os.stat_result
    keys: SecretKeys


def _load_staged_if_allowed(directory: Path, path: Path) -> _StagedKeys | None:
    """Return the pending replacement for a secret key file if its public key is allowed, otherwise None."""
    with suppress(FileNotFoundError, KeysError):
        status, data = read(_staged_path(path))
        keys = _parse_secret(path, data)
        if (allowed_directory(directory) / public_key_file_name(keys.public)).exists():
            return _StagedKeys(status, keys)
    return None
