"""Which kind of principal may send which message to which door. What neither this module nor an application allows is
denied.

A door is one listening socket. Subscribers send no messages; they may connect or not. Everything here is judged by the
key that a connection was made with, never by the contents of a message.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Final, TypeAlias

from es.replication.messages import (
    Ack,
    Batches,
    Beacon,
    BeaconAck,
    Checkpointed,
    CompareAndSwap,
    Fetch,
    Frame,
    Granted,
    Heartbeat,
    Leaving,
    Message,
    Mismatch,
    Outdated,
    Prevote,
    Registered,
    RolledBack,
    StateDigest,
    sender_of,
)
from nodes.keys.principals import NODES, Kinds, Principal

REQUESTS: Final = "requests"
HEARTBEATS: Final = "heartbeats"
"""The two doors that a server has for clients. The application says which kinds of principals those are."""

BATCHES: Final = "batches"
BEACONS: Final = "beacons"
REPAIR: Final = "repair"
WITNESS: Final = "witness"

Verbs: TypeAlias = tuple[type, ...]
Table: TypeAlias = Mapping[str, Mapping[str, Verbs]]
"""By door and kind of peer: the types of messages that it may send there."""

NOTHING: Final[Verbs] = ()

BETWEEN_NODES: Final[Table] = {
    BATCHES: {"server": NOTHING},
    BEACONS: {"server": NOTHING},
    REPAIR: {"server": (Ack, BeaconAck, Fetch, Leaving, Outdated, Checkpointed, StateDigest)},
    WITNESS: {"server": (Heartbeat, Prevote, CompareAndSwap, Leaving, Checkpointed)},
}

BACK: Final[Mapping[str, Verbs]] = {
    BATCHES: (Frame,),
    BEACONS: (Beacon,),
    REPAIR: (Batches, Mismatch, RolledBack),
    WITNESS: (Registered, Granted, Checkpointed),
}
"""By door: the types of messages that its owner may send back to a data node."""


class Roles:
    """The roles in the clusters of one application. `kinds` are all its kinds of principals. `clients` says what they
    may send to the doors for clients."""

    def __init__(self, kinds: Kinds, clients: Table) -> None:
        self._kinds = kinds
        self.table: Table = {REQUESTS: {}, HEARTBEATS: {}, **BETWEEN_NODES, **clients}
        assert all(peers.keys() <= kinds.keys() for peers in self.table.values()), "every kind is known"

    def admits(self, door: str, peer: Principal, own: Principal) -> bool:
        """Whether that peer may connect to that door of `own`. No server connects to itself."""
        return peer.kind in self.table[door] and self._kinds[peer.kind].is_name(peer.name) and peer != own

    def may_ask(self, door: str, peer: Principal, request: object) -> bool:
        """Whether that client may send this request there."""
        return isinstance(request, self.table[door].get(peer.kind, NOTHING))


NODES_ALONE: Final = Roles(NODES, {})
"""For a process that has no clients."""


def is_configured(peer: Principal, servers: Collection[str]) -> bool:
    """Whether a configuration with servers of these names allows that peer. A server must be among them, also if its
    key is allowed. Clients need only a key."""
    return peer.kind != "server" or peer.name in servers


def may_say(door: str, peer: Principal, message: Message) -> bool:
    """Whether a data node may send that message there, and names itself in it."""
    claimed = sender_of(message)
    return isinstance(message, BETWEEN_NODES[door].get(peer.kind, NOTHING)) and claimed in (None, peer.name)


def may_say_back(door: str, peer: Principal, message: Message) -> bool:
    """Whether the owner of that door may send that message back to a data node, and names itself in it."""
    return isinstance(message, BACK[door]) and sender_of(message) in (None, peer.name)
