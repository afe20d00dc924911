"""Bearer tokens of the API.

    web/tokens/HASH    a token's name and keys, named by the SHA-256 of the token; the token itself is not stored

Like a session, a token is tied to particular keys, and loses a principal when that key is revoked.
"""

from __future__ import annotations

import fcntl
import os
import re
import secrets
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from functools import lru_cache, partial
from hashlib import sha256
from pathlib import Path
from typing import Final, NamedTuple
from urllib.parse import quote, unquote

from nodes.keys.key_file import flush_directory, make_directory, malformed, read, store, strings_in
from nodes.keys.principals import Principal, principal
from nodes.rooms.principals import KINDS
from ops.cluster.sign_in_codes import web_directory
from ops.web.authentication import SignedInUser, UserSessions

READ_ONLY: Final = Principal("auditor", "local")
TOKENS_MAX: Final = 1_000
NAME_CHARS_MAX: Final = 64
_NAME: Final = re.compile(rf"[A-Za-z0-9][A-Za-z0-9._-]{{0,{NAME_CHARS_MAX - 1}}}")
_PREFIX: Final = "aulario_"
_RANDOM_BYTES: Final = 24


class Token(NamedTuple):
    """A stored token. `keys` maps its principals to their keys' fingerprints. `creator` is empty for a command."""

    hash: str
    name: str
    keys: Mapping[Principal, str]
    created_us: int
    creator: str

    @property
    def principals(self) -> tuple[Principal, ...]:
        return tuple(self.keys)


class TokenRefused(Exception):
    """A token cannot be created. `key` is the translation key of the reason."""

    def __init__(self, key: str, **values: object) -> None:
        super().__init__(key)
        self.key, self.values = key, values


class TokenStore:
    """Create, verify and revoke the tokens of a cluster. Methods raise OSError, or KeysError for a damaged file."""

    def __init__(self, directory: Path, people: UserSessions) -> None:
        self._directory, self._folder = directory, _folder(directory)
        self._people = people
        self._load = lru_cache(TOKENS_MAX)(partial(_read, self._folder))  # a token's file never changes

    def create(self, name: str, principals: Sequence[Principal], creator: str = "") -> str:
        """Create and return a token. Raises TokenRefused, or KeysError if a principal has no key on this machine."""
        if not _NAME.fullmatch(name):
            raise TokenRefused("tokens.bad_name", limit=NAME_CHARS_MAX)
        keys = dict(self._people.own_key(str(owner)) for owner in principals)
        secret = _PREFIX + secrets.token_urlsafe(_RANDOM_BYTES)
        fields = {
            "name": name, "keys": " ".join(f"{quote(str(owner), safe=':/*')}={key}" for owner, key in keys.items()),
            "created_us": str(time.time_ns() // 1_000), "creator": quote(creator, safe=":@"),
        }  # fmt: skip
        with self._locked():
            names = [token.name for token in self.all()]
            if name in names:
                raise TokenRefused("tokens.name_taken", name=name)
            if len(names) >= TOKENS_MAX:
                raise TokenRefused("tokens.too_many", limit=TOKENS_MAX)
            store(self._folder / _hash(secret), fields, directory_mode=0o700, mode=0o600)
        return secret

    def authenticate(self, secret: str) -> Token | None:
        """Return a token with its valid keys, or None if it is unknown or it or all its keys were revoked."""
        try:
            return self.still_valid(self._load(_hash(secret)))
        except FileNotFoundError:
            return None

    def still_valid(self, token: Token) -> Token | None:
        """Return the token without its revoked keys, or None if it no longer gives access."""
        if not os.path.exists(f"{self._folder}/{token.hash}"):
            return None
        keys = {owner: key for owner, key in token.keys.items() if self._people.lasts(SignedInUser(owner, key, ()))}
        return token._replace(keys=keys) if keys else None

    def valid_principals(self, token: Token) -> tuple[Principal, ...]:
        valid = self.still_valid(token)
        return () if valid is None else valid.principals

    def all(self) -> list[Token]:
        """Return all tokens, oldest first, including those whose keys were revoked."""
        return list_tokens(self._directory)

    def named(self, name: str) -> Token | None:
        return next((token for token in self.all() if token.name == name), None)

    def revoke(self, token: Token) -> None:
        (self._folder / token.hash).unlink(missing_ok=True)
        flush_directory(self._folder)

    @contextmanager
    def _locked(self) -> Iterator[None]:
        """Keep commands and pages from creating two tokens with the same name."""
        make_directory(self._folder.parent, 0o700)
        make_directory(self._folder, 0o700)
        descriptor = os.open(self._folder, os.O_RDONLY)
        try:
            fcntl.flock(descriptor, fcntl.LOCK_EX)
            yield
        finally:
            os.close(descriptor)


def list_tokens(directory: Path) -> list[Token]:
    """Return the tokens of the cluster in `directory`, oldest first. Raises KeysError or OSError."""
    folder, tokens = _folder(directory), []
    for path in folder.glob("[!.]*"):
        with suppress(FileNotFoundError):  # revoked concurrently
            tokens.append(_read(folder, path.name))
    return sorted(tokens, key=lambda token: token.created_us)


def _folder(directory: Path) -> Path:
    return web_directory(directory) / "tokens"


def _read(folder: Path, digest: str) -> Token:
    path = folder / digest
    fields = strings_in(path, read(path)[1])
    try:
        pairs = (pair.split("=") for pair in fields["keys"].split())
        keys = {principal(unquote(owner), KINDS): key for owner, key in pairs}
        return Token(digest, fields["name"], keys, int(fields["created_us"]), unquote(fields["creator"]))
    except (KeyError, ValueError):
        raise malformed(path, "it does not describe a token; delete it") from None


def _hash(secret: str) -> str:
    return sha256(secret.encode()).hexdigest()
