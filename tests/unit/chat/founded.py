"""A log in which groups were created and users put into them."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence

from es.codec import GENESIS_HASH, Batch, LogEntry, encode_batch
from projections.chat.events import GroupCreated, Record, UserCreated, event_of
from projections.chat.group_membership import NAME


def batch_of(records: Sequence[Record], first_seq: int = 1, prev_hash: bytes = GENESIS_HASH) -> Batch:
    """These records as the next committed batch."""
    events = [event_of(record, "operator:local") for record in records]
    entries = [LogEntry(offset, NAME, *event) for offset, event in enumerate(events)]
    return encode_batch(1, first_seq, prev_hash, 0, entries)


def founded(users: Mapping[str, Collection[str]]) -> list[Batch]:
    """Users by name, with their groups, which are created before."""
    groups = dict.fromkeys(group for own in users.values() for group in own)
    created = [GroupCreated(group) for group in groups]
    return [batch_of([*created, *(UserCreated(user, tuple(own)) for user, own in users.items())])]
