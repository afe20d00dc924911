"""The allow-list of public keys, loaded from the files in `allowed/` (see nodes.keys.public_keys)."""

import os
from collections.abc import Collection, Iterable, Mapping
from contextlib import suppress
from hashlib import sha256
from itertools import islice
from pathlib import Path
from typing import Final, NamedTuple

from nodes.keys.file_permissions import KeysUntrusted, check_directory_trusted, trusted_owners
from nodes.keys.key_file import KeysDamaged, KeysError
from nodes.keys.principals import Principal
from nodes.keys.public_keys import (
    ALLOWED_FILES_MAX,
    PublicKeys,
    allowed_directory,
    file_name,
    load_allowed_key,
    public_key_file_name,
    revoked_directory,
)

PROCESS_KINDS: Final = ("server", "witness", "faculty", "web")
"""The kinds of principal that run on only one machine."""


class _FileVersion(NamedTuple):
    """Identifies a version of a file. The kernel updates `ctime_ns` on every change of content, name or mode."""

    inode: int
    size_bytes: int
    ctime_ns: int


_MISSING = _FileVersion(0, 0, 0)


class _AllowListEntry(NamedTuple):
    """The cached result of reading one version of a file: its keys, or why it is ignored."""

    version: _FileVersion
    result: PublicKeys | KeysError


class _IgnoredKeys(NamedTuple):
    """Why keys are ignored. `owners` has their principals as in file names, and is empty if it concerns all keys."""

    error: KeysError
    owners: Collection[str] = ()


class AllowList:
    """The keys that may connect, as of the last `refresh` (requirement A18). `directory` is the `keys` setting.

    - A file is ignored if it is unreadable, has the wrong name, or is writable by other users.
    - A key is ignored if two files assign it to different principals.
    - If there are more than ALLOWED_FILES_MAX files, no key is allowed.
    - While other users can modify the directory, changes in it are ignored (nodes.keys.file_permissions).
    """

    __slots__ = (
        "_directory",
        "_entries",
        "_keys_by_curve",
        "_keys_by_principal",
        "_keys_directory",
        "_newest_keys",
        "_problems",
        "digests",
        "revoked",
    )

    def __init__(self, directory: Path) -> None:
        self._keys_directory = directory
        self._directory = allowed_directory(directory)
        self._entries: Mapping[str, _AllowListEntry] = {}
        self._keys_by_curve: Mapping[bytes, PublicKeys] = {}
        self._keys_by_principal: Mapping[Principal, Mapping[str, PublicKeys]] = {}
        self._newest_keys: Mapping[Principal, PublicKeys] = {}
        self.digests: Mapping[str, str] = {}
        """A digest of the allowed keys of each kind of principal, by which machines compare their lists."""
        self._problems: tuple[_IgnoredKeys, ...] = ()
        self.revoked: frozenset[str] = frozenset()
        """The kinds of principal that lost a key in the last change."""
        self.refresh()

    @property
    def problems(self) -> tuple[str, ...]:
        """An error message for each file or directory that was ignored."""
        return tuple(str(problem.error) for problem in self._problems)

    def find_missing(self, principals: Iterable[Principal]) -> list[Principal]:
        """Return the principals that have no allowed key. Processes that depend on them wait."""
        return [principal for principal in principals if self.newest(principal) is None]

    def explain_missing(self, principals: Iterable[Principal], remedy: str) -> str:
        """Return the end of an error message about principals that have no allowed key: the cause and the remedy.

        `remedy` says how to replace keys that are lost. It is left out if the keys exist, but are ignored.
        """
        names = set(map(file_name, principals))
        errors = [error for error, owners in self._problems if not owners or names.intersection(owners)]
        if not errors:
            return remedy
        return f"{errors[0]}; {remedy}" if isinstance(errors[0], KeysDamaged) else str(errors[0])

    def refresh(self) -> bool:
        """Reload changed files and return True if the set of allowed keys changed.

        Without changes, this costs one `stat` per file. Errors are recorded in `problems`, never raised.
        """
        try:
            owners = trusted_owners(self._keys_directory)
            check_directory_trusted(self._keys_directory, owners)
            self._entries = {name: self._load_entry(name, version, owners) for name, version in self._file_versions()}
        except KeysUntrusted as error:
            self._problems = (
                _IgnoredKeys(KeysUntrusted(f"{error}; changes to the allow-list are ignored until then")),
            )
            return False
        except FileNotFoundError:
            return self._deny_all(KeysDamaged(f"{self._directory} is missing"))
        except KeysError as error:
            return self._deny_all(error)
        except OSError as error:  # for example EMFILE: a connection flood must not revoke all keys
            message = f"{self._directory}: {error.strerror or error}; keeping the previously loaded keys"
            self._problems = (_IgnoredKeys(KeysError(message)),)
            return False
        keys, problems = [], []
        for name, (_, result) in self._entries.items():
            if isinstance(result, PublicKeys):
                keys.append(result)
            else:
                problems.append(_IgnoredKeys(result, [name.rsplit(".", 2)[0]]))
        return self._replace_keys(keys, problems)

    def _deny_all(self, error: KeysError) -> bool:
        self._entries = {}
        return self._replace_keys((), [_IgnoredKeys(type(error)(f"{error}; no keys are allowed"))])

    @classmethod
    def load_trusted(cls, directory: Path) -> AllowList:
        """Load the list for a caller that must see every key. Raises KeysUntrusted if permissions hide any."""
        allow_list = cls(directory)
        for error, _ in allow_list._problems:
            if isinstance(error, KeysUntrusted):
                raise error
        return allow_list

    def principal_of(self, curve: bytes) -> Principal | None:
        """Return the principal of a Z85-encoded CURVE key, or None if the key is not allowed."""
        keys = self._keys_by_curve.get(curve)
        return None if keys is None else keys.principal

    def newest(self, principal: Principal) -> PublicKeys | None:
        """Return the principal's newest allowed key, if any. Ties go to the greater fingerprint."""
        return self._newest_keys.get(principal)

    def all(self) -> tuple[PublicKeys, ...]:
        """Return all allowed keys, sorted by principal and fingerprint."""
        return tuple(sorted(self._keys_by_curve.values(), key=lambda key: (key.principal, key.fingerprint)))

    def process_keys(self) -> dict[str, dict[str, str]]:
        """Return the creation times of the keys of the cluster's processes, by process and fingerprint.

        A process is named as in key files, such as `server-a`. It has an empty entry if all its keys were revoked.
        """
        times: dict[str, dict[str, str]] = {}
        with suppress(OSError):  # the directory is missing until a key is revoked
            revoked = os.listdir(revoked_directory(self._keys_directory))
            times = {name: {} for name in revoked if name.startswith(PROCESS_KINDS)}
        for principal, keys in self._keys_by_principal.items():
            if principal.kind in PROCESS_KINDS:
                times[file_name(principal)] = {fingerprint: key.created for fingerprint, key in keys.items()}
        return times

    def is_allowed(self, principal: Principal, fingerprint: str) -> bool:
        """Return whether the principal has an allowed key with this fingerprint."""
        return fingerprint in self._keys_by_principal.get(principal, {})

    def _file_versions(self) -> list[tuple[str, _FileVersion]]:
        with os.scandir(self._directory) as entries:
            files = list(islice(entries, ALLOWED_FILES_MAX + 1))
        if len(files) > ALLOWED_FILES_MAX:
            raise KeysError(f"{self._directory} holds more than {ALLOWED_FILES_MAX} files")
        return sorted((entry.name, _file_version(entry)) for entry in files if not entry.name.startswith("."))

    def _load_entry(self, name: str, version: _FileVersion, owners: Collection[int]) -> _AllowListEntry:
        """Return an allow-list file's keys or error, rereading it only if it changed or was invalid before."""
        cached_entry = self._entries.get(name)
        if cached_entry is not None and cached_entry.version == version and isinstance(cached_entry.result, PublicKeys):
            return cached_entry
        return _AllowListEntry(version, _load_or_error(self._directory / name, owners))

    def _replace_keys(self, keys: Iterable[PublicKeys], problems: list[_IgnoredKeys]) -> bool:
        holders: dict[bytes, list[PublicKeys]] = {}
        for key in keys:
            holders.setdefault(key.curve, []).append(key)
        by_curve = {curve: group[0] for curve, group in holders.items() if len(group) == 1}
        for group in holders.values():
            if len(group) > 1:
                names = ", ".join(str(key.principal) for key in group)
                error = KeysDamaged(f"key {group[0].fingerprint} is ignored because it has several principals: {names}")
                problems.append(_IgnoredKeys(error, [file_name(key.principal) for key in group]))
        self._problems = tuple(problems)
        if by_curve == self._keys_by_curve:
            return False
        by_principal: dict[Principal, dict[str, PublicKeys]] = {}
        for key in by_curve.values():
            by_principal.setdefault(key.principal, {})[key.fingerprint] = key
        self.revoked = frozenset(
            key.principal.kind for curve, key in self._keys_by_curve.items() if by_curve.get(curve) != key
        )
        self._keys_by_curve, self._keys_by_principal = by_curve, by_principal
        self._newest_keys = {
            principal: max(group.values(), key=lambda key: (key.created, key.fingerprint))
            for principal, group in by_principal.items()
        }
        self.digests = _digests_by_kind(by_curve.values())
        return True


def _digests_by_kind(keys: Iterable[PublicKeys]) -> dict[str, str]:
    lines_by_kind: dict[str, list[bytes]] = {}
    for key in keys:
        lines_by_kind.setdefault(key.principal.kind, []).append(key.curve + key.principal.name.encode())
    return {kind: sha256(b"\n".join(sorted(lines))).hexdigest()[:16] for kind, lines in lines_by_kind.items()}


def _file_version(entry: os.DirEntry[str]) -> _FileVersion:
    try:
        status = entry.stat()
    except OSError:
        return _MISSING
    return _FileVersion(status.st_ino, status.st_size, status.st_ctime_ns)


def _load_or_error(path: Path, owners: Collection[int]) -> PublicKeys | KeysError:
    try:
        public_keys = load_allowed_key(path, owners)
    except KeysError as error:
        return error
    name = public_key_file_name(public_keys)
    return public_keys if path.name == name else KeysError(f"{path} must be named {name}")
