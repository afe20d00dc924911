"""Internal: the in-sync set that a server requests when it claims an epoch, or adds or removes members (R5, R20)."""

from __future__ import annotations

from collections.abc import Collection

from es.replication.messages import Member, Register


def members_to_claim(register: Register, claimant: Member, min_copies: int) -> set[Member]:
    """Return the in-sync set of a new primary: the previous set without the previous primary."""
    # One of a pair starts alone, so that a restarted primary does not wait for a backup that may be down too.
    removed = {register.primary} if len(register.in_sync) > 2 else set(register.in_sync)
    return remove_members(register.in_sync, removed - {claimant}, min_copies)


def remove_members(in_sync: Collection[Member], removed: Collection[Member], min_copies: int) -> set[Member]:
    """Return `in_sync` without `removed`. If too few would remain, keep them all, since any may return first."""
    remaining = set(in_sync).difference(removed)
    return remaining if len(remaining) >= min_copies else set(in_sync)


def add_member(in_sync: Collection[Member], added: Member) -> set[Member]:
    """Return `in_sync` with `added`, which replaces its server's previous disk so that no server counts twice."""
    return {member for member in in_sync if member.node != added.node} | {added}
