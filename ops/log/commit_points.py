"""Decide up to which event a log is committed.

A server replies first, and stores its commit point only with its next write or heartbeat. That point alone can
therefore miss confirmed events.
"""

from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from es.log.base import LogHead
from es.log.lmdb_log import LmdbLog
from es.replication.metadata_keys import PROPOSED, REGISTER
lazy from es.replication.messages import unpack_register


class CommittedEvent(NamedTuple):
    """An event that is known to be committed, and the hex hash of its batch, as in a receipt."""

    seq: int
    hash: str


def commit_points(
    logs: Sequence[LmdbLog], receipts: Collection[CommittedEvent] = (), *, has_every_log: bool = False
) -> list[int]:
    """Return the last committed event of each log. Pass `has_every_log` if they are the logs of all servers.

    The hash of a batch covers all earlier batches, so a log that has a receipt's hash is committed up to there.
    """
    proofs = list(receipts)
    if has_every_log:
        # An event is committed if every server has it that could be the next primary. The ends are read before the
        # in-sync set, because a backup that joins later must have caught up with them (R4).
        heads = {log: log.head() for log in logs}
        proofs.append(_last_common_event(heads))
        if len(set(heads.values())) > 1:
            proofs.append(_last_common_event({log: heads[log] for log in _possible_primaries(logs)}))
    points = [log.commit_seq() for log in logs]
    for index, log in enumerate(logs):
        for event in proofs:
            if points[index] < event.seq <= log.head().seq:
                stamp = log.stamp_at(event.seq)
                if stamp is not None and stamp.hash.hex() == event.hash:
                    points[index] = stamp.last_seq
    return points


def _last_common_event(heads: Mapping[LmdbLog, LogHead]) -> CommittedEvent:
    """Return the last event that these logs share, or event 0 if all their commit points already include it."""
    seq = min(head.seq for head in heads.values())
    commit_seq = min(log.commit_seq() for log in heads)
    while seq > commit_seq:
        stamp, *others = (log.stamp_at(seq) for log in heads)
        if stamp is not None and all(other == stamp for other in others):
            return CommittedEvent(seq, stamp.hash.hex())
        seq -= 1
    return CommittedEvent(0, "")


def _possible_primaries(logs: Sequence[LmdbLog]) -> Sequence[LmdbLog]:
    """Return the logs of the newest in-sync set, including a backup that the witness may have added to it (R10)."""
    register_records = (log.record(REGISTER) for log in logs)
    registers = [unpack_register(record) for record in register_records if record]
    proposal_records = (log.record(PROPOSED) for log in logs)
    proposals = [unpack_register(record) for record in proposal_records if record]
    if not registers:
        return logs
    newest = max(registers, key=lambda register: register.epoch)
    names = {member.node for member in newest.in_sync}
    for proposal in proposals:
        if proposal.epoch > newest.epoch:
            names.update(member.node for member in proposal.in_sync)
    members = [log for log in logs if log.identity.node in names]
    return members if len(members) == len(names) else logs  # NATS is a member without a log here
