"""Events of the chat application. Each record is stored in the log as `Event.body`.

The log holds only long-lived state; chat messages and connections are not recorded in it.
"""

from typing import Final, NamedTuple, TypeAlias

from es.machine import Event, UnknownEvent


class GroupCreated(NamedTuple):
    """An empty group was created."""

    group: str


class GroupDestroyed(NamedTuple):
    """A group was deleted, along with its memberships."""

    group: str


class UserCreated(NamedTuple):
    """A user was created as a member of `groups`."""

    user: str
    groups: tuple[str, ...]


class UserDestroyed(NamedTuple):
    """A user was deleted, along with their memberships."""

    user: str


class Joined(NamedTuple):
    """A user joined a group."""

    user: str
    group: str


class Left(NamedTuple):
    """A user left a group."""

    user: str
    group: str


class EpochBegun(NamedTuple):
    """The chat's lock service started and got the next epoch number. Only the latest epoch may grant locks.

    `life` is a random id of that process run.
    """

    epoch: int
    life: str


Record: TypeAlias = GroupCreated | GroupDestroyed | UserCreated | UserDestroyed | Joined | Left | EpochBegun

VERSION: Final = 1
_TYPES: Final[dict[str, type[Record]]] = {
    record.__name__: record
    for record in (GroupCreated, GroupDestroyed, UserCreated, UserDestroyed, Joined, Left, EpochBegun)
}


def event_of(record: Record, actor: str) -> Event:
    """Wrap a chat record, such as `Joined`, in an `Event` that can be written to the log."""
    return Event(type(record).__name__, VERSION, actor, "", record)


def record_of(event: Event) -> Record:
    """Decode a log event into its typed chat record. Raises UnknownEvent for an unknown type or version."""
    record = _TYPES.get(event.type)
    if record is None or event.version != VERSION:
        raise UnknownEvent(f"{event.type} version {event.version}")
    return record(*event.body)
