"""Verify that a log is intact and matches its signed checkpoints.

The hash chain detects corruption. Signed checkpoints stored elsewhere also detect a log that was edited and rehashed,
truncated, or replaced with an older copy.
"""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from es.log.base import EventLog, NodeIdentity
from es.log.lmdb_log import LmdbLog
from es.log.signed_checkpoint import Checkpoint, SignedCheckpoint, find_contradiction
from es.log.snapshot import Projection, Snapshot, SnapshotUnusable, matches_replay
from es.log.verify import VerificationReport, verify_in_child
from nodes.config.cluster import CURVE, ClusterConfig
from nodes.process.preloading import freezing_new_objects
from nodes.replication.snapshots.files import SnapshotFiles
from ops.config.application_lookup import create_empty_projections
from ops.log.backup_directory import check_backup_is_complete
from ops.log.checkpoint_evidence import CheckpointEvidence
from ops.log.checkpoint_text import is_forged
from ops.log.erasures import describe_last_erasure
from ops.log.reader import group_into_chunks, open_log_readonly, read_batches_until, server_of_data_dir
from ops.text.formatting import format_count

_ONLY_CHAINED = "no signed checkpoint covers this log: only its hash chain was checked, which anyone can recompute"
CheckpointLocations = Mapping[SignedCheckpoint, Sequence[str]]


@dataclass(slots=True, frozen=True)
class VerificationResult:
    """The result of verifying a log. The tuples from `contradictions` to `missing_proofs` hold messages.

    report              the result of the hash chain check, which passed
    contradictions      contradictions between the log and signed checkpoints
    snapshot_errors     snapshots whose state differs from a replay of the log
    file_errors         corrupt checkpoint files; a power failure can cause these, so they do not prove tampering
    notes               checks that could not be made
    forgeries           saved checkpoints whose signature does not match their own key
    missing_proofs      saved files or a configuration that prove nothing about this log, or a lack of signatures
    altered_range       the range of events in which the log was altered, if signatures show one
    signed_seq          the newest event covered by a signature, or 0
    checkpoint_count    the number of checkpoints with a valid signature
    signers, locations  the servers that signed them, and where they were found
    """

    report: VerificationReport
    contradictions: tuple[str, ...]
    snapshot_errors: tuple[str, ...]
    file_errors: tuple[str, ...]
    notes: tuple[str, ...]
    forgeries: tuple[str, ...]
    missing_proofs: tuple[str, ...]
    altered_range: tuple[int, int] | None
    signed_seq: int
    checkpoint_count: int
    signers: tuple[str, ...]
    locations: tuple[str, ...]


def verify_log(data: Path, config: ClusterConfig | None, evidence: CheckpointEvidence) -> VerificationResult:
    """Verify the log in `data` against the checkpoints in `evidence` (see `ops.log.checkpoint_evidence`).

    Raise LogDamaged if the hash chain is broken; the message says how far the log is intact.
    """
    report = verify_in_child(data)
    genuine_checkpoints = evidence.verified_checkpoints()
    with open_log_readonly(data) as log:
        check_backup_is_complete(data, log)
        missing_history, empty_history = _check_lost_checkpoint_file(log, evidence, genuine_checkpoints)
        matching_seqs = tuple(_matching_checkpoint_seqs(log, genuine_checkpoints))
        own_server = server_of_data_dir(data, config)
        node = log.identity.node
        findings = list[str]()
        if own_server is not None and own_server.name != node:
            findings.append(f"this is the directory of server {own_server.name}, but the log is of server {node}")
        findings += [*missing_history, *_find_contradicted_checkpoints(log, genuine_checkpoints, matching_seqs)]
        erasure_notes = list(filter(None, [describe_last_erasure(log)])) if findings else []
        altered = _find_altered_range(log, genuine_checkpoints, matching_seqs)
        wrong_snapshots = (
            () if own_server is None or config is None else tuple(_find_wrong_snapshots(log, data, config))
        )
        forged = tuple(_find_forged_checkpoints(evidence))
        unproven = [
            *_check_config_cluster_id(log.identity, config),
            *_find_useless_checkpoint_files(log, evidence, genuine_checkpoints),
        ]
        if not findings and (report.events or evidence.locations):
            unproven += _describe_missing_signatures(evidence, genuine_checkpoints, matching_seqs, config)
    return VerificationResult(
        report=report,
        contradictions=tuple(findings),
        snapshot_errors=wrong_snapshots,
        file_errors=(*evidence.file_errors, *empty_history),
        notes=(*_verification_notes(evidence, matching_seqs, config), *erasure_notes),
        forgeries=forged,
        missing_proofs=tuple(unproven),
        altered_range=altered,
        signed_seq=max(matching_seqs, default=0),
        checkpoint_count=len(genuine_checkpoints),
        signers=tuple(sorted({signed_checkpoint.checkpoint.node for signed_checkpoint in genuine_checkpoints})),
        locations=tuple(
            dict.fromkeys(location for locations in genuine_checkpoints.values() for location in locations)
        ),
    )


def _find_wrong_snapshots(log: LmdbLog, data: Path, config: ClusterConfig) -> Iterator[str]:
    """Yield a message for each snapshot that the server would load but that differs from a replay of the log."""
    files = SnapshotFiles(data, ())
    loadable: list[tuple[Projection, Snapshot]] = []
    for projection in create_empty_projections(config):
        with suppress(SnapshotUnusable):
            snapshot = files.read(projection)
            if snapshot.belongs_to(log):
                loadable.append((projection, snapshot))
    with freezing_new_objects():  # the state only grows, so collections would rescan it for nothing
        _replay_up_to_snapshots(log, loadable)
    for projection, snapshot in loadable:
        with suppress(SnapshotUnusable):
            if not matches_replay(snapshot, projection, log):
                path = files.path(projection)
                yield f"{path} does not match the log at seq {snapshot.seq}: delete it, and restart the server"


def _replay_up_to_snapshots(log: LmdbLog, targets: Sequence[tuple[Projection, Snapshot]]) -> None:
    """Advance each empty projection to its snapshot's event, reading the log only once."""
    end_seq = max((snapshot.seq for _, snapshot in targets), default=0)
    for batches in group_into_chunks(read_batches_until(log, 1, end_seq)):
        for projection, snapshot in targets:
            for batch in batches:
                if batch.last_seq <= snapshot.seq:
                    projection.apply(batch)


def _check_config_cluster_id(identity: NodeIdentity, config: ClusterConfig | None) -> Iterator[str]:
    """Yield a message if the configuration belongs to another cluster. It is unsigned, so this proves no tampering."""
    if config is not None and identity.cluster_id != config.cluster_id:
        yield (
            f"the configuration does not match the log: it is for cluster {config.cluster_id!r}, but "
            f"the log is from {identity.cluster_id!r}"
        )


def _find_forged_checkpoints(evidence: CheckpointEvidence) -> Iterator[str]:
    """Yield a message for each saved checkpoint whose signature does not match the key saved with it."""
    for path, saved_checkpoints in evidence.saved_checkpoints.items():
        for item in filter(is_forged, saved_checkpoints):
            yield (
                f"the checkpoint at seq {item.signed.checkpoint.seq} in {path} is forged: its signature does not "
                "match its key"
            )


def _find_useless_checkpoint_files(
    log: EventLog, evidence: CheckpointEvidence, genuine_checkpoints: CheckpointLocations
) -> Iterator[str]:
    """Yield a message for each checkpoint file supplied by the user that proves nothing about this log.

    The reason given is that of the file's newest checkpoint that is not forged.
    """
    identity = log.identity
    head_seq = log.head().seq
    for path, all_saved in evidence.saved_checkpoints.items():
        saved_checkpoints = [item for item in all_saved if not is_forged(item)]
        if not saved_checkpoints:
            continue
        newest = max(
            (item.signed for item in saved_checkpoints),
            key=lambda item: (item in genuine_checkpoints, item.checkpoint.seq),
        )
        checkpoint = newest.checkpoint
        if newest not in genuine_checkpoints and checkpoint.cluster_id != identity.cluster_id:
            reason = f"it is for cluster {checkpoint.cluster_id!r}, but the log is from {identity.cluster_id!r}"
        elif newest not in genuine_checkpoints:
            reason = (
                f"it is not signed with a known key of server {checkpoint.node}; if the key was rotated, pass the "
                "old one with --key"
            )
        elif all(
            item.signed.checkpoint.seq > head_seq for item in saved_checkpoints if item.signed in genuine_checkpoints
        ):
            reason = f"it is for seq {checkpoint.seq}, but the log ends at seq {head_seq}"
        else:
            continue
        yield f"{path} proves nothing about the log: {reason}"


def _check_lost_checkpoint_file(
    log: EventLog, evidence: CheckpointEvidence, genuine_checkpoints: CheckpointLocations
) -> tuple[list[str], list[str]]:
    """Check for a lost checkpoint file: the server has no checkpoints, but other nodes still store some it signed.

    Return two lists of messages: signs of tampering, and damage. A missing file suggests tampering, because the file is
    created once and never removed. An empty file is only damage, because a power failure can lose unflushed data.
    """
    incarnation = (log.identity.node, log.identity.incarnation)
    own_checkpoints = [
        signed_checkpoint
        for signed_checkpoint in genuine_checkpoints
        if (signed_checkpoint.checkpoint.node, signed_checkpoint.checkpoint.incarnation) == incarnation
    ]
    if (
        not own_checkpoints
        or not evidence.is_history_read
        or (evidence.history is not None and evidence.history.signed)
    ):
        return [], []
    newest = own_checkpoints[-1]
    signed_text = (
        f"though it had signed up to seq {newest.checkpoint.seq} "
        f"({_describe_checkpoint_locations(genuine_checkpoints, newest)})"
    )
    if evidence.history is None:
        return [f"the server's own checkpoints are missing, {signed_text}"], []
    return [], [f"the server's own checkpoint file is empty, {signed_text}"]


def _find_contradicted_checkpoints(
    log: EventLog, genuine_checkpoints: CheckpointLocations, matching_seqs: Sequence[int]
) -> Iterator[str]:
    """Yield messages for the first checkpoint that the log contradicts and for the one furthest beyond its end.

    `matching_seqs` holds the sequence numbers of the checkpoints that match the log.
    """
    identity = log.identity
    head_seq = log.head().seq
    mismatch_message, truncation_message = "", ""
    for signed_checkpoint in genuine_checkpoints:
        problem = _describe_missing_event(log, signed_checkpoint.checkpoint) or find_contradiction(
            log, signed_checkpoint.checkpoint
        )
        if problem is None:
            continue
        message = f"{problem} ({_describe_checkpoint_locations(genuine_checkpoints, signed_checkpoint)})"
        if signed_checkpoint.checkpoint.seq > head_seq:
            truncation_message = message
        elif signed_checkpoint.checkpoint.cluster_id != identity.cluster_id:
            mismatch_message = mismatch_message or message
        else:
            mismatch_message = (
                mismatch_message
                or f"{message}; {_describe_divergence(matching_seqs, signed_checkpoint.checkpoint.seq)}"
            )
    yield from filter(None, (mismatch_message, truncation_message))


def _find_altered_range(
    log: EventLog, genuine_checkpoints: CheckpointLocations, matching_seqs: Sequence[int]
) -> tuple[int, int] | None:
    """Return the range of events in which the log first differs from its checkpoints, or None."""
    intact_seq = max(matching_seqs, default=0)
    head_seq = log.head().seq
    for signed_checkpoint in genuine_checkpoints:
        if (
            intact_seq < signed_checkpoint.checkpoint.seq <= head_seq
            and find_contradiction(log, signed_checkpoint.checkpoint) is not None
        ):
            return intact_seq + 1, signed_checkpoint.checkpoint.seq
    return None


def _describe_divergence(matching_seqs: Sequence[int], seq: int) -> str:
    """Describe where the log diverges from the checkpoint at `seq`. A matching checkpoint covers all earlier events."""
    agreed_seq = max(matching_seqs, default=0)
    if agreed_seq >= seq:
        return (
            f"up to seq {agreed_seq} the log is what was signed, so two histories were signed that differ at "
            f"seq {seq} or before"
        )
    return f"up to seq {agreed_seq} it is what was signed, so it was altered between seq {agreed_seq + 1} and seq {seq}"


def _describe_missing_event(log: EventLog, checkpoint: Checkpoint) -> str | None:
    """Return a message if the log lacks an event that the server signed before its data directory was recreated."""
    identity = log.identity
    head_seq = log.head().seq
    if (checkpoint.cluster_id, checkpoint.node) != (identity.cluster_id, identity.node) or checkpoint.seq <= head_seq:
        return None
    if checkpoint.incarnation == identity.incarnation:
        return None
    return (
        f"the log ends at seq {head_seq}, but server {identity.node} had signed seq {checkpoint.seq} in another data "
        "directory: this one was recreated and has not caught up, or was truncated"
    )


def _matching_checkpoint_seqs(log: EventLog, genuine_checkpoints: CheckpointLocations) -> Iterator[int]:
    head_seq = log.head().seq
    for signed_checkpoint in genuine_checkpoints:
        if (
            signed_checkpoint.checkpoint.seq <= head_seq
            and find_contradiction(log, signed_checkpoint.checkpoint) is None
        ):
            yield signed_checkpoint.checkpoint.seq


def _describe_missing_signatures(
    evidence: CheckpointEvidence,
    genuine_checkpoints: CheckpointLocations,
    matching_seqs: Sequence[int],
    config: ClusterConfig | None,
) -> Iterator[str]:
    """Yield a message if the log has no signatures, or if its newest checkpoints are signed with an unknown key.

    The second case matters because an attacker who alters the log can also remove a public key. Saved files that prove
    nothing are reported by `_find_useless_checkpoint_files`.
    """
    unproven_files = set()
    for path, saved_checkpoints in evidence.saved_checkpoints.items():
        if all(item.signed not in genuine_checkpoints for item in saved_checkpoints):
            unproven_files.add(str(path))
    uncovered = {
        signed_checkpoint: locations
        for signed_checkpoint, locations in evidence.checkpoints_with_unknown_key().items()
        if signed_checkpoint.checkpoint.seq > max(matching_seqs, default=0) and not unproven_files.issuperset(locations)
    }
    if uncovered:
        newest = max(uncovered, key=lambda signed: signed.checkpoint.seq)
        yield (
            f"{_unknown_key_message(len(uncovered), 'checkpoint')}, the newest at seq {newest.checkpoint.seq} "
            f"({', '.join(uncovered[newest])}): to verify the events it covers, add its server's public key file to "
            "the allow-list, pass the file with --key, or (after a key rotation) wait for the server's next checkpoint"
        )
    elif not matching_seqs and not _is_signing_disabled(evidence, config):
        yield _ONLY_CHAINED


def _is_signing_disabled(evidence: CheckpointEvidence, config: ClusterConfig | None) -> bool:
    """Return whether the cluster runs without keys and therefore signs no checkpoints."""
    return config is not None and config.security != CURVE and not evidence.keys


def _unknown_key_message(number: int, noun: str) -> str:
    return f"{format_count(number, noun)} {'is' if number == 1 else 'are'} signed with an unknown key"


def _verification_notes(
    evidence: CheckpointEvidence, matching_seqs: Sequence[int], config: ClusterConfig | None
) -> Iterator[str]:
    yield from evidence.notes
    signed_seq = max(matching_seqs, default=0)
    unverified = (signed.checkpoint for signed in evidence.checkpoints_with_unknown_key())
    signers = [checkpoint.node for checkpoint in unverified if checkpoint.seq <= signed_seq]
    if rotated_count := sum(node in evidence.keys for node in signers):
        yield f"{_unknown_key_message(rotated_count, 'older checkpoint')}, as after a rotation"
    for node in sorted(set(signers) - evidence.keys.keys()):
        yield f"the checkpoints of server {node} were not checked; to include them, pass its public key with --key"
    if not matching_seqs and _is_signing_disabled(evidence, config):
        yield _ONLY_CHAINED


def _describe_checkpoint_locations(locations: CheckpointLocations, signed_checkpoint: SignedCheckpoint) -> str:
    return f"a checkpoint {', '.join(locations[signed_checkpoint])}"
