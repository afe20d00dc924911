"""The commit rule (R1) as pure functions: which events are committed, and how many nodes store them."""

from collections.abc import Collection, Mapping

from es.replication.messages import Member


def commit_point(me: Member, durable_seq: int, required: Collection[Member], acked: Mapping[Member, int]) -> int:
    """Return the highest sequence number that the primary has fsynced and all required members have acknowledged.

    A member is a node with one particular disk. `required` holds the members that commits wait for: those in sync, and
    any that is joining them. `acked` maps each member to the last event that it acknowledged in this epoch (R1). A
    member that has acknowledged nothing counts as 0.
    """
    return min([durable_seq, *(acked.get(member, 0) for member in required if member != me)])


def count_copies(me: Member, seq: int, required: Collection[Member], acked: Mapping[Member, int]) -> int:
    """Return the number of nodes that store event `seq` durably, including this one.

    A member is a node with one particular disk. Members outside `required` are ignored, because their disks may have
    been replaced since they acknowledged the event. If `required` lists a node with both its old and its new disk, the
    node counts only after both have acknowledged.
    """
    has_event_by_member = {member: acked.get(member, 0) >= seq for member in required if member != me}
    nodes_without_event = {member.node for member, has_event in has_event_by_member.items() if not has_event}
    return 1 + len({member.node for member in has_event_by_member} - nodes_without_event)
