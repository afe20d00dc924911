"""Access to the rooms state machine of a running replica."""

from es.replication.replica import Replica
from projections.rooms.events import NAME
from projections.rooms.machine import RoomsMachine


def rooms_machine_of(replica: Replica) -> RoomsMachine:
    """Return the replica's current machine. Do not keep it: a change of role can replace it."""
    rooms = replica.node.fold.machines[NAME]
    assert isinstance(rooms, RoomsMachine)
    return rooms
