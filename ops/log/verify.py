"""Checks whether a log is whole, and whether it is the one that was signed.

The chain of hashes shows damage. Signed checkpoints that are kept elsewhere also show that the log was altered and
hashed anew, that its end was cut off, or that an older copy took its place.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from es.log.base import EventLog, Identity
from es.log.checkpoint import Checkpoint, SignedCheckpoint, contradiction
from es.log.snapshot import SnapshotUnusable, is_replayed
from es.log.verify import Report, verify_in_child
from nodes.config.cluster import CURVE, ClusterConfig
from nodes.replication.snapshots.files import SnapshotFiles
from ops.cluster.applications import projections_of
from ops.log.backup_directory import check_marker
from ops.log.checkpoint_evidence import Evidence
from ops.log.checkpoint_text import is_forged
from ops.log.reader import opened, server_of
from ops.terminal.output import count

_ONLY_CHAINED = (
    "no signed checkpoint speaks of this log: only its chain of hashes was checked, which anybody can compute"
)
Held = Mapping[SignedCheckpoint, Sequence[str]]


@dataclass(slots=True, frozen=True)
class Verification:
    """The result of a check. The texts are sentences.

    report       of the chain of hashes, which is whole
    findings     contradictions between the log and what was signed
    snapshots    snapshots of the server with another state than the log gives
    damaged      files of checkpoints with other content. A power cut can cause that, so it is no proof of tampering
    notes        what could not be checked
    forged       saved checkpoints that the key that they name did not sign
    unproven     saved files, or a configuration, that prove nothing; or that no signature covers the log
    altered      two events between which the log was altered, if signatures show that
    signed_seq   the newest event that a signature covers, 0 if there is none
    held         the number of checkpoints that counted
    by, places   who signed them, and where they were found
    """

    report: Report
    findings: tuple[str, ...]
    snapshots: tuple[str, ...]
    damaged: tuple[str, ...]
    notes: tuple[str, ...]
    forged: tuple[str, ...]
    unproven: tuple[str, ...]
    altered: tuple[int, int] | None
    signed_seq: int
    held: int
    by: tuple[str, ...]
    places: tuple[str, ...]


def verified(data: Path, config: ClusterConfig | None, found: Evidence) -> Verification:
    """Compare the log in `data` with the checkpoints that were found (ops.log.checkpoint_evidence).

    Raises LogDamaged if the chain of hashes is broken. Its sentence says up to where the log is sound."""
    report = verify_in_child(data)
    genuine = found.genuine()
    with opened(data) as log:
        check_marker(data, log)
        missing, emptied = _history(log, found, genuine)
        agreed = tuple(_agreeing(log, genuine))
        own, node, findings = server_of(data, config), log.identity.node, list[str]()
        if own is not None and own.name != node:
            findings.append(f"this is the directory of server {own.name}, but the log is of server {node}")
        findings += [*missing, *_contradictions(log, genuine, agreed)]
        altered = _altered(log, genuine, agreed)
        wrong_snapshots = () if own is None or config is None else tuple(_wrong_snapshots(log, data, config))
        forged = tuple(_forged(found))
        unproven = [*_elsewhere(log.identity, config), *_unproven(log, found, genuine)]
        if not findings and (report.events or found.held):
            unproven += _not_covered(found, genuine, agreed, config)
    return Verification(
        report,
        tuple(findings),
        wrong_snapshots,
        (*found.damaged, *emptied),
        tuple(_notes(found, agreed, config)),
        forged,
        tuple(unproven),
        altered,
        max(agreed, default=0),
        len(genuine),
        tuple(sorted({one.checkpoint.node for one in genuine})),
        tuple(dict.fromkeys(place for places in genuine.values() for place in places)),
    )


def _wrong_snapshots(log: EventLog, data: Path, config: ClusterConfig) -> Iterator[str]:
    """A sentence about each snapshot that the server would use and that the log contradicts."""
    files = SnapshotFiles(data, ())
    for projection in projections_of(config):
        with suppress(SnapshotUnusable):
            snapshot = files.read(projection)
            if snapshot.is_of(log) and not is_replayed(snapshot, projection, log):
                path = files.path(projection)
                yield f"{path} is not what the log gives up to seq {snapshot.seq}: delete it, and restart the server"


def _elsewhere(identity: Identity, config: ClusterConfig | None) -> Iterator[str]:
    """A configuration of another cluster proves nothing about the log: configurations are not signed."""
    if config is not None and identity.cluster_id != config.cluster_id:
        yield (
            f"the configuration beside it proves nothing about the log: it is of cluster {config.cluster_id!r}, and "
            f"the log of {identity.cluster_id!r}"
        )


def _forged(found: Evidence) -> Iterator[str]:
    """A sentence about each forged checkpoint."""
    for path, saved in found.against.items():
        for one in filter(is_forged, saved):
            yield (
                f"the checkpoint at seq {one.signed.checkpoint.seq} in {path} is forged: the key that it names has "
                "not signed it"
            )


def _unproven(log: EventLog, found: Evidence, genuine: Held) -> Iterator[str]:
    """A sentence about each saved file that proves nothing about this log. The reason is that of its newest checkpoint
    that is not forged."""
    own, head_seq = log.identity, log.head().seq
    for path, all_saved in found.against.items():
        saved = [one for one in all_saved if not is_forged(one)]
        if not saved:
            continue
        newest = max((one.signed for one in saved), key=lambda one: (one in genuine, one.checkpoint.seq))
        checkpoint = newest.checkpoint
        if newest not in genuine and checkpoint.cluster_id != own.cluster_id:
            why = f"it is of cluster {checkpoint.cluster_id!r}, and the log of {own.cluster_id!r}"
        elif newest not in genuine:
            why = (
                f"it is signed with no known key of server {checkpoint.node}; if that was rotated, name the one of "
                "then with --key"
            )
        elif all(one.signed.checkpoint.seq > head_seq for one in saved if one.signed in genuine):
            why = f"it speaks of seq {checkpoint.seq}, and the log ends at seq {head_seq}"
        else:
            continue
        yield f"{path} proves nothing about the log: {why}"


def _history(log: EventLog, found: Evidence, genuine: Held) -> tuple[list[str], list[str]]:
    """Sentences about the server's own file of checkpoints, if it lacks what the server signed about this directory and
    others still keep. A missing file is a finding: it is created once and never removed. An empty one is damage: a
    power cut can lose what was not flushed."""
    own = (log.identity.node, log.identity.incarnation)
    kept = [one for one in genuine if (one.checkpoint.node, one.checkpoint.incarnation) == own]
    if not kept or not found.is_history_read or (found.history is not None and found.history.signed):
        return [], []
    signed = f"though it had signed up to seq {kept[-1].checkpoint.seq} ({_places(genuine, kept[-1])})"
    if found.history is None:
        return [f"the server's own checkpoints are missing, {signed}"], []
    return [], [f"the server's own file of checkpoints holds none, {signed}"]


def _contradictions(log: EventLog, genuine: Held, agreed: Sequence[int]) -> Iterator[str]:
    """Sentences about the first checkpoint that the log contradicts, and the one that reaches farthest beyond its end.
    `agreed` has the sequence numbers of the checkpoints that agree with the log."""
    own, head_seq = log.identity, log.head().seq
    differs, beyond = "", ""
    for one in genuine:
        what = _missing(log, one.checkpoint) or contradiction(log, one.checkpoint)
        if what is None:
            continue
        told = f"{what} ({_places(genuine, one)})"
        if one.checkpoint.seq > head_seq:
            beyond = told
        elif one.checkpoint.cluster_id != own.cluster_id:
            differs = differs or told
        else:
            differs = differs or f"{told}; {_since_when(agreed, one.checkpoint.seq)}"
    yield from filter(None, (differs, beyond))


def _altered(log: EventLog, genuine: Held, agreed: Sequence[int]) -> tuple[int, int] | None:
    """The events between which the log begins to differ from what was signed; None if it does not."""
    sound_seq, head_seq = max(agreed, default=0), log.head().seq
    for one in genuine:
        if sound_seq < one.checkpoint.seq <= head_seq and contradiction(log, one.checkpoint) is not None:
            return sound_seq + 1, one.checkpoint.seq
    return None


def _since_when(agreed: Sequence[int], seq: int) -> str:
    """Where the log begins to differ from the checkpoint at `seq`. A checkpoint that agrees holds for all events before
    it."""
    agreed_seq = max(agreed, default=0)
    if agreed_seq >= seq:
        return (
            f"up to seq {agreed_seq} the log is what was signed, so two histories were signed that differ at "
            f"seq {seq} or before"
        )
    return (
        f"up to seq {agreed_seq} it is what was signed, so it was altered between seq {agreed_seq + 1} and seq {seq}"
    )


def _missing(log: EventLog, checkpoint: Checkpoint) -> str | None:
    """A sentence if the log ends before an event that the server had signed in an earlier data directory."""
    own, head_seq = log.identity, log.head().seq
    if (checkpoint.cluster_id, checkpoint.node) != (own.cluster_id, own.node) or checkpoint.seq <= head_seq:
        return None
    if checkpoint.incarnation == own.incarnation:
        return None
    return (
        f"the log ends at seq {head_seq}, but server {own.node} had signed seq {checkpoint.seq} in another data "
        "directory: this one was made anew and has not caught up, or its tail is cut"
    )


def _agreeing(log: EventLog, genuine: Held) -> Iterator[int]:
    head_seq = log.head().seq
    for one in genuine:
        if one.checkpoint.seq <= head_seq and contradiction(log, one.checkpoint) is None:
            yield one.checkpoint.seq


def _not_covered(found: Evidence, genuine: Held, agreed: Sequence[int], config: ClusterConfig | None) -> Iterator[str]:
    """A sentence if signatures do not cover the log: there are none, or later checkpoints are signed with an unknown
    key. The second case counts because an attacker who alters the log can also remove a public key. Saved files that
    prove nothing are left to `_unproven`."""
    useless = {str(path) for path, saved in found.against.items() if all(one.signed not in genuine for one in saved)}
    later = {
        one: where
        for one, where in found.with_unknown_key().items()
        if one.checkpoint.seq > max(agreed, default=0) and not useless.issuperset(where)
    }
    if later:
        newest = max(later, key=lambda one: one.checkpoint.seq)
        yield (
            f"{_with_unknown_key(len(later), 'checkpoint')}, the newest at seq {newest.checkpoint.seq} "
            f"({', '.join(later[newest])}): what it speaks of is not shown until its server's public file is in the "
            "allow-list, or named with --key, or (after a rotation) the server has signed anew"
        )
    elif not agreed and not _signs_nothing(found, config):
        yield _ONLY_CHAINED


def _signs_nothing(found: Evidence, config: ClusterConfig | None) -> bool:
    """Whether the cluster has no keys, and so signs nothing."""
    return config is not None and config.security != CURVE and not found.keys


def _with_unknown_key(number: int, noun: str) -> str:
    return f"{count(number, noun)} {'is' if number == 1 else 'are'} signed with no key that is known"


def _notes(found: Evidence, agreed: Sequence[int], config: ClusterConfig | None) -> Iterator[str]:
    yield from found.notes
    if older := sum(one.checkpoint.seq <= max(agreed, default=0) for one in found.with_unknown_key()):
        yield f"{_with_unknown_key(older, 'older checkpoint')}, as after a rotation"
    if not agreed and _signs_nothing(found, config):
        yield _ONLY_CHAINED


def _places(held: Held, one: SignedCheckpoint) -> str:
    return f"a checkpoint {', '.join(held[one])}"
