"""Named sign-in links that an operator creates on a page, and can revoke without revoking a key.

web/invitations/HASH         who is invited and with which keys, named by the SHA-256 of the link's code
web/invitations/HASH.used    created when the link is used; its modification time is the time of the sign-in
"""

from __future__ import annotations

import os
import time
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple
from urllib.parse import quote, unquote

from nodes.keys.key_file import flush_directory, make_directory, malformed, read, store, strings_in
from nodes.rooms.principals import Principal, principal
from ops.cluster.sign_in_codes import hash_of, random_code, web_directory

LINK_DAYS: Final = 7
SESSION_DAYS: Final = 30
DAY_S: Final = 24 * 3600
INVITATIONS_MAX: Final = 1_000


class Invitation(NamedTuple):
    """A stored invitation. `keys` maps its principals to their keys' fingerprints; the first one names its role."""

    id: str
    name: str
    keys: Mapping[Principal, str]
    creator: str
    created_us: int
    used_us: int | None = None

    @property
    def owner(self) -> Principal:
        return next(iter(self.keys))

    @property
    def expires_us(self) -> int:
        """The end of the link's validity or, once the link has been used, of its session."""
        start_us, days = (self.created_us, LINK_DAYS) if self.used_us is None else (self.used_us, SESSION_DAYS)
        return start_us + days * DAY_S * 1_000_000


class InvitationStore:
    """Create, redeem and revoke a cluster's invitations. Methods raise OSError, or KeysError for a damaged file."""

    def __init__(self, directory: Path) -> None:
        self._folder = web_directory(directory) / "invitations"

    def create(self, name: str, keys: Mapping[Principal, str], creator: str) -> str:
        """Store an invitation and return its code, deleting expired invitations."""
        for invitation_id in self._ids():
            if self.get(invitation_id) is None:
                self.revoke(invitation_id)
        code = random_code()
        fields = {
            "name": quote(name),
            "keys": " ".join(f"{quote(str(owner), safe=':/*')}={key}" for owner, key in keys.items()),
            "creator": quote(creator, safe=":@"),
            "created_us": str(time.time_ns() // 1_000),
        }
        make_directory(self._folder.parent, 0o700)
        store(self._folder / hash_of(code), fields, directory_mode=0o700, mode=0o600)
        return code

    def redeem(self, code: str) -> Invitation | None:
        """Mark a code's invitation as used and return it, or return None if the code is unknown, used or expired."""
        invitation = self.get(hash_of(code))
        if invitation is None:
            return None
        try:
            os.close(os.open(self._folder / f"{invitation.id}.used", os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600))
        except FileExistsError:
            return None
        flush_directory(self._folder)
        return self.get(invitation.id)

    def get(self, invitation_id: str) -> Invitation | None:
        """Return an invitation, or None if it was revoked or has expired."""
        try:
            invitation = _read(self._folder / invitation_id)
        except FileNotFoundError:
            return None
        with suppress(FileNotFoundError):
            marker = os.stat(self._folder / f"{invitation_id}.used")
            invitation = invitation._replace(used_us=marker.st_mtime_ns // 1_000)
        return invitation if time.time_ns() // 1_000 < invitation.expires_us else None

    def all(self) -> list[Invitation]:
        """Return the invitations that have not expired, newest first."""
        invitations = filter(None, map(self.get, self._ids()))
        return sorted(invitations, key=lambda invitation: -invitation.created_us)

    def revoke(self, invitation_id: str) -> None:
        # The marker goes last: without it, a used link would work again.
        (self._folder / invitation_id).unlink(missing_ok=True)
        (self._folder / f"{invitation_id}.used").unlink(missing_ok=True)
        flush_directory(self._folder)

    def _ids(self) -> list[str]:
        return [path.name for path in self._folder.glob("*") if "." not in path.name]


def _read(path: Path) -> Invitation:
    fields = strings_in(path, read(path)[1])
    try:
        pairs = (pair.split("=") for pair in fields["keys"].split(" "))
        keys = {principal(unquote(owner)): key for owner, key in pairs}
        return Invitation(
            path.name, unquote(fields["name"]), keys, unquote(fields["creator"]), int(fields["created_us"])
        )
    except (KeyError, ValueError):
        raise malformed(path, "it does not describe a sign-in link; delete it") from None
