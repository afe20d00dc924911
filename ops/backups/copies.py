"""Copy a cluster's log, checkpoints and settings into a backup, and verify the copy."""

import secrets
from collections.abc import Sequence
from contextlib import closing
from dataclasses import replace
from pathlib import Path
from typing import Any

from es.atomic_files import copy_file, create_directory, remove_file, write_file
from es.durable_files import flush_directory
from es.errors import LogContradicted, LogDamaged, LogMissing
from es.log.base import NodeIdentity
from es.log.lmdb_log import LmdbLog
from es.log.verify import verify_in_child
from nodes.config.cluster import ClusterConfig
from nodes.config.file import render_toml
from nodes.keys.allow_list import AllowList
from nodes.keys.principals import WITNESS
from nodes.keys.public_keys import add_to_allow_list, allowed_directory, load_public_key
from nodes.replication.signed_checkpoints import files as checkpoint_files
from nodes.rooms.faculty.program_registry import FILE_NAME as PROGRAMS_FILE
from ops.config.application_lookup import initial_principals, principal_kinds
from ops.errors import INTEGRITY, OperationError
from ops.log.audit import find_rule_violations
from ops.log.backup_directory import (
    LOG,
    PROGRAMS,
    ROOMS,
    SIGNERS,
    BackupCompletionMarker,
)
from ops.log.checkpoint_evidence import CheckpointEvidence
from ops.log.copying import append_committed_batches
from ops.log.erasures import describe_last_erasure
from ops.log.reader import committed_batches, last_seq_to_read, open_log_readonly
from ops.log.subprocess_reader import call_in_child_process


def read_log_origin(data: Path) -> tuple[str, bytes | None]:
    """Return a log's cluster id, and the hash of its first batch unless it is empty."""
    with closing(LmdbLog.open(data, readonly=True)) as log:
        first = log.stamp_at(1)
        return log.identity.cluster_id, None if first is None else first.hash


def copy_log(source: Path, held: int, target: Path, cluster_id: str, *, final: bool) -> None:
    """Append the events committed since the last backup. Raise LogContradicted if the two histories differ.

    With `final`, also append later ones: a lost primary may have confirmed them without informing this server.
    """
    try:
        copy = LmdbLog.open(target / LOG)
    except LogMissing:
        copy = LmdbLog.create(target / LOG, NodeIdentity(cluster_id, "backup", secrets.token_hex(8)))
    with closing(copy), open_log_readonly(source) as log:
        head = copy.head()
        last = log.batch_at(head.seq)
        is_ours = copy.identity.cluster_id == cluster_id and (
            head.seq == 0 or (last is not None and (last.last_seq, last.hash) == (head.seq, head.hash))
        )
        if copy.identity.cluster_id == cluster_id and log.head().seq < head.seq:
            raise LogContradicted(
                f"{target} has later events than {source}: "
                "that server is behind or its log was rolled back; back up from an up-to-date server"
            )
        if not is_ours and copy.identity.cluster_id == cluster_id and (erasure := describe_last_erasure(log)):
            raise LogContradicted(
                f"{target} holds a different history than {source}: {erasure}; back up to an empty directory, and then "
                f"delete {target}"
            )
        if not is_ours:
            raise LogContradicted(f"{target} holds a different history than {source}: choose another target")
        end_seq = log.head().seq if final else last_seq_to_read(log, held)
        append_committed_batches(copy, committed_batches(log, head.seq + 1, end_seq))


def verify_copy(data: Path, cluster_id: str, complete: BackupCompletionMarker | None = None) -> BackupCompletionMarker:
    """Verify the hash chain and the application's rules for the whole copy, and return the backup's completion marker.

    Raise LogDamaged, or OperationError with the first rule violation.
    """
    verify_in_child(data)

    def check_copied_log() -> tuple[BackupCompletionMarker, Sequence[Any]]:
        with open_log_readonly(data) as log:
            end = log.commit_seq() if complete is None else complete.seq
            last = log.batch_at(end)
            marker = BackupCompletionMarker(cluster_id, end, "" if last is None else last.hash.hex())
            return marker, find_rule_violations(log, commit_seq=end)

    marker, broken = call_in_child_process(data, check_copied_log)
    if complete is not None and marker != complete:
        raise LogDamaged(f"{data} is not what was backed up: the event at seq {complete.seq} differs")
    if broken:
        seq, rule, sentence = broken[0]
        raise OperationError(f"{data} breaks a rule at seq {seq}: {rule}: {sentence}", INTEGRITY)
    return marker


def copy_checkpoints(checkpoints: CheckpointEvidence, config: ClusterConfig, target: Path, end_seq: int) -> None:
    """Store each server's newest checkpoint up to `end_seq` with its public key, so that the backup can be verified."""
    newest = {
        signed_checkpoint.checkpoint.node: signed_checkpoint
        for signed_checkpoint in checkpoints.verified_checkpoints()
        if signed_checkpoint.checkpoint.seq <= end_seq
    }
    create_directory(target / SIGNERS)
    for public_keys in AllowList(config.keys).all():
        if public_keys.signing is not None and public_keys.principal.name in newest:
            add_to_allow_list(target / SIGNERS, public_keys)
    for node, signed_checkpoint in newest.items():
        path = checkpoint_files.newest_checkpoints_path(target / LOG, node)
        create_directory(path.parent, 0o700)
        checkpoint_files.replace(path, [signed_checkpoint], durable=True)
        flush_directory(path.parent)


def copy_settings(config: ClusterConfig, directory: Path, target: Path) -> None:
    without_secrets = replace(config, engine=config.engine and config.engine.redacted())
    write_file(target / "aulario.toml", render_toml(without_secrets, directory))
    if config.catalog is not None:
        copy_file(config.catalog, target / ROOMS)
    create_directory(target / "keys", 0o755)
    regenerated = {*initial_principals(config), WITNESS}  # even a NATS cluster is restored with a witness
    for path in allowed_directory(config.keys).glob("*.toml"):
        public_keys = load_public_key(path, principal_kinds(config))
        if public_keys.principal not in regenerated:
            add_to_allow_list(target / "keys", public_keys)
    for path in allowed_directory(target / "keys").glob("*.toml"):
        if not (allowed_directory(config.keys) / path.name).exists():
            remove_file(path)  # revoked since the previous backup; a restore must not allow it again
    create_directory(target / PROGRAMS)
    for faculty in config.faculties:
        if (faculty.data / PROGRAMS_FILE).exists():
            copy_file(faculty.data / PROGRAMS_FILE, target / PROGRAMS / str(faculty.id))
