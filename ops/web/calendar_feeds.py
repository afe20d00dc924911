"""Calendar feeds: secret URLs that calendar applications poll without signing in.

    web/calendars/HASH    the subject of one feed, named by the SHA-256 of its code; the code itself is not stored

Commands import this module, so it must not depend on the web libraries.
"""

from __future__ import annotations

import secrets
import time
from contextlib import suppress
from hashlib import sha256
from pathlib import Path
from typing import Final, NamedTuple
from urllib.parse import quote, unquote

from nodes.keys.key_file import flush_directory, make_directory, malformed, read, store, strings_in
from ops.cluster.sign_in_codes import web_directory

FEED_PATH: Final = "/calendario/"
_CODE_BYTES: Final = 16
_ID_LENGTH: Final = 10


class Feed(NamedTuple):
    """A feed of a room, building or program (`kind`). `id` is the start of its hash, and gives no access to it."""

    id: str
    kind: str
    name: str
    created_us: int


def create_feed(directory: Path, kind: str, name: str) -> tuple[Feed, str]:
    """Create a feed in the cluster in `directory`. Return it with the path of its URL. Raises OSError."""
    code = secrets.token_hex(_CODE_BYTES)
    feed = store_feed(directory, _hash(code), kind, name, time.time_ns() // 1_000)
    return feed, f"{FEED_PATH}{code}.ics"


def store_feed(directory: Path, code_hash: str, kind: str, name: str, created_us: int) -> Feed:
    """Write the file of a new or restored feed, and return the feed. Raises OSError."""
    path = _folder(directory) / code_hash
    make_directory(web_directory(directory), 0o700)
    fields = {"kind": kind, "name": quote(name, safe=" "), "created_us": str(created_us)}
    store(path, fields, directory_mode=0o700, mode=0o600)
    return _load(path)


def find_feed(directory: Path, code: str) -> Feed | None:
    """Return the feed with this code, or None if it is unknown or revoked. Raises KeysError."""
    try:
        return _load(_folder(directory) / _hash(code))
    except FileNotFoundError:
        return None


def list_feeds(directory: Path) -> list[Feed]:
    """Return all feeds, oldest first. Raises KeysError or OSError."""
    return list(feeds_by_hash(directory).values())


def feeds_by_hash(directory: Path) -> dict[str, Feed]:
    """Return all feeds by the hash of their code, oldest first. Raises KeysError or OSError."""
    feeds = {}
    for path in _files(directory):
        with suppress(FileNotFoundError):  # revoked concurrently
            feeds[path.name] = _load(path)
    return dict(sorted(feeds.items(), key=lambda item: item[1].created_us))


def revoke_feed(directory: Path, feed_id: str) -> Feed | None:
    """Delete a feed and return it, or return None if no feed has this id. Raises KeysError or OSError."""
    path = next((file for file in _files(directory) if file.name[:_ID_LENGTH] == feed_id), None)
    if path is None:
        return None
    feed = _load(path)
    path.unlink(missing_ok=True)
    flush_directory(path.parent)
    return feed


def _folder(directory: Path) -> Path:
    return web_directory(directory) / "calendars"


def _hash(code: str) -> str:
    return sha256(code.encode()).hexdigest()


def _files(directory: Path) -> list[Path]:
    try:
        return [path for path in _folder(directory).iterdir() if not path.name.startswith(".")]
    except FileNotFoundError:
        return []


def _load(path: Path) -> Feed:
    fields = strings_in(path, read(path)[1])
    try:
        return Feed(path.name[:_ID_LENGTH], fields["kind"], unquote(fields["name"]), int(fields["created_us"]))
    except (KeyError, ValueError):
        raise malformed(path, "it does not describe a calendar feed; delete it") from None
