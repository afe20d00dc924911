"""Bearer tokens of the API. A token is a grant (ops.cluster.grants) whose name is unique."""

import re
import secrets
from collections.abc import Sequence
from typing import Final, NamedTuple

from nodes.keys.principals import Principal
from nodes.rooms.principals import REQUESTER, VISITOR
from ops.cluster.grants.model import AccessGrant, hash_secret, now_us
from ops.web.actions.account_names import is_account_name
from ops.web.authentication import SignedInUser, UserSessions
from projections.rooms.directory.grants import TOKEN

READ_ONLY: Final = Principal("auditor", "local")
TOKENS_MAX: Final = 1_000
NAME_CHARS_MAX: Final = 64
_NAME: Final = re.compile(rf"[A-Za-z0-9][A-Za-z0-9._-]{{0,{NAME_CHARS_MAX - 1}}}")
_PREFIX: Final = "aulario_"
_RANDOM_BYTES: Final = 24


class TokenRefused(Exception):
    """A token cannot be created. `key` is the translation key of the reason."""

    def __init__(self, key: str, **values: object) -> None:
        super().__init__(key)
        self.key = key
        self.values = values


class NewToken(NamedTuple):
    """A token's secret. `is_shared` is the result of `GrantStore.create`."""

    secret: str
    is_shared: bool


def create_token(
    people: UserSessions, name: str, principals: Sequence[Principal], creator: SignedInUser | None = None
) -> NewToken:
    """Create a token. Raises TokenRefused, KeysError if a principal is not allowed here, and like `GrantStore`."""
    if VISITOR in principals and set(principals) != {VISITOR}:
        raise TokenRefused("tokens.visitor_alone")
    if REQUESTER in principals:
        if set(principals) != {REQUESTER}:
            raise TokenRefused("tokens.requester_alone")
        if not is_account_name(name):
            raise TokenRefused("access.bad_account")
    elif not _NAME.fullmatch(name):
        raise TokenRefused("tokens.bad_name", limit=NAME_CHARS_MAX)
    keys = people.keys.key_fingerprints_for(principals, creator)
    secret = _PREFIX + secrets.token_urlsafe(_RANDOM_BYTES)
    token = AccessGrant(TOKEN, hash_secret(secret), name, now_us(), keys, creator=creator.audit_name if creator else "")
    with people.grants.files.exclusive_lock():
        names = [other.name for other in people.grants.list_valid_grants(TOKEN)]
        if name in names:
            raise TokenRefused("tokens.name_taken", name=name)
        if len(names) >= TOKENS_MAX:
            raise TokenRefused("tokens.too_many", limit=TOKENS_MAX)
        return NewToken(secret, people.grants.create(token, creator.attribution if creator else None))


def find_tokens_by_name(people: UserSessions, name: str) -> list[AccessGrant]:
    """Return the tokens with this name. There can be several if machines created them while they were apart."""
    return [token for token in people.grants.list_valid_grants(TOKEN) if token.name == name]
