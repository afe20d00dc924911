"""`aulario backup` and `aulario restore`: make a verified copy of a cluster, and create a new cluster from it.

`ops.log.backup_directory` describes the files in a backup.
"""

from __future__ import annotations

import json
import secrets
import shutil
import time
from collections.abc import Iterator, Sequence
from contextlib import closing
from dataclasses import replace
from functools import partial
from itertools import islice
from pathlib import Path
from typing import Any, Final

import click

from es.codec import Batch
from es.durable_files import flush_directory
from es.errors import LogContradicted, LogDamaged, LogMissing
from es.log.base import LogWrite, NodeIdentity
from es.log.lmdb_log import LmdbLog
from es.log.verify import verify_in_child
from nodes.config.cluster import BASE_PORTS, CHAT, ClusterConfig
from nodes.config.file import load, render
from nodes.keys.allow_list import AllowList
from nodes.keys.public_keys import allowed_directory, load_public, save_allowed
from nodes.replication.datadir import initialise, restore_register
from nodes.replication.signed_checkpoints import files as checkpoint_files
from nodes.rooms.faculty.program_registry import FILE_NAME as PROGRAMS_FILE
from ops.backups.web_files import print_feeds_and_tokens, read_web_backup, restore_feeds, write_web_backup
from ops.cluster.status_polling import Plain, observe
from ops.config.application_lookup import kinds_of, principals_of
from ops.config.directory import config_in_force, config_path, is_cluster, write_whole
from ops.config.sample_faculties import faculty_names
from ops.log.audit import broken_rules
from ops.log.backup_directory import COMPLETE, LOG, PROGRAMS, ROOMS, SIGNERS, TIME, BackupCompletionMarker, read_marker
from ops.log.checkpoint_evidence import CheckpointEvidence, evidence
from ops.log.most_recent_log import choose_log
from ops.log.reader import committed, end_of_reading, logs_here, opened
from ops.log.subprocess_reader import from_child
from ops.terminal.exit_codes import INTEGRITY, REFUSED, UNREACHABLE, CommandExit
from ops.terminal.options import DIRECTORY, directory_option, pasteable_command, pasteable_option
from ops.terminal.output import count
from ops.terminal.wrapping import echo

BATCHES_AT_ONCE: Final = 1_000


@click.command()
@click.argument("target", type=click.Path(file_okay=False, path_type=Path))
@directory_option
def backup(target: Path, directory: Path) -> None:
    """Copy a cluster's committed log, configuration and calendar feeds to TARGET, and verify the copy.

    The cluster may be running. Run it again to append the events committed since. The backup is complete only if the
    exit status is 0; after a failure, the previous backup in TARGET remains valid. TARGET contains no secret keys,
    passwords, tokens or feed URLs.

    If this machine's server is down or out of sync, the copy ends with its log, and can be restored. The exit status
    is 3 if another server reports later events. If no primary responds, it is 0, with a warning.

    \b
    Example:
      aulario backup /backups/aulario --dir cluster
    """
    directory = directory.absolute()
    config = config_in_force(directory)
    local_logs = logs_here(config)
    started_us = time.time_ns() // 1_000
    servers = observe(config)["servers"]  # before copying, so that later events do not count as missing
    for data in local_logs:
        verify_in_child(data)
    source = from_child(directory, partial(choose_log, config, local_logs))
    # Collect the checkpoints before copying the log, so that the copy covers them.
    checkpoint_evidence = evidence(source.data_dir, config)
    from_child(source.data_dir, partial(_copy_log, source.data_dir, source.held, target, config.cluster_id))
    _copy_settings(config, directory, target)
    complete = _verify_copy(target / LOG, config.cluster_id)
    _copy_checkpoints(checkpoint_evidence, config, target, complete.seq)
    write_web_backup(directory, target)
    local = next(server for server in servers if server["data"] == str(source.data_dir))
    is_current = local["ready"] or len(source.replicas) == len(config.servers)
    if is_current:  # otherwise the time of the previous backup still applies
        write_whole(target / TIME, f"{started_us}\n")
    write_whole(target / COMPLETE, json.dumps(complete._asdict()))
    flush_directory(target)
    if not is_current:
        _check_remote_servers(local, servers, target, complete.seq)
    click.echo(f"{target}: {count(complete.seq, 'event')}, complete")
    if is_cluster(directory / CHAT):
        echo(f"note: the backup does not include the chat in {directory / CHAT}", err=True)


@click.command()
@click.argument("target", type=click.Path(exists=True, file_okay=False, path_type=Path))
@click.option("--dir", "directory", type=DIRECTORY, required=True, help="The new cluster's directory. Must not exist.")
def restore(target: Path, directory: Path) -> None:
    """Create a new cluster from the backup in TARGET, with every allocation confirmed up to that backup.

    The new cluster gets new keys and a new cluster id, so it rejects servers of the old one. If only one server was
    lost, use `aulario init --only` instead: the new server copies the log from the other one.

    Calendar feeds keep their URLs, and API tokens must be created again. Both are listed.

    The new cluster has the same addresses as the old one. To run both on one host, as in a rehearsal, start the new one
    with `aulario up --base-port`.

    \b
    Example:
      aulario restore /backups/aulario --dir restored
    """
    directory = directory.absolute()
    if directory.exists() and any(directory.iterdir()):
        raise CommandExit(f"{directory} is not empty: restore the backup into a new directory", REFUSED)
    complete = read_marker(target)
    _verify_copy(target / LOG, complete.cluster_id, complete)
    web = read_web_backup(target)
    config = _restore_settings(directory, target)
    first = config.server(config.preferred)
    from_child(target / LOG, partial(_restore_log, target / LOG, first.data, config, complete.seq))
    restore_register(config, first)
    initialise(config)  # creates the other servers' empty logs; they catch up from the first server
    for faculty in config.faculties:
        if (numbers := target / PROGRAMS / str(faculty.id)).exists():
            faculty.data.mkdir(parents=True, exist_ok=True)
            shutil.copy(numbers, faculty.data / PROGRAMS_FILE)
    if web is not None:
        restore_feeds(web, directory)
    write_whole(config_path(directory), render(config, directory, for_editing=True))
    click.echo(f"{directory}: cluster {config.cluster_id}, {count(complete.seq, 'event')}")
    print_feeds_and_tokens(web, directory)
    start = pasteable_command("up", [], pasteable_option("--dir", directory))
    click.echo(f"next: {start}", err=True)
    # With a chat, the original uses two ranges of ports.
    other_port = 20_000 if abs((config.base_port or 0) - 20_000) >= 2 * BASE_PORTS else 21_000
    click.echo(f"or, while the original cluster is running: {start} --base-port {other_port}", err=True)


# -- copying the log


def _copy_log(source: Path, held: int, target: Path, cluster_id: str) -> None:
    """Append the events committed since the last backup. Raise LogContradicted if the two histories differ."""
    try:
        copy = LmdbLog.open(target / LOG)
    except LogMissing:
        copy = LmdbLog.create(target / LOG, NodeIdentity(cluster_id, "backup", secrets.token_hex(8)))
    with closing(copy), opened(source) as log:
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
        _append(copy, committed(log, head.seq + 1, end_of_reading(log, held)))


def _check_remote_servers(local: Plain, servers: Sequence[Plain], target: Path, seq: int) -> None:
    """Raise CommandExit if a server on another machine has events after `seq`, or warn if that cannot be ruled out."""
    cause = f"server {local['name']} is {'out of sync' if local['alive'] else 'not responding'}"
    furthest = max(servers, key=lambda server: server["commit"] or 0)
    if (furthest["commit"] or 0) > seq:
        raise CommandExit(
            f"{target} has only {seq} of {count(furthest['commit'], 'event')}, because {cause}: "
            f"back up again once it is running and in sync, or on the machine of server {furthest['name']}",
            UNREACHABLE,
        )
    if not any(server["active"] for server in servers):
        echo(f"warning: {cause}, and no primary responded: the backup may lack later events", err=True)


def _append(log: LmdbLog, batches: Iterator[Batch]) -> None:
    while chunk := tuple(islice(batches, BATCHES_AT_ONCE)):
        log.write(LogWrite(chunk, commit_seq=chunk[-1].last_seq))


def _verify_copy(data: Path, cluster_id: str, complete: BackupCompletionMarker | None = None) -> BackupCompletionMarker:
    """Verify the hash chain and the application's rules for the whole copy, and return the backup's completion marker.

    Raise LogDamaged, or CommandExit with the first rule violation.
    """
    verify_in_child(data)

    def check() -> tuple[BackupCompletionMarker, Sequence[Any]]:
        with opened(data) as log:
            end = log.commit_seq() if complete is None else complete.seq
            last = log.batch_at(end)
            marker = BackupCompletionMarker(cluster_id, end, "" if last is None else last.hash.hex())
            return marker, broken_rules(log, commit_seq=end)

    marker, broken = from_child(data, check)
    if complete is not None and marker != complete:
        raise LogDamaged(f"{data} is not what was backed up: the event at seq {complete.seq} differs")
    if broken:
        seq, rule, sentence = broken[0]
        raise CommandExit(f"{data} breaks a rule at seq {seq}: {rule}: {sentence}", INTEGRITY)
    return marker


def _restore_log(copy: Path, data: Path, config: ClusterConfig, seq: int) -> None:
    identity = NodeIdentity(config.cluster_id, config.preferred, secrets.token_hex(8))
    with opened(copy) as log, closing(LmdbLog.create(data, identity)) as restored:
        _append(restored, committed(log, commit_seq=seq))


def _copy_checkpoints(checkpoints: CheckpointEvidence, config: ClusterConfig, target: Path, end_seq: int) -> None:
    """Store each server's newest checkpoint up to `end_seq` with its public key, so that the backup can be verified."""
    newest = {
        signed_checkpoint.checkpoint.node: signed_checkpoint
        for signed_checkpoint in checkpoints.genuine()
        if signed_checkpoint.checkpoint.seq <= end_seq
    }
    (target / SIGNERS).mkdir(exist_ok=True)
    for public_keys in AllowList(config.keys).all():
        if public_keys.signing is not None and public_keys.principal.name in newest:
            save_allowed(target / SIGNERS, public_keys)
    for node, signed_checkpoint in newest.items():
        checkpoint_files.replace(checkpoint_files.head_path(target / LOG, node), [signed_checkpoint], durable=True)


# -- configuration, keys and program numbers


def _copy_settings(config: ClusterConfig, directory: Path, target: Path) -> None:
    without_secrets = replace(config, engine=config.engine and config.engine.redacted())
    write_whole(target / "aulario.toml", render(without_secrets, directory))
    if config.catalog is not None:
        shutil.copy(config.catalog, target / ROOMS)
    (target / "keys").mkdir(exist_ok=True)
    regenerated = set(principals_of(config))
    for path in allowed_directory(config.keys).glob("*.toml"):
        public_keys = load_public(path, kinds_of(config))
        if public_keys.principal not in regenerated:
            save_allowed(target / "keys", public_keys)
    (target / PROGRAMS).mkdir(exist_ok=True)
    for faculty in config.faculties:
        if (faculty.data / PROGRAMS_FILE).exists():
            shutil.copy(faculty.data / PROGRAMS_FILE, target / PROGRAMS / str(faculty.id))


def _restore_settings(directory: Path, target: Path) -> ClusterConfig:
    """Return the configuration of the restored cluster, and copy the backup's rooms and keys into `directory`."""
    config = load(target / "aulario.toml", {}, {}, root=directory, names=faculty_names())
    has_rooms = (target / ROOMS).exists()
    config = replace(
        config,
        cluster_id=f"aulario-{secrets.token_hex(4)}",
        keys=directory / "keys",
        catalog=directory / "aulario-rooms.csv" if has_rooms else None,
        servers=tuple(replace(server, data=directory / f"server-{server.name}") for server in config.servers),
        witness=replace(config.witness, data=directory / "witness"),
        engine=None,  # the JetStream stream belongs to the old cluster
        faculties=tuple(replace(faculty, data=directory / f"faculty-{faculty.id}") for faculty in config.faculties),
        parts=tuple(replace(part, data=directory / part.name) for part in config.parts),
    )
    directory.mkdir(parents=True, exist_ok=True)
    if has_rooms:
        shutil.copy(target / ROOMS, directory / "aulario-rooms.csv")
    shutil.copytree(target / "keys", config.keys, dirs_exist_ok=True)
    return config
