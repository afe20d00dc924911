"""The owners of the bookings that requesters have asked for in one term."""

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any, NamedTuple, TypeAlias

from es.codec import Plain

_Key: TypeAlias = tuple[int, str | bytes]


class OwnedRequest(NamedTuple):
    """A requester's transaction. `day` is the primary's local date when it was made."""

    owner: str
    day: str
    was_granted_at_once: bool = False


@dataclass(slots=True)
class OwnedRequests:
    """The requesters' transactions in every state, by faculty id and request id, and by owner."""

    _requests: dict[_Key, OwnedRequest] = field(default_factory=dict)
    _keys_by_owner: dict[str, list[_Key]] = field(default_factory=dict)

    def add(self, key: _Key, request: OwnedRequest) -> None:
        self._requests[key] = request
        self._keys_by_owner.setdefault(request.owner, []).append(key)

    def mark_granted_at_once(self, key: _Key) -> None:
        self._requests[key] = self._requests[key]._replace(was_granted_at_once=True)

    def owner_of(self, key: _Key) -> str:
        """Return the owner of a transaction, or "" unless a requester made it."""
        request = self._requests.get(key)
        return "" if request is None else request.owner

    def of_owner(self, owner: str) -> Iterator[tuple[_Key, OwnedRequest]]:
        return ((key, self._requests[key]) for key in self._keys_by_owner.get(owner, ()))

    def to_plain(self) -> Plain:
        return tuple((key, *request) for key, request in self._requests.items())

    def restore(self, plain: Any) -> None:
        for key, *fields in plain:
            self.add(key, OwnedRequest(*fields))
