"""The principals that this machine can act as, and the keys that sessions and tokens are tied to."""

import os
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path

from nodes.config.cluster import CURVE, ClusterConfig
from nodes.keys.key_file import KeysError
from nodes.keys.public_keys import file_name, is_principal_revoked, list_allow_list_files, owner_of
from nodes.keys.secret_keys import has_secret, load_secret, secret_directory
from nodes.rooms.principals import KINDS, REQUESTER, VISITOR, Principal, faculty, program
from ops.cluster.grants.model import ROLES
from ops.cluster.grants.store import GrantStore
from ops.config.command_lines import pasteable_command, pasteable_option
from ops.web.authentication.user import SignedInUser


class LocalKeys:
    def __init__(self, config: ClusterConfig, directory: Path, grants: GrantStore) -> None:
        self._config = config
        self._directory = directory
        self._grants = grants

    def local_principals(self) -> tuple[Principal, ...]:
        """Return the key owners that have an allowed key on this host, or all of them if the cluster uses no keys.

        In an activated cluster, faculties and their programs need no key here, but must not have been revoked.
        """
        ids = self._config.faculty_names()
        of_faculties = [*map(faculty, ids), *map(program, ids)]
        if self._config.security != CURVE:
            return (Principal("operator", "local"), Principal("auditor", "local"), *of_faculties)
        keys_dir = self._config.keys
        allowed_names = {name for name, _ in list_allow_list_files(keys_dir)}
        try:
            names = {Path(name).stem for name in os.listdir(secret_directory(keys_dir))}
        except FileNotFoundError:
            return ()
        owners = set(_parse_principals(names & allowed_names))
        if self._grants.log.is_active:
            owners.update(
                [owner for owner in of_faculties if owner not in owners and not is_principal_revoked(keys_dir, owner)]
            )
        return tuple(sorted(owners, key=lambda identity: (ROLES.index(identity.kind), identity.name)))

    def with_implied_roles(self, roles: Sequence[Principal]) -> tuple[Principal, ...]:
        """Let an operator book for every faculty, including those that are added later."""
        if not any(role.kind == "operator" for role in roles):
            return tuple(roles)
        implied = [identity for identity in self.local_principals() if identity.kind != "operator"]
        return tuple(dict.fromkeys([*roles, *implied]))

    def are_keys_allowed(self, keys: Mapping[Principal, str]) -> bool:
        grants = self._grants
        return all(grants.is_key_allowed(*key) and not grants.is_key_revoked(*key) for key in keys.items())

    def key_fingerprints_for(
        self, identities: Sequence[Principal], creator: SignedInUser | None
    ) -> dict[Principal, str]:
        """Return the fingerprints of the keys that a new link or token is tied to. Raises KeysError."""
        held = dict(creator.grant.keys) if creator and creator.grant else {}
        held[REQUESTER] = held[VISITOR] = ""  # these roles depend on no key
        if creator is not None and self._grants.log.is_active:
            # A proxy's user may act as an operator whose secret key is on another machine.
            remote = set(creator.identities) - set(self.local_principals()) - held.keys()
            held |= {owner: self.allowed_fingerprint(owner) for owner in remote}
        return {
            owner: held[owner] if owner in held else self.key_for_new_session(str(owner))[1] for owner in identities
        }

    def key_for_new_session(self, restricted_to: str) -> tuple[Principal, str]:
        """Return the owner and fingerprint of the key that a new session is tied to.

        This is the first allowed key on this host or, if `restricted_to` names an owner, that owner's key. Raises
        KeysError if there is none.
        """
        candidates = [identity for identity in self.local_principals() if restricted_to in ("", str(identity))]
        if candidates and self._config.security != CURVE:
            return candidates[0], ""
        for owner in candidates:
            if not has_secret(self._config.keys, owner):
                return owner, self.allowed_fingerprint(owner)
            fingerprint = load_secret(self._config.keys, owner).public.fingerprint
            if self.are_keys_allowed({owner: fingerprint}):
                return owner, fingerprint
        owner_text = restricted_to or "an operator, auditor, faculty or program"
        command = pasteable_command("keys new", ("operator:NAME",), pasteable_option("--dir", self._directory))
        raise KeysError(f"no allowed key for {owner_text} in {self._config.keys}; run `{command}` to create one")

    def allowed_fingerprint(self, owner: Principal) -> str:
        """Return the fingerprint of one of a principal's allowed keys, or an empty string if it has none."""
        if self._config.security != CURVE:
            return ""
        keys = [key for name, key in list_allow_list_files(self._config.keys) if name == file_name(owner)]
        # A key that was revoked on another machine stays on this allow-list until it is revoked here too.
        return min(keys, key=lambda key: self._grants.is_key_revoked(owner, key), default="")


def _parse_principals(names: Iterable[str]) -> Iterable[Principal]:
    owners = (owner_of(name, KINDS) for name in names)
    return (owner for owner in owners if owner is not None and owner.kind in ROLES)
