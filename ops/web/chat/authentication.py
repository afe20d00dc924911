"""Authentication for chat pages.

Each person has their own path and cookie, so one browser can have several people's pages open. This keeps windows
apart, but is not a security boundary between people who share a browser. People who use the university's sign-in
need neither a link nor a cookie.
"""

from collections.abc import Sequence
from pathlib import Path
from typing import Final

from itsdangerous import BadData, URLSafeTimedSerializer

from es.name_validation import fold_for_search, normalize_nfc
from nodes.chat.principals import KINDS, PERSONS, USER
from nodes.keys.key_file import KeysError
from nodes.keys.principals import Principal, principal
from nodes.keys.public_keys import allowed_directory, file_name, list_allow_list_files, owner_of
from nodes.keys.secret_keys import load_secret
from ops.chat.bootstrap import ANNOUNCER, ChatLocation
from ops.cluster.sign_in_codes import create_sign_in_code, hash_sign_in_code, redeem_sign_in_code
from ops.web.authentication import SignedInUser, load_cookie_signer
from ops.web.authentication.cookies import SignedOutCookies
from ops.web.authentication.user import BLOCKED

SESSION_S: Final = 30 * 24 * 3600


class ChatUserSessions:
    """List a chat's participants and manage their sign-in codes and sessions."""

    def __init__(self, location: ChatLocation) -> None:
        """Load the cookie signing key. Raises OSError."""
        self._key_directory: Path = location.config.keys
        self._cluster_directory = location.rooms_directory
        self._cookie_signer: URLSafeTimedSerializer = load_cookie_signer(location.rooms_directory, "chat")
        self._signed_out = SignedOutCookies(location.rooms_directory, "chat-signed-out", SESSION_S)
        self._fingerprints_by_principal: dict[Principal, str] = {}

    def list_participants(self) -> Sequence[Principal]:
        """Return all participants except the room announcement bot, sorted by name. Raises OSError."""
        owners = {owner_of(name, KINDS) for name, _ in list_allow_list_files(self._key_directory)} - {
            None,
            Principal(USER, ANNOUNCER),
        }
        return sorted(
            (owner for owner in owners if owner and owner.kind in PERSONS),
            key=lambda owner: (fold_for_search(owner.name), owner),
        )

    def create_sign_in_code(self, person: Principal) -> str:
        """Create a single-use sign-in code for `person`. Raises KeysError or OSError."""
        load_secret(self._key_directory, person)  # raises if there is no such person
        return create_sign_in_code(self._cluster_directory, str(person), expires=False)

    def sign_in(self, name: str, code: str, generation: int = 0) -> str | None:
        """Exchange a single-use sign-in code for a session cookie for the chat page of the person `name`.

        Return None if the code is invalid or was issued to someone else, or if the person's key is no longer allowed.
        Raise OSError if the stored codes cannot be accessed.
        """
        owner = _parse_person(redeem_sign_in_code(self._cluster_directory, code, expires=False) or "")
        if owner is None or owner.name != name or not self._has_allowed_key(owner):
            return None
        # The code's hash tells apart two sessions that begin within a second.
        fields = [str(owner), self._fingerprints_by_principal[owner], generation, hash_sign_in_code(code)]
        cookie = self._cookie_signer.dumps(fields)
        assert isinstance(cookie, str)
        return cookie

    def sign_out(self, cookie: str) -> None:
        """End a link's session, which only this machine accepts. Raises OSError."""
        try:
            self._cookie_signer.loads(cookie, max_age=SESSION_S)
        except BadData:
            return
        self._signed_out.add(_without_signature(cookie))

    def principal_for_cookie(self, name: str, cookie: str, generation: int = 0) -> Principal | None:
        """Return the person that a session cookie identifies, if it is for `name`'s page and their key is allowed.

        A cookie from before `generation` has ended; see `RoleResolver.chat_session_generation`.
        """
        try:
            text, fingerprint, *rest = self._cookie_signer.loads(cookie, max_age=SESSION_S)
        except BadData, ValueError, TypeError:
            return None
        cookie_generation = rest[0] if rest else 0  # older cookies have none
        if cookie_generation < generation or _without_signature(cookie) in self._signed_out:
            return None
        owner = _parse_person(text)
        is_same = owner is not None and owner.name == name and self._is_key_allowed(owner, fingerprint)
        return owner if is_same else None

    def principals_for_account(self, person: SignedInUser | None) -> Sequence[Principal]:
        """Return the chat identities (principals) of a person who used the university's sign-in.

        These are the principals listed in the configuration, or else, behind a proxy, the user with the same name.
        """
        if person is None or person.name is None or person.refusal == BLOCKED:
            return ()
        identities = [identity for identity in person.identities if identity.kind in PERSONS]
        if (
            not identities
            and person.is_from_proxy
            and (same_name := _parse_person(f"{USER}:{normalize_nfc(person.name)}"))
        ):
            identities = [same_name]
        return [identity for identity in identities if self._has_allowed_key(identity)]

    def _has_allowed_key(self, owner: Principal) -> bool:
        """Return whether the person has an allowed key on this machine."""
        if owner not in self._fingerprints_by_principal or not self._is_key_allowed(
            owner, self._fingerprints_by_principal[owner]
        ):
            try:
                self._fingerprints_by_principal[owner] = load_secret(self._key_directory, owner).public.fingerprint
            except KeysError:
                return False
        return self._is_key_allowed(owner, self._fingerprints_by_principal[owner])

    def _is_key_allowed(self, owner: Principal, fingerprint: str) -> bool:
        return (allowed_directory(self._key_directory) / f"{file_name(owner)}.{fingerprint}.toml").exists()


def _without_signature(cookie: str) -> str:
    """Return the part of a cookie that identifies its session. A signature has several valid spellings in Base64."""
    return cookie.rpartition(".")[0]


def _parse_person(text: str) -> Principal | None:
    try:
        owner = principal(text, KINDS)
    except ValueError:
        return None
    return owner if owner.kind in PERSONS else None
