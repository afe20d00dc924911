"""`aulario restore`: create a new cluster from a backup, and a bundle for each of its machines."""

from __future__ import annotations

import secrets
import shutil
from dataclasses import replace
from functools import partial
from pathlib import Path

import click

from nodes.config.cluster import BASE_PORTS, ROOMS, ClusterConfig
from nodes.config.file import load, render_toml
from nodes.keys.key_management import create_missing_keys
from nodes.replication.datadir import create_data_directories, restore_register
from nodes.rooms.faculty.program_registry import FILE_NAME as PROGRAMS_FILE
from ops.backups.command import verify_copy
from ops.backups.people import print_restored_people
from ops.backups.web_files import print_restored_grants, read_web_backup, restore_grants
from ops.cluster.machines.bundle_contents import print_bundles, write_bundles
from ops.cluster.machines.https import config_with_certificate
from ops.cluster.machines.options import certificate_files, certificate_option, key_option, machine_option
from ops.cluster.session_key import generate_session_key
from ops.config.application_lookup import initial_principals
from ops.config.directory import RESTORED_FROM_FILE, ROOMS_FILE, config_path, write_file_atomically
from ops.config.machines import config_with_hosts, list_machines
from ops.config.sample_faculties import sample_faculty_names
from ops.log import backup_directory
from ops.log.backup_directory import LOG, PROGRAMS, read_completion_marker
from ops.log.copying import restore_log
from ops.log.log_point import LOG_POINT, LogPoint
from ops.log.log_source import (
    LogSource,
)
from ops.log.program_ids import create_program_registry, read_program_ids
from ops.log.reader import open_log_readonly
from ops.log.subprocess_reader import call_in_child_process
from ops.terminal.exit_codes import REFUSED, USAGE, CommandExit
from ops.terminal.options import DIRECTORY, pasteable_command, pasteable_option
from ops.terminal.output import format_count
from ops.terminal.time_zone import set_display_zone
from ops.terminal.wrapping import echo


@click.command()
@click.argument("target", type=click.Path(exists=True, file_okay=False, path_type=Path))
@click.option("--dir", "directory", type=DIRECTORY, required=True, help="The new cluster's directory. Must not exist.")
@click.option("--at", type=LOG_POINT, help="Restore only up to this event, or the end of this day, minute or second.")
@machine_option
@certificate_option
@key_option
def restore(
    target: Path,
    directory: Path,
    at: LogPoint | None,
    hosts: dict[str, str],
    certificate: Path | None,
    key: Path | None,
) -> None:
    """Create a new cluster from the backup in TARGET, with every allocation confirmed up to that backup.

    The new cluster gets new keys and a new cluster id, so it rejects servers of the old one. If only one server was
    lost, use `aulario replace-machine` instead: the new server copies the log from another one.

    Calendar feeds keep their URLs, whereas sign-in links, sessions and API tokens end. All are listed.
    A backup has no private key, so HTTPS needs --certificate and --key again.

    The addresses stay the same, unless --machine gives others. If they belong to several machines, the directory also
    gets a bundle for each; see aulario join. To rehearse on one host, run `aulario up --base-port` in the directory.

    \b
    Examples:
      aulario restore /backups/aulario --dir restored
      aulario restore /backups/aulario --dir restored --at '2026-08-03 14:30'
    """
    https_files = certificate_files(certificate, key)
    directory = directory.absolute()
    if directory.exists() and any(directory.iterdir()):
        raise CommandExit(f"{directory} is not empty: restore the backup into a new directory", REFUSED)
    complete = read_completion_marker(target)
    verify_copy(target / LOG, complete.cluster_id, complete)
    web = read_web_backup(target)
    config = _build_restored_config(directory, target)
    if hosts:
        config = config_with_hosts(config, hosts)
    set_display_zone(config.time_zone)
    end_seq = (
        complete.seq
        if at is None
        else call_in_child_process(target / LOG, partial(_resolve_restore_seq, at, target / LOG, complete.seq))
    )

    if https_files:
        config = config_with_certificate(config, directory, *https_files)
    elif config.web.certificate is not None:
        config = replace(config, web=replace(config.web, certificate=None, key=None))
        remedy = f"to keep it, delete {directory} and restore again with --certificate and --key"
        echo(f"warning: restoring without HTTPS, because a backup has no private key; {remedy}", err=True)
    directory.mkdir(parents=True, exist_ok=True)
    if config.catalog is not None:
        shutil.copy(target / backup_directory.ROOMS, config.catalog)
    shutil.copytree(target / "keys", config.keys, dirs_exist_ok=True)
    restore_log(target / LOG, config, end_seq)
    grants = restore_grants(web, target, config, directory)
    first = config.server(config.preferred)
    restore_register(config, first)
    create_data_directories(config)  # creates the other servers' empty logs; they catch up from the first server
    # Use the whole backup even with --at: a key such as `program:1/7` must keep meaning the same program.
    program_ids = read_program_ids(target / LOG)
    for faculty in config.faculties:
        if (registry := target / PROGRAMS / str(faculty.id)).exists():
            faculty.data.mkdir(parents=True, exist_ok=True)
            shutil.copy(registry, faculty.data / PROGRAMS_FILE)
        else:
            create_program_registry(faculty.data, program_ids.get(faculty.id, {}))
    write_file_atomically(directory / RESTORED_FROM_FILE, f"{complete.cluster_id}\n")
    write_file_atomically(config_path(directory), render_toml(config, directory, for_editing=True))
    if config.web.oidc is not None:
        generate_session_key().save(directory)
    bundles = {}
    if config.application == ROOMS and len(list_machines(config)) > 1:
        bundles = write_bundles(config, directory, directory, program_ids)
    create_missing_keys(
        config.keys, initial_principals(config)
    )  # only now, so that no bundle allows this directory's keys

    click.echo(f"{directory}: cluster {config.cluster_id}, {format_count(end_seq, 'event')}")
    print_restored_grants(grants, None if bundles else directory)
    print_restored_people(grants.people)
    if config.web.oidc is not None:
        echo("A backup has no client secret. Put it on each server's machine, and check it with `aulario web oidc`.")
    if config.mail is not None:
        click.echo("Mail is turned off. Unless this is a rehearsal, set enabled = true under [mail] in aulario.toml.")
    start = pasteable_command("up", [], pasteable_option("--dir", directory))
    if bundles:
        print_bundles(bundles)
    else:
        click.echo(f"next: {start}", err=True)
    # With a chat, the original uses two ranges of ports.
    other_port = 20_000 if abs((config.base_port or 0) - 20_000) >= 2 * BASE_PORTS else 21_000
    purpose = "to rehearse on this machine" if bundles else "while the original cluster is running"
    click.echo(f"or, {purpose}: {start} --base-port {other_port}", err=True)


def _resolve_restore_seq(point: LogPoint, data: Path, commit_seq: int) -> int:
    """Return the last event to restore. Raise CommandExit unless it ends a batch, since a batch has a single hash."""
    with open_log_readonly(data) as log:
        seq = point.resolve_seq(log, commit_seq)
        batch = log.batch_at(seq)
    if batch is not None and batch.last_seq != seq:
        raise CommandExit(
            f"events {batch.first_seq} to {batch.last_seq} were committed together and cannot be separated; "
            f"use --at {batch.first_seq - 1} or --at {batch.last_seq}",
            USAGE,
        )
    LogSource(data).warn_if_beyond_end(point)
    return seq


def _build_restored_config(directory: Path, target: Path) -> ClusterConfig:
    """Return the backup's configuration with a new cluster id, and with all its data in `directory`."""
    config = load(target / "aulario.toml", {}, {}, root=directory, names=sample_faculty_names())
    return replace(
        config,
        cluster_id=f"aulario-{secrets.token_hex(4)}",
        keys=directory / "keys",
        catalog=directory / ROOMS_FILE if (target / backup_directory.ROOMS).exists() else None,
        servers=tuple(replace(server, data=directory / f"server-{server.name}") for server in config.servers),
        witness=replace(config.witness, data=directory / "witness"),
        engine=None,  # the JetStream stream belongs to the old cluster
        mail=config.mail and replace(config.mail, enabled=False),  # a rehearsal must not write to real people
        faculties=tuple(replace(faculty, data=directory / f"faculty-{faculty.id}") for faculty in config.faculties),
        parts=tuple(replace(part, data=directory / part.name) for part in config.parts),
    )
