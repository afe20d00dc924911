"""Key types, the layout of the `keys` directory, and reading and writing of public key files.

    secret/NAME.toml                 0600 in 0700: the key pair, on the principal's host (nodes.keys.secret_keys)
    allowed/NAME.FINGERPRINT.toml    0644: an allowed public key (nodes.keys.allow_list)
    public/NAME.FINGERPRINT.toml     0644: a public key that was created on this host but is not allowed on it
    revoked/NAME                     empty: the principal's last key was revoked, and none has been allowed since
    revoked/FINGERPRINT              empty: this key was revoked, and has not been allowed since
    machines/MACHINE.toml            0644: the keys of each machine (nodes.keys.machine_keys)

NAME is the principal's text form with `-` for `:` and `/`, and `all` for `*`. It is unique, because kinds contain no
`-` and each number has only one spelling. A CURVE key (Z85, ZeroMQ RFC 32) encrypts and authenticates connections. A
server also has an Ed25519 key (hexadecimal). All files are replaced atomically and durably.
"""

import os
import re
import secrets
from collections.abc import Collection, Mapping
from contextlib import suppress
from datetime import datetime
from functools import lru_cache
from hashlib import sha256
from pathlib import Path
from shlex import quote
from stat import S_IWOTH
from typing import Final, NamedTuple

lazy import zmq
lazy from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from es.atomic_files import remove_file
from nodes.keys.file_permissions import ALLOWED, check_not_writable_by_others
from nodes.keys.key_file import (
    ED25519_BYTES,
    KeysError,
    create_marker_file,
    decode_z85,
    malformed_key_error,
    parse_ed25519_key,
    parse_fields,
    parse_z85_key,
    read,
    store,
)
from nodes.keys.principals import Kinds, Principal, principal

ALLOWED_FILES_MAX: Final = 10_000
"""Maximum number of files in the allow-list directory."""

FINGERPRINT_CHARS: Final = 16
CREATED_FORMAT: Final = "%Y-%m-%dT%H:%M:%SZ"
"""The format of a key's `created` time, in UTC. It sorts chronologically."""

SIGNING_KIND: Final = "server"
"""The kind of principal that has a signing key."""

_PUBLIC_NAME: Final = re.compile(rf"([^.].*)\.([0-9a-f]{{{FINGERPRINT_CHARS}}})\.toml")


class SecretBytes(bytes):
    """Bytes whose value is hidden from repr(), str() and logs."""

    __slots__ = ()

    def __repr__(self) -> str:
        return "<secret>"

    __str__ = __repr__


class PublicKeys(NamedTuple):
    """A principal's public keys.

    `curve` is Z85-encoded, `signing` is a raw Ed25519 key (servers only), and `created` is in CREATED_FORMAT.
    """

    principal: Principal
    curve: bytes
    signing: bytes | None
    created: str

    @property
    def fingerprint(self) -> str:
        """The first 16 hexadecimal digits of the SHA-256 of the decoded CURVE key."""
        return _fingerprint_of_encoded(self.curve)


class SecretKeys(NamedTuple):
    """A principal's key pair: Z85-encoded CURVE keys, and a raw Ed25519 seed (servers only)."""

    principal: Principal
    curve_public: bytes
    curve_secret: SecretBytes
    signing_seed: SecretBytes | None
    created: str

    @property
    def public(self) -> PublicKeys:
        """The corresponding public keys."""
        seed = self.signing_seed
        return PublicKeys(
            self.principal, self.curve_public, None if seed is None else _signing_public_key(seed), self.created
        )


def fingerprint_of(curve: bytes) -> str:
    """Return the fingerprint of a decoded CURVE key: a short, human-readable identifier."""
    return sha256(curve).hexdigest()[:FINGERPRINT_CHARS]


@lru_cache(maxsize=ALLOWED_FILES_MAX)  # decoding is slow, and loading the allow-list needs each fingerprint three times
def _fingerprint_of_encoded(curve: bytes) -> str:
    return fingerprint_of(decode_z85(curve))


def new_keys(principal: Principal, created: str) -> SecretKeys:
    """Generate keys without storing them. `created` is in CREATED_FORMAT."""
    public, secret = zmq.curve_keypair()
    seed = SecretBytes(secrets.token_bytes(ED25519_BYTES)) if principal.kind == SIGNING_KIND else None
    return SecretKeys(principal, public, SecretBytes(secret), seed, created)


# --- file locations


def file_name(principal: Principal) -> str:
    """Return the prefix of a principal's key file names."""
    return str(principal).replace(":", "-").replace("/", "-").replace("*", "all")


def owner_of(name: str, kinds: Kinds) -> Principal | None:
    """Return the principal whose key files have this name prefix, or None if it is not of one of `kinds`."""
    kind, _, remainder = name.partition("-")
    parts = "/".join("*" if part == "all" else part for part in remainder.split("-"))
    for candidate in (remainder, parts):
        with suppress(ValueError):
            return principal(f"{kind}:{candidate}" if candidate else kind, kinds)
    return None


def public_key_file_name(public_keys: PublicKeys) -> str:
    """Return the file name that a public key must have in the allow-list."""
    return f"{file_name(public_keys.principal)}.{public_keys.fingerprint}.toml"


def allowed_directory(directory: Path) -> Path:
    return directory / ALLOWED


def revoked_directory(directory: Path) -> Path:
    """Return the directory of marker files for revoked principals and keys.

    Without a marker, a revoked principal whose secret key is on another host would automatically get a new key.
    """
    return directory / "revoked"


def public_directory(directory: Path) -> Path:
    """Return the directory of public keys that are meant to be copied to other hosts."""
    return directory / "public"


# --- reading


def load_public_key(path: Path, kinds: Kinds | None = None) -> PublicKeys:
    """Load a public key file whose principal is of one of `kinds` (None accepts any).

    Raises KeysError if the file is missing, invalid or world-writable.
    """
    status, data = _read_public(path)
    if status.st_mode & S_IWOTH:
        raise KeysError(f"{path} is writable by all users; run `chmod o-w {quote(str(path))}`")
    return _parse_public(path, data, kinds)


def load_allowed_key(path: Path, owners: Collection[int]) -> PublicKeys:
    """Load a file of the allow-list.

    Raises KeysError if the file is missing, invalid, or writable by users other than `owners`.
    """
    status, data = _read_public(path)
    check_not_writable_by_others(path, status, owners)
    return _parse_public(path, data)


def _read_public(path: Path) -> tuple[os.stat_result, bytes]:
    try:
        return read(path)
    except FileNotFoundError:
        raise KeysError(f"{path}: no such file") from None


def _parse_public(path: Path, data: bytes, kinds: Kinds | None = None) -> PublicKeys:
    fields = parse_fields(path, data)
    if "curve_secret" in fields:
        raise KeysError(f"{path} contains a secret key, which must not be shared; use the public key file instead")
    check_field_names(path, fields, "curve_public", "signing_public")
    owner = parse_principal_field(path, fields, kinds)
    signing = parse_ed25519_key(path, fields, "signing_public") if owner.kind == SIGNING_KIND else None
    return PublicKeys(owner, parse_z85_key(path, fields, "curve_public"), signing, fields["created"])


def check_field_names(path: Path, fields: Mapping[str, str], *keys: str) -> None:
    """Raise KeysError unless a key file has exactly the fields `principal`, `created` and those listed in `keys`.

    The last of `keys` is expected only for servers.
    """
    has_signing_key = fields.get("principal", "").startswith(f"{SIGNING_KIND}:")
    expected_keys = {"principal", "created", *(keys if has_signing_key else keys[:-1])}
    if fields.keys() != expected_keys:
        raise malformed_key_error(path, f"it must have {', '.join(sorted(expected_keys))} and nothing else")


def parse_principal_field(path: Path, fields: Mapping[str, str], kinds: Kinds | None = None) -> Principal:
    """Return the principal named in a key file. Raises KeysError if it or the `created` time is invalid."""
    try:
        owner = principal(fields["principal"], kinds)
    except ValueError as error:
        raise malformed_key_error(path, str(error)) from None
    with suppress(ValueError):
        if datetime.fromisoformat(fields["created"]).strftime(CREATED_FORMAT) == fields["created"]:
            return owner
    raise malformed_key_error(path, "created must be a time such as 2026-01-31T12:00:00Z")


def _signing_public_key(seed: bytes) -> bytes:
    return Ed25519PrivateKey.from_private_bytes(seed).public_key().public_bytes_raw()


# --- writing


def add_to_allow_list(directory: Path, public_keys: PublicKeys) -> None:
    """Add a key to the allow-list. Raises KeysError if the list is full, or OSError."""
    allowed_dir = allowed_directory(directory)
    name = public_key_file_name(public_keys)
    with suppress(FileNotFoundError):
        names = os.listdir(allowed_dir)
        if len(names) >= ALLOWED_FILES_MAX and name not in names:
            raise KeysError(
                f"{allowed_dir} is full ({len(names)} files, limit {ALLOWED_FILES_MAX}); revoke unused keys"
            )
    _store_public(allowed_dir / name, public_keys)
    for marker in (file_name(public_keys.principal), public_keys.fingerprint):
        remove_file(revoked_directory(directory) / marker)


def save_public_key(directory: Path, public_keys: PublicKeys) -> None:
    """Store a public key for copying to other hosts, without allowing it on this one. Raises OSError."""
    _store_public(public_directory(directory) / public_key_file_name(public_keys), public_keys)


def remove_from_allow_list(directory: Path, principal: Principal, fingerprint: str | None = None) -> tuple[str, ...]:
    """Remove a principal's keys, or only the one with `fingerprint`, from the allow-list.

    Return the removed fingerprints. Files are matched by name, so damaged ones are removed too. Raises OSError.
    """
    allowed_dir = allowed_directory(directory)
    name = file_name(principal)
    current = tuple(key for owner, key in list_allow_list_files(directory) if owner == name)
    removed = tuple(key for key in current if fingerprint in (None, key))
    if removed and removed == current:
        create_marker_file(revoked_directory(directory) / name)
    for key in removed:
        create_marker_file(revoked_directory(directory) / key)
        remove_file(allowed_dir / f"{name}.{key}.toml")
    return removed


def is_principal_revoked(directory: Path, principal: Principal) -> bool:
    """Return whether the principal's last key was revoked on this host and none has been allowed since."""
    return (revoked_directory(directory) / file_name(principal)).exists()


def is_key_file_allowed(directory: Path, principal: Principal, fingerprint: str) -> bool:
    """Return whether the allow-list has a file for this key, without reading it."""
    return os.path.exists(f"{directory}/{ALLOWED}/{file_name(principal)}.{fingerprint}.toml")


def is_key_revoked(directory: Path, fingerprint: str) -> bool:
    """Return whether a key was revoked on this host. Old key directories may lack the record of a revocation."""
    return (revoked_directory(directory) / fingerprint).exists()


def list_allow_list_files(directory: Path) -> tuple[tuple[str, str], ...]:
    """Return (principal's file name prefix, fingerprint) for each correctly named allow-list file, valid or not.

    Raises OSError.
    """
    try:
        names = sorted(os.listdir(allowed_directory(directory)))
    except FileNotFoundError:
        return ()
    matches = map(_PUBLIC_NAME.fullmatch, names)
    return tuple((match[1], match[2]) for match in matches if match)


def _store_public(path: Path, public_keys: PublicKeys) -> None:
    signing = {} if public_keys.signing is None else {"signing_public": public_keys.signing.hex()}
    fields = {"principal": str(public_keys.principal), "curve_public": public_keys.curve.decode(), **signing}
    store(path, {**fields, "created": public_keys.created}, directory_mode=0o755, mode=0o644)
