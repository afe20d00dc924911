"""`aulario backup`: make a verified copy of a cluster.

`ops.log.backup_directory` describes the files in a backup.
"""

from __future__ import annotations

import json
import secrets
import shutil
import time
from collections.abc import Sequence
from contextlib import closing, suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

import click

from es.durable_files import flush_directory
from es.errors import LogContradicted, LogDamaged, LogMissing
from es.log.base import NodeIdentity
from es.log.lmdb_log import LmdbLog, has_log
from es.log.verify import verify_in_child
from nodes.config.cluster import CHAT, ClusterConfig
from nodes.config.file import render_toml
from nodes.keys.allow_list import AllowList
from nodes.keys.principals import WITNESS
from nodes.keys.public_keys import add_to_allow_list, allowed_directory, load_public_key
from nodes.process.jobs import BACKUP_STATUS_FILE, encode_job_status, read_job_status
from nodes.replication.signed_checkpoints import files as checkpoint_files
from nodes.rooms.faculty.program_registry import FILE_NAME as PROGRAMS_FILE
from ops.backups.web_files import write_web_backup
from ops.cluster.status_polling import Plain, fetch_cluster_status
from ops.config.application_lookup import initial_principals, principal_kinds
from ops.config.directory import RESTORED_FROM_FILE, config_in_force, is_cluster_directory, write_file_atomically
from ops.log.audit import find_rule_violations
from ops.log.backup_directory import (
    ARCHIVE_PREFIX,
    COMPLETE,
    CONTENTS,
    LOG,
    PROGRAMS,
    ROOMS,
    SIGNERS,
    TIME,
    BackupCompletionMarker,
)
from ops.log.checkpoint_evidence import CheckpointEvidence, collect_checkpoint_evidence
from ops.log.copying import append_committed_batches
from ops.log.log_source import (
    LogSource,
    choose_current_log,
)
from ops.log.reader import committed_batches, last_seq_to_read, local_log_directories, open_log_readonly
from ops.log.subprocess_reader import call_in_child_process
from ops.terminal.exit_codes import INTEGRITY, UNREACHABLE, CommandExit, error_message_and_exit_code
from ops.terminal.options import directory_option
from ops.terminal.output import format_count
from ops.terminal.wrapping import echo


@click.command()
@click.argument("target", type=click.Path(file_okay=False, path_type=Path))
@directory_option
@click.option("--final", is_flag=True, help="The other servers are lost for good: copy this log to its very end.")
def backup(target: Path, directory: Path, final: bool) -> None:
    """Copy a cluster's committed log, configuration and calendar feeds to TARGET, and verify the copy.

    The cluster may be running. Run it again to append the events committed since. The backup is complete only if the
    exit status is 0; after a failure, the previous backup in TARGET remains valid. TARGET contains no secret keys,
    passwords, tokens or feed URLs.

    After a restore, the old cluster's backup in TARGET is moved to a subdirectory, and a new backup is started.

    If this machine's server is down or out of sync, the copy ends with its log, and can be restored. The exit status
    is 3 if another server reports later events. If no primary responds, it is 0, with a warning.

    \b
    Example:
      aulario backup /backups/aulario --dir cluster
    """
    directory = directory.absolute()
    config = config_in_force(directory)
    try:
        _back_up(config, directory, target, final=final)
    except Exception as error:
        known_error = error_message_and_exit_code(error)
        _record_outcome(config, known_error[0] if known_error else repr(error))
        raise
    _record_outcome(config, None)


def _record_outcome(config: ClusterConfig, error: str | None) -> None:
    for server in config.servers:
        path = server.data / BACKUP_STATUS_FILE
        job = read_job_status(path)
        if error is None:
            job.record_success()
        else:
            job.record_error(error)
        with suppress(OSError):  # the server is on another machine, or its disk is failing and needs this backup
            write_file_atomically(path, encode_job_status(job))
            path.chmod(0o644)  # the server must be able to read it, even if root made the backup


def _back_up(config: ClusterConfig, directory: Path, target: Path, *, final: bool) -> None:
    if target.is_symlink() and not target.exists():
        raise CommandExit(f"{target} links to {target.readlink()}, which is missing; mount its disk", UNREACHABLE)
    local_logs = local_log_directories(config)
    started_us = time.time_ns() // 1_000
    servers = fetch_cluster_status(config)["servers"]  # before copying, so that later events do not count as missing
    for data in local_logs:
        verify_in_child(data)
    source = call_in_child_process(directory, partial(choose_current_log, config, local_logs))
    # Collect the checkpoints before copying the log, so that the copy covers them.
    checkpoint_evidence = collect_checkpoint_evidence(source.data_dir, config)
    _set_aside_replaced_backup(directory, config.cluster_id, source.data_dir, target)
    call_in_child_process(
        source.data_dir,
        partial(_copy_log, source.data_dir, source.replicated_seq, target, config.cluster_id, final=final),
    )
    _copy_settings(config, directory, target)
    complete = verify_copy(target / LOG, config.cluster_id)
    _copy_checkpoints(checkpoint_evidence, config, target, complete.seq)
    write_web_backup(config, directory, target)
    local = next(server for server in servers if server["data"] == str(source.data_dir))
    # Without a position, as with NATS, the source has a note, and only the servers' status is known.
    is_current = local["ready"] if source.note else not source.why_outdated
    if is_current:  # otherwise the time of the previous backup still applies
        write_file_atomically(target / TIME, f"{started_us}\n")
    write_file_atomically(target / COMPLETE, json.dumps(complete._asdict()))
    flush_directory(target)
    if not is_current:
        _report_missing_events(source, local, servers, target, complete.seq)
    click.echo(
        f"{target}: {format_count(complete.seq, 'event')}, {'unconfirmed' if source.why_outdated else 'complete'}"
    )
    if is_cluster_directory(directory / CHAT):
        echo(f"note: the backup does not include the chat in {directory / CHAT}", err=True)


def _set_aside_replaced_backup(directory: Path, cluster_id: str, source: Path, target: Path) -> None:
    """If `target` is a backup of a cluster that this restored one replaces, move it into a subdirectory.

    It may have events that the restored cluster lacks. `target` itself may be a mount point, so it is not renamed.
    """
    if not (directory / RESTORED_FROM_FILE).exists() or not has_log(target / LOG):
        return
    if (target / f"{ARCHIVE_PREFIX}{cluster_id}").exists():
        return  # this cluster was itself replaced, and must not displace its successor's backup
    old_cluster_id, old_first_hash = call_in_child_process(target / LOG, partial(_read_log_origin, target / LOG))
    if old_cluster_id == cluster_id:
        return
    # A restore keeps the hash chain, so all clusters that descend from one original have the same first batch.
    _, first_hash = call_in_child_process(source, partial(_read_log_origin, source))
    parent_id = (directory / RESTORED_FROM_FILE).read_text(encoding="utf-8").strip()
    if old_cluster_id != parent_id and old_first_hash not in (None, first_hash):
        return
    archive = target / f"{ARCHIVE_PREFIX}{old_cluster_id}"
    archive.mkdir(exist_ok=True)
    for name in reversed(CONTENTS):  # the log is last, so the next run completes an interrupted move
        if (target / name).exists():
            (target / name).rename(archive / name)
    echo(f"note: moved the backup from before the restore to {archive}", err=True)


def _read_log_origin(data: Path) -> tuple[str, bytes | None]:
    """Return a log's cluster id, and the hash of its first batch unless it is empty."""
    with closing(LmdbLog.open(data, readonly=True)) as log:
        first = log.stamp_at(1)
        return log.identity.cluster_id, None if first is None else first.hash


# -- copying the log


def _copy_log(source: Path, held: int, target: Path, cluster_id: str, *, final: bool) -> None:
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
        if not is_ours:
            raise LogContradicted(f"{target} holds a different history than {source}: choose another target")
        end_seq = log.head().seq if final else last_seq_to_read(log, held)
        append_committed_batches(copy, committed_batches(log, head.seq + 1, end_seq))


def _report_missing_events(source: LogSource, local: Plain, servers: Sequence[Plain], target: Path, seq: int) -> None:
    """Raise CommandExit if a server on another machine has events after `seq`, or warn if that cannot be ruled out."""
    cause = f"server {local['name']} is {'out of sync' if local['alive'] else 'not responding'}"
    furthest = max(servers, key=lambda server: server["commit"] or 0)
    commit_seq = max(furthest["commit"] or 0, source.position.seq if source.position else 0)
    if commit_seq > seq:
        other = "the primary" if furthest is local else f"server {furthest['name']}"
        raise CommandExit(
            f"{target} has only {seq} of {format_count(commit_seq, 'event')}, because {cause}: "
            f"back up again once it is running and in sync, or on the machine of {other}",
            UNREACHABLE,
        )
    if source.why_outdated and source.position is None:
        echo(f"warning: {source.why_outdated}: the backup may lack later events", err=True)
    elif source.note and not any(server["active"] for server in servers):
        echo(f"warning: {cause}, and no primary responded: the backup may lack later events", err=True)


def verify_copy(data: Path, cluster_id: str, complete: BackupCompletionMarker | None = None) -> BackupCompletionMarker:
    """Verify the hash chain and the application's rules for the whole copy, and return the backup's completion marker.

    Raise LogDamaged, or CommandExit with the first rule violation.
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
        raise CommandExit(f"{data} breaks a rule at seq {seq}: {rule}: {sentence}", INTEGRITY)
    return marker


def _copy_checkpoints(checkpoints: CheckpointEvidence, config: ClusterConfig, target: Path, end_seq: int) -> None:
    """Store each server's newest checkpoint up to `end_seq` with its public key, so that the backup can be verified."""
    newest = {
        signed_checkpoint.checkpoint.node: signed_checkpoint
        for signed_checkpoint in checkpoints.verified_checkpoints()
        if signed_checkpoint.checkpoint.seq <= end_seq
    }
    (target / SIGNERS).mkdir(exist_ok=True)
    for public_keys in AllowList(config.keys).all():
        if public_keys.signing is not None and public_keys.principal.name in newest:
            add_to_allow_list(target / SIGNERS, public_keys)
    for node, signed_checkpoint in newest.items():
        checkpoint_files.replace(
            checkpoint_files.newest_checkpoints_path(target / LOG, node), [signed_checkpoint], durable=True
        )


# -- configuration, keys and program numbers


def _copy_settings(config: ClusterConfig, directory: Path, target: Path) -> None:
    without_secrets = replace(config, engine=config.engine and config.engine.redacted())
    write_file_atomically(target / "aulario.toml", render_toml(without_secrets, directory))
    if config.catalog is not None:
        shutil.copy(config.catalog, target / ROOMS)
    (target / "keys").mkdir(exist_ok=True)
    regenerated = {*initial_principals(config), WITNESS}  # even a NATS cluster is restored with a witness
    for path in allowed_directory(config.keys).glob("*.toml"):
        public_keys = load_public_key(path, principal_kinds(config))
        if public_keys.principal not in regenerated:
            add_to_allow_list(target / "keys", public_keys)
    for path in allowed_directory(target / "keys").glob("*.toml"):
        if not (allowed_directory(config.keys) / path.name).exists():
            path.unlink()  # revoked since the previous backup; a restore must not allow it again
    (target / PROGRAMS).mkdir(exist_ok=True)
    for faculty in config.faculties:
        if (faculty.data / PROGRAMS_FILE).exists():
            shutil.copy(faculty.data / PROGRAMS_FILE, target / PROGRAMS / str(faculty.id))
