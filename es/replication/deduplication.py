"""The results of finished transactions, kept so that a retried request takes effect exactly once (A10).

Results are stored in groups called scopes, such as one per academic term, and are kept until their scope is closed. A
table may hold a million results, so keys and values are plain bytes to save memory.
"""

from collections.abc import Iterator
from typing import Any

from es.codec import Plain


class SessionTable:
    """A map from transaction keys to results, in groups (scopes) that can each be deleted at once.

    Each key belongs to one scope and is unique across all scopes. The table enforces no size limit; the application
    must check its limits when it decides a command.
    """

    __slots__ = ("_keys_by_scope", "_results_by_key")

    def __init__(self) -> None:
        self._keys_by_scope: dict[int, list[bytes]] = {}
        self._results_by_key: dict[bytes, bytes] = {}

    def __len__(self) -> int:
        """Return the total number of stored results."""
        return len(self._results_by_key)

    def open_scope(self, scope: int) -> None:
        """Create an empty scope: a group of results that are deleted together. Its number must be new."""
        assert scope not in self._keys_by_scope, f"scope {scope} is open already"
        self._keys_by_scope[scope] = []

    def close_scope(self, scope: int) -> int:
        """Delete all results in the group `scope`, and return how many were deleted."""
        keys = self._keys_by_scope.pop(scope)
        for key in keys:
            del self._results_by_key[key]
        return len(keys)

    def get(self, key: bytes) -> bytes | None:
        """Return the value stored under `key`, or None."""
        return self._results_by_key.get(key)

    def values_in(self, scope: int, prefix: bytes) -> list[bytes]:
        """Return the results in a scope whose keys start with `prefix`, in no defined order."""
        return [self._results_by_key[key] for key in self._keys_by_scope[scope] if key.startswith(prefix)]

    def items_in(self, scope: int) -> Iterator[tuple[bytes, bytes]]:
        """Yield the keys and results of a scope, in no defined order."""
        return ((key, self._results_by_key[key]) for key in self._keys_by_scope.get(scope, ()))

    def add(self, scope: int, key: bytes, value: bytes) -> None:
        """Store the result of a finished transaction. The key must be new (I5)."""
        assert key not in self._results_by_key, "a transaction has ended twice"
        self._keys_by_scope[scope].append(key)
        self._results_by_key[key] = value

    def replace(self, key: bytes, value: bytes) -> None:
        """Replace the result stored under an existing key, without moving it to another group (scope)."""
        assert key in self._results_by_key, "cannot replace the result of an unknown transaction"
        self._results_by_key[key] = value

    def to_plain(self) -> Plain:
        """Return `((scope, ((key, value), ...)), ...)`, sorted at both levels so that equal tables compare equal."""
        scopes = []
        for scope, keys in sorted(self._keys_by_scope.items()):
            results = tuple((key, self._results_by_key[key]) for key in sorted(keys))
            scopes.append((scope, results))
        return tuple(scopes)

    def restore(self, plain: Any) -> None:
        """Load the stored results from data that `to_plain` returned."""
        for scope, sessions in plain:
            self._keys_by_scope[scope] = [key for key, _ in sessions]
            self._results_by_key.update(sessions)
