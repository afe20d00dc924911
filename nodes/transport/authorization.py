"""Access control: which kinds of principals may send which messages to which listening socket.

Anything that neither this module nor the application allows is denied. Decisions are based on the key that
authenticated the connection, never on the identity that a message claims. Subscribers send no messages, so they are
only allowed or denied a connection. Arguments named `door` hold the name of a listening socket.
"""

from collections.abc import Collection, Mapping
from typing import Final, TypeAlias

from es.replication.messages import (
    Ack,
    Batches,
    Beacon,
    BeaconAck,
    Challenge,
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
    RebuildAnswer,
    RebuildChallenge,
    Registered,
    RolledBack,
    StateDigest,
    Unregistered,
    WallClock,
    WitnessClock,
    sender_of,
)
from nodes.keys.principals import NODES, Kinds, Principal
from nodes.transport.listener_names import BATCHES, BEACONS, HEARTBEATS, REPAIR, WITNESS
from nodes.transport.listener_names import REQUESTS as REQUESTS  # applications import it with `RolePermissions`

Verbs: TypeAlias = tuple[type, ...]
Table: TypeAlias = Mapping[str, Mapping[str, Verbs]]
"""The message types that a peer may send, by socket name and then by kind of peer."""

NOTHING: Final[Verbs] = ()

BETWEEN_NODES: Final[Table] = {
    BATCHES: {"server": NOTHING},
    BEACONS: {"server": NOTHING},
    REPAIR: {"server": (Ack, BeaconAck, Fetch, Leaving, WallClock, Outdated, Checkpointed, StateDigest)},
    WITNESS: {"server": (Heartbeat, Prevote, CompareAndSwap, Leaving, Checkpointed, Unregistered, RebuildAnswer)},
}

BACK: Final[Mapping[str, Verbs]] = {
    BATCHES: (Frame,),
    BEACONS: (Beacon,),
    REPAIR: (Batches, Mismatch, RolledBack, Leaving, WallClock),
    WITNESS: (Registered, WitnessClock, Granted, Checkpointed, Challenge, RebuildChallenge),
}
"""The message types that a listener may send to a connected server, by socket name."""


class RolePermissions:
    """The access rules of one application's clusters.

    `kinds` lists all of the application's kinds of principals. `clients` defines which messages they may send to the
    client-facing sockets.
    """

    def __init__(self, kinds: Kinds, clients: Table) -> None:
        self._kinds = kinds
        self.table: Table = {REQUESTS: {}, HEARTBEATS: {}, **BETWEEN_NODES, **clients}
        assert all(peers.keys() <= kinds.keys() for peers in self.table.values()), "unknown kind of principal"

    def admits(self, door: str, peer: Principal, own: Principal) -> bool:
        """Return whether `peer` may connect to the socket named `door` of process `own`.

        A server may not connect to itself.
        """
        return peer.kind in self.table[door] and self._kinds[peer.kind].is_name(peer.name) and peer != own

    def may_ask(self, door: str, peer: Principal, request: object) -> bool:
        """Return whether client `peer` may send `request` to the listening socket named `door`."""
        return isinstance(request, self.table[door].get(peer.kind, NOTHING))


NODES_ALONE: Final = RolePermissions(NODES, {})
"""The access rules for a process that has no clients."""


def is_configured(peer: Principal, servers: Collection[str]) -> bool:
    """Return whether the cluster configuration allows `peer`.

    A server must be listed in `servers`, even if its key is authorized. A client needs only an authorized key.
    """
    return peer.kind != "server" or peer.name in servers


def may_send(door: str, peer: Principal, message: Message) -> bool:
    """Return whether `peer`, a server or the witness, may send `message` to the listening socket named `door`.

    If the message names a sender, that sender must be `peer`.
    """
    claimed = sender_of(message)
    return isinstance(message, BETWEEN_NODES[door].get(peer.kind, NOTHING)) and claimed in (None, peer.name)


def may_reply(door: str, peer: Principal, message: Message) -> bool:
    """Return whether `peer` may send `message` from its listening socket `door` to a server connected to it.

    If the message names a sender, that sender must be `peer`.
    """
    return isinstance(message, BACK[door]) and sender_of(message) in (None, peer.name)
