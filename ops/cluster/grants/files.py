"""The grants and revocations on this machine that its copy of the log may not have yet.

    web/invitations/HASH         a sign-in link, named by the SHA-256 of its code
    web/invitations/HASH.used    the link was used before the activation, at the file's modification time
    web/tokens/HASH              an API token
    web/calendars/HASH           a calendar feed
    web/revoked/ID               a grant's revocation
    web/revoked-keys/FINGERPRINT a key's revocation
    web/sign-outs/ID             the sign-out of an OpenID Connect session

Until a new cluster has first served, these files are its only record of grants.
"""

import fcntl
import json
import os
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any, Final
from urllib.parse import quote, unquote

from es.atomic_files import remove_file
from es.durable_files import flush_directory
from nodes.keys.key_file import make_directory, malformed_key_error, parse_fields, read, store
from nodes.rooms.principals import Principal, principal
from ops.cluster.grants.model import AccessGrant
from ops.cluster.sign_in_codes import web_directory
from projections.rooms.directory.grants import FEED, LINK, TOKEN
from projections.rooms.domain.attribution import Attribution

_FOLDERS: Final = {LINK: "invitations", TOKEN: "tokens", FEED: "calendars"}
_REVOKED: Final = "revoked"
_REVOKED_KEYS: Final = "revoked-keys"
_SIGN_OUTS: Final = "sign-outs"


class GrantFiles:
    """Read and write the files. Methods raise OSError, or KeysError for a damaged file."""

    def __init__(self, directory: Path) -> None:
        self._root_directory = web_directory(directory)

    def write(self, grant: AccessGrant) -> None:
        fields = {"name": quote(grant.name), "created_us": str(grant.created_us)}
        fields["creator"] = quote(grant.creator, safe=":@")
        if grant.kind == FEED:
            fields["kind"] = grant.subject
        else:
            fields["keys"] = " ".join(f"{quote(str(owner), safe=':/*')}={key}" for owner, key in grant.keys.items())
        self._write_file(_FOLDERS[grant.kind], grant.hash, fields)

    def get(self, kind: str, secret_hash: str) -> AccessGrant | None:
        path = self._root_directory / _FOLDERS[kind] / secret_hash
        try:
            fields = parse_fields(path, read(path)[1])
        except FileNotFoundError:
            return None
        try:
            pairs = [] if kind == FEED else [pair.split("=") for pair in fields["keys"].split()]
            grant = AccessGrant(
                kind,
                secret_hash,
                name=unquote(fields["name"]),
                created_us=int(fields["created_us"]),
                keys={principal(unquote(owner)): key for owner, key in pairs},
                subject=fields["kind"] if kind == FEED else "",
                creator=unquote(fields.get("creator", "")),
            )
        except KeyError, ValueError:
            raise malformed_key_error(path, f"it does not describe a {kind}; delete it") from None
        with suppress(FileNotFoundError):
            return grant._replace(used_us=os.stat(f"{path}.used").st_mtime_ns // 1_000)
        return grant

    def list_kinds_and_hashes(self) -> list[tuple[str, str]]:
        """Return the kind and hash of each grant."""
        return [(kind, name) for kind, folder in _FOLDERS.items() for name in self._list_file_names(folder)]

    def has_ever_stored_kind(self, kind: str) -> bool:
        """Return whether a grant of this kind was ever stored on this machine."""
        return (self._root_directory / _FOLDERS[kind]).exists()

    def try_mark_link_used(self, link: AccessGrant) -> bool:
        """Record that a link was used. Return False if it already was."""
        folder = self._root_directory / _FOLDERS[LINK]
        try:
            os.close(os.open(folder / f"{link.hash}.used", os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600))
        except FileExistsError:
            return False
        flush_directory(folder)
        return True

    def delete(self, grant: AccessGrant) -> None:
        # The marker goes last: without it, a used link would work again.
        remove_file(self._root_directory / _FOLDERS[grant.kind] / grant.hash)
        remove_file(self._root_directory / _FOLDERS[grant.kind] / f"{grant.hash}.used")

    def add_revocation(self, grant_id: str, reason: str, by: Attribution | None) -> None:
        by = by or Attribution()
        self._write_file(_REVOKED, grant_id, {"reason": reason, "name": quote(by.name), "via": by.via})

    def is_revoked(self, grant_id: str) -> bool:
        return os.path.exists(f"{self._root_directory}/{_REVOKED}/{grant_id}")  # every request gets here

    def revocations(self) -> dict[str, tuple[str, Attribution]]:
        """Return the reason and author of each revocation by grant id."""
        return {
            grant_id: (fields["reason"], Attribution(unquote(fields["name"]), fields["via"]))
            for grant_id, fields in self._read_folder_records(_REVOKED)
        }

    def delete_revocation(self, grant_id: str) -> None:
        remove_file(self._root_directory / _REVOKED / grant_id)

    def add_key_revocation(self, owner: Principal, fingerprint: str) -> None:
        self._write_file(_REVOKED_KEYS, fingerprint, {"owner": quote(str(owner))})

    def is_key_revoked(self, fingerprint: str) -> bool:
        return bool(fingerprint) and os.path.exists(f"{self._root_directory}/{_REVOKED_KEYS}/{fingerprint}")

    def key_revocations(self) -> dict[str, Principal]:
        """Return the owner of each revoked key by fingerprint."""
        return {key: principal(unquote(fields["owner"])) for key, fields in self._read_folder_records(_REVOKED_KEYS)}

    def delete_key_revocation(self, fingerprint: str) -> None:
        remove_file(self._root_directory / _REVOKED_KEYS / fingerprint)

    def add_sign_out(self, session_id: str, session: Mapping[str, Any]) -> None:
        self._write_file(_SIGN_OUTS, session_id, {"session": quote(json.dumps(session))})

    def sign_outs(self) -> dict[str, dict[str, Any]]:
        """Return the fields of each signed-out session by its id."""
        records = self._read_folder_records(_SIGN_OUTS)
        return {session_id: json.loads(unquote(fields["session"])) for session_id, fields in records}

    def delete_sign_out(self, session_id: str) -> None:
        remove_file(self._root_directory / _SIGN_OUTS / session_id)

    @contextmanager
    def exclusive_lock(self) -> Iterator[None]:
        """Exclude other commands and pages on this machine."""
        make_directory(self._root_directory, 0o700)
        descriptor = os.open(self._root_directory, os.O_RDONLY)
        try:
            fcntl.flock(descriptor, fcntl.LOCK_EX)
            yield
        finally:
            os.close(descriptor)

    def _write_file(self, folder: str, name: str, fields: dict[str, str]) -> None:
        make_directory(self._root_directory, 0o700)
        store(self._root_directory / folder / name, fields, directory_mode=0o700, mode=0o600)

    def _list_file_names(self, folder: str) -> list[str]:
        try:
            return [name for name in os.listdir(self._root_directory / folder) if "." not in name]
        except FileNotFoundError:
            return []

    def _read_folder_records(self, folder: str) -> Iterator[tuple[str, Mapping[str, str]]]:
        for name in self._list_file_names(folder):
            path = self._root_directory / folder / name
            with suppress(FileNotFoundError):  # forwarded in the meantime
                yield name, parse_fields(path, read(path)[1])
