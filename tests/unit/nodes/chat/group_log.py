"""Build logs that create groups and users."""

from collections.abc import Collection, Mapping, Sequence

from es.codec import GENESIS_HASH, Batch, LogEntry, encode_batch
from projections.chat.events import GroupCreated, Record, UserCreated, event_of
from projections.chat.group_membership import NAME


def batch_of(records: Sequence[Record], first_seq: int = 1, prev_hash: bytes = GENESIS_HASH) -> Batch:
    """Encode records as one committed batch."""
    events = [event_of(record, "operator:local") for record in records]
    entries = [LogEntry(offset, NAME, *event) for offset, event in enumerate(events)]
    return encode_batch(1, first_seq, prev_hash, 0, entries)


def log_with_users(users: Mapping[str, Collection[str]]) -> list[Batch]:
    """Return a log that creates the given users, each in its groups, and those groups."""
    groups = dict.fromkeys(group for user_groups in users.values() for group in user_groups)
    group_records = [GroupCreated(group) for group in groups]
    return [batch_of([*group_records, *(UserCreated(user, tuple(user_groups)) for user, user_groups in users.items())])]
