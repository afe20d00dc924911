"""The commit rule (R1) as pure functions: which events are committed, and how many nodes store them."""

from __future__ import annotations

from collections.abc import Collection, Mapping

from es.replication.messages import Member


def commit_point(me: Member, durable_seq: int, required: Collection[Member], acked: Mapping[Member, int]) -> int:
    """Return the highest sequence number that the primary has fsynced and all required members have acknowledged.

    `required` is the in-sync members plus the one that is joining them, if any. `acked` holds the acknowledgements of
    this epoch (R1); a member that is missing from it counts as 0.
    """
    return min([durable_seq, *(acked.get(member, 0) for member in required if member != me)])


def copies(me: Member, seq: int, required: Collection[Member], acked: Mapping[Member, int]) -> int:
    """Return the number of nodes that store event `seq` durably, including this one.

    Only `required` members count, because any other member's disk may have been replaced since it acknowledged. A node
    that appears as two members has had its disk replaced, and counts only once both have acknowledged.
    """
    others = {member: acked.get(member, 0) >= seq for member in required if member != me}
    lacking = {member.node for member, holds in others.items() if not holds}
    return 1 + len({member.node for member in others} - lacking)
