"""`aulario backup`: make a verified copy of a cluster.

`ops.log.backup_directory` describes the files in a backup.
"""

import json
import os
import time
from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path

import click

from es.atomic_files import create_directory, replace_file, write_file
from es.durable_files import flush_directory
from es.log.lmdb_log import has_log
from es.log.verify import verify_in_child
from nodes.config.cluster import CHAT, CURVE, ClusterConfig
from nodes.keys.allow_list import AllowList
from nodes.process.jobs import BACKUP_STATUS_FILE, encode_job_status, read_job_status
from ops.backups.copies import copy_checkpoints, copy_log, copy_settings, read_log_origin, verify_copy
from ops.backups.ownership import keep_owner_of
from ops.backups.web_files import write_web_backup
from ops.cluster.status_polling import Plain, explain_no_response, fetch_cluster_status
from ops.commands.cluster.grants import open_grant_log
from ops.commands.terminal.options import directory_option
from ops.commands.terminal.wrapping import echo
from ops.config.directory import RESTORED_FROM_FILE, config_in_force, create_private_directory, is_cluster_directory
from ops.errors import UNREACHABLE, OperationError, classify_error
from ops.log.backup_directory import (
    ARCHIVE_PREFIX,
    COMPLETE,
    CONTENTS,
    LOG,
    MOVING,
    TIME,
)
from ops.log.checkpoint_evidence import collect_checkpoint_evidence
from ops.log.log_source import (
    LogSource,
    choose_current_log,
)
from ops.log.reader import local_log_directories
from ops.log.subprocess_reader import call_in_child_process
from ops.text.formatting import format_count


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
        with keep_owner_of(target):
            _back_up(config, directory, target, final=final)
    except Exception as error:
        known_error = classify_error(error)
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
        # The server may be on another machine, or its disk may be failing and need this backup.
        with suppress(OSError), replace_file(path) as file:
            os.fchmod(file.fileno(), 0o644)  # the server must be able to read it, even if root made the backup
            file.write(encode_job_status(job).encode())


def _back_up(config: ClusterConfig, directory: Path, target: Path, *, final: bool) -> None:
    if target.is_symlink() and not target.exists():
        raise OperationError(f"{target} links to {target.readlink()}, which is missing; mount its disk", UNREACHABLE)
    local_logs = local_log_directories(config)
    started_us = time.time_ns() // 1_000
    servers = fetch_cluster_status(config)["servers"]  # before copying, so that later events do not count as missing
    for data in local_logs:
        verify_in_child(data)
    source = call_in_child_process(directory, partial(choose_current_log, config, local_logs))
    # Collect the checkpoints before copying the log, so that the copy covers them.
    checkpoint_evidence = collect_checkpoint_evidence(source.data_dir, config)
    create_private_directory(target)
    _set_aside_replaced_backup(directory, config.cluster_id, source.data_dir, target)
    _mark_moved_backups_complete(target)
    call_in_child_process(
        source.data_dir,
        partial(copy_log, source.data_dir, source.replicated_seq, target, config.cluster_id, final=final),
    )
    copy_settings(config, directory, target)
    complete = verify_copy(target / LOG, config.cluster_id)
    copy_checkpoints(checkpoint_evidence, config, target, complete.seq)
    if config.security == CURVE and (key_problems := AllowList(config.keys).problems):
        echo(f"warning: the backup may lack signed checkpoints: {key_problems[0]}", err=True)
    for warning in write_web_backup(config, directory, target, partial(open_grant_log, config, asks_primary=False)):
        click.echo(f"warning: {warning}", err=True)
    local = next(server for server in servers if server["data"] == str(source.data_dir))
    # Without a position, as with NATS, the source has a note, and only the servers' status is known.
    is_current = local["ready"] if source.note else not source.why_outdated
    if is_current:  # otherwise the time of the previous backup still applies
        write_file(target / TIME, f"{started_us}\n")
    write_file(target / COMPLETE, json.dumps(complete._asdict()))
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
    old_cluster_id, old_first_hash = call_in_child_process(target / LOG, partial(read_log_origin, target / LOG))
    if old_cluster_id == cluster_id:
        return
    # A restore keeps the hash chain, so all clusters that descend from one original have the same first batch.
    _, first_hash = call_in_child_process(source, partial(read_log_origin, source))
    parent_id = (directory / RESTORED_FROM_FILE).read_text(encoding="utf-8").strip()
    if old_cluster_id != parent_id and old_first_hash not in (None, first_hash):
        return
    archive = target / f"{ARCHIVE_PREFIX}{old_cluster_id}"
    create_directory(archive)
    for name in reversed(CONTENTS):  # the log is last, so the next run completes an interrupted move
        if (target / name).exists():
            (target / name).rename(archive / (MOVING if name == COMPLETE else name))
            flush_directory(archive)
            flush_directory(target)
    echo(f"note: moved the backup from before the restore to {archive}", err=True)


def _mark_moved_backups_complete(target: Path) -> None:
    """Restore the completion marker of each backup that this run, or an interrupted one, has finished moving."""
    for marker in target.glob(f"{ARCHIVE_PREFIX}*/{MOVING}"):
        if has_log(marker.with_name(LOG)):
            marker.rename(marker.with_name(COMPLETE))
            flush_directory(marker.parent)


def _report_missing_events(source: LogSource, local: Plain, servers: Sequence[Plain], target: Path, seq: int) -> None:
    """Raise OperationError if a remote server has events after `seq`, or warn if that cannot be ruled out."""
    cause = f"server {local['name']} is {'out of sync' if local['alive'] else 'not responding'}"
    furthest = max(servers, key=lambda server: server["commit"] or 0)
    commit_seq = max(furthest["commit"] or 0, source.position.seq if source.position else 0)
    if commit_seq > seq:
        other = "the primary" if furthest is local else f"server {furthest['name']}"
        raise OperationError(
            f"{target} has only {seq} of {format_count(commit_seq, 'event')}, because {cause}: "
            f"back up again once it is running and in sync, or on the machine of {other}",
            UNREACHABLE,
        )
    if source.why_outdated and source.position is None:
        echo(f"warning: {source.why_outdated}: the backup may lack later events", err=True)
    elif source.note and not any(server["active"] for server in servers):
        echo(f"warning: {cause}, and {explain_no_response(servers)}: the backup may lack later events", err=True)
